//! The routing table.

use barnabas_wire::ApiKey;
use barnabas_wire::api::{DescribeConfigsRequest, EnvelopeRequest, MetadataRequest};

use super::route::{Route, component, forwarded, route};
use super::{
    cluster, configs, data, envelope, groups, quorum, security, shares, telemetry, topics,
    transactions,
};

/// Every API served, by ascending key, with the node components that its handler receives.
pub const ROUTES: &[Route] = &[
    route!(ProduceRequest, data::produce::handle, node),
    route!(FetchRequest, data::fetch::handle, node; max_wait_ms),
    route!(ListOffsetsRequest, data::list_offsets::handle, cluster, replicas),
    Route::new::<MetadataRequest>(|call| {
        Box::pin(async { Ok(cluster::metadata::serve(call).await?) })
    }),
    route!(OffsetCommitRequest, groups::offset_commit::handle, cluster, coordinators),
    route!(OffsetFetchRequest, groups::offset_fetch::handle, cluster, coordinators),
    route!(FindCoordinatorRequest, groups::find_coordinator::handle, node),
    route!(JoinGroupRequest, groups::join_group::handle, cluster, coordinators),
    route!(HeartbeatRequest, groups::heartbeat::handle, cluster, coordinators),
    route!(LeaveGroupRequest, groups::leave_group::handle, cluster, coordinators),
    route!(SyncGroupRequest, groups::sync_group::handle, cluster, coordinators),
    route!(DescribeGroupsRequest, groups::describe_groups::handle, cluster, coordinators),
    route!(ListGroupsRequest, groups::list_groups::handle, coordinators),
    route!(SaslHandshakeRequest, security::sasl_handshake::handle),
    route!(ApiVersionsRequest, cluster::api_versions::handle, cluster, monitoring),
    route!(CreateTopicsRequest, topics::create_topics::handle),
    route!(DeleteTopicsRequest, topics::delete_topics::handle, cluster),
    route!(DeleteRecordsRequest, data::delete_records::handle, cluster, replicas),
    route!(InitProducerIdRequest, data::init_producer_id::handle, cluster, coordinators),
    route!(OffsetForLeaderEpochRequest, data::offset_for_leader_epoch::handle, cluster, replicas),
    route!(
        AddPartitionsToTxnRequest,
        transactions::add_partitions_to_txn::handle,
        cluster,
        coordinators
    ),
    route!(AddOffsetsToTxnRequest, transactions::add_offsets_to_txn::handle, cluster, coordinators),
    route!(EndTxnRequest, transactions::end_txn::handle, cluster, coordinators),
    route!(WriteTxnMarkersRequest, transactions::write_txn_markers::handle, cluster, coordinators),
    route!(TxnOffsetCommitRequest, groups::txn_offset_commit::handle, node),
    route!(DescribeAclsRequest, security::describe_acls::handle, cluster),
    forwarded!(CreateAclsRequest, security::create_acls::handle),
    forwarded!(DeleteAclsRequest, security::delete_acls::handle),
    Route::new::<DescribeConfigsRequest>(|call| {
        Box::pin(async { Ok(configs::describe_configs::serve(call).await?) })
    }),
    route!(AlterConfigsRequest, configs::alter_configs::handle, cluster, security),
    route!(AlterReplicaLogDirsRequest, cluster::alter_replica_log_dirs::handle, cluster, replicas),
    route!(DescribeLogDirsRequest, cluster::describe_log_dirs::handle, replicas),
    route!(SaslAuthenticateRequest, security::sasl_authenticate::handle),
    route!(CreatePartitionsRequest, topics::create_partitions::handle),
    forwarded!(CreateDelegationTokenRequest, security::create_delegation_token::handle),
    forwarded!(RenewDelegationTokenRequest, security::renew_delegation_token::handle),
    forwarded!(ExpireDelegationTokenRequest, security::expire_delegation_token::handle),
    route!(DescribeDelegationTokenRequest, security::describe_delegation_token::handle, cluster),
    route!(DeleteGroupsRequest, groups::delete_groups::handle, node),
    forwarded!(ElectLeadersRequest, topics::elect_leaders::handle),
    route!(
        IncrementalAlterConfigsRequest,
        configs::incremental_alter_configs::handle,
        cluster,
        security,
        monitoring
    ),
    forwarded!(AlterPartitionReassignmentsRequest, topics::alter_partition_reassignments::handle),
    forwarded!(ListPartitionReassignmentsRequest, topics::list_partition_reassignments::handle),
    route!(OffsetDeleteRequest, groups::offset_delete::handle, cluster, coordinators),
    route!(DescribeClientQuotasRequest, configs::describe_client_quotas::handle, cluster),
    forwarded!(AlterClientQuotasRequest, configs::alter_client_quotas::handle),
    route!(
        DescribeUserScramCredentialsRequest,
        security::describe_user_scram_credentials::handle,
        cluster
    ),
    forwarded!(AlterUserScramCredentialsRequest, security::alter_user_scram_credentials::handle),
    route!(VoteRequest, quorum::vote::handle, cluster),
    route!(BeginQuorumEpochRequest, quorum::begin_quorum_epoch::handle, cluster),
    route!(EndQuorumEpochRequest, quorum::end_quorum_epoch::handle, cluster),
    forwarded!(DescribeQuorumRequest, quorum::describe_quorum::handle),
    route!(AlterPartitionRequest, cluster::alter_partition::handle),
    forwarded!(UpdateFeaturesRequest, cluster::update_features::handle),
    Route::new::<EnvelopeRequest>(envelope::serve),
    route!(FetchSnapshotRequest, quorum::fetch_snapshot::handle, cluster),
    route!(DescribeClusterRequest, cluster::describe_cluster::handle, cluster),
    route!(DescribeProducersRequest, data::describe_producers::handle, cluster, replicas),
    route!(BrokerRegistrationRequest, cluster::broker_registration::handle),
    route!(BrokerHeartbeatRequest, cluster::broker_heartbeat::handle),
    forwarded!(UnregisterBrokerRequest, cluster::unregister_broker::handle),
    route!(
        DescribeTransactionsRequest,
        transactions::describe_transactions::handle,
        cluster,
        coordinators
    ),
    route!(ListTransactionsRequest, transactions::list_transactions::handle, cluster, coordinators),
    route!(AllocateProducerIdsRequest, cluster::allocate_producer_ids::handle),
    route!(
        ConsumerGroupHeartbeatRequest,
        groups::consumer_group_heartbeat::handle,
        cluster,
        coordinators
    ),
    route!(
        ConsumerGroupDescribeRequest,
        groups::consumer_group_describe::handle,
        cluster,
        coordinators
    ),
    route!(ControllerRegistrationRequest, cluster::controller_registration::handle),
    route!(
        GetTelemetrySubscriptionsRequest,
        telemetry::get_telemetry_subscriptions::handle,
        cluster,
        monitoring
    ),
    route!(PushTelemetryRequest, telemetry::push_telemetry::handle, monitoring),
    route!(AssignReplicasToDirsRequest, cluster::assign_replicas_to_dirs::handle),
    route!(ListConfigResourcesRequest, configs::list_config_resources::handle, cluster),
    route!(DescribeTopicPartitionsRequest, topics::describe_topic_partitions::handle, cluster),
    route!(ShareGroupHeartbeatRequest, groups::share_group_heartbeat::handle, node),
    route!(ShareGroupDescribeRequest, groups::share_group_describe::handle, cluster, coordinators),
    route!(ShareFetchRequest, shares::share_fetch::handle, node; max_wait_ms),
    route!(ShareAcknowledgeRequest, shares::share_acknowledge::handle, node),
    forwarded!(AddRaftVoterRequest, quorum::add_raft_voter::handle),
    forwarded!(RemoveRaftVoterRequest, quorum::remove_raft_voter::handle),
    route!(UpdateRaftVoterRequest, quorum::update_raft_voter::handle, cluster),
    route!(
        InitializeShareGroupStateRequest,
        shares::initialize_share_group_state::handle,
        cluster,
        coordinators
    ),
    route!(
        ReadShareGroupStateRequest,
        shares::read_share_group_state::handle,
        cluster,
        coordinators
    ),
    route!(
        WriteShareGroupStateRequest,
        shares::write_share_group_state::handle,
        cluster,
        coordinators
    ),
    route!(
        DeleteShareGroupStateRequest,
        shares::delete_share_group_state::handle,
        cluster,
        coordinators
    ),
    route!(
        ReadShareGroupStateSummaryRequest,
        shares::read_share_group_state_summary::handle,
        cluster,
        coordinators
    ),
    route!(
        StreamsGroupHeartbeatRequest,
        groups::streams_group_heartbeat::handle,
        cluster,
        coordinators
    ),
    route!(
        StreamsGroupDescribeRequest,
        groups::streams_group_describe::handle,
        cluster,
        coordinators,
        monitoring
    ),
    route!(DescribeShareGroupOffsetsRequest, groups::describe_share_group_offsets::handle, node),
    route!(AlterShareGroupOffsetsRequest, groups::alter_share_group_offsets::handle, node),
    route!(DeleteShareGroupOffsetsRequest, groups::delete_share_group_offsets::handle, node),
    route!(
        StreamsGroupTopologyDescriptionUpdateRequest,
        groups::streams_group_topology_description_update::handle,
        cluster,
        coordinators,
        monitoring
    ),
    forwarded!(UnregisterControllerRequest, cluster::unregister_controller::handle),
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
