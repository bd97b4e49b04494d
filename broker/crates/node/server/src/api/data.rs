//! Data plane APIs for producers, consumers and followers.

pub(super) mod delete_records;
pub(super) mod describe_producers;
pub(super) mod fetch;
pub(super) mod init_producer_id;
pub(super) mod list_offsets;
pub(super) mod lookup;
pub(super) mod new_leader;
pub(super) mod offset_for_leader_epoch;
pub(super) mod produce;
mod wait_limit;
