//! Request and timer handling for streams groups.

use std::collections::BTreeMap;

use barnabas_wire::api::StreamsGroupTopologyDescriptionUpdateRequest;
use barnabas_wire::api::create_topics::CreatableTopic;
use barnabas_wire::api::streams_group_describe::DescribedGroup;
use barnabas_wire::api::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
};

use super::Coordinator;
use crate::context::GroupContext;
use crate::error::GroupError;
use crate::group::Group;
use crate::output::{Client, GroupOutput};
use crate::record::{self, Record, StreamsRecord};
use crate::streams::{
    self, GroupUpdate, HeartbeatInput, LEAVE_EPOCH, Member, STATIC_LEAVE_EPOCH, check_request,
};

/// The result of a StreamsGroupHeartbeat.
#[derive(Debug, Default)]
pub struct StreamsHeartbeat {
    /// The response to send.
    pub response: StreamsGroupHeartbeatResponse,
    /// Internal topics to create, if the member is authorized to create them.
    pub missing_topics: Vec<CreatableTopic>,
}

impl StreamsHeartbeat {
    /// Appends `reason` to the response's status about missing internal topics.
    pub fn explain_missing(&mut self, reason: &str) {
        streams::explain_missing(&mut self.response, reason);
    }
}

impl Coordinator {
    /// Fast path for a heartbeat that writes no records. Returns `None` if full handling is needed.
    pub fn try_fast_streams_heartbeat(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
    ) -> Option<StreamsHeartbeat> {
        check_request(request).ok().filter(|()| request.member_epoch > LEAVE_EPOCH)?;
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, &request.group_id).ok()?;
        let is_waiting = self.timers.has(&group.assign_timer());
        let mut changes = GroupUpdate::default();
        let heartbeat = HeartbeatInput { request, client, is_waiting };
        let (member, response) = group.heartbeat(heartbeat, context, &mut changes).ok()?;
        if !changes.records.is_empty() {
            return None;
        }
        self.execute_streams(&request.group_id, changes, Some(&member), now_ms);
        Some(self.with_missing_topics(&request.group_id, response))
    }

    /// Handles StreamsGroupHeartbeat.
    pub fn streams_heartbeat(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> StreamsHeartbeat {
        let result = check_request(request).and_then(|()| match request.member_epoch {
            LEAVE_EPOCH | STATIC_LEAVE_EPOCH => self.leave_streams_group(request, now_ms, output),
            _ => self.streams_join_or_heartbeat(request, client, now_ms, output),
        });
        result.unwrap_or_else(|error| StreamsHeartbeat {
            response: StreamsGroupHeartbeatResponse {
                error_code: error.code(),
                error_message: Some(error.to_string()),
                ..StreamsGroupHeartbeatResponse::default()
            },
            missing_topics: Vec::new(),
        })
    }

    /// Handles StreamsGroupDescribe for one group.
    ///
    /// # Errors
    ///
    /// Fails with GROUP_ID_NOT_FOUND if the group is unknown or of another type.
    pub fn describe_streams_group(&self, name: &str) -> Result<DescribedGroup, GroupError> {
        Ok(find(&self.groups, name)?.describe(&*self.cluster))
    }

    /// Adds the topology description and its status to a described group.
    pub fn add_topology_description(&self, described: &mut DescribedGroup) {
        if let Ok(group) = find(&self.groups, &described.group_id) {
            group.add_description(described);
        }
    }

    /// Handles StreamsGroupTopologyDescriptionUpdate. Writes no records.
    ///
    /// # Errors
    ///
    /// Fails if descriptions are disabled, the sender is not a member, or the description is
    /// invalid or exceeds a limit.
    pub fn store_topology_description(
        &mut self,
        request: &StreamsGroupTopologyDescriptionUpdateRequest,
        now_ms: i64,
    ) -> Result<(), GroupError> {
        if !self.config.streams.stores_topology_descriptions {
            return Err(GroupError::TopologyDescriptionsDisabled);
        }
        if request.group_id.is_empty() || request.member_id.is_empty() {
            let reason = "the group id and the member id cannot be empty";
            return Err(GroupError::InvalidStreamsRequest(reason));
        }
        let groups = self.groups.values().filter_map(Group::as_streams);
        let total_bytes = || groups.map(streams::Group::description_bytes).sum();
        let group = find(&self.groups, &request.group_id)?;
        let changes = group.store_description(request, total_bytes)?;
        self.execute_streams(&request.group_id, changes, None, now_ms);
        Ok(())
    }

    fn streams_join_or_heartbeat(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<StreamsHeartbeat, GroupError> {
        let name = &request.group_id;
        let created = self.new_streams_group(name, request.member_epoch == 0)?;
        let group = match &created {
            Some(group) => group,
            None => find(&self.groups, name)?,
        };
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let delay_ms = group.is_empty().then_some(group.initial_delay_ms(context));
        let delay_ms = delay_ms.filter(|delay_ms| *delay_ms > 0);
        let timer = group.assign_timer();
        let is_waiting = delay_ms.is_some() || self.timers.has(&timer);
        let mut changes = GroupUpdate::default();
        let heartbeat = HeartbeatInput { request, client, is_waiting };
        let (member, response) = group.heartbeat(heartbeat, context, &mut changes)?;
        let records = self.encode_streams(name, &changes.records)?;
        if let Some(created) = created {
            self.insert_streams_group(name, created, output)?;
        }
        output.records.extend(records);
        if let Some(delay_ms) = delay_ms {
            self.timers.schedule_once(timer, now_ms + i64::from(delay_ms));
        }
        self.execute_streams(name, changes, Some(&member), now_ms);
        Ok(self.with_missing_topics(name, response))
    }

    fn leave_streams_group(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<StreamsHeartbeat, GroupError> {
        let (name, member) = (&request.group_id, &request.member_id);
        let group = find(&self.groups, name)?;
        let sender = group.find_sender(request)?.ok_or(GroupError::UnknownMemberId)?;
        let mut changes = if request.member_epoch == STATIC_LEAVE_EPOCH {
            self.timers.cancel(&group.rebalance_timer(member));
            sender.leave_temporarily()
        } else {
            group.remove_member(member)
        };
        if request.shutdown_application {
            changes.request_shutdown(member);
        }
        self.write_streams(name, changes, now_ms, output);
        let response = StreamsGroupHeartbeatResponse {
            member_id: member.clone(),
            member_epoch: request.member_epoch,
            ..StreamsGroupHeartbeatResponse::default()
        };
        Ok(StreamsHeartbeat { response, missing_topics: Vec::new() })
    }

    /// Removes a member that has timed out.
    pub(super) fn remove_streams_member(
        &mut self,
        name: &str,
        member: &str,
        now_ms: i64,
        output: &mut GroupOutput,
    ) {
        let Ok(group) = find(&self.groups, name) else { return };
        let changes = group.remove_member(member);
        self.write_streams(name, changes, now_ms, output);
    }

    /// Computes the first assignment after the initial rebalance delay.
    pub(super) fn assign_streams_group(
        &mut self,
        name: &str,
        now_ms: i64,
        output: &mut GroupOutput,
    ) {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let Ok(group) = find(&self.groups, name) else { return };
        let changes = group.assign_first(context);
        self.write_streams(name, changes, now_ms, output);
    }

    pub(super) fn is_streams_group(&self, name: &str) -> bool {
        find(&self.groups, name).is_ok()
    }

    pub(super) fn has_streams_members(&self, name: &str) -> bool {
        find(&self.groups, name).is_ok_and(|group| !group.is_empty())
    }

    pub(super) fn start_streams_timers(&mut self, name: &str, now_ms: i64) {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        if let Ok(group) = find(&self.groups, name) {
            group.start_timers(context, &mut self.timers);
        }
    }

    /// Creates a streams group for a joining member, or returns `None` if it already exists. An
    /// empty classic group is replaced, and its offsets are kept.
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
                self.check_capacity(name)?;
                Ok(Some(streams::Group::new(name)))
            }
        }
    }

    fn insert_streams_group(
        &mut self,
        name: &str,
        group: streams::Group,
        output: &mut GroupOutput,
    ) -> Result<(), GroupError> {
        if let Some(former) = self.groups.get(name) {
            let tombstones = former.tombstones(name).map_err(|_| GroupError::InvalidGroupId)?;
            former.cancel_timers(&mut self.timers);
            output.records.extend(tombstones);
        }
        self.groups.insert(name.to_owned(), Group::Streams(group));
        Ok(())
    }

    /// Emits and applies a member removal or a task assignment.
    fn write_streams(
        &mut self,
        name: &str,
        changes: GroupUpdate,
        now_ms: i64,
        output: &mut GroupOutput,
    ) {
        // If a member's tasks do not fit in a record, leave the group unchanged. Later heartbeats
        // retry and return the error.
        let Ok(records) = self.encode_streams(name, &changes.records) else { return };
        output.records.extend(records);
        self.execute_streams(name, changes, None, now_ms);
    }

    /// Applies changes whose records have been emitted. `member` is the sender of the request.
    fn execute_streams(
        &mut self,
        name: &str,
        changes: GroupUpdate,
        member: Option<&Member>,
        now_ms: i64,
    ) {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = self.groups.get_mut(name).and_then(Group::as_streams_mut);
        let Some(group) = group else { return };
        for record in &changes.records {
            if let StreamsRecord::Member(removed, None) = record {
                self.timers.cancel(&group.session_timer(removed));
                self.timers.cancel(&group.rebalance_timer(removed));
            }
            let is_rebalance = matches!(record, StreamsRecord::Group(Some(_)));
            self.events.streams_rebalances += u64::from(is_rebalance);
        }
        let current = |member: &Member| group.member(&member.id).map(|stored| &stored.current);
        let has_changed = member.is_some_and(|member| current(member) != Some(&member.current));
        group.execute(changes);
        if let Some(member) = member {
            group.renew_session(&member.id, context, &mut self.timers);
            if has_changed {
                group.update_rebalance_timer(member, context, &mut self.timers);
            }
        }
    }

    /// Attaches the missing internal topics to the result of any member's heartbeat.
    fn with_missing_topics(
        &self,
        name: &str,
        response: StreamsGroupHeartbeatResponse,
    ) -> StreamsHeartbeat {
        let group = find(&self.groups, name);
        let missing_topics = group.map_or_else(|_| Vec::new(), streams::Group::missing_topics);
        StreamsHeartbeat { response, missing_topics }
    }

    /// Encodes the records of a group. Fails if any is too large for the log.
    fn encode_streams(
        &self,
        name: &str,
        records: &[StreamsRecord],
    ) -> Result<Vec<Record>, GroupError> {
        records.iter().map(|record| self.check_record_size(record::streams(name, record))).collect()
    }
}

fn find<'a>(
    groups: &'a BTreeMap<String, Group>,
    name: &str,
) -> Result<&'a streams::Group, GroupError> {
    groups.get(name).and_then(Group::as_streams).ok_or(GroupError::GroupIdNotFound)
}
