//! Helpers shared by the group handlers.

use std::net::IpAddr;
use std::sync::Arc;

use barnabas_coordinators::GroupShard;
use barnabas_groups::{Client, Randomness};
use barnabas_runtime::machine;
use barnabas_wire::ErrorCode;

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

/// The shard of a group, if the client may do `operation` to the group.
pub(super) fn shard(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    operation: Operation,
    group: &str,
) -> Result<Arc<GroupShard>, ErrorCode> {
    if !ctx.allows(operation, Resource::Group(group)) {
        return Err(ErrorCode::GROUP_AUTHORIZATION_FAILED);
    }
    coordinators.groups.shard_of(&cluster.image.load(), group)
}

/// Fails if consumer groups are disabled.
pub(super) fn check_consumer_protocol(cluster: &ClusterState) -> Result<(), ErrorCode> {
    check_feature(cluster, "group.version")
}

/// Fails if share groups are disabled.
pub(super) fn check_share_protocol(cluster: &ClusterState) -> Result<(), ErrorCode> {
    check_feature(cluster, "share.version")
}

/// Fails if streams groups are disabled.
pub(super) fn check_streams_protocol(cluster: &ClusterState) -> Result<(), ErrorCode> {
    check_feature(cluster, "streams.version")
}

fn check_feature(cluster: &ClusterState, name: &str) -> Result<(), ErrorCode> {
    let is_on = cluster.image.load().features.level(name) >= 1;
    if is_on { Ok(()) } else { Err(ErrorCode::UNSUPPORTED_VERSION) }
}

/// Fails unless the client may describe all the topics.
pub(super) fn check_topics(
    ctx: &RequestContext,
    topics: impl IntoIterator<Item: AsRef<str>>,
) -> Result<(), ErrorCode> {
    let can_describe = |topic: &str| ctx.allows(Operation::Describe, Resource::Topic(topic));
    if topics.into_iter().all(|topic| can_describe(topic.as_ref())) {
        Ok(())
    } else {
        Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED)
    }
}

/// The error message for a failed describe or alter request.
pub(super) fn describe_message(error: ErrorCode, group: &str) -> Option<String> {
    match error {
        ErrorCode::GROUP_ID_NOT_FOUND => Some(format!("Group {group} not found.")),
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => {
            Some("The group has topics that the client may not describe.".to_owned())
        }
        _ => None,
    }
}

/// The client's identity as stored in group metadata.
pub(super) fn client(ctx: &RequestContext) -> Client {
    Client {
        id: ctx.client_id.clone().unwrap_or_default(),
        host: host(ctx.connection.peer.ip()),
        version: ctx.version,
    }
}

pub(super) fn randomness() -> Randomness {
    Randomness(machine::random())
}

/// `InetAddress.toString` without a host name.
fn host(ip: IpAddr) -> String {
    match ip.to_canonical() {
        IpAddr::V4(ip) => format!("/{ip}"),
        IpAddr::V6(ip) => {
            let groups = ip.segments().map(|group| format!("{group:x}"));
            format!("/{}", groups.join(":"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::host;

    #[test]
    fn formats_addresses_like_java() {
        assert_eq!(host("10.0.0.1".parse().unwrap()), "/10.0.0.1");
        assert_eq!(host("::ffff:10.0.0.1".parse().unwrap()), "/10.0.0.1");
        assert_eq!(host("::1".parse().unwrap()), "/0:0:0:0:0:0:0:1");
    }
}
