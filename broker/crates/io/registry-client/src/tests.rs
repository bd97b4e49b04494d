use std::collections::VecDeque;
use std::convert::Infallible;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::network::{Dialer, PeerStream};
use futures::future::BoxFuture;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::time::Instant;

use super::*;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Sends scripted responses over in-memory connections. An empty response closes the connection.
#[derive(Clone, Debug, Default)]
struct Server(Arc<Mutex<Script>>);

#[derive(Debug, Default)]
struct Script {
    responses: VecDeque<String>,
    requests: Vec<String>,
    connections: usize,
}

impl Server {
    async fn serve(self, mut stream: DuplexStream) {
        let mut buffer = vec![0; 1 << 16];
        while let Ok(length @ 1..) = stream.read(&mut buffer).await {
            let request = String::from_utf8_lossy(&buffer[..length]).into_owned();
            self.0.lock().unwrap().requests.push(request);
            let Some(response) = self.0.lock().unwrap().responses.pop_front() else { continue };
            if response.is_empty() || stream.write_all(response.as_bytes()).await.is_err() {
                return;
            }
        }
    }

    fn requests(&self) -> Vec<String> {
        self.0.lock().unwrap().requests.clone()
    }
}

impl Dialer for Server {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (client, server) = tokio::io::duplex(1 << 16);
        self.0.lock().unwrap().connections += 1;
        tokio::spawn(self.clone().serve(server));
        Box::pin(async { Ok(Box::new(client) as Box<dyn PeerStream>) })
    }
}

fn response(head: &str, body: &str) -> String {
    format!("HTTP/1.1 {head}\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}

fn connect(responses: &[String]) -> (RegistryClient, Server) {
    let server = Server::default();
    server.0.lock().unwrap().responses.extend(responses.iter().cloned());
    let url = "https://registry.test:8081/api/".parse().unwrap();
    let credentials = Credentials::Basic("app".into(), "se:cret".into());
    // Only the TLS dialer has responses.
    let with_tls = |_| Ok::<Arc<dyn Dialer>, Infallible>(Arc::new(server.clone()));
    let Ok(http) = HttpTransport::new(url, credentials, Arc::new(Server::default()), with_tls);
    (RegistryClient::new(Arc::new(http), TIMEOUT), server)
}

#[tokio::test(start_paused = true)]
async fn escapes_subjects_and_reuses_open_connections() {
    let id = |head| response(head, r#"{"id":7,"guid":"x"}"#);
    let (client, server) =
        connect(&[id("200 OK"), id("200 OK\r\nConnection: close"), id("200 OK")]);
    let schema = SchemaContent::new("AVRO", "1".into(), Vec::new());
    for connections in [1, 1, 2] {
        assert_eq!(client.register("a/b?c d.proto", &schema, true).await, Ok(7));
        assert_eq!(server.0.lock().unwrap().connections, connections);
    }
    let request = &server.requests()[0];
    for part in [
        "POST /api/subjects/a%2Fb%3Fc%20d.proto/versions?normalize=true&exact=true HTTP/1.1",
        "host: registry.test:8081",
        "authorization: Basic YXBwOnNlOmNyZXQ=",
        r#"{"schema":"1"}"#,
    ] {
        assert!(request.contains(part), "{part}: {request}");
    }
    assert!(matches!(client.delete_config(Some("")).await, Err(RegistryError::Invalid(_))));
}

#[tokio::test(start_paused = true)]
async fn explains_bad_responses() {
    let conflict = r#"{"error_code":409,"message":"a\u001bb"}"#;
    for (sent, expected) in [
        (response("409 Conflict", conflict), "a b (error 409)"),
        (response("404 Not Found", "<html>"), "points to a schema registry"),
        (response("404 Not Found", r#"{"error_code":404}"#), "error 404"),
        (response("302 Found\r\nLocation: /login", ""), "redirects are not followed"),
        (response("200 OK", "<html>"), "check the URL"),
        (response("200 OK", &" ".repeat(http::BODY_BYTES_MAX + 1)), "exceeds 32 MiB"),
        ("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{".to_owned(), "within 30s"),
    ] {
        let error = connect(&[sent]).0.config(Some("a")).await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
    let (client, _) = connect(&[response("404 Not Found", r#"{"error_code":40408}"#)]);
    assert_eq!(client.config(Some("a")).await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn retries_everything_except_deletions() {
    let throttled = response("429 Too Many Requests\r\nRetry-After: 3", "");
    let script = [String::new(), throttled, response("200 OK", "[1]")];
    let start = Instant::now();
    assert_eq!(connect(&script).0.versions("a", false).await, Ok(vec![1]));
    assert!(start.elapsed() >= Duration::from_secs(3));
    let (client, server) = connect(&script);
    assert!(client.delete_version("a", Version::Latest, false).await.is_err());
    assert_eq!(server.requests().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn resolves_cyclic_references_in_context() {
    let reference = |name: &str| Reference { name: name.into(), subject: name.into(), version: 1 };
    let version = |name, next| {
        let body = json!({ "subject": format!(":.c:{name}"), "version": 1, "id": 1, "schema": name,
            "references": [reference(next)] });
        response("200 OK", &body.to_string())
    };
    let (client, server) = connect(&[version("a", "b"), version("b", "a")]);
    let found = client.dependencies(":.c:s", &[reference("a"), reference("b")]).await.unwrap();
    assert_eq!(found.iter().map(|it| &*it.name).collect::<Vec<_>>(), ["b", "a"]);
    assert!(server.requests()[1].contains("/%3A.c%3Ab/versions/1?deleted=true "));
}

#[tokio::test]
async fn validates_and_redacts_credentials() {
    let file = Credentials::BearerFrom(Arc::new(|| Box::pin(async { Ok("token\n".to_owned()) })));
    assert_eq!(file.header().await.unwrap().unwrap(), "Bearer token");
    let basic = Credentials::Basic("a:b".into(), "secret".into());
    for bad in [basic, Credentials::Bearer("secret\r\nx: y".into())] {
        assert!(!format!("{bad:?} {}", bad.header().await.unwrap_err()).contains("secret"));
    }
}

#[test]
fn parses_base_urls() {
    let url: RegistryUrl = "https://[::1]/a/".parse().unwrap();
    assert_eq!((&*url.host, url.port, &*url.to_string()), ("::1", 443, "https://[::1]/a"));
    for bad in ["", "a:8081", "ftp://a", "http://a:99999", "http://a,http://b", "http://u:secret@a"]
    {
        assert!(!bad.parse::<RegistryUrl>().unwrap_err().to_string().contains("secret"));
    }
}
