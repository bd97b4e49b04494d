//! A tenant's topic may set any config to its default. The controller checks this, but does not
//! know the brokers' files. So brokers reject the defaults that their files override.

use std::collections::BTreeMap;

use barnabas_metadata::config::{AlterOp, Layers};
use barnabas_metadata::image::ConfigResourceType;
use barnabas_metadata::tenant::policy::{CONFIG_RULE, TopicShape};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::CreatableTopic;

use super::resource_id::ResourceId;
use super::tls_change::ConfigChange;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;

/// Removes the changes that set an overridden default from a request, and returns them with errors.
pub(super) fn take_overridden<R>(
    ctx: &RequestContext,
    resources: &mut Vec<R>,
    id: fn(&R) -> ResourceId<'_>,
    change: fn(&R) -> ConfigChange<'_>,
) -> Vec<(R, ResourceError)> {
    take(resources, |resource| {
        let ResourceId { resource_type, name } = id(resource);
        if resource_type != ConfigResourceType::Topic.value() {
            return None;
        }
        violation(ctx, name, None, &change(resource))
            .filter(|_| ctx.allows_unaudited(Operation::AlterConfigs, Resource::Topic(name)))
    })
}

/// Like [`take_overridden`], for new topics.
pub(crate) fn take_overridden_topics(
    ctx: &RequestContext,
    topics: &mut Vec<CreatableTopic>,
) -> Vec<(CreatableTopic, ResourceError)> {
    take(topics, |topic| {
        let edits =
            topic.configs.iter().map(|it| (&*it.name, Some(AlterOp::Set), it.value.as_deref()));
        let change = ConfigChange { edits: edits.collect(), replaces_all: true };
        let resources = [Resource::Cluster, Resource::Topic(&topic.name)];
        violation(ctx, &topic.name, Some(topic.num_partitions.into()), &change)
            .filter(|_| resources.into_iter().any(|it| ctx.allows_unaudited(Operation::Create, it)))
    })
}

fn take<R>(
    all: &mut Vec<R>,
    check: impl Fn(&R) -> Option<ResourceError>,
) -> Vec<(R, ResourceError)> {
    let mut errors = Vec::new();
    let is_rejected = |it: &mut R| check(it).map(|error| errors.push(error)).is_some();
    let rejected: Vec<R> = all.extract_if(.., is_rejected).collect();
    rejected.into_iter().zip(errors).collect()
}

/// `created` is the partition count of a topic that is to be created.
fn violation(
    ctx: &RequestContext,
    topic: &str,
    created: Option<i64>,
    change: &ConfigChange<'_>,
) -> Option<ResourceError> {
    let cluster = &ctx.node().cluster;
    let image = cluster.image.load_full();
    let tenants = image.tenants.of_topic(topic);
    let mut tenants =
        tenants.filter(|it| !it.policy.delegated && it.policy.configs.is_some()).peekable();
    tenants.peek()?;
    let (live, before) = (cluster.config(&image), image.topic_shape(topic));
    // The controller reports an existing or a missing topic.
    let partitions = created.xor(before.map(|it| it.partitions))?;
    let kept = before.filter(|_| !change.replaces_all);
    let mut configs = kept.map_or_default(|it| it.configs.clone());
    for &(name, op, value) in &change.edits {
        // The controller checks the result of appending to a list.
        match value.filter(|_| op == Some(AlterOp::Set)) {
            Some(value) => configs.insert(name.to_owned(), value.to_owned()),
            None => configs.remove(name),
        };
    }
    let (after, no_file) = (TopicShape { partitions, configs: &configs }, BTreeMap::new());
    let own = live.layers();
    let shared = Layers { default_broker: own.default_broker, ..Layers::of_file(&no_file) };
    // The controller judges all other values.
    let passes = |name: &str, value: &str| {
        own.is_topic_default(name, value) || !shared.is_topic_default(name, value)
    };
    let mut found = tenants
        .flat_map(|it| it.check_topic(&format!("tenant {}", it.name), before, after, &passes));
    let message = found.find(|it| it.rule == CONFIG_RULE)?.message;
    Some(ResourceError::new(ErrorCode::POLICY_VIOLATION, message))
}
