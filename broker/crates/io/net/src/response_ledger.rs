//! The accounting of one response pool: who holds it, who goes next, and who is closed.
//!
//! Above half of the pool's share, stalled connections are closed. At the whole share, new
//! responses wait. Both apply to the tenants that hold more than an equal part of that half.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;

use tokio::time::Instant;

/// Time without progress after which a connection is stalled. TCP shows progress only in steps of
/// about 100 KiB.
const STALL: Duration = Duration::from_secs(5);
/// [`STALL`] for a client that is known to read slowly.
const READER_STALL: Duration = Duration::from_secs(15);
/// [`STALL`] once a response has waited that long, so that a queue of stalled clients clears before
/// the requests behind them time out.
const URGENT_STALL: Duration = Duration::from_secs(1);
/// How long even a client that reads may keep others waiting: twice `request.timeout.ms`.
const BACKLOG_MAX: Duration = Duration::from_secs(60);
/// The most turns that have overtaken the queue. Few, so that the queue keeps most of the share.
const OVERTAKING_MAX: usize = 4;

/// `None` stands for all clients without a tenant.
pub(super) type Tenant = Option<Arc<str>>;

/// Why a connection has to give up its memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Eviction {
    /// Revoked if the connection can write after all, because its task may only have been delayed.
    Stalled,
    Slow,
}

/// The unread responses of one connection.
#[derive(Debug)]
pub(super) struct Holder {
    pub(super) tenant: Tenant,
    pub(super) bytes: usize,
    pub(super) blocked_at: Instant,
    pub(super) progressed_at: Instant,
    pub(super) is_slow_reader: bool,
    pub(super) waker: Waker,
}

/// A response that waits for its turn.
#[derive(Debug)]
pub(super) struct Waiter {
    /// Reserved during the turn.
    pub(super) bytes: usize,
    /// When the reservation lapses, because the request may be waiting for another node.
    pub(super) lasts: Duration,
    pub(super) since: Instant,
    pub(super) waker: Waker,
}

#[derive(Debug)]
struct Reservation {
    tenant: Tenant,
    bytes: usize,
    ends: Instant,
    has_overtaken: bool,
}

#[derive(Debug, Default)]
struct Usage {
    /// Held and reserved.
    bytes: usize,
    waiters: BTreeMap<u64, Waiter>,
}

/// Holders, waiters and reservations, each by an id from [`Ledger::next_id`].
#[derive(Debug, Default)]
pub(super) struct Ledger {
    last_id: u64,
    holders: BTreeMap<u64, (Holder, Option<Eviction>)>,
    reservations: BTreeMap<u64, Reservation>,
    tenants: BTreeMap<Tenant, Usage>,
    /// The waiters that may start ahead of the queue.
    overtakers: BTreeMap<u64, Tenant>,
    held: usize,
    reserved: usize,
}

impl Ledger {
    pub(super) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    pub(super) fn held(&self) -> usize {
        self.held
    }

    pub(super) fn waiting(&self) -> usize {
        self.tenants.values().map(|it| it.waiters.len()).sum()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.tenants.is_empty() && self.holders.is_empty() && self.reservations.is_empty()
    }

    pub(super) fn largest_tenant(&self) -> Tenant {
        self.tenants.iter().max_by_key(|(_, usage)| usage.bytes)?.0.clone()
    }

    pub(super) fn is_over_share(&self, tenant: &Tenant, share: usize) -> bool {
        self.tenants.get(tenant).is_some_and(|it| it.bytes > self.equal_part(share))
    }

    fn equal_part(&self, share: usize) -> usize {
        share / 2 / self.tenants.len().max(1)
    }

    /// Adds or replaces a holder. Returns whether it has to close.
    pub(super) fn hold(&mut self, id: u64, holder: Holder) -> bool {
        self.held += holder.bytes;
        self.tenants.entry(holder.tenant.clone()).or_default().bytes += holder.bytes;
        let is_evicted = self.holders.get(&id).is_some_and(|(old, eviction)| match eviction {
            Some(Eviction::Stalled) => old.progressed_at == holder.progressed_at,
            Some(Eviction::Slow) => old.blocked_at == holder.blocked_at,
            None => false,
        });
        if let Some((old, _)) = self.holders.insert(id, (holder, None)) {
            self.held -= old.bytes;
            self.credit(&old.tenant, old.bytes);
        }
        is_evicted
    }

    /// Queues a waiter, or renews its waker. Returns whether its turn has come.
    pub(super) fn wait(&mut self, id: u64, tenant: &Tenant, waiter: Waiter) -> bool {
        let is_granted = self.is_granted(id);
        if !is_granted {
            let waiters = &mut self.tenants.entry(tenant.clone()).or_default().waiters;
            let since = waiters.get(&id).map_or(waiter.since, |it| it.since);
            waiters.insert(id, Waiter { since, ..waiter });
        }
        is_granted
    }

    pub(super) fn is_granted(&self, id: u64) -> bool {
        self.reservations.contains_key(&id)
    }

    /// Removes a holder, a waiter or a reservation.
    pub(super) fn remove(&mut self, id: u64, tenant: &Tenant) {
        if let Some((holder, _)) = self.holders.remove(&id) {
            self.held -= holder.bytes;
            self.credit(&holder.tenant, holder.bytes);
        } else if let Some(reservation) = self.reservations.remove(&id) {
            self.reserved -= reservation.bytes;
            self.credit(&reservation.tenant, reservation.bytes);
        } else if let Some(usage) = self.tenants.get_mut(tenant) {
            usage.waiters.remove(&id);
            self.overtakers.remove(&id);
            self.credit(tenant, 0);
        }
    }

    fn credit(&mut self, tenant: &Tenant, bytes: usize) {
        let Some(usage) = self.tenants.get_mut(tenant) else { return };
        usage.bytes -= bytes;
        if usage.bytes == 0 && usage.waiters.is_empty() {
            self.tenants.remove(tenant);
        }
    }

    /// Starts turns while there is room, first for the tenant that holds the least. The size of a
    /// response is not known in advance, so the last one can exceed the share.
    pub(super) fn grant(&mut self, share: usize, now: Instant) {
        while !self.overtakers.is_empty()
            && self.has_room_to_overtake(share)
            && let Some((id, tenant)) = self.overtakers.pop_first()
        {
            self.start_turn(id, tenant, now, true);
        }
        let equal_part = self.equal_part(share);
        loop {
            let next = self.tenants.iter().filter(|(_, usage)| !usage.waiters.is_empty());
            let next = next.min_by_key(|(_, it)| (it.bytes, it.waiters.keys().next().copied()));
            let Some((tenant, usage)) = next else { return };
            let limit = if usage.bytes > equal_part { share } else { 2 * share };
            if self.held + self.reserved >= limit {
                return;
            }
            let Some(&id) = usage.waiters.keys().next() else { return };
            let tenant = tenant.clone();
            self.start_turn(id, tenant, now, false);
        }
    }

    /// Lets a waiter start ahead of the queue.
    pub(super) fn let_overtake(&mut self, id: u64, tenant: &Tenant) {
        if !self.is_granted(id) {
            self.overtakers.insert(id, tenant.clone());
        }
    }

    /// Leaves half a share to other tenants.
    fn has_room_to_overtake(&self, share: usize) -> bool {
        let overtaking = self.reservations.values().filter(|it| it.has_overtaken);
        self.held + self.reserved < share + share / 2 && overtaking.count() < OVERTAKING_MAX
    }

    fn start_turn(&mut self, id: u64, tenant: Tenant, now: Instant, has_overtaken: bool) {
        let Some(usage) = self.tenants.get_mut(&tenant) else { return };
        let Some(Waiter { bytes, lasts, waker, .. }) = usage.waiters.remove(&id) else { return };
        self.overtakers.remove(&id);
        usage.bytes += bytes;
        self.reserved += bytes;
        let reservation = Reservation { tenant, bytes, ends: now + lasts, has_overtaken };
        self.reservations.insert(id, reservation);
        waker.wake();
    }

    /// Ends the reservations that have lapsed.
    pub(super) fn expire(&mut self, now: Instant) {
        let lapsed: Vec<_> = self.reservations.extract_if(.., |_, it| it.ends <= now).collect();
        for (_, Reservation { tenant, bytes, .. }) in lapsed {
            self.reserved -= bytes;
            self.credit(&tenant, bytes);
        }
    }

    /// Tells as few connections as necessary to close, those without progress for longest first.
    pub(super) fn evict(&mut self, share: usize, now: Instant) {
        if self.held <= share / 2 {
            return;
        }
        let mut first_waiters = self.tenants.values().filter_map(|it| it.waiters.values().next());
        let is_overdue = first_waiters.any(|it| now - it.since >= STALL);
        let stall = if is_overdue { URGENT_STALL } else { STALL };
        let (equal_part, mut held) = (self.equal_part(share), self.held);
        // An overdue queue gets all the room that it can use.
        let waiters = self.tenants.values().flat_map(|it| it.waiters.values());
        let wanted = if is_overdue { waiters.map(|it| it.bytes).sum() } else { 0 };
        let kept = share.saturating_sub(wanted).min(share / 2);
        let over_share = self.tenants.iter().filter(|(_, usage)| usage.bytes > equal_part);
        let mut by_tenant: BTreeMap<_, _> =
            over_share.map(|(tenant, usage)| (tenant, usage.bytes)).collect();
        let mut holders: Vec<_> = self.holders.values_mut().collect();
        holders.sort_by_key(|(holder, eviction)| (eviction.is_none(), holder.progressed_at));
        for (holder, eviction) in holders {
            let tenant_bytes = by_tenant.get_mut(&holder.tenant);
            let is_liable = tenant_bytes.as_ref().is_some_and(|it| **it > equal_part.min(kept));
            if eviction.is_none() && is_liable {
                let stall = if holder.is_slow_reader { READER_STALL } else { stall };
                if held > kept && now - holder.progressed_at >= stall {
                    *eviction = Some(Eviction::Stalled);
                } else if held >= share && is_overdue && now - holder.blocked_at >= BACKLOG_MAX {
                    *eviction = Some(Eviction::Slow);
                }
            }
            if eviction.is_some() {
                held -= holder.bytes;
                if let Some(bytes) = tenant_bytes {
                    *bytes -= holder.bytes;
                }
                holder.waker.wake_by_ref();
            }
        }
    }
}
