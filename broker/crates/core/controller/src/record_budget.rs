//! Limits the config, quota and topic records of one request. They form one batch, which the other
//! controllers must be able to fetch.

use barnabas_metadata::record::MetadataRecord;
use barnabas_wire::ErrorCode;

use crate::{ApiError, ControllerResult, RECORDS_PER_OPERATION_MAX};

/// Maximum size of a request's records (`KafkaRaftClient.MAX_BATCH_SIZE_BYTES`).
pub(crate) const BYTES_PER_OPERATION_MAX: usize = 8 << 20;
/// Size of a record in a batch, excluding its strings, in bytes.
const RECORD_OVERHEAD: usize = 32;

#[derive(Debug, Default)]
pub(crate) struct RecordBudget {
    records: Vec<MetadataRecord>,
    /// Size of config and quota records only. Other records are small and limited by count.
    bytes: usize,
}

impl RecordBudget {
    pub(crate) fn len(&self) -> usize {
        self.records.len()
    }

    /// Rejects configs that exceed the remaining budget.
    pub(crate) fn check_bytes(&self, configs: &[MetadataRecord]) -> Result<(), ApiError> {
        if self.bytes + bytes_of(configs) <= BYTES_PER_OPERATION_MAX {
            return Ok(());
        }
        let message =
            format!("the changes in a request must not exceed {BYTES_PER_OPERATION_MAX} bytes");
        Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message))
    }

    pub(crate) fn push(&mut self, mut records: Vec<MetadataRecord>) {
        self.bytes += bytes_of(&records);
        self.records.append(&mut records);
    }

    /// Adds all records of one resource or none, and returns the error code and message for it.
    pub(crate) fn take(
        &mut self,
        result: Result<Vec<MetadataRecord>, ApiError>,
    ) -> (ErrorCode, Option<String>) {
        let fits = result.and_then(|new| {
            if self.len() + new.len() > RECORDS_PER_OPERATION_MAX {
                let limit =
                    format!("a request can write at most {RECORDS_PER_OPERATION_MAX} records");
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

    pub(crate) fn finish<T>(self, validate_only: bool, response: T) -> ControllerResult<T> {
        ControllerResult::new(if validate_only { Vec::new() } else { self.records }, response)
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
