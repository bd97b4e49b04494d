//! Group tests against a `dev` broker process: on-demand creation of the offsets topic, and
//! membership across restarts.

#![expect(clippy::expect_used, reason = "a test fails by panicking")]

mod page;
mod releases;
#[path = "../support/mod.rs"]
mod support;

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::time::{Duration, Instant};

use barnabas_wire::api::create_topics::{CreatableTopic, CreateTopicsRequest};
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::heartbeat::HeartbeatRequest;
use barnabas_wire::api::join_group::{
    JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse,
};
use barnabas_wire::api::leave_group::{LeaveGroupRequest, MemberIdentity};
use barnabas_wire::api::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use barnabas_wire::api::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};
use barnabas_wire::api::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use barnabas_wire::{ApiKey, Decoder, ErrorCode, Message, Request, ResponseHeader, encode_request};
use bytes::Bytes;
use rustix::process::Signal;

use support::TIMEOUT;
use support::process::{Process, broker};

const GROUP: &str = "g";
const TOPIC: &str = "t";

/// The latest version of a request that the broker accepts.
fn version<R: Request>() -> i16 {
    // Version 6 is for two-phase commit.
    if R::KEY == ApiKey::InitProducerId { 5 } else { R::VERSIONS.max }
}

/// A client's connection.
struct Connection(TcpStream);

impl Connection {
    fn send<R: Request>(&self, request: &R) {
        let version = version::<R>();
        let frame =
            encode_request(version, 1, Some("app"), request).expect("request should encode");
        (&self.0).write_all(&frame.bytes).expect("request should be sent");
    }

    fn receive<R: Request>(&self) -> R::Response {
        let mut size = [0; 4];
        (&self.0).read_exact(&mut size).expect("response should arrive");
        let mut body = vec![0; u32::from_be_bytes(size) as usize];
        (&self.0).read_exact(&mut body).expect("response should arrive");
        let version = version::<R>();
        let mut decoder = Decoder::new(Bytes::from(body));
        ResponseHeader::decode(&mut decoder, R::KEY, version).expect("header should decode");
        R::Response::decode(&mut decoder, version).expect("response should decode")
    }

    fn call<R: Request>(&self, request: &R) -> R::Response {
        self.send(request);
        self.receive::<R>()
    }
}

struct Broker {
    process: Process,
    client: Connection,
}

impl Broker {
    fn start(dir: &Path) -> Self {
        Self::start_with(dir, &[], &[])
    }

    fn start_with(dir: &Path, flags: &[&str], overrides: &[&str]) -> Self {
        let process = Process::dev_as(&mut broker(&[]), dir, flags, overrides);
        let client = TcpStream::connect(process.kafka()).expect("connect should succeed");
        client.set_read_timeout(Some(TIMEOUT)).expect("read timeout should be set");
        Self { process, client: Connection(client) }
    }

    fn call<R: Request>(&self, request: &R) -> R::Response {
        self.client.call(request)
    }

    /// Retries while the response has a retriable error.
    fn call_with_retry<R: Request>(
        &self,
        request: &R,
        error: impl Fn(&R::Response) -> ErrorCode,
    ) -> R::Response {
        let start = Instant::now();
        loop {
            let response = self.call(request);
            if !error(&response).is_retriable() {
                return response;
            }
            assert!(start.elapsed() < TIMEOUT, "still failing: {:?}", error(&response));
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    fn join(&self) -> JoinGroupResponse {
        let find = FindCoordinatorRequest {
            coordinator_keys: vec![GROUP.into()],
            ..FindCoordinatorRequest::default()
        };
        let found = self.call_with_retry(&find, |found| found.coordinators[0].error_code);
        assert_eq!(found.coordinators[0].error_code, ErrorCode::NONE);
        let first = self.call_with_retry(&join_request(""), |response| response.error_code);
        assert_eq!(first.error_code, ErrorCode::MEMBER_ID_REQUIRED);
        self.call(&join_request(&first.member_id))
    }

    fn committed(&self) -> i64 {
        let request = OffsetFetchRequest {
            groups: vec![OffsetFetchRequestGroup {
                group_id: GROUP.into(),
                topics: None,
                ..OffsetFetchRequestGroup::default()
            }],
            ..OffsetFetchRequest::default()
        };
        let response = self.call_with_retry(&request, |response| response.groups[0].error_code);
        response.groups[0].topics[0].partitions[0].committed_offset
    }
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

fn sync_request(joined: &JoinGroupResponse) -> SyncGroupRequest {
    SyncGroupRequest {
        group_id: GROUP.into(),
        generation_id: joined.generation_id,
        member_id: joined.member_id.clone(),
        protocol_type: joined.protocol_type.clone(),
        protocol_name: joined.protocol_name.clone(),
        assignments: vec![SyncGroupRequestAssignment {
            member_id: joined.member_id.clone(),
            assignment: Bytes::from_static(b"all"),
        }],
        ..SyncGroupRequest::default()
    }
}

fn create_topic(broker: &Broker) -> barnabas_wire::Uuid {
    let topic = CreatableTopic {
        name: TOPIC.into(),
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: 30_000,
        ..CreateTopicsRequest::default()
    };
    let created = broker.call(&request);
    assert_eq!(created.topics[0].error_code, ErrorCode::NONE);
    created.topics[0].topic_id
}

#[test]
fn membership_survives_broker_crash() {
    let dir = tempfile::tempdir().expect("temp dir should be created");
    let broker = Broker::start(dir.path());
    let topic_id = create_topic(&broker);
    let joined = broker.join();
    assert_eq!((joined.error_code, joined.generation_id), (ErrorCode::NONE, 1));
    assert_eq!(broker.call(&sync_request(&joined)).error_code, ErrorCode::NONE);
    let commit = OffsetCommitRequest {
        group_id: GROUP.into(),
        generation_id_or_member_epoch: joined.generation_id,
        member_id: joined.member_id.clone(),
        topics: vec![OffsetCommitRequestTopic {
            topic_id,
            partitions: vec![OffsetCommitRequestPartition {
                committed_offset: 42,
                ..OffsetCommitRequestPartition::default()
            }],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    };
    let committed = broker.call(&commit);
    assert_eq!(committed.topics[0].partitions[0].error_code, ErrorCode::NONE);
    broker.process.send(Signal::KILL);
    drop(broker);

    let broker = Broker::start(dir.path());
    assert_eq!(broker.committed(), 42);
    let heartbeat = HeartbeatRequest {
        group_id: GROUP.into(),
        generation_id: joined.generation_id,
        member_id: joined.member_id.clone(),
        ..HeartbeatRequest::default()
    };
    assert_eq!(broker.call(&heartbeat).error_code, ErrorCode::NONE);
    assert_eq!(broker.call(&sync_request(&joined)).assignment, b"all".as_slice());
}

/// Heartbeats on another connection until a rebalance starts.
fn await_rebalance(broker: &Broker, joined: &JoinGroupResponse) {
    let address = broker.client.0.peer_addr().expect("client should be connected");
    let heartbeat = HeartbeatRequest {
        group_id: GROUP.into(),
        generation_id: joined.generation_id,
        member_id: joined.member_id.clone(),
        ..HeartbeatRequest::default()
    };
    let other = Connection(TcpStream::connect(address).expect("connect should succeed"));
    let start = Instant::now();
    while other.call(&heartbeat).error_code != ErrorCode::REBALANCE_IN_PROGRESS {
        assert!(start.elapsed() < TIMEOUT, "no rebalance began");
    }
}

#[test]
fn pending_join_does_not_block_shutdown() {
    let dir = tempfile::tempdir().expect("temp dir should be created");
    let mut broker = Broker::start(dir.path());
    let joined = broker.join();
    assert_eq!(broker.call(&sync_request(&joined)).error_code, ErrorCode::NONE);
    let second = broker.call(&join_request(""));
    // This join waits for the first member, which never rejoins.
    broker.client.send(&join_request(&second.member_id));
    await_rebalance(&broker, &joined);
    broker.process.send(Signal::TERM);
    let response = broker.client.receive::<JoinGroupRequest>();
    assert_eq!(response.error_code, ErrorCode::NOT_COORDINATOR);
    let start = Instant::now();
    assert_eq!(broker.process.wait(), Some(0));
    assert!(
        start.elapsed() < Duration::from_secs(9),
        "shutdown should not wait for the drain timeout"
    );
}

#[test]
fn leave_group_completes_pending_join() {
    let dir = tempfile::tempdir().expect("temp dir should be created");
    let broker = Broker::start(dir.path());
    let joined = broker.join();
    assert_eq!(broker.call(&sync_request(&joined)).error_code, ErrorCode::NONE);
    let second = broker.call(&join_request(""));
    broker.client.send(&join_request(&second.member_id));
    await_rebalance(&broker, &joined);
    let members = vec![MemberIdentity { member_id: second.member_id, ..Default::default() }];
    let leave =
        LeaveGroupRequest { group_id: GROUP.into(), members, ..LeaveGroupRequest::default() };
    broker.client.send(&leave);
    // The first member never rejoins, so only LeaveGroup can complete the join in time.
    let response = broker.client.receive::<JoinGroupRequest>();
    assert_eq!(response.error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    let left = broker.client.receive::<LeaveGroupRequest>();
    assert_eq!((left.error_code, left.members[0].error_code), (ErrorCode::NONE, ErrorCode::NONE));
}
