//! Memory of the responses that clients have not read yet. Nodes are exempt.
//!
//! Large query responses have a pool of their own, so that admin tools and consumers cannot hold
//! each other back.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use barnabas_runtime::{Unpoisoned, machine};
use tokio::time::{Instant, sleep};

use crate::headroom::Headroom;
use crate::response_ledger::{Holder, Ledger, Tenant, Waiter};

/// The size of a fetch while memory is short.
const SMALL_FETCH_BYTES: usize = 128 << 10;
/// The size of a fetch whose response may have to wait.
const TINY_FETCH_BYTES: usize = 16 << 10;
/// The most responses that have a turn at once, unless a tenant is below its share.
const TURNS_MAX: usize = 16;
/// How long the smallest reservation lasts. Larger responses take longer to build.
const TURN_TIME: Duration = Duration::from_secs(2);
const TURN_TIMES_MAX: usize = 5;
/// How often a pool that is in use looks for stalled connections.
const TICK: Duration = Duration::from_millis(100);
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// What the clients of a node have not read yet.
#[derive(Debug)]
pub struct ResponseMemory {
    /// `None` if the memory limit is unknown.
    pub(super) pools: Option<ResponsePools>,
}

#[derive(Clone, Debug)]
pub(super) struct ResponsePools {
    /// See [`crate::Session::has_large_response`].
    pub(super) queries: Arc<ResponsePool>,
    /// Fetches and all other responses.
    pub(super) records: Arc<ResponsePool>,
}

impl ResponseMemory {
    pub(super) fn new(headroom: Option<&Arc<Headroom>>) -> Arc<Self> {
        let pools = headroom.map(|headroom| ResponsePools {
            queries: ResponsePool::new("queries", headroom),
            records: ResponsePool::new("fetches", headroom),
        });
        Arc::new(Self { pools })
    }

    /// The record bytes that a response to a consumer of `tenant` may have now.
    #[must_use]
    pub fn fetch_bytes_max(&self, tenant: Option<&Arc<str>>) -> usize {
        let Some(ResponsePools { records, .. }) = &self.pools else { return usize::MAX };
        match records.short_share() {
            Some(share) if records.read(|it| it.is_over_share(&tenant.cloned(), share)) => {
                if records.held() < share {
                    SMALL_FETCH_BYTES
                } else {
                    TINY_FETCH_BYTES
                }
            }
            _ => usize::MAX,
        }
    }

    /// Bytes of unread responses, including an estimate of their socket buffers.
    #[must_use]
    pub fn used(&self) -> usize {
        self.pools.iter().map(|it| it.queries.held() + it.records.held()).sum()
    }

    /// Responses that are held back.
    #[must_use]
    pub fn waiting(&self) -> usize {
        let pools = self.pools.iter().flat_map(|it| [&it.queries, &it.records]);
        pools.map(|pool| pool.read(Ledger::waiting)).sum()
    }
}

#[derive(Debug)]
pub(super) struct ResponsePool {
    name: &'static str,
    headroom: Arc<Headroom>,
    /// A copy of [`Ledger::held`], which each fetch reads.
    held: AtomicUsize,
    state: Mutex<PoolState>,
}

#[derive(Debug, Default)]
struct PoolState {
    ledger: Ledger,
    is_watched: bool,
    warned_at: Option<Instant>,
}

impl ResponsePool {
    fn new(name: &'static str, headroom: &Arc<Headroom>) -> Arc<Self> {
        let headroom = Arc::clone(headroom);
        Arc::new(Self { name, headroom, held: 0.into(), state: Mutex::default() })
    }

    fn held(&self) -> usize {
        self.held.load(Ordering::Relaxed)
    }

    /// The pool's share, if more than half of it is held.
    pub(super) fn short_share(&self) -> Option<usize> {
        let held = self.held();
        (held > 0).then(|| self.headroom.share()).filter(|share| held > share / 2)
    }

    /// Creates an entry that holds nothing yet.
    pub(super) fn enter(self: &Arc<Self>, tenant: Tenant) -> PoolEntry {
        let id = self.state.lock().unpoisoned().ledger.next_id();
        PoolEntry { pool: Arc::clone(self), id, tenant }
    }

    fn read<T>(&self, read: impl FnOnce(&Ledger) -> T) -> T {
        read(&self.state.lock().unpoisoned().ledger)
    }

    /// Changes the ledger, given the share and the time, and starts the turns that then fit.
    fn update<T>(&self, change: impl FnOnce(&mut PoolState, usize, Instant) -> T) -> T {
        let (share, now) = (self.headroom.share(), Instant::now());
        let mut state = self.state.lock().unpoisoned();
        let result = change(&mut state, share, now);
        state.ledger.grant(share, now);
        self.held.store(state.ledger.held(), Ordering::Relaxed);
        result
    }

    /// Like [`Self::update`], for a change that may add to the ledger.
    fn add<T>(self: &Arc<Self>, change: impl FnOnce(&mut Ledger, usize, Instant) -> T) -> T {
        let (result, was_watched) = self.update(|state, share, now| {
            (change(&mut state.ledger, share, now), std::mem::replace(&mut state.is_watched, true))
        });
        if !was_watched {
            machine::spawn(Arc::clone(self).watch());
        }
        result
    }

    /// Enforces the time limits until the pool is empty.
    async fn watch(self: Arc<Self>) {
        loop {
            sleep(TICK).await;
            let is_watched = self.update(|state, share, now| {
                state.ledger.expire(now);
                state.ledger.evict(share, now);
                state.is_watched = !state.ledger.is_empty();
                state.is_watched
            });
            if !is_watched {
                return;
            }
            if let Some(share) = self.short_share() {
                self.warn(share);
            }
        }
    }

    fn warn(&self, share: usize) {
        let mut state = self.state.lock().unpoisoned();
        if state.warned_at.is_some_and(|at| at.elapsed() < WARNING_INTERVAL) {
            return;
        }
        state.warned_at = Some(Instant::now());
        let (tenant, waiting) = (state.ledger.largest_tenant(), state.ledger.waiting());
        drop(state);
        tracing::warn!(
            pool = self.name,
            bytes = self.held(),
            max_bytes = share,
            waiting,
            tenant = tenant.as_deref(),
            "clients are slow to read responses, so the broker shrinks or delays new ones and \
             closes stalled connections; fix those clients, or raise the memory limit"
        );
    }
}

/// A connection's unread responses, or its turn for a new one. Released on drop.
#[derive(Debug)]
pub(super) struct PoolEntry {
    pub(super) pool: Arc<ResponsePool>,
    id: u64,
    pub(super) tenant: Tenant,
}

impl PoolEntry {
    /// See [`Ledger::hold`].
    pub(super) fn hold(&self, holder: Holder) -> bool {
        self.pool.add(|ledger, _, _| ledger.hold(self.id, holder))
    }

    /// Waits for the turn of a response of about `bytes`. Must not be called again once ready.
    pub(super) fn poll_turn(&self, cx: &Context<'_>, bytes: usize, may_overtake: bool) -> Poll<()> {
        let is_granted = self.pool.add(|ledger, share, since| {
            let least = share.div_ceil(TURNS_MAX);
            let bytes = bytes.max(least);
            let lasts = TURN_TIME * (bytes / least).min(TURN_TIMES_MAX) as u32;
            let waiter = |waker: &Waker| Waiter { bytes, lasts, since, waker: waker.clone() };
            // A turn that starts at once needs no wake-up.
            ledger.wait(self.id, &self.tenant, waiter(Waker::noop()));
            if may_overtake && bytes == least {
                ledger.let_overtake(self.id, &self.tenant);
            }
            ledger.grant(share, since);
            ledger.wait(self.id, &self.tenant, waiter(cx.waker()))
        });
        if is_granted { Poll::Ready(()) } else { Poll::Pending }
    }
}

impl Drop for PoolEntry {
    fn drop(&mut self) {
        self.pool.update(|state, _, _| state.ledger.remove(self.id, &self.tenant));
    }
}
