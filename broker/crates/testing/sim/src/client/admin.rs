//! Admin request helpers.

use std::net::SocketAddr;
use std::time::Duration;

use barnabas_metadata::image::ConfigResource;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use barnabas_wire::api::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreatableTopicResult, CreateTopicsRequest,
};
use barnabas_wire::api::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};

use super::{NoResponse, Router};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY: Duration = Duration::from_millis(200);
const VERSION: i16 = 7;
const CONFIGS_VERSION: i16 = 1;
const ELECT_VERSION: i16 = 2;
const PARTITIONS_VERSION: i16 = 3;
const PARTITIONS_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout of requests that are sent once, during faults.
const SINGLE_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);
/// `ElectionType.PREFERRED`.
const PREFERRED: i8 = 0;
/// `AlterConfigOp.OpType.SET`.
const SET: i8 = 0;
/// `AlterConfigOp.OpType.DELETE`.
const DELETE: i8 = 1;

/// A topic of a scenario.
#[derive(Clone, Debug)]
pub struct TopicSpec {
    /// The name that the topic is created with.
    pub name: String,
    /// Number of partitions.
    pub partitions: i32,
    /// Replication factor.
    pub replication: i16,
    /// The topic configs to create it with, as names and values.
    pub configs: Vec<(String, String)>,
}

impl TopicSpec {
    /// Sets a config, replacing its previous value.
    pub fn set(&mut self, name: &str, value: &impl ToString) {
        self.configs.retain(|(other, _)| other != name);
        self.configs.push((name.to_owned(), value.to_string()));
    }
}

/// Creates topics, retrying until they exist. Returns whether all of them were new.
pub async fn create_topics(router: &mut Router, topics: &[TopicSpec]) -> bool {
    let mut missing: Vec<&TopicSpec> = topics.iter().collect();
    let mut are_new = true;
    while !missing.is_empty() {
        let request = CreateTopicsRequest {
            topics: missing.iter().map(|spec| creatable(spec)).collect(),
            timeout_ms: 5_000,
            validate_only: false,
        };
        if let Ok(response) = router.send_to_any(VERSION, &request, REQUEST_TIMEOUT).await {
            let exists = |name: &str| {
                response.topics.iter().any(|topic| {
                    topic.name == name
                        && [ErrorCode::NONE, ErrorCode::TOPIC_ALREADY_EXISTS]
                            .contains(&topic.error_code)
                })
            };
            missing.retain(|spec| !exists(&spec.name));
            let mut codes = response.topics.iter().map(|topic| topic.error_code);
            are_new &= codes.all(|code| code != ErrorCode::TOPIC_ALREADY_EXISTS);
        }
        tokio::time::sleep(RETRY).await;
    }
    are_new
}

/// Has the cluster create the topic of the group coordinators, and optionally that of the
/// transaction coordinators. Retries until they exist.
pub async fn create_coordinator_topics(router: &mut Router, has_transactions: bool) {
    while router.coordinator("any group").await.is_err() {
        tokio::time::sleep(RETRY).await;
    }
    while has_transactions && router.txn_coordinator("any producer").await.is_err() {
        tokio::time::sleep(RETRY).await;
    }
}

/// Sets a group config, retrying until it succeeds.
pub async fn configure_group(router: &mut Router, group: &str, name: &str, value: &str) {
    let (group, configs) = (ConfigResource::group(group), [(name, Some(value))]);
    loop {
        let broker = router.random().pick(router.bootstrap());
        if alter_configs(router, broker, &group, &configs).await == Ok(ErrorCode::NONE) {
            return;
        }
        tokio::time::sleep(RETRY).await;
    }
}

/// Raises a topic's partition count, retrying until it has that many.
pub async fn grow_topic(router: &mut Router, name: &str, count: i32) {
    let done = [Ok(ErrorCode::NONE), Ok(ErrorCode::INVALID_PARTITIONS)];
    while !done.contains(&create_partitions(router, name.to_owned(), count).await) {
        tokio::time::sleep(RETRY).await;
    }
}

/// Sends one CreatePartitions to any broker.
pub(super) async fn create_partitions(
    router: &mut Router,
    name: String,
    count: i32,
) -> Result<ErrorCode, NoResponse> {
    let request = CreatePartitionsRequest {
        topics: vec![CreatePartitionsTopic { name, count, assignments: None }],
        timeout_ms: 3_000,
        validate_only: false,
    };
    let response = router.send_to_any(PARTITIONS_VERSION, &request, PARTITIONS_TIMEOUT).await?;
    Ok(response.results.first().ok_or(NoResponse)?.error_code)
}

/// Sends one IncrementalAlterConfigs to a broker. A config without a value is deleted.
pub(super) async fn alter_configs(
    router: &mut Router,
    broker: SocketAddr,
    resource: &ConfigResource,
    configs: &[(&str, Option<&str>)],
) -> Result<ErrorCode, NoResponse> {
    alter_resource(
        router,
        broker,
        (resource.resource_type.value(), resource.name.as_str()),
        configs,
    )
    .await
}

/// Like [`alter_configs`], for any resource type.
pub(super) async fn alter_resource(
    router: &mut Router,
    broker: SocketAddr,
    (resource_type, resource_name): (i8, &str),
    configs: &[(&str, Option<&str>)],
) -> Result<ErrorCode, NoResponse> {
    let config = |(name, value): &(&str, Option<&str>)| AlterableConfig {
        name: (*name).to_owned(),
        config_operation: if value.is_some() { SET } else { DELETE },
        value: value.map(str::to_owned),
    };
    let resource = AlterConfigsResource {
        resource_type,
        resource_name: resource_name.to_owned(),
        configs: configs.iter().map(config).collect(),
    };
    let request =
        IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
    let response =
        router.send_to(broker, CONFIGS_VERSION, &request, SINGLE_ATTEMPT_TIMEOUT).await?;
    Ok(response.responses.first().ok_or(NoResponse)?.error_code)
}

/// Sends one CreateTopics to any broker.
pub(super) async fn create_topic(
    router: &mut Router,
    spec: &TopicSpec,
    validate_only: bool,
) -> Result<CreatableTopicResult, NoResponse> {
    let topics = vec![creatable(spec)];
    let request = CreateTopicsRequest { topics, timeout_ms: 2_000, validate_only };
    router
        .send_to_any(VERSION, &request, SINGLE_ATTEMPT_TIMEOUT)
        .await?
        .topics
        .pop()
        .ok_or(NoResponse)
}

/// Requests the preferred leaders of some partitions of a topic, or of all partitions.
pub(super) async fn elect_preferred(
    router: &mut Router,
    only: Option<(&str, Vec<i32>)>,
) -> Result<(), NoResponse> {
    let topic_partitions = only
        .map(|(topic, partitions)| vec![TopicPartitions { topic: topic.to_owned(), partitions }]);
    let request =
        ElectLeadersRequest { election_type: PREFERRED, topic_partitions, timeout_ms: 2_000 };
    router.send_to_any(ELECT_VERSION, &request, SINGLE_ATTEMPT_TIMEOUT).await.map(drop)
}

fn creatable(spec: &TopicSpec) -> CreatableTopic {
    let config = |(name, value): &(String, String)| CreatableTopicConfig {
        name: name.clone(),
        value: Some(value.clone()),
    };
    CreatableTopic {
        name: spec.name.clone(),
        num_partitions: spec.partitions,
        replication_factor: spec.replication,
        configs: spec.configs.iter().map(config).collect(),
        ..CreatableTopic::default()
    }
}
