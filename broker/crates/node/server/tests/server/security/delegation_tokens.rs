//! Delegation tokens: creation, visibility and authentication.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use aws_lc_rs::{digest, hmac};
use barnabas_metadata::image::AclsImage;
use barnabas_metadata::tenant::Tenant;
use barnabas_net::ListenerRole;
use barnabas_security::sasl::ScramMechanism;
use barnabas_server::access::{
    Authorizer, DelegationTokens, Operation, Principal, Requester, Resource, ResourceType,
};
use barnabas_wire::api::describe_delegation_token::DescribeDelegationTokenOwner;
use barnabas_wire::api::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse, DescribeDelegationTokenRequest,
    ExpireDelegationTokenRequest, RenewDelegationTokenRequest, SaslAuthenticateRequest,
    SaslAuthenticateResponse, SaslHandshakeRequest,
};
use barnabas_wire::{ErrorCode, Request, SecretBytes};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::broker;
use super::revocation::{context, open, revoke};
use super::sasl::SaslFixture;
use crate::support::{Broker, LocalClient};

const DAY_MS: i64 = 24 * 3_600_000;

/// Permissions as (principal, operation, resource name).
#[derive(Debug, Default)]
struct Grants(Mutex<BTreeSet<(String, Operation, String)>>);

impl Grants {
    fn set(&self, grants: &[(&str, Operation, &str)]) {
        let owned = |(principal, operation, name): &(&str, Operation, &str)| {
            ((*principal).to_owned(), *operation, (*name).to_owned())
        };
        *self.0.lock().expect("lock should not be poisoned") = grants.iter().map(owned).collect();
    }
}

impl Authorizer for Grants {
    fn allows(&self, by: Requester<'_>, operation: Operation, resource: Resource<'_>) -> bool {
        let checked = (by.principal.to_string(), operation, resource.name().to_owned());
        self.0.lock().expect("lock should not be poisoned").contains(&checked)
    }

    fn allows_any(&self, _: Requester<'_>, _: Operation, _: ResourceType) -> bool {
        false
    }

    fn has_acls(&self) -> bool {
        true
    }

    fn apply(&self, _: &AclsImage) {}
}

async fn start() -> (Broker, Arc<Grants>) {
    let grants = Arc::new(Grants::default());
    let broker = broker::start(|node| node.security.authorizer = Arc::clone(&grants) as _).await;
    (broker, grants)
}

async fn call<R: Request>(
    broker: &Broker,
    principal: &Principal,
    version: i16,
    request: &R,
) -> R::Response {
    let connection = broker.local_as(principal.clone(), "SSL", ListenerRole::Broker);
    connection.call(version, request).await
}

fn token_for(owner: &str) -> CreateDelegationTokenRequest {
    CreateDelegationTokenRequest {
        owner_principal_type: Some("User".to_owned()),
        owner_principal_name: Some(owner.to_owned()),
        max_lifetime_ms: -1,
        ..CreateDelegationTokenRequest::default()
    }
}

#[tokio::test]
async fn creating_token_for_another_user_requires_acl() {
    let (broker, grants) = start().await;
    let ann = Principal::user("ann");
    let rejected = ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED;
    for (permissions, owner, expected) in [
        (None, "", ErrorCode::NONE),
        (None, "ann", ErrorCode::NONE),
        (None, "bob", rejected),
        (Some(("User:ann", Operation::CreateTokens, "User:eve")), "bob", rejected),
        (Some(("User:ann", Operation::DescribeTokens, "User:bob")), "bob", rejected),
        (Some(("User:ann", Operation::CreateTokens, "User:bob")), "bob", ErrorCode::NONE),
    ] {
        grants.set(permissions.as_slice());
        let response = call(&broker, &ann, 3, &token_for(owner)).await;
        assert_eq!(response.error_code, expected, "{owner:?}, {permissions:?}");
        let owner = if owner.is_empty() { "ann" } else { owner };
        assert_eq!((&*response.principal_type, &*response.principal_name), ("User", owner));
        assert_eq!(response.token_requester_principal_name, "ann");
        assert_eq!(response.issue_timestamp_ms == -1, expected != ErrorCode::NONE);
        assert_eq!(response.hmac.0.len(), if expected == ErrorCode::NONE { 64 } else { 0 });
    }
    for version in 1..=2 {
        let response = call(&broker, &ann, version, &CreateDelegationTokenRequest::default()).await;
        assert_eq!((response.error_code, &*response.principal_name), (ErrorCode::NONE, "ann"));
    }
}

#[tokio::test]
async fn rejects_token_that_would_escape_tenant() {
    let (broker, grants) = start().await;
    let principals = ["Group:oauth:idp:shop", "User:bob"].map(String::from).into();
    broker
        .commit(&[Tenant { name: "shop".into(), principals, ..Tenant::default() }.record()])
        .await;
    for (user, group, expected) in [
        ("ann", "shop", ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED),
        ("ann", "audit", ErrorCode::NONE),
        ("bob", "shop", ErrorCode::NONE),
    ] {
        let principal = Principal::user(user).with_groups([format!("oauth:idp:{group}")]);
        assert_eq!(call(&broker, &principal, 3, &token_for(user)).await.error_code, expected);
    }
    for (owner, expected) in [
        ("User:oauth:idp:eve", ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED),
        ("User:oauth:other:eve", ErrorCode::NONE),
        ("User:eve", ErrorCode::NONE),
    ] {
        grants.set(&[("User:ann", Operation::CreateTokens, owner)]);
        let request = token_for(owner.strip_prefix("User:").unwrap());
        assert_eq!(call(&broker, &Principal::user("ann"), 3, &request).await.error_code, expected);
    }
}

#[tokio::test]
async fn describes_own_and_authorized_tokens() {
    let (broker, grants) = start().await;
    let (ann, bob) = (Principal::user("ann"), Principal::user("bob"));
    let of_ann = call(&broker, &ann, 3, &token_for("ann")).await;
    let of_bob = call(&broker, &bob, 3, &token_for("bob")).await;
    grants.set(&[("User:ann", Operation::CreateTokens, "User:eve")]);
    let of_eve = call(&broker, &ann, 3, &token_for("eve")).await;
    let (mine, bobs, eves) = (&*of_ann.token_id, &*of_bob.token_id, &*of_eve.token_id);
    let describe = async |owners: Option<&[&str]>| {
        let owner = |name: &&str| DescribeDelegationTokenOwner {
            principal_type: "User".to_owned(),
            principal_name: (*name).to_owned(),
        };
        let owners = owners.map(|names| names.iter().map(owner).collect());
        let response = call(&broker, &ann, 3, &DescribeDelegationTokenRequest { owners }).await;
        assert_eq!(response.error_code, ErrorCode::NONE);
        response.tokens.into_iter().map(|token| token.token_id).collect::<BTreeSet<_>>()
    };
    let ids = |ids: &[&str]| ids.iter().map(|id| (*id).to_owned()).collect::<BTreeSet<_>>();
    grants.set(&[]);
    assert_eq!(describe(None).await, ids(&[mine, eves]));
    assert_eq!(describe(Some(&[])).await, ids(&[]));
    assert_eq!(describe(Some(&["bob", "eve"])).await, ids(&[eves]));
    grants.set(&[("User:ann", Operation::Describe, bobs)]);
    assert_eq!(describe(None).await, ids(&[mine, bobs, eves]));
    assert_eq!(describe(Some(&["eve"])).await, ids(&[eves]));
    grants.set(&[("User:ann", Operation::DescribeTokens, "User:bob")]);
    assert_eq!(describe(Some(&["bob"])).await, ids(&[bobs]));

    let owners = None;
    let response = call(&broker, &bob, 1, &DescribeDelegationTokenRequest { owners }).await;
    let [token] = &response.tokens[..] else { panic!("{response:?}") };
    assert_eq!((&token.hmac, token.expiry_timestamp), (&of_bob.hmac, of_bob.expiry_timestamp_ms));
    assert!(!format!("{response:?}").contains(&format!("{:?}", of_bob.hmac.0)));
}

#[tokio::test]
async fn token_apis_reject_token_and_anonymous_principals() {
    let (broker, _) = start().await;
    let hmac = call(&broker, &Principal::user("ann"), 3, &token_for("ann")).await.hmac;
    let renewal = RenewDelegationTokenRequest { hmac: hmac.clone(), renew_period_ms: -1 };
    let expiry = ExpireDelegationTokenRequest { hmac, expiry_time_period_ms: -1 };
    let describe = DescribeDelegationTokenRequest { owners: None };
    for (principal, expected) in [
        (Principal::token_owner("ann"), ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED),
        (Principal::anonymous(), ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED),
        (Principal::user("ann"), ErrorCode::NONE),
    ] {
        let codes = [
            call(&broker, &principal, 3, &token_for("ann")).await.error_code,
            call(&broker, &principal, 2, &renewal).await.error_code,
            call(&broker, &principal, 3, &describe).await.error_code,
            call(&broker, &principal, 2, &expiry).await.error_code,
        ];
        assert_eq!(codes, [expected; 4], "{principal:?}");
    }
}

#[tokio::test]
async fn tokens_are_disabled_without_secret_key() {
    let broker = broker::start(|node| node.security.tokens = DelegationTokens::default()).await;
    let describe = DescribeDelegationTokenRequest { owners: None };
    let response = call(&broker, &Principal::user("ann"), 3, &describe).await;
    assert_eq!(response.error_code, ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED);
}

/// Authenticates like Apache Kafka's ScramLoginModule with `tokenauth="true"`.
async fn authenticate(
    client: &LocalClient,
    id: &str,
    hmac: &SecretBytes,
) -> SaslAuthenticateResponse {
    let mechanism = ScramMechanism::Sha256;
    let handshake = SaslHandshakeRequest { mechanism: mechanism.name().to_owned() };
    client.call(1, &handshake).await;
    let send = async |message: String| {
        let auth_bytes = SecretBytes(message.into());
        client.call(2, &SaslAuthenticateRequest { auth_bytes }).await
    };
    let bare = format!("n={id},r=client,tokenauth=true");
    let first = send(format!("n,,{bare}")).await;
    let response =
        String::from_utf8(first.auth_bytes.0.to_vec()).expect("response should be UTF-8");
    let mut values = response.split(',').map(|attribute| &attribute[2..]);
    let (nonce, salt) = (
        values.next().expect("nonce should be present"),
        values.next().expect("salt should be present"),
    );
    let iterations = values
        .next()
        .expect("iteration count should be present")
        .parse()
        .expect("value should be numeric");
    let salt = STANDARD.decode(salt).expect("salt should be base64");
    let salted = mechanism.salted_password(&STANDARD.encode(&hmac.0), &salt, iterations);
    let sign = |key: &[u8], data: &[u8]| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), data);
    let key = sign(&salted, b"Client Key");
    let unproven = format!("c=biws,r={nonce}");
    let stored = digest::digest(&digest::SHA256, key.as_ref());
    let signature = sign(stored.as_ref(), format!("{bare},{response},{unproven}").as_bytes());
    let proof = key.as_ref().iter().zip(signature.as_ref()).map(|(a, b)| a ^ b);
    send(format!("{unproven},p={}", STANDARD.encode(proof.collect::<Vec<u8>>()))).await
}

async fn token_of_alice(fixture: &SaslFixture) -> CreateDelegationTokenResponse {
    let client = fixture.connect();
    client.log_in().await;
    let request = CreateDelegationTokenRequest::default();
    let token = client.call(3, &request).await;
    assert_eq!(token.error_code, ErrorCode::NONE);
    token
}

#[tokio::test(start_paused = true)]
async fn authenticates_as_token_owner_until_expiry() {
    let fixture = SaslFixture::new("").await;
    let token = token_of_alice(&fixture).await;
    let client = fixture.connect();
    fixture.clock.0.store(1000, Ordering::Relaxed);
    let response = authenticate(&client, &token.token_id, &token.hmac).await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    assert_eq!(response.session_lifetime_ms, DAY_MS - 1000);
    client.work().await.expect("request should be accepted");
    let checked =
        std::mem::take(&mut *fixture.recorder.0.lock().expect("lock should not be poisoned"));
    assert_eq!(checked.last().map(String::as_str), Some("User:alice"));
    let another = client.call(3, &token_for("alice")).await;
    assert_eq!(another.error_code, ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    fixture.clock.0.store(DAY_MS + 1, Ordering::Relaxed);
    client.work().await.expect_err("session should have expired");
    let response = authenticate(&fixture.connect(), &token.token_id, &token.hmac).await;
    assert_eq!(response.error_code, ErrorCode::SASL_AUTHENTICATION_FAILED);
}

#[tokio::test(start_paused = true)]
async fn rejects_invalid_and_expired_tokens() {
    let fixture = SaslFixture::new("").await;
    let token = token_of_alice(&fixture).await;
    let rejected = async |id: &str, hmac: &SecretBytes| {
        let response = authenticate(&fixture.connect(), id, hmac).await;
        assert_eq!(response.error_code, ErrorCode::SASL_AUTHENTICATION_FAILED, "{id}");
        response.error_message
    };
    let wrong = rejected(&token.token_id, &SecretBytes::default()).await;
    // A user name is not a valid token ID.
    assert_eq!(rejected("alice", &token.hmac).await, wrong);
    let owner = fixture.connect();
    owner.log_in().await;
    let hmac = token.hmac.clone();
    let expiry = ExpireDelegationTokenRequest { hmac, expiry_time_period_ms: -1 };
    let response = owner.call(2, &expiry).await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    assert_eq!(rejected(&token.token_id, &token.hmac).await, wrong);
}

#[tokio::test]
async fn revocation_of_requester_closes_session_of_owner() {
    let broker = SaslFixture::new("").await.broker;
    let token = call(&broker, &Principal::user("ann"), 3, &token_for("bob")).await;
    let (client, closer) = open(&broker, context("ANONYMOUS", "CLIENTS")).unwrap();
    assert_eq!(
        authenticate(&client, &token.token_id, &token.hmac).await.error_code,
        ErrorCode::NONE
    );
    revoke(&broker, "ann", 5, 0).await;
    assert!(closer.is_closed());
}
