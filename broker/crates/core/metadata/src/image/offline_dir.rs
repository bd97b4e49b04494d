//! Directory ids with which a broker reports why a replica is offline.
//!
//! No broker registers these ids, so earlier releases and Apache Kafka see an offline directory.

use barnabas_wire::Uuid;

/// The replica's log directory was removed or replaced. Its broker can start an empty log.
pub const REMOVED_DIR: Uuid = Uuid(*b"removed-log-dir.");

/// Converts between the id of a log directory and the id for its logs that are unavailable but may
/// be intact. Unlike a constant, that id still shows when the directory is replaced.
#[must_use]
pub fn toggle_unavailable(directory: Uuid) -> Uuid {
    Uuid(directory.0.map(|byte| !byte))
}
