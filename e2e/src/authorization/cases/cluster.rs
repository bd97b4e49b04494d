//! The cluster and its brokers.

use barnabas_wire::Uuid;
use barnabas_wire::api::allocate_producer_ids::AllocateProducerIdsRequest;
use barnabas_wire::api::alter_partition::AlterPartitionRequest;
use barnabas_wire::api::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use barnabas_wire::api::api_versions::ApiVersionsRequest;
use barnabas_wire::api::assign_replicas_to_dirs::AssignReplicasToDirsRequest;
use barnabas_wire::api::broker_heartbeat::BrokerHeartbeatRequest;
use barnabas_wire::api::broker_registration::BrokerRegistrationRequest;
use barnabas_wire::api::controller_registration::ControllerRegistrationRequest;
use barnabas_wire::api::describe_cluster::DescribeClusterRequest;
use barnabas_wire::api::describe_log_dirs::{DescribableLogDirTopic, DescribeLogDirsRequest};
use barnabas_wire::api::envelope::EnvelopeRequest;
use barnabas_wire::api::get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest;
use barnabas_wire::api::push_telemetry::PushTelemetryRequest;
use barnabas_wire::api::unregister_broker::UnregisterBrokerRequest;
use barnabas_wire::api::unregister_controller::UnregisterControllerRequest;
use barnabas_wire::api::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use crate::authorization::case::{Row, row};
use crate::authorization::permission::{Operation, ResourceType};
use crate::authorization::resources::{TOPIC, existing_and_absent};

/// A broker that does not exist.
const BROKER: i32 = 77;

fn move_to_nowhere() -> AlterReplicaLogDirsRequest {
    let topics =
        existing_and_absent().map(|name| AlterReplicaLogDirTopic { name, partitions: vec![0] });
    let dir = AlterReplicaLogDir { path: "/nowhere".to_owned(), topics: topics.into() };
    AlterReplicaLogDirsRequest { dirs: vec![dir], ..AlterReplicaLogDirsRequest::default() }
}

pub(super) fn rows() -> Vec<Row> {
    use Operation::{Alter, ClusterAction, Describe};
    use ResourceType::Cluster;
    vec![
        row(&[], |_| ApiVersionsRequest {
            client_software_name: "barnabas-e2e".to_owned(),
            client_software_version: "1".to_owned(),
            ..ApiVersionsRequest::default()
        }),
        row(&[(Describe, Cluster)], |_| DescribeClusterRequest {
            include_cluster_authorized_operations: true,
            ..DescribeClusterRequest::default()
        }),
        row(&[(Describe, Cluster)], |_| DescribeLogDirsRequest {
            topics: Some(vec![DescribableLogDirTopic {
                topic: TOPIC.to_owned(),
                partitions: vec![0],
            }]),
        }),
        row(&[(Alter, Cluster)], |_| move_to_nowhere()),
        row(&[(Alter, Cluster)], |_| UnregisterBrokerRequest { broker_id: BROKER }),
        row(&[(Alter, Cluster)], |_| UnregisterControllerRequest { controller_id: BROKER }),
        row(&[(Alter, Cluster)], |_| UpdateFeaturesRequest {
            timeout_ms: 10_000,
            feature_updates: vec![FeatureUpdateKey {
                feature: "no.such.feature".to_owned(),
                max_version_level: 1,
                ..FeatureUpdateKey::default()
            }],
            validate_only: true,
        }),
        row(&[], |_| GetTelemetrySubscriptionsRequest::default()),
        row(&[], |_| PushTelemetryRequest::default()),
        row(&[(ClusterAction, Cluster)], |_| AlterPartitionRequest {
            broker_id: BROKER,
            ..AlterPartitionRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| AllocateProducerIdsRequest {
            broker_id: BROKER,
            ..AllocateProducerIdsRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| AssignReplicasToDirsRequest {
            broker_id: BROKER,
            ..AssignReplicasToDirsRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| BrokerHeartbeatRequest {
            broker_id: BROKER,
            ..BrokerHeartbeatRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| BrokerRegistrationRequest {
            broker_id: BROKER,
            cluster_id: "another".to_owned(),
            incarnation_id: Uuid([1; 16]),
            ..BrokerRegistrationRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| ControllerRegistrationRequest {
            controller_id: BROKER,
            incarnation_id: Uuid([1; 16]),
            ..ControllerRegistrationRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| EnvelopeRequest::default()),
    ]
}
