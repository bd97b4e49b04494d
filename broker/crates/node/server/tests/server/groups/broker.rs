//! A coordinator with one topic.

use std::sync::Arc;

use barnabas_coordinators::OFFSETS_TOPIC;
use barnabas_metadata::record::{MetadataRecord, RegisterBrokerRecord, RemoveTopicRecord};
use barnabas_runtime::network::Dialer;
use barnabas_server::Node;
use barnabas_server::node::NodeParts;
use barnabas_storage::SimDisk;
use barnabas_storage::disk::CrashKind;
use barnabas_wire::Uuid;

use super::client::wait_until_loaded;
use crate::support::{Broker, Builder, Quorum, deny_by_default, dir_id, parts, records};

pub(super) const NODE: i32 = 1;
pub(super) const OTHER_NODE: i32 = 2;
pub(super) const TOPIC: &str = "t";
pub(super) const TOPIC_ID: Uuid = Uuid([7; 16]);
const OFFSETS_ID: Uuid = Uuid([8; 16]);

/// Short delays and timeouts for group tests, and topology descriptions.
const SETTINGS: [(&str, &str); 6] = [
    ("group.initial.rebalance.delay.ms", "0"),
    ("group.min.session.timeout.ms", "50"),
    ("group.share.assignment.interval.ms", "0"),
    ("group.share.min.record.lock.duration.ms", "100"),
    (
        "group.streams.topology.description.plugin.class",
        "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin",
    ),
    ("offsets.commit.timeout.ms", "100"),
];

/// Starts an empty broker that is the only replica of `__consumer_offsets`.
pub(super) async fn start() -> Broker {
    with_replicas(&[NODE]).await
}

/// Like [`start`], but waits until the groups are loaded.
pub(super) async fn loaded() -> Broker {
    let broker = start().await;
    wait_until_loaded(&broker).await;
    broker
}

/// Starts a broker with these in-sync replicas for `__consumer_offsets`. The first leads.
pub(super) async fn with_replicas(replicas: &[i32]) -> Broker {
    builder(SimDisk::new(1)).start(&metadata(replicas)).await
}

/// Starts a broker that uses `dialer` for all outgoing connections.
pub(super) async fn with_dialer(dialer: Arc<dyn Dialer>) -> Broker {
    let parts = NodeParts { dialer, config: SETTINGS.iter().collect(), ..parts() };
    Builder::new(parts).on_sim_disk(SimDisk::new(1)).start(&metadata(&[NODE])).await
}

/// Starts a broker that enforces ACLs.
pub(super) async fn with_acls() -> Broker {
    let enforce = |node: &mut Node| node.security.authorizer = deny_by_default();
    builder(SimDisk::new(1)).customize(enforce).start(&metadata(&[NODE])).await
}

/// Starts a broker with another `transaction.max.timeout.ms`.
pub(super) async fn with_transaction_timeout(max_ms: &str) -> Broker {
    let config = [("transaction.max.timeout.ms", max_ms)].iter().collect();
    let builder = Builder::new(NodeParts { config, ..parts() });
    builder.on_sim_disk(SimDisk::new(1)).start(&metadata(&[NODE])).await
}

/// Starts a broker before `__consumer_offsets` exists.
pub(super) async fn without_offsets_topic() -> Broker {
    builder(SimDisk::new(1)).start(&[register(NODE)]).await
}

impl Broker {
    /// Simulates `kill -9` and a restart.
    pub(super) async fn crash_and_restart(self) -> Self {
        let (disk, quorum) = self.kill();
        builder(disk).join(&quorum).await
    }

    /// Like [`Self::crash_and_restart`], but waits until the groups are loaded.
    pub(super) async fn crash_and_reload(self) -> Self {
        let broker = self.crash_and_restart().await;
        wait_until_loaded(&broker).await;
        broker
    }

    /// Like [`Self::crash_and_restart`], but applies the last metadata change separately.
    pub(super) async fn crash_and_restart_lagging(self) -> Self {
        let (disk, quorum) = self.kill();
        builder(disk).join_behind(&quorum).await
    }

    fn kill(self) -> (SimDisk, Arc<Quorum>) {
        self.quorum.remove(&self.node);
        (self.disk.restart(CrashKind::Kill, 2), self.quorum)
    }

    /// Makes another broker lead all of `__consumer_offsets`.
    pub(super) async fn lose_leadership(&self) {
        self.elect(OTHER_NODE).await;
    }

    /// Makes a broker lead all of `__consumer_offsets` in a new epoch.
    pub(super) async fn elect(&self, leader: i32) {
        let image = self.node.cluster.image.load_full();
        let topic = image.topics.by_name(OFFSETS_TOPIC).expect("topic should exist");
        let change = |partition: &i32| records::leader(OFFSETS_ID, *partition, leader).into();
        self.commit(&Vec::from_iter(topic.partitions.keys().map(change))).await;
    }

    pub(super) async fn delete_topic(&self) {
        let topic_id = TOPIC_ID;
        self.commit(&[MetadataRecord::RemoveTopic(RemoveTopicRecord { topic_id })]).await;
    }
}

/// Both brokers, a topic, and `__consumer_offsets` with these replicas.
fn metadata(replicas: &[i32]) -> Vec<MetadataRecord> {
    let mut metadata = vec![register(NODE), register(OTHER_NODE)];
    metadata.extend(records::topic(TOPIC, TOPIC_ID, 2, &[NODE]));
    metadata.extend(records::topic(OFFSETS_TOPIC, OFFSETS_ID, 4, replicas));
    metadata
}

fn builder(disk: SimDisk) -> Builder<'static> {
    Builder::new(NodeParts { config: SETTINGS.iter().collect(), ..parts() }).on_sim_disk(disk)
}

fn register(broker_id: i32) -> MetadataRecord {
    let log_dirs = vec![dir_id(NODE)];
    RegisterBrokerRecord { log_dirs, ..records::broker(broker_id, "host", 9092) }.into()
}
