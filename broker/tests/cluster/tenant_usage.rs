//! Heartbeats carry a tenant's usage to all brokers.

use barnabas_metadata::EXTENSIONS_FEATURE;
use barnabas_metadata::reserved::{TENANT_RESOURCE, TENANT_USAGE_RESOURCE};
use barnabas_metadata::tenant::{DEFINITION_KEY, Limit};
use barnabas_metadata::usage::TenantUsage;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::api::produce::ProduceRequest;
use barnabas_wire::api::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use crate::TIMEOUT;
use crate::new_leader::produce;
use crate::nodes::TestCluster;
use crate::support::client::Client;
use crate::support::eventually;

const TOPICS: [&str; 3] = ["shop.a", "shop.b", "shop.c"];
/// The size of the batch of [`produce`].
const BATCH_BYTES: u64 = 73;

#[test]
fn limit_on_stored_bytes_survives_controller_failure() {
    let mut nodes = TestCluster::start("broker.heartbeat.interval.ms=200\nlog.retention.ms=-1\n");
    let mut client = nodes.client(0);
    enable_extensions(&mut client);
    set_limit(&mut client, 3 * BATCH_BYTES);
    let mut live = vec![0, 1, 2];
    for topic in TOPICS {
        assert_eq!(client.create(topic), ErrorCode::NONE);
        assert_eq!(write(&nodes, &live, topic), ErrorCode::NONE);
    }
    wait_for_usage(&nodes, &live, 3 * BATCH_BYTES);

    let controller = client.quorum().leader_id;
    nodes.kill(controller);
    live.retain(|id| *id != controller);
    for topic in TOPICS {
        assert_eq!(write(&nodes, &live, topic), ErrorCode::POLICY_VIOLATION);
    }
    set_limit(&mut nodes.client(live[0]), 5 * BATCH_BYTES);
    eventually(TIMEOUT, || write(&nodes, &live, TOPICS[0]) == ErrorCode::NONE);
    wait_for_usage(&nodes, &live, 4 * BATCH_BYTES);
}

pub(crate) fn enable_extensions(client: &mut Client) {
    let feature = EXTENSIONS_FEATURE.to_owned();
    let update =
        FeatureUpdateKey { feature, max_version_level: 2, upgrade_type: 1, allow_downgrade: false };
    let request = UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() };
    eventually(TIMEOUT, || client.call(2, &request).error_code == ErrorCode::NONE);
}

fn set_limit(client: &mut Client, bytes: u64) {
    let definition = format!("topicPrefix=shop.\nstoredBytes={bytes}\n");
    let altered = client.set_config(TENANT_RESOURCE, "shop", DEFINITION_KEY, &definition);
    assert_eq!(altered, ErrorCode::NONE);
}

/// Tries the brokers until the leader gives a final response.
fn write(nodes: &TestCluster, live: &[i32], topic: &str) -> ErrorCode {
    let request = ProduceRequest { acks: -1, ..produce(topic) };
    let mut code = ErrorCode::NONE;
    eventually(TIMEOUT, || {
        live.iter().any(|id| {
            let response = nodes.client(*id).call(12, &request);
            code = response.responses[0].partition_responses[0].error_code;
            !code.is_retriable()
        })
    });
    code
}

fn wait_for_usage(nodes: &TestCluster, live: &[i32], bytes: u64) {
    let resource =
        DescribeConfigsResource { resource_type: TENANT_USAGE_RESOURCE, ..Default::default() };
    let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
    for id in live {
        eventually(TIMEOUT, || {
            let entry = nodes.client(*id).call(4, &request).results[0].configs.pop();
            let mut usage = TenantUsage::default();
            usage.merge(&entry.and_then(|it| it.value).unwrap_or_default());
            usage.used.get(&Limit::StoredBytes) == Some(&bytes)
        });
    }
}
