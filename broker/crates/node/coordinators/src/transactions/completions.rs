//! Requests that wait until a transaction is complete.
//!
//! A client that has committed begins its next transaction at once, while the markers of the last
//! one are on their way. To refuse it would cost a pause, and a request more.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use tokio::sync::oneshot;
use tokio::time::timeout;

/// Who waits, by transactional id.
#[derive(Debug, Default)]
pub(super) struct Completions(Mutex<Waiting>);

type Waiting = BTreeMap<String, Vec<oneshot::Sender<()>>>;

/// The end of a transaction, for one who waits for it.
#[derive(Debug)]
pub(super) struct Completion<'a> {
    completions: &'a Completions,
    transactional_id: &'a str,
    receiver: oneshot::Receiver<()>,
}

impl Completions {
    /// The next end of a transaction. It may be over already: who asks has to look again before the
    /// wait.
    pub(super) fn next<'a>(&'a self, transactional_id: &'a str) -> Completion<'a> {
        let (sender, receiver) = oneshot::channel();
        self.waiting().entry(transactional_id.to_owned()).or_default().push(sender);
        Completion { completions: self, transactional_id, receiver }
    }

    /// A transaction is complete: nobody waits for it any longer.
    pub(super) fn complete(&self, transactional_id: &str) {
        let waiting = self.waiting().remove(transactional_id);
        for sender in waiting.unwrap_or_default() {
            // Who gave up does not take it.
            let _ = sender.send(());
        }
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.0.lock().unpoisoned()
    }
}

impl Completion<'_> {
    /// Waits for the end, and no longer than that.
    pub(super) async fn within(&mut self, limit: Duration) {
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
    async fn all_who_wait_for_a_transaction_are_woken_when_it_is_complete() {
        let completions = Completions::default();
        let (mut first, mut second) = (completions.next("a"), completions.next("a"));
        let mut other = completions.next("b");
        completions.complete("a");
        tokio::join!(first.within(LONG), second.within(LONG));
        assert!(other.within(LONG).now_or_never().is_none());
    }

    #[test]
    fn who_gives_up_leaves_nothing_behind() {
        let completions = Completions::default();
        let stays = completions.next("a");
        drop(completions.next("a"));
        assert_eq!(completions.waiting()["a"].len(), 1);
        drop(stays);
        assert!(completions.waiting().is_empty());
    }
}
