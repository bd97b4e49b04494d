//! A replica fetcher: fetches from one leader and executes the core's decisions.

use std::sync::Arc;
use std::time::Duration;

use barnabas_client::{ExclusiveConnection, PeerAddress, PeerError};
use barnabas_partitions::follower::FetchSource;
use barnabas_partitions::{PartitionError, PartitionKey, Replica, Replicated, RoundStart};
use barnabas_replication::{
    FetchFailure, FetchPosition, FetchTask, FetchTimeout, FetcherRequest, LeaderEpoch, NodeId,
    Partition, PartitionFetchOutcome, SessionFailure,
};
use barnabas_storage::{AppendError, EpochEnd};
use barnabas_wire::api::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchTopic, ForgottenTopic, PartitionData,
    ReplicaState,
};
use barnabas_wire::{ErrorCode, Records, VersionRange};
use futures::future::OptionFuture;

use super::bootstrap::{self, Trigger};
use super::durable::{self, SYNC_POLL_MS};
use super::failure::handle_log_error;
use super::reset;
use super::stall::Stall;
use super::throttle::{ThrottledPartitions, is_throttled};
use crate::node::Node;

/// Versions with topic ids, broker epochs and diverging epochs, which followers require.
const VERSIONS: VersionRange = VersionRange { min: 15, max: 18 };
/// Bytes allowed beyond `replica.fetch.response.max.bytes`, which a single batch may exceed.
const FRAME_MARGIN: usize = 100 << 20;
/// The most record bytes that are appended under one handoff. More work could look like a stall.
const SHARED_HANDOFF_BYTES: usize = 1 << 20;
/// After this many record bytes, the next fetch ignores `barnabas.replica.fetch.interval.ms`.
const UNPACED_BYTES: usize = 64 << 10;

/// The connection to the leader.
struct LeaderConnection {
    address: PeerAddress,
    /// The leader's broker epoch when the connection was created.
    epoch: i64,
    connection: ExclusiveConnection,
}

/// The outcome of a fetch request.
enum SendOutcome {
    Responded(FetchResponse),
    Failed(FetchError),
    /// Abandoned because partitions were added or the leader's registration changed.
    Superseded,
}

/// A request-level fetch error.
#[derive(Debug, thiserror::Error)]
enum FetchError {
    #[error("the leader has no registered inter-broker listener; check inter.broker.listener.name")]
    NoEndpoint,
    #[error("the leader sent nothing for {0:?}; check its disk and replica.socket.timeout.ms")]
    ReadTimeout(Duration),
    #[error(transparent)]
    Peer(PeerError),
    #[error("the leader rejected the fetch with {0}")]
    Rejected(ErrorCode),
}

/// Fetches for as long as it is polled.
pub(super) async fn run(node: Arc<Node>, source: Arc<FetchSource>) {
    let mut leader: Option<LeaderConnection> = None;
    let mut timeout = FetchTimeout::new(node.replicas.replication.socket_timeout_ms);
    let (mut holds, mut stall) = (ThrottledPartitions::default(), Stall::default());
    let mut epochs = node.cluster.broker_epoch.subscribe();
    let (mut epoch, mut was_working) = (*epochs.borrow_and_update(), false);
    loop {
        // Borrowing takes a lock that all fetchers share.
        if epochs.has_changed().unwrap_or(false) {
            epoch = *epochs.borrow_and_update();
        }
        report_cleaned(&node, &source);
        let release_ms = holds.release(&node, &source, node.clock.monotonic_ms());
        let planned = durable::plan(&node, &source).await;
        let sent_ms = node.clock.monotonic_ms();
        let Some(planned) = planned else {
            let poll_ms = source.core().is_syncing().then(|| sent_ms + i64::from(SYNC_POLL_MS));
            let deadline = [source.core().next_deadline(), release_ms, poll_ms];
            let deadline = deadline.into_iter().flatten().min();
            if deadline.is_none() {
                stall.end();
                // An additional fetcher may stay unused for long.
                leader.take_if(|_| source.index > 0 && source.core().counts().0 == 0);
            }
            wait(&node, &source, leader.as_mut(), deadline).await;
            continue;
        };
        let request = request(&node, &source, epoch, &planned);
        let wait_ms = i64::from(request.max_wait_ms.max(0));
        let limit = Duration::from_millis((wait_ms + timeout.ms()).unsigned_abs());
        let sent = send(&node, &source, &mut leader, request, limit).await;
        let now_ms = node.clock.monotonic_ms();
        if was_working && sent.has_broken() {
            node.recalls.connection_broke(source.broker);
        }
        was_working = !matches!(sent, SendOutcome::Failed(_));
        match sent {
            SendOutcome::Responded(response) => {
                timeout.succeeded(now_ms - sent_ms - wait_ms);
                stall.end();
                let bytes = handle_response(&node, &source, response, &mut stall, now_ms);
                let early_ms = node.replicas.replication.fetch_interval_ms - (now_ms - sent_ms);
                if early_ms > 0 && bytes < UNPACED_BYTES {
                    // The timer rounds up to the next millisecond.
                    tokio::time::sleep(Duration::from_millis(early_ms.unsigned_abs() - 1)).await;
                }
            }
            SendOutcome::Superseded => leader = None,
            SendOutcome::Failed(error) => {
                report_failure(&node, &source, &error, stall.failed(sent_ms, now_ms), now_ms);
                match error {
                    // A slow connection setup continues on this connection.
                    FetchError::Peer(PeerError::Timeout(_)) | FetchError::Rejected(_) => {}
                    FetchError::ReadTimeout(_) => timeout.expired(),
                    FetchError::NoEndpoint | FetchError::Peer(_) => leader = None,
                }
            }
        }
    }
}

fn report_failure(
    node: &Node,
    source: &FetchSource,
    error: &FetchError,
    stalled_ms: Option<i64>,
    now_ms: i64,
) {
    let broker = source.broker;
    match stalled_ms {
        Some(stalled_ms) => {
            tracing::warn!(broker, stalled_ms, %error, "cannot fetch from a leader");
        }
        None => tracing::debug!(broker, %error, "cannot fetch from a leader"),
    }
    source.core().session_failed(error.session_failure(), now_ms);
    if source.index > 0 && source.scale(|scale| scale.back_off(now_ms)).is_some() {
        node.replicas.fetchers.rebalance(&node.replicas.partitions, source);
    }
}

impl SendOutcome {
    fn has_broken(&self) -> bool {
        matches!(self, Self::Failed(FetchError::Peer(it)) if !matches!(it, PeerError::Timeout(_)))
    }
}

impl FetchError {
    fn session_failure(&self) -> SessionFailure {
        match self {
            Self::Rejected(ErrorCode::FETCH_SESSION_ID_NOT_FOUND) => SessionFailure::NotFound,
            Self::Rejected(_) => SessionFailure::Rejected,
            Self::NoEndpoint | Self::ReadTimeout(_) | Self::Peer(_) => SessionFailure::Unreachable,
        }
    }
}

/// Adds the cleaner's progress to the next request, also for partitions without new records.
fn report_cleaned(node: &Node, source: &FetchSource) {
    for key in node.replicas.partitions.cleaner.take_unreported(|key| source.core().follows(key)) {
        if let Some(replica) = node.replicas.partitions.get(&key) {
            let cleaned_offset = replica.inspect(Partition::cleaned_offset);
            source.core().set_cleaned_offset(key, cleaned_offset);
        }
    }
}

async fn wait(
    node: &Node,
    source: &FetchSource,
    leader: Option<&mut LeaderConnection>,
    deadline: Option<i64>,
) {
    let sleep = deadline.map(|deadline| {
        let left_ms = deadline.saturating_sub(node.clock.monotonic_ms());
        tokio::time::sleep(Duration::from_millis(u64::try_from(left_ms).unwrap_or(0)))
    });
    let idle = leader.map(|leader| leader.connection.idle());
    tokio::select! {
        biased;
        Some(()) = OptionFuture::from(idle) => {}
        () = source.changed.notified() => {}
        Some(()) = OptionFuture::from(sleep) => {}
    }
}

async fn send(
    node: &Node,
    source: &FetchSource,
    leader: &mut Option<LeaderConnection>,
    request: FetchRequest,
    limit: Duration,
) -> SendOutcome {
    let Some(LeaderConnection { connection, epoch, .. }) = connect(node, source, leader) else {
        return SendOutcome::Failed(FetchError::NoEndpoint);
    };
    let is_receiving = connection.receiving();
    let mut call = std::pin::pin!(connection.call(VERSIONS, &request, limit));
    loop {
        tokio::select! {
            biased;
            result = &mut call => return match result {
                Ok(response) if response.error_code == ErrorCode::NONE => {
                    SendOutcome::Responded(response)
                }
                Ok(response) => SendOutcome::Failed(FetchError::Rejected(response.error_code)),
                Err(PeerError::Timeout(after)) if after == limit => {
                    SendOutcome::Failed(FetchError::ReadTimeout(limit))
                }
                Err(error) => SendOutcome::Failed(FetchError::Peer(error)),
            },
            () = source.changed.notified() => {
                let image = node.cluster.image.load();
                let registered = image.cluster.broker(source.broker);
                let is_same = registered.is_some_and(|broker| broker.epoch == *epoch);
                let mut core = source.core();
                // On a slow link, frequent metadata changes would discard every response.
                if !is_same || core.has_new_partitions() && !is_receiving() {
                    core.supersede();
                    return SendOutcome::Superseded;
                }
            }
        }
    }
}

/// Returns the connection, replacing it if the leader's registration has changed.
fn connect<'a>(
    node: &Node,
    source: &FetchSource,
    leader: &'a mut Option<LeaderConnection>,
) -> Option<&'a mut LeaderConnection> {
    let image = node.cluster.image.load();
    let broker = image.cluster.broker(source.broker)?;
    let endpoint = node.replicas.replication.endpoint(broker)?;
    let (id, host, port) = (source.broker, &endpoint.host, endpoint.port);
    let has_moved = |address: &PeerAddress| address.host != *host || address.port != port;
    if leader
        .as_ref()
        .is_none_or(|leader| leader.epoch != broker.epoch || has_moved(&leader.address))
    {
        let address = PeerAddress { id, host: host.clone(), port };
        let client_id = format!("broker-{}-fetcher", node.cluster.identity.node_id);
        let max_response_bytes =
            node.replicas.replication.response_max_bytes.unsigned_abs() as usize;
        let dialer = Arc::clone(&node.cluster.dialer);
        let to = address.clone();
        let connection =
            ExclusiveConnection::new(dialer, to, client_id, max_response_bytes + FRAME_MARGIN);
        *leader = Some(LeaderConnection { address, epoch: broker.epoch, connection });
    }
    leader.as_mut()
}

fn request(
    node: &Node,
    source: &FetchSource,
    replica_epoch: i64,
    planned: &FetcherRequest<PartitionKey>,
) -> FetchRequest {
    let settings = &node.replicas.replication;
    let mut topics: Vec<FetchTopic> = Vec::new();
    for (key, position) in &planned.partitions {
        if topics.last().is_none_or(|topic| topic.topic_id != key.topic) {
            topics.push(FetchTopic { topic_id: key.topic, ..FetchTopic::default() });
        }
        if let Some(topic) = topics.last_mut() {
            topic.partitions.push(FetchPartition {
                partition: key.partition,
                current_leader_epoch: position.leader_epoch.0,
                fetch_offset: position.offset,
                last_fetched_epoch: position.last_epoch.0,
                log_start_offset: position.log_start_offset,
                high_watermark: position.high_watermark,
                cleaned_offset: position.cleaned_offset,
                partition_max_bytes: settings.fetch_max_bytes,
                ..FetchPartition::default()
            });
        }
    }
    let mut forgotten: Vec<ForgottenTopic> = Vec::new();
    for key in &planned.forgotten {
        if forgotten.last().is_none_or(|topic| topic.topic_id != key.topic) {
            forgotten.push(ForgottenTopic { topic_id: key.topic, ..ForgottenTopic::default() });
        }
        if let Some(topic) = forgotten.last_mut() {
            topic.partitions.push(key.partition);
        }
    }
    let wait_max_ms = if source.core().is_syncing() { SYNC_POLL_MS } else { i32::MAX };
    FetchRequest {
        replica_state: ReplicaState { replica_id: node.cluster.identity.node_id, replica_epoch },
        max_wait_ms: settings.fetch_wait_max_ms.min(wait_max_ms),
        min_bytes: settings.fetch_min_bytes,
        max_bytes: source.scale(|scale| scale.max_bytes()).unwrap_or(settings.response_max_bytes),
        session_id: planned.session_id,
        session_epoch: planned.session_epoch,
        topics,
        forgotten_topics_data: forgotten,
        ..FetchRequest::default()
    }
}

/// The partitions of a response that have records, and their bytes.
fn with_records(response: &FetchResponse) -> impl Iterator<Item = (PartitionKey, usize)> {
    response.responses.iter().flat_map(|topic| {
        topic.partitions.iter().filter_map(move |data| {
            let key = PartitionKey { topic: topic.topic_id, partition: data.partition_index };
            let bytes = data.records.as_ref()?.bytes()?.len();
            (bytes > 0).then_some((key, bytes))
        })
    })
}

/// Returns the bytes of records in the response.
fn handle_response(
    node: &Arc<Node>,
    source: &Arc<FetchSource>,
    response: FetchResponse,
    stall: &mut Stall,
    received_ms: i64,
) -> usize {
    let partitions = with_records(&response).count();
    let bytes: usize = with_records(&response).map(|(_, bytes)| bytes).sum();
    let shares_handoff = partitions > 1
        && bytes <= SHARED_HANDOFF_BYTES
        && with_records(&response)
            .filter_map(|(key, _)| node.replicas.partitions.get(&key))
            .all(|replica| replica.replicates_cheaply());
    if shares_handoff {
        barnabas_runtime::write_together(|| handle_partitions(node, source, response, stall));
    } else {
        handle_partitions(node, source, response, stall);
    }
    let now_ms = node.clock.monotonic_ms();
    let must_rebalance = source.scale(|scale| {
        scale.record_busy(partitions, now_ms - received_ms, now_ms);
        scale.record(source.index, partitions, bytes, now_ms)
    });
    if must_rebalance == Some(true) {
        node.replicas.fetchers.rebalance(&node.replicas.partitions, source);
    }
    bytes
}

fn handle_partitions(
    node: &Arc<Node>,
    source: &Arc<FetchSource>,
    response: FetchResponse,
    stall: &mut Stall,
) {
    let now_ms = node.clock.monotonic_ms();
    source.core().on_session_response(response.session_id);
    // Dropped after the last append, so that all share one round of syncs.
    let mut rounds = Vec::new();
    for topic in response.responses {
        for data in topic.partitions {
            let key = PartitionKey { topic: topic.topic_id, partition: data.partition_index };
            let result = partition_result(&key, &data);
            let decided = source.core().on_partition_response(key, result, now_ms);
            if matches!(result, PartitionFetchOutcome::Failed(_))
                && stall.partition_failed(source.core().failures(&key), now_ms)
            {
                let (broker, error) = (source.broker, data.error_code);
                tracing::warn!(broker, partition = %key, %error, "leader keeps rejecting fetches");
            }
            if let Some((requested, task)) = decided
                && let Some(replica) = node.replicas.partitions.get(&key)
            {
                execute(node, source, &replica, requested, task, data, &mut rounds);
            }
        }
    }
}

fn execute(
    node: &Arc<Node>,
    source: &Arc<FetchSource>,
    replica: &Arc<Replica>,
    requested: FetchPosition,
    task: FetchTask,
    data: PartitionData,
    rounds: &mut Vec<RoundStart>,
) {
    match task {
        FetchTask::Store | FetchTask::Bootstrap | FetchTask::Reset
            if replica.is_probe(requested.offset, requested.high_watermark) =>
        {
            reset::compare(node, source, Arc::clone(replica), requested, &data);
        }
        FetchTask::Store => {
            if bootstrap::is_worthwhile(node, replica, requested, data.high_watermark)
                && source.core().try_bootstrap(replica.key, requested.leader_epoch)
            {
                bootstrap::start(node, source, Arc::clone(replica), requested, Trigger::EmptyLog);
            } else {
                store(node, source, replica, requested, data, rounds);
            }
        }
        FetchTask::Bootstrap => {
            bootstrap::start(node, source, Arc::clone(replica), requested, Trigger::OffsetMoved);
        }
        FetchTask::Truncate(epoch, end_offset) => {
            let end = EpochEnd { epoch: epoch.0, end_offset };
            reset::truncate(node, source, Arc::clone(replica), requested, end);
        }
        FetchTask::Reset => reset::reset(node, source, Arc::clone(replica), requested),
        FetchTask::Nothing => {}
    }
}

fn store(
    node: &Node,
    source: &FetchSource,
    replica: &Arc<Replica>,
    requested: FetchPosition,
    data: PartitionData,
    rounds: &mut Vec<RoundStart>,
) {
    let leader_epoch = requested.leader_epoch;
    let records = match data.records {
        Some(Records::Inline(bytes)) => bytes,
        Some(Records::External { .. }) | None => bytes::Bytes::new(),
    };
    let sent = Replicated {
        leader_epoch,
        offset: requested.offset,
        records,
        high_watermark: data.high_watermark,
        log_start_offset: data.log_start_offset,
        removal_bound: data.removal_bound,
    };
    match replica.append_replicated(&sent, node.clock.as_ref()) {
        Ok((position, bytes, round)) => {
            rounds.push(round);
            node.monitoring.metrics.replicas.bytes_in.inc_by(bytes);
            let local_id = NodeId(node.cluster.identity.node_id);
            if bytes > 0 && replica.inspect(|core| core.is_adding(local_id)) {
                node.monitoring.metrics.replicas.reassigned_in.inc_by(bytes);
            }
            let mut core = source.core();
            core.update_position(replica.key, position);
            // Do not throttle a caught-up replica: it is about to join the ISR and would delay
            // acks=all writes.
            if is_throttled(node, replica)
                && node.replicas.throttles.record_fetched(bytes)
                && position.offset < sent.high_watermark
            {
                core.throttle(replica.key, leader_epoch);
            }
        }
        Err(PartitionError::Append(AppendError::OffsetOutOfOrder { end, .. }))
            if end != requested.offset =>
        {
            // The partition's previous fetcher was still appending.
            if let Some((_, position)) = replica.following() {
                source.core().update_position(replica.key, position);
            }
        }
        Err(error) => handle_log_error(node, source, replica, leader_epoch, &error),
    }
}

fn partition_result(key: &PartitionKey, data: &PartitionData) -> PartitionFetchOutcome {
    let failure = match data.error_code {
        ErrorCode::NONE if data.diverging_epoch.end_offset >= 0 => {
            let end = &data.diverging_epoch;
            return PartitionFetchOutcome::Diverging(LeaderEpoch(end.epoch), end.end_offset);
        }
        ErrorCode::NONE => return PartitionFetchOutcome::Fetched,
        ErrorCode::OFFSET_OUT_OF_RANGE => FetchFailure::OutOfRange,
        ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE => FetchFailure::Tiered,
        ErrorCode::FENCED_LEADER_EPOCH => FetchFailure::Fenced,
        _ => FetchFailure::Retriable,
    };
    tracing::debug!(partition = %key, code = ?data.error_code, "the leader rejected a fetch");
    PartitionFetchOutcome::Failed(failure)
}
