//! The Kafka client, configured for the CLI.

mod configs;
pub(crate) mod health;
pub(crate) mod position;

use std::ops::Deref;
use std::sync::Arc;

use barnabas_client::cluster::{self, Client, ClientConfig, Fetcher};
pub(crate) use barnabas_client::cluster::{EARLIEST, Isolation, LATEST, Metadata, Partition};
use barnabas_runtime::network::Dialer;
use barnabas_security::SecurityProtocol;

pub(crate) use configs::{ConfigChange, Resource, ResourceKind};

use crate::error::{Error, Result};
use crate::properties::address;
use crate::text::print_note;

/// The broker-side timeout of requests that change the cluster, in milliseconds.
pub(crate) const OPERATION_TIMEOUT_MS: i32 = 20_000;
/// Maximum batch size, below the broker's 1 MiB default. A larger record is sent alone.
pub(crate) const BATCH_BYTES: usize = 1_000_000;
/// `acks=all`.
pub(crate) const ACKS_ALL: i16 = -1;

/// A [`Client`], extended with the queries that only the CLI needs.
pub(crate) struct Cluster(Box<Client>);

impl Cluster {
    /// `security_protocol` describes `dialer` and selects the advice in error messages.
    pub(crate) fn new(
        dialer: Arc<dyn Dialer>,
        bootstrap: &[String],
        security_protocol: SecurityProtocol,
    ) -> Result<Self> {
        let config = client_config(bootstrap, security_protocol)?;
        Ok(Self(Box::new(Client::new(dialer, config))))
    }

    #[cfg(test)]
    pub(crate) fn plaintext(dialer: Arc<dyn Dialer>, bootstrap: &[String]) -> Result<Self> {
        Self::new(dialer, bootstrap, SecurityProtocol::Plaintext)
    }

    pub(crate) async fn id(&self) -> Result<String> {
        let id = self.admin(cluster::metadata_request(Some(&[]))).await?.cluster_id;
        id.ok_or_else(|| Error::Failed("the broker reports no cluster ID".to_owned()))
    }

    /// Returns the finalized level of a feature, or 0 if it is disabled or unknown.
    pub(crate) async fn feature_level(&self, name: &str) -> Result<i16> {
        Ok(cluster::finalized_level(&self.api_versions().await?, name))
    }

    /// Creates a fetcher that reports skipped offsets on standard error.
    pub(crate) fn fetcher<'a>(
        &'a self,
        topic: &'a str,
        metadata: Metadata,
        isolation: Isolation,
    ) -> Fetcher<'a> {
        Fetcher::new(self, topic, metadata, isolation).on_skip(|topic, index, skipped| {
            let (from, to) = (skipped.start, skipped.end);
            print_note(&format!(
                "{topic}-{index}: skipping deleted records from offset {from} to {to}"
            ));
        })
    }
}

impl Deref for Cluster {
    type Target = Client;

    fn deref(&self) -> &Client {
        &self.0
    }
}

pub(crate) fn client_config(
    bootstrap: &[String],
    security_protocol: SecurityProtocol,
) -> Result<ClientConfig> {
    let bootstrap = bootstrap.iter().map(|text| address(text)).collect::<Result<_>>()?;
    Ok(ClientConfig {
        security_protocol,
        operation_timeout_ms: OPERATION_TIMEOUT_MS,
        ..ClientConfig::new("barnabas", bootstrap)
    })
}

/// Applies the client's retry policy to an operation that returns a CLI error.
pub(crate) async fn retry<T, F: Future<Output = Result<T>>>(
    attempt: impl FnMut() -> F,
) -> Result<T> {
    cluster::retry(Error::is_transient, attempt).await
}

#[cfg(test)]
mod tests {
    use std::io;

    use barnabas_runtime::network::PeerStream;
    use barnabas_wire::api::api_versions::ApiVersion;
    use barnabas_wire::api::metadata::{
        MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
    };
    use barnabas_wire::api::{ApiVersionsResponse, MetadataResponse};
    use barnabas_wire::{ApiKey, Decoder, RequestHeader, encode_response};
    use futures::future::BoxFuture;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

    use super::health::cause;
    use super::*;

    /// Metadata with brokers 1 and 2 (the controller) and a topic `t` with these partition leaders.
    pub(super) fn metadata_response(leaders: &[i32]) -> MetadataResponse {
        let broker = |node_id| MetadataResponseBroker {
            node_id,
            host: format!("b{node_id}"),
            port: 9092,
            ..MetadataResponseBroker::default()
        };
        let partition = |(partition_index, leader_id): (i32, &i32)| MetadataResponsePartition {
            partition_index,
            leader_id: *leader_id,
            ..MetadataResponsePartition::default()
        };
        let topic = MetadataResponseTopic {
            name: Some("t".to_owned()),
            partitions: (0..).zip(leaders).map(partition).collect(),
            ..MetadataResponseTopic::default()
        };
        MetadataResponse {
            brokers: vec![broker(1), broker(2)],
            controller_id: 2,
            topics: vec![topic],
            ..MetadataResponse::default()
        }
    }

    /// A dialer that can only reach the host `up`.
    #[derive(Debug)]
    struct MockDialer;

    impl Dialer for MockDialer {
        fn dial(&self, host: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
            let is_up = host == "up";
            Box::pin(async move {
                if !is_up {
                    return Err(io::Error::other("network is down"));
                }
                let (near, far) = duplex(1 << 16);
                tokio::spawn(serve(far));
                Ok(Box::new(near) as Box<dyn PeerStream>)
            })
        }
    }

    /// Serves ApiVersions and Metadata until the client disconnects.
    async fn serve(mut stream: DuplexStream) {
        while let Ok(size) = stream.read_u32().await {
            let mut frame = vec![0; usize::try_from(size).unwrap()];
            stream.read_exact(&mut frame).await.unwrap();
            let header = RequestHeader::decode(&mut Decoder::new(frame.into())).unwrap();
            let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
            let response = if key == ApiKey::ApiVersions {
                let api = ApiVersion { api_key: 3, min_version: 0, max_version: 12 };
                let response =
                    ApiVersionsResponse { api_keys: vec![api], ..ApiVersionsResponse::default() };
                encode_response(key, version, id, &response)
            } else {
                let response: MetadataResponse = metadata_response(&[2]);
                encode_response(key, version, id, &response)
            };
            stream.write_all(&response.unwrap().bytes).await.unwrap();
        }
    }

    fn cluster(hosts: &[&str]) -> Cluster {
        let hosts: Vec<String> = hosts.iter().map(|host| (*host).to_owned()).collect();
        Cluster::plaintext(Arc::new(MockDialer), &hosts).unwrap()
    }

    #[tokio::test]
    async fn uses_first_reachable_bootstrap_broker() {
        let metadata = cluster(&["down", "up"]).metadata(None).await.unwrap();
        assert_eq!(metadata.leader("t", 0).unwrap().host, "b2");
    }

    #[tokio::test]
    async fn bootstrap_address_stands_in_only_for_a_sole_broker() {
        for (host, brokers, unreachable) in [("up", 1, 0), ("down", 1, 1), ("up", 2, 2)] {
            let mut response = metadata_response(&[1]);
            response.brokers.truncate(brokers);
            let (cluster, metadata) = (cluster(&[host]), Metadata::from(response));
            let mut health = Box::pin(cluster.health(&metadata, None, cause)).await;
            let note = Box::pin(cluster.recheck_sole_broker(&metadata, &mut health, cause)).await;
            assert_eq!((health.unreachable.len(), note.is_some()), (unreachable, unreachable == 0));
        }
    }

    #[tokio::test]
    async fn finds_the_controller() {
        assert_eq!(cluster(&["up"]).controller().await.unwrap().host, "b2");
    }

    #[tokio::test]
    async fn connection_error_includes_cause() {
        let error = Error::from(cluster(&["down"]).metadata(None).await.unwrap_err());
        let text = error.to_string();
        assert!(text.starts_with("cannot connect to down:9092: network is down"), "{text}");
        assert_eq!(error.exit_code(), 1);
    }

    #[tokio::test]
    async fn unsupported_api_error_names_the_api() {
        let error = Error::from(cluster(&["up"]).coordinator("g").await.unwrap_err()).to_string();
        assert!(error.contains("FindCoordinator"), "{error}");
    }
}
