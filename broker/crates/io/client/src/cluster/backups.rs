//! Reports damaged backups.

use barnabas_metadata::reserved::BACKUP_RESOURCE;
use barnabas_wire::ErrorCode;

use super::admin::alter_request;
use super::error::{ClientError, Rejection, Result};
use super::tenants::no_result;
use super::{Client, config_operation};

impl Client {
    /// Tells the broker that coordinates backups which objects of `generation` are damaged.
    pub async fn report_backup_damage(&self, generation: u64, keys: &[String]) -> Result<()> {
        let configs = keys.iter().map(|key| config_operation(key, Some("damaged"))).collect();
        let request = alter_request(BACKUP_RESOURCE, vec![(generation.to_string(), configs)]);
        let (mut outcome, mut failure) = (Err(ClientError::NoBrokers), None);
        for broker in self.metadata(Some(&[])).await?.brokers.values() {
            let response = match self.send(broker, request.clone()).await {
                Ok(mut response) => response.responses.pop().ok_or_else(no_result)?,
                Err(error) => {
                    failure = Some(error);
                    continue;
                }
            };
            let (code, subject) = (response.error_code, format!("backup {generation}"));
            outcome = Rejection::check(subject, code, response.error_message).map_err(Into::into);
            if code != ErrorCode::NOT_COORDINATOR {
                return outcome;
            }
        }
        // A broker that did not respond may be the coordinator.
        failure.map_or(outcome, Err)
    }
}
