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
    confirmed: i64,
    /// Highest offset attempted. A fenced member may later attempt a lower one.
    attempted: i64,
}

impl Commits {
    pub(super) fn committing(&mut self, group: &str, partition: &Partition, offset: i64) {
        let entry = self.entry(group, partition);
        entry.attempted = entry.attempted.max(offset);
    }

    pub(super) fn committed(&mut self, group: &str, partition: &Partition, offset: i64) {
        let entry = self.entry(group, partition);
        entry.confirmed = entry.confirmed.max(offset);
    }

    pub(super) fn fetched(
        &mut self,
        group: &str,
        partition: &Partition,
        offset: i64,
        guarantees: ClusterGuarantees,
    ) -> Option<(ViolationKind, String)> {
        let entry = self.entry(group, partition);
        if offset > entry.attempted {
            let attempted = entry.attempted;
            return Some((
                ViolationKind::CommitForeign,
                format!("{group}: {offset} is above {attempted}"),
            ));
        }
        if offset < entry.confirmed && guarantees.durable {
            let confirmed = entry.confirmed;
            return Some((
                ViolationKind::CommitLost,
                format!("{group}: {offset} after {confirmed}"),
            ));
        }
        entry.confirmed = offset;
        None
    }

    pub(super) fn confirmed(&self) -> BTreeMap<(String, Partition), i64> {
        self.groups.iter().map(|(key, entry)| (key.clone(), entry.confirmed)).collect()
    }

    pub(super) fn attempted(&mut self, group: &str, partition: &Partition) -> i64 {
        self.entry(group, partition).attempted
    }

    fn entry(&mut self, group: &str, partition: &Partition) -> &mut Committed {
        let key = (group.to_owned(), partition.clone());
        self.groups.entry(key).or_insert(Committed { confirmed: -1, attempted: -1 })
    }
}
