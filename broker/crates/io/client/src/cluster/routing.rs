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

    /// Returns the cached leader of each partition. Fetches metadata once if any is missing.
    pub(super) async fn leaders_of(
        &self,
        topic: &str,
        indexes: &[i32],
    ) -> Vec<Result<PeerAddress>> {
        let cached: Vec<_> = {
            let cache = self.leaders.lock().unpoisoned();
            indexes.iter().map(|index| cache.get(topic, *index)).collect()
        };
        if cached.iter().all(Option::is_some) {
            return cached.into_iter().flatten().map(Ok).collect();
        }
        let metadata = Box::pin(self.metadata(Some(&[topic.to_owned()]))).await;
        let leader = |(cached, index): (Option<PeerAddress>, &i32)| match &metadata {
            Ok(metadata) => metadata.leader(topic, *index).cloned(),
            Err(error) => cached.ok_or_else(|| error.clone()),
        };
        cached.into_iter().zip(indexes).map(leader).collect()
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
