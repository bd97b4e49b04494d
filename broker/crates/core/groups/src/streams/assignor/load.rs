//! The task load of members and processes (`ProcessState`).

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use super::Task;

/// Task counts per member and per process.
#[derive(Debug)]
pub(super) struct Loads<'a> {
    members: Vec<Member>,
    processes: Vec<Process<'a>>,
    /// The processes by their load, the least loaded first.
    by_load: BTreeSet<(Share, usize)>,
}

#[derive(Debug)]
struct Member {
    process: usize,
    tasks: usize,
}

#[derive(Debug, Default)]
struct Process<'a> {
    /// The members, ordered by task count.
    members: BTreeSet<(usize, usize)>,
    tasks: BTreeSet<Task<'a>>,
}

/// Tasks per member.
#[derive(Clone, Copy, Debug)]
struct Share {
    tasks: usize,
    members: usize,
}

impl Ord for Share {
    fn cmp(&self, other: &Self) -> Ordering {
        (self.tasks * other.members).cmp(&(other.tasks * self.members))
    }
}

impl PartialOrd for Share {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Share {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Share {}

impl<'a> Loads<'a> {
    /// Creates empty loads from the process id of each member.
    pub(super) fn new(processes: impl Iterator<Item = &'a str>) -> Self {
        let mut process_indexes = BTreeMap::<&str, usize>::new();
        let mut loads =
            Self { members: Vec::new(), processes: Vec::new(), by_load: BTreeSet::new() };
        for (member, name) in processes.enumerate() {
            let process = *process_indexes.entry(name).or_insert_with(|| {
                loads.processes.push(Process::default());
                loads.processes.len() - 1
            });
            loads.processes[process].members.insert((0, member));
            loads.members.push(Member { process, tasks: 0 });
        }
        let shares = loads.processes.iter().enumerate().map(|(index, it)| (it.share(), index));
        loads.by_load = shares.collect();
        loads
    }

    /// How many tasks a member has.
    pub(super) fn task_count(&self, member: usize) -> usize {
        self.members[member].tasks
    }

    /// Whether the process of a member has the task.
    pub(super) fn process_has(&self, member: usize, task: Task<'_>) -> bool {
        self.processes[self.members[member].process].tasks.contains(&task)
    }

    /// Adds a task to a member and returns the new task count.
    pub(super) fn add(&mut self, member: usize, task: Task<'a>) -> usize {
        let Member { process: index, tasks } = &mut self.members[member];
        let process = &mut self.processes[*index];
        self.by_load.remove(&(process.share(), *index));
        process.members.remove(&(*tasks, member));
        *tasks += 1;
        process.members.insert((*tasks, member));
        process.tasks.insert(task);
        self.by_load.insert((process.share(), *index));
        *tasks
    }

    /// Picks the least loaded of `members`, by process load and then member load.
    pub(super) fn least_loaded(&self, members: impl Iterator<Item = usize>) -> Option<usize> {
        members.min_by_key(|member| {
            let Member { process, tasks } = &self.members[*member];
            (self.processes[*process].share(), *tasks)
        })
    }

    /// Picks the least loaded member whose process does not have the task.
    pub(super) fn least_loaded_without(&self, task: Task<'_>) -> Option<usize> {
        let mut processes = self.by_load.iter().map(|(_, index)| &self.processes[*index]);
        let process = processes.find(|process| !process.tasks.contains(&task))?;
        process.members.first().map(|(_, member)| *member)
    }
}

impl Process<'_> {
    fn share(&self) -> Share {
        Share { tasks: self.tasks.len(), members: self.members.len() }
    }
}

/// The maximum number of tasks per member, recomputed for the remaining members whenever a member
/// reaches it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Quota {
    tasks: usize,
    members: usize,
}

impl Quota {
    pub(super) fn new(tasks: usize, members: usize) -> Self {
        Self { tasks, members }
    }

    /// Whether a member with `load` tasks is below quota.
    pub(super) fn has_capacity(self, load: usize) -> bool {
        load < self.per_member()
    }

    /// Updates the quota after a member's task count rose to `load`.
    pub(super) fn update(&mut self, load: usize) {
        if load == self.per_member() {
            self.members -= 1;
            self.tasks = self.tasks.saturating_sub(load);
        }
    }

    fn per_member(self) -> usize {
        if self.members == 0 { 0 } else { self.tasks.div_ceil(self.members) }
    }
}
