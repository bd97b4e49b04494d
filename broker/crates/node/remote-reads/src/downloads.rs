//! Limits the number and the memory of downloads, and shares both between principals.
//!
//! A download takes a turn of its principal, then memory. Both queues are FIFO, so a principal
//! never has more than [`TURNS`] downloads ahead of another's.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use barnabas_partitions::{Prefetch, Reader, RemoteMiss};
use barnabas_runtime::Unpoisoned;
use barnabas_runtime::disk::Overloaded;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

/// Concurrent downloads of one principal.
const TURNS: usize = 12;
/// The buffers of all downloads.
const MEMORY_BYTES: u64 = 64 << 20;
/// Minimum charge for a download, which bounds their number.
const CHARGE_MIN: u64 = 1 << 20;

#[derive(Debug)]
pub(crate) struct Downloads {
    accounts: Mutex<BTreeMap<Reader, Account>>,
    memory: Arc<Semaphore>,
    /// `remote.log.reader.max.pending.tasks`, per principal.
    pending_max: usize,
}

#[derive(Debug)]
struct Account {
    pending: usize,
    turns: Arc<Semaphore>,
    ended: watch::Sender<()>,
}

/// A queued or running download.
#[derive(Debug)]
pub(crate) struct Ticket {
    downloads: Arc<Downloads>,
    reader: Reader,
    turns: Arc<Semaphore>,
}

impl Downloads {
    pub(crate) fn new(pending_max: usize) -> Arc<Self> {
        let memory = Arc::new(Semaphore::new(MEMORY_BYTES as usize));
        Arc::new(Self { accounts: Mutex::default(), memory, pending_max: pending_max.max(1) })
    }

    /// Queues a download. If the reader's queue is full, the miss lasts until a download ends.
    pub(crate) fn enqueue(self: &Arc<Self>, reader: &Reader) -> Result<Ticket, RemoteMiss> {
        let mut accounts = self.accounts.lock().unpoisoned();
        let account = accounts.entry(reader.clone()).or_insert_with(|| Account {
            pending: 0,
            turns: Arc::new(Semaphore::new(TURNS)),
            ended: watch::Sender::new(()),
        });
        if account.pending >= self.pending_max {
            return Err(RemoteMiss::Pending(Prefetch::until(account.ended.subscribe())));
        }
        account.pending += 1;
        let turns = Arc::clone(&account.turns);
        Ok(Ticket { downloads: Arc::clone(self), reader: reader.clone(), turns })
    }

    /// Whether a download of this reader would get its turn at once.
    pub(crate) fn has_free_turn(&self, reader: &Reader) -> bool {
        let accounts = self.accounts.lock().unpoisoned();
        accounts.get(reader).is_none_or(|account| account.pending < TURNS.min(self.pending_max))
    }

    pub(crate) fn pending(&self) -> usize {
        self.accounts.lock().unpoisoned().values().map(|account| account.pending).sum()
    }
}

impl Ticket {
    pub(crate) async fn turn(&self) -> Result<OwnedSemaphorePermit, Overloaded> {
        Arc::clone(&self.turns).acquire_owned().await.map_err(|_| Overloaded)
    }

    /// Waits for buffer space, with one permit per byte. A larger download runs alone.
    pub(crate) async fn memory(&self, bytes: u64) -> Result<OwnedSemaphorePermit, Overloaded> {
        let bytes = bytes.clamp(CHARGE_MIN, MEMORY_BYTES) as u32;
        Arc::clone(&self.downloads.memory).acquire_many_owned(bytes).await.map_err(|_| Overloaded)
    }

    /// Waits for a turn and for memory.
    pub(crate) async fn admit(&self, bytes: u64) -> Result<[OwnedSemaphorePermit; 2], Overloaded> {
        Ok([self.turn().await?, self.memory(bytes).await?])
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut accounts = self.downloads.accounts.lock().unpoisoned();
        let Some(account) = accounts.get_mut(&self.reader) else { return };
        account.pending -= 1;
        account.ended.send_replace(());
        if account.pending == 0 {
            accounts.remove(&self.reader);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn busy_principal_does_not_block_others() {
        let (downloads, busy) = (Downloads::new(20), Reader::Principal("busy".into()));
        let mut tickets: Vec<_> = (0..30).filter_map(|_| downloads.enqueue(&busy).ok()).collect();
        let running: Vec<_> =
            tickets.iter().filter_map(|it| it.admit(4 << 20).now_or_never()).collect();
        assert_eq!((tickets.len(), running.len()), (20, TURNS));
        let other = downloads.enqueue(&Reader::Background).unwrap();
        assert!(other.admit(4 << 20).now_or_never().is_some());
        assert!(other.admit(MEMORY_BYTES / 2).now_or_never().is_none(), "memory is shared");

        let Err(RemoteMiss::Pending(full)) = downloads.enqueue(&busy) else { panic!("no limit") };
        assert!(full.clone().done().now_or_never().is_none());
        tickets.pop();
        assert!(full.done().now_or_never().is_some());
    }
}
