//! The extent of transactions in a partition: only its own marker ends a transaction, and that
//! marker precedes the producer's next transaction. Consumers notice a violation only if the
//! outcomes differ, so the observer compares with the leader's producer state.

use std::collections::BTreeMap;

use super::{History, Partition, ViolationKind};

/// An acknowledged write of a transaction.
#[derive(Clone, Copy, Debug)]
pub struct Written {
    /// The transaction's number in the history.
    pub transaction: usize,
    /// The producer's epoch.
    pub epoch: i16,
    /// The base offset of the batch.
    pub offset: i64,
}

/// A leader's state of one producer.
#[derive(Clone, Copy, Debug)]
pub struct ProducerState {
    /// The epoch of the last batch or marker.
    pub epoch: i16,
    /// The first offset of the open transaction.
    pub open_from: Option<i64>,
}

/// By partition and producer id.
pub(super) type Spans = BTreeMap<Partition, BTreeMap<i64, Span>>;

/// The latest transaction of a producer in a partition.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    last: Written,
    /// An offset that the producer's previous transaction wrote.
    previous: Option<i64>,
    /// Whether the client has requested a marker in the transaction's own epoch. Every other end
    /// bumps the epoch: EndTxn v5, a timeout, and InitProducerId.
    is_ending: bool,
}

impl History {
    /// A batch of a transaction was acknowledged.
    pub fn span_extends(&self, partition: &Partition, producer_id: i64, last: Written) {
        let mut state = self.state();
        let spans = state.spans.entry(partition.clone()).or_default();
        let previous = spans.get(&producer_id).and_then(|span| {
            let is_same = span.last.transaction == last.transaction;
            if is_same { span.previous } else { Some(span.last.offset) }
        });
        spans.insert(producer_id, Span { last, previous, is_ending: false });
    }

    /// The producer is about to send an EndTxn before v5.
    pub fn spans_end(&self, producer_id: i64) {
        let mut state = self.state();
        for span in state.spans.values_mut().filter_map(|spans| spans.get_mut(&producer_id)) {
            span.is_ending = true;
        }
    }

    /// Checks the producer states of a partition's leader whose whole log is committed.
    pub fn check_spans(
        &self,
        partition: &Partition,
        high_watermark: i64,
        producer: impl Fn(i64) -> Option<ProducerState>,
    ) {
        let mut state = self.state();
        let Some(spans) = state.spans.get(partition) else { return };
        // A former leader lacks the later writes.
        let mut committed = spans.iter().filter(|(_, span)| span.last.offset < high_watermark);
        let violation = committed.find_map(|(id, span)| {
            let problem = span.problem(producer(*id)?)?;
            Some(format!("{partition}: transaction {} {problem}", span.last.transaction))
        });
        if let Some(text) = violation {
            self.trace.event(|| format!("violation: {text}"));
            state.spans.remove(partition);
            state.report(ViolationKind::TornTransaction, text);
        }
    }
}

impl Span {
    fn problem(&self, state: ProducerState) -> Option<&'static str> {
        let is_open = state.open_from.is_some_and(|first| first <= self.last.offset);
        if state.open_from.is_some() && state.open_from <= self.previous {
            Some("continues the previous one, which has no marker")
        } else if !is_open && !self.is_ending && state.epoch == self.last.epoch {
            Some("was ended by a marker that its coordinator did not decide")
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::ClusterGuarantees;
    use crate::trace::Trace;

    /// Whether a leader's state is accepted after two transactions of epoch 0 wrote at 3 and 8.
    fn is_accepted(is_ending: bool, epoch: i16, open_from: Option<i64>) -> bool {
        let history = History::new(Trace::new(false), ClusterGuarantees { durable: true });
        let partition = Partition::new("t", 0);
        history.span_extends(&partition, 7, Written { transaction: 0, epoch: 0, offset: 3 });
        history.spans_end(7);
        history.span_extends(&partition, 7, Written { transaction: 1, epoch: 0, offset: 8 });
        if is_ending {
            history.spans_end(7);
        }
        history.check_spans(&partition, 8, |_| Some(ProducerState { epoch, open_from }));
        assert_eq!(history.violations(), [], "the write is not below the high watermark");
        history.check_spans(&partition, 9, |_| Some(ProducerState { epoch, open_from }));
        history.violations().is_empty()
    }

    #[test]
    fn detects_missing_or_stray_marker() {
        assert!(is_accepted(false, 0, Some(8)));
        assert!(is_accepted(true, 0, None));
        assert!(is_accepted(false, 1, None), "a timeout abort should be accepted");
        assert!(!is_accepted(false, 0, None));
        assert!(!is_accepted(true, 0, Some(3)));
    }
}
