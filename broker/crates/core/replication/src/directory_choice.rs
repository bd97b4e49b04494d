//! Log directory selection for a partition (`LogManager.getOrCreateLog`, KIP-858).

/// A log directory that is online.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DirectoryCandidate {
    /// The log directory contains the partition.
    pub has_partition: bool,
    /// The log directory contains a future replica of the partition.
    pub has_copy: bool,
    /// Cordoned directories get new partitions only as a last resort.
    pub is_cordoned: bool,
    /// Number of partitions in the directory.
    pub load: usize,
}

/// The log directory of a partition in the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AssignedDirectory {
    /// Not assigned yet.
    None,
    /// Index of an online directory.
    Online(usize),
    /// An offline or removed directory.
    Unavailable,
}

/// A partition whose log is not open yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnplacedPartition {
    /// The log directory in the metadata.
    pub assigned: AssignedDirectory,
    /// Directory index requested by AlterReplicaLogDirs before the replica existed.
    pub preferred: Option<usize>,
    /// The partition was here, or may have been, before this process started.
    pub is_old: bool,
    /// Some log directories are offline and their contents unknown.
    pub has_offline_dirs: bool,
    /// No other broker is known to have all records.
    pub is_only_copy: bool,
}

/// Where to open a partition's log. Values are directory indexes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DirectoryChoice {
    /// The log exists in this directory.
    Found(usize),
    /// Only the future replica exists. It is complete, because its directory is reported to the
    /// controller only after it has caught up.
    Copy(usize),
    /// Create the log in this directory.
    New(usize),
    /// The log may be in an offline directory, so a new log would be mistaken for a complete
    /// replica.
    Unknown,
    /// The only replica is in a directory removed from `log.dirs`, so a new, empty log would become
    /// the leader.
    DirectoryRemoved,
}

/// Selects the log directory. If several contain the partition, prefers the assigned directory,
/// then the first.
#[must_use]
pub fn choose_directory(
    partition: &UnplacedPartition,
    candidates: &[DirectoryCandidate],
) -> DirectoryChoice {
    let assigned_index = match partition.assigned {
        AssignedDirectory::Online(index) => Some(index),
        AssignedDirectory::None | AssignedDirectory::Unavailable => None,
    };
    if let Some(index) = assigned_index.filter(|index| candidates[*index].has_partition) {
        return DirectoryChoice::Found(index);
    }
    if let Some(index) = candidates.iter().position(|dir| dir.has_partition) {
        return DirectoryChoice::Found(index);
    }
    if let Some(index) = assigned_index.filter(|index| candidates[*index].has_copy) {
        return DirectoryChoice::Copy(index);
    }
    let is_unavailable = partition.assigned == AssignedDirectory::Unavailable;
    let unreported = partition.assigned == AssignedDirectory::None && partition.is_old;
    if partition.has_offline_dirs && (is_unavailable || unreported) {
        return DirectoryChoice::Unknown;
    }
    if is_unavailable && partition.is_only_copy && partition.preferred.is_none() {
        return DirectoryChoice::DirectoryRemoved;
    }
    let least_loaded = || {
        let all = candidates.iter().enumerate();
        all.min_by_key(|(_, dir)| (dir.is_cordoned, dir.load)).map(|(index, _)| index)
    };
    let chosen = partition.preferred.filter(|index| *index < candidates.len());
    chosen
        .or(assigned_index)
        .or_else(least_loaded)
        .map_or(DirectoryChoice::Unknown, DirectoryChoice::New)
}

#[cfg(test)]
mod tests {
    use super::AssignedDirectory::{Online, Unavailable};
    use super::*;

    const PARTITION: UnplacedPartition = UnplacedPartition {
        assigned: AssignedDirectory::None,
        preferred: None,
        is_old: true,
        has_offline_dirs: false,
        is_only_copy: false,
    };

    fn dirs(loads: [usize; 3]) -> [DirectoryCandidate; 3] {
        loads.map(|load| DirectoryCandidate {
            has_partition: false,
            has_copy: false,
            is_cordoned: false,
            load,
        })
    }

    fn assigned(assigned: AssignedDirectory) -> UnplacedPartition {
        UnplacedPartition { assigned, ..PARTITION }
    }

    #[test]
    fn keeps_existing_partition_in_its_directory() {
        let mut dirs = dirs([0, 5, 9]);
        dirs[2].has_partition = true;
        assert_eq!(choose_directory(&PARTITION, &dirs), DirectoryChoice::Found(2));
        assert_eq!(
            choose_directory(&assigned(Online(0)), &dirs),
            DirectoryChoice::Found(2),
            "an existing log overrides the assignment"
        );
        dirs[1].has_partition = true;
        assert_eq!(choose_directory(&assigned(Online(2)), &dirs), DirectoryChoice::Found(2));
        assert_eq!(choose_directory(&assigned(Online(0)), &dirs), DirectoryChoice::Found(1));
        dirs[1].is_cordoned = true;
        assert_eq!(choose_directory(&assigned(Online(1)), &dirs), DirectoryChoice::Found(1));
    }

    #[test]
    fn assigned_future_replica_replaces_lost_log() {
        let mut dirs = dirs([0, 0, 0]);
        dirs[1].has_copy = true;
        let lost = |assigned| UnplacedPartition {
            assigned,
            has_offline_dirs: true,
            is_only_copy: true,
            ..PARTITION
        };
        assert_eq!(choose_directory(&lost(Online(1)), &dirs), DirectoryChoice::Copy(1));
        assert_eq!(
            choose_directory(&lost(Unavailable), &dirs),
            DirectoryChoice::Unknown,
            "the copy is incomplete"
        );
        dirs[0].has_partition = true;
        assert_eq!(choose_directory(&assigned(Online(1)), &dirs), DirectoryChoice::Found(0));
    }

    #[test]
    fn new_partition_uses_preferred_or_least_loaded_directory() {
        let mut dirs = dirs([5, 2, 2]);
        assert_eq!(choose_directory(&PARTITION, &dirs), DirectoryChoice::New(1));
        assert_eq!(choose_directory(&assigned(Online(0)), &dirs), DirectoryChoice::New(0));
        let preferred = UnplacedPartition { preferred: Some(2), ..assigned(Online(0)) };
        assert_eq!(choose_directory(&preferred, &dirs), DirectoryChoice::New(2));
        dirs[1].is_cordoned = true;
        assert_eq!(choose_directory(&PARTITION, &dirs), DirectoryChoice::New(2));
        dirs.iter_mut().for_each(|dir| dir.is_cordoned = true);
        assert_eq!(
            choose_directory(&PARTITION, &dirs),
            DirectoryChoice::New(1),
            "falls back to a cordoned directory"
        );
        assert_eq!(choose_directory(&PARTITION, &[]), DirectoryChoice::Unknown);
    }

    #[test]
    fn only_replica_is_recreated_only_on_request() {
        let dirs = dirs([0, 0, 0]);
        let only = |assigned| UnplacedPartition { assigned, is_only_copy: true, ..PARTITION };
        assert_eq!(choose_directory(&only(Unavailable), &dirs), DirectoryChoice::DirectoryRemoved);
        let preferred = UnplacedPartition { preferred: Some(1), ..only(Unavailable) };
        assert_eq!(choose_directory(&preferred, &dirs), DirectoryChoice::New(1));
        assert_eq!(
            choose_directory(&only(Online(1)), &dirs),
            DirectoryChoice::New(1),
            "its directory is empty"
        );
        assert_eq!(
            choose_directory(&only(AssignedDirectory::None), &dirs),
            DirectoryChoice::New(0),
            "a new partition should be created"
        );
    }

    #[test]
    fn does_not_recreate_log_that_may_be_offline() {
        let dirs = dirs([0, 0, 0]);
        let absent = |assigned| UnplacedPartition { assigned, has_offline_dirs: true, ..PARTITION };
        assert_eq!(choose_directory(&absent(Unavailable), &dirs), DirectoryChoice::Unknown);
        assert_eq!(
            choose_directory(&assigned(Unavailable), &dirs),
            DirectoryChoice::New(0),
            "its directory was removed"
        );
        assert_eq!(choose_directory(&absent(Online(1)), &dirs), DirectoryChoice::New(1));
        let unassigned = absent(AssignedDirectory::None);
        assert_eq!(choose_directory(&unassigned, &dirs), DirectoryChoice::Unknown);
        let new = UnplacedPartition { is_old: false, ..unassigned };
        assert_eq!(choose_directory(&new, &dirs), DirectoryChoice::New(0));
    }
}
