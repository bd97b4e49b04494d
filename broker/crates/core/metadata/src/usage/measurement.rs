//! One broker's share of the tenants' usage.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_wire::Uuid;
use barnabas_wire::api::broker_heartbeat::TenantTallies;

use crate::tenant::Limit;

pub(super) const METERS: usize = Meter::ALL.len();

/// A quantity that partition leaders measure. The order is part of the heartbeat's format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meter {
    /// Bytes from the log start offset on, whether local, remote or both.
    StoredBytes,
    /// The stored bytes that are on the leaders' volumes.
    LocalBytes,
    /// The stored bytes that are in the bucket.
    RemoteBytes,
    /// Groups of every type.
    Groups,
    /// Transactional ids that have not expired.
    TransactionalIds,
    /// Brokers that have rejected a transactional id, and have no idle one to expire for it.
    IdShortages,
}

impl Meter {
    /// All meters, in order.
    pub const ALL: [Self; 6] = [
        Self::StoredBytes,
        Self::LocalBytes,
        Self::RemoteBytes,
        Self::Groups,
        Self::TransactionalIds,
        Self::IdShortages,
    ];

    /// The limit on this quantity, if there can be one.
    #[must_use]
    pub fn limit(self) -> Option<Limit> {
        match self {
            Self::StoredBytes => Some(Limit::StoredBytes),
            Self::LocalBytes | Self::RemoteBytes | Self::IdShortages => None,
            Self::Groups => Some(Limit::Groups),
            Self::TransactionalIds => Some(Limit::TransactionalIds),
        }
    }
}

/// The amount in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reading {
    /// The whole amount.
    Exact(u64),
    /// A part of it. The rest is treated like a partition without a leader.
    AtLeast(u64),
}

/// A tenant's sums, by meter. All arithmetic wraps, so that a row can be subtracted again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Row {
    pub(super) amounts: [i64; METERS],
    /// The sum of the fingerprints of the measured partitions.
    pub(super) coverage: [i64; METERS],
}

impl Row {
    pub(super) fn decode(tallies: &TenantTallies) -> Self {
        let padded = |values: &[i64]| -> [i64; METERS] {
            std::array::from_fn(|at| values.get(at).copied().unwrap_or(0))
        };
        Self { amounts: padded(&tallies.amounts), coverage: padded(&tallies.coverage) }
    }

    pub(super) fn encode(&self, tenant: &str) -> TenantTallies {
        let (amounts, coverage) = (self.amounts.to_vec(), self.coverage.to_vec());
        TenantTallies { tenant: tenant.to_owned(), amounts, coverage }
    }

    pub(super) fn combine(&mut self, other: &Self, operation: fn(i64, i64) -> i64) {
        let own = self.amounts.iter_mut().chain(&mut self.coverage);
        for (own, other) in own.zip(other.amounts.iter().chain(&other.coverage)) {
            *own = operation(*own, *other);
        }
    }
}

/// What one broker has found in one pass over the partitions.
#[derive(Debug, Default)]
pub struct Measurement {
    pub(super) round: u64,
    /// Each tenant's row, and the coverage of a total that has every partition exactly once.
    pub(super) tenants: BTreeMap<Arc<str>, (Row, [i64; METERS])>,
    /// The tenants that have a partition without a leader.
    pub(super) offline: BTreeSet<Arc<str>>,
}

impl Measurement {
    /// Records that `tenant` has a partition without a leader.
    pub fn add_offline(&mut self, tenant: &Arc<str>) {
        self.offline.insert(Arc::clone(tenant));
    }

    /// Adds a topic that counts against `tenant`. `partitions` lists all of its partitions, with a
    /// reading for those that this broker leads and could measure.
    pub fn add(
        &mut self,
        tenant: &Arc<str>,
        meter: Meter,
        topic: Uuid,
        partitions: impl IntoIterator<Item = (i32, Option<Reading>)>,
    ) {
        let (row, complete) = self.tenants.entry(Arc::clone(tenant)).or_default();
        let at = meter as usize;
        for (partition, reading) in partitions {
            let fingerprint = fingerprint(topic, partition);
            complete[at] = complete[at].wrapping_add(fingerprint);
            if let Some(Reading::Exact(amount) | Reading::AtLeast(amount)) = reading {
                row.amounts[at] = row.amounts[at].wrapping_add_unsigned(amount);
            }
            if matches!(reading, Some(Reading::Exact(_))) {
                row.coverage[at] = row.coverage[at].wrapping_add(fingerprint);
            }
        }
    }

    /// Adds a topic that counts against all tenants. `partitions` lists all of its partitions, and
    /// whether `amounts` include them.
    pub fn add_shared<'a>(
        &mut self,
        meter: Meter,
        topic: Uuid,
        partitions: impl IntoIterator<Item = (i32, bool)>,
        amounts: impl IntoIterator<Item = (&'a Arc<str>, u64)>,
    ) {
        let (at, mut all, mut measured) = (meter as usize, 0_i64, 0_i64);
        for (partition, is_measured) in partitions {
            let fingerprint = fingerprint(topic, partition);
            all = all.wrapping_add(fingerprint);
            measured = measured.wrapping_add(if is_measured { fingerprint } else { 0 });
        }
        for (tenant, amount) in amounts {
            let (row, complete) = self.tenants.entry(Arc::clone(tenant)).or_default();
            complete[at] = complete[at].wrapping_add(all);
            row.amounts[at] = row.amounts[at].wrapping_add_unsigned(amount);
            row.coverage[at] = row.coverage[at].wrapping_add(measured);
        }
    }
}

/// A nonlinear hash, so that different sets of partitions have different sums. Brokers of all
/// releases must agree on it.
fn fingerprint(topic: Uuid, partition: i32) -> i64 {
    let id = u128::from_be_bytes(topic.0);
    let words = [(id >> 64) as u64, id as u64, u64::from(partition.cast_unsigned()), 1];
    let mix = |hash: u64, word: u64| {
        let product = (hash ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        product ^ (product >> 29)
    };
    words.into_iter().fold(0, mix).cast_signed()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_topic_counts_like_own_topic() {
        let (tenant, topic) = (Arc::<str>::from("shop"), Uuid([7; 16]));
        let (mut own, mut shared) = (Measurement::default(), Measurement::default());
        own.add(&tenant, Meter::Groups, topic, [(0, Some(Reading::Exact(3))), (1, None)]);
        shared.add_shared(Meter::Groups, topic, [(0, true), (1, false)], [(&tenant, 3)]);
        assert_eq!(own.tenants, shared.tenants);
    }
}
