//! What a tenant's members see without a permission on the cluster.

use barnabas_client::cluster::{LeaderSizes, Size, link_wire};
use barnabas_metadata::record::{AccessControlEntryRecord, MetadataRecord};
use barnabas_metadata::reserved::SIZES_RESOURCE;
use barnabas_metadata::tenant::{Tenant, TenantOption, VISIBLE_BROKER_CONFIGS};
use barnabas_metadata::usage::Meter;
use barnabas_net::ListenerRole;
use barnabas_security::Principal;
use barnabas_server::node::NodeParts;
use barnabas_storage::SimDisk;
use barnabas_wire::api::DescribeLogDirsRequest;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::{ErrorCode, Uuid};

use super::broker::{self, NODE};
use crate::support::usage::measure;
use crate::support::{Builder, deny_by_default, parts, records, replica, requests};

fn deny_cluster(principal: &str) -> MetadataRecord {
    let deny = AccessControlEntryRecord {
        id: Uuid([9; 16]),
        resource_type: 4,
        resource_name: "kafka-cluster".into(),
        pattern_type: 3,
        principal: principal.into(),
        host: "*".into(),
        operation: 2,
        permission_type: 2,
    };
    deny.into()
}

fn allow_describe(id: u8, topic: &str) -> MetadataRecord {
    let allow = AccessControlEntryRecord {
        id: Uuid([id; 16]),
        resource_type: 2,
        resource_name: topic.into(),
        pattern_type: 3,
        principal: "User:*".into(),
        host: "*".into(),
        operation: 8,
        permission_type: 3,
    };
    allow.into()
}

#[tokio::test]
async fn member_sees_only_own_topics_that_it_may_describe() {
    let tenant =
        Tenant::parse("shop", "principal=User:alice\nprincipal=User:eve\ntopicPrefix=shop.")
            .unwrap();
    let mut metadata = vec![tenant.record(), deny_cluster("User:eve")];
    for (id, name) in [(1, "shop.open"), (2, "shop.hidden"), (3, "other.open")] {
        metadata.extend(records::topic(name, Uuid([id; 16]), 1, &[NODE]));
        metadata.push(allow_describe(id, &name.replace("hidden", "unused")));
    }
    let broker = broker::start_with(&metadata, |it| it.security.authorizer = deny_by_default());
    let (broker, request) = (broker.await, DescribeLogDirsRequest { topics: None });
    let client = |name| broker.local_as(Principal::user(name), "SSL", ListenerRole::Broker);
    let dir = client("alice").call(4, &request).await.results.remove(0);
    let names: Vec<&str> = dir.topics.iter().map(|topic| topic.name.as_str()).collect();
    assert_eq!((names, dir.total_bytes, dir.usable_bytes), (vec!["shop.open"], -1, -1));
    assert_eq!(dir.log_dir, "/0");
    for user in ["bob", "eve"] {
        let code = client(user).call(4, &request).await.error_code;
        assert_eq!(code, ErrorCode::CLUSTER_AUTHORIZATION_FAILED, "{user}");
    }

    let (replica, clock) =
        (replica::find(&broker.node, "shop.open", 0), broker.node.clock.as_ref());
    let batch = requests::plain_record(clock.wall_ms(), b"value");
    for _ in 0..3 {
        replica.produce(&batch, false, true, clock).unwrap();
    }
    replica.sync(clock).unwrap();
    replica.delete_records(2).unwrap();
    measure(&broker.node, Meter::StoredBytes).await;
    let dir = client("alice").call(4, &request).await.results.remove(0);
    let size = dir.topics[0].partitions[0].partition_size;
    assert_eq!(size.try_into(), Ok(batch.len()), "deleted records do not count");
}

#[tokio::test]
async fn user_sees_sizes_of_topics_that_it_may_describe() {
    let mut metadata = vec![allow_describe(1, "open")];
    for (id, name) in [(1, "open"), (2, "hidden")] {
        metadata.extend(records::topic(name, Uuid([id; 16]), 1, &[NODE]));
    }
    let broker = broker::start_with(&metadata, |it| it.security.authorizer = deny_by_default());
    let broker = broker.await;
    let (replica, clock) = (replica::find(&broker.node, "open", 0), broker.node.clock.as_ref());
    let batch = requests::plain_record(clock.wall_ms(), b"value");
    for _ in 0..3 {
        replica.produce(&batch, false, true, clock).unwrap();
    }
    replica.sync(clock).unwrap();
    replica.delete_records(2).unwrap();
    let client = broker.local_as(Principal::user("bob"), "SSL", ListenerRole::Broker);
    let one = batch.len() as u64;
    let expected = Size { bytes: Some(one), local_bytes: Some(3 * one), remote_bytes: Some(0) };
    for configuration_keys in [None, Some(["open", "hidden", "absent"].map(String::from).into())] {
        let resources = vec![DescribeConfigsResource {
            resource_type: SIZES_RESOURCE,
            resource_name: String::new(),
            configuration_keys,
        }];
        let request = DescribeConfigsRequest { resources, ..Default::default() };
        let parts = client.call(4, &request).await.results.remove(0).configs;
        let sizes: LeaderSizes =
            link_wire::join(parts.iter().filter_map(|it| it.value.as_ref())).unwrap();
        assert_eq!(Vec::from_iter(sizes.keys()), ["open"]);
        let found = sizes["open"][0];
        assert_eq!((found.size, found.appended.unwrap().1), (expected, 3 * one));
    }
}

#[tokio::test]
async fn broker_rejects_default_that_its_file_overrides() {
    let config = [("log.retention.hours", "1")].iter().collect();
    let builder = Builder::new(NodeParts { config, ..parts() }).on_sim_disk(SimDisk::new(1));
    let broker = builder.start(&records::topic("shop.a", Uuid([1; 16]), 1, &[NODE])).await;
    let mut shop = Tenant::parse("shop", "topicPrefix=shop.").unwrap();
    shop.policy.configs = Some(vec!["retention.ms=..1000".into()]);
    broker.commit(&[shop.record()]).await;
    let week = "604800000";
    let topic = requests::topic("shop.b", 1, 1, &[("retention.ms", week)]);
    let created = broker.call(7, &requests::create_topics([topic])).await.topics.remove(0);
    let alter = requests::set_config(2, "shop.a", "retention.ms", week);
    let altered = broker.call(1, &alter).await.responses.remove(0);
    assert_eq!([created.error_code, altered.error_code], [ErrorCode::POLICY_VIOLATION; 2]);
    let existing = requests::topic("shop.a", 1, 1, &[("retention.ms", week)]);
    let created = broker.call(7, &requests::create_topics([existing])).await.topics.remove(0);
    assert_ne!(created.error_code, ErrorCode::POLICY_VIOLATION, "left to the controller");
}

#[tokio::test]
async fn option_shows_few_broker_configs_and_nothing_else() {
    let mut shop = Tenant::parse("shop", "principal=User:alice\nprincipal=User:eve").unwrap();
    shop.options.insert(TenantOption::AllowBrokerConfigs);
    let bank = Tenant::parse("bank", "principal=User:bob").unwrap();
    let metadata = [shop.record(), bank.record(), deny_cluster("User:eve")];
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
