//! JoinGroup and SyncGroup responses.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::join_group::{JoinGroupResponse, JoinGroupResponseMember};
use barnabas_wire::api::sync_group::SyncGroupResponse;

use super::Group;
use super::member::Member;
use crate::error::GroupError;

pub(crate) fn join_error(error: GroupError, member_id: &str) -> JoinGroupResponse {
    // A member rejected by a full group must start over without an id.
    let member_id =
        if error == GroupError::GroupMaxSizeReached { "" } else { member_id }.to_owned();
    JoinGroupResponse { error_code: error.code(), member_id, ..JoinGroupResponse::default() }
}

pub(crate) fn sync_error(error: GroupError) -> SyncGroupResponse {
    SyncGroupResponse { error_code: error.code(), ..SyncGroupResponse::default() }
}

impl Group {
    /// The JoinGroup response for the current generation. Only the leader's response lists the
    /// members.
    pub(super) fn join_response(&self, member_id: &str) -> JoinGroupResponse {
        let members = if self.is_leader(member_id) { self.subscriptions() } else { Vec::new() };
        JoinGroupResponse { members, ..self.follower_join_response(member_id) }
    }

    /// The JoinGroup response for the current generation, without the member list.
    pub(super) fn follower_join_response(&self, member_id: &str) -> JoinGroupResponse {
        JoinGroupResponse {
            error_code: ErrorCode::NONE,
            generation_id: self.generation,
            protocol_type: self.protocol_type.clone(),
            protocol_name: self.protocol.clone(),
            leader: self.leader.clone().unwrap_or_default(),
            member_id: member_id.to_owned(),
            ..JoinGroupResponse::default()
        }
    }

    pub(super) fn sync_response(&self, member: &Member) -> SyncGroupResponse {
        SyncGroupResponse {
            error_code: ErrorCode::NONE,
            protocol_type: self.protocol_type.clone(),
            protocol_name: self.protocol.clone(),
            assignment: member.assignment.clone(),
            ..SyncGroupResponse::default()
        }
    }

    fn subscriptions(&self) -> Vec<JoinGroupResponseMember> {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        self.members
            .values()
            .map(|member| JoinGroupResponseMember {
                member_id: member.id.clone(),
                group_instance_id: member.instance_id.clone(),
                metadata: member.metadata(protocol).cloned().unwrap_or_default(),
            })
            .collect()
    }
}
