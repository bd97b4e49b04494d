//! Runs the reads of a slow device in the order that [`ReadScheduler`] decides.

use std::fmt::{self, Debug, Formatter};
use std::io;
use std::sync::{Arc, Mutex};

use barnabas_quotas::{ReadScheduler, Reader};
use barnabas_runtime::Unpoisoned;
use barnabas_runtime::disk::DiskThreads;
use barnabas_runtime::fair::FairSemaphore;
use tokio::sync::oneshot;

use crate::PartitionError;

/// Concurrent reads. More would wait in the device's own queue, which is not fair.
const DEPTH: usize = 4;
/// Concurrent timestamp searches. The last thread is for parties without a running search.
const SEARCHES: usize = 3;

/// The read queue of one device.
#[derive(Debug)]
pub struct ReadQueue {
    scheduler: Mutex<ReadScheduler<Waiter>>,
    threads: DiskThreads,
    searches: DiskThreads,
    search_turns: FairSemaphore,
}

enum Waiter {
    Turn(oneshot::Sender<ReadPermit>),
    /// A turn that ends as it starts.
    Signal(oneshot::Sender<()>),
    /// Starts and ends without its caller, whose task may be blocked in a stalled write.
    Read(Box<dyn FnOnce() + Send>),
}

impl Debug for Waiter {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("Waiter").finish_non_exhaustive()
    }
}

/// A turn at the device. Dropping it starts the next read.
#[derive(Debug)]
pub struct ReadPermit {
    queue: Arc<ReadQueue>,
    reader: Reader,
}

impl ReadQueue {
    pub(crate) fn start() -> io::Result<Arc<Self>> {
        // One thread is reserved for replication.
        let threads = DiskThreads::start("read", DEPTH + 1)?;
        let searches = DiskThreads::start("search", SEARCHES)?;
        Ok(Arc::new(Self {
            scheduler: Mutex::new(ReadScheduler::new(DEPTH)),
            threads,
            searches,
            search_turns: FairSemaphore::new(SEARCHES, 1),
        }))
    }

    /// The number of queued and running reads.
    #[must_use]
    pub fn pending(&self) -> usize {
        self.scheduler.lock().unpoisoned().pending()
    }

    /// Waits for the turn of `reader` to read `bytes`. Cancel safe.
    ///
    /// # Errors
    ///
    /// Fails with [`PartitionError::ReadQueueFull`].
    pub async fn admit(
        self: &Arc<Self>,
        reader: &Reader,
        bytes: usize,
    ) -> Result<ReadPermit, PartitionError> {
        let (grant, granted) = oneshot::channel();
        self.push(reader, bytes, Waiter::Turn(grant))?;
        granted.await.map_err(|_| PartitionError::ReadQueueFull)
    }

    /// Runs a blocking read of `bytes` on a read thread, in the turn of `reader`.
    pub(crate) async fn run<T: Send + 'static>(
        self: &Arc<Self>,
        reader: &Reader,
        bytes: usize,
        read: impl FnOnce() -> Result<T, PartitionError> + Send + 'static,
    ) -> Result<T, PartitionError> {
        let (result, done) = oneshot::channel();
        let job = move || {
            if !result.is_closed() {
                let _ = result.send(read());
            }
        };
        self.push(reader, bytes, Waiter::Read(Box::new(job)))?;
        done.await.map_err(|_| PartitionError::ReadQueueFull)?
    }

    /// Starts a search in the turn of `reader`. A search can scan whole segments, so it keeps
    /// neither the turn nor a thread that other work needs.
    pub(crate) async fn search<T: Send + 'static>(
        self: &Arc<Self>,
        reader: &Reader,
        search: impl FnOnce() -> Result<T, PartitionError> + Send + 'static,
    ) -> Result<T, PartitionError> {
        let (signal, signalled) = oneshot::channel();
        self.push(reader, 0, Waiter::Signal(signal))?;
        signalled.await.map_err(|_| PartitionError::ReadQueueFull)?;
        let (result, done) = oneshot::channel();
        let threads = self.searches.clone();
        let _place = self.search_turns.request(reader.account(), 1, move |turn| {
            // A rejected job is dropped, which its caller sees.
            let _ = threads.submit(move || {
                let _ = result.send(search());
                drop(turn);
            });
        });
        done.await.map_err(|_| PartitionError::ReadQueueFull)?
    }

    fn push(
        self: &Arc<Self>,
        reader: &Reader,
        bytes: usize,
        waiter: Waiter,
    ) -> Result<(), PartitionError> {
        let queued = self.scheduler.lock().unpoisoned().push(reader.clone(), bytes as u64, waiter);
        queued.map_err(|_| PartitionError::ReadQueueFull)?;
        self.dispatch();
        Ok(())
    }

    fn dispatch(self: &Arc<Self>) {
        loop {
            let mut scheduler = self.scheduler.lock().unpoisoned();
            let Some((reader, waiter)) = scheduler.start_next() else { return };
            let permit = |reader| ReadPermit { queue: Arc::clone(self), reader };
            // An undelivered permit takes the lock when it is dropped.
            match waiter {
                Waiter::Signal(signal) => {
                    scheduler.finish(&reader);
                    let _ = signal.send(());
                }
                Waiter::Turn(grant) if grant.is_closed() => scheduler.finish(&reader),
                Waiter::Turn(grant) => {
                    drop(scheduler);
                    drop(grant.send(permit(reader)));
                }
                Waiter::Read(read) => {
                    drop(scheduler);
                    let permit = permit(reader);
                    // A rejected job is dropped, which its caller sees.
                    let _ = self.threads.submit(move || {
                        read();
                        drop(permit);
                    });
                }
            }
        }
    }
}

impl Drop for ReadPermit {
    fn drop(&mut self) {
        self.queue.scheduler.lock().unpoisoned().finish(&self.reader);
        self.queue.dispatch();
    }
}

#[cfg(test)]
mod tests {
    use barnabas_quotas::Account;
    use barnabas_runtime::machine;
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn callers_that_are_not_polled_hold_no_turn() {
        let (queue, reader) = (ReadQueue::start().unwrap(), Reader::Background);
        let admit = |_| queue.admit(&reader, 1).now_or_never();
        let busy: Vec<_> = (0..DEPTH).filter_map(admit).collect();
        let read = || Box::pin(queue.run(&reader, 1, || Ok(())));
        let mut blocked: Vec<_> = (0..DEPTH).map(|_| read()).collect();
        assert!(blocked.iter_mut().all(|read| read.now_or_never().is_none()));
        drop(busy);
        read().await.unwrap();
    }

    #[test]
    fn cancelled_reads_free_their_turn() {
        let queue = ReadQueue::start().unwrap();
        let admit = |_| queue.admit(&Reader::Background, 1).now_or_never();
        for _ in 0..2 {
            let permits: Vec<_> = (0..100).filter_map(admit).flatten().collect();
            assert_eq!(permits.len(), DEPTH);
        }
    }

    #[tokio::test]
    async fn search_waits_for_its_turn_but_not_for_a_read_thread() {
        let (queue, reader) = (ReadQueue::start().unwrap(), Reader::Background);
        let stall = |_| {
            let (release, released) = std::sync::mpsc::channel::<()>();
            queue.threads.submit(move || while released.recv().is_ok() {}).unwrap();
            release
        };
        let _releases: Vec<_> = (0..=DEPTH).map(stall).collect();
        let busy: Vec<_> =
            (0..DEPTH).filter_map(|_| queue.admit(&reader, 1).now_or_never()).collect();
        let mut search = Box::pin(queue.search(&reader, || Ok(7)));
        assert!((&mut search).now_or_never().is_none());
        assert_eq!(queue.pending(), DEPTH + 1);
        drop(busy);
        assert_eq!(queue.pending(), 0, "the turn ends without a thread or a poll");
        assert_eq!(search.await.unwrap(), 7);
    }

    #[tokio::test]
    async fn long_searches_of_one_tenant_do_not_delay_another() {
        let (queue, mut releases) = (ReadQueue::start().unwrap(), Vec::new());
        for user in 0..=SEARCHES {
            let (release, released) = std::sync::mpsc::channel::<()>();
            releases.push(release);
            let reader = Reader::Principal(Account::member("noisy", &user.to_string()));
            let queue = Arc::clone(&queue);
            machine::spawn(async move { queue.search(&reader, move || Ok(released.recv())).await });
        }
        while !queue.search_turns.has_waiters() {
            tokio::task::yield_now().await;
        }
        queue.search(&Reader::Principal("quiet".into()), || Ok(())).await.unwrap();
    }
}
