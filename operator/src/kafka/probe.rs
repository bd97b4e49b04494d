//! Checks that one broker serves clients.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::PeerError;
use barnabas_client::cluster::{ClientError, FetchOptions, Isolation};
use barnabas_records::{BatchBuilder, BatchOptions, RecordBatch};
use barnabas_wire::api::ProduceRequest;
use barnabas_wire::api::produce::{PartitionProduceData, TopicProduceData};
use barnabas_wire::{ErrorCode, Records};
use rustls::{ClientConfig, ClientConnection, RootCertStore};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::admin::{CONNECTED_BROKER, operation_timeout_ms};
use super::{Admin, Error};

/// The number of simultaneous connections that a listener must accept: a producer's and a
/// consumer's.
pub(crate) const CONNECTIONS: usize = 2;
/// Bounds each check.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(4);
/// Short, because a NetworkPolicy may drop the packets.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause while a broker opens a new partition.
const RETRY_PAUSE: Duration = Duration::from_millis(20);
const RECORD_BYTES: usize = 1024;
/// Later versions identify topics by ID.
const PRODUCE_VERSION: i16 = 12;
const READ_BACK: FetchOptions = FetchOptions {
    wait: Duration::from_secs(1),
    ..FetchOptions::new(Isolation::Uncommitted, 1 << 20)
};
/// An ApiVersions v0 request: length, API key, version, correlation ID and client ID. Brokers
/// respond to it before SASL authentication.
const API_VERSIONS: &[u8] = b"\0\0\0\x18\0\x12\0\0\0\0\0\0\0\x0ebarnabas-probe";

/// Why a check failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum ProbeError {
    #[error("timed out after {TIMEOUT:?}")]
    Timeout,
    #[error("failed to connect")]
    Unreachable,
    #[error("the broker did not accept {CONNECTIONS} connections (see max.connections)")]
    Closed,
    #[error("the broker closed the connection")]
    Disconnected,
    #[error("the fetched records differ from the produced ones")]
    Mismatch,
    #[error(transparent)]
    Request(#[from] Error),
}

impl From<ClientError> for ProbeError {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Unreachable(_) => Self::Unreachable,
            ClientError::NoResponse(failure) if matches!(failure.kind, PeerError::Disconnected) => {
                Self::Disconnected
            }
            error => Self::Request(error.into()),
        }
    }
}

impl Admin {
    /// Produces about `bytes` of records to a partition of the connected broker and fetches them.
    /// Without a `partition`, only checks that the broker responds to a request of that size.
    pub(crate) async fn round_trip(
        &self,
        topic: &str,
        partition: Option<i32>,
        bytes: usize,
    ) -> Result<(), ProbeError> {
        let request = produce_request(topic, partition.unwrap_or(i32::MAX), bytes);
        let exchange = async {
            loop {
                let sent =
                    self.client.send_in(&CONNECTED_BROKER, 4, PRODUCE_VERSION, request.clone());
                let topics = Box::pin(sent).await?.responses.into_iter();
                let result = topics.flat_map(|it| it.partition_responses).next();
                let (Some(result), Some(partition)) = (result, partition) else {
                    return partition.map_or(Ok(()), |_| Err(ProbeError::Mismatch));
                };
                match result.error_code {
                    ErrorCode::NONE => {
                        return self.read_back(&request, partition, result.base_offset).await;
                    }
                    ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                    | ErrorCode::NOT_LEADER_OR_FOLLOWER
                    | ErrorCode::LEADER_NOT_AVAILABLE => sleep(RETRY_PAUSE).await,
                    code => return Err(Error::Rejected(code).into()),
                }
            }
        };
        timeout(TIMEOUT, exchange).await.unwrap_or(Err(ProbeError::Timeout))
    }

    /// Deletes a topic. Does not report whether the controller accepted the deletion.
    pub(crate) async fn delete_topic_by_name(&self, name: &str) -> Result<(), Error> {
        Ok(self.client.delete_topics(&[name.to_owned()]).await.map(drop)?)
    }

    async fn read_back(
        &self,
        produced: &ProduceRequest,
        partition: i32,
        fetch_offset: i64,
    ) -> Result<(), ProbeError> {
        let produced = &produced.topic_data[0];
        let positions = vec![((produced.name.clone(), partition), fetch_offset)];
        let mut fetched = self.client.fetch(&CONNECTED_BROKER, positions, READ_BACK).await?;
        let (_, fetched) = fetched.pop().ok_or(ProbeError::Mismatch)?;
        fetched.error_code.ok().map_err(Error::Rejected)?;
        let batches = [
            produced.partition_data[0].records.as_ref(),
            fetched.records.as_ref().and_then(Records::bytes),
        ];
        let [sent, received] = batches.map(|it| Some(RecordBatch::parse(it?).ok()?.payload()));
        if sent == received { Ok(()) } else { Err(ProbeError::Mismatch) }
    }
}

/// Checks that a client listener responds on [`CONNECTIONS`] simultaneous connections. Sends only
/// the first message of the protocol, which needs no credentials.
pub(crate) async fn check_listener(address: SocketAddr, has_tls: bool) -> Result<(), ProbeError> {
    let greeting = if has_tls { client_hello(address) } else { Some(API_VERSIONS.to_vec()) };
    let greeting = greeting.ok_or(ProbeError::Unreachable)?;
    let mut streams = Vec::new();
    for _ in 0..CONNECTIONS {
        let stream = timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await;
        streams.push(stream.ok().and_then(Result::ok).ok_or(ProbeError::Unreachable)?);
    }
    let exchange = async {
        for stream in &mut streams {
            stream.write_all(&greeting).await?;
            if stream.read(&mut vec![0; 16 << 10]).await? == 0 {
                return Err(io::Error::from(io::ErrorKind::UnexpectedEof));
            }
        }
        Ok(())
    };
    let result = timeout(TIMEOUT, exchange).await.map_err(|_| ProbeError::Timeout)?;
    result.map_err(|_| ProbeError::Closed)
}

fn client_hello(address: SocketAddr) -> Option<Vec<u8>> {
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .ok()?
        .with_root_certificates(RootCertStore::empty())
        .with_no_client_auth();
    let mut hello = Vec::new();
    ClientConnection::new(Arc::new(config), address.ip().into())
        .ok()?
        .write_tls(&mut hello)
        .ok()?;
    Some(hello)
}

fn produce_request(topic: &str, index: i32, bytes: usize) -> ProduceRequest {
    let values: Vec<u8> = rand::random_iter().take(bytes.max(1)).collect();
    let mut batch = BatchBuilder::new(BatchOptions::default());
    let now_ms = jiff::Timestamp::now().as_millisecond();
    for value in values.chunks(RECORD_BYTES) {
        batch.append(now_ms, None, Some(value));
    }
    let records = Some(batch.build().to_bytes());
    ProduceRequest {
        transactional_id: None,
        acks: -1,
        timeout_ms: operation_timeout_ms(),
        topic_data: vec![TopicProduceData {
            name: topic.to_owned(),
            partition_data: vec![PartitionProduceData { index, records }],
            ..TopicProduceData::default()
        }],
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// Checks a listener that closes connections beyond `limit`. Also returns the first byte that
    /// the listener received.
    async fn check(limit: usize, has_tls: bool) -> (Result<(), ProbeError>, u8) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let serve = async {
            let (mut open, mut request) = (Vec::new(), vec![0; 4096]);
            for _ in 0..CONNECTIONS {
                let (mut stream, _) = listener.accept().await.unwrap();
                if open.len() < limit {
                    assert!(stream.read(&mut request).await.unwrap() > 0);
                    stream.write_all(b"response").await.unwrap();
                    open.push(stream);
                }
            }
            (open, request[0])
        };
        let address = listener.local_addr().unwrap();
        let (result, (_, first)) = tokio::join!(check_listener(address, has_tls), serve);
        (result, first)
    }

    #[tokio::test]
    async fn detects_connection_limit_with_and_without_tls() {
        assert!(matches!(check(CONNECTIONS, false).await, (Ok(()), 0)));
        assert!(matches!(check(CONNECTIONS, true).await, (Ok(()), 0x16)));
        for has_tls in [false, true] {
            assert!(matches!(check(1, has_tls).await.0, Err(ProbeError::Closed)));
        }
    }
}
