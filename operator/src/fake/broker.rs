//! Carries Kafka requests to a fake broker, in memory or on loopback.

use std::future::ready;
use std::sync::Arc;
use std::{fmt, io};

use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::api::api_versions::{ApiVersion, ApiVersionsResponse, FinalizedFeatureKey};
use barnabas_wire::{ApiKey, Decoder, Message, RequestHeader, encode_response};
use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpListener;

use crate::kafka::{Admin, BrokerDialer};

/// A broker whose clones share their state.
pub(crate) trait FakeBroker: Clone + Send + Sync + 'static {
    /// Returns the response frame, or `None` to close the connection.
    fn respond(&self, call: Call) -> impl Future<Output = Option<Bytes>> + Send;

    /// The broker that [`Self::admin`] reaches at `host`.
    fn at(&self, _host: &str) -> Self {
        self.clone()
    }

    /// Returns a client that uses no socket, so a paused clock does not advance during a request.
    fn admin(&self) -> Admin {
        Admin::with_dialer("simulated:9091", Arc::new(MemoryDialer(self.clone())))
    }
}

/// A request that a broker has received.
pub(crate) struct Call {
    header: RequestHeader,
    body: Decoder,
}

impl Call {
    /// Returns `None` once the client has disconnected.
    pub(crate) async fn read(stream: &mut (impl AsyncRead + Unpin)) -> Option<Self> {
        let mut frame = vec![0; stream.read_i32().await.ok()?.try_into().unwrap()];
        stream.read_exact(&mut frame).await.ok()?;
        let mut body = Decoder::new(frame.into());
        let header = RequestHeader::decode(&mut body).unwrap();
        Some(Self { header, body })
    }

    pub(crate) fn key(&self) -> ApiKey {
        self.header.api_key
    }

    pub(crate) fn request<M: Message>(&self) -> M {
        M::decode(&mut self.body.clone(), self.header.api_version).unwrap()
    }

    /// Encodes the response frame.
    pub(crate) fn reply(&self, response: &impl Message) -> Bytes {
        let RequestHeader { api_key, api_version, correlation_id, .. } = self.header;
        encode_response(api_key, api_version, correlation_id, response).unwrap().bytes
    }
}

/// Serves `broker` on loopback, and returns the address.
pub(crate) async fn listen(broker: impl FakeBroker) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(broker.clone(), stream));
        }
    });
    address
}

/// Advertises every version of these APIs.
pub(crate) fn versions(keys: impl IntoIterator<Item = ApiKey>) -> ApiVersionsResponse {
    let api = |key| ApiVersion { api_key: key as i16, min_version: 0, max_version: i16::MAX };
    ApiVersionsResponse { api_keys: keys.into_iter().map(api).collect(), ..Default::default() }
}

pub(crate) fn finalized(name: &str, level: i16) -> FinalizedFeatureKey {
    FinalizedFeatureKey {
        name: name.to_owned(),
        min_version_level: level,
        max_version_level: level,
    }
}

async fn serve(
    broker: impl FakeBroker,
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
) -> Option<()> {
    loop {
        let call = Call::read(&mut stream).await?;
        let response = broker.respond(call).await?;
        stream.write_all(&response).await.ok()?;
    }
}

#[derive(Clone)]
struct MemoryDialer<B>(B);

impl<B: FakeBroker> Dialer for MemoryDialer<B> {
    fn dial(&self, host: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (client, server) = tokio::io::duplex(1 << 16);
        tokio::spawn(serve(self.0.at(host), server));
        Box::pin(ready(Ok(Box::new(client) as Box<dyn PeerStream>)))
    }
}

impl<B: FakeBroker> BrokerDialer for MemoryDialer<B> {
    fn rotate(&self) {}

    fn fork(&self) -> Arc<dyn BrokerDialer> {
        Arc::new(self.clone())
    }
}

impl<B> fmt::Debug for MemoryDialer<B> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MemoryDialer").finish_non_exhaustive()
    }
}
