use std::sync::Arc;

use barnabas_crds::KafkaUser;
use serde_json::{Value, json};

use super::super::FINALIZER;
use super::super::validate::{users, validate};
use super::*;
use crate::user::ownership::{LostClaims, claims};

const PASSWORD: ExpectedPassword =
    ExpectedPassword { iterations: 5000, is_chosen: false, is_swapped: false, last: None };

pub(crate) fn resource(metadata: &Value, spec: &Value) -> Arc<KafkaUser> {
    let mut user = json!({
        "apiVersion": "kafka.barnabas.dev/v1alpha1",
        "kind": "KafkaUser",
        "metadata": {"name": "app", "namespace": "kafka", "uid": "1", "generation": 1},
        "spec": {"clusterRef": {"name": "events"}, "authentication": {"type": "scram-sha-512"}},
    });
    json_patch::merge(&mut user["metadata"], metadata);
    json_patch::merge(&mut user["spec"], spec);
    Arc::new(serde_json::from_value(user).unwrap())
}

fn user(spec: &Value) -> User {
    validate(&resource(&json!({}), spec))
}

fn taken_over(spec: &Value) -> User {
    validate(&resource(&json!({"finalizers": [FINALIZER]}), spec))
}

fn leaving(finalizers: &[&str]) -> User {
    let metadata = json!({"finalizers": finalizers, "deletionTimestamp": "2026-11-21T12:00:00Z"});
    validate(&resource(&metadata, &json!({"acls": acls(), "quotas": {"producerByteRate": 1000}})))
}

fn acls() -> Value {
    json!([
        {"topics": ["orders-*", "bills"], "operations": ["Read", "Write"]},
        {"groups": ["*"], "operations": ["Read"]},
    ])
}

/// Kafka's state once the user `app` matches its spec.
fn converged(user: &User) -> ObservedUsers {
    let mechanism = ScramMechanism::Sha512;
    let credential = BTreeMap::from([(mechanism, PASSWORD.iterations)]);
    ObservedUsers {
        acls: Some(BTreeMap::from([("app".to_owned(), user.acls.clone())])),
        credentials: BTreeMap::from([("app".to_owned(), credential)]),
        quotas: BTreeMap::from([("app".to_owned(), user.quotas.clone())]),
        ..ObservedUsers::default()
    }
}

fn empty() -> ObservedUsers {
    ObservedUsers { acls: Some(BTreeMap::new()), ..ObservedUsers::default() }
}

fn changed(step: UserStep) -> UserChange {
    match step {
        UserStep::Change(change) => change,
        other => panic!("{other:?}"),
    }
}

#[test]
fn unenforceable_deny_range_withholds_grants_but_not_revocations() {
    let with = |topic: &str, host: &str| {
        taken_over(&json!({"acls": [
            {"topics": [topic], "operations": ["Read"]},
            {"topics": ["*"], "operations": ["Read"], "permission": "Deny", "host": host},
        ]}))
    };
    let before = with("old", "10.0.0.1");
    for (host, supports_ranges, is_applied) in
        [("10.0.0.0/8", true, true), ("10.0.0.0/8", false, false), ("10.0.0.256/8", true, false)]
    {
        let user = with("new", host);
        let observed = ObservedUsers { supports_ranges, ..converged(&before) };
        let change = changed(plan(&user, &observed, Some(PASSWORD)));
        let counts = (change.create_acls.len(), change.delete_acls.len());
        assert_eq!(counts, if is_applied { (2, 2) } else { (0, 1) }, "{host}");
        assert!(change.delete_acls.iter().any(|acl| acl.resource_name == "old"));
        assert_eq!(obstacle(&user, &observed).is_none(), is_applied, "{host}");
    }
}

#[test]
fn new_user_converges_in_one_step() {
    let spec = json!({"acls": acls(), "quotas": {"producerByteRate": 1000}});
    let user = user(&spec);
    let change = changed(plan(&user, &empty(), Some(PASSWORD)));
    let names: BTreeSet<(String, i8)> = change
        .create_acls
        .iter()
        .map(|acl| (acl.resource_name.clone(), acl.pattern_type))
        .collect();
    let expected = [("*", 3), ("bills", 3), ("orders-", 4)];
    assert_eq!(names, BTreeSet::from(expected.map(|(name, code)| (name.to_owned(), code))));
    assert_eq!(change.create_acls.len(), 5);
    assert_eq!(change.password, Some(ScramMechanism::Sha512));
    assert!(change.delete_acls.is_empty() && change.dropped.is_empty());
    let quotas = QuotaChange::from([("producer_byte_rate".to_owned(), Some(1000.0))]);
    assert_eq!(change.quotas, quotas);
    assert_eq!(plan(&taken_over(&spec), &converged(&user), Some(PASSWORD)), UserStep::Nothing);
}

#[test]
fn reverts_drift() {
    let user = taken_over(&json!({"acls": acls()}));
    let mut observed = converged(&user);
    let foreign = AclEntry { operation: 6, ..user.acls.first().unwrap().clone() };
    let lost = user.acls.last().unwrap().clone();
    let acls = observed.acls.as_mut().unwrap().get_mut("app").unwrap();
    acls.remove(&lost);
    acls.insert(foreign.clone());
    let quota = BTreeMap::from([("request_percentage".to_owned(), 10.0)]);
    observed.quotas.insert("app".to_owned(), quota);
    // The password was changed externally.
    let credential = BTreeMap::from([(ScramMechanism::Sha512, 4096)]);
    observed.credentials.insert("app".to_owned(), credential);
    let change = changed(plan(&user, &observed, Some(PASSWORD)));
    let expected = UserChange {
        create_acls: [lost].into(),
        delete_acls: [foreign].into(),
        password: Some(ScramMechanism::Sha512),
        dropped: BTreeSet::new(),
        quotas: [("request_percentage".to_owned(), None)].into(),
        groups: BTreeMap::new(),
    };
    assert_eq!(change, expected);
}

#[test]
fn ignores_unmanaged_users() {
    let user = taken_over(&json!({"acls": acls()}));
    let mut observed = converged(&user);
    let others = observed.acls.as_ref().unwrap()["app"].clone();
    observed.acls.as_mut().unwrap().insert("other".to_owned(), others);
    let credential = BTreeMap::from([(ScramMechanism::Sha256, 4096)]);
    observed.credentials.insert("other".to_owned(), credential);
    assert_eq!(plan(&user, &observed, Some(PASSWORD)), UserStep::Nothing);
}

#[test]
fn removed_service_account_loses_its_acls() {
    let spec = json!({
        "authentication": {"type": "service-account", "serviceAccounts": ["web", "new"]},
        "acls": acls(),
    });
    let mut resource = (*resource(&json!({"finalizers": [FINALIZER]}), &spec)).clone();
    let status = json!({"serviceAccounts": ["web", "old"]});
    resource.status = Some(serde_json::from_value(status).unwrap());
    let claims = claims(&resource, resource.status.as_ref(), true);
    let users = users(&Arc::new(resource), &claims, &LostClaims::new());
    let name = |account: &str| format!("system:serviceaccount:kafka:{account}");
    let found = ["web", "old", "other"].map(|account| (name(account), users[0].acls.clone()));
    let observed = ObservedUsers { acls: Some(found.into()), ..ObservedUsers::default() };
    let step = |user: &User| (user.name.clone(), plan(user, &observed, None));
    let requests = gather(&users.iter().map(step).collect());
    let names = |acls: &UserAcls| -> BTreeSet<String> {
        acls.iter().map(|(user, _)| user.clone()).collect()
    };
    assert_eq!(names(&requests.create_acls), BTreeSet::from([name("new")]));
    assert_eq!(names(&requests.delete_acls), BTreeSet::from([name("old")]));
}

#[test]
fn reconciles_and_releases_group_configs() {
    let own = json!({"share.isolation.level": "read_committed", "share.session.timeout.ms": 50000});
    let spec = json!({"acls": acls(), "groupConfigs": {"own": own}});
    let mut resource = (*resource(&json!({"finalizers": [FINALIZER]}), &spec)).clone();
    resource.status = Some(serde_json::from_value(json!({"groups": ["own", "former"]})).unwrap());
    let configs = |all: &[(&str, &str)]| -> Configs {
        all.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    };
    let drifted = configs(&[("share.isolation.level", "read_committed"), ("share.x", "1")]);
    let former = configs(&[("share.isolation.level", "read_committed")]);
    let groups = [("own", drifted), ("former", former.clone()), ("other", former)];
    let groups = ResultsByName::from(groups.map(|(id, configs)| (id.to_owned(), Ok(configs))));
    let of = |resource: &KafkaUser| {
        let claims = claims(resource, resource.status.as_ref(), true);
        users(&Arc::new(resource.clone()), &claims, &LostClaims::new()).remove(0)
    };
    let user = of(&resource);
    let observed = ObservedUsers { groups, ..converged(&user) };
    let change = changed(plan(&user, &observed, Some(PASSWORD)));
    let set = |name: &str, value: Option<&str>| (name.to_owned(), value.map(str::to_owned));
    let own =
        ConfigChange::from([set("share.session.timeout.ms", Some("50000")), set("share.x", None)]);
    let former = ConfigChange::from([set("share.isolation.level", None)]);
    let groups = BTreeMap::from([("own".to_owned(), own), ("former".to_owned(), former)]);
    assert_eq!(change, UserChange { groups, ..UserChange::default() });
    // Without an ACL for the group, its configs are reset too.
    resource.spec.acls.clear();
    let user = of(&resource);
    let Some(UserStep::Stall { reason, .. }) = obstacle(&user, &observed) else {
        panic!("expected a stall")
    };
    assert_eq!(reason, Reason::GroupNotAllowed);
    let change = changed(plan(&user, &observed, Some(PASSWORD)));
    assert!(change.groups["own"].values().all(Option::is_none));
}

#[test]
fn takes_over_existing_user_only_if_lossless() {
    let reason =
        |user: &User, observed: &ObservedUsers, password| match plan(user, observed, password) {
            UserStep::Stall { reason, message } => (reason.to_string(), message),
            other => (String::new(), format!("{other:?}")),
        };
    let with_acls = user(&json!({"acls": acls()}));
    let (why, message) = reason(&user(&json!({})), &converged(&with_acls), Some(PASSWORD));
    assert_eq!(why, Reason::UserExists);
    assert!(message.contains("has 5 ACLs that are not in spec.acls"), "{message}");
    // Another password would lock out the clients of this user.
    let mut observed = empty();
    let credential = BTreeMap::from([(ScramMechanism::Sha512, 4096)]);
    observed.credentials.insert("app".to_owned(), credential);
    let (why, message) = reason(&with_acls, &observed, Some(PASSWORD));
    assert!(why == Reason::UserExists && message.contains("has a password"), "{message}");
    let chosen = ExpectedPassword { is_chosen: true, ..PASSWORD };
    let (why, message) = reason(&with_acls, &observed, Some(chosen));
    assert!(why.is_empty(), "{message}");
}

#[test]
fn deletion_revokes_everything() {
    let with_acls = user(&json!({"acls": acls(), "quotas": {"producerByteRate": 1000}}));
    let observed = converged(&with_acls);
    let change = changed(plan(&leaving(&[FINALIZER]), &observed, None));
    assert_eq!(change.delete_acls, with_acls.acls);
    assert_eq!(change.dropped, BTreeSet::from([ScramMechanism::Sha512]));
    let quotas = QuotaChange::from([("producer_byte_rate".to_owned(), None)]);
    assert_eq!(change.quotas, quotas);
    assert_eq!(plan(&leaving(&[FINALIZER]), &empty(), None), UserStep::Release);
    // The resource never took over the user.
    assert_eq!(plan(&leaving(&["other"]), &observed, None), UserStep::Release);
}

#[test]
fn acls_wait_for_broker_authorizer() {
    let with_acls = user(&json!({"acls": acls()}));
    let step = plan(&with_acls, &ObservedUsers::default(), Some(PASSWORD));
    assert!(matches!(step, UserStep::Wait { reason: Reason::WaitingForCluster, .. }), "{step:?}");
    let change = changed(plan(&user(&json!({})), &ObservedUsers::default(), Some(PASSWORD)));
    assert!(change.password.is_some());
}

#[test]
fn waits_for_controller_authorizer() {
    let reason = |code: ErrorCode| match rejected(&ApiError { code, message: String::new() }) {
        UserStep::Wait { reason, .. } | UserStep::Stall { reason, .. } => reason,
        other => panic!("{other:?}"),
    };
    assert_eq!(reason(ErrorCode::SECURITY_DISABLED), Reason::TryingAgain);
    assert_eq!(reason(ErrorCode::INVALID_REQUEST), Reason::Refused);
}

#[test]
fn mechanism_change_replaces_credential() {
    let user = taken_over(&json!({"authentication": {"type": "scram-sha-256"}}));
    let change = changed(plan(&user, &converged(&user), Some(PASSWORD)));
    assert_eq!(change.password, Some(ScramMechanism::Sha256));
    assert_eq!(change.dropped, BTreeSet::from([ScramMechanism::Sha512]));
}

#[test]
fn previous_password_stays_until_overlap_ends() {
    let user = taken_over(&json!({}));
    let new = ExpectedPassword { iterations: 4500, is_swapped: true, last: Some(5000), ..PASSWORD };
    let mut observed = converged(&user);
    let change = changed(plan(&user, &observed, Some(new)));
    assert_eq!(
        change,
        UserChange { password: Some(ScramMechanism::Sha256), ..UserChange::default() }
    );
    observed.credentials.get_mut("app").unwrap().insert(ScramMechanism::Sha256, 4500);
    assert_eq!(plan(&user, &observed, Some(new)), UserStep::Nothing);
    let alone = Some(ExpectedPassword { last: None, ..new });
    let change = changed(plan(&user, &observed, alone));
    assert_eq!(change.dropped, BTreeSet::from([ScramMechanism::Sha512]));
    // The previous password was replaced externally.
    observed.credentials.get_mut("app").unwrap().insert(ScramMechanism::Sha512, 4096);
    let change = changed(plan(&user, &observed, Some(new)));
    assert_eq!(change.dropped, BTreeSet::from([ScramMechanism::Sha512]));
}

#[test]
fn many_users_make_one_request_of_each_kind() {
    let with_acls = user(&json!({"acls": acls(), "quotas": {"producerByteRate": 1000}}));
    let given = plan(&with_acls, &empty(), Some(PASSWORD));
    let taken = plan(&leaving(&[FINALIZER]), &converged(&with_acls), None);
    let steps = [("a", given.clone()), ("b", given), ("c", taken), ("d", UserStep::Nothing)];
    let steps = BTreeMap::from(steps.map(|(name, step)| (name.to_owned(), step)));
    let requests = gather(&steps);
    assert_eq!((requests.create_acls.len(), requests.delete_acls.len()), (10, 5));
    let mechanism = ScramMechanism::Sha512;
    let passwords = ["a", "b"].map(|name| (name.to_owned(), mechanism));
    assert_eq!(requests.passwords, passwords);
    assert_eq!(requests.dropped, BTreeMap::from([(mechanism, vec!["c".to_owned()])]));
    assert_eq!(requests.quotas.len(), 3);
}
