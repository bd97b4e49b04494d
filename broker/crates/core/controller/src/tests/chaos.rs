//! Property test: invariants hold under any sequence of broker and partition events.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use barnabas_metadata::image::{
    Delta, Image, LeaderRecoveryState, NO_LEADER, PartitionImage, Provenance,
};
use barnabas_metadata::record::MetadataRecord;
use barnabas_wire::Uuid;
use barnabas_wire::api::alter_partition::{
    AlterPartitionRequest, BrokerState, RequestPartitionData, RequestTopicData,
};
use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use barnabas_wire::api::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, RequestDirectoryData, RequestPartitionData as DirPartition,
    RequestTopicData as DirTopic,
};
use barnabas_wire::api::elect_leaders::ElectLeadersRequest;
use barnabas_wire::api::unregister_broker::UnregisterBrokerRequest;
use barnabas_wire::api::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use proptest::prelude::*;

use super::{Cluster, heartbeat, registration, topic};
use crate::{Controller, Request};

const BROKERS: i32 = 5;
const TOPICS: [&str; 3] = ["a", "b", "c"];

#[derive(Clone, Debug)]
enum ChaosOp {
    Heartbeat { broker: i32, stop: bool, fence: bool, behind: bool },
    Register { broker: i32, clean: bool },
    Unreachable(i32),
    Wait(u64),
    AlterIsr { topic: usize, members: u8 },
    Reassign { topic: usize, replicas: Vec<i32> },
    Cancel(usize),
    Elect { unclean: bool },
    MinIsr { topic: usize, value: u8 },
    Unclean { topic: usize, on: bool },
    Unregister(i32),
    FailDirectory { broker: i32, second: bool },
    Assign { broker: i32, topic: usize, second: bool },
    Elr(bool),
    FailOver,
}

fn ops() -> impl Strategy<Value = ChaosOp> {
    let broker = 0..BROKERS;
    let topic_index = 0..TOPICS.len();
    let replicas =
        proptest::sample::subsequence((0..BROKERS).collect::<Vec<_>>(), 1..=4).prop_shuffle();
    prop_oneof![
        8 => (broker.clone(), any::<[bool; 4]>()).prop_map(|(broker, [a, b, c, d])| {
            let (stop, fence, behind) = (a && b && c, b && c && d, a && d && !c);
            ChaosOp::Heartbeat { broker, stop, fence, behind }
        }),
        6 => (broker.clone(), any::<bool>())
            .prop_map(|(broker, clean)| ChaosOp::Register { broker, clean }),
        3 => broker.clone().prop_map(ChaosOp::Unreachable),
        3 => prop_oneof![Just(20_u64), Just(3_000), Just(10_000), Just(300_000)]
            .prop_map(ChaosOp::Wait),
        10 => (topic_index.clone(), any::<u8>())
            .prop_map(|(topic, members)| ChaosOp::AlterIsr { topic, members }),
        4 => (topic_index.clone(), replicas)
            .prop_map(|(topic, replicas)| ChaosOp::Reassign { topic, replicas }),
        2 => topic_index.clone().prop_map(ChaosOp::Cancel),
        1 => any::<bool>().prop_map(|unclean| ChaosOp::Elect { unclean }),
        2 => (topic_index.clone(), 1_u8..4)
            .prop_map(|(topic, value)| ChaosOp::MinIsr { topic, value }),
        1 => (topic_index.clone(), any::<bool>())
            .prop_map(|(topic, on)| ChaosOp::Unclean { topic, on }),
        1 => broker.clone().prop_map(ChaosOp::Unregister),
        1 => (broker.clone(), any::<bool>())
            .prop_map(|(broker, second)| ChaosOp::FailDirectory { broker, second }),
        2 => (broker, topic_index, any::<bool>())
            .prop_map(|(broker, topic, second)| ChaosOp::Assign { broker, topic, second }),
        1 => any::<bool>().prop_map(ChaosOp::Elr),
        2 => Just(ChaosOp::FailOver),
    ]
}

fn dirs(broker: i32) -> [Uuid; 2] {
    [Uuid([100 + broker as u8; 16]), Uuid([200 + broker as u8; 16])]
}

/// A cluster, a follower's view of its metadata, and broker incarnations.
struct Fixture {
    cluster: Cluster,
    /// The image built only by replaying records.
    follower: Image,
    incarnations: BTreeMap<i32, u8>,
}

impl Fixture {
    fn new() -> Self {
        let cluster = Cluster::new(0);
        let follower = cluster.controller.state().clone();
        let mut fixture = Self { cluster, follower, incarnations: BTreeMap::new() };
        for broker in 0..BROKERS {
            fixture.register(broker, true);
            let epoch = fixture.cluster.broker(broker).epoch;
            fixture.send(&Request::BrokerHeartbeat(heartbeat(broker, epoch)));
        }
        for name in TOPICS {
            let topics = vec![topic(name, 2, 3)];
            let request = barnabas_wire::api::CreateTopicsRequest {
                topics,
                ..barnabas_wire::api::CreateTopicsRequest::default()
            };
            fixture.send(&Request::CreateTopics(request));
        }
        fixture
    }

    fn send(&mut self, request: &Request) {
        self.cluster.send(request);
        self.check(request);
    }

    fn register(&mut self, broker: i32, clean: bool) {
        let incarnation = self.incarnations.entry(broker).or_default();
        *incarnation += 1;
        let mut request = registration(broker, *incarnation);
        request.log_dirs = dirs(broker).to_vec();
        let registered = self.follower.cluster.broker(broker);
        if let (Some(registered), true) = (registered, clean) {
            request.previous_broker_epoch = registered.epoch;
        }
        self.send(&Request::BrokerRegistration(request));
    }

    fn run(&mut self, op: &ChaosOp) {
        match op {
            ChaosOp::Heartbeat { broker, stop, fence, behind } => {
                let Some(epoch) = self.epoch(*broker) else { return };
                let mut request = heartbeat(*broker, epoch);
                request.want_shut_down = *stop;
                request.want_fence = *fence;
                if *behind {
                    request.current_metadata_offset = 0;
                }
                self.send(&Request::BrokerHeartbeat(request));
            }
            ChaosOp::Register { broker, clean } => self.register(*broker, *clean),
            ChaosOp::Unreachable(broker_id) => {
                let Some(broker_epoch) = self.epoch(*broker_id) else { return };
                let broker_id = *broker_id;
                self.send(&Request::BrokerUnreachable { broker_id, broker_epoch });
            }
            ChaosOp::Wait(ms) => self.wait(*ms),
            ChaosOp::AlterIsr { topic, members } => self.alter_isr(TOPICS[*topic], *members),
            ChaosOp::Reassign { topic, replicas } => self.reassign(*topic, Some(replicas.clone())),
            ChaosOp::Cancel(topic) => self.reassign(*topic, None),
            ChaosOp::Elect { unclean } => {
                let election_type = i8::from(*unclean);
                let request = ElectLeadersRequest {
                    election_type,
                    topic_partitions: None,
                    ..ElectLeadersRequest::default()
                };
                self.send(&Request::ElectLeaders(request));
            }
            ChaosOp::MinIsr { topic, value } => {
                self.configure(TOPICS[*topic], "min.insync.replicas", &value.to_string());
            }
            ChaosOp::Unclean { topic, on } => {
                let name = "unclean.leader.election.enable";
                self.configure(TOPICS[*topic], name, &on.to_string());
            }
            ChaosOp::Unregister(broker_id) => {
                let request = UnregisterBrokerRequest { broker_id: *broker_id };
                self.send(&Request::UnregisterBroker(request));
            }
            ChaosOp::FailDirectory { broker, second } => {
                let Some(epoch) = self.epoch(*broker) else { return };
                let mut request = heartbeat(*broker, epoch);
                request.offline_log_dirs = vec![dirs(*broker)[usize::from(*second)]];
                self.send(&Request::BrokerHeartbeat(request));
            }
            ChaosOp::Assign { broker, topic, second } => self.assign(*broker, *topic, *second),
            ChaosOp::Elr(on) => {
                let update = FeatureUpdateKey {
                    feature: crate::feature::ELR_VERSION.to_owned(),
                    max_version_level: i16::from(*on),
                    allow_downgrade: false,
                    upgrade_type: if *on { 1 } else { 2 },
                };
                let request = UpdateFeaturesRequest {
                    feature_updates: vec![update],
                    ..UpdateFeaturesRequest::default()
                };
                self.send(&Request::UpdateFeatures(request));
            }
            ChaosOp::FailOver => self.fail_over(),
        }
    }

    fn wait(&mut self, ms: u64) {
        self.cluster.now += ms;
        for _ in 0..10 {
            for records in self.cluster.controller.tick(self.cluster.now).unwrap() {
                self.replay(&records, &"tick");
            }
            self.compare(&"tick");
            self.cluster.now += 10;
        }
    }

    /// Activates a new controller from the replayed image.
    fn fail_over(&mut self) {
        let config = self.cluster.controller.config.clone();
        let next_offset = self.cluster.controller.next_offset;
        let now = self.cluster.now;
        let state = self.follower.clone();
        let mut controller = Controller::new(config, state, next_offset, now, None);
        let records = controller.activate().unwrap();
        self.cluster.controller = controller;
        self.cluster.records = records;
        self.check(&"activation");
    }

    fn epoch(&self, broker: i32) -> Option<i64> {
        self.follower.cluster.broker(broker).map(|broker| broker.epoch)
    }

    fn configure(&mut self, topic: &str, name: &str, value: &str) {
        self.cluster.configure(2, topic, name, Some(value));
        self.check(&name);
    }

    /// Each leader proposes an ISR of itself and the replicas in the `members` bit mask.
    fn alter_isr(&mut self, name: &str, members: u8) {
        let topic = self.follower.topics.by_name(name).unwrap().clone();
        for (id, partition) in &topic.partitions {
            let Some(broker_epoch) = self.epoch(partition.leader) else { continue };
            let proposed = partition
                .replicas
                .iter()
                .copied()
                .filter(|member| *member == partition.leader || members & (1 << member) != 0);
            let data = RequestPartitionData {
                partition_index: *id,
                leader_epoch: partition.leader_epoch,
                new_isr_with_epochs: proposed
                    .map(|broker_id| BrokerState {
                        broker_id,
                        broker_epoch: self.epoch(broker_id).unwrap_or(-1),
                    })
                    .collect(),
                partition_epoch: partition.partition_epoch,
                ..RequestPartitionData::default()
            };
            let topics = vec![RequestTopicData { topic_id: topic.id, partitions: vec![data] }];
            let broker_id = partition.leader;
            let request = AlterPartitionRequest { broker_id, broker_epoch, topics };
            self.send(&Request::AlterPartition(request));
        }
    }

    fn reassign(&mut self, topic: usize, replicas: Option<Vec<i32>>) {
        let partitions = vec![ReassignablePartition { partition_index: 0, replicas }];
        let name = TOPICS[topic].to_owned();
        let topics = vec![ReassignableTopic { name, partitions }];
        let request = AlterPartitionReassignmentsRequest {
            topics,
            ..AlterPartitionReassignmentsRequest::default()
        };
        self.send(&Request::AlterPartitionReassignments(request));
    }

    fn assign(&mut self, broker_id: i32, topic: usize, second: bool) {
        let Some(broker_epoch) = self.epoch(broker_id) else { return };
        let topic_id = self.follower.topics.by_name(TOPICS[topic]).unwrap().id;
        let partitions = vec![DirPartition { partition_index: 0 }];
        let directory = RequestDirectoryData {
            id: dirs(broker_id)[usize::from(second)],
            topics: vec![DirTopic { topic_id, partitions }],
        };
        let directories = vec![directory];
        self.send(&Request::AssignReplicasToDirs(AssignReplicasToDirsRequest {
            broker_id,
            broker_epoch,
            directories,
        }));
    }

    /// Replays the last request's records and checks the invariants.
    fn check(&mut self, cause: &dyn Debug) {
        let records = std::mem::take(&mut self.cluster.records);
        self.replay(&records, cause);
        self.compare(cause);
    }

    /// Replays a batch record by record.
    fn replay(&mut self, records: &[MetadataRecord], cause: &dyn Debug) {
        let mut touched = BTreeSet::new();
        let mut delta = Delta::new(&self.follower);
        for record in records {
            let old = delta.image().clone();
            delta.replay(record).unwrap();
            if let MetadataRecord::PartitionChange(change) = record {
                let place = (change.topic_id.0, change.partition_id);
                let find = |image: &Image| {
                    let topic = image.topics.by_id(change.topic_id).unwrap().clone();
                    PartitionImage::clone(topic.partition(change.partition_id).unwrap())
                };
                let (old, new) = (find(&old), find(delta.image()));
                check_change(&old, &new);
                assert!(touched.insert(place), "two records for a partition: {cause:?}");
            }
        }
        self.follower = delta.finish(Provenance::default()).0;
    }

    fn compare(&self, cause: &dyn Debug) {
        assert_eq!(
            self.follower.topics,
            self.cluster.controller.state().topics,
            "the replayed image differs from the controller state: {cause:?}"
        );
        for topic in self.follower.topics.iter() {
            let min_isr = self.cluster.controller.min_isr(&self.follower, &topic.name);
            for (id, partition) in &topic.partitions {
                self.check_partition(
                    partition,
                    min_isr,
                    &format!("{}-{id}: {cause:?}", topic.name),
                );
            }
        }
    }

    fn check_partition(&self, partition: &PartitionImage, min_isr: usize, cause: &str) {
        let image = &self.follower;
        let context = format!("{cause} {partition:?}");
        let replicas: BTreeSet<_> = partition.replicas.iter().collect();
        assert_eq!(replicas.len(), partition.replicas.len(), "{context}");
        assert_eq!(partition.directories.len(), partition.replicas.len(), "{context}");
        let lists = [
            &partition.isr,
            &partition.elr,
            &partition.adding_replicas,
            &partition.removing_replicas,
        ];
        for list in lists {
            assert!(list.iter().all(|broker| replicas.contains(broker)), "{context}");
        }
        assert!(!partition.isr.iter().any(|broker| partition.elr.contains(broker)), "{context}");
        let elr_on = self.cluster.controller.elr_enabled();
        let meets_min_isr = partition.isr.len() >= min_isr.min(partition.replicas.len());
        assert!(!elr_on || !meets_min_isr || partition.elr.is_empty(), "{context}");
        let active = |id: &i32| image.cluster.broker(*id).is_some_and(|broker| broker.is_active());
        if partition.leader == NO_LEADER {
            let is_candidate = |id: &&i32| {
                partition.isr.contains(id)
                    || (elr_on && partition.isr.is_empty() && partition.elr.contains(id))
            };
            let electable = partition
                .replicas
                .iter()
                .filter(is_candidate)
                .find(|id| crate::partition::is_acceptable(image, partition, **id));
            assert_eq!(electable, None, "leaderless despite an electable replica: {context}");
        } else {
            assert!(partition.isr.contains(&partition.leader), "{context}");
            assert!(active(&partition.leader), "{context}");
            assert!(partition.isr.iter().all(active), "{context}");
            assert!(partition.last_known_elr.is_empty(), "{context}");
        }
    }
}

/// Checks the invariants of a single partition change.
fn check_change(old: &PartitionImage, new: &PartitionImage) {
    let context = format!("{old:?}\n{new:?}");
    assert_eq!(new.partition_epoch, old.partition_epoch + 1, "{context}");
    assert!(new.leader_epoch >= old.leader_epoch, "{context}");
    if new.leader != old.leader {
        assert_eq!(new.leader_epoch, old.leader_epoch + 1, "{context}");
    }
    let dropped = old.replicas.iter().any(|broker| !new.replicas.contains(broker));
    if dropped && new.leader != NO_LEADER {
        assert!(new.leader_epoch > old.leader_epoch, "a dropped replica is not fenced: {context}");
    }
    // A reassignment completes with the ISR reported by the leader; any member may be elected.
    let completed = old.is_reassigning() && !new.is_reassigning() && old.isr.contains(&old.leader);
    let elected = new.leader != NO_LEADER && new.leader != old.leader && !completed;
    let had_all_records = old.isr.contains(&new.leader)
        || (old.elr.contains(&new.leader) && !old.isr.iter().any(|id| new.isr.contains(id)));
    if elected && !had_all_records {
        assert_eq!(new.leader_recovery_state, LeaderRecoveryState::Recovering, "{context}");
        assert_eq!(new.isr, [new.leader], "{context}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..ProptestConfig::default() })]
    #[test]
    fn invariants_hold(ops in proptest::collection::vec(ops(), 1..120)) {
        let mut fixture = Fixture::new();
        for op in &ops {
            fixture.run(op);
        }
    }
}

#[test]
fn reenabling_elr_clears_stale_members() {
    let mut fixture = Fixture::new();
    for op in [
        ChaosOp::MinIsr { topic: 1, value: 3 },
        ChaosOp::AlterIsr { topic: 1, members: 0 },
        ChaosOp::Elr(false),
        ChaosOp::MinIsr { topic: 1, value: 1 },
        ChaosOp::Elr(true),
    ] {
        fixture.run(&op);
    }
}

#[test]
fn records_are_deterministic() {
    let run = || {
        let mut fixture = Fixture::new();
        fixture.run(&ChaosOp::Unreachable(1));
        fixture.run(&ChaosOp::Reassign { topic: 0, replicas: vec![0, 4] });
        fixture.cluster.send(&Request::CreateTopics(barnabas_wire::api::CreateTopicsRequest {
            topics: vec![topic("d", 20, 3)],
            ..barnabas_wire::api::CreateTopicsRequest::default()
        }));
        fixture.cluster.records
    };
    assert_eq!(run(), run());
}
