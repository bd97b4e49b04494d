//! Which tasks a member of a streams group has, and which it is to have. A task is a partition of a
//! subtopology.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::api::streams_group_heartbeat::TaskIds;

use crate::assignment::MemberState;

/// Partitions by subtopology. No subtopology has an empty set.
pub(crate) type Tasks = BTreeMap<String, BTreeSet<i32>>;

/// Partitions by subtopology, each with the epoch in which the member got it. No subtopology has an
/// empty map.
pub(crate) type OwnedTasks = BTreeMap<String, BTreeMap<i32, i32>>;

/// Something for each role in which a member may have a task.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Roles<T> {
    /// It processes the records of the partition.
    pub active: T,
    /// It keeps a copy of the state, to take over quickly.
    pub standby: T,
    /// It fetches the state, to take over soon. Apache Kafka 4.3 assigns none.
    pub warmup: T,
}

/// What a member has at the moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CurrentTasks {
    /// The epoch that the member has reached.
    pub epoch: i32,
    /// The one before: the answer with the present one may have been lost.
    pub previous_epoch: i32,
    /// Where it is on its way.
    pub state: MemberState,
    /// What it may work on. Only active tasks have an epoch, the others have 0.
    pub assigned: Roles<OwnedTasks>,
    /// What it was asked to give up.
    pub revoking: Roles<OwnedTasks>,
}

impl<T> Roles<T> {
    /// Makes something else of each.
    pub(crate) fn map<'a, U>(&'a self, change: impl Fn(&'a T) -> U) -> Roles<U> {
        Roles {
            active: change(&self.active),
            standby: change(&self.standby),
            warmup: change(&self.warmup),
        }
    }

    /// Makes something of each and of its counterpart.
    pub(crate) fn zip_with<'a, 'b, U, V>(
        &'a self,
        others: &'b Roles<U>,
        join: impl Fn(&'a T, &'b U) -> V,
    ) -> Roles<V> {
        Roles {
            active: join(&self.active, &others.active),
            standby: join(&self.standby, &others.standby),
            warmup: join(&self.warmup, &others.warmup),
        }
    }

    /// One after the other.
    pub(crate) fn each(&self) -> [&T; 3] {
        [&self.active, &self.standby, &self.warmup]
    }
}

impl<T> Roles<BTreeMap<String, T>> {
    pub(crate) fn is_empty(&self) -> bool {
        self.each().into_iter().all(BTreeMap::is_empty)
    }
}

impl CurrentTasks {
    /// Whether the member has all that the target assignment of `epoch` gives it.
    pub(crate) fn has_reached(&self, epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == epoch
    }

    /// The epoch in which the member got an active task that it still has.
    pub(crate) fn epoch_of(&self, subtopology: &str, partition: i32) -> Option<i32> {
        let of = |owned: &OwnedTasks| owned.get(subtopology)?.get(&partition).copied();
        of(&self.assigned.active).or_else(|| of(&self.revoking.active))
    }
}

/// The tasks without their epochs.
pub(crate) fn without_epochs(owned: &OwnedTasks) -> Tasks {
    let of_one = |(id, partitions): (&String, &BTreeMap<i32, i32>)| {
        (id.clone(), partitions.keys().copied().collect())
    };
    owned.iter().map(of_one).collect()
}

/// Tasks as they are on the wire.
pub(crate) fn to_wire(tasks: &Tasks) -> Vec<TaskIds> {
    let tasks = tasks.iter().map(|(id, partitions)| TaskIds {
        subtopology_id: id.clone(),
        partitions: partitions.iter().copied().collect(),
    });
    tasks.collect()
}

/// The other way round.
pub(crate) fn from_wire(ids: &[TaskIds]) -> Tasks {
    let mut tasks = Tasks::new();
    for task in ids.iter().filter(|task| !task.partitions.is_empty()) {
        tasks.entry(task.subtopology_id.clone()).or_default().extend(&task.partitions);
    }
    tasks
}
