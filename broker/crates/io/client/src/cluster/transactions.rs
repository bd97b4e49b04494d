//! Lists transactional ids, and deletes idle ones.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_metadata::reserved::TRANSACTIONAL_ID_RESOURCE;
use barnabas_metadata::tenant::IDLE_MS_KEY;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_transactions::{ListTransactionsRequest, TransactionState};

use super::admin::alter_request;
use super::error::{ClientError, Rejection, Result};
use super::tenants::no_result;
use super::{Client, config_operation, retry};
use crate::PeerAddress;

impl Client {
    /// The transactional ids that a broker coordinates and the caller may describe.
    pub async fn list_transactions(&self, broker: &PeerAddress) -> Result<Vec<TransactionState>> {
        retry(ClientError::is_transient, || async {
            let response = self.send(broker, ListTransactionsRequest::default()).await?;
            Rejection::check(format!("broker {}", broker.id), response.error_code, None)?;
            Ok(response.transaction_states)
        })
        .await
    }

    /// Deletes those of a coordinator's `ids` that have been `idle` for long enough. Returns the
    /// outcome of each id, in order.
    pub async fn delete_transactional_ids(
        &self,
        coordinator: &PeerAddress,
        ids: &[String],
        idle: Duration,
        validate_only: bool,
    ) -> Result<Vec<Result<()>>> {
        let config = config_operation(IDLE_MS_KEY, Some(&idle.as_millis().to_string()));
        let changes = ids.iter().map(|id| (id.clone(), vec![config.clone()])).collect();
        let mut request = alter_request(TRANSACTIONAL_ID_RESOURCE, changes);
        request.validate_only = validate_only;
        let responses = self.send(coordinator, request).await?.responses;
        let by_id: BTreeMap<_, _> = responses.iter().map(|it| (&it.resource_name, it)).collect();
        let outcome = |id: &String| {
            let response = by_id.get(id).ok_or_else(no_result)?;
            let (code, message) = match response.error_code {
                // Brokers that lack the resource type authorize it against the cluster.
                ErrorCode::INVALID_REQUEST | ErrorCode::CLUSTER_AUTHORIZATION_FAILED => {
                    let message = "only Barnabas can delete transactional ids";
                    (ErrorCode::UNSUPPORTED_VERSION, Some(message.to_owned()))
                }
                code => (code, response.error_message.clone()),
            };
            Ok(Rejection::check(id, code, message)?)
        };
        Ok(ids.iter().map(outcome).collect())
    }
}
