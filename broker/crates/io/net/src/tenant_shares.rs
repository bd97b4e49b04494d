//! Each tenant's share of the worker threads and of the connection limit.
//!
//! Tokio runs ready tasks in FIFO order, and polls the sockets only when it runs out of tasks or
//! has run dozens. A tenant with many busy connections would therefore delay all others. Once it
//! has used its time, its connections wait in a queue of its own while other tasks run.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use tokio::sync::Semaphore;

use crate::ConnectionGate;

/// The time per core after which a tenant lets other tasks run.
pub(super) const TENANT_SLICE: Duration = Duration::from_micros(500);
/// One in this many connections is kept for tenants below an equal share.
const RESERVE_DIVISOR: usize = 8;

/// The tenants that have connections.
#[derive(Debug)]
pub(super) struct TenantShares {
    gate: Arc<ConnectionGate>,
    cores: usize,
    by_tenant: Mutex<BTreeMap<Arc<str>, OpenTenant>>,
}

#[derive(Debug)]
struct OpenTenant {
    connections: usize,
    time: Arc<WorkerTime>,
}

/// A connection's part in its tenant's share, released on drop.
#[derive(Debug)]
pub(super) struct TenantShare {
    shares: Arc<TenantShares>,
    pub(super) tenant: Arc<str>,
    pub(super) time: Arc<WorkerTime>,
}

/// A tenant's use of the worker threads since it last yielded.
#[derive(Debug)]
pub(super) struct WorkerTime {
    used_ns: AtomicU64,
    max_ns: u64,
    /// Admits one waiting connection per core to Tokio's queues.
    turns: Semaphore,
}

impl TenantShares {
    pub(super) fn new(gate: Arc<ConnectionGate>, cores: usize) -> Arc<Self> {
        Arc::new(Self { gate, cores, by_tenant: Mutex::default() })
    }

    /// Adds a connection, unless few are left and the tenant has an equal share of the others.
    pub(super) fn join(self: &Arc<Self>, tenant: Arc<str>) -> Option<TenantShare> {
        let (clients, max) = self.gate.client_usage();
        let unreserved = max - max / RESERVE_DIVISOR;
        let mut by_tenant = self.by_tenant.lock().unpoisoned();
        let has_share = |open: &OpenTenant| open.connections >= unreserved / by_tenant.len();
        if clients > unreserved && by_tenant.get(&tenant).is_some_and(has_share) {
            return None;
        }
        let open = by_tenant.entry(Arc::clone(&tenant)).or_insert_with(|| OpenTenant {
            connections: 0,
            time: Arc::new(WorkerTime {
                used_ns: AtomicU64::new(0),
                max_ns: TENANT_SLICE.as_nanos() as u64 * self.cores as u64,
                turns: Semaphore::new(self.cores),
            }),
        });
        open.connections += 1;
        Some(TenantShare { shares: Arc::clone(self), tenant, time: Arc::clone(&open.time) })
    }
}

impl Drop for TenantShare {
    fn drop(&mut self) {
        let mut by_tenant = self.shares.by_tenant.lock().unpoisoned();
        let Some(open) = by_tenant.get_mut(&self.tenant) else { return };
        open.connections -= 1;
        if open.connections == 0 {
            by_tenant.remove(&self.tenant);
        }
    }
}

impl WorkerTime {
    pub(super) fn charge(&self, time: Duration) {
        self.used_ns.fetch_add(time.as_nanos() as u64, Ordering::Relaxed);
    }

    /// Whether a connection has to wait for its [turn](Self::turn).
    pub(super) fn must_wait(&self) -> bool {
        self.is_used_up() || self.turns.available_permits() == 0
    }

    /// Waits until the connection may be polled once. Nothing is held during that poll, which can
    /// block in a stalled write.
    pub(super) async fn turn(&self) {
        // The semaphore is never closed.
        let _turn = self.turns.acquire().await;
        if self.is_used_up() {
            tokio::task::yield_now().await;
            self.used_ns.store(0, Ordering::Relaxed);
        }
    }

    fn is_used_up(&self) -> bool {
        self.used_ns.load(Ordering::Relaxed) >= self.max_ns
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;
    use crate::ConnectionLimits;

    fn shares(total: usize) -> Arc<TenantShares> {
        let limits = ConnectionLimits { total, per_address: total, ..Default::default() };
        TenantShares::new(Arc::new(ConnectionGate::new(limits)), 1)
    }

    #[test]
    fn one_tenant_cannot_take_the_last_connections() {
        let (shares, host) = (shares(32), Some(IpAddr::from([127, 0, 0, 1])));
        let connect = |tenant: &str| {
            let permit = shares.gate.enter(&Arc::from("CLIENTS"), host).ok()?;
            Some((permit, shares.join(tenant.into())?))
        };
        let noisy: Vec<_> = std::iter::from_fn(|| connect("noisy")).collect();
        let quiet: Vec<_> = std::iter::from_fn(|| connect("quiet")).collect();
        assert_eq!((noisy.len(), quiet.len()), (28, 4));
        drop((noisy, quiet));
        assert!(shares.by_tenant.lock().unwrap().is_empty());
    }

    #[tokio::test]
    async fn quiet_tenant_overtakes_many_ready_connections() {
        let (shares, order) = (shares(100), Arc::new(Mutex::new(Vec::new())));
        let mut tasks = Vec::new();
        for tenant in ["noisy"; 20].into_iter().chain(["quiet"]) {
            let (share, order) = (shares.join(tenant.into()).unwrap(), Arc::clone(&order));
            tasks.push(tokio::spawn(async move {
                share.time.turn().await;
                share.time.charge(TENANT_SLICE);
                order.lock().unwrap().push(tenant);
            }));
        }
        for task in tasks {
            task.await.unwrap();
        }
        assert_eq!(order.lock().unwrap()[1], "quiet");
    }
}
