//! Carries the quorum's requests to its members and the answers back to the metadata thread.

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
use super::rpc::{Carrier, Reply};
use super::traffic::CountingDialer;

/// Requests that may wait to be sent: the core has one under way per peer, and starts over with
/// each change of its role.
const QUEUE: usize = 256;

/// A request of the core.
#[derive(Debug)]
pub(super) struct Outgoing {
    pub(super) id: RequestId,
    pub(super) to: Peer,
    pub(super) endpoint: Endpoint,
    pub(super) request: Request,
}

/// Starts the transport; it ends when the metadata thread does.
pub(super) fn start(
    dialer: &Arc<dyn Dialer>,
    config: &Config,
    metrics: Option<ChannelMetrics>,
    commands: mpsc::WeakSender<Command>,
    last_failure: watch::Sender<Option<String>>,
) -> mpsc::Sender<Outgoing> {
    let (sender, mut requests) = mpsc::channel::<Outgoing>(QUEUE);
    let mut dialer = Arc::clone(dialer);
    if let Some(metrics) = metrics.clone() {
        dialer = Arc::new(CountingDialer { dialer, metrics });
    }
    let limit = Duration::from_millis(config.timeouts.request_ms);
    let peers = |purpose: &str| {
        let client_id = format!("raft-client-{}-{purpose}", config.node);
        Peers::new(Arc::clone(&dialer), client_id).with_setup_limit(limit)
    };
    let carrier = Arc::new(Carrier {
        elections: peers("election"),
        fetches: peers("fetch"),
        limit,
        listener: config.listener.clone(),
        warned: AtomicBool::new(false),
        last_failure,
    });
    machine::spawn(async move {
        while let Some(outgoing) = requests.recv().await {
            let (carrier, commands) = (Arc::clone(&carrier), commands.clone());
            let metrics = metrics.clone();
            machine::spawn(async move {
                if let Some(metrics) = &metrics {
                    metrics.requests.inc();
                }
                let Outgoing { id, to, endpoint, request } = outgoing;
                let event = match carrier.ask(&address(to, endpoint), request).await {
                    Reply::Answered(response) => Event::Response { id, response },
                    Reply::Refused => Event::Refused { id },
                    Reply::Unreachable => Event::Unreachable { id },
                    Reply::Unsupported => Event::Unsupported { id },
                };
                if let (Event::Response { .. }, Some(metrics)) = (&event, &metrics) {
                    metrics.responses.inc();
                }
                if let Some(commands) = commands.upgrade() {
                    // The thread may have stopped.
                    let _ = commands.send(Command::Answered(event)).await;
                }
            });
        }
    });
    sender
}

fn address(to: Peer, endpoint: Endpoint) -> PeerAddress {
    let id = match to {
        Peer::Node(node) => node.0,
        // Of these only the place is known.
        Peer::Bootstrap(index) => -1 - i32::try_from(index).unwrap_or(0),
    };
    PeerAddress { id, host: endpoint.host, port: endpoint.port }
}
