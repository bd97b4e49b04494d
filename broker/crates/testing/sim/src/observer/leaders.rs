//! Checks that each leader epoch has one leader, whose offsets never decrease.

use std::collections::BTreeMap;

use barnabas_partitions::PartitionKey;

use super::Finding;
use crate::history::ViolationKind;

#[derive(Clone, Copy, Debug)]
pub(super) struct LeaderOffsets {
    pub(super) high_watermark: i64,
    pub(super) log_start: i64,
}

#[derive(Debug, Default)]
pub(super) struct LeaderChecker {
    /// The leader and its last offsets, by partition and leader epoch.
    terms: BTreeMap<(PartitionKey, i32), (i32, LeaderOffsets)>,
}

impl LeaderChecker {
    /// Records a leader's current offsets.
    pub(super) fn leads(
        &mut self,
        partition: PartitionKey,
        epoch: i32,
        broker: i32,
        now: LeaderOffsets,
    ) -> Option<Finding> {
        let (leader, before) = self.terms.insert((partition, epoch), (broker, now))?;
        if leader != broker {
            let text = format!("{partition}: {leader} and {broker} in epoch {epoch}");
            return Some((ViolationKind::TwoLeaders, text));
        }
        let back = now.high_watermark < before.high_watermark || now.log_start < before.log_start;
        back.then(|| {
            let text = format!("{partition} of {broker} in {epoch}: {before:?}, then {now:?}");
            (ViolationKind::WentBack, text)
        })
    }
}
