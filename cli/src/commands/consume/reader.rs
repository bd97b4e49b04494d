//! Reads a selection of records, and tracks how far the output has been written.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::ops::ControlFlow;
use std::time::Duration;

use barnabas_client::cluster::Sink;
use barnabas_records::{Codec, Record};

use super::tail;
use crate::cluster::position::{Ends, Position, await_ends, locate};
use crate::cluster::{Cluster, Isolation, Partition};
use crate::error::{Error, Result};
use crate::text::print_note;

pub(super) type Offsets = BTreeMap<Partition, i64>;

/// The records to read.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Selection<'a> {
    pub topics: &'a [String],
    /// Applies to each topic. Empty selects all partitions.
    pub partitions: &'a [i32],
    pub from: Position,
    /// `None` waits for new records.
    pub until: Option<Position>,
    pub isolation: Isolation,
    pub transaction_wait: Duration,
}

/// A sink that breaks either after its last record, or before a record that it cannot write yet.
pub(crate) trait Output: Sink<Error = Error> {
    /// Whether the record limit is reached.
    fn is_full(&self) -> bool;

    /// Prepares for the record that could not be written, which is then delivered again.
    async fn resume(&mut self) -> Result<()> {
        Ok(())
    }
}

/// A selection, resolved to offsets.
pub(super) struct Reader<'a> {
    pub cluster: &'a Cluster,
    pub selection: Selection<'a>,
    pub starts: Offsets,
    pub ends: Option<Ends>,
    /// The offsets after the records that the output has flushed.
    pub written: RefCell<Offsets>,
    /// The offsets after the records that the output has got since.
    buffered: RefCell<Offsets>,
}

struct Tracker<'a, O> {
    output: &'a mut O,
    reader: &'a Reader<'a>,
    /// The record to deliver again.
    deferred: Option<(Partition, i64)>,
}

impl<'a> Reader<'a> {
    pub(super) async fn new(cluster: &'a Cluster, selection: Selection<'a>) -> Result<Self> {
        let Selection { topics, partitions: chosen, isolation, transaction_wait, .. } = selection;
        let metadata = cluster.metadata(Some(topics)).await?;
        let mut starts = Offsets::new();
        for topic in topics {
            let mut partitions = metadata.partitions(topic)?;
            let is_known = |index: i32| partitions.iter().any(|it| it.1 == index);
            if let Some(unknown) = chosen.iter().find(|index| !is_known(**index)) {
                return Err(Error::NotFound(format!("{topic} has no partition {unknown}")));
            }
            partitions.retain(|(_, index)| chosen.is_empty() || chosen.contains(index));
            let ranges = match selection.from {
                Position::BeforeEnd(count @ ..=tail::COUNTED_MAX) => {
                    Box::pin(tail::locate_last(
                        cluster,
                        &metadata,
                        topic.as_str(),
                        partitions.as_slice(),
                        count,
                        isolation,
                    ))
                    .await?
                }
                position => locate(cluster, &metadata, &partitions, position, isolation).await?,
            };
            starts.extend(ranges.into_iter().map(|(partition, range)| (partition, range.start)));
        }
        if let Some(note) = deletion_note(selection.from, &starts) {
            print_note(&note);
        }
        let mut ends = None;
        if let Some(until) = selection.until {
            let all: Vec<Partition> = starts.keys().cloned().collect();
            let found = await_ends(cluster, &metadata, &all, until, isolation, transaction_wait);
            ends = Some(Box::pin(found).await?);
        }
        let (written, buffered) = Default::default();
        Ok(Self { cluster, selection, starts, ends, written, buffered })
    }

    /// Flushes `output`, which may wait for its own reader. Also completes a cancelled `read`.
    pub(super) async fn flush(&self, output: &mut impl Output) -> Result<()> {
        output.flush().await?;
        self.written.borrow_mut().extend(self.buffered.take());
        Ok(())
    }

    /// Reads the partitions in `from` until they end or the output is full. Safe to cancel.
    pub(super) async fn read(&self, from: &Offsets, output: &mut impl Output) -> Result<()> {
        let Selection { topics, isolation, .. } = self.selection;
        let Some((topic, _)) = from.keys().next() else {
            // A group member without partitions waits for the next rebalance.
            return if self.ends.is_some() { Ok(()) } else { std::future::pending().await };
        };
        let end = |partition: &Partition| {
            self.ends.as_ref().map(|ends| ends.offsets.get(partition).copied().unwrap_or_default())
        };
        let metadata = self.cluster.metadata(Some(topics)).await?;
        let mut fetcher = self.cluster.fetcher(topic, metadata, isolation);
        for (partition, offset) in from {
            fetcher.assign(partition.clone(), *offset, end(partition));
        }
        let mut tracker = Tracker { output, reader: self, deferred: None };
        loop {
            fetcher.run(&mut tracker).await?;
            let Some((partition, offset)) = tracker.deferred.take() else { return Ok(()) };
            tracker.output.resume().await?;
            fetcher.assign(partition.clone(), offset, end(&partition));
        }
    }
}

impl<O: Output> Sink for Tracker<'_, O> {
    type Error = Error;

    fn on_record(
        &mut self,
        topic: &str,
        index: i32,
        codec: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        let flow = self.output.on_record(topic, index, codec, record)?;
        if flow.is_break() {
            let (partition, is_printed) = ((topic.to_owned(), index), self.output.is_full());
            self.on_progress(&partition, record.offset + i64::from(is_printed));
            self.deferred = (!is_printed).then_some((partition, record.offset));
        }
        Ok(flow)
    }

    fn on_progress(&mut self, partition: &Partition, next: i64) {
        self.reader.buffered.borrow_mut().insert(partition.clone(), next);
    }

    async fn flush(&mut self) -> Result<()> {
        self.reader.flush(self.output).await
    }
}

/// Explains a read that starts after the requested offset.
fn deletion_note(from: Position, starts: &Offsets) -> Option<String> {
    let Position::Offset(wanted) = from else { return None };
    let ((topic, index), start) = starts.iter().find(|(_, start)| **start > wanted)?;
    Some(format!("offset {wanted} was deleted from {topic}-{index}, which starts at {start}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_a_deleted_start_offset() {
        let starts = Offsets::from([(("orders".to_owned(), 0), 90)]);
        let note = deletion_note(Position::Offset(80), &starts).unwrap();
        assert_eq!(note, "offset 80 was deleted from orders-0, which starts at 90");
        assert_eq!(deletion_note(Position::Offset(90), &starts), None);
        assert_eq!(deletion_note(Position::Start, &starts), None);
    }
}
