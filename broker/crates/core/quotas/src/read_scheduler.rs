//! Fair queueing of reads from a slow device.
//!
//! The reader that has been served the fewest bytes goes next. That alone would favor readers with
//! many connections, which fill the device's queue whenever another reader is between two fetches.
//! So a reader is remembered for a while after its last read, and one that is ahead of it may only
//! run one read at a time. Time is measured in bytes served, which scales with the device.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// Minimum charge for a read, in bytes: devices also limit operations per second.
const COST_MIN: u64 = 64 << 10;
/// Lead over another reader from which a reader counts as ahead, in bytes.
const LEAD_MAX: u64 = 512 << 10;
/// Maximum unused share that a reader can claim later, in bytes.
const CREDIT_MAX: u64 = 4 << 20;
/// Bytes served to others after which an idle reader is forgotten.
const MEMORY: u64 = 8 << 20;
/// Maximum queued reads per reader.
const QUEUED_MAX: usize = 16_384;

/// The account that a read is charged to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reader {
    /// Reads that producers wait for, such as those of in-sync followers. They go first.
    Replication,
    /// Followers that are catching up, and the broker's own reads. They share like one principal.
    Background,
    /// All connections of the principal with this name.
    Principal(Arc<str>),
}

/// Decides the order and concurrency of reads. `T` identifies a read to the caller.
#[derive(Debug)]
pub struct ReadScheduler<T> {
    depth: usize,
    accounts: BTreeMap<Reader, Account<T>>,
    running: usize,
    /// Bytes charged to all readers.
    total: u64,
    /// The highest [`Account::served`] at which a read has started. New readers begin here.
    front: u64,
}

#[derive(Debug)]
struct Account<T> {
    queue: VecDeque<(u64, T)>,
    running: usize,
    served: u64,
    /// [`ReadScheduler::total`] when the last read finished.
    seen: u64,
}

impl<T> ReadScheduler<T> {
    /// A scheduler that runs `depth` reads at a time, and one more for [`Reader::Replication`].
    #[must_use]
    pub fn new(depth: usize) -> Self {
        Self { depth, accounts: BTreeMap::new(), running: 0, total: 0, front: 0 }
    }

    /// Queues a read of `bytes`.
    ///
    /// # Errors
    ///
    /// Returns the read if the reader's queue is full.
    pub fn push(&mut self, reader: Reader, bytes: u64, read: T) -> Result<(), T> {
        let new = Account { queue: VecDeque::new(), running: 0, served: self.front, seen: 0 };
        let account = self.accounts.entry(reader).or_insert(new);
        if account.queue.len() >= QUEUED_MAX {
            return Err(read);
        }
        account.served = account.served.max(self.front.saturating_sub(CREDIT_MAX));
        account.queue.push_back((bytes.max(COST_MIN), read));
        Ok(())
    }

    /// The next read that may start. Call until `None` after each push and finish.
    pub fn start_next(&mut self) -> Option<(Reader, T)> {
        let reader = self.choose()?.clone();
        let account = self.accounts.get_mut(&reader)?;
        let (cost, read) = account.queue.pop_front()?;
        if reader != Reader::Replication {
            self.front = self.front.max(account.served);
            account.served += cost;
            self.total += cost;
        }
        account.running += 1;
        self.running += 1;
        Some((reader, read))
    }

    /// Records the end of a read that [`ReadScheduler::start_next`] returned.
    pub fn finish(&mut self, reader: &Reader) {
        let Some(account) = self.accounts.get_mut(reader) else { return };
        account.running -= 1;
        account.seen = self.total;
        self.running -= 1;
        self.accounts.retain(|_, account| {
            account.running > 0 || !account.queue.is_empty() || self.total - account.seen < MEMORY
        });
    }

    /// The number of queued and running reads.
    #[must_use]
    pub fn pending(&self) -> usize {
        self.accounts.values().map(|account| account.queue.len() + account.running).sum()
    }

    fn choose(&self) -> Option<&Reader> {
        let is_shared = |reader: &Reader| *reader != Reader::Replication;
        let shared = self.accounts.iter().filter(|(reader, _)| is_shared(reader));
        let least = shared.map(|(_, account)| account.served).min().unwrap_or(0);
        let ready = self.accounts.iter().filter(|(reader, account)| {
            let is_ahead = is_shared(reader) && account.served > least + LEAD_MAX;
            !account.queue.is_empty() && (!is_ahead || account.running == 0)
        });
        let (reader, _) = ready.min_by_key(|(reader, next)| (is_shared(reader), next.served))?;
        let depth = self.depth + usize::from(!is_shared(reader));
        (self.running < depth).then_some(reader)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CHUNK: u64 = 256 << 10;

    fn user(number: usize) -> Reader {
        Reader::Principal(number.to_string().into())
    }

    /// Bytes per principal from a FIFO device that completes one read per step. A connection is
    /// `(principal, read size, pause)`: it queues four reads, awaits them and skips `pause` steps.
    fn shares(connections: &[(usize, u64, u64)]) -> [u64; 2] {
        let (mut scheduler, mut device) = (ReadScheduler::new(4), VecDeque::new());
        let mut states = vec![(0, 0); connections.len()];
        let mut bytes = [0; 2];
        for step in 0..4_000 {
            for (index, (pending, resume_at)) in states.iter_mut().enumerate() {
                if *pending == 0 && *resume_at <= step {
                    let (principal, size, _) = connections[index];
                    *pending = 4;
                    (0..4).for_each(|_| scheduler.push(user(principal), size, index).unwrap());
                }
            }
            device.extend(std::iter::from_fn(|| scheduler.start_next()));
            let (reader, index) = device.pop_front().expect("the device should never be idle");
            scheduler.finish(&reader);
            let (principal, size, pause) = connections[index];
            bytes[principal] += size;
            states[index] = (states[index].0 - 1, step + 1 + pause);
        }
        bytes
    }

    #[test]
    fn shares_bytes_regardless_of_connections_read_sizes_and_pauses() {
        for (size, pause) in [(CHUNK, 0), (CHUNK / 4, 0), (CHUNK, 3)] {
            let mut connections = vec![(0, CHUNK, 0); 16];
            connections.push((1, size, pause));
            let [many, one] = shares(&connections);
            assert!(many.abs_diff(one) < many / 20, "{size}, {pause}: {many} and {one}");
        }
    }

    #[test]
    fn gives_unused_share_to_others() {
        let [busy, slow] = shares(&[(0, CHUNK, 0), (1, CHUNK, 24)]);
        assert!(slow > 0 && busy > 5 * slow, "{busy} and {slow}");
    }

    #[test]
    fn one_long_read_does_not_stop_other_readers() {
        let mut scheduler = ReadScheduler::new(4);
        for number in std::iter::once(0).chain([1; 100]) {
            scheduler.push(user(number), CHUNK, ()).unwrap();
            assert_eq!(scheduler.start_next(), Some((user(number), ())));
            if number == 1 {
                scheduler.finish(&user(1));
            }
        }
    }

    #[test]
    fn replication_goes_first_and_has_its_own_slot() {
        let mut scheduler = ReadScheduler::new(1);
        (0..2).for_each(|read| scheduler.push(user(0), CHUNK, read).unwrap());
        assert_eq!((scheduler.start_next(), scheduler.start_next()), (Some((user(0), 0)), None));
        (2..4).for_each(|read| scheduler.push(Reader::Replication, MEMORY, read).unwrap());
        assert_eq!(scheduler.start_next(), Some((Reader::Replication, 2)));
        assert_eq!(scheduler.start_next(), None);
        scheduler.finish(&user(0));
        assert_eq!(scheduler.pending(), 3);
        assert_eq!(scheduler.start_next(), Some((Reader::Replication, 3)));
    }

    #[test]
    fn bounds_accounts_and_queues() {
        let mut scheduler = ReadScheduler::new(1);
        for number in 0..500 {
            scheduler.push(user(number), 0, ()).unwrap();
            let (reader, ()) = scheduler.start_next().unwrap();
            scheduler.finish(&reader);
        }
        assert!(scheduler.accounts.len() as u64 <= MEMORY / COST_MIN);
        (0..QUEUED_MAX).for_each(|_| scheduler.push(user(0), 0, ()).unwrap());
        assert!(scheduler.push(user(0), 0, ()).is_err());
        assert!(scheduler.push(user(1), 0, ()).is_ok());
    }
}
