//! Providers that differ from Keycloak: opaque tokens, many groups and required parameters.

use aws_lc_rs::digest::{SHA256, digest};
use barnabas_http_api::Method;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};

use super::fixture::{Browser, World};
use crate::sessions::groups::uuid;

fn ana(groups: &Value) -> Value {
    json!({"sub": "s1", "email": "ana@x", "email_verified": true, "name": "Ana", "groups": groups})
}

fn with_id_token(claims: Value) -> (World, Browser) {
    let (world, mut browser) = World::start();
    let mut state = world.state();
    (state.uses_id_token, state.id_claims, state.token) = (true, Some(claims), "opaque".into());
    state.user_info = json!({"sub": "s1"});
    drop(state);
    browser.broker = world.broker(3600);
    (world, browser)
}

fn uuids(count: u32) -> Vec<String> {
    let hashes = (0..count).map(|it| digest(&SHA256, &it.to_be_bytes()));
    hashes.map(|it| uuid(u128::from_be_bytes(*it.as_ref().first_chunk().unwrap()))).collect()
}

#[tokio::test]
async fn explains_opaque_access_token() {
    let (world, mut browser) = World::start();
    world.state().token = "opaque".into();
    browser.single_sign_on("").await;
    assert!(browser.session("message").await.contains("request an audience"));
}

#[tokio::test]
async fn renews_groups_from_id_token_or_user_info() {
    let (world, mut browser) = with_id_token(ana(&json!(["a"])));
    browser.single_sign_on("").await;
    assert_eq!(browser.user().await.unwrap(), "corp:ana@x corp:a");
    assert_eq!(browser.session("name").await, "Ana");
    world.state().user_info = ana(&json!(["c"]));
    for (claims, expected) in [
        (Some(ana(&json!(["b"]))), "corp:ana@x corp:b"),
        (None, "corp:ana@x corp:c"),
        (Some(ana(&json!([]))), "corp:ana@x"),
        (Some(json!({})), "corp:ana@x corp:c"),
    ] {
        world.state().id_claims = claims;
        world.state().now_ms += 300_000;
        assert!(browser.user().await.is_err());
        browser.session("user").await;
        assert_eq!(browser.user().await.unwrap(), expected);
    }
}

#[tokio::test]
async fn ends_unless_refresh_confirms_subject_and_groups() {
    let mut other = ana(&json!(["a"]));
    other["sub"] = "s2".into();
    for (claims, user_info) in [
        (Some(other.clone()), Value::Null),
        (None, other),
        (None, ana(&Value::Null)),
        (None, json!({"status": 401})),
        (Some(ana(&Value::Null)), json!({"sub": "s1"})),
    ] {
        let (world, mut browser) = with_id_token(ana(&json!(["a"])));
        browser.single_sign_on("").await;
        world.state().id_claims = claims;
        world.state().user_info = user_info;
        world.state().now_ms += 60_000;
        assert!(browser.session("message").await.contains("not refreshed"));
        assert!(browser.user().await.is_err());
    }
}

#[tokio::test]
async fn keeps_rotated_token_but_grants_nothing_while_user_info_is_down() {
    let (world, mut browser) = with_id_token(ana(&json!(["a"])));
    browser.single_sign_on("").await;
    world.state().id_claims = None;
    world.state().user_info = json!({"status": 502});
    world.state().now_ms += 60_000;
    assert_eq!(browser.get("/auth/session").await.status, 503);
    assert!(browser.user().await.is_err());
    world.state().user_info = ana(&json!(["a"]));
    assert_eq!(browser.session("user").await, "corp:ana@x");
    assert!(world.state().grants[2].contains("refresh_token=r2"));
}

#[tokio::test]
async fn id_token_names_no_user_with_a_password() {
    let (world, mut browser) = with_id_token(ana(&json!([])));
    browser.single_sign_on("").await;
    assert_eq!(browser.user().await.unwrap(), "corp:ana@x");
    world.state().is_name_shared = true;
    assert!(browser.user().await.is_err());
    browser.cookies.clear();
    browser.single_sign_on("").await;
    assert!(browser.session("message").await.contains("allow.shared.names"));
}

#[tokio::test]
async fn rejects_unverified_email_foreign_nonce_and_changed_settings() {
    for (claim, value, message) in
        [("email_verified", json!(false), "not verified"), ("nonce", json!("n"), "nonce")]
    {
        let mut claims = ana(&json!([]));
        claims[claim] = value;
        let (_, mut browser) = with_id_token(claims);
        browser.single_sign_on("").await;
        assert!(browser.session("message").await.contains(message));
    }
    let (world, mut browser) = with_id_token(ana(&json!([])));
    browser.single_sign_on("").await;
    world.state().uses_id_token = false;
    browser.broker = world.broker(3600);
    assert!(browser.user().await.is_err());
}

#[tokio::test]
async fn two_hundred_groups_fit_the_header_limit_of_nginx() {
    let (world, by_access_token) = World::start();
    let claims = URL_SAFE_NO_PAD.encode(json!(uuids(200)).to_string());
    world.state().token = format!("carol.{claims}");
    world.state().groups = uuids(200).iter().map(|it| format!("corp:{it}")).collect();
    // As long as those of Entra ID.
    let random = (0..45_u8).flat_map(|it| digest(&SHA256, &[it]).as_ref().to_vec());
    let refresh_token = URL_SAFE_NO_PAD.encode(Vec::from_iter(random));
    for (world, mut browser) in [(world, by_access_token), with_id_token(ana(&json!(uuids(200))))] {
        world.state().token_fields = json!({"refresh_token": refresh_token});
        browser.authorize("%23/abandoned").await;
        browser.single_sign_on("").await;
        let user = browser.user().await.unwrap();
        assert!(uuids(200).iter().all(|it| user.contains(&format!(" corp:{it}"))));
        let bytes: usize = browser.cookies.iter().map(|it| it.0.len() + it.1.len()).sum();
        assert!(bytes < 7 << 10, "{bytes}");
    }
}

#[tokio::test]
async fn ends_with_the_signing_key_and_is_renewed_with_the_access_token() {
    let (world, mut browser) = with_id_token(ana(&json!(["a"])));
    world.state().token_fields = json!({"expires_in": 2});
    browser.single_sign_on("").await;
    world.state().has_other_key = true;
    let mut elsewhere = browser.clone();
    elsewhere.broker = world.broker(3600);
    assert!(elsewhere.user().await.is_err() && browser.user().await.is_ok());
    world.state().now_ms += 2_000;
    assert!(browser.user().await.is_err());
}

#[tokio::test]
async fn does_not_sign_in_without_asking_user_info_for_groups() {
    let (world, mut browser) = with_id_token(ana(&Value::Null));
    world.state().user_info_endpoint = Some("https://elsewhere.test/me");
    browser.single_sign_on("").await;
    assert!(browser.user().await.is_err());
    assert!(world.state().audit.concat().contains("elsewhere.test/me is not allowed"));
}

#[tokio::test]
async fn user_info_must_confirm_that_there_are_no_groups() {
    let (world, mut browser) = with_id_token(ana(&json!([])));
    browser.single_sign_on("").await;
    world.state().id_claims = None;
    world.state().user_info = ana(&Value::Null);
    world.state().now_ms += 60_000;
    assert!(browser.session("message").await.contains("not refreshed"));
}

#[tokio::test]
async fn rejects_groups_that_fit_no_cookie() {
    let groups = Vec::from_iter(uuids(1_000).chunks(4).map(<[String]>::concat));
    let (_, mut browser) = with_id_token(ana(&json!(groups)));
    browser.single_sign_on("").await;
    assert!(browser.session("message").await.contains("too large"));
}

#[tokio::test]
async fn sends_parameters_and_revokes_at_sign_out() {
    let (world, mut browser) = World::start();
    let pairs = [("audience", "a b"), ("prompt", "consent")];
    world.state().parameters = pairs.map(|it| (it.0.into(), it.1.into())).into();
    browser.broker = world.broker(3600);
    browser.single_sign_on("").await;
    browser.send(Method::POST, "/auth/logout", "{}").await;
    assert!(world.state().revocations[0].contains("token=r1&token_type_hint=refresh_token"));
    let response = browser.get("/auth/oidc").await;
    let location = response.headers["location"].to_str().unwrap();
    assert!(location.ends_with("&scope=openid&audience=a+b&prompt=login+consent"), "{location}");
}

#[tokio::test]
async fn shows_provider_errors_without_the_grant() {
    let (world, mut browser) = World::start();
    let (callback, _) = browser.authorize("").await;
    browser.get(&callback.replace("code=c", "error=invalid_scope&error_description=No%0Ax")).await;
    assert!(browser.session("message").await.ends_with(": invalid_scope: No x."));
    world.state().token_status = Some(400);
    browser.get(&callback).await;
    assert!(browser.session("message").await.contains("invalid_grant: grant_type="));
    for code in ["code=secret-code", "code=secret%7Ecode"] {
        browser.get(&callback.replace("code=c", code)).await;
        assert!(browser.session("message").await.ends_with(": invalid_grant."));
        assert!(!world.state().audit.concat().contains("code=secret"));
    }
}

#[tokio::test]
async fn completes_sign_ins_of_several_tabs_once_each() {
    let (_, mut browser) = World::start();
    let (first, _) = browser.authorize("%23/a").await;
    let (second, _) = browser.authorize("%23/b").await;
    for (callback, location) in [(&first, "/#/a"), (&first, "/"), (&second, "/#/b")] {
        assert_eq!(browser.get(callback).await.headers["location"], location);
    }
    for length in [1, 1, 1, 1, 1, 1299, 300, 300, 300, 300] {
        browser.authorize(&format!("%23{}", "%22".repeat(length))).await;
    }
}
