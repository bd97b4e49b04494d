//! Group tests against a `dev` broker process: on-demand creation of the offsets topic, and
//! membership across restarts.

#![expect(clippy::expect_used, reason = "a test fails by panicking")]

mod dataset;
mod page;
mod releases;
#[path = "../support/mod.rs"]
mod support;

use std::path::Path;
use std::time::{Duration, Instant};

use barnabas_wire::ErrorCode;
use barnabas_wire::api::join_group::{
    JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse,
};
use barnabas_wire::api::leave_group::LeaveGroupRequest;
use barnabas_wire::api::offset_commit::OffsetCommitRequest;
use barnabas_wire::api::sync_group::SyncGroupResponse;
use bytes::Bytes;
use rustix::process::Signal;

use support::client::Client;
use support::process::{Process, broker};
use support::{TIMEOUT, eventually, requests};

const GROUP: &str = "g";
const TOPIC: &str = "t";

fn start(dir: &Path, flags: &[&str], overrides: &[&str]) -> (Process, Client) {
    let process = Process::dev_as(&mut broker(&[]), dir, flags, overrides);
    let client = process.client();
    (process, client)
}

fn join(client: &mut Client) -> JoinGroupResponse {
    let find = requests::find_coordinator(GROUP);
    let found = client.call_with_retry(&find, |found| found.coordinators[0].error_code);
    assert_eq!(found.coordinators[0].error_code, ErrorCode::NONE);
    let first = client.call_with_retry(&join_request(""), |response| response.error_code);
    assert_eq!(first.error_code, ErrorCode::MEMBER_ID_REQUIRED);
    client.call_latest(&join_request(&first.member_id))
}

fn sync(client: &mut Client, joined: &JoinGroupResponse) -> SyncGroupResponse {
    client.call_latest(&requests::sync_group(GROUP, joined))
}

fn join_request(member_id: &str) -> JoinGroupRequest {
    JoinGroupRequest {
        group_id: GROUP.into(),
        session_timeout_ms: 60_000,
        rebalance_timeout_ms: 60_000,
        member_id: member_id.into(),
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".into(), metadata: Bytes::new() }],
        ..JoinGroupRequest::default()
    }
}

#[test]
fn membership_survives_broker_crash() {
    let dir = tempfile::tempdir().expect("temp dir should be created");
    let (broker, mut client) = start(dir.path(), &[], &[]);
    let created = client.create_topic(requests::topic(TOPIC, 1, 1, &[]));
    assert_eq!(created.error_code, ErrorCode::NONE);
    let joined = join(&mut client);
    assert_eq!((joined.error_code, joined.generation_id), (ErrorCode::NONE, 1));
    assert_eq!(sync(&mut client, &joined).error_code, ErrorCode::NONE);
    let commit = OffsetCommitRequest {
        generation_id_or_member_epoch: joined.generation_id,
        member_id: joined.member_id.clone(),
        ..requests::offset_commit(GROUP, TOPIC, created.topic_id, 42)
    };
    let committed = client.call_latest(&commit);
    assert_eq!(committed.topics[0].partitions[0].error_code, ErrorCode::NONE);
    broker.send(Signal::KILL);
    drop(broker);

    let (_broker, mut client) = start(dir.path(), &[], &[]);
    assert_eq!(client.committed(GROUP, TOPIC), [42]);
    let heartbeat = requests::heartbeat(GROUP, &joined);
    assert_eq!(client.call_latest(&heartbeat).error_code, ErrorCode::NONE);
    assert_eq!(sync(&mut client, &joined).assignment, joined.member_id);
}

/// Heartbeats on another connection until a rebalance starts.
fn await_rebalance(broker: &Process, joined: &JoinGroupResponse) {
    let (mut other, heartbeat) = (broker.client(), requests::heartbeat(GROUP, joined));
    eventually(TIMEOUT, || {
        other.call_latest(&heartbeat).error_code == ErrorCode::REBALANCE_IN_PROGRESS
    });
}

#[test]
fn pending_join_does_not_block_shutdown() {
    let dir = tempfile::tempdir().expect("temp dir should be created");
    let (mut broker, mut client) = start(dir.path(), &[], &[]);
    let joined = join(&mut client);
    assert_eq!(sync(&mut client, &joined).error_code, ErrorCode::NONE);
    let second = client.call_latest(&join_request(""));
    // This join waits for the first member, which never rejoins.
    client.send(&join_request(&second.member_id));
    await_rebalance(&broker, &joined);
    broker.send(Signal::TERM);
    let response = client.receive::<JoinGroupRequest>();
    assert_eq!(response.error_code, ErrorCode::NOT_COORDINATOR);
    let start = Instant::now();
    assert_eq!(broker.wait(), Some(0));
    assert!(
        start.elapsed() < Duration::from_secs(9),
        "shutdown should not wait for the drain timeout"
    );
}

#[test]
fn leave_group_completes_pending_join() {
    let dir = tempfile::tempdir().expect("temp dir should be created");
    let (broker, mut client) = start(dir.path(), &[], &[]);
    let joined = join(&mut client);
    assert_eq!(sync(&mut client, &joined).error_code, ErrorCode::NONE);
    let second = client.call_latest(&join_request(""));
    client.send(&join_request(&second.member_id));
    await_rebalance(&broker, &joined);
    client.send(&requests::leave_group(GROUP, &second.member_id));
    // The first member never rejoins, so only LeaveGroup can complete the join in time.
    let response = client.receive::<JoinGroupRequest>();
    assert_eq!(response.error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    let left = client.receive::<LeaveGroupRequest>();
    assert_eq!((left.error_code, left.members[0].error_code), (ErrorCode::NONE, ErrorCode::NONE));
}
