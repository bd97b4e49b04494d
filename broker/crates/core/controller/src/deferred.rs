//! Answers that wait until the records that they rest on are committed (`DeferredEventQueue`).

use std::collections::VecDeque;

/// Answers in the order of their offsets.
#[derive(Debug)]
pub struct DeferredAnswers<T> {
    waiting: VecDeque<(i64, T)>,
}

impl<T> Default for DeferredAnswers<T> {
    fn default() -> Self {
        Self { waiting: VecDeque::new() }
    }
}

impl<T> DeferredAnswers<T> {
    /// The offset below which everything has to be committed before an answer without records may
    /// leave: it was decided with the records of those that wait. -1 if nothing waits.
    #[must_use]
    pub fn end_offset(&self) -> i64 {
        self.waiting.back().map_or(-1, |(end_offset, _)| *end_offset)
    }

    /// Keeps an answer that rests on everything below `end_offset`; returns it if that is committed
    /// already.
    pub fn defer(&mut self, end_offset: i64, high_watermark: i64, answer: T) -> Option<T> {
        if end_offset <= high_watermark {
            return Some(answer);
        }
        self.waiting.push_back((end_offset, answer));
        None
    }

    /// Takes the next answer that may leave when everything below `high_watermark` is committed.
    pub fn pop_committed(&mut self, high_watermark: i64) -> Option<T> {
        let is_committed = |(end_offset, _): &mut (i64, T)| *end_offset <= high_watermark;
        self.waiting.pop_front_if(is_committed).map(|(_, answer)| answer)
    }

    /// Drops all answers: another controller decides whether their records count.
    pub fn clear(&mut self) {
        self.waiting.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_waits_for_its_records_and_all_before_them() {
        let mut answers = DeferredAnswers::default();
        assert_eq!(answers.defer(5, 5, "committed"), Some("committed"));
        assert_eq!(answers.defer(7, 5, "first"), None);
        assert_eq!(answers.defer(answers.end_offset(), 5, "looked at the first"), None);
        assert_eq!(answers.defer(9, 5, "second"), None);
        assert_eq!(answers.pop_committed(6), None);
        assert_eq!(answers.pop_committed(8), Some("first"));
        assert_eq!(answers.pop_committed(8), Some("looked at the first"));
        assert_eq!(answers.pop_committed(8), None);
        assert_eq!(answers.end_offset(), 9);
        answers.clear();
        assert_eq!((answers.end_offset(), answers.pop_committed(9)), (-1, None));
    }
}
