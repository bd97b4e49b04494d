//! State whose records changed in Kafka 4.4: feature levels, ACLs, controller registrations and
//! streams groups.

use std::collections::BTreeSet;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;
use barnabas_wire::api::controller_registration::Listener;
use barnabas_wire::api::create_acls::AclCreation;
use barnabas_wire::api::{
    ApiVersionsRequest, ControllerRegistrationRequest, CreateAclsRequest, DescribeAclsRequest,
    DescribeClusterRequest, ListGroupsRequest, StreamsGroupDescribeRequest,
    StreamsGroupHeartbeatRequest, UnregisterControllerRequest,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::members::streams_join;
use super::server::{Release, Server};

/// Wire values of ACL fields.
const ANY: i8 = 1;
const TOPIC: i8 = 2;
const LITERAL: i8 = 3;
const READ: i8 = 3;
const DENY: i8 = 2;
/// The endpoint type in DescribeCluster.
const CONTROLLERS: i8 = 2;
const STATIC_LEAVE_EPOCH: i32 = -2;
const FORMAT_VERSION: &str = "barnabas.format.version";

/// Adds to each kind of state. Rounds count from 0.
pub(super) fn add(server: &Server, round: u8) -> Result<()> {
    let is_current = server.release() == Release::Current;
    let mut broker = Connection::open(&server.bootstrap())?;
    let host = if is_current { format!("10.{round}.0.0/16") } else { format!("10.{round}.0.1") };
    let creations = vec![AclCreation {
        resource_type: TOPIC,
        resource_name: "plain".to_owned(),
        resource_pattern_type: LITERAL,
        principal: "User:app".to_owned(),
        host,
        operation: READ,
        permission_type: DENY,
    }];
    let created = broker.request(&CreateAclsRequest { creations }, 3)?;
    ensure!(created.results.iter().all(|it| it.error_code.is_none()), "{created:?}");

    let controller_id = 100 + i32::from(round);
    register_controller(server, controller_id)?;
    if is_current {
        // Kafka's first registration is removed by Barnabas, and that of Barnabas by Kafka.
        let request = UnregisterControllerRequest { controller_id: controller_id - 1 };
        let found = broker.request(&request, 0)?.error_code;
        let expected =
            if round == 0 { ErrorCode::CONTROLLER_ID_NOT_REGISTERED } else { ErrorCode::NONE };
        ensure!(found == expected, "{request:?}: {found}");
        let (topic, group) = (format!("dlq.{round}"), "member-share");
        broker.set_group_config(group, "errors.deadletterqueue.topic.name", &topic)?;
    }
    join_streams_group(&mut broker, round, is_current)
}

/// Returns the state as sorted lines. The group coordinators must have loaded.
pub(super) fn dump(server: &Server) -> Result<String> {
    let mut broker = Connection::open(&server.bootstrap())?;
    let mut lines = BTreeSet::new();
    let versions = ApiVersionsRequest {
        client_software_name: "barnabas-e2e".to_owned(),
        client_software_version: "1".to_owned(),
        ..ApiVersionsRequest::default()
    };
    let features = broker.request(&versions, 4)?;
    // Only Barnabas reports the format version, which a takeover from Kafka raises.
    let has_format = features.supported_features.iter().any(|it| it.name == FORMAT_VERSION);
    for feature in features.finalized_features {
        lines.insert(format!("feature {}={}\n", feature.name, feature.max_version_level));
    }
    let is_raised = lines.remove(&format!("feature {FORMAT_VERSION}=1\n"));
    ensure!(is_raised == has_format, "{FORMAT_VERSION} must be 1 on Barnabas, and absent on Kafka");
    let level = if server.release() == Release::Current { 33 } else { 30 };
    let expected = format!("feature metadata.version={level}\n");
    ensure!(lines.contains(&expected), "expected metadata.version {level}: {lines:?}");

    let all = DescribeAclsRequest {
        resource_type_filter: ANY,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    };
    for resource in broker.request(&all, 3)?.resources {
        let name = resource.resource_name;
        lines.extend(resource.acls.iter().map(|acl| format!("acl {name} {acl:?}\n")));
    }
    let describe = DescribeClusterRequest { endpoint_type: CONTROLLERS, ..Default::default() };
    let controllers = Connection::open(&server.controller())?.request(&describe, 1)?.brokers;
    lines.extend(controllers.iter().map(|it| format!("controller {}\n", it.broker_id)));

    let list = ListGroupsRequest { types_filter: vec!["streams".to_owned()], ..Default::default() };
    let group_ids = broker.request(&list, 5)?.groups.into_iter().map(|it| it.group_id).collect();
    let describe = StreamsGroupDescribeRequest { group_ids, ..Default::default() };
    for group in broker.request(&describe, 0)?.groups {
        let (id, epochs) = (group.group_id, (group.group_epoch, group.assignment_epoch));
        lines.extend(group.members.iter().map(|it| format!("streams {id} {epochs:?} {it:?}\n")));
    }
    for kind in ["acl", "controller 10", "streams"] {
        ensure!(lines.iter().any(|line| line.starts_with(kind)), "no {kind} in {lines:?}");
    }
    Ok(lines.into_iter().collect())
}

/// Registers a controller that is not a voter, so no node connects to it.
fn register_controller(server: &Server, controller_id: i32) -> Result<()> {
    let (name, host) = ("CONTROLLER".to_owned(), "controller.invalid".to_owned());
    let request = ControllerRegistrationRequest {
        controller_id,
        incarnation_id: Uuid([1; 16]),
        listeners: vec![Listener { name, host, port: 9093, security_protocol: 0 }],
        ..ControllerRegistrationRequest::default()
    };
    let response = Connection::open(&server.controller())?.request(&request, 0)?;
    ensure!(response.error_code.is_none(), "{response:?}");
    Ok(())
}

/// A static member takes over the tasks that the last round reserved, and reserves them again. A
/// dynamic member stays in a group of its own.
fn join_streams_group(broker: &mut Connection, round: u8, is_static: bool) -> Result<()> {
    let member = StreamsGroupHeartbeatRequest {
        group_id: format!("streams-{}", if is_static { 0 } else { round }),
        member_id: format!("member-{round}"),
        instance_id: is_static.then(|| "instance".to_owned()),
        ..StreamsGroupHeartbeatRequest::default()
    };
    let join = streams_join(member.clone(), "plain");
    let joined = broker.request(&join, 0)?;
    let tasks = joined.active_tasks.iter().flatten().flat_map(|tasks| &tasks.partitions);
    ensure!(tasks.count() == 2, "expected a task for each partition: {joined:?}");
    if is_static {
        let leave = StreamsGroupHeartbeatRequest { member_epoch: STATIC_LEAVE_EPOCH, ..member };
        let left = broker.request(&leave, 0)?;
        ensure!(left.error_code.is_none(), "{left:?}");
    }
    Ok(())
}
