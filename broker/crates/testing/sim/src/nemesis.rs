//! Injects faults, then heals all of them except a lasting fault.

mod action;
mod disruption;
mod file_fault;
mod lasting;
mod links;
mod maintenance;
mod split_votes;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use barnabas_storage::disk::{CrashKind, Fault, FaultKind};
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::history::History;
use crate::host::Host;
use crate::random::Random;
use crate::rot;
use crate::scenario::{FaultTarget, SCHEMAS_TOPIC, Scenario, Traffic};
use action::FaultAction;
use file_fault::FileFault;
use lasting::LastingFault;
use maintenance::{Maintenance, MaintenanceTask};
use split_votes::SplitVotes;

/// A scheduled disk crash occurs within this many operations.
const CRASH_WITHIN: u64 = 200;
/// Maximum number of places that are damaged at once.
const FLIPS_MAX: u64 = 12;
/// Maximum free bytes left on a filled volume.
const SPACE_MAX: u64 = 200_000;
/// Interval for polling for disk crashes and process exits.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The operations that fail on a read-only volume, and those that also fail on a dead one.
const WRITES: [&str; 6] = ["write", "sync", "create", "rename", "remove", "truncate"];
const READS: [&str; 4] = ["read", "open", "list", "stat"];

/// A scheduled action that ends a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Recovery {
    Start(usize),
    Restart(usize),
    Service(usize, MaintenanceTask),
    Resume(usize),
    FastDisk(usize),
    GoodDisk(usize),
    Space(usize),
    Network,
}

/// The fault injector, as in Jepsen.
pub struct Nemesis {
    random: Random,
    scenario: Scenario,
    actions: Vec<FaultAction>,
    due: BTreeMap<(Instant, u64), Recovery>,
    next_id: u64,
    next_action: Instant,
    /// Whether to kill the next coordinator that is completing a transaction.
    awaits_coordinator: bool,
    /// The index of the scenario's victim among the hosts.
    victim: usize,
    lasting: Option<LastingFault>,
    split_votes: Option<SplitVotes>,
    /// The traffic that is still to be made flaky.
    flaky_traffic: Option<Traffic>,
    maintenance: Maintenance,
    /// When the fault phase ended.
    healed_at: Option<Instant>,
}

impl Nemesis {
    /// A nemesis for the faults of a scenario. It reports violations to `history`.
    #[must_use]
    pub fn new(random: Random, scenario: &Scenario, history: Arc<History>) -> Self {
        let mut members = scenario.members.iter();
        let victim = members.position(|member| member.id == scenario.victim).unwrap_or(0);
        Self {
            actions: FaultAction::weighted_actions(scenario, &random),
            due: BTreeMap::new(),
            next_id: 0,
            next_action: Instant::now() + random.millis(500..3_000),
            awaits_coordinator: false,
            victim,
            lasting: LastingFault::new(scenario.faults, victim, scenario.seconds, &random),
            split_votes: SplitVotes::new(scenario),
            flaky_traffic: scenario.mix.flaky_traffic.filter(|_| scenario.faults.flaky),
            maintenance: Maintenance::new(random.fork(), history),
            healed_at: None,
            scenario: scenario.clone(),
            random,
        }
    }

    /// Injects faults until the time is over. After [`Nemesis::heal`], it only restarts and repairs
    /// nodes.
    pub async fn run(&mut self, cluster: &mut Cluster, until: Instant) {
        if let Some(traffic) = self.flaky_traffic.take() {
            let duration = Duration::from_secs(self.scenario.seconds);
            links::flaky_traffic(cluster, traffic, duration, &self.random);
        }
        while Instant::now() < until {
            if let Some(lasting) = &mut self.lasting {
                lasting.begin(cluster, &self.random);
            }
            if let Some(split_votes) = &mut self.split_votes {
                split_votes.poll(cluster);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
            self.reap_exited(cluster).await;
            self.handle_offline_dirs(cluster);
            let now = Instant::now();
            while let Some(entry) = self.due.first_entry().filter(|entry| entry.key().0 <= now) {
                let recovery = entry.remove();
                self.recover(cluster, recovery);
            }
            if now >= self.next_action && !self.actions.is_empty() {
                let action = self.random.pick(&self.actions);
                self.inject(cluster, action);
                self.next_action = now + self.random.millis(200..self.scenario.mix.pause_max_ms);
            }
            if self.awaits_coordinator {
                self.kill_coordinator(cluster);
            }
        }
    }

    /// Kills the active controller, and restarts it later.
    pub fn kill_controller(&mut self, cluster: &mut Cluster) {
        let id = cluster.world().network.quorum_leader();
        if let Some(index) = cluster.hosts.iter().position(|host| Some(host.id) == id) {
            cluster.hosts[index].crash(CrashKind::Kill);
            self.schedule(2_000..8_000, Recovery::Start(index));
        }
    }

    /// Stops, pauses or cuts off a node for a while: the one with this id, or else any.
    pub fn interrupt(&mut self, cluster: &mut Cluster, id: Option<i32>) {
        use FaultAction::{Kill, Partition, Pause, Power, Restart};
        let index = cluster.hosts.iter().position(|host| Some(host.id) == id);
        let index = index.unwrap_or_else(|| self.random.index(cluster.hosts.len()));
        let action = self.random.pick(&[Kill, Power, Restart, Pause, Partition]);
        self.inject_at(cluster, action, index);
    }

    /// Disturbs the connections that the nodes of `other` make to `cluster`, for a while.
    pub fn separate(&mut self, cluster: &Cluster, other: &Cluster) {
        links::separate(cluster, other, &self.random);
        self.schedule(200..10_000, Recovery::Network);
    }

    /// Ends the fault phase: heals all faults except a lasting one, and starts all nodes.
    pub async fn heal(&mut self, cluster: &mut Cluster) {
        self.actions.clear();
        self.split_votes = None;
        self.awaits_coordinator = false;
        self.healed_at = Some(Instant::now());
        cluster.world().trace.event(|| "the faults end".to_owned());
        cluster.world().network.heal();
        cluster.world().network.unshape();
        for host in &mut cluster.hosts {
            host.disk.cancel_crash();
        }
        self.reap_exited(cluster).await;
        let due = std::mem::take(&mut self.due).into_values();
        let (starts, others): (Vec<_>, Vec<_>) =
            due.partition(|it| matches!(it, Recovery::Start(_)));
        for recovery in others.into_iter().chain(starts) {
            self.recover(cluster, recovery);
        }
        self.lasting.take_if(|lasting| !lasting.outlast(cluster));
    }

    /// The ids of the nodes that a lasting fault impairs after [`Nemesis::heal`]. The rest of the
    /// cluster has to make progress before [`Nemesis::lift`] ends that fault.
    #[must_use]
    pub fn impaired(&self) -> BTreeSet<i32> {
        self.lasting.iter().map(|_| self.scenario.victim).collect()
    }

    /// Ends the fault that impairs a node.
    pub fn lift(&mut self, cluster: &mut Cluster) {
        if let Some(lasting) = self.lasting.take() {
            lasting.lift(cluster);
            self.healed_at = Some(Instant::now());
        }
    }

    /// Handles disk crashes and processes that exited on their own.
    async fn reap_exited(&mut self, cluster: &mut Cluster) {
        for index in 0..cluster.hosts.len() {
            let host = &mut cluster.hosts[index];
            let started_at = host.started_at();
            if host.disk.crashed() {
                host.crash(CrashKind::Power);
                self.schedule(100..5_000, Recovery::Start(index));
            } else if let Some(exit) = host.reap().await {
                let is_disturbed =
                    self.lasting.is_some() || self.healed_at.is_none_or(|at| started_at < Some(at));
                self.maintenance.check_exit(host, &exit, is_disturbed);
                if !self.is_due(Recovery::Start(index)) {
                    self.schedule(500..3_000, Recovery::Start(index));
                }
            }
        }
    }

    /// A failed log directory stays offline until an administrator restarts its broker.
    fn handle_offline_dirs(&mut self, cluster: &Cluster) {
        for (index, host) in cluster.hosts.iter().enumerate() {
            let has_offline_dir =
                host.node().is_some_and(|it| it.replicas.partitions.offline_dir_count() > 0);
            if has_offline_dir && !host.is_stopping() && !self.is_due(Recovery::Restart(index)) {
                self.maintenance.check_offline_dir(host);
                self.schedule(1_000..10_000, Recovery::Restart(index));
            }
        }
    }

    fn inject(&mut self, cluster: &mut Cluster, action: FaultAction) {
        let index = self.target(cluster, action);
        self.inject_at(cluster, action, index);
    }

    fn inject_at(&mut self, cluster: &mut Cluster, action: FaultAction, index: usize) {
        let host = &mut cluster.hosts[index];
        match action {
            FaultAction::Kill | FaultAction::Power if host.is_running() => {
                host.crash(if action == FaultAction::Kill {
                    CrashKind::Kill
                } else {
                    CrashKind::Power
                });
                self.schedule(10..8_000, Recovery::Start(index));
            }
            FaultAction::Rot => self.rot(cluster, index),
            FaultAction::KillCoordinator => {
                // Discard the previously observed coordinator.
                let _ = cluster.world().network.coordinator();
                self.awaits_coordinator = true;
            }
            FaultAction::Restart if self.may_stop(host) => host.terminate(),
            FaultAction::LongOutage if self.may_stop(host) => {
                host.terminate();
                self.schedule(10_000..40_000, Recovery::Start(index));
            }
            FaultAction::PowerLossDuringIo => {
                let at = host.disk.operations() + self.random.within(1..CRASH_WITHIN);
                host.disk.crash_at(at);
            }
            FaultAction::Blackout => {
                for index in 0..cluster.hosts.len() {
                    cluster.hosts[index].crash(CrashKind::Power);
                    self.schedule(10..4_000, Recovery::Start(index));
                }
            }
            FaultAction::Pause => {
                host.pause();
                self.schedule(50..12_000, Recovery::Resume(index));
            }
            FaultAction::Clock => {
                let by = i64::try_from(self.random.within(0..120_000)).unwrap_or(0) - 60_000;
                host.clock.skew(by);
            }
            FaultAction::Kill
            | FaultAction::Restart
            | FaultAction::LongOutage
            | FaultAction::Power => {}
            FaultAction::Partition => {
                links::partition(cluster, index, &self.random);
                self.schedule(200..15_000, Recovery::Network);
            }
            FaultAction::Delay => {
                links::delay(cluster, &self.random);
                self.schedule(500..10_000, Recovery::Network);
            }
            FaultAction::Reset => links::reset(cluster, index, &self.random),
            FaultAction::Flaky => {
                links::flaky(cluster, index, self.duration(5_000..30_000), &self.random);
            }
            FaultAction::Narrow => {
                links::narrow(cluster, index, self.duration(1_000..15_000), &self.random);
            }
            FaultAction::MetadataLag => {
                links::withhold_metadata(cluster, index, self.duration(500..30_000));
            }
            FaultAction::BriefMetadataLag => self.lag_briefly(cluster, index),
            FaultAction::LongMetadataLag => self.lag_for_long(cluster),
            FaultAction::LateMarkers => {
                links::delay_markers(cluster, self.random.millis(5_000..20_000), &self.random);
            }
            _ => self.inject_disk_fault(cluster, action, index),
        }
    }

    /// Withholds metadata from one node, and from most non-voters, for a few seconds.
    fn lag_briefly(&self, cluster: &Cluster, index: usize) {
        for (other, host) in cluster.hosts.iter().enumerate() {
            if other == index || !host.is_controller() && self.random.chance(0.7) {
                links::withhold_metadata(cluster, other, self.random.millis(1_000..3_500));
            }
        }
    }

    /// Only the victim lags, so that the quorum keeps its majority. Often another node restarts
    /// meanwhile, and its leaderships move to a broker that does not learn of them.
    fn lag_for_long(&self, cluster: &mut Cluster) {
        links::withhold_metadata(cluster, self.victim, self.random.millis(12_000..25_000));
        let other = self.random.index(cluster.hosts.len());
        if other != self.victim && self.random.chance(0.7) && self.may_stop(&cluster.hosts[other]) {
            cluster.hosts[other].terminate();
        }
    }

    fn inject_disk_fault(&mut self, cluster: &mut Cluster, action: FaultAction, index: usize) {
        let host = &mut cluster.hosts[index];
        match action {
            FaultAction::SlowDisk => {
                host.disk_delay_ms.store(self.random.within(5..800), Ordering::Relaxed);
                self.schedule(500..10_000, Recovery::FastDisk(index));
            }
            FaultAction::DiskError | FaultAction::DiskFull => {
                let kind =
                    if action == FaultAction::DiskFull { FaultKind::Full } else { FaultKind::Io };
                host.disk.inject(self.fault(kind));
                self.schedule(100..5_000, Recovery::GoodDisk(index));
            }
            FaultAction::FullVolume => self.fill(cluster, index),
            FaultAction::FailVolume => {
                let volume = self.random.pick(&host.layout().volumes());
                self.fail_volume(host, volume);
                self.schedule(
                    1_000..8_000,
                    Recovery::Service(index, MaintenanceTask::Repair(volume)),
                );
            }
            FaultAction::LoseVolume => self.lose_volume(host, index),
            FaultAction::CorruptFiles => self.inject_file_fault(host, index),
            _ => unreachable!("{action:?} is not a disk fault"),
        }
    }

    /// Damages the victim's logs, and sometimes other places of another host's.
    fn rot(&self, cluster: &mut Cluster, victim: usize) {
        let hosts = &mut cluster.hosts;
        for _ in 0..self.random.within(1..FLIPS_MAX + 1) {
            let index = self.random.index(hosts.len());
            let (index, rot) = if index == victim || self.random.chance(0.5) {
                (victim, rot::damage(&hosts[victim], &self.random))
            } else {
                (index, rot::damage_copied(hosts, index, &self.random))
            };
            hosts[index].record_rot(rot);
        }
    }

    /// Picks the host for a fault. If the victim loses data, no other broker may shut down
    /// uncleanly: it would leave the eligible leader replicas, and the victim could be elected.
    fn target(&self, cluster: &Cluster, action: FaultAction) -> usize {
        if self.has_lossy_victim() && action.is_unclean() {
            return self.victim;
        }
        let any = self.random.index(cluster.hosts.len());
        let id = match self.scenario.mix.target {
            FaultTarget::Any => None,
            FaultTarget::Victim => Some(self.scenario.victim),
            FaultTarget::QuorumLeader => cluster.world().network.quorum_leader(),
            FaultTarget::PartitionLeader => busiest_leader(cluster, |_| true),
            FaultTarget::RegistryLeader => busiest_leader(cluster, |topic| topic == SCHEMAS_TOPIC),
        };
        let preferred = cluster.hosts.iter().position(|host| Some(host.id) == id);
        preferred.filter(|_| self.random.chance(0.8)).unwrap_or(any)
    }

    /// Whether a host may be asked to stop. A broker that is still starting may have a registration
    /// in flight. If that commits, the stop counts as unclean: see [`Self::target`].
    fn may_stop(&self, host: &Host) -> bool {
        let is_starting_broker = host.client_address().is_some() && host.node().is_none();
        let must_stay_clean = self.has_lossy_victim() && host.id != self.scenario.victim;
        host.is_running() && !(is_starting_broker && must_stay_clean)
    }

    fn has_lossy_victim(&self) -> bool {
        self.scenario.faults.rot || self.scenario.faults.data_loss
    }

    /// Kills a coordinator that has just received EndTxn or is sending markers.
    fn kill_coordinator(&mut self, cluster: &mut Cluster) {
        let Some(address) = cluster.world().network.coordinator() else { return };
        let index = cluster.hosts.iter().position(|host| host.address == address);
        if let Some(index) = index.filter(|index| cluster.hosts[*index].is_running()) {
            cluster.hosts[index].crash(CrashKind::Kill);
            self.schedule(10..8_000, Recovery::Start(index));
            self.awaits_coordinator = false;
        }
    }

    fn fault(&self, kind: FaultKind) -> Fault {
        let operations: &[&'static str] = match kind {
            FaultKind::Io => &["write", "sync", "read", "open", "rename"],
            FaultKind::Full => &["write", "create"],
        };
        let paths = ["", ".log", "__cluster_metadata", "checkpoint", "topic"];
        Fault {
            operation: self.random.pick(operations),
            path: self.random.pick(&paths),
            after: self.random.within(0..20),
            times: self.random.within(1..50),
            kind,
        }
    }

    /// Fills a volume of one host or of all hosts, since identical volumes fill up together.
    fn fill(&mut self, cluster: &Cluster, index: usize) {
        let all = self.random.chance(0.5) && !self.has_lossy_victim();
        for (other, host) in cluster.hosts.iter().enumerate() {
            // The lasting limit of a small volume must stay as it is.
            let is_small = self.scenario.faults.small_volume && other == self.victim;
            if (all || other == index) && !is_small {
                let volume = Path::new(self.random.pick(&host.layout().volumes()));
                let usable = self.random.within(0..SPACE_MAX);
                host.event(&format!("has {usable} bytes left on {}", volume.display()));
                host.disk.limit_volume(volume, host.disk.volume_bytes(volume) + usable, usable);
                self.schedule(500..8_000, Recovery::Space(other));
            }
        }
    }

    /// The volume becomes read-only, or fails completely.
    fn fail_volume(&self, host: &mut Host, volume: &'static str) {
        let reads: &[&'static str] = if self.random.chance(0.5) { &READS } else { &[] };
        host.event(&format!("has a failure of {volume}, reads fail: {}", !reads.is_empty()));
        for operation in WRITES.iter().chain(reads) {
            let kind = FaultKind::Io;
            host.fail_until_repaired(Fault {
                operation,
                path: volume,
                after: 0,
                times: u64::MAX,
                kind,
            });
        }
    }

    /// The administrator replaces or removes a volume of the victim, usually after it has failed.
    fn lose_volume(&mut self, host: &mut Host, index: usize) {
        let layout = host.layout().clone();
        let mut volumes = layout.volumes();
        volumes.retain(|it| *it != layout.metadata_dir || self.scenario.may_lose_metadata());
        let only_removes = self.scenario.faults.removed_log_dirs;
        if only_removes {
            volumes.retain(|it| host.can_remove(it));
        }
        if volumes.is_empty() {
            return;
        }
        let volume = self.random.pick(&volumes);
        if self.random.chance(0.75) {
            self.fail_volume(host, volume);
        }
        let task = if only_removes || self.random.chance(0.5) {
            MaintenanceTask::Remove(volume)
        } else {
            MaintenanceTask::Replace(volume)
        };
        let task = if host.can_remove(volume) { task } else { MaintenanceTask::Replace(volume) };
        self.schedule(300..5_000, Recovery::Service(index, task));
    }

    fn inject_file_fault(&mut self, host: &mut Host, index: usize) {
        let targets_metadata = self.scenario.may_lose_metadata() && self.random.chance(0.6);
        let candidates: &[FileFault] = if self.scenario.faults.segment_loss {
            &FileFault::SEGMENT_FAULTS
        } else if targets_metadata {
            &FileFault::METADATA_FAULTS
        } else {
            &FileFault::PARTITION_FAULTS
        };
        let file_fault = self.random.pick(candidates);
        // A broker cannot know that a segment is gone after a clean shutdown.
        let is_serving = host.is_running() && host.node().is_some() && !host.is_stopping();
        if file_fault == FileFault::ActiveSegment && !is_serving {
            return;
        }
        self.maintenance.schedule(host, MaintenanceTask::FileFault(file_fault));
        if host.is_running() && (file_fault == FileFault::ActiveSegment || self.random.chance(0.5))
        {
            host.crash(CrashKind::Kill);
            self.schedule(10..3_000, Recovery::Start(index));
        } else {
            host.terminate();
        }
    }

    fn recover(&mut self, cluster: &mut Cluster, recovery: Recovery) {
        let hosts = &mut cluster.hosts;
        match recovery {
            Recovery::Start(index) => self.maintenance.start(&mut hosts[index]),
            Recovery::Restart(index) => {
                let host = &mut hosts[index];
                if host.node().is_some_and(|node| node.replicas.partitions.offline_dir_count() > 0)
                {
                    host.terminate();
                }
            }
            Recovery::Service(index, task) => {
                self.maintenance.schedule(&hosts[index], task);
                hosts[index].terminate();
                // At full speed, a replica that copies its lost log is only briefly incomplete.
                let is_lost =
                    matches!(task, MaintenanceTask::Remove(_) | MaintenanceTask::Replace(_));
                if is_lost && self.healed_at.is_none() {
                    links::slow_replication(cluster, index, self.random.millis(3_000..10_000));
                }
            }
            Recovery::Resume(index) => hosts[index].resume(),
            Recovery::FastDisk(index) => hosts[index].disk_delay_ms.store(0, Ordering::Relaxed),
            Recovery::GoodDisk(index) => hosts[index].heal_disk(),
            Recovery::Space(index) => hosts[index].disk.unlimit_volumes(),
            Recovery::Network => cluster.world().network.heal(),
        }
    }

    fn is_due(&self, recovery: Recovery) -> bool {
        self.due.values().any(|due| *due == recovery)
    }

    fn duration(&self, millis: Range<u64>) -> Duration {
        Duration::from_millis(self.random.within(millis) * self.scenario.mix.duration_percent / 100)
    }

    fn schedule(&mut self, millis: Range<u64>, recovery: Recovery) {
        self.next_id += 1;
        self.due.insert((Instant::now() + self.duration(millis), self.next_id), recovery);
    }
}

/// The broker that leads the most partitions of the counted topics.
fn busiest_leader(cluster: &Cluster, is_counted: fn(&str) -> bool) -> Option<i32> {
    let image = cluster.newest_image()?;
    let led = |id: &i32| {
        let topics = image.topics.iter().filter(|topic| is_counted(&topic.name));
        let partitions = topics.flat_map(|topic| topic.partitions.values());
        partitions.filter(|partition| partition.leader == *id).count()
    };
    cluster.hosts.iter().map(|host| host.id).max_by_key(led)
}
