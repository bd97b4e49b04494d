//! Expiry of unused offsets and groups (`GroupMetadataManager.cleanupGroupMetadata`).

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::Cluster;
use crate::committed_offset::{CommittedOffset, OffsetOrigin};
use crate::coordinator::Coordinator;
use crate::offsets::Offsets;
use crate::output::GroupOutput;
use crate::record;

impl Coordinator {
    /// Deletes expired offsets, then empty groups without offsets, and schedules the next check.
    pub(crate) fn expire_offsets(&mut self, now_ms: i64, output: &mut GroupOutput) {
        self.schedule_expiry(now_ms);
        let retention_ms = self.config().offsets_retention_ms;
        let wall_ms = now_ms + self.config().wall_ahead_ms;
        for name in self.group_names() {
            let Some(group) = self.groups.get(&name) else { continue };
            let (offsets, cluster) = (&mut self.offsets, &*self.cluster);
            let expiry = group.offset_expiry();
            let mut pending = BTreeMap::<String, BTreeSet<i32>>::new();
            for (topic, partition) in offsets.pending(&name) {
                pending.entry(topic).or_default().insert(partition);
            }
            let is_pending = |topic: &str, partition: i32| {
                pending.get(topic).is_some_and(|partitions| partitions.contains(&partition))
            };
            for (topic, partition, committed) in released(offsets, &name, cluster, wall_ms) {
                // A write would supersede the offset of an open transaction.
                if !is_pending(&topic, partition) {
                    let record = record::offset(&name, &topic, partition, Some(&committed));
                    output.records.extend(record);
                    offsets.put(&name, &topic, partition, committed);
                }
            }
            let expired = offsets.remove_where(&name, |topic, partition, committed| {
                !is_pending(topic, partition)
                    && !group.is_subscribed_to(topic)
                    && expiry.has_expired(committed, retention_ms, wall_ms)
                    && committed.link(topic, cluster).is_none()
            });
            let is_dead = group.is_unused() && !offsets.has_any(&name) && pending.is_empty();
            output.records.extend(expired.unwrap_or_default());
            if is_dead {
                output.records.extend(group.tombstones(&name).unwrap_or_default());
                self.remove_group(&name);
            }
        }
    }
}

/// The synced offsets whose topics have become writable, with a retention period that starts now.
fn released(
    offsets: &Offsets,
    group: &str,
    cluster: &dyn Cluster,
    committed_ms: i64,
) -> Vec<(String, i32, CommittedOffset)> {
    let released = offsets.committed(group).filter(|(topic, _, committed)| {
        committed.origin == OffsetOrigin::Synced && committed.link(topic, cluster).is_none()
    });
    let origin = OffsetOrigin::Released;
    let restamped = released.map(|(topic, partition, committed)| {
        (topic.clone(), partition, CommittedOffset { committed_ms, origin, ..committed.clone() })
    });
    restamped.collect()
}
