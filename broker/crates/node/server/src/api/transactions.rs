//! Transaction APIs for producers, coordinators and administrators.

pub(super) mod add_offsets_to_txn;
pub(super) mod add_partitions_to_txn;
pub(super) mod describe_transactions;
pub(super) mod end_txn;
pub(super) mod list_transactions;
pub(super) mod write_txn_markers;

use barnabas_wire::ErrorCode;

/// Maps PRODUCER_FENCED to INVALID_PRODUCER_EPOCH for versions that predate it.
pub(super) fn error_for_version(error: ErrorCode, version: i16, fenced_since: i16) -> ErrorCode {
    let is_unknown = error == ErrorCode::PRODUCER_FENCED && version < fenced_since;
    if is_unknown { ErrorCode::INVALID_PRODUCER_EPOCH } else { error }
}
