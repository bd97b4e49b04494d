//! Groups and committed offsets.

pub(super) mod alter_share_group_offsets;
pub(super) mod consumer_group_describe;
pub(super) mod consumer_group_heartbeat;
pub(super) mod delete_groups;
pub(super) mod delete_share_group_offsets;
pub(super) mod describe_groups;
pub(super) mod describe_share_group_offsets;
pub(super) mod find_coordinator;
pub(super) mod group;
pub(super) mod heartbeat;
pub(super) mod join_group;
pub(super) mod leave_group;
pub(super) mod list_groups;
pub(super) mod offset_commit;
pub(super) mod offset_delete;
pub(super) mod offset_fetch;
pub(super) mod share_group_describe;
pub(super) mod share_group_heartbeat;
pub(super) mod standalone_commit;
pub(super) mod streams_group_describe;
pub(super) mod streams_group_heartbeat;
pub(super) mod streams_group_topology_description_update;
pub(super) mod sync_group;
pub(super) mod txn_offset_commit;
