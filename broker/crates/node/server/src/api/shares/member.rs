//! Validation and authorization of share group members.

use std::sync::Arc;

use barnabas_coordinators::Connection;
use barnabas_metadata::Image;
use barnabas_shares::TopicPartition;
use barnabas_wire::ErrorCode;

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::ClusterState;

/// Maximum member id length, in characters.
const ID_MAX: usize = 36;

/// A top-level error code and optional message.
pub(super) type ShareRequestError = (ErrorCode, Option<String>);

/// The share group member that sent a request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Member<'a> {
    pub(super) group_id: &'a str,
    pub(super) member_id: &'a str,
}

impl<'a> Member<'a> {
    /// Validates the ids and authorizes `Read` on the group.
    pub(super) fn new(
        cluster: &ClusterState,
        ctx: &RequestContext,
        group_id: Option<&'a str>,
        member_id: Option<&'a str>,
    ) -> Result<Self, ShareRequestError> {
        let invalid = |what: &str| (ErrorCode::INVALID_REQUEST, Some(what.to_owned()));
        let group_id = group_id.ok_or_else(|| invalid("The group id is missing."))?;
        if !ctx.allows(Operation::Read, Resource::Group(group_id)) {
            return Err((ErrorCode::GROUP_AUTHORIZATION_FAILED, None));
        }
        if cluster.image.load().features.level("share.version") < 1 {
            return Err((ErrorCode::UNSUPPORTED_VERSION, None));
        }
        let is_valid = |id: &&str| !id.is_empty() && id.chars().count() <= ID_MAX;
        let member_id = member_id.filter(is_valid);
        let member_id = member_id
            .ok_or_else(|| invalid("The member id must have between 1 and 36 characters."))?;
        Ok(Self { group_id, member_id })
    }
}

/// Checks that there is such a partition, and that the client may read it.
pub(super) fn check(
    ctx: &RequestContext,
    image: &Image,
    partition: &TopicPartition,
) -> Result<(), ErrorCode> {
    let topic = image.topics.by_id(partition.topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
    if !ctx.allows(Operation::Read, Resource::Topic(&topic.name)) {
        return Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    }
    let partition_image = topic.partition(partition.partition);
    partition_image.map(|_| ()).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
}

/// The connection that a session belongs to.
pub(super) fn connection(ctx: &RequestContext) -> Connection {
    (Arc::clone(&ctx.connection.listener), ctx.connection.peer)
}
