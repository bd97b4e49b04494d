//! Replacement of a static member that rejoins without its member id (KIP-345).

use super::{ClassicState, Context, Group, JoinAttempt, join_error, sync_error};
use crate::error::GroupError;
use crate::output::Reply;

/// The first JoinGroup version in which a rejoining leader can skip the assignment (KIP-814).
const SKIP_ASSIGNMENT_SINCE: i16 = 9;

impl Group {
    /// Replaces the member `replaced` with `member_id` and fences the old id. A stable group
    /// rebalances only if its protocol would change.
    pub(super) fn replace(
        &mut self,
        replaced: &str,
        member_id: &str,
        joining: &JoinAttempt<'_>,
        context: &mut Context<'_>,
    ) -> Result<(), GroupError> {
        let leader_before = self.leader.clone().unwrap_or_default();
        self.rename(replaced, member_id, context);
        self.update(member_id, joining.request, Some(joining.ticket), context);
        self.renew_session(member_id, context.now_ms, context.timers);
        match self.state {
            ClassicState::Stable if self.select_protocol() == self.protocol => {
                self.respond_to_replacement(member_id, leader_before, joining, context)
            }
            // The leader may already have the old id in its assignment.
            ClassicState::Stable | ClassicState::CompletingRebalance => {
                self.prepare_rebalance(context);
                Ok(())
            }
            ClassicState::PreparingRebalance | ClassicState::Empty => {
                self.maybe_complete_join(context);
                Ok(())
            }
        }
    }

    fn rename(&mut self, replaced: &str, member_id: &str, context: &mut Context<'_>) {
        context.timers.cancel(&self.session_timer(replaced));
        let Some(mut member) = self.members.remove(replaced) else { return };
        let error = GroupError::FencedInstanceId;
        if let Some(ticket) = member.joining.take() {
            context.output.replies.push((ticket, Reply::Join(join_error(error, replaced))));
        }
        if let Some(ticket) = member.syncing.take() {
            context.output.replies.push((ticket, Reply::Sync(sync_error(error))));
        }
        if let Some(instance_id) = &member.instance_id {
            self.static_members.insert(instance_id.clone(), member_id.to_owned());
        }
        if self.is_leader(replaced) {
            self.leader = Some(member_id.to_owned());
        }
        if self.pending_syncs.remove(replaced) {
            self.pending_syncs.insert(member_id.to_owned());
        }
        member_id.clone_into(&mut member.id);
        member.is_new = false;
        self.members.insert(member_id.to_owned(), member);
    }

    /// Persists the new id and responds with the current generation. A leader gets
    /// `skip_assignment` if its version supports that. Otherwise the response has the previous
    /// leader id, so that the client does not compute an assignment.
    fn respond_to_replacement(
        &mut self,
        member_id: &str,
        leader_before: String,
        joining: &JoinAttempt<'_>,
        context: &mut Context<'_>,
    ) -> Result<(), GroupError> {
        let response = if joining.client.version >= SKIP_ASSIGNMENT_SINCE {
            let mut response = self.join_response(member_id);
            response.skip_assignment = self.is_leader(member_id);
            response
        } else {
            let mut response = self.follower_join_response(member_id);
            response.leader = leader_before;
            response
        };
        if let Some(member) = self.members.get_mut(member_id) {
            member.joining = None;
        }
        self.write(context)?;
        context.output.replies.push((joining.ticket, Reply::Join(response)));
        Ok(())
    }
}
