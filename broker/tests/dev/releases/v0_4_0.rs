//! A data directory of 0.4.0 (c445cfe) with its default bucket.
//!
//! Besides what every archive contains, it has:
//!
//! * the tenant `shop`
//! * topic `promoted`, which a link copied and sealed with a control record
//! * topic `standby`, whose link is paused. Its last record is in an open transaction.
//! * packed backups: generation 1 is the weekly one, and generation 2 has `standby` too
//!
//! The source's producer 0 wrote the first record of both copies.

use std::sync::Arc;

use barnabas_client::cluster::{self, ClientConfig};
use barnabas_metadata::link::{DesiredState, LinkDefinition, LinkState};
use barnabas_runtime::network::TcpDialer;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::CreatableTopic;

use super::{KEEP_OFFSETS, assert_orders_and_offsets, fetch, unpack, values, write};
use crate::support::client::Client;
use crate::support::process::Process;
use crate::support::{eventually, requests};
use crate::{TIMEOUT, start};

const ARCHIVE: &[u8] = include_bytes!("../release-c445cfe.tar.gz");
const TOPIC_ID: &str = "UYFi0mY-RoOIZJfNM-Oleg";
const STANDBY: &str = "standby";

#[test]
fn reads_tenants_links_and_packed_backups() {
    let dir = tempfile::tempdir().expect("temp dir should be created");
    unpack(ARCHIVE, dir.path());
    let (mut broker, mut client) = start(&dir.path().join("data"), &[], &[KEEP_OFFSETS]);
    assert_orders_and_offsets(&mut client, TOPIC_ID);
    assert_eq!(values(&mut client, STANDBY, 0), ["copied"]);
    assert_eq!(write(&mut client, STANDBY), ErrorCode::POLICY_VIOLATION);
    check_tenant_and_fail_over(&broker);
    for (name, source) in [("weekly", "promoted@1"), ("latest", "standby@2")] {
        let restore_from = source.to_owned();
        client.create_all([CreatableTopic { restore_from, ..requests::topic(name, 0, -1, &[]) }]);
    }
    for topic in ["promoted", STANDBY, "weekly", "latest"] {
        eventually(TIMEOUT, || write(&mut client, topic) == ErrorCode::NONE);
    }
    assert_copies(&mut client);
    assert_eq!(broker.terminate(), Some(0));

    // The second start reads what this release wrote.
    let (_broker, mut client) = start(&dir.path().join("data"), &[], &[KEEP_OFFSETS]);
    assert_orders_and_offsets(&mut client, TOPIC_ID);
    assert_copies(&mut client);
}

fn assert_copies(client: &mut Client) {
    for topic in ["promoted", "weekly"] {
        eventually(TIMEOUT, || client.offset(topic, -2) == 0);
        assert_eq!(values(client, topic, 0), ["copied", "local"], "{topic}");
    }
    for topic in [STANDBY, "latest"] {
        eventually(TIMEOUT, || client.offset(topic, -2) == 0);
        assert_eq!(values(client, topic, 0), ["copied", "open", "local"], "{topic}");
        let aborted = fetch(client, topic, 0, 1).aborted_transactions.unwrap_or_default();
        assert!(aborted.iter().map(|it| it.first_offset).eq([1]), "{topic}: {aborted:?}");
    }
}

#[tokio::main(flavor = "current_thread")]
async fn check_tenant_and_fail_over(broker: &Process) {
    let config = ClientConfig::new("test", vec![("127.0.0.1".into(), broker.kafka().port())]);
    let admin = cluster::Client::new(Arc::new(TcpDialer), config);
    assert_eq!(admin.extensions_level().await.expect("level should be readable"), Some(2));
    assert_eq!(admin.tenant("shop").await.expect("tenant should exist").topic_prefixes, ["shop."]);
    let links = admin.links().await.expect("links should be readable");
    let states: Vec<_> = links.iter().map(|it| (it.name.as_str(), it.state())).collect();
    assert_eq!(states, [("promoted", LinkState::Promoted), (STANDBY, LinkState::Paused)]);
    let old = &links[1].definition;
    let new = LinkDefinition { state: DesiredState::FailedOver, ..old.clone() };
    admin.put_link(STANDBY, &new, Some(old)).await.expect("failover should start");
}
