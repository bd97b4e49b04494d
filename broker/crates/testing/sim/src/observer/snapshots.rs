//! Checks that a node never replaces its metadata log with a snapshot below its high watermark. A
//! voter that did so would lose records that it has acknowledged.

use std::collections::BTreeMap;

use super::Finding;
use crate::history::ViolationKind;

#[derive(Debug, Default)]
pub(super) struct SnapshotChecker {
    /// The epoch and the high watermark in each node's latest Fetch.
    reported: BTreeMap<i32, (i32, i64)>,
}

impl SnapshotChecker {
    pub(super) fn fetches(&mut self, node: i32, epoch: i32, committed: i64) {
        self.reported.insert(node, (epoch, committed));
    }

    /// Ignores requests from another epoch, which may have been waiting for a connection.
    pub(super) fn fetches_snapshot(&mut self, node: i32, epoch: i32, end: i64) -> Option<Finding> {
        let (_, committed) =
            self.reported.remove(&node).filter(|(fetch_epoch, _)| *fetch_epoch == epoch)?;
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
    fn detects_snapshot_below_high_watermark() {
        let check = |epoch, end| {
            let mut snapshots = SnapshotChecker::default();
            snapshots.fetches(1, 3, 50);
            snapshots.fetches_snapshot(1, epoch, end).map(|(kind, _)| kind)
        };
        assert_eq!([check(3, 50), check(2, 49)], [None, None]);
        assert_eq!(check(3, 49), Some(ViolationKind::MetadataLost));
    }
}
