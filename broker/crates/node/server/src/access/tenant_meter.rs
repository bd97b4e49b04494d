//! Counts a client connection and its bytes for the tenant of its principal.

use std::mem::take;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_http_api::{ApiError, ConnectionMeter};
use barnabas_metadata::tenant::Limit;
use barnabas_metrics::TenantCounters;
use barnabas_runtime::Unpoisoned;
use barnabas_security::Principal;

use super::tenants::TenantAccounts;

#[derive(Debug, thiserror::Error)]
#[error(
    "tenant {tenant} has reached its limit of {limit} connections to this broker; close idle \
     clients or raise the limit"
)]
pub(crate) struct TooManyConnections {
    tenant: Arc<str>,
    limit: u64,
}

/// The meter of one Kafka or HTTP connection. Takes no lock in a cluster without tenants.
#[derive(Debug)]
pub(crate) struct TenantMeter {
    accounts: Arc<TenantAccounts>,
    state: Mutex<MeterState>,
    has_joined: AtomicBool,
}

#[derive(Debug, Default)]
struct MeterState {
    /// The last admitted principal with its tenant, and the version of the tenants at that time.
    admitted: Option<(Principal, u64)>,
    slot: Option<TenantSlot>,
    /// Bytes that are not yet attributed, such as those of the SASL exchange.
    received: u64,
    sent: u64,
}

/// One of a tenant's connections, released on drop.
#[derive(Debug)]
struct TenantSlot(Arc<TenantCounters>);

impl TenantMeter {
    pub(crate) fn new(accounts: &Arc<TenantAccounts>) -> Self {
        Self {
            accounts: Arc::clone(accounts),
            state: Mutex::default(),
            has_joined: AtomicBool::new(false),
        }
    }

    /// Returns the principal's tenant, and counts the connection for it. A connection does not join
    /// a tenant as long as `may_be_broker` returns true.
    pub(crate) fn resolve(
        &self,
        principal: &Principal,
        may_be_broker: impl FnOnce() -> bool,
    ) -> Result<Option<Arc<str>>, TooManyConnections> {
        let Some(version) = self.accounts.version() else { return Ok(None) };
        let mut state = self.state.lock().unpoisoned();
        let is_current = state.admitted.as_ref().is_some_and(|(known, since)| {
            *since == version && known == principal && known.groups() == principal.groups()
        });
        if !is_current {
            let principal = self.accounts.identify(principal.clone());
            let held = state.slot.take();
            state.admitted = None;
            if let Some(tenant) = principal.tenant() {
                if held.is_none() && may_be_broker() {
                    return Ok(None);
                }
                state.slot = self.acquire(tenant, held)?;
            }
            // Each request clones the name. A copy keeps its reference count off other cores.
            let name = principal.tenant().map(|name| Arc::<str>::from(&**name));
            state.admitted = Some((principal.with_tenant(name), version));
        }
        state.flush();
        Ok(state.tenant())
    }

    /// The tenant of the latest request.
    pub(crate) fn tenant(&self) -> Option<Arc<str>> {
        self.state()?.tenant()
    }

    /// The principal of the latest request, with its tenant.
    pub(crate) fn member(&self) -> Option<Principal> {
        Some(self.state()?.admitted.as_ref()?.0.clone())
    }

    /// Whether the connection has joined a tenant since the last call.
    pub(crate) fn take_joined(&self) -> bool {
        self.has_joined.load(Relaxed) && self.has_joined.swap(false, Relaxed)
    }

    /// Keeps a slot of the same tenant, so that lowering the limit closes no connection.
    fn acquire(
        &self,
        tenant: &Arc<str>,
        held: Option<TenantSlot>,
    ) -> Result<Option<TenantSlot>, TooManyConnections> {
        let Some(account) = self.accounts.get(tenant) else { return Ok(None) };
        let counters = &account.counters;
        if held.as_ref().is_some_and(|slot| Arc::ptr_eq(&slot.0, counters)) {
            return Ok(held);
        }
        let definition = self.accounts.definition(tenant);
        let limit = definition.and_then(|it| it.limit(Limit::Connections)).unwrap_or(u64::MAX);
        let increment = |open: u64| (open < limit).then_some(open + 1);
        if counters.connections.try_update(Relaxed, Relaxed, increment).is_err() {
            counters.rejected(Limit::Connections);
            return Err(TooManyConnections { tenant: Arc::clone(tenant), limit });
        }
        self.has_joined.store(true, Relaxed);
        Ok(Some(TenantSlot(Arc::clone(counters))))
    }

    fn state(&self) -> Option<MutexGuard<'_, MeterState>> {
        self.accounts.version().map(|_| self.state.lock().unpoisoned())
    }
}

impl ConnectionMeter for TenantMeter {
    fn admit(&self, principal: &Principal) -> Result<(), ApiError> {
        let resolved = self.resolve(principal, || false);
        resolved.map(drop).map_err(|error| ApiError::new(429, format!("The {error}.")))
    }

    /// The bytes are attributed later, because they may start a request of another principal.
    fn record_received(&self, bytes: u64) {
        if let Some(mut state) = self.state() {
            state.received += bytes;
        }
    }

    fn record_sent(&self, bytes: u64) {
        if let Some(mut state) = self.state() {
            state.sent += bytes;
            state.flush();
        }
    }
}

impl MeterState {
    fn tenant(&self) -> Option<Arc<str>> {
        self.admitted.as_ref()?.0.tenant().cloned()
    }

    fn flush(&mut self) {
        if self.admitted.is_none() {
            return;
        }
        let (received, sent) = (take(&mut self.received), take(&mut self.sent));
        if let Some(TenantSlot(counters)) = &self.slot {
            if received > 0 {
                counters.received_bytes.fetch_add(received, Relaxed);
            }
            if sent > 0 {
                counters.sent_bytes.fetch_add(sent, Relaxed);
            }
        }
    }
}

impl Drop for MeterState {
    fn drop(&mut self) {
        self.flush();
    }
}

impl Drop for TenantSlot {
    fn drop(&mut self) {
        self.0.connections.fetch_sub(1, Relaxed);
    }
}
