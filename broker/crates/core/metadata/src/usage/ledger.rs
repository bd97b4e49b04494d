//! A broker's view of the cluster-wide usage. It outlives controllers.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use barnabas_wire::api::broker_heartbeat::TenantTallies;

use super::level::{Level, LimitUsage};
use super::measurement::{METERS, Measurement, Meter, Row};
use crate::image::TenantsImage;

/// How long totals are ignored that lack partitions or have some twice.
pub(super) const HOLD_MS: i64 = 10_000;

/// The usage that a broker enforces, and its latest measurement.
#[derive(Debug, Default)]
pub struct Ledger {
    /// The number of measurements begun.
    round: u64,
    latest: Measurement,
    accounts: BTreeMap<Arc<str>, [Account; METERS]>,
}

#[derive(Debug, Default)]
struct Account {
    used: Option<u64>,
    /// The coverage that the last accepted total lacked, and the usage attributed to it.
    unmeasured: (i64, u64),
    held_since_ms: Option<i64>,
    /// The coverage that the previous total lacked, whether it was accepted or not.
    last_gap: i64,
    /// Whether two consecutive totals had the same gap since one was accepted.
    is_gap_stable: bool,
    /// Hashes of the ids admitted here that `used` may lack, each with its round.
    admitted: BTreeMap<u64, u64>,
    /// Whether an id was rejected here since [`Ledger::take_rejection`].
    has_rejected: bool,
    level: Level,
}

impl Account {
    /// Applies a total that lacks the coverage `gap` and includes this broker's report of `round`.
    fn update(&mut self, total: u64, gap: i64, has_offline: bool, round: u64, now_ms: i64) {
        self.is_gap_stable |= std::mem::replace(&mut self.last_gap, gap) == gap;
        match self.used {
            Some(_) if gap == self.unmeasured.0 => {}
            Some(used) if gap != 0 => {
                if now_ms - *self.held_since_ms.get_or_insert(now_ms) < HOLD_MS {
                    return;
                }
                // Offline or unreadable partitions keep counting with the usage that went missing.
                // A gap that keeps changing comes from topics that are created and deleted.
                let is_missing = has_offline || self.is_gap_stable;
                self.unmeasured = (gap, if is_missing { used.saturating_sub(total) } else { 0 });
            }
            _ => self.unmeasured = (gap, 0),
        }
        (self.used, self.held_since_ms) = (Some(total.saturating_add(self.unmeasured.1)), None);
        self.is_gap_stable = false;
        self.admitted.retain(|_, admitted| *admitted >= round);
    }
}

impl Ledger {
    /// Starts a measurement, which will find every id admitted so far.
    pub fn begin(&mut self) -> Measurement {
        self.round += 1;
        Measurement { round: self.round, ..Measurement::default() }
    }

    /// Stores the measurement for the next heartbeats.
    pub fn finish(&mut self, measurement: Measurement) {
        self.latest = measurement;
    }

    /// The round of the latest measurement, and its report for a heartbeat.
    #[must_use]
    pub fn report(&self) -> (u64, Vec<TenantTallies>) {
        let rows = self.latest.tenants.iter().map(|(tenant, (row, _))| row.encode(tenant));
        (self.latest.round, rows.collect())
    }

    /// Applies the response to the report of `round`. Returns the limits whose level has changed.
    pub fn update(
        &mut self,
        tenants: &TenantsImage,
        round: u64,
        totals: &[TenantTallies],
        now_ms: i64,
    ) -> Vec<LimitUsage> {
        self.accounts.retain(|name, _| tenants.get(name).is_some());
        self.latest.tenants.retain(|name, _| tenants.get(name).is_some());
        let mut changes = Vec::new();
        for tallies in totals {
            let Some(tenant) = tenants.get(&tallies.tenant) else { continue };
            let Row { amounts, coverage } = Row::decode(tallies);
            let complete = self.latest.tenants.get(&tenant.name).map_or([0; METERS], |it| it.1);
            let has_offline = self.latest.offline.contains(&tenant.name);
            let accounts = self.accounts.entry(Arc::clone(&tenant.name)).or_default();
            for (at, account) in accounts.iter_mut().enumerate() {
                let gap = complete[at].wrapping_sub(coverage[at]);
                account.update(amounts[at].cast_unsigned(), gap, has_offline, round, now_ms);
                let Some((limit, used)) = Meter::ALL[at].limit().zip(account.used) else {
                    continue;
                };
                let max = tenant.limit(limit).unwrap_or(u64::MAX);
                let level = Level::of(used, max);
                if std::mem::replace(&mut account.level, level) != level {
                    changes.push(LimitUsage { tenant: Arc::clone(&tenant.name), limit, used, max });
                }
            }
        }
        changes
    }

    /// A tenant's usage, once the controller has sent a total.
    #[must_use]
    pub fn used(&self, tenant: &str, meter: Meter) -> Option<u64> {
        self.accounts.get(tenant)?[meter as usize].used
    }

    /// The stored bytes of the tenants that have reached their limit on them.
    #[must_use]
    pub fn full_tenants(&self) -> BTreeMap<Arc<str>, u64> {
        let full = self.accounts.iter().filter_map(|(tenant, [stored, ..])| {
            let used = stored.used.filter(|_| stored.level == Level::Reached)?;
            Some((Arc::clone(tenant), used))
        });
        full.collect()
    }

    /// Admits a new group or transactional id, and counts it until the totals do.
    ///
    /// # Errors
    ///
    /// Returns the limit that a tenant with a matching prefix has reached. Nothing is counted.
    pub fn admit(
        &mut self,
        tenants: &TenantsImage,
        meter: Meter,
        id: &str,
    ) -> Result<(), LimitUsage> {
        let Some(limit) = meter.limit() else { return Ok(()) };
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(id);
        let limited: Vec<_> =
            tenants.of_group(id).filter_map(|it| Some((&it.name, it.limit(limit)?))).collect();
        for &(tenant, max) in &limited {
            let account = self.account(tenant, meter);
            let used = account.used.unwrap_or(0).saturating_add(account.admitted.len() as u64);
            if used >= max && !account.admitted.contains_key(&hash) {
                account.has_rejected = true;
                return Err(LimitUsage { tenant: Arc::clone(tenant), limit, used, max });
            }
        }
        let round = self.round;
        for (tenant, _) in limited {
            self.account(tenant, meter).admitted.insert(hash, round);
        }
        Ok(())
    }

    /// Whether [`Self::admit`] has rejected an id of the tenant since the last call.
    pub fn take_rejection(&mut self, tenant: &Arc<str>, meter: Meter) -> bool {
        std::mem::take(&mut self.account(tenant, meter).has_rejected)
    }

    /// Whether the last total has [`Meter::IdShortages`]. Each total counts once, so that an
    /// absent controller does not repeat it.
    pub fn take_id_shortage(&mut self, tenant: &Arc<str>) -> bool {
        self.account(tenant, Meter::IdShortages).used.take().is_some_and(|brokers| brokers > 0)
    }

    fn account(&mut self, tenant: &Arc<str>, meter: Meter) -> &mut Account {
        &mut self.accounts.entry(Arc::clone(tenant)).or_default()[meter as usize]
    }
}
