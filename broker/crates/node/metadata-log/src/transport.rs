//! Sends quorum requests to peers and passes the responses to the metadata thread.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use barnabas_client::{PeerAddress, Peers};
use barnabas_metrics::ChannelMetrics;
use barnabas_quorum::{Config, Endpoint, Event, Peer, Request, RequestId};
use barnabas_runtime::machine;
use barnabas_runtime::network::Dialer;
use tokio::sync::{mpsc, watch};

use super::command::Command;
use super::rpc::{QuorumClient, RpcOutcome};
use super::traffic::CountingDialer;

/// Capacity of the send queue. The core has one request in flight per peer, and sends new requests
/// on each role change.
const QUEUE_CAPACITY: usize = 256;

#[derive(Debug)]
pub(super) struct OutgoingRequest {
    pub(super) id: RequestId,
    pub(super) to: Peer,
    pub(super) endpoint: Endpoint,
    pub(super) request: Request,
}

/// Starts the transport task, which stops with the metadata thread.
pub(super) fn start(
    dialer: &Arc<dyn Dialer>,
    config: &Config,
    metrics: Option<ChannelMetrics>,
    commands: mpsc::WeakSender<Command>,
    last_failure: watch::Sender<Option<String>>,
) -> mpsc::Sender<OutgoingRequest> {
    let (sender, mut requests) = mpsc::channel::<OutgoingRequest>(QUEUE_CAPACITY);
    let mut dialer = Arc::clone(dialer);
    if let Some(metrics) = metrics.clone() {
        dialer = Arc::new(CountingDialer { dialer, metrics });
    }
    let limit = Duration::from_millis(config.timeouts.request_ms);
    let peers = |purpose: &str| {
        let client_id = format!("raft-client-{}-{purpose}", config.node);
        Peers::new(Arc::clone(&dialer), client_id).with_setup_timeout(limit)
    };
    let client = Arc::new(QuorumClient {
        elections: peers("election"),
        fetches: peers("fetch"),
        limit,
        listener: config.listener.clone(),
        warned: AtomicBool::new(false),
        last_failure,
    });
    machine::spawn(async move {
        while let Some(outgoing) = requests.recv().await {
            let (client, commands) = (Arc::clone(&client), commands.clone());
            let metrics = metrics.clone();
            machine::spawn(async move {
                if let Some(metrics) = &metrics {
                    metrics.requests.inc();
                }
                let OutgoingRequest { id, to, endpoint, request } = outgoing;
                let event = match client.send(&address(to, endpoint), request).await {
                    RpcOutcome::Response(response) => Event::Response { id, response },
                    RpcOutcome::Refused => Event::Refused { id },
                    RpcOutcome::Unreachable => Event::Unreachable { id },
                    RpcOutcome::Unsupported => Event::Unsupported { id },
                };
                if let (Event::Response { .. }, Some(metrics)) = (&event, &metrics) {
                    metrics.responses.inc();
                }
                if let Some(commands) = commands.upgrade() {
                    // The thread may have stopped.
                    let _ = commands.send(Command::PeerEvent(event)).await;
                }
            });
        }
    });
    sender
}

fn address(to: Peer, endpoint: Endpoint) -> PeerAddress {
    let id = match to {
        Peer::Node(node) => node.0,
        // Bootstrap servers have no known node ID.
        Peer::Bootstrap(index) => -1 - i32::try_from(index).unwrap_or(0),
    };
    PeerAddress { id, host: endpoint.host, port: endpoint.port }
}
