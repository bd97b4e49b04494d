//! Enforces the tenants' limits on stored bytes, groups and transactional ids.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_metadata::image::TenantsImage;
use barnabas_metadata::tenant::Limit;
use barnabas_metadata::usage::{Ledger, Level, LimitUsage, Meter, Occupancy, count_within};
use barnabas_metrics::Metrics;
use barnabas_quotas::{TokenBucket, Window};
use barnabas_runtime::Unpoisoned;
use barnabas_wire::api::broker_heartbeat::TenantTallies;

use crate::PartitionKey;

/// Bytes per second of tombstones that a full tenant may write to this broker.
const TOMBSTONE_RATE: f64 = 256.0 * 1024.0;
const TOMBSTONE_BURST: Window = Window { samples: 4, sample: Duration::from_secs(1) };
/// Well below the request timeouts of clients.
const TOMBSTONE_DELAY_MAX: Duration = Duration::from_secs(5);
/// See [`UsageLimits::has_tombstone_room`].
const TOMBSTONE_ROOM_MIN: u64 = 64 << 20;

/// The tenants' usage as this broker knows it. A tenant is *full* at its limit on stored bytes.
#[derive(Debug, Default)]
pub struct UsageLimits {
    metrics: Arc<Metrics>,
    ledger: Mutex<Ledger>,
    /// [`Ledger::full_tenants`], which Produce reads without a lock.
    full: ArcSwap<BTreeMap<Arc<str>, u64>>,
    tombstones: Mutex<BTreeMap<Arc<str>, Tombstones>>,
    stored_bytes: ArcSwap<BTreeMap<PartitionKey, u64>>,
}

/// The tombstones that a tenant has written to this broker since it became full.
#[derive(Debug)]
struct Tombstones {
    bucket: TokenBucket,
    bytes: u64,
    /// The tenant's stored bytes before the first of them.
    used_before: u64,
}

impl UsageLimits {
    pub(crate) fn new(metrics: Arc<Metrics>) -> Self {
        Self { metrics, ..Self::default() }
    }

    /// What a partition that this broker leads counted for its tenants at the last measurement.
    pub fn stored_bytes(&self, partition: &PartitionKey) -> Option<u64> {
        self.stored_bytes.load().get(partition).copied()
    }

    /// Replaces all results of [`Self::stored_bytes`].
    pub fn set_stored_bytes(&self, all: BTreeMap<PartitionKey, u64>) {
        self.stored_bytes.store(Arc::new(all));
    }

    /// Locks the ledger. Coordinators do so under a shard's lock, so take no other lock meanwhile.
    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unpoisoned()
    }

    /// Applies a heartbeat's response; see [`Ledger::update`].
    pub fn update(
        &self,
        tenants: &TenantsImage,
        round: u64,
        totals: &[TenantTallies],
        now_ms: i64,
    ) {
        let changes = self.ledger().update(tenants, round, totals, now_ms);
        for change in changes {
            let (tenant, limit) = (&*change.tenant, change.limit.key());
            match Level::of(change.used, change.max) {
                Level::Normal => tracing::info!(tenant, limit, "a tenant is below its limit again"),
                Level::Near => tracing::warn!(tenant, limit, "near a limit: {change}"),
                Level::Reached => tracing::warn!(tenant, limit, "limit reached: {change}"),
            }
        }
        let full = self.ledger().full_tenants();
        self.tombstones.lock().unpoisoned().retain(|tenant, _| full.contains_key(tenant));
        self.full.store(Arc::new(full));
    }

    /// Whether any tenant is full.
    pub fn has_full_tenants(&self) -> bool {
        !self.full.load().is_empty()
    }

    /// A full tenant that `topic` counts against. A raised limit applies at once.
    pub fn full_tenant(&self, tenants: &TenantsImage, topic: &str) -> Option<LimitUsage> {
        let (full, limit) = (self.full.load(), Limit::StoredBytes);
        tenants.of_topic(topic).find_map(|tenant| {
            let (used, max) = (*full.get(&tenant.name)?, tenant.limit(limit)?);
            (used >= max).then(|| LimitUsage { tenant: Arc::clone(&tenant.name), limit, used, max })
        })
    }

    /// False once tombstones have doubled a full tenant's usage, because keys and headers can hold
    /// any data. Not relative to the limit: a tenant far above it needs tombstones too.
    pub fn has_tombstone_room(&self, full: &LimitUsage) -> bool {
        self.tombstones.lock().unpoisoned().get(&full.tenant).is_none_or(|written| {
            let added = written.bytes.min(full.used.saturating_sub(written.used_before));
            added < written.used_before.max(TOMBSTONE_ROOM_MIN)
        })
    }

    /// Charges a full tenant for a batch of tombstones, and returns how long to delay the response.
    /// Returns `None` if the tenant is too far above the rate; the batch must then be retried.
    pub fn charge_tombstones(
        &self,
        full: &LimitUsage,
        bytes: usize,
        now_ms: i64,
    ) -> Option<Duration> {
        let mut tenants = self.tombstones.lock().unpoisoned();
        let first = Tombstones { bucket: TokenBucket::default(), bytes: 0, used_before: full.used };
        let written = tenants.entry(Arc::clone(&full.tenant)).or_insert(first);
        let bucket = &mut written.bucket;
        if bucket.excess(TOMBSTONE_BURST, TOMBSTONE_RATE, now_ms) > TOMBSTONE_DELAY_MAX {
            return None;
        }
        written.bytes += bytes as u64;
        bucket.take(TOMBSTONE_BURST, TOMBSTONE_RATE, bytes as f64, now_ms);
        Some(bucket.excess(TOMBSTONE_BURST, TOMBSTONE_RATE, now_ms).min(TOMBSTONE_DELAY_MAX))
    }

    /// Whether a new group or transactional id may be created; see [`Ledger::admit`].
    /// A nearly full `shard` also limits the tenant with the longest prefix to a share. `count`
    /// returns the shard's ids with a prefix.
    pub fn admits(
        &self,
        tenants: &TenantsImage,
        meter: Meter,
        id: &str,
        shard: Occupancy,
        count: &dyn Fn(&str) -> usize,
    ) -> bool {
        if tenants.is_empty() {
            return true;
        }
        if let Some((share, limit)) = shard.share().zip(meter.limit())
            && let Some(tenant) = tenants.of_group(id).next()
            && count_within(&tenant.group_prefixes, count) >= share
        {
            self.metrics.tenants.rejected(&tenant.name, limit);
            return false;
        }
        let Err(reached) = self.ledger().admit(tenants, meter, id) else { return true };
        self.metrics.tenants.rejected(&reached.tenant, reached.limit);
        false
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::Image;
    use barnabas_metadata::image::{Delta, Provenance};
    use barnabas_metadata::tenant::Tenant;

    use super::*;

    fn full(tenant: &str, used: u64) -> LimitUsage {
        LimitUsage { tenant: tenant.into(), limit: Limit::StoredBytes, used, max: 1 }
    }

    #[test]
    fn stops_tombstones_while_they_double_usage() {
        let limits = UsageLimits::default();
        let has_room = |mebibytes: u64| limits.has_tombstone_room(&full("a", mebibytes << 20));
        limits.charge_tombstones(&full("a", 100 << 20), 1, 0).unwrap();
        assert!(has_room(900), "the growth is not from tombstones");
        limits.charge_tombstones(&full("a", 150 << 20), 100 << 20, 0).unwrap();
        assert_eq!([200, 199].map(has_room), [false, true]);
    }

    #[test]
    fn keeps_end_of_shard_for_quiet_tenants() {
        let empty = Image::default();
        let mut delta = Delta::new(&empty);
        for name in ["noisy", "quiet"] {
            let group_prefixes = vec![name.to_owned()];
            let tenant = Tenant { name: name.into(), group_prefixes, ..Tenant::default() };
            delta.replay(&tenant.record()).unwrap();
        }
        let (image, limits) = (delta.finish(Provenance::default()).0, UsageLimits::default());
        let admits = |id: &str, total: usize| {
            let count = |prefix: &str| if prefix == "noisy" { total - 5 } else { 5 };
            let shard = Occupancy::reserving_within(total, 80);
            limits.admits(&image.tenants, Meter::Groups, id, shard, &count)
        };
        assert!(admits("noisy-1", 69));
        assert_eq!(["noisy-1", "quiet-1", "other"].map(|id| admits(id, 70)), [false, true, true]);
    }

    #[test]
    fn delays_tombstones_before_rejecting_them() {
        let limits = UsageLimits::default();
        let charge =
            |tenant: &str, now_ms: i64| limits.charge_tombstones(&full(tenant, 1), 1 << 20, now_ms);
        for seconds in [Some(0), Some(4), Some(5), None] {
            assert_eq!(charge("a", 0), seconds.map(Duration::from_secs));
        }
        assert_eq!(charge("b", 0), Some(Duration::ZERO));
        assert_eq!(charge("a", 8_000), Some(Duration::from_secs(4)));
    }
}
