//! Samples a cluster. A request that fails or is denied leaves a gap in the snapshot.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::cluster::{
    Client, ClientError, EARLIEST, Health, Isolation, LATEST, Metadata, PROBE_TOPIC, Quorum,
    metadata_request,
};
use barnabas_security::Operation;
use barnabas_wire::api::describe_log_dirs::DescribeLogDirsPartition;
use barnabas_wire::api::list_partition_reassignments::OngoingTopicReassignment;
use barnabas_wire::api::{
    DescribeLogDirsRequest, DescribeLogDirsResponse, MetadataRequest, MetadataResponse,
};
use futures::future::{join, join_all, join3};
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
}

/// The responses that require Describe on the cluster.
struct ClusterDetails {
    moves: Result<Vec<OngoingTopicReassignment>, String>,
    log_dirs: Vec<(i32, DescribeLogDirsResponse)>,
}

impl Sampler {
    /// Fails only without metadata.
    pub(crate) async fn take(&mut self, backend: &Backend) -> Result<Snapshot, SourceError> {
        if self.expiry.is_none_or(|at| at <= Instant::now()) {
            *self = Self { expiry: Some(Instant::now() + DENIAL_BACKOFF), ..Self::default() };
        }
        let sampling = Box::pin(self.sample(&backend.client, backend.host.has_controller()));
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
        let (offsets, details, groups) = join3(
            add_offsets(client, &metadata, &mut snapshot),
            async {
                if may_describe { details(client, &metadata, &health.quorum).await } else { None }
            },
            groups::list(client, &metadata, &self.denied_groups),
        )
        .await;
        (self.is_cluster_denied, self.denied_groups) = (details.is_none(), groups.denied);
        snapshot.groups = groups.by_name;
        snapshot.gaps.extend(groups.gap.map(|cause| (Section::Groups, cause)));
        snapshot.gaps.extend(offsets.err().map(|error| (Section::Offsets, error_text(&error))));
        if let Some(details) = details {
            add_sizes(&mut snapshot, &details.log_dirs);
            match details.moves {
                Ok(moves) => add_moves(&mut snapshot, moves),
                Err(cause) => drop(snapshot.gaps.insert(Section::Moves, cause)),
            }
        } else {
            snapshot.gaps.insert(Section::Moves, denial("Describe on the cluster"));
            Box::pin(self.add_tenant_sizes(client, &metadata, &mut snapshot)).await;
        }
        snapshot.scope = Scope {
            describes_cluster: !self.is_cluster_denied,
            describes_configs: allows(Operation::DescribeConfigs).unwrap_or(true),
            is_unrestricted: allows(Operation::ClusterAction).unwrap_or(!self.is_cluster_denied),
            has_tenant: self.has_tenant == Some(true),
        };
        Ok(snapshot)
    }

    /// Brokers show a tenant's members the sizes of its topics without a permission on the cluster.
    async fn add_tenant_sizes(&mut self, client: &Client, metadata: &Metadata, to: &mut Snapshot) {
        if self.has_tenant.is_none() {
            self.has_tenant = match timed(has_tenant(client)).await {
                Err(error) if is_denied(&error) => Some(false),
                result => result.ok(),
            };
        }
        let mut log_dirs = Vec::new();
        if self.has_tenant == Some(true) {
            let request = DescribeLogDirsRequest { topics: None };
            log_dirs = client.describe_log_dirs(metadata, &request).await;
        }
        if log_dirs.iter().any(|(_, response)| !response.results.is_empty()) {
            add_sizes(to, &log_dirs);
        } else {
            to.gaps.insert(Section::Sizes, denial("Describe on the cluster"));
        }
    }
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

/// Returns `None` if ACLs deny the requests.
async fn details(client: &Client, metadata: &Metadata, quorum: &Quorum) -> Option<ClusterDetails> {
    let request = DescribeLogDirsRequest { topics: None };
    let log_dirs = client.describe_log_dirs(metadata, &request).await;
    let moves = match quorum {
        // The request would block its connection, and fail the next probe of that broker.
        Quorum::Missing(_) => Err("There is no active controller.".to_owned()),
        _ => match timed(client.reassignments(None, TIMEOUT.as_millis() as i32)).await {
            Err(error) if is_denied(&error) => return None,
            result => result.map_err(|error| error_text(&error)),
        },
    };
    Some(ClusterDetails { moves, log_dirs })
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
            let (replicas, isr) = (it.replica_nodes.clone(), it.isr_nodes.clone());
            (it.partition_index, Partition { leader, replicas, isr, ..Partition::default() })
        });
        let mut topic = Topic { is_internal: topic.is_internal, partitions: partitions.collect() };
        topic.partitions.sort_by_key(|it| it.0);
        snapshot.topics.insert(name.clone(), topic);
    }
    snapshot
}

fn add_health(snapshot: &mut Snapshot, health: &Health) {
    snapshot.problems = health.problems();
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

fn add_sizes(snapshot: &mut Snapshot, responses: &[(i32, DescribeLogDirsResponse)]) {
    for (id, response) in responses {
        for topic in response.results.iter().flat_map(|dir| &dir.topics) {
            for replica in topic.partitions.iter().filter(|replica| !replica.is_future_key) {
                if let Some(it) = snapshot.partition_mut(&topic.name, replica.partition_index) {
                    it.sizes.reserve_exact(1);
                    it.sizes.push((*id, replica.partition_size));
                    it.damage.extend(damage(*id, replica));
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

fn damage(broker: i32, replica: &DescribeLogDirsPartition) -> Option<ReplicaDamage> {
    let is_damaged = !replica.damage.is_empty();
    let is_lost = replica.damage.iter().any(|it| it.is_lost);
    let repairs = replica.repairs.try_into().unwrap_or(0);
    (is_damaged || repairs > 0).then_some(ReplicaDamage { broker, is_damaged, is_lost, repairs })
}

fn add_moves(snapshot: &mut Snapshot, topics: Vec<OngoingTopicReassignment>) {
    for topic in topics {
        for moving in topic.partitions {
            if let Some(partition) = snapshot.partition_mut(&topic.name, moving.partition_index) {
                partition.replicas = moving.replicas;
                partition.adding = moving.adding_replicas;
                partition.removing = moving.removing_replicas;
            }
        }
    }
}

#[cfg(test)]
mod tests;
