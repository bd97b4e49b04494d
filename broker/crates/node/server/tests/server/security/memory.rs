//! Which connections and requests are subject to the memory for clients' responses.

use barnabas_net::{ConnectionContext, ListenerRole};
use barnabas_security::Principal;
use barnabas_server::node::HttpApis;
use barnabas_wire::Uuid;
use barnabas_wire::api::metadata::MetadataRequestTopic;
use barnabas_wire::api::{FetchRequest, ListGroupsRequest, MetadataRequest};

use super::broker::{self, NODE, TOPIC};
use super::http_api::cluster_action;
use crate::support::{Broker, LocalClient, connection, deny_by_default, frame, records, requests};

async fn start(has_authorizer: bool) -> Broker {
    let acls = [cluster_action("User:broker")];
    let started = broker::start_with(&acls, |node| {
        if has_authorizer {
            node.security.authorizer = deny_by_default();
        }
        node.http_apis = HttpApis::new("NODES", []);
    });
    started.await
}

fn connect(broker: &Broker, user: &str, listener: &str, is_internal: bool) -> LocalClient {
    let context = connection(Principal::user(user), listener, ListenerRole::Broker);
    LocalClient::new(&broker.node, ConnectionContext { is_internal, ..context })
}

#[tokio::test]
async fn recognizes_nodes_by_listener_and_authorization() {
    let fetch = FetchRequest { replica_id: 2, ..requests::fetch(TOPIC, Uuid::ZERO, &[(0, 0)]) };
    // Whether the peer is a node without a broker's client ID, and with one.
    for (has_authorizer, user, listener, is_dedicated, expected) in [
        (true, "broker", "NODES", true, [true, true]),
        (true, "broker", "NODES", false, [false, true]),
        (true, "broker", "CLIENTS", false, [false, false]),
        (true, "ann", "NODES", true, [false, false]),
        (true, "ann", "NODES", false, [false, false]),
        (false, "ann", "NODES", true, [true, true]),
        (false, "ANONYMOUS", "NODES", true, [false, true]),
        (false, "ANONYMOUS", "NODES", false, [false, true]),
        (false, "broker", "CLIENTS", false, [false, false]),
    ] {
        let broker = start(has_authorizer).await;
        let client = connect(&broker, user, listener, is_dedicated);
        client.0.admit().unwrap();
        client.call(12, &fetch).await;
        let is_unnamed_node = client.0.is_node();
        client.call_as_broker(12, &MetadataRequest::default()).await.unwrap();
        let case = (has_authorizer, user, listener, is_dedicated);
        assert_eq!([is_unnamed_node, client.0.is_node()], expected, "{case:?}");
    }
}

#[tokio::test]
async fn only_large_queries_wait_for_memory() {
    let broker = start(false).await;
    broker.commit(&records::topic("wide", Uuid([8; 16]), 2_000, &[NODE + 1])).await;
    let metadata = |name: Option<&str>| {
        let topic = |name: &str| MetadataRequestTopic {
            name: Some(name.to_owned()),
            ..MetadataRequestTopic::default()
        };
        let topics = name.map(|name| vec![topic(name)]);
        frame(12, &MetadataRequest { topics, ..MetadataRequest::default() })
    };
    let client = connect(&broker, "ann", "CLIENTS", false);
    for (what, frame, is_large) in [
        ("a small topic", metadata(Some(TOPIC)), false),
        ("a wide topic", metadata(Some("wide")), true),
        ("all topics", metadata(None), true),
        ("offsets of a topic", frame(8, &requests::offset_fetch("g", Some(TOPIC))), false),
        ("all offsets", frame(8, &requests::offset_fetch("g", None)), true),
        ("all groups", frame(4, &ListGroupsRequest::default()), true),
        ("a coordinator", frame(4, &requests::find_coordinator("g")), false),
        ("a fetch", frame(12, &requests::fetch(TOPIC, Uuid::ZERO, &[(0, 0)])), false),
    ] {
        assert_eq!(client.0.has_large_response(&frame), is_large, "{what}");
    }
}
