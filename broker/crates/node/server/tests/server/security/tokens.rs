//! OAUTHBEARER authentication: principal, session lifetime and token validation.

use std::sync::atomic::Ordering;

use barnabas_wire::api::{SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest};
use barnabas_wire::{ErrorCode, SecretBytes};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rcgen::{KeyPair, PKCS_ED25519, SigningKey};
use tempfile::TempDir;

use super::sasl::SaslFixture;
use crate::support::{LocalClient, Log};

/// A broker that accepts the tokens of one key.
async fn oauth_fixture(key: &KeyPair, extra: &str) -> SaslFixture {
    let dir = TempDir::new().expect("directory should be created");
    let file = dir.path().join("keys.json");
    let x = URL_SAFE_NO_PAD.encode(key.public_key_raw());
    let keys = format!(r#"{{"keys": [{{"kty": "OKP", "crv": "Ed25519", "x": "{x}"}}]}}"#);
    std::fs::write(&file, keys).expect("file should be writable");
    let settings = format!(
        "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER\n\
         sasl.oauthbearer.jwks.endpoint.url=file://{}\n\
         sasl.oauthbearer.allow.unverified.issuer=true\n\
         sasl.oauthbearer.expected.audience=kafka\n{extra}",
        file.display()
    );
    SaslFixture::new(&settings).await
}

fn token(key: &KeyPair, claims: &str) -> String {
    let header = URL_SAFE_NO_PAD.encode(r#"{"alg": "EdDSA"}"#);
    let signed = format!("{header}.{}", URL_SAFE_NO_PAD.encode(claims));
    let signature = key.sign(signed.as_bytes()).expect("signing should succeed");
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
}

/// Returns the response and whether the broker closes the connection after it.
async fn present_token(client: &LocalClient, token: &str) -> (SaslAuthenticateResponse, bool) {
    let mechanism = "OAUTHBEARER".to_owned();
    let response = client.call(1, &SaslHandshakeRequest { mechanism }).await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    send_auth_bytes(client, format!("n,,\u{1}auth=Bearer {token}\u{1}\u{1}")).await
}

async fn send_auth_bytes(
    client: &LocalClient,
    message: String,
) -> (SaslAuthenticateResponse, bool) {
    let auth_bytes = SecretBytes(message.into());
    client
        .try_call(2, &SaslAuthenticateRequest { auth_bytes })
        .await
        .expect("broker should respond")
}

#[tokio::test(start_paused = true)]
async fn authenticates_as_token_subject_until_expiry() {
    let key = KeyPair::generate_for(&PKCS_ED25519).expect("key generation should succeed");
    let fixture = oauth_fixture(&key, "").await;
    let client = fixture.connect();
    let first = token(&key, r#"{"sub": "app", "aud": "kafka", "iat": 0, "exp": 60}"#);
    let (response, _) = present_token(&client, &first).await;
    assert_eq!((response.error_code, response.session_lifetime_ms), (ErrorCode::NONE, 60_000));
    client.work().await.expect("request should be accepted");
    let principal =
        fixture.recorder.0.lock().expect("lock should not be poisoned").first().cloned();
    assert_eq!(principal.as_deref(), Some("User:app"));
    fixture.clock.0.fetch_add(61_000, Ordering::Relaxed);
    client.work().await.expect_err("token should have expired");
    let second = token(&key, r#"{"sub": "app", "aud": "kafka", "iat": 61, "exp": 121}"#);
    let (response, _) = present_token(&client, &second).await;
    assert_eq!(response.session_lifetime_ms, 60_000);
    client.work().await.expect("request should be accepted");
}

#[tokio::test(start_paused = true)]
async fn prefixes_principal_across_reauthentication() {
    let key = KeyPair::generate_for(&PKCS_ED25519).expect("key generation should succeed");
    let fixture = oauth_fixture(&key, "barnabas.sasl.oauthbearer.principal.prefix=sso:\n").await;
    let client = fixture.connect();
    for exp in [60, 121] {
        let claims = format!(r#"{{"sub": "ANONYMOUS", "aud": "kafka", "iat": 0, "exp": {exp}}}"#);
        present_token(&client, &token(&key, &claims)).await;
        client.work().await.expect("request should be accepted");
        let principal = fixture.recorder.0.lock().expect("lock should not be poisoned").pop();
        assert_eq!(principal.as_deref(), Some("User:sso:ANONYMOUS"));
        fixture.clock.0.fetch_add(61_000, Ordering::Relaxed);
    }
}

#[tokio::test(start_paused = true)]
async fn token_names_no_other_user_by_accident() {
    let key = KeyPair::generate_for(&PKCS_ED25519).expect("key generation should succeed");
    let of = |sub| token(&key, &format!(r#"{{"sub":"{sub}","aud":"kafka","iat":0,"exp":60}}"#));
    let dir = TempDir::new().expect("directory should be created");
    let own = dir.path().join("token");
    std::fs::write(&own, of("node")).expect("file should be writable");
    let nodes_use_tokens = format!(
        "sasl.mechanism.inter.broker.protocol=OAUTHBEARER\n\
         sasl.oauthbearer.token.endpoint.url=file://{}\n",
        own.display()
    );
    // `alice` has only SCRAM credentials, and `node` a PLAIN password on another listener.
    let elsewhere = "listeners=CLIENTS://:9092,OTHER://:9094,CONTROLLER://localhost:9093\n\
        listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,OTHER:SASL_PLAINTEXT,\
        CONTROLLER:PLAINTEXT\ninter.broker.listener.name=OTHER\n\
        listener.name.clients.sasl.enabled.mechanisms=OAUTHBEARER\n\
        listener.name.other.plain.sasl.jaas.config=\
        org.apache.kafka.common.security.plain.PlainLoginModule required \
        username=node password=n user_node=n;\n";
    let all = ["app", "alice", "node", "ANONYMOUS"];
    let log = Log::start();
    for (settings, accepted) in [
        (elsewhere, &["app"][..]),
        (&nodes_use_tokens, &["app", "node"]),
        ("barnabas.sasl.oauthbearer.allow.shared.names=true\n", &all),
        ("barnabas.sasl.oauthbearer.principal.prefix=sso:\n", &all),
    ] {
        let fixture = oauth_fixture(&key, settings).await;
        for user in all {
            let client = fixture.connect();
            let is_accepted = present_token(&client, &of(user)).await.0.auth_bytes.0.is_empty();
            assert_eq!(is_accepted, accepted.contains(&user), "{user} with {settings}");
            if !is_accepted {
                send_auth_bytes(&client, "\u{1}".to_owned()).await;
                let audited = log.lines("barnabas_server::audit").pop().unwrap_or_default();
                assert!(audited.contains("allow.shared.names=true"), "{audited}");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn reauthentication_replaces_groups() {
    let key = KeyPair::generate_for(&PKCS_ED25519).expect("key generation should succeed");
    let settings = "barnabas.sasl.oauthbearer.principal.prefix=oauth:p:\n\
                    barnabas.sasl.oauthbearer.groups.claim.name=g\n";
    let fixture = oauth_fixture(&key, settings).await;
    let client = fixture.connect();
    for (exp, groups, expected) in [
        (60, r#"["b", "a"]"#, "User:oauth:p:app oauth:p:a oauth:p:b"),
        (121, r#""c""#, "User:oauth:p:app oauth:p:c"),
        (182, "null", "User:oauth:p:app"),
    ] {
        let claims = format!(r#"{{"sub":"app","aud":"kafka","iat":0,"exp":{exp},"g":{groups}}}"#);
        present_token(&client, &token(&key, &claims)).await;
        client.work().await.expect("request should be accepted");
        let principal = fixture.recorder.0.lock().expect("lock should not be poisoned").pop();
        assert_eq!(principal.as_deref(), Some(expected));
        fixture.clock.0.fetch_add(61_000, Ordering::Relaxed);
    }
}

#[tokio::test(start_paused = true)]
async fn rejects_invalid_tokens() {
    let key = KeyPair::generate_for(&PKCS_ED25519).expect("key generation should succeed");
    let other = KeyPair::generate_for(&PKCS_ED25519).expect("key generation should succeed");
    let log = Log::start();
    let fixture = oauth_fixture(&key, "").await;
    fixture.clock.0.fetch_add(100_000, Ordering::Relaxed);
    let valid = r#"{"sub": "app", "aud": "kafka", "iat": 10, "exp": 160}"#;
    let unsigned = token(&key, valid);
    let (unsigned, _) = unsigned.rsplit_once('.').expect("JWT should have a signature part");
    let cases = [
        (token(&other, valid), "its signature is invalid"),
        (format!("{unsigned}."), "its signature is invalid"),
        (token(&key, &valid.replace("kafka", "web")), "audience"),
        (token(&key, &valid.replace("160", "60")), "expired"),
    ];
    for (token, reason) in cases {
        let client = fixture.connect();
        let (response, closes) = present_token(&client, &token).await;
        // The connection closes after the client acknowledges the error (RFC 7628).
        let rejection = r#"{"status":"invalid_token"}"#;
        assert_eq!((response.error_code, closes), (ErrorCode::NONE, false));
        assert_eq!(response.auth_bytes.0, rejection);
        let (response, closes) = send_auth_bytes(&client, "\u{1}".to_owned()).await;
        assert_eq!((response.error_code, closes), (ErrorCode::SASL_AUTHENTICATION_FAILED, true));
        assert_eq!(response.error_message.as_deref(), Some(rejection));
        let audited = log.lines("barnabas_server::audit").pop().unwrap_or_default();
        assert!(audited.contains(reason), "{audited}");
    }
}
