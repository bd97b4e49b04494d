//! The backup status of every broker, because each knows only its own failures.

use barnabas_client::PeerAddress;
use barnabas_client::cluster::link_wire::{backup_request, parse_reply};
use barnabas_client::cluster::{Client, ClientError};
use futures::future::join_all;
use serde::Serialize;
use serde_json::Value;

use super::listing::{DESCRIBE_CONFIGS, Listing};
use crate::query::{code_text, explain, timed};
use crate::source::SourceError;

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct BrokerBackups {
    broker: i32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(type = "BackupStatus | null"))]
    status: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

/// Returns a row per live broker, in ID order. Fails only if all brokers fail.
pub(crate) async fn list(client: &Client) -> Result<Listing<BrokerBackups>, SourceError> {
    let metadata = timed(client.metadata(Some(&[]))).await;
    let brokers = metadata.map_err(|error| explain(&error, DESCRIBE_CONFIGS))?.brokers;
    let queries: Vec<_> = brokers.values().map(|broker| timed(status(client, broker))).collect();
    let results = join_all(queries).await;
    if results.iter().all(Result::is_err) {
        let error = results.into_iter().find_map(Result::err).unwrap_or(ClientError::NoBrokers);
        return Listing::failed(&error, DESCRIBE_CONFIGS);
    }
    Ok(Listing::new(brokers.keys().zip(results).map(|(&broker, result)| {
        let error = result.as_ref().err().map(|error| match error {
            // The message of `parse_reply` would name cluster links.
            ClientError::Rejected(it) => code_text(it.code),
            error => error.to_string(),
        });
        BrokerBackups { broker, status: result.ok(), error }
    })))
}

async fn status(client: &Client, broker: &PeerAddress) -> Result<Value, ClientError> {
    parse_reply(client.send(broker, backup_request()).await?)
}
