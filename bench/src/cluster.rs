//! Prepares clusters: feature levels, topics under load and their leaders.

use std::time::Duration;

use barnabas_testkit::cluster::{Cluster, until};
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{self, ClientSecurity, Connection};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest,
};
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::api::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use crate::load::{PARTITIONS, Route};

/// The feature that gates tenants and cluster links.
pub(super) const EXTENSIONS: &str = "barnabas.extensions.version";
const UPGRADE: i8 = 1;
/// The resource type of broker configs.
const BROKER: i8 = 4;

/// Raises the level that tenants and links need.
pub(super) fn enable_extensions(cluster: &Cluster) -> Result<()> {
    let feature_updates = vec![FeatureUpdateKey {
        feature: EXTENSIONS.to_owned(),
        max_version_level: 2,
        allow_downgrade: false,
        upgrade_type: UPGRADE,
    }];
    let raise = UpdateFeaturesRequest { feature_updates, ..Default::default() };
    // Rejected until every controller has registered.
    until("the feature level is raised", Duration::from_secs(60), || {
        let response = cluster.connect(0)?.request(&raise, 2)?;
        Ok((response.error_code != ErrorCode::NONE).then(|| format!("{response:?}")))
    })?;
    Ok(())
}

/// Creates the topic and produces one record to each partition.
pub(super) fn ready_topic(cluster: &Cluster, topic: &str) -> Result<Vec<Route>> {
    cluster.create_topic(topic, PARTITIONS, &[])?;
    let routes = routes(cluster, topic)?;
    for route in &routes {
        let mut connection = Connection::open(&route.address)?;
        for partition in &route.partitions {
            let batch = kafka::batch(kafka::now_ms(), [b"record".as_slice()]);
            connection.produce(topic, *partition, batch)?;
        }
    }
    Ok(routes)
}

/// Creates a topic on all brokers, with the first as the leader of every partition.
pub(super) fn create_led_by_first(cluster: &Cluster, topic: &str, partitions: i32) -> Result<()> {
    let assign = |partition_index| CreatableReplicaAssignment {
        partition_index,
        broker_ids: cluster.brokers(),
    };
    let topics = vec![CreatableTopic {
        name: topic.to_owned(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: (0..partitions).map(assign).collect(),
        ..CreatableTopic::default()
    }];
    let request = CreateTopicsRequest { topics, ..CreateTopicsRequest::default() };
    for result in Connection::open(&cluster.bootstrap()[0])?.request(&request, 7)?.topics {
        ensure!(result.error_code == ErrorCode::NONE, "cannot create {topic}: {result:?}");
    }
    cluster.await_in_sync(topic, Duration::from_secs(60)).map(drop)
}

/// Sets a cluster-wide default, and waits until every broker has it.
pub(super) fn set_default(cluster: &Cluster, name: &str, value: &str) -> Result<()> {
    cluster.query(|connection| connection.set_config((BROKER, ""), name, value))?;
    for id in cluster.brokers() {
        let resources = vec![DescribeConfigsResource {
            resource_type: BROKER,
            resource_name: id.to_string(),
            configuration_keys: Some(vec![name.to_owned()]),
        }];
        let request = DescribeConfigsRequest { resources, ..DescribeConfigsRequest::default() };
        until(&format!("broker {id} has {name}={value}"), Duration::from_secs(30), || {
            let results = cluster.connect(id)?.request(&request, 4)?.results;
            let mut configs = results.iter().flat_map(|result| &result.configs);
            let is_set = configs.any(|config| config.value.as_deref() == Some(value));
            Ok((!is_set).then(|| format!("{results:?}")))
        })?;
    }
    Ok(())
}

/// The current leaders of a topic.
pub(super) fn routes(cluster: &Cluster, topic: &str) -> Result<Vec<Route>> {
    let state = cluster.topic(topic)?;
    let mut routes = Vec::new();
    for broker in cluster.brokers() {
        let led = state.iter().filter(|partition| partition.leader == broker);
        let partitions: Vec<i32> = led.map(|partition| partition.index).collect();
        if let Some(address) = cluster.node(broker)?.address() {
            routes.push(Route { address, access: ClientSecurity::default(), partitions });
        }
    }
    routes.retain(|route| !route.partitions.is_empty());
    Ok(routes)
}
