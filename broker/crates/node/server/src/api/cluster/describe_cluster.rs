//! DescribeCluster: the cluster's nodes and their endpoints on this listener (KIP-700, KIP-919).

use barnabas_metadata::Image;
use barnabas_net::ListenerRole;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_cluster::{
    DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse,
};

use super::metadata::{any_controller, endpoint};
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::ClusterState;

/// `EndpointType`: brokers, and controllers (KIP-919).
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

/// Lists brokers on a broker listener and controllers on a controller listener.
pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: DescribeClusterRequest,
) -> DescribeClusterResponse {
    let (listener_type, label) = match ctx.connection.role {
        ListenerRole::Broker => (BROKERS, "brokers"),
        ListenerRole::Controller => (CONTROLLERS, "controllers"),
    };
    // As in Kafka, only administrators may see controller endpoints.
    if listener_type == CONTROLLERS && !ctx.allows(Operation::Alter, Resource::Cluster) {
        return DescribeClusterResponse {
            error_code: ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
            error_message: None,
            ..DescribeClusterResponse::default()
        };
    }
    let cluster_id = cluster.identity.cluster_id.to_string();
    if request.endpoint_type != listener_type {
        let error_code = match request.endpoint_type {
            BROKERS | CONTROLLERS => ErrorCode::MISMATCHED_ENDPOINT_TYPE,
            _ => ErrorCode::UNSUPPORTED_ENDPOINT_TYPE,
        };
        return DescribeClusterResponse {
            error_code,
            error_message: Some(format!("This listener describes {label} only.")),
            endpoint_type: request.endpoint_type,
            cluster_id,
            ..DescribeClusterResponse::default()
        };
    }
    let image = cluster.image.load();
    let (controller_id, brokers) = if listener_type == CONTROLLERS {
        let link = cluster.controller.get();
        let leader = link.and_then(|link| link.quorum_state().leader);
        (leader.unwrap_or(-1), controllers(&image, &ctx.connection.listener))
    } else {
        let fenced = request.include_fenced_brokers;
        (any_controller(cluster, &image), brokers(&image, &ctx.connection.listener, fenced))
    };
    let mut response = DescribeClusterResponse {
        brokers,
        cluster_id,
        controller_id,
        endpoint_type: listener_type,
        ..DescribeClusterResponse::default()
    };
    if request.include_cluster_authorized_operations {
        response.cluster_authorized_operations = ctx.authorized_operations(Resource::Cluster);
    }
    response
}

fn brokers(image: &Image, listener: &str, fenced: bool) -> Vec<DescribeClusterBroker> {
    let listed = image.cluster.brokers().filter(|broker| fenced || !broker.fenced);
    let described = listed.filter_map(|broker| {
        let (host, port) = endpoint(broker, listener)?;
        Some(DescribeClusterBroker {
            broker_id: broker.id,
            host: host.to_owned(),
            port,
            rack: broker.rack.clone(),
            is_fenced: broker.fenced,
        })
    });
    described.collect()
}

/// Controllers that have registered an endpoint for the listener.
fn controllers(image: &Image, listener: &str) -> Vec<DescribeClusterBroker> {
    let described = image.cluster.controllers().filter_map(|controller| {
        let registration = &controller.registration;
        let endpoint = registration.end_points.iter().find(|end| end.name == listener)?;
        Some(DescribeClusterBroker {
            broker_id: registration.controller_id,
            host: endpoint.host.clone(),
            port: i32::from(endpoint.port),
            ..DescribeClusterBroker::default()
        })
    });
    described.collect()
}
