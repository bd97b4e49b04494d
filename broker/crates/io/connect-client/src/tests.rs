use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::network::{Dialer, TcpDialer};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::*;

/// Records requests, and responds with a fixed status and body.
#[derive(Debug)]
struct Canned(u16, Value, Mutex<Vec<Request>>);

impl Transport for Canned {
    fn send(
        &self,
        request: Request,
    ) -> futures::future::BoxFuture<'_, Result<Response, ConnectError>> {
        self.2.lock().unwrap().push(request);
        Box::pin(async {
            let Ok(status) = StatusCode::from_u16(self.0) else {
                return std::future::pending().await;
            };
            Ok(Response { status, body: self.1.to_string().into() })
        })
    }
}

fn canned(status: u16, body: Value) -> (ConnectClient, Arc<Canned>) {
    let transport = Arc::new(Canned(status, body, Mutex::default()));
    (ConnectClient::new(transport.clone()), transport)
}

#[tokio::test]
async fn lists_connectors_despite_nulls_and_unknown_states() {
    let status = json!({
        "connector": {"state": "DESTROYED", "worker_id": "a:8083"},
        "tasks": [{"id": 1, "state": "FAILED", "worker_id": "a:8083", "trace": "boom"}],
        "type": "sink",
    });
    let (client, _) = canned(
        200,
        json!({
            "orders": {"info": {"config": {"a": "1", "b": null}}, "status": status},
            "deleted": {"info": null, "status": status},
        }),
    );
    let listed = client.connectors().await.unwrap();
    assert_eq!(Vec::from_iter(listed.keys()), ["orders"]);
    let orders = &listed["orders"];
    assert_eq!(orders.config, Config::from([("a".to_owned(), "1".to_owned())]));
    assert_eq!(orders.status.state, State::Unassigned);
    assert_eq!(orders.tasks[&1].trace.as_deref(), Some("boom"));
}

#[tokio::test]
async fn reads_validation_entries_without_definition_or_value() {
    let configs = json!([
        {"definition": {"name": "password", "type": "PASSWORD"}, "value": null},
        {"definition": null, "value": {"name": "host", "value": "pg", "errors": ["no", null]}},
    ]);
    let (client, _) = canned(200, json!({"configs": configs}));
    let fields = client.validate("a.B", &Config::new()).await.unwrap();
    let fields: Vec<_> =
        fields.iter().map(|it| (&*it.name, it.is_password, it.errors.len())).collect();
    assert_eq!(fields, [("password", true, 0), ("host", false, 2)]);
}

#[tokio::test]
async fn encodes_names_and_reports_rejections() {
    let (client, transport) = canned(409, json!({"error_code": 409, "message": "rebalancing"}));
    let error = client.stop("a->b/c?").await.unwrap_err();
    assert!(error.has_status(409));
    assert_eq!(error.to_string(), "rebalancing (HTTP 409)");
    assert_eq!(transport.2.lock().unwrap()[0].target, "/connectors/a-%3Eb%2Fc%3F/stop");
}

#[tokio::test(start_paused = true)]
async fn times_out() {
    let error = canned(0, Value::Null).0.health().await.unwrap_err();
    assert_eq!(error, ConnectError::Timeout(Duration::from_secs(15)));
}

/// Serves one response on loopback. Returns the client's result and the request's head.
async fn serve(response: Vec<u8>) -> io::Result<(Result<(), ConnectError>, String)> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = ("127.0.0.1".to_owned(), listener.local_addr()?.port());
    let dialer: Arc<dyn Dialer> = Arc::new(TcpDialer);
    let client =
        ConnectClient::new(Arc::new(HttpTransport { dialer, address, host: "api".into() }));
    let server = async {
        let (mut stream, _) = listener.accept().await?;
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            head.push(stream.read_u8().await?);
        }
        // The client closes the connection when the body is too large.
        let _ = stream.write_all(&response).await;
        io::Result::Ok(String::from_utf8_lossy(&head).into_owned())
    };
    let (result, head) = tokio::join!(client.health(), server);
    Ok((result, head?))
}

#[tokio::test]
async fn sends_certificate_name_as_host_and_reads_until_close() {
    let (result, head) = serve(b"HTTP/1.1 200 OK\r\n\r\n{}".to_vec()).await.unwrap();
    assert_eq!(result, Ok(()));
    assert!(head.contains("host: api:"), "{head}");
}

#[tokio::test]
async fn rejects_oversized_responses() {
    let mut response = b"HTTP/1.1 200 OK\r\n\r\n".to_vec();
    response.resize(response.len() + (256 << 10) + 1, b' ');
    let (result, _) = serve(response).await.unwrap();
    assert_eq!(result, Err(ConnectError::Response("it exceeds 256 KiB".to_owned())));
}
