//! Property test: under any interleaving, a record has at most one owner, no record is lost, and
//! every delivery is counted.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use super::*;

const RECORDS: i64 = 60;
const BATCH: i64 = 6;
const MEMBERS: [&str; 3] = ["a", "b", "c"];
const LIMITS: Limits = Limits {
    lock_ms: 100,
    delivery_count: 4,
    max_locks: 20,
    allows_renewal: true,
    has_dead_letter_queue: false,
};

#[derive(Clone, Copy, Debug)]
enum Event {
    /// A member fetches up to `records` records.
    Fetch { member: usize, records: i64, is_exact: bool },
    /// A member acknowledges the first of its records.
    Acknowledge { member: usize, records: usize, id: i8 },
    /// A member leaves.
    Leave { member: usize },
    /// A write is sent to the coordinator.
    Write,
    /// The coordinator responds.
    Written { succeeds: bool },
    /// The clock advances.
    Wait { ms: i64 },
}

fn event() -> impl Strategy<Value = Event> {
    let member = 0..MEMBERS.len();
    prop_oneof![
        4 => (member.clone(), 1_i64..15, any::<bool>())
            .prop_map(|(member, records, is_exact)| Event::Fetch { member, records, is_exact }),
        4 => (member.clone(), 1_usize..10, 0_i8..=4)
            .prop_map(|(member, records, id)| Event::Acknowledge { member, records, id }),
        1 => member.prop_map(|member| Event::Leave { member }),
        3 => Just(Event::Write),
        3 => any::<bool>().prop_map(|succeeds| Event::Written { succeeds }),
        2 => (1_i64..60).prop_map(|ms| Event::Wait { ms }),
    ]
}

/// The model of an acquired record.
#[derive(Clone, Copy, Debug)]
struct AcquiredRecord {
    member: usize,
    until_ms: i64,
    /// The unpersisted acknowledgement, if any: true if it is terminal.
    acked: Option<bool>,
}

/// A share partition and the model of its observable state.
struct Model {
    partition: SharePartition,
    now_ms: i64,
    held: BTreeMap<i64, AcquiredRecord>,
    deliveries: BTreeMap<i64, i16>,
    finished: BTreeSet<i64>,
    /// The offsets in the in-flight write.
    in_flight: Option<BTreeSet<i64>>,
}

impl Model {
    fn new() -> Self {
        let persisted =
            PersistedShareState { state_epoch: 0, start_offset: 0, batches: Vec::new() };
        Self {
            partition: SharePartition::new(&persisted).unwrap(),
            now_ms: 0,
            held: BTreeMap::new(),
            deliveries: BTreeMap::new(),
            finished: BTreeSet::new(),
            in_flight: None,
        }
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Fetch { member, records, is_exact } => {
                self.fetch(member, records, is_exact);
            }
            Event::Acknowledge { member, records, id } => self.acknowledge(member, records, id),
            Event::Leave { member } => {
                self.partition.release(MEMBERS[member], &LIMITS);
                let owned = self.held.iter_mut().filter(|(_, held)| held.member == member);
                for (offset, held) in owned.filter(|(_, held)| held.acked.is_none()) {
                    held.acked = Some(self.deliveries[offset] >= LIMITS.delivery_count);
                }
            }
            Event::Write => {
                if self.partition.next_write().is_some() {
                    let acked = self.held.iter().filter(|(_, held)| held.acked.is_some());
                    self.in_flight = Some(acked.map(|(offset, _)| *offset).collect());
                }
            }
            Event::Written { succeeds } => self.written(succeeds),
            Event::Wait { ms } => {
                self.now_ms += ms;
                self.partition.expire(&LIMITS, self.now_ms);
                self.unlock();
            }
        }
    }

    fn fetch(&mut self, member: usize, records: i64, is_exact: bool) -> usize {
        let offset = self.partition.next_fetch_offset();
        let read: Vec<ReadBatch> = (0..RECORDS / BATCH)
            .map(|number| (number * BATCH, number * BATCH + BATCH - 1))
            .filter(|(_, last)| *last >= offset)
            .map(|(first, last)| ReadBatch { first, last, is_hidden: false })
            .collect();
        let mode = if is_exact { AcquireMode::RecordLimit } else { AcquireMode::BatchOptimized };
        let name: Arc<str> = Arc::from(MEMBERS[member]);
        let request = AcquireRequest { member: &name, mode, records, batch_size: 10 };
        let acquired = self.partition.acquire(&request, offset, &read, &LIMITS, self.now_ms);
        let offsets = acquired
            .iter()
            .flat_map(|run| (run.first..=run.last).map(move |offset| (offset, run.count)))
            .collect::<Vec<_>>();
        if is_exact {
            assert!(offsets.len() <= usize::try_from(records).unwrap());
        }
        for (offset, count) in &offsets {
            let held = AcquiredRecord { member, until_ms: self.now_ms + 100, acked: None };
            assert!(self.held.insert(*offset, held).is_none(), "offset {offset} acquired twice");
            assert!(!self.finished.contains(offset), "completed offset {offset} redelivered");
            let deliveries = self.deliveries.entry(*offset).or_default();
            *deliveries += 1;
            assert_eq!(*deliveries, *count, "{offset}");
        }
        offsets.len()
    }

    fn acknowledge(&mut self, member: usize, records: usize, id: i8) {
        let owned = self.held.iter().filter(|(_, held)| held.member == member);
        let open = owned.filter(|(_, held)| held.acked.is_none()).map(|(offset, _)| *offset);
        let offsets: Vec<i64> = open.take(records).collect();
        let types = [id];
        let batches = offsets.iter().map(|offset| (*offset, *offset, &types[..]));
        let acked = acknowledgements(batches, true).unwrap();
        let name: Arc<str> = Arc::from(MEMBERS[member]);
        self.partition.acknowledge(&name, &acked, &LIMITS, self.now_ms).unwrap();
        for offset in offsets {
            let is_at_limit = self.deliveries[&offset] >= LIMITS.delivery_count;
            let held = self.held.get_mut(&offset).unwrap();
            match id {
                4 => held.until_ms = self.now_ms + 100,
                2 => held.acked = Some(is_at_limit),
                _ => held.acked = Some(true),
            }
        }
    }

    fn written(&mut self, succeeds: bool) {
        let Some(offsets) = self.in_flight.take() else { return };
        self.partition.complete_write(succeeds, &LIMITS, self.now_ms);
        for offset in offsets {
            let Some(is_final) = self.held[&offset].acked else { continue };
            if succeeds {
                self.held.remove(&offset);
                if is_final {
                    self.finished.insert(offset);
                }
            } else if let Some(held) = self.held.get_mut(&offset) {
                held.acked = None;
            }
        }
        self.unlock();
    }

    /// Expires locks in the model.
    fn unlock(&mut self) {
        let is_expired =
            |held: &AcquiredRecord| held.acked.is_none() && held.until_ms <= self.now_ms;
        let expired = self.held.iter().filter(|(_, held)| is_expired(held));
        for offset in expired.map(|(offset, _)| *offset).collect::<Vec<_>>() {
            self.held.remove(&offset);
            if self.deliveries[&offset] >= LIMITS.delivery_count {
                self.finished.insert(offset);
            }
        }
    }

    /// Lets all locks expire and has one member consume the remaining records.
    fn finish(&mut self) {
        self.written(true);
        for _ in 0..RECORDS * 10 {
            self.apply(Event::Wait { ms: 100 });
            self.apply(Event::Write);
            self.written(true);
            if self.fetch(0, RECORDS, false) == 0 && self.held.is_empty() {
                return;
            }
            self.acknowledge(0, usize::try_from(RECORDS).unwrap(), 1);
            self.apply(Event::Write);
            self.written(true);
        }
        panic!("delivery did not terminate");
    }
}

proptest! {
    #[test]
    fn delivers_every_record_exclusively(
        events in prop::collection::vec(event(), 0..80),
    ) {
        let mut model = Model::new();
        for event in events {
            model.apply(event);
        }
        model.finish();
        prop_assert_eq!(model.finished.len(), usize::try_from(RECORDS).unwrap());
        prop_assert_eq!(model.partition.start_offset(), RECORDS);
        prop_assert!(model.partition.is_written() && !model.partition.is_acquired());
    }
}
