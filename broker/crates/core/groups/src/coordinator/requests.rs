//! Request handling for the classic protocol.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use barnabas_wire::api::join_group::JoinGroupRequest;
use barnabas_wire::api::leave_group::{
    LeaveGroupRequest, LeaveGroupResponse, MemberIdentity, MemberResponse,
};
use barnabas_wire::api::sync_group::SyncGroupRequest;

use super::Coordinator;
use crate::classic::{self, JoinAttempt, join_error, sync_error};
use crate::error::GroupError;
use crate::group::Group;
use crate::member_id::Randomness;
use crate::output::{Client, GroupOutput, Reply, Ticket};

/// The first LeaveGroup version with a list of members.
const BATCHED_LEAVE_SINCE: i16 = 3;

impl Coordinator {
    /// Handles JoinGroup. The response is delivered under `ticket`, immediately or when the join
    /// phase completes.
    pub fn join(
        &mut self,
        request: &JoinGroupRequest,
        client: &Client,
        ticket: Ticket,
        random: Randomness,
        now_ms: i64,
        output: &mut GroupOutput,
    ) {
        let joining = JoinAttempt { request, client, ticket, random };
        let outcome = self.check_join(request).and_then(|()| {
            if self.has_consumer_members(&request.group_id) {
                return self.join_consumer_group(&joining, now_ms, output);
            }
            if self.has_streams_members(&request.group_id) {
                return Err(GroupError::InconsistentGroupProtocol);
            }
            let created = self.prepare_group(request, now_ms, output)?;
            let (group, mut context) =
                self.classic_and_context(&request.group_id, now_ms, output)?;
            let joined = group.join(&joining, &mut context);
            match (created, &joined) {
                (true, Ok(())) => group.write_created(&mut context),
                (true, Err(_)) => self.remove_group(&request.group_id),
                (false, _) => {}
            }
            joined
        });
        if let Err(error) = outcome {
            let response = join_error(error, &request.member_id);
            output.replies.push((ticket, Reply::Join(response)));
        }
    }

    /// Handles SyncGroup. The response is delivered under `ticket`, immediately or when the
    /// leader's assignment arrives.
    pub fn sync(
        &mut self,
        request: &SyncGroupRequest,
        ticket: Ticket,
        now_ms: i64,
        output: &mut GroupOutput,
    ) {
        let outcome = non_empty(&request.group_id).and_then(|()| {
            if self.is_consumer_group(&request.group_id) {
                return self.sync_consumer_group(request, ticket, now_ms, output);
            }
            let (group, mut context) =
                self.classic_and_context(&request.group_id, now_ms, output)?;
            group.sync(request, ticket, &mut context)
        });
        if let Err(error) = outcome {
            output.replies.push((ticket, Reply::Sync(sync_error(error))));
        }
    }

    /// Handles Heartbeat.
    pub fn heartbeat(&mut self, request: &HeartbeatRequest, now_ms: i64) -> HeartbeatResponse {
        let mut output = GroupOutput::default();
        let outcome = non_empty(&request.group_id).and_then(|()| {
            if self.is_consumer_group(&request.group_id) {
                return self.classic_member_heartbeat(request, now_ms);
            }
            let (group, mut context) =
                self.classic_and_context(&request.group_id, now_ms, &mut output)?;
            group.heartbeat(request, &mut context)
        });
        HeartbeatResponse {
            error_code: outcome.map_or_else(GroupError::code, |()| ErrorCode::NONE),
            ..HeartbeatResponse::default()
        }
    }

    /// Handles LeaveGroup.
    pub fn leave(
        &mut self,
        request: &LeaveGroupRequest,
        version: i16,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> LeaveGroupResponse {
        let mut response = LeaveGroupResponse::default();
        if let Err(error) = non_empty(&request.group_id) {
            response.error_code = error.code();
            return response;
        }
        let single;
        let leaving = if version >= BATCHED_LEAVE_SINCE {
            &request.members
        } else {
            let member_id = request.member_id.clone();
            single = vec![MemberIdentity { member_id, ..MemberIdentity::default() }];
            &single
        };
        let outcomes = if self.is_consumer_group(&request.group_id) {
            self.remove_from_consumer_group(&request.group_id, leaving, now_ms, output)
        } else {
            match self.classic_and_context(&request.group_id, now_ms, output) {
                Ok((group, mut context)) => group.leave(leaving, &mut context),
                Err(error) => vec![Err(error); leaving.len()],
            }
        };
        let codes = outcomes
            .into_iter()
            .map(|outcome| outcome.map_or_else(GroupError::code, |()| ErrorCode::NONE));
        response.members = leaving
            .iter()
            .zip(codes)
            .map(|(member, error_code)| MemberResponse {
                member_id: member.member_id.clone(),
                group_instance_id: member.group_instance_id.clone(),
                error_code,
            })
            .collect();
        if version < BATCHED_LEAVE_SINCE {
            response.error_code = response.members.pop().map_or(ErrorCode::NONE, |m| m.error_code);
        }
        response
    }

    /// Validates the fields that do not depend on group state.
    fn check_join(&self, request: &JoinGroupRequest) -> Result<(), GroupError> {
        non_empty(&request.group_id)?;
        let allowed = self.config.min_session_timeout_ms..=self.config.max_session_timeout_ms;
        if !allowed.contains(&request.session_timeout_ms) {
            return Err(GroupError::InvalidSessionTimeout);
        }
        classic::check_sizes(request)
    }

    /// Ensures that a classic group exists for a JoinGroup. Returns whether the group is new.
    fn prepare_group(
        &mut self,
        request: &JoinGroupRequest,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<bool, GroupError> {
        let existing = self.groups.get(&request.group_id);
        if existing.is_some_and(|group| group.as_classic().is_some()) {
            return Ok(false);
        }
        if existing.is_some_and(|group| group.as_share().is_some()) {
            return Err(GroupError::InconsistentGroupProtocol);
        }
        if !request.member_id.is_empty() {
            return Err(GroupError::UnknownMemberId);
        }
        if existing.is_some() {
            self.replace_by_classic(&request.group_id, now_ms, output)?;
            return Ok(false);
        }
        self.check_capacity(&request.group_id)?;
        let group = Group::Classic(classic::Group::new(&request.group_id));
        self.groups.insert(request.group_id.clone(), group);
        Ok(true)
    }
}

fn non_empty(group_id: &str) -> Result<(), GroupError> {
    if group_id.is_empty() { Err(GroupError::InvalidGroupId) } else { Ok(()) }
}
