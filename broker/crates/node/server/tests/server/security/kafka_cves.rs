//! Regression tests for past Apache Kafka vulnerabilities.

use barnabas_metadata::Image;
use barnabas_metadata::image::AclsImage;
use barnabas_metadata::record::{AccessControlEntryRecord, MetadataRecord};
use barnabas_server::access::{
    Authorizer, Operation, Principal, Requester, Resource, ResourceType,
};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::FetchRequest;
use barnabas_wire::api::fetch::{FetchPartition, FetchTopic, ReplicaState};

use super::broker::{self, TOPIC, TOPIC_ID};
use crate::support::{deny_by_default, records, requests};

const DENY: i8 = 2;
/// The first version in which the follower's state is a tagged field.
const WITH_REPLICA_STATE: i16 = 15;

fn acls(entries: &[AccessControlEntryRecord]) -> AclsImage {
    let entries = Vec::from_iter(entries.iter().cloned().map(MetadataRecord::from));
    records::replay(&Image::default(), &entries).0.acls
}

/// CVE-2018-1288: a follower's fetch reports to the leader what is replicated.
#[tokio::test]
async fn read_permission_does_not_allow_follower_fetch() {
    let read = records::grant(1, Operation::Read, ResourceType::Topic, "*");
    let broker =
        broker::start_with(&[read.into()], |node| node.security.authorizer = deny_by_default())
            .await;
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
    let idempotent = records::grant(1, Operation::IdempotentWrite, ResourceType::Cluster, "*");
    let write = records::grant(2, Operation::Write, ResourceType::Topic, "*");
    let metadata = [idempotent.into(), write.into()];
    let broker =
        broker::start_with(&metadata, |node| node.security.authorizer = deny_by_default()).await;
    let request = requests::init_producer_id("payments", 1000);
    let response = broker.call(4, &request).await;
    assert_eq!(response.error_code, ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
}

/// CVE-2024-27309: removing an ACL also dropped another ACL of the same resource.
#[test]
fn removing_acl_keeps_other_acls() {
    let allow = |id, operation| records::grant(id, operation, ResourceType::Topic, "*");
    let deny =
        |id, operation| AccessControlEntryRecord { permission_type: DENY, ..allow(id, operation) };
    let entries = [
        deny(1, Operation::Read),
        deny(2, Operation::Write),
        deny(3, Operation::Describe),
        AccessControlEntryRecord { operation: 2, ..allow(4, Operation::Read) },
    ];
    let authorizer = deny_by_default();
    authorizer.apply(&acls(&entries));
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
