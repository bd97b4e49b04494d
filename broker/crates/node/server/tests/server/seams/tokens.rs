//! What a client notices that shows a token: who it is, for how long, and which tokens are refused.

use std::sync::atomic::Ordering;

use barnabas_wire::api::{SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest};
use barnabas_wire::{ErrorCode, SecretBytes};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rcgen::{KeyPair, PKCS_ED25519, SigningKey};
use tempfile::TempDir;

use super::sasl::{Client, Scene};
use crate::support::Log;

/// A broker that accepts the tokens of one key.
async fn scene(key: &KeyPair) -> Scene {
    let dir = TempDir::new().expect("a directory");
    let file = dir.path().join("keys.json");
    let x = URL_SAFE_NO_PAD.encode(key.public_key_raw());
    let keys = format!(r#"{{"keys": [{{"kty": "OKP", "crv": "Ed25519", "x": "{x}"}}]}}"#);
    std::fs::write(&file, keys).expect("writable");
    let settings = format!(
        "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER\n\
         sasl.oauthbearer.jwks.endpoint.url=file://{}\n\
         sasl.oauthbearer.expected.audience=kafka\n",
        file.display()
    );
    Scene::new(&settings).await
}

fn token(key: &KeyPair, claims: &str) -> String {
    let header = URL_SAFE_NO_PAD.encode(r#"{"alg": "EdDSA"}"#);
    let signed = format!("{header}.{}", URL_SAFE_NO_PAD.encode(claims));
    let signature = key.sign(signed.as_bytes()).expect("signed");
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
}

/// The answer, and whether the connection ends with it.
async fn show(client: &Client, token: &str) -> (SaslAuthenticateResponse, bool) {
    let mechanism = "OAUTHBEARER".to_owned();
    let (answer, _) = client.ask(1, &SaslHandshakeRequest { mechanism }).await.expect("answered");
    assert_eq!(answer.error_code, ErrorCode::NONE);
    say(client, format!("n,,\u{1}auth=Bearer {token}\u{1}\u{1}")).await
}

async fn say(client: &Client, message: String) -> (SaslAuthenticateResponse, bool) {
    let auth_bytes = SecretBytes(message.into());
    client.ask(2, &SaslAuthenticateRequest { auth_bytes }).await.expect("answered")
}

#[tokio::test(start_paused = true)]
async fn a_client_is_the_subject_of_its_token_for_as_long_as_that_is_valid() {
    let key = KeyPair::generate_for(&PKCS_ED25519).expect("a key");
    let scene = scene(&key).await;
    let client = scene.connect();
    let first = token(&key, r#"{"sub": "app", "aud": "kafka", "iat": 0, "exp": 60}"#);
    let (answer, _) = show(&client, &first).await;
    assert_eq!((answer.error_code, answer.session_lifetime_ms), (ErrorCode::NONE, 60_000));
    client.work().await.expect("served");
    let asked = scene.witness.0.lock().expect("no panic before").first().cloned();
    assert_eq!(asked.as_deref(), Some("User:app"));
    scene.clock.0.fetch_add(61_000, Ordering::Relaxed);
    client.work().await.expect_err("the token has expired");
    let second = token(&key, r#"{"sub": "app", "aud": "kafka", "iat": 61, "exp": 121}"#);
    let (answer, _) = show(&client, &second).await;
    assert_eq!(answer.session_lifetime_ms, 60_000);
    client.work().await.expect("served again");
}

#[tokio::test(start_paused = true)]
async fn a_token_that_is_not_for_this_broker_leads_nowhere() {
    let key = KeyPair::generate_for(&PKCS_ED25519).expect("a key");
    let other = KeyPair::generate_for(&PKCS_ED25519).expect("a key");
    let log = Log::start();
    let scene = scene(&key).await;
    scene.clock.0.fetch_add(100_000, Ordering::Relaxed);
    let valid = r#"{"sub": "app", "aud": "kafka", "iat": 10, "exp": 160}"#;
    let unsigned = token(&key, valid);
    let (unsigned, _) = unsigned.rsplit_once('.').expect("three parts");
    let cases = [
        (token(&other, valid), "its signature is invalid"),
        (format!("{unsigned}."), "its signature is invalid"),
        (token(&key, &valid.replace("kafka", "web")), "audience"),
        (token(&key, &valid.replace("160", "60")), "expired"),
    ];
    for (token, reason) in cases {
        let client = scene.connect();
        let (answer, hangs_up) = show(&client, &token).await;
        // The connection ends when the client has answered that it gives up (RFC 7628).
        let refusal = r#"{"status":"invalid_token"}"#;
        assert_eq!((answer.error_code, hangs_up), (ErrorCode::NONE, false));
        assert_eq!(answer.auth_bytes.0, refusal);
        let (answer, hangs_up) = say(&client, "\u{1}".to_owned()).await;
        assert_eq!((answer.error_code, hangs_up), (ErrorCode::SASL_AUTHENTICATION_FAILED, true));
        assert_eq!(answer.error_message.as_deref(), Some(refusal));
        let audited = log.lines("barnabas_server::audit").pop().unwrap_or_default();
        assert!(audited.contains(reason), "{audited}");
    }
}
