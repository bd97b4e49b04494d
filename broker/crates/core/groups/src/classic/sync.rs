//! SyncGroup.

use std::collections::BTreeMap;

use barnabas_wire::api::sync_group::SyncGroupRequest;
use bytes::Bytes;

use super::{ClassicState, Context, Group, sync_error};
use crate::error::GroupError;
use crate::output::{Reply, Ticket};

impl Group {
    /// Accepts the leader's assignment, or parks a follower's request until the assignment arrives.
    pub(crate) fn sync(
        &mut self,
        request: &SyncGroupRequest,
        ticket: Ticket,
        context: &mut Context<'_>,
    ) -> Result<(), GroupError> {
        self.check_member(&request.member_id, request.group_instance_id.as_deref())?;
        self.check_generation(request.generation_id)?;
        if differs(request.protocol_type.as_ref(), self.protocol_type.as_ref())
            || differs(request.protocol_name.as_ref(), self.protocol.as_ref())
        {
            return Err(GroupError::InconsistentGroupProtocol);
        }
        match self.state {
            ClassicState::Empty => Err(GroupError::UnknownMemberId),
            ClassicState::PreparingRebalance => Err(GroupError::RebalanceInProgress),
            ClassicState::CompletingRebalance => {
                self.await_assignment(&request.member_id, ticket, context);
                if self.is_leader(&request.member_id) {
                    self.assign(request, context);
                }
                Ok(())
            }
            ClassicState::Stable => {
                self.mark_synced(&request.member_id, context);
                let member =
                    self.members.get(&request.member_id).ok_or(GroupError::UnknownMemberId)?;
                context.output.replies.push((ticket, Reply::Sync(self.sync_response(member))));
                Ok(())
            }
        }
    }

    /// Clears the assignment and fails pending SyncGroup requests with `error`.
    pub(super) fn fail_syncs(&mut self, error: GroupError, context: &mut Context<'_>) {
        for member in self.members.values_mut() {
            member.assignment = Bytes::new();
            if let Some(ticket) = member.syncing.take() {
                context.output.replies.push((ticket, Reply::Sync(sync_error(error))));
                let timer =
                    super::Timer::Session { group: self.id.clone(), member: member.id.clone() };
                let deadline = context.now_ms + i64::from(member.session_timeout_ms);
                context.timers.schedule(timer, deadline);
            }
        }
    }

    /// Handles expiry of the sync timer: removes the members that have not synced and rebalances.
    pub(crate) fn sync_expired(&mut self, context: &mut Context<'_>) {
        let is_stale_timer =
            !matches!(self.state, ClassicState::CompletingRebalance | ClassicState::Stable);
        if is_stale_timer || self.pending_syncs.is_empty() {
            return;
        }
        for member_id in std::mem::take(&mut self.pending_syncs) {
            self.remove(&member_id, context);
        }
        self.prepare_rebalance(context);
    }

    fn await_assignment(&mut self, member_id: &str, ticket: Ticket, context: &mut Context<'_>) {
        self.mark_synced(member_id, context);
        let Some(member) = self.members.get_mut(member_id) else { return };
        if let Some(earlier) = member.syncing.replace(ticket) {
            let response = sync_error(GroupError::RebalanceInProgress);
            context.output.replies.push((earlier, Reply::Sync(response)));
        }
    }

    fn mark_synced(&mut self, member_id: &str, context: &mut Context<'_>) {
        self.pending_syncs.remove(member_id);
        if self.pending_syncs.is_empty() {
            context.timers.cancel(&self.sync_timer());
        }
    }

    /// Persists the assignment and sends it to the waiting members.
    fn assign(&mut self, request: &SyncGroupRequest, context: &mut Context<'_>) {
        let mut assigned: BTreeMap<&str, &Bytes> = request
            .assignments
            .iter()
            .map(|assignment| (assignment.member_id.as_str(), &assignment.assignment))
            .collect();
        for member in self.members.values_mut() {
            member.assignment = assigned.remove(member.id.as_str()).cloned().unwrap_or_default();
        }
        self.transition(ClassicState::Stable, context.wall_ms());
        if let Err(error) = self.write(context) {
            self.fail_syncs(error, context);
            self.prepare_rebalance(context);
            return;
        }
        context.events.classic_rebalances += 1;
        let waiting: Vec<String> = self
            .members
            .values()
            .filter(|member| member.syncing.is_some())
            .map(|member| member.id.clone())
            .collect();
        for member_id in waiting {
            let Some(member) = self.members.get_mut(&member_id) else { continue };
            if let Some(ticket) = member.syncing.take() {
                let response = self.sync_response(&self.members[&member_id]);
                context.output.replies.push((ticket, Reply::Sync(response)));
            }
            self.renew_session(&member_id, context.now_ms, context.timers);
        }
    }
}

/// Whether both values are present and differ. Older request versions omit the value.
fn differs(requested: Option<&String>, current: Option<&String>) -> bool {
    requested.is_some_and(|requested| current.is_some_and(|current| requested != current))
}
