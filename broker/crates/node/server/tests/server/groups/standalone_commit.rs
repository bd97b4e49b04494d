//! The age of a group's last commit by a consumer that is not a member.

use barnabas_client::cluster::link_wire;
use barnabas_metadata::reserved::STANDALONE_COMMIT_RESOURCE;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};

use super::broker::{self, TOPIC};
use super::client::{GROUP, commit};
use crate::support::Broker;

async fn age_ms(broker: &Broker) -> Result<Option<u64>, ErrorCode> {
    let resources = vec![DescribeConfigsResource {
        resource_type: STANDALONE_COMMIT_RESOURCE,
        resource_name: GROUP.to_owned(),
        configuration_keys: None,
    }];
    let request = DescribeConfigsRequest { resources, ..Default::default() };
    let result = broker.call(4, &request).await.results.remove(0);
    if result.error_code != ErrorCode::NONE {
        return Err(result.error_code);
    }
    let parts = result.configs.iter().filter_map(|it| it.value.as_ref());
    Ok(link_wire::join(parts).expect("the reply should be JSON"))
}

#[tokio::test]
async fn reports_age_after_commit() {
    let broker = broker::loaded().await;
    assert_eq!(age_ms(&broker).await, Ok(None));
    let before_ms = broker.now_ms();
    assert_eq!(commit(&broker, GROUP, TOPIC, 1).await, ErrorCode::NONE);
    let age = age_ms(&broker).await.unwrap().unwrap();
    assert!(age <= broker.now_ms().abs_diff(before_ms) + 1_000, "{age}");
}

#[tokio::test]
async fn needs_describe_on_group() {
    let broker = broker::with_acls().await;
    assert_eq!(age_ms(&broker).await, Err(ErrorCode::GROUP_AUTHORIZATION_FAILED));
}
