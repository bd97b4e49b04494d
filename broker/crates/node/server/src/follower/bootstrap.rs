//! Starts a follower after the records that are in the bucket (KIP-405, KIP-1023).

use std::sync::Arc;
use std::time::Duration;

use barnabas_partitions::Replica;
use barnabas_partitions::follower::FetchSource;
use barnabas_replication::FetchPosition;
use barnabas_runtime::machine;
use barnabas_storage::SliceIndex;
use barnabas_tiered_storage::{BucketError, partition_id};
use barnabas_tiering::bootstrap::{Bootstrap, shared_prefix};

use super::queries::LeaderLog;
use super::reset::change;
use crate::node::Node;

/// How long a follower that could also fetch everything from its leader waits for the bucket.
const OPTIONAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a follower starts from the bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trigger {
    /// The leader no longer has the fetch offset locally.
    OffsetMoved,
    /// The follower is empty, and would copy less.
    EmptyLog,
}

#[derive(Debug, thiserror::Error)]
enum BootstrapError {
    #[error("this broker has no bucket; set barnabas.bucket.url as on the leader")]
    NoBucket,
    #[error(transparent)]
    Bucket(#[from] BucketError),
    #[error("the leader did not return its offsets")]
    Leader,
    #[error("the manifest does not reach the leader's local log; compare barnabas.bucket.url")]
    NoSegment,
    #[error("the bucket did not respond in time; copying the leader's local log instead")]
    Timeout,
}

/// Whether a follower should look into the bucket before it appends its first records.
pub(super) fn is_worthwhile(
    node: &Node,
    replica: &Replica,
    requested: FetchPosition,
    leader_high_watermark: i64,
) -> bool {
    // An in-sync follower is never below the high watermark, so producers do not wait for this.
    requested.offset == requested.log_start_offset
        && requested.offset < leader_high_watermark
        && node.replicas.fetchers.skips_uploaded(replica)
}

/// Installs the state of a remote segment in the background, then resumes the fetcher.
pub(super) fn start(
    node: &Arc<Node>,
    source: &Arc<FetchSource>,
    replica: Arc<Replica>,
    requested: FetchPosition,
    trigger: Trigger,
) {
    let (node, source) = (Arc::clone(node), Arc::clone(source));
    machine::spawn(async move {
        let (key, leader_epoch) = (replica.key, requested.leader_epoch);
        let leader =
            LeaderLog { node: &node, broker: source.broker, replica: &replica, leader_epoch };
        let loading = Box::pin(async {
            let permit = source.bootstraps.acquire().await;
            load(&leader, requested.offset).await.map(|loaded| (permit, loaded))
        });
        let loaded = match trigger {
            Trigger::OffsetMoved => loading.await,
            Trigger::EmptyLog => {
                let loaded = tokio::time::timeout(OPTIONAL_TIMEOUT, loading).await;
                loaded.unwrap_or(Err(BootstrapError::Timeout))
            }
        };
        let metrics = &node.monitoring.metrics.replicas;
        metrics.bootstraps.inc();
        match loaded {
            Ok((_permit, (log_start, last))) => {
                let clock = Arc::clone(&node.clock);
                let install = move |replica: &Replica| {
                    replica.skip_uploaded(requested, log_start, &last, clock.as_ref())
                };
                return change(&node, &source, Arc::clone(&replica), leader_epoch, install).await;
            }
            Err(BootstrapError::NoSegment) if trigger == Trigger::EmptyLog => {}
            Err(error) => {
                metrics.bootstrap_errors.inc();
                if (source.core().failures(&key) + 1).is_power_of_two() {
                    tracing::warn!(partition = %key, %error, "cannot start from tiered storage");
                }
            }
        }
        source.core().delay(key, leader_epoch, node.clock.monotonic_ms());
        source.changed.notify_one();
    });
}

/// Returns the leader's log start offset and the index of the last segment to skip.
async fn load(
    leader: &LeaderLog<'_>,
    follower_end: i64,
) -> Result<(i64, SliceIndex), BootstrapError> {
    let bucket = leader.node.bucket().ok_or(BootstrapError::NoBucket)?;
    // The offsets come first, so that the manifest covers the local start.
    let bootstrap = Bootstrap {
        follower_end,
        log_start: leader.start().await.ok_or(BootstrapError::Leader)?,
        local_start: leader.local_start().await.ok_or(BootstrapError::Leader)?,
        skips_all: leader.node.replicas.fetchers.skips_uploaded(leader.replica),
    };
    let id = partition_id(leader.replica.key);
    let manifest = bucket.manifest(id, None).await?.ok_or(BootstrapError::NoSegment)?;
    let mut segments = manifest.segments();
    while let Some(last) = bootstrap.last_skipped(segments) {
        if let Some(epoch) = last.last_epoch() {
            let end = leader.epoch_end(epoch).await.ok_or(BootstrapError::Leader)?;
            segments = shared_prefix(segments, end.epoch, end.end_offset);
        }
        if segments.last().is_some_and(|shared| shared.end_offset >= last.end_offset) {
            return Ok((bootstrap.log_start, bucket.index(last).await?));
        }
    }
    Err(BootstrapError::NoSegment)
}
