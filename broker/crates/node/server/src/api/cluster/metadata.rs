//! Metadata: brokers, topics, partitions and leaders, with endpoints for this listener.

mod creation;

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use barnabas_controller::validate_topic_name;
use barnabas_metadata::Image;
use barnabas_metadata::image::{BrokerImage, PartitionImage, TopicImage, is_internal};
use barnabas_net::CompletedRequest;
use barnabas_wire::api::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseBroker,
    MetadataResponsePartition, MetadataResponseTopic,
};
use barnabas_wire::{ApiKey, ErrorCode};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::call::{BadRequest, Call};
use crate::node::{ClusterState, Node};

/// From this version on, the name is null for an unknown topic id.
const NULL_NAMES_SINCE: i16 = 12;

/// From this version on, clients support LISTENER_NOT_FOUND.
const LISTENERS_SINCE: i16 = 6;

/// From this many topics and partitions on, a response would delay other connections for about a
/// millisecond, and is built in the CPU pool.
const INLINE_ENTRIES_MAX: usize = 2_000;

/// A request that waits for nothing any more.
struct Prepared {
    request: MetadataRequest,
    image: Arc<Image>,
    violations: BTreeSet<String>,
}

pub(in crate::api) async fn serve(mut call: Call) -> Result<CompletedRequest, BadRequest> {
    let request = call.admit::<MetadataRequest>().await?;
    let prepared = prepare(&call.context, request).await;
    let mut entries = 0;
    let is_large = prepared.request.topics.as_ref().is_some_and(|it| it.len() > INLINE_ENTRIES_MAX)
        || any_topic(&prepared.image, &prepared.request, |topic| {
            entries += 1 + topic.partitions.len();
            entries > INLINE_ENTRIES_MAX
        });
    let pool = is_large.then(|| call.context.clone());
    let respond = move || call.encode::<MetadataRequest, _>(respond(&call.context, prepared));
    match pool {
        Some(ctx) => ctx.compute(0, respond).await?,
        None => respond(),
    }
}

async fn prepare(ctx: &RequestContext, mut request: MetadataRequest) -> Prepared {
    let Node { cluster, coordinators, recalls, .. } = &**ctx.node();
    // In version 0 an empty list means all topics.
    request.topics.take_if(|topics| ctx.version == 0 && topics.is_empty());
    let violations = match request.topics.as_ref().filter(|_| request.allow_auto_topic_creation) {
        Some(requested) => {
            let image = cluster.image.load_full();
            creation::create_missing(cluster, coordinators, ctx, &image, requested).await
        }
        None => BTreeSet::new(),
    };
    let client = ctx.recallable_client();
    if client.is_some() {
        let is_leader = |image: &Image, id| {
            any_topic(image, &request, |topic| topic.partitions.values().any(|it| it.leader == id))
        };
        recalls.hold(is_leader).await;
    }
    let image = cluster.image.load_full();
    if let Some(client) = client {
        client.inform(&image);
    }
    Prepared { request, image, violations }
}

/// Whether `holds` for one of the requested topics that exist.
fn any_topic(
    image: &Image,
    request: &MetadataRequest,
    mut holds: impl FnMut(&TopicImage) -> bool,
) -> bool {
    match &request.topics {
        None => image.topics.iter().any(|topic| holds(topic)),
        Some(requested) => requested.iter().filter_map(|it| find(image, it)).any(holds),
    }
}

fn find<'a>(image: &'a Image, requested: &MetadataRequestTopic) -> Option<&'a TopicImage> {
    let found = if requested.topic_id.is_zero() {
        image.topics.by_name(requested.name.as_deref()?)
    } else {
        image.topics.by_id(requested.topic_id)
    };
    found.map(Arc::as_ref)
}

fn respond(ctx: &RequestContext, prepared: Prepared) -> MetadataResponse {
    let Prepared { request, image, violations } = prepared;
    let cluster = &ctx.node().cluster;
    let view = MetadataView {
        cluster,
        ctx,
        image: &image,
        with_operations: request.include_topic_authorized_operations,
        allow_auto_create: request.allow_auto_topic_creation,
        violations,
    };
    let topics = match request.topics {
        None => view.all_topics(),
        Some(requested) => view.topics(requested),
    };
    let mut response = MetadataResponse {
        brokers: view.brokers(),
        cluster_id: Some(cluster.identity.cluster_id.to_string()),
        controller_id: any_controller(cluster, &image),
        topics,
        ..MetadataResponse::default()
    };
    if request.include_cluster_authorized_operations {
        response.cluster_authorized_operations = ctx.authorized_operations(Resource::Cluster);
    }
    response
}

/// The host and port of a broker on a listener.
pub(in crate::api) fn endpoint<'a>(
    broker: &'a BrokerImage,
    listener: &str,
) -> Option<(&'a str, i32)> {
    let endpoint = broker.endpoints.iter().find(|endpoint| endpoint.name == listener)?;
    Some((&endpoint.host, i32::from(endpoint.port)))
}

/// Reports this broker as the controller, since every broker forwards (KIP-590). Returns -1 while
/// it is fenced or unregistered.
pub(super) fn any_controller(cluster: &ClusterState, image: &Image) -> i32 {
    let local_broker = image.cluster.broker(cluster.identity.node_id);
    local_broker.filter(|broker| !broker.fenced).map_or(-1, |broker| broker.id)
}

/// Returns a partition's error code and leader id for clients of this listener.
pub(in crate::api) fn partition_error(
    ctx: &RequestContext,
    image: &Image,
    partition: &PartitionImage,
) -> (ErrorCode, i32) {
    if !partition.has_leader() {
        return (ErrorCode::LEADER_NOT_AVAILABLE, -1);
    }
    let leader = image.cluster.broker(partition.leader);
    let reachable =
        leader.is_some_and(|leader| endpoint(leader, &ctx.connection.listener).is_some());
    if reachable {
        (ErrorCode::NONE, partition.leader)
    } else if ctx.key == ApiKey::Metadata && ctx.version < LISTENERS_SINCE {
        (ErrorCode::LEADER_NOT_AVAILABLE, -1)
    } else {
        (ErrorCode::LISTENER_NOT_FOUND, -1)
    }
}

struct MetadataView<'a> {
    cluster: &'a ClusterState,
    ctx: &'a RequestContext,
    image: &'a Image,
    with_operations: bool,
    /// Whether the client allows automatic topic creation.
    allow_auto_create: bool,
    /// The topics whose creation a tenant's policy rejected.
    violations: BTreeSet<String>,
}

impl MetadataView<'_> {
    fn brokers(&self) -> Vec<MetadataResponseBroker> {
        let alive = self.image.cluster.brokers().filter(|broker| !broker.fenced);
        alive
            .filter_map(|broker| {
                let (host, port) = endpoint(broker, &self.ctx.connection.listener)?;
                Some(MetadataResponseBroker {
                    node_id: broker.id,
                    host: host.to_owned(),
                    port,
                    rack: broker.rack.clone(),
                })
            })
            .collect()
    }

    fn all_topics(&self) -> Vec<MetadataResponseTopic> {
        let topics = self.image.topics.iter();
        topics
            .filter(|topic| {
                self.ctx.allows_unaudited(Operation::Describe, Resource::Topic(&topic.name))
            })
            .map(|topic| self.topic(topic))
            .collect()
    }

    fn topics(&self, requested: Vec<MetadataRequestTopic>) -> Vec<MetadataResponseTopic> {
        let mut seen = HashSet::new();
        requested
            .into_iter()
            .filter(|topic| seen.insert((topic.topic_id, topic.name.clone())))
            .map(|topic| self.requested_topic(topic))
            .collect()
    }

    fn requested_topic(&self, requested: MetadataRequestTopic) -> MetadataResponseTopic {
        let by_id = !requested.topic_id.is_zero();
        let name = requested.name.as_deref();
        let found = find(self.image, &requested);
        let topic_name = found.map(|topic| &*topic.name).or(name.filter(|_| !by_id));
        let is_visible = topic_name
            .is_some_and(|name| self.ctx.allows(Operation::Describe, Resource::Topic(name)));
        let error_code = match (found, name) {
            (Some(topic), _) if is_visible => return self.topic(topic),
            // Reveal the id but not the name.
            (Some(_), _) if by_id => ErrorCode::TOPIC_AUTHORIZATION_FAILED,
            (None, _) if by_id => ErrorCode::UNKNOWN_TOPIC_ID,
            (_, Some(_)) if !is_visible => ErrorCode::TOPIC_AUTHORIZATION_FAILED,
            (None, Some(name))
                if self.allow_auto_create
                    && creation::is_forbidden(self.cluster, self.ctx, name) =>
            {
                ErrorCode::TOPIC_AUTHORIZATION_FAILED
            }
            (None, Some(name)) if self.violations.contains(name) => ErrorCode::POLICY_VIOLATION,
            (_, Some(name)) if validate_topic_name(name).is_ok() => {
                ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
            }
            _ => ErrorCode::INVALID_TOPIC_EXCEPTION,
        };
        let mut response = MetadataResponseTopic {
            error_code,
            is_internal: name.is_some_and(is_internal),
            topic_id: requested.topic_id,
            ..MetadataResponseTopic::default()
        };
        // Authorized operations do not depend on whether the topic exists.
        if let Some(name) = name.filter(|_| error_code != ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
            self.set_operations(&mut response, name);
        }
        response.name =
            requested.name.or_else(|| (self.ctx.version < NULL_NAMES_SINCE).then(String::new));
        response
    }

    fn topic(&self, topic: &TopicImage) -> MetadataResponseTopic {
        let partitions = topic.partitions.iter();
        let mut response = MetadataResponseTopic {
            error_code: ErrorCode::NONE,
            name: Some(topic.name.to_string()),
            topic_id: topic.id,
            is_internal: is_internal(&topic.name),
            partitions: partitions.map(|(index, image)| self.partition(*index, image)).collect(),
            ..MetadataResponseTopic::default()
        };
        self.set_operations(&mut response, &topic.name);
        response
    }

    fn set_operations(&self, response: &mut MetadataResponseTopic, name: &str) {
        if self.with_operations {
            response.topic_authorized_operations =
                self.ctx.authorized_operations(Resource::Topic(name));
        }
    }

    fn partition(&self, index: i32, image: &PartitionImage) -> MetadataResponsePartition {
        let (error_code, leader_id) = partition_error(self.ctx, self.image, image);
        let online = |id: &i32| image.is_online(*id, &self.image.cluster);
        MetadataResponsePartition {
            error_code,
            partition_index: index,
            leader_id,
            leader_epoch: image.leader_epoch,
            replica_nodes: image.replicas.clone(),
            isr_nodes: image.isr.clone(),
            offline_replicas: image.replicas.iter().copied().filter(|id| !online(id)).collect(),
        }
    }
}
