//! The connections of every broker. Brokers show a user only its own and its tenant's.

use barnabas_client::cluster::{Client, ClientError, PerBroker};
use barnabas_metadata::connections::{Connection, ConnectionList, Credential};
use serde::Serialize;

use super::listing::{DESCRIBE_CONFIGS, Listing};
use crate::query::{error_text, timed};
use crate::source::SourceError;

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Connections {
    listing: Listing<ConnectionRow>,
    /// The brokers whose connections are missing, each with the cause.
    missing: Vec<(i32, String)>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Connection"))]
struct ConnectionRow {
    user: String,
    client_id: String,
    software: String,
    address: String,
    broker: i32,
    listener: String,
    mechanism: String,
    #[cfg_attr(test, ts(type = "string | { certificate: { expiresMs: number } }"))]
    credential: Credential,
    age_seconds: u64,
    idle_seconds: u64,
    bytes_in: u64,
    bytes_out: u64,
}

/// Returns the connections of all users, or of one. Fails only if all brokers fail.
pub(crate) async fn list(client: &Client, user: Option<&str>) -> Result<Connections, SourceError> {
    timed(client.connections(user)).await.map_or_else(|error| failed(&error), merge)
}

fn failed(error: &ClientError) -> Result<Connections, SourceError> {
    Ok(Connections { listing: Listing::failed(error, DESCRIBE_CONFIGS)?, missing: Vec::new() })
}

fn merge(results: PerBroker<ConnectionList>) -> Result<Connections, SourceError> {
    if results.values().all(Result::is_err) {
        return failed(
            &results.into_values().find_map(Result::err).unwrap_or(ClientError::NoBrokers),
        );
    }
    let (mut rows, mut missing, mut total) = (Vec::new(), Vec::new(), 0);
    for (broker, result) in results {
        match result {
            Ok(list) => {
                total += list.total;
                rows.extend(list.connections.into_iter().map(|it| row(broker, it)));
            }
            Err(error) => missing.push((broker, error_text(&error))),
        }
    }
    rows.sort_by(|a, b| (&a.user, &a.client_id).cmp(&(&b.user, &b.client_id)));
    Ok(Connections { listing: Listing::new(rows.into_iter()).of(total), missing })
}

fn row(broker: i32, it: Connection) -> ConnectionRow {
    ConnectionRow {
        user: it.user,
        client_id: it.client_id,
        software: it.software,
        address: it.address.ip().to_string(),
        broker,
        listener: it.listener,
        mechanism: it.mechanism,
        credential: it.credential,
        age_seconds: it.age_ms / 1000,
        idle_seconds: it.idle_ms / 1000,
        bytes_in: it.traffic.bytes_in,
        bytes_out: it.traffic.bytes_out,
    }
}

#[cfg(test)]
mod tests {
    use barnabas_client::cluster::Rejection;
    use barnabas_metadata::connections::Traffic;
    use barnabas_wire::ErrorCode;
    use serde_json::json;

    use super::*;

    fn unsupported() -> Result<ConnectionList, ClientError> {
        Err(Rejection::check("x", ErrorCode::UNSUPPORTED_VERSION, None).unwrap_err().into())
    }

    #[test]
    fn reports_missing_rows_and_brokers() {
        let connection = Connection {
            user: "app".to_owned(),
            client_id: String::new(),
            software: String::new(),
            address: ([10, 0, 0, 1], 4000).into(),
            listener: "SECURE".to_owned(),
            mechanism: "mTLS".to_owned(),
            credential: Credential::Certificate { expires_ms: 7 },
            age_ms: 0,
            idle_ms: 0,
            traffic: Traffic::default(),
        };
        let list = ConnectionList { connections: vec![connection], total: 5 };
        let found = json!(merge([(1, Ok(list)), (2, unsupported())].into()).unwrap());
        let (listing, row) = (&found["listing"], &found["listing"]["rows"][0]);
        assert_eq!(
            json!([row["broker"], listing["left_out"], found["missing"][0][0]]),
            json!([1, 4, 2])
        );
        assert_eq!(row["credential"], json!({"certificate": {"expiresMs": 7}}));
        let found = json!(merge([(2, unsupported())].into()).unwrap());
        assert!(found["listing"]["unsupported"].is_string(), "{found}");
    }
}
