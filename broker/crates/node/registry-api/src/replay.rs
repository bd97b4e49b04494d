//! Follows `_schemas` and publishes an image after each fetch.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_client::cluster::AbortedFilter;
use barnabas_records::{BatchError, Batches};
use barnabas_registry::Image;
use barnabas_runtime::machine;
use barnabas_wire::Uuid;
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep};

use crate::batch;
use crate::log::{Fetched, Leader, LogBound, LogError, SchemaLog, TopicLink};

pub(crate) const BACKOFF: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// The interval of warnings while the log stays unreadable.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);
/// After a longer outage the log is loaded again, because compaction may have removed tombstones.
const OUTAGE_MAX: Duration = Duration::from_secs(3_600);
/// Larger fetches are applied off the network threads.
const INLINE_BYTES_MAX: usize = 16 << 10;
const DECOMPRESSED_BYTES_MAX: usize = 100 << 20;
const LOGGED_SKIPS_MAX: u64 = 100;

/// This broker's copy of the registry.
#[derive(Debug)]
pub(crate) struct Replay {
    pub(crate) log: Arc<dyn SchemaLog>,
    pub(crate) cluster_id: String,
    /// Empty until the first load has finished. Stored before `position` advances.
    pub(crate) image: ArcSwap<Image>,
    /// The leader epoch of the image's last record, or -1. Stored before `position` advances.
    pub(crate) record_epoch: AtomicI32,
    /// Whether a cluster link wrote the last batch seen. Outlasts the deletion of the topic.
    pub(crate) is_copy: AtomicBool,
    /// The topic and the next offset to apply; `None` while loading.
    position: watch::Sender<Option<(Uuid, i64)>>,
    metadata: watch::Sender<()>,
    /// The number of offset queries started, and the result of the last completed one.
    queries: AtomicU64,
    last_query: Mutex<Option<OffsetQuery>>,
    pub(crate) skipped: AtomicU64,
}

#[derive(Debug)]
struct OffsetQuery {
    number: u64,
    leader: Leader,
    result: Result<i64, LogError>,
}

/// One pass over the log, from its start.
struct Cursor {
    image: Image,
    topic_id: Uuid,
    offset: i64,
    last_epoch: i32,
    /// Like `last_epoch`, without control batches and aborted batches.
    record_epoch: i32,
    /// The image is published from this offset on.
    loaded_at: i64,
    started: Instant,
    fetched: Instant,
}

impl Replay {
    pub(crate) fn new(log: Arc<dyn SchemaLog>, cluster_id: String) -> Self {
        Self {
            log,
            cluster_id,
            image: ArcSwap::default(),
            record_epoch: AtomicI32::new(-1),
            is_copy: AtomicBool::default(),
            position: watch::Sender::default(),
            metadata: watch::Sender::default(),
            queries: AtomicU64::default(),
            last_query: Mutex::default(),
            skipped: AtomicU64::default(),
        }
    }

    /// The next offset to apply; `None` while loading.
    pub(crate) fn offset(&self) -> Option<i64> {
        self.position.borrow().map(|(_, offset)| offset)
    }

    pub(crate) fn metadata_changed(&self) {
        self.metadata.send_replace(());
    }

    /// Runs `work` until it completes or `leader` is replaced.
    pub(crate) async fn while_led_by<T>(
        &self,
        leader: Leader,
        work: impl Future<Output = T>,
    ) -> Result<T, LogError> {
        tokio::select! {
            biased;
            result = work => Ok(result),
            () = self.leader_changed(Ok(leader)) => {
                Err(LogError::Unavailable("its leader changed".to_owned()))
            }
        }
    }

    /// Waits until the image has everything that was committed before this call.
    pub(crate) async fn refresh(&self) -> Result<(), LogError> {
        let leader = self.log.leader()?;
        let offset = self.while_led_by(leader, self.committed_offset(leader)).await??;
        self.reach(leader, offset).await
    }

    /// Waits until the image has the records below `offset`.
    pub(crate) async fn reach(&self, leader: Leader, offset: i64) -> Result<(), LogError> {
        let has_reached = |(topic_id, next)| topic_id == leader.topic_id && next >= offset;
        let mut position = self.position.subscribe();
        let reached = async { drop(position.wait_for(|it| it.is_some_and(has_reached)).await) };
        self.while_led_by(leader, reached).await
    }

    /// Waits until the log is loaded and its image meets `condition`.
    pub(crate) async fn wait_for(&self, condition: impl Fn(&Image) -> bool) {
        let mut position = self.position.subscribe();
        drop(position.wait_for(|it| it.is_some() && condition(&self.image.load_full())).await);
    }

    /// Creates the topic if necessary and follows it forever.
    pub(crate) async fn run(&self) {
        let (mut cursor, mut backoff, mut quiet_since) = (None, BACKOFF, Instant::now());
        loop {
            let leader = self.log.leader();
            let result = match leader.clone() {
                Ok(it) => self.while_led_by(it, self.advance(it, &mut cursor)).await.flatten(),
                Err(error) => Err(error),
            };
            let Err(error) = result else {
                (backoff, quiet_since) = (BACKOFF, Instant::now());
                tokio::task::yield_now().await;
                continue;
            };
            if quiet_since.elapsed() >= WARNING_INTERVAL {
                tracing::warn!(%error, "the Schema Registry cannot read its topic; retrying");
                quiet_since = Instant::now();
            }
            match error {
                LogError::Missing(_) => self.log.create().await,
                LogError::Truncated => {
                    tracing::error!("_schemas was deleted or lost records; loading what remains");
                    cursor = None;
                }
                LogError::Unavailable(_) => {}
            }
            let has_changed = tokio::time::timeout(backoff, self.leader_changed(leader)).await;
            backoff = if has_changed.is_ok() { BACKOFF } else { BACKOFF_MAX.min(backoff * 2) };
        }
    }

    async fn leader_changed(&self, from: Result<Leader, LogError>) {
        drop(self.metadata.subscribe().wait_for(|()| self.log.leader() != from).await);
    }

    /// Concurrent callers share a query, but never one that started before their call.
    async fn committed_offset(&self, leader: Leader) -> Result<i64, LogError> {
        let started = self.queries.load(Ordering::SeqCst);
        let mut last = self.last_query.lock().await;
        if let Some(query) = last.as_ref().filter(|it| it.number > started && it.leader == leader) {
            return query.result.clone();
        }
        let number = self.queries.fetch_add(1, Ordering::SeqCst) + 1;
        let result = self.log.offset(leader, LogBound::Confirmed).await;
        last.insert(OffsetQuery { number, leader, result }).result.clone()
    }

    async fn advance(&self, leader: Leader, slot: &mut Option<Cursor>) -> Result<(), LogError> {
        let Some(cursor) = slot.as_mut().filter(|it| it.fetched.elapsed() < OUTAGE_MAX) else {
            let cursor = self.start(leader).await?;
            self.position.send_replace(None);
            self.publish(slot.insert(cursor));
            return Ok(());
        };
        if cursor.topic_id != leader.topic_id {
            return Err(LogError::Truncated);
        }
        let before = cursor.offset;
        let fetched = self.log.fetch(leader, before, cursor.last_epoch).await?;
        let applied = if fetched.records.len() > INLINE_BYTES_MAX {
            machine::wait_for_disk(|| self.apply(cursor, fetched))
        } else {
            self.apply(cursor, fetched)
        };
        let waited = std::mem::replace(&mut cursor.fetched, Instant::now()).elapsed();
        if cursor.offset > before {
            self.publish(cursor);
        } else {
            // A throttled fetch returns at once, without records.
            sleep(BACKOFF.saturating_sub(waited)).await;
        }
        applied.map_err(|error| {
            LogError::Unavailable(format!("corrupt batch at offset {}: {error}", cursor.offset))
        })
    }

    async fn start(&self, leader: Leader) -> Result<Cursor, LogError> {
        let offset = self.log.offset(leader, LogBound::Start).await?;
        let loaded_at = self.log.offset(leader, LogBound::Committed).await?;
        Ok(Cursor {
            image: self.image.load().emptied(),
            topic_id: leader.topic_id,
            offset,
            last_epoch: -1,
            record_epoch: -1,
            loaded_at,
            started: Instant::now(),
            fetched: Instant::now(),
        })
    }

    /// Applies whole batches only, which makes each change atomic.
    fn apply(&self, cursor: &mut Cursor, fetched: Fetched) -> Result<(), BatchError> {
        let mut aborted = AbortedFilter::new(fetched.aborted);
        for batch in Batches::new(fetched.records) {
            let batch = batch?;
            batch.verify()?;
            if !aborted.hides(&batch.header) {
                let payload = batch.decompress(DECOMPRESSED_BYTES_MAX)?;
                let records: Vec<_> = batch.records(&payload).collect::<Result<_, _>>()?;
                cursor.record_epoch = batch.header.partition_leader_epoch;
                for record in records.iter().filter(|record| record.offset >= cursor.offset) {
                    if let Err(error) = cursor.image.apply(&batch::decode(record, &self.cluster_id))
                        && self.skipped.fetch_add(1, Ordering::Relaxed) < LOGGED_SKIPS_MAX
                    {
                        let offset = record.offset;
                        tracing::warn!(offset, %error, "skipped a record of _schemas");
                    }
                }
            }
            cursor.offset = cursor.offset.max(batch.header.next_offset());
            cursor.last_epoch = batch.header.partition_leader_epoch;
        }
        Ok(())
    }

    fn publish(&self, cursor: &Cursor) {
        if cursor.offset < cursor.loaded_at {
            return;
        }
        let link = self.log.link();
        if cursor.offset > 0 {
            self.is_copy.store(matches!(link, Some(TopicLink::ReadOnly { .. })), Ordering::SeqCst);
        }
        let previous = self.image.swap(Arc::new(cursor.image.clone()));
        self.record_epoch.store(cursor.record_epoch, Ordering::SeqCst);
        if self.position.send_replace(Some((cursor.topic_id, cursor.offset))).is_none() {
            let versions = cursor.image.version_count();
            let elapsed_ms = cursor.started.elapsed().as_millis() as u64;
            tracing::info!(versions, elapsed_ms, "loaded the Schema Registry");
        }
        if cursor.image.is_foreign() && !previous.is_foreign() && link.is_none() {
            tracing::info!(
                "another registry wrote _schemas; changes need schema.registry.takeover"
            );
        }
    }
}
