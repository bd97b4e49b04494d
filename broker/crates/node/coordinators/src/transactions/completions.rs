//! Lets requests wait for a transaction to complete.
//!
//! A client starts its next transaction right after a commit, while the markers are still in
//! flight. Rejecting it would cost a backoff and another request.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use tokio::sync::oneshot;
use tokio::time::timeout;

/// Waiters by transactional id.
#[derive(Debug, Default)]
pub(super) struct Completions(Mutex<Waiting>);

type Waiting = BTreeMap<String, Vec<oneshot::Sender<()>>>;

/// One waiter's registration.
#[derive(Debug)]
pub(super) struct Completion<'a> {
    completions: &'a Completions,
    transactional_id: &'a str,
    receiver: oneshot::Receiver<()>,
}

impl Completions {
    /// Registers for the next completion. The transaction may already be complete, so check again
    /// before waiting.
    pub(super) fn subscribe<'a>(&'a self, transactional_id: &'a str) -> Completion<'a> {
        let (sender, receiver) = oneshot::channel();
        self.waiting().entry(transactional_id.to_owned()).or_default().push(sender);
        Completion { completions: self, transactional_id, receiver }
    }

    /// Wakes all waiters of a transactional id.
    pub(super) fn complete(&self, transactional_id: &str) {
        let waiting = self.waiting().remove(transactional_id);
        for sender in waiting.unwrap_or_default() {
            // The waiter may have timed out.
            let _ = sender.send(());
        }
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.0.lock().unpoisoned()
    }
}

impl Completion<'_> {
    /// Waits for the completion for at most `limit`.
    pub(super) async fn wait(&mut self, limit: Duration) {
        let _ = timeout(limit, &mut self.receiver).await;
    }
}

impl Drop for Completion<'_> {
    fn drop(&mut self) {
        self.receiver.close();
        let mut waiting = self.completions.waiting();
        if let Some(senders) = waiting.get_mut(self.transactional_id) {
            senders.retain(|sender| !sender.is_closed());
            if senders.is_empty() {
                waiting.remove(self.transactional_id);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    const LONG: Duration = Duration::from_secs(3600);

    #[tokio::test]
    async fn completion_wakes_all_waiters() {
        let completions = Completions::default();
        let (mut first, mut second) = (completions.subscribe("a"), completions.subscribe("a"));
        let mut other = completions.subscribe("b");
        completions.complete("a");
        tokio::join!(first.wait(LONG), second.wait(LONG));
        assert!(other.wait(LONG).now_or_never().is_none());
    }

    #[test]
    fn dropped_waiter_is_removed() {
        let completions = Completions::default();
        let remaining = completions.subscribe("a");
        drop(completions.subscribe("a"));
        assert_eq!(completions.waiting()["a"].len(), 1);
        drop(remaining);
        assert!(completions.waiting().is_empty());
    }
}
