//! Mock peer brokers. The test receives each request and decides when to respond.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::api::ApiVersionsResponse;
use barnabas_wire::api::api_versions::ApiVersion;
use barnabas_wire::{ApiKey, Decoder, Frame, Message, Request, RequestHeader, encode_response};
use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::sync::{mpsc, oneshot};

use super::broker::{self, OTHER_NODE};
use super::client::wait_until_loaded;
use crate::support::{Broker, records};

pub(super) const THIRD_NODE: i32 = 3;
const THIRD_PORT: u16 = 9093;

/// The requests that the broker has sent to others.
pub(super) struct Requests(mpsc::UnboundedReceiver<Received>);

/// A request without a response. Dropping it closes its connection.
#[derive(Debug)]
pub(super) struct Received {
    pub to: i32,
    frame: Bytes,
    response: oneshot::Sender<Frame>,
}

#[derive(Debug)]
struct Peers(mpsc::UnboundedSender<Received>);

/// A broker in a cluster with [`OTHER_NODE`] and [`THIRD_NODE`].
pub(super) async fn with_peers() -> (Broker, Requests) {
    let (sender, receiver) = mpsc::unbounded_channel();
    let broker = broker::with_dialer(Arc::new(Peers(sender))).await;
    broker.commit(&[records::broker(THIRD_NODE, "host", THIRD_PORT).into()]).await;
    wait_until_loaded(&broker).await;
    (broker, Requests(receiver))
}

impl Requests {
    pub(super) async fn next(&mut self) -> Received {
        // Less than the timeout of requests between brokers.
        let next = tokio::time::timeout(Duration::from_secs(20), self.0.recv());
        next.await.expect("request should arrive").expect("broker should be running")
    }
}

impl Received {
    pub(super) fn api_key(&self) -> ApiKey {
        self.open().0.api_key
    }

    pub(super) fn request<R: Request>(&self) -> R {
        let (header, mut body) = self.open();
        assert_eq!(header.api_key, R::KEY);
        R::decode(&mut body, header.api_version).expect("request should be readable")
    }

    pub(super) fn respond(self, response: &impl Message) {
        let (RequestHeader { api_key, api_version, correlation_id, .. }, _) = self.open();
        let frame = encode_response(api_key, api_version, correlation_id, response);
        let _ = self.response.send(frame.expect("message should encode"));
    }

    pub(super) fn serve<R: Request>(self, handler: impl FnOnce(R) -> R::Response) {
        let response = handler(self.request());
        self.respond(&response);
    }

    fn open(&self) -> (RequestHeader, Decoder) {
        let mut decoder = Decoder::new(self.frame.clone());
        (RequestHeader::decode(&mut decoder).expect("header should decode"), decoder)
    }
}

impl Dialer for Peers {
    fn dial(&self, _: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let to = if port == THIRD_PORT { THIRD_NODE } else { OTHER_NODE };
        let served =
            &[ApiKey::AddPartitionsToTxn, ApiKey::WriteTxnMarkers, ApiKey::ListTransactions];
        let test = self.0.clone();
        connect(to, served, move |received| drop(test.send(received)))
    }
}

/// Connects to a mock of the broker `to`, which passes requests for `served` to `handle`.
pub(super) fn connect(
    to: i32,
    served: &'static [ApiKey],
    handle: impl Fn(Received) + Send + 'static,
) -> BoxFuture<'static, io::Result<Box<dyn PeerStream>>> {
    let (near, far) = tokio::io::duplex(1 << 16);
    tokio::spawn(serve(far, to, served, handle));
    Box::pin(async move { Ok(Box::new(near) as Box<dyn PeerStream>) })
}

/// Serves one request at a time, so that responses are in order.
async fn serve(mut client: DuplexStream, to: i32, served: &[ApiKey], handle: impl Fn(Received)) {
    while let Ok(size) = client.read_i32().await {
        let mut frame = vec![0; usize::try_from(size).expect("length should be non-negative")];
        client.read_exact(&mut frame).await.expect("request should be readable");
        let (response, responded) = oneshot::channel();
        let received = Received { to, frame: frame.into(), response };
        if received.api_key() == ApiKey::ApiVersions {
            received.respond(&versions(served));
        } else {
            handle(received);
        }
        let Ok(response) = responded.await else { return };
        let _ = client.write_all(&response.bytes).await;
    }
}

fn versions(served: &[ApiKey]) -> ApiVersionsResponse {
    let api_keys = served.iter().map(|&key| ApiVersion {
        api_key: key as i16,
        min_version: key.versions().min,
        max_version: key.versions().max,
    });
    ApiVersionsResponse { api_keys: api_keys.collect(), ..ApiVersionsResponse::default() }
}
