//! Memory for partial requests, bounded across connections (`queued.max.request.bytes`).
//!
//! A request reserves its full size before the rest is read, so requests cannot deadlock.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};

use barnabas_runtime::Counted;
use barnabas_runtime::fair::{Account, FairPermit, FairSemaphore};
use barnabas_security::Principal;

use crate::headroom::Headroom;

/// Largest request that needs no reservation, in bytes. Heartbeats, metadata requests, fetches and
/// small batches are therefore never blocked.
pub(super) const UNRESERVED_MAX: usize = barnabas_wire::LARGE_FRAME;
/// [`UNRESERVED_MAX`] for unauthenticated clients. Fits usernames, passwords and most tokens.
const UNAUTHENTICATED_UNRESERVED_MAX: usize = 16 << 10;
/// Size of the separate pool for larger unauthenticated requests, in bytes.
const UNAUTHENTICATED_POOL_BYTES: usize = 16 << 20;
/// Largest ordinary request, in bytes; producers send at most 1 MiB by default. Larger requests and
/// queries use a separate pool, so they cannot block producers by stalling or waiting.
const ORDINARY_MAX: usize = 2 << 20;
/// The part of the ordinary pool that is kept for parties without a reservation.
const SPARE_DIVISOR: usize = 8;
/// The part of the ordinary pool that is reserved without a lock while no request waits.
const FAST_DIVISOR: usize = 4;
/// The part of the budget for ordinary requests that have already arrived in the socket buffer.
const ARRIVED_DIVISOR: usize = 16;
/// Ordinary requests get a quarter of a budget up to this size, and three quarters of the rest.
const BASE_BYTES: usize = 100 << 20;

/// Memory budget shared by the partial requests of many connections.
#[derive(Debug)]
pub struct RequestMemory {
    /// With `fast_max`, the share of ordinary requests. Admits at least one ordinary request.
    ordinary: FairSemaphore,
    fast_max: usize,
    fast_used: Arc<AtomicUsize>,
    /// Requests in the queue of `ordinary`, which must not be overtaken.
    waiting: Arc<AtomicUsize>,
    /// For requests that need no more from their client, and so do not queue behind slow uploads.
    arrived_max: usize,
    arrived_used: Arc<AtomicUsize>,
    large: FairSemaphore,
    /// Largest request that needs no reservation.
    unreserved_max: usize,
    /// The budget; `usize::MAX` if unlimited.
    total: usize,
    /// Set if the budget shrinks with the free memory.
    headroom: Option<Arc<Headroom>>,
}

impl RequestMemory {
    /// Creates a budget of `max` bytes; `None` is unlimited.
    #[must_use]
    pub fn new(max: Option<usize>) -> Self {
        let total = max.unwrap_or(usize::MAX);
        let ordinary = total / 4 + total.saturating_sub(BASE_BYTES) / 2;
        let arrived_max = total / ARRIVED_DIVISOR;
        let fast_max = (ordinary / FAST_DIVISOR).min(ordinary.saturating_sub(ORDINARY_MAX));
        Self {
            ordinary: FairSemaphore::new((ordinary - fast_max).max(1), ordinary / SPARE_DIVISOR),
            fast_max,
            fast_used: Arc::default(),
            waiting: Arc::default(),
            arrived_max,
            arrived_used: Arc::default(),
            large: FairSemaphore::new((total - ordinary - arrived_max).max(1), 0),
            unreserved_max: UNRESERVED_MAX,
            total,
            headroom: None,
        }
    }

    pub(super) fn within(self, headroom: Option<Arc<Headroom>>) -> Self {
        Self { headroom, ..self }
    }

    pub(super) fn for_unauthenticated() -> Self {
        Self {
            unreserved_max: UNAUTHENTICATED_UNRESERVED_MAX,
            ..Self::new(Some(UNAUTHENTICATED_POOL_BYTES))
        }
    }

    /// Reserved bytes.
    #[must_use]
    pub fn used(&self) -> usize {
        let units = self.fast_used.load(Ordering::Relaxed)
            + self.arrived_used.load(Ordering::Relaxed)
            + self.ordinary.used()
            + self.large.used();
        (units as u128 * self.usable() as u128 / self.total.max(1) as u128) as usize
    }

    /// The size above which a request is rejected. It takes more memory once it is decoded.
    pub(super) fn request_bytes_max(&self) -> usize {
        let max = self.headroom.as_ref().map(|it| self.total.min(it.request_max()));
        max.unwrap_or(usize::MAX).max(ORDINARY_MAX)
    }

    /// The part of the budget that the free memory allows.
    fn usable(&self) -> usize {
        self.headroom.as_ref().map_or(self.total, |it| it.share().min(self.total)).max(1)
    }

    /// What a request takes from the pools.
    fn units(&self, size: usize) -> usize {
        Headroom::weigh(size, self.total, self.usable())
    }

    pub(super) fn is_bounded(&self) -> bool {
        self.total != usize::MAX
    }

    fn take_fast(&self, size: usize) -> Option<Counted<Arc<AtomicUsize>>> {
        if self.waiting.load(Ordering::Relaxed) > 0 {
            return None;
        }
        take(&self.fast_used, self.units(size), self.fast_max)
    }

    fn pool(&self, is_ordinary: bool) -> &FairSemaphore {
        if is_ordinary { &self.ordinary } else { &self.large }
    }
}

fn take(used: &Arc<AtomicUsize>, size: usize, max: usize) -> Option<Counted<Arc<AtomicUsize>>> {
    let taken = Counted::new(Arc::clone(used), size);
    (used.load(Ordering::Relaxed) <= max).then_some(taken)
}

type Acquire = Pin<Box<dyn Future<Output = FairPermit> + Send>>;

/// A connection's reservation for its partial request.
pub(super) struct MemoryGrant {
    memory: Arc<RequestMemory>,
    state: Reservation,
    is_query: bool,
}

enum Reservation {
    None,
    /// Reading is suspended until memory is granted.
    Waiting(Acquire),
    Held {
        _permit: FairPermit,
        size: usize,
    },
    /// Held, from a part that needs no lock.
    Fast {
        _taken: Counted<Arc<AtomicUsize>>,
        size: usize,
    },
}

impl MemoryGrant {
    pub(super) fn new(memory: Arc<RequestMemory>) -> Self {
        Self { memory, state: Reservation::None, is_query: false }
    }

    /// A query keeps its reservation while it waits for response memory.
    pub(super) fn for_query(self, is_query: bool) -> Self {
        Self { is_query, ..self }
    }

    fn is_ordinary(&self, size: usize) -> bool {
        size <= ORDINARY_MAX && !self.is_query
    }

    /// Reserves memory for a request of `size` bytes. Idempotent. A request larger than its pool
    /// reserves the whole pool.
    pub(super) fn poll_take(
        &mut self,
        cx: &mut Context<'_>,
        size: usize,
        principal: impl FnOnce() -> Option<Principal>,
    ) -> Poll<()> {
        if size <= self.memory.unreserved_max || self.is_held() {
            return Poll::Ready(());
        }
        if !self.is_waiting() {
            let is_ordinary = self.is_ordinary(size);
            if is_ordinary && let Some(taken) = self.memory.take_fast(size) {
                self.state = Reservation::Fast { _taken: taken, size };
                return Poll::Ready(());
            }
            let waiting = Counted::new(Arc::clone(&self.memory.waiting), usize::from(is_ordinary));
            let (pool, units) = (self.memory.pool(is_ordinary).clone(), self.memory.units(size));
            let account = Account::from(&principal().unwrap_or_else(Principal::anonymous));
            let acquire = async move {
                let _waiting = waiting;
                pool.acquire(account, units).await
            };
            self.state = Reservation::Waiting(Box::pin(acquire));
        }
        if let Reservation::Waiting(acquire) = &mut self.state {
            let permit = ready!(acquire.as_mut().poll(cx));
            self.state = Reservation::Held { _permit: permit, size };
        }
        Poll::Ready(())
    }

    /// Whether [`Self::take_arrived`] applies to a waiting request of `size` bytes.
    pub(super) fn may_overtake(&self, size: usize) -> bool {
        self.is_ordinary(size) && size <= self.memory.arrived_max
    }

    /// Ends the wait of a request whose rest is in the socket buffer, if there is room for those.
    /// One that is only arriving fast may use half of that room.
    pub(super) fn take_arrived(&mut self, size: usize, is_complete: bool) {
        let max = self.memory.arrived_max / if is_complete { 1 } else { 2 };
        if let Some(taken) = take(&self.memory.arrived_used, self.memory.units(size), max) {
            self.state = Reservation::Fast { _taken: taken, size };
        }
    }

    /// Releases the reservation once the request has arrived.
    pub(super) fn release(&mut self) {
        self.state = Reservation::None;
    }

    /// Moves the reservation into a new grant, if one is held.
    pub(super) fn split_off(&mut self) -> Option<Self> {
        let state = std::mem::replace(&mut self.state, Reservation::None);
        matches!(state, Reservation::Held { .. } | Reservation::Fast { .. }).then(|| Self {
            memory: Arc::clone(&self.memory),
            state,
            ..*self
        })
    }

    /// Leaves the wait queue while the connection is not reading. The next read queues again.
    pub(super) fn cancel_wait(&mut self) {
        if self.is_waiting() {
            self.state = Reservation::None;
        }
    }

    pub(super) fn is_waiting(&self) -> bool {
        matches!(self.state, Reservation::Waiting(_))
    }

    pub(super) fn is_held(&self) -> bool {
        matches!(self.state, Reservation::Held { .. } | Reservation::Fast { .. })
    }

    /// The size of the request, if other connections are waiting for its memory.
    pub(super) fn contended_size(&self) -> Option<usize> {
        let (Reservation::Held { size, .. } | Reservation::Fast { size, .. }) = self.state else {
            return None;
        };
        self.memory.pool(self.is_ordinary(size)).has_waiters().then_some(size)
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use super::*;

    const MIB: usize = 1 << 20;

    fn take(grant: &mut MemoryGrant, size: usize) -> bool {
        grant.poll_take(&mut Context::from_waker(Waker::noop()), size, || None).is_ready()
    }

    #[test]
    fn large_requests_queue_separately_in_fifo_order() {
        let memory = Arc::new(RequestMemory::new(Some(100 * MIB)));
        let grant = || MemoryGrant::new(Arc::clone(&memory));
        let (mut first, mut second, mut third) = (grant(), grant(), grant());
        assert!(take(&mut first, 50 * MIB));
        assert_eq!(first.contended_size(), None);
        assert!(!take(&mut second, 100 * MIB), "less than 25 MiB are left");
        assert!(!take(&mut third, 3 * MIB), "queued behind the second request");
        assert_eq!(first.contended_size(), Some(50 * MIB));
        for size in [UNRESERVED_MAX, MIB] {
            assert!(take(&mut grant(), size), "{size}");
        }
        first.release();
        assert!(take(&mut second, 100 * MIB), "an oversized request gets the whole pool");
        assert!(!take(&mut third, 3 * MIB));
        drop(second);
        assert!(take(&mut third, 3 * MIB));
        assert_eq!(memory.used(), 3 * MIB);
        drop(third);
        assert_eq!(memory.used(), 0);
    }

    #[test]
    fn larger_budget_mostly_serves_ordinary_requests() {
        let memory = Arc::new(RequestMemory::new(Some(500 * MIB)));
        let mut grants: Vec<_> = (0..500).map(|_| MemoryGrant::new(Arc::clone(&memory))).collect();
        assert_eq!(grants.iter_mut().filter_map(|it| take(it, MIB).then_some(())).count(), 324);
    }

    #[test]
    fn budget_shrinks_with_the_free_memory() {
        let admitted = |headroom| {
            let memory = RequestMemory::new(Some(32 * MIB)).within(Some(Arc::new(headroom)));
            let memory = Arc::new(memory);
            let mut grants: Vec<_> =
                (0..99).map(|_| MemoryGrant::new(Arc::clone(&memory))).collect();
            let held = grants.iter_mut().filter_map(|it| take(it, MIB / 4).then_some(())).count();
            assert_eq!(memory.used(), held * MIB / 4);
            (held, memory.request_bytes_max() / MIB)
        };
        assert_eq!(admitted(Headroom::new(256 * MIB, || Some(36 * MIB))), (32, 32));
        assert_eq!(admitted(Headroom::new(256 * MIB, || Some(160 * MIB))), (8, 16));
    }

    #[test]
    fn arrived_requests_overtake_within_their_own_limit() {
        let memory = Arc::new(RequestMemory::new(Some(100 * MIB)));
        let mut grants: Vec<_> = (0..100).map(|_| MemoryGrant::new(Arc::clone(&memory))).collect();
        for (is_complete, overtaking) in [(false, 3), (true, 6)] {
            for grant in &mut grants {
                if !take(grant, MIB) {
                    grant.take_arrived(MIB, is_complete);
                }
            }
            assert_eq!(memory.used(), (24 + overtaking) * MIB);
        }
        assert!(!grants[99].may_overtake(3 * MIB));
    }

    #[test]
    fn cancelled_wait_does_not_block_others() {
        let memory = Arc::new(RequestMemory::new(Some(100 * MIB)));
        let grant = || MemoryGrant::new(Arc::clone(&memory));
        let (mut first, mut second, mut third) = (grant(), grant(), grant());
        assert!(take(&mut first, 75 * MIB));
        assert!(!take(&mut second, 75 * MIB) && !take(&mut third, 75 * MIB));
        second.cancel_wait();
        first.cancel_wait();
        assert!(!take(&mut third, 75 * MIB), "the first request keeps its reservation");
        first.release();
        assert!(take(&mut third, 75 * MIB));
    }

    #[test]
    fn unauthenticated_clients_use_separate_pool() {
        let (authenticated, unauthenticated) =
            (RequestMemory::new(Some(100 * MIB)), RequestMemory::for_unauthenticated());
        let (authenticated, unauthenticated) = (Arc::new(authenticated), Arc::new(unauthenticated));
        let new_grant = || MemoryGrant::new(Arc::clone(&unauthenticated));
        let mut grants: Vec<MemoryGrant> = (0..1000).map(|_| new_grant()).collect();
        let served =
            grants.iter_mut().filter_map(|grant| take(grant, MIB / 2).then_some(())).count();
        assert_eq!(served, 8);
        assert!(take(&mut new_grant(), UNAUTHENTICATED_UNRESERVED_MAX));
        assert!(!take(&mut new_grant(), UNRESERVED_MAX));
        assert!(take(&mut MemoryGrant::new(authenticated), MIB));
    }

    #[test]
    fn unlimited_pool_never_blocks() {
        let memory = Arc::new(RequestMemory::new(None));
        let mut grants: Vec<MemoryGrant> =
            (0..100).map(|_| MemoryGrant::new(Arc::clone(&memory))).collect();
        assert!(grants.iter_mut().all(|grant| take(grant, 2000 * MIB)));
    }

    #[test]
    fn stalled_requests_of_one_tenant_do_not_block_another() {
        let memory = Arc::new(RequestMemory::new(Some(100 * MIB)));
        let request = |tenant: &str, user: usize| {
            let principal = Principal::user(&user.to_string()).with_tenant(Some(tenant.into()));
            let mut grant = MemoryGrant::new(Arc::clone(&memory));
            let _ =
                grant.poll_take(&mut Context::from_waker(Waker::noop()), MIB, || Some(principal));
            grant
        };
        let noisy: Vec<_> = (0..100).map(|user| request("noisy", user)).collect();
        assert_eq!(noisy.iter().filter(|grant| grant.is_held()).count(), 21);
        assert!(request("quiet", 0).is_held());
    }

    #[test]
    fn bypasses_the_queue_only_while_no_request_waits() {
        let memory = Arc::new(RequestMemory::new(Some(16 * MIB)));
        let mut grants: Vec<_> = (0..5).map(|_| MemoryGrant::new(Arc::clone(&memory))).collect();
        assert!(take(&mut grants[0], MIB));
        assert_eq!((memory.used(), memory.ordinary.used()), (MIB, 0));
        let held: Vec<_> = grants.iter_mut().map(|grant| take(grant, MIB)).collect();
        assert_eq!(held, [true, true, true, true, false]);
        assert_eq!(grants[0].contended_size(), Some(MIB));
        grants[0].release();
        assert!(!take(&mut grants[0], MIB), "queued behind the last request");
        drop(grants);
        assert_eq!((memory.used(), memory.waiting.load(Ordering::Relaxed)), (0, 0));
    }
}
