//! Starts the clients of a scenario.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use tokio::sync::watch;
use tokio::task::JoinSet;

use super::Run;
use crate::client::{
    AclAdmin, Administrator, Committer, Consumer, DeadLetterReader, Deleter, HangingProducer,
    LeaderRotator, LeavingMember, Ledger, MarkerReplayer, Member, Membership, Producer, Protocol,
    RECREATED_TOPIC, Reassigner, Registrar, Subscriber, Subscription, Throttler, TopicRecreator,
    TopicSpec, Upgrader, VoterAdmin, tune_fetchers, unregister_controllers,
};
use crate::cluster::Cluster;
use crate::history::{Guarantee, Partition};
use crate::scenario::{KAFKA_4_4_SEEDS, SCHEMAS_TOPIC};
use crate::{compaction, hanging, sharing, transfers};

/// Lower bound of the mean heartbeat interval, so that heartbeats do not dominate the run time.
const SUBSCRIBER_PAUSE_MS: u64 = 100;
/// The number of the first producer of large records. Other producers have lower ones.
const FIRST_BURSTER: u32 = 40_000;
/// Mean pause of a producer of large records, in milliseconds.
const BURST_PAUSE_MS: u64 = 500;
/// The number of the producer of corrupt batches.
const CORRUPTER: u32 = 50_000;
/// Mean pause of the producer of corrupt batches.
const CORRUPTER_PAUSE_MS: u64 = 300;
/// Concurrent clients of the Schema Registry.
const REGISTRARS: u32 = 4;

/// The tasks of all clients.
#[derive(Default)]
pub(super) struct Clients {
    /// Clients that run until they are aborted.
    pub(super) background: JoinSet<()>,
    pub(super) workers: JoinSet<()>,
    pub(super) committers: JoinSet<Committer>,
    pub(super) reassigners: JoinSet<Reassigner>,
    pub(super) voter_admins: JoinSet<VoterAdmin>,
    pub(super) acl_admins: JoinSet<AclAdmin>,
}

impl Run<'_> {
    pub(super) fn clients(&self, cluster: &Cluster, stop: &watch::Receiver<bool>) -> Clients {
        let mut clients = Clients::default();
        let partitions = self.partitions();
        let mut number = 0;
        for partition in &partitions {
            for guarantee in &self.scenario.producers {
                number += 1;
                let producer = Producer {
                    router: self.router(cluster),
                    history: Arc::clone(self.history),
                    number,
                    partition: partition.clone(),
                    guarantee: *guarantee,
                    pause_ms: self.scenario.pause_ms,
                    burst_bytes: 0,
                    corrupts: false,
                    stop: stop.clone(),
                };
                clients.workers.spawn(producer.run());
            }
            self.consumers(cluster, partition, &mut clients, stop);
        }
        for group in 0..self.scenario.groups {
            let committer = Committer {
                router: self.router(cluster),
                history: Arc::clone(self.history),
                group: format!("group{group}"),
                partition: partitions[0].clone(),
                pause_ms: self.scenario.pause_ms,
                stop: stop.clone(),
            };
            clients.committers.spawn(committer.run());
        }
        self.transfers(cluster, &mut clients, stop);
        self.hanging_producer(cluster, &mut clients, stop);
        self.members(cluster, &mut clients, stop);
        for (protocol, group, members) in [
            (Protocol::Consumer, "subscribers", self.scenario.subscribers),
            (Protocol::Streams, "streams", self.scenario.streams_members),
        ] {
            let subscription = Subscription {
                group: group.to_owned(),
                protocol,
                partitions: self.shared_partitions(),
                members,
                unconverged: Arc::new(AtomicUsize::new(members)),
            };
            self.subscribers(cluster, &subscription, &mut clients, stop);
        }
        if let Some(group) = sharing::group(self.scenario) {
            let (members, router) = (self.scenario.share_consumers, || self.router(cluster));
            sharing::start(&group, members, self.history, router, stop, &mut clients.workers);
            if group.has_dead_letters {
                let reader = DeadLetterReader::new(router(), Arc::clone(self.history), &group);
                clients.background.spawn(reader.run(stop.clone()));
            }
        }
        self.administrators(cluster, &mut clients, stop);
        self.workloads(cluster, &mut clients, stop);
        self.corrupter(cluster, &mut clients, stop);
        self.registrars(cluster, &mut clients, stop);
        self.tiering_clients(cluster, &mut clients.workers, stop);
        clients
    }

    fn access_and_registrations(
        &self,
        cluster: &Cluster,
        clients: &mut Clients,
        stop: &watch::Receiver<bool>,
    ) {
        let (router, history) = (|| self.router(cluster), || Arc::clone(self.history));
        let is_kafka_4_4 = KAFKA_4_4_SEEDS.contains(&self.scenario.seed);
        if self.scenario.faults.access {
            let (trace, topic) = (self.world.trace.clone(), self.scenario.topics[0].name.clone());
            let acl_admin = AclAdmin::new(router(), history(), trace, topic, is_kafka_4_4);
            clients.acl_admins.spawn(acl_admin.run(stop.clone()));
        }
        // A controller whose metadata log stays broken cannot register again.
        if is_kafka_4_4 && !self.scenario.faults.lasting_metadata_failure {
            let ids = self.scenario.voters().iter().map(|voter| voter.key.id.0).collect();
            clients.workers.spawn(unregister_controllers(router(), history(), ids, stop.clone()));
        }
    }

    fn workloads(&self, cluster: &Cluster, clients: &mut Clients, stop: &watch::Receiver<bool>) {
        let (workload, router) = (self.scenario.workload, || self.router(cluster));
        let (history, first) = (|| Arc::clone(self.history), &self.scenario.topics[0]);
        let brokers = self.scenario.brokers();
        self.access_and_registrations(cluster, clients, stop);
        if workload.compaction {
            compaction::start(self.history, router, stop, &mut clients.workers);
        }
        let topics = self.rotated_topics();
        if !topics.is_empty() {
            clients
                .workers
                .spawn(LeaderRotator { router: router(), topics, stop: stop.clone() }.run());
        }
        if workload.administration {
            let count = i16::try_from(brokers.len()).unwrap_or(i16::MAX);
            let administrator = Administrator::new(router(), history(), first.clone(), count);
            clients.workers.spawn(administrator.run(stop.clone()));
        }
        if workload.throttles {
            let throttler = Throttler {
                router: router(),
                brokers: brokers.into_iter().zip(cluster.bootstrap()).collect(),
                topics: self.scenario.topics.iter().map(|topic| topic.name.clone()).collect(),
                stop: stop.clone(),
            };
            clients.background.spawn(throttler.run());
        }
        if workload.fetcher_changes {
            clients.workers.spawn(tune_fetchers(router(), stop.clone()));
        }
        if workload.hang_ups {
            let partition = Partition::new(&first.name, 0);
            let leaving_member = LeavingMember { router: router(), history: history(), partition };
            clients.workers.spawn(leaving_member.run(stop.clone()));
        }
        if workload.burst_bytes > 0 {
            for (partition, number) in self.shared_partitions().into_iter().zip(FIRST_BURSTER..) {
                let producer = Producer {
                    router: router(),
                    history: history(),
                    number,
                    partition,
                    guarantee: Guarantee { acks: -1, idempotent: true },
                    pause_ms: BURST_PAUSE_MS,
                    burst_bytes: workload.burst_bytes,
                    corrupts: false,
                    stop: stop.clone(),
                };
                clients.workers.spawn(producer.run());
            }
        }
    }

    fn registrars(&self, cluster: &Cluster, clients: &mut Clients, stop: &watch::Receiver<bool>) {
        if self.scenario.has_registry() {
            let count = if self.scenario.is_combined() { REGISTRARS / 2 } else { REGISTRARS };
            for number in 0..count {
                let (router, history) = (self.router(cluster), Arc::clone(self.history));
                clients.workers.spawn(Registrar { router, history }.run(number, stop.clone()));
            }
        }
    }

    fn consumers(
        &self,
        cluster: &Cluster,
        partition: &Partition,
        clients: &mut Clients,
        stop: &watch::Receiver<bool>,
    ) {
        let consumer = || Consumer {
            router: self.router(cluster),
            history: Arc::clone(self.history),
            partition: partition.clone(),
            stop: stop.clone(),
        };
        clients.workers.spawn(consumer().run());
        if self.scenario.faults.rot {
            // Damage happens behind the first consumer.
            clients.workers.spawn(consumer().replay());
        }
    }

    fn corrupter(&self, cluster: &Cluster, clients: &mut Clients, stop: &watch::Receiver<bool>) {
        if self.scenario.workload.corrupt_batches {
            let producer = Producer {
                router: self.router(cluster),
                history: Arc::clone(self.history),
                number: CORRUPTER,
                partition: Partition::new(&self.scenario.topics[0].name, 0),
                guarantee: Guarantee { acks: -1, idempotent: true },
                pause_ms: CORRUPTER_PAUSE_MS,
                burst_bytes: 0,
                corrupts: true,
                stop: stop.clone(),
            };
            clients.workers.spawn(producer.run());
        }
    }

    /// The topics whose leaders rotate, each with its probability per round. Coordinators move less
    /// often than the leaders that they send markers to.
    fn rotated_topics(&self) -> Vec<(String, f64)> {
        let mut topics = Vec::new();
        if self.scenario.workload.leader_rotation {
            // A leader needs two checks, 10 s apart, to mistake a long transaction for a hanging
            // transaction.
            let workload = self.scenario.workload;
            if workload.epoch_keepers || !workload.long_transactions {
                topics.extend(transfers::topic(self.scenario).map(|topic| (topic.name, 1.0)));
            }
            topics.extend(compaction::topic(self.scenario).map(|topic| (topic.name, 0.3)));
            let share = if workload.long_transactions { 0.05 } else { 0.15 };
            topics.push((transfers::STATE_TOPIC.to_owned(), share));
        }
        if self.scenario.has_registry() && self.scenario.choice("registry rotation").chance(0.5) {
            topics.push((SCHEMAS_TOPIC.to_owned(), 0.5));
        }
        let has_churn = self.scenario.share_consumers > 0 && self.scenario.workload.sharer_churn;
        if has_churn && self.scenario.brokers().len() > 1 {
            topics.push((sharing::TOPIC.to_owned(), 0.4));
        }
        topics
    }

    /// The partitions whose replicas move to other brokers.
    fn moved_partitions(&self) -> Vec<Partition> {
        let mut partitions = self.partitions();
        partitions.extend((0..2).map(|number| Partition::new("__consumer_offsets", number)));
        partitions.extend(
            transfers::topic(self.scenario).iter().flat_map(transfers::required_partitions),
        );
        partitions
            .extend(sharing::group(self.scenario).iter().flat_map(sharing::required_partitions));
        partitions.extend(self.scenario.workload.compaction.then(compaction::partition));
        partitions.extend(self.scenario.features.tiering.then(Ledger::partition));
        let rotated = self.rotated_topics();
        partitions.retain(|partition| rotated.iter().all(|(topic, _)| **topic != *partition.topic));
        partitions
    }

    fn transfers(&self, cluster: &Cluster, clients: &mut Clients, stop: &watch::Receiver<bool>) {
        let Some(topic) = transfers::topic(self.scenario) else { return };
        let router = || self.router(cluster);
        transfers::start(&topic, self.scenario, self.history, router, stop, &mut clients.workers);
        if self.scenario.faults.late {
            let (network, history) = (self.world.network.clone(), Arc::clone(self.history));
            let marker_replayer =
                MarkerReplayer { router: router(), network, history, stop: stop.clone() };
            clients.workers.spawn(marker_replayer.run());
        }
    }

    fn hanging_producer(
        &self,
        cluster: &Cluster,
        clients: &mut Clients,
        stop: &watch::Receiver<bool>,
    ) {
        if self.scenario.workload.hanging_transaction {
            let (router, history) = (self.router(cluster), Arc::clone(self.history));
            let hanging_producer =
                HangingProducer { router, history, partition: hanging::partition() };
            clients.workers.spawn(hanging_producer.run(stop.clone()));
        }
    }

    fn members(&self, cluster: &Cluster, clients: &mut Clients, stop: &watch::Receiver<bool>) {
        let partitions = self.shared_partitions();
        for _ in 0..self.scenario.classic_members {
            let member = Member {
                router: self.router(cluster),
                history: Arc::clone(self.history),
                group: "shared".to_owned(),
                partitions: partitions.clone(),
                pause_ms: self.scenario.pause_ms,
                stop: stop.clone(),
                id: String::new(),
            };
            clients.workers.spawn(member.run());
        }
    }

    fn subscribers(
        &self,
        cluster: &Cluster,
        subscription: &Subscription,
        clients: &mut Clients,
        stop: &watch::Receiver<bool>,
    ) {
        for _ in 0..subscription.members {
            let subscriber = Subscriber {
                router: self.router(cluster),
                history: Arc::clone(self.history),
                subscription: subscription.clone(),
                pause_ms: self.scenario.pause_ms.max(SUBSCRIBER_PAUSE_MS),
                stop: stop.clone(),
                membership: Membership::default(),
            };
            clients.workers.spawn(subscriber.run());
        }
    }

    fn administrators(
        &self,
        cluster: &Cluster,
        clients: &mut Clients,
        stop: &watch::Receiver<bool>,
    ) {
        if self.scenario.faults.moves {
            let reassigner = Reassigner {
                router: self.router(cluster),
                trace: self.world.trace.clone(),
                partitions: self.moved_partitions(),
                brokers: self.scenario.brokers(),
                min_replicas: self.scenario.min_isr,
                retargets: self.scenario.features.retargeting,
                stop: stop.clone(),
                targets: BTreeMap::new(),
                uncertain: BTreeSet::new(),
            };
            clients.reassigners.spawn(reassigner.run());
        }
        if self.scenario.faults.voters {
            let voter_admin = VoterAdmin {
                router: self.router(cluster),
                trace: self.world.trace.clone(),
                voters: self.scenario.voters(),
                history: Arc::clone(self.history),
                stop: stop.clone(),
                acknowledged: BTreeMap::new(),
                uncertain: BTreeSet::new(),
            };
            clients.voter_admins.spawn(voter_admin.run());
        }
        if self.scenario.faults.deletion {
            let deleter = Deleter {
                router: self.router(cluster),
                history: Arc::clone(self.history),
                partitions: self.partitions(),
                stop: stop.clone(),
            };
            clients.workers.spawn(deleter.run());
        }
        if self.scenario.faults.remaking {
            let topic_recreator = TopicRecreator {
                router: self.router(cluster),
                history: Arc::clone(self.history),
                topic: TopicSpec {
                    name: RECREATED_TOPIC.to_owned(),
                    partitions: 1,
                    ..self.scenario.topics[0].clone()
                },
                stop: stop.clone(),
                deleted: BTreeSet::new(),
            };
            clients.workers.spawn(topic_recreator.run());
        }
        if self.scenario.faults.upgrade {
            let (router, pause_ms) = (self.router(cluster), self.scenario.seconds * 1_000 / 4);
            let upgrader = Upgrader { router, feature: "kraft.version", level: 1, pause_ms };
            clients.workers.spawn(upgrader.run());
        }
    }

    /// The partitions of the topic that groups subscribe to.
    fn shared_partitions(&self) -> Vec<Partition> {
        let mut partitions = self.partitions();
        partitions.retain(|partition| *partition.topic == *self.scenario.topics[0].name);
        partitions
    }
}
