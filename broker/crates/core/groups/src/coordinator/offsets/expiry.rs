//! Expiry of unused offsets and groups (`GroupMetadataManager.cleanupGroupMetadata`).

use std::collections::{BTreeMap, BTreeSet};

use crate::coordinator::Coordinator;
use crate::output::GroupOutput;

impl Coordinator {
    /// Deletes expired offsets, then empty groups without offsets, and schedules the next check.
    pub(crate) fn expire_offsets(&mut self, now_ms: i64, output: &mut GroupOutput) {
        self.schedule_expiry(now_ms);
        let retention_ms = self.config().offsets_retention_ms;
        let wall_ms = now_ms + self.config().wall_ahead_ms;
        for name in self.group_names() {
            let Some((group, offsets)) = self.group_and_offsets(&name) else { continue };
            let expiry = group.offset_expiry();
            let mut pending = BTreeMap::<String, BTreeSet<i32>>::new();
            for (topic, partition) in offsets.pending(&name) {
                pending.entry(topic).or_default().insert(partition);
            }
            let expired = offsets.remove_where(&name, |topic, partition, committed| {
                !pending.get(topic).is_some_and(|partitions| partitions.contains(&partition))
                    && !group.is_subscribed_to(topic)
                    && expiry.has_expired(committed, retention_ms, wall_ms)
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
