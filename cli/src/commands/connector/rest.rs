//! Calls to a worker's REST API. A worker's messages can quote resolved Secrets, so errors never
//! include them.

use barnabas_client::cluster::retry;
use barnabas_connect_client::{ConnectClient, ConnectError};

use crate::error::{Error, Result};
use crate::kubernetes::Namespace;
use crate::kubernetes::connectors::ManagedConnector;

/// Maximum number of workers to try.
const ATTEMPTS_MAX: usize = 3;

/// Returns a client for a healthy worker of the KafkaConnect `connect`.
pub(super) async fn worker(namespace: &Namespace, connect: &str) -> Result<ConnectClient> {
    first_healthy(Box::pin(namespace.connect_workers(connect)).await?).await.map_err(|cause| {
        Error::Failed(format!(
            "KafkaConnect {connect}: {cause}\nSee `barnabas why kafkaconnect/{connect}`. This \
             command also needs `get` and `create` on pods/portforward."
        ))
    })
}

pub(super) async fn first_healthy(
    workers: Vec<ConnectClient>,
) -> std::result::Result<ConnectClient, String> {
    let mut cause = "no worker is ready".to_owned();
    for worker in workers.into_iter().take(ATTEMPTS_MAX) {
        match worker.health().await {
            Ok(()) => return Ok(worker),
            Err(error) => cause = describe(&error),
        }
    }
    Err(cause)
}

/// Sends a request about `connector`, again while the workers rebalance.
pub(super) async fn call<T, F: Future<Output = std::result::Result<T, ConnectError>>>(
    connector: &ManagedConnector<'_>,
    request: impl FnMut() -> F,
) -> Result<T> {
    let result = Box::pin(retry(|error: &ConnectError| error.has_status(409), request)).await;
    result.map_err(|error| {
        let (name, cause) = (&connector.name, describe(&error));
        if error.has_status(404) {
            let hint = format!("see `barnabas why {}`", connector.reference());
            return Error::NotFound(format!("connector {name} is not in Kafka Connect: {hint}"));
        }
        let hint = match &error {
            _ if error.has_status(409) => "The workers are rebalancing: try again.",
            ConnectError::Rejected { .. } => {
                "The response may contain secrets and is not shown: see the workers' logs. New \
                 offsets need a stopped connector, and the fields that `connector offsets` prints."
            }
            _ => "The request may still have taken effect.",
        };
        Error::Failed(format!("connector {name}: {cause}\n{hint}"))
    })
}

fn describe(error: &ConnectError) -> String {
    match error {
        ConnectError::Rejected { status, .. } => format!("the worker responded with HTTP {status}"),
        ConnectError::Connection(_) | ConnectError::Timeout(_) | ConnectError::Response(_) => {
            error.to_string()
        }
    }
}
