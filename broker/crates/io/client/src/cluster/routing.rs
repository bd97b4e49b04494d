//! Finds partition leaders, group coordinators and the controller.

use barnabas_runtime::Unpoisoned;
use barnabas_wire::api::FindCoordinatorRequest;
use barnabas_wire::{ApiKey, VersionRange};

use super::error::{ClientError, Rejection, Result};
use super::{Client, Metadata, metadata_request, retry};
use crate::PeerAddress;
use crate::versions::stable_versions;

/// `FindCoordinatorRequest.key_type` of a group.
const GROUP: i8 = 0;
/// `FindCoordinatorRequest.key_type` of a transactional id.
const TRANSACTION: i8 = 1;
/// The versions of FindCoordinator that have `coordinator_keys`.
const COORDINATOR_VERSIONS: VersionRange = VersionRange { min: 4, max: 6 };

impl Client {
    /// Fetches metadata for `topics`, or for all topics if `None`, and updates the leader cache.
    pub async fn metadata(&self, topics: Option<&[String]>) -> Result<Metadata> {
        let versions = stable_versions(ApiKey::Metadata);
        let metadata = Metadata::from(self.send_to_any(versions, metadata_request(topics)).await?);
        self.leaders.lock().unpoisoned().update(&metadata);
        Ok(metadata)
    }

    /// Returns the cached leader of a partition, or fetches metadata on a cache miss.
    pub(super) async fn leader(&self, topic: &str, partition: i32) -> Result<PeerAddress> {
        let cached = self.leaders.lock().unpoisoned().get(topic, partition);
        if let Some(leader) = cached {
            return Ok(leader);
        }
        self.metadata(Some(&[topic.to_owned()])).await?.leader(topic, partition).cloned()
    }

    /// Returns the advertised controller, or else any broker. With ZooKeeper, only the controller
    /// alters topics and users. With KRaft, every broker forwards those requests.
    pub async fn controller(&self) -> Result<PeerAddress> {
        let Metadata { controller, brokers, .. } = self.metadata(Some(&[])).await?;
        controller.or_else(|| brokers.into_values().next()).ok_or(ClientError::NoBrokers)
    }

    /// Finds the coordinator of a group, retrying while it is unavailable.
    pub async fn coordinator(&self, group: &str) -> Result<PeerAddress> {
        retry(ClientError::is_transient, || self.find_coordinator(GROUP, group)).await
    }

    /// Finds the coordinator of a transactional id, retrying while it is unavailable.
    pub async fn transaction_coordinator(&self, id: &str) -> Result<PeerAddress> {
        retry(ClientError::is_transient, || self.find_coordinator(TRANSACTION, id)).await
    }

    async fn find_coordinator(&self, key_type: i8, key: &str) -> Result<PeerAddress> {
        let request = FindCoordinatorRequest {
            key_type,
            coordinator_keys: vec![key.to_owned()],
            ..FindCoordinatorRequest::default()
        };
        let (code, message, id, host, port) =
            match self.send_to_any(COORDINATOR_VERSIONS, request).await {
                // Kafka 2.8, which can be the source of a link.
                Err(ClientError::Unsupported { .. }) => {
                    let request = FindCoordinatorRequest {
                        key: key.to_owned(),
                        key_type,
                        coordinator_keys: Vec::new(),
                    };
                    let it = Box::pin(self.send_to_any(VersionRange { min: 3, max: 3 }, request))
                        .await?;
                    (it.error_code, it.error_message, it.node_id, it.host, it.port)
                }
                response => {
                    let it = response?.coordinators.into_iter().next().ok_or_else(|| {
                        ClientError::InvalidResponse("empty FindCoordinator response".to_owned())
                    })?;
                    (it.error_code, it.error_message, it.node_id, it.host, it.port)
                }
            };
        Rejection::check(key, code, message)?;
        let port = u16::try_from(port).map_err(|_| {
            ClientError::InvalidResponse(format!("invalid coordinator port {port}"))
        })?;
        Ok(PeerAddress { id, host, port })
    }
}
