//! Expiry of unused offsets and groups (`GroupMetadataManager.cleanupGroupMetadata`).

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::Cluster;
use crate::committed_offset::{CommittedOffset, Expiry, OffsetOrigin};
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
        let start_ms = self.cluster.offset_retention_start_ms();
        self.restore_offsets(None, now_ms, output);
        self.drop_retained(output, |it| {
            Expiry::SinceCommit.has_expired(it, retention_ms, start_ms, wall_ms)
        });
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
                    && expiry.has_expired(committed, retention_ms, start_ms, wall_ms)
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

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use barnabas_wire::api::offset_commit::OffsetCommitRequest;
    use barnabas_wire::{ErrorCode, Uuid};

    use super::*;
    use crate::cluster::Topic;
    use crate::fixture::{Fixture, commit};

    const DAY_MS: i64 = 86_400_000;

    /// A cluster whose restore ends at this time.
    #[derive(Debug)]
    struct Restored(i64);

    impl Cluster for Restored {
        fn topic_by_name(&self, _: &str) -> Option<Topic> {
            None
        }

        fn topic(&self, _: Uuid) -> Option<Topic> {
            None
        }

        fn topics_version(&self) -> i64 {
            -1
        }

        fn group_config(&self, _: &str, _: &str) -> Option<i32> {
            None
        }

        fn group_config_text(&self, _: &str, _: &str) -> Option<&str> {
            None
        }

        fn offset_retention_start_ms(&self) -> i64 {
            self.0
        }
    }

    #[test]
    fn counts_retention_from_end_of_restore() {
        let [mut standalone, mut classic, mut explicit] = [(); 3].map(|()| Fixture::new());
        standalone.commit("", -1, 5);
        let members = classic.stable_group(1);
        assert_eq!(classic.commit(&members[0], 1, 5), ErrorCode::NONE);
        let request = OffsetCommitRequest { retention_time_ms: 2 * DAY_MS, ..commit("", -1, 5) };
        explicit.send_commit(&request, 4);
        for (mut fixture, days) in [(standalone, 7), (classic, 7), (explicit, 2)] {
            fixture.coordinator.set_cluster(Arc::new(Restored(i64::MAX)));
            fixture.advance(30 * DAY_MS);
            fixture.coordinator.set_cluster(Arc::new(Restored(fixture.now_ms)));
            fixture.advance(days * DAY_MS - 1);
            assert_eq!(fixture.coordinator.offsets_len(), 1);
            fixture.advance(DAY_MS);
            assert_eq!(fixture.coordinator.offsets_len(), 0);
        }
    }
}
