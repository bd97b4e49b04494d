//! Scenario preconditions for each seeded bug. Generating a scenario is cheap, so the search
//! simulates only seeds that meet them.

use barnabas_bugs::Bug;
use barnabas_sim::Scenario;
use barnabas_sim::scenario::{
    BUCKET_SEEDS, COMBINED_SEEDS, DEAD_LETTER_SEEDS, FIRST_REGISTRY_SEED, LINK_SEEDS, STALL_SEEDS,
    Traffic,
};
use barnabas_sim::store::has_slow_writes;

/// A condition, and the bugs that need it.
type Precondition = (fn(&Scenario) -> bool, &'static [Bug]);

const DEAD_LETTER_BUGS: &[Bug] = &[Bug::DropFailedDeadLetters, Bug::ForgetDeadLetters];
const TIERING_BUGS: &[Bug] = &[
    Bug::BootstrapWithoutProducers,
    Bug::DeleteBeforeUpload,
    Bug::ExpireRemoteEarly,
    Bug::HideRemoteAborts,
    Bug::KeepOrphans,
    Bug::OverwriteManifest,
    Bug::SweepAfterReadError,
    Bug::SweepPendingUploads,
    Bug::TrustFailedUploads,
];
const BACKUP_BUGS: &[Bug] = &[
    Bug::KeepRestoredTransactions,
    Bug::ReuseRestoredProducerIds,
    Bug::SkipBackupTail,
    Bug::SweepBackups,
];
const COMBINED_BUGS: &[Bug] = &[
    Bug::AppendAcrossGaps,
    Bug::DropEligibleReplicas,
    Bug::SkipTopicIdSync,
    Bug::SweepUnknownTopics,
];
const LINK_BUGS: &[Bug] =
    &[Bug::LinkAllowsMarkers, Bug::LinkKeepsCommitEpoch, Bug::LinkKeepsProducers];
const REGISTRY_BUGS: &[Bug] = &[Bug::AcknowledgeSchemasEarly, Bug::ReuseSchemaIds];

/// A bug requires every precondition that lists it. Unlisted bugs can be detected by any seed.
const PRECONDITIONS: &[Precondition] = &[
    // Replication and storage.
    (
        |it| it.brokers().len() > 1,
        &[
            Bug::AbortOnEmptyList,
            Bug::AcceptRepeatedMarkers,
            Bug::AckWithoutReplicas,
            Bug::AcknowledgeFailures,
            Bug::CleanMarkersEarly,
            Bug::CommitWithoutReplicas,
            Bug::CreditLateMarkers,
            Bug::CutToHighWatermark,
            Bug::ElectAnybody,
            Bug::ExpandBehind,
            Bug::FetchBeforeSync,
            Bug::FetchMetadataTwice,
            Bug::FollowWithoutProducers,
            Bug::ForgetPendingShrink,
            Bug::HideDivergence,
            Bug::HighWatermarkAlone,
            Bug::IgnoreBrokerEpochs,
            Bug::IgnoreMinIsr,
            Bug::IgnorePartitionEpochs,
            Bug::LoseWakeUp,
            Bug::MarkWithoutReplicas,
            Bug::ReadUncommitted,
            Bug::ReplayTruncated,
            Bug::ShowPastMetadata,
            Bug::SkipStoppedBrokers,
            Bug::StaleLeaderAppends,
        ],
    ),
    (
        |it| it.guarantees.durable,
        &[
            Bug::AckWithoutReplicas,
            Bug::AcknowledgeFailures,
            Bug::CommitWithoutReplicas,
            Bug::CutToHighWatermark,
            Bug::ElectAnybody,
            Bug::ExpandBehind,
            Bug::FetchBeforeSync,
            Bug::ForgetPendingShrink,
            Bug::HighWatermarkAlone,
            Bug::IgnoreMinIsr,
            Bug::LoadOffsetsInPart,
            Bug::ReadUncommitted,
            Bug::ReuseJournalEarly,
            Bug::SkipSync,
            Bug::SkipSyncBeforeAck,
        ],
    ),
    (
        |it| it.faults.power || it.faults.blackout,
        &[Bug::ReuseJournalEarly, Bug::SkipMetadataSync, Bug::SkipSync],
    ),
    (|it| it.faults.slow_disk, &[Bug::FetchBeforeSync]),
    (|it| it.faults.kill || it.faults.power || it.faults.blackout, &[Bug::ReplayTruncated]),
    // A leader that restarts has a new journal by the time that it truncates.
    (|it| it.faults.partition || it.faults.pause, &[Bug::ReplayTruncated]),
    // Otherwise the leader has usually synced by the time that its followers have.
    (|it| it.brokers().len() == 1 || it.faults.slow_disk, &[Bug::SkipSyncBeforeAck]),
    (|it| it.faults.moves, &[Bug::CompleteMovesEarly]),
    (|it| it.faults.deletion, &[Bug::LowerLogStart]),
    (|it| it.faults.removed_log_dirs, &[Bug::KeepLostReplicaEligible]),
    (|it| it.faults.lasting_narrow_link, &[Bug::LimitWholeFetch]),
    (|it| it.workload.compaction, &[Bug::CleanMarkersEarly, Bug::RepairWithoutCleaning]),
    (
        |it| it.faults.rot,
        &[Bug::RepairWithoutCleaning, Bug::RepairWithoutRecords, Bug::ServeUnverified],
    ),
    (|it| it.workload.corrupt_batches, &[Bug::IgnoreSequences]),
    // Metadata.
    (|it| it.faults.voters, &[Bug::AcknowledgeVotersEarly]),
    (|it| it.faults.split_votes, &[Bug::VoteTwice]),
    (|it| it.faults.lasting_metadata_failure, &[Bug::IgnoreMetadataWriteErrors]),
    (|it| it.mix.flaky_traffic == Some(Traffic::Metadata), &[Bug::FetchMetadataTwice]),
    (corrupts_metadata, &[Bug::ReplayWithoutSnapshot]),
    (|it| snapshot_bytes(it).is_some(), &[Bug::LoseRecordOfSnapshot]),
    (restarts_from_old_snapshots, &[Bug::ShowPastMetadata]),
    (|it| it.workload.administration, &[Bug::SkipStoppedBrokers]),
    (|it| it.faults.access, &[Bug::IgnoreDenials, Bug::KeepCredentials, Bug::LoseAclsOfSnapshot]),
    // Transactions.
    (
        |it| it.workload.transactions,
        &[
            Bug::AcceptRepeatedMarkers,
            Bug::CommitAbortedOffsets,
            Bug::CompleteWithoutMarkers,
            Bug::EndLaterTransaction,
            Bug::ForgetAbortedTransactions,
            Bug::ForgetDecisions,
            Bug::JoinWithOldEpoch,
            Bug::KeepOpenTransactions,
            Bug::MarkWithoutReplicas,
            Bug::ReadUnstable,
            Bug::RejectMarkersWhenFull,
            Bug::ReuseEpochs,
            Bug::ShowUnstableOffsets,
            Bug::SkipVerification,
        ],
    ),
    (
        |it| it.faults.late,
        &[
            Bug::AcceptRepeatedMarkers,
            Bug::EndLaterTransaction,
            Bug::JoinWithOldEpoch,
            Bug::SkipVerification,
        ],
    ),
    (|it| it.faults.orphans, &[Bug::KeepOpenTransactions]),
    (|it| it.faults.small_volume, &[Bug::RejectMarkersWhenFull]),
    (|it| it.workload.epoch_keepers, &[Bug::CreditLateMarkers]),
    (|it| it.workload.long_transactions, &[Bug::AbortOnEmptyList]),
    // Groups.
    (|it| it.subscribers > 0, &[Bug::KeepSilentMembers]),
    (
        |it| it.subscribers + it.streams_members > 0,
        &[
            Bug::AssignTaken,
            Bug::HideRevocations,
            Bug::IgnoreEpochsOfCommits,
            Bug::IgnoreMemberEpochs,
            Bug::TakeWithoutWaiting,
        ],
    ),
    (
        |it| it.share_consumers > 0,
        &[
            Bug::AcknowledgeSharesEarly,
            Bug::ArchiveReleased,
            Bug::EndLocksEarly,
            Bug::ForgetDeliveryCounts,
            Bug::ForgetShareUpdates,
            Bug::IgnoreHolders,
            Bug::IgnoreRenewals,
            Bug::KeepLocks,
            Bug::SkipHeldRecords,
        ],
    ),
    (|it| it.workload.slow_sharers, &[Bug::IgnoreHolders, Bug::IgnoreRenewals]),
    (Scenario::has_dead_letters, DEAD_LETTER_BUGS),
    // Tiered storage and backups.
    (|it| it.features.tiering, TIERING_BUGS),
    (|it| sweeps_within(it, 1_500), &[Bug::SweepAfterReadError]),
    (|it| sweeps_within(it, 2_500) && has_slow_writes(it.seed), &[Bug::SweepPendingUploads]),
    (|it| it.features.restore, BACKUP_BUGS),
    (|it| it.workload.transactions, &[Bug::HideRemoteAborts]),
    // With this many producers, some transaction is open in almost every backup.
    (|it| it.workload.epoch_keepers, &[Bug::KeepRestoredTransactions]),
    (|it| it.faults.moves && !it.faults.deletion, &[Bug::BootstrapWithoutProducers]),
    // Schema Registry.
    (|it| it.has_registry() && it.brokers().len() > 1, REGISTRY_BUGS),
    // Cluster links.
    (Scenario::has_link, LINK_BUGS),
    // Combined features.
    (|it| it.features.aged && it.features.restore, &[Bug::AppendAcrossGaps]),
    (|it| it.features.retargeting, &[Bug::DropEligibleReplicas]),
    (|it| it.features.missed_recreation, &[Bug::SkipTopicIdSync]),
    (|it| it.features.unknown_topic, &[Bug::SweepUnknownTopics]),
];

/// The seed to simulate in place of `seed`: some features run only in their own seed range.
pub(super) fn seed_for(bug: Bug, seed: u64) -> u64 {
    if bug == Bug::KeepHungLeader && seed < STALL_SEEDS.start {
        return seed + STALL_SEEDS.start;
    }
    if DEAD_LETTER_BUGS.contains(&bug) && seed < DEAD_LETTER_SEEDS.start {
        return seed + DEAD_LETTER_SEEDS.start;
    }
    if (TIERING_BUGS.contains(&bug) || BACKUP_BUGS.contains(&bug)) && seed < BUCKET_SEEDS.start {
        return seed + BUCKET_SEEDS.start;
    }
    if COMBINED_BUGS.contains(&bug) && seed < COMBINED_SEEDS.start {
        return seed + COMBINED_SEEDS.start;
    }
    if LINK_BUGS.contains(&bug) && seed < LINK_SEEDS.start {
        return seed + LINK_SEEDS.start;
    }
    let is_too_low = REGISTRY_BUGS.contains(&bug) && seed < FIRST_REGISTRY_SEED;
    if is_too_low { seed + FIRST_REGISTRY_SEED } else { seed }
}

/// Whether the scenario has everything that the bug needs.
pub(super) fn are_met(bug: Bug, scenario: &Scenario) -> bool {
    PRECONDITIONS.iter().all(|(holds, bugs)| !bugs.contains(&bug) || holds(scenario))
}

/// Two scans fit into one store fault, and no backup protects or delays their deletions.
fn sweeps_within(scenario: &Scenario, max_ms: u64) -> bool {
    let grace_ms =
        scenario.setting("barnabas.bucket.orphan.grace.ms").and_then(|it| it.parse().ok());
    !scenario.has_backups() && grace_ms.is_some_and(|ms: u64| ms < max_ms)
}

fn corrupts_metadata(scenario: &Scenario) -> bool {
    let faults = scenario.faults;
    let corrupts_files = faults.data_loss && !faults.removed_log_dirs && !faults.segment_loss;
    corrupts_files && scenario.may_lose_metadata()
}

/// A broker restarts from a snapshot that has an earlier topic of the same name.
fn restarts_from_old_snapshots(scenario: &Scenario) -> bool {
    let faults = scenario.faults;
    let restarts = faults.kill || faults.restart || faults.power || faults.blackout;
    faults.remaking && restarts && snapshot_bytes(scenario).is_some_and(|bytes| bytes >= 1_000)
}

/// The configured snapshot threshold, or `None` for the default, which no simulation reaches.
fn snapshot_bytes(scenario: &Scenario) -> Option<u64> {
    scenario.setting("metadata.log.max.record.bytes.between.snapshots")?.parse().ok()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use barnabas_sim::scenario::Scale;

    use super::*;

    #[test]
    fn enough_seeds_meet_preconditions_of_every_bug() {
        let seeds = (0..1_000).flat_map(|seed| {
            [
                seed,
                LINK_SEEDS.start + seed,
                STALL_SEEDS.start + seed,
                DEAD_LETTER_SEEDS.start + seed,
                BUCKET_SEEDS.start + seed,
                COMBINED_SEEDS.start + seed,
                FIRST_REGISTRY_SEED + seed,
            ]
        });
        let scenarios: BTreeMap<_, _> =
            seeds.map(|seed| (seed, Scenario::new(seed, Scale::default()))).collect();
        for bug in Bug::ALL {
            let searched = (0..1_000).map(|seed| &scenarios[&seed_for(*bug, seed)]);
            let count = searched.filter(|scenario| are_met(*bug, scenario)).count();
            assert!(count >= 20, "{bug:?}: {count} seeds");
        }
    }
}
