//! Keeps the matches that come next in time, across partitions. No I/O.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use barnabas_records::Record;

use crate::batches::{BatchContext, Uncommitted, Visitor};
use crate::decoding::{Decoder, MissingSchema};
use crate::filter::{Filter, Verdict};
use crate::view::{PREVIEW, RecordView};

/// The rank, offset and partition of a record. Rank and offset are negated when reading backward,
/// so that the next record always sorts first.
type Key = (i64, i64, i32);

/// The matches of a partition have no gaps: producers choose timestamps, so records are ranked by
/// the highest timestamp so far, and those that do not fit are the last of their partition.
#[derive(Debug, Default)]
pub(crate) struct Matches {
    pub filter: Filter,
    pub is_backward: bool,
    /// Records with other timestamps do not match. They end no search, as late ones can follow.
    pub times: Option<RangeInclusive<i64>>,
    pub includes_aborted: bool,
    count_max: usize,
    text_bytes_max: usize,
    kept: BTreeMap<Key, RecordView>,
    text_bytes: usize,
    /// The first match that did not fit.
    limit: Option<Key>,
    partitions: BTreeMap<i32, Progress>,
    pub scanned: usize,
    /// Records that may match, but cannot be decoded.
    pub undecoded: usize,
    pub first_undecoded: Option<(i32, i64)>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    /// The first and the last rank of the offsets that are being read.
    ranks: Option<(i64, i64)>,
    /// The first rank of the later offsets, when reading backward.
    ceiling: Option<i64>,
    /// The nearest match that did not fit.
    dropped: Option<Key>,
}

impl Matches {
    /// Keeps at least one match, whatever its size.
    pub(crate) fn new(
        filter: Filter,
        is_backward: bool,
        count_max: usize,
        text_bytes_max: usize,
    ) -> Self {
        Self { filter, is_backward, count_max, text_bytes_max, ..Self::default() }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.limit.is_some() || self.kept.len() >= self.count_max
    }

    pub(crate) fn count(&self) -> usize {
        self.kept.len()
    }

    /// Whether the unread records of a partition may be kept.
    pub(crate) fn needs(&self, partition: i32) -> bool {
        let has_room = !self.is_full() && self.dropped(partition).is_none();
        has_room || self.may_precede(partition)
    }

    /// Whether the unread records of a partition may precede a kept one.
    pub(crate) fn may_precede(&self, partition: i32) -> bool {
        let progress = self.partitions.get(&partition).copied().unwrap_or_default();
        let reached = if self.is_backward {
            progress.ceiling.map(i64::saturating_neg)
        } else {
            progress.ranks.map(|it| it.1)
        };
        let last = self.kept.keys().next_back();
        progress.dropped.is_none() && reached.zip(last).is_none_or(|(rank, last)| rank < last.0)
    }

    /// Ends a range of offsets that was read to its end. The next one precedes it.
    pub(crate) fn complete(&mut self, partition: i32) {
        let progress = self.partitions.entry(partition).or_default();
        progress.ceiling = progress.ranks.take().map(|it| it.0).or(progress.ceiling);
    }

    /// Forgets the matches before offset `end`, because unread ones may lie between.
    pub(crate) fn abandon(&mut self, partition: i32, end: i64) {
        self.kept.retain(|_, it| it.partition != partition || it.offset >= end);
        self.text_bytes = self.kept.values().map(RecordView::text_bytes).sum();
        self.partitions.entry(partition).or_default().ranks = None;
    }

    /// The offset of the nearest match that did not fit, and that the next slice must read again.
    pub(crate) fn dropped(&self, partition: i32) -> Option<i64> {
        self.partitions.get(&partition)?.dropped.map(|(_, offset, _)| offset.abs())
    }

    /// In reading order.
    pub(crate) fn take_records(&mut self) -> Vec<RecordView> {
        std::mem::take(&mut self.kept).into_values().collect()
    }

    fn key(&self, partition: i32, record: &Record<'_>) -> (Key, (i64, i64)) {
        let Progress { ranks, ceiling, .. } =
            self.partitions.get(&partition).copied().unwrap_or_default();
        let rank = ranks.map_or(record.timestamp, |it| it.1.max(record.timestamp));
        let rank = ceiling.map_or(rank, |it| it.min(rank));
        let sign = if self.is_backward { -1 } else { 1 };
        let key = (rank.saturating_mul(sign), record.offset.saturating_mul(sign), partition);
        (key, (ranks.map_or(rank, |it| it.0), rank))
    }

    fn drop_match(&mut self, key: Key) {
        let dropped = &mut self.partitions.entry(key.2).or_default().dropped;
        for first in [dropped, &mut self.limit] {
            *first = Some(first.map_or(key, |it| it.min(key)));
        }
    }

    fn keep(&mut self, key: Key, view: RecordView) {
        self.text_bytes += view.text_bytes();
        self.kept.insert(key, view);
        while self.kept.len() > self.count_max
            || (self.text_bytes > self.text_bytes_max && self.kept.len() > 1)
        {
            let Some((key, view)) = self.kept.pop_last() else { return };
            self.text_bytes -= view.text_bytes();
            self.drop_match(key);
        }
    }
}

impl Visitor for Matches {
    fn wants(&self, partition: i32) -> bool {
        self.is_backward || self.needs(partition)
    }

    fn visit(
        &mut self,
        batch: BatchContext,
        record: &Record<'_>,
        decoder: &mut Decoder,
    ) -> Result<(), MissingSchema> {
        let (key, ranks) = self.key(batch.partition, record);
        let is_aborted = matches!(batch.transaction, Some(Uncommitted::Aborted));
        let is_included = (self.includes_aborted || !is_aborted)
            && self.times.as_ref().is_none_or(|it| it.contains(&record.timestamp));
        let verdict =
            if is_included { self.filter.check(record, decoder)? } else { Verdict::Mismatch };
        match verdict {
            Verdict::Match if self.limit.is_some_and(|limit| key > limit) => self.drop_match(key),
            Verdict::Match => self.keep(key, RecordView::new(batch, record, decoder, PREVIEW)?),
            Verdict::Unknown => {
                self.undecoded += 1;
                self.first_undecoded.get_or_insert((batch.partition, record.offset));
            }
            Verdict::Mismatch => {}
        }
        self.partitions.entry(batch.partition).or_default().ranks = Some(ranks);
        self.scanned += 1;
        Ok(())
    }
}
