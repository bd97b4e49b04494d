//! A broker with one topic that reaches no other node.

use std::fmt::Debug;
use std::io;
use std::sync::Arc;

use barnabas_metadata::record::MetadataRecord;
use barnabas_net::{CompletedRequest, ListenerRole};
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_server::Node;
use barnabas_server::node::NodeParts;
use barnabas_storage::SimDisk;
use barnabas_wire::{ApiKey, Request, Uuid};
use futures::future::BoxFuture;

use super::samples;
use crate::support::{Broker, Builder, parts, records};

pub(super) const TOPIC: &str = "t";
pub(super) const TOPIC_ID: Uuid = Uuid([7; 16]);
pub(super) const NODE: i32 = 1;

/// Refuses all outgoing connections.
#[derive(Debug)]
struct RefusingDialer;

impl Dialer for RefusingDialer {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        Box::pin(std::future::ready(Err(io::Error::from(io::ErrorKind::ConnectionRefused))))
    }
}

/// Starts a broker after `change` has customized its node.
pub(super) async fn start(change: impl FnOnce(&mut Node)) -> Broker {
    start_with(&[], change).await
}

/// Like [`start`], with additional metadata records.
pub(super) async fn start_with(more: &[MetadataRecord], change: impl FnOnce(&mut Node)) -> Broker {
    let parts = NodeParts { dialer: Arc::new(RefusingDialer), ..parts() };
    let builder = Builder::new(parts).on_sim_disk(SimDisk::new(1)).customize(change);
    let broker = builder.start(&records::topic(TOPIC, TOPIC_ID, 1, &[NODE])).await;
    broker.commit(more).await;
    broker
}

impl Broker {
    /// Sends an API's sample request on a new connection.
    pub(super) async fn sample<R: Request>(
        &self,
        role: ListenerRole,
        version: i16,
    ) -> (R::Response, CompletedRequest) {
        let frame = samples::frame(R::KEY, version).bytes.slice(4..);
        let client = self.local("PLAINTEXT", role);
        client.exchange::<R>(version, frame).await.expect("request should be handled")
    }

    /// Returns the pretty-printed response to an API's sample request.
    pub(super) async fn sample_response(
        &self,
        role: ListenerRole,
        key: ApiKey,
        version: i16,
    ) -> String {
        macro_rules! visit {
            ($($request:ident)*) => {$(
                if key == <barnabas_wire::api::$request as Request>::KEY {
                    let (response, _) =
                        self.sample::<barnabas_wire::api::$request>(role, version).await;
                    return text(&response);
                }
            )*};
        }
        barnabas_wire::for_each_request!(visit);
        panic!("{key} has no request")
    }
}

fn text(response: &impl Debug) -> String {
    format!("{response:#?}")
}
