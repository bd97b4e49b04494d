//! A consumer group whose members all speak the classic protocol becomes a classic group.

use super::describe::PROTOCOL_TYPE;
use super::{Group, Member};
use crate::embedded::write_assignment;
use crate::record::{GroupMetadata, MemberMetadata};
use crate::surroundings::Surroundings;

impl Group {
    /// The group as a classic one (`ClassicGroup.fromConsumerGroup`), if it has only members for
    /// that, and `group.consumer.migration.policy` permits it.
    pub(crate) fn to_classic(&self, surroundings: Surroundings<'_>) -> Option<GroupMetadata> {
        let config = surroundings.config;
        let mut members = self.members.values();
        let is_possible = config.consumer.migration.downgrades
            && self.members.len() <= config.max_size
            && members.all(Member::is_classic);
        let first = self.members.values().next().filter(|_| is_possible)?;
        let is_shared = |name: &str| self.members.values().all(|it| it.metadata(name).is_some());
        let protocol = first.protocols().iter().find(|protocol| is_shared(&protocol.name))?;
        let of_member = |member| self.to_classic_member(member, &protocol.name, surroundings);
        Some(GroupMetadata {
            protocol_type: PROTOCOL_TYPE.to_owned(),
            // The one that members know: with it they hear that they have to join again.
            generation: self.target_epoch,
            protocol: Some(protocol.name.clone()),
            leader: Some(first.id.clone()),
            current_state_timestamp: surroundings.wall_ms(),
            members: self.members.values().map(of_member).collect(),
        })
    }

    /// Whether a member does not have the assignment of the latest epoch yet. Nothing but a
    /// rebalance makes the member of a classic group ask for the rest.
    pub(crate) fn is_unassigned(&self) -> bool {
        self.target_epoch < self.epoch
            || self.members.values().any(|member| !member.current.has_reached(self.target_epoch))
    }

    fn to_classic_member(
        &self,
        member: &Member,
        protocol: &str,
        surroundings: Surroundings<'_>,
    ) -> MemberMetadata {
        let subscription = &member.subscription;
        let metadata = member.metadata(protocol).cloned().unwrap_or_default();
        let target = self.targets.get(&member.id).into_iter().flatten();
        let target = target.map(|(topic, it)| (*topic, it.iter().copied().collect()));
        MemberMetadata {
            member_id: member.id.clone(),
            group_instance_id: subscription.instance_id.clone(),
            client_id: subscription.client_id.clone(),
            client_host: subscription.client_host.clone(),
            rebalance_timeout: subscription.rebalance_timeout_ms,
            session_timeout: member.session_timeout_ms().unwrap_or_default(),
            assignment: write_assignment(target, &metadata, surroundings.cluster),
            subscription: metadata,
        }
    }
}
