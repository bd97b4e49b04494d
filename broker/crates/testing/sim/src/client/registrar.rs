//! Schema Registry client that registers, reads and deletes schemas through random brokers.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::Router;
use crate::history::{History, Registration};
use crate::identity;
use crate::network::REGISTRY_PORT;

/// Shorter than the registry's own timeouts, so that retries overlap with earlier attempts.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// Consecutive schemas of a client that go to one subject, which all clients share.
const SCHEMAS_PER_SUBJECT: u32 = 5;

/// A client of the Schema Registry. No two of its schemas, or those of other clients, are equal.
#[derive(Debug)]
pub struct Registrar {
    /// The client's host and the brokers' addresses.
    pub router: Router,
    /// Records the responses.
    pub history: Arc<History>,
}

/// A request line without the HTTP version, and a JSON body.
type Request = (String, String);

impl Registrar {
    /// Runs until stopped, then registers one more schema.
    pub async fn run(self, client: u32, stop: watch::Receiver<bool>) {
        let random = self.router.random();
        for number in 0.. {
            let is_last = *stop.borrow();
            let is_temporary = !is_last && random.chance(0.2);
            let title = format!("client{client}-{number}");
            let shared = format!("shared{}", number / SCHEMAS_PER_SUBJECT);
            let subject = if is_temporary { title.clone() } else { shared };
            let schema = json!({"title": title}).to_string();
            let request = post(&format!("{subject}/versions"), &schema);
            let response = self.call(None, &request).await;
            let Some(id) = response["id"].as_i64() else {
                return self.history.unavailable(&format!("registering {title} ({response})"));
            };
            let registration = Registration { id, subject, schema, is_temporary };
            self.history.schema_registered(&registration);
            if is_temporary {
                for query in ["", "?permanent=true"] {
                    let line = format!("DELETE /subjects/{title}{query}");
                    self.call(None, &(line, String::new())).await;
                }
            } else if random.chance(0.5) {
                self.read(None, &registration).await;
            }
            if is_last {
                return;
            }
            sleep(random.millis(0..300)).await;
        }
    }

    /// Checks that every broker has every acknowledged schema.
    pub async fn final_check(&self, max_wait: Duration) {
        for registration in self.history.kept_schemas() {
            for broker in self.router.bootstrap().iter().map(SocketAddr::ip) {
                if timeout(max_wait, self.read(Some(broker), &registration)).await.is_err() {
                    return self.history.unavailable(&format!("the registry of {broker}"));
                }
            }
        }
    }

    async fn read(&self, broker: Option<IpAddr>, expected: &Registration) {
        let by_id = (format!("GET /schemas/ids/{}", expected.id), String::new());
        let by_id = self.call(broker, &by_id).await;
        let by_text = self.call(broker, &post(&expected.subject, &expected.schema)).await;
        self.history.schema_read(expected, by_id["schema"].as_str(), by_text["id"].as_i64());
    }

    /// Repeats `request` until the response is not a server error. `None` picks a broker each time.
    async fn call(&self, broker: Option<IpAddr>, request: &Request) -> Value {
        let random = self.router.random();
        loop {
            let broker = broker.unwrap_or_else(|| random.pick(self.router.bootstrap()).ip());
            if let Ok(Some(response)) = timeout(REQUEST_TIMEOUT, self.send(broker, request)).await {
                return response;
            }
            sleep(random.millis(20..200)).await;
        }
    }

    async fn send(&self, broker: IpAddr, (line, body): &Request) -> Option<Value> {
        let address = SocketAddr::new(broker, REGISTRY_PORT);
        let mut stream = self.router.network().connect(address).await.ok()?;
        let request = format!(
            "{line} HTTP/1.0\r\nHost: {address}\r\nAuthorization: {}\r\n\
             Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            identity::http_client(),
            body.len()
        );
        stream.write_all(request.as_bytes()).await.ok()?;
        let mut response = String::new();
        stream.read_to_string(&mut response).await.ok()?;
        let (head, body) = response.split_once("\r\n\r\n")?;
        let status: u16 = head.split(' ').nth(1)?.parse().ok()?;
        serde_json::from_str(body).ok().filter(|_| status < 500)
    }
}

fn post(path: &str, schema: &str) -> Request {
    (format!("POST /subjects/{path}"), json!({"schemaType": "JSON", "schema": schema}).to_string())
}
