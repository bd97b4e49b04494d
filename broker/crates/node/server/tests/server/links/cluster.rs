//! A cluster of two brokers that run links, with a client.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use barnabas_client::cluster::link_wire::{LinkCall, parse_reply};
use barnabas_client::cluster::{Client, ClientConfig, ClientError, EARLIEST, Isolation, LATEST};
use barnabas_metadata::record::{BrokerFeature, RegisterBrokerRecord};
use barnabas_metadata::{EXTENSIONS_FEATURE, LiveConfig};
use barnabas_runtime::Machine;
use barnabas_runtime::network::TcpDialer;
use barnabas_server::config::{BrokerConfig, Settings};
use barnabas_server::node::NodeParts;
use barnabas_server::{Node, links};
use barnabas_storage::SimDisk;
use barnabas_wire::Uuid;
use barnabas_wire::api::OffsetFetchRequest;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::support::{Broker, Builder, Quorum, listen, parts, records, requests};

pub(super) const TOPIC: &str = "shop.orders";

/// Nothing binds these listeners: the brokers use free ports.
const PROPERTIES: &str = "\
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:9093
log.dirs=/data
offsets.topic.num.partitions=2
offsets.topic.replication.factor=1
";

pub(super) struct Cluster {
    pub quorum: Arc<Quorum>,
    pub members: Vec<Broker>,
    /// The link task of each member.
    pub tasks: Vec<JoinHandle<()>>,
    pub client: Client,
    /// Closes the listeners.
    pub stop: watch::Sender<bool>,
}

impl Cluster {
    /// Starts brokers 1 and 2, after `change` has customized their nodes.
    pub(super) async fn start(cluster_id: &str, change: fn(&mut Node)) -> Self {
        let settings = Settings::parse(PROPERTIES, Path::new("server.properties")).unwrap();
        let config = BrokerConfig::new(settings).unwrap();
        let (quorum, stop) = (Quorum::start().await, watch::Sender::new(false));
        let (mut members, mut tasks, mut bootstrap) = (Vec::new(), Vec::new(), Vec::new());
        for node_id in [1, 2] {
            let parts = NodeParts { config: LiveConfig::new(config.file()), ..parts() };
            let builder = Builder::new(parts).identity(node_id, cluster_id).customize(change);
            let member = builder.on_sim_disk(SimDisk::new(1)).join(&quorum).await;
            let port = listen(&member.node, "PLAINTEXT", &stop).port();
            let features = vec![BrokerFeature {
                name: EXTENSIONS_FEATURE.to_owned(),
                min_supported_version: 0,
                max_supported_version: barnabas_metadata::EXTENSIONS_LEVEL,
            }];
            let broker = records::broker(node_id, "127.0.0.1", port);
            quorum.commit(&[RegisterBrokerRecord { features, ..broker }.into()]).await;
            tasks.push(links::start(&member.node, &config, &Machine::real()));
            members.push(member);
            bootstrap.push(("127.0.0.1".to_owned(), port));
        }
        let client = Client::new(Arc::new(TcpDialer), ClientConfig::new("test", bootstrap));
        Self { quorum, members, tasks, client, stop }
    }

    /// Appends one record with an idempotent producer.
    pub(super) async fn produce(&self, partition: i32) -> Result<(), ClientError> {
        self.client.produce(TOPIC, partition, requests::plain_record(0, b"value"), -1).await
    }

    /// The end offset of each partition.
    pub(super) async fn ends(&self) -> Option<Vec<i64>> {
        self.offsets(LATEST).await
    }

    /// The offsets of partition 0 that a group reads with the default, `auto.offset.reset=latest`.
    pub(super) async fn unread(&self, group: &str) -> Range<i64> {
        let (start, end) =
            (self.offsets(EARLIEST).await.unwrap()[0], self.ends().await.unwrap()[0]);
        let committed = self.committed(group).await.map(|it| it.0);
        committed.filter(|it| (start..=end).contains(it)).unwrap_or(end)..end
    }

    async fn offsets(&self, time: i64) -> Option<Vec<i64>> {
        let metadata = self.client.metadata(None).await.ok()?;
        let times = metadata.partitions(TOPIC).ok()?.into_iter().map(|it| (it, time)).collect();
        let found = self.client.offsets(&metadata, &times, Isolation::Committed).await.ok()?;
        Some(found.into_values().collect())
    }

    /// Tries to commit an offset of partition 0, with leader epoch 0.
    pub(super) async fn commit(&self, group: &str, committed_offset: i64) -> bool {
        let mut request = requests::offset_commit(group, TOPIC, Uuid::ZERO, committed_offset);
        request.topics[0].partitions[0].committed_leader_epoch = 0;
        let coordinator = self.client.coordinator(group).await.unwrap();
        let response = self.client.send_in(&coordinator, 8, 8, request).await.unwrap();
        response.topics[0].partitions[0].error_code.is_none()
    }

    /// The groups with copied offsets whose retention has not started, in order.
    pub(super) async fn expirable(&self, link: &str) -> Vec<String> {
        let mut groups = Vec::new();
        for broker in self.client.metadata(None).await.unwrap().brokers.values() {
            let request = LinkCall::ExpirableGroups { name: link.to_owned() }.request();
            let response = self.client.send(broker, request).await.unwrap();
            groups.extend(parse_reply::<Vec<String>>(response).unwrap());
        }
        groups.sort();
        groups
    }

    /// A group's first offset and its leader epoch.
    pub(super) async fn committed(&self, group: &str) -> Option<(i64, i32)> {
        let request =
            OffsetFetchRequest { group_id: group.into(), topics: None, ..Default::default() };
        let coordinator = self.client.coordinator(group).await.unwrap();
        let response = self.client.send_in(&coordinator, 7, 7, request).await.unwrap();
        let partition = response.topics.first()?.partitions.first()?;
        Some((partition.committed_offset, partition.committed_leader_epoch))
    }
}
