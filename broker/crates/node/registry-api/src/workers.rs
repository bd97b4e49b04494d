//! Limits concurrent work, and shares it fairly between users.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use barnabas_http_api::Principal;
use barnabas_runtime::Unpoisoned;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Each user waits in its own queue first, so that its backlog cannot starve other users.
#[derive(Debug)]
pub(crate) struct Workers {
    count: usize,
    all: Arc<Semaphore>,
    by_user: Mutex<BTreeMap<String, Arc<Semaphore>>>,
}

impl Workers {
    pub(crate) fn new(count: usize) -> Self {
        Self { count, all: Arc::new(Semaphore::new(count)), by_user: Mutex::default() }
    }

    /// Waits for a worker. Dropping the permits releases it.
    pub(crate) async fn acquire(&self, user: &Principal) -> [Option<OwnedSemaphorePermit>; 2] {
        let own = self.share(user).acquire_owned().await.ok();
        [own, Arc::clone(&self.all).acquire_owned().await.ok()]
    }

    fn share(&self, user: &Principal) -> Arc<Semaphore> {
        // Without authentication, all clients have the same principal.
        let permits = if *user == Principal::anonymous() { self.count } else { 1 };
        let mut by_user = self.by_user.lock().unpoisoned();
        by_user.retain(|_, share| Arc::strong_count(share) > 1);
        let share = by_user.entry(user.name().to_owned());
        Arc::clone(share.or_insert_with(|| Arc::new(Semaphore::new(permits))))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn one_user_leaves_a_worker_for_others() {
        let workers = Workers::new(2);
        let [a, b, c] = [Principal::user("a"), Principal::user("b"), Principal::user("c")];
        let first = workers.acquire(&a).now_or_never().unwrap();
        assert!(workers.acquire(&a).now_or_never().is_none());
        let _second = workers.acquire(&b).now_or_never().unwrap();
        assert!(workers.acquire(&c).now_or_never().is_none());
        drop(first);
        assert!(workers.acquire(&a).now_or_never().is_some());
    }

    #[test]
    fn other_user_overtakes_a_backlog() {
        let workers = Workers::new(1);
        let [a, b] = [Principal::user("a"), Principal::user("b")];
        let first = workers.acquire(&a).now_or_never().unwrap();
        let [mut backlog, mut other] = [&a, &b].map(|user| Box::pin(workers.acquire(user)));
        assert!(backlog.as_mut().now_or_never().is_none());
        assert!(other.as_mut().now_or_never().is_none());
        drop(first);
        assert!(backlog.as_mut().now_or_never().is_none());
        assert!(other.now_or_never().is_some());
    }
}
