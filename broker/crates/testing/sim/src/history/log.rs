//! The history of one partition's records.

use std::collections::BTreeMap;

use super::{ClusterGuarantees, Guarantee, Read, Value, ViolationKind};

#[derive(Debug, Default)]
pub(super) struct PartitionHistory {
    values: BTreeMap<Value, Sent>,
    /// Every record that was ever read, by offset: they are below the high watermark.
    seen: BTreeMap<i64, Option<Value>>,
    /// Deletion was requested below this offset, so those records may be gone.
    start: i64,
    /// Remote records were deleted below this offset, while replicas may have kept earlier ones.
    pub(super) gaps_below: i64,
    /// The offset of the first record.
    pub(super) origin: i64,
}

#[derive(Debug)]
struct Sent {
    guarantee: Guarantee,
    /// The acknowledged offset, if reported.
    offset: Option<i64>,
    outcome: SendOutcome,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SendOutcome {
    Pending,
    Acked,
    Uncertain,
    Failed,
}

type Findings = Vec<(ViolationKind, String)>;

impl PartitionHistory {
    /// Returns whether the value is new.
    pub(super) fn sent(&mut self, value: Value, guarantee: Guarantee) -> bool {
        let sent = Sent { guarantee, offset: None, outcome: SendOutcome::Pending };
        self.values.insert(value, sent).is_none()
    }

    pub(super) fn acked(
        &mut self,
        values: &[Value],
        base: Option<i64>,
        guarantees: ClusterGuarantees,
    ) -> Findings {
        let mut findings = Findings::new();
        for (index, value) in values.iter().enumerate() {
            let Some(sent) = self.values.get_mut(value) else { continue };
            sent.outcome = SendOutcome::Acked;
            // The response to a duplicate may omit the offset.
            sent.offset = base.filter(|base| *base >= 0).map(|base| base + index as i64);
            let seen = sent.offset.and_then(|offset| self.seen.get(&offset));
            if let Some(seen) = seen.filter(|seen| **seen != Some(*value))
                && guarantees.is_durable_for(sent.guarantee)
            {
                let offset = sent.offset;
                let text = format!("{value} was acknowledged at {offset:?}, which has {seen:?}");
                findings.push((ViolationKind::WrongOffset, text));
            }
        }
        findings
    }

    pub(super) fn has_acked(&self) -> bool {
        self.values.values().any(|sent| sent.outcome == SendOutcome::Acked)
    }

    pub(super) fn abandoned(&mut self, values: &[Value], uncertain: bool) {
        for value in values {
            if let Some(sent) = self.values.get_mut(value) {
                sent.outcome = if uncertain { SendOutcome::Uncertain } else { SendOutcome::Failed };
            }
        }
    }

    pub(super) fn read(
        &mut self,
        from: i64,
        reads: &[Read],
        guarantees: ClusterGuarantees,
    ) -> Findings {
        let mut findings = Findings::new();
        let mut expected = from;
        for read in reads {
            if read.offset < expected {
                let text = format!("{} came after {}", read.offset, expected - 1);
                findings.push((ViolationKind::NonMonotonicRead, text));
            } else if read.offset > expected.max(self.gaps_below) && guarantees.durable {
                let text = format!("{} came where {expected} was expected", read.offset);
                findings.push((ViolationKind::SkippedRead, text));
            }
            expected = read.offset + 1;
            findings.extend(self.check_record(read, guarantees));
        }
        findings
    }

    fn check_record(&mut self, read: &Read, guarantees: ClusterGuarantees) -> Findings {
        let mut findings = Findings::new();
        let Read { offset, value, epoch } = *read;
        let before = self.seen.insert(offset, value);
        if let Some(before) = before.filter(|before| *before != value)
            && guarantees.durable
        {
            let text = format!("offset {offset} had {before:?}, now {value:?} of epoch {epoch}");
            findings.push((ViolationKind::InconsistentOffset, text));
        }
        let Some(sent) = value.and_then(|value| self.values.get(&value)) else {
            findings.push((ViolationKind::Foreign, format!("offset {offset} has {value:?}")));
            return findings;
        };
        if sent.outcome == SendOutcome::Failed {
            findings.push((ViolationKind::FailedRead, format!("offset {offset} has {value:?}")));
        }
        if sent.outcome == SendOutcome::Acked
            && sent.offset.is_some_and(|acked| acked != offset)
            && guarantees.is_durable_for(sent.guarantee)
            && sent.guarantee.idempotent
        {
            let text = format!("{value:?} is at {offset}, was acknowledged at {:?}", sent.offset);
            findings.push((ViolationKind::WrongOffset, text));
        }
        findings
    }

    pub(super) fn deleting(&mut self, before: i64) {
        self.start = self.start.max(before);
    }

    pub(super) fn start(&self) -> i64 {
        self.start
    }

    /// Values of one idempotent producer are in the order in which it sent them.
    fn check_order(&self, reads: &[Read]) -> Findings {
        let mut findings = Findings::new();
        let mut last: BTreeMap<u32, Value> = BTreeMap::new();
        for value in reads.iter().filter_map(|read| read.value) {
            let idempotent = self.values.get(&value).is_some_and(|s| s.guarantee.idempotent);
            let before = last.insert(value.producer, value);
            if let Some(before) = before.filter(|before| idempotent && *before > value) {
                findings.push((ViolationKind::Reordered, format!("{value} came after {before}")));
            }
        }
        findings
    }

    /// Lower bound of the log end offset, from client responses.
    pub(super) fn end(&self) -> i64 {
        let seen = self.seen.last_key_value().map(|(offset, _)| *offset);
        let acked = self.values.values().filter(|sent| sent.outcome == SendOutcome::Acked);
        let acked = acked.filter(|sent| sent.guarantee.acks == -1).filter_map(|sent| sent.offset);
        acked.chain(seen).max().map_or(0, |last| last + 1)
    }

    /// Finds the `acks=all` records of producers from `first_producer` on that `reads` lacks.
    pub(super) fn find_lost(&self, first_producer: u32, reads: &[Read]) -> Findings {
        let is_at = |value: Value, offset: Option<i64>| {
            reads
                .iter()
                .any(|it| it.value == Some(value) && offset.is_none_or(|at| at == it.offset))
        };
        let values = self.values.range(Value { producer: first_producer, number: 0 }..);
        let acked =
            values.filter(|it| it.1.outcome == SendOutcome::Acked && it.1.guarantee.acks == -1);
        let lost = acked.filter(|(value, sent)| !is_at(**value, sent.offset));
        let texts = lost.map(|(value, sent)| format!("{value}, acknowledged at {:?}", sent.offset));
        texts.map(|text| (ViolationKind::AckedLost, text)).collect()
    }

    pub(super) fn finish(&mut self, reads: &[Read], guarantees: ClusterGuarantees) -> Findings {
        let mut findings = Findings::new();
        let mut offsets: BTreeMap<Value, Vec<i64>> = BTreeMap::new();
        for read in reads {
            if let Some(value) = read.value {
                offsets.entry(value).or_default().push(read.offset);
            }
        }
        for (value, sent) in &self.values {
            let found = offsets.get(value).map_or(0, Vec::len);
            // The offset of a duplicate is not always reported.
            let exempt = match sent.offset {
                Some(offset) => offset < self.start,
                None => self.start > self.origin,
            };
            let must_survive =
                sent.outcome == SendOutcome::Acked && guarantees.is_durable_for(sent.guarantee);
            if found == 0 && must_survive && !exempt {
                let text = format!("{value}, acknowledged at {:?}", sent.offset);
                findings.push((ViolationKind::AckedLost, text));
            }
            if found > 1 && sent.guarantee.idempotent {
                findings.push((
                    ViolationKind::Duplicate,
                    format!("{value} is at {:?}", offsets[value]),
                ));
            }
        }
        findings.extend(self.check_order(reads));
        if !self.has_acked() {
            findings.push((ViolationKind::Unavailable, "nothing was ever acknowledged".to_owned()));
        }
        let end = reads.last().map_or(self.start, |read| read.offset + 1);
        if let Some((offset, value)) = self.seen.range(end..).next()
            && guarantees.durable
        {
            let text = format!("{value:?} at {offset} was read, the log ends at {end}");
            findings.push((ViolationKind::Vanished, text));
        }
        findings
    }
}
