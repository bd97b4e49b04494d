//! The assignment of a cluster and the sizes of its replicas.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_balancer::{Broker, Model, Partition};
use barnabas_client::cluster::metadata_request;
use barnabas_metadata::machines::{COLOCATED_BROKERS, Machines};
use barnabas_wire::api::DescribeLogDirsRequest;
use barnabas_wire::api::describe_log_dirs::DescribeLogDirsResult;
use futures::future::join_all;

use crate::cluster::{Cluster, Metadata, Resource, ResourceKind};
use crate::error::{Error, Rejection, Result};
use crate::text::print_note;

#[derive(Default)]
pub(crate) struct Snapshot {
    pub metadata: Metadata,
    /// The live brokers, and the partitions sorted by topic and index.
    pub model: Model,
    /// Why some brokers did not report their log directories.
    pub size_errors: Vec<Error>,
    /// Replica sizes by topic, then by partition and broker.
    sizes: BTreeMap<String, BTreeMap<(i32, i32), u64>>,
    /// See [`Partition::unuploaded_bytes`]; by topic, then by partition.
    unuploaded: BTreeMap<String, BTreeMap<i32, u64>>,
}

impl Snapshot {
    pub(crate) async fn take(cluster: &Cluster) -> Result<Self> {
        let response = cluster.admin(metadata_request(None)).await?;
        let brokers = response.brokers.iter();
        let brokers: Vec<_> = brokers
            .map(|it| Broker { id: it.node_id, rack: it.rack.clone(), ..Broker::default() })
            .collect();
        let mut snapshot = Self { metadata: response.into(), ..Self::default() };
        let responses = join_all(brokers.iter().map(|it| snapshot.log_dirs(cluster, it.id))).await;
        for (mut broker, response) in brokers.into_iter().zip(responses) {
            match response {
                Ok(dirs) => snapshot.add_log_dirs(&mut broker, dirs),
                Err(error) => snapshot.size_errors.push(error),
            }
            snapshot.model.brokers.push(broker);
        }
        for (name, topic) in &snapshot.metadata.topics {
            let unuploaded = snapshot.unuploaded.get(name);
            for it in &topic.partitions {
                let size = |id: &i32| snapshot.replica_bytes(name, it.partition_index, *id);
                let size_bytes = it.replica_nodes.iter().filter_map(size).max().unwrap_or(0);
                snapshot.model.partitions.push(Partition {
                    topic: name.clone(),
                    index: it.partition_index,
                    replicas: it.replica_nodes.clone(),
                    isr: it.isr_nodes.clone(),
                    leader: (it.leader_id >= 0).then_some(it.leader_id),
                    size_bytes,
                    unuploaded_bytes: unuploaded
                        .and_then(|of| of.get(&it.partition_index))
                        .copied(),
                    ..Partition::default()
                });
            }
        }
        Ok(snapshot)
    }

    /// Like [`Self::take`], but also with the brokers' machines, which only the planner needs.
    pub(crate) async fn for_planning(cluster: &Cluster) -> Result<Self> {
        let mut snapshot = Self::take(cluster).await?;
        let Some(first) = snapshot.model.brokers.first() else { return Ok(snapshot) };
        let broker = Resource { kind: ResourceKind::Broker, name: first.id.to_string() };
        let configs = cluster.configs(&broker).await.unwrap_or_else(|error| {
            print_note(&format!("cannot tell which brokers share a machine: {error}"));
            Vec::new()
        });
        let text = configs.into_iter().find(|it| it.name == COLOCATED_BROKERS);
        let machines = text.and_then(|it| Machines::parse(&it.value?)).unwrap_or_default();
        snapshot.model.brokers.iter_mut().for_each(|it| it.machine = Some(machines.of(it.id)));
        Ok(snapshot)
    }

    pub(crate) fn partition(&self, topic: &str, index: i32) -> Option<&Partition> {
        let all = &self.model.partitions;
        all.get(all.binary_search_by(|it| (&*it.topic, it.index).cmp(&(topic, index))).ok()?)
    }

    pub(crate) fn replica_bytes(&self, topic: &str, index: i32, broker: i32) -> Option<u64> {
        self.sizes.get(topic)?.get(&(index, broker)).copied()
    }

    /// What the replicas on `adding` still have to copy.
    pub(crate) fn bytes_left(&self, it: &Partition, adding: impl Iterator<Item = i32>) -> u64 {
        let copied = |id| self.replica_bytes(&it.topic, it.index, id).unwrap_or(0);
        let lagging = adding.filter(|id| !it.isr.contains(id));
        lagging.map(|id| it.copy_bytes().saturating_sub(copied(id))).fold(0, u64::saturating_add)
    }

    /// The number of topics that brokers store but that the principal may not describe.
    pub(crate) fn hidden_topics(&self) -> usize {
        self.sizes.keys().filter(|name| !self.metadata.topics.contains_key(*name)).count()
    }

    /// Fails unless the broker is live or holds replicas.
    pub(crate) fn check_broker(&self, id: i32) -> Result<()> {
        if !self.model.partitions.iter().any(|it| it.replicas.contains(&id)) {
            self.metadata.broker(id)?;
        }
        Ok(())
    }

    async fn log_dirs(&self, cluster: &Cluster, id: i32) -> Result<Vec<DescribeLogDirsResult>> {
        let request = DescribeLogDirsRequest { topics: None };
        let response = cluster.send(self.metadata.broker(id)?, request).await?;
        Rejection::check(format!("log directories of broker {id}"), response.error_code, None)?;
        Ok(response.results)
    }

    fn add_log_dirs(&mut self, broker: &mut Broker, mut dirs: Vec<DescribeLogDirsResult>) {
        dirs.retain(|dir| dir.error_code.is_none());
        broker.is_cordoned = !dirs.is_empty() && dirs.iter().all(|dir| dir.is_cordoned);
        // Directories with identical figures share a file system.
        let open = dirs.iter().filter(|dir| broker.is_cordoned || !dir.is_cordoned);
        let volumes: BTreeSet<_> = open.map(|dir| (dir.total_bytes, dir.usable_bytes)).collect();
        let usable = volumes.into_iter().filter_map(|(_, usable)| u64::try_from(usable).ok());
        broker.capacity_bytes = usable.reduce(u64::saturating_add);
        for topic in dirs.into_iter().flat_map(|dir| dir.topics) {
            for it in topic.partitions.iter().filter(|it| !it.is_future_key) {
                let bytes = u64::try_from(it.partition_size).unwrap_or(0);
                let sizes = self.sizes.entry(topic.name.clone()).or_default();
                sizes.insert((it.partition_index, broker.id), bytes);
                if let Some(rest) = it.unuploaded_bytes() {
                    let unuploaded = self.unuploaded.entry(topic.name.clone()).or_default();
                    unuploaded.insert(it.partition_index, rest);
                }
                broker.capacity_bytes = broker.capacity_bytes.map(|it| it.saturating_add(bytes));
            }
        }
    }
}
