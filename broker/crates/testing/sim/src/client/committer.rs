//! A standalone consumer that is the only committer of its group.

use std::sync::Arc;
use std::time::Duration;

use barnabas_wire::ErrorCode;
use tokio::sync::watch;

use super::offsets::{CommitIdentity, commit, committed, committed_with_epoch};
use super::{NoResponse, Router};
use crate::history::{History, Partition};

const BACKOFF: Duration = Duration::from_millis(100);

/// Commits increasing offsets and fetches them back.
#[derive(Debug)]
pub struct Committer {
    /// The client's connections.
    pub router: Router,
    /// The history that records the results.
    pub history: Arc<History>,
    /// The group id.
    pub group: String,
    /// The partition of the committed offsets.
    pub partition: Partition,
    /// Mean pause between two commits, in milliseconds.
    pub pause_ms: u64,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
}

impl Committer {
    /// Runs until stopped. Returns the client for the final check.
    pub async fn run(mut self) -> Self {
        let mut offset = self.history.origin(&self.partition);
        let standalone = CommitIdentity::without_members();
        while !*self.stop.borrow() {
            offset += 1;
            self.history.committing(&self.group, &self.partition, offset);
            match commit(&mut self.router, &self.group, &standalone, &self.partition, offset).await
            {
                Ok(ErrorCode::NONE) => {
                    self.history.committed(&self.group, &self.partition, offset);
                }
                Ok(_) | Err(NoResponse) => self.router.invalidate_coordinator(&self.group),
            }
            if self.router.random().chance(0.3) {
                self.check().await;
            }
            let pause = self.router.random().millis(0..self.pause_ms * 2 + 1);
            tokio::time::sleep(pause).await;
        }
        self
    }

    /// Checks the committed offset after the cluster has recovered.
    pub async fn final_check(mut self, max_wait: Duration) {
        let retries = async {
            while !self.check().await {
                tokio::time::sleep(BACKOFF).await;
            }
        };
        if tokio::time::timeout(max_wait, retries).await.is_err() {
            self.history.unavailable(&format!("offsets of {}", self.group));
        }
    }

    async fn check(&mut self) -> bool {
        match committed(&mut self.router, &self.group, &self.partition).await {
            Ok(Ok(offset)) => {
                self.history.fetched_commit(&self.group, &self.partition, offset);
                true
            }
            Ok(Err(_)) | Err(NoResponse) => {
                self.router.invalidate_coordinator(&self.group);
                false
            }
        }
    }
}

/// Commits an offset for a group without members, retrying until it is acknowledged.
pub async fn commit_offset(router: &mut Router, group: &str, partition: &Partition, offset: i64) {
    let standalone = CommitIdentity::without_members();
    while commit(router, group, &standalone, partition, offset).await != Ok(ErrorCode::NONE) {
        router.invalidate_coordinator(group);
        tokio::time::sleep(BACKOFF).await;
    }
}

/// Fetches a committed offset, retrying until the coordinator responds; -1 if there is none.
pub async fn await_committed(router: &mut Router, group: &str, partition: &Partition) -> i64 {
    await_committed_with_epoch(router, group, partition).await.0
}

/// Like [`await_committed`], with the leader epoch of the commit.
pub async fn await_committed_with_epoch(
    router: &mut Router,
    group: &str,
    partition: &Partition,
) -> (i64, i32) {
    loop {
        if let Ok(Ok(found)) = committed_with_epoch(router, group, partition).await {
            return found;
        }
        router.invalidate_coordinator(group);
        tokio::time::sleep(BACKOFF).await;
    }
}
