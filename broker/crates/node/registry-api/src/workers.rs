//! Admits the reads that parse schemas or scan the image.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use barnabas_http_api::Principal;
use barnabas_runtime::Unpoisoned;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const WORKERS: usize = 2;

/// A limit on concurrent reads that one authenticated user cannot exhaust.
#[derive(Debug)]
pub(crate) struct Workers {
    all: Arc<Semaphore>,
    by_user: Mutex<BTreeMap<String, Arc<Semaphore>>>,
}

impl Workers {
    pub(crate) fn new() -> Self {
        Self { all: Arc::new(Semaphore::new(WORKERS)), by_user: Mutex::default() }
    }

    /// Waits for a worker. Dropping the permits releases it.
    pub(crate) async fn acquire(&self, user: &Principal) -> [Option<OwnedSemaphorePermit>; 2] {
        let own = self.share(user).acquire_owned().await.ok();
        [own, Arc::clone(&self.all).acquire_owned().await.ok()]
    }

    fn share(&self, user: &Principal) -> Arc<Semaphore> {
        // Without authentication, all clients have the same principal.
        let permits = if *user == Principal::anonymous() { WORKERS } else { WORKERS - 1 };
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
        let workers = Workers::new();
        let [a, b, c] = [Principal::user("a"), Principal::user("b"), Principal::user("c")];
        let first = workers.acquire(&a).now_or_never().unwrap();
        assert!(workers.acquire(&a).now_or_never().is_none());
        let _second = workers.acquire(&b).now_or_never().unwrap();
        assert!(workers.acquire(&c).now_or_never().is_none());
        drop(first);
        assert!(workers.acquire(&a).now_or_never().is_some());
    }
}
