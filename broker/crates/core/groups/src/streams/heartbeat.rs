//! StreamsGroupHeartbeat of a member that joins or stays.

use std::sync::Arc;

use barnabas_wire::api::streams_group_heartbeat::{
    Status, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, Topology,
};

use super::request::JOINS;
use super::status::Code;
use super::target::Delay;
use super::topics::Topics;
use super::{Group, Member, NOT_VALIDATED, Plan, in_order};
use crate::config::Config;
use crate::error::GroupError;
use crate::record::{AssignmentConfig, StreamsEpoch, StreamsRecord, StreamsTopology};
use crate::step::Client;
use crate::surroundings::Surroundings;
use crate::tasks::{CurrentTasks, OwnedTasks, Roles, Tasks, from_wire, to_wire, without_epochs};

/// The only config that the assignor obeys.
const STANDBYS: &str = "num.standby.replicas";

/// A StreamsGroupHeartbeat and what comes with it.
#[derive(Clone, Copy)]
pub(crate) struct Beat<'a> {
    pub(crate) request: &'a StreamsGroupHeartbeatRequest,
    pub(crate) client: &'a Client,
    /// The group still waits for its first members.
    pub(crate) is_waiting: bool,
}

impl Group {
    /// Brings a member closer to its assignment. Returns it as it is afterwards, and its answer.
    pub(crate) fn heartbeat(
        &self,
        beat: Beat<'_>,
        surroundings: Surroundings<'_>,
        plan: &mut Plan,
    ) -> Result<(Member, StreamsGroupHeartbeatResponse), GroupError> {
        let request = beat.request;
        let owned = owned(request);
        let before = self.find_or_create(request, owned.as_ref(), surroundings.config)?;
        let mut member = updated(&before, beat);
        let is_new = !self.members.contains_key(&member.id);
        let has_changed = is_new || member.description != before.description;
        if has_changed {
            let description = Some(member.description.clone());
            plan.records.push(StreamsRecord::Member(member.id.clone(), description));
        }
        let topology = self.settle_topology(request.topology.as_ref(), plan)?;
        let topics = self.look_at_topics(&topology, surroundings, plan)?;
        check_tasks(owned.as_ref(), &topics)?;
        let standbys = self.standbys(surroundings);
        let epoch = self.next_epoch(has_changed, (&topology, &topics), standbys, plan);
        let delay = self.delay(epoch, beat.is_waiting, surroundings);
        let target = match delay {
            None if epoch > self.target_epoch => {
                self.assign(Some(&member), epoch, &topics, surroundings, plan)
            }
            _ => self.last_target(&member.id, beat.is_waiting),
        };
        if !member.current.has_reached(target.epoch) {
            let current = self.reconcile(&member, &target, owned.as_ref())?;
            if current != member.current {
                let record = StreamsRecord::Current(member.id.clone(), Some(current.clone()));
                plan.records.push(record);
                member.current = current;
            }
        }
        if request.shutdown_application {
            plan.shutdown_requested_by = Some(member.id.clone());
        }
        let mut response = self.response(&member, surroundings);
        let reported = (request, owned.as_ref());
        plan.moves_endpoints = add_tasks(&before, &member, reported, &mut response);
        self.add_endpoints(&member, (request, &topology), surroundings, &mut response, plan);
        response.status = Some(self.status(&member, (&topology, &topics), delay, plan));
        Ok((member, response))
    }

    /// The member that sends a request: a new one if it joins.
    fn find_or_create(
        &self,
        request: &StreamsGroupHeartbeatRequest,
        owned: Option<&Roles<Tasks>>,
        config: &Config,
    ) -> Result<Member, GroupError> {
        let joins = request.member_epoch == JOINS;
        match self.members.get(&request.member_id) {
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

    /// The topology of the group. It is that of its first member, and stays.
    fn settle_topology(
        &self,
        sent: Option<&Topology>,
        plan: &mut Plan,
    ) -> Result<Arc<StreamsTopology>, GroupError> {
        let sent = sent.map(|topology| {
            let Topology { epoch, subtopologies } = topology.clone();
            in_order(StreamsTopology { epoch, subtopologies })
        });
        match (&self.topology, sent) {
            (Some(known), Some(sent)) if known.epoch <= sent.epoch && **known != sent => {
                let reason = "the group has another topology, which cannot change: use another \
                              application.id, or delete the group when it is empty";
                Err(GroupError::InvalidStreamsHeartbeat(reason))
            }
            (Some(known), _) => Ok(Arc::clone(known)),
            (None, Some(sent)) => {
                plan.records.push(StreamsRecord::Topology(Some(sent.clone())));
                Ok(Arc::new(sent))
            }
            // The log has lost it: a member that joins again brings it back.
            (None, None) => Err(GroupError::FencedMemberEpoch),
        }
    }

    /// The topics of the application. They are looked at again when topics have changed.
    fn look_at_topics(
        &self,
        topology: &StreamsTopology,
        surroundings: Surroundings<'_>,
        plan: &mut Plan,
    ) -> Result<Arc<Topics>, GroupError> {
        let version = surroundings.cluster.topics_version();
        if let Some(topics) = self.topics.as_ref().filter(|topics| topics.version == version) {
            return Ok(Arc::clone(topics));
        }
        let topics = Arc::new(Topics::look(topology, surroundings.cluster)?);
        plan.topics = Some(Arc::clone(&topics));
        Ok(topics)
    }

    /// How many standby tasks each task with a state is to have.
    pub(super) fn standbys(&self, surroundings: Surroundings<'_>) -> i32 {
        let standbys = self.config(surroundings, "streams.num.standby.replicas");
        standbys.unwrap_or(surroundings.config.streams.num_standby_replicas).max(0)
    }

    /// The epoch of the group: a new one if members, topics or configs have changed.
    fn next_epoch(
        &self,
        member_has_changed: bool,
        (topology, topics): (&StreamsTopology, &Topics),
        standbys: i32,
        plan: &mut Plan,
    ) -> i32 {
        let validated = if topics.is_ready() { topology.epoch } else { NOT_VALIDATED };
        let configs =
            vec![AssignmentConfig { key: STANDBYS.to_owned(), value: standbys.to_string() }];
        let is_same = !member_has_changed
            && topics.hash == self.metadata_hash
            && validated == self.validated_topology_epoch
            && configs == self.assignment_configs;
        if is_same {
            return self.epoch;
        }
        let epoch = self.epoch.saturating_add(1);
        plan.records.push(StreamsRecord::Group(Some(StreamsEpoch {
            epoch,
            metadata_hash: topics.hash,
            validated_topology_epoch: validated,
            last_assignment_configs: Some(configs),
        })));
        epoch
    }

    fn response(
        &self,
        member: &Member,
        surroundings: Surroundings<'_>,
    ) -> StreamsGroupHeartbeatResponse {
        let interval_ms = self.config(surroundings, "streams.heartbeat.interval.ms");
        StreamsGroupHeartbeatResponse {
            member_id: member.id.clone(),
            member_epoch: member.current.epoch,
            heartbeat_interval_ms: interval_ms
                .unwrap_or(surroundings.config.streams.heartbeat_interval_ms),
            ..StreamsGroupHeartbeatResponse::default()
        }
    }

    fn status(
        &self,
        member: &Member,
        (topology, topics): (&StreamsTopology, &Topics),
        delay: Option<Delay>,
        plan: &Plan,
    ) -> Vec<Status> {
        let (own, common) = (member.description.topology_epoch, topology.epoch);
        let stale = (own < common).then(|| {
            Code::StaleTopology.with(format!(
                "The member's topology epoch {own} is behind the group's topology epoch {common}."
            ))
        });
        // Clients that hear of a delay stop working, also on the tasks that they keep.
        let delay = delay.filter(|_| member.current.assigned.is_empty());
        let delayed = delay.map(|delay| Code::AssignmentDelayed.with(delay.reason()));
        let requested_by = self.shutdown_requested_by.as_ref();
        let shutdown = requested_by.or(plan.shutdown_requested_by.as_ref()).map(|id| {
            Code::ShutdownApplication.with(format!(
                "Streams group member {id} encountered a fatal error and requested a shutdown for \
                 the entire application."
            ))
        });
        [stale, delayed, topics.problem.clone(), shutdown].into_iter().flatten().collect()
    }
}

/// A member has to know its epoch. The answer with that epoch may have been lost, so the previous
/// epoch is accepted from a member that owns only tasks that are still assigned to it.
fn check_epoch(
    current: &CurrentTasks,
    epoch: i32,
    owned: Option<&Roles<Tasks>>,
) -> Result<(), GroupError> {
    let is_assigned = |owned: &Roles<Tasks>| {
        let within = owned.zip_with(&current.assigned, |owned, assigned| {
            owned.iter().all(|(subtopology, partitions)| {
                let assigned = assigned.get(subtopology);
                assigned.is_some_and(|it| partitions.iter().all(|number| it.contains_key(number)))
            })
        });
        within.each().into_iter().all(|is_within| *is_within)
    };
    let has_missed_one =
        epoch < current.epoch && epoch == current.previous_epoch && owned.is_some_and(is_assigned);
    if epoch == JOINS || epoch == current.epoch || has_missed_one {
        return Ok(());
    }
    Err(GroupError::FencedMemberEpoch)
}

/// Refuses tasks that the application does not have.
fn check_tasks(owned: Option<&Roles<Tasks>>, topics: &Topics) -> Result<(), GroupError> {
    if !topics.is_ready() {
        return Ok(());
    }
    let mut owned = owned.into_iter().flat_map(Roles::each).flatten();
    let exist = owned.all(|(subtopology, partitions)| {
        let count = topics.tasks.get(subtopology).map_or(0, |tasks| tasks.count);
        partitions.iter().all(|partition| (0..count).contains(partition))
    });
    if exist {
        return Ok(());
    }
    Err(GroupError::InvalidStreamsHeartbeat("the topology does not have all tasks of the member"))
}

/// The tasks that a member says it has.
fn owned(request: &StreamsGroupHeartbeatRequest) -> Option<Roles<Tasks>> {
    Some(Roles {
        active: from_wire(request.active_tasks.as_deref()?),
        standby: from_wire(request.standby_tasks.as_deref()?),
        warmup: from_wire(request.warmup_tasks.as_deref()?),
    })
}

/// Adds a member's tasks to the response when they have changed, when it has forgotten them, and
/// when it says that it has others: an answer may have been lost. Returns whether the other members
/// have to know where the tasks are.
fn add_tasks(
    before: &Member,
    member: &Member,
    (request, owned): (&StreamsGroupHeartbeatRequest, Option<&Roles<Tasks>>),
    response: &mut StreamsGroupHeartbeatResponse,
) -> bool {
    let assigned = &member.current.assigned;
    let has_changed = request.member_epoch == JOINS || *assigned != before.current.assigned;
    if !has_changed && owned.is_none_or(|owned| *owned == assigned.map(without_epochs)) {
        return false;
    }
    let task_ids = |owned: &OwnedTasks| to_wire(&without_epochs(owned));
    response.active_tasks = Some(task_ids(&assigned.active));
    response.standby_tasks = Some(task_ids(&assigned.standby));
    response.warmup_tasks = Some(task_ids(&assigned.warmup));
    has_changed && member.description.user_endpoint.is_some()
}

/// The member with what it says now.
fn updated(member: &Member, beat: Beat<'_>) -> Member {
    let Beat { request, client, .. } = beat;
    let mut updated = member.clone();
    let description = &mut updated.description;
    description.client_id.clone_from(&client.id);
    description.client_host.clone_from(&client.host);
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
    if request.user_endpoint.is_some() {
        description.user_endpoint.clone_from(&request.user_endpoint);
    }
    if let Some(tags) = &request.client_tags {
        description.client_tags.clone_from(tags);
        description.client_tags.sort_unstable_by(|a, b| a.key.cmp(&b.key));
    }
    updated
}
