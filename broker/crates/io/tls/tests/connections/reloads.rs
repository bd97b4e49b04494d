//! Partial reloads when one store or setting is invalid.

use barnabas_tls::{TlsListener, TlsSettings};

use crate::ca::{TestCa, connect};

const REQUIRED: (&str, &str) = ("ssl.client.auth", "required");

/// A CA with certificates for a server and a client. Clients trust `original.pem`, since the tests
/// overwrite `ca.pem`.
fn ca() -> TestCa {
    let ca = TestCa::new();
    ca.sign("server.pem", "server", "localhost");
    ca.sign("client.pem", "Alice", "client");
    std::fs::copy(ca.path("ca.pem"), ca.path("original.pem")).unwrap();
    ca
}

fn settings(ca: &TestCa, change: (&str, &str)) -> TlsSettings {
    ca.settings(Some("server.pem"), &[REQUIRED, change])
}

/// Whether a client of `client_ca` that trusts `server_ca` can connect.
async fn admits(listener: &TlsListener, client_ca: &TestCa, server_ca: &TestCa) -> bool {
    let trust = server_ca.path("original.pem");
    let trust = [("ssl.truststore.location", trust.to_str().unwrap())];
    connect(listener, &client_ca.dialer(Some("client.pem"), &trust)).await.0.is_ok()
}

#[tokio::test]
async fn reloads_stores_despite_invalid_setting() {
    for unusable in [
        ("ssl.keystore.location", "/nonexistent/keys.pem"),
        ("ssl.keystore.location", ""),
        ("ssl.truststore.location", "/nonexistent/trust.pem"),
        ("ssl.cipher.suites", "TLS_RSA_WITH_AES_128_CBC_SHA"),
    ] {
        let (old, new) = (ca(), ca());
        let listener = old.listener(&[REQUIRED]);
        listener.update(Some(settings(&old, unusable))).unwrap_err();
        assert!(!listener.update(None).unwrap(), "{unusable:?}");
        assert!(admits(&listener, &old, &old).await, "{unusable:?}");

        for file in ["ca.pem", "server.pem"] {
            std::fs::copy(new.path(file), old.path(file)).unwrap();
        }
        listener.update(None).unwrap_err();
        assert!(admits(&listener, &new, &new).await, "{unusable:?}");
        assert!(!admits(&listener, &old, &new).await, "{unusable:?}");
    }
}

#[tokio::test]
async fn reloads_trust_store_despite_rejected_certificate() {
    let (old, new) = (ca(), ca());
    let listener = old.listener(&[REQUIRED]);
    old.sign("server.pem", "server", "another.host");
    std::fs::copy(new.path("ca.pem"), old.path("ca.pem")).unwrap();
    let error = listener.update(None).unwrap_err().to_string();
    assert!(error.contains("ssl.allow.san.changes"), "{error}");
    assert!(admits(&listener, &new, &old).await);
}

#[tokio::test]
async fn enables_client_auth_despite_missing_key_store() {
    let ca = ca();
    let listener = ca.listener(&[]);
    let missing = ("ssl.keystore.location", "/nonexistent/keys.pem");
    listener.update(Some(settings(&ca, missing))).unwrap_err();
    assert!(connect(&listener, &ca.dialer(None, &[])).await.0.is_err());
}

#[tokio::test]
async fn validates_changed_store_without_applying() {
    let ca = ca();
    let listener = ca.listener(&[]);
    let (keys, trust) = ("ssl.keystore.location", "ssl.truststore.location");
    for (broken, other) in [(keys, trust), (trust, keys)] {
        let settings = settings(&ca, (broken, "/nonexistent/store"));
        let error = listener.validate(&settings, &[broken]).unwrap_err().to_string();
        assert!(error.starts_with("cannot read /nonexistent/store"), "{error}");
        listener.validate(&settings, &[other]).unwrap();
    }
    assert!(connect(&listener, &ca.dialer(None, &[])).await.0.is_ok());
}
