//! Resolves principals to tenants, and holds each tenant's traffic on this broker.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_metadata::image::TenantsImage;
use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_metrics::{TenantCounters, TenantMetrics};
use barnabas_quotas::Window;
use barnabas_runtime::Unpoisoned;
use barnabas_security::Principal;

use super::tenant_rates::TenantRates;
use super::usage::Usage;

/// The traffic of all tenants. Connections cache their lookups.
#[derive(Debug)]
pub struct TenantAccounts {
    window: Window,
    /// The version of `current`, or 0 while there are no tenants.
    version: AtomicU64,
    current: ArcSwap<Snapshot>,
    accounts: Mutex<BTreeMap<Arc<str>, Arc<TenantAccount>>>,
}

#[derive(Debug, Default)]
struct Snapshot {
    version: u64,
    image: TenantsImage,
}

/// The traffic of one tenant. Outlives changes of the tenant's definition.
#[derive(Debug)]
pub(super) struct TenantAccount {
    pub(super) counters: Arc<TenantCounters>,
    rates: Mutex<TenantRates>,
}

impl TenantAccounts {
    pub(super) fn new(window: Window) -> Self {
        Self {
            window,
            version: AtomicU64::new(0),
            current: ArcSwap::default(),
            accounts: Mutex::default(),
        }
    }

    /// Sets the tenant of a principal.
    #[must_use]
    pub fn identify(&self, principal: Principal) -> Principal {
        let tenant = self.version().and_then(|_| {
            let current = self.current.load();
            let tenant = current.image.of_principal(principal.name(), principal.groups())?;
            Some(Arc::clone(&tenant.name))
        });
        principal.with_tenant(tenant)
    }

    /// A tenant's open connections on this broker, or its average of a shared rate.
    #[must_use]
    pub fn usage(&self, tenant: &str, limit: Limit, now_ms: i64) -> Option<u64> {
        let account = self.get(tenant)?;
        if limit == Limit::Connections {
            return Some(account.counters.connections.load(Ordering::Relaxed));
        }
        account.rates().average(limit, now_ms)
    }

    /// Applies the tenants of a metadata image.
    pub(crate) fn apply(&self, image: &TenantsImage, metrics: &TenantMetrics) {
        let before = self.current.load_full();
        for name in image.changed_since(&before.image) {
            let mut accounts = self.accounts.lock().unpoisoned();
            if let Some(tenant) = image.get(&name) {
                let account = accounts.entry(name).or_insert_with_key(|name| {
                    let rates = Mutex::new(TenantRates::new(self.window));
                    Arc::new(TenantAccount { counters: metrics.add(Arc::clone(name)), rates })
                });
                account.rates().set_limits(tenant);
            } else {
                accounts.remove(&name);
                metrics.remove(&name);
            }
        }
        let version = before.version + 1;
        self.current.store(Arc::new(Snapshot { version, image: image.clone() }));
        self.version.store(if image.is_empty() { 0 } else { version }, Ordering::Release);
    }

    /// Changes whenever a tenant changes. `None` without tenants.
    pub(crate) fn version(&self) -> Option<u64> {
        Some(self.version.load(Ordering::Acquire)).filter(|version| *version != 0)
    }

    pub(super) fn definition(&self, tenant: &str) -> Option<Arc<Tenant>> {
        self.current.load().image.get(tenant).cloned()
    }

    /// Whether `producerIdRate` allows a producer's first batch for a partition.
    pub(crate) fn admit_producer(&self, tenant: &str, id: i64, now_ms: i64) -> bool {
        let Some(account) = self.get(tenant) else { return true };
        let is_admitted = account.rates().admit_producer(id, now_ms);
        if !is_admitted {
            account.counters.rejected(Limit::ProducerIdRate);
        }
        is_admitted
    }

    pub(crate) fn inherited_throttle(&self, member: &Principal, now_ms: i64) -> Duration {
        let account = self.of(member);
        account.map_or(Duration::ZERO, |it| it.rates().inherited_throttle(member.name(), now_ms))
    }

    /// Charges thread time that belongs to no completed request.
    pub(crate) fn charge_time(&self, member: &Principal, busy: Duration, now_ms: i64) {
        if let Some(account) = self.of(member) {
            account.charge(member.name(), Usage { busy, ..Usage::default() }, now_ms);
        }
    }

    fn of(&self, member: &Principal) -> Option<Arc<TenantAccount>> {
        self.get(member.tenant()?)
    }

    pub(super) fn get(&self, tenant: &str) -> Option<Arc<TenantAccount>> {
        self.accounts.lock().unpoisoned().get(tenant).cloned()
    }
}

impl TenantAccount {
    /// Meters the request time, and returns the result of [`TenantRates::charge`].
    pub(super) fn charge(&self, user: &str, usage: Usage, now_ms: i64) -> Duration {
        self.counters.request_ns.fetch_add(usage.busy.as_nanos() as u64, Ordering::Relaxed);
        self.rates().charge(user, usage, now_ms)
    }

    pub(super) fn rates(&self) -> MutexGuard<'_, TenantRates> {
        self.rates.lock().unpoisoned()
    }
}
