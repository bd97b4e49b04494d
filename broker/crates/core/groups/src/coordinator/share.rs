//! The requests of members of share groups, and what the share coordinator is asked for them.

mod offsets;

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::Uuid;
use barnabas_wire::api::share_group_heartbeat::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};

use super::Coordinator;
use crate::assignment::Partitions;
use crate::error::GroupError;
use crate::group::Group;
use crate::record::{self, Record, ShareRecord};
use crate::share::{self, Plan};
use crate::step::{Client, Step};
use crate::surroundings::Surroundings;

/// The start offset of a partition whose leader is to decide, by `share.auto.offset.reset`.
const UNDECIDED: i64 = -1;

/// The answer to a ShareGroupHeartbeat.
#[derive(Debug, Default)]
pub struct ShareHeartbeat {
    /// For the member.
    pub response: ShareGroupHeartbeatResponse,
    /// What the share coordinator is to be asked for, for [`Coordinator::take_share_states`].
    pub uninitialized: InitialStates,
}

/// The state with which partitions of a share group begin.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InitialStates {
    /// The epoch of the group.
    pub epoch: i32,
    /// The first offset of each partition; -1 if its leader is to decide.
    pub start_offsets: BTreeMap<Uuid, BTreeMap<i32, i64>>,
}

impl Coordinator {
    /// The answer to a heartbeat that changes nothing, if it is one.
    pub fn quiet_share_heartbeat(
        &mut self,
        request: &ShareGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
    ) -> Option<ShareGroupHeartbeatResponse> {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, &request.group_id).ok()?;
        let response = group.quiet_heartbeat(request, client, surroundings)?;
        group.keep_session(&request.member_id, surroundings, &mut self.timers);
        Some(response)
    }

    /// ShareGroupHeartbeat: a member joins, stays or leaves.
    pub fn share_heartbeat(
        &mut self,
        request: &ShareGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
        step: &mut Step,
    ) -> ShareHeartbeat {
        let answer = share::check_request(request).and_then(|()| match request.member_epoch {
            0.. => self.stay_in_share_group(request, client, now_ms, step),
            _ => self.leave_share_group(request, now_ms, step),
        });
        answer.unwrap_or_else(|error| ShareHeartbeat {
            response: ShareGroupHeartbeatResponse {
                error_code: error.code(),
                error_message: Some(error.to_string()),
                ..ShareGroupHeartbeatResponse::default()
            },
            ..ShareHeartbeat::default()
        })
    }

    /// The share coordinator has answered: partitions have got their state, or have not. Members
    /// get the former with their next heartbeats. The latter are asked for again.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND: the group was deleted meanwhile.
    pub fn take_share_states(
        &mut self,
        name: &str,
        initialized: &Partitions,
        refused: &Partitions,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<(), GroupError> {
        let mut states = find(&self.groups, name)?.states().clone();
        states.finish(initialized);
        states.abandon(refused);
        self.execute_share(name, Plan::of_states(states), now_ms, step)
    }

    pub(super) fn is_share_group(&self, name: &str) -> bool {
        find(&self.groups, name).is_ok()
    }

    pub(super) fn start_share_timers(&mut self, name: &str, now_ms: i64) {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        if let Ok(group) = find(&self.groups, name) {
            group.start_timers(surroundings, &mut self.timers);
        }
    }

    pub(super) fn remove_share_member(
        &mut self,
        name: &str,
        member: &str,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<(), GroupError> {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, name)?;
        let plan = group.remove_member(member, surroundings)?;
        let timer = group.session_timer(member);
        self.timers.cancel(&timer);
        self.execute_share(name, plan, now_ms, step)
    }

    fn stay_in_share_group(
        &mut self,
        request: &ShareGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<ShareHeartbeat, GroupError> {
        let name = &request.group_id;
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let mut plan = Plan::default();
        let response = if request.member_epoch == 0 && self.group(name).is_none() {
            self.check_room(name)?;
            share::Group::new(name).heartbeat(request, client, surroundings, &mut plan)?
        } else {
            find(&self.groups, name)?.heartbeat(request, client, surroundings, &mut plan)?
        };
        let uninitialized = plan.uninitialized.iter();
        let start_offsets = uninitialized.map(|(topic, it)| (*topic, undecided(it))).collect();
        self.execute_share(name, plan, now_ms, step)?;
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, name)?;
        group.keep_session(&request.member_id, surroundings, &mut self.timers);
        let uninitialized = InitialStates { epoch: group.epoch(), start_offsets };
        Ok(ShareHeartbeat { response, uninitialized })
    }

    fn leave_share_group(
        &mut self,
        request: &ShareGroupHeartbeatRequest,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<ShareHeartbeat, GroupError> {
        self.remove_share_member(&request.group_id, &request.member_id, now_ms, step)?;
        let response = ShareGroupHeartbeatResponse {
            member_id: Some(request.member_id.clone()),
            member_epoch: request.member_epoch,
            ..ShareGroupHeartbeatResponse::default()
        };
        Ok(ShareHeartbeat { response, ..ShareHeartbeat::default() })
    }

    /// Takes over a plan, unless the log does not take its records. The group may be a new one.
    fn execute_share(
        &mut self,
        name: &str,
        plan: Plan,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<(), GroupError> {
        let encode = |record: &ShareRecord| self.fitting(record::share(name, record));
        let records: Result<Vec<Record>, _> = plan.records.iter().map(encode).collect();
        step.records.extend(records?);
        let is_rebalance =
            plan.records.iter().any(|record| matches!(record, ShareRecord::Group(Some(_))));
        self.events.share_rebalances += u64::from(is_rebalance);
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = self.groups.entry(name.to_owned());
        let group = group.or_insert_with(|| Group::Share(share::Group::new(name)));
        if let Some(group) = group.as_share_mut() {
            group.execute(plan, surroundings);
        }
        Ok(())
    }
}

fn find<'a>(
    groups: &'a BTreeMap<String, Group>,
    name: &str,
) -> Result<&'a share::Group, GroupError> {
    groups.get(name).and_then(Group::as_share).ok_or(GroupError::GroupIdNotFound)
}

fn undecided(partitions: &BTreeSet<i32>) -> BTreeMap<i32, i64> {
    partitions.iter().map(|number| (*number, UNDECIDED)).collect()
}
