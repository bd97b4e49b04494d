//! What a tenant's members see without a permission on the cluster.

use barnabas_metadata::record::AccessControlEntryRecord;
use barnabas_metadata::tenant::{Tenant, TenantOption, VISIBLE_BROKER_CONFIGS};
use barnabas_net::ListenerRole;
use barnabas_security::Principal;
use barnabas_wire::api::DescribeLogDirsRequest;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::{ErrorCode, Uuid};

use super::broker::{self, NODE};
use crate::support::{deny_by_default, records};

#[tokio::test]
async fn member_sees_only_own_topics_that_it_may_describe() {
    let tenant = Tenant::parse("shop", "principal=User:alice\ntopicPrefix=shop.").unwrap();
    let mut metadata = vec![tenant.record()];
    for (id, name) in [(1, "shop.open"), (2, "shop.hidden"), (3, "other.open")] {
        metadata.extend(records::topic(name, Uuid([id; 16]), 1, &[NODE]));
        let describe = AccessControlEntryRecord {
            id: Uuid([id; 16]),
            resource_type: 2,
            resource_name: name.replace("hidden", "unused"),
            pattern_type: 3,
            principal: "User:*".into(),
            host: "*".into(),
            operation: 8,
            permission_type: 3,
        };
        metadata.push(describe.into());
    }
    let broker = broker::start_with(&metadata, |it| it.security.authorizer = deny_by_default());
    let (broker, request) = (broker.await, DescribeLogDirsRequest { topics: None });
    let client = |name| broker.local_as(Principal::user(name), "SSL", ListenerRole::Broker);
    let dir = client("alice").call(4, &request).await.results.remove(0);
    let names: Vec<&str> = dir.topics.iter().map(|topic| topic.name.as_str()).collect();
    assert_eq!((names, dir.total_bytes, dir.usable_bytes), (vec!["shop.open"], -1, -1));
    let outsider = client("bob").call(4, &request).await;
    assert_eq!(outsider.error_code, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
}

#[tokio::test]
async fn option_shows_few_broker_configs_and_nothing_else() {
    let mut shop = Tenant::parse("shop", "principal=User:alice\nprincipal=User:eve").unwrap();
    shop.options.insert(TenantOption::AllowBrokerConfigs);
    let deny = AccessControlEntryRecord {
        id: Uuid([1; 16]),
        resource_type: 4,
        resource_name: "kafka-cluster".into(),
        pattern_type: 3,
        principal: "User:eve".into(),
        host: "*".into(),
        operation: 10,
        permission_type: 2,
    };
    let bank = Tenant::parse("bank", "principal=User:bob").unwrap();
    let metadata = [shop.record(), bank.record(), deny.into()];
    let broker = broker::start_with(&metadata, |it| it.security.authorizer = deny_by_default());
    let broker = broker.await;
    let describe = async |user: &str, resource_type: i8, name: &str| {
        let resource_name = name.to_owned();
        let resources = vec![DescribeConfigsResource {
            resource_type,
            resource_name,
            configuration_keys: None,
        }];
        let request = DescribeConfigsRequest { resources, ..Default::default() };
        let client = broker.local_as(Principal::user(user), "SSL", ListenerRole::Broker);
        client.call(4, &request).await.results.remove(0)
    };
    let shown = describe("alice", 4, "1").await.configs;
    assert_eq!(Vec::from_iter(shown.iter().map(|it| &it.name)), VISIBLE_BROKER_CONFIGS);
    for (user, resource_type, name) in [
        ("bob", 4, "1"),
        ("eve", 4, "1"),
        ("alice", 8, "1"),
        ("alice", 16, "all"),
        ("alice", 64, "bank"),
        ("alice", 65, ""),
    ] {
        let code = describe(user, resource_type, name).await.error_code;
        assert_eq!(code, ErrorCode::CLUSTER_AUTHORIZATION_FAILED, "{user} {resource_type}");
    }
}
