//! Members fetch records (`DelayedShareFetch`).

use std::pin::Pin;
use std::sync::Arc;

use barnabas_partitions::{PartitionKey, Read, Wanted};
use barnabas_replication::{Bound, WaitingFetch};
use barnabas_shares::{AcquireMode, Acquired, Asked, TopicPartition};
use barnabas_storage::FileRange;
use barnabas_wire::ErrorCode;
use bytes::Bytes;
use futures::future::{pending, select_all};
use tokio::sync::futures::Notified;

use super::leading::Leading;
use super::read_batches::ReadBatches;
use super::rules::GroupRules;
use super::{Led, SharePartitions, key};

/// The most bytes that one answer holds in memory; a single larger batch is sent all the same.
const BYTES_MAX: usize = 1 << 20;
/// The most partitions that one answer has records of: their files are open until it is made.
const PARTITIONS_MAX: usize = 64;

/// What a member asks for.
#[derive(Debug)]
pub struct ShareFetch<'a> {
    /// The share group of the member that fetches.
    pub group_id: &'a str,
    /// Who asks.
    pub member: Arc<str>,
    /// How `records` is meant.
    pub mode: AcquireMode,
    /// The most records.
    pub records: i64,
    /// About how many records it wants to acknowledge at once.
    pub batch_size: i64,
    /// It waits for so many bytes.
    pub min_bytes: u64,
    /// The most bytes.
    pub max_bytes: usize,
    /// When it is answered with whatever there is, monotonic ms.
    pub deadline_ms: i64,
}

impl ShareFetch<'_> {
    /// The bytes that end its wait: an answer has no more than [`BYTES_MAX`], whatever it asks for.
    fn awaited_bytes(&self) -> u64 {
        self.min_bytes.clamp(1, BYTES_MAX as u64)
    }
}

/// What a member gets of a partition.
#[derive(Debug, Default)]
pub struct Fetched {
    /// Record batches.
    pub records: Bytes,
    /// Which of their records the member has.
    pub acquired: Vec<Acquired>,
}

/// What there is in a partition.
enum Look {
    Refused(ErrorCode),
    /// Members have everything that there is room for.
    Nothing,
    Records(i64, Box<Read>),
}

impl Look {
    fn bytes(&self) -> usize {
        match self {
            Self::Records(_, read) => read.range.as_ref().map_or(0, FileRange::len),
            Self::Refused(_) | Self::Nothing => 0,
        }
    }

    /// Whether waiting adds nothing.
    fn is_final(&self) -> bool {
        match self {
            Self::Refused(_) => true,
            Self::Records(_, read) => read.is_final && read.range.is_some(),
            Self::Nothing => false,
        }
    }
}

impl SharePartitions {
    /// Gives records to a member, and waits for some if there are too few. Answers the partitions
    /// in their order.
    pub async fn fetch(
        self: &Arc<Self>,
        asked: &ShareFetch<'_>,
        partitions: &[TopicPartition],
    ) -> Vec<Result<Fetched, ErrorCode>> {
        if asked.records <= 0 || asked.max_bytes == 0 {
            return partitions.iter().map(|_| Ok(Fetched::default())).collect();
        }
        let was_loaded: Vec<bool> =
            partitions.iter().map(|partition| self.is_loaded(asked.group_id, *partition)).collect();
        loop {
            let led: Vec<Led> =
                partitions.iter().map(|partition| self.lead(asked.group_id, *partition)).collect();
            // From here on, no change is missed.
            let changes = led.iter().flatten().map(|leading| Box::pin(leading.changed())).collect();
            let rules = self.rules(asked.group_id);
            let mut looks = self.look(asked, &rules, &led);
            let is_over = self.partitions.clock().monotonic_ms() >= asked.deadline_ms;
            let bytes: usize = looks.iter().map(Look::bytes).sum();
            let is_enough = bytes as u64 >= asked.awaited_bytes();
            if is_over || is_enough || looks.iter().any(Look::is_final) {
                defer_newly_loaded(&mut looks, &was_loaded, asked.awaited_bytes());
                let fetched = self.take(asked, &rules, &led, looks);
                let is_answer = |fetched: &Result<Fetched, ErrorCode>| {
                    !fetched.as_ref().is_ok_and(|fetched| fetched.acquired.is_empty())
                };
                if is_over || fetched.iter().any(is_answer) {
                    return fetched;
                }
                // Others were faster, or what there was is for nobody.
                tokio::task::yield_now().await;
                continue;
            }
            self.wait(asked, &led, &looks, changes).await;
        }
    }

    fn is_loaded(&self, group_id: &str, partition: TopicPartition) -> bool {
        self.led().get(&key(group_id, partition)).is_some_and(|leading| leading.is_active())
    }

    /// Finds records, without giving them to anybody yet.
    fn look(
        self: &Arc<Self>,
        asked: &ShareFetch<'_>,
        rules: &GroupRules,
        led: &[Led],
    ) -> Vec<Look> {
        let now_ms = self.partitions.clock().monotonic_ms();
        let mut left = asked.max_bytes.min(BYTES_MAX);
        let mut found = 0;
        let looks = led.iter().map(|leading| {
            let leading = match leading {
                Ok(leading) => leading,
                Err(error) => return Look::Refused(*error),
            };
            self.expire(leading, &rules.limits, now_ms);
            let offset = leading.fetch_offset(&rules.limits);
            // Locks that have ended are news for the coordinator.
            self.keep_writing(leading);
            let offset = match offset {
                Ok(Some(offset)) if left > 0 => offset,
                // Or the answer is full: others have their turn with the next one.
                Ok(_) => return Look::Nothing,
                Err(error) => return Look::Refused(error),
            };
            let read = leading.replica.read(&Wanted {
                offset,
                max_bytes: left,
                min_one: found == 0,
                kind: rules.kind,
                leader_only: true,
                current_leader_epoch: -1,
                last_fetched_epoch: -1,
            });
            let mut read = match read {
                Ok(read) => read,
                // The log was cut, and has not come as far again.
                Err(fault) if fault.code() == ErrorCode::OFFSET_OUT_OF_RANGE => {
                    return Look::Nothing;
                }
                Err(fault) => return Look::Refused(fault.code()),
            };
            if let Some(range) = &read.range {
                found += 1;
                left = left.saturating_sub(range.len());
                if found == PARTITIONS_MAX {
                    // Nothing more fits: there is nothing to wait for.
                    (left, read.is_final) = (0, true);
                }
            }
            Look::Records(offset, Box::new(read))
        });
        looks.collect()
    }

    /// Gives what was found to the member.
    fn take(
        &self,
        asked: &ShareFetch<'_>,
        rules: &GroupRules,
        led: &[Led],
        looks: Vec<Look>,
    ) -> Vec<Result<Fetched, ErrorCode>> {
        let mut left = asked.records;
        let taken = led.iter().zip(looks).map(|(leading, look)| -> Result<Fetched, ErrorCode> {
            let leading = leading.as_ref().map_err(|error| member_error(*error))?;
            let (offset, read) = match look {
                Look::Refused(error) => return Err(member_error(error)),
                Look::Records(offset, read) if left > 0 => (offset, read),
                Look::Records(..) | Look::Nothing => return Ok(Fetched::default()),
            };
            let fetched = self.acquire(asked, rules, leading, (offset, &read), left)?;
            left -= fetched.acquired.iter().map(|run| run.last - run.first + 1).sum::<i64>();
            Ok(fetched)
        });
        taken.collect()
    }

    fn acquire(
        &self,
        asked: &ShareFetch<'_>,
        rules: &GroupRules,
        leading: &Leading,
        (offset, read): (i64, &Read),
        most: i64,
    ) -> Result<Fetched, ErrorCode> {
        let Some(range) = &read.range else { return Ok(Fetched::default()) };
        let partition = leading.replica.key;
        let bytes = range.read().map_err(|error| {
            tracing::error!(%partition, %error, "cannot read");
            ErrorCode::KAFKA_STORAGE_ERROR
        })?;
        let aborted = read.aborted.as_deref().unwrap_or_default();
        let found = ReadBatches::new(bytes, aborted).map_err(|error| {
            tracing::error!(%partition, %error, "cannot read");
            ErrorCode::CORRUPT_MESSAGE
        })?;
        let ShareFetch { member, mode, batch_size, .. } = asked;
        let wish = Asked { member, mode: *mode, records: most, batch_size: *batch_size };
        let now_ms = self.partitions.clock().monotonic_ms();
        let acquired = leading.acquire(&wish, (offset, &found.batches), &rules.limits, now_ms);
        let records = found.holding(&acquired);
        leading.replica.counters.fetched(records.len() as u64);
        Ok(Fetched { records, acquired })
    }

    /// Waits until there may be enough: logs grow, members give records back, or their locks end.
    async fn wait(
        &self,
        asked: &ShareFetch<'_>,
        led: &[Led],
        looks: &[Look],
        changes: Vec<Pin<Box<Notified<'_>>>>,
    ) {
        let waits = led.iter().zip(looks).filter_map(|(leading, look)| {
            let (Ok(leading), Look::Records(_, read)) = (leading, look) else { return None };
            Some(WaitingFetch {
                partition: leading.replica.key,
                bound: Bound::HighWatermark,
                available: look.bytes() as u64,
                max_bytes: asked.max_bytes as u64,
                seen: read.progress,
            })
        });
        let unlocks = led.iter().flatten().filter_map(|leading| leading.next_deadline());
        let until_ms = unlocks.fold(asked.deadline_ms, i64::min);
        let progress = |key: &PartitionKey| {
            let replica = self.partitions.get(key)?;
            replica.inspect(|core| core.is_leader().then(|| core.progress()))
        };
        let min_bytes = asked.awaited_bytes();
        let waiters = &self.partitions.waiters;
        tokio::select! {
            biased;
            () = any(changes) => {}
            () = waiters.fetch(waits.collect(), min_bytes, until_ms, progress) => {}
        }
    }
}

/// Leaves partitions that were loaded during this fetch to the next one, once the response has
/// `awaited_bytes`. A fetch thus ends with the first load that satisfies it, as in Apache Kafka,
/// even if other loads finish before its task runs. librdkafka's test 0179 relies on that.
fn defer_newly_loaded(looks: &mut [Look], was_loaded: &[bool], awaited_bytes: u64) {
    let loaded = looks.iter().zip(was_loaded).filter(|(_, was_loaded)| **was_loaded);
    let mut bytes: usize = loaded.map(|(look, _)| look.bytes()).sum();
    for (look, was_loaded) in looks.iter_mut().zip(was_loaded) {
        if *was_loaded || look.bytes() == 0 {
            continue;
        }
        if bytes as u64 >= awaited_bytes {
            *look = Look::Nothing;
        } else {
            bytes += look.bytes();
        }
    }
}

/// The code, or one that makes members try again: most codes end their program
/// (`ShareFetchCollector`).
fn member_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::COORDINATOR_NOT_AVAILABLE
        | ErrorCode::GROUP_ID_NOT_FOUND
        | ErrorCode::REQUEST_TIMED_OUT => ErrorCode::OFFSET_NOT_AVAILABLE,
        known => known,
    }
}

async fn any(changes: Vec<Pin<Box<Notified<'_>>>>) {
    if changes.is_empty() {
        pending::<()>().await;
    } else {
        select_all(changes).await;
    }
}
