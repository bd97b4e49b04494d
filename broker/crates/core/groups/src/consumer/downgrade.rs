//! Downgrades a consumer group that has only classic members to a classic group.

use super::describe::PROTOCOL_TYPE;
use super::{Group, Member};
use crate::context::GroupContext;
use crate::embedded::write_assignment;
use crate::record::{GroupMetadata, MemberMetadata};

impl Group {
    /// Converts the group (`ClassicGroup.fromConsumerGroup`) if all members use the classic
    /// protocol and `group.consumer.migration.policy` allows it.
    pub(crate) fn to_classic(&self, context: GroupContext<'_>) -> Option<GroupMetadata> {
        let config = context.config;
        let mut members = self.members.values();
        let is_possible = config.consumer.migration.downgrades
            && self.members.len() <= config.max_size
            && members.all(Member::is_classic);
        let first = self.members.values().next().filter(|_| is_possible)?;
        let is_shared = |name: &str| self.members.values().all(|it| it.metadata(name).is_some());
        let protocol = first.protocols().iter().find(|protocol| is_shared(&protocol.name))?;
        let convert_member = |member| self.to_classic_member(member, &protocol.name, context);
        Some(GroupMetadata {
            protocol_type: PROTOCOL_TYPE.to_owned(),
            // Use the generation that members already have, so that their heartbeats get
            // REBALANCE_IN_PROGRESS.
            generation: self.target_epoch,
            protocol: Some(protocol.name.clone()),
            leader: Some(first.id.clone()),
            current_state_timestamp: context.wall_ms(),
            members: self.members.values().map(convert_member).collect(),
        })
    }

    /// Whether any member is not yet reconciled to the latest epoch. In a classic group, only a
    /// rebalance can deliver its remaining partitions.
    pub(crate) fn needs_rebalance(&self) -> bool {
        self.target_epoch < self.epoch
            || self
                .members
                .values()
                .any(|member| !member.current.is_reconciled_to(self.target_epoch))
    }

    fn to_classic_member(
        &self,
        member: &Member,
        protocol: &str,
        context: GroupContext<'_>,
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
            assignment: write_assignment(target, &metadata, context.cluster),
            subscription: metadata,
        }
    }
}
