//! Responses to a client without any permissions.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use barnabas_metadata::image::AclsImage;
use barnabas_net::ListenerRole;
use barnabas_server::access::{Authorizer, Operation, Requester, Resource, ResourceType};
use barnabas_server::api::ROUTES;
use barnabas_wire::{ApiKey, ErrorCode};

use super::broker;

/// Denies everything and records each check.
#[derive(Debug, Default)]
struct DenyAll {
    checks: Mutex<BTreeSet<(Operation, ResourceType)>>,
}

impl DenyAll {
    fn deny(&self, operation: Operation, resource_type: ResourceType) -> bool {
        self.checks.lock().expect("lock should not be poisoned").insert((operation, resource_type));
        false
    }
}

impl Authorizer for DenyAll {
    fn allows(&self, _: Requester<'_>, operation: Operation, resource: Resource<'_>) -> bool {
        self.deny(operation, resource.resource_type())
    }

    fn allows_any(&self, _: Requester<'_>, operation: Operation, resources: ResourceType) -> bool {
        self.deny(operation, resources)
    }

    fn has_acls(&self) -> bool {
        true
    }

    fn apply(&self, _: &AclsImage) {}
}

/// Where Apache Kafka reports an authorization failure.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Denial {
    /// In the top-level error code.
    TopLevel(ErrorCode),
    /// In the error code of each requested resource.
    PerResource(ErrorCode),
    /// In both.
    Both(ErrorCode),
    /// Unauthorized resources are silently omitted.
    Omitted,
    /// The API requires no permission.
    Open,
}

/// Returns how Apache Kafka responds to a client without permissions.
pub(super) fn denial(key: ApiKey, version: i16, role: ListenerRole) -> Denial {
    use Denial::{Both, Omitted, Open, PerResource, TopLevel};
    let topic = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    let cluster = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    match key {
        ApiKey::ApiVersions | ApiKey::GetTelemetrySubscriptions => Open,
        // Requires no permission, but the sample lacks a client instance ID.
        ApiKey::PushTelemetry => TopLevel(ErrorCode::INVALID_REQUEST),
        ApiKey::SaslHandshake | ApiKey::SaslAuthenticate => TopLevel(ErrorCode::ILLEGAL_SASL_STATE),
        // Token APIs reject unauthenticated clients regardless of ACLs.
        _ if is_about_tokens(key) => TopLevel(ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED),
        ApiKey::DescribeCluster if role == ListenerRole::Broker => Open,
        ApiKey::ListGroups | ApiKey::ListTransactions => Omitted,
        ApiKey::DescribeLogDirs if version < 3 => Omitted,
        ApiKey::Fetch if role == ListenerRole::Controller && version < 7 => Omitted,
        ApiKey::Fetch if role == ListenerRole::Controller => TopLevel(cluster),
        _ if names_topics(key) => PerResource(topic),
        _ if is_about_groups(key) => group_denial(key, version),
        _ if is_about_transactions(key) => transactional_denial(key, version),
        ApiKey::ElectLeaders if version > 0 => Both(cluster),
        _ if changes_the_cluster(key) || is_about_share_state(key) => PerResource(cluster),
        ApiKey::InitProducerId
        | ApiKey::DescribeAcls
        | ApiKey::DescribeClientQuotas
        | ApiKey::DescribeUserScramCredentials
        | ApiKey::DescribeLogDirs
        | ApiKey::AlterPartitionReassignments
        | ApiKey::ListPartitionReassignments
        | ApiKey::Vote
        | ApiKey::BeginQuorumEpoch
        | ApiKey::EndQuorumEpoch
        | ApiKey::DescribeQuorum
        | ApiKey::AlterPartition
        | ApiKey::UpdateFeatures
        | ApiKey::Envelope
        | ApiKey::FetchSnapshot
        | ApiKey::DescribeCluster
        | ApiKey::BrokerRegistration
        | ApiKey::BrokerHeartbeat
        | ApiKey::UnregisterBroker
        | ApiKey::UnregisterController
        | ApiKey::AllocateProducerIds
        | ApiKey::ControllerRegistration
        | ApiKey::AssignReplicasToDirs
        | ApiKey::ListConfigResources
        | ApiKey::AddRaftVoter
        | ApiKey::RemoveRaftVoter
        | ApiKey::UpdateRaftVoter => TopLevel(cluster),
        other => panic!("{other}: add Apache Kafka's authorization error"),
    }
}

/// Whether each topic of the request has an error of its own.
fn names_topics(key: ApiKey) -> bool {
    matches!(
        key,
        ApiKey::Produce
            | ApiKey::Fetch
            | ApiKey::ListOffsets
            | ApiKey::Metadata
            | ApiKey::CreateTopics
            | ApiKey::DeleteTopics
            | ApiKey::DeleteRecords
            | ApiKey::OffsetForLeaderEpoch
            | ApiKey::DescribeConfigs
            | ApiKey::AlterConfigs
            | ApiKey::IncrementalAlterConfigs
            | ApiKey::CreatePartitions
            | ApiKey::DescribeProducers
            | ApiKey::DescribeTopicPartitions
    )
}

fn is_about_groups(key: ApiKey) -> bool {
    matches!(
        key,
        ApiKey::OffsetCommit
            | ApiKey::OffsetFetch
            | ApiKey::FindCoordinator
            | ApiKey::JoinGroup
            | ApiKey::Heartbeat
            | ApiKey::LeaveGroup
            | ApiKey::SyncGroup
            | ApiKey::DescribeGroups
            | ApiKey::DeleteGroups
            | ApiKey::OffsetDelete
            | ApiKey::ConsumerGroupHeartbeat
            | ApiKey::ConsumerGroupDescribe
            | ApiKey::ShareFetch
            | ApiKey::ShareAcknowledge
            | ApiKey::ShareGroupHeartbeat
            | ApiKey::ShareGroupDescribe
            | ApiKey::DescribeShareGroupOffsets
            | ApiKey::AlterShareGroupOffsets
            | ApiKey::DeleteShareGroupOffsets
            | ApiKey::StreamsGroupHeartbeat
            | ApiKey::StreamsGroupDescribe
            | ApiKey::StreamsGroupTopologyDescriptionUpdate
    )
}

fn group_denial(key: ApiKey, version: i16) -> Denial {
    let code = ErrorCode::GROUP_AUTHORIZATION_FAILED;
    match key {
        ApiKey::OffsetFetch if (2..8).contains(&version) => Denial::TopLevel(code),
        ApiKey::FindCoordinator if version < 4 => Denial::TopLevel(code),
        ApiKey::OffsetCommit
        | ApiKey::OffsetFetch
        | ApiKey::FindCoordinator
        | ApiKey::DescribeGroups
        | ApiKey::ConsumerGroupDescribe
        | ApiKey::ShareGroupDescribe
        | ApiKey::DescribeShareGroupOffsets
        | ApiKey::StreamsGroupDescribe
        | ApiKey::DeleteGroups => Denial::PerResource(code),
        _ => Denial::TopLevel(code),
    }
}

fn group_permissions(key: ApiKey) -> &'static [(Operation, ResourceType)] {
    match key {
        ApiKey::DeleteGroups | ApiKey::OffsetDelete | ApiKey::DeleteShareGroupOffsets => {
            &[(Operation::Delete, ResourceType::Group)]
        }
        ApiKey::OffsetFetch
        | ApiKey::FindCoordinator
        | ApiKey::DescribeGroups
        | ApiKey::ConsumerGroupDescribe
        | ApiKey::ShareGroupDescribe
        | ApiKey::DescribeShareGroupOffsets
        | ApiKey::StreamsGroupDescribe => &[(Operation::Describe, ResourceType::Group)],
        _ => &[(Operation::Read, ResourceType::Group)],
    }
}

fn is_about_transactions(key: ApiKey) -> bool {
    matches!(
        key,
        ApiKey::AddPartitionsToTxn
            | ApiKey::AddOffsetsToTxn
            | ApiKey::EndTxn
            | ApiKey::TxnOffsetCommit
            | ApiKey::DescribeTransactions
    )
}

/// Whether this is an inter-broker request, which needs no transactional ID permission.
fn is_inter_broker(key: ApiKey, version: i16) -> bool {
    key == ApiKey::AddPartitionsToTxn && version >= 4
}

fn transactional_denial(key: ApiKey, version: i16) -> Denial {
    let code = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    match key {
        _ if is_inter_broker(key, version) => {
            Denial::TopLevel(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
        }
        ApiKey::AddOffsetsToTxn | ApiKey::EndTxn => Denial::TopLevel(code),
        _ => Denial::PerResource(code),
    }
}

fn transactional_permissions(key: ApiKey, version: i16) -> &'static [(Operation, ResourceType)] {
    match key {
        _ if is_inter_broker(key, version) => &[(Operation::ClusterAction, ResourceType::Cluster)],
        ApiKey::DescribeTransactions => &[(Operation::Describe, ResourceType::TransactionalId)],
        _ => &[(Operation::Write, ResourceType::TransactionalId)],
    }
}

/// Whether this is a share coordinator API.
fn is_about_share_state(key: ApiKey) -> bool {
    matches!(
        key,
        ApiKey::InitializeShareGroupState
            | ApiKey::ReadShareGroupState
            | ApiKey::WriteShareGroupState
            | ApiKey::DeleteShareGroupState
            | ApiKey::ReadShareGroupStateSummary
    )
}

fn is_about_tokens(key: ApiKey) -> bool {
    matches!(
        key,
        ApiKey::CreateDelegationToken
            | ApiKey::RenewDelegationToken
            | ApiKey::ExpireDelegationToken
            | ApiKey::DescribeDelegationToken
    )
}

fn is_about_telemetry(key: ApiKey) -> bool {
    matches!(key, ApiKey::GetTelemetrySubscriptions | ApiKey::PushTelemetry)
}

/// Whether the API requires a cluster permission but reports errors per resource.
fn changes_the_cluster(key: ApiKey) -> bool {
    matches!(
        key,
        ApiKey::ElectLeaders
            | ApiKey::AlterReplicaLogDirs
            | ApiKey::WriteTxnMarkers
            | ApiKey::AlterUserScramCredentials
            | ApiKey::AlterClientQuotas
            | ApiKey::CreateAcls
            | ApiKey::DeleteAcls
    )
}

/// Returns the permissions that Apache Kafka checks before it denies the request.
pub(super) fn permissions(
    key: ApiKey,
    version: i16,
    role: ListenerRole,
) -> &'static [(Operation, ResourceType)] {
    use Operation::{
        Alter, AlterConfigs, ClusterAction, Create, Delete, Describe, DescribeConfigs,
        IdempotentWrite, Read, Write,
    };
    use ResourceType::{Cluster, Topic};
    match key {
        _ if is_about_transactions(key) => transactional_permissions(key, version),
        _ if is_about_groups(key) => group_permissions(key),
        _ if is_about_share_state(key) => &[(ClusterAction, Cluster)],
        ApiKey::ApiVersions | ApiKey::SaslHandshake | ApiKey::SaslAuthenticate => &[],
        _ if is_about_tokens(key) || is_about_telemetry(key) => &[],
        ApiKey::DescribeCluster if role == ListenerRole::Broker => &[],
        ApiKey::Fetch if role == ListenerRole::Controller => &[(ClusterAction, Cluster)],
        ApiKey::Produce => &[(Write, Topic)],
        ApiKey::Fetch | ApiKey::DescribeProducers => &[(Read, Topic)],
        ApiKey::ListOffsets | ApiKey::Metadata | ApiKey::DescribeTopicPartitions => {
            &[(Describe, Topic)]
        }
        ApiKey::CreateTopics => &[(Create, Cluster), (Create, Topic)],
        ApiKey::DeleteTopics => &[(Delete, Cluster), (Delete, Topic), (Describe, Topic)],
        ApiKey::DeleteRecords => &[(Delete, Topic)],
        ApiKey::CreatePartitions => &[(Alter, Topic)],
        ApiKey::OffsetForLeaderEpoch => &[(ClusterAction, Cluster), (Describe, Topic)],
        ApiKey::DescribeConfigs => &[(DescribeConfigs, Topic)],
        ApiKey::AlterConfigs | ApiKey::IncrementalAlterConfigs => &[(AlterConfigs, Topic)],
        ApiKey::InitProducerId => &[(IdempotentWrite, Cluster), (Write, Topic)],
        ApiKey::ListConfigResources | ApiKey::DescribeClientQuotas => &[(DescribeConfigs, Cluster)],
        ApiKey::AlterClientQuotas => &[(AlterConfigs, Cluster)],
        ApiKey::WriteTxnMarkers => &[(Alter, Cluster), (ClusterAction, Cluster)],
        ApiKey::ListGroups
        | ApiKey::DescribeAcls
        | ApiKey::DescribeUserScramCredentials
        | ApiKey::DescribeLogDirs
        | ApiKey::ListPartitionReassignments
        | ApiKey::DescribeQuorum => &[(Describe, Cluster)],
        ApiKey::ElectLeaders
        | ApiKey::AlterReplicaLogDirs
        | ApiKey::AlterUserScramCredentials
        | ApiKey::CreateAcls
        | ApiKey::DeleteAcls
        | ApiKey::AlterPartitionReassignments
        | ApiKey::UpdateFeatures
        | ApiKey::DescribeCluster
        | ApiKey::UnregisterBroker
        | ApiKey::UnregisterController
        | ApiKey::AddRaftVoter
        | ApiKey::RemoveRaftVoter => &[(Alter, Cluster)],
        ApiKey::Vote
        | ApiKey::BeginQuorumEpoch
        | ApiKey::EndQuorumEpoch
        | ApiKey::AlterPartition
        | ApiKey::Envelope
        | ApiKey::FetchSnapshot
        | ApiKey::BrokerRegistration
        | ApiKey::BrokerHeartbeat
        | ApiKey::AllocateProducerIds
        | ApiKey::ControllerRegistration
        | ApiKey::AssignReplicasToDirs
        | ApiKey::ListTransactions
        | ApiKey::UpdateRaftVoter => &[(ClusterAction, Cluster)],
        other => panic!("{other}: add the permissions that Apache Kafka checks"),
    }
}

/// Returns the top-level and nested error codes of a response.
fn codes(response: &str) -> (BTreeSet<String>, BTreeSet<String>) {
    let (mut top_level, mut inner) = (BTreeSet::new(), BTreeSet::new());
    for line in response.lines() {
        let field = line.trim_start();
        let code = field.strip_prefix("partition_").unwrap_or(field);
        if let Some(code) = code.strip_prefix("error_code: ErrorCode(") {
            let code = code.trim_end_matches("),").to_owned();
            let depth = line.len() - field.len();
            if depth == 4 {
                top_level.insert(code)
            } else {
                inner.insert(code)
            };
        }
    }
    (top_level, inner)
}

#[tokio::test]
async fn every_api_denies_like_apache_kafka() {
    let authorizer = Arc::new(DenyAll::default());
    let broker =
        broker::start(|node| node.security.authorizer = Arc::clone(&authorizer) as _).await;
    let mut checks = 0;
    for role in [ListenerRole::Broker, ListenerRole::Controller] {
        for route in ROUTES.iter().filter(|route| route.is_served_on(role)) {
            for version in route.versions().iter() {
                let key = route.key();
                let response = broker.sample_response(role, key, version).await;
                let (top_level, inner) = codes(&response);
                let is = |found: &BTreeSet<String>, code: ErrorCode| {
                    found.iter().eq([&code.to_string()])
                };
                let is_none = top_level.iter().chain(&inner).all(|code| code == "NONE");
                let expected = denial(key, version, role);
                let is_denied = match expected {
                    Denial::TopLevel(code) => is(&top_level, code) && inner.is_empty(),
                    Denial::PerResource(code) => {
                        is(&inner, code) && top_level.iter().all(|it| it == "NONE")
                    }
                    Denial::Both(code) => is(&top_level, code) && is(&inner, code),
                    Denial::Omitted | Denial::Open => is_none,
                };
                assert!(is_denied, "{key} {version}, {role:?}, {expected:?}: {response}");
                let checked = std::mem::take(
                    &mut *authorizer.checks.lock().expect("lock should not be poisoned"),
                );
                let permissions = permissions(key, version, role).iter().copied().collect();
                assert_eq!(checked, permissions, "{key} {version}, {role:?}");
                checks += 1;
            }
        }
    }
    assert!(checks > ROUTES.len());
}

/// Tools such as MirrorMaker always query ACLs, and tolerate SECURITY_DISABLED.
#[tokio::test]
async fn acl_apis_return_security_disabled_without_authorizer() {
    let broker = broker::start(|_| {}).await;
    for key in [ApiKey::DescribeAcls, ApiKey::CreateAcls, ApiKey::DeleteAcls] {
        let route =
            ROUTES.iter().find(|route| route.key() == key).expect("request should be accepted");
        for version in route.versions().iter() {
            let response = broker.sample_response(ListenerRole::Broker, key, version).await;
            let (top_level, inner) = codes(&response);
            let errors: Vec<_> = top_level.union(&inner).collect();
            assert_eq!(errors, ["SECURITY_DISABLED"], "{key} {version}: {response}");
        }
    }
}
