//! Collects records into rounds: one batch per partition, all sent together.

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::time::Duration;
use std::vec;

use barnabas_client::cluster::Partitioner;
use barnabas_records::{BatchBuilder, BatchOptions, Codec};
use bytes::Bytes;
use futures::future::join;
use jiff::Timestamp;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::lines::{Input, Line};
use crate::cluster::BATCH_BYTES;
use crate::error::{Error, Result};

/// Maximum size of a round before compression, which fits into one request. Resuming after a
/// failure can repeat that much.
const ROUND_BYTES: usize = 2 * BATCH_BYTES;
/// How long a record from a terminal or a pipe waits for others: Java's default `linger.ms`.
const LINGER: Duration = Duration::from_millis(5);

pub(super) struct Round {
    pub batches: BTreeMap<i32, Vec<Bytes>>,
    /// The line number and the partition of each record, in input order.
    pub lines: Vec<(u64, i32)>,
}

/// A round that is being filled.
#[derive(Default)]
struct OpenRound {
    batches: BTreeMap<i32, BatchBuilder>,
    lines: Vec<(u64, i32)>,
    bytes: usize,
}

impl OpenRound {
    /// Adds a record if it fits. A record above [`BATCH_BYTES`] is alone in its round, so that its
    /// rejection leaves an exact position to resume from.
    fn add(&mut self, partition: i32, codec: Codec, now_ms: i64, line: &Line) -> bool {
        let entry = &line.entry;
        let size = entry.size();
        let share = if size > BATCH_BYTES { ROUND_BYTES } else { size };
        if self.bytes + share > ROUND_BYTES {
            return false;
        }
        let new_batch = || BatchBuilder::new(BatchOptions { codec, ..BatchOptions::default() });
        let batch = self.batches.entry(partition).or_insert_with(new_batch);
        if !batch.is_empty() && batch.uncompressed_size() + size > BATCH_BYTES {
            return false;
        }
        let time_ms = entry.timestamp_ms.unwrap_or(now_ms);
        let headers: Vec<(&[u8], Option<&[u8]>)> =
            entry.headers.iter().map(|(name, value)| (name.as_slice(), value.as_deref())).collect();
        batch.append_with_headers(time_ms, entry.key.as_deref(), entry.value.as_deref(), &headers);
        self.bytes += share;
        self.lines.push((line.number, partition));
        true
    }

    fn seal(self) -> Round {
        let build = |(index, batch): (i32, BatchBuilder)| (index, vec![batch.build().to_bytes()]);
        Round { batches: self.batches.into_iter().map(build).collect(), lines: self.lines }
    }
}

pub(super) struct Rounds {
    input: Input,
    codec: Codec,
    /// `--partition`.
    partition: Option<i32>,
    partitioner: Partitioner,
    /// The rest of the current chunk.
    pending: Peekable<vec::IntoIter<Line>>,
    /// The input error that follows all records.
    error: Option<Error>,
}

impl Rounds {
    pub(super) fn new(
        input: Input,
        codec: Codec,
        partition: Option<i32>,
        partitioner: Partitioner,
    ) -> Self {
        let pending = Vec::new().into_iter().peekable();
        Self { input, codec, partition, partitioner, pending, error: None }
    }

    /// Returns the next round once it is full or the input has ended. If the input can stall, also
    /// once the round has lingered and `idle` has completed, which means that it can be sent.
    pub(super) async fn next(&mut self, idle: impl Future<Output = ()>) -> Result<Option<Round>> {
        if !self.await_lines().await {
            return self.error.take().map_or(Ok(None), Err);
        }
        let (mut round, may_stall) = (OpenRound::default(), self.input.may_stall);
        // The round has a record before it can be due.
        if self.add_pending(&mut round) {
            let fill = async { while self.await_lines().await && self.add_pending(&mut round) {} };
            tokio::select! {
                biased;
                () = fill => {}
                _ = join(idle, sleep(LINGER)), if may_stall => {}
            }
        }
        self.partitioner.next_batch();
        // Compression on this thread would stall the previous round's requests.
        let sealed = spawn_blocking(move || round.seal()).await;
        sealed.map(Some).map_err(|error| Error::Failed(format!("failed to build a batch: {error}")))
    }

    /// Waits until a record is pending. Returns false after the last one. Cancel safe.
    async fn await_lines(&mut self) -> bool {
        while self.pending.peek().is_none() && self.error.is_none() {
            match self.input.chunks.recv().await {
                Some(Ok(chunk)) => self.pending = chunk.into_iter().peekable(),
                Some(Err(error)) => self.error = Some(error),
                None => break,
            }
        }
        self.pending.peek().is_some()
    }

    /// Moves pending records to `round`. Returns false if one does not fit.
    fn add_pending(&mut self, round: &mut OpenRound) -> bool {
        let now_ms = Timestamp::now().as_millisecond();
        while let Some(line) = self.pending.peek() {
            let chosen = self.partition.or(line.entry.partition);
            let by_key = || self.partitioner.choose(line.entry.key.as_deref());
            if !round.add(chosen.unwrap_or_else(by_key), self.codec, now_ms, line) {
                return false;
            }
            self.pending.next();
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::RecordBatch;
    use tokio::sync::mpsc::{self, Sender};
    use tokio::time::Instant;

    use super::*;
    use crate::envelope::Entry;

    /// A record whose key is its line number.
    fn line(number: u64, bytes: usize) -> Line {
        let (key, value) = (Some(number.to_string().into_bytes()), Some(vec![b'v'; bytes]));
        Line { number, entry: Entry { key, value, ..Entry::default() } }
    }

    fn rounds(partitions: i32, may_stall: bool) -> (Sender<Result<Vec<Line>>>, Rounds) {
        let (sender, chunks) = mpsc::channel(8);
        let partitioner = Partitioner::new(partitions, 0);
        (sender, Rounds::new(Input { chunks, may_stall }, Codec::None, None, partitioner))
    }

    /// The line numbers of the next round, after checking them against its batches.
    async fn next(rounds: &mut Rounds, idle_after: Duration) -> Vec<u64> {
        let Some(round) = rounds.next(sleep(idle_after)).await.unwrap() else { return Vec::new() };
        for (index, batches) in &round.batches {
            let batch = RecordBatch::parse(&batches[0]).unwrap();
            let payload = batch.payload();
            let keys = batch.records(&payload).map(|it| it.unwrap().key.unwrap().to_vec());
            let lines = round.lines.iter().filter(|(_, partition)| partition == index);
            assert!(keys.eq(lines.map(|(number, _)| number.to_string().into_bytes())));
        }
        round.lines.iter().map(|(number, _)| *number).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn bounds_rounds_and_batches() {
        let large = [1, BATCH_BYTES, 1, 1];
        for (partitions, sizes, expected) in [
            (100, &[19_000; 250][..], &[105, 105, 40][..]),
            (1, &[19_000; 110], &[52, 52, 6]),
            (100, &large, &[1, 1, 2]),
            (2, &vec![0; 60_000], &[54_354, 5_646]),
        ] {
            let (sender, mut rounds) = rounds(partitions, false);
            let lines = (0..).zip(sizes).map(|(number, bytes)| line(number, *bytes));
            sender.try_send(Ok(lines.collect())).unwrap();
            drop(sender);
            for count in expected {
                assert_eq!(next(&mut rounds, Duration::ZERO).await.len(), *count);
            }
            assert!(next(&mut rounds, Duration::ZERO).await.is_empty());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn sends_records_preceding_an_input_error() {
        let (sender, mut rounds) = rounds(3, false);
        sender.try_send(Ok(vec![line(1, 1)])).unwrap();
        sender.try_send(Ok(vec![line(2, 1)])).unwrap();
        sender.try_send(Err(Error::Failed("line 3".to_owned()))).unwrap();
        assert_eq!(next(&mut rounds, Duration::ZERO).await, [1, 2]);
        assert_eq!(rounds.next(async {}).await.err().unwrap().to_string(), "line 3");
    }

    #[tokio::test(start_paused = true)]
    async fn slow_input_is_sent_as_soon_as_nothing_is_in_flight() {
        let second = Duration::from_secs(1);
        for (may_stall, idle_after, lines, elapsed) in [
            (true, Duration::ZERO, &[1][..], LINGER),
            (true, second * 3 / 2, &[1, 2], second * 3 / 2),
            (false, Duration::ZERO, &[1, 2, 3], second * 3),
        ] {
            let ((sender, mut rounds), started) = (rounds(3, may_stall), Instant::now());
            tokio::spawn(async move {
                for number in 1..=3 {
                    let _ = sender.send(Ok(vec![line(number, 1)])).await;
                    sleep(second).await;
                }
            });
            assert_eq!(next(&mut rounds, idle_after).await, lines);
            assert_eq!(started.elapsed(), elapsed);
        }
    }
}
