//! Samples a cluster. A request that fails or is denied leaves a gap in the snapshot.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::cluster::problems::{
    Denials, Diagnosis, Facts, PartitionFacts, Subject, Unchecked, find, judge,
};
use barnabas_client::cluster::{
    Client, ClientError, EARLIEST, Health, Isolation, LATEST, Metadata, Moves, PROBE_TOPIC, Quorum,
    TopicSizes, metadata_request,
};
use barnabas_security::Operation;
use barnabas_wire::api::describe_log_dirs::DescribeLogDirsPartition;
use barnabas_wire::api::list_partition_reassignments::OngoingTopicReassignment;
use barnabas_wire::api::{
    DescribeClusterRequest, DescribeLogDirsRequest, DescribeLogDirsResponse, MetadataRequest,
    MetadataResponse,
};
use futures::future::{join, join_all, join4};
use tokio::time::Instant;

use crate::backend::Backend;
use crate::groups::{self, Denial};
use crate::query::{TIMEOUT, denial, error_text, explain, is_denied, timed};
use crate::snapshot::{Broker, Offsets, Partition, ReplicaDamage, Scope, Section, Snapshot, Topic};
use crate::source::SourceError;

/// Denied requests are repeated at this interval, because brokers audit every denial.
const DENIAL_BACKOFF: Duration = Duration::from_secs(300);

/// Remembers which requests were denied.
#[derive(Default)]
pub(crate) struct Sampler {
    expiry: Option<Instant>,
    /// Used only if the brokers do not report authorized operations.
    is_cluster_denied: bool,
    /// Whether the user belongs to a tenant, once that had to be known.
    has_tenant: Option<bool>,
    denied_groups: BTreeMap<String, Denial>,
    denials: Denials,
    /// For requests that brokers forward to the controller. Without a quorum, such a request blocks
    /// its connection for 30 s, and a probe behind it would find a running broker unreachable.
    forwarding: Option<Arc<Client>>,
}

type Reassignments = Result<Vec<OngoingTopicReassignment>, String>;

impl Sampler {
    /// Fails only without metadata.
    pub(crate) async fn take(&mut self, backend: &Backend) -> Result<Snapshot, SourceError> {
        if self.expiry.is_none_or(|at| at <= Instant::now()) {
            *self = Self { expiry: Some(Instant::now() + DENIAL_BACKOFF), ..Self::default() };
        }
        let connect = || Arc::new((backend.connect)(None));
        let forwarding = Arc::clone(self.forwarding.get_or_insert_with(connect));
        let has_controller = backend.host.has_controller();
        let sampling = Box::pin(self.sample(&backend.client, &forwarding, has_controller));
        let (snapshot, status) = join(sampling, backend.host.status()).await;
        let mut snapshot = snapshot.map_err(|it| explain(&it, "Describe on the topics"))?;
        snapshot.name.clone_from(&backend.name);
        if backend.host.hides_addresses() {
            for broker in snapshot.brokers.values_mut() {
                broker.address = None;
            }
        }
        match status {
            Ok(status) => snapshot.status = status,
            Err(cause) => drop(snapshot.gaps.insert(Section::Status, cause)),
        }
        Ok(snapshot)
    }

    /// Measures `group` again, even if it was denied.
    pub(crate) fn forget_denial(&mut self, group: &str) {
        self.denied_groups.remove(group);
    }

    async fn sample(
        &mut self,
        client: &Client,
        forwarding: &Client,
        has_controller: Option<bool>,
    ) -> Result<Snapshot, ClientError> {
        let response = Box::pin(metadata_with_operations(client)).await?;
        let bits = response.cluster_authorized_operations;
        let allows = |it: Operation| (bits != i32::MIN).then(|| bits & (1 << it.code()) != 0);
        let may_describe = allows(Operation::Describe).unwrap_or(!self.is_cluster_denied);
        let mut snapshot = from_metadata(&response);
        let metadata = Metadata::from(response);
        let known = match has_controller {
            Some(false) => Some(Quorum::Missing("this broker cannot reach a quorum".to_owned())),
            _ => (!may_describe).then_some(Quorum::DENIED),
        };
        let health = client.health(&metadata, known, |error| error_text(&error)).await;
        add_health(&mut snapshot, &health);
        if has_controller.is_some() {
            snapshot.gaps.remove(&Section::Quorum);
        }
        Box::pin(add_fenced_brokers(client, &mut snapshot)).await;
        let (offsets, sizes, moves, groups) = join4(
            add_offsets(client, &metadata, &mut snapshot),
            Box::pin(topic_sizes(client, &metadata, may_describe)),
            async {
                if may_describe { list_moves(forwarding, &health.quorum).await } else { None }
            },
            groups::list(client, &metadata, &self.denied_groups),
        )
        .await;
        (self.is_cluster_denied, self.denied_groups) = (moves.is_none(), groups.denied);
        snapshot.groups = groups.by_name;
        snapshot.gaps.extend(groups.gap.map(|cause| (Section::Groups, cause)));
        snapshot.gaps.extend(offsets.err().map(|error| (Section::Offsets, error_text(&error))));
        add_topic_sizes(&mut snapshot, sizes.as_ref());
        let moves = moves.unwrap_or_else(|| Err(denial("Describe on the cluster")));
        let moves = moves.unwrap_or_else(|cause| {
            snapshot.gaps.insert(Section::Moves, cause);
            Vec::new()
        });
        add_moves(&mut snapshot, &moves);
        let describes_configs = allows(Operation::DescribeConfigs).unwrap_or(true);
        if self.is_cluster_denied || !describes_configs {
            self.look_up_tenant(client).await;
        }
        snapshot.scope = Scope {
            describes_cluster: !self.is_cluster_denied,
            describes_configs,
            is_unrestricted: allows(Operation::ClusterAction).unwrap_or(!self.is_cluster_denied),
            has_tenant: self.has_tenant == Some(true),
        };
        let moves = Moves::new(moves, &metadata);
        Box::pin(self.diagnose(client, &metadata, &moves, &mut snapshot)).await;
        Ok(snapshot)
    }

    async fn look_up_tenant(&mut self, client: &Client) {
        if self.has_tenant.is_none() {
            self.has_tenant = match timed(has_tenant(client)).await {
                Err(error) if is_denied(&error) => Some(false),
                result => result.ok(),
            };
        }
    }

    /// Adds the volumes and the problems, as far as the snapshot's scope allows.
    async fn diagnose(
        &mut self,
        client: &Client,
        metadata: &Metadata,
        moves: &Moves,
        snapshot: &mut Snapshot,
    ) {
        let scope = snapshot.scope;
        let mut log_dirs = Vec::new();
        // Brokers show a tenant's members its replicas without a permission on the cluster.
        if scope.describes_cluster || scope.has_tenant {
            let request = DescribeLogDirsRequest { topics: None };
            log_dirs = client.describe_log_dirs(metadata, &request).await;
        }
        if scope.describes_cluster || log_dirs.iter().any(|(_, it)| !it.results.is_empty()) {
            add_volumes(snapshot, &log_dirs);
        } else {
            snapshot.gaps.insert(Section::Volumes, denial("Describe on the cluster"));
        }
        let denials = &mut self.denials;
        denials.backups = !scope.describes_configs;
        denials.tenants = !scope.describes_configs && self.has_tenant == Some(false);
        let (facts, unchecked) = client.gather_facts(metadata, moves, &log_dirs, denials).await;
        let (hidden, unchecked): (Vec<Unchecked>, Vec<Unchecked>) =
            unchecked.into_iter().partition(|it| {
                (it.subject == Subject::Volumes && !scope.describes_cluster)
                    || (it.subject == Subject::Tenants && denials.tenants)
                    || (it.subject == Subject::Backups && denials.backups)
            });
        snapshot.hidden = hidden.iter().map(|it| it.subject).collect();
        mark_partitions(snapshot, PartitionFacts::all(metadata, moves), &facts);
        let problems = find(PartitionFacts::all(metadata, moves), &facts);
        snapshot.diagnosis = Diagnosis { problems, unchecked };
    }
}

fn mark_partitions<'a>(
    snapshot: &mut Snapshot,
    partitions: impl Iterator<Item = PartitionFacts<'a>>,
    facts: &Facts,
) {
    for it in partitions {
        if let Some(partition) = snapshot.partition_mut(it.topic, it.index) {
            judge(it, facts, |kind, _| partition.add_problem(kind));
        }
    }
}

/// Metadata omits fenced brokers, and the user's topics may have no replica on them. Adds none if
/// the brokers predate KIP-1073.
async fn add_fenced_brokers(client: &Client, snapshot: &mut Snapshot) {
    let request = DescribeClusterRequest { include_fenced_brokers: true, ..Default::default() };
    let Ok(response) = timed(client.admin_in(2, 2, request)).await else { return };
    for it in response.brokers.into_iter().filter(|it| it.is_fenced) {
        let broker = Broker { rack: it.rack, ..Broker::default() };
        snapshot.brokers.entry(it.broker_id).or_insert(broker);
    }
}

/// Returns `None` if ACLs would deny the requests, because Apache Kafka has only DescribeLogDirs.
async fn topic_sizes(
    client: &Client,
    metadata: &Metadata,
    describes_cluster: bool,
) -> Option<TopicSizes> {
    if !describes_cluster && matches!(timed(client.extensions_level()).await, Ok(None)) {
        return None;
    }
    Some(Box::pin(client.topic_sizes(metadata)).await)
}

/// Avoids an audited denial in a cluster that cannot have tenants.
async fn has_tenant(client: &Client) -> Result<bool, ClientError> {
    Ok(client.extensions_level().await? > Some(0) && !client.tenants().await?.is_empty())
}

/// Versions 8 to 10 report the user's operations on the cluster, without auditing a denial.
async fn metadata_with_operations(client: &Client) -> Result<MetadataResponse, ClientError> {
    let request =
        MetadataRequest { include_cluster_authorized_operations: true, ..metadata_request(None) };
    match client.admin_in(8, 10, request).await {
        Err(ClientError::Unsupported { .. }) => client.admin(metadata_request(None)).await,
        response => response,
    }
}

/// Adds the offsets from every leader that responds, and returns the last failure.
async fn add_offsets(
    client: &Client,
    metadata: &Metadata,
    snapshot: &mut Snapshot,
) -> Result<(), ClientError> {
    let mut by_leader: BTreeMap<i32, Offsets> = BTreeMap::new();
    for (topic, index, partition) in snapshot.partitions() {
        if let Some(leader) = partition.leader {
            by_leader.entry(leader).or_default().insert((topic.to_owned(), index), LATEST);
        }
    }
    let queries = by_leader.into_values().map(|led| timed(log_ranges(client, metadata, led)));
    let mut outcome = Ok(());
    for result in join_all(queries).await {
        let (starts, ends) = result.unwrap_or_else(|error| {
            outcome = Err(error);
            Default::default()
        });
        for (key, end) in ends {
            let Some(it) = snapshot.partition_mut(&key.0, key.1) else { continue };
            it.start = if end == 0 { Some(0) } else { starts.get(&key).copied() };
            it.end = Some(end);
        }
    }
    outcome
}

/// Returns the start and end offsets. Omits the start of a log that was never written.
async fn log_ranges(
    client: &Client,
    metadata: &Metadata,
    mut times: Offsets,
) -> Result<(Offsets, Offsets), ClientError> {
    let ends = client.offsets(metadata, &times, Isolation::Uncommitted).await?;
    times.retain(|partition, time| {
        *time = EARLIEST;
        ends.get(partition) != Some(&0)
    });
    Ok((client.offsets(metadata, &times, Isolation::Uncommitted).await?, ends))
}

/// Returns `None` if ACLs deny the request.
async fn list_moves(client: &Client, quorum: &Quorum) -> Option<Reassignments> {
    if matches!(quorum, Quorum::Missing(_)) {
        return Some(Err("There is no active controller.".to_owned()));
    }
    match timed(client.reassignments(None, TIMEOUT.as_millis() as i32)).await {
        Err(error) if is_denied(&error) => None,
        result => Some(result.map_err(|error| error_text(&error))),
    }
}

/// Formats `host:port`, with brackets around an IPv6 address.
fn address(host: &str, port: i32) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

fn from_metadata(response: &MetadataResponse) -> Snapshot {
    let mut snapshot = Snapshot::default();
    for it in &response.brokers {
        let (address, rack) = (Some(address(&it.host, it.port)), it.rack.clone());
        let broker = Broker { is_online: true, address, rack, volume_used: None };
        snapshot.brokers.insert(it.node_id, broker);
    }
    for topic in &response.topics {
        let Some(name) = &topic.name else { continue };
        // The operator's probe has a single replica per broker, so every roll takes it offline.
        if name == PROBE_TOPIC {
            continue;
        }
        let partitions = topic.partitions.iter().map(|it| {
            let leader = snapshot.brokers.contains_key(&it.leader_id).then_some(it.leader_id);
            let (replicas, isr) = (it.replica_nodes[..].into(), it.isr_nodes[..].into());
            (it.partition_index, Partition { leader, replicas, isr, ..Partition::default() })
        });
        let mut topic = Topic { is_internal: topic.is_internal, partitions: partitions.collect() };
        topic.partitions.sort_by_key(|it| it.0);
        snapshot.topics.insert(name.clone(), topic);
    }
    snapshot
}

fn add_health(snapshot: &mut Snapshot, health: &Health) {
    snapshot.failed_probes = health.problems();
    for id in health.unreachable.keys() {
        let broker = snapshot.brokers.entry(*id).or_default();
        (broker.is_online, broker.address) = (false, None);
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

fn add_topic_sizes(snapshot: &mut Snapshot, sizes: Option<&TopicSizes>) {
    let Some(sizes) = sizes else {
        snapshot.gaps.insert(Section::Sizes, denial("Describe on the cluster"));
        return;
    };
    for ((topic, index), found) in sizes.partitions() {
        let Some(it) = snapshot.partition_mut(topic, *index) else { continue };
        let (epoch, appended) = found.appended.unzip();
        (it.size, it.appended, it.appended_epoch) = (found.size, appended, epoch.unwrap_or(0));
    }
    let unmeasured = snapshot.partitions().filter(|(_, _, it)| it.size.local_bytes.is_none());
    if let Some(id) = unmeasured.filter_map(|(_, _, it)| it.leader).min() {
        let cause = format!("Broker {id} did not report the sizes of some partitions.");
        snapshot.gaps.insert(Section::Sizes, cause);
    }
}

fn add_volumes(snapshot: &mut Snapshot, responses: &[(i32, DescribeLogDirsResponse)]) {
    for (id, response) in responses {
        for topic in response.results.iter().flat_map(|dir| &dir.topics) {
            for replica in topic.partitions.iter().filter(|replica| !replica.is_future_key) {
                if let Some(it) = snapshot.partition_mut(&topic.name, replica.partition_index) {
                    let size = (*id, replica.partition_size);
                    it.sizes = it.sizes.iter().copied().chain([size]).collect();
                    it.damage = it.damage.iter().copied().chain(damage(*id, replica)).collect();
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
        snapshot.gaps.insert(Section::Volumes, cause);
    }
}

fn damage(broker: i32, replica: &DescribeLogDirsPartition) -> Option<ReplicaDamage> {
    let is_damaged = !replica.damage.is_empty();
    let is_lost = replica.damage.iter().any(|it| it.is_lost);
    let repairs = replica.repairs.try_into().unwrap_or(0);
    (is_damaged || repairs > 0).then_some(ReplicaDamage { broker, is_damaged, is_lost, repairs })
}

fn add_moves(snapshot: &mut Snapshot, topics: &[OngoingTopicReassignment]) {
    for topic in topics {
        for moving in &topic.partitions {
            if let Some(partition) = snapshot.partition_mut(&topic.name, moving.partition_index) {
                partition.replicas = moving.replicas[..].into();
                partition.adding = moving.adding_replicas[..].into();
                partition.removing = moving.removing_replicas[..].into();
            }
        }
    }
}

#[cfg(test)]
mod tests;
