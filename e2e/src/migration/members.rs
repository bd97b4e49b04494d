//! Members of every group type keep their sessions when the other system takes over.

use std::time::Duration;

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::system::System;
use barnabas_wire::api::join_group::JoinGroupRequestProtocol;
use barnabas_wire::api::streams_group_heartbeat::{Subtopology, Topology};
use barnabas_wire::api::sync_group::SyncGroupRequestAssignment;
use barnabas_wire::api::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, FindCoordinatorRequest,
    HeartbeatRequest, JoinGroupRequest, ShareGroupHeartbeatRequest, StreamsGroupHeartbeatRequest,
    SyncGroupRequest,
};
use bytes::Bytes;

use super::server::{Release, Server};

const TOPIC: &str = "orders";
const TIMEOUT: Duration = Duration::from_secs(120);
/// Outlasts the test.
const SESSION_MS: i32 = 1_800_000;
/// The member type of KIP-848 members in ConsumerGroupDescribe.
const CONSUMER_PROTOCOL: i8 = 1;

/// Joins at epoch 0, and otherwise sends a heartbeat. Returns the member's next epoch.
type Heartbeat = fn(&mut Connection, &mut Member) -> Result<i32>;

const GROUP_TYPES: [(&str, Heartbeat); 4] =
    [("classic", classic), ("consumer", consumer), ("share", share), ("streams", streams)];

/// The only member of a group. Never rejoins.
struct Member {
    group: String,
    id: String,
    epoch: i32,
}

/// Each system adds a group of every type, and must accept the members of all earlier groups.
pub(super) fn run(barnabas: &System) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let server = Server::format(dir.path(), Release::Current)?;
    let connect = || Connection::open(&server.bootstrap());
    let mut members: Vec<(Member, Heartbeat)> = Vec::new();
    for (round, system) in [System::Apache, barnabas.clone(), System::Apache].iter().enumerate() {
        let mut node = server.start(system)?;
        if round == 0 {
            until("the topic is created", TIMEOUT, || {
                connect()?.create_replicated(TOPIC, 1, 1, &[])?;
                Ok(None)
            })?;
        }
        for (kind, heartbeat) in GROUP_TYPES {
            let group = format!("{kind}-{round}");
            members.push((Member { group, id: "member".to_owned(), epoch: 0 }, heartbeat));
        }
        for (member, heartbeat) in &mut members {
            let what = format!("{} accepts the member of {}", system.name(), member.group);
            until(&what, TIMEOUT, || {
                let mut broker = connect()?;
                // Creates `__consumer_offsets`.
                let key = member.group.clone();
                broker.request(&FindCoordinatorRequest { key, ..Default::default() }, 3)?;
                member.epoch = heartbeat(&mut broker, member)?;
                Ok(None)
            })
            .context(server.tail())?;
        }
        node.terminate()?;
    }
    Ok(())
}

fn classic(broker: &mut Connection, member: &mut Member) -> Result<i32> {
    if member.epoch == 0 {
        return join_classic(broker, member);
    }
    let request = HeartbeatRequest {
        group_id: member.group.clone(),
        generation_id: member.epoch,
        member_id: member.id.clone(),
        group_instance_id: None,
    };
    let response = broker.request(&request, 3)?;
    ensure!(response.error_code.is_none(), "{response:?}");
    Ok(member.epoch)
}

fn join_classic(broker: &mut Connection, member: &mut Member) -> Result<i32> {
    let data = Bytes::from_static(b"data");
    let protocol = JoinGroupRequestProtocol { name: "plain".to_owned(), metadata: data.clone() };
    let join = JoinGroupRequest {
        group_id: member.group.clone(),
        session_timeout_ms: SESSION_MS,
        rebalance_timeout_ms: SESSION_MS,
        protocol_type: "test".to_owned(),
        protocols: vec![protocol],
        ..JoinGroupRequest::default()
    };
    let joined = broker.request(&join, 3)?;
    ensure!(joined.error_code.is_none(), "{joined:?}");
    member.id = joined.member_id;
    let assignment = SyncGroupRequestAssignment { member_id: member.id.clone(), assignment: data };
    let sync = SyncGroupRequest {
        group_id: member.group.clone(),
        generation_id: joined.generation_id,
        member_id: member.id.clone(),
        assignments: vec![assignment],
        ..SyncGroupRequest::default()
    };
    let synced = broker.request(&sync, 3)?;
    ensure!(synced.error_code.is_none(), "{synced:?}");
    Ok(joined.generation_id)
}

fn consumer(broker: &mut Connection, member: &mut Member) -> Result<i32> {
    let mut request = ConsumerGroupHeartbeatRequest {
        group_id: member.group.clone(),
        member_id: member.id.clone(),
        member_epoch: member.epoch,
        ..ConsumerGroupHeartbeatRequest::default()
    };
    if member.epoch == 0 {
        let timeout = SESSION_MS.to_string();
        broker.set_group_config(&member.group, "consumer.session.timeout.ms", &timeout)?;
        request.rebalance_timeout_ms = SESSION_MS;
        request.subscribed_topic_names = Some(vec![TOPIC.to_owned()]);
        request.topic_partitions = Some(Vec::new());
    } else {
        let group_ids = vec![member.group.clone()];
        let describe = ConsumerGroupDescribeRequest { group_ids, ..Default::default() };
        let groups = broker.request(&describe, 1)?.groups;
        let is_intact = groups
            .iter()
            .flat_map(|group| &group.members)
            .any(|it| it.member_type == CONSUMER_PROTOCOL && it.subscribed_topic_names == [TOPIC]);
        ensure!(is_intact, "{groups:?}");
    }
    let response = broker.request(&request, 1)?;
    ensure!(response.error_code.is_none(), "{response:?}");
    Ok(response.member_epoch)
}

fn share(broker: &mut Connection, member: &mut Member) -> Result<i32> {
    let timeout = SESSION_MS.to_string();
    broker.set_group_config(&member.group, "share.session.timeout.ms", &timeout)?;
    let request = ShareGroupHeartbeatRequest {
        group_id: member.group.clone(),
        member_id: member.id.clone(),
        member_epoch: member.epoch,
        rack_id: None,
        subscribed_topic_names: (member.epoch == 0).then(|| vec![TOPIC.to_owned()]),
    };
    let response = broker.request(&request, 1)?;
    ensure!(response.error_code.is_none(), "{response:?}");
    Ok(response.member_epoch)
}

fn streams(broker: &mut Connection, member: &mut Member) -> Result<i32> {
    let mut request = StreamsGroupHeartbeatRequest {
        group_id: member.group.clone(),
        member_id: member.id.clone(),
        member_epoch: member.epoch,
        ..StreamsGroupHeartbeatRequest::default()
    };
    if member.epoch == 0 {
        request = streams_join(request, TOPIC);
    }
    let response = broker.request(&request, 0)?;
    ensure!(response.error_code.is_none(), "{response:?}");
    Ok(response.member_epoch)
}

/// The first heartbeat of a streams member whose topology reads `topic`.
pub(super) fn streams_join(
    member: StreamsGroupHeartbeatRequest,
    topic: &str,
) -> StreamsGroupHeartbeatRequest {
    let subtopology = Subtopology {
        subtopology_id: "0".to_owned(),
        source_topics: vec![topic.to_owned()],
        ..Subtopology::default()
    };
    StreamsGroupHeartbeatRequest {
        rebalance_timeout_ms: 30_000,
        topology: Some(Topology { epoch: 0, subtopologies: vec![subtopology] }),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        process_id: Some("process".to_owned()),
        ..member
    }
}
