//! The administrator of the hosts: judges why processes exit, and works on their volumes while
//! they are down.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use barnabas_metadata_log::METADATA_DIR;
use barnabas_partitions::PartitionKey;
use barnabas_storage::disk::Disk;
use barnabas_wire::Uuid;

use super::damage::Damage;
use crate::history::{History, Kind, Partition};
use crate::host::{Cause, Exit, Host};
use crate::random::Random;

/// What happens to a host before its next process starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Work {
    /// A failed volume works again, with its data.
    Repair(&'static str),
    /// A volume is replaced by an empty one.
    Replace(&'static str),
    /// A log directory is removed from `log.dirs`.
    Remove(&'static str),
    /// Files are damaged.
    Damage(Damage),
    /// The documented recovery from a damaged metadata log.
    DiscardMetadata,
    /// The documented recovery from partition logs that do not open.
    RemoveDamagedLogs,
}

pub(super) struct Upkeep {
    random: Random,
    history: Arc<History>,
    /// By node id.
    pending: BTreeMap<i32, Vec<Work>>,
    /// Nodes with damaged metadata files, which may refuse to run.
    damaged: BTreeSet<i32>,
    /// What [`Work::RemoveDamagedLogs`] removes, by node id.
    damaged_logs: BTreeMap<i32, BTreeSet<Partition>>,
}

impl Upkeep {
    pub(super) fn new(random: Random, history: Arc<History>) -> Self {
        Self {
            random,
            history,
            pending: BTreeMap::new(),
            damaged: BTreeSet::new(),
            damaged_logs: BTreeMap::new(),
        }
    }

    /// Schedules work for the next time that the host is down.
    pub(super) fn schedule(&mut self, host: &Host, work: Work) {
        self.pending.entry(host.id).or_default().push(work);
    }

    /// Does the pending work and starts a process, unless one runs.
    pub(super) fn start(&mut self, host: &mut Host) {
        if host.has_process() {
            return;
        }
        for work in self.pending.remove(&host.id).unwrap_or_default() {
            self.carry_out(host, work);
        }
        host.start();
    }

    /// Reports an exit that no injected fault explains. `is_disturbed`: faults may have kept the
    /// process from the controllers.
    pub(super) fn judge_exit(&mut self, host: &Host, exit: &Exit, is_disturbed: bool) {
        let is_explained = match exit.cause {
            Cause::Stopped => true,
            Cause::Registration => is_disturbed,
            Cause::MetadataStorage | Cause::Other if exit.had_disk_failure => true,
            Cause::MetadataStorage if self.damaged.contains(&host.id) => {
                self.schedule(host, Work::DiscardMetadata);
                true
            }
            Cause::MetadataStorage | Cause::Other | Cause::Defect => false,
        };
        if !is_explained {
            let text = format!("node {} exited: {}", host.id, exit.message);
            self.history.violation(Kind::UnexpectedExit, text);
        }
    }

    /// Reports a log directory that went offline although its volume never failed.
    pub(super) fn judge_offline_dir(&self, host: &Host) {
        if !host.had_disk_failure() {
            let text = format!("node {} took a healthy log directory offline", host.id);
            self.history.violation(Kind::Unavailable, text);
        }
    }

    /// Stops a broker that keeps a log with a flipped bit offline while another replica leads, so
    /// that the partition directory can be removed.
    pub(super) fn replace_damaged_logs(&mut self, host: &mut Host) {
        let Some(node) = host.node().filter(|_| !host.is_stopping()) else { return };
        let image = node.cluster.image.load();
        let is_offline = |partition: &&Partition| {
            let Some(topic) = image.topics.by_name(&partition.topic) else { return false };
            let key = PartitionKey { topic: topic.id, partition: partition.number };
            let is_replaceable = topic
                .partition(partition.number)
                .is_some_and(|it| it.has_leader() && it.directory(host.id) == Some(Uuid::LOST_DIR));
            is_replaceable && node.replicas.partitions.get(&key).is_none()
        };
        let rotten = host.rotten.iter().map(|(partition, _)| partition);
        let offline: BTreeSet<Partition> = rotten.filter(is_offline).cloned().collect();
        let removed = self.damaged_logs.entry(host.id).or_default();
        if !offline.is_subset(removed) {
            *removed = offline;
            self.schedule(host, Work::RemoveDamagedLogs);
            host.terminate();
        }
    }

    fn carry_out(&mut self, host: &mut Host, work: Work) {
        host.event(&format!("is serviced: {work:?}"));
        let metadata_dir = host.layout().metadata_dir;
        match work {
            Work::Repair(volume) => host.repair_volume(volume),
            Work::Replace(volume) => self.replace(host, volume),
            Work::Remove(volume) => host.remove_log_dir(volume),
            Work::Damage(damage) => {
                let layout = host.layout().clone();
                let paths = host.edit_files(|disk| damage.inflict(disk, &layout, &self.random));
                host.event(&format!("has damaged files: {paths:?}"));
                if !paths.is_empty() && Damage::OF_METADATA.contains(&damage) {
                    self.damaged.insert(host.id);
                }
            }
            // A voter must not come back with its directory id and without its log.
            Work::DiscardMetadata if host.is_controller() => self.replace(host, metadata_dir),
            Work::DiscardMetadata => {
                let log = Path::new(metadata_dir).join(METADATA_DIR);
                let _ = host.edit_files(|disk| disk.remove_dir(&log));
                host.metadata_losses += 1;
                self.damaged.remove(&host.id);
            }
            Work::RemoveDamagedLogs => {
                for partition in self.damaged_logs.get(&host.id).into_iter().flatten() {
                    for dir in &host.layout().log_dirs {
                        let log = Path::new(dir).join(partition.to_string());
                        // Only one of the log directories has it.
                        let _ = host.edit_files(|disk| disk.remove_dir(&log));
                    }
                }
            }
        }
    }

    fn replace(&mut self, host: &mut Host, volume: &'static str) {
        host.replace_volume(volume);
        if volume == host.layout().metadata_dir {
            self.damaged.remove(&host.id);
        }
    }
}
