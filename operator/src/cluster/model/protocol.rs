//! Serves the admin requests of a reconciliation from [`Kafka`].

use barnabas_crds::cluster::{METADATA_VERSION, MetadataVersion};
use barnabas_wire::api::{
    add_raft_voter as add_voter, alter_partition_reassignments as reassign, api_versions,
    create_topics, delete_topics, describe_cluster, describe_configs, describe_quorum as quorum,
    elect_leaders, incremental_alter_configs as alter_configs,
    list_partition_reassignments as list_moves, metadata, remove_raft_voter as remove_voter,
    unregister_broker,
};
use barnabas_wire::{ApiKey, ErrorCode};
use bytes::Bytes;

use super::kafka::{Kafka, MIN_ISR};
use crate::fake::broker::{self, Call, finalized};

const READS: [ApiKey; 8] = [
    ApiKey::ApiVersions,
    ApiKey::SaslHandshake,
    ApiKey::Metadata,
    ApiKey::DescribeCluster,
    ApiKey::DescribeQuorum,
    ApiKey::DescribeConfigs,
    ApiKey::ListPartitionReassignments,
    ApiKey::CreateTopics,
];
pub(super) const WRITES: [ApiKey; 6] = [
    ApiKey::IncrementalAlterConfigs,
    ApiKey::AlterPartitionReassignments,
    ApiKey::ElectLeaders,
    ApiKey::AddRaftVoter,
    ApiKey::RemoveRaftVoter,
    ApiKey::UnregisterBroker,
];

/// Returns `None` to close the connection.
pub(super) fn respond(kafka: &mut Kafka, call: &Call) -> Option<Bytes> {
    let key = call.key();
    if WRITES.contains(&key) {
        kafka.leader.filter(|_| !kafka.drops_writes)?;
    }
    let had_leader = kafka.leader.is_some();
    let frame = match key {
        ApiKey::ApiVersions => call.reply(&versions(kafka)),
        ApiKey::UpdateFeatures => {
            call.reply(&kafka.extensions.as_mut().unwrap().update(&call.request()))
        }
        ApiKey::Metadata => call.reply(&topics(kafka)),
        ApiKey::DescribeCluster => call.reply(&brokers(kafka)),
        ApiKey::DescribeQuorum => call.reply(&voters(kafka)),
        ApiKey::DescribeConfigs => call.reply(&configs(kafka, &call.request())),
        ApiKey::ListPartitionReassignments => call.reply(&moves(kafka)),
        ApiKey::CreateTopics => call.reply(&validate_topic(kafka, &call.request())),
        ApiKey::DeleteTopics => call.reply(&delete_topics::DeleteTopicsResponse::default()),
        ApiKey::IncrementalAlterConfigs => call.reply(&alter(kafka, &call.request())),
        ApiKey::AlterPartitionReassignments => call.reply(&start_moves(kafka, &call.request())),
        ApiKey::ElectLeaders => call.reply(&elect(kafka, &call.request())),
        ApiKey::AddRaftVoter => {
            let request: add_voter::AddRaftVoterRequest = call.request();
            assert!(kafka.voters.insert(request.voter_id));
            call.reply(&add_voter::AddRaftVoterResponse::default())
        }
        ApiKey::RemoveRaftVoter => {
            let request: remove_voter::RemoveRaftVoterRequest = call.request();
            assert!(kafka.voters.remove(&request.voter_id));
            call.reply(&remove_voter::RemoveRaftVoterResponse::default())
        }
        ApiKey::UnregisterBroker => {
            let request: unregister_broker::UnregisterBrokerRequest = call.request();
            assert!(
                kafka.brokers.remove(&request.broker_id)
                    && !kafka.running.contains(&request.broker_id)
            );
            call.reply(&unregister_broker::UnregisterBrokerResponse::default())
        }
        other => panic!("unexpected {other:?}"),
    };
    kafka.update();
    assert!(kafka.leader.is_some() || !had_leader, "{key:?} lost the quorum");
    Some(frame)
}

fn versions(kafka: &Kafka) -> api_versions::ApiVersionsResponse {
    let keys =
        READS.into_iter().chain(WRITES).chain([ApiKey::DeleteTopics, ApiKey::UpdateFeatures]);
    let mut response = broker::versions(keys);
    let level = MetadataVersion::LATEST_PRODUCTION.level();
    response.finalized_features.push(finalized(METADATA_VERSION, level));
    if let Some(extensions) = &kafka.extensions {
        extensions.advertise(&mut response);
    }
    response
}

fn topics(kafka: &Kafka) -> metadata::MetadataResponse {
    let topics = kafka.partitions.chunk_by(|a, b| a.topic == b.topic).map(|all| {
        let partitions = all.iter().map(|it| metadata::MetadataResponsePartition {
            partition_index: it.index,
            leader_id: it.leader.unwrap_or(-1),
            replica_nodes: it.replicas.clone(),
            isr_nodes: it.isr.clone(),
            ..Default::default()
        });
        metadata::MetadataResponseTopic {
            name: Some(all[0].topic.to_string()),
            partitions: partitions.collect(),
            ..Default::default()
        }
    });
    metadata::MetadataResponse { topics: topics.collect(), ..Default::default() }
}

fn brokers(kafka: &Kafka) -> describe_cluster::DescribeClusterResponse {
    let brokers = kafka.brokers.iter().map(|id| describe_cluster::DescribeClusterBroker {
        broker_id: *id,
        rack: Some(kafka.zone(*id).to_owned()),
        is_fenced: !kafka.running.contains(id),
        ..Default::default()
    });
    describe_cluster::DescribeClusterResponse { brokers: brokers.collect(), ..Default::default() }
}

fn voters(kafka: &Kafka) -> quorum::DescribeQuorumResponse {
    let state = |id: &i32| quorum::ReplicaState {
        replica_id: *id,
        last_caught_up_timestamp: if kafka.running.contains(id) { 0 } else { -1 },
        ..Default::default()
    };
    let partition = kafka.leader.map(|leader_id| quorum::ResponsePartitionData {
        leader_id,
        current_voters: kafka.voters.iter().map(state).collect(),
        observers: kafka.running.difference(&kafka.voters).map(state).collect(),
        ..Default::default()
    });
    let topic =
        quorum::ResponseTopicData { partitions: Vec::from_iter(partition), ..Default::default() };
    quorum::DescribeQuorumResponse { topics: vec![topic], ..Default::default() }
}

fn configs(
    kafka: &Kafka,
    request: &describe_configs::DescribeConfigsRequest,
) -> describe_configs::DescribeConfigsResponse {
    let results = request.resources.iter().map(|it| {
        let mut all = kafka.configs.get(&it.resource_name).cloned().unwrap_or_default();
        // Set on a topic, for all brokers, or for one.
        let config_source = match (it.resource_type, it.resource_name.as_str()) {
            (2, _) => 1,
            (_, "") => 3,
            _ => 2,
        };
        if config_source == 1 {
            all.insert("min.insync.replicas".to_owned(), MIN_ISR.to_string());
            all.entry("unclean.leader.election.enable".to_owned()).or_insert(false.to_string());
        }
        all.retain(|name, _| it.configuration_keys.as_ref().is_none_or(|it| it.contains(name)));
        let configs =
            all.into_iter().map(|(name, value)| describe_configs::DescribeConfigsResourceResult {
                name,
                value: Some(value),
                config_source,
                ..Default::default()
            });
        describe_configs::DescribeConfigsResult {
            resource_name: it.resource_name.clone(),
            configs: configs.collect(),
            ..Default::default()
        }
    });
    describe_configs::DescribeConfigsResponse { results: results.collect(), ..Default::default() }
}

fn alter(
    kafka: &mut Kafka,
    request: &alter_configs::IncrementalAlterConfigsRequest,
) -> alter_configs::IncrementalAlterConfigsResponse {
    for resource in &request.resources {
        let configs = kafka.configs.entry(resource.resource_name.clone()).or_default();
        for it in &resource.configs {
            configs.remove(&it.name);
            configs.extend(it.value.clone().map(|value| (it.name.clone(), value)));
        }
    }
    kafka.configs.retain(|_, it| !it.is_empty());
    Default::default()
}

fn moves(kafka: &Kafka) -> list_moves::ListPartitionReassignmentsResponse {
    let all: Vec<_> = kafka.targets.iter().map(|(at, to)| (&kafka.partitions[*at], to)).collect();
    let topics = all.chunk_by(|a, b| a.0.topic == b.0.topic).map(|all| {
        let partitions = all.iter().map(|(it, to)| list_moves::OngoingPartitionReassignment {
            partition_index: it.index,
            replicas: it.replicas.clone(),
            adding_replicas: it.adding.clone(),
            removing_replicas: it.replicas.iter().copied().filter(|id| !to.contains(id)).collect(),
        });
        list_moves::OngoingTopicReassignment {
            name: all[0].0.topic.to_string(),
            partitions: partitions.collect(),
        }
    });
    list_moves::ListPartitionReassignmentsResponse {
        topics: topics.collect(),
        ..Default::default()
    }
}

fn start_moves(
    kafka: &mut Kafka,
    request: &reassign::AlterPartitionReassignmentsRequest,
) -> reassign::AlterPartitionReassignmentsResponse {
    for topic in &request.topics {
        for it in &topic.partitions {
            kafka.reassign(
                kafka.position(&topic.name, it.partition_index),
                it.replicas.as_ref().unwrap(),
            );
        }
    }
    Default::default()
}

fn elect(
    kafka: &mut Kafka,
    request: &elect_leaders::ElectLeadersRequest,
) -> elect_leaders::ElectLeadersResponse {
    for topic in request.topic_partitions.iter().flatten() {
        for index in &topic.partitions {
            let at = kafka.position(&topic.topic, *index);
            let it = &mut kafka.partitions[at];
            it.leader = Some(it.replicas[0]).filter(|id| it.isr.contains(id)).or(it.leader);
        }
    }
    Default::default()
}

/// The operator creates topics only for probes, so none is stored.
fn validate_topic(
    kafka: &Kafka,
    request: &create_topics::CreateTopicsRequest,
) -> create_topics::CreateTopicsResponse {
    let open = kafka.brokers.iter().filter(|id| !kafka.is_cordoned(**id)).count();
    let is_too_wide =
        usize::try_from(request.topics[0].replication_factor).is_ok_and(|it| it > open);
    let error_code =
        if is_too_wide { ErrorCode::INVALID_REPLICATION_FACTOR } else { ErrorCode::NONE };
    let topic = create_topics::CreatableTopicResult { error_code, ..Default::default() };
    create_topics::CreateTopicsResponse { topics: vec![topic], ..Default::default() }
}
