//! DescribeConfigs: effective configs, their sources and documentation (KIP-133, KIP-226, KIP-569).

use std::collections::BTreeSet;

use barnabas_backups::Backups;
use barnabas_client::cluster::link_wire;
use barnabas_controller::validate_topic_name;
use barnabas_metadata::Image;
use barnabas_metadata::config::{
    ConfigDef, DescribedConfig, Layers, describe_broker, describe_client_metrics,
    describe_default_broker, describe_group, describe_topic,
};
use barnabas_metadata::image::{ConfigResource, ConfigResourceType, ResourceConfigs};
use barnabas_metadata::reserved::{
    BACKUP_RESOURCE, BLOCKS_RESOURCE, CONNECTIONS_RESOURCE, LINK_RESOURCE, REVOCATIONS_RESOURCE,
    SIZES_RESOURCE, STANDALONE_COMMIT_RESOURCE,
};
use barnabas_metadata::tenant::VISIBLE_BROKER_CONFIGS;
use barnabas_net::{CompletedRequest, External};
use barnabas_runtime::cpu::THREAD_MEMORY_BYTES;
use barnabas_wire::api::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
    DescribeConfigsResponse, DescribeConfigsResult, DescribeConfigsSynonym,
};
use barnabas_wire::{EncodedList, ErrorCode, Message};

use super::broker_loggers::{self, BROKER_LOGGER};
use super::config_resource::authorize;
use super::resource_id::ResourceId;
use super::{connections, links, sizes, tenants};
use crate::access::Operation;
use crate::api::call::{BadRequest, Call, Excess};
use crate::api::groups::standalone_commit;
use crate::api::resource_error::ResourceError;
use crate::api::{Reply, RequestContext};
use crate::node::Node;

/// Above this many resources, the response is built in the CPU pool.
const INLINE_RESOURCES_MAX: usize = 50;
/// The encoded size of a topic's configs with synonyms and documentation, roughly.
const RESOURCE_BYTES: u64 = 8 << 10;
/// Limit on the resources other than topics and groups. A broker has hundreds of configs.
const OTHERS_MAX: usize = 10_000;

/// A [`DescribeConfigsResponse`] whose results are encoded one by one. Unencoded, they take ten
/// times the memory.
#[derive(Debug, Message)]
#[message(versions = "1-4", flexible = "4+")]
struct EncodedResponse {
    throttle_time_ms: i32,
    results: EncodedList<DescribeConfigsResult>,
}

pub(in crate::api) async fn serve(mut call: Call) -> Result<CompletedRequest, BadRequest> {
    let request = call.admit::<DescribeConfigsRequest>().await?;
    if let [resource] = &request.resources[..]
        && let Some(reply) = call_extension(&call.context, resource).await
    {
        // The request's keys are the call, so they must not filter the reply.
        let resource_type = resource.resource_type;
        let all = DescribeConfigsResource { resource_type, ..Default::default() };
        let results = vec![result(all, reply)];
        let response = DescribeConfigsResponse { throttle_time_ms: 0, results };
        return call.encode::<DescribeConfigsRequest, _>(response);
    }
    let common = [ConfigResourceType::Topic.value(), ConfigResourceType::Group.value()];
    if request.resources.iter().filter(|it| !common.contains(&it.resource_type)).count()
        > OTHERS_MAX
    {
        let of = "other than topics and groups";
        return Err(call.excessive(Excess::Entries { max: OTHERS_MAX, of }));
    }
    if request.resources.len() <= INLINE_RESOURCES_MAX {
        return respond(&call, request);
    }
    // All of the response counts against the pool's shared memory, whatever the number of cores.
    let memory_bytes = THREAD_MEMORY_BYTES + request.resources.len() as u64 * RESOURCE_BYTES;
    let ctx = call.context.clone();
    ctx.compute(memory_bytes, move || respond(&call, request)).await?
}

/// Serves a resource type that is a call to one of this broker's features.
async fn call_extension(
    ctx: &RequestContext,
    resource: &DescribeConfigsResource,
) -> Option<Result<Vec<DescribeConfigsResourceResult>, ResourceError>> {
    Some(match resource.resource_type {
        LINK_RESOURCE => Box::pin(links::describe(ctx, resource)).await,
        SIZES_RESOURCE => Ok(Box::pin(sizes::describe(ctx, resource)).await),
        BACKUP_RESOURCE => backup_status(ctx),
        STANDALONE_COMMIT_RESOURCE => standalone_commit::describe(ctx, &resource.resource_name),
        CONNECTIONS_RESOURCE | REVOCATIONS_RESOURCE | BLOCKS_RESOURCE => {
            Box::pin(connections::describe(ctx, resource)).await
        }
        _ => return None,
    })
}

/// Reads this broker's metadata image.
fn respond(call: &Call, request: DescribeConfigsRequest) -> Result<CompletedRequest, BadRequest> {
    let ctx = &call.context;
    let Node { cluster, monitoring, security, .. } = &**ctx.node();
    let image = cluster.image.load_full();
    let live = cluster.config(&image);
    let options = DescribeOptions {
        synonyms: request.include_synonyms,
        documentation: request.include_documentation,
    };
    let mut seen = BTreeSet::new();
    let mut configs_of = |resource: &DescribeConfigsResource| {
        if tenants::RESOURCE_TYPES.contains(&resource.resource_type) {
            return tenants::describe(ctx, &image, resource, &mut seen);
        }
        let id = ResourceId::new(resource.resource_type, &resource.resource_name);
        let is_limited = tenants::is_limited_view(ctx, &image, id.resource_type);
        if !is_limited {
            authorize(ctx, Operation::DescribeConfigs, id)?;
        }
        let mut configs = match id.resource_type {
            BROKER_LOGGER => broker_loggers::describe(cluster, monitoring, id.name)?,
            _ => (describe(cluster.identity.node_id, &image, live.layers(), id)?.into_iter())
                .map(|config| entry(config, &options))
                .collect(),
        };
        if is_limited {
            configs.retain(|it| VISIBLE_BROKER_CONFIGS.contains(&it.name.as_str()));
        }
        Ok(configs)
    };
    let max_bytes = security.list_memory.response_bytes_max();
    let mut results = EncodedList::default();
    for resource in request.resources {
        let configs = configs_of(&resource);
        results.push(&result(resource, configs), EncodedResponse::version(ctx.version))?;
        if results.bytes() > max_bytes {
            return Err(call.excessive(Excess::Response { max_bytes }));
        }
    }
    let pieces = results.pieces().iter().cloned().map(External::Bytes).collect();
    call.finish(ctx.version, Reply::new(EncodedResponse { throttle_time_ms: 0, results }, pieces))
}

fn backup_status(
    ctx: &RequestContext,
) -> Result<Vec<DescribeConfigsResourceResult>, ResourceError> {
    authorize(ctx, Operation::DescribeConfigs, ResourceId::new(BACKUP_RESOURCE, ""))?;
    Ok(link_wire::reply(&ctx.node().bucket_services.backups.as_deref().map(Backups::status)))
}

/// Optional details to include in the response.
struct DescribeOptions {
    synonyms: bool,
    documentation: bool,
}

fn describe(
    node_id: i32,
    image: &Image,
    layers: Layers<'_>,
    ResourceId { resource_type, name }: ResourceId<'_>,
) -> Result<Vec<DescribedConfig>, ResourceError> {
    let invalid = |message: String| ResourceError::new(ErrorCode::INVALID_REQUEST, message);
    match ConfigResourceType::from_value(resource_type) {
        Some(ConfigResourceType::Topic) => {
            if let Err(error) = validate_topic_name(name) {
                return Err(ResourceError::new(error.code, error.message));
            }
            if image.topics.by_name(name).is_none() {
                let message = format!("topic {name} does not exist");
                return Err(ResourceError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message));
            }
            let none = ResourceConfigs::new();
            let overrides = image.configs.get(&ConfigResource::topic(name));
            Ok(describe_topic(overrides.map_or(&none, |configs| configs), layers))
        }
        Some(ConfigResourceType::Broker) if name.is_empty() => Ok(describe_default_broker(layers)),
        Some(ConfigResourceType::Broker) if name.parse() == Ok(node_id) => {
            Ok(describe_broker(layers))
        }
        Some(ConfigResourceType::Broker) => Err(invalid(format!(
            "Unexpected broker id, expected {node_id} or empty string, but received {name}"
        ))),
        Some(ConfigResourceType::Group) if name.is_empty() => {
            Err(invalid("Group name must not be empty".to_owned()))
        }
        Some(ConfigResourceType::Group) => {
            let none = ResourceConfigs::new();
            let overrides = image.configs.get(&ConfigResource::group(name));
            Ok(describe_group(overrides.map_or(&none, |configs| configs), layers))
        }
        Some(ConfigResourceType::ClientMetrics) if name.is_empty() => {
            Err(invalid("Client metrics subscription name must not be empty".to_owned()))
        }
        Some(ConfigResourceType::ClientMetrics) => {
            let none = ResourceConfigs::new();
            let overrides = image.configs.get(&ConfigResource::client_metrics(name));
            Ok(describe_client_metrics(overrides.map_or(&none, |configs| configs)))
        }
        None => Err(invalid(format!(
            "resource type {resource_type} has no configs: 2 is a topic, 4 a broker, 8 its log \
             levels, 16 client metrics, 32 a group"
        ))),
    }
}

fn result(
    resource: DescribeConfigsResource,
    described: Result<Vec<DescribeConfigsResourceResult>, ResourceError>,
) -> DescribeConfigsResult {
    let DescribeConfigsResource { resource_type, resource_name, configuration_keys } = resource;
    // As in Kafka, an empty list selects all keys.
    let keys: Option<BTreeSet<String>> =
        configuration_keys.filter(|keys| !keys.is_empty()).map(|keys| keys.into_iter().collect());
    let (error_code, error_message, configs) = match described {
        Ok(mut configs) => {
            configs.retain(|config| keys.as_ref().is_none_or(|keys| keys.contains(&config.name)));
            (ErrorCode::NONE, None, configs)
        }
        Err(rejected) => (rejected.code, Some(rejected.message), Vec::new()),
    };
    DescribeConfigsResult { error_code, error_message, resource_type, resource_name, configs }
}

fn entry(config: DescribedConfig, options: &DescribeOptions) -> DescribeConfigsResourceResult {
    let DescribedConfig { name, value, definition, source, read_only, synonyms } = config;
    let synonyms =
        synonyms.into_iter().filter(|_| options.synonyms).map(|synonym| DescribeConfigsSynonym {
            name: synonym.name,
            value: synonym.value,
            source: synonym.source.wire_value(),
        });
    DescribeConfigsResourceResult {
        name,
        value,
        read_only,
        config_source: source.wire_value(),
        is_sensitive: definition.is_none_or(ConfigDef::is_sensitive),
        synonyms: synonyms.collect(),
        config_type: definition.map_or(0, |definition| definition.config_type.wire_value()),
        documentation: definition
            .filter(|_| options.documentation)
            .map(|definition| definition.doc.to_owned()),
    }
}

#[cfg(test)]
mod tests;
