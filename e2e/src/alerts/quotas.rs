//! Quotas of client ids.

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, EntryData, OpData,
};

const ALTER_QUOTAS_VERSION: i16 = 1;
/// Produce quota in bytes per second.
const RATE: f64 = 1_000.0;

/// Sets a quota for each client id, where `None` is the default. Each writes a metadata record.
pub(super) fn set_produce_quotas(
    connection: &mut Connection,
    ids: impl Iterator<Item = Option<String>>,
) -> Result<()> {
    let entries = ids.map(|id| EntryData {
        entity: vec![EntityData { entity_type: "client-id".to_owned(), entity_name: id }],
        ops: vec![OpData { key: "producer_byte_rate".to_owned(), value: RATE, remove: false }],
    });
    let request = AlterClientQuotasRequest { entries: entries.collect(), validate_only: false };
    for entry in connection.request(&request, ALTER_QUOTAS_VERSION)?.entries {
        let code = entry.error_code;
        ensure!(code == ErrorCode::NONE, "failed to set a quota: {code:?}");
    }
    Ok(())
}
