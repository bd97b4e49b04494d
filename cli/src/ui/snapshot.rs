//! Samples a cluster. A request that fails or is denied leaves a gap in the snapshot.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::cluster::metadata_request;
use barnabas_ui::snapshot::{Broker, Partition, Section, Snapshot, Topic};
use barnabas_wire::api::{
    DescribeLogDirsRequest, DescribeLogDirsResponse, ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse, MetadataResponse,
};
use futures::future::join_all;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::groups;
use super::query::{denial, is_denied, timed};
use crate::cluster::health::{Health, Quorum};
use crate::cluster::{Cluster, EARLIEST, Isolation, LATEST, Metadata, OPERATION_TIMEOUT_MS};
use crate::error::{Error, Rejection, Result};
use crate::rebalance::PROBE_TOPIC;
use crate::topic::online_partitions;

/// Pause after a denied cluster request, because brokers log every denial.
const DENIAL_BACKOFF: Duration = Duration::from_secs(60);

pub(super) struct Sampler {
    cluster: Cluster,
    denied_at: Mutex<Option<Instant>>,
}

/// The responses that require Describe on the cluster.
struct ClusterDetails {
    moves: Result<ListPartitionReassignmentsResponse>,
    log_dirs: Vec<(i32, DescribeLogDirsResponse)>,
}

impl Sampler {
    pub(super) fn new(cluster: Cluster) -> Self {
        Self { cluster, denied_at: Mutex::default() }
    }

    pub(super) async fn take(&self) -> Result<Snapshot> {
        let response = Box::pin(self.cluster.admin(metadata_request(None))).await?;
        let mut snapshot = from_metadata(&response);
        let metadata = Metadata::from(response);
        let was_denied =
            self.denied_at.lock().await.is_some_and(|at| at.elapsed() < DENIAL_BACKOFF);
        let health = self.cluster.health(&metadata, was_denied).await;
        add_health(&mut snapshot, &health);
        let (offsets, details, groups) = tokio::join!(
            self.add_offsets(&metadata, &mut snapshot),
            self.details(&metadata, &health.quorum),
            groups::list(&self.cluster, &metadata),
        );
        snapshot.groups = groups.by_name;
        snapshot.gaps.extend(groups.gap.map(|cause| (Section::Groups, cause)));
        snapshot.gaps.extend(offsets.err().map(|error| (Section::Offsets, error.to_string())));
        if let Some(details) = details {
            add_sizes(&mut snapshot, &details.log_dirs);
            match details.moves {
                Ok(moves) => add_moves(&mut snapshot, moves),
                Err(error) => drop(snapshot.gaps.insert(Section::Moves, error.to_string())),
            }
        } else {
            let denied = [Section::Sizes, Section::Moves];
            snapshot.gaps.extend(denied.map(|it| (it, denial("Describe on the cluster"))));
        }
        Ok(snapshot)
    }

    /// Adds the offsets from every leader that responds, and returns the last failure.
    async fn add_offsets(&self, metadata: &Metadata, snapshot: &mut Snapshot) -> Result<()> {
        let mut requests = Vec::new();
        for time in [LATEST, EARLIEST] {
            let all: BTreeMap<_, _> = online_partitions(metadata).map(|it| (it, time)).collect();
            requests.extend(metadata.group_by_leader(&all)?.into_values().map(|led| (time, led)));
        }
        let queries = requests
            .iter()
            .map(|(_, led)| timed(self.cluster.offsets(metadata, led, Isolation::Uncommitted)));
        let results = join_all(queries).await;
        let mut outcome = Ok(());
        for ((time, _), result) in requests.iter().zip(results) {
            let offsets = result.unwrap_or_else(|error| {
                outcome = Err(error);
                BTreeMap::new()
            });
            for ((topic, index), offset) in offsets {
                let Some(it) = snapshot.partition_mut(&topic, index) else { continue };
                let field = if *time == LATEST { &mut it.end } else { &mut it.start };
                *field = Some(offset);
            }
        }
        outcome
    }

    /// Returns `None` if ACLs deny the requests.
    async fn details(&self, metadata: &Metadata, quorum: &Quorum) -> Option<ClusterDetails> {
        let mut denied_at = self.denied_at.lock().await;
        if denied_at.is_some_and(|at| at.elapsed() < DENIAL_BACKOFF) {
            return None;
        }
        let request = DescribeLogDirsRequest { topics: None };
        let log_dirs = self.cluster.describe_log_dirs(metadata, &request);
        let (moves, log_dirs) = tokio::join!(self.moves(quorum), log_dirs);
        *denied_at = moves.as_ref().is_err_and(is_denied).then(Instant::now);
        denied_at.is_none().then_some(ClusterDetails { moves, log_dirs })
    }

    async fn moves(&self, quorum: &Quorum) -> Result<ListPartitionReassignmentsResponse> {
        // The request would block its connection, and fail the next probe of that broker.
        if matches!(quorum, Quorum::Missing(_)) {
            return Err(Error::Unhealthy("There is no active controller.".to_owned()));
        }
        let request =
            ListPartitionReassignmentsRequest { timeout_ms: OPERATION_TIMEOUT_MS, topics: None };
        let response = timed(self.cluster.admin(request)).await?;
        Rejection::check("cluster", response.error_code, response.error_message.clone())?;
        Ok(response)
    }
}

/// Formats `host:port`, with brackets around an IPv6 address.
pub(super) fn address(host: &str, port: i32) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

fn from_metadata(response: &MetadataResponse) -> Snapshot {
    let mut snapshot = Snapshot::default();
    for it in &response.brokers {
        let (address, rack) = (Some(address(&it.host, it.port)), it.rack.clone());
        snapshot.brokers.insert(it.node_id, Broker { address, rack, volume_used: None });
    }
    for topic in &response.topics {
        let Some(name) = &topic.name else { continue };
        // The operator's probe has a single replica per broker, so every roll takes it offline.
        if name == PROBE_TOPIC {
            continue;
        }
        let partitions = topic.partitions.iter().map(|it| {
            let leader = snapshot.brokers.contains_key(&it.leader_id).then_some(it.leader_id);
            let (replicas, isr) = (it.replica_nodes.clone(), it.isr_nodes.clone());
            (it.partition_index, Partition { leader, replicas, isr, ..Partition::default() })
        });
        let topic = Topic { is_internal: topic.is_internal, partitions: partitions.collect() };
        snapshot.topics.insert(name.clone(), topic);
    }
    snapshot
}

fn add_health(snapshot: &mut Snapshot, health: &Health) {
    snapshot.problems = health.problems();
    for id in health.unreachable.keys() {
        snapshot.brokers.entry(*id).or_default().address = None;
    }
    match &health.quorum {
        // With KRaft, the controller in a Metadata response is an arbitrary broker.
        Quorum::Active(response) => {
            let partition = response.topics.first().and_then(|it| it.partitions.first());
            snapshot.controller = partition.map(|it| it.leader_id);
        }
        Quorum::Unchecked(cause) => {
            snapshot.gaps.insert(Section::Quorum, (*cause).to_owned());
        }
        Quorum::Missing(_) => {}
    }
}

fn add_sizes(snapshot: &mut Snapshot, responses: &[(i32, DescribeLogDirsResponse)]) {
    for (id, response) in responses {
        for topic in response.results.iter().flat_map(|dir| &dir.topics) {
            for replica in topic.partitions.iter().filter(|replica| !replica.is_future_key) {
                if let Some(it) = snapshot.partition_mut(&topic.name, replica.partition_index) {
                    it.sizes.push((*id, replica.partition_size));
                }
            }
        }
        let dirs = response.results.iter().filter(|it| it.total_bytes > 0 && it.usable_bytes >= 0);
        let used = dirs.map(|it| 1.0 - it.usable_bytes as f64 / it.total_bytes as f64);
        if let Some(broker) = snapshot.brokers.get_mut(id) {
            broker.volume_used = used.reduce(f64::max);
        }
    }
    let has_reported = |id: i32| responses.iter().any(|it| it.0 == id && !it.1.results.is_empty());
    if let Some(id) = snapshot.brokers.keys().find(|id| !has_reported(**id)) {
        let cause = format!("Broker {id} did not report its log directories.");
        snapshot.gaps.insert(Section::Sizes, cause);
    }
}

fn add_moves(snapshot: &mut Snapshot, response: ListPartitionReassignmentsResponse) {
    for topic in response.topics {
        for moving in topic.partitions {
            if let Some(partition) = snapshot.partition_mut(&topic.name, moving.partition_index) {
                partition.replicas = moving.replicas;
                partition.adding = moving.adding_replicas;
                partition.removing = moving.removing_replicas;
            }
        }
    }
}
