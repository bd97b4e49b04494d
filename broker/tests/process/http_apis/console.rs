//! The shared console with passwords. The stage `console` covers browsers, OIDC and clusters.

use std::fs;
use std::time::Duration;

use barnabas_metadata::reserved::BLOCKS_RESOURCE;
use barnabas_runtime::network::Dialer;
use barnabas_tls::TlsDialer;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use super::{start_secured, tls};
use crate::support::eventually;
use crate::support::ports::reserved_address;
use crate::support::process::{CLUSTER, Process};
use crate::{expect_failure, output, properties};

struct Browser {
    dialer: TlsDialer,
    port: u16,
    /// Set only by a sign-in, so that it can be sent again after a sign-out.
    cookie: String,
}

struct Reply {
    status: u16,
    head: String,
    body: String,
}

impl Browser {
    async fn sign_in(&mut self, user: &str, password: &str) -> u16 {
        let login = json!({"username": user, "password": password}).to_string();
        let reply = self.send("POST /auth/login", &login).await;
        let headers = reply.head.lines().filter_map(|line| line.split_once(": "));
        let cookies = headers.filter(|(name, _)| name.eq_ignore_ascii_case("set-cookie"));
        let kept = cookies.filter(|(_, value)| !value.contains("Max-Age=0"));
        let pairs: Vec<&str> = kept.filter_map(|(_, value)| value.split(';').next()).collect();
        self.cookie = pairs.join("; ");
        reply.status
    }

    /// Repeats a request until it gets `status`: the broker applies metadata asynchronously.
    async fn wait_for(&self, status: u16, route: &str, body: &str) -> String {
        let mut reply = self.send(route, body).await;
        for _ in 0..300 {
            if reply.status == status {
                break;
            }
            sleep(Duration::from_millis(100)).await;
            reply = self.send(route, body).await;
        }
        assert_eq!(reply.status, status, "{route}: {}", reply.body);
        reply.body
    }

    async fn send(&self, route: &str, body: &str) -> Reply {
        let request = format!(
            "{route} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nCookie: {}\r\n\
             X-Barnabas-Ui: 1\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n{body}",
            self.cookie,
            body.len()
        );
        let stream = self.dialer.dial("127.0.0.1", self.port).await;
        let mut stream = stream.expect("connect should succeed");
        stream.write_all(request.as_bytes()).await.expect("request should be sent");
        stream.flush().await.expect("request should be sent");
        let mut response = Vec::new();
        // The connection may end without a TLS alert.
        let _ = timeout(Duration::from_secs(60), stream.read_to_end(&mut response)).await;
        let response = String::from_utf8_lossy(&response);
        let (head, body) = response.split_once("\r\n\r\n").expect("response should arrive");
        let status = head.split(' ').nth(1).and_then(|it| it.parse().ok());
        let status = status.expect("response should have a status");
        Reply { status, head: head.to_owned(), body: body.to_owned() }
    }
}

/// Returns when the broker enforces the block, so that it closes no later connection.
fn set_block(broker: &Process, user: &str, block: &str) {
    let mut client = broker.client();
    assert_eq!(client.set_config(BLOCKS_RESOURCE, "", user, block), ErrorCode::NONE);
    let resource = DescribeConfigsResource {
        resource_type: BLOCKS_RESOURCE,
        resource_name: String::new(),
        configuration_keys: None,
    };
    let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
    eventually(Duration::from_secs(30), || {
        let blocks = client.call(4, &request).results.remove(0).configs;
        blocks.iter().any(|it| it.value.as_deref() == Some(block))
    });
}

#[tokio::test]
async fn acts_as_user_until_sign_out() {
    let (dir, address) = (TempDir::new().unwrap(), reserved_address());
    let (config, key) = (properties(dir.path(), ""), dir.path().join("key"));
    fs::write(&key, "k".repeat(32)).unwrap();
    let [ann, root] =
        ["ann", "root"].map(|name| format!("SCRAM-SHA-512=[name={name},password=s3cret]"));
    let formatted = output(&["format", "-c", &config, "-t", CLUSTER, "-S", &ann, "-S", &root]);
    assert!(formatted.status.success(), "{formatted:?}");
    let settings = format!(
        "sasl.enabled.mechanisms=SCRAM-SHA-512\nsuper.users=User:ANONYMOUS;User:root\n\
         console.listener=SASL_SSL://{address}\nconsole.session.key.file={}\n\
         console.actions=create-topic,produce",
        key.display()
    );
    let (mut dev, _) = start_secured(dir.path(), "SASL_SSL", &settings);
    assert_eq!(dev.client().grant("User:ann", "orders"), ErrorCode::NONE);
    let mut browser =
        Browser { dialer: tls(dir.path(), false), port: address.port(), cookie: String::new() };
    browser.wait_for(401, "GET /api/cluster", "").await;
    assert_eq!(browser.sign_in("root", "wrong").await, 401);

    assert_eq!(browser.sign_in("root", "s3cret").await, 200);
    for topic in [r#"{"name": "payments"}"#, r#"{"name": "orders"}"#] {
        browser.wait_for(200, "POST /api/actions/create-topic", topic).await;
    }
    for text in ["hay", "needle"] {
        let record = json!({"topic": "orders", "value": {"text": text}}).to_string();
        browser.wait_for(200, "POST /api/actions/produce", &record).await;
    }
    assert!(browser.send("GET /api/cluster", "").await.body.contains("payments"));

    assert_eq!(browser.sign_in("ann", "s3cret").await, 200);
    let cluster = browser.send("GET /api/cluster", "").await.body;
    assert!(cluster.contains("orders") && !cluster.contains("payments"), "{cluster}");
    let search = r#"{"filter": {"text": "needle"}}"#;
    let found = browser.wait_for(200, "POST /api/topics/orders/scan", search).await;
    let found: Value = serde_json::from_str(&found).unwrap();
    assert_eq!(found["records"].as_array().map(Vec::len), Some(1), "{found}");
    assert_eq!(found["records"][0]["value"]["text"], "needle");
    assert_eq!(browser.send("POST /api/topics/payments/scan", search).await.status, 403);

    set_block(&dev, "ann", "login");
    assert!(browser.wait_for(401, "GET /api/cluster", "").await.contains("blocked"));
    set_block(&dev, "ann", "producer_byte_rate=1000000");
    browser.wait_for(200, "GET /api/cluster", "").await;

    assert_eq!(browser.send("POST /auth/logout", "{}").await.status, 204);
    browser.wait_for(401, "GET /api/cluster", "").await;
    assert_eq!(dev.terminate(), Some(0));
    let log = fs::read_to_string(dir.path().join("log")).unwrap();
    assert!(log.lines().any(|it| it.contains("User:ann") && it.contains("SignOut")), "{log}");
    assert!(!log.contains("s3cret"), "{log}");
}

#[test]
fn rejects_listener_without_authentication() {
    let dir = TempDir::new().unwrap();
    let setting = format!("console.listener=PLAINTEXT://{}", reserved_address());
    let config = properties(dir.path(), &setting);
    let error = expect_failure(&["run", "--config", &config, "--cluster-id", CLUSTER]);
    assert!(error.contains("console.listener") && error.contains("SASL_SSL"), "{error}");
}
