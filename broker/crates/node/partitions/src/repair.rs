//! Repairs damaged segments with committed records from other replicas, or from the bucket.

#[cfg(test)]
mod tests;
mod whole;

use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_quotas::Reader;
use barnabas_replication::Partition;
use barnabas_runtime::Unpoisoned;
use barnabas_storage::directory::OffsetCheckpoint;
use barnabas_storage::{
    CopyError, DamagedSegment, IntactCopy, ReadRequest, Repair, RepairError, RepairStep,
};
use futures::future::BoxFuture;

use crate::{Partitions, RemoteMiss, Replica, WritePurpose};

/// Bytes fetched at a time.
const COPY_BYTES: usize = 1 << 20;
/// How long the repair of a compacted log waits for replication.
const CATCH_UP: Duration = Duration::from_secs(5);
const CATCH_UP_POLL: Duration = Duration::from_millis(50);

/// The other replicas of a partition.
pub trait RepairSources: Sync {
    /// The other brokers in the ISR and the ELR.
    fn brokers(&self, replica: &Replica) -> Vec<i32>;

    /// Fetches committed records from one of them.
    fn fetch<'a>(
        &'a self,
        replica: &'a Replica,
        request: CopyRequest,
    ) -> BoxFuture<'a, FetchedCopy>;
}

/// What a repair asks another replica for.
#[derive(Clone, Copy, Debug)]
pub struct CopyRequest {
    /// The first offset.
    pub offset: i64,
    /// Exceeded only by the first batch.
    pub max_bytes: usize,
    /// Whether the aborted transactions are needed.
    pub is_committed: bool,
    /// The only source to ask, or `None` for any.
    pub broker: Option<i32>,
}

/// The result of a [`CopyRequest`].
#[derive(Clone, Debug)]
pub enum FetchedCopy {
    /// At least one batch, and the high watermark of their source.
    Found(IntactCopy, i64),
    /// No source has the records, up to this offset.
    Lost(i64),
    /// A source that may have them did not send them.
    Unavailable,
}

/// Why a segment stays damaged.
#[derive(Debug, thiserror::Error)]
enum Obstacle {
    #[error("the replica has not caught up yet")]
    Behind,
    #[error(transparent)]
    Copy(#[from] CopyError),
    #[error(transparent)]
    Failed(#[from] RepairError),
    #[error("no replica has an intact copy; restore one, or skip the offsets")]
    Lost,
    #[error("the volume has no space for a second copy")]
    NoSpace,
    #[error("no replica has sent offset {0}")]
    Unavailable(i64),
}

/// One attempt to repair a replica.
struct Attempt<'a> {
    partitions: &'a Arc<Partitions>,
    replica: &'a Arc<Replica>,
    sources: &'a dyn RepairSources,
    /// The log may have been compacted, so copies may have fewer or older records.
    may_have_gaps: bool,
}

impl Partitions {
    /// The online replicas with known damage. Does not block.
    #[must_use]
    pub fn damaged(&self) -> Vec<Arc<Replica>> {
        let mut replicas = Vec::new();
        self.damage.states().retain(|key, _| self.get(key).map(|it| replicas.push(it)).is_some());
        replicas.retain(|replica| !replica.is_offline() && replica.log.is_damaged());
        replicas
    }

    /// Tries to repair each damaged segment once. Logs what prevents it if `is_logged`.
    pub async fn repair(
        self: &Arc<Self>,
        replica: &Arc<Replica>,
        sources: &dyn RepairSources,
        is_logged: bool,
    ) {
        let (log, partition) = (&replica.log, replica.log.partition());
        let cleaned = replica.dir().checkpoints.offsets_for(partition).cleaned;
        let may_have_gaps = log.config().compact || cleaned > log.start_offset();
        let attempt = Attempt { partitions: self, replica, sources, may_have_gaps };
        let mut is_stuck = false;
        let segments = log.damaged_segments();
        let mut is_copied = may_have_gaps && attempt.copy_whole().await;
        for segment in segments {
            let (offsets, mut result) = (&segment.offsets, Ok(()));
            if !is_copied {
                result = attempt.repair(&segment).await;
            }
            if matches!(&result, Err(Obstacle::Failed(RepairError::Log(it))) if it.is_damage()) {
                // The segment and its transaction index each need the other for their repair.
                is_copied = attempt.copy_whole().await;
            }
            match result.or_else(|error| if is_copied { Ok(()) } else { Err(error) }) {
                Ok(()) => {
                    tracing::warn!(%partition, ?offsets, "repaired damaged records");
                    self.damage.update(replica.key, |it| it.repairs = it.repairs.saturating_add(1));
                    self.metrics.damage.repaired.inc();
                    self.cleaner.logs().uncleanable.remove(&replica.key);
                }
                Err(error) => {
                    is_stuck = true;
                    if is_logged {
                        tracing::error!(%partition, ?offsets, %error, "cannot repair records yet");
                    }
                }
            }
        }
        if is_stuck {
            // The next attempt repeats it.
            let _ = attempt.run(|replica| Ok(replica.log.recheck_damage()?)).await;
        }
        let damaged = log.damaged_offsets();
        let remains =
            |it: &Range<i64>| damaged.iter().any(|d| d.start < it.end && it.start < d.end);
        self.damage.update(replica.key, |state| {
            state.lost.retain(remains);
            state.skipped.retain(remains);
        });
    }
}

impl Attempt<'_> {
    async fn repair(&self, segment: &DamagedSegment) -> Result<(), Obstacle> {
        self.probe(segment).await?;
        let (base_offset, size) = (segment.base_offset, segment.size);
        let fits = move |it: &Replica| Ok(it.dir().has_reserve_for(size, WritePurpose::Internal));
        if !self.run(fits).await? {
            return Err(Obstacle::NoSpace);
        }
        let now_ms = self.partitions.clock().wall_ms();
        let repair = self.run(move |it| it.log.begin_repair(base_offset, now_ms)).await?;
        let repair = Arc::new(Mutex::new(repair));
        let repaired = self.rewrite(&repair).await;
        if repaired.is_err() {
            // Otherwise the next repair, cleaning or start removes the files.
            let _ = self.step(&repair, |repair, replica| Ok(repair.abandon(&replica.log)?)).await;
        }
        repaired
    }

    /// Finds out what is lost before a segment is copied in vain.
    async fn probe(&self, segment: &DamagedSegment) -> Result<(), Obstacle> {
        let is_inside = |it: &Range<i64>| segment.offsets.iter().any(|d| d.contains(&it.start));
        let parts = self.partitions.damage.report(self.replica).offsets.into_iter();
        let mut result = Ok(());
        for (part, _) in parts.filter(|(part, _)| is_inside(part)) {
            let end = segment.offsets.iter().find(|it| it.contains(&part.start));
            let offsets = part.start..end.map_or(part.end, |it| it.end);
            result = result.and(self.fetch(offsets, 1).await.map(drop));
        }
        result
    }

    async fn rewrite(&self, repair: &Arc<Mutex<Repair>>) -> Result<(), Obstacle> {
        let (may_have_gaps, mut source_end) = (self.may_have_gaps, 0);
        loop {
            match self.step(repair, move |it, own| it.advance(&own.log, may_have_gaps)).await? {
                RepairStep::Advance => {}
                RepairStep::Fill(offsets) => match self.fetch(offsets, COPY_BYTES).await? {
                    Filler::Copy(copy, high_watermark) => {
                        source_end = source_end.max(high_watermark);
                        self.step(repair, move |it, own| it.fill(&own.log, &copy)).await?;
                    }
                    Filler::Skip(end) => {
                        self.step(repair, move |it, own| it.skip(&own.log, end)).await?;
                    }
                },
                RepairStep::Finish => break,
            }
        }
        if may_have_gaps {
            self.catch_up(source_end).await?;
        }
        let now_ms = self.partitions.clock().wall_ms();
        self.step(repair, move |repair, replica| finish(repair, replica, now_ms)).await
    }

    /// The source may have dropped values for later ones, which this log must have first.
    async fn catch_up(&self, source_end: i64) -> Result<(), Obstacle> {
        let (replica, log) = (self.replica, &self.replica.log);
        let has_them = || log.durable_end().min(log.high_watermark()) >= source_end;
        // Outside the ISR it has them before it is eligible, and its fetches may await this repair.
        wait_until(|| has_them() || !replica.inspect(Partition::is_in_isr)).await
    }

    /// Gets what replaces the start of the damaged `offsets`.
    async fn fetch(&self, offsets: Range<i64>, max_bytes: usize) -> Result<Filler, Obstacle> {
        let (replica, offset) = (self.replica, offsets.start);
        if offsets.end > replica.high_watermark() {
            return Err(Obstacle::Behind);
        }
        // The cleaner has not touched later records, nor their transaction index.
        let is_committed = self.may_have_gaps && offset < replica.last_stable_offset();
        let request = CopyRequest { offset, max_bytes, is_committed, broker: None };
        let mut fetched = self.sources.fetch(replica, request).await;
        if !matches!(fetched, FetchedCopy::Found(..)) {
            fetched = self.download(request).await.unwrap_or(fetched);
        }
        self.partitions.damage.update(replica.key, |state| {
            state.lost.retain(|it| !it.contains(&offset));
            let end = match fetched {
                FetchedCopy::Found(copy, end) => return Ok(Filler::Copy(copy, end)),
                FetchedCopy::Unavailable => return Err(Obstacle::Unavailable(offset)),
                FetchedCopy::Lost(end) => end.min(offsets.end),
            };
            state.lost.retain(|it| !(offset..end).contains(&it.start));
            state.lost.insert(state.lost.partition_point(|it| it.start < offset), offset..end);
            let skipped = state.skipped.iter().find(|it| it.contains(&offset));
            skipped.map(|it| Filler::Skip(it.end.min(end))).ok_or(Obstacle::Lost)
        })
    }

    /// Reads from the bucket, if it is known to have this log's records.
    async fn download(&self, request: CopyRequest) -> Option<FetchedCopy> {
        let (replica, CopyRequest { offset, max_bytes, .. }) = (self.replica, request);
        let upper = replica.log.uploaded_offset().filter(|end| offset < *end)?;
        let remote = self.partitions.remote_log().filter(|_| !self.may_have_gaps)?;
        let request = ReadRequest { offset, max_bytes, upper, min_one: true, aborted: false };
        let range = loop {
            match remote.read(replica, &request, &Reader::Background) {
                Ok(found) => break found?.range?,
                Err(RemoteMiss::Pending(download)) => download.done().await,
                Err(RemoteMiss::Failed(_)) => return Some(FetchedCopy::Unavailable),
            }
        };
        let read = replica.dir().background.run(move || range.read()).await;
        let Ok(Ok(records)) = read else { return Some(FetchedCopy::Unavailable) };
        Some(FetchedCopy::Found(IntactCopy { records, aborted: Vec::new() }, upper))
    }

    async fn step<T: Send + 'static>(
        &self,
        repair: &Arc<Mutex<Repair>>,
        step: impl FnOnce(&mut Repair, &Replica) -> Result<T, RepairError> + Send + 'static,
    ) -> Result<T, Obstacle> {
        let repair = Arc::clone(repair);
        self.run(move |replica| step(&mut repair.lock().unpoisoned(), replica)).await
    }

    /// Runs a job on the directory's threads, unless the broker is stopping.
    async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce(&Replica) -> Result<T, RepairError> + Send + 'static,
    ) -> Result<T, Obstacle> {
        let (partitions, replica) = (Arc::clone(self.partitions), Arc::clone(self.replica));
        let dir = replica.dir();
        let done = dir.background.run(move || {
            if partitions.is_closing() || replica.is_offline() || replica.is_retired() {
                return Err(RepairError::Interrupted);
            }
            job(&replica).inspect_err(|error| {
                if let RepairError::Log(error) = error {
                    error.disk().inspect(|error| replica.handle_disk_error(error));
                }
            })
        });
        Ok(done.await.unwrap_or(Err(RepairError::Interrupted))?)
    }
}

enum Filler {
    /// Batches, and the high watermark of their source.
    Copy(IntactCopy, i64),
    /// Nothing, up to this offset.
    Skip(i64),
}

async fn wait_until(condition: impl Fn() -> bool) -> Result<(), Obstacle> {
    let polling = async {
        while !condition() {
            tokio::time::sleep(CATCH_UP_POLL).await;
        }
    };
    tokio::time::timeout(CATCH_UP, polling).await.map_err(|_| Obstacle::Behind)
}

fn finish(repair: &Repair, replica: &Replica, now_ms: i64) -> Result<(), RepairError> {
    let changed_from = repair.changed_from().filter(|_| !is_seeded(Bug::RepairWithoutCleaning));
    if let Some(offset) = changed_from {
        let checkpoints = &replica.dir().checkpoints;
        checkpoints.lower(OffsetCheckpoint::Cleaner, replica.log.partition(), offset)?;
    }
    let finished = repair.finish(&replica.log, now_ms);
    // A running round discards its result, as after a truncation.
    replica.request_sync();
    finished
}
