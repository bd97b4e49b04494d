//! Reads every replica of a log directory now and then, to find damage while other replicas still
//! have the records.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::image::is_internal;
use barnabas_quotas::Reader;
use barnabas_storage::Scrubbed;
use barnabas_storage::disk::{read_file, write_atomically};
use barnabas_wire::Uuid;
use tokio::time::{Instant, sleep};

use crate::maintenance::replicas_of;
use crate::{LogDir, PartitionKey, Partitions, Replica};

const CURSOR_FILE: &str = ".barnabas-scrub";
const CURSOR_INTERVAL: Duration = Duration::from_secs(60);
/// Replicas catch up first.
const START_DELAY: Duration = Duration::from_secs(600);
/// Bytes read at a time.
const STEP_BYTES: usize = 1 << 20;
/// The least that a step counts as, which limits the reads per second in small logs.
const STEP_BYTES_MIN: u64 = 16 << 10;
/// Bytes per second.
const RATE_MIN: f64 = 1_048_576.0;
const RATE_MAX: f64 = 32.0 * RATE_MIN;
/// A step can also fail because its log was truncated or moved.
const ATTEMPTS: u32 = 3;
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// A replica's place in a pass. Internal topics come first.
type Rank = (bool, PartitionKey);

/// The progress of a pass, which outlasts a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Cursor {
    started_ms: i64,
    /// The replica and offset to continue with; `None` once the pass is complete.
    next: Option<(Rank, i64)>,
}

/// Verifies the replicas of `dir` once per `interval`, and on request.
pub async fn scrub(partitions: Arc<Partitions>, dir: Arc<LogDir>, interval: Duration) {
    tokio::select! {
        biased;
        () = dir.offline() => {}
        () = verify_requested(&partitions, &dir) => {}
        () = repeat_passes(&partitions, &dir, interval) => {}
    }
}

async fn repeat_passes(partitions: &Partitions, dir: &Arc<LogDir>, interval: Duration) {
    sleep(START_DELAY.min(interval)).await;
    let mut cursor = Cursor::load(dir).await;
    loop {
        if let Some(Cursor { started_ms, next: None }) = cursor {
            let age_ms = u64::try_from(partitions.clock().wall_ms() - started_ms).unwrap_or(0);
            sleep(interval.saturating_sub(Duration::from_millis(age_ms)).max(RETRY_DELAY)).await;
        }
        let resumed = cursor.filter(|cursor| cursor.next.is_some());
        let started_ms = resumed.map_or_else(|| partitions.clock().wall_ms(), |it| it.started_ms);
        pass(partitions, dir, resumed.unwrap_or(Cursor { started_ms, next: None }), interval).await;
        cursor.insert(Cursor { started_ms, next: None }).store(dir).await;
    }
}

async fn pass(partitions: &Partitions, dir: &Arc<LogDir>, from: Cursor, interval: Duration) {
    let replicas = replicas_of(partitions, dir);
    let bytes: u64 = replicas.iter().map(|replica| replica.log.size()).sum();
    // The margin is for the time that reads take, and for growth.
    let rate = (1.25 * bytes as f64 / interval.as_secs_f64()).clamp(RATE_MIN, RATE_MAX);
    let mut ranks: Vec<Rank> =
        replicas.into_iter().map(|it| (!is_internal(it.topic()), it.key)).collect();
    ranks.retain(|rank| from.next.is_none_or(|(first, _)| *rank >= first));
    ranks.sort_unstable();
    let mut stored = Instant::now();
    for rank in ranks {
        let Some(replica) = partitions.get(&rank.1) else { continue };
        let start = from.next.filter(|(first, _)| *first == rank).map_or(0, |(_, offset)| offset);
        let mut offsets = start.max(replica.log.local_start_offset())..replica.log.end_offset();
        while !offsets.is_empty() {
            let Some(bytes) = step(partitions, &replica, &mut offsets).await else { break };
            sleep(Duration::from_secs_f64(bytes.max(STEP_BYTES_MIN) as f64 / rate)).await;
            if stored.elapsed() >= CURSOR_INTERVAL {
                Cursor { next: Some((rank, offsets.start)), ..from }.store(dir).await;
                stored = Instant::now();
            }
        }
    }
}

async fn verify_requested(partitions: &Partitions, dir: &Arc<LogDir>) {
    let mut requests = partitions.damage.verification_due.subscribe();
    loop {
        while let Some(replica) = take_request(partitions, dir) {
            let (mut offsets, mut left) = (0..replica.log.end_offset(), Some(replica.log.size()));
            while !offsets.is_empty() && left.is_some() {
                let read = step(partitions, &replica, &mut offsets).await;
                left = left.zip(read).map(|(left, read)| left.saturating_sub(read).max(1));
                report(partitions, &replica, left);
            }
            report(partitions, &replica, left.map(|_| 0));
        }
        // `partitions` owns the sender.
        let _ = requests.changed().await;
    }
}

fn take_request(partitions: &Partitions, dir: &Arc<LogDir>) -> Option<Arc<Replica>> {
    partitions.damage.states().iter_mut().filter(|it| it.1.is_requested).find_map(|(key, state)| {
        let replica = partitions.get(key).filter(|replica| replica.is_in(dir))?;
        state.is_requested = false;
        Some(replica)
    })
}

fn report(partitions: &Partitions, replica: &Replica, left: Option<u64>) {
    partitions.damage.update(replica.key, |state| {
        if !state.is_requested {
            state.unverified = left;
        }
    });
}

/// Verifies the start of `offsets` and removes it. Returns the bytes read; `None` after a failure.
async fn step(
    partitions: &Partitions,
    replica: &Arc<Replica>,
    offsets: &mut Range<i64>,
) -> Option<u64> {
    for attempt in 1..=ATTEMPTS {
        if replica.is_retired() {
            break;
        }
        let (dir, own, rest) = (replica.dir(), Arc::clone(replica), offsets.clone());
        let job = move || Ok(own.log.scrub(rest, STEP_BYTES)?);
        match dir.reads.run(&Reader::Background, STEP_BYTES, job).await {
            Ok(Scrubbed { bytes, next_offset }) => {
                partitions.metrics.damage.scrubbed_bytes.inc_by(bytes);
                offsets.start = next_offset.unwrap_or(offsets.end);
                return Some(bytes);
            }
            Err(error) if attempt == ATTEMPTS => {
                let partition = replica.log.partition();
                tracing::warn!(%partition, %error, "failed to verify records");
            }
            Err(_) => sleep(RETRY_DELAY).await,
        }
    }
    None
}

impl Cursor {
    /// Without a readable file, a new pass begins.
    async fn load(dir: &Arc<LogDir>) -> Option<Self> {
        let (disk, path) = (Arc::clone(&dir.disk), dir.path.join(CURSOR_FILE));
        let content = dir.background.run(move || read_file(&*disk, &path, 1 << 10)).await;
        Self::parse(str::from_utf8(&content.ok()?.ok()??).ok()?)
    }

    /// After a failure, a restart repeats more of the pass.
    async fn store(self, dir: &Arc<LogDir>) {
        let (disk, path, text) = (Arc::clone(&dir.disk), dir.path.join(CURSOR_FILE), self.format());
        let write = move || write_atomically(&*disk, &path, text.as_bytes(), false);
        if let Ok(Err(error)) = dir.background.run(write).await {
            dir.handle_disk_error(&error);
        }
    }

    fn format(self) -> String {
        let next = self.next.map_or_default(|((is_user, key), offset)| {
            format!(" {is_user} {} {} {offset}", key.topic, key.partition)
        });
        format!("{}{next}\n", self.started_ms)
    }

    fn parse(text: &str) -> Option<Self> {
        let fields: Vec<&str> = text.strip_suffix('\n')?.split(' ').collect();
        let next = match fields[1..] {
            [] => None,
            [is_user, topic, partition, offset] => {
                let (topic, partition) = (topic.parse::<Uuid>().ok()?, partition.parse().ok()?);
                let rank = (is_user.parse().ok()?, PartitionKey { topic, partition });
                Some((rank, offset.parse().ok()?))
            }
            _ => return None,
        };
        Some(Self { started_ms: fields[0].parse().ok().filter(|ms| *ms >= 0)?, next })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{KEY, leader, record};

    #[tokio::test]
    async fn pass_resumes_at_the_stored_cursor() {
        let (partitions, replica) = leader(&[1]).await;
        for _ in 0..3 {
            replica.produce(&record(), true, true, partitions.clock().as_ref()).unwrap();
        }
        let dir = replica.dir();
        Cursor { started_ms: 0, next: Some(((true, KEY), 2)) }.store(&dir).await;
        pass(&partitions, &dir, Cursor::load(&dir).await.unwrap(), START_DELAY).await;
        assert_eq!(partitions.metrics.damage.scrubbed_bytes.get(), record().len() as u64);
    }

    #[test]
    fn cursor_survives_its_file_and_a_torn_one_starts_a_new_pass() {
        for next in [None, Some(((true, KEY), 1_500))] {
            let text = Cursor { started_ms: 77, next }.format();
            assert_eq!(Cursor::parse(&text), Some(Cursor { started_ms: 77, next }));
            assert!((0..text.len()).all(|len| Cursor::parse(&text[..len]).is_none()));
        }
    }
}
