//! A sample request for every API. Each names one resource, so that authorization is checked.

use barnabas_wire::api::*;
use barnabas_wire::{ApiKey, Frame, Request, encode_request};

use super::broker::{TOPIC, TOPIC_ID};

/// The topic resource type.
const TOPICS: i8 = 2;

/// Encodes a sample request for an API version.
pub(super) fn frame(key: ApiKey, version: i16) -> Frame {
    data(key, version)
        .or_else(|| transactions(key, version))
        .or_else(|| groups(key, version))
        .or_else(|| share_groups(key, version))
        .or_else(|| share_state(key, version))
        .or_else(|| topics(key, version))
        .or_else(|| cluster(key, version))
        .or_else(|| identity(key, version))
        .unwrap_or_else(|| empty(key, version))
}

fn encode<R: Request>(version: i16, request: &R) -> Option<Frame> {
    Some(encode_request(version, 5, Some("app"), request).expect("message should encode"))
}

fn data(key: ApiKey, version: i16) -> Option<Frame> {
    let name = || TOPIC.to_owned();
    match key {
        ApiKey::Produce => {
            let data = produce::PartitionProduceData::default();
            let topic = produce::TopicProduceData {
                name: name(),
                topic_id: TOPIC_ID,
                partition_data: vec![data],
            };
            encode(
                version,
                &ProduceRequest { acks: -1, topic_data: vec![topic], ..Default::default() },
            )
        }
        ApiKey::Fetch => {
            let partitions = vec![fetch::FetchPartition::default()];
            let topic = fetch::FetchTopic { topic: name(), topic_id: TOPIC_ID, partitions };
            encode(version, &FetchRequest { topics: vec![topic], ..Default::default() })
        }
        ApiKey::ListOffsets => {
            let partitions = vec![list_offsets::ListOffsetsPartition::default()];
            let topics = vec![list_offsets::ListOffsetsTopic { name: name(), partitions }];
            encode(version, &ListOffsetsRequest { replica_id: -1, topics, ..Default::default() })
        }
        ApiKey::DeleteRecords => {
            let partitions = vec![delete_records::DeleteRecordsPartition::default()];
            let topics = vec![delete_records::DeleteRecordsTopic { name: name(), partitions }];
            encode(version, &DeleteRecordsRequest { topics, timeout_ms: 1 })
        }
        ApiKey::OffsetForLeaderEpoch => {
            let partitions = vec![offset_for_leader_epoch::OffsetForLeaderPartition::default()];
            let topic = offset_for_leader_epoch::OffsetForLeaderTopic { topic: name(), partitions };
            let topics = vec![topic];
            encode(version, &OffsetForLeaderEpochRequest { topics, ..Default::default() })
        }
        ApiKey::DescribeProducers => {
            let topic =
                describe_producers::TopicRequest { name: name(), partition_indexes: vec![0] };
            encode(version, &DescribeProducersRequest { topics: vec![topic] })
        }
        ApiKey::WriteTxnMarkers => {
            let partition_indexes = vec![0];
            let topic =
                write_txn_markers::WritableTxnMarkerTopic { name: name(), partition_indexes };
            let topics = vec![topic];
            let marker = write_txn_markers::WritableTxnMarker { topics, ..Default::default() };
            encode(version, &WriteTxnMarkersRequest { markers: vec![marker] })
        }
        ApiKey::InitProducerId => {
            encode(version, &InitProducerIdRequest { transactional_id: None, ..Default::default() })
        }
        _ => None,
    }
}

fn transactions(key: ApiKey, version: i16) -> Option<Frame> {
    let id = || "payments".to_owned();
    match key {
        ApiKey::AddPartitionsToTxn if version < 4 => {
            let partitions = vec![0];
            let topic = add_partitions_to_txn::AddPartitionsToTxnTopic {
                name: TOPIC.to_owned(),
                partitions,
            };
            let request = AddPartitionsToTxnRequest {
                v3_and_below_transactional_id: id(),
                v3_and_below_topics: vec![topic],
                ..Default::default()
            };
            encode(version, &request)
        }
        ApiKey::TxnOffsetCommit => {
            let partitions = vec![txn_offset_commit::TxnOffsetCommitRequestPartition::default()];
            let name = TOPIC.to_owned();
            let topics = vec![txn_offset_commit::TxnOffsetCommitRequestTopic {
                name,
                topic_id: TOPIC_ID,
                partitions,
            }];
            let request =
                TxnOffsetCommitRequest { transactional_id: id(), topics, ..Default::default() };
            encode(version, &request)
        }
        ApiKey::DescribeTransactions => {
            encode(version, &DescribeTransactionsRequest { transactional_ids: vec![id()] })
        }
        _ => None,
    }
}

fn groups(key: ApiKey, version: i16) -> Option<Frame> {
    let group = || "g".to_owned();
    match key {
        ApiKey::OffsetCommit => {
            let topic = offset_commit::OffsetCommitRequestTopic {
                name: TOPIC.to_owned(),
                topic_id: TOPIC_ID,
                partitions: vec![offset_commit::OffsetCommitRequestPartition::default()],
            };
            let topics = vec![topic];
            encode(
                version,
                &OffsetCommitRequest { group_id: group(), topics, ..Default::default() },
            )
        }
        ApiKey::OffsetFetch if version < 8 => {
            let name = TOPIC.to_owned();
            let topic = offset_fetch::OffsetFetchRequestTopic { name, partition_indexes: vec![0] };
            let topics = Some(vec![topic]);
            encode(version, &OffsetFetchRequest { group_id: group(), topics, ..Default::default() })
        }
        ApiKey::OffsetFetch => {
            let entry =
                offset_fetch::OffsetFetchRequestGroup { group_id: group(), ..Default::default() };
            encode(version, &OffsetFetchRequest { groups: vec![entry], ..Default::default() })
        }
        ApiKey::FindCoordinator if version < 4 => {
            encode(version, &FindCoordinatorRequest { key: group(), ..Default::default() })
        }
        ApiKey::FindCoordinator => {
            let coordinator_keys = vec![group()];
            encode(version, &FindCoordinatorRequest { coordinator_keys, ..Default::default() })
        }
        ApiKey::SyncGroup => {
            let range_protocol = Some("range".to_owned());
            let (protocol_type, protocol_name) = (range_protocol.clone(), range_protocol);
            let request = SyncGroupRequest { protocol_type, protocol_name, ..Default::default() };
            encode(version, &request)
        }
        ApiKey::DescribeGroups => {
            encode(version, &DescribeGroupsRequest { groups: vec![group()], ..Default::default() })
        }
        ApiKey::ConsumerGroupDescribe => {
            let group_ids = vec![group()];
            encode(version, &ConsumerGroupDescribeRequest { group_ids, ..Default::default() })
        }
        ApiKey::StreamsGroupDescribe => {
            let group_ids = vec![group()];
            encode(version, &StreamsGroupDescribeRequest { group_ids, ..Default::default() })
        }
        ApiKey::DeleteGroups => {
            encode(version, &DeleteGroupsRequest { groups_names: vec![group()] })
        }
        _ => None,
    }
}

fn share_groups(key: ApiKey, version: i16) -> Option<Frame> {
    let group = || "g".to_owned();
    match key {
        ApiKey::ShareGroupDescribe => {
            let group_ids = vec![group()];
            encode(version, &ShareGroupDescribeRequest { group_ids, ..Default::default() })
        }
        ApiKey::DescribeShareGroupOffsets => {
            let entry = describe_share_group_offsets::DescribeShareGroupOffsetsRequestGroup {
                group_id: group(),
                topics: None,
            };
            encode(version, &DescribeShareGroupOffsetsRequest { groups: vec![entry] })
        }
        ApiKey::ShareFetch => {
            let (group_id, member_id) = (Some(group()), Some("m".to_owned()));
            encode(version, &ShareFetchRequest { group_id, member_id, ..Default::default() })
        }
        ApiKey::ShareAcknowledge => {
            let (group_id, member_id) = (Some(group()), Some("m".to_owned()));
            encode(version, &ShareAcknowledgeRequest { group_id, member_id, ..Default::default() })
        }
        _ => None,
    }
}

fn share_state(key: ApiKey, version: i16) -> Option<Frame> {
    /// The request for one partition of the topic.
    macro_rules! one {
        ($api:ident, $request:ident, $topic:ident) => {{
            let partitions = vec![$api::PartitionData::default()];
            let topics = vec![$api::$topic { topic_id: TOPIC_ID, partitions }];
            encode(version, &$request { group_id: "g".to_owned(), topics })
        }};
    }
    match key {
        ApiKey::InitializeShareGroupState => {
            one!(
                initialize_share_group_state,
                InitializeShareGroupStateRequest,
                InitializeStateData
            )
        }
        ApiKey::ReadShareGroupState => {
            one!(read_share_group_state, ReadShareGroupStateRequest, ReadStateData)
        }
        ApiKey::WriteShareGroupState => {
            one!(write_share_group_state, WriteShareGroupStateRequest, WriteStateData)
        }
        ApiKey::DeleteShareGroupState => {
            one!(delete_share_group_state, DeleteShareGroupStateRequest, DeleteStateData)
        }
        ApiKey::ReadShareGroupStateSummary => one!(
            read_share_group_state_summary,
            ReadShareGroupStateSummaryRequest,
            ReadStateSummaryData
        ),
        _ => None,
    }
}

fn topics(key: ApiKey, version: i16) -> Option<Frame> {
    let name = || TOPIC.to_owned();
    match key {
        ApiKey::Metadata => {
            let topic = metadata::MetadataRequestTopic { name: Some(name()), ..Default::default() };
            encode(version, &MetadataRequest { topics: Some(vec![topic]), ..Default::default() })
        }
        ApiKey::CreateTopics => {
            let topics = vec![create_topics::CreatableTopic { name: name(), ..Default::default() }];
            encode(version, &CreateTopicsRequest { topics, ..Default::default() })
        }
        ApiKey::DeleteTopics if version < 6 => encode(
            version,
            &DeleteTopicsRequest { topic_names: vec![name()], ..Default::default() },
        ),
        ApiKey::DeleteTopics => {
            let topic =
                delete_topics::DeleteTopicState { name: Some(name()), ..Default::default() };
            encode(version, &DeleteTopicsRequest { topics: vec![topic], ..Default::default() })
        }
        ApiKey::CreatePartitions => {
            let topics = vec![create_partitions::CreatePartitionsTopic {
                name: name(),
                ..Default::default()
            }];
            encode(version, &CreatePartitionsRequest { topics, ..Default::default() })
        }
        ApiKey::DescribeTopicPartitions => {
            let topics = vec![describe_topic_partitions::TopicRequest { name: name() }];
            encode(version, &DescribeTopicPartitionsRequest { topics, ..Default::default() })
        }
        _ => None,
    }
}

fn cluster(key: ApiKey, version: i16) -> Option<Frame> {
    let (resource_type, resource_name) = (TOPICS, TOPIC.to_owned());
    match key {
        ApiKey::DescribeConfigs => {
            let resource = describe_configs::DescribeConfigsResource {
                resource_type,
                resource_name,
                ..Default::default()
            };
            let resources = vec![resource];
            encode(version, &DescribeConfigsRequest { resources, ..Default::default() })
        }
        ApiKey::AlterConfigs => {
            let configs = Vec::new();
            let resource =
                alter_configs::AlterConfigsResource { resource_type, resource_name, configs };
            let resources = vec![resource];
            encode(version, &AlterConfigsRequest { resources, ..Default::default() })
        }
        ApiKey::IncrementalAlterConfigs => {
            let resource = incremental_alter_configs::AlterConfigsResource {
                resource_type,
                resource_name,
                configs: Vec::new(),
            };
            let resources = vec![resource];
            encode(version, &IncrementalAlterConfigsRequest { resources, ..Default::default() })
        }
        ApiKey::AlterReplicaLogDirs => {
            let name = TOPIC.to_owned();
            let topic =
                alter_replica_log_dirs::AlterReplicaLogDirTopic { name, partitions: vec![0] };
            let (path, topics) = ("/data".to_owned(), vec![topic]);
            let dirs = vec![alter_replica_log_dirs::AlterReplicaLogDir { path, topics }];
            encode(version, &AlterReplicaLogDirsRequest { dirs, ..Default::default() })
        }
        ApiKey::ElectLeaders => {
            let topic = TOPIC.to_owned();
            let topic = elect_leaders::TopicPartitions { topic, partitions: vec![0] };
            let topic_partitions = Some(vec![topic]);
            encode(version, &ElectLeadersRequest { topic_partitions, ..Default::default() })
        }
        ApiKey::DescribeCluster if version > 0 => {
            encode(version, &DescribeClusterRequest::default())
        }
        ApiKey::ApiVersions if version > 2 => {
            let software = || "app".to_owned();
            encode(
                version,
                &ApiVersionsRequest {
                    client_software_name: software(),
                    client_software_version: software(),
                    ..ApiVersionsRequest::default()
                },
            )
        }
        _ => None,
    }
}

fn identity(key: ApiKey, version: i16) -> Option<Frame> {
    match key {
        ApiKey::AlterClientQuotas => {
            let entry = alter_client_quotas::EntryData::default();
            let entries = vec![entry];
            encode(version, &AlterClientQuotasRequest { entries, ..Default::default() })
        }
        ApiKey::AlterUserScramCredentials => {
            let deletions = vec![alter_user_scram_credentials::ScramCredentialDeletion {
                name: "alice".to_owned(),
                mechanism: 1,
            }];
            let request = AlterUserScramCredentialsRequest { deletions, upsertions: Vec::new() };
            encode(version, &request)
        }
        ApiKey::CreateAcls => {
            let creations = vec![create_acls::AclCreation::default()];
            encode(version, &CreateAclsRequest { creations })
        }
        ApiKey::DeleteAcls => {
            let filters = vec![delete_acls::DeleteAclsFilter::default()];
            encode(version, &DeleteAclsRequest { filters })
        }
        _ => None,
    }
}

/// A request in which everything has its default.
fn empty(key: ApiKey, version: i16) -> Frame {
    macro_rules! visit {
        ($($request:ident)*) => {$(
            if key == <barnabas_wire::api::$request as Request>::KEY {
                let request = barnabas_wire::api::$request::default();
                return encode(version, &request).expect("message should encode");
            }
        )*};
    }
    barnabas_wire::for_each_request!(visit);
    panic!("{key} has no request")
}
