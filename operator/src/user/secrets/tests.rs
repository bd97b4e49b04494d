use std::future::ready;
use std::sync::{Arc, Mutex};

use serde_json::json;

use super::super::FINALIZER;
use super::super::plan::tests::resource;
use super::super::step::UserChange;
use super::super::validate::validate;
use super::*;
use crate::fake::http::{self, Request};
use crate::fake::store::ObjectStore;
use crate::user::client_config::ClientConnection;

#[tokio::test]
async fn omitting_stores_changes_secret_once_unless_restored() {
    let user = resource(&json!({}), &json!({}));
    let desired = secret(&user, &ClientConnection::default(), &Credential::Token);
    let mut older = desired.clone();
    older.data.as_mut().unwrap().remove("sasl.mechanism").unwrap();
    keystores::add(&mut older, None, || [7; 32]).unwrap();
    let prepared = |secret: &Secret| PreparedSecret {
        credential: Credential::Token,
        is_inherited: false,
        desired: Some(Box::new(secret.clone())),
        removal: None,
        store_removal: keystores::removal(&older, secret),
        config_hash: 0,
        is_new: false,
        is_added: false,
        rotation_state: None,
    };
    for (is_restored, changes) in [(false, 1), (true, 2)] {
        let objects = Arc::new(Mutex::new(ObjectStore::default()));
        let shared = Arc::clone(&objects);
        let client = http::client(move |it: Request| ready(shared.lock().unwrap().handle(&it)));
        if is_restored {
            objects.lock().unwrap().put("secrets", json!(older));
        } else {
            assert_eq!(store(&client, &prepared(&older), false).await.unwrap(), None);
        }
        let before = objects.lock().unwrap().version;
        assert_eq!(store(&client, &prepared(&desired), false).await.unwrap(), None);
        let objects = objects.lock().unwrap();
        assert_eq!(objects.version - before, changes);
        assert_eq!(objects.get("secrets", "app").unwrap()["data"], json!(desired.data));
    }
}

#[test]
fn keeps_desired_secret_only_if_it_must_be_written() {
    let user = resource(&json!({}), &json!({}));
    let desired = secret(&user, &ClientConnection::default(), &Credential::Token);
    let emptied = Secret { data: None, ..desired.clone() };
    for (found, is_kept) in [(None, true), (Some(&emptied), true), (Some(&desired), false)] {
        assert_eq!(unwritten(found, desired.clone()).is_some(), is_kept);
    }
}

#[test]
fn secret_conflict_blocks_only_one_user() {
    let rejection = |code: u16| {
        let status = json!({"status": "Failure", "code": code, "message": "no"});
        rejected("app", Error::Api(serde_json::from_value(status).unwrap()))
    };
    assert!(matches!(rejection(409), Ok(UserStep::Wait { reason: Reason::TryingAgain, .. })));
    assert!(matches!(rejection(403), Ok(UserStep::Stall { .. })));
    assert!(rejection(500).is_err(), "this is not about the Secret");
}

#[test]
fn recreated_secret_gets_distinct_iterations() {
    let credential = || {
        let password = Password::new(None, &[[7; 32], [8; 32]]);
        Credential::Password(ScramMechanism::Sha512, password)
    };
    let password = |credential: Credential| match credential {
        Credential::Password(_, password) => password,
        other => panic!("{other:?}"),
    };
    // One of a thousand new passwords has the iterations of the old one.
    let Password { text, nonce, .. } = password(credential());
    let in_kafka = password(credential()).expected().iterations;
    let new = password(make_distinct(credential(), None, &[in_kafka]));
    assert_ne!(new.expected().iterations, in_kafka);
    let texts = [("password", text), ("nonce", nonce)];
    let data = texts.map(|(key, text)| (key.to_owned(), ByteString(text.reveal().into())));
    let found = Secret { data: Some(data.into()), ..Secret::default() };
    let existing = password(make_distinct(credential(), Some(&found), &[in_kafka]));
    assert_eq!(
        existing.expected().iterations,
        in_kafka,
        "existing password should keep its iteration count"
    );
}

#[test]
fn removing_password_from_replaces_the_chosen_password_once() {
    let user = resource(&json!({}), &json!({}));
    let (bootstrap, ca_bundle) = ("b:9093".to_owned(), "C\n".to_owned());
    let access = ClientConnection { bootstrap, ca_bundle, is_public: false, ..Default::default() };
    let next = |found: Option<&Secret>, chosen: Option<&str>| {
        let new = Password::new(chosen.map(sasl::Secret::new), &rand::random());
        let (credential, _) = reuse_or_rotate(None, ScramMechanism::Sha512, found, new, 0);
        secret(&user, &access, &credential)
    };
    let chosen = next(None, Some("mine"));
    // Earlier releases wrote no annotation.
    let mut older = chosen.clone();
    older.metadata.annotations = None;
    let upgraded = next(Some(&older), Some("mine"));
    assert!(upgraded == chosen && !secret::is_up_to_date(&older, &upgraded));
    let generated = next(Some(&chosen), None);
    assert_ne!(secret::text(&generated, "password"), Some("mine"));
    assert!(secret::is_up_to_date(&generated, &next(Some(&generated), None)));
}

#[test]
fn interrupted_rotation_resumes_with_new_password() {
    const NOW: i64 = 1_800_000_000;
    let spec = json!({"authentication": {"rotation": {"request": 1}}});
    let user = validate(&resource(&json!({"finalizers": [FINALIZER]}), &spec));
    let rotation = user.resource.spec.authentication.rotation.as_ref();
    let old = Password::new(None, &[[7; 32], [8; 32]]);
    let (bootstrap, ca_bundle) = ("b:9093".to_owned(), "C\n".to_owned());
    let access = ClientConnection { bootstrap, ca_bundle, is_public: false, ..Default::default() };
    let last = old.expected().iterations;
    let found = secret(&user.resource, &access, &Credential::Password(ScramMechanism::Sha512, old));
    let mut in_kafka = BTreeMap::from([(ScramMechanism::Sha512, last)]);
    // Each time, the operator crashes after updating Kafka and before writing the Secret.
    for _ in 0..3 {
        let new = Password::new(None, &rand::random());
        let (credential, rotation_state) =
            reuse_or_rotate(rotation, ScramMechanism::Sha512, Some(&found), new, NOW);
        let iterations: Vec<i32> = in_kafka.values().copied().collect();
        let credential = make_distinct(credential, Some(&found), &iterations);
        assert!(is_added(&credential, Some(&found)), "can be set in Kafka first");
        let Credential::Password(mechanism, password) = credential else {
            panic!("expected a password")
        };
        let rotation_state = rotation_state.unwrap();
        let expected = ExpectedPassword {
            is_swapped: rotation_state.is_swapped,
            last: rotation_state.last(rotation, NOW),
            ..password.expected()
        };
        let credentials = BTreeMap::from([(user.name.clone(), in_kafka.clone())]);
        let observed = ObservedUsers { credentials, ..ObservedUsers::default() };
        // No other changes, so the clients' current password remains valid.
        let change = UserChange { password: Some(ScramMechanism::Sha256), ..UserChange::default() };
        assert_eq!(plan::plan(&user, &observed, Some(expected)), UserStep::Change(change));
        in_kafka.insert(mechanism, expected.iterations);
    }
    assert_eq!(in_kafka[&ScramMechanism::Sha512], last);
}

#[tokio::test(start_paused = true)]
async fn rereads_only_possibly_changed_secrets() {
    let users: Vec<User> = (0..50)
        .map(|number: i32| {
            let name = number.to_string();
            validate(&resource(&json!({"name": name, "uid": name}), &json!({})))
        })
        .collect();
    let users: Vec<&User> = users.iter().collect();
    let expected =
        ExpectedPassword { iterations: 5000, is_chosen: false, is_swapped: false, last: None };
    let credential = BTreeMap::from([(ScramMechanism::Sha512, 5000)]);
    let credentials = users.iter().map(|user| (user.name.clone(), credential.clone()));
    let mut observed =
        ObservedUsers { credentials: credentials.collect(), ..ObservedUsers::default() };
    let mut secrets = Secrets::default();
    let due = |secrets: &Secrets, observed: &ObservedUsers, config_hash: u64| {
        secrets.due(&users, observed, true, |_| config_hash).len()
    };
    assert_eq!(due(&secrets, &observed, 7), 50);
    for user in &users {
        let (expected, read_at) = (Some(expected), Instant::now());
        let cached =
            CachedSecret { expected, expires: None, config_hash: 7, read_at, rotates_at: None };
        secrets.cache(user, cached);
    }
    assert_eq!(due(&secrets, &observed, 7), RECHECK_MAX, "a Secret may have been deleted");
    assert_eq!(due(&secrets, &observed, 8), 50, "the listener or its CA changed");
    assert_eq!(secrets.due(&users[..2], &observed, false, |_| 7).len(), 2, "these have changed");
    observed.credentials.remove("7");
    assert_eq!(secrets.due(&users, &observed, true, |_| 7)[0].name, "7");
    assert_eq!(due(&secrets, &observed, 7), 1 + RECHECK_MAX);
    for user in &users {
        let read_at = Instant::now();
        let cached = CachedSecret {
            expected: None,
            expires: None,
            config_hash: 7,
            read_at,
            rotates_at: None,
        };
        secrets.cache(user, cached);
    }
    observed.credentials.clear();
    assert_eq!(due(&secrets, &observed, 7), 0, "these have no password to revoke");
    tokio::time::advance(REFRESH_INTERVAL).await;
    assert_eq!(due(&secrets, &observed, 7), RECHECK_MAX);
}
