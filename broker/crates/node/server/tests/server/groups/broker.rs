//! A test broker that receives request frames directly, without sockets.

use std::path::Path;
use std::sync::Arc;

use barnabas_coordinators::OFFSETS_TOPIC;
use barnabas_metadata::record::{
    MetadataRecord, PartitionChangeRecord, RegisterBrokerRecord, RemoveTopicRecord,
};
use barnabas_net::ListenerRole;
use barnabas_partitions::LogDir;
use barnabas_runtime::network::Dialer;
use barnabas_security::acl::{AccessRules, SuperUsers};
use barnabas_server::Node;
use barnabas_server::access::{Principal, StandardAuthorizer};
use barnabas_server::node::NodeParts;
use barnabas_storage::disk::CrashKind;
use barnabas_storage::{Disk, SimDisk};
use barnabas_wire::{Request, Uuid};

use crate::support::{LocalClient, Member, Quorum, connection, parts, records};

pub(super) const NODE: i32 = 1;
pub(super) const OTHER_NODE: i32 = 2;
pub(super) const TOPIC: &str = "t";
pub(super) const TOPIC_ID: Uuid = Uuid([7; 16]);
const OFFSETS_ID: Uuid = Uuid([8; 16]);
const DIR_ID: Uuid = Uuid([9; 16]);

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

pub(super) struct Broker {
    pub node: Arc<Node>,
    pub disk: SimDisk,
    connection: LocalClient,
    quorum: Arc<Quorum>,
    member: Member,
}

impl Broker {
    /// Starts an empty broker that is the only replica of `__consumer_offsets`.
    pub(super) async fn start() -> Self {
        Self::with(vec![NODE]).await
    }

    /// Starts a broker with these in-sync replicas for `__consumer_offsets`. The first leads.
    pub(super) async fn with(replicas: Vec<i32>) -> Self {
        Self::new(metadata(&replicas)).await
    }

    /// Starts a broker that uses `dialer` for all outgoing connections.
    pub(super) async fn with_dialer(dialer: Arc<dyn Dialer>) -> Self {
        let (disk, quorum) = (SimDisk::new(1), Quorum::start().await);
        let parts = NodeParts { dialer, ..node_parts(&disk) };
        let member = Member::join(Node::new(parts), &quorum).await;
        quorum.commit(&metadata(&[NODE])).await;
        Self::serve(disk, quorum, member)
    }

    /// Starts a broker that enforces ACLs.
    pub(super) async fn with_acls() -> Self {
        let (disk, quorum) = (SimDisk::new(1), Quorum::start().await);
        let mut guarded = node(&disk);
        let rules = AccessRules::new(SuperUsers::default(), false);
        guarded.security.authorizer = Arc::new(StandardAuthorizer::new(rules));
        let member = Member::join(guarded, &quorum).await;
        quorum.commit(&metadata(&[NODE])).await;
        Self::serve(disk, quorum, member)
    }

    /// Starts a broker before `__consumer_offsets` exists.
    pub(super) async fn without_offsets_topic() -> Self {
        Self::new(vec![register(NODE)]).await
    }

    async fn new(metadata: Vec<MetadataRecord>) -> Self {
        let (disk, quorum) = (SimDisk::new(1), Quorum::start().await);
        let member = Member::join(node(&disk), &quorum).await;
        quorum.commit(&metadata).await;
        Self::serve(disk, quorum, member)
    }

    fn serve(disk: SimDisk, quorum: Arc<Quorum>, member: Member) -> Self {
        let node = Arc::clone(&member.node);
        let context = connection(Principal::anonymous(), "PLAINTEXT", ListenerRole::Broker);
        let connection = LocalClient::new(&node, context);
        Self { node, disk, connection, quorum, member }
    }

    /// Simulates `kill -9` and a restart.
    pub(super) async fn crash_and_restart(self) -> Self {
        let (disk, quorum) = self.kill();
        let member = Member::join(node(&disk), &quorum).await;
        Self::serve(disk, quorum, member)
    }

    /// Like [`Self::crash_and_restart`], but applies the last metadata change separately.
    pub(super) async fn crash_and_restart_lagging(self) -> Self {
        let (disk, quorum) = self.kill();
        let member = Member::join_behind(node(&disk), &quorum).await;
        Self::serve(disk, quorum, member)
    }

    fn kill(self) -> (SimDisk, Arc<Quorum>) {
        self.quorum.remove(&self.member);
        (self.disk.restart(CrashKind::Kill, 2), self.quorum)
    }

    /// Publishes more metadata.
    pub(super) async fn apply(&self, records: Vec<MetadataRecord>) {
        self.quorum.commit(&records).await;
    }

    /// Makes another broker lead all of `__consumer_offsets`.
    pub(super) async fn lose_leadership(&self) {
        self.elect(OTHER_NODE).await;
    }

    /// Makes a broker lead all of `__consumer_offsets` in a new epoch.
    pub(super) async fn elect(&self, leader: i32) {
        let image = self.node.cluster.image.load_full();
        let topic = image.topics.by_name(OFFSETS_TOPIC).expect("topic should exist");
        let change = |partition: &i32| {
            MetadataRecord::PartitionChange(PartitionChangeRecord {
                partition_id: *partition,
                topic_id: OFFSETS_ID,
                leader,
                ..PartitionChangeRecord::default()
            })
        };
        let records = topic.partitions.keys().map(change).collect();
        self.apply(records).await;
    }

    pub(super) async fn delete_topic(&self) {
        let topic_id = TOPIC_ID;
        self.apply(vec![MetadataRecord::RemoveTopic(RemoveTopicRecord { topic_id })]).await;
    }

    /// Encodes and sends a request, and decodes the response.
    pub(super) async fn call<R: Request>(&self, version: i16, request: &R) -> R::Response {
        self.connection.call(version, request).await
    }
}

/// Both brokers, a topic, and `__consumer_offsets` with these replicas.
fn metadata(replicas: &[i32]) -> Vec<MetadataRecord> {
    let mut metadata = vec![register(NODE), register(OTHER_NODE)];
    metadata.extend(records::topic(TOPIC, TOPIC_ID, 2, &[NODE]));
    metadata.extend(records::topic(OFFSETS_TOPIC, OFFSETS_ID, 4, replicas));
    metadata
}

fn node(disk: &SimDisk) -> Node {
    Node::new(node_parts(disk))
}

fn node_parts(disk: &SimDisk) -> NodeParts {
    let path = Path::new("/data");
    disk.create_dir(path).expect("directory should be created");
    let dir =
        LogDir::open(Arc::new(disk.clone()), path, DIR_ID, 1).expect("log directory should open");
    NodeParts { config: SETTINGS.iter().collect(), dirs: vec![Arc::new(dir)], ..parts() }
}

fn register(broker_id: i32) -> MetadataRecord {
    let log_dirs = vec![DIR_ID];
    RegisterBrokerRecord { log_dirs, ..records::broker(broker_id, "host", 9092) }.into()
}
