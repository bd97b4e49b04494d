//! Checks that a node never replaces its metadata log with a snapshot below its high watermark. A
//! voter that did so would lose records that it has acknowledged.

use std::collections::BTreeMap;

use super::Finding;
use crate::history::ViolationKind;
use crate::network::SnapshotTransfer;

#[derive(Debug, Default)]
pub(super) struct SnapshotChecker {
    /// The node's high watermark when the snapshot was last offered to it. A later one would not
    /// do, because a FetchSnapshot can wait for its connection while the node moves on.
    offers: BTreeMap<SnapshotTransfer, i64>,
}

impl SnapshotChecker {
    pub(super) fn offered(&mut self, snapshot: SnapshotTransfer, committed: i64) {
        self.offers.insert(snapshot, committed);
    }

    pub(super) fn fetched(&mut self, snapshot: SnapshotTransfer) -> Option<Finding> {
        let committed = self.offers.remove(&snapshot)?;
        let SnapshotTransfer { node, end, .. } = snapshot;
        (end < committed).then(|| {
            let text =
                format!("{node} replaces a log committed up to {committed} with one to {end}");
            (ViolationKind::MetadataLost, text)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_snapshot_below_high_watermark_at_its_offer() {
        let snapshot = |end| SnapshotTransfer { node: 1, epoch: 3, end };
        let mut snapshots = SnapshotChecker::default();
        for (end, committed) in [(30, 20), (49, 50), (50, 50)] {
            snapshots.offered(snapshot(end), committed);
        }
        let found = [30, 49, 50].map(|end| snapshots.fetched(snapshot(end)).map(|(kind, _)| kind));
        assert_eq!(found, [None, Some(ViolationKind::MetadataLost), None]);
    }
}
