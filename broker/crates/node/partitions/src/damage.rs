//! What the broker knows about damaged replicas, beyond the ranges that their logs keep.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_metrics::Metrics;
use barnabas_runtime::Unpoisoned;
use barnabas_storage::{DamageListener, Log};
use tokio::sync::{Notify, watch};

use crate::{PartitionKey, Replica};

/// The replicas that are or were damaged, or whose verification was requested.
#[derive(Debug)]
pub struct DamagedReplicas {
    states: Mutex<BTreeMap<PartitionKey, DamageState>>,
    repair_due: Notify,
    pub(crate) verification_due: watch::Sender<()>,
    metrics: Arc<Metrics>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct DamageState {
    /// Damaged offsets that no eligible replica had when it was last asked.
    pub(crate) lost: Vec<Range<i64>>,
    /// Lost offsets that an administrator has given up.
    pub(crate) skipped: Vec<Range<i64>>,
    pub(crate) repairs: i32,
    /// The bytes that a requested verification has yet to read.
    pub(crate) unverified: Option<u64>,
    /// A verification was requested since the last one began.
    pub(crate) is_requested: bool,
}

/// The damage of one replica.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DamageReport {
    /// The damaged offsets in ascending order, and whether no eligible replica has them.
    pub offsets: Vec<(Range<i64>, bool)>,
    /// The segments that this process has repaired.
    pub repairs: i32,
    /// The bytes that a requested verification has yet to read; `None` if it has failed.
    pub unverified_bytes: Option<u64>,
}

impl DamagedReplicas {
    pub(crate) fn new(metrics: Arc<Metrics>) -> Self {
        let verification_due = watch::Sender::new(());
        Self { states: Mutex::default(), repair_due: Notify::new(), verification_due, metrics }
    }

    /// Completes when damage was found or given up since the last call.
    pub async fn repair_due(&self) {
        self.repair_due.notified().await;
    }

    /// The damage of a replica. Does not block.
    #[must_use]
    pub fn report(&self, replica: &Replica) -> DamageReport {
        let Some(state) = self.states().get(&replica.key).cloned() else {
            return DamageReport::default();
        };
        let offsets = classify(&replica.log.damaged_offsets(), &state.lost);
        DamageReport { offsets, repairs: state.repairs, unverified_bytes: state.unverified }
    }

    /// Has the whole replica verified, after those that were requested before.
    pub fn verify(&self, replica: &Replica) {
        let bytes = replica.log.size().max(1);
        self.update(replica.key, |it| (it.unverified, it.is_requested) = (Some(bytes), true));
        self.verification_due.send_replace(());
    }

    /// Lets the next repair leave out lost offsets. Returns `false` unless they are reported as
    /// lost.
    #[must_use]
    pub fn skip(&self, replica: &Replica, offsets: Range<i64>) -> bool {
        if !self.report(replica).offsets.contains(&(offsets.clone(), true)) {
            return false;
        }
        self.update(replica.key, |state| {
            state.skipped.retain(|it| it.start != offsets.start);
            state.skipped.push(offsets);
        });
        self.repair_due.notify_one();
        true
    }

    /// Takes over a log that was just opened.
    pub(crate) fn watch(self: &Arc<Self>, replica: &Replica) {
        replica.log.watch_damage(Arc::<Self>::clone(self));
        self.states().remove(&replica.key);
        replica.log.damaged_segments().iter().for_each(|_| self.on_damage(&replica.log));
    }

    pub(crate) fn update<T>(
        &self,
        key: PartitionKey,
        change: impl FnOnce(&mut DamageState) -> T,
    ) -> T {
        change(self.states().entry(key).or_default())
    }

    pub(crate) fn states(&self) -> MutexGuard<'_, BTreeMap<PartitionKey, DamageState>> {
        self.states.lock().unpoisoned()
    }
}

impl DamageListener for DamagedReplicas {
    fn on_damage(&self, log: &Log) {
        let Some(topic) = log.topic_id() else { return };
        self.update(PartitionKey { topic, partition: log.partition().partition }, |_| ());
        self.metrics.damage.found.inc();
        self.repair_due.notify_one();
    }
}

/// Splits the `damaged` ranges where `lost` ones begin and end. Both are ascending.
fn classify(damaged: &[Range<i64>], lost: &[Range<i64>]) -> Vec<(Range<i64>, bool)> {
    let mut parts = Vec::new();
    for &Range { mut start, end } in damaged {
        for it in lost {
            let (from, until) = (it.start.clamp(start, end), it.end.clamp(start, end));
            if from < until {
                parts.extend([(start..from, false), (from..until, true)]);
                start = until;
            }
        }
        parts.push((start..end, false));
    }
    parts.retain(|(offsets, _)| !offsets.is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_damaged_offsets_count_as_lost() {
        let parts = classify(&[0..10, 20..30, 40..50], &[3..5, 15..22, 60..70]);
        let expected = [
            (0..3, false),
            (3..5, true),
            (5..10, false),
            (20..22, true),
            (22..30, false),
            (40..50, false),
        ];
        assert_eq!(parts, expected);
    }
}
