//! Prepares clusters: feature levels, topics under load and their leaders.

use std::time::Duration;

use barnabas_testkit::cluster::{Cluster, until};
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{self, ClientSecurity};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use crate::load::{PARTITIONS, Route};

/// The feature that gates tenants and cluster links.
pub(super) const EXTENSIONS: &str = "barnabas.extensions.version";
const UPGRADE: i8 = 1;

/// Raises the level to 1, which all releases with extensions support.
pub(super) fn enable_extensions(cluster: &Cluster) -> Result<()> {
    let feature_updates = vec![FeatureUpdateKey {
        feature: EXTENSIONS.to_owned(),
        max_version_level: 1,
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
        let mut connection = kafka::Connection::open(&route.address)?;
        for partition in &route.partitions {
            let batch = kafka::batch(kafka::now_ms(), [b"record".as_slice()]);
            connection.produce(topic, *partition, batch)?;
        }
    }
    Ok(routes)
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
