//! StreamsGroupHeartbeat for joining and existing members.

use std::sync::Arc;

use barnabas_wire::api::streams_group_heartbeat::{
    Status, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, Topology,
};

use super::request::JOIN_EPOCH;
use super::status::Code;
use super::target::Delay;
use super::topics::Topics;
use super::{Group, GroupUpdate, Member, NOT_VALIDATED, sort_subtopologies};
use crate::config::Config;
use crate::context::GroupContext;
use crate::error::GroupError;
use crate::output::Client;
use crate::record::{AssignmentConfig, StreamsEpoch, StreamsRecord, StreamsTopology};
use crate::tasks::{CurrentTasks, OwnedTasks, Roles, Tasks, from_wire, to_wire, without_epochs};

/// The assignor configs.
const STANDBYS: &str = "num.standby.replicas";
const TAGS: &str = "rack.aware.assignment.tags";

/// The first version with topology descriptions and the status MISSING_CLIENT_TAGS.
const DESCRIPTIONS_SINCE: i16 = 1;

/// A StreamsGroupHeartbeat request with its context.
#[derive(Clone, Copy)]
pub(crate) struct HeartbeatInput<'a> {
    pub(crate) request: &'a StreamsGroupHeartbeatRequest,
    pub(crate) client: &'a Client,
    /// Whether the initial rebalance delay is still running.
    pub(crate) is_waiting: bool,
}

impl Group {
    /// Advances the member's reconciliation. Returns the updated member and the response.
    pub(crate) fn heartbeat(
        &self,
        heartbeat: HeartbeatInput<'_>,
        context: GroupContext<'_>,
        changes: &mut GroupUpdate,
    ) -> Result<(Member, StreamsGroupHeartbeatResponse), GroupError> {
        let request = heartbeat.request;
        let owned = owned(request);
        let before = self.find_or_create(request, owned.as_ref(), context.config, changes)?;
        let mut member = updated(&before, heartbeat);
        if member.description != before.description {
            let description = Some(member.description.clone());
            changes.records.push(StreamsRecord::Member(member.id.clone(), description));
        }
        let topology = self.get_or_init_topology(request.topology.as_ref(), changes)?;
        let topics = self.resolve_topics(&topology, context, changes)?;
        check_tasks(owned.as_ref(), &topics)?;
        if member.task_offsets.update(request, &topology)? {
            changes.task_offsets = Some((member.id.clone(), member.task_offsets.clone()));
        }
        let has_changed = member.needs_rebalance(&before);
        let epoch = self.next_epoch(has_changed, &topology, &topics, context, changes);
        let delay = self.delay(epoch, heartbeat.is_waiting, context);
        let target = match delay {
            None if epoch > self.target_epoch => {
                self.assign(Some(&member), epoch, &topics, context, changes)
            }
            _ => self.last_target(&member, heartbeat.is_waiting),
        };
        if !member.current.is_reconciled_to(target.epoch) {
            let current = self.reconcile(&member, &target, owned.as_ref())?;
            if current != member.current {
                let record = StreamsRecord::Current(member.id.clone(), Some(current.clone()));
                changes.records.push(record);
                member.current = current;
            }
        }
        if request.shutdown_application {
            changes.shutdown_requested_by = Some(member.id.clone());
        }
        let mut response = self.response(&member, context);
        changes.endpoints_changed =
            add_tasks(&before, &member, request, owned.as_ref(), &mut response)
                || member.description.user_endpoint != before.description.user_endpoint;
        self.add_endpoints(&member, request, &topology, context, &mut response, changes);
        let mut status = self.status(&member, &topology, &topics, delay, changes);
        if heartbeat.client.version >= DESCRIPTIONS_SINCE {
            status.extend(self.missing_tags(&member, context));
            let is_current = member.description.topology_epoch == topology.epoch;
            response.topology_description_required =
                is_current && self.request_description(context, changes);
        }
        response.status = Some(status);
        Ok((member, response))
    }

    /// Looks up the sender of a request, creating the member if it is joining.
    fn find_or_create(
        &self,
        request: &StreamsGroupHeartbeatRequest,
        owned: Option<&Roles<Tasks>>,
        config: &Config,
        changes: &mut GroupUpdate,
    ) -> Result<Member, GroupError> {
        let joins = request.member_epoch == JOIN_EPOCH;
        match self.find_sender(request)? {
            Some(former) if former.id != request.member_id => {
                Ok(self.replace(former, &request.member_id, changes))
            }
            Some(member) => {
                check_epoch(&member.current, request.member_epoch, owned)?;
                Ok(member.clone())
            }
            None if !joins => Err(GroupError::UnknownMemberId),
            None if self.members.len() >= config.streams.max_size => {
                Err(GroupError::GroupMaxSizeReached)
            }
            None => Ok(Member::new(&request.member_id)),
        }
    }

    /// Returns the group's topology, which the first member sets and which cannot change.
    fn get_or_init_topology(
        &self,
        sent: Option<&Topology>,
        changes: &mut GroupUpdate,
    ) -> Result<Arc<StreamsTopology>, GroupError> {
        let sent = sent.map(|topology| {
            let Topology { epoch, subtopologies } = topology.clone();
            sort_subtopologies(StreamsTopology { epoch, subtopologies })
        });
        match (&self.topology, sent) {
            (Some(current), Some(sent)) if current.epoch <= sent.epoch && **current != sent => {
                let reason = "the topology of a group cannot be changed: use another \
                     application.id, or delete the group when it is empty";
                Err(GroupError::InvalidStreamsRequest(reason))
            }
            (Some(current), _) => Ok(Arc::clone(current)),
            (None, Some(sent)) => {
                changes.records.push(StreamsRecord::Topology(Some(sent.clone())));
                Ok(Arc::new(sent))
            }
            // The topology is missing from the log. Fence the member so that it rejoins and resends
            // it.
            (None, None) => Err(GroupError::FencedMemberEpoch),
        }
    }

    /// Returns the application's topics, resolving them again if topic metadata has changed.
    fn resolve_topics(
        &self,
        topology: &StreamsTopology,
        context: GroupContext<'_>,
        changes: &mut GroupUpdate,
    ) -> Result<Arc<Topics>, GroupError> {
        let version = context.cluster.topics_version();
        if let Some(topics) = self.topics.as_ref().filter(|topics| topics.version == version) {
            return Ok(Arc::clone(topics));
        }
        let topics = Arc::new(Topics::resolve(topology, context.cluster)?);
        changes.topics = Some(Arc::clone(&topics));
        Ok(topics)
    }

    /// The number of standby replicas per stateful task.
    pub(super) fn standbys(&self, context: GroupContext<'_>) -> i32 {
        let standbys = self.config(context, "streams.num.standby.replicas");
        standbys.unwrap_or(context.config.streams.num_standby_replicas).max(0)
    }

    /// Returns the group epoch, bumped if members, topics or configs have changed.
    fn next_epoch(
        &self,
        member_has_changed: bool,
        topology: &StreamsTopology,
        topics: &Topics,
        context: GroupContext<'_>,
        changes: &mut GroupUpdate,
    ) -> i32 {
        let validated = if topics.is_ready() { topology.epoch } else { NOT_VALIDATED };
        let config = |key: &str, value| AssignmentConfig { key: key.to_owned(), value };
        let mut configs = vec![config(STANDBYS, self.standbys(context).to_string())];
        let tags = self.required_tags(context);
        if !tags.is_empty() {
            configs.push(config(TAGS, tags.join(",")));
        }
        let metadata = StreamsEpoch {
            metadata_hash: topics.hash,
            validated_topology_epoch: validated,
            last_assignment_configs: Some(configs),
            ..self.metadata
        };
        if !member_has_changed && metadata == self.metadata {
            return self.metadata.epoch;
        }
        let epoch = self.metadata.epoch.saturating_add(1);
        changes.records.push(StreamsRecord::Group(Some(StreamsEpoch { epoch, ..metadata })));
        epoch
    }

    /// The client tags that every member should have.
    fn required_tags<'a>(&self, context: GroupContext<'a>) -> Vec<&'a str> {
        let tags =
            context.cluster.group_config_text(&self.id, "streams.rack.aware.assignment.tags");
        let tags = tags.unwrap_or(&context.config.streams.rack_aware_assignment_tags);
        tags.split(',').map(str::trim).filter(|tag| !tag.is_empty()).collect()
    }

    fn missing_tags(&self, member: &Member, context: GroupContext<'_>) -> Option<Status> {
        let sorted = &member.description.client_tags;
        let mut missing = self.required_tags(context);
        missing.retain(|key| sorted.binary_search_by(|tag| tag.key.as_str().cmp(key)).is_err());
        let first = missing.first()?;
        Some(Code::MissingClientTags.with_detail(format!(
            "The member lacks {} of the tags in streams.rack.aware.assignment.tags: set \
             client.tag.{first}.",
            missing.len()
        )))
    }

    fn response(
        &self,
        member: &Member,
        context: GroupContext<'_>,
    ) -> StreamsGroupHeartbeatResponse {
        let interval_ms = self.config(context, "streams.heartbeat.interval.ms");
        let offset_interval_ms = self.config(context, "streams.task.offset.interval.ms");
        let lag = context.cluster.group_config_text(&self.id, "streams.acceptable.recovery.lag");
        let lag = lag.and_then(|text| text.trim().parse().ok());
        let defaults = &context.config.streams;
        StreamsGroupHeartbeatResponse {
            member_id: member.id.clone(),
            member_epoch: member.current.epoch,
            heartbeat_interval_ms: interval_ms.unwrap_or(defaults.heartbeat_interval_ms),
            task_offset_interval_ms: offset_interval_ms.unwrap_or(defaults.task_offset_interval_ms),
            acceptable_recovery_lag: lag.unwrap_or(defaults.acceptable_recovery_lag),
            ..StreamsGroupHeartbeatResponse::default()
        }
    }

    fn status(
        &self,
        member: &Member,
        topology: &StreamsTopology,
        topics: &Topics,
        delay: Option<Delay>,
        changes: &GroupUpdate,
    ) -> Vec<Status> {
        let (member_epoch, group_epoch) = (member.description.topology_epoch, topology.epoch);
        let stale = (member_epoch < group_epoch).then(|| {
            Code::StaleTopology.with_detail(format!(
                "The member's topology epoch {member_epoch} is behind the group's topology epoch \
                 {group_epoch}."
            ))
        });
        // A client that receives this status stops processing, even the tasks that it keeps.
        let delay = delay.filter(|_| member.current.assigned.is_empty());
        let delayed = delay.map(|delay| Code::AssignmentDelayed.with_detail(delay.reason()));
        let requested_by = self.shutdown_requested_by.as_ref();
        let shutdown = requested_by.or(changes.shutdown_requested_by.as_ref()).map(|id| {
            Code::ShutdownApplication.with_detail(format!(
                "Streams group member {id} encountered a fatal error and requested a shutdown for \
                 the entire application."
            ))
        });
        [stale, delayed, topics.problem.clone(), shutdown].into_iter().flatten().collect()
    }
}

/// Validates the member epoch. Because the last response may have been lost, the previous epoch is
/// accepted if the member owns only tasks that are still assigned to it.
fn check_epoch(
    current: &CurrentTasks,
    epoch: i32,
    owned: Option<&Roles<Tasks>>,
) -> Result<(), GroupError> {
    let is_assigned = |owned: &Roles<Tasks>| {
        let Roles { active, standby, warmup } = &current.assigned;
        let is_within = |owned: &Tasks, roles: &[&OwnedTasks]| {
            owned.iter().all(|(subtopology, partitions)| {
                let assigned = || roles.iter().filter_map(|tasks| tasks.get(subtopology));
                partitions.iter().all(|number| assigned().any(|it| it.contains_key(number)))
            })
        };
        // The lost response may have promoted a standby.
        is_within(&owned.active, &[active])
            && is_within(&owned.standby, &[standby, active])
            && is_within(&owned.warmup, &[warmup])
    };
    let missed_response =
        epoch < current.epoch && epoch == current.previous_epoch && owned.is_some_and(is_assigned);
    if epoch == JOIN_EPOCH || epoch == current.epoch || missed_response {
        return Ok(());
    }
    Err(GroupError::FencedMemberEpoch)
}

/// Rejects tasks that are not in the topology.
fn check_tasks(owned: Option<&Roles<Tasks>>, topics: &Topics) -> Result<(), GroupError> {
    if !topics.is_ready() {
        return Ok(());
    }
    let mut owned = owned.into_iter().flat_map(Roles::values).flatten();
    let all_exist = owned.all(|(subtopology, partitions)| {
        let count = topics.tasks.get(subtopology).map_or(0, |tasks| tasks.count);
        partitions.iter().all(|partition| (0..count).contains(partition))
    });
    if all_exist {
        return Ok(());
    }
    Err(GroupError::InvalidStreamsRequest("the member reported tasks that are not in the topology"))
}

/// The tasks that a member reports as owned.
fn owned(request: &StreamsGroupHeartbeatRequest) -> Option<Roles<Tasks>> {
    Some(Roles {
        active: from_wire(request.active_tasks.as_deref()?),
        standby: from_wire(request.standby_tasks.as_deref()?),
        warmup: from_wire(request.warmup_tasks.as_deref()?),
    })
}

/// Adds the member's tasks to the response if they changed, if the member is joining, or if it
/// reports different tasks (a response may have been lost). Returns whether the endpoint mapping
/// changed.
fn add_tasks(
    before: &Member,
    member: &Member,
    request: &StreamsGroupHeartbeatRequest,
    owned: Option<&Roles<Tasks>>,
    response: &mut StreamsGroupHeartbeatResponse,
) -> bool {
    let assigned = &member.current.assigned;
    let has_changed = request.member_epoch == JOIN_EPOCH || *assigned != before.current.assigned;
    if !has_changed && owned.is_none_or(|owned| *owned == assigned.map(without_epochs)) {
        return false;
    }
    let task_ids = |owned: &OwnedTasks| to_wire(&without_epochs(owned));
    response.active_tasks = Some(task_ids(&assigned.active));
    response.standby_tasks = Some(task_ids(&assigned.standby));
    response.warmup_tasks = Some(task_ids(&assigned.warmup));
    has_changed && member.description.user_endpoint.is_some()
}

/// Returns the member with the fields of the request applied.
fn updated(member: &Member, heartbeat: HeartbeatInput<'_>) -> Member {
    let HeartbeatInput { request, client, .. } = heartbeat;
    let mut updated = member.clone();
    let description = &mut updated.description;
    description.client_id.clone_from(&client.id);
    description.client_host.clone_from(&client.host);
    if request.instance_id.is_some() {
        description.instance_id.clone_from(&request.instance_id);
    }
    if request.rack_id.is_some() {
        description.rack_id.clone_from(&request.rack_id);
    }
    if request.rebalance_timeout_ms != -1 {
        description.rebalance_timeout_ms = request.rebalance_timeout_ms;
    }
    if let Some(topology) = &request.topology {
        description.topology_epoch = topology.epoch;
    }
    if let Some(process_id) = &request.process_id {
        description.process_id.clone_from(process_id);
    }
    if request.user_endpoint.is_some() || request.member_epoch == JOIN_EPOCH {
        description.user_endpoint.clone_from(&request.user_endpoint);
    }
    if let Some(tags) = &request.client_tags {
        description.client_tags.clone_from(tags);
        description.client_tags.sort_unstable_by(|a, b| a.key.cmp(&b.key));
    }
    updated
}
