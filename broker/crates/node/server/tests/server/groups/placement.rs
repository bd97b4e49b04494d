//! Mapping of groups to `__consumer_offsets` partitions in clusters created by Apache Kafka or by
//! early releases.

use barnabas_coordinators::{OFFSETS_TOPIC, partition_for};
use barnabas_groups::Placement;
use barnabas_metadata::group_hashing::{ABSOLUTE, MASKED};
use barnabas_metadata::record::{
    BrokerFeature, ConfigRecord, MetadataRecord, RegisterBrokerRecord,
};
use barnabas_metadata::reserved::PLACEMENT_FEATURE;
use barnabas_metadata::restore::legacy_placement_record;
use barnabas_records::BatchOptions;

use super::broker::{self, OTHER_NODE};
use crate::support::{Broker, replica, requests};

/// Has a negative hash, so the two placements select different partitions.
const GROUP: &str = "orders";

/// A broker of an upgraded cluster, whose controller has not stored the hashing yet.
async fn undecided() -> Broker {
    let (broker, name) = (broker::start().await, PLACEMENT_FEATURE.to_owned());
    let record = ConfigRecord { resource_type: 4, resource_name: "-4".into(), name, value: None };
    broker.commit(&[record.into()]).await;
    broker
}

async fn register(broker: &Broker, features: [&str; 3]) {
    let feature = |name: &str| BrokerFeature {
        name: name.into(),
        min_supported_version: 0,
        max_supported_version: 1,
    };
    let other = RegisterBrokerRecord {
        broker_id: OTHER_NODE,
        features: features.map(feature).to_vec(),
        ..RegisterBrokerRecord::default()
    };
    broker.commit(&[MetadataRecord::RegisterBroker(other)]).await;
}

fn append(broker: &Broker, placement: Placement, value: Option<&[u8]>, last_write_ms: i64) {
    let key = [&[0, 2, 0, GROUP.len() as u8][..], GROUP.as_bytes()].concat();
    let batch = requests::record(BatchOptions::default(), last_write_ms, Some(&key), value);
    let offsets = replica::find(&broker.node, OFFSETS_TOPIC, placement.partition_of(GROUP, 4));
    replica::append(&broker.node, &offsets, batch);
}

async fn level(broker: &Broker) -> i16 {
    broker.node.coordinators.groups.placement_level(&broker.node.cluster.image.load_full()).await
}

fn is_placed_by(broker: &Broker, placement: Placement) -> bool {
    partition_for(&broker.node.cluster.image.load(), GROUP)
        == Some(placement.partition_of(GROUP, 4))
}

#[tokio::test]
async fn kafka_registrations_do_not_determine_placement() {
    let broker = undecided().await;
    register(&broker, ["group.version", "kraft.version", "metadata.version"]).await;
    assert!(is_placed_by(&broker, Placement::Absolute));
    assert_eq!(level(&broker).await, ABSOLUTE);
}

#[tokio::test]
async fn keeps_legacy_placement_during_upgrade() {
    let broker = undecided().await;
    register(&broker, ["metadata.version", "kraft.version", "group.version"]).await;
    assert!(is_placed_by(&broker, Placement::Masked));
    assert_eq!(level(&broker).await, MASKED, "the next broker may hold no groups");
}

#[tokio::test]
async fn deleted_groups_do_not_determine_placement() {
    let broker = undecided().await;
    append(&broker, Placement::Masked, Some(b"of the first releases"), 1);
    append(&broker, Placement::Absolute, Some(b"of Apache Kafka"), 2);
    append(&broker, Placement::Masked, None, 3);
    assert_eq!(level(&broker).await, ABSOLUTE);
}

#[tokio::test]
async fn new_cluster_scans_no_log() {
    let broker = broker::start().await;
    append(&broker, Placement::Masked, Some(b"unseen"), 1);
    assert_eq!(level(&broker).await, 0);
}

#[tokio::test]
async fn uses_restored_placement_without_restart() {
    let broker = broker::start().await;
    broker.commit(&[legacy_placement_record(true)]).await;
    assert!(is_placed_by(&broker, Placement::Masked));
}
