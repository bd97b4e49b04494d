//! Request handling for consumer groups, in both protocols, and migration between the protocols.

use std::collections::BTreeMap;

use barnabas_wire::api::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use barnabas_wire::api::heartbeat::HeartbeatRequest;
use barnabas_wire::api::leave_group::MemberIdentity;
use barnabas_wire::api::sync_group::SyncGroupRequest;
use bytes::Bytes;

use super::Coordinator;
use crate::classic::{self, JoinAttempt, MEMBER_ID_REQUIRED_SINCE, join_error};
use crate::consumer::{self, GroupUpdate, HeartbeatInput, Member, STATIC_LEAVE_EPOCH};
use crate::context::GroupContext;
use crate::error::GroupError;
use crate::group::Group;
use crate::member_id::Randomness;
use crate::output::{Client, GroupOutput, Reply, Ticket};
use crate::record::{self, ConsumerRecord, Record, RecordError};

/// The result of a ConsumerGroupHeartbeat.
#[derive(Debug, Default)]
pub struct MemberHeartbeat {
    /// The response to send.
    pub response: ConsumerGroupHeartbeatResponse,
    /// Patterns to resolve against the topics that the member is authorized to see. Pass the result
    /// to [`Coordinator::apply_matches`].
    pub unmatched: Vec<String>,
}

/// A consumer group that is newly created or upgraded from a classic group.
struct Conversion {
    group: consumer::Group,
    records: Vec<Record>,
}

impl Coordinator {
    /// Fast path for a heartbeat that changes nothing. Returns `None` if full handling is needed.
    pub fn try_fast_heartbeat(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
    ) -> Option<ConsumerGroupHeartbeatResponse> {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, &request.group_id).ok()?;
        let heartbeat = HeartbeatInput { request, client, member_id: &request.member_id };
        let response = group.try_fast_heartbeat(heartbeat, context)?;
        group.renew_session(group.member(&request.member_id)?, context, &mut self.timers);
        Some(response)
    }

    /// Handles ConsumerGroupHeartbeat.
    pub fn member_heartbeat(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
        client: &Client,
        random: Randomness,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> MemberHeartbeat {
        let checked = consumer::check_request(request, client.version, &self.config);
        let result = checked.and_then(|()| match request.member_epoch {
            0.. => self.join_or_heartbeat(request, client, random, now_ms, output),
            _ => self.leave_consumer_group(request, now_ms, output),
        });
        result.unwrap_or_else(|error| MemberHeartbeat {
            response: ConsumerGroupHeartbeatResponse {
                error_code: error.code(),
                error_message: Some(error.to_string()),
                ..ConsumerGroupHeartbeatResponse::default()
            },
            unmatched: Vec::new(),
        })
    }

    /// Records the topics that match each pattern of a group as of topics version `version`.
    ///
    /// # Errors
    ///
    /// Fails with INVALID_REGULAR_EXPRESSION, changing nothing, if the matches do not fit in a
    /// record.
    pub fn apply_matches(
        &mut self,
        name: &str,
        matches: BTreeMap<String, Vec<String>>,
        version: i64,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(), GroupError> {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let changes = find(&self.groups, name)?.record_matches(matches, version, context);
        let records = self.encode(name, &changes.records);
        output.records.extend(records.map_err(|_| GroupError::InvalidRegularExpression)?);
        self.execute(name, changes, None, now_ms);
        Ok(())
    }

    fn join_or_heartbeat(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
        client: &Client,
        random: Randomness,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<MemberHeartbeat, GroupError> {
        let name = &request.group_id;
        let new_id = random.member_id(&client.id);
        let member_id = Some(&request.member_id).filter(|id| !id.is_empty()).unwrap_or(&new_id);
        let conversion = self.conversion(name, request.member_epoch == 0)?;
        let group = match &conversion {
            Some(conversion) => &conversion.group,
            None => find(&self.groups, name)?,
        };
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let mut changes = GroupUpdate::default();
        let heartbeat = HeartbeatInput { request, client, member_id };
        let (member, response) = group.heartbeat(heartbeat, context, &mut changes)?;
        let records = self.encode(name, &changes.records)?;
        if let Some(conversion) = conversion {
            self.convert(name, conversion, now_ms, output);
        }
        output.records.extend(records);
        let unmatched = changes.unmatched.clone();
        self.execute(name, changes, Some(&member), now_ms);
        Ok(MemberHeartbeat { response, unmatched })
    }

    fn leave_consumer_group(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<MemberHeartbeat, GroupError> {
        let name = &request.group_id;
        let group = find(&self.groups, name)?;
        let member = group.find_member(&request.member_id, request.instance_id.as_deref())?;
        let member = member.to_owned();
        if request.member_epoch == STATIC_LEAVE_EPOCH {
            let mut changes = GroupUpdate::default();
            group.leave_temporarily(&member, &mut changes);
            let timer = group.rebalance_timer(&member);
            output.records.extend(self.encode(name, &changes.records)?);
            self.timers.cancel(&timer);
            self.execute(name, changes, None, now_ms);
        } else {
            self.remove_consumer_members(name, std::slice::from_ref(&member), now_ms, output);
        }
        let response = ConsumerGroupHeartbeatResponse {
            member_id: Some(member),
            member_epoch: request.member_epoch,
            ..ConsumerGroupHeartbeatResponse::default()
        };
        Ok(MemberHeartbeat { response, unmatched: Vec::new() })
    }

    /// Handles JoinGroup from a classic member.
    pub(super) fn join_consumer_group(
        &mut self,
        joining: &JoinAttempt<'_>,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(), GroupError> {
        let JoinAttempt { request, client, ticket, random } = *joining;
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, &request.group_id)?;
        group.check_join(request, context)?;
        let new_id = random.member_id(request.group_instance_id.as_ref().unwrap_or(&client.id));
        let is_new = request.member_id.is_empty();
        let member_id = if is_new { &new_id } else { &request.member_id };
        let is_dynamic = request.group_instance_id.is_none();
        if is_new && is_dynamic && client.version >= MEMBER_ID_REQUIRED_SINCE {
            // No pending member is tracked, because any id is accepted on the next join.
            let response = join_error(GroupError::MemberIdRequired, member_id);
            output.replies.push((ticket, Reply::Join(response)));
            return Ok(());
        }
        let mut changes = GroupUpdate::default();
        let (member, response) = group.join(request, client, member_id, context, &mut changes)?;
        // Patterns are resolved only with the ACLs of a consumer-protocol member.
        changes.unmatched.clear();
        let timer = group.rebalance_timer(&member.id);
        output.records.extend(self.encode(&request.group_id, &changes.records)?);
        self.execute(&request.group_id, changes, Some(&member), now_ms);
        let timeout_ms = i64::from(member.subscription.rebalance_timeout_ms);
        self.timers.schedule(timer, now_ms + timeout_ms);
        output.replies.push((ticket, Reply::Join(response)));
        self.downgrade(&request.group_id, now_ms, output);
        Ok(())
    }

    /// Handles SyncGroup from a classic member.
    pub(super) fn sync_consumer_group(
        &mut self,
        request: &SyncGroupRequest,
        ticket: Ticket,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(), GroupError> {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, &request.group_id)?;
        let synced = group.sync(request, &*self.cluster);
        let Some(member) = group.member(&request.member_id) else {
            return synced.and(Err(GroupError::UnknownMemberId));
        };
        let timer = group.rebalance_timer(&member.id);
        match synced {
            Ok(response) => {
                self.timers.cancel(&timer);
                group.renew_session(member, context, &mut self.timers);
                output.replies.push((ticket, Reply::Sync(response)));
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

    /// Handles Heartbeat from a classic member.
    pub(super) fn classic_member_heartbeat(
        &mut self,
        request: &HeartbeatRequest,
        now_ms: i64,
    ) -> Result<(), GroupError> {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, &request.group_id)?;
        let (member, has_to_join) = group.classic_heartbeat(request, context)?;
        group.renew_session(member, context, &mut self.timers);
        if !has_to_join {
            return Ok(());
        }
        let timeout_ms = i64::from(member.subscription.rebalance_timeout_ms);
        self.timers.schedule_once(group.rebalance_timer(&member.id), now_ms + timeout_ms);
        Err(GroupError::RebalanceInProgress)
    }

    /// Handles LeaveGroup from a classic member or an admin client.
    pub(super) fn remove_from_consumer_group(
        &mut self,
        name: &str,
        leaving: &[MemberIdentity],
        now_ms: i64,
        output: &mut GroupOutput,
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
        self.remove_consumer_members(name, &members, now_ms, output);
        outcomes
    }

    /// Removes members, and downgrades the group if only classic members remain.
    pub(super) fn remove_consumer_members(
        &mut self,
        name: &str,
        members: &[String],
        now_ms: i64,
        output: &mut GroupOutput,
    ) {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let Ok(group) = find(&self.groups, name) else { return };
        let changes = group.remove_members(members, context);
        if changes.records.is_empty() {
            return;
        }
        let records = self.encode(name, &changes.records);
        debug_assert!(records.is_ok(), "tombstones and an epoch fit in records");
        output.records.extend(records.unwrap_or_default());
        self.execute(name, changes, None, now_ms);
        self.downgrade(name, now_ms, output);
    }

    pub(super) fn is_consumer_group(&self, name: &str) -> bool {
        find(&self.groups, name).is_ok()
    }

    pub(super) fn has_consumer_members(&self, name: &str) -> bool {
        find(&self.groups, name).is_ok_and(|group| !group.is_empty())
    }

    pub(super) fn start_consumer_timers(&mut self, name: &str, now_ms: i64) {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        if let Ok(group) = find(&self.groups, name) {
            group.start_timers(context, &mut self.timers);
        }
    }

    /// Replaces an empty consumer group with a classic group, keeping the offsets.
    pub(super) fn replace_by_classic(
        &mut self,
        name: &str,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(), GroupError> {
        let tombstones = self.groups.get(name).map(|group| group.tombstones(name)).transpose();
        let tombstones = tombstones.map_err(|_| GroupError::InvalidGroupId)?;
        output.records.extend(tombstones.into_iter().flatten());
        self.groups.insert(name.to_owned(), Group::Classic(classic::Group::new(name)));
        let (group, mut context) = self.classic_and_context(name, now_ms, output)?;
        group.write_created(&mut context);
        Ok(())
    }

    /// Prepares a consumer group for a joining member. Returns `None` if it already exists.
    fn conversion(&self, name: &str, joins: bool) -> Result<Option<Conversion>, GroupError> {
        let mut conversion = Conversion { group: consumer::Group::new(name), records: Vec::new() };
        match self.groups.get(name) {
            Some(Group::Consumer(_)) => return Ok(None),
            Some(Group::Share(_) | Group::Streams(_)) => return Err(GroupError::GroupIdNotFound),
            _ if !joins => return Err(GroupError::GroupIdNotFound),
            None => self.check_capacity(name)?,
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

    /// Installs the consumer group. Classic members with pending requests must rejoin.
    fn convert(
        &mut self,
        name: &str,
        conversion: Conversion,
        now_ms: i64,
        output: &mut GroupOutput,
    ) {
        if let Some(mut classic) = self.groups.remove(name) {
            classic.cancel_timers(&mut self.timers);
            classic.fail_waiting(GroupError::RebalanceInProgress, output);
        }
        let Conversion { group, records } = conversion;
        output.records.extend(records);
        self.groups.insert(name.to_owned(), Group::Consumer(group));
        self.start_consumer_timers(name, now_ms);
    }

    /// Converts a consumer group to a classic group if all members use the classic protocol.
    fn downgrade(&mut self, name: &str, now_ms: i64, output: &mut GroupOutput) {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let Ok(group) = find(&self.groups, name) else { return };
        let Some(metadata) = group.to_classic(context) else { return };
        let (tombstones, group_record) =
            (self.encode(name, &group.tombstones()), record::group(name, Some(&metadata)));
        let (Ok(tombstones), Ok(group_record)) = (tombstones, group_record) else { return };
        // Skip the downgrade if the members do not fit in one record.
        if size(&group_record) > self.config.record_max_bytes {
            return;
        }
        let needs_rebalance = group.needs_rebalance();
        group.cancel_timers(&mut self.timers);
        output.records.extend(tombstones);
        output.records.push(group_record);
        let classic = classic::Group::from_metadata(name, &metadata);
        self.groups.insert(name.to_owned(), Group::Classic(classic));
        if let Ok((classic, mut context)) = self.classic_and_context(name, now_ms, output) {
            classic.on_downgraded(needs_rebalance, &mut context);
        }
    }

    /// Applies changes whose records have been emitted. `member` is the sender of the request.
    fn execute(&mut self, name: &str, changes: GroupUpdate, member: Option<&Member>, now_ms: i64) {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = self.groups.get_mut(name).and_then(Group::as_consumer_mut);
        let Some(group) = group else { return };
        for record in &changes.records {
            if let ConsumerRecord::Member(removed, None) = record {
                self.timers.cancel(&group.session_timer(removed));
                self.timers.cancel(&group.rebalance_timer(removed));
            }
            let is_rebalance = matches!(record, ConsumerRecord::Group(Some(_)));
            self.events.consumer_rebalances += u64::from(is_rebalance);
        }
        let current = |member: &Member| group.member(&member.id).map(|stored| &stored.current);
        let has_changed = member.is_some_and(|member| current(member) != Some(&member.current));
        group.execute(changes, context);
        if let Some(member) = member {
            group.renew_session(member, context, &mut self.timers);
            if has_changed {
                group.update_rebalance_timer(member, context, &mut self.timers);
            }
        }
    }

    /// Encodes the records of a group. Fails if any is too large for the log.
    fn encode(&self, name: &str, records: &[ConsumerRecord]) -> Result<Vec<Record>, GroupError> {
        records
            .iter()
            .map(|record| self.check_record_size(record::consumer(name, record)))
            .collect()
    }

    /// Returns the record if it is within the log's size limit.
    pub(super) fn check_record_size(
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
