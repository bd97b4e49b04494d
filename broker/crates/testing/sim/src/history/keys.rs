//! Compacted topics: a `read_committed` consumer of any replica ends up with the last committed
//! value of each key. Each key has one writer, so its writes are ordered.

use std::collections::BTreeMap;

use super::{History, Partition, TxnOutcome, Value, ViolationKind};

/// The outcome of a write to a compacted topic, as seen by the producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyedWrite {
    /// The write was acknowledged with `acks=all`.
    Acknowledged,
    /// The response was an error. The write may be in the log, before all later ones.
    Failed,
    /// No response came. The write may be in the log, also after later ones.
    NoResponse,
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

    /// Checks the last value of each key in one log, after all transactions have ended. Deleted
    /// keys are absent from `view`.
    pub fn check_keys(&self, partition: &Partition, holder: &str, view: &BTreeMap<String, Value>) {
        let mut state = self.state();
        let outcome = |write| match write {
            KeyedWrite::Acknowledged => TxnOutcome::Committed,
            KeyedWrite::Failed | KeyedWrite::NoResponse => TxnOutcome::Uncertain,
            KeyedWrite::Transactional(number) => state.transactions.outcome(number),
        };
        let mut keys =
            state.keys.iter().filter(|((key_partition, _), _)| key_partition == partition);
        let violation = keys.find_map(|((_, key), writes)| {
            let actual = view.get(key).copied();
            let kind = check(writes, outcome, actual)?;
            let writes: Vec<_> = writes.iter().map(|(it, write)| (it, outcome(*write))).collect();
            Some((kind, format!("{partition} of {holder}: {key} is {actual:?} after {writes:?}")))
        });
        if let Some((kind, text)) = violation {
            state.report(kind, text);
        }
    }
}

/// Returns the violation, if any, when a key with these writes ends with the value `actual`.
fn check(
    writes: &[(Value, KeyedWrite)],
    outcome: impl Fn(KeyedWrite) -> TxnOutcome,
    actual: Option<Value>,
) -> Option<ViolationKind> {
    let last = writes.iter().rposition(|(_, write)| outcome(*write) == TxnOutcome::Committed);
    let explains = |(index, (value, write)): (usize, &(Value, KeyedWrite))| {
        let may_be_last = Some(index) >= last || *write == KeyedWrite::NoResponse;
        let result = (!value.is_tombstone()).then_some(*value);
        may_be_last && outcome(*write) != TxnOutcome::Aborted && result == actual
    };
    if writes.iter().enumerate().any(explains) || (last.is_none() && actual.is_none()) {
        return None;
    }
    let source = writes.iter().find(|(value, _)| Some(*value) == actual);
    Some(match source {
        None if actual.is_some() => ViolationKind::Foreign,
        Some((_, write)) if outcome(*write) == TxnOutcome::Aborted => ViolationKind::AbortedRead,
        _ if last.is_some_and(|last| writes[last].0.is_tombstone()) => ViolationKind::NotDeleted,
        _ => ViolationKind::AckedLost,
    })
}

#[cfg(test)]
mod tests {
    use super::KeyedWrite::{Acknowledged, Failed, NoResponse, Transactional};
    use super::*;

    fn values(are_tombstones: bool) -> [Value; 2] {
        let all = (0..).map(|number| Value { producer: 1, number });
        let mut matching = all.filter(|value| value.is_tombstone() == are_tombstones);
        [(); 2].map(|()| matching.next().unwrap())
    }

    fn find_violation(
        writes: &[(Value, KeyedWrite)],
        actual: Option<Value>,
    ) -> Option<ViolationKind> {
        let outcome = |write| match write {
            Acknowledged => TxnOutcome::Committed,
            Transactional(_) => TxnOutcome::Aborted,
            _ => TxnOutcome::Uncertain,
        };
        check(writes, outcome, actual)
    }

    #[test]
    fn requires_last_committed_value_per_key() {
        let ([old, new], [tombstone, _]) = (values(false), values(true));
        let replaced = [(old, Acknowledged), (new, Acknowledged)];
        assert_eq!(find_violation(&replaced, Some(new)), None);
        assert_eq!(find_violation(&replaced, Some(old)), Some(ViolationKind::AckedLost));
        assert_eq!(find_violation(&replaced, None), Some(ViolationKind::AckedLost));
        let deleted = [(old, Acknowledged), (tombstone, Acknowledged)];
        assert_eq!(find_violation(&deleted, None), None);
        assert_eq!(find_violation(&deleted, Some(old)), Some(ViolationKind::NotDeleted));
        assert_eq!(find_violation(&deleted, Some(new)), Some(ViolationKind::Foreign));
        let aborted = [(old, Acknowledged), (new, Transactional(0))];
        assert_eq!(find_violation(&aborted, Some(old)), None);
        assert_eq!(find_violation(&aborted, Some(new)), Some(ViolationKind::AbortedRead));
        assert_eq!(find_violation(&aborted[1..], None), None);
    }

    #[test]
    fn allows_reordering_only_without_response() {
        let [old, new] = values(false);
        assert_eq!(find_violation(&[(old, Acknowledged), (new, Failed)], Some(new)), None);
        assert_eq!(find_violation(&[(old, NoResponse), (new, Acknowledged)], Some(old)), None);
        let failed = [(old, Failed), (new, Acknowledged)];
        assert_eq!(find_violation(&failed, Some(old)), Some(ViolationKind::AckedLost));
    }
}
