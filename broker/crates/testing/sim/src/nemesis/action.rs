//! The kinds of faults that the nemesis injects.

use crate::random::Random;
use crate::scenario::{Scenario, Traffic};

/// A fault that can be injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FaultAction {
    Kill,
    KillCoordinator,
    Restart,
    LongOutage,
    Power,
    PowerLossDuringIo,
    Blackout,
    Partition,
    Delay,
    Reset,
    Flaky,
    Narrow,
    MetadataLag,
    BriefMetadataLag,
    LongMetadataLag,
    LateMarkers,
    Pause,
    SlowDisk,
    DiskError,
    DiskFull,
    FullVolume,
    FailVolume,
    LoseVolume,
    CorruptFiles,
    Clock,
    Rot,
}

impl FaultAction {
    /// The faults enabled in a scenario, repeated according to their weight.
    pub(super) fn weighted_actions(scenario: &Scenario, random: &Random) -> Vec<Self> {
        let faults = scenario.faults;
        let actions = [
            (faults.kill, Self::Kill),
            (faults.coordinators, Self::KillCoordinator),
            (faults.restart, Self::Restart),
            (faults.absence, Self::LongOutage),
            (faults.power, Self::Power),
            (faults.power, Self::PowerLossDuringIo),
            (faults.blackout, Self::Blackout),
            (faults.partition, Self::Partition),
            (faults.delay, Self::Delay),
            (faults.reset, Self::Reset),
            (faults.flaky, Self::Flaky),
            (faults.narrow, Self::Narrow),
            (faults.metadata_lag, Self::MetadataLag),
            (faults.pause, Self::Pause),
            (faults.slow_disk, Self::SlowDisk),
            (faults.disk_error, Self::DiskError),
            (faults.disk_full, Self::DiskFull),
            (faults.full_volumes, Self::FullVolume),
            (faults.failed_volumes, Self::FailVolume),
            (faults.clock, Self::Clock),
            (faults.rot, Self::Rot),
        ];
        let mut actions: Vec<Self> = actions
            .into_iter()
            .filter_map(|(is_enabled, action)| is_enabled.then_some(action))
            .collect();
        while scenario.mix.kinds.is_some_and(|kinds| actions.len() > kinds) {
            actions.remove(random.index(actions.len()));
        }
        // These faults matter to one workload only, so its seeds get them often.
        let share = actions.len().div_ceil(3).max(1);
        if faults.kill && scenario.has_registry() {
            actions.extend([Self::Kill].repeat(share));
        }
        if faults.flaky && scenario.workload.epoch_keepers {
            actions.extend([Self::LateMarkers].repeat(share));
        }
        if faults.metadata_lag && scenario.workload.long_transactions {
            actions.extend([Self::LongMetadataLag].repeat(share));
        }
        if scenario.mix.flaky_traffic == Some(Traffic::Metadata) {
            // The metadata log of these seeds is short: each lag ends with a snapshot transfer.
            actions.extend([Self::BriefMetadataLag].repeat(actions.len().max(1)));
        }
        if faults.rot {
            actions.extend([Self::Rot].repeat(share));
        }
        if faults.data_loss {
            // These seeds disable several other faults, so make sure that most of them lose data.
            let share = actions.len().div_ceil(4).max(1);
            let other = if faults.removed_log_dirs { Self::LoseVolume } else { Self::CorruptFiles };
            actions.extend([Self::LoseVolume, other].repeat(share));
        }
        actions
    }

    /// Whether the fault can cause an unclean shutdown or destroy data.
    pub(super) fn is_unclean(self) -> bool {
        matches!(
            self,
            Self::Kill
                | Self::Power
                | Self::PowerLossDuringIo
                | Self::DiskError
                | Self::DiskFull
                | Self::FullVolume
                | Self::FailVolume
                | Self::LoseVolume
                | Self::CorruptFiles
                | Self::Rot
        )
    }
}
