//! The records that one request makes of configs, quotas and topics. They are one batch, which the
//! other controllers have to be able to fetch.

use barnabas_metadata::record::MetadataRecord;
use barnabas_wire::ErrorCode;

use crate::{ApiError, Outcome, RECORDS_PER_OPERATION_MAX};

/// Bytes that they take at most (`KafkaRaftClient.MAX_BATCH_SIZE_BYTES`).
pub(crate) const BYTES_PER_OPERATION_MAX: usize = 8 << 20;
/// What a record takes in a batch besides its texts, bytes.
const RECORD_OVERHEAD: usize = 32;

#[derive(Debug, Default)]
pub(crate) struct RecordBudget {
    records: Vec<MetadataRecord>,
    /// Of configs and quotas: all else is small, and bounded by the number of records.
    bytes: usize,
}

impl RecordBudget {
    pub(crate) fn len(&self) -> usize {
        self.records.len()
    }

    /// Refuses configs that there is no room for.
    pub(crate) fn check_bytes(&self, configs: &[MetadataRecord]) -> Result<(), ApiError> {
        if self.bytes + bytes_of(configs) <= BYTES_PER_OPERATION_MAX {
            return Ok(());
        }
        let message = format!("one request sets at most {BYTES_PER_OPERATION_MAX} bytes");
        Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message))
    }

    pub(crate) fn push(&mut self, mut records: Vec<MetadataRecord>) {
        self.bytes += bytes_of(&records);
        self.records.append(&mut records);
    }

    /// A resource is changed whole or not at all.
    pub(crate) fn take(
        &mut self,
        result: Result<Vec<MetadataRecord>, ApiError>,
    ) -> (ErrorCode, Option<String>) {
        let fits = result.and_then(|new| {
            if self.len() + new.len() > RECORDS_PER_OPERATION_MAX {
                let limit =
                    format!("one request makes at most {RECORDS_PER_OPERATION_MAX} records");
                return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, limit));
            }
            self.check_bytes(&new).map(|()| new)
        });
        match fits {
            Ok(new) => {
                self.push(new);
                (ErrorCode::NONE, None)
            }
            Err(error) => (error.code, Some(error.message)),
        }
    }

    pub(crate) fn finish<T>(self, validate_only: bool, response: T) -> Outcome<T> {
        Outcome::new(if validate_only { Vec::new() } else { self.records }, response)
    }
}

fn bytes_of(records: &[MetadataRecord]) -> usize {
    let size = |record: &MetadataRecord| match record {
        MetadataRecord::Config(record) => {
            let value = record.value.as_ref().map_or(0, String::len);
            RECORD_OVERHEAD + record.resource_name.len() + record.name.len() + value
        }
        MetadataRecord::ClientQuota(record) => {
            let names = record.entity.iter().flat_map(|part| &part.entity_name);
            RECORD_OVERHEAD + record.key.len() + names.map(String::len).sum::<usize>()
        }
        _ => 0,
    };
    records.iter().map(size).sum()
}
