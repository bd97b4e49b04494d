//! Data directories of 0.2.0 (52bb32e), written by librdkafka and Kafka's tools.
//!
//! The archive has the same directory twice: `killed` is a copy from the running broker, `stopped`
//! is the state after SIGTERM. The metadata log starts above offset 0, behind a snapshot. Besides
//! what every archive contains, it has:
//!
//! * topic `ledger` with a committed, an aborted and an open transaction of `bookkeeper`, which
//!   also commit the offsets 2, 1 and 3 for the group `exactly-once`
//! * topic `state`, compacted, with a tombstone
//! * `billing`, a group of the consumer protocol, and `workers`, a share group that read `orders`
//! * a SCRAM credential, an ACL and a quota for `alice`

use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_describe::ConsumerGroupDescribeRequest;
use barnabas_wire::api::describe_acls::DescribeAclsRequest;
use barnabas_wire::api::describe_client_quotas::DescribeClientQuotasRequest;
use barnabas_wire::api::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsResponse,
};
use barnabas_wire::api::describe_user_scram_credentials::DescribeUserScramCredentialsRequest;
use barnabas_wire::api::init_producer_id::InitProducerIdResponse;

use super::{KEEP_OFFSETS, assert_orders_and_offsets, fetch, unpack, values};
use crate::start;
use crate::support::client::Client;
use crate::support::requests;

const ARCHIVE: &[u8] = include_bytes!("../release-52bb32e.tar.gz");
const TOPIC_ID: &str = "6wtbeyY_RWa9OubeDLAaaw";
const SETTINGS: [&str; 3] = [
    KEEP_OFFSETS,
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
];
/// Wire values of ACL fields and SCRAM mechanisms.
const ANY: i8 = 1;
const READ: i8 = 3;
const ALLOW: i8 = 3;
const SCRAM_SHA_512: i8 = 2;

#[test]
fn reads_cleanly_stopped_directory() {
    assert_intact("stopped");
}

#[test]
fn reads_directory_of_killed_broker() {
    assert_intact("killed");
}

fn assert_intact(name: &str) {
    let dir = tempfile::tempdir().expect("temp dir should be created");
    unpack(ARCHIVE, dir.path());
    // The second start reads what this release wrote.
    for _ in 0..2 {
        let (mut broker, mut client) = start(&dir.path().join(name), &[], &SETTINGS);
        assert_transactions(&mut client);
        assert_orders_and_offsets(&mut client, TOPIC_ID);
        assert_eq!(values(&mut client, "state", 0), ["new", "null", "last"]);
        assert_groups(&mut client);
        assert_user(&mut client);
        assert_feature_levels(&mut client);
        assert_eq!(broker.terminate(), Some(0));
    }
}

/// The open transaction is aborted, by its timeout or by the next instance of its producer.
fn assert_transactions(client: &mut Client) {
    let request = requests::init_producer_id("bookkeeper", 60_000);
    let error = |response: &InitProducerIdResponse| match response.error_code {
        ErrorCode::CONCURRENT_TRANSACTIONS => ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
        other => other,
    };
    assert_eq!(client.call_with_retry(&request, error).error_code, ErrorCode::NONE);
    assert_eq!(values(client, "ledger", 0), ["committed", "aborted", "open"]);
    // Each record is followed by its marker.
    for offset in [2, 4] {
        let aborted = fetch(client, "ledger", 0, offset)
            .aborted_transactions
            .expect("response should list aborted transactions");
        assert!(aborted.iter().any(|it| it.first_offset == offset), "{aborted:?}");
    }
    let aborted = fetch(client, "ledger", 0, 0).aborted_transactions.unwrap_or_default();
    assert!(aborted.iter().all(|it| it.first_offset != 0), "{aborted:?}");
}

fn assert_groups(client: &mut Client) {
    let request = ConsumerGroupDescribeRequest {
        group_ids: vec!["billing".into()],
        ..ConsumerGroupDescribeRequest::default()
    };
    let group =
        client.call_with_retry(&request, |response| response.groups[0].error_code).groups.remove(0);
    assert_eq!((group.error_code, group.group_state.as_str()), (ErrorCode::NONE, "Empty"));

    let group = DescribeShareGroupOffsetsRequestGroup { group_id: "workers".into(), topics: None };
    let request = DescribeShareGroupOffsetsRequest { groups: vec![group] };
    let error = |response: &DescribeShareGroupOffsetsResponse| {
        let partitions = response.groups[0].topics.iter().flat_map(|topic| &topic.partitions);
        let mut errors = partitions.map(|partition| partition.error_code);
        errors.find(|error| *error != ErrorCode::NONE).unwrap_or(response.groups[0].error_code)
    };
    let topic = client.call_with_retry(&request, error).groups.remove(0).topics.remove(0);
    assert_eq!((topic.topic_name.as_str(), topic.partitions.len()), ("orders", 2));
    // All records were acknowledged; the start offset had not been advanced yet.
    for partition in &topic.partitions {
        assert_eq!((partition.start_offset, partition.lag), (0, 0), "{partition:?}");
    }
}

fn assert_user(client: &mut Client) {
    let user =
        client.call_latest(&DescribeUserScramCredentialsRequest { users: None }).results.remove(0);
    let credential = &user.credential_infos[0];
    assert_eq!(user.user, "alice");
    assert_eq!((credential.mechanism, credential.iterations), (SCRAM_SHA_512, 8192));

    let all = DescribeAclsRequest {
        resource_type_filter: ANY,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    };
    let resource = client.call_latest(&all).resources.remove(0);
    let acl = &resource.acls[0];
    assert_eq!((resource.resource_name.as_str(), acl.principal.as_str()), ("orders", "User:alice"));
    assert_eq!((acl.operation, acl.permission_type), (READ, ALLOW));

    let quotas = client
        .call_latest(&DescribeClientQuotasRequest::default())
        .entries
        .expect("response should have entries");
    assert_eq!(quotas[0].entity[0].entity_name.as_deref(), Some("alice"));
    let quota = &quotas[0].values[0];
    assert_eq!(format!("{}={}", quota.key, quota.value), "producer_byte_rate=1024");
}

/// Only the user raises Kafka's levels.
fn assert_feature_levels(client: &mut Client) {
    let mut level = |name: &str| client.feature_level(name);
    assert_eq!(["metadata.version", "share.version"].map(&mut level), [Some(30), Some(1)]);
    assert_eq!(level("barnabas.format.version"), Some(1));
}
