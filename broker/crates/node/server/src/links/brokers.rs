//! Link calls to other brokers, and the routing of synced offsets to group coordinators.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_client::cluster::link_wire::{LinkCall, parse_reply};
use barnabas_client::{PeerAddress, Peers};
use barnabas_coordinators::{OFFSETS_TOPIC, partition_for};
use barnabas_metadata::Image;
use barnabas_metadata::link::{GroupOffsets, SyncOutcome};
use futures::future::join_all;
use serde::de::DeserializeOwned;

use super::offsets;
use crate::node::Node;

/// Longer than a group coordinator's wait for replicas.
const STORE_TIMEOUT: Duration = Duration::from_secs(15);
/// The JSON size at which a batch of groups is full.
const BATCH_BYTES: usize = 1 << 20;
/// With [`BATCH_BYTES`], keeps a batch below the size limit of a DescribeConfigs request.
const GROUP_MAX_MIB: usize = 14;

/// Groups of one coordinator that share a request.
#[derive(Debug, Default)]
struct Batch {
    /// The positions of the groups in the caller's list.
    indexes: Vec<usize>,
    groups: Vec<GroupOffsets>,
    bytes: usize,
}

/// Calls another broker on the inter-broker listener.
pub(super) async fn call<T: DeserializeOwned>(
    node: &Node,
    peers: &Peers,
    id: i32,
    call: &LinkCall,
    timeout: Duration,
) -> Result<T, String> {
    let failed = |error: String| {
        tracing::debug!(broker = id, %error, "link request failed");
        format!("the request to broker {id} failed: {error}")
    };
    let image = node.cluster.image.load_full();
    let broker = image.cluster.broker(id).inspect(|it| peers.record_broker_epoch(id, it.epoch));
    let Some(endpoint) = broker.and_then(|it| node.replicas.replication.endpoint(it)) else {
        return Err(failed("no inter-broker listener is registered".to_owned()));
    };
    let to = PeerAddress { id, host: endpoint.host.clone(), port: endpoint.port };
    let response = peers.call(&to, call.request(), timeout).await;
    let response = response.map_err(|error| failed(error.to_string()))?;
    parse_reply(response).map_err(|error| failed(error.to_string()))
}

/// Stores offsets for a revision of a link. The outcomes are in the order of `groups`.
pub(super) async fn sync_offsets(
    node: &Node,
    peers: &Peers,
    link: &str,
    revision: i64,
    groups: Vec<GroupOffsets>,
) -> Vec<SyncOutcome> {
    let has_topic = node.cluster.image.load().topics.by_name(OFFSETS_TOPIC).is_some();
    if !has_topic && !groups.is_empty() {
        let topics = vec![node.coordinators.groups.topic()];
        node.cluster.create_topics(topics, node.clock.monotonic_ms()).await;
    }
    let image = node.cluster.image.load_full();
    let mut outcomes = BTreeMap::new();
    let mut by_broker = BTreeMap::<i32, Vec<Batch>>::new();
    for (index, group) in groups.into_iter().enumerate() {
        let added = group_coordinator(&image, &group.group)
            .and_then(|broker| add(by_broker.entry(broker).or_default(), index, group));
        if let Err(error) = added {
            outcomes.insert(index, SyncOutcome::Failed(error));
        }
    }
    let writes = by_broker
        .into_iter()
        .map(|(broker, batches)| store(node, peers, link, revision, broker, batches));
    let stored = join_all(writes).await;
    outcomes.extend(stored.into_iter().flatten());
    outcomes.into_values().collect()
}

/// Collects [`offsets::expirable`] from the group coordinators that respond.
pub(super) async fn expirable_groups(node: &Node, peers: &Peers, link: &str) -> Vec<String> {
    let image = node.cluster.image.load_full();
    let mut leaders = BTreeSet::new();
    if let Some(topic) = image.topics.by_name(OFFSETS_TOPIC) {
        leaders.extend(topic.partitions.values().filter(|it| it.has_leader()).map(|it| it.leader));
    }
    let calls = leaders.into_iter().map(|broker| async move {
        if broker == node.cluster.identity.node_id {
            return offsets::expirable(node, link);
        }
        let request = LinkCall::ExpirableGroups { name: link.to_owned() };
        call(node, peers, broker, &request, STORE_TIMEOUT).await.unwrap_or_default()
    });
    join_all(calls).await.concat()
}

fn group_coordinator(image: &Image, group: &str) -> Result<i32, String> {
    partition_for(image, group)
        .and_then(|index| image.topics.by_name(OFFSETS_TOPIC)?.partition(index))
        .map(|partition| partition.leader)
        .filter(|leader| *leader >= 0)
        .ok_or_else(|| format!("the group's partition of {OFFSETS_TOPIC} has no leader"))
}

fn add(batches: &mut Vec<Batch>, index: usize, group: GroupOffsets) -> Result<(), String> {
    let bytes = serde_json::to_vec(&group).map_err(|error| error.to_string())?.len();
    if bytes > GROUP_MAX_MIB << 20 {
        return Err(format!("the offsets exceed {GROUP_MAX_MIB} MiB: exclude the group"));
    }
    let mut batch = batches.pop_if(|last| last.bytes < BATCH_BYTES).unwrap_or_default();
    batch.indexes.push(index);
    batch.groups.push(group);
    batch.bytes += bytes;
    batches.push(batch);
    Ok(())
}

/// Stops sending at the first failed request, so that a hung broker costs one timeout.
async fn store(
    node: &Node,
    peers: &Peers,
    link: &str,
    revision: i64,
    broker: i32,
    batches: Vec<Batch>,
) -> Vec<(usize, SyncOutcome)> {
    let mut outcomes = Vec::new();
    let mut reply: Result<Vec<SyncOutcome>, String> = Ok(Vec::new());
    for Batch { indexes, groups, .. } in batches {
        if broker == node.cluster.identity.node_id {
            reply = Ok(offsets::store(node, link, revision, groups).await);
        } else if reply.is_ok() {
            let request = LinkCall::StoreOffsets { name: link.to_owned(), revision, groups };
            reply = call(node, peers, broker, &request, STORE_TIMEOUT).await;
        }
        let failed = |error: &str| vec![SyncOutcome::Failed(error.to_owned()); indexes.len()];
        let stored = match &reply {
            Ok(stored) if stored.len() == indexes.len() => stored.clone(),
            Ok(_) => failed("the group coordinator's response is incomplete"),
            Err(error) => failed(error),
        };
        outcomes.extend(indexes.into_iter().zip(stored));
    }
    outcomes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounds_batches_by_size() {
        let group = |bytes| GroupOffsets { group: "g".repeat(bytes), ..GroupOffsets::default() };
        let mut batches = Vec::new();
        for index in 0..3 {
            add(&mut batches, index, group(BATCH_BYTES / 2)).unwrap();
        }
        add(&mut batches, 3, group(GROUP_MAX_MIB << 20)).unwrap_err();
        let indexes: Vec<_> = batches.into_iter().map(|batch| batch.indexes).collect();
        assert_eq!(indexes, [vec![0, 1], vec![2]]);
    }
}
