//! Regression tests for past Apache Kafka vulnerabilities.

use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::image::{AclsImage, Delta, Provenance};
use barnabas_metadata::record::{AccessControlEntryRecord, MetadataRecord};
use barnabas_server::access::{
    Authorizer, Operation, Principal, Requester, Resource, ResourceType, StandardAuthorizer,
};
use barnabas_wire::api::fetch::{FetchPartition, FetchTopic, ReplicaState};
use barnabas_wire::api::{FetchRequest, InitProducerIdRequest};
use barnabas_wire::{ErrorCode, Uuid};

use super::broker::{self, TOPIC, TOPIC_ID};
use crate::support::deny_by_default;

const DENY: i8 = 2;
const ALLOW: i8 = 3;
/// The first version in which the follower's state is a tagged field.
const WITH_REPLICA_STATE: i16 = 15;

/// An ACL for all users.
fn entry(
    id: u8,
    (operation, resource_type): (Operation, ResourceType),
    permission_type: i8,
) -> AccessControlEntryRecord {
    AccessControlEntryRecord {
        id: Uuid([id; 16]),
        resource_type: resource_type.code().cast_signed(),
        resource_name: "*".to_owned(),
        pattern_type: 3,
        principal: "User:*".to_owned(),
        host: "*".to_owned(),
        operation: operation.code().cast_signed(),
        permission_type,
    }
}

fn acls(entries: &[AccessControlEntryRecord]) -> AclsImage {
    let mut delta = Delta::new(&Image::default());
    for entry in entries {
        delta.replay(&MetadataRecord::from(entry.clone())).expect("record should replay");
    }
    delta.finish(Provenance::default()).0.acls
}

fn authorizer(entries: &[AccessControlEntryRecord]) -> Arc<StandardAuthorizer> {
    let authorizer = deny_by_default();
    authorizer.apply(&acls(entries));
    authorizer
}

/// CVE-2018-1288: a follower's fetch reports to the leader what is replicated.
#[tokio::test]
async fn read_permission_does_not_allow_follower_fetch() {
    let read = entry(1, (Operation::Read, ResourceType::Topic), ALLOW);
    let broker =
        broker::start_with(&[read.into()], |node| node.security.authorizer = authorizer(&[])).await;
    for version in [12, 17] {
        for (replica, expected) in
            [(-1, ErrorCode::NONE), (2, ErrorCode::TOPIC_AUTHORIZATION_FAILED)]
        {
            let partitions = vec![FetchPartition::default()];
            let topic = FetchTopic { topic: TOPIC.to_owned(), topic_id: TOPIC_ID, partitions };
            let mut request = FetchRequest { topics: vec![topic], ..FetchRequest::default() };
            if version < WITH_REPLICA_STATE {
                request.replica_id = replica;
            } else {
                request.replica_state = ReplicaState { replica_id: replica, replica_epoch: 1 };
            }
            let response = broker.call(version, &request).await;
            let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
            let codes: Vec<ErrorCode> = partitions.map(|partition| partition.error_code).collect();
            assert_eq!(codes, [expected], "{version}, {replica}");
        }
    }
}

/// CVE-2018-17196: IdempotentWrite must not grant access to transactional IDs.
#[tokio::test]
async fn transactional_id_requires_its_own_acl() {
    let idempotent = entry(1, (Operation::IdempotentWrite, ResourceType::Cluster), ALLOW);
    let write = entry(2, (Operation::Write, ResourceType::Topic), ALLOW);
    let metadata = [idempotent.into(), write.into()];
    let broker =
        broker::start_with(&metadata, |node| node.security.authorizer = authorizer(&[])).await;
    let request = InitProducerIdRequest {
        transactional_id: Some("payments".to_owned()),
        transaction_timeout_ms: 1000,
        ..InitProducerIdRequest::default()
    };
    let response = broker.call(4, &request).await;
    assert_eq!(response.error_code, ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
}

/// CVE-2024-27309: removing an ACL also dropped another ACL of the same resource.
#[test]
fn removing_acl_keeps_other_acls() {
    let topic = |operation| (operation, ResourceType::Topic);
    let entries = [
        entry(1, topic(Operation::Read), DENY),
        entry(2, topic(Operation::Write), DENY),
        entry(3, topic(Operation::Describe), DENY),
        AccessControlEntryRecord { operation: 2, ..entry(4, topic(Operation::Read), ALLOW) },
    ];
    let authorizer = authorizer(&entries);
    let principal = Principal::anonymous();
    let address = [10, 0, 0, 9].into();
    let requester = Requester { principal: &principal, address, client_id: None };
    let allowed = |operation| authorizer.allows(requester, operation, Resource::Topic(TOPIC));
    let operations = [Operation::Read, Operation::Write, Operation::Describe, Operation::Alter];
    assert_eq!(operations.map(allowed), [false, false, false, true]);
    authorizer.apply(&acls(&entries[1..]));
    assert_eq!(operations.map(allowed), [true, false, false, true]);
    authorizer.apply(&acls(&entries[2..]));
    assert_eq!(operations.map(allowed), [true, true, false, true]);
}
