//! Classic-protocol members of a consumer group during migration. They use JoinGroup, SyncGroup and
//! Heartbeat as usual, but the coordinator computes the assignment and there is no group-wide
//! barrier.

use barnabas_wire::api::heartbeat::HeartbeatRequest;
use barnabas_wire::api::join_group::{JoinGroupRequest, JoinGroupResponse};
use barnabas_wire::api::sync_group::{SyncGroupRequest, SyncGroupResponse};

use super::advance::MemberUpdate;
use super::describe::PROTOCOL_TYPE;
use super::{Group, GroupUpdate, Member};
use crate::assignment::MemberState;
use crate::cluster::Cluster;
use crate::context::GroupContext;
use crate::embedded::{owned_partitions, read_subscription, write_assignment};
use crate::error::GroupError;
use crate::output::Client;
use crate::record::{ClassicMember, ClassicProtocol};

impl Group {
    /// Checks that a classic member may join.
    pub(crate) fn check_join(
        &self,
        request: &JoinGroupRequest,
        context: GroupContext<'_>,
    ) -> Result<(), GroupError> {
        let config = &context.config.consumer;
        if !config.migration.upgrades && !config.migration.downgrades {
            return Err(GroupError::InconsistentGroupProtocol);
        }
        let instance_id = request.group_instance_id.as_deref();
        self.check_capacity(&request.member_id, instance_id, context.config)?;
        let is_shared = |name: &str| {
            let mut classic = self.members.values().filter(|member| member.is_classic());
            classic.all(|member| member.metadata(name).is_some())
        };
        let mut names = request.protocols.iter().map(|protocol| protocol.name.as_str());
        if request.protocol_type != PROTOCOL_TYPE || !names.any(is_shared) {
            return Err(GroupError::InconsistentGroupProtocol);
        }
        Ok(())
    }

    /// Handles JoinGroup: adds the member or advances its reconciliation.
    pub(crate) fn join(
        &self,
        request: &JoinGroupRequest,
        client: &Client,
        member_id: &str,
        context: GroupContext<'_>,
        changes: &mut GroupUpdate,
    ) -> Result<(Member, JoinGroupResponse), GroupError> {
        let is_new = request.member_id.is_empty();
        let (before, replaces) = match &request.group_instance_id {
            Some(instance_id) => self.static_member(instance_id, member_id, is_new, true)?,
            None => (self.dynamic_member(member_id, true)?, None),
        };
        let preferred = request.protocols.first().ok_or(GroupError::InconsistentGroupProtocol)?;
        let embedded = read_subscription(&preferred.metadata);
        let embedded = embedded.ok_or(GroupError::InconsistentGroupProtocol)?;
        let owned = owned_partitions(&embedded, context.cluster);
        let mut after = before.clone();
        let subscription = &mut after.subscription;
        subscription.client_id.clone_from(&client.id);
        subscription.client_host.clone_from(&client.host);
        if request.group_instance_id.is_some() {
            subscription.instance_id.clone_from(&request.group_instance_id);
        }
        subscription.rack_id = embedded.rack_id.or(subscription.rack_id.take());
        subscription.subscribed_topic_names = embedded.topics;
        subscription.subscribed_topic_names.sort_unstable();
        subscription.subscribed_topic_names.dedup();
        subscription.subscribed_topic_regex = Some(String::new());
        subscription.rebalance_timeout_ms = rebalance_timeout_ms(request);
        subscription.classic_member_metadata = Some(classic_member(request));
        let change = MemberUpdate { before, after, replaces };
        let member = self.advance(&change, Some(&owned), context, changes)?;
        let response = JoinGroupResponse {
            generation_id: member.current.epoch,
            protocol_type: Some(PROTOCOL_TYPE.to_owned()),
            protocol_name: Some(preferred.name.clone()),
            member_id: member.id.clone(),
            ..JoinGroupResponse::default()
        };
        Ok((member, response))
    }

    /// Handles SyncGroup: returns the assignment computed when the member joined.
    pub(crate) fn sync(
        &self,
        request: &SyncGroupRequest,
        cluster: &dyn Cluster,
    ) -> Result<SyncGroupResponse, GroupError> {
        let instance_id = request.group_instance_id.as_deref();
        let member = self.classic_member(&request.member_id, instance_id, request.generation_id)?;
        let protocol = member.protocols().first().ok_or(GroupError::UnknownMemberId)?;
        let differs = |requested: &Option<String>, expected: &str| {
            requested.as_ref().is_some_and(|requested| requested != expected)
        };
        if differs(&request.protocol_type, PROTOCOL_TYPE)
            || differs(&request.protocol_name, &protocol.name)
        {
            return Err(GroupError::InconsistentGroupProtocol);
        }
        let current = &member.current;
        if self.target_epoch > current.epoch && current.state != MemberState::UnrevokedPartitions {
            return Err(GroupError::RebalanceInProgress);
        }
        let assigned = current.assigned.iter();
        let assigned = assigned.map(|(topic, it)| (*topic, it.keys().copied().collect()));
        Ok(SyncGroupResponse {
            protocol_type: request.protocol_type.clone(),
            protocol_name: request.protocol_name.clone(),
            assignment: write_assignment(assigned, &protocol.metadata, cluster),
            ..SyncGroupResponse::default()
        })
    }

    /// Handles Heartbeat: returns the member and whether it must rejoin to revoke or receive
    /// partitions.
    pub(crate) fn classic_heartbeat(
        &self,
        request: &HeartbeatRequest,
        context: GroupContext<'_>,
    ) -> Result<(&Member, bool), GroupError> {
        let instance_id = request.group_instance_id.as_deref();
        let member = self.classic_member(&request.member_id, instance_id, request.generation_id)?;
        let is_behind = member.current.epoch < self.target_epoch || self.needs_join(context);
        let has_to_join = match member.current.state {
            MemberState::UnrevokedPartitions => true,
            MemberState::UnreleasedPartitions => !self.waits_for_others(member),
            MemberState::Stable | MemberState::Unknown(_) => false,
        };
        Ok((member, is_behind || has_to_join))
    }

    fn classic_member(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
        generation: i32,
    ) -> Result<&Member, GroupError> {
        let id = self.find_member(member_id, instance_id)?;
        let member = self.members.get(id).filter(|member| member.is_classic());
        let member = member.ok_or(GroupError::UnknownMemberId)?;
        if member.current.epoch != generation {
            return Err(GroupError::IllegalGeneration);
        }
        Ok(member)
    }

    /// Whether a new target assignment is due that only a JoinGroup can trigger, because all
    /// members use the classic protocol.
    fn needs_join(&self, context: GroupContext<'_>) -> bool {
        self.target_epoch < self.epoch
            && self.may_assign(context)
            && self.members.values().all(Member::is_classic)
    }

    /// Whether a partition in the member's target assignment has not been released yet.
    fn waits_for_others(&self, member: &Member) -> bool {
        let target = self.targets.get(&member.id).into_iter().flatten();
        let mut missing = target.flat_map(|(topic, partitions)| {
            let assigned = member.current.assigned.get(topic);
            let is_missing =
                move |number: &&i32| !assigned.is_some_and(|it| it.contains_key(*number));
            partitions.iter().filter(is_missing).map(move |number| (*topic, *number))
        });
        missing.any(|partition| self.owners.contains_key(&partition))
    }
}

/// Version 0 of JoinGroup has only one timeout.
fn rebalance_timeout_ms(request: &JoinGroupRequest) -> i32 {
    match request.rebalance_timeout_ms {
        timeout_ms if timeout_ms < 0 => request.session_timeout_ms,
        timeout_ms => timeout_ms,
    }
}

fn classic_member(request: &JoinGroupRequest) -> ClassicMember {
    let protocols = request.protocols.iter().map(|protocol| ClassicProtocol {
        name: protocol.name.clone(),
        metadata: protocol.metadata.clone(),
    });
    ClassicMember {
        session_timeout_ms: request.session_timeout_ms,
        supported_protocols: protocols.collect(),
    }
}
