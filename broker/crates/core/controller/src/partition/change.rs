//! Builds the change record for one partition (Kafka: `PartitionChangeBuilder`).
//!
//! The steps are, in order: reassignment completion, ELR, leader election, forced leader epoch
//! bump, ISR and last known leader. No record is produced if nothing changes.

#[cfg(test)]
mod tests;

use barnabas_bugs::{Bug, invariant, is_seeded};
use barnabas_metadata::feature::MetadataVersion;
use barnabas_metadata::image::{LeaderRecoveryState, NO_LEADER, PartitionImage};
use barnabas_metadata::record::PartitionChangeRecord;
use barnabas_wire::Uuid;

/// The `leader` value of a change record that keeps the current leader.
const NO_LEADER_CHANGE: i32 = -2;

/// The type of leader election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Election {
    /// Elects a replica that has all committed records.
    Online,
    /// Like `Online`, but elects the preferred replica if it qualifies.
    Preferred,
    /// Falls back to any replica. Committed records may be lost.
    Unclean,
}

/// Builder for a `PartitionChangeRecord`.
pub(crate) struct PartitionChangeBuilder<'a> {
    pub(crate) topic_id: Uuid,
    pub(crate) partition_id: i32,
    partition: &'a PartitionImage,
    /// Whether a broker may lead now.
    acceptable: &'a dyn Fn(i32) -> bool,
    rules: ElectionRules,
    election: Election,
    target_isr: Vec<i32>,
    target_replicas: Vec<i32>,
    target_removing: Vec<i32>,
    target_adding: Vec<i32>,
    target_elr: Vec<i32>,
    target_recovery: LeaderRecoveryState,
    /// Parallel to `target_replicas`.
    target_directories: Vec<Uuid>,
    incomplete: Vec<i32>,
    replaced: Option<i32>,
}

/// The settings that govern partition changes of a topic.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ElectionRules {
    pub(crate) version: MetadataVersion,
    pub(crate) elr_enabled: bool,
    /// `min.insync.replicas`, before it is capped by the replica count (excluding adding replicas).
    pub(crate) min_isr: usize,
    /// Whether a cluster restore is running, so that its partitions can be loaded again.
    pub(crate) has_restore_source: bool,
}

/// A new replica assignment for a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TargetAssignment {
    /// All replicas with their directories, including those being removed.
    pub(crate) replicas: Vec<(i32, Uuid)>,
    pub(crate) adding: Vec<i32>,
    pub(crate) removing: Vec<i32>,
}

/// The result of a leader election.
struct Elected {
    leader: i32,
    unclean: bool,
}

impl<'a> PartitionChangeBuilder<'a> {
    pub(crate) fn new(
        topic_id: Uuid,
        partition_id: i32,
        partition: &'a PartitionImage,
        acceptable: &'a dyn Fn(i32) -> bool,
        rules: ElectionRules,
    ) -> Self {
        Self {
            topic_id,
            partition_id,
            partition,
            acceptable,
            rules,
            election: Election::Online,
            target_isr: partition.isr.clone(),
            target_replicas: partition.replicas.clone(),
            target_removing: partition.removing_replicas.clone(),
            target_adding: partition.adding_replicas.clone(),
            target_elr: partition.elr.clone(),
            target_recovery: partition.leader_recovery_state,
            target_directories: partition.directories.clone(),
            incomplete: Vec::new(),
            replaced: None,
        }
    }

    pub(crate) fn election(mut self, election: Election) -> Self {
        self.election = election;
        self
    }

    pub(crate) fn isr(mut self, isr: Vec<i32>) -> Self {
        self.target_isr = isr;
        self
    }

    pub(crate) fn recovery(mut self, state: LeaderRecoveryState) -> Self {
        self.target_recovery = state;
        self
    }

    pub(crate) fn reassign(mut self, target: TargetAssignment) -> Self {
        (self.target_replicas, self.target_directories) = target.replicas.into_iter().unzip();
        self.target_adding = target.adding;
        self.target_removing = target.removing;
        self
    }

    /// Assigns the broker's replica to `directory`.
    pub(crate) fn directory(mut self, broker: i32, directory: Uuid) -> Self {
        let index = self.target_replicas.iter().position(|replica| *replica == broker);
        if let Some(slot) = index.and_then(|index| self.target_directories.get_mut(index)) {
            *slot = directory;
        }
        self
    }

    /// Excludes from the ELR the brokers that may have lost acknowledged records.
    pub(crate) fn incomplete(mut self, brokers: impl IntoIterator<Item = i32>) -> Self {
        self.incomplete = brokers.into_iter().collect();
        self
    }

    /// Names a broker that has replaced its lost log with a new one.
    pub(crate) fn replaced(mut self, broker: Option<i32>) -> Self {
        self.replaced = broker;
        self
    }

    /// The record, if anything changes.
    pub(crate) fn build(mut self) -> Option<PartitionChangeRecord> {
        let mut record = PartitionChangeRecord {
            partition_id: self.partition_id,
            topic_id: self.topic_id,
            ..PartitionChangeRecord::default()
        };
        self.complete_reassignment();
        self.choose_elr();
        self.elect(&mut record);
        if !invariant!(self.keeps_candidate(), "the change removes the last leader candidate") {
            return None;
        }
        self.bump_leader_epoch(&mut record);
        self.write(&mut record);
        if self.needs_reload() {
            self.restart_restore(&mut record);
        }
        let unchanged = PartitionChangeRecord {
            partition_id: self.partition_id,
            topic_id: self.topic_id,
            ..PartitionChangeRecord::default()
        };
        (record != unchanged).then_some(record)
    }

    /// Whether a replica that can lead stays assigned, if there was one. Removed replicas delete
    /// their logs.
    fn keeps_candidate(&self) -> bool {
        let PartitionImage { replicas, isr, elr, last_known_elr, .. } = self.partition;
        let has_candidate = |replicas: &[i32]| {
            isr.iter().chain(elr).chain(last_known_elr).any(|broker| replicas.contains(broker))
        };
        !self.target_isr.is_empty()
            || has_candidate(&self.target_replicas)
            || !has_candidate(replicas)
            || is_seeded(Bug::DropEligibleReplicas)
    }

    /// Completes a reassignment once all adding replicas are in sync and the resulting ISR is not
    /// empty. If the replication factor shrinks, all target replicas must be in sync.
    fn complete_reassignment(&mut self) {
        if self.target_removing.is_empty() && self.target_adding.is_empty() {
            return;
        }
        let stays = |broker: &i32| !self.target_removing.contains(broker);
        let isr: Vec<i32> = self.target_isr.iter().copied().filter(stays).collect();
        let all = self.target_replicas.iter().copied().zip(self.target_directories.iter().copied());
        let (replicas, directories): (Vec<i32>, Vec<Uuid>) =
            all.filter(|(broker, _)| stays(broker)).unzip();
        let needed = if self.target_adding.len() < self.target_removing.len() {
            &replicas
        } else {
            &self.target_adding
        };
        let in_sync = |broker: &i32| isr.contains(broker) || is_seeded(Bug::CompleteMovesEarly);
        if isr.is_empty() || !needed.iter().all(in_sync) {
            return;
        }
        self.target_isr = isr;
        self.target_replicas = replicas;
        self.target_directories = directories;
        self.target_removing.clear();
        self.target_adding.clear();
    }

    /// Computes the ELR: replicas that leave the ISR while it is below the minimum still have all
    /// committed records.
    fn choose_elr(&mut self) {
        let original_count = self.target_replicas.len().saturating_sub(self.target_adding.len());
        let min_isr = self.rules.min_isr.min(original_count);
        if !self.rules.elr_enabled || self.target_isr.len() >= min_isr {
            self.target_elr.clear();
            return;
        }
        let mut elr = self.partition.elr.clone();
        elr.extend(self.partition.isr.iter().copied().filter(|b| !self.partition.elr.contains(b)));
        elr.retain(|broker| {
            !self.target_isr.contains(broker)
                && self.target_replicas.contains(broker)
                && !self.incomplete.contains(broker)
        });
        self.target_elr = elr;
    }

    fn elect(&mut self, record: &mut PartitionChangeRecord) {
        let elected = self.find_leader();
        if self.target_elr.contains(&elected.leader) && self.target_isr.is_empty() {
            self.target_isr = vec![elected.leader];
            self.target_elr.retain(|broker| *broker != elected.leader);
        }
        if elected.unclean {
            self.target_isr = vec![elected.leader];
            self.target_elr.clear();
            self.target_recovery = LeaderRecoveryState::Recovering;
        }
        if elected.leader != self.partition.leader {
            record.leader = elected.leader;
        }
    }

    fn find_leader(&self) -> Elected {
        let clean = |leader| Elected { leader, unclean: false };
        if self.partition.is_restoring() && self.target_isr.is_empty() {
            return clean(NO_LEADER);
        }
        let preferred = self.target_replicas.first().copied().unwrap_or(NO_LEADER);
        if self.election == Election::Preferred && self.is_valid(preferred) {
            return clean(preferred);
        }
        if self.partition.has_leader() && self.is_valid(self.partition.leader) {
            return clean(self.partition.leader);
        }
        if let Some(leader) = self.target_replicas.iter().find(|broker| self.is_valid(**broker)) {
            return clean(*leader);
        }
        if let Some(leader) = self.last_known_leader() {
            return Elected { leader, unclean: true };
        }
        let any = self.target_replicas.iter().find(|broker| (self.acceptable)(**broker));
        match (self.election, any) {
            (Election::Unclean, Some(leader)) => Elected { leader: *leader, unclean: true },
            _ => clean(NO_LEADER),
        }
    }

    fn is_valid(&self, broker: i32) -> bool {
        let is_complete = is_seeded(Bug::ElectAnybody)
            || self.target_isr.contains(&broker)
            || (self.target_isr.is_empty() && self.target_elr.contains(&broker));
        is_complete && self.target_replicas.contains(&broker) && (self.acceptable)(broker)
    }

    /// Returns the last known leader as a best guess when both the ISR and the ELR are empty.
    fn last_known_leader(&self) -> Option<i32> {
        if !self.rules.elr_enabled || !self.target_isr.is_empty() || !self.target_elr.is_empty() {
            return None;
        }
        match self.partition.last_known_elr[..] {
            [leader] if self.target_replicas.contains(&leader) && (self.acceptable)(leader) => {
                Some(leader)
            }
            _ => None,
        }
    }

    /// Whether the next leader of a restored partition may lack records that the source still has:
    /// it is elected out of sync, or it is the only candidate and has lost its log.
    fn needs_reload(&self) -> bool {
        let PartitionImage { isr, elr, last_known_elr, .. } = self.partition;
        if !self.rules.has_restore_source || !self.partition.is_restored() {
            return false;
        }
        let candidates = || isr.iter().chain(elr).chain(last_known_elr);
        let is_unclean = self.target_recovery == LeaderRecoveryState::Recovering
            && self.target_isr.iter().any(|broker| !candidates().any(|it| it == broker));
        // The last known leader is only a candidate if the ISR and the ELR have no other broker.
        let is_emptied = self.replaced.is_some_and(|broker| {
            candidates().any(|it| *it == broker) && isr.iter().chain(elr).all(|it| *it == broker)
        });
        is_unclean || is_emptied
    }

    /// Replaces the election with the state in which a replica loads the partition.
    fn restart_restore(&self, record: &mut PartitionChangeRecord) {
        let partition = self.partition;
        let cleared = |brokers: &[i32]| (!brokers.is_empty()).then(Vec::new);
        record.leader = NO_LEADER;
        record.leader_recovery_state = LeaderRecoveryState::Recovering.value();
        record.isr = cleared(&partition.isr);
        record.eligible_leader_replicas = cleared(&partition.elr);
        record.last_known_elr = cleared(&partition.last_known_elr);
    }

    /// Bumps the leader epoch to fence a removed replica. Before 3.6-IV0, an ISR shrink also does
    /// so.
    fn bump_leader_epoch(&self, record: &mut PartitionChangeRecord) {
        if record.leader != NO_LEADER_CHANGE || !self.partition.has_leader() {
            return;
        }
        let any_removed = |old: &[i32], new: &[i32]| old.iter().any(|broker| !new.contains(broker));
        let dropped = any_removed(&self.partition.replicas, &self.target_replicas);
        let shrunk = self.rules.version.bumps_leader_epoch_on_isr_shrink()
            && any_removed(&self.partition.isr, &self.target_isr);
        if dropped || shrunk {
            record.leader = self.partition.leader;
        }
    }

    fn write(&self, record: &mut PartitionChangeRecord) {
        let partition = self.partition;
        let changed = |old: &Vec<i32>, new: &Vec<i32>| (old != new).then(|| new.clone());
        record.eligible_leader_replicas = changed(&partition.elr, &self.target_elr);
        // Without ELR the last ISR member is kept, because only it can be elected again.
        if self.rules.elr_enabled || !self.target_isr.is_empty() {
            record.isr = changed(&partition.isr, &self.target_isr);
        }
        record.replicas = changed(&partition.replicas, &self.target_replicas);
        record.removing_replicas = changed(&partition.removing_replicas, &self.target_removing);
        record.adding_replicas = changed(&partition.adding_replicas, &self.target_adding);
        if self.target_recovery != partition.leader_recovery_state {
            record.leader_recovery_state = self.target_recovery.value();
        }
        record.last_known_elr = self.last_known(record.leader);
        let moved = record.replicas.is_some() || partition.directories != self.target_directories;
        if moved && self.rules.version.supports_directory_assignment() {
            record.directories = Some(self.target_directories.clone());
        }
    }

    fn last_known(&self, leader: i32) -> Option<Vec<i32>> {
        let last_known_elr = &self.partition.last_known_elr;
        if !self.rules.elr_enabled {
            return (!last_known_elr.is_empty()).then(Vec::new);
        }
        let leaderless = match leader {
            NO_LEADER_CHANGE => !self.partition.has_leader(),
            leader => leader == NO_LEADER,
        };
        if !leaderless {
            return (!last_known_elr.is_empty()).then(Vec::new);
        }
        (self.partition.has_leader()).then(|| vec![self.partition.leader])
    }
}
