//! Compares the copy of a partition with its source, after the cut-over.

use barnabas_metadata::link::Cutover;
use barnabas_records::ControlType;

use crate::client::{LogContents, StoredRecord};

/// The two logs of a partition, and what is expected of them.
pub(super) struct LogComparison {
    pub(super) source: LogContents,
    pub(super) copy: LogContents,
    pub(super) cutover: Cutover,
    /// Whether each log may lack records that the other still has.
    pub(super) is_compacted: bool,
    /// Whether the copy must have all of the source's records.
    pub(super) is_complete: bool,
}

impl LogComparison {
    /// Describes the first violation, if any.
    pub(super) fn difference(&self) -> Option<String> {
        self.wrong_record().or_else(|| self.loss()).or_else(|| self.wrong_seal())
    }

    fn wrong_record(&self) -> Option<String> {
        (0..self.cutover.offset).find_map(|offset| {
            let (source, copy) = (self.source.records.get(&offset), self.copy.records.get(&offset));
            let is_right = match (source, copy) {
                (Some(source), Some(copy)) => source == copy,
                (Some(source), None) => self.is_compacted && self.may_be_cleaned(offset, source),
                (None, _) => self.is_compacted,
            };
            (!is_right).then(|| format!("offset {offset} has {copy:?}, the source {source:?}"))
        })
    }

    /// Whether the target's cleaner may have removed a record. Only the transactional writer has a
    /// producer id, and its records may be aborted.
    fn may_be_cleaned(&self, offset: i64, record: &StoredRecord) -> bool {
        let mut later = self.copy.records.range(offset..self.cutover.offset);
        record.producer.0 >= 0 || later.any(|(_, it)| it.key == record.key)
    }

    fn loss(&self) -> Option<String> {
        // A new transaction coordinator may repeat a marker at any time.
        let mut later = self.source.records.range(self.cutover.offset..);
        let missing = later.find(|(_, record)| record.control.is_none());
        let has_loss = missing.is_some() || self.cutover.aborted_transactions > 0;
        (self.is_complete && has_loss).then(|| format!("incomplete, first missing: {missing:?}"))
    }

    fn wrong_seal(&self) -> Option<String> {
        let end = first_local_offset(self.cutover);
        let mut later = self.copy.records.range(end..);
        if let Some((offset, _)) = later.find(|it| it.1.control == Some(ControlType::ProducerReset))
        {
            return Some(format!("offset {offset} has a producer reset"));
        }
        (self.cutover.offset..end).find_map(|offset| {
            let found = self.copy.records.get(&offset);
            let is_right =
                found.map_or(self.is_compacted, |it| it.control == Some(ControlType::Abort));
            (!is_right).then(|| format!("offset {offset} has {found:?} instead of an abort"))
        })
    }
}

/// The offset after the aborts.
pub(super) fn first_local_offset(cutover: Cutover) -> i64 {
    cutover.offset + i64::from(cutover.aborted_transactions)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The source has three records. The copy has two of them, and an abort.
    fn failover() -> LogComparison {
        let records = (0..3).map(|offset| (offset, StoredRecord::default())).collect();
        let source = LogContents { records, end: 3 };
        let mut copy = source.clone();
        copy.records.get_mut(&2).unwrap().control = Some(ControlType::Abort);
        let cutover = Cutover { offset: 2, aborted_transactions: 1, ..Cutover::default() };
        LogComparison { source, copy, cutover, is_compacted: false, is_complete: false }
    }

    #[test]
    fn allows_missing_tail_only_after_failover() {
        assert_eq!(failover().difference(), None);
        assert!(LogComparison { is_complete: true, ..failover() }.difference().is_some());
    }

    #[test]
    fn compaction_explains_gaps_but_not_changes() {
        let mut logs = failover();
        logs.copy.records.remove(&0);
        assert!(logs.difference().unwrap().starts_with("offset 0"));
        logs.is_compacted = true;
        assert_eq!(logs.difference(), None);
        logs.copy.records.get_mut(&1).unwrap().epoch = 7;
        assert!(logs.difference().unwrap().starts_with("offset 1"));
    }

    #[test]
    fn compaction_keeps_last_record_of_key() {
        let mut logs = LogComparison { is_compacted: true, ..failover() };
        logs.copy.records.remove(&0);
        logs.source.records.get_mut(&0).unwrap().producer.0 = -1;
        assert_eq!(logs.difference(), None);
        logs.source.records.get_mut(&0).unwrap().key = Some("unique".into());
        assert!(logs.difference().unwrap().starts_with("offset 0"));
    }

    #[test]
    fn allows_no_producer_reset() {
        let mut logs = failover();
        let reset =
            StoredRecord { control: Some(ControlType::ProducerReset), ..Default::default() };
        logs.copy.records.insert(3, reset);
        assert!(logs.difference().unwrap().ends_with("a producer reset"));
    }

    #[test]
    fn requires_abort_at_cutover() {
        let mut logs = failover();
        logs.copy.records.insert(2, StoredRecord::default());
        assert!(logs.difference().unwrap().ends_with("an abort"));
    }
}
