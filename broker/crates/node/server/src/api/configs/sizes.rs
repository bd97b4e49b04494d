//! The config resource with the sizes of the partitions that this broker leads.

use std::collections::BTreeSet;

use barnabas_client::cluster::{LeaderSizes, link_wire};
use barnabas_partitions::PartitionKey;
use barnabas_wire::api::describe_configs::{
    DescribeConfigsResource, DescribeConfigsResourceResult,
};
use tokio::task::coop::consume_budget;

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

/// The resource's keys select topics. Omits those that the caller may not describe.
pub(super) async fn describe(
    ctx: &RequestContext,
    resource: &DescribeConfigsResource,
) -> Vec<DescribeConfigsResourceResult> {
    let node = ctx.node();
    let image = node.cluster.image.load_full();
    let names: BTreeSet<&String> = resource.configuration_keys.iter().flatten().collect();
    let topics: Vec<_> = match names.is_empty() {
        true => image.topics.iter().collect(),
        false => names.into_iter().filter_map(|name| image.topics.by_name(name)).collect(),
    };
    let mut sizes = LeaderSizes::new();
    for topic in topics {
        consume_budget().await;
        if !ctx.allows_unaudited(Operation::Describe, Resource::Topic(&topic.name)) {
            continue;
        }
        let mut led = Vec::new();
        for (&partition, state) in &topic.partitions {
            consume_budget().await;
            if state.leader == node.cluster.identity.node_id
                && let Some(replica) =
                    node.replicas.partitions.get(&PartitionKey { topic: topic.id, partition })
            {
                led.extend(node.leader_size(&replica));
            }
        }
        if !led.is_empty() {
            sizes.insert(topic.name.to_string(), led);
        }
    }
    link_wire::reply(&sizes)
}
