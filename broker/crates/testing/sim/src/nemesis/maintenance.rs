//! Simulated host administration: checks exit causes, and services volumes while a node is down.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use barnabas_metadata_log::METADATA_DIR;
use barnabas_storage::disk::Disk;

use super::file_fault::FileFault;
use crate::history::{History, ViolationKind};
use crate::host::{Exit, ExitCause, Host};
use crate::random::Random;

/// Work to perform on a host before its next process starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MaintenanceTask {
    /// A failed volume works again, with its data.
    Repair(&'static str),
    /// A volume is replaced by an empty one.
    Replace(&'static str),
    /// A volume loses everything but its directory id and the metadata log.
    Wipe(&'static str),
    /// A log directory is removed from `log.dirs`.
    Remove(&'static str),
    /// Files are deleted or corrupted.
    FileFault(FileFault),
    /// The documented recovery from a corrupt metadata log.
    DiscardMetadata,
}

pub(super) struct Maintenance {
    random: Random,
    history: Arc<History>,
    /// By node id.
    pending: BTreeMap<i32, Vec<MaintenanceTask>>,
    /// Nodes with corrupt metadata files, which may fail to start.
    corrupt_metadata: BTreeSet<i32>,
}

impl Maintenance {
    pub(super) fn new(random: Random, history: Arc<History>) -> Self {
        Self { random, history, pending: BTreeMap::new(), corrupt_metadata: BTreeSet::new() }
    }

    /// Schedules work for the next time that the host is down.
    pub(super) fn schedule(&mut self, host: &Host, task: MaintenanceTask) {
        self.pending.entry(host.id).or_default().push(task);
    }

    /// Does the pending work and starts a process, unless one runs.
    pub(super) fn start(&mut self, host: &mut Host) {
        if host.has_process() {
            return;
        }
        for task in self.pending.remove(&host.id).unwrap_or_default() {
            self.perform(host, task);
        }
        host.start();
    }

    /// Reports an exit that no injected fault explains. `is_disturbed` is true if faults may have
    /// made the controllers unreachable.
    pub(super) fn check_exit(&mut self, host: &Host, exit: &Exit, is_disturbed: bool) {
        let is_explained = match exit.cause {
            ExitCause::Stopped => true,
            ExitCause::Registration => is_disturbed,
            ExitCause::MetadataStorage | ExitCause::Other if exit.had_disk_failure => true,
            ExitCause::MetadataStorage if self.corrupt_metadata.contains(&host.id) => {
                self.schedule(host, MaintenanceTask::DiscardMetadata);
                true
            }
            ExitCause::MetadataStorage | ExitCause::Other | ExitCause::Defect => false,
        };
        if !is_explained {
            let text = format!("node {} exited: {}", host.id, exit.message);
            self.history.violation(ViolationKind::UnexpectedExit, text);
        }
    }

    /// Reports a log directory that went offline although its volume never failed.
    pub(super) fn check_offline_dir(&self, host: &Host) {
        if !host.had_disk_failure() {
            let text = format!("node {} took a healthy log directory offline", host.id);
            self.history.violation(ViolationKind::Unavailable, text);
        }
    }

    fn perform(&mut self, host: &mut Host, task: MaintenanceTask) {
        host.event(&format!("is serviced: {task:?}"));
        let metadata_dir = host.layout().metadata_dir;
        match task {
            MaintenanceTask::Repair(volume) => host.repair_volume(volume),
            MaintenanceTask::Replace(volume) => self.replace(host, volume),
            MaintenanceTask::Wipe(volume) => host.wipe_volume(volume),
            MaintenanceTask::Remove(volume) => host.remove_log_dir(volume),
            MaintenanceTask::FileFault(file_fault) => {
                let layout = host.layout().clone();
                let paths = host.edit_files(|disk| file_fault.inject(disk, &layout, &self.random));
                host.event(&format!("has lost or corrupt files: {paths:?}"));
                host.has_damaged_files |= !paths.is_empty();
                if !paths.is_empty() && FileFault::METADATA_FAULTS.contains(&file_fault) {
                    self.corrupt_metadata.insert(host.id);
                }
            }
            // A voter must not come back with its directory id and without its log.
            MaintenanceTask::DiscardMetadata if host.is_controller() => {
                self.replace(host, metadata_dir);
            }
            MaintenanceTask::DiscardMetadata => {
                let log = Path::new(metadata_dir).join(METADATA_DIR);
                let _ = host.edit_files(|disk| disk.remove_dir(&log));
                host.metadata_losses += 1;
                self.corrupt_metadata.remove(&host.id);
            }
        }
    }

    fn replace(&mut self, host: &mut Host, volume: &'static str) {
        host.replace_volume(volume);
        if volume == host.layout().metadata_dir {
            self.corrupt_metadata.remove(&host.id);
        }
    }
}
