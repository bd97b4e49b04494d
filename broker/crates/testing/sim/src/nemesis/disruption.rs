//! Faults that exceed the durability guarantees of replication.

use barnabas_storage::disk::CrashKind;

use super::maintenance::MaintenanceTask;
use super::{Nemesis, Recovery};
use crate::cluster::Cluster;

impl Nemesis {
    /// Leaves one broker running, preferably one that was down and is therefore out of sync.
    pub fn leave_one_broker(&mut self, cluster: &mut Cluster) {
        let mut candidates = brokers(cluster);
        if candidates.iter().any(|index| !cluster.hosts[*index].has_process()) {
            candidates.retain(|index| !cluster.hosts[*index].has_process());
        }
        let survivor = self.random.pick(&candidates);
        for index in brokers(cluster).into_iter().filter(|index| *index != survivor) {
            cluster.hosts[index].crash(CrashKind::Kill);
            self.due.retain(|_, due| *due != Recovery::Start(index));
            self.schedule(6_000..20_000, Recovery::Start(index));
        }
        self.recover(cluster, Recovery::Start(survivor));
    }

    /// Kills all brokers, and restarts them with empty volumes. In half of the seeds, the log
    /// directories keep their ids, so that the brokers detect the loss instead of the controller.
    pub fn lose_all_volumes(&mut self, cluster: &mut Cluster) {
        let keeps_ids = self.scenario.seed.is_multiple_of(2);
        for index in brokers(cluster) {
            let host = &mut cluster.hosts[index];
            host.crash(CrashKind::Kill);
            for volume in host.layout().volumes() {
                let task = if keeps_ids { MaintenanceTask::Wipe } else { MaintenanceTask::Replace };
                self.maintenance.schedule(host, task(volume));
            }
            self.schedule(10..2_000, Recovery::Start(index));
        }
    }
}

/// The indexes of the hosts that are brokers.
fn brokers(cluster: &Cluster) -> Vec<usize> {
    (0..cluster.hosts.len()).filter(|it| cluster.hosts[*it].client_address().is_some()).collect()
}
