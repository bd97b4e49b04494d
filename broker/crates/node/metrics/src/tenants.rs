//! `barnabas_tenant_*`: the traffic of each tenant on this broker.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_bugs::Unpoisoned;
use barnabas_metadata::tenant::Limit;
use barnabas_metadata::usage::TOPIC_POLICY;

/// The limits with their own `reason` label. All other rejections count as `policy`.
const REASONS: [Limit; 7] = [
    Limit::StoredBytes,
    Limit::SharedProducerByteRate,
    Limit::Connections,
    Limit::ProducerIdRate,
    Limit::Groups,
    Limit::TransactionalIds,
    Limit::Schemas,
];

struct Family {
    name: &'static str,
    help: &'static str,
    value: fn(&TenantCounters) -> f64,
}

const FAMILIES: [Family; 5] = [
    Family {
        name: "barnabas_tenant_received_bytes_total",
        help: "Bytes of requests from a tenant's clients.",
        value: |it| it.received_bytes.load(Relaxed) as f64,
    },
    Family {
        name: "barnabas_tenant_sent_bytes_total",
        help: "Bytes of responses to a tenant's clients.",
        value: |it| it.sent_bytes.load(Relaxed) as f64,
    },
    Family {
        name: "barnabas_tenant_request_seconds_total",
        help: "Thread time spent on a tenant's requests.",
        value: |it| it.request_ns.load(Relaxed) as f64 / 1e9,
    },
    Family {
        name: "barnabas_tenant_throttle_seconds_total",
        help: "Throttle time of a tenant's clients.",
        value: |it| it.throttle_ms.load(Relaxed) as f64 / 1e3,
    },
    Family {
        name: "barnabas_tenant_connections",
        help: "Open authenticated connections of a tenant.",
        value: |it| it.connections.load(Relaxed) as f64,
    },
];

/// The counters of one tenant.
#[derive(Debug, Default)]
pub struct TenantCounters {
    /// Bytes of requests.
    pub received_bytes: AtomicU64,
    /// Bytes of responses.
    pub sent_bytes: AtomicU64,
    /// Thread time.
    pub request_ns: AtomicU64,
    /// Throttle time, from any quota.
    pub throttle_ms: AtomicU64,
    /// Open connections.
    pub connections: AtomicU64,
    /// Rejections by the topic policy.
    pub violations: AtomicU64,
    /// In the order of [`REASONS`].
    exceeded: [AtomicU64; REASONS.len()],
    /// The count of each reason, and the time at which that count was first seen.
    seen: Mutex<BTreeMap<&'static str, (u64, i64)>>,
}

impl TenantCounters {
    /// Counts a rejection by `limit`.
    pub fn rejected(&self, limit: Limit) {
        let own = REASONS.iter().position(|reason| *reason == limit);
        own.map_or(&self.violations, |index| &self.exceeded[index]).fetch_add(1, Relaxed);
    }

    /// The number of rejections for any reason.
    #[must_use]
    pub fn rejections(&self) -> u64 {
        self.by_reason().map(|(_, count)| count).sum()
    }

    /// Dates the rejections since the previous call, so that requests need not read the clock.
    /// Returns the seconds since the last one of each reason.
    pub fn date_rejections(&self, now_ms: i64) -> BTreeMap<String, u64> {
        let mut seen = self.seen.lock().unpoisoned();
        let ages = self.by_reason().filter(|(_, count)| *count > 0).map(|(reason, count)| {
            let last = seen.entry(reason).or_insert((count, now_ms));
            if last.0 != count {
                *last = (count, now_ms);
            }
            (reason.to_owned(), u64::try_from((now_ms - last.1) / 1_000).unwrap_or(0))
        });
        ages.collect()
    }

    fn by_reason(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let limits = REASONS.into_iter().map(Limit::key).zip(&self.exceeded);
        let all = limits.chain([(TOPIC_POLICY, &self.violations)]);
        all.map(|(reason, count)| (reason, count.load(Relaxed)))
    }
}

/// The counters of the tenants in the metadata. Other names are ignored, so clients cannot add
/// series.
#[derive(Debug, Default)]
pub struct TenantMetrics {
    tenants: Mutex<BTreeMap<Arc<str>, Arc<TenantCounters>>>,
}

impl TenantMetrics {
    /// Starts the series of a tenant, and returns its counters.
    #[must_use]
    pub fn add(&self, tenant: Arc<str>) -> Arc<TenantCounters> {
        Arc::clone(self.tenants.lock().unpoisoned().entry(tenant).or_default())
    }

    /// Ends the series of a deleted tenant.
    pub fn remove(&self, tenant: &str) {
        self.tenants.lock().unpoisoned().remove(tenant);
    }

    /// The counters of a tenant. Takes a broker-wide lock.
    #[must_use]
    pub fn get(&self, tenant: &str) -> Option<Arc<TenantCounters>> {
        self.tenants.lock().unpoisoned().get(tenant).cloned()
    }

    /// Counts a rejection by one of the tenant's limits.
    pub fn rejected(&self, tenant: &str, limit: Limit) {
        if let Some(counters) = self.get(tenant) {
            counters.rejected(limit);
        }
    }

    /// Counts topic changes that failed with `POLICY_VIOLATION`.
    pub fn violated(&self, tenant: Option<&Arc<str>>, count: u64) {
        if let Some(counters) = tenant.and_then(|tenant| self.get(tenant)) {
            counters.violations.fetch_add(count, Relaxed);
        }
    }

    /// Records the throttle time of one response.
    pub fn throttled(&self, tenant: Option<&Arc<str>>, time: Duration) {
        if let Some(counters) = tenant.and_then(|tenant| self.get(tenant)) {
            counters.throttle_ms.fetch_add(time.as_millis() as u64, Relaxed);
        }
    }

    /// Writes the text format directly, which avoids several allocations per series. Zeros are
    /// included, because `increase()` ignores the value with which a series first appears.
    pub(super) fn write(&self, text: &mut String) {
        let tenants = self.tenants.lock().unpoisoned().clone();
        if tenants.is_empty() {
            return;
        }
        // Writing to a String does not fail, and tenant names need no escaping.
        for Family { name, help, value } in FAMILIES {
            write_header(text, name, help);
            for (tenant, counters) in &tenants {
                let _ = writeln!(text, "{name}{{tenant=\"{tenant}\"}} {}", value(counters));
            }
        }
        let name = "barnabas_tenant_rejections_total";
        write_header(text, name, "Rejections by a tenant's limits or topic policy.");
        for (tenant, counters) in &tenants {
            for (reason, n) in counters.by_reason() {
                let _ = writeln!(text, "{name}{{reason=\"{reason}\",tenant=\"{tenant}\"}} {n}");
            }
        }
    }
}

fn write_header(text: &mut String, name: &str, help: &str) {
    let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
    let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} {kind}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_last_rejection_of_each_reason() {
        let counters = TenantCounters::default();
        assert!(counters.date_rejections(0).is_empty());
        counters.rejected(Limit::Groups);
        counters.rejected(Limit::Partitions);
        counters.date_rejections(1_000);
        counters.rejected(Limit::Groups);
        counters.date_rejections(5_000);
        let expected = [("groups".to_owned(), 4), ("policy".to_owned(), 8)];
        assert_eq!(counters.date_rejections(9_000), expected.into());
    }
}
