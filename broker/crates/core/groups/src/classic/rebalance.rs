//! The join phase of a rebalance, from a membership change to the next generation.

use super::{ClassicState, Context, Group};
use crate::error::GroupError;
use crate::output::Reply;

/// Minimum delay before retrying a rebalance that no member joined. The members' rebalance timeout
/// may be 0.
const RETRY_MIN_MS: i64 = 100;

/// The delay of a group's first rebalance (`group.initial.rebalance.delay.ms`).
#[derive(Debug)]
pub(super) struct InitialDelay {
    /// The current delay.
    delay_ms: i64,
    /// The time left for further extensions.
    remaining_ms: i64,
    /// A member joined during the current delay, so the delay is extended.
    pub(super) extended: bool,
}

impl Group {
    /// Starts or advances a rebalance after a membership change.
    pub(super) fn rebalance_or_complete_join(&mut self, context: &mut Context<'_>) {
        if self.state == ClassicState::PreparingRebalance {
            self.maybe_complete_join(context);
        } else {
            self.prepare_rebalance(context);
        }
    }

    /// Starts a rebalance, which requires all members to rejoin.
    pub(super) fn prepare_rebalance(&mut self, context: &mut Context<'_>) {
        if self.state == ClassicState::CompletingRebalance {
            self.fail_syncs(GroupError::RebalanceInProgress, context);
        }
        context.timers.cancel(&self.sync_timer());
        let initial = self.state == ClassicState::Empty;
        self.transition(ClassicState::PreparingRebalance, context.wall_ms());
        if initial {
            let delay_ms = i64::from(context.config.initial_rebalance_delay_ms);
            let remaining_ms = (self.rebalance_timeout_ms() - delay_ms).max(0);
            self.delay_first_join(delay_ms, remaining_ms, context);
        } else if self.has_all_joined() {
            self.complete_join(context);
        } else {
            self.await_joins(context);
        }
    }

    /// Completes the join phase if all members have joined and no initial delay is running.
    pub(super) fn maybe_complete_join(&mut self, context: &mut Context<'_>) {
        if self.state == ClassicState::PreparingRebalance
            && self.initial_delay.is_none()
            && self.has_all_joined()
        {
            self.complete_join(context);
        }
    }

    /// Handles expiry of the join timer.
    pub(crate) fn join_expired(&mut self, context: &mut Context<'_>) {
        match self.initial_delay.take() {
            Some(delay) if delay.extended && delay.remaining_ms > 0 => {
                let initial = i64::from(context.config.initial_rebalance_delay_ms);
                let next_ms = initial.min(delay.remaining_ms);
                let remaining_ms = (delay.remaining_ms - delay.delay_ms).max(0);
                self.delay_first_join(next_ms, remaining_ms, context);
            }
            _ => self.complete_join(context),
        }
    }

    /// The number of members that have joined in this rebalance.
    pub(super) fn joined_count(&self) -> usize {
        self.members.values().filter(|member| member.joining.is_some()).count()
    }

    /// The largest rebalance timeout of any member.
    pub(super) fn rebalance_timeout_ms(&self) -> i64 {
        self.members
            .values()
            .map(|member| i64::from(member.rebalance_timeout_ms))
            .max()
            .unwrap_or(0)
    }

    fn delay_first_join(&mut self, delay_ms: i64, remaining_ms: i64, context: &mut Context<'_>) {
        self.initial_delay = Some(InitialDelay { delay_ms, remaining_ms, extended: false });
        context.timers.schedule(self.join_timer(), context.now_ms + delay_ms);
    }

    fn await_joins(&self, context: &mut Context<'_>) {
        let deadline = context.now_ms + self.rebalance_timeout_ms();
        context.timers.schedule(self.join_timer(), deadline);
    }

    fn has_all_joined(&self) -> bool {
        self.pending_joins.is_empty() && self.joined_count() == self.members.len()
    }

    /// Starts the next generation with the members that joined. Static members that did not rejoin
    /// remain until their sessions expire.
    fn complete_join(&mut self, context: &mut Context<'_>) {
        context.timers.cancel(&self.join_timer());
        let missing: Vec<String> = self
            .members
            .values()
            .filter(|member| member.joining.is_none() && member.instance_id.is_none())
            .map(|member| member.id.clone())
            .collect();
        for member_id in missing {
            self.remove(&member_id, context);
        }
        if !self.members.is_empty() && !self.elect_leader() {
            let wait_ms = self.rebalance_timeout_ms().max(RETRY_MIN_MS);
            context.timers.schedule(self.join_timer(), context.now_ms + wait_ms);
            return;
        }
        self.generation = self.generation.checked_add(1).unwrap_or(0);
        self.pending_syncs.clear();
        self.protocol = self.select_protocol();
        self.subscribed_topics = self.read_subscriptions();
        if self.members.is_empty() {
            self.transition(ClassicState::Empty, context.wall_ms());
            // No request waits for this record. Losing it only leaves the previous generation in
            // the log.
            let written = self.write(context);
            debug_assert!(written.is_ok(), "an empty group fits in a record");
        } else {
            self.transition(ClassicState::CompletingRebalance, context.wall_ms());
            self.respond_to_joins(context);
        }
    }

    /// Replaces a leader that has not rejoined with a member that has. Returns false if no member
    /// has rejoined.
    fn elect_leader(&mut self) -> bool {
        let has_joined = |id: &String| self.members.get(id).is_some_and(|m| m.joining.is_some());
        if self.leader.as_ref().is_some_and(has_joined) {
            return true;
        }
        let Some(joined) = self.members.values().find(|member| member.joining.is_some()) else {
            return false;
        };
        self.leader = Some(joined.id.clone());
        true
    }

    fn respond_to_joins(&mut self, context: &mut Context<'_>) {
        let ids: Vec<String> = self.members.keys().cloned().collect();
        for id in &ids {
            let response = self.join_response(id);
            if let Some(member) = self.members.get_mut(id) {
                member.is_new = false;
                if let Some(ticket) = member.joining.take() {
                    context.output.replies.push((ticket, Reply::Join(response)));
                }
            }
            self.renew_session(id, context.now_ms, context.timers);
        }
        self.pending_syncs = ids.into_iter().collect();
        let deadline = context.now_ms + self.rebalance_timeout_ms();
        context.timers.schedule(self.sync_timer(), deadline);
    }
}
