//! Brings the metadata of earlier releases up to date.

use barnabas_metadata::{FORMAT_FEATURE, MetadataRecord, OWN_FEATURES, level_record};

use crate::Controller;
use crate::error::FatalControllerError;

impl Controller {
    /// Applies and returns the migrations that the registered nodes allow now.
    pub(crate) fn migrate(&mut self) -> Result<Vec<MetadataRecord>, FatalControllerError> {
        let mut records = Vec::new();
        for (name, _, latest) in OWN_FEATURES {
            let (current, is_format) = (self.level(name), name == FORMAT_FEATURE);
            // Extensions stay at 0 until they are used, so that Apache Kafka can join.
            let is_raised = current < latest
                && (is_format || current > 0)
                && self.state.outdated_broker().is_none()
                && self.check_raise(name, latest).is_ok();
            if is_raised {
                records.push(level_record(name, latest));
            } else if is_format && self.state.stored_level(name).is_none() {
                records.push(level_record(name, current));
            }
        }
        records.extend(self.state.hashing_records());
        if !records.is_empty() {
            self.apply(&records)?;
        }
        Ok(records)
    }
}
