//! Background reads that a fetch does not wait for in line.

use std::collections::BTreeMap;
use std::sync::Mutex;

use barnabas_replication::NodeId;
use barnabas_runtime::{Unpoisoned, machine};
use tokio::sync::watch;

use crate::PartitionKey;

/// Number of entries from which those that no follower came back for are dropped.
const RETAINED_MAX: usize = 1024;

type Key = (PartitionKey, NodeId);

/// A background read.
#[derive(Clone, Debug)]
pub struct Prefetch {
    /// The estimated size of the read.
    pub bytes: usize,
    done: watch::Receiver<()>,
}

/// The state of a follower's background read.
pub(crate) enum Claim {
    Running(Prefetch),
    Done(Extent),
}

/// The records that a background read covers.
#[derive(Debug)]
pub(crate) struct Extent {
    pub(crate) offset: i64,
    pub(crate) max_bytes: usize,
}

impl Prefetch {
    /// A read of unknown size that ends when the sender of `done` sends or is dropped.
    #[must_use]
    pub fn until(done: watch::Receiver<()>) -> Self {
        Self { bytes: 0, done }
    }

    /// Completes when the read has ended, successfully or not.
    pub async fn done(mut self) {
        let _ = self.done.changed().await;
    }

    /// Whether the read has ended.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.done.has_changed().unwrap_or(true)
    }
}

/// The background reads of a log directory: at most one per partition and follower.
#[derive(Debug, Default)]
pub(crate) struct Prefetches(Mutex<BTreeMap<Key, (Prefetch, Extent)>>);

impl Prefetches {
    /// The read that was started for `key`. A finished read is returned once.
    pub(crate) fn claim(&self, key: &Key) -> Option<Claim> {
        let mut reads = self.0.lock().unpoisoned();
        let (read, _) = reads.get(key)?;
        if !read.is_done() {
            return Some(Claim::Running(read.clone()));
        }
        reads.remove(key).map(|(_, extent)| Claim::Done(extent))
    }

    pub(crate) fn start(
        &self,
        key: Key,
        extent: Extent,
        bytes: usize,
        read: impl Future<Output = ()> + Send + 'static,
    ) -> Prefetch {
        let (running, done) = watch::channel(());
        machine::spawn(async move {
            read.await;
            drop(running);
        });
        let mut reads = self.0.lock().unpoisoned();
        if reads.len() >= RETAINED_MAX {
            reads.retain(|_, (read, _)| !read.is_done());
        }
        let prefetch = Prefetch { bytes, done };
        reads.insert(key, (prefetch.clone(), extent));
        prefetch
    }
}
