//! Request handling for share groups, and initialization of their state in the share coordinator.

mod offsets;

use std::collections::BTreeMap;

use barnabas_wire::Uuid;
use barnabas_wire::api::share_group_heartbeat::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};

use super::Coordinator;
use crate::assignment::Partitions;
use crate::context::GroupContext;
use crate::error::GroupError;
use crate::group::Group;
use crate::output::{Client, GroupOutput};
use crate::record::{self, Record, ShareRecord};
use crate::share::{self, GroupUpdate};

/// The result of a ShareGroupHeartbeat.
#[derive(Debug, Default)]
pub struct ShareHeartbeat {
    /// The response to send.
    pub response: ShareGroupHeartbeatResponse,
    /// The state to initialize in the share coordinator. Pass the result to
    /// [`Coordinator::complete_share_initialization`].
    pub uninitialized: InitialStates,
}

/// The initial state of share partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InitialStates {
    /// The epoch of the group.
    pub epoch: i32,
    /// The start offset of each partition, or -1 to let its leader choose.
    pub start_offsets: BTreeMap<Uuid, BTreeMap<i32, i64>>,
}

impl Coordinator {
    /// Fast path for a heartbeat that changes nothing. Returns `None` if full handling is needed.
    pub fn try_fast_share_heartbeat(
        &mut self,
        request: &ShareGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
    ) -> Option<ShareGroupHeartbeatResponse> {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, &request.group_id).ok()?;
        let response = group.try_fast_heartbeat(request, client, context)?;
        group.renew_session(&request.member_id, context, &mut self.timers);
        Some(response)
    }

    /// Handles ShareGroupHeartbeat.
    pub fn share_heartbeat(
        &mut self,
        request: &ShareGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> ShareHeartbeat {
        let result = share::check_request(request).and_then(|()| match request.member_epoch {
            0.. => self.share_join_or_heartbeat(request, client, now_ms, output),
            _ => self.leave_share_group(request, now_ms, output),
        });
        result.unwrap_or_else(|error| ShareHeartbeat {
            response: ShareGroupHeartbeatResponse {
                error_code: error.code(),
                error_message: Some(error.to_string()),
                ..ShareGroupHeartbeatResponse::default()
            },
            ..ShareHeartbeat::default()
        })
    }

    /// Records the result of a state initialization. Later heartbeats assign the initialized
    /// partitions and retry the rejected partitions.
    ///
    /// # Errors
    ///
    /// Fails with GROUP_ID_NOT_FOUND if the group has been deleted.
    pub fn complete_share_initialization(
        &mut self,
        name: &str,
        initialized: &Partitions,
        rejected: &Partitions,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(), GroupError> {
        let mut states = find(&self.groups, name)?.states().clone();
        states.finish_initialization(initialized);
        states.cancel_initialization(rejected);
        self.execute_share(name, GroupUpdate::from_states(states), now_ms, output)
    }

    pub(super) fn is_share_group(&self, name: &str) -> bool {
        find(&self.groups, name).is_ok()
    }

    pub(super) fn start_share_timers(&mut self, name: &str, now_ms: i64) {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        if let Ok(group) = find(&self.groups, name) {
            group.start_timers(context, &mut self.timers);
        }
    }

    pub(super) fn remove_share_member(
        &mut self,
        name: &str,
        member: &str,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(), GroupError> {
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, name)?;
        let changes = group.remove_member(member, context)?;
        let timer = group.session_timer(member);
        self.timers.cancel(&timer);
        self.execute_share(name, changes, now_ms, output)
    }

    fn share_join_or_heartbeat(
        &mut self,
        request: &ShareGroupHeartbeatRequest,
        client: &Client,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<ShareHeartbeat, GroupError> {
        let name = &request.group_id;
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let mut changes = GroupUpdate::default();
        let response = if request.member_epoch == 0 && self.group(name).is_none() {
            self.check_capacity(name)?;
            share::Group::new(name).heartbeat(request, client, context, &mut changes)?
        } else {
            find(&self.groups, name)?.heartbeat(request, client, context, &mut changes)?
        };
        let uninitialized = changes.uninitialized.clone();
        self.execute_share(name, changes, now_ms, output)?;
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = find(&self.groups, name)?;
        group.renew_session(&request.member_id, context, &mut self.timers);
        let start = |topic: Uuid, partition: i32| {
            let rereads = self.has_shared(name, topic, partition);
            (partition, if rereads { 0 } else { group.initial_offset(topic, partition) })
        };
        let offsets = uninitialized.into_iter().map(|(topic, partitions)| {
            (topic, partitions.iter().map(|it| start(topic, *it)).collect())
        });
        let uninitialized =
            InitialStates { epoch: group.epoch(), start_offsets: offsets.collect() };
        Ok(ShareHeartbeat { response, uninitialized })
    }

    fn leave_share_group(
        &mut self,
        request: &ShareGroupHeartbeatRequest,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<ShareHeartbeat, GroupError> {
        self.remove_share_member(&request.group_id, &request.member_id, now_ms, output)?;
        let response = ShareGroupHeartbeatResponse {
            member_id: Some(request.member_id.clone()),
            member_epoch: request.member_epoch,
            ..ShareGroupHeartbeatResponse::default()
        };
        Ok(ShareHeartbeat { response, ..ShareHeartbeat::default() })
    }

    /// Emits and applies the changes, creating the group if needed. Fails if a record is too large.
    pub(super) fn execute_share(
        &mut self,
        name: &str,
        changes: GroupUpdate,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(), GroupError> {
        let encode = |record: &ShareRecord| self.check_record_size(record::share(name, record));
        let records: Result<Vec<Record>, _> = changes.records.iter().map(encode).collect();
        output.records.extend(records?);
        let is_rebalance =
            changes.records.iter().any(|record| matches!(record, ShareRecord::Group(Some(_))));
        self.events.share_rebalances += u64::from(is_rebalance);
        let context = GroupContext { config: &self.config, cluster: &*self.cluster, now_ms };
        let group = self.groups.entry(name.to_owned());
        let group = group.or_insert_with(|| {
            self.share_names.insert(name.to_owned());
            Group::Share(share::Group::new(name))
        });
        if let Some(group) = group.as_share_mut() {
            group.execute(changes, context);
        }
        Ok(())
    }

    /// The share groups by name, without visiting groups of other types.
    pub(super) fn all_share_groups(&self) -> impl Iterator<Item = (&String, &share::Group)> {
        self.share_names.iter().filter_map(|name| Some((name, self.group(name)?.as_share()?)))
    }
}

fn find<'a>(
    groups: &'a BTreeMap<String, Group>,
    name: &str,
) -> Result<&'a share::Group, GroupError> {
    groups.get(name).and_then(Group::as_share).ok_or(GroupError::GroupIdNotFound)
}
