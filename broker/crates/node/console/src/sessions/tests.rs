//! Sessions as a browser sees them.

mod fixture;
mod providers;

use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::digest::{SHA256, digest};
use barnabas_http_api::Method;
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};

use fixture::World;

#[tokio::test]
async fn serves_only_assets_without_session() {
    let (_, mut browser) = World::start();
    assert!(browser.get("/").await.headers.contains_key("content-security-policy"));
    assert!(browser.user().await.unwrap_err().starts_with("You are not signed in"));
    for path in ["//api/topics", "/%61pi/topics", "/openapi.json", "/auth/logout"] {
        assert_eq!(browser.get(path).await.status, 404, "{path}");
    }
}

#[tokio::test]
async fn works_on_any_broker_until_expiry() {
    for (timeout_s, end_ms) in [(60, 60_000), (7200, 3_600_000)] {
        let (world, mut browser) = World::start();
        assert_eq!(browser.login("alice", "right").await, 200);
        browser.broker = world.broker(timeout_s);
        world.state().now_ms = end_ms - 1;
        assert_eq!(browser.user().await.unwrap(), "alice");
        world.state().now_ms = end_ms;
        assert!(browser.user().await.unwrap_err().contains("expired"));
        for _ in 0..2 {
            assert!(browser.session("message").await.contains("expired"));
        }
    }
}

#[tokio::test]
async fn ends_when_password_changes_or_user_is_deleted() {
    for password in [Some("new"), None] {
        let (world, mut browser) = World::start();
        browser.login("alice", "right").await;
        world.state().password = password;
        assert!(browser.user().await.unwrap_err().contains("password was changed"));
    }
}

#[tokio::test(start_paused = true)]
async fn ends_when_key_file_gets_valid_new_key() {
    let (_, mut browser) = World::start();
    browser.login("alice", "right").await;
    let file = tempfile::NamedTempFile::new().unwrap();
    tokio::spawn(crate::watch_key(
        file.path().into(),
        vec![1; 32],
        Arc::downgrade(&browser.broker),
    ));
    for (key, survives) in [(vec![2_u8; 5], true), (vec![1; 32], true), (vec![2; 32], false)] {
        std::fs::write(file.path(), key).unwrap();
        tokio::time::sleep(Duration::from_secs(25)).await;
        assert_eq!(browser.user().await.is_ok(), survives);
    }
}

#[tokio::test]
async fn sign_out_ends_copies_but_not_other_sessions() {
    let (world, mut browser) = World::start();
    browser.login("alice", "right").await;
    let (mut copy, mut other) = (browser.clone(), browser.clone());
    other.login("alice", "right").await;
    assert_eq!(browser.send(Method::POST, "/auth/logout", "{}").await.status, 204);
    assert!(browser.cookies.is_empty());
    copy.broker = world.broker(3600);
    assert!(copy.user().await.unwrap_err().contains("signed out"));
    assert_eq!(other.user().await.unwrap(), "alice");
    assert_eq!(world.state().audit, ["SignIn alice", "SignIn alice", "SignOut alice"]);
}

#[tokio::test]
async fn throttles_one_user_of_shared_address() {
    let (world, mut browser) = World::start();
    for _ in 0..5 {
        assert_eq!(browser.login("alice", "wrong").await, 401);
    }
    assert_eq!(browser.login("alice", "right").await, 429);
    for _ in 0..100 {
        assert_eq!(browser.login("alice", "wrong").await, 429);
    }
    // All users of an address share the verifier's queue.
    assert_eq!(world.state().password_checks, 5);
    assert!(browser.cookies.is_empty());
    assert_eq!(browser.login("bob", "right").await, 200);
    world.state().now_ms += 1000;
    assert_eq!(browser.login("alice", "right").await, 200);
}

#[tokio::test]
async fn completes_code_flow_with_pkce_on_another_broker() {
    let (world, mut browser) = World::start();
    let (callback, challenge) = browser.authorize("%23/topics/a").await;
    browser.broker = world.broker(3600);
    assert_eq!(browser.get(&callback).await.headers["location"], "/#/topics/a");
    assert_eq!(browser.user().await.unwrap(), "carol");
    let form = world.state().grants[0].clone();
    let verifier = form.split('&').find_map(|it| it.strip_prefix("code_verifier=")).unwrap();
    assert_eq!(URL_SAFE_NO_PAD.encode(digest(&SHA256, verifier.as_bytes())), challenge);
    assert_eq!(world.state().audit, ["SignIn carol"]);
    for next in ["/other.test", "%5Cother.test", "%23%0d%0a"] {
        assert_eq!(browser.single_sign_on(next).await.headers["location"], "/");
    }
}

#[tokio::test]
async fn rejects_foreign_denied_and_late_callbacks() {
    let (world, mut browser) = World::start();
    let (foreign, _) = browser.clone().authorize("").await;
    let (own, _) = browser.authorize("").await;
    let denied = own.replace("code=c", "error=access_denied");
    for (callback, now_ms, message) in
        [(foreign, 0, "elsewhere"), (denied, 0, "access_denied"), (own, 900_000, "expired")]
    {
        world.state().now_ms = now_ms;
        assert_eq!(browser.get(&callback).await.headers["location"], "/");
        assert!(browser.session("message").await.contains(message));
    }
    assert!(world.state().grants.is_empty());
}

#[tokio::test]
async fn sends_no_code_to_unlisted_origin() {
    let (world, mut browser) = World::start();
    world.state().token_endpoint = Some("http://localhost:81/token");
    browser.single_sign_on("").await;
    assert!(world.state().grants.is_empty());
    assert!(world.state().audit[0].contains("allowed.urls"));
}

#[tokio::test]
async fn uses_each_refresh_token_once() {
    let (world, mut browser) = World::start();
    browser.single_sign_on("").await;
    for round in 1..=2_usize {
        world.state().token.push('x');
        assert!(browser.user().await.is_err());
        let (mut concurrent, mut late) = (browser.clone(), browser.clone());
        let (first, second) = tokio::join!(browser.session("user"), concurrent.session("user"));
        assert_eq!([first, second, late.session("user").await], ["carol"; 3]);
        assert_eq!(late.user().await.unwrap(), "carol");
        assert_eq!(world.state().grants.len(), round + 1);
        assert!(world.state().grants[round].contains(&format!("refresh_token=r{round}")));
    }
}

#[tokio::test]
async fn survives_provider_outage_and_missing_keys() {
    let (world, mut browser) = World::start();
    browser.single_sign_on("").await;
    world.state().token.push('x');
    world.state().token_status = Some(502);
    assert_eq!(browser.get("/auth/session").await.status, 503);
    world.state().token_status = None;
    world.state().lacks_keys = true;
    assert_eq!(browser.get("/auth/session").await.status, 503);
    world.state().lacks_keys = false;
    assert_eq!(browser.user().await.unwrap(), "carol");
}

#[tokio::test]
async fn ends_when_refresh_is_rejected_or_changes_user() {
    for (token, status) in [("carol.2", 400), ("dave.1", 200)] {
        let (world, mut browser) = World::start();
        browser.single_sign_on("").await;
        world.state().token = token.into();
        world.state().token_status = Some(status);
        assert!(browser.session("message").await.contains("not refreshed"));
        assert!(browser.user().await.is_err());
    }
}

#[tokio::test(start_paused = true)]
async fn signs_out_without_quorum_and_stores_it_later() {
    let (world, mut browser) = World::start();
    browser.login("alice", "right").await;
    let mut copy = browser.clone();
    world.state().lacks_quorum = true;
    assert_eq!(browser.send(Method::POST, "/auth/logout", "{}").await.status, 204);
    assert!(browser.user().await.unwrap_err().contains("not signed in"));
    assert!(browser.session("message").await.contains("no quorum"));
    tokio::time::sleep(Duration::from_secs(25)).await;
    assert!(copy.user().await.unwrap_err().contains("signed out"));
    world.state().lacks_quorum = false;
    tokio::time::sleep(Duration::from_secs(25)).await;
    copy.broker = world.broker(3600);
    assert!(copy.user().await.unwrap_err().contains("signed out"));
    assert_eq!(world.state().revoked.len(), 1);
}

#[tokio::test]
async fn stale_broker_neither_accepts_nor_ends_sessions() {
    let (world, mut browser) = World::start();
    browser.login("alice", "right").await;
    world.state().staleness = Some("fenced");
    for password in [None, Some("right")] {
        world.state().password = password;
        assert_eq!(browser.get("/api/topics").await.status, 503);
        assert_eq!(browser.get("/auth/session").await.status, 503);
        assert_eq!(browser.login("alice", "right").await, 503);
    }
    world.state().staleness = None;
    assert_eq!(browser.user().await.unwrap(), "alice");
}

#[tokio::test]
async fn asks_for_credentials_from_sign_out_until_next_sign_in() {
    let (_, mut browser) = World::start();
    browser.single_sign_on("").await;
    browser.send(Method::POST, "/auth/logout", "{}").await;
    for prompts in [true, false] {
        browser.authorize("").await;
        let response = browser.get("/auth/oidc").await;
        let location = response.headers["location"].to_str().unwrap();
        assert_eq!(location.contains("prompt=login"), prompts);
        browser.single_sign_on("").await;
    }
}

#[tokio::test]
async fn checks_issuer_of_discovery_and_callback() {
    let (world, mut browser) = World::start();
    world.state().issuer = Some("http://localhost/other");
    assert_eq!(browser.get("/auth/oidc").await.headers["location"], "/");
    assert!(world.state().audit[0].contains("names the issuer"));
    world.state().issuer = Some("https://provider.test");
    let (callback, _) = browser.authorize("").await;
    for suffix in ["", "&iss=https://other.test"] {
        browser.get(&format!("{callback}{suffix}")).await;
        assert!(browser.session("message").await.contains("configured issuer"));
    }
    assert!(world.state().grants.is_empty());
    browser.get(&format!("{callback}&iss=https%3A%2F%2Fprovider.test")).await;
    assert_eq!(browser.user().await.unwrap(), "carol");
}

#[tokio::test]
async fn sends_current_client_secret() {
    let (world, mut browser) = World::start();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), "initial").unwrap();
    world.state().client_secret_file = Some(file.path().into());
    browser.broker = world.broker(3600);
    for (secret, sent) in [("first\n", "console:first"), ("a+b", "console:a%2Bb")] {
        std::fs::write(file.path(), secret).unwrap();
        browser.single_sign_on("").await;
        assert_eq!(world.state().authorization, Some(format!("Basic {}", STANDARD.encode(sent))));
    }
}
