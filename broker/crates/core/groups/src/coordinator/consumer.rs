//! The requests of members of consumer groups, with either protocol, and the way of groups from one
//! protocol to the other.

use std::collections::BTreeMap;

use barnabas_wire::api::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use barnabas_wire::api::heartbeat::HeartbeatRequest;
use barnabas_wire::api::leave_group::MemberIdentity;
use barnabas_wire::api::sync_group::SyncGroupRequest;
use bytes::Bytes;

use super::Coordinator;
use crate::classic::{self, Joining, MEMBER_ID_REQUIRED_SINCE, join_error};
use crate::consumer::{self, Beat, LEAVES_FOR_NOW, Member, Plan};
use crate::error::GroupError;
use crate::group::Group;
use crate::member_id::Randomness;
use crate::record::{self, ConsumerRecord, Record, RecordError};
use crate::step::{Client, Reply, Step, Ticket};
use crate::surroundings::Surroundings;

/// The answer to a ConsumerGroupHeartbeat.
#[derive(Debug, Default)]
pub struct MemberHeartbeat {
    /// For the member.
    pub response: ConsumerGroupHeartbeatResponse,
    /// Patterns that are to be matched with the names of all topics that the member may see, for
    /// [`Coordinator::take_matches`].
    pub unmatched: Vec<String>,
}

/// A consumer group that takes the place of a classic one, or of none.
struct Conversion {
    group: consumer::Group,
    records: Vec<Record>,
}

impl Coordinator {
    /// The answer to a heartbeat that changes nothing, if it is one.
    pub fn quiet_heartbeat(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
    ) -> Option<ConsumerGroupHeartbeatResponse> {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, &request.group_id).ok()?;
        let beat = Beat { request, client, member_id: &request.member_id };
        let response = group.quiet_heartbeat(beat, surroundings)?;
        group.keep_session(group.member(&request.member_id)?, surroundings, &mut self.timers);
        Some(response)
    }

    /// ConsumerGroupHeartbeat: a member joins, stays or leaves.
    pub fn member_heartbeat(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
        client: &Client,
        random: Randomness,
        now_ms: i64,
        step: &mut Step,
    ) -> MemberHeartbeat {
        let checked = consumer::check_request(request, client.version, &self.config);
        let answer = checked.and_then(|()| match request.member_epoch {
            0.. => self.stay(request, client, random, now_ms, step),
            _ => self.leave_consumer_group(request, now_ms, step),
        });
        answer.unwrap_or_else(|error| MemberHeartbeat {
            response: ConsumerGroupHeartbeatResponse {
                error_code: error.code(),
                error_message: Some(error.to_string()),
                ..ConsumerGroupHeartbeatResponse::default()
            },
            unmatched: Vec::new(),
        })
    }

    /// The names of topics that match each pattern of a group, among the topics of `version`.
    ///
    /// # Errors
    /// INVALID_REGULAR_EXPRESSION: a pattern matches more topics than the log takes. Nothing is
    /// changed.
    pub fn take_matches(
        &mut self,
        name: &str,
        matches: BTreeMap<String, Vec<String>>,
        version: i64,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<(), GroupError> {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let plan = find(&self.groups, name)?.take_matches(matches, version, surroundings);
        let records = self.encode(name, &plan.records);
        step.records.extend(records.map_err(|_| GroupError::InvalidRegularExpression)?);
        self.execute(name, plan, None, now_ms);
        Ok(())
    }

    fn stay(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
        client: &Client,
        random: Randomness,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<MemberHeartbeat, GroupError> {
        let name = &request.group_id;
        let new_id = random.member_id(&client.id);
        let member_id = Some(&request.member_id).filter(|id| !id.is_empty()).unwrap_or(&new_id);
        let conversion = self.conversion(name, request.member_epoch == 0)?;
        let group = match &conversion {
            Some(conversion) => &conversion.group,
            None => find(&self.groups, name)?,
        };
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let mut plan = Plan::default();
        let beat = Beat { request, client, member_id };
        let (member, response) = group.heartbeat(beat, surroundings, &mut plan)?;
        let records = self.encode(name, &plan.records)?;
        if let Some(conversion) = conversion {
            self.convert(name, conversion, now_ms, step);
        }
        step.records.extend(records);
        let unmatched = plan.unmatched.clone();
        self.execute(name, plan, Some(&member), now_ms);
        Ok(MemberHeartbeat { response, unmatched })
    }

    fn leave_consumer_group(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<MemberHeartbeat, GroupError> {
        let name = &request.group_id;
        let group = find(&self.groups, name)?;
        let member = group.find_member(&request.member_id, request.instance_id.as_deref())?;
        let member = member.to_owned();
        if request.member_epoch == LEAVES_FOR_NOW {
            let mut plan = Plan::default();
            group.leave_for_now(&member, &mut plan);
            let timer = group.rebalance_timer(&member);
            step.records.extend(self.encode(name, &plan.records)?);
            self.timers.cancel(&timer);
            self.execute(name, plan, None, now_ms);
        } else {
            self.remove_consumer_members(name, std::slice::from_ref(&member), now_ms, step);
        }
        let response = ConsumerGroupHeartbeatResponse {
            member_id: Some(member),
            member_epoch: request.member_epoch,
            ..ConsumerGroupHeartbeatResponse::default()
        };
        Ok(MemberHeartbeat { response, unmatched: Vec::new() })
    }

    /// JoinGroup of a member with the classic protocol.
    pub(super) fn join_consumer_group(
        &mut self,
        joining: &Joining<'_>,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<(), GroupError> {
        let Joining { request, client, ticket, random } = *joining;
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, &request.group_id)?;
        group.check_join(request, surroundings)?;
        let new_id = random.member_id(request.group_instance_id.as_ref().unwrap_or(&client.id));
        let is_new = request.member_id.is_empty();
        let member_id = if is_new { &new_id } else { &request.member_id };
        let is_dynamic = request.group_instance_id.is_none();
        if is_new && is_dynamic && client.version >= MEMBER_ID_REQUIRED_SINCE {
            // Nothing is kept for it: any id is as good as this one.
            let response = join_error(GroupError::MemberIdRequired, member_id);
            step.replies.push((ticket, Reply::Join(response)));
            return Ok(());
        }
        let mut plan = Plan::default();
        let (member, response) = group.join(request, client, member_id, surroundings, &mut plan)?;
        // Patterns are matched with what a member with the consumer protocol may see.
        plan.unmatched.clear();
        let timer = group.rebalance_timer(&member.id);
        step.records.extend(self.encode(&request.group_id, &plan.records)?);
        self.execute(&request.group_id, plan, Some(&member), now_ms);
        let timeout_ms = i64::from(member.subscription.rebalance_timeout_ms);
        self.timers.schedule(timer, now_ms + timeout_ms);
        step.replies.push((ticket, Reply::Join(response)));
        self.downgrade(&request.group_id, now_ms, step);
        Ok(())
    }

    /// SyncGroup of a member with the classic protocol.
    pub(super) fn sync_consumer_group(
        &mut self,
        request: &SyncGroupRequest,
        ticket: Ticket,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<(), GroupError> {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, &request.group_id)?;
        let synced = group.sync(request, &*self.cluster);
        let Some(member) = group.member(&request.member_id) else {
            return synced.and(Err(GroupError::UnknownMemberId));
        };
        let timer = group.rebalance_timer(&member.id);
        match synced {
            Ok(response) => {
                self.timers.cancel(&timer);
                group.keep_session(member, surroundings, &mut self.timers);
                step.replies.push((ticket, Reply::Sync(response)));
                Ok(())
            }
            Err(error) => {
                if error == GroupError::RebalanceInProgress {
                    let timeout_ms = i64::from(member.subscription.rebalance_timeout_ms);
                    self.timers.schedule_once(timer, now_ms + timeout_ms);
                }
                Err(error)
            }
        }
    }

    /// Heartbeat of a member with the classic protocol.
    pub(super) fn classic_member_heartbeat(
        &mut self,
        request: &HeartbeatRequest,
        now_ms: i64,
    ) -> Result<(), GroupError> {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, &request.group_id)?;
        let (member, has_to_join) = group.classic_heartbeat(request, surroundings)?;
        group.keep_session(member, surroundings, &mut self.timers);
        if !has_to_join {
            return Ok(());
        }
        let timeout_ms = i64::from(member.subscription.rebalance_timeout_ms);
        self.timers.schedule_once(group.rebalance_timer(&member.id), now_ms + timeout_ms);
        Err(GroupError::RebalanceInProgress)
    }

    /// LeaveGroup: members with the classic protocol, or those that an administrator removes.
    pub(super) fn remove_from_consumer_group(
        &mut self,
        name: &str,
        leaving: &[MemberIdentity],
        now_ms: i64,
        step: &mut Step,
    ) -> Vec<Result<(), GroupError>> {
        let Ok(group) = find(&self.groups, name) else {
            return vec![Err(GroupError::UnknownMemberId); leaving.len()];
        };
        let mut members = Vec::new();
        let leave = |identity: &MemberIdentity| -> Result<(), GroupError> {
            let instance_id = identity.group_instance_id.as_deref();
            members.push(group.find_leaving(&identity.member_id, instance_id)?.to_owned());
            Ok(())
        };
        let outcomes = leaving.iter().map(leave).collect();
        self.remove_consumer_members(name, &members, now_ms, step);
        outcomes
    }

    /// Removes members. If only members with the classic protocol are left, the group becomes a
    /// classic one.
    pub(super) fn remove_consumer_members(
        &mut self,
        name: &str,
        members: &[String],
        now_ms: i64,
        step: &mut Step,
    ) {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let Ok(group) = find(&self.groups, name) else { return };
        let plan = group.remove_members(members, surroundings);
        if plan.records.is_empty() {
            return;
        }
        let records = self.encode(name, &plan.records);
        debug_assert!(records.is_ok(), "tombstones and an epoch fit in records");
        step.records.extend(records.unwrap_or_default());
        self.execute(name, plan, None, now_ms);
        self.downgrade(name, now_ms, step);
    }

    pub(super) fn is_consumer_group(&self, name: &str) -> bool {
        find(&self.groups, name).is_ok()
    }

    pub(super) fn has_consumer_members(&self, name: &str) -> bool {
        find(&self.groups, name).is_ok_and(|group| !group.is_empty())
    }

    pub(super) fn start_consumer_timers(&mut self, name: &str, now_ms: i64) {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        if let Ok(group) = find(&self.groups, name) {
            group.start_timers(surroundings, &mut self.timers);
        }
    }

    /// An empty consumer group makes way for a classic one, with its offsets.
    pub(super) fn replace_by_classic(
        &mut self,
        name: &str,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<(), GroupError> {
        let tombstones = self.groups.get(name).map(|group| group.tombstones(name)).transpose();
        let tombstones = tombstones.map_err(|_| GroupError::InvalidGroupId)?;
        step.records.extend(tombstones.into_iter().flatten());
        self.groups.insert(name.to_owned(), Group::Classic(classic::Group::new(name)));
        let (group, mut context) = self.classic_and_context(name, now_ms, step)?;
        group.write_created(&mut context);
        Ok(())
    }

    /// The group that a member joins, if there is no consumer group of the name yet.
    fn conversion(&self, name: &str, joins: bool) -> Result<Option<Conversion>, GroupError> {
        let mut conversion = Conversion { group: consumer::Group::new(name), records: Vec::new() };
        match self.groups.get(name) {
            Some(Group::Consumer(_)) => return Ok(None),
            Some(Group::Share(_) | Group::Streams(_)) => return Err(GroupError::GroupIdNotFound),
            _ if !joins => return Err(GroupError::GroupIdNotFound),
            None => self.check_room(name)?,
            Some(Group::Classic(classic)) => {
                let records = classic.to_consumer(&*self.cluster, &self.config)?;
                let tombstone = record::group(name, None);
                conversion.records.push(tombstone.map_err(|_| GroupError::InvalidGroupId)?);
                conversion.records.extend(self.encode(name, &records)?);
                records.into_iter().for_each(|record| conversion.group.apply(record));
            }
        }
        Ok(Some(conversion))
    }

    /// Members that wait for a rebalance of the classic group have to join again.
    fn convert(&mut self, name: &str, conversion: Conversion, now_ms: i64, step: &mut Step) {
        if let Some(mut classic) = self.groups.remove(name) {
            classic.cancel_timers(&mut self.timers);
            classic.fail_waiting(GroupError::RebalanceInProgress, step);
        }
        let Conversion { group, records } = conversion;
        step.records.extend(records);
        self.groups.insert(name.to_owned(), Group::Consumer(group));
        self.start_consumer_timers(name, now_ms);
    }

    /// Makes a classic group of a consumer group, if it has only members for that.
    fn downgrade(&mut self, name: &str, now_ms: i64, step: &mut Step) {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let Ok(group) = find(&self.groups, name) else { return };
        let Some(metadata) = group.to_classic(surroundings) else { return };
        let (tombstones, group_record) =
            (self.encode(name, &group.tombstones()), record::group(name, Some(&metadata)));
        let (Ok(tombstones), Ok(group_record)) = (tombstones, group_record) else { return };
        // Too many members for one record stay a consumer group.
        if size(&group_record) > self.config.record_max_bytes {
            return;
        }
        let is_unassigned = group.is_unassigned();
        group.cancel_timers(&mut self.timers);
        step.records.extend(tombstones);
        step.records.push(group_record);
        let classic = classic::Group::from_metadata(name, &metadata);
        self.groups.insert(name.to_owned(), Group::Classic(classic));
        if let Ok((classic, mut context)) = self.classic_and_context(name, now_ms, step) {
            classic.converted(is_unassigned, &mut context);
        }
    }

    /// Takes over a plan whose records are written. `member` has sent the request.
    fn execute(&mut self, name: &str, plan: Plan, member: Option<&Member>, now_ms: i64) {
        let surroundings = Surroundings { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = self.groups.get_mut(name).and_then(Group::as_consumer_mut);
        let Some(group) = group else { return };
        for record in &plan.records {
            if let ConsumerRecord::Member(removed, None) = record {
                self.timers.cancel(&group.session_timer(removed));
                self.timers.cancel(&group.rebalance_timer(removed));
            }
            let is_rebalance = matches!(record, ConsumerRecord::Group(Some(_)));
            self.events.consumer_rebalances += u64::from(is_rebalance);
        }
        let current = |member: &Member| group.member(&member.id).map(|known| &known.current);
        let has_moved = member.is_some_and(|member| current(member) != Some(&member.current));
        group.execute(plan, surroundings);
        if let Some(member) = member {
            group.keep_session(member, surroundings, &mut self.timers);
            if has_moved {
                group.watch_revocation(member, surroundings, &mut self.timers);
            }
        }
    }

    /// The records of a group; an error if the log does not take one of them.
    fn encode(&self, name: &str, records: &[ConsumerRecord]) -> Result<Vec<Record>, GroupError> {
        records.iter().map(|record| self.fitting(record::consumer(name, record))).collect()
    }

    /// A record, if the log takes it.
    pub(super) fn fitting(
        &self,
        record: Result<Record, RecordError>,
    ) -> Result<Record, GroupError> {
        let record = record.ok().filter(|record| size(record) <= self.config.record_max_bytes);
        record.ok_or(GroupError::MetadataTooLarge)
    }
}

fn find<'a>(
    groups: &'a BTreeMap<String, Group>,
    name: &str,
) -> Result<&'a consumer::Group, GroupError> {
    groups.get(name).and_then(Group::as_consumer).ok_or(GroupError::GroupIdNotFound)
}

fn size(record: &Record) -> usize {
    record.key.len() + record.value.as_ref().map_or(0, Bytes::len)
}
