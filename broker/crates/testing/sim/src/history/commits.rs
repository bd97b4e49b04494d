//! Committed offsets: each group has one committer, whose offsets only grow.

use std::collections::BTreeMap;

use super::{ClusterGuarantees, Partition, ViolationKind};

#[derive(Debug, Default)]
pub(super) struct Commits {
    groups: BTreeMap<(String, Partition), Committed>,
}

#[derive(Debug)]
struct Committed {
    /// Highest offset acknowledged or fetched.
    known: i64,
    /// Highest offset attempted. A fenced member may later attempt a lower one.
    tried: i64,
}

impl Commits {
    pub(super) fn committing(&mut self, group: &str, partition: &Partition, offset: i64) {
        let entry = self.entry(group, partition);
        entry.tried = entry.tried.max(offset);
    }

    pub(super) fn committed(&mut self, group: &str, partition: &Partition, offset: i64) {
        let entry = self.entry(group, partition);
        entry.known = entry.known.max(offset);
    }

    pub(super) fn fetched(
        &mut self,
        group: &str,
        partition: &Partition,
        offset: i64,
        promise: ClusterGuarantees,
    ) -> Option<(ViolationKind, String)> {
        let entry = self.entry(group, partition);
        if offset > entry.tried {
            let tried = entry.tried;
            return Some((
                ViolationKind::CommitForeign,
                format!("{group}: {offset} is above {tried}"),
            ));
        }
        if offset < entry.known && promise.durable {
            let known = entry.known;
            return Some((ViolationKind::CommitLost, format!("{group}: {offset} after {known}")));
        }
        entry.known = offset;
        None
    }

    fn entry(&mut self, group: &str, partition: &Partition) -> &mut Committed {
        let key = (group.to_owned(), partition.clone());
        self.groups.entry(key).or_insert(Committed { known: -1, tried: -1 })
    }
}
