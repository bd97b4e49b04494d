//! A test broker with one topic that receives request frames directly, without sockets.

use std::fmt::Debug;
use std::io;
use std::path::Path;
use std::sync::Arc;

use barnabas_metadata::record::MetadataRecord;
use barnabas_net::{CompletedRequest, ListenerRole};
use barnabas_partitions::LogDir;
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_server::Node;
use barnabas_server::access::Principal;
use barnabas_server::node::NodeParts;
use barnabas_storage::{Disk, SimDisk};
use barnabas_wire::{ApiKey, Request, Uuid};
use futures::future::BoxFuture;

use super::samples;
use crate::support::{LocalClient, Member, Quorum, connection, parts, records};

pub(super) const TOPIC: &str = "t";
pub(super) const TOPIC_ID: Uuid = Uuid([7; 16]);
pub(super) const NODE: i32 = 1;
pub(super) const DIR_ID: Uuid = Uuid([9; 16]);

/// Refuses all outgoing connections.
#[derive(Debug)]
struct RefusingDialer;

impl Dialer for RefusingDialer {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        Box::pin(std::future::ready(Err(io::Error::from(io::ErrorKind::ConnectionRefused))))
    }
}

pub(super) struct Broker {
    member: Member,
    quorum: Arc<Quorum>,
}

impl Broker {
    /// Starts a broker after `change` has customized its node.
    pub(super) async fn start(change: impl FnOnce(&mut Node)) -> Self {
        Self::start_with(Vec::new(), change).await
    }

    /// Like [`Self::start`], with additional metadata records.
    pub(super) async fn start_with(
        more: Vec<MetadataRecord>,
        change: impl FnOnce(&mut Node),
    ) -> Self {
        let (disk, path) = (SimDisk::new(1), Path::new("/data"));
        disk.create_dir(path).expect("directory should be created");
        let dir = LogDir::open(Arc::new(disk), path, DIR_ID, 1);
        let dirs = vec![Arc::new(dir.expect("log directory should open"))];
        let mut node = Node::new(NodeParts { dirs, dialer: Arc::new(RefusingDialer), ..parts() });
        change(&mut node);
        let quorum = Quorum::start().await;
        let member = Member::join(node, &quorum).await;
        quorum.commit(&records::topic(TOPIC, TOPIC_ID, 1, &[NODE])).await;
        quorum.commit(&more).await;
        Self { member, quorum }
    }

    pub(super) fn node(&self) -> &Arc<Node> {
        &self.member.node
    }

    /// Changes the metadata.
    pub(super) async fn commit(&self, records: &[MetadataRecord]) {
        self.quorum.commit(records).await;
    }

    /// Whether one of its tasks has panicked.
    pub(super) fn has_panicked(&mut self) -> bool {
        self.member.has_panicked()
    }

    /// Opens an anonymous connection.
    pub(super) fn connect(&self, listener: &str, role: ListenerRole) -> LocalClient {
        self.connect_as(Principal::anonymous(), listener, role)
    }

    /// Opens a connection as `principal`.
    pub(super) fn connect_as(
        &self,
        principal: Principal,
        listener: &str,
        role: ListenerRole,
    ) -> LocalClient {
        LocalClient::new(&self.member.node, connection(principal, listener, role))
    }

    /// Sends a request on a new client connection.
    pub(super) async fn call<R: Request>(&self, version: i16, request: &R) -> R::Response {
        self.connect("PLAINTEXT", ListenerRole::Broker).call(version, request).await
    }

    /// Sends an API's sample request on a new connection.
    pub(super) async fn sample<R: Request>(
        &self,
        role: ListenerRole,
        version: i16,
    ) -> (R::Response, CompletedRequest) {
        let frame = samples::frame(R::KEY, version).bytes.slice(4..);
        let client = self.connect("PLAINTEXT", role);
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
