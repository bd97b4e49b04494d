//! Delegation tokens as clients see them: who gets one, who sees which, and what one can do.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use aws_lc_rs::{digest, hmac};
use barnabas_metadata::image::AclsImage;
use barnabas_net::ListenerRole;
use barnabas_security::sasl::{Mechanism, ScramMechanism};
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

use super::broker::Broker;
use super::sasl::{Client, Scene};

const DAY_MS: i64 = 24 * 3_600_000;

/// Rights, each for a principal, an operation and the name of a resource.
#[derive(Debug, Default)]
struct Grants(Mutex<BTreeSet<(String, Operation, String)>>);

impl Grants {
    fn set(&self, grants: &[(&str, Operation, &str)]) {
        let owned = |(principal, operation, name): &(&str, Operation, &str)| {
            ((*principal).to_owned(), *operation, (*name).to_owned())
        };
        *self.0.lock().expect("no panic before") = grants.iter().map(owned).collect();
    }
}

impl Authorizer for Grants {
    fn allows(&self, by: Requester<'_>, operation: Operation, resource: Resource<'_>) -> bool {
        let asked = (by.principal.to_string(), operation, resource.name().to_owned());
        self.0.lock().expect("no panic before").contains(&asked)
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
    let broker = Broker::start(|node| node.security.authorizer = Arc::clone(&grants) as _).await;
    (broker, grants)
}

async fn ask<R: Request>(
    broker: &Broker,
    principal: &Principal,
    version: i16,
    request: &R,
) -> R::Response {
    let connection = broker.connect_as(principal.clone(), "SSL", ListenerRole::Broker);
    Client::of(connection).ask(version, request).await.expect("answered").0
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
async fn a_token_for_somebody_else_needs_a_right() {
    let (broker, grants) = start().await;
    let ann = Principal::user("ann");
    let refused = ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED;
    for (rights, owner, expected) in [
        (None, "", ErrorCode::NONE),
        (None, "ann", ErrorCode::NONE),
        (None, "bob", refused),
        (Some(("User:ann", Operation::CreateTokens, "User:eve")), "bob", refused),
        (Some(("User:ann", Operation::DescribeTokens, "User:bob")), "bob", refused),
        (Some(("User:ann", Operation::CreateTokens, "User:bob")), "bob", ErrorCode::NONE),
    ] {
        grants.set(rights.as_slice());
        let answer = ask(&broker, &ann, 3, &token_for(owner)).await;
        assert_eq!(answer.error_code, expected, "{owner:?}, {rights:?}");
        let owner = if owner.is_empty() { "ann" } else { owner };
        assert_eq!((&*answer.principal_type, &*answer.principal_name), ("User", owner));
        assert_eq!(answer.token_requester_principal_name, "ann");
        assert_eq!(answer.issue_timestamp_ms == -1, expected != ErrorCode::NONE);
        assert_eq!(answer.hmac.0.len(), if expected == ErrorCode::NONE { 64 } else { 0 });
    }
    for version in 1..=2 {
        let answer = ask(&broker, &ann, version, &CreateDelegationTokenRequest::default()).await;
        assert_eq!((answer.error_code, &*answer.principal_name), (ErrorCode::NONE, "ann"));
    }
}

#[tokio::test]
async fn everybody_sees_their_own_tokens_and_those_that_they_may_see() {
    let (broker, grants) = start().await;
    let (ann, bob) = (Principal::user("ann"), Principal::user("bob"));
    let of_ann = ask(&broker, &ann, 3, &token_for("ann")).await;
    let of_bob = ask(&broker, &bob, 3, &token_for("bob")).await;
    grants.set(&[("User:ann", Operation::CreateTokens, "User:eve")]);
    let of_eve = ask(&broker, &ann, 3, &token_for("eve")).await;
    let (mine, bobs, eves) = (&*of_ann.token_id, &*of_bob.token_id, &*of_eve.token_id);
    let describe = async |owners: Option<&[&str]>| {
        let owner = |name: &&str| DescribeDelegationTokenOwner {
            principal_type: "User".to_owned(),
            principal_name: (*name).to_owned(),
        };
        let owners = owners.map(|names| names.iter().map(owner).collect());
        let answer = ask(&broker, &ann, 3, &DescribeDelegationTokenRequest { owners }).await;
        assert_eq!(answer.error_code, ErrorCode::NONE);
        answer.tokens.into_iter().map(|token| token.token_id).collect::<BTreeSet<_>>()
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
    let answer = ask(&broker, &bob, 1, &DescribeDelegationTokenRequest { owners }).await;
    let [token] = &answer.tokens[..] else { panic!("{answer:?}") };
    assert_eq!((&token.hmac, token.expiry_timestamp), (&of_bob.hmac, of_bob.expiry_timestamp_ms));
    assert!(!format!("{answer:?}").contains(&format!("{:?}", of_bob.hmac.0)));
}

#[tokio::test]
async fn whoever_shows_a_token_gets_no_other_ones() {
    let (broker, _) = start().await;
    let hmac = ask(&broker, &Principal::user("ann"), 3, &token_for("ann")).await.hmac;
    let renewal = RenewDelegationTokenRequest { hmac: hmac.clone(), renew_period_ms: -1 };
    let expiry = ExpireDelegationTokenRequest { hmac, expiry_time_period_ms: -1 };
    let question = DescribeDelegationTokenRequest { owners: None };
    for (principal, expected) in [
        (Principal::by_token("ann"), ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED),
        (Principal::anonymous(), ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED),
        (Principal::user("ann"), ErrorCode::NONE),
    ] {
        let codes = [
            ask(&broker, &principal, 3, &token_for("ann")).await.error_code,
            ask(&broker, &principal, 2, &renewal).await.error_code,
            ask(&broker, &principal, 3, &question).await.error_code,
            ask(&broker, &principal, 2, &expiry).await.error_code,
        ];
        assert_eq!(codes, [expected; 4], "{principal:?}");
    }
}

#[tokio::test]
async fn without_a_key_there_is_nothing_to_see() {
    let broker = Broker::start(|node| node.security.tokens = DelegationTokens::default()).await;
    let question = DescribeDelegationTokenRequest { owners: None };
    let answer = ask(&broker, &Principal::user("ann"), 3, &question).await;
    assert_eq!(answer.error_code, ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED);
}

/// Logs in as Apache Kafka's ScramLoginModule does with `tokenauth="true"`.
async fn log_in(client: &Client, id: &str, hmac: &SecretBytes) -> SaslAuthenticateResponse {
    let mechanism = ScramMechanism::Sha256;
    let handshake = SaslHandshakeRequest { mechanism: mechanism.name().to_owned() };
    client.ask(1, &handshake).await.expect("enabled");
    let send = async |message: String| {
        let auth_bytes = SecretBytes(message.into());
        client.ask(2, &SaslAuthenticateRequest { auth_bytes }).await.expect("answered").0
    };
    let bare = format!("n={id},r=client,tokenauth=true");
    let first = send(format!("n,,{bare}")).await;
    let answer = String::from_utf8(first.auth_bytes.0.to_vec()).expect("text");
    let mut values = answer.split(',').map(|attribute| &attribute[2..]);
    let (nonce, salt) = (values.next().expect("a nonce"), values.next().expect("a salt"));
    let steps = values.next().expect("steps").parse().expect("a number");
    let salt = STANDARD.decode(salt).expect("base64");
    let salted = mechanism.salted_password(&STANDARD.encode(&hmac.0), &salt, steps);
    let sign = |key: &[u8], data: &[u8]| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), data);
    let key = sign(&salted, b"Client Key");
    let unproven = format!("c=biws,r={nonce}");
    let stored = digest::digest(&digest::SHA256, key.as_ref());
    let signature = sign(stored.as_ref(), format!("{bare},{answer},{unproven}").as_bytes());
    let proof = key.as_ref().iter().zip(signature.as_ref()).map(|(a, b)| a ^ b);
    send(format!("{unproven},p={}", STANDARD.encode(proof.collect::<Vec<u8>>()))).await
}

async fn token_of_alice(scene: &Scene) -> CreateDelegationTokenResponse {
    let client = scene.connect();
    client.log_in(Mechanism::Plain, "alice", "pencil").await.expect("in");
    let request = CreateDelegationTokenRequest::default();
    let (token, _) = client.ask(3, &request).await.expect("answered");
    assert_eq!(token.error_code, ErrorCode::NONE);
    token
}

#[tokio::test(start_paused = true)]
async fn a_client_with_a_token_is_its_owner_until_it_expires() {
    let scene = Scene::new("").await;
    let token = token_of_alice(&scene).await;
    let client = scene.connect();
    scene.clock.0.store(1000, Ordering::Relaxed);
    let answer = log_in(&client, &token.token_id, &token.hmac).await;
    assert_eq!(answer.error_code, ErrorCode::NONE);
    assert_eq!(answer.session_lifetime_ms, DAY_MS - 1000);
    client.work().await.expect("served");
    let asked = std::mem::take(&mut *scene.witness.0.lock().expect("no panic before"));
    assert_eq!(asked.last().map(String::as_str), Some("User:alice"));
    let (another, _) = client.ask(3, &token_for("alice")).await.expect("answered");
    assert_eq!(another.error_code, ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    scene.clock.0.store(DAY_MS + 1, Ordering::Relaxed);
    client.work().await.expect_err("the session has ended");
    let answer = log_in(&scene.connect(), &token.token_id, &token.hmac).await;
    assert_eq!(answer.error_code, ErrorCode::SASL_AUTHENTICATION_FAILED);
}

#[tokio::test(start_paused = true)]
async fn nobody_gets_in_with_a_token_that_is_gone() {
    let scene = Scene::new("").await;
    let token = token_of_alice(&scene).await;
    let refused = async |id: &str, hmac: &SecretBytes| {
        let answer = log_in(&scene.connect(), id, hmac).await;
        assert_eq!(answer.error_code, ErrorCode::SASL_AUTHENTICATION_FAILED, "{id}");
        answer.error_message
    };
    let wrong = refused(&token.token_id, &SecretBytes::default()).await;
    // Not even the name of a user is one.
    assert_eq!(refused("alice", &token.hmac).await, wrong);
    let owner = scene.connect();
    owner.log_in(Mechanism::Plain, "alice", "pencil").await.expect("in");
    let hmac = token.hmac.clone();
    let expiry = ExpireDelegationTokenRequest { hmac, expiry_time_period_ms: -1 };
    let (answer, _) = owner.ask(2, &expiry).await.expect("answered");
    assert_eq!(answer.error_code, ErrorCode::NONE);
    assert_eq!(refused(&token.token_id, &token.hmac).await, wrong);
}
