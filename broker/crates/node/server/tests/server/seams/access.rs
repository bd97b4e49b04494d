//! The answers to a client that may do nothing at all.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use barnabas_metadata::image::AclsImage;
use barnabas_net::ListenerRole;
use barnabas_server::access::{Authorizer, Operation, Requester, Resource, ResourceType};
use barnabas_server::api::ROUTES;
use barnabas_wire::{ApiKey, ErrorCode};

use super::broker::Broker;

/// Refuses everything, and remembers what it was asked for.
#[derive(Debug, Default)]
struct DenyAll {
    asked: Mutex<BTreeSet<(Operation, ResourceType)>>,
}

impl DenyAll {
    fn refuse(&self, operation: Operation, resource_type: ResourceType) -> bool {
        self.asked.lock().expect("no test panicked").insert((operation, resource_type));
        false
    }
}

impl Authorizer for DenyAll {
    fn allows(&self, _: Requester<'_>, operation: Operation, resource: Resource<'_>) -> bool {
        self.refuse(operation, resource.resource_type())
    }

    fn allows_any(&self, _: Requester<'_>, operation: Operation, resources: ResourceType) -> bool {
        self.refuse(operation, resources)
    }

    fn has_acls(&self) -> bool {
        true
    }

    fn apply(&self, _: &AclsImage) {}
}

/// Where Apache Kafka reports a refusal.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Refusal {
    /// In the response's own error code.
    Whole(ErrorCode),
    /// In that of each thing that the request names.
    Each(ErrorCode),
    /// In both.
    Both(ErrorCode),
    /// Nowhere: what may not be seen is left out.
    Omitted,
    /// Everybody may ask.
    Open,
}

/// Apache Kafka's refusal of an API that is asked by somebody without any rights.
pub(super) fn refusal(key: ApiKey, version: i16, role: ListenerRole) -> Refusal {
    use Refusal::{Both, Each, Omitted, Open, Whole};
    let topic = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    let cluster = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    match key {
        ApiKey::ApiVersions | ApiKey::GetTelemetrySubscriptions => Open,
        // Everybody may, but not without an instance id.
        ApiKey::PushTelemetry => Whole(ErrorCode::INVALID_REQUEST),
        ApiKey::SaslHandshake | ApiKey::SaslAuthenticate => Whole(ErrorCode::ILLEGAL_SASL_STATE),
        // Whoever has not said who it is gets none, whatever its rights are.
        _ if is_about_tokens(key) => Whole(ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED),
        ApiKey::DescribeCluster if role == ListenerRole::Broker => Open,
        ApiKey::ListGroups | ApiKey::ListTransactions => Omitted,
        ApiKey::DescribeLogDirs if version < 3 => Omitted,
        ApiKey::Fetch if role == ListenerRole::Controller && version < 7 => Omitted,
        ApiKey::Fetch if role == ListenerRole::Controller => Whole(cluster),
        _ if names_topics(key) => Each(topic),
        _ if is_about_groups(key) => group_refusal(key, version),
        _ if is_about_transactions(key) => transactional_refusal(key, version),
        ApiKey::ElectLeaders if version > 0 => Both(cluster),
        _ if changes_the_cluster(key) || is_about_share_state(key) => Each(cluster),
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
        | ApiKey::AllocateProducerIds
        | ApiKey::ControllerRegistration
        | ApiKey::AssignReplicasToDirs
        | ApiKey::ListConfigResources
        | ApiKey::AddRaftVoter
        | ApiKey::RemoveRaftVoter
        | ApiKey::UpdateRaftVoter => Whole(cluster),
        other => panic!("{other}: say how Apache Kafka refuses it"),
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
    )
}

fn group_refusal(key: ApiKey, version: i16) -> Refusal {
    let code = ErrorCode::GROUP_AUTHORIZATION_FAILED;
    match key {
        ApiKey::OffsetFetch if (2..8).contains(&version) => Refusal::Whole(code),
        ApiKey::FindCoordinator if version < 4 => Refusal::Whole(code),
        ApiKey::OffsetCommit
        | ApiKey::OffsetFetch
        | ApiKey::FindCoordinator
        | ApiKey::DescribeGroups
        | ApiKey::ConsumerGroupDescribe
        | ApiKey::ShareGroupDescribe
        | ApiKey::DescribeShareGroupOffsets
        | ApiKey::StreamsGroupDescribe
        | ApiKey::DeleteGroups => Refusal::Each(code),
        _ => Refusal::Whole(code),
    }
}

fn group_rights(key: ApiKey) -> &'static [(Operation, ResourceType)] {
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

/// Whether it is a request of a broker, which needs no right to a transactional id.
fn is_of_broker(key: ApiKey, version: i16) -> bool {
    key == ApiKey::AddPartitionsToTxn && version >= 4
}

fn transactional_refusal(key: ApiKey, version: i16) -> Refusal {
    let code = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    match key {
        _ if is_of_broker(key, version) => Refusal::Whole(ErrorCode::CLUSTER_AUTHORIZATION_FAILED),
        ApiKey::AddOffsetsToTxn | ApiKey::EndTxn => Refusal::Whole(code),
        _ => Refusal::Each(code),
    }
}

fn transactional_rights(key: ApiKey, version: i16) -> &'static [(Operation, ResourceType)] {
    match key {
        _ if is_of_broker(key, version) => &[(Operation::ClusterAction, ResourceType::Cluster)],
        ApiKey::DescribeTransactions => &[(Operation::Describe, ResourceType::TransactionalId)],
        _ => &[(Operation::Write, ResourceType::TransactionalId)],
    }
}

/// Whether brokers ask share coordinators for it.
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

/// Whether each thing that is to be changed has an error of its own, and needs a right on the
/// cluster.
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

/// The rights that Apache Kafka looks for, until it refuses the request.
pub(super) fn rights(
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
        _ if is_about_transactions(key) => transactional_rights(key, version),
        _ if is_about_groups(key) => group_rights(key),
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
        other => panic!("{other}: say which rights Apache Kafka looks for"),
    }
}

/// The error codes of a response: its own, and those of what is in it.
fn codes(response: &str) -> (BTreeSet<String>, BTreeSet<String>) {
    let (mut own, mut inner) = (BTreeSet::new(), BTreeSet::new());
    for line in response.lines() {
        let field = line.trim_start();
        let code = field.strip_prefix("partition_").unwrap_or(field);
        if let Some(code) = code.strip_prefix("error_code: ErrorCode(") {
            let code = code.trim_end_matches("),").to_owned();
            let depth = line.len() - field.len();
            if depth == 4 {
                own.insert(code)
            } else {
                inner.insert(code)
            };
        }
    }
    (own, inner)
}

#[tokio::test]
async fn every_api_refuses_as_apache_kafka_does() {
    let authorizer = Arc::new(DenyAll::default());
    let broker =
        Broker::start(|node| node.security.authorizer = Arc::clone(&authorizer) as _).await;
    let mut asked = 0;
    for role in [ListenerRole::Broker, ListenerRole::Controller] {
        for route in ROUTES.iter().filter(|route| route.is_served_on(role)) {
            for version in route.versions().iter() {
                let key = route.key();
                let response = broker.ask(role, key, version).await;
                let (own, inner) = codes(&response);
                let is = |found: &BTreeSet<String>, code: ErrorCode| {
                    found.iter().eq([&code.to_string()])
                };
                let is_none = own.iter().chain(&inner).all(|code| code == "NONE");
                let expected = refusal(key, version, role);
                let refuses = match expected {
                    Refusal::Whole(code) => is(&own, code) && inner.is_empty(),
                    Refusal::Each(code) => is(&inner, code) && own.iter().all(|it| it == "NONE"),
                    Refusal::Both(code) => is(&own, code) && is(&inner, code),
                    Refusal::Omitted | Refusal::Open => is_none,
                };
                assert!(refuses, "{key} {version}, {role:?}, {expected:?}: {response}");
                let looked = std::mem::take(&mut *authorizer.asked.lock().expect("locked"));
                let rights = rights(key, version, role).iter().copied().collect();
                assert_eq!(looked, rights, "{key} {version}, {role:?}");
                asked += 1;
            }
        }
    }
    assert!(asked > ROUTES.len());
}

/// Tools such as MirrorMaker ask for ACLs of every cluster, and go on when there is no authorizer.
#[tokio::test]
async fn without_an_authorizer_there_are_no_acls_as_in_apache_kafka() {
    let broker = Broker::start(|_| {}).await;
    for key in [ApiKey::DescribeAcls, ApiKey::CreateAcls, ApiKey::DeleteAcls] {
        let route = ROUTES.iter().find(|route| route.key() == key).expect("it is served");
        for version in route.versions().iter() {
            let response = broker.ask(ListenerRole::Broker, key, version).await;
            let (own, inner) = codes(&response);
            let errors: Vec<_> = own.union(&inner).collect();
            assert_eq!(errors, ["SECURITY_DISABLED"], "{key} {version}: {response}");
        }
    }
}
