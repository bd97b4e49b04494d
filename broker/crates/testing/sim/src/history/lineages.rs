//! Checks that a leader serves one lineage, even where committed records can be lost.
//!
//! Two logs with the same leader epoch at an offset are equal up to that offset. A leader that
//! serves another lineage's remote segment below its own records breaks that rule.

use std::collections::BTreeMap;

use super::{History, Partition, Read, ViolationKind};

/// The records that each leader of a partition has served, by leader epoch and offset.
#[derive(Debug, Default)]
pub(super) struct Lineages(BTreeMap<i32, BTreeMap<i64, Read>>);

impl History {
    /// Records what the leader of `leader_epoch` has served.
    pub fn served(&self, partition: &Partition, leader_epoch: i32, reads: &[Read]) {
        let found =
            self.state().lineages.entry(partition.clone()).or_default().add(leader_epoch, reads);
        if let Some(text) = found {
            self.violation(ViolationKind::InconsistentOffset, format!("{partition}: {text}"));
        }
    }

    /// Compares what the leaders of a partition have served.
    pub fn check_lineages(&self, partition: &Partition) {
        let found = self.state().lineages.get(partition).and_then(Lineages::find_mix);
        if let Some(text) = found {
            self.violation(ViolationKind::InconsistentOffset, format!("{partition}: {text}"));
        }
    }
}

impl Lineages {
    fn add(&mut self, leader_epoch: i32, reads: &[Read]) -> Option<String> {
        let log = self.0.entry(leader_epoch).or_default();
        reads.iter().find_map(|read| {
            let before = log.insert(read.offset, *read).filter(|before| before != read)?;
            Some(format!("the leader of epoch {leader_epoch} served {before:?}, then {read:?}"))
        })
    }

    fn find_mix(&self) -> Option<String> {
        self.0.iter().find_map(|(epoch, log)| {
            if !log.values().is_sorted_by_key(|read| read.epoch) {
                return Some(format!("the leader of epoch {epoch} served descending epochs"));
            }
            self.0.range(..epoch).find_map(|(earlier, other)| {
                let pairs = log.values().rev().filter_map(|it| Some((it, other.get(&it.offset)?)));
                let (new, old) =
                    pairs.skip_while(|(new, old)| new.epoch != old.epoch).find(|(a, b)| a != b)?;
                Some(format!("{new:?} of leader epoch {epoch} replaces {old:?} of {earlier}"))
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether leaders that served records with these epochs are consistent.
    fn is_consistent(logs: &[(i32, &[i32])]) -> bool {
        let mut lineages = Lineages::default();
        let read = |(offset, epoch): (i64, &i32)| Read { offset, epoch: *epoch, value: None };
        let are_stable = logs.iter().all(|(leader_epoch, epochs)| {
            let reads: Vec<_> = (0..).zip(*epochs).map(read).collect();
            lineages.add(*leader_epoch, &reads).is_none()
        });
        are_stable && lineages.find_mix().is_none()
    }

    #[test]
    fn accepts_lost_suffixes_and_rejects_mixed_lineages() {
        assert!(is_consistent(&[(1, &[0, 1, 1]), (2, &[0, 2]), (3, &[0, 1, 1, 3])]));
        assert!(!is_consistent(&[(2, &[0, 2]), (2, &[0, 1])]));
        assert!(!is_consistent(&[(3, &[0, 2, 1])]));
        assert!(!is_consistent(&[(2, &[0, 2, 2]), (3, &[0, 1, 2])]));
    }
}
