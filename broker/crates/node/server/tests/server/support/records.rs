//! Metadata records for test setup.

use barnabas_metadata::Image;
use barnabas_metadata::image::{ConfigResource, Delta, ImageChanges, Provenance};
use barnabas_metadata::record::{
    AccessControlEntryRecord, BrokerEndpoint, BrokerFeature, ClientQuotaRecord, ConfigRecord,
    EntityData, MetadataRecord, PartitionChangeRecord, PartitionRecord, RegisterBrokerRecord,
    TopicRecord,
};
use barnabas_server::access::{Operation, ResourceType};
use barnabas_wire::Uuid;

const LITERAL: i8 = 3;
const ALLOW: i8 = 3;

/// An unfenced broker with one listener.
pub(crate) fn broker(broker_id: i32, host: &str, port: u16) -> RegisterBrokerRecord {
    RegisterBrokerRecord {
        broker_id,
        broker_epoch: epoch_of(broker_id),
        end_points: vec![BrokerEndpoint {
            name: "PLAINTEXT".into(),
            host: host.into(),
            port,
            security_protocol: 0,
        }],
        fenced: false,
        ..RegisterBrokerRecord::default()
    }
}

/// Like [`broker`], for Apache Kafka.
pub(crate) fn kafka_broker(broker_id: i32, fenced: bool) -> RegisterBrokerRecord {
    let name = "metadata.version".to_owned();
    let features =
        vec![BrokerFeature { name, min_supported_version: 7, max_supported_version: 33 }];
    RegisterBrokerRecord { features, fenced, ..broker(broker_id, "127.0.0.1", 0) }
}

/// The epoch with which [`broker`] registers a broker.
pub(crate) fn epoch_of(broker_id: i32) -> i64 {
    100 + i64::from(broker_id)
}

/// A topic whose partitions all have these replicas: the first leads, and all are in sync.
pub(crate) fn topic(
    name: &str,
    topic_id: Uuid,
    partitions: i32,
    replicas: &[i32],
) -> Vec<MetadataRecord> {
    let topic = MetadataRecord::Topic(TopicRecord { name: name.into(), topic_id });
    let partition = |partition_id| {
        MetadataRecord::Partition(PartitionRecord {
            partition_id,
            topic_id,
            replicas: replicas.to_vec(),
            isr: replicas.to_vec(),
            leader: replicas[0],
            leader_epoch: 0,
            partition_epoch: 0,
            ..PartitionRecord::default()
        })
    };
    std::iter::once(topic).chain((0..partitions).map(partition)).collect()
}

/// Configs of a topic.
pub(crate) fn configs(
    topic: &str,
    configs: &[(&str, &str)],
) -> impl Iterator<Item = MetadataRecord> {
    configs.iter().map(move |(name, value)| config(ConfigResource::topic(topic), name, value))
}

pub(crate) fn config(resource: ConfigResource, name: &str, value: &str) -> MetadataRecord {
    MetadataRecord::Config(ConfigRecord {
        resource_type: resource.resource_type.value(),
        resource_name: resource.name,
        name: name.into(),
        value: Some(value.into()),
    })
}

pub(crate) fn leader(topic_id: Uuid, partition_id: i32, leader: i32) -> PartitionChangeRecord {
    PartitionChangeRecord { partition_id, topic_id, leader, ..PartitionChangeRecord::default() }
}

/// Sets the default quota of an entity type. `None` removes it.
pub(crate) fn default_quota(entity_type: &str, key: &str, limit: Option<f64>) -> MetadataRecord {
    let entity = vec![EntityData { entity_type: entity_type.into(), entity_name: None }];
    let (value, remove) = (limit.unwrap_or_default(), limit.is_none());
    ClientQuotaRecord { entity, key: key.into(), value, remove }.into()
}

/// An ACL that allows all users an operation on a resource. `id` must be unique.
pub(crate) fn grant(
    id: u8,
    operation: Operation,
    resource_type: ResourceType,
    resource_name: &str,
) -> AccessControlEntryRecord {
    AccessControlEntryRecord {
        id: Uuid([id; 16]),
        resource_type: resource_type.code().cast_signed(),
        resource_name: resource_name.to_owned(),
        pattern_type: LITERAL,
        principal: "User:*".to_owned(),
        host: "*".to_owned(),
        operation: operation.code().cast_signed(),
        permission_type: ALLOW,
    }
}

/// Restricts an ACL to a principal and a host.
pub(crate) fn only_for(
    principal: &str,
    host: &str,
    acl: AccessControlEntryRecord,
) -> MetadataRecord {
    AccessControlEntryRecord { principal: principal.into(), host: host.into(), ..acl }.into()
}

/// Applies records to an image, without publishing the result.
pub(crate) fn replay(image: &Image, records: &[MetadataRecord]) -> (Image, ImageChanges) {
    let mut delta = Delta::new(image);
    for record in records {
        delta.replay(record).expect("record should replay");
    }
    delta.finish(Provenance::default())
}
