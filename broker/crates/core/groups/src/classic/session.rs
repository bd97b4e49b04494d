//! Heartbeats and session expiry.

use barnabas_wire::api::heartbeat::HeartbeatRequest;

use super::{ClassicState, Context, Group};
use crate::error::GroupError;
use crate::timers::Timers;

impl Group {
    /// Renews the member's session. Returns REBALANCE_IN_PROGRESS if the member must rejoin.
    pub(crate) fn heartbeat(
        &mut self,
        request: &HeartbeatRequest,
        context: &mut Context<'_>,
    ) -> Result<(), GroupError> {
        self.check_member(&request.member_id, request.group_instance_id.as_deref())?;
        self.check_generation(request.generation_id)?;
        match self.state {
            ClassicState::Empty => return Err(GroupError::UnknownMemberId),
            ClassicState::PreparingRebalance
            | ClassicState::CompletingRebalance
            | ClassicState::Stable => {
                self.renew_session(&request.member_id, context.now_ms, context.timers);
            }
        }
        if self.state == ClassicState::PreparingRebalance {
            return Err(GroupError::RebalanceInProgress);
        }
        Ok(())
    }

    /// Treats an OffsetCommit as a heartbeat, unless the group is waiting for the leader's
    /// assignment.
    pub(crate) fn renew_session_on_commit(
        &self,
        member_id: &str,
        now_ms: i64,
        timers: &mut Timers,
    ) {
        if matches!(self.state, ClassicState::Stable | ClassicState::PreparingRebalance) {
            self.renew_session(member_id, now_ms, timers);
        }
    }

    /// Restarts all session timers after the coordinator has loaded the group.
    pub(crate) fn on_loaded(&mut self, context: &mut Context<'_>) {
        for member_id in self.members.keys() {
            self.renew_session(member_id, context.now_ms, context.timers);
        }
        if self.members.len() > context.config.max_size {
            self.prepare_rebalance(context);
        }
    }

    /// Completes a downgrade from a consumer group. Rebalances if the members lack the latest
    /// assignment.
    pub(crate) fn on_downgraded(&mut self, needs_rebalance: bool, context: &mut Context<'_>) {
        self.on_loaded(context);
        if needs_rebalance && self.state == ClassicState::Stable {
            self.prepare_rebalance(context);
        }
    }

    /// Handles the session timeout of a member or pending member.
    pub(crate) fn session_expired(&mut self, member_id: &str, context: &mut Context<'_>) {
        if self.pending_joins.contains(member_id) {
            self.remove(member_id, context);
            self.maybe_complete_join(context);
            return;
        }
        let Some(member) = self.members.get(member_id) else { return };
        // A member with a pending request cannot send heartbeats; its session restarts with the
        // response. New members still time out.
        let is_waiting = member.joining.is_some() || member.syncing.is_some();
        if is_waiting && !member.is_new {
            return;
        }
        self.remove_and_rebalance(member_id, context);
    }

    pub(super) fn remove_and_rebalance(&mut self, member_id: &str, context: &mut Context<'_>) {
        self.remove(member_id, context);
        self.member_left(context);
    }

    pub(super) fn member_left(&mut self, context: &mut Context<'_>) {
        match self.state {
            ClassicState::Empty => {}
            ClassicState::PreparingRebalance => self.maybe_complete_join(context),
            ClassicState::CompletingRebalance | ClassicState::Stable => {
                self.prepare_rebalance(context);
            }
        }
    }

    pub(super) fn renew_session(&self, member_id: &str, now_ms: i64, timers: &mut Timers) {
        if let Some(member) = self.members.get(member_id) {
            let deadline = now_ms + i64::from(member.session_timeout_ms);
            timers.schedule(self.session_timer(member_id), deadline);
        }
    }
}
