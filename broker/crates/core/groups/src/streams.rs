//! Streams groups (KIP-1071; `StreamsGroup` and the streams half of `GroupMetadataManager`).
//! Members are the threads of a Kafka Streams application. The coordinator stores the topology,
//! requests creation of internal topics, and assigns tasks.
//!
//! * The first member supplies the **topology**. Each subtopology has one task per partition of its
//!   source topics.
//! * The **group epoch** is bumped when members, topics or configs change.
//! * The **target assignment** is the desired set of tasks of each member for an epoch.
//! * A member's **current assignment** converges on the target, as in a consumer group.
//!
//! Operations do not mutate the group. They return a [`GroupUpdate`], whose records are applied
//! only if all of them can be written, through the same code as log replay.

mod assignor;
mod commit;
mod describe;
mod endpoints;
mod heartbeat;
mod leave;
mod member;
mod reconcile;
mod request;
mod static_member;
mod status;
mod target;
mod task_offsets;
#[cfg(test)]
mod tests;
mod topics;
mod topology_description;

pub(crate) use describe::GROUP_TYPE;
pub(crate) use heartbeat::HeartbeatInput;
pub(crate) use member::Member;
pub(crate) use request::{LEAVE_EPOCH, STATIC_LEAVE_EPOCH, check_request};
pub(crate) use status::explain_missing;

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_wire::api::create_topics::CreatableTopic;

use crate::assignment::MemberState;
use crate::context::GroupContext;
use crate::record::{StreamsEpoch, StreamsRecord, StreamsTopology, TargetEpoch};
use crate::tasks::{CurrentTasks, Roles, Tasks};
use crate::timers::{Timer, Timers};
use task_offsets::ReportedOffsets;
use topics::Topics;
use topology_description::DescriptionState;

/// The validated topology epoch while required topics are missing.
const NOT_VALIDATED: i32 = -1;

/// The changes that an operation produces.
#[derive(Debug, Default)]
pub(crate) struct GroupUpdate {
    pub(crate) records: Vec<StreamsRecord>,
    /// The application's topics, if they were resolved again.
    topics: Option<Arc<Topics>>,
    /// The member that requested an application shutdown.
    shutdown_requested_by: Option<String>,
    /// Whether the mapping of interactive query endpoints to tasks changed.
    endpoints_changed: bool,
    /// A member id with the task offsets that the member has reported.
    task_offsets: Option<(String, ReportedOffsets)>,
    /// The new state of the topology description, if it was requested or uploaded.
    description: Option<DescriptionState>,
}

/// One streams group.
#[derive(Debug)]
pub(crate) struct Group {
    id: String,
    /// The group epoch and the inputs that it was bumped for.
    metadata: StreamsEpoch,
    topology: Option<Arc<StreamsTopology>>,
    target_epoch: i32,
    /// The wall-clock time at which the target assignment was computed.
    target_since_ms: i64,
    members: BTreeMap<String, Member>,
    targets: BTreeMap<String, Roles<Tasks>>,
    /// The application's resolved topics. `None` right after loading.
    topics: Option<Arc<Topics>>,
    /// The member that requested an application shutdown. Not persisted.
    shutdown_requested_by: Option<String>,
    /// Bumped when the members' endpoints or the partitions that they serve change.
    endpoints_epoch: i32,
    /// The topology description. Not persisted.
    description: DescriptionState,
}

impl Group {
    /// A group without members.
    pub(crate) fn new(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            metadata: StreamsEpoch { epoch: 1, ..StreamsEpoch::default() },
            topology: None,
            // The assignment of the first epoch is empty and needs no computation.
            target_epoch: 1,
            target_since_ms: 0,
            members: BTreeMap::new(),
            targets: BTreeMap::new(),
            topics: None,
            shutdown_requested_by: None,
            endpoints_epoch: 0,
            description: DescriptionState::Missing,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Whether the group consumes the topic. False for an empty group, so that its offsets expire.
    pub(crate) fn is_subscribed_to(&self, topic: &str) -> bool {
        !self.is_empty() && self.subtopology_of(topic).is_some()
    }

    pub(crate) fn topic_names(&self) -> impl Iterator<Item = &str> {
        let subtopologies = self.topology.iter().flat_map(|topology| &topology.subtopologies);
        subtopologies.flat_map(|it| &it.source_topics).map(String::as_str)
    }

    /// Applies the changes of an operation.
    pub(crate) fn execute(&mut self, changes: GroupUpdate) {
        for record in changes.records {
            self.apply(record);
        }
        self.topics = changes.topics.or(self.topics.take());
        self.endpoints_epoch += i32::from(changes.endpoints_changed);
        if let Some((id, offsets)) = changes.task_offsets {
            self.member_mut(id).task_offsets = offsets;
        }
        if let Some(description) = changes.description {
            self.description = description;
        }
        // Keep the first requester until the group is empty.
        self.shutdown_requested_by =
            self.shutdown_requested_by.take().or(changes.shutdown_requested_by);
        if self.is_empty() {
            self.shutdown_requested_by = None;
        }
    }

    /// Applies a new or replayed record.
    pub(crate) fn apply(&mut self, record: StreamsRecord) {
        match record {
            StreamsRecord::Group(value) => self.metadata = value.unwrap_or_default(),
            StreamsRecord::Topology(topology) => {
                let topology = topology.map(|topology| Arc::new(sort_subtopologies(topology)));
                (self.topology, self.topics) = (topology, None);
            }
            StreamsRecord::Member(id, None) => drop(self.members.remove(&id)),
            StreamsRecord::Member(id, Some(mut description)) => {
                description.client_tags.sort_unstable_by(|a, b| a.key.cmp(&b.key));
                self.member_mut(id).description = description;
            }
            StreamsRecord::TargetEpoch(value) => {
                let TargetEpoch { assignment_epoch, assignment_timestamp } =
                    value.unwrap_or_default();
                (self.target_epoch, self.target_since_ms) =
                    (assignment_epoch, assignment_timestamp);
            }
            StreamsRecord::Target(id, None) => drop(self.targets.remove(&id)),
            StreamsRecord::Target(id, Some(target)) => drop(self.targets.insert(id, target)),
            StreamsRecord::Current(id, None) => {
                if let Some(member) = self.members.get_mut(&id) {
                    member.current = CurrentTasks::default();
                }
            }
            StreamsRecord::Current(id, Some(current)) => self.member_mut(id).current = current,
        }
    }

    pub(crate) fn cancel_timers(&self, timers: &mut Timers) {
        timers.cancel(&self.assign_timer());
        for member in self.members.keys() {
            timers.cancel(&self.session_timer(member));
            timers.cancel(&self.rebalance_timer(member));
        }
    }

    /// Starts the timers of all members after a load.
    pub(crate) fn start_timers(&self, context: GroupContext<'_>, timers: &mut Timers) {
        for member in self.members.values() {
            self.renew_session(&member.id, context, timers);
            self.update_rebalance_timer(member, context, timers);
        }
    }

    /// Restarts the member's session timer.
    pub(crate) fn renew_session(
        &self,
        member: &str,
        context: GroupContext<'_>,
        timers: &mut Timers,
    ) {
        let timeout_ms = self.config(context, "streams.session.timeout.ms");
        let timeout_ms = timeout_ms.unwrap_or(context.config.streams.session_timeout_ms);
        timers.schedule(self.session_timer(member), context.now_ms + i64::from(timeout_ms));
    }

    /// Starts the rebalance timer if the member must revoke tasks, and cancels it otherwise.
    pub(crate) fn update_rebalance_timer(
        &self,
        member: &Member,
        context: GroupContext<'_>,
        timers: &mut Timers,
    ) {
        if member.current.state == MemberState::UnrevokedPartitions {
            let timeout_ms = i64::from(member.description.rebalance_timeout_ms.max(0));
            let deadline = context.now_ms + timeout_ms;
            timers.schedule(self.rebalance_timer(&member.id), deadline);
        } else {
            timers.cancel(&self.rebalance_timer(&member.id));
        }
    }

    /// How long the first members wait for others before tasks are assigned.
    pub(crate) fn initial_delay_ms(&self, context: GroupContext<'_>) -> i32 {
        let delay_ms = self.config(context, "streams.initial.rebalance.delay.ms");
        delay_ms.unwrap_or(context.config.streams.initial_rebalance_delay_ms)
    }

    pub(crate) fn member(&self, id: &str) -> Option<&Member> {
        self.members.get(id)
    }

    /// The internal topics that the application still needs.
    pub(crate) fn missing_topics(&self) -> Vec<CreatableTopic> {
        self.topics.as_ref().map_or_else(Vec::new, |topics| topics.missing.clone())
    }

    pub(crate) fn assign_timer(&self) -> Timer {
        Timer::Assign { group: self.id.clone() }
    }

    pub(crate) fn session_timer(&self, member: &str) -> Timer {
        Timer::Session { group: self.id.clone(), member: member.to_owned() }
    }

    pub(crate) fn rebalance_timer(&self, member: &str) -> Timer {
        Timer::Rebalance { group: self.id.clone(), member: member.to_owned() }
    }

    /// Looks up a per-group config override.
    fn config(&self, context: GroupContext<'_>, name: &str) -> Option<i32> {
        context.cluster.group_config(&self.id, name)
    }

    /// The subtopology that reads a topic.
    fn subtopology_of(&self, topic: &str) -> Option<&str> {
        let mut subtopologies = self.topology.iter().flat_map(|topology| &topology.subtopologies);
        let reader = subtopologies.find(|it| topics::sources(it).any(|source| source == topic));
        reader.map(|subtopology| subtopology.subtopology_id.as_str())
    }

    fn member_mut(&mut self, id: String) -> &mut Member {
        self.members.entry(id).or_insert_with_key(|id| Member::new(id))
    }
}

/// Sorts the subtopologies: their order in a request makes no difference.
fn sort_subtopologies(mut topology: StreamsTopology) -> StreamsTopology {
    topology.subtopologies.sort_unstable_by(|a, b| a.subtopology_id.cmp(&b.subtopology_id));
    topology
}
