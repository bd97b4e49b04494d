//! Memory for requests that are arriving, bounded over all connections
//! (`queued.max.request.bytes`).
//!
//! A request has its memory before it is read on, so that no two wait for what the other holds.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use tokio::sync::{AcquireError, OwnedSemaphorePermit, Semaphore};

/// Largest request that is read without asking, bytes: heartbeats, metadata, fetches and small
/// batches get through whatever else arrives.
pub(super) const FREE_MAX: usize = barnabas_wire::LARGE_FRAME;
/// The same of a client that did not authenticate yet: names and passwords, and most tokens.
const STRANGER_FREE_MAX: usize = 16 << 10;
/// What larger requests of such clients may hold together, bytes. They take nothing from clients
/// who are known.
const STRANGERS_MAX: usize = 16 << 20;
/// Largest ordinary request, bytes; producers send 1 MiB at most by default. Larger ones
/// have a share of their own: one that stalls stops no producer.
const ORDINARY_MAX: usize = 2 << 20;
/// What a permit stands for, bytes.
const UNIT: usize = 1 << 10;

/// What the unfinished requests of many connections may hold together.
#[derive(Debug)]
pub struct RequestMemory {
    /// A quarter of all, and at least one ordinary request.
    ordinary: Share,
    large: Share,
    /// Largest request that needs none of it.
    free_max: usize,
    is_bounded: bool,
}

#[derive(Debug)]
struct Share {
    free: Arc<Semaphore>,
    all: u32,
}

impl RequestMemory {
    /// Memory of `max` bytes; `None` is without limit.
    #[must_use]
    pub fn new(max: Option<usize>) -> Self {
        let ordinary = max.map(|max| max / 4);
        let large = max.zip(ordinary).map(|(max, ordinary)| max - ordinary);
        Self {
            ordinary: Share::new(ordinary),
            large: Share::new(large),
            free_max: FREE_MAX,
            is_bounded: max.is_some(),
        }
    }

    /// For clients that did not authenticate yet.
    pub(super) fn of_strangers() -> Self {
        Self { free_max: STRANGER_FREE_MAX, ..Self::new(Some(STRANGERS_MAX)) }
    }

    /// Bytes that are taken. What waits for more counts with what it was given already.
    #[must_use]
    pub fn used(&self) -> usize {
        self.ordinary.used() + self.large.used()
    }

    pub(super) fn is_bounded(&self) -> bool {
        self.is_bounded
    }

    fn share(&self, size: usize) -> &Share {
        if size <= ORDINARY_MAX { &self.ordinary } else { &self.large }
    }
}

impl Share {
    fn new(max: Option<usize>) -> Self {
        let units = max.map_or(u32::MAX, units);
        Self { free: Arc::new(Semaphore::new(units as usize)), all: units }
    }

    fn used(&self) -> usize {
        (self.all as usize).saturating_sub(self.free.available_permits()) * UNIT
    }
}

/// At least one.
fn units(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(UNIT)).unwrap_or(u32::MAX).max(1)
}

type Acquire = Pin<Box<dyn Future<Output = Result<OwnedSemaphorePermit, AcquireError>> + Send>>;

/// What one connection has for the request that it is sending.
pub(super) struct Grant {
    memory: Arc<RequestMemory>,
    state: Reservation,
}

enum Reservation {
    /// It needs none.
    None,
    /// It is not read on until it has some; who came first is served first.
    Waiting(Acquire),
    Held {
        _permit: OwnedSemaphorePermit,
        size: usize,
    },
}

impl Grant {
    pub(super) fn new(memory: Arc<RequestMemory>) -> Self {
        Self { memory, state: Reservation::None }
    }

    /// Takes memory for a request of `size` bytes, once, however often it is asked. One that is
    /// larger than its share takes all of it.
    pub(super) fn poll_take(&mut self, cx: &mut Context<'_>, size: usize) -> Poll<()> {
        if size <= self.memory.free_max || self.is_held() {
            return Poll::Ready(());
        }
        if !self.is_waiting() {
            let share = self.memory.share(size);
            let free = Arc::clone(&share.free);
            let wanted = units(size).min(share.all);
            self.state = Reservation::Waiting(Box::pin(free.acquire_many_owned(wanted)));
        }
        if let Reservation::Waiting(acquire) = &mut self.state {
            // It fails only for a semaphore that was closed, which none is.
            let taken = ready!(acquire.as_mut().poll(cx));
            self.state = taken
                .map_or(Reservation::None, |permit| Reservation::Held { _permit: permit, size });
        }
        Poll::Ready(())
    }

    /// Gives back what the request had: it has arrived.
    pub(super) fn give_back(&mut self) {
        self.state = Reservation::None;
    }

    /// Leaves the queue: nothing would be read if its turn came. It is asked for again then.
    pub(super) fn stand_back(&mut self) {
        if self.is_waiting() {
            self.state = Reservation::None;
        }
    }

    pub(super) fn is_waiting(&self) -> bool {
        matches!(self.state, Reservation::Waiting(_))
    }

    pub(super) fn is_held(&self) -> bool {
        matches!(self.state, Reservation::Held { .. })
    }

    /// Size of the request if others wait for what this connection holds.
    pub(super) fn wanted(&self) -> Option<usize> {
        match &self.state {
            // A semaphore gives whoever waits all that it has.
            Reservation::Held { size, .. }
                if self.memory.share(*size).free.available_permits() == 0 =>
            {
                Some(*size)
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use super::*;

    const MIB: usize = 1 << 20;

    fn take(grant: &mut Grant, size: usize) -> bool {
        grant.poll_take(&mut Context::from_waker(Waker::noop()), size).is_ready()
    }

    #[test]
    fn a_large_request_waits_for_large_ones_only_and_is_next() {
        let memory = Arc::new(RequestMemory::new(Some(100 * MIB)));
        let grant = || Grant::new(Arc::clone(&memory));
        let (mut first, mut second, mut third) = (grant(), grant(), grant());
        assert!(take(&mut first, 50 * MIB));
        assert_eq!(first.wanted(), None);
        assert!(!take(&mut second, 100 * MIB), "25 MiB are left");
        assert!(!take(&mut third, 3 * MIB), "it came later");
        assert_eq!(first.wanted(), Some(50 * MIB));
        for size in [FREE_MAX, MIB] {
            assert!(take(&mut grant(), size), "{size}");
        }
        first.give_back();
        assert!(take(&mut second, 100 * MIB), "larger than the share, it has all of it");
        assert!(!take(&mut third, 3 * MIB));
        drop(second);
        assert!(take(&mut third, 3 * MIB));
        assert_eq!(memory.used(), 3 * MIB);
        drop(third);
        assert_eq!(memory.used(), 0);
    }

    #[test]
    fn who_stands_back_keeps_nobody_waiting() {
        let memory = Arc::new(RequestMemory::new(Some(100 * MIB)));
        let grant = || Grant::new(Arc::clone(&memory));
        let (mut first, mut second, mut third) = (grant(), grant(), grant());
        assert!(take(&mut first, 75 * MIB));
        assert!(!take(&mut second, 75 * MIB) && !take(&mut third, 75 * MIB));
        second.stand_back();
        first.stand_back();
        assert!(!take(&mut third, 75 * MIB), "the first one has what it needs");
        first.give_back();
        assert!(take(&mut third, 75 * MIB));
    }

    #[test]
    fn strangers_wait_for_each_other_only() {
        let (known, strangers) =
            (RequestMemory::new(Some(100 * MIB)), RequestMemory::of_strangers());
        let (known, strangers) = (Arc::new(known), Arc::new(strangers));
        let stranger = || Grant::new(Arc::clone(&strangers));
        let mut held: Vec<Grant> = (0..1000).map(|_| stranger()).collect();
        let served = held.iter_mut().filter_map(|grant| take(grant, MIB / 2).then_some(())).count();
        assert_eq!(served, 8);
        assert!(take(&mut stranger(), STRANGER_FREE_MAX));
        assert!(!take(&mut stranger(), FREE_MAX));
        assert!(take(&mut Grant::new(known), MIB));
    }

    #[test]
    fn without_a_limit_nothing_waits() {
        let memory = Arc::new(RequestMemory::new(None));
        let mut grants: Vec<Grant> = (0..100).map(|_| Grant::new(Arc::clone(&memory))).collect();
        assert!(grants.iter_mut().all(|grant| take(grant, 2000 * MIB)));
    }
}
