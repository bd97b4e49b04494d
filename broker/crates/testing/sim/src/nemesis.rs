//! Injects faults, and in the end takes back all but a lasting one.

mod act;
mod damage;
mod lasting;
mod links;
mod split_votes;
#[cfg(test)]
mod tests;
mod upkeep;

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
use crate::scenario::{Scenario, Target, Traffic};
use act::Act;
use damage::Damage;
use lasting::Lasting;
use split_votes::SplitVotes;
use upkeep::{Upkeep, Work};

/// Operations within which a disk that is to crash does so.
const CRASH_WITHIN: u64 = 200;
/// Bits that flip at once, at most.
const FLIPS_MAX: u64 = 12;
/// Bytes that are free at most on a volume that fills up.
const SPACE_MAX: u64 = 200_000;
/// How often it is looked whether a disk has crashed or a process ended.
const STEP: Duration = Duration::from_millis(10);
/// The operations that fail on a read-only volume, and those that also fail on a dead one.
const WRITES: [&str; 6] = ["write", "sync", "create", "rename", "remove", "truncate"];
const READS: [&str; 4] = ["read", "open", "list", "stat"];

/// Something that is due later.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Relief {
    Start(usize),
    Restart(usize),
    Service(usize, Work),
    Resume(usize),
    FastDisk(usize),
    GoodDisk(usize),
    Space(usize),
    Network,
}

/// Injects faults for a while.
pub struct Nemesis {
    random: Random,
    scenario: Scenario,
    acts: Vec<Act>,
    due: BTreeMap<(Instant, u64), Relief>,
    next_id: u64,
    next_act: Instant,
    /// Whether the next broker is killed that has a transaction to end.
    is_lurking: bool,
    /// The index of the scenario's victim among the hosts.
    victim: usize,
    lasting: Option<Lasting>,
    split_votes: Option<SplitVotes>,
    /// The traffic that is still to be made flaky.
    flaky_traffic: Option<Traffic>,
    upkeep: Upkeep,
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
            acts: Act::all_of(scenario, &random),
            due: BTreeMap::new(),
            next_id: 0,
            next_act: Instant::now() + random.millis(500..3_000),
            is_lurking: false,
            victim,
            lasting: Lasting::new(scenario.faults, victim, scenario.seconds, &random),
            split_votes: SplitVotes::new(scenario),
            flaky_traffic: scenario.mix.flaky_traffic.filter(|_| scenario.faults.flaky),
            upkeep: Upkeep::new(random.fork(), history),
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
            tokio::time::sleep(STEP).await;
            self.bury(cluster).await;
            self.notice_offline_dirs(cluster);
            if self.healed_at.is_some() {
                for host in &mut cluster.hosts {
                    self.upkeep.replace_damaged_logs(host);
                }
            }
            let now = Instant::now();
            while let Some(entry) = self.due.first_entry().filter(|entry| entry.key().0 <= now) {
                let relief = entry.remove();
                self.relieve(cluster, relief);
            }
            if now >= self.next_act && !self.acts.is_empty() {
                let act = self.random.pick(&self.acts);
                self.act(cluster, act);
                self.next_act = now + self.random.millis(200..self.scenario.mix.pause_max_ms);
            }
            if self.is_lurking {
                self.kill_coordinator(cluster);
            }
        }
    }

    /// Ends the fault phase: takes back all faults but a lasting one, and starts all nodes.
    pub async fn heal(&mut self, cluster: &mut Cluster) {
        self.acts.clear();
        self.split_votes = None;
        self.is_lurking = false;
        self.healed_at = Some(Instant::now());
        cluster.world().trace.event(|| "the faults end".to_owned());
        cluster.world().network.heal();
        cluster.world().network.unshape();
        for host in &mut cluster.hosts {
            host.disk.never_crash();
        }
        self.bury(cluster).await;
        let due = std::mem::take(&mut self.due).into_values();
        let (starts, others): (Vec<_>, Vec<_>) = due.partition(|it| matches!(it, Relief::Start(_)));
        for relief in others.into_iter().chain(starts) {
            self.relieve(cluster, relief);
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

    /// Looks after those that died otherwise than by a command.
    async fn bury(&mut self, cluster: &mut Cluster) {
        for index in 0..cluster.hosts.len() {
            let host = &mut cluster.hosts[index];
            let started_at = host.started_at();
            if host.disk.crashed() {
                host.crash(CrashKind::Power);
                self.later(100..5_000, Relief::Start(index));
            } else if let Some(exit) = host.reap().await {
                let is_disturbed =
                    self.lasting.is_some() || self.healed_at.is_none_or(|at| started_at < Some(at));
                self.upkeep.judge_exit(host, &exit, is_disturbed);
                if !self.is_due(Relief::Start(index)) {
                    self.later(500..3_000, Relief::Start(index));
                }
            }
        }
    }

    /// A failed log directory stays offline until an administrator restarts its broker.
    fn notice_offline_dirs(&mut self, cluster: &Cluster) {
        for (index, host) in cluster.hosts.iter().enumerate() {
            let has_offline_dir =
                host.node().is_some_and(|it| it.replicas.partitions.offline_dir_count() > 0);
            if has_offline_dir && !host.is_stopping() && !self.is_due(Relief::Restart(index)) {
                self.upkeep.judge_offline_dir(host);
                self.later(1_000..10_000, Relief::Restart(index));
            }
        }
    }

    fn act(&mut self, cluster: &mut Cluster, act: Act) {
        let index = self.target(cluster, act);
        let host = &mut cluster.hosts[index];
        match act {
            Act::Kill | Act::Power if host.is_running() => {
                host.crash(if act == Act::Kill { CrashKind::Kill } else { CrashKind::Power });
                self.later(10..8_000, Relief::Start(index));
            }
            Act::KillCoordinator => {
                // What was heard before is over.
                let _ = cluster.world().network.coordinator();
                self.is_lurking = true;
            }
            Act::Restart if self.may_stop(host) => host.terminate(),
            Act::Absence if self.may_stop(host) => {
                host.terminate();
                self.later(10_000..40_000, Relief::Start(index));
            }
            Act::PowerInAWrite => {
                let at = host.disk.operations() + self.random.within(1..CRASH_WITHIN);
                host.disk.crash_at(at);
            }
            Act::Blackout => {
                for index in 0..cluster.hosts.len() {
                    cluster.hosts[index].crash(CrashKind::Power);
                    self.later(10..4_000, Relief::Start(index));
                }
            }
            Act::Pause => {
                host.pause();
                self.later(50..12_000, Relief::Resume(index));
            }
            Act::Clock => {
                let by = i64::try_from(self.random.within(0..120_000)).unwrap_or(0) - 60_000;
                host.clock.skew(by);
            }
            Act::Kill | Act::Restart | Act::Absence | Act::Power => {}
            Act::Partition => {
                links::partition(cluster, index, &self.random);
                self.later(200..15_000, Relief::Network);
            }
            Act::Delay => {
                links::delay(cluster, &self.random);
                self.later(500..10_000, Relief::Network);
            }
            Act::Reset => links::reset(cluster, index, &self.random),
            Act::Flaky => links::flaky(cluster, index, self.duration(5_000..30_000), &self.random),
            Act::Narrow => {
                links::narrow(cluster, index, self.duration(1_000..15_000), &self.random);
            }
            Act::MetadataLag => {
                links::withhold_metadata(cluster, index, self.duration(500..30_000));
            }
            Act::BriefMetadataLag => self.lag_briefly(cluster, index),
            Act::LongMetadataLag => self.lag_for_long(cluster),
            Act::LateMarkers => {
                links::delay_markers(cluster, self.random.millis(5_000..20_000), &self.random);
            }
            _ => self.act_on_disk(cluster, act, index),
        }
    }

    /// One node misses metadata for a few seconds, and so do most of those without a vote.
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

    fn act_on_disk(&mut self, cluster: &mut Cluster, act: Act, index: usize) {
        let host = &mut cluster.hosts[index];
        match act {
            Act::SlowDisk => {
                host.disk_delay_ms.store(self.random.within(5..800), Ordering::Relaxed);
                self.later(500..10_000, Relief::FastDisk(index));
            }
            Act::DiskError | Act::DiskFull => {
                let kind = if act == Act::DiskFull { FaultKind::Full } else { FaultKind::Io };
                host.disk.inject(self.fault(kind));
                self.later(100..5_000, Relief::GoodDisk(index));
            }
            Act::FullVolume => self.fill(cluster, index),
            Act::FailVolume => {
                let volume = self.random.pick(&host.layout().volumes());
                self.fail_volume(host, volume);
                self.later(1_000..8_000, Relief::Service(index, Work::Repair(volume)));
            }
            Act::LoseVolume => self.lose_volume(host, index),
            Act::DamageFiles => self.damage_files(host, index),
            Act::Rot => {
                for _ in 0..self.random.within(1..FLIPS_MAX + 1) {
                    host.rot(&self.random);
                }
            }
            _ => unreachable!("{act:?} is no fault of a disk"),
        }
    }

    /// The host that an act hits. Where the victim loses data, no other broker may shut down
    /// uncleanly: it would leave the eligible leader replicas, and the victim could be elected.
    fn target(&self, cluster: &Cluster, act: Act) -> usize {
        if self.has_lossy_victim() && act.is_unclean() {
            return self.victim;
        }
        let any = self.random.index(cluster.hosts.len());
        let id = match self.scenario.mix.target {
            Target::Any => None,
            Target::Victim => Some(self.scenario.victim),
            Target::QuorumLeader => cluster.world().network.quorum_leader(),
            Target::PartitionLeader => busiest_leader(cluster),
        };
        let aimed = cluster.hosts.iter().position(|host| Some(host.id) == id);
        aimed.filter(|_| self.random.chance(0.8)).unwrap_or(any)
    }

    /// Whether a host may be asked to stop. A broker that is still starting may have a registration
    /// in flight. If that commits, the stop counts as unclean: see [`Self::target`].
    fn may_stop(&self, host: &Host) -> bool {
        let is_starting_broker = host.clients().is_some() && host.node().is_none();
        let must_stay_clean = self.has_lossy_victim() && host.id != self.scenario.victim;
        host.is_running() && !(is_starting_broker && must_stay_clean)
    }

    fn has_lossy_victim(&self) -> bool {
        self.scenario.faults.rot || self.scenario.faults.data_loss
    }

    /// Kills a broker between two steps: it has been asked to end a transaction, or has decided and
    /// sends markers.
    fn kill_coordinator(&mut self, cluster: &mut Cluster) {
        let Some(address) = cluster.world().network.coordinator() else { return };
        let index = cluster.hosts.iter().position(|host| host.address == address);
        if let Some(index) = index.filter(|index| cluster.hosts[*index].is_running()) {
            cluster.hosts[index].crash(CrashKind::Kill);
            self.later(10..8_000, Relief::Start(index));
            self.is_lurking = false;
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

    /// Another program fills a volume of one host, or of all: disks that are alike fill together.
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
                self.later(500..8_000, Relief::Space(other));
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
        let work = if only_removes || self.random.chance(0.5) {
            Work::Remove(volume)
        } else {
            Work::Replace(volume)
        };
        let work = if host.can_remove(volume) { work } else { Work::Replace(volume) };
        self.later(300..5_000, Relief::Service(index, work));
    }

    fn damage_files(&mut self, host: &mut Host, index: usize) {
        let of_metadata = self.scenario.may_lose_metadata() && self.random.chance(0.6);
        let damages: &[Damage] = if self.scenario.faults.segment_loss {
            &Damage::OF_SEGMENTS
        } else if of_metadata {
            &Damage::OF_METADATA
        } else {
            &Damage::OF_PARTITIONS
        };
        let damage = self.random.pick(damages);
        // A broker cannot know that a segment is gone after a clean shutdown.
        let is_serving = host.is_running() && host.node().is_some() && !host.is_stopping();
        if damage == Damage::ActiveSegment && !is_serving {
            return;
        }
        self.upkeep.schedule(host, Work::Damage(damage));
        if host.is_running() && (damage == Damage::ActiveSegment || self.random.chance(0.5)) {
            host.crash(CrashKind::Kill);
            self.later(10..3_000, Relief::Start(index));
        } else {
            host.terminate();
        }
    }

    fn relieve(&mut self, cluster: &mut Cluster, relief: Relief) {
        let hosts = &mut cluster.hosts;
        match relief {
            Relief::Start(index) => self.upkeep.start(&mut hosts[index]),
            Relief::Restart(index) => {
                let host = &mut hosts[index];
                if host.node().is_some_and(|node| node.replicas.partitions.offline_dir_count() > 0)
                {
                    host.terminate();
                }
            }
            Relief::Service(index, work) => {
                self.upkeep.schedule(&hosts[index], work);
                hosts[index].terminate();
                // At full speed, a replica that copies its lost log is only briefly incomplete.
                let is_lost = matches!(work, Work::Remove(_) | Work::Replace(_));
                if is_lost && self.healed_at.is_none() {
                    links::slow_replication(cluster, index, self.random.millis(3_000..10_000));
                }
            }
            Relief::Resume(index) => hosts[index].resume(),
            Relief::FastDisk(index) => hosts[index].disk_delay_ms.store(0, Ordering::Relaxed),
            Relief::GoodDisk(index) => hosts[index].heal_disk(),
            Relief::Space(index) => hosts[index].disk.unlimit_volumes(),
            Relief::Network => cluster.world().network.heal(),
        }
    }

    fn is_due(&self, relief: Relief) -> bool {
        self.due.values().any(|due| *due == relief)
    }

    fn duration(&self, millis: Range<u64>) -> Duration {
        Duration::from_millis(self.random.within(millis) * self.scenario.mix.duration_percent / 100)
    }

    fn later(&mut self, millis: Range<u64>, relief: Relief) {
        self.next_id += 1;
        self.due.insert((Instant::now() + self.duration(millis), self.next_id), relief);
    }
}

/// The broker that leads the most partitions.
fn busiest_leader(cluster: &Cluster) -> Option<i32> {
    let images =
        cluster.hosts.iter().filter_map(Host::node).map(|node| node.cluster.image.load_full());
    let image = images.max_by_key(|image| image.provenance.end_offset())?;
    let led = |id: &i32| {
        let partitions = image.topics.iter().flat_map(|topic| topic.partitions.values());
        partitions.filter(|partition| partition.leader == *id).count()
    };
    cluster.hosts.iter().map(|host| host.id).max_by_key(led)
}
