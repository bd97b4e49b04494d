//! ListConfigResources: everything that has, or may have, dynamic configs (KIP-1142).

use std::collections::BTreeSet;

use barnabas_metadata::Image;
use barnabas_metadata::image::ConfigResourceType;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_config_resources::{
    ConfigResource, ListConfigResourcesRequest, ListConfigResourcesResponse,
};

use super::broker_loggers::BROKER_LOGGER;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::ClusterState;

/// Reads this broker's image. Version 0 lists only client metrics.
pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: ListConfigResourcesRequest,
) -> ListConfigResourcesResponse {
    let error = |error_code| ListConfigResourcesResponse {
        error_code,
        ..ListConfigResourcesResponse::default()
    };
    if !ctx.allows(Operation::DescribeConfigs, Resource::Cluster) {
        return error(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    let all = [
        ConfigResourceType::Topic,
        ConfigResourceType::Broker,
        ConfigResourceType::ClientMetrics,
        ConfigResourceType::Group,
    ];
    let image = cluster.image.load();
    let mut config_resources = Vec::new();
    if ctx.version == 0 {
        push(&image, ConfigResourceType::ClientMetrics, &mut config_resources);
    } else if request.resource_types.is_empty() {
        all.into_iter()
            .for_each(|requested_type| push(&image, requested_type, &mut config_resources));
        config_resources.extend(loggers(&image));
    }
    // Deduplicate: a request may repeat a type millions of times.
    for requested_type in request.resource_types.into_iter().collect::<BTreeSet<i8>>() {
        match ConfigResourceType::from_value(requested_type) {
            Some(requested_type) => push(&image, requested_type, &mut config_resources),
            None if requested_type == BROKER_LOGGER => config_resources.extend(loggers(&image)),
            None => return error(ErrorCode::UNSUPPORTED_VERSION),
        }
    }
    ListConfigResourcesResponse { config_resources, ..ListConfigResourcesResponse::default() }
}

/// One logger resource per broker.
fn loggers(image: &Image) -> impl Iterator<Item = ConfigResource> {
    image.cluster.brokers().map(|broker| ConfigResource {
        resource_name: broker.id.to_string(),
        resource_type: BROKER_LOGGER,
    })
}

fn push(image: &Image, requested_type: ConfigResourceType, resources: &mut Vec<ConfigResource>) {
    let resource_type = requested_type.value();
    let to_resource = |resource_name| ConfigResource { resource_name, resource_type };
    match requested_type {
        ConfigResourceType::Topic => {
            resources.extend(image.topics.iter().map(|topic| to_resource(topic.name.to_string())));
        }
        ConfigResourceType::Broker => {
            let brokers = image.cluster.brokers();
            resources.extend(brokers.map(|broker| to_resource(broker.id.to_string())));
        }
        ConfigResourceType::ClientMetrics | ConfigResourceType::Group => {
            let stored = image.configs.iter().map(|(resource, _)| resource);
            let stored = stored.filter(|resource| resource.resource_type == requested_type);
            resources.extend(stored.map(|resource| to_resource(resource.name.clone())));
        }
    }
}
