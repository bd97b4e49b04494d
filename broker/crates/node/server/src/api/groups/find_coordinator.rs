//! FindCoordinator: which broker to talk to about a group or a transactional id.

use std::sync::Arc;

use barnabas_coordinators::{
    OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC, partition_for, share_state_partition_for,
    transaction_partition_for,
};
use barnabas_metadata::Image;
use barnabas_shares::ShareKey;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::CreatableTopic;
use barnabas_wire::api::find_coordinator::{
    Coordinator, FindCoordinatorRequest, FindCoordinatorResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::Node;

/// Versions from this on ask for several keys (KIP-699).
const KEYS_SINCE: i16 = 4;

const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
/// A share partition, which only brokers ask for.
const SHARE: i8 = 2;
/// Versions from this on know share partitions.
const SHARE_SINCE: i16 = 6;

/// What has coordinators: the leaders of the partitions of a topic.
struct Coordinated {
    topic: &'static str,
    /// The topic, as it is made when it is first needed.
    definition: fn(&Node) -> CreatableTopic,
    partition_for: fn(&Image, &str) -> Option<i32>,
}

const GROUPS: Coordinated = Coordinated {
    topic: OFFSETS_TOPIC,
    definition: |node| node.coordinators.groups.topic(),
    partition_for,
};

const TRANSACTIONS: Coordinated = Coordinated {
    topic: TRANSACTIONS_TOPIC,
    definition: |node| node.coordinators.transactions.topic(),
    partition_for: transaction_partition_for,
};

const SHARES: Coordinated = Coordinated {
    topic: SHARE_STATE_TOPIC,
    definition: |node| node.coordinators.share_states.topic(),
    partition_for: |image, key| share_state_partition_for(image, &key.parse().ok()?),
};

/// A refusal and what the client's log should say about it.
type Refusal = (ErrorCode, Option<&'static str>);

/// Serves the API.
pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: FindCoordinatorRequest,
) -> FindCoordinatorResponse {
    let batched = ctx.version >= KEYS_SINCE;
    let keys = if batched { request.coordinator_keys } else { vec![request.key] };
    let mut coordinators = Vec::with_capacity(keys.len());
    for key in keys {
        coordinators.push(match find(node, ctx, request.key_type, &key).await {
            Ok(found) => Coordinator { key, ..found },
            Err((error_code, message)) => Coordinator {
                key,
                node_id: -1,
                port: -1,
                error_code,
                error_message: message.map(ToOwned::to_owned),
                ..Coordinator::default()
            },
        });
    }
    if batched {
        return FindCoordinatorResponse { coordinators, ..FindCoordinatorResponse::default() };
    }
    let found = coordinators.pop().unwrap_or_default();
    FindCoordinatorResponse {
        error_code: found.error_code,
        error_message: found.error_message,
        node_id: found.node_id,
        host: found.host,
        port: found.port,
        ..FindCoordinatorResponse::default()
    }
}

async fn find(
    node: &Arc<Node>,
    ctx: &RequestContext,
    key_type: i8,
    key: &str,
) -> Result<Coordinator, Refusal> {
    let coordinated = match key_type {
        GROUP if !ctx.allows(Operation::Describe, Resource::Group(key)) => {
            return Err((ErrorCode::GROUP_AUTHORIZATION_FAILED, None));
        }
        TRANSACTION if !ctx.allows(Operation::Describe, Resource::TransactionalId(key)) => {
            return Err((ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED, None));
        }
        SHARE if ctx.version >= SHARE_SINCE => {
            if !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
                return Err((ErrorCode::CLUSTER_AUTHORIZATION_FAILED, None));
            }
            if key.parse::<ShareKey>().is_err() {
                let message = "A share partition is named as group:topicId:partition.";
                return Err((ErrorCode::INVALID_REQUEST, Some(message)));
            }
            SHARES
        }
        GROUP => GROUPS,
        TRANSACTION => TRANSACTIONS,
        _ => {
            let message = "This broker has no coordinator of this type.";
            return Err((ErrorCode::INVALID_REQUEST, Some(message)));
        }
    };
    let image = node.cluster.image.load_full();
    if image.topics.by_name(coordinated.topic).is_none() {
        node.cluster.create_topics(vec![(coordinated.definition)(node)], ctx.received_ms).await;
        return locate(&node.cluster.image.load(), ctx, &coordinated, key);
    }
    locate(&image, ctx, &coordinated, key)
}

fn locate(
    image: &Image,
    ctx: &RequestContext,
    coordinated: &Coordinated,
    key: &str,
) -> Result<Coordinator, Refusal> {
    let broker = (coordinated.partition_for)(image, key)
        .and_then(|partition| image.topics.by_name(coordinated.topic)?.partition(partition))
        .and_then(|partition| image.cluster.broker(partition.leader))
        .filter(|broker| !broker.fenced);
    let endpoint = broker.and_then(|broker| broker.endpoint(&ctx.connection.listener));
    let (Some(broker), Some(endpoint)) = (broker, endpoint) else {
        return Err((ErrorCode::COORDINATOR_NOT_AVAILABLE, None));
    };
    Ok(Coordinator {
        node_id: broker.id,
        host: endpoint.host.clone(),
        port: i32::from(endpoint.port),
        ..Coordinator::default()
    })
}
