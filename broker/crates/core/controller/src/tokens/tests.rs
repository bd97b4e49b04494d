//! Delegation token tests with a fixed wall clock.

use barnabas_metadata::record::FeatureLevelRecord;
use barnabas_metadata::reserved::REVOCATIONS_RESOURCE;
use barnabas_wire::api::create_delegation_token::CreatableRenewers;
use bytes::Bytes;

use super::*;
use crate::schedule::Schedule;
use crate::tests::Cluster;
use crate::{Request, Response};

const START_MS: i64 = 1_700_000_000_000;
const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;

fn cluster() -> Cluster {
    let mut cluster = Cluster::new(1);
    let controller = &mut cluster.controller;
    controller.config.tokens.key = DelegationKey::new("secret of tests");
    controller.schedule = Schedule::new(&controller.config, 0);
    controller.set_wall_ms(START_MS);
    cluster
}

fn as_user<R>(user: &str, request: R) -> WithPrincipal<R> {
    WithPrincipal { user: Principal::user(user), request }
}

fn create(
    cluster: &mut Cluster,
    user: &str,
    request: CreateDelegationTokenRequest,
) -> CreateDelegationTokenResponse {
    match cluster.send(&Request::CreateDelegationToken(as_user(user, request))) {
        Response::CreateDelegationToken(response) => response,
        other => panic!("{other:?}"),
    }
}

fn renewable_by(names: &[&str]) -> CreateDelegationTokenRequest {
    let renewer = |name: &&str| CreatableRenewers {
        principal_type: "User".to_owned(),
        principal_name: (*name).to_owned(),
    };
    CreateDelegationTokenRequest {
        renewers: names.iter().map(renewer).collect(),
        max_lifetime_ms: -1,
        ..CreateDelegationTokenRequest::default()
    }
}

fn renew(
    cluster: &mut Cluster,
    user: &str,
    hmac: &SecretBytes,
    renew_period_ms: i64,
) -> (ErrorCode, i64) {
    let request = RenewDelegationTokenRequest { hmac: hmac.clone(), renew_period_ms };
    match cluster.send(&Request::RenewDelegationToken(as_user(user, request))) {
        Response::RenewDelegationToken(response) => {
            (response.error_code, response.expiry_timestamp_ms)
        }
        other => panic!("{other:?}"),
    }
}

fn expire(
    cluster: &mut Cluster,
    user: &str,
    hmac: &SecretBytes,
    expiry_time_period_ms: i64,
) -> (ErrorCode, i64) {
    let request = ExpireDelegationTokenRequest { hmac: hmac.clone(), expiry_time_period_ms };
    match cluster.send(&Request::ExpireDelegationToken(as_user(user, request))) {
        Response::ExpireDelegationToken(response) => {
            (response.error_code, response.expiry_timestamp_ms)
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn token_lifetimes_are_capped_by_configs() {
    let mut cluster = cluster();
    let mut times = |max_lifetime_ms| {
        let request = CreateDelegationTokenRequest { max_lifetime_ms, ..renewable_by(&[]) };
        let response = create(&mut cluster, "ann", request);
        assert_eq!((response.error_code, response.issue_timestamp_ms), (ErrorCode::NONE, START_MS));
        (response.expiry_timestamp_ms - START_MS, response.max_timestamp_ms - START_MS)
    };
    assert_eq!(times(-1), (DAY_MS, 7 * DAY_MS));
    assert_eq!(times(i64::MAX), (DAY_MS, 7 * DAY_MS));
    assert_eq!(times(2 * DAY_MS), (DAY_MS, 2 * DAY_MS));
    assert_eq!(times(HOUR_MS), (HOUR_MS, HOUR_MS));
}

#[test]
fn token_record_matches_kafka() {
    let mut cluster = cluster();
    let request = CreateDelegationTokenRequest {
        owner_principal_type: Some("User".to_owned()),
        owner_principal_name: Some("bob".to_owned()),
        ..renewable_by(&["eve"])
    };
    let response = create(&mut cluster, "ann", request);
    assert_eq!(
        (&*response.principal_name, &*response.token_requester_principal_name),
        ("bob", "ann")
    );
    let key = DelegationKey::new("secret of tests").unwrap();
    assert_eq!(response.hmac.0, key.hmac(&response.token_id));
    assert_eq!(response.token_id.len(), 22);
    let expected = DelegationTokenRecord {
        owner: "User:bob".to_owned(),
        requester: "User:ann".to_owned(),
        renewers: vec!["User:eve".to_owned()],
        issue_timestamp: START_MS,
        max_timestamp: START_MS + 7 * DAY_MS,
        expiration_timestamp: START_MS + DAY_MS,
        token_id: response.token_id,
    };
    assert_eq!(cluster.records, [expected.into()]);
}

#[test]
fn owners_and_renewers_can_renew_until_max_lifetime() {
    let mut cluster = cluster();
    let hmac = create(&mut cluster, "ann", renewable_by(&["bob"])).hmac;
    let mismatch = (ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH, 0);
    assert_eq!(renew(&mut cluster, "eve", &hmac, -1), mismatch);
    cluster.controller.set_wall_ms(START_MS + HOUR_MS);
    let until = |ms: i64| (ErrorCode::NONE, START_MS + ms);
    assert_eq!(renew(&mut cluster, "bob", &hmac, -1), until(HOUR_MS + DAY_MS));
    assert_eq!(renew(&mut cluster, "ann", &hmac, HOUR_MS), until(2 * HOUR_MS));
    assert_eq!(renew(&mut cluster, "ann", &hmac, i64::MAX), until(HOUR_MS + DAY_MS));
    for day in 1..=6 {
        cluster.controller.set_wall_ms(START_MS + day * DAY_MS);
        assert_eq!(renew(&mut cluster, "ann", &hmac, -1), until((day + 1) * DAY_MS));
    }
    cluster.controller.set_wall_ms(START_MS + 7 * DAY_MS);
    assert_eq!(renew(&mut cluster, "ann", &hmac, -1), until(7 * DAY_MS));
    cluster.controller.set_wall_ms(START_MS + 7 * DAY_MS + 1);
    // As in Apache Kafka, expiry is checked before the renewer.
    for user in ["ann", "eve"] {
        let expired = (ErrorCode::DELEGATION_TOKEN_EXPIRED, 0);
        assert_eq!(renew(&mut cluster, user, &hmac, -1), expired);
    }
}

#[test]
fn owner_can_expire_token() {
    let mut cluster = cluster();
    let hmac = create(&mut cluster, "ann", renewable_by(&[])).hmac;
    let mismatch = (ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH, 0);
    assert_eq!(expire(&mut cluster, "eve", &hmac, -1), mismatch);
    let until = |ms: i64| (ErrorCode::NONE, START_MS + ms);
    assert_eq!(expire(&mut cluster, "ann", &hmac, i64::MAX), until(7 * DAY_MS));
    assert_eq!(expire(&mut cluster, "ann", &hmac, 5), until(5));
    cluster.controller.set_wall_ms(START_MS + 6);
    let expired = (ErrorCode::DELEGATION_TOKEN_EXPIRED, 0);
    assert_eq!(expire(&mut cluster, "ann", &hmac, HOUR_MS), expired);
    assert_eq!(expire(&mut cluster, "ann", &hmac, -1), until(6));
    assert!(cluster.controller.state().tokens.is_empty());
    let unknown = (ErrorCode::DELEGATION_TOKEN_NOT_FOUND, 0);
    assert_eq!(expire(&mut cluster, "ann", &hmac, -1), unknown);
    assert_eq!(renew(&mut cluster, "ann", &hmac, -1), unknown);
    assert_eq!(renew(&mut cluster, "ann", &SecretBytes::default(), -1), unknown);
}

#[test]
fn expired_tokens_are_removed_every_hour() {
    let mut cluster = cluster();
    let short = CreateDelegationTokenRequest { max_lifetime_ms: 1, ..renewable_by(&[]) };
    create(&mut cluster, "ann", short.clone());
    let live_token = create(&mut cluster, "ann", renewable_by(&[])).token_id;
    cluster.controller.set_wall_ms(START_MS + HOUR_MS);
    let hour_ms = HOUR_MS.unsigned_abs();
    cluster.controller.tick(hour_ms - 1).unwrap();
    assert_eq!(cluster.controller.state().tokens.len(), 2);
    let batches = cluster.controller.tick(hour_ms).unwrap();
    let is_removal = |record: &&MetadataRecord| record.name() == "RemoveDelegationTokenRecord";
    assert_eq!(batches.iter().flatten().filter(is_removal).count(), 1);
    let left: Vec<_> = cluster.controller.state().tokens.iter().map(|it| &it.token_id).collect();
    assert_eq!(left, [&live_token]);
    // The next check is an hour later.
    create(&mut cluster, "ann", short);
    cluster.controller.set_wall_ms(START_MS + 2 * HOUR_MS);
    cluster.controller.tick(2 * hour_ms - 1).unwrap();
    assert_eq!(cluster.controller.state().tokens.len(), 2);
    cluster.controller.tick(2 * hour_ms).unwrap();
    assert_eq!(cluster.controller.state().tokens.len(), 1);
}

#[test]
fn rejects_invalid_token_requests() {
    let mut cluster = cluster();
    let mut code = |request| {
        let response = create(&mut cluster, "ann", request);
        assert_eq!((response.hmac, &*response.token_id), (SecretBytes::default(), ""));
        assert!(cluster.records.is_empty());
        response.error_code
    };
    let mut group = renewable_by(&["bob"]);
    group.renewers[0].principal_type = "Group".to_owned();
    assert_eq!(code(group), ErrorCode::INVALID_PRINCIPAL_TYPE);
    let group = CreateDelegationTokenRequest {
        owner_principal_type: Some("Group".to_owned()),
        owner_principal_name: Some("bob".to_owned()),
        ..renewable_by(&[])
    };
    assert_eq!(code(group), ErrorCode::INVALID_PRINCIPAL_TYPE);
    let too_many = renewable_by(&["bob"; RENEWERS_MAX + 1]);
    assert_eq!(code(too_many), ErrorCode::POLICY_VIOLATION);
    let long = "x".repeat(NAMES_LEN_MAX);
    assert_eq!(code(renewable_by(&[&long])), ErrorCode::POLICY_VIOLATION);
}

#[test]
fn one_owner_cannot_exhaust_the_token_limit() {
    let mut cluster = cluster();
    let mut create_with_existing = |owner: &str, count: usize| {
        let token = |number| DelegationTokenRecord {
            owner: format!("User:{owner}"),
            requester: format!("User:{owner}"),
            renewers: Vec::new(),
            issue_timestamp: START_MS,
            max_timestamp: START_MS + DAY_MS,
            expiration_timestamp: START_MS + DAY_MS,
            token_id: format!("{owner}-{number}"),
        };
        let records: Vec<MetadataRecord> = (0..count).map(|number| token(number).into()).collect();
        cluster.controller.apply(&records).unwrap();
        create(&mut cluster, owner, renewable_by(&[])).error_code
    };
    assert_eq!(create_with_existing("ann", TOKENS_MAX / 2 - 1), ErrorCode::NONE);
    assert_eq!(create_with_existing("ann", 0), ErrorCode::POLICY_VIOLATION);
    assert_eq!(create_with_existing("bob", TOKENS_MAX / 4 - 1), ErrorCode::NONE);
    assert_eq!(create_with_existing("bob", 0), ErrorCode::POLICY_VIOLATION);
    assert_eq!(create_with_existing("eve", 0), ErrorCode::NONE);
}

#[test]
fn tokens_require_secret_key_and_metadata_version() {
    let mut cluster = cluster();
    let hmac = SecretBytes(Bytes::from_static(b"hmac"));
    let codes = |cluster: &mut Cluster| {
        let created = create(cluster, "ann", renewable_by(&[])).error_code;
        [created, renew(cluster, "ann", &hmac, 1).0, expire(cluster, "ann", &hmac, 1).0]
    };
    let level = |feature_level| {
        let level = FeatureLevelRecord { name: "metadata.version".to_owned(), feature_level };
        [MetadataRecord::from(level)]
    };
    cluster.controller.apply(&level(13)).unwrap();
    assert_eq!(codes(&mut cluster), [ErrorCode::UNSUPPORTED_VERSION; 3]);
    cluster.controller.apply(&level(14)).unwrap();
    let unknown = ErrorCode::DELEGATION_TOKEN_NOT_FOUND;
    assert_eq!(codes(&mut cluster), [ErrorCode::NONE, unknown, unknown]);
    cluster.controller.config.tokens.key = None;
    assert_eq!(codes(&mut cluster), [ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED; 3]);
}

#[test]
fn revocation_removes_tokens_and_delays_new_ones() {
    let mut cluster = cluster();
    let for_bob = CreateDelegationTokenRequest {
        owner_principal_type: Some("User".to_owned()),
        owner_principal_name: Some("bob".to_owned()),
        ..renewable_by(&[])
    };
    create(&mut cluster, "ann", renewable_by(&[]));
    create(&mut cluster, "ann", for_bob);
    let kept = create(&mut cluster, "bob", renewable_by(&["ann"])).token_id;
    let ids = |cluster: &Cluster| -> Vec<String> {
        cluster.controller.state().tokens.iter().map(|it| it.token_id.clone()).collect()
    };
    cluster.configure(REVOCATIONS_RESOURCE, "", "ann", Some("5 0 0"));
    assert_eq!(ids(&cluster), [kept]);
    let rejected = create(&mut cluster, "ann", renewable_by(&[]));
    assert_eq!(rejected.error_code, ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    cluster.controller.set_wall_ms(START_MS + REVOKED_MS);
    create(&mut cluster, "ann", renewable_by(&[]));
    // Storing the same number again revokes nothing.
    cluster.configure(REVOCATIONS_RESOURCE, "", "ann", Some("5 0 9"));
    assert_eq!(ids(&cluster).len(), 2);
}
