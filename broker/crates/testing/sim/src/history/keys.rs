//! Compacted topics: a `read_committed` consumer of any replica ends up with the last committed
//! value of each key. Each key has one writer, so its writes are ordered.

use std::collections::BTreeMap;

use super::{Fate, History, Kind, Partition, Value};

/// What a producer knows about a write to a compacted topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyedWrite {
    /// The write was acknowledged with `acks=all`.
    Acknowledged,
    /// The response was an error. The write may be in the log, before all later ones.
    Failed,
    /// No response came. The write may be in the log, also after later ones.
    Unanswered,
    /// The write belongs to the transaction with this number.
    Transactional(usize),
}

/// The writes of each key, in the order in which they were sent.
pub(super) type Keys = BTreeMap<(Partition, String), Vec<(Value, KeyedWrite)>>;

impl History {
    /// Records writes to a compacted topic; see [`Value::key`] and [`Value::is_tombstone`].
    pub fn wrote_keys(&self, partition: &Partition, values: &[Value], write: KeyedWrite) {
        let mut state = self.state();
        self.trace.event(|| format!("{partition} has keyed writes {values:?}: {write:?}"));
        for value in values {
            state.keys.entry((partition.clone(), value.key())).or_default().push((*value, write));
        }
    }

    /// Checks the last value of each key on one replica, after all transactions have ended. Deleted
    /// keys are absent from `view`.
    pub fn judge_keys(&self, partition: &Partition, broker: i32, view: &BTreeMap<String, Value>) {
        let mut state = self.state();
        let fate = |write| match write {
            KeyedWrite::Acknowledged => Fate::Committed,
            KeyedWrite::Failed | KeyedWrite::Unanswered => Fate::Uncertain,
            KeyedWrite::Transactional(number) => state.transactions.fate(number),
        };
        let mut keys = state.keys.iter().filter(|((of, _), _)| of == partition);
        let wrong = keys.find_map(|((_, key), writes)| {
            let found = view.get(key).copied();
            let kind = judge(writes, fate, found)?;
            let writes: Vec<_> = writes.iter().map(|(it, write)| (it, fate(*write))).collect();
            Some((kind, format!("{partition} of {broker}: {key} is {found:?} after {writes:?}")))
        });
        if let Some((kind, text)) = wrong {
            state.accuse(kind, text);
        }
    }
}

/// What is wrong if a key with these writes ends with the value `found`.
fn judge(
    writes: &[(Value, KeyedWrite)],
    fate: impl Fn(KeyedWrite) -> Fate,
    found: Option<Value>,
) -> Option<Kind> {
    let last = writes.iter().rposition(|(_, write)| fate(*write) == Fate::Committed);
    let explains = |(index, (value, write)): (usize, &(Value, KeyedWrite))| {
        let may_be_last = Some(index) >= last || *write == KeyedWrite::Unanswered;
        let result = (!value.is_tombstone()).then_some(*value);
        may_be_last && fate(*write) != Fate::Aborted && result == found
    };
    if writes.iter().enumerate().any(explains) || (last.is_none() && found.is_none()) {
        return None;
    }
    let source = writes.iter().find(|(value, _)| Some(*value) == found);
    Some(match source {
        None if found.is_some() => Kind::Foreign,
        Some((_, write)) if fate(*write) == Fate::Aborted => Kind::AbortedRead,
        _ if last.is_some_and(|last| writes[last].0.is_tombstone()) => Kind::NotDeleted,
        _ => Kind::AckedLost,
    })
}

#[cfg(test)]
mod tests {
    use super::KeyedWrite::{Acknowledged, Failed, Transactional, Unanswered};
    use super::*;

    fn values(are_tombstones: bool) -> [Value; 2] {
        let all = (0..).map(|number| Value { producer: 1, number });
        let mut matching = all.filter(|value| value.is_tombstone() == are_tombstones);
        [(); 2].map(|()| matching.next().unwrap())
    }

    fn judged(writes: &[(Value, KeyedWrite)], found: Option<Value>) -> Option<Kind> {
        let fate = |write| match write {
            Acknowledged => Fate::Committed,
            Transactional(_) => Fate::Aborted,
            _ => Fate::Uncertain,
        };
        judge(writes, fate, found)
    }

    #[test]
    fn a_key_ends_with_its_last_committed_value() {
        let ([old, new], [tombstone, _]) = (values(false), values(true));
        let replaced = [(old, Acknowledged), (new, Acknowledged)];
        assert_eq!(judged(&replaced, Some(new)), None);
        assert_eq!(judged(&replaced, Some(old)), Some(Kind::AckedLost));
        assert_eq!(judged(&replaced, None), Some(Kind::AckedLost));
        let deleted = [(old, Acknowledged), (tombstone, Acknowledged)];
        assert_eq!(judged(&deleted, None), None);
        assert_eq!(judged(&deleted, Some(old)), Some(Kind::NotDeleted));
        assert_eq!(judged(&deleted, Some(new)), Some(Kind::Foreign));
        let aborted = [(old, Acknowledged), (new, Transactional(0))];
        assert_eq!(judged(&aborted, Some(old)), None);
        assert_eq!(judged(&aborted, Some(new)), Some(Kind::AbortedRead));
        assert_eq!(judged(&aborted[1..], None), None);
    }

    #[test]
    fn only_a_write_without_a_response_may_overtake_a_later_one() {
        let [old, new] = values(false);
        assert_eq!(judged(&[(old, Acknowledged), (new, Failed)], Some(new)), None);
        assert_eq!(judged(&[(old, Unanswered), (new, Acknowledged)], Some(old)), None);
        let failed = [(old, Failed), (new, Acknowledged)];
        assert_eq!(judged(&failed, Some(old)), Some(Kind::AckedLost));
    }
}
