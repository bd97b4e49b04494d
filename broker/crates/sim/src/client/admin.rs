//! Administration.

use std::time::Duration;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};

use super::Router;

const PATIENCE: Duration = Duration::from_secs(10);
const RETRY: Duration = Duration::from_millis(200);
const VERSION: i16 = 7;
const CONFIGS_VERSION: i16 = 1;
/// `ConfigResource.Type.GROUP`.
const GROUP: i8 = 32;
/// `AlterConfigOp.OpType.SET`.
const SET: i8 = 0;

/// A topic of a scenario.
#[derive(Clone, Debug)]
pub struct TopicPlan {
    /// The name that the topic is created with.
    pub name: String,
    /// Number of partitions.
    pub partitions: i32,
    /// Replicas of each.
    pub replication: i16,
    /// The topic configs to create it with, as names and values.
    pub configs: Vec<(String, String)>,
}

/// Creates topics; tries until the cluster has them. Returns whether none of them existed.
pub async fn create_topics(router: &mut Router, topics: &[TopicPlan]) -> bool {
    let mut missing: Vec<&TopicPlan> = topics.iter().collect();
    let mut are_new = true;
    while !missing.is_empty() {
        let request = CreateTopicsRequest {
            topics: missing.iter().map(|plan| creatable(plan)).collect(),
            timeout_ms: 5_000,
            validate_only: false,
        };
        if let Ok(response) = router.any(VERSION, &request, PATIENCE).await {
            let exists = |name: &str| {
                response.topics.iter().any(|topic| {
                    topic.name == name
                        && [ErrorCode::NONE, ErrorCode::TOPIC_ALREADY_EXISTS]
                            .contains(&topic.error_code)
                })
            };
            missing.retain(|plan| !exists(&plan.name));
            let mut codes = response.topics.iter().map(|topic| topic.error_code);
            are_new &= codes.all(|code| code != ErrorCode::TOPIC_ALREADY_EXISTS);
        }
        tokio::time::sleep(RETRY).await;
    }
    are_new
}

/// Sets a config of a group; tries until the cluster has it.
pub async fn configure_group(router: &mut Router, group: &str, name: &str, value: &str) {
    let (name, value) = (name.to_owned(), Some(value.to_owned()));
    let resource = AlterConfigsResource {
        resource_type: GROUP,
        resource_name: group.to_owned(),
        configs: vec![AlterableConfig { name, config_operation: SET, value }],
    };
    let request =
        IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
    loop {
        let answer = router.any(CONFIGS_VERSION, &request, PATIENCE).await;
        let code = answer.ok().and_then(|answer| Some(answer.responses.first()?.error_code));
        if code == Some(ErrorCode::NONE) {
            return;
        }
        tokio::time::sleep(RETRY).await;
    }
}

fn creatable(plan: &TopicPlan) -> CreatableTopic {
    let config = |(name, value): &(String, String)| CreatableTopicConfig {
        name: name.clone(),
        value: Some(value.clone()),
    };
    CreatableTopic {
        name: plan.name.clone(),
        num_partitions: plan.partitions,
        replication_factor: plan.replication,
        configs: plan.configs.iter().map(config).collect(),
        ..CreatableTopic::default()
    }
}
