//! In which log directory a partition is, or goes (`LogManager.getOrCreateLog`, KIP-858).

/// A log directory that is online.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DirectoryCandidate {
    /// The partition's directory was found in it.
    pub has_it: bool,
    /// A copy was found in it that was to take the place of the partition elsewhere.
    pub has_copy: bool,
    /// It gets no new partitions if there is another.
    pub is_cordoned: bool,
    /// Partitions in it.
    pub load: usize,
}

/// The log directory of a partition in the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AssignedDirectory {
    /// There is none yet.
    None,
    /// One that is online: an index.
    Online(usize),
    /// One that is not online, or that this broker does not have any more.
    Elsewhere,
}

/// What is known of a partition that has no log yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnplacedPartition {
    /// The log directory in the metadata.
    pub assigned: AssignedDirectory,
    /// Chosen by AlterReplicaLogDirs before the replica was there: an index.
    pub preferred: Option<usize>,
    /// The partition was here, or may have been, before this process started.
    pub is_old: bool,
    /// There are log directories of which nobody knows what is in them.
    pub some_are_absent: bool,
    /// As far as is known, no other broker has all records.
    pub is_only_copy: bool,
}

/// Where a partition's log is opened: an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DirectoryChoice {
    /// It is there.
    Found(usize),
    /// The copy is there, and the log itself is nowhere. The copy had all records: only then is it
    /// reported to the controller.
    Copy(usize),
    /// It is made there.
    New(usize),
    /// It may be in a directory that is not online: a new log would pass for the whole of it.
    Unknown,
    /// It is in a directory that `log.dirs` does not name any more, and nowhere else: an empty log
    /// would lead.
    TakenAway,
}

/// Decides. Of several directories that have the partition the assigned one counts, else the
/// first.
#[must_use]
pub fn choose_directory(
    partition: &UnplacedPartition,
    candidates: &[DirectoryCandidate],
) -> DirectoryChoice {
    let named = match partition.assigned {
        AssignedDirectory::Online(index) => Some(index),
        AssignedDirectory::None | AssignedDirectory::Elsewhere => None,
    };
    if let Some(index) = named.filter(|index| candidates[*index].has_it) {
        return DirectoryChoice::Found(index);
    }
    if let Some(index) = candidates.iter().position(|dir| dir.has_it) {
        return DirectoryChoice::Found(index);
    }
    if let Some(index) = named.filter(|index| candidates[*index].has_copy) {
        return DirectoryChoice::Copy(index);
    }
    let elsewhere = partition.assigned == AssignedDirectory::Elsewhere;
    let unreported = partition.assigned == AssignedDirectory::None && partition.is_old;
    if partition.some_are_absent && (elsewhere || unreported) {
        return DirectoryChoice::Unknown;
    }
    if elsewhere && partition.is_only_copy && partition.preferred.is_none() {
        return DirectoryChoice::TakenAway;
    }
    let emptiest = || {
        let all = candidates.iter().enumerate();
        all.min_by_key(|(_, dir)| (dir.is_cordoned, dir.load)).map(|(index, _)| index)
    };
    let chosen = partition.preferred.filter(|index| *index < candidates.len());
    chosen.or(named).or_else(emptiest).map_or(DirectoryChoice::Unknown, DirectoryChoice::New)
}

#[cfg(test)]
mod tests {
    use super::AssignedDirectory::{Elsewhere, Online};
    use super::*;

    const PARTITION: UnplacedPartition = UnplacedPartition {
        assigned: AssignedDirectory::None,
        preferred: None,
        is_old: true,
        some_are_absent: false,
        is_only_copy: false,
    };

    fn dirs(loads: [usize; 3]) -> [DirectoryCandidate; 3] {
        loads.map(|load| DirectoryCandidate {
            has_it: false,
            has_copy: false,
            is_cordoned: false,
            load,
        })
    }

    fn assigned(assigned: AssignedDirectory) -> UnplacedPartition {
        UnplacedPartition { assigned, ..PARTITION }
    }

    #[test]
    fn a_partition_stays_where_it_is() {
        let mut dirs = dirs([0, 5, 9]);
        dirs[2].has_it = true;
        assert_eq!(choose_directory(&PARTITION, &dirs), DirectoryChoice::Found(2));
        assert_eq!(
            choose_directory(&assigned(Online(0)), &dirs),
            DirectoryChoice::Found(2),
            "the metadata follows"
        );
        dirs[1].has_it = true;
        assert_eq!(choose_directory(&assigned(Online(2)), &dirs), DirectoryChoice::Found(2));
        assert_eq!(choose_directory(&assigned(Online(0)), &dirs), DirectoryChoice::Found(1));
        dirs[1].is_cordoned = true;
        assert_eq!(choose_directory(&assigned(Online(1)), &dirs), DirectoryChoice::Found(1));
    }

    #[test]
    fn a_copy_that_the_controller_knows_of_stands_in_for_a_log_that_is_lost() {
        let mut dirs = dirs([0, 0, 0]);
        dirs[1].has_copy = true;
        let lost = |assigned| UnplacedPartition {
            assigned,
            some_are_absent: true,
            is_only_copy: true,
            ..PARTITION
        };
        assert_eq!(choose_directory(&lost(Online(1)), &dirs), DirectoryChoice::Copy(1));
        assert_eq!(
            choose_directory(&lost(Elsewhere), &dirs),
            DirectoryChoice::Unknown,
            "it was not finished"
        );
        dirs[0].has_it = true;
        assert_eq!(choose_directory(&assigned(Online(1)), &dirs), DirectoryChoice::Found(0));
    }

    #[test]
    fn a_new_partition_goes_where_it_is_wanted_or_where_the_fewest_are() {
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
            "there is no other"
        );
        assert_eq!(choose_directory(&PARTITION, &[]), DirectoryChoice::Unknown);
    }

    #[test]
    fn the_only_copy_is_not_made_anew_but_where_somebody_wants_it() {
        let dirs = dirs([0, 0, 0]);
        let only = |assigned| UnplacedPartition { assigned, is_only_copy: true, ..PARTITION };
        assert_eq!(choose_directory(&only(Elsewhere), &dirs), DirectoryChoice::TakenAway);
        let preferred = UnplacedPartition { preferred: Some(1), ..only(Elsewhere) };
        assert_eq!(choose_directory(&preferred, &dirs), DirectoryChoice::New(1));
        assert_eq!(
            choose_directory(&only(Online(1)), &dirs),
            DirectoryChoice::New(1),
            "its directory is empty"
        );
        assert_eq!(
            choose_directory(&only(AssignedDirectory::None), &dirs),
            DirectoryChoice::New(0),
            "it is new"
        );
    }

    #[test]
    fn nothing_is_made_anew_that_may_be_in_an_absent_directory() {
        let dirs = dirs([0, 0, 0]);
        let absent = |assigned| UnplacedPartition { assigned, some_are_absent: true, ..PARTITION };
        assert_eq!(choose_directory(&absent(Elsewhere), &dirs), DirectoryChoice::Unknown);
        assert_eq!(
            choose_directory(&assigned(Elsewhere), &dirs),
            DirectoryChoice::New(0),
            "its directory was taken away"
        );
        assert_eq!(choose_directory(&absent(Online(1)), &dirs), DirectoryChoice::New(1));
        let unassigned = absent(AssignedDirectory::None);
        assert_eq!(choose_directory(&unassigned, &dirs), DirectoryChoice::Unknown);
        let new = UnplacedPartition { is_old: false, ..unassigned };
        assert_eq!(choose_directory(&new, &dirs), DirectoryChoice::New(0));
    }
}
