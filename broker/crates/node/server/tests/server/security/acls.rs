//! Every API with matching and non-matching ACLs.

use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::image::AclsImage;
use barnabas_metadata::record::RemoveAccessControlEntryRecord;
use barnabas_net::ListenerRole;
use barnabas_server::Node;
use barnabas_server::access::{Authorizer, Operation, ResourceType};
use barnabas_server::api::ROUTES;
use barnabas_wire::api::fetch::{FetchPartition, FetchRequest, FetchTopic};
use barnabas_wire::{ApiKey, ErrorCode};

use super::access::{Denial, denial, permissions};
use super::broker::{self, TOPIC, TOPIC_ID};
use crate::support::{deny_by_default, records};

/// Permissions that a request needs after its top-level authorization succeeds.
fn additional_permissions(key: ApiKey) -> &'static [(Operation, ResourceType)] {
    match key {
        ApiKey::OffsetCommit | ApiKey::OffsetDelete => &[(Operation::Read, ResourceType::Topic)],
        ApiKey::AddOffsetsToTxn => &[(Operation::Read, ResourceType::Group)],
        ApiKey::TxnOffsetCommit => {
            &[(Operation::Read, ResourceType::Group), (Operation::Read, ResourceType::Topic)]
        }
        ApiKey::OffsetFetch => &[(Operation::Describe, ResourceType::Topic)],
        _ => &[],
    }
}

/// Builds ACLs that grant a principal permissions on wildcard resources.
fn grant(
    permissions: impl Iterator<Item = (Operation, ResourceType)>,
    principal: &str,
    host: &str,
) -> AclsImage {
    let acls = (1..).zip(permissions).map(|(id, (operation, resource_type))| {
        records::only_for(principal, host, records::grant(id, operation, resource_type, "*"))
    });
    records::replay(&Image::default(), &Vec::from_iter(acls)).0.acls
}

fn enforce_acls(node: &mut Node) {
    node.security.authorizer = deny_by_default();
}

#[tokio::test]
async fn apis_require_same_acls_as_apache_kafka() {
    let authorizer = deny_by_default();
    let broker =
        broker::start(|node| node.security.authorizer = Arc::clone(&authorizer) as _).await;
    for role in [ListenerRole::Broker, ListenerRole::Controller] {
        for route in ROUTES.iter().filter(|route| route.is_served_on(role)) {
            let (key, version) = (route.key(), route.versions().max);
            let is_silent = permissions(key, version, role).is_empty()
                || matches!(denial(key, version, role), Denial::Omitted | Denial::Open);
            for (user, host, is_match) in [
                ("User:ANONYMOUS", "10.0.0.9", true),
                ("User:*", "*", true),
                ("User:other", "*", false),
                ("User:ANONYMOUS", "10.0.0.8", false),
            ] {
                let needed = permissions(key, version, role)
                    .iter()
                    .chain(additional_permissions(key))
                    .copied();
                authorizer.apply(&grant(needed, user, host));
                let response = broker.sample_response(role, key, version).await;
                let is_denied = response.contains("AUTHORIZATION_FAILED");
                let expected = !is_match && !is_silent;
                assert_eq!(is_denied, expected, "{key}, {role:?}, {user} {host}: {response}");
            }
        }
    }
}

#[tokio::test]
async fn revoked_acl_applies_to_idle_partition() {
    let granted = records::grant(1, Operation::Read, ResourceType::Topic, TOPIC);
    let revoked = RemoveAccessControlEntryRecord { id: granted.id };
    let broker = broker::start_with(&[granted.into()], enforce_acls).await;
    let partitions = vec![FetchPartition::default()];
    let topics = vec![FetchTopic { topic_id: TOPIC_ID, partitions, ..FetchTopic::default() }];
    let mut next = FetchRequest { session_epoch: 0, topics, ..FetchRequest::default() };
    let mut fetch = async || {
        let response = broker.local("PLAINTEXT", ListenerRole::Broker).call(13, &next).await;
        (next.session_id, next.topics) = (response.session_id, Vec::new());
        next.session_epoch += 1;
        response.responses
    };
    for _ in 0..4 {
        fetch().await;
    }
    assert_eq!(broker.node.replicas.sessions.lock().unwrap().idle_partitions(), 1);
    broker.commit(&[revoked.into()]).await;
    let denied = fetch().await;
    assert_eq!(denied[0].partitions[0].error_code, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
}

#[tokio::test]
async fn revoked_acl_applies_to_implicit_session() {
    let granted = records::grant(1, Operation::Read, ResourceType::Topic, TOPIC);
    let revoked = RemoveAccessControlEntryRecord { id: granted.id };
    let broker = broker::start_with(&[granted.into()], enforce_acls).await;
    let partitions = vec![FetchPartition::default(); 8];
    let topics = vec![FetchTopic { topic_id: TOPIC_ID, partitions, ..FetchTopic::default() }];
    let request = FetchRequest { topics, ..FetchRequest::default() };
    let fetch = async || broker.call(13, &request).await.responses[0].partitions[0].error_code;
    for _ in 0..4 {
        assert_eq!(fetch().await, ErrorCode::NONE);
    }
    broker.commit(&[revoked.into()]).await;
    assert_eq!(fetch().await, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
}
