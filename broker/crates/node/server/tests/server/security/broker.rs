//! A test broker with one topic that receives request frames directly, without sockets.

use std::fmt::Debug;
use std::io;
use std::path::Path;
use std::sync::Arc;

use barnabas_metadata::record::MetadataRecord;
use barnabas_net::{CompletedRequest, ListenerRole, Session};
use barnabas_partitions::LogDir;
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_server::access::Principal;
use barnabas_server::node::NodeParts;
use barnabas_server::{Node, api};
use barnabas_storage::{Disk, SimDisk};
use barnabas_wire::{ApiKey, Decoder, Frame, Message, Request, ResponseHeader, Uuid};
use futures::future::BoxFuture;

use super::samples;
use crate::support::{Member, Quorum, connection, parts, records};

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
    pub(super) fn connect(&self, listener: &str, role: ListenerRole) -> Box<dyn Session> {
        self.connect_as(Principal::anonymous(), listener, role)
    }

    /// Opens a connection as `principal`.
    pub(super) fn connect_as(
        &self,
        principal: Principal,
        listener: &str,
        role: ListenerRole,
    ) -> Box<dyn Session> {
        api::service(&self.member.node).connect(connection(principal, listener, role))
    }

    /// Sends an API's sample request. Returns the handler's result and the decoded response.
    pub(super) async fn call<R: Request>(
        &self,
        role: ListenerRole,
        version: i16,
    ) -> (CompletedRequest, R::Response) {
        self.send::<R>(role, version, samples::frame(R::KEY, version)).await
    }

    /// Like [`Self::call`], for any request frame.
    pub(super) async fn send<R: Request>(
        &self,
        role: ListenerRole,
        version: i16,
        frame: Frame,
    ) -> (CompletedRequest, R::Response) {
        let session = self.connect("PLAINTEXT", role);
        let pending = session.start(frame.bytes.slice(4..)).expect("request should be accepted");
        let handled = pending.await.expect("request should be handled");
        let outgoing = handled.outgoing.as_ref().expect("broker should respond");
        let mut decoder = Decoder::new(outgoing.frame.bytes.slice(4..));
        ResponseHeader::decode(&mut decoder, R::KEY, version).expect("header should decode");
        let response = R::Response::decode(&mut decoder, version).expect("message should decode");
        (handled, response)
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
                    let (_, response) =
                        self.call::<barnabas_wire::api::$request>(role, version).await;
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
