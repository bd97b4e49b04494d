//! Derives the cluster, topics, clients and faults from a seed.

mod bucket;
mod disruption;
mod features;
mod layout;
mod limits;
mod link;
mod mix;
mod tenants;

use std::collections::BTreeMap;

use barnabas_broker::InitialVoters;
use barnabas_quorum::{Endpoint, NodeId, ReplicaKey, Voter, VoterSet};
use barnabas_security::sasl::SaslCredentials;
use barnabas_wire::Uuid;
use serde::Serialize;

use crate::client::{MIN_VOTERS, TopicSpec};
use crate::history::{ClusterGuarantees, DELIVERIES_MAX, Guarantee, LOCK_MS};
use crate::identity;
use crate::network::{CLIENT_PORT, CONTROLLER_PORT, REGISTRY_PORT, address_of};
use crate::random::Random;
use crate::workload::Workload;
pub use bucket::{BUCKET_SEEDS, MAIN_BUCKET};
pub use disruption::{DISRUPTION_SEEDS, Disruption};
pub use features::{
    COMBINED_SEEDS, DEAD_LETTER_SEEDS, FIRST_REGISTRY_SEED, Features, KAFKA_4_4_SEEDS, STALL_SEEDS,
    cycle,
};
pub use layout::Layout;
use limits::SNAPSHOT_BYTES;
pub use link::{LINK_SEEDS, LINK_TRANSACTION_MS, LinkEnding};
pub use mix::{FaultMix, FaultTarget, Traffic};
pub use tenants::TENANT_SEEDS;

/// The topic of the Schema Registry.
pub const SCHEMAS_TOPIC: &str = "_schemas";
/// Group session timeout. Longer than a deposed coordinator can take to learn of its replacement,
/// under any network fault.
const SESSION_MS: &str = "16000";

/// Named random streams of a seed, so that adding a choice does not affect the others.
#[derive(Clone, Copy, Debug)]
struct Choices(u64);

impl Choices {
    fn features(self) -> Features {
        Features::of(self.0)
    }

    fn is_combined(self) -> bool {
        COMBINED_SEEDS.contains(&self.0)
    }

    fn has_share_group(self) -> bool {
        self.features().dead_letters || self.chance("sharers", 0.125)
    }

    fn stream(self, choice: &str) -> Random {
        Random::named(self.0, choice)
    }

    fn chance(self, choice: &str, probability: f64) -> bool {
        self.stream(choice).chance(probability)
    }
}

/// Size and duration of the generated scenarios.
#[derive(Clone, Copy, Debug)]
pub struct Scale {
    /// Number of nodes; `None` derives it from the seed.
    pub nodes: Option<i32>,
    /// How long faults are injected, simulated seconds.
    pub seconds: u64,
}

impl Default for Scale {
    fn default() -> Self {
        Self { nodes: None, seconds: 20 }
    }
}

/// Faults that may happen.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Faults {
    /// Processes are killed.
    pub kill: bool,
    /// Processes are stopped and started.
    pub restart: bool,
    /// Machines lose power and unsynced data.
    pub power: bool,
    /// All machines lose their power at once.
    pub blackout: bool,
    /// Links are cut, in one direction or both.
    pub partition: bool,
    /// Links are slow.
    pub delay: bool,
    /// Connections break.
    pub reset: bool,
    /// Processes are suspended.
    pub pause: bool,
    /// Disks are slow.
    pub slow_disk: bool,
    /// Disk reads, writes or syncs fail.
    pub disk_error: bool,
    /// Disks are full.
    pub disk_full: bool,
    /// Wall clocks jump.
    pub clock: bool,
    /// Replicas move to other brokers.
    pub moves: bool,
    /// Voters are removed and added back.
    pub voters: bool,
    /// Two controllers become candidates of the same epoch.
    pub split_votes: bool,
    /// Bits flip on a disk.
    pub rot: bool,
    /// The static quorum is upgraded to a dynamic quorum.
    pub upgrade: bool,
    /// Records are deleted.
    pub deletion: bool,
    /// A topic is deleted and recreated.
    pub remaking: bool,
    /// Volumes fill up, one or all at once.
    pub full_volumes: bool,
    /// Authentication is required, and credentials and ACLs are created and deleted.
    pub access: bool,
    /// EndTxn requests, markers and transactional records are delayed, duplicated or reordered.
    pub late: bool,
    /// Brokers are killed while they end a transaction.
    pub coordinators: bool,
    /// Producers die with an open transaction, which only its timeout ends.
    pub orphans: bool,
    /// Single messages between nodes are late, and single connections break.
    pub flaky: bool,
    /// Links have little bandwidth.
    pub narrow: bool,
    /// Brokers receive no metadata while their heartbeats continue.
    pub metadata_lag: bool,
    /// Nodes stay down for long.
    pub absence: bool,
    /// Volumes fail until an administrator repairs them.
    pub failed_volumes: bool,
    /// The victim permanently loses volumes and files.
    pub data_loss: bool,
    /// The only data that the victim loses are log directories that are removed from `log.dirs`.
    pub removed_log_dirs: bool,
    /// The only single files that the victim loses are inner segments and transaction indexes.
    pub segment_loss: bool,
    /// The victim replicates over a narrow link, also after the other faults have ended.
    pub lasting_narrow_link: bool,
    /// The victim cannot write its metadata log, also after the other faults have ended.
    pub lasting_metadata_failure: bool,
    /// Records fill a volume of the victim, which stays full after the other faults have ended.
    pub small_volume: bool,
}

impl Faults {
    /// Keeps the process and network faults and slow disks, none of which destroys synced data.
    fn nondestructive(self) -> Self {
        Self {
            kill: self.kill,
            restart: self.restart,
            power: self.power,
            partition: self.partition,
            delay: self.delay,
            reset: self.reset,
            pause: self.pause,
            slow_disk: self.slow_disk,
            flaky: self.flaky,
            metadata_lag: self.metadata_lag,
            ..Self::default()
        }
    }

    /// Disables the faults that cause unclean shutdowns. After one, the controller distrusts all
    /// replicas of the broker, whether or not it detects a missing log directory.
    fn keep_shutdowns_clean(&mut self) {
        (self.kill, self.power, self.rot) = (false, false, false);
        (self.disk_error, self.disk_full) = (false, false);
        (self.full_volumes, self.failed_volumes) = (false, false);
        self.lasting_metadata_failure = false;
    }

    /// Leaves only a lasting fault under which the cluster can make progress.
    fn restrict_lasting(&mut self, victim: Member, brokers: i32, controllers: usize) {
        self.lasting_narrow_link &= brokers > 1;
        // The quorum must keep a majority without the victim.
        self.lasting_metadata_failure &= !victim.controller || controllers > 2 && !self.voters;
        // Transactions need enough replicas on other volumes, and their timeouts a steady clock.
        self.small_volume &= !self.moves;
        self.clock &= !self.small_volume;
    }
}

/// A node of a scenario, with its roles.
#[derive(Clone, Copy, Debug)]
pub struct Member {
    /// `node.id`.
    pub id: i32,
    /// Whether it is a broker.
    pub broker: bool,
    /// Whether it is a controller.
    pub controller: bool,
    /// `broker.rack`. Either all brokers of a scenario have one, or none.
    pub rack: Option<&'static str>,
}

/// The parameters of one simulation.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// The seed that the scenario was derived from.
    pub seed: u64,
    /// The features that the seed's range selects.
    pub features: Features,
    /// All nodes of the cluster: brokers and controllers.
    pub members: Vec<Member>,
    /// Whether the quorum is dynamic (KIP-853).
    pub dynamic: bool,
    /// Whether controllers add themselves to the voters, as in a cluster of the operator.
    pub auto_join: bool,
    /// Topics.
    pub topics: Vec<TopicSpec>,
    /// A producer's guarantee, per producer and partition.
    pub producers: Vec<Guarantee>,
    /// Number of groups without members.
    pub groups: usize,
    /// Number of classic group members.
    pub classic_members: usize,
    /// Number of consumer group members (KIP-848).
    pub subscribers: usize,
    /// Number of streams group members.
    pub streams_members: usize,
    /// Number of share group members. Their checks require durable logs.
    pub share_consumers: usize,
    /// Mean pause of a client, in milliseconds.
    pub pause_ms: u64,
    /// The optional clients.
    pub workload: Workload,
    /// Faults.
    pub faults: Faults,
    /// Frequency, duration and targets of the faults.
    pub mix: FaultMix,
    /// The id of the only node that loses data or has a lasting fault.
    pub victim: i32,
    /// The cluster's guarantees under these faults.
    pub guarantees: ClusterGuarantees,
    /// `min.insync.replicas`.
    pub min_isr: usize,
    /// How long faults are injected, simulated seconds.
    pub seconds: u64,
    /// Settings of all nodes.
    pub settings: Vec<(String, String)>,
}

impl Scenario {
    /// The scenario of a seed.
    #[must_use]
    pub fn new(seed: u64, scale: Scale) -> Self {
        let (choices, features) = (Choices(seed), Features::of(seed));
        let nodes = node_count(choices, scale.nodes);
        let members =
            with_racks(members(&choices.stream("members"), nodes), &choices.stream("racks"));
        let dynamic = choices.chance("dynamic voters", 0.75);
        let replication = nodes.min(3);
        let min_isr = if replication == 3 { 2 } else { 1 };
        let controllers = members.iter().filter(|member| member.controller).count();
        let mut faults = faults(choices, nodes, controllers);
        let synced = !(opts_out(choices) && (faults.power || faults.blackout));
        faults.deletion &= synced;
        faults.voters &= dynamic && controllers > MIN_VOTERS;
        faults.upgrade &= !dynamic;
        faults.data_loss &= synced && min_isr > 1;
        if faults.data_loss {
            // Only the victim may shut down uncleanly, and its partitions must keep their copies.
            (faults.blackout, faults.coordinators, faults.moves) = (false, false, false);
        }
        faults.removed_log_dirs &= faults.data_loss;
        if faults.removed_log_dirs {
            faults.keep_shutdowns_clean();
        }
        // Simultaneous faults could destroy the intact copies of a corrupt batch.
        let copied = synced && min_isr > 1 && !faults.blackout && !faults.disk_error;
        faults.rot &= copied && !faults.moves && !features.dead_letters && !features.has_bucket();
        // The transaction timeout uses the wall clock.
        faults.orphans &= !faults.clock;
        // Where bits flip, only one broker may be killed.
        faults.coordinators &= !faults.rot;
        let victim = victim(&choices.stream("victim"), &members, &faults);
        faults.restrict_lasting(victim, nodes, controllers);
        let workload = workload(choices, nodes, synced, &mut faults);
        let length = length(choices, &workload);
        let producers = choices.stream("producers");
        let has_share_group = synced && choices.has_share_group();
        let mix = fault_mix(choices, &faults);
        let mut settings = settings(choices, replication, min_isr, &faults, mix);
        if has_share_group {
            settings.extend(share_group_settings(&choices.stream("settings of sharers"), min_isr));
        }
        settings.extend(workload.settings());
        Self {
            seed,
            features,
            workload,
            members,
            dynamic,
            // The administrator who changes the voters would compete with the controllers.
            auto_join: dynamic && !faults.voters,
            topics: topics(&choices.stream("topics"), nodes, min_isr, faults.data_loss),
            producers: (0..producers.within(1..4)).map(|_| guarantee(&producers)).collect(),
            groups: usize::try_from(choices.stream("groups").within(1..3)).unwrap_or(1),
            classic_members: choices.stream("members of a group").pick(&[0, 0, 2, 3]),
            subscribers: choices.stream("subscribers").pick(&[0, 0, 0, 2, 3]),
            streams_members: choices.stream("streams members").pick(&[0, 0, 0, 0, 0, 0, 0, 2]),
            share_consumers: if has_share_group { 3 } else { 0 },
            pause_ms: choices.stream("pause").pick(&[20, 100, 300]) * length,
            settings,
            faults,
            mix,
            victim: victim.id,
            // Only a power loss can take committed records, from topics that opted out.
            guarantees: ClusterGuarantees { durable: synced },
            min_isr: usize::try_from(min_isr).unwrap_or(1),
            seconds: scale.seconds * length,
        }
        .with_features()
    }

    /// Whether the seed is one of the [`COMBINED_SEEDS`].
    #[must_use]
    pub fn is_combined(&self) -> bool {
        Choices(self.seed).is_combined()
    }

    /// The URL of the cluster's bucket, if it has tiered storage or backups.
    #[must_use]
    pub fn bucket(&self) -> Option<&str> {
        self.setting("barnabas.bucket.url")
    }

    /// Whether the cluster makes backups.
    #[must_use]
    pub fn has_backups(&self) -> bool {
        self.features.backups
    }

    /// The random stream of the named choice, independent of all other choices of the seed.
    #[must_use]
    pub fn choice(&self, name: &str) -> Random {
        Choices(self.seed).stream(name)
    }

    /// Whether the brokers serve the Schema Registry, and clients register schemas.
    #[must_use]
    pub fn has_registry(&self) -> bool {
        self.features.registry
    }

    /// Whether the share group has a dead-letter queue.
    #[must_use]
    pub fn has_dead_letters(&self) -> bool {
        self.features.dead_letters
    }

    /// The value of a setting that all nodes share, or `None` if it has its default.
    #[must_use]
    pub fn setting(&self, name: &str) -> Option<&str> {
        let mut settings = self.settings.iter().rev();
        settings.find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// The initial voters.
    #[must_use]
    pub fn first_voters(&self) -> InitialVoters {
        if !self.dynamic {
            return InitialVoters::Known;
        }
        InitialVoters::Initial(VoterSet::new(self.voters()))
    }

    /// All controllers, with the log directories that they get if they are dynamic voters.
    #[must_use]
    pub fn voters(&self) -> Vec<Voter> {
        let voter = |member: &Member| {
            let endpoint = Endpoint {
                listener: "CONTROLLER".to_owned(),
                host: address_of(member.id).to_string(),
                port: CONTROLLER_PORT,
            };
            let mut directory = [0; 16];
            directory[8..12].copy_from_slice(&member.id.to_be_bytes());
            directory[0] = 0x77;
            Voter {
                key: ReplicaKey::new(NodeId(member.id), Uuid(directory)),
                endpoints: vec![endpoint],
                kraft_version_min: 0,
                kraft_version_max: 1,
            }
        };
        self.controllers().map(voter).collect()
    }

    /// The ids of the nodes that are brokers.
    #[must_use]
    pub fn brokers(&self) -> Vec<i32> {
        self.members.iter().filter(|member| member.broker).map(|member| member.id).collect()
    }

    /// The clients' SASL credentials; `None` without authentication.
    #[must_use]
    pub fn login(&self) -> Option<SaslCredentials> {
        self.faults.access.then(identity::client)
    }

    fn controllers(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|member| member.controller)
    }

    /// The volumes of one node.
    #[must_use]
    pub fn layout_of(&self, member: Member) -> Layout {
        if self.faults.removed_log_dirs && member.id == self.victim {
            return Layout::largest();
        }
        let share = if self.faults.data_loss { 0.7 } else { 0.35 };
        if member.broker && self.choice("several log directories").chance(share) {
            Layout::several(&self.choice(&format!("layout of {}", member.id)))
        } else {
            Layout::single()
        }
    }

    /// Whether the cluster recovers if the victim loses its metadata log. A voter has to join again
    /// with a new directory id, and the other voters must be a majority.
    #[must_use]
    pub fn may_lose_metadata(&self) -> bool {
        let is_voter = self.controllers().any(|member| member.id == self.victim);
        !is_voter || self.auto_join && self.controllers().count() > 2
    }

    /// Settings of one node, apart from those of its layout.
    #[must_use]
    pub fn settings_of(&self, member: Member) -> Vec<(String, String)> {
        let Member { id, broker, controller, rack } = member;
        let address = address_of(id);
        let (mut roles, mut listeners) = (Vec::new(), Vec::new());
        let name = if self.faults.access { identity::LISTENER } else { "PLAINTEXT" };
        let registry = (broker && self.has_registry())
            .then(|| ("schema.registry.listener", format!("{name}://{address}:{REGISTRY_PORT}")));
        if broker {
            roles.push("broker");
            listeners.push(format!("{name}://{address}:{CLIENT_PORT}"));
        }
        if controller {
            roles.push("controller");
            listeners.push(format!("CONTROLLER://{address}:{CONTROLLER_PORT}"));
        }
        let voter = |member: &Member| format!("{}:{CONTROLLER_PORT}", address_of(member.id));
        let (name, voters): (_, Vec<String>) = if self.dynamic {
            ("controller.quorum.bootstrap.servers", self.controllers().map(voter).collect())
        } else {
            let voter_with_id = |member: &Member| format!("{}@{}", member.id, voter(member));
            ("controller.quorum.voters", self.controllers().map(voter_with_id).collect())
        };
        let node_settings = [
            ("process.roles", roles.join(",")),
            ("node.id", id.to_string()),
            ("listeners", listeners.join(",")),
            ("controller.listener.names", "CONTROLLER".to_owned()),
            (name, voters.join(",")),
            ("controller.quorum.auto.join.enable", (controller && self.auto_join).to_string()),
        ];
        let node_settings =
            node_settings.into_iter().chain(rack.map(|rack| ("broker.rack", rack.to_owned())));
        let node_settings =
            node_settings.chain(registry).map(|(name, value)| (name.to_owned(), value));
        let identity = self.faults.access.then(|| identity::settings(broker));
        // The victim's repairs then bring back values that it has removed.
        let cleans_late = self.faults.rot && self.workload.compaction && id != self.victim;
        node_settings
            .chain(identity.into_iter().flatten())
            .chain(self.settings.iter().cloned())
            .chain(cleans_late.then(|| ("log.cleaner.backoff.ms".into(), "8000".into())))
            .collect()
    }
}

fn node_count(choices: Choices, requested: Option<i32>) -> i32 {
    let has_three = choices.features().tenants || choices.features().link;
    let fixed = has_three.then_some(3).or(requested);
    fixed.unwrap_or_else(|| choices.stream("nodes").pick(&[1, 3, 3, 3, 3, 3, 4, 5]))
}

/// Creates combined nodes, or `nodes` brokers with dedicated controllers.
fn members(random: &Random, nodes: i32) -> Vec<Member> {
    let separate = nodes > 1 && random.chance(0.3);
    let both = |id| Member { id, broker: true, controller: !separate && id <= 3, rack: None };
    let mut members: Vec<Member> = (1..=nodes).map(both).collect();
    if separate {
        let controller =
            |id| Member { id: nodes + id, broker: false, controller: true, rack: None };
        members.extend((1..=random.pick(&[1, 3])).map(controller));
    }
    members
}

/// Assigns brokers to two or three racks, usually of different sizes, in most seeds.
fn with_racks(mut members: Vec<Member>, random: &Random) -> Vec<Member> {
    let racks: &[&'static str] = random.pick(&[&[][..], &["a", "b"], &["a", "b", "c"]]);
    if !racks.is_empty() {
        for member in members.iter_mut().filter(|member| member.broker) {
            member.rack = Some(random.pick(racks));
        }
    }
    members
}

/// A broker, or sometimes any node if no fault needs a broker.
fn victim(random: &Random, members: &[Member], faults: &Faults) -> Member {
    let needs_broker =
        faults.removed_log_dirs || faults.rot || faults.small_volume || faults.lasting_narrow_link;
    let is_any = !needs_broker && random.chance(0.3);
    let mut candidates = members.to_vec();
    candidates.retain(|member| is_any || member.broker);
    // Favor broker-only nodes, which are rarer and handle the metadata log differently.
    if random.chance(0.5) && candidates.iter().any(|member| !member.controller) {
        candidates.retain(|member| !member.controller);
    }
    random.pick(&candidates)
}

/// Chooses the optional clients and enables the faults that they need.
fn workload(choices: Choices, nodes: i32, is_durable: bool, faults: &mut Faults) -> Workload {
    let mut workload = Workload::new(choices.0, nodes, is_durable);
    workload.transactions |= is_durable && faults.small_volume;
    // Long transactions would triple the simulated time of every other feature.
    workload.long_transactions &= !choices.is_combined();
    if choices.features().aged && choices.chance("aged changelog", 0.6) {
        (workload.compaction, workload.hanging_transaction) = (true, false);
    }
    // A leader drops the sequence of a producer whose records are deleted.
    workload.corrupt_batches &= !faults.deletion;
    faults.flaky |= workload.epoch_keepers;
    faults.metadata_lag |= workload.long_transactions;
    // The abort waits for all coordinators, and a small volume brings other transactions.
    workload.hanging_transaction &=
        !(faults.lasting_narrow_link || faults.lasting_metadata_failure || faults.small_volume);
    workload
}

/// Whether topics opt out of durable acknowledgements. Registry, dead-letter, bucket and link
/// checks need every acknowledged record.
fn opts_out(choices: Choices) -> bool {
    let features = choices.features();
    let needs_all = features.registry || features.dead_letters || features.has_bucket();
    let is_special = features.link || features.tenants || choices.is_combined();
    !(needs_all || is_special || choices.chance("synced", 0.9))
}

fn fault_mix(choices: Choices, faults: &Faults) -> FaultMix {
    let mut mix = FaultMix::new(&choices.stream("mix"), faults.flaky);
    if choices.features().registry && choices.chance("registry leader", 0.8) {
        mix.target = FaultTarget::RegistryLeader;
    }
    mix
}

/// The factor by which the faults last longer than usual.
fn length(choices: Choices, workload: &Workload) -> u64 {
    if choices.is_combined() {
        return 1;
    }
    // Leaders check for hanging transactions only every 10 s.
    let min_factor = if workload.long_transactions { 2 } else { 1 };
    choices.stream("length").pick(&[1, 1, 1, 1, 1, 1, 1, 1, 2, 3]).max(min_factor)
}

/// Chooses the faults, before incompatible combinations are removed.
fn faults(choices: Choices, nodes: i32, controllers: usize) -> Faults {
    let chance = |fault, probability| choices.chance(fault, probability);
    // With data loss or flipped bits only the victim is killed, which spares most leaders.
    let kills_leaders = choices.features().registry && chance("leader kills", 0.8);
    let data_loss = !kills_leaders && chance("data loss", 0.3);
    // A replica that copies its lost log at full speed is incomplete only for a moment.
    let refills_slowly = data_loss && chance("slow refill", 0.4);
    let lasting = if refills_slowly { 0 } else { choices.stream("lasting fault").index(6) };
    Faults {
        kill: kills_leaders || chance("kill", 0.5),
        restart: chance("restart", 0.5),
        power: chance("power", 0.5),
        blackout: nodes > 1 && chance("blackout", 0.3),
        partition: chance("partition", 0.5),
        delay: chance("delay", 0.5),
        reset: chance("reset", 0.5),
        pause: chance("pause", 0.5),
        slow_disk: chance("slow disk", 0.5),
        disk_error: chance("disk error", 0.25),
        disk_full: chance("disk full", 0.25),
        clock: chance("clock", 0.5),
        moves: nodes > 1 && (choices.features().retargeting || chance("moves", 0.4)),
        voters: chance("voters", 0.4),
        split_votes: controllers > 2 && chance("split votes", 0.12),
        rot: !kills_leaders && chance("rot", 0.4),
        upgrade: chance("upgrade", 0.4),
        deletion: chance("deletion", 0.4),
        remaking: chance("remaking", 0.3),
        full_volumes: chance("full volumes", 0.25),
        access: chance("access", 0.3),
        late: chance("late", 0.5),
        coordinators: chance("coordinators", 0.5),
        orphans: chance("orphans", 0.4),
        flaky: chance("flaky", 0.6),
        narrow: chance("narrow", 0.25),
        metadata_lag: chance("metadata lag", 0.4),
        absence: chance("absence", 0.3),
        failed_volumes: chance("failed volumes", 0.25),
        data_loss,
        removed_log_dirs: chance("removed log directories", 0.3),
        segment_loss: data_loss && chance("segment loss", 0.25),
        lasting_narrow_link: lasting == 0,
        lasting_metadata_failure: lasting == 1,
        small_volume: lasting == 2,
    }
}

fn guarantee(random: &Random) -> Guarantee {
    let idempotent = random.chance(0.7);
    let acks = if random.chance(0.8) || idempotent { -1 } else { 1 };
    Guarantee { acks, idempotent }
}

/// The second topic may have no replica to spare, so that its eligible leader replicas matter.
fn topics(random: &Random, nodes: i32, min_isr: i32, loses_data: bool) -> Vec<TopicSpec> {
    let count = if loses_data { 2 } else { random.within(1..3) };
    let replicas = [3, if loses_data || random.chance(0.3) { 2 } else { 3 }];
    // A lost volume should hold a partition with two replicas: its replica enters the ELR at once.
    let partitions = |index: u64| if loses_data && index == 1 { 3..5 } else { 1..4 };
    let topic = |index: u64| TopicSpec {
        name: format!("topic{index}"),
        partitions: i32::try_from(random.within(partitions(index))).unwrap_or(1),
        replication: i16::try_from(nodes.min(replicas[index as usize])).unwrap_or(1),
        configs: vec![("min.insync.replicas".to_owned(), min_isr.to_string())],
    };
    (0..count).map(topic).collect()
}

fn settings(
    choices: Choices,
    replication: i32,
    min_isr: i32,
    faults: &Faults,
    mix: FaultMix,
) -> Vec<(String, String)> {
    let mut settings = BTreeMap::from([
        ("offsets.topic.num.partitions", "2".to_owned()),
        ("offsets.topic.replication.factor", replication.to_string()),
        ("transaction.state.log.num.partitions", "2".to_owned()),
        ("min.insync.replicas", min_isr.to_string()),
        ("group.initial.rebalance.delay.ms", "0".to_owned()),
        ("group.consumer.min.session.timeout.ms", SESSION_MS.to_owned()),
        ("group.consumer.session.timeout.ms", SESSION_MS.to_owned()),
        ("num.recovery.threads.per.data.dir", "1".to_owned()),
    ]);
    if opts_out(choices) {
        settings.insert("barnabas.log.durable.acks", "false".to_owned());
    } else if choices.chance("flush.messages", 0.1) {
        settings.insert("log.flush.interval.messages", "1".to_owned());
    }
    let mut sometimes = |name, probability, values| {
        let random = choices.stream(name);
        let is_set = random.chance(probability);
        if is_set {
            settings.insert(name, random.within(values).to_string());
        }
        is_set
    };
    let rolls = sometimes("log.roll.ms", 0.5, 500..10_000);
    // With short retention, a node that was down must fetch a snapshot.
    if sometimes(SNAPSHOT_BYTES, 0.3, 2_000..50_000) {
        sometimes("metadata.max.retention.bytes", 0.5, 1_000..40_000);
    } else if faults.remaking || faults.access {
        let bytes = choices.stream("frequent snapshots").within(500..5_000);
        settings.insert(SNAPSHOT_BYTES, bytes.to_string());
    }
    settings.extend(limits::settings(choices.0));
    let needs_snapshots = faults.data_loss || mix.flaky_traffic == Some(Traffic::Metadata);
    if needs_snapshots || choices.chance("short metadata log", 0.2) {
        settings.extend(limits::short_metadata_log(&choices.stream("limits of the metadata log")));
    }
    if faults.rot || faults.data_loss {
        let interval = choices.stream("scrub").within(2_000..25_000);
        settings.insert("barnabas.log.scrub.interval.ms", interval.to_string());
    }
    if faults.deletion {
        let interval = choices.stream("deletion, interval").within(300..5_000);
        settings.insert("log.retention.check.interval.ms", interval.to_string());
    }
    let compaction = choices.stream("compaction");
    if compaction.chance(0.6) {
        settings.extend(compacted(&compaction, rolls));
    }
    settings.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Committed offsets are compacted all the time, sometimes with little memory.
fn compacted(random: &Random, rolls: bool) -> Vec<(&'static str, String)> {
    let mut settings = vec![
        ("log.cleaner.backoff.ms", random.within(50..2_000).to_string()),
        ("log.cleaner.min.cleanable.ratio", random.pick(&["0", "0.1", "0.5"]).to_owned()),
        ("log.cleaner.dedupe.buffer.size", random.pick(&["100", "1000", "100000"]).to_owned()),
        ("log.cleaner.threads", random.within(1..3).to_string()),
    ];
    if !rolls {
        settings.push(("log.roll.ms", random.within(300..3_000).to_string()));
    }
    settings
}

/// Short acquisition locks, and as many state partitions as the other coordinators have.
fn share_group_settings(random: &Random, min_isr: i32) -> Vec<(String, String)> {
    let settings = [
        ("group.share.delivery.count.limit", DELIVERIES_MAX.to_string()),
        ("group.share.min.record.lock.duration.ms", LOCK_MS.to_string()),
        ("group.share.record.lock.duration.ms", LOCK_MS.to_string()),
        ("group.share.min.session.timeout.ms", SESSION_MS.to_owned()),
        ("group.share.session.timeout.ms", SESSION_MS.to_owned()),
        (
            "share.coordinator.snapshot.update.records.per.snapshot",
            random.pick(&["5", "500"]).to_owned(),
        ),
        ("share.coordinator.state.topic.min.isr", min_isr.to_string()),
        ("share.coordinator.state.topic.num.partitions", "2".to_owned()),
    ];
    settings.map(|(name, value)| (name.to_owned(), value)).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn toggles_every_fault_across_seeds() {
        let mut seen = BTreeMap::<String, [usize; 2]>::new();
        for seed in 0..500 {
            let faults = Scenario::new(seed, Scale::default()).faults;
            let Ok(serde_json::Value::Object(faults)) = serde_json::to_value(faults) else {
                panic!("faults must serialize as an object");
            };
            for (fault, happens) in faults {
                seen.entry(fault).or_default()[usize::from(happens == true)] += 1;
            }
        }
        assert!(seen.values().flatten().all(|count| *count > 10), "{seen:?}");
    }
}
