//! The leader of a durable topic raises its high watermark only over records that its ISR has
//! synced, and a crash loses none of them. Clients notice a violation only after further faults.

use std::collections::BTreeMap;

use barnabas_partitions::PartitionKey;

use super::Finding;
use crate::history::ViolationKind;
use crate::host::Host;

#[derive(Debug, Default)]
pub(super) struct SyncChecker {
    /// The last high watermark, by partition and leader epoch.
    high_watermarks: BTreeMap<(PartitionKey, i32), i64>,
}

impl SyncChecker {
    /// Checks a leader whose ISR is synced below `synced`. The high watermark inherited from
    /// the previous leader is not checked.
    pub(super) fn leads(
        &mut self,
        partition: PartitionKey,
        epoch: i32,
        high_watermark: i64,
        synced: i64,
    ) -> Option<Finding> {
        let before = self.high_watermarks.insert((partition, epoch), high_watermark)?;
        (high_watermark > before.max(synced)).then(|| {
            let text = format!("{partition}: {high_watermark} is committed, {synced} is synced");
            (ViolationKind::CommittedUnsynced, text)
        })
    }
}

/// A broker replicates a lost tail again, so clients notice it only if no other replica is left.
pub(super) fn find_lost_tail(host: &Host) -> Option<Finding> {
    let node = host.node().filter(|_| !host.has_damaged_files)?;
    let key = node.replicas.partitions.lost_tails().pop()?;
    Some((ViolationKind::LostTail, format!("{} lost synced records of {key}", host.id)))
}

#[cfg(test)]
mod tests {
    use barnabas_wire::Uuid;

    use super::*;

    #[test]
    fn detects_commit_of_unsynced_records() {
        let partition = PartitionKey { topic: Uuid([7; 16]), partition: 0 };
        let mut syncs = SyncChecker::default();
        assert_eq!(syncs.leads(partition, 1, 5, 4), None);
        assert_eq!(syncs.leads(partition, 1, 5, 4), None);
        assert_eq!(syncs.leads(partition, 1, 8, 8), None);
        let kind = syncs.leads(partition, 1, 9, 8).map(|(kind, _)| kind);
        assert_eq!(kind, Some(ViolationKind::CommittedUnsynced));
    }
}
