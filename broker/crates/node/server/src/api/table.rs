//! Which handler serves which API.

use barnabas_wire::ApiKey;
use barnabas_wire::api::EnvelopeRequest;

use super::route::{Route, forwarded, route};
use super::{
    cluster, configs, data, envelope, groups, quorum, security, shares, telemetry, topics,
    transactions,
};

/// Every API served, by ascending key.
pub const ROUTES: &[Route] = &[
    route!(ProduceRequest, data::produce::handle),
    route!(FetchRequest, data::fetch::handle),
    route!(ListOffsetsRequest, data::list_offsets::handle),
    route!(MetadataRequest, cluster::metadata::handle),
    route!(OffsetCommitRequest, groups::offset_commit::handle),
    route!(OffsetFetchRequest, groups::offset_fetch::handle),
    route!(FindCoordinatorRequest, groups::find_coordinator::handle),
    route!(JoinGroupRequest, groups::join_group::handle),
    route!(HeartbeatRequest, groups::heartbeat::handle),
    route!(LeaveGroupRequest, groups::leave_group::handle),
    route!(SyncGroupRequest, groups::sync_group::handle),
    route!(DescribeGroupsRequest, groups::describe_groups::handle),
    route!(ListGroupsRequest, groups::list_groups::handle),
    route!(SaslHandshakeRequest, security::sasl_handshake::handle),
    route!(ApiVersionsRequest, cluster::api_versions::handle),
    forwarded!(CreateTopicsRequest, topics::create_topics::handle),
    forwarded!(DeleteTopicsRequest, topics::delete_topics::handle),
    route!(DeleteRecordsRequest, data::delete_records::handle),
    route!(InitProducerIdRequest, data::init_producer_id::handle),
    route!(OffsetForLeaderEpochRequest, data::offset_for_leader_epoch::handle),
    route!(AddPartitionsToTxnRequest, transactions::add_partitions_to_txn::handle),
    route!(AddOffsetsToTxnRequest, transactions::add_offsets_to_txn::handle),
    route!(EndTxnRequest, transactions::end_txn::handle),
    route!(WriteTxnMarkersRequest, transactions::write_txn_markers::handle),
    route!(TxnOffsetCommitRequest, groups::txn_offset_commit::handle),
    route!(DescribeAclsRequest, security::describe_acls::handle),
    forwarded!(CreateAclsRequest, security::create_acls::handle),
    forwarded!(DeleteAclsRequest, security::delete_acls::handle),
    route!(DescribeConfigsRequest, configs::describe_configs::handle),
    route!(AlterConfigsRequest, configs::alter_configs::handle),
    route!(AlterReplicaLogDirsRequest, cluster::alter_replica_log_dirs::handle),
    route!(DescribeLogDirsRequest, cluster::describe_log_dirs::handle),
    route!(SaslAuthenticateRequest, security::sasl_authenticate::handle),
    forwarded!(CreatePartitionsRequest, topics::create_partitions::handle),
    forwarded!(CreateDelegationTokenRequest, security::create_delegation_token::handle),
    forwarded!(RenewDelegationTokenRequest, security::renew_delegation_token::handle),
    forwarded!(ExpireDelegationTokenRequest, security::expire_delegation_token::handle),
    route!(DescribeDelegationTokenRequest, security::describe_delegation_token::handle),
    route!(DeleteGroupsRequest, groups::delete_groups::handle),
    forwarded!(ElectLeadersRequest, topics::elect_leaders::handle),
    route!(IncrementalAlterConfigsRequest, configs::incremental_alter_configs::handle),
    forwarded!(AlterPartitionReassignmentsRequest, topics::alter_partition_reassignments::handle),
    forwarded!(ListPartitionReassignmentsRequest, topics::list_partition_reassignments::handle),
    route!(OffsetDeleteRequest, groups::offset_delete::handle),
    route!(DescribeClientQuotasRequest, configs::describe_client_quotas::handle),
    forwarded!(AlterClientQuotasRequest, configs::alter_client_quotas::handle),
    route!(DescribeUserScramCredentialsRequest, security::describe_user_scram_credentials::handle),
    forwarded!(AlterUserScramCredentialsRequest, security::alter_user_scram_credentials::handle),
    route!(VoteRequest, quorum::vote::handle),
    route!(BeginQuorumEpochRequest, quorum::begin_quorum_epoch::handle),
    route!(EndQuorumEpochRequest, quorum::end_quorum_epoch::handle),
    forwarded!(DescribeQuorumRequest, quorum::describe_quorum::handle),
    route!(AlterPartitionRequest, cluster::alter_partition::handle),
    forwarded!(UpdateFeaturesRequest, cluster::update_features::handle),
    Route::new::<EnvelopeRequest>(envelope::serve),
    route!(FetchSnapshotRequest, quorum::fetch_snapshot::handle),
    route!(DescribeClusterRequest, cluster::describe_cluster::handle),
    route!(DescribeProducersRequest, data::describe_producers::handle),
    route!(BrokerRegistrationRequest, cluster::broker_registration::handle),
    route!(BrokerHeartbeatRequest, cluster::broker_heartbeat::handle),
    forwarded!(UnregisterBrokerRequest, cluster::unregister_broker::handle),
    route!(DescribeTransactionsRequest, transactions::describe_transactions::handle),
    route!(ListTransactionsRequest, transactions::list_transactions::handle),
    route!(AllocateProducerIdsRequest, cluster::allocate_producer_ids::handle),
    route!(ConsumerGroupHeartbeatRequest, groups::consumer_group_heartbeat::handle),
    route!(ConsumerGroupDescribeRequest, groups::consumer_group_describe::handle),
    route!(ControllerRegistrationRequest, cluster::controller_registration::handle),
    route!(GetTelemetrySubscriptionsRequest, telemetry::get_telemetry_subscriptions::handle),
    route!(PushTelemetryRequest, telemetry::push_telemetry::handle),
    route!(AssignReplicasToDirsRequest, cluster::assign_replicas_to_dirs::handle),
    route!(ListConfigResourcesRequest, configs::list_config_resources::handle),
    route!(DescribeTopicPartitionsRequest, topics::describe_topic_partitions::handle),
    route!(ShareGroupHeartbeatRequest, groups::share_group_heartbeat::handle),
    route!(ShareGroupDescribeRequest, groups::share_group_describe::handle),
    route!(ShareFetchRequest, shares::share_fetch::handle),
    route!(ShareAcknowledgeRequest, shares::share_acknowledge::handle),
    forwarded!(AddRaftVoterRequest, quorum::add_raft_voter::handle),
    forwarded!(RemoveRaftVoterRequest, quorum::remove_raft_voter::handle),
    route!(UpdateRaftVoterRequest, quorum::update_raft_voter::handle),
    route!(InitializeShareGroupStateRequest, shares::initialize_share_group_state::handle),
    route!(ReadShareGroupStateRequest, shares::read_share_group_state::handle),
    route!(WriteShareGroupStateRequest, shares::write_share_group_state::handle),
    route!(DeleteShareGroupStateRequest, shares::delete_share_group_state::handle),
    route!(ReadShareGroupStateSummaryRequest, shares::read_share_group_state_summary::handle),
    route!(StreamsGroupHeartbeatRequest, groups::streams_group_heartbeat::handle),
    route!(StreamsGroupDescribeRequest, groups::streams_group_describe::handle),
    route!(DescribeShareGroupOffsetsRequest, groups::describe_share_group_offsets::handle),
    route!(AlterShareGroupOffsetsRequest, groups::alter_share_group_offsets::handle),
    route!(DeleteShareGroupOffsetsRequest, groups::delete_share_group_offsets::handle),
];

/// The keys of [`ROUTES`].
pub(super) const KEYS: &[ApiKey] = &{
    let mut keys = [ApiKey::Produce; ROUTES.len()];
    let mut index = 0;
    while index < keys.len() {
        keys[index] = ROUTES[index].key;
        index += 1;
    }
    keys
};
