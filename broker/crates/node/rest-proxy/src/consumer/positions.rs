//! The partitions of an instance, and how far they are delivered and committed. No I/O.

use std::collections::BTreeMap;

use barnabas_client::cluster::Partition;
use serde::{Deserialize, Serialize};

pub(super) type Offsets = BTreeMap<Partition, i64>;

/// The effect of a poll, to be applied once its records go to the client.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct Receipt {
    /// The [`Positions::version`] that the poll read from.
    pub version: u64,
    /// The positions that moved.
    pub positions: Vec<(Partition, i64)>,
    /// Where those positions were before.
    pub starts: Vec<(Partition, i64)>,
    pub records: usize,
}

#[derive(Clone, Copy, Debug, Default)]
struct Position {
    /// The first offset that has not been delivered. `None` until it is looked up.
    next: Option<i64>,
    committed: Option<i64>,
    /// The version since which only polls have moved `next`.
    sought_at: u64,
}

#[derive(Debug)]
pub(super) struct Positions {
    partitions: BTreeMap<Partition, Position>,
    /// Changes with every position, which invalidates polls in progress.
    version: u64,
    /// Changes with every seek and reassignment, which invalidates the fetches of earlier polls.
    epoch: u64,
    /// Whether the client may still be processing its last records.
    is_processing: bool,
    /// The confirmed poll whose response is not known to be written. Implies `is_processing`.
    unwritten: Option<Receipt>,
}

impl Positions {
    /// A random `version` keeps a re-created instance from accepting its predecessor's receipts.
    pub(super) fn new(version: u32) -> Self {
        Self {
            partitions: BTreeMap::new(),
            version: version.into(),
            epoch: 0,
            is_processing: false,
            unwritten: None,
        }
    }

    pub(super) fn version(&self) -> u64 {
        self.version
    }

    pub(super) fn epoch(&self) -> u64 {
        self.epoch
    }

    pub(super) fn assigned(&self) -> Vec<Partition> {
        self.partitions.keys().cloned().collect()
    }

    pub(super) fn contains(&self, partition: &Partition) -> bool {
        self.partitions.contains_key(partition)
    }

    /// The assigned partitions without a position.
    pub(super) fn unresolved(&self) -> Vec<Partition> {
        let unresolved = self.partitions.iter().filter(|(_, position)| position.next.is_none());
        unresolved.map(|(partition, _)| partition.clone()).collect()
    }

    pub(super) fn delivered(&self) -> Offsets {
        self.offsets(|_| true)
    }

    /// Like [`Self::delivered`], without the records of an unwritten response.
    pub(super) fn written(&self) -> Offsets {
        let mut offsets = self.delivered();
        offsets.extend(self.unwritten.iter().flat_map(|receipt| self.before(receipt)));
        offsets
    }

    pub(super) fn unwritten(&self) -> Option<&Receipt> {
        self.unwritten.as_ref()
    }

    /// The positions that an automatic commit may store now.
    pub(super) fn committable(&self) -> Offsets {
        self.offsets(|position| !self.is_processing && position.next != position.committed)
    }

    /// Replaces the assignment. Partitions that remain keep their positions.
    pub(super) fn assign(&mut self, partitions: impl IntoIterator<Item = Partition>) {
        let before = std::mem::take(&mut self.partitions);
        for partition in partitions {
            let position = before.get(&partition).copied().unwrap_or_default();
            self.partitions.insert(partition, position);
        }
        if !before.keys().eq(self.partitions.keys()) {
            self.version += 1;
            self.epoch += 1;
        }
    }

    pub(super) fn seek(&mut self, offsets: impl IntoIterator<Item = (Partition, i64)>) {
        for (partition, offset) in offsets {
            if let Some(position) = self.partitions.get_mut(&partition) {
                position.next = Some(offset);
                self.version += 1;
                self.epoch += 1;
                position.sought_at = self.version;
            }
        }
    }

    pub(super) fn record_commit(&mut self, partition: &Partition, offset: i64) {
        if let Some(position) = self.partitions.get_mut(partition) {
            position.committed = Some(offset);
        }
    }

    /// Applies a poll, unless a seek, a rebalance or another poll came first.
    fn confirm(&mut self, receipt: Receipt) -> bool {
        let is_current = receipt.version == self.version && self.unwritten.is_none();
        if is_current {
            self.is_processing |= receipt.records > 0;
            for (partition, offset) in receipt.positions {
                self.partitions.entry(partition).and_modify(|it| it.next = Some(offset));
                self.version += 1;
            }
        }
        is_current
    }

    /// Like [`Self::confirm`], but keeps the records from commits until [`Self::finish_write`].
    pub(super) fn start_write(&mut self, receipt: Receipt) -> bool {
        let is_current = self.confirm(receipt.clone());
        if is_current && receipt.records > 0 {
            self.unwritten = Some(receipt);
        }
        is_current
    }

    /// Rewinds to the start of a poll if its response was cut off, also past later polls.
    pub(super) fn finish_write(&mut self, receipt: &Receipt, is_written: bool) {
        self.unwritten.take_if(|it| it.version == receipt.version);
        if !is_written {
            for (partition, start) in self.before(receipt) {
                self.partitions.entry(partition).and_modify(|it| it.next = Some(start));
                self.version += 1;
            }
        }
    }

    /// Rejects the receipts of all polls in progress. Returns whether the client has finished with
    /// its records, which then stays true until a later poll.
    pub(super) fn prepare_revocation(&mut self) -> bool {
        self.version += 1;
        !self.is_processing
    }

    /// Records that the client has finished with everything that was delivered, which is
    /// impossible while a response is unwritten.
    pub(super) fn acknowledge(&mut self) {
        self.is_processing = self.unwritten.is_some();
    }

    /// The positions that undo a poll. A later seek or reassignment takes precedence.
    fn before(&self, receipt: &Receipt) -> Offsets {
        let starts = receipt.starts.iter().filter_map(|(partition, start)| {
            let position = self.partitions.get(partition)?;
            let next = position.next?.min(*start);
            let applies = (position.sought_at..=self.version).contains(&receipt.version);
            applies.then(|| (partition.clone(), next))
        });
        starts.collect()
    }

    fn offsets(&self, include: impl Fn(&Position) -> bool) -> Offsets {
        let included = self.partitions.iter().filter(|(_, position)| include(position));
        included.filter_map(|(partition, it)| Some((partition.clone(), it.next?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition() -> Partition {
        ("t".to_owned(), 0)
    }

    fn at_start() -> Positions {
        let mut positions = Positions::new(7);
        positions.assign([partition()]);
        positions.seek([(partition(), 0)]);
        positions
    }

    fn poll(positions: &Positions, next: i64) -> Receipt {
        let (version, starts) = (positions.version(), Vec::from_iter(positions.delivered()));
        Receipt { version, positions: vec![(partition(), next)], starts, records: 1 }
    }

    #[test]
    fn commits_automatically_only_after_the_client_returns() {
        let mut positions = at_start();
        assert!(positions.confirm(poll(&positions, 5)));
        assert!(positions.committable().is_empty());
        positions.acknowledge();
        assert_eq!(positions.committable(), [(partition(), 5)].into());
        positions.record_commit(&partition(), 5);
        assert!(positions.committable().is_empty());
    }

    #[test]
    fn rejects_receipts_of_overtaken_polls() {
        let changes: [fn(&mut Positions); 4] = [
            |it| assert!(it.prepare_revocation()),
            |it| assert!(it.confirm(poll(it, 3))),
            |it| it.seek([(partition(), 0)]),
            |it| it.assign([]),
        ];
        for change in changes {
            let mut positions = at_start();
            let receipt = poll(&positions, 5);
            change(&mut positions);
            let before = positions.delivered();
            assert!(!positions.confirm(receipt));
            assert_eq!(positions.delivered(), before);
        }
    }

    #[test]
    fn only_seeks_and_reassignments_start_an_epoch() {
        let changes: [fn(&mut Positions); 4] = [
            |it| assert!(it.confirm(poll(it, 3))),
            |it| it.assign([partition()]),
            |it| it.seek([(partition(), 0)]),
            |it| it.assign([]),
        ];
        let starts_epoch = changes.map(|change| {
            let mut positions = at_start();
            change(&mut positions);
            positions.epoch() != at_start().epoch()
        });
        assert_eq!(starts_epoch, [false, false, true, true]);
    }

    #[test]
    fn keeps_positions_only_while_assigned() {
        let mut positions = at_start();
        let receipt = poll(&positions, 5);
        positions.assign([partition()]);
        assert!(positions.confirm(receipt));
        positions.assign([]);
        positions.assign([partition()]);
        assert_eq!(positions.unresolved(), [partition()]);
    }

    #[test]
    fn commits_nothing_of_unwritten_response() {
        for (is_written, expected) in [(true, 5), (false, 0)] {
            let mut positions = at_start();
            let receipt = poll(&positions, 5);
            assert!(positions.start_write(receipt.clone()));
            positions.acknowledge();
            assert!(positions.committable().is_empty());
            assert!(!positions.prepare_revocation());
            assert!(!positions.start_write(poll(&positions, 8)));
            assert_eq!(positions.written(), [(partition(), 0)].into());
            positions.finish_write(&receipt, is_written);
            positions.acknowledge();
            assert_eq!(positions.written(), [(partition(), expected)].into());
            assert_eq!(positions.committable(), positions.written());
        }
    }

    #[test]
    fn redelivers_cut_off_poll_unless_client_has_sought() {
        let changes: [fn(&mut Positions); 3] =
            [|_| {}, |it| assert!(it.confirm(poll(it, 8))), |it| it.seek([(partition(), 9)])];
        for (change, expected) in changes.into_iter().zip([0, 0, 9]) {
            let mut positions = at_start();
            let receipt = poll(&positions, 5);
            assert!(positions.confirm(receipt.clone()));
            change(&mut positions);
            let running = poll(&positions, 20);
            positions.finish_write(&receipt, false);
            positions.acknowledge();
            assert_eq!(positions.committable(), [(partition(), expected)].into());
            assert_eq!(positions.confirm(running), expected == 9);
        }
    }
}
