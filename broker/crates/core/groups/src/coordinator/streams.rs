//! The requests of members of streams groups, and what happens to these groups with time.

use std::collections::BTreeMap;

use barnabas_wire::api::create_topics::CreatableTopic;
use barnabas_wire::api::streams_group_describe::DescribedGroup;
use barnabas_wire::api::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
};

use super::Coordinator;
use crate::error::GroupError;
use crate::group::Group;
use crate::record::{self, Record, StreamsRecord};
use crate::step::{Client, Step};
use crate::streams::{self, Beat, LEAVES, Member, Plan, check_request};
use crate::surroundings::Surroundings;

/// The answer to a StreamsGroupHeartbeat.
#[derive(Debug, Default)]
pub struct StreamsHeartbeat {
    /// For the member.
    pub response: StreamsGroupHeartbeatResponse,
    /// Internal topics of the application that are to be made, if the member may have them made.
    pub missing_topics: Vec<CreatableTopic>,
}

impl StreamsHeartbeat {
    /// Adds to the response why internal topics are still missing.
    pub fn explain_missing(&mut self, reason: &str) {
        streams::explain_missing(&mut self.response, reason);
    }
}

impl Coordinator {
    /// The answer to a heartbeat that changes nothing in the log, if it is one.
    pub fn quiet_streams_heartbeat(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
    ) -> Option<StreamsHeartbeat> {
        check_request(request).ok().filter(|()| request.member_epoch > LEAVES)?;
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, &request.group_id).ok()?;
        let is_waiting = self.timers.has(&group.assign_timer());
        let mut plan = Plan::default();
        let beat = Beat { request, client, is_waiting };
        let (member, response) = group.heartbeat(beat, surroundings, &mut plan).ok()?;
        if !plan.records.is_empty() {
            return None;
        }
        self.execute_streams(&request.group_id, plan, Some(&member), now_ms);
        Some(self.with_missing_topics(&request.group_id, response))
    }

    /// StreamsGroupHeartbeat: a member joins, stays or leaves.
    pub fn streams_heartbeat(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
        step: &mut Step,
    ) -> StreamsHeartbeat {
        let answer = check_request(request).and_then(|()| match request.member_epoch {
            LEAVES => self.leave_streams_group(request, now_ms, step),
            _ => self.stay_in_streams_group(request, client, now_ms, step),
        });
        answer.unwrap_or_else(|error| StreamsHeartbeat {
            response: StreamsGroupHeartbeatResponse {
                error_code: error.code(),
                error_message: Some(error.to_string()),
                ..StreamsGroupHeartbeatResponse::default()
            },
            missing_topics: Vec::new(),
        })
    }

    /// StreamsGroupDescribe for one group.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND, also for a group of another kind.
    pub fn describe_streams_group(&self, name: &str) -> Result<DescribedGroup, GroupError> {
        Ok(find(&self.groups, name)?.describe(&*self.cluster))
    }

    fn stay_in_streams_group(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<StreamsHeartbeat, GroupError> {
        let name = &request.group_id;
        let created = self.new_streams_group(name, request.member_epoch == 0)?;
        let group = match &created {
            Some(group) => group,
            None => find(&self.groups, name)?,
        };
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let delay_ms = Some(group.initial_delay_ms(surroundings)).filter(|_| group.is_empty());
        let delay_ms = delay_ms.filter(|delay_ms| *delay_ms > 0);
        let timer = group.assign_timer();
        let is_waiting = delay_ms.is_some() || self.timers.has(&timer);
        let mut plan = Plan::default();
        let beat = Beat { request, client, is_waiting };
        let (member, response) = group.heartbeat(beat, surroundings, &mut plan)?;
        let records = self.encode_streams(name, &plan.records)?;
        if let Some(created) = created {
            self.insert_streams_group(name, created, step)?;
        }
        step.records.extend(records);
        if let Some(delay_ms) = delay_ms {
            self.timers.schedule_once(timer, now_ms + i64::from(delay_ms));
        }
        self.execute_streams(name, plan, Some(&member), now_ms);
        Ok(self.with_missing_topics(name, response))
    }

    fn leave_streams_group(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<StreamsHeartbeat, GroupError> {
        let (name, member) = (&request.group_id, &request.member_id);
        let group = find(&self.groups, name)?;
        group.member(member).ok_or(GroupError::UnknownMemberId)?;
        let mut plan = group.remove_member(member);
        if request.shutdown_application {
            plan.request_shutdown(member);
        }
        self.write_streams(name, plan, now_ms, step);
        let response = StreamsGroupHeartbeatResponse {
            member_id: member.clone(),
            member_epoch: request.member_epoch,
            ..StreamsGroupHeartbeatResponse::default()
        };
        Ok(StreamsHeartbeat { response, missing_topics: Vec::new() })
    }

    /// A member was not heard of for too long.
    pub(super) fn remove_streams_member(
        &mut self,
        name: &str,
        member: &str,
        now_ms: i64,
        step: &mut Step,
    ) {
        let Ok(group) = find(&self.groups, name) else { return };
        let plan = group.remove_member(member);
        self.write_streams(name, plan, now_ms, step);
    }

    /// The first members of a group have had time to join.
    pub(super) fn assign_streams_group(&mut self, name: &str, now_ms: i64, step: &mut Step) {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let Ok(group) = find(&self.groups, name) else { return };
        let plan = group.assign_first(surroundings);
        self.write_streams(name, plan, now_ms, step);
    }

    pub(super) fn is_streams_group(&self, name: &str) -> bool {
        find(&self.groups, name).is_ok()
    }

    pub(super) fn has_streams_members(&self, name: &str) -> bool {
        find(&self.groups, name).is_ok_and(|group| !group.is_empty())
    }

    pub(super) fn start_streams_timers(&mut self, name: &str, now_ms: i64) {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        if let Ok(group) = find(&self.groups, name) {
            group.start_timers(surroundings, &mut self.timers);
        }
    }

    /// The group that a member joins, if there is no streams group of the name yet. A classic group
    /// without members makes way for it, and leaves its offsets.
    fn new_streams_group(
        &self,
        name: &str,
        joins: bool,
    ) -> Result<Option<streams::Group>, GroupError> {
        match self.groups.get(name) {
            Some(Group::Streams(_)) => Ok(None),
            _ if !joins => Err(GroupError::GroupIdNotFound),
            Some(Group::Classic(classic)) if classic.is_unused() => {
                Ok(Some(streams::Group::new(name)))
            }
            Some(_) => Err(GroupError::GroupIdNotFound),
            None => {
                self.check_room(name)?;
                Ok(Some(streams::Group::new(name)))
            }
        }
    }

    fn insert_streams_group(
        &mut self,
        name: &str,
        group: streams::Group,
        step: &mut Step,
    ) -> Result<(), GroupError> {
        if let Some(former) = self.groups.get(name) {
            let tombstones = former.tombstones(name).map_err(|_| GroupError::InvalidGroupId)?;
            former.cancel_timers(&mut self.timers);
            step.records.extend(tombstones);
        }
        self.groups.insert(name.to_owned(), Group::Streams(group));
        Ok(())
    }

    /// Writes and takes over what removes members or assigns tasks.
    fn write_streams(&mut self, name: &str, plan: Plan, now_ms: i64, step: &mut Step) {
        // A member may get more tasks than a record takes: then the group keeps what it has.
        // The next heartbeats try again, and return the error.
        let Ok(records) = self.encode_streams(name, &plan.records) else { return };
        step.records.extend(records);
        self.execute_streams(name, plan, None, now_ms);
    }

    /// Takes over a plan whose records are written. `member` has sent the request.
    fn execute_streams(&mut self, name: &str, plan: Plan, member: Option<&Member>, now_ms: i64) {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = self.groups.get_mut(name).and_then(Group::as_streams_mut);
        let Some(group) = group else { return };
        for record in &plan.records {
            if let StreamsRecord::Member(removed, None) = record {
                self.timers.cancel(&group.session_timer(removed));
                self.timers.cancel(&group.rebalance_timer(removed));
            }
            let is_rebalance = matches!(record, StreamsRecord::Group(Some(_)));
            self.events.streams_rebalances += u64::from(is_rebalance);
        }
        let current = |member: &Member| group.member(&member.id).map(|known| &known.current);
        let has_moved = member.is_some_and(|member| current(member) != Some(&member.current));
        group.execute(plan);
        if let Some(member) = member {
            group.keep_session(&member.id, surroundings, &mut self.timers);
            if has_moved {
                group.watch_revocation(member, surroundings, &mut self.timers);
            }
        }
    }

    /// Names the topics that an application lacks, also to its later members.
    fn with_missing_topics(
        &self,
        name: &str,
        response: StreamsGroupHeartbeatResponse,
    ) -> StreamsHeartbeat {
        let group = find(&self.groups, name);
        let missing_topics = group.map_or_else(|_| Vec::new(), streams::Group::missing_topics);
        StreamsHeartbeat { response, missing_topics }
    }

    /// The records of a group; an error if the log does not take one of them.
    fn encode_streams(
        &self,
        name: &str,
        records: &[StreamsRecord],
    ) -> Result<Vec<Record>, GroupError> {
        records.iter().map(|record| self.fitting(record::streams(name, record))).collect()
    }
}

fn find<'a>(
    groups: &'a BTreeMap<String, Group>,
    name: &str,
) -> Result<&'a streams::Group, GroupError> {
    groups.get(name).and_then(Group::as_streams).ok_or(GroupError::GroupIdNotFound)
}
