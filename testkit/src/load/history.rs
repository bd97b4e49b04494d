//! Records sends, acknowledgements and reads, and checks them for consistency.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::record::Id;

/// The number of examples reported per kind of violation.
const EXAMPLES: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SendState {
    Pending,
    /// Acknowledged by all in-sync replicas.
    Acked,
    /// The send failed. The record may or may not be in the log.
    Failed,
}

/// An acknowledged batch.
#[derive(Clone, Copy, Debug)]
pub struct Ack {
    /// The batch's partition.
    pub partition: i32,
    /// The scheduled send time of the first record.
    pub due: Instant,
    /// The time of the acknowledgement.
    pub at: Instant,
    /// The record count.
    pub records: u32,
}

/// The event history of a load run.
#[derive(Debug, Default)]
pub struct History {
    states: BTreeMap<u32, Vec<SendState>>,
    /// Records acknowledged or read during the run, by partition and offset.
    seen: BTreeMap<(i32, i64), Id>,
    acks: Vec<Ack>,
    violations: Vec<String>,
}

/// Record counts and consistency violations of a load run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsistencyReport {
    /// Records that were handed to the producer.
    pub sent: usize,
    /// Acknowledged records.
    pub acked: usize,
    /// Records whose send failed.
    pub failed: usize,
    /// Acknowledged, but not in the log.
    pub lost: usize,
    /// In the log more than once.
    pub duplicated: usize,
    /// In the log after a later record of the same key.
    pub misordered: usize,
    /// Offsets whose record later changed or disappeared.
    pub changed: usize,
    /// Other violations, and examples of the above.
    pub wrong: Vec<String>,
}

impl ConsistencyReport {
    /// Whether there are no violations. Failed sends are allowed.
    pub fn is_safe(&self) -> bool {
        self.lost + self.duplicated + self.misordered + self.changed == 0 && self.wrong.is_empty()
    }
}

impl History {
    /// Records a send and returns the key's next record ID.
    pub fn sent(&mut self, key: u32) -> Id {
        let states = self.states.entry(key).or_default();
        let number = u32::try_from(states.len()).unwrap_or(u32::MAX);
        states.push(SendState::Pending);
        Id { key, number }
    }

    /// Records an acknowledged batch, with its base offset if known.
    pub fn acked(&mut self, ack: Ack, ids: &[Id], offset: Option<i64>) {
        for id in ids {
            self.set(*id, SendState::Acked);
        }
        if let Some(offset) = offset {
            for (id, offset) in ids.iter().zip(offset..) {
                self.observe(ack.partition, offset, *id);
            }
        }
        self.acks.push(ack);
    }

    /// Records a failed batch.
    pub fn failed(&mut self, ids: &[Id]) {
        for id in ids {
            self.set(*id, SendState::Failed);
        }
    }

    /// Records that `id` was observed at an offset.
    pub fn observe(&mut self, partition: i32, offset: i64, id: Id) {
        let before = self.seen.insert((partition, offset), id);
        if let Some(before) = before.filter(|before| *before != id) {
            self.record_violation(format!("{partition}@{offset} was {before:?}, then {id:?}"));
        }
    }

    /// Records a violation.
    pub fn record_violation(&mut self, what: String) {
        if self.violations.len() < 20 {
            self.violations.push(what);
        }
    }

    /// The violations so far.
    pub fn violations(&self) -> &[String] {
        &self.violations
    }

    /// The highest observed offset of a partition, plus one.
    pub fn end_seen(&self, partition: i32) -> i64 {
        let last = self.seen.range((partition, 0)..(partition + 1, 0)).next_back();
        last.map_or(0, |((_, offset), _)| offset + 1)
    }

    /// The acknowledgements so far, in their order.
    pub fn acks(&self) -> &[Ack] {
        &self.acks
    }

    /// The time from `from` until every partition acknowledged a record scheduled since then, or
    /// `None` if some partition has not yet.
    pub fn resumed(&self, partitions: &[i32], from: Instant) -> Option<Duration> {
        let mut longest = Duration::ZERO;
        for partition in partitions {
            let recent = self.acks.iter().rev().take_while(|ack| ack.at >= from);
            let new = recent.filter(|ack| ack.partition == *partition && ack.due >= from);
            longest = longest.max(new.map(|ack| ack.at - from).min()?);
        }
        Some(longest)
    }

    /// Checks the history against the final contents of each partition.
    pub fn verify(&self, logs: &BTreeMap<i32, Vec<(i64, Id)>>) -> ConsistencyReport {
        let mut report =
            ConsistencyReport { wrong: self.violations.clone(), ..ConsistencyReport::default() };
        let mut copies: BTreeMap<Id, usize> = BTreeMap::new();
        let mut last: BTreeMap<u32, u32> = BTreeMap::new();
        for (partition, log) in logs {
            for (offset, id) in log {
                let copies = copies.entry(*id).or_default();
                *copies += 1;
                let newest = last.entry(id.key).or_insert(id.number);
                if *copies > 1 {
                    count(&mut report.duplicated, &mut report.wrong, || {
                        format!("duplicated: {id:?} again at {partition}@{offset}")
                    });
                } else if id.number < *newest {
                    count(&mut report.misordered, &mut report.wrong, || {
                        format!("misordered: {id:?} at {partition}@{offset} behind {newest}")
                    });
                }
                *newest = id.number.max(*newest);
            }
        }
        self.compare(logs, &mut report);
        for (key, states) in &self.states {
            for (number, state) in (0..).zip(states) {
                let id = Id { key: *key, number };
                report.sent += 1;
                report.failed += usize::from(*state != SendState::Acked);
                if *state == SendState::Acked {
                    report.acked += 1;
                    if !copies.contains_key(&id) {
                        count(&mut report.lost, &mut report.wrong, || format!("lost: {id:?}"));
                    }
                }
            }
        }
        report
    }

    fn compare(&self, logs: &BTreeMap<i32, Vec<(i64, Id)>>, report: &mut ConsistencyReport) {
        let stored: BTreeMap<(i32, i64), Id> = logs
            .iter()
            .flat_map(|(partition, log)| log.iter().map(|(o, id)| ((*partition, *o), *id)))
            .collect();
        for (position, id) in &self.seen {
            let now = stored.get(position);
            if now != Some(id) {
                count(&mut report.changed, &mut report.wrong, || {
                    format!("changed: {}@{} was {id:?}, is {now:?}", position.0, position.1)
                });
            }
        }
    }

    fn set(&mut self, id: Id, state: SendState) {
        let states = self.states.get_mut(&id.key);
        if let Some(slot) = states.and_then(|states| states.get_mut(id.number as usize)) {
            *slot = state;
        }
    }
}

fn count(number: &mut usize, wrong: &mut Vec<String>, example: impl Fn() -> String) {
    *number += 1;
    if *number <= EXAMPLES {
        wrong.push(example());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn id(key: u32, number: u32) -> Id {
        Id { key, number }
    }

    /// Two records of key 0, both acknowledged at offsets 0 and 1 of partition 0.
    fn two_acked() -> History {
        let mut history = History::default();
        let ids = [history.sent(0), history.sent(0)];
        let now = Instant::now();
        history.acked(Ack { partition: 0, due: now, at: now, records: 2 }, &ids, Some(0));
        history
    }

    fn verify_log(history: &History, log: &[(i64, Id)]) -> ConsistencyReport {
        history.verify(&BTreeMap::from([(0, log.to_vec())]))
    }

    #[test]
    fn complete_log_is_safe() {
        let report = verify_log(&two_acked(), &[(0, id(0, 0)), (1, id(0, 1))]);
        assert!(report.is_safe(), "{report:?}");
        assert_eq!((report.sent, report.acked, report.failed), (2, 2, 0));
    }

    #[test]
    fn detects_lost_record() {
        let report = verify_log(&two_acked(), &[(0, id(0, 0))]);
        assert_eq!((report.lost, report.changed), (1, 1));
        assert!(!report.is_safe());
    }

    #[test]
    fn detects_duplicate() {
        let report = verify_log(&two_acked(), &[(0, id(0, 0)), (1, id(0, 1)), (2, id(0, 1))]);
        assert_eq!((report.duplicated, report.misordered), (1, 0));
    }

    #[test]
    fn detects_reordering() {
        let report = verify_log(&two_acked(), &[(0, id(0, 1)), (1, id(0, 0))]);
        assert_eq!((report.misordered, report.changed), (1, 2));
    }

    #[test]
    fn detects_conflicting_records_at_offset() {
        let mut history = two_acked();
        history.observe(0, 1, id(0, 7));
        assert!(!verify_log(&history, &[(0, id(0, 0)), (1, id(0, 1))]).is_safe());
    }

    #[test]
    fn failed_send_may_or_may_not_be_stored() {
        let mut history = two_acked();
        let failed = history.sent(0);
        history.failed(&[failed]);
        let without = verify_log(&history, &[(0, id(0, 0)), (1, id(0, 1))]);
        let with = verify_log(&history, &[(0, id(0, 0)), (1, id(0, 1)), (2, failed)]);
        assert!(without.is_safe() && with.is_safe());
        assert_eq!((without.failed, with.failed), (1, 1));
    }

    #[test]
    fn resumption_ignores_records_scheduled_earlier() {
        let mut history = History::default();
        let from = Instant::now();
        let ms = Duration::from_millis;
        let early = from.checked_sub(ms(5)).unwrap_or(from);
        let ack = |partition, due, at| Ack { partition, due, at, records: 1 };
        history.acked(ack(0, early, from + ms(1)), &[], None);
        assert_eq!(history.resumed(&[0], from), None);
        history.acked(ack(0, from, from + ms(9)), &[], None);
        history.acked(ack(1, from, from + ms(30)), &[], None);
        assert_eq!(history.resumed(&[0], from), Some(ms(9)));
        assert_eq!(history.resumed(&[0, 1], from), Some(ms(30)));
        assert_eq!(history.resumed(&[0, 2], from), None);
    }
}
