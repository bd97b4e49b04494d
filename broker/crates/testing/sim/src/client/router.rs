//! Request routing.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use barnabas_security::sasl::SaslCredentials;
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse};
use barnabas_wire::{ErrorCode, Request};

use super::NoResponse;
use super::connection::Connection;
use crate::history::Partition;
use crate::network::HostNetwork;
use crate::random::Random;

/// Timeout of Metadata and FindCoordinator requests.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
pub(super) const METADATA_VERSION: i16 = 12;
const COORDINATOR_VERSION: i16 = 4;
/// FindCoordinator key types.
const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;

/// A client's view of the cluster, and its connections.
#[derive(Debug)]
pub struct Router {
    network: HostNetwork,
    random: Random,
    bootstrap: Vec<SocketAddr>,
    /// SASL credentials, if the cluster requires authentication.
    login: Option<SaslCredentials>,
    brokers: BTreeMap<i32, SocketAddr>,
    leaders: BTreeMap<Partition, i32>,
    /// Highest leader epochs seen, used to ignore stale metadata.
    epochs: BTreeMap<Partition, i32>,
    coordinators: BTreeMap<String, i32>,
    connections: BTreeMap<SocketAddr, Connection>,
}

impl Router {
    /// Creates a router with empty caches.
    #[must_use]
    pub fn new(
        network: HostNetwork,
        random: Random,
        bootstrap: Vec<SocketAddr>,
        login: Option<SaslCredentials>,
    ) -> Self {
        Self {
            network,
            random,
            bootstrap,
            login,
            brokers: BTreeMap::new(),
            leaders: BTreeMap::new(),
            epochs: BTreeMap::new(),
            coordinators: BTreeMap::new(),
            connections: BTreeMap::new(),
        }
    }

    /// The client's random number generator.
    #[must_use]
    pub fn random(&self) -> &Random {
        &self.random
    }

    pub(super) fn network(&self) -> &HostNetwork {
        &self.network
    }

    /// The connection to a partition's leader.
    pub(super) async fn leader(&mut self, partition: &Partition) -> Result<Connection, NoResponse> {
        if !self.leaders.contains_key(partition) {
            self.refresh(&partition.topic).await?;
        }
        let leader = self.leaders.get(partition).ok_or(NoResponse)?;
        let address = *self.brokers.get(leader).ok_or(NoResponse)?;
        self.connection(address).await.inspect_err(|_| {
            self.leaders.remove(partition);
        })
    }

    /// The id of the broker that was last known to lead.
    #[must_use]
    pub fn leader_id(&self, partition: &Partition) -> Option<i32> {
        self.leaders.get(partition).copied()
    }

    /// The highest leader epoch seen, or -1.
    pub(super) fn leader_epoch(&self, partition: &Partition) -> i32 {
        self.epochs.get(partition).copied().unwrap_or(-1)
    }

    pub(super) fn invalidate_leader(&mut self, partition: &Partition) {
        self.leaders.remove(partition);
    }

    /// Also drops the leader epoch, which restarts when a topic is recreated.
    pub(super) fn reset_partition(&mut self, partition: &Partition) {
        self.leaders.remove(partition);
        self.epochs.remove(partition);
    }

    /// The connection to a group's coordinator.
    pub(super) async fn coordinator(&mut self, group: &str) -> Result<Connection, NoResponse> {
        self.find_coordinator(GROUP, group).await
    }

    /// The connection to the coordinator of a transactional id. No group has the same name.
    pub(super) async fn txn_coordinator(
        &mut self,
        transactional_id: &str,
    ) -> Result<Connection, NoResponse> {
        self.find_coordinator(TRANSACTION, transactional_id).await
    }

    async fn find_coordinator(
        &mut self,
        key_type: i8,
        key: &str,
    ) -> Result<Connection, NoResponse> {
        if !self.coordinators.contains_key(key) {
            let request = FindCoordinatorRequest {
                key_type,
                coordinator_keys: vec![key.to_owned()],
                ..FindCoordinatorRequest::default()
            };
            let response = self.send_to_any(COORDINATOR_VERSION, &request, REQUEST_TIMEOUT).await?;
            let found = response.coordinators.first().ok_or(NoResponse)?;
            if found.error_code != ErrorCode::NONE {
                return Err(NoResponse);
            }
            let address = address(&found.host, found.port).ok_or(NoResponse)?;
            self.brokers.insert(found.node_id, address);
            self.coordinators.insert(key.to_owned(), found.node_id);
        }
        let coordinator = self.coordinators.get(key).ok_or(NoResponse)?;
        let address = *self.brokers.get(coordinator).ok_or(NoResponse)?;
        self.connection(address).await.inspect_err(|_| {
            self.coordinators.remove(key);
        })
    }

    pub(super) fn invalidate_coordinator(&mut self, group: &str) {
        self.coordinators.remove(group);
    }

    /// Addresses of all brokers.
    pub(super) fn bootstrap(&self) -> &[SocketAddr] {
        &self.bootstrap
    }

    /// Sends a request to a random broker.
    pub(super) async fn send_to_any<R: Request>(
        &mut self,
        version: i16,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Response, NoResponse> {
        let address = self.random.pick(&self.bootstrap);
        self.send_to(address, version, request, timeout).await
    }

    /// Sends a request to the broker at `address`.
    pub(super) async fn send_to<R: Request>(
        &mut self,
        address: SocketAddr,
        version: i16,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Response, NoResponse> {
        let connection = self.connection(address).await?;
        connection.call(version, request, timeout).await
    }

    /// Fetches metadata for one topic or all topics from a random broker.
    ///
    /// # Errors
    ///
    /// Fails if no response arrives.
    pub async fn metadata(&mut self, topics: Option<&str>) -> Result<MetadataResponse, NoResponse> {
        self.send_to_any(METADATA_VERSION, &metadata_request(topics), REQUEST_TIMEOUT).await
    }

    async fn refresh(&mut self, topic: &str) -> Result<(), NoResponse> {
        let response = self.metadata(Some(topic)).await?;
        for broker in &response.brokers {
            if let Some(address) = address(&broker.host, broker.port) {
                self.brokers.insert(broker.node_id, address);
            }
        }
        for found in &response.topics {
            for partition in &found.partitions {
                let key = Partition::new(topic, partition.partition_index);
                let newest = self.epochs.entry(key.clone()).or_insert(-1);
                let is_stale = partition.leader_epoch < *newest;
                *newest = partition.leader_epoch.max(*newest);
                if partition.leader_id >= 0 && partition.error_code == ErrorCode::NONE && !is_stale
                {
                    self.leaders.insert(key, partition.leader_id);
                } else {
                    self.leaders.remove(&key);
                }
            }
        }
        Ok(())
    }

    async fn connection(&mut self, address: SocketAddr) -> Result<Connection, NoResponse> {
        if let Some(open) = self.connections.get(&address).filter(|cached| cached.is_open()) {
            return Ok(open.clone());
        }
        let connection = match &self.login {
            Some(login) => self.authenticate(address, login).await?.ok_or(NoResponse)?,
            None => Connection::open(&self.network, address).await?,
        };
        if self.network.is_librdkafka() {
            connection.announce("librdkafka", "2.16.0").await?;
        }
        self.connections.insert(address, connection.clone());
        Ok(connection)
    }

    /// Opens an authenticated connection. Returns `None` if the credentials are rejected.
    pub(super) async fn authenticate(
        &self,
        address: SocketAddr,
        login: &SaslCredentials,
    ) -> Result<Option<Connection>, NoResponse> {
        let connection = Connection::open(&self.network, address).await?;
        let nonce = format!("{:x}", self.random.number());
        let is_authenticated = connection.authenticate(login, nonce).await;
        if is_authenticated != Ok(true) {
            connection.close();
        }
        Ok(is_authenticated?.then_some(connection))
    }
}

impl Drop for Router {
    fn drop(&mut self) {
        for connection in self.connections.values() {
            connection.close();
        }
    }
}

/// Builds a request for one topic or all topics.
pub(super) fn metadata_request(topic: Option<&str>) -> MetadataRequest {
    let request_topic = |name: &str| MetadataRequestTopic {
        name: Some(name.to_owned()),
        ..MetadataRequestTopic::default()
    };
    MetadataRequest {
        topics: topic.map(|name| vec![request_topic(name)]),
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    }
}

fn address(host: &str, port: i32) -> Option<SocketAddr> {
    Some(SocketAddr::new(host.parse().ok()?, u16::try_from(port).ok()?))
}
