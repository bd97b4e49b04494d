//! Responses deferred until the records they depend on are committed (`DeferredEventQueue`).

use std::collections::VecDeque;

/// Deferred responses in offset order.
#[derive(Debug)]
pub struct DeferredResponses<T> {
    waiting: VecDeque<(i64, T)>,
    /// The end of the last change of the controller's state, until it is committed.
    uncommitted_end: Option<i64>,
}

impl<T> Default for DeferredResponses<T> {
    fn default() -> Self {
        Self { waiting: VecDeque::new(), uncommitted_end: None }
    }
}

impl<T> DeferredResponses<T> {
    /// The end offset of the uncommitted changes, or -1 if there are none. A response without
    /// records must also wait for this offset, because it was computed from uncommitted state.
    #[must_use]
    pub fn end_offset(&self) -> i64 {
        self.uncommitted_end.unwrap_or(-1)
    }

    /// Records a change that no response waits for, such as the fencing of a silent broker.
    pub fn changed(&mut self, end_offset: i64) {
        self.uncommitted_end = self.uncommitted_end.max(Some(end_offset));
    }

    /// Defers a response until all records below `end_offset` are committed. Returns it immediately
    /// if they already are.
    pub fn defer(&mut self, end_offset: i64, high_watermark: i64, response: T) -> Option<T> {
        if end_offset <= high_watermark {
            return Some(response);
        }
        self.changed(end_offset);
        self.waiting.push_back((end_offset, response));
        None
    }

    /// Removes the next response whose records are all below `high_watermark`.
    pub fn pop_committed(&mut self, high_watermark: i64) -> Option<T> {
        self.uncommitted_end.take_if(|end_offset| *end_offset <= high_watermark);
        let is_committed = |(end_offset, _): &mut (i64, T)| *end_offset <= high_watermark;
        self.waiting.pop_front_if(is_committed).map(|(_, response)| response)
    }

    /// Drops all responses. The next controller determines whether their records commit.
    pub fn clear(&mut self) {
        *self = Self::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn response_waits_for_its_own_and_earlier_records() {
        let mut responses = DeferredResponses::default();
        assert_eq!(responses.defer(5, 5, "committed"), Some("committed"));
        assert_eq!(responses.defer(7, 5, "first"), None);
        assert_eq!(responses.defer(responses.end_offset(), 5, "depends on first"), None);
        assert_eq!(responses.defer(9, 5, "second"), None);
        assert_eq!(responses.pop_committed(6), None);
        assert_eq!(responses.pop_committed(8), Some("first"));
        assert_eq!(responses.pop_committed(8), Some("depends on first"));
        assert_eq!(responses.pop_committed(8), None);
        assert_eq!(responses.end_offset(), 9);
        responses.clear();
        assert_eq!((responses.end_offset(), responses.pop_committed(9)), (-1, None));
    }

    #[test]
    fn response_waits_for_a_change_without_a_request() {
        let mut deferred = DeferredResponses::default();
        deferred.changed(8);
        assert_eq!(deferred.defer(deferred.end_offset(), 7, "stale epoch"), None);
        assert_eq!(deferred.pop_committed(7), None);
        assert_eq!(deferred.pop_committed(8), Some("stale epoch"));
        assert_eq!(deferred.end_offset(), -1);
    }
}
