//! How a member gets to its target assignment (`CurrentAssignmentBuilder`): it gives up what it is
//! not to keep, then it enters the new epoch, and gets what is free. What is not free yet it gets
//! later.
//!
//! Only one member works on an active task. A process keeps the state of a task in one directory:
//! so only one of its members has the task, in whatever role.

use std::collections::{BTreeMap, BTreeSet};

use super::target::Target;
use super::{Group, Member};
use crate::assignment::MemberState;
use crate::error::GroupError;
use crate::tasks::{CurrentTasks, OwnedTasks, Roles, Tasks};

/// Tasks that other members have.
#[derive(Default)]
struct Taken<'a> {
    /// Active ones.
    active: BTreeSet<(&'a str, i32)>,
    /// Those in the same process.
    nearby: BTreeSet<(&'a str, i32)>,
}

impl Group {
    /// The next current assignment of a member; `owned` are the tasks that it says it has.
    pub(super) fn reconcile(
        &self,
        member: &Member,
        target: &Target,
        owned: Option<&Roles<Tasks>>,
    ) -> Result<CurrentTasks, GroupError> {
        let current = &member.current;
        match current.state {
            MemberState::Stable if current.epoch == target.epoch => Ok(current.clone()),
            MemberState::UnrevokedPartitions if has_any(owned, &current.revoking) => {
                Ok(current.clone())
            }
            // It has given up what it had to. It may have to give up more, for a later target.
            MemberState::UnrevokedPartitions => {
                Ok(self.follow(member, current.epoch + 1, target, owned))
            }
            // The last assignment that it received is unknown: it has to begin anew.
            MemberState::Unknown(_) if !owned.is_some_and(Roles::is_empty) => {
                Err(GroupError::FencedMemberEpoch)
            }
            _ => Ok(self.follow(member, current.epoch, target, owned)),
        }
    }

    /// `epoch` is that of the member while it still has tasks to give up.
    fn follow(
        &self,
        member: &Member,
        epoch: i32,
        target: &Target,
        owned: Option<&Roles<Tasks>>,
    ) -> CurrentTasks {
        let current = &member.current;
        let Roles { active, standby, warmup } = current.assigned.zip_with(&target.tasks, split);
        let revoking = Roles { active: active.1, standby: standby.1, warmup: warmup.1 };
        let mut assigned = Roles { active: active.0, standby: standby.0, warmup: warmup.0 };
        let previous_epoch = current.epoch;
        if has_any(owned, &revoking) {
            let state = MemberState::UnrevokedPartitions;
            return CurrentTasks { epoch, previous_epoch, state, assigned, revoking };
        }
        let missing = assigned.zip_with(&target.tasks, missing);
        let mut state = MemberState::Stable;
        if missing.each().into_iter().any(|tasks| !tasks.is_empty()) {
            let taken = self.taken_from(member);
            let is_free = |task: &(&str, i32)| !taken.nearby.contains(task);
            let may_process = |task: &(&str, i32)| is_free(task) && !taken.active.contains(task);
            let has_all = [
                take(&mut assigned.active, &missing.active, target.epoch, may_process),
                take(&mut assigned.standby, &missing.standby, 0, is_free),
                take(&mut assigned.warmup, &missing.warmup, 0, is_free),
            ];
            if has_all.contains(&false) {
                state = MemberState::UnreleasedPartitions;
            }
        }
        let revoking = Roles::default();
        CurrentTasks { epoch: target.epoch, previous_epoch, state, assigned, revoking }
    }

    /// What the other members have, also what they are giving up.
    fn taken_from(&self, member: &Member) -> Taken<'_> {
        let mut taken = Taken::default();
        for other in self.members.values().filter(|other| other.id != member.id) {
            let is_near = other.description.process_id == member.description.process_id;
            for owned in [&other.current.assigned, &other.current.revoking] {
                taken.active.extend(tasks_of(&owned.active));
                if is_near {
                    taken.nearby.extend(owned.each().into_iter().flat_map(tasks_of));
                }
            }
        }
        taken
    }
}

fn tasks_of(owned: &OwnedTasks) -> impl Iterator<Item = (&str, i32)> {
    owned.iter().flat_map(|(subtopology, partitions)| {
        partitions.keys().map(move |partition| (subtopology.as_str(), *partition))
    })
}

/// Those that stay, and the others.
fn split(owned: &OwnedTasks, target: &Tasks) -> (OwnedTasks, OwnedTasks) {
    let (mut kept, mut others) = (OwnedTasks::new(), OwnedTasks::new());
    for (subtopology, partitions) in owned {
        let target = target.get(subtopology);
        let stays = |partition: &i32| target.is_some_and(|target| target.contains(partition));
        let (staying, leaving): (BTreeMap<i32, i32>, BTreeMap<i32, i32>) =
            partitions.iter().partition(|(partition, _)| stays(partition));
        for (side, partitions) in [(&mut kept, staying), (&mut others, leaving)] {
            if !partitions.is_empty() {
                side.insert(subtopology.clone(), partitions);
            }
        }
    }
    (kept, others)
}

/// What a member is to have and has not.
fn missing<'t>(assigned: &OwnedTasks, target: &'t Tasks) -> Vec<(&'t str, i32)> {
    let has = |subtopology: &String, partition: &i32| {
        assigned.get(subtopology).is_some_and(|partitions| partitions.contains_key(partition))
    };
    let tasks = target.iter().flat_map(|(subtopology, partitions)| {
        partitions.iter().map(move |partition| (subtopology, partition))
    });
    let missing = tasks.filter(|(subtopology, partition)| !has(subtopology, partition));
    missing.map(|(subtopology, partition)| (subtopology.as_str(), *partition)).collect()
}

/// Gives a member the tasks that are free; whether all are.
fn take(
    assigned: &mut OwnedTasks,
    missing: &[(&str, i32)],
    since: i32,
    is_free: impl Fn(&(&str, i32)) -> bool,
) -> bool {
    let mut has_all = true;
    for task in missing {
        if is_free(task) {
            assigned.entry(task.0.to_owned()).or_default().insert(task.1, since);
        } else {
            has_all = false;
        }
    }
    has_all
}

/// Whether a member still has any of the tasks: it does until it says otherwise.
fn has_any(owned: Option<&Roles<Tasks>>, tasks: &Roles<OwnedTasks>) -> bool {
    let Some(owned) = owned else {
        return tasks.each().into_iter().any(|tasks| !tasks.is_empty());
    };
    let has = owned.zip_with(tasks, |owned, tasks| {
        tasks.iter().any(|(subtopology, partitions)| {
            let owned = owned.get(subtopology);
            owned.is_some_and(|owned| partitions.keys().any(|number| owned.contains(number)))
        })
    });
    has.each().into_iter().any(|has| *has)
}
