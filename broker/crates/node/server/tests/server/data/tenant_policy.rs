//! Automatic topic creation under a tenant's policy.

use barnabas_metadata::tenant::{Limit, Tenant, TopicPolicy};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::metadata::{MetadataRequest, MetadataRequestTopic};

use super::server;
use crate::support::usage::tenant;
use crate::support::{Broker, TIMEOUT, records};

const CREATED: ErrorCode = ErrorCode::NONE;
const REJECTED: ErrorCode = ErrorCode::POLICY_VIOLATION;

/// Requests metadata until no creation is pending, and returns the error code of each topic.
async fn auto_create(server: &Broker, names: &[&str]) -> Vec<ErrorCode> {
    let topic =
        |name: &&str| MetadataRequestTopic { name: Some((*name).to_owned()), ..Default::default() };
    let topics = Some(names.iter().map(topic).collect());
    let request = MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() };
    let mut client = server.connect().await;
    let retries = async {
        loop {
            let mut topics = client.call(12, &request).await.topics;
            topics
                .sort_by_key(|it| names.iter().position(|name| it.name.as_deref() == Some(*name)));
            let codes: Vec<ErrorCode> = topics.iter().map(|it| it.error_code).collect();
            if !codes.contains(&ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) {
                return codes;
            }
        }
    };
    tokio::time::timeout(TIMEOUT, retries).await.expect("creation should end")
}

#[tokio::test]
async fn auto_creation_stops_at_limit_until_it_is_raised() {
    for limit in [Limit::Topics, Limit::Partitions] {
        let server = server::start(1, &[]).await;
        server.commit(&[tenant("shop.", limit, 1)]).await;
        let names = ["other", "shop.a", "shop.b"];
        assert_eq!(auto_create(&server, &names).await, [CREATED, CREATED, REJECTED]);
        assert!(server.quorum.image().await.topics.by_name("shop.b").is_none());
        server.commit(&[tenant("shop.", limit, 2)]).await;
        assert_eq!(auto_create(&server, &names).await, [CREATED; 3]);
    }
}

#[tokio::test]
async fn auto_creation_cannot_bypass_retention_limit() {
    let server = server::start(1, &[]).await;
    server.commit(&[tenant("shop.", Limit::StorageBytes, 1 << 40)]).await;
    assert_eq!(auto_create(&server, &["shop.a"]).await, [REJECTED]);
}

#[tokio::test]
async fn auto_creation_follows_replication_bounds_and_brokers() {
    let server = server::start(1, &[]).await;
    for id in 2..=4 {
        server.commit(&[records::broker(id, "127.0.0.1", 9092).into()]).await;
    }
    let policy =
        TopicPolicy { min_replicas: Some(2), brokers: Some(vec![2, 4]), ..Default::default() };
    let topic_prefixes = vec!["shop.".to_owned()];
    let shop = Tenant { name: "shop".into(), topic_prefixes, policy, ..Tenant::default() };
    server.commit(&[shop.record()]).await;
    assert_eq!(auto_create(&server, &["shop.a"]).await, [CREATED]);
    let image = server.quorum.image().await;
    let replicas = &image.topics.by_name("shop.a").unwrap().partition(0).unwrap().replicas;
    assert!(matches!(replicas[..], [2, 4] | [4, 2]), "{replicas:?}");
}
