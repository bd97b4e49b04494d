//! Streams groups (KIP-1071; `StreamsGroup` and the streams half of `GroupMetadataManager`): the
//! members are threads of a Kafka Streams application. The coordinator knows what the application
//! consists of, has its internal topics made, and assigns its tasks.
//!
//! * The **topology** comes with the first member. Its subtopologies read source topics, and each
//!   partition of these is a task.
//! * The **group epoch** grows when members, topics or configs change.
//! * The **target assignment** says which tasks each member is to have in an epoch.
//! * The **current assignment** of a member follows it, as in a consumer group.
//!
//! An operation on a group changes nothing. It returns a [`Plan`], whose records the group takes
//! over when all of them can be written: as it does when it reads them from the log.

mod assignor;
mod commit;
mod describe;
mod endpoints;
mod heartbeat;
mod leave;
mod member;
mod reconcile;
mod request;
mod status;
mod target;
#[cfg(test)]
mod tests;
mod topics;

pub(crate) use describe::GROUP_TYPE;
pub(crate) use heartbeat::Beat;
pub(crate) use member::Member;
pub(crate) use request::{LEAVES, check_request};
pub(crate) use status::explain_missing;

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_wire::api::create_topics::CreatableTopic;

use crate::assignment::MemberState;
use crate::record::{AssignmentConfig, StreamsRecord, StreamsTopology, TargetEpoch};
use crate::surroundings::Surroundings;
use crate::tasks::{CurrentTasks, Roles, Tasks};
use crate::timers::{Timer, Timers};
use topics::Topics;

/// Stands for the epoch of a topology that lacks topics.
const NOT_VALIDATED: i32 = -1;

/// What an operation changes.
#[derive(Debug, Default)]
pub(crate) struct Plan {
    pub(crate) records: Vec<StreamsRecord>,
    /// The topics of the application, where they were looked at again.
    topics: Option<Arc<Topics>>,
    /// The member that asks all others to stop.
    shutdown_requested_by: Option<String>,
    /// Other tasks are where users can ask for their state.
    moves_endpoints: bool,
}

/// One streams group.
#[derive(Debug)]
pub(crate) struct Group {
    id: String,
    epoch: i32,
    metadata_hash: i64,
    /// The epoch of the topology, if it has all its topics; else -1.
    validated_topology_epoch: i32,
    /// What the last epoch takes into account.
    assignment_configs: Vec<AssignmentConfig>,
    topology: Option<Arc<StreamsTopology>>,
    target_epoch: i32,
    /// When the target assignment was computed, by the clock on the wall.
    target_since_ms: i64,
    members: BTreeMap<String, Member>,
    targets: BTreeMap<String, Roles<Tasks>>,
    /// The topics of the application; not known after the log was loaded.
    topics: Option<Arc<Topics>>,
    /// The member that has asked all others to stop. Only this process knows it.
    shutdown_requested_by: Option<String>,
    /// Counts changes of the members' endpoints and of the partitions that each serves.
    endpoints_epoch: i32,
}

impl Group {
    /// A group without members.
    pub(crate) fn new(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            epoch: 1,
            metadata_hash: 0,
            validated_topology_epoch: NOT_VALIDATED,
            assignment_configs: Vec::new(),
            topology: None,
            // Nobody has anything in the first epoch: there is nothing to compute.
            target_epoch: 1,
            target_since_ms: 0,
            members: BTreeMap::new(),
            targets: BTreeMap::new(),
            topics: None,
            shutdown_requested_by: None,
            endpoints_epoch: 0,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Whether a member reads the topic. Nobody does in an empty group: its offsets expire.
    pub(crate) fn is_subscribed_to(&self, topic: &str) -> bool {
        !self.is_empty() && self.subtopology_of(topic).is_some()
    }

    /// Takes over what an operation changes.
    pub(crate) fn execute(&mut self, plan: Plan) {
        for record in plan.records {
            self.apply(record);
        }
        self.topics = plan.topics.or(self.topics.take());
        self.endpoints_epoch += i32::from(plan.moves_endpoints);
        // Whoever was first is named, until all have stopped.
        self.shutdown_requested_by =
            self.shutdown_requested_by.take().or(plan.shutdown_requested_by);
        if self.is_empty() {
            self.shutdown_requested_by = None;
        }
    }

    /// Takes over a record, a new one or one from the log.
    pub(crate) fn apply(&mut self, record: StreamsRecord) {
        match record {
            StreamsRecord::Group(value) => {
                let value = value.unwrap_or_default();
                (self.epoch, self.metadata_hash) = (value.epoch, value.metadata_hash);
                self.validated_topology_epoch = value.validated_topology_epoch;
                self.assignment_configs = value.last_assignment_configs.unwrap_or_default();
            }
            StreamsRecord::Topology(topology) => {
                let topology = topology.map(|topology| Arc::new(in_order(topology)));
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

    /// Cancels everything that would still happen to the group.
    pub(crate) fn cancel_timers(&self, timers: &mut Timers) {
        timers.cancel(&self.assign_timer());
        for member in self.members.keys() {
            timers.cancel(&self.session_timer(member));
            timers.cancel(&self.rebalance_timer(member));
        }
    }

    /// The coordinator has loaded the group: all sessions begin anew.
    pub(crate) fn start_timers(&self, surroundings: Surroundings<'_>, timers: &mut Timers) {
        for member in self.members.values() {
            self.keep_session(&member.id, surroundings, timers);
            self.watch_revocation(member, surroundings, timers);
        }
    }

    /// A member was heard of.
    pub(crate) fn keep_session(
        &self,
        member: &str,
        surroundings: Surroundings<'_>,
        timers: &mut Timers,
    ) {
        let timeout_ms = self.config(surroundings, "streams.session.timeout.ms");
        let timeout_ms = timeout_ms.unwrap_or(surroundings.config.streams.session_timeout_ms);
        timers.schedule(self.session_timer(member), surroundings.now_ms + i64::from(timeout_ms));
    }

    /// Gives a member that has to give up tasks so much time.
    pub(crate) fn watch_revocation(
        &self,
        member: &Member,
        surroundings: Surroundings<'_>,
        timers: &mut Timers,
    ) {
        if member.current.state == MemberState::UnrevokedPartitions {
            let timeout_ms = i64::from(member.description.rebalance_timeout_ms.max(0));
            let deadline = surroundings.now_ms + timeout_ms;
            timers.schedule(self.rebalance_timer(&member.id), deadline);
        } else {
            timers.cancel(&self.rebalance_timer(&member.id));
        }
    }

    /// How long the first members wait for others before tasks are assigned.
    pub(crate) fn initial_delay_ms(&self, surroundings: Surroundings<'_>) -> i32 {
        let delay_ms = self.config(surroundings, "streams.initial.rebalance.delay.ms");
        delay_ms.unwrap_or(surroundings.config.streams.initial_rebalance_delay_ms)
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

    /// A config that the group has for itself.
    fn config(&self, surroundings: Surroundings<'_>, name: &str) -> Option<i32> {
        surroundings.cluster.group_config(&self.id, name)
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
fn in_order(mut topology: StreamsTopology) -> StreamsTopology {
    topology.subtopologies.sort_unstable_by(|a, b| a.subtopology_id.cmp(&b.subtopology_id));
    topology
}
