//! Decides the order of CPU jobs. No I/O.
//!
//! The principal with the fewest running jobs goes next, and among those the one that has used the
//! least time. Unlike a read, a job is charged when it ends, because its cost is unknown before.
//!
//! Jobs are not preempted. A spare thread therefore serves principals without a running job, so
//! that the long jobs of one principal cannot block all others.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// Memory that each running job may use without waiting for other jobs.
pub const THREAD_MEMORY_BYTES: u64 = 48 << 20;
/// Further memory that jobs and leases share. One that needs more reserves all of it.
const SHARED_MEMORY_BYTES: u64 = 48 << 20;
/// Threads beyond one per core.
pub(super) const SPARE_THREADS: usize = 1;
/// Maximum queued jobs per principal.
const QUEUED_MAX: usize = 16_384;
/// With more principals than this, the time used by idle ones is forgotten.
const REMEMBERED_MAX: usize = 1024;

pub(super) struct Scheduler<T> {
    free_threads: usize,
    free_bytes: u64,
    accounts: BTreeMap<Arc<str>, Account<T>>,
    /// The highest [`Account::used`] at which a job has started. New principals begin here.
    front: Duration,
}

/// The resources of a running job.
pub(super) struct Turn {
    principal: Arc<str>,
    pub(super) shared_bytes: u64,
}

struct Account<T> {
    /// Jobs with the shared memory that they need.
    queue: VecDeque<(u64, T)>,
    running: usize,
    used: Duration,
}

impl<T> Scheduler<T> {
    pub(super) fn new(cores: usize) -> Self {
        Self {
            free_threads: cores + SPARE_THREADS,
            free_bytes: SHARED_MEMORY_BYTES,
            accounts: BTreeMap::new(),
            front: Duration::ZERO,
        }
    }

    /// Queues a job, or returns it if the principal's queue is full.
    pub(super) fn push(&mut self, principal: &str, memory_bytes: u64, job: T) -> Result<(), T> {
        let new = Account { queue: VecDeque::new(), running: 0, used: self.front };
        let account = self.accounts.entry(principal.into()).or_insert(new);
        if account.queue.len() >= QUEUED_MAX {
            return Err(job);
        }
        let shared_bytes = memory_bytes.saturating_sub(THREAD_MEMORY_BYTES);
        account.queue.push_back((shared_bytes.min(SHARED_MEMORY_BYTES), job));
        Ok(())
    }

    /// Removes a job that has not started.
    pub(super) fn cancel(&mut self, principal: &str, is_job: impl Fn(&T) -> bool) -> Option<T> {
        let queue = &mut self.accounts.get_mut(principal)?.queue;
        let index = queue.iter().position(|(_, job)| is_job(job))?;
        queue.remove(index).map(|(_, job)| job)
    }

    /// The next job that may start. Call until `None` after each push, cancel and finish.
    pub(super) fn start_next(&mut self) -> Option<(Turn, T)> {
        let free_threads = self.free_threads.checked_sub(1)?;
        let mut accounts: Vec<_> = self.accounts.iter_mut().collect();
        accounts.sort_by_key(|(_, account)| (account.running, account.used));
        let mut available = self.free_bytes;
        for (principal, account) in accounts {
            if account.running > 0 && free_threads < SPARE_THREADS {
                break;
            }
            let index = account.queue.iter().position(|(bytes, _)| {
                // Only jobs that need no shared memory overtake one that waits for it.
                *bytes <= std::mem::take(&mut available)
            });
            if let Some((shared_bytes, job)) = index.and_then(|it| account.queue.remove(it)) {
                account.running += 1;
                self.front = self.front.max(account.used);
                self.free_threads = free_threads;
                self.free_bytes -= shared_bytes;
                return Some((Turn { principal: Arc::clone(principal), shared_bytes }, job));
            }
        }
        None
    }

    /// Returns shared memory that was taken out of a [`Turn`].
    pub(super) fn release(&mut self, shared_bytes: u64) {
        self.free_bytes += shared_bytes;
    }

    pub(super) fn finish(&mut self, turn: &Turn, time: Duration) {
        self.free_threads += 1;
        self.free_bytes += turn.shared_bytes;
        if let Some(account) = self.accounts.get_mut(&turn.principal) {
            account.running -= 1;
            account.used += time;
        }
        let has_room = self.accounts.len() <= REMEMBERED_MAX;
        self.accounts.retain(|_, account| {
            account.running > 0
                || !account.queue.is_empty()
                || (has_room && account.used > self.front)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn start_all<T>(scheduler: &mut Scheduler<T>) -> (Vec<Turn>, Vec<T>) {
        std::iter::from_fn(|| scheduler.start_next()).unzip()
    }

    #[test]
    fn shares_time_regardless_of_connections_and_job_sizes() {
        let (mut scheduler, mut used) = (Scheduler::new(1), [0_u64; 2]);
        (0..16).for_each(|_| scheduler.push("many", 0, (0, 1)).unwrap());
        scheduler.push("slow", 0, (1, 20)).unwrap();
        for _ in 0..1000 {
            let (turn, job) = scheduler.start_next().unwrap();
            used[job.0] += job.1;
            scheduler.finish(&turn, Duration::from_millis(job.1));
            scheduler.push(&turn.principal, 0, job).unwrap();
        }
        assert!(used[0].abs_diff(used[1]) <= 20, "{used:?}");
    }

    #[test]
    fn backlog_uses_all_threads_until_another_principal_waits() {
        let mut scheduler = Scheduler::new(2);
        (0..5).for_each(|job| scheduler.push("a", 0, job).unwrap());
        let (turns, jobs) = start_all(&mut scheduler);
        assert_eq!(jobs, [0, 1]);
        scheduler.push("b", 0, 9).unwrap();
        scheduler.finish(&turns[0], Duration::ZERO);
        assert_eq!(start_all(&mut scheduler).1, [9]);
    }

    #[test]
    fn large_job_waits_for_memory_without_delaying_small_ones() {
        let (mut scheduler, small) = (Scheduler::new(8), THREAD_MEMORY_BYTES);
        for (job, bytes) in [small + 1, u64::MAX, small + 1, small].into_iter().enumerate() {
            scheduler.push("a", bytes, job).unwrap();
        }
        let (turns, jobs) = start_all(&mut scheduler);
        assert_eq!(jobs, [0, 3]);
        scheduler.finish(&turns[0], Duration::ZERO);
        assert_eq!(start_all(&mut scheduler).1, [1]);
    }

    #[test]
    fn bounds_accounts_and_queues() {
        let mut scheduler = Scheduler::new(1);
        for principal in 0..=REMEMBERED_MAX {
            scheduler.push(&principal.to_string(), 0, ()).unwrap();
            let (turn, ()) = scheduler.start_next().unwrap();
            scheduler.finish(&turn, Duration::from_secs(1));
        }
        assert!(scheduler.accounts.len() <= REMEMBERED_MAX);
        (0..QUEUED_MAX).for_each(|_| scheduler.push("a", 0, ()).unwrap());
        assert_eq!([scheduler.push("a", 0, ()), scheduler.push("b", 0, ())], [Err(()), Ok(())]);
    }

    #[test]
    fn long_jobs_of_one_principal_do_not_block_another() {
        let mut scheduler = Scheduler::new(2);
        (0..5).for_each(|job| scheduler.push("a", 0, job).unwrap());
        assert_eq!(start_all(&mut scheduler).1, [0, 1]);
        scheduler.push("b", 0, 8).unwrap();
        scheduler.push("c", 0, 9).unwrap();
        assert_eq!(start_all(&mut scheduler).1, [8]);
    }
}
