//! The permissions to read and change tenants, user owners and console sign-outs.

use barnabas_metadata::reserved::{
    BACKUP_RESOURCE, SIGN_OUTS_RESOURCE, TENANT_RESOURCE, TENANT_USAGE_RESOURCE,
    USER_OWNERS_RESOURCE,
};
use barnabas_metadata::tenant::{Tenant, TopicPolicy};
use barnabas_server::access::{Operation, ResourceType};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, IncrementalAlterConfigsRequest,
};

use super::broker;
use crate::support::{Broker, deny_by_default, records, requests};

const DENIED: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;

async fn start() -> Broker {
    let tenants = [("own", "principal=User:ANONYMOUS"), ("other", "")]
        .map(|(name, text)| Tenant::parse(name, text).expect("tenant should parse").record());
    broker::start_with(&tenants, |node| node.security.authorizer = deny_by_default()).await
}

async fn describe(broker: &Broker, resource_type: i8, name: &str) -> Result<String, ErrorCode> {
    let resource_name = name.to_owned();
    let resources =
        vec![DescribeConfigsResource { resource_type, resource_name, configuration_keys: None }; 2];
    let request = DescribeConfigsRequest { resources, ..Default::default() };
    let response = broker.call(4, &request).await;
    assert_ne!(response.results[1].error_code, ErrorCode::NONE, "duplicate should be rejected");
    let result = &response.results[0];
    let names: Vec<&str> = result.configs.iter().map(|it| it.name.as_str()).collect();
    if result.error_code.is_none() { Ok(names.join(" ")) } else { Err(result.error_code) }
}

#[tokio::test]
async fn members_read_only_their_tenant() {
    let broker = start().await;
    for kind in [TENANT_RESOURCE, TENANT_USAGE_RESOURCE] {
        for name in ["", "own"] {
            assert_eq!(describe(&broker, kind, name).await.unwrap(), "own");
        }
        for name in ["other", "unknown"] {
            assert_eq!(describe(&broker, kind, name).await, Err(DENIED));
        }
    }
    assert_eq!(describe(&broker, USER_OWNERS_RESOURCE, "").await, Err(DENIED));
    let acl = records::grant(1, Operation::DescribeConfigs, ResourceType::Cluster, "*");
    broker.commit(&[acl.into()]).await;
    assert_eq!(describe(&broker, TENANT_RESOURCE, "").await.unwrap(), "other own");
    assert_eq!(describe(&broker, TENANT_RESOURCE, "x").await, Err(ErrorCode::RESOURCE_NOT_FOUND));
}

#[tokio::test]
async fn backup_status_needs_describe_configs_on_cluster() {
    let broker = start().await;
    let resource = DescribeConfigsResource { resource_type: BACKUP_RESOURCE, ..Default::default() };
    let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
    for (id, operation, expected) in [
        (1, Operation::Describe, (DENIED, 0)),
        (2, Operation::DescribeConfigs, (ErrorCode::NONE, 1)),
    ] {
        broker.commit(&[records::grant(id, operation, ResourceType::Cluster, "*").into()]).await;
        let response = broker.call(4, &request).await;
        assert_eq!((response.results[0].error_code, response.results[0].configs.len()), expected);
    }
}

#[tokio::test]
async fn damage_report_needs_alter_on_cluster_and_its_objects() {
    let broker = start().await;
    let own = format!("{}/a.pack", broker.node.cluster.identity.cluster_id);
    let report = async |key: &str| {
        let request = crate::support::requests::set_config(BACKUP_RESOURCE, "7", key, "damaged");
        broker.call(1, &request).await.responses[0].error_code
    };
    assert_eq!(report(&own).await, DENIED);
    broker.commit(&[records::grant(1, Operation::Alter, ResourceType::Cluster, "*").into()]).await;
    assert_eq!(report("foreign/a.pack").await, ErrorCode::INVALID_REQUEST);
    assert_eq!(report(&own).await, ErrorCode::NOT_COORDINATOR);
}

#[tokio::test]
async fn changes_need_alter_on_cluster() {
    let broker = start().await;
    let resources = [TENANT_RESOURCE, USER_OWNERS_RESOURCE]
        .map(|resource_type| AlterConfigsResource { resource_type, ..Default::default() });
    let request =
        IncrementalAlterConfigsRequest { resources: resources.into(), validate_only: true };
    for (id, operation, denied) in [(1, Operation::AlterConfigs, 2), (2, Operation::Alter, 0)] {
        broker.commit(&[records::grant(id, operation, ResourceType::Cluster, "*").into()]).await;
        let response = broker.call(1, &request).await;
        assert_eq!(response.responses.iter().filter(|it| it.error_code == DENIED).count(), denied);
    }
}

#[tokio::test]
async fn sign_outs_need_cluster_action_and_cannot_be_read() {
    use Operation::{Alter, AlterConfigs, ClusterAction};
    let broker = start().await;
    let resource = AlterConfigsResource { resource_type: SIGN_OUTS_RESOURCE, ..Default::default() };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: true };
    for (id, operation) in [(1, AlterConfigs), (2, Alter), (3, ClusterAction)] {
        broker.commit(&[records::grant(id, operation, ResourceType::Cluster, "*").into()]).await;
        let response = broker.call(1, &request).await;
        assert_eq!(response.responses[0].error_code == DENIED, operation != ClusterAction);
    }
    assert!(describe(&broker, SIGN_OUTS_RESOURCE, "").await.is_err());
}

#[tokio::test]
async fn unlisted_throttles_need_cluster_acl() {
    let broker = start().await;
    let policy = TopicPolicy { configs: Some(Vec::new()), ..Default::default() };
    let topic_prefixes = vec!["shop.".to_owned()];
    let shop = Tenant { name: "shop".into(), topic_prefixes, policy, ..Tenant::default() };
    broker.commit(&[shop.record()]).await;
    let name = "leader.replication.throttled.replicas";
    let mut request = requests::set_config(requests::TOPIC_RESOURCE, "shop.a", name, "*");
    request.validate_only = true;
    for (id, kind, is_denied) in [(1, ResourceType::Topic, true), (2, ResourceType::Cluster, false)]
    {
        broker.commit(&[records::grant(id, Operation::AlterConfigs, kind, "*").into()]).await;
        let response = broker.call(1, &request).await;
        assert_eq!(response.responses[0].error_code == ErrorCode::POLICY_VIOLATION, is_denied);
    }
}
