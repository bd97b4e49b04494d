//! FindCoordinator: locates the coordinator of a group, transactional id or share partition.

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

/// From this version on, requests carry multiple keys (KIP-699).
const KEYS_SINCE: i16 = 4;

const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
/// The key type of share partitions, used only by brokers.
const SHARE: i8 = 2;
/// From this version on, share partition keys are supported.
const SHARE_SINCE: i16 = 6;

/// An internal topic whose partition leaders are coordinators.
struct CoordinatorTopic {
    topic: &'static str,
    /// The definition used to create the topic on first use.
    definition: fn(&Node) -> CreatableTopic,
    partition_for: fn(&Image, &str) -> Option<i32>,
}

const GROUPS: CoordinatorTopic = CoordinatorTopic {
    topic: OFFSETS_TOPIC,
    definition: |node| node.coordinators.groups.topic(),
    partition_for,
};

const TRANSACTIONS: CoordinatorTopic = CoordinatorTopic {
    topic: TRANSACTIONS_TOPIC,
    definition: |node| node.coordinators.transactions.topic(),
    partition_for: transaction_partition_for,
};

const SHARES: CoordinatorTopic = CoordinatorTopic {
    topic: SHARE_STATE_TOPIC,
    definition: |node| node.coordinators.share_states.topic(),
    partition_for: |image, key| share_state_partition_for(image, &key.parse().ok()?),
};

/// An error code and optional message.
type LookupError = (ErrorCode, Option<&'static str>);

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
) -> Result<Coordinator, LookupError> {
    let internal = match key_type {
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
                let message = "A share partition key must have the form group:topicId:partition.";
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
    if image.topics.by_name(internal.topic).is_none() {
        node.cluster.create_topics(vec![(internal.definition)(node)], ctx.received_ms).await;
        return locate(&node.cluster.image.load(), ctx, &internal, key);
    }
    locate(&image, ctx, &internal, key)
}

fn locate(
    image: &Image,
    ctx: &RequestContext,
    internal: &CoordinatorTopic,
    key: &str,
) -> Result<Coordinator, LookupError> {
    let broker = (internal.partition_for)(image, key)
        .and_then(|partition| image.topics.by_name(internal.topic)?.partition(partition))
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
