//! TLS and mTLS between nodes.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_configs;
use tempfile::TempDir;

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::client::Client;
use crate::support::tls::write_certificates;
use crate::support::{eventually, requests};

#[test]
fn controllers_use_tls_and_reject_plaintext() {
    let dir = TempDir::new().expect("temp dir should be created");
    write_certificates(dir.path(), "node");
    let nodes = TestCluster::start(&format!(
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL\n\
         ssl.keystore.location={0}/node.pem\nssl.truststore.location={0}/ca.pem\n\
         listener.name.controller.ssl.client.auth=required\n",
        dir.path().display()
    ));
    for id in 0..3 {
        assert_eq!(nodes.client(id).create(&format!("through-{id}")), ErrorCode::NONE);
    }
    let mut plain = TcpStream::connect(("127.0.0.1", nodes.controller_port(0)))
        .expect("connect should succeed");
    plain.set_read_timeout(Some(Duration::from_secs(30))).expect("read timeout should be set");
    // ApiVersions in version 0.
    plain
        .write_all(&[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xFF, 0xFF])
        .expect("client should be connected");
    let mut response = Vec::new();
    // The broker may close or reset the connection, and sends at most a TLS alert (21).
    let _ = plain.read_to_end(&mut response);
    assert!(response.first().is_none_or(|first| *first == 21), "{response:?}");
}

#[test]
fn enables_tls_with_rolling_restarts() {
    const PLAIN: &str = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT";
    const TLS: &str = "PLAINTEXT:SSL,CONTROLLER:SSL";
    let dir = TempDir::new().expect("temp dir should be created");
    write_certificates(dir.path(), "node");
    let mut nodes = TestCluster::start(&format!(
        "ssl.keystore.location={0}/node.pem\nssl.truststore.location={0}/ca.pem\n",
        dir.path().display()
    ));
    // Nodes first accept TLS, then use it, and finally controllers require it. The test's clients
    // always use plaintext.
    for (step, (first, second)) in
        [(PLAIN, TLS), (TLS, PLAIN), (TLS, "PLAINTEXT:PLAINTEXT")].into_iter().enumerate()
    {
        let first = format!("listener.security.protocol.map={first}");
        let second = format!("barnabas.migration.protocol.map={second}");
        for id in 0..3 {
            assert_eq!(nodes.terminate(id), Some(0), "node {id} in step {step}");
            nodes.run_overriding(id, &[&first, &second]);
            let mut client = nodes.client(id);
            eventually(TIMEOUT, || client.brokers() == 3);
            let topic = format!("step-{step}-{id}");
            assert_eq!(client.create(&topic), ErrorCode::NONE);
        }
    }
}

#[test]
fn rejects_invalid_dynamic_tls_configs() {
    let dir = TempDir::new().expect("temp dir should be created");
    write_certificates(dir.path(), "node");
    let [keys, ca, missing] = ["node.pem", "ca.pem", "missing.pem"]
        .map(|name| dir.path().join(name).display().to_string());
    let nodes = TestCluster::start(&format!(
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL\n\
         ssl.keystore.location={keys}\nssl.truststore.location={ca}\n"
    ));
    let padded = format!("{keys} ");
    let cases = [
        ("ssl.keystore.location", missing.as_str(), Some("cannot read")),
        ("ssl.keystore.location", ca.as_str(), Some("has no key")),
        ("ssl.truststore.location", missing.as_str(), Some("cannot read")),
        ("ssl.keystore.key", "text", Some("keep either the file or the inline PEM")),
        ("ssl.cipher.suites", "TLS_RSA_WITH_AES_128_CBC_SHA", Some("is not supported")),
        ("ssl.keystore.location", padded.as_str(), None),
    ];
    // Two of the nodes forward to the active controller.
    for id in 0..3 {
        let mut client = nodes.client(id);
        let (other, name) = ((id + 1) % 3, "listener.name.controller.ssl.keystore.location");
        for (code, message) in set_by_both_apis(&mut client, other, name, &missing) {
            assert_eq!(code, ErrorCode::INVALID_REQUEST, "{message:?}");
        }
        for (code, message) in set_by_both_apis(&mut client, other, "max.connections", "1000") {
            assert_eq!(code, ErrorCode::NONE, "{message:?}");
        }
        for (name, value, expected) in cases {
            let name = format!("listener.name.controller.{name}");
            for (code, message) in set_by_both_apis(&mut client, id, &name, value) {
                let message = message.unwrap_or_default();
                let expected_code =
                    expected.map_or(ErrorCode::NONE, |_| ErrorCode::INVALID_REQUEST);
                assert_eq!(code, expected_code, "{name}={value}: {message}");
                assert!(message.contains(expected.unwrap_or_default()), "{message}");
            }
        }
    }
}

/// Sets a config of a node with IncrementalAlterConfigs, and again with AlterConfigs.
fn set_by_both_apis(
    client: &mut Client,
    id: i32,
    name: &str,
    value: &str,
) -> [(ErrorCode, Option<String>); 2] {
    const BROKER: i8 = 4;
    let request = requests::set_config(BROKER, &id.to_string(), name, value);
    let incremental = client.call(1, &request).responses.remove(0);
    let (name, value) = (name.to_owned(), Some(value.to_owned()));
    let resources = vec![alter_configs::AlterConfigsResource {
        resource_type: BROKER,
        resource_name: id.to_string(),
        configs: vec![alter_configs::AlterableConfig { name, value }],
    }];
    let request = alter_configs::AlterConfigsRequest { resources, validate_only: false };
    let legacy = client.call(2, &request).responses.remove(0);
    [(incremental.error_code, incremental.error_message), (legacy.error_code, legacy.error_message)]
}
