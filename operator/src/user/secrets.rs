//! Reads and writes the Secrets of users. Each is asked for by its name: the operator has no right
//! to list or watch Secrets, which would show it those of everybody.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::time::Duration;

use barnabas_crds::KafkaCluster;
use barnabas_crds::user::{AuthenticationType, PasswordSource, Rotation};
use barnabas_security::sasl::{self, ScramMechanism};
use futures::{StreamExt, TryStreamExt};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, Patch, PatchParams};
use kube::{Client, Error, ResourceExt};
use serde_json::Value;
use tokio::time::Instant;

use super::client_config::{NO_LISTENER, access, marks};
use super::keystores;
use super::password::{self, Password};
use super::plan::{self, Expected, Observed};
use super::rotation::{Turn, rotate};
use super::secret::{self, Proof, secret};
use super::step::{Step, TRYING_AGAIN};
use super::validate::User;
use crate::MANAGER;
use crate::connections::Trust;
use crate::k8s::patch;
use crate::pki::Identity;

/// Secrets that are read or written at the same time.
const REQUESTS: usize = 16;
/// How often a password that the resource's owner chose is read again, and at most a Secret without
/// a password.
const CHOSEN_EVERY: Duration = Duration::from_secs(60);
/// How many other Secrets a pass over everything reads again, those first that were read longest
/// ago. This bounds how soon the password of a deleted Secret is replaced.
pub(super) const CHECKED: usize = 32;
/// The answer to a write of a Secret that somebody else has made meanwhile.
const CONFLICT: u16 = 409;

/// What is remembered of Secrets, by the uid of the resource.
#[derive(Debug, Default)]
pub(super) struct Secrets {
    known: BTreeMap<String, Known>,
}

/// What is remembered of a Secret that is as it is to be: never the password itself.
#[derive(Clone, Copy, Debug)]
pub(super) struct Known {
    /// None of a user without a password.
    expected: Option<Expected>,
    /// When the certificate ends, if there is one.
    expires: Option<Timestamp>,
    /// As [`marks`] said it.
    mark: u64,
    read_at: Instant,
    /// When the password is replaced, or the last one ends, if ever.
    turns_at: Option<Instant>,
}

impl Known {
    /// Whether nothing says that the Secret has to be read again: neither the iterations that Kafka
    /// has, nor the cluster.
    fn still_holds(&self, iterations: Option<i32>, mark: u64) -> bool {
        let is_chosen = self.expected.is_some_and(|expected| expected.is_chosen);
        iterations == self.expected.map(|expected| expected.iterations)
            && mark == self.mark
            && self.turns_at.is_none_or(|turns_at| Instant::now() < turns_at)
            && !(is_chosen && self.read_at.elapsed() >= CHOSEN_EVERY)
    }
}

/// What a cluster has to do with the Secrets of its users.
#[derive(Clone, Copy)]
pub(super) struct Site<'a> {
    pub cluster: &'a KafkaCluster,
    /// Whom it trusts.
    pub trust: &'a Trust,
}

/// The Secret that a user is to have.
pub(super) struct Prepared {
    /// What the user shows.
    pub proof: Proof,
    wanted: Secret,
    /// As [`marks`] says it.
    mark: u64,
    /// Whether there is none of this name.
    is_new: bool,
    /// Whether the one that there is has all of it.
    is_written: bool,
    /// Whether Kafka can have the password beside that of the present Secret.
    is_added: bool,
    /// Of a password that is replaced now and then.
    turn: Option<PasswordTurn>,
}

/// How a password stands that is replaced now and then.
#[derive(Clone, Copy)]
struct PasswordTurn {
    is_swapped: bool,
    last: Option<i32>,
    changes_at: Option<Instant>,
}

impl PasswordTurn {
    fn new(turn: Turn, rotation: Option<&Rotation>, now: i64) -> Self {
        let pause = |at: i64| Duration::from_secs(u64::try_from(at - now).unwrap_or_default());
        Self {
            is_swapped: turn.is_swapped,
            last: turn.last(rotation, now),
            changes_at: turn.next(rotation, now).map(|at| Instant::now() + pause(at)),
        }
    }
}

/// By name in Kafka: what was prepared, or what is in the way of it.
pub(super) type AllPrepared = BTreeMap<String, Result<Prepared, Step>>;

impl Prepared {
    /// What the plan has to know of the user's password.
    #[must_use]
    pub(super) fn expected(&self) -> Option<Expected> {
        match &self.proof {
            Proof::Password(_, password) => Some(Expected {
                is_swapped: self.turn.is_some_and(|turn| turn.is_swapped),
                last: self.turn.and_then(|turn| turn.last),
                ..password.expected()
            }),
            Proof::Certificate(_) | Proof::Token | Proof::Unknown => None,
        }
    }

    /// The password, if Kafka can have it beside the one that clients use until they take this
    /// Secret.
    #[must_use]
    pub(super) fn added(&self) -> Option<&Password> {
        match &self.proof {
            Proof::Password(_, password) if self.is_added => Some(password),
            _ => None,
        }
    }

    /// What to remember of it once it is written.
    #[must_use]
    pub(super) fn known(&self) -> Known {
        let expires = match &self.proof {
            Proof::Certificate(own) => own.expires(),
            Proof::Password(..) | Proof::Token | Proof::Unknown => None,
        };
        Known {
            expected: self.expected(),
            expires,
            mark: self.mark,
            read_at: Instant::now(),
            turns_at: self.turn.and_then(|turn| turn.changes_at),
        }
    }
}

impl Secrets {
    /// Prepares the Secrets of users who have changed, whose password Kafka does not have, or whose
    /// clients have to connect in another way than before. In a pass over everything, `full`, it
    /// looks at some others, too.
    ///
    /// # Errors
    /// The API server did not answer.
    pub(super) async fn prepare(
        &self,
        (client, site): (&Client, Site<'_>),
        users: &[&User],
        observed: &Observed,
        full: bool,
    ) -> kube::Result<AllPrepared> {
        let marks = marks(site.cluster, site.trust);
        let mark = |user: &User| marks(user.resource.spec.authentication.type_);
        let held = |user: &User| -> Vec<i32> {
            let all = observed.credentials.get(&user.name).into_iter().flatten();
            all.map(|(_, iterations)| *iterations).collect()
        };
        let reads = self.due(users, observed, full, mark).into_iter().map(|user| {
            let marked = (user, mark(user), held(user));
            async move { Ok::<_, Error>((user, prepare(client, site, marked).await?)) }
        });
        let read: Vec<_> = futures::stream::iter(reads.collect::<Vec<_>>())
            .buffer_unordered(REQUESTS)
            .try_collect()
            .await?;
        Ok(read.into_iter().map(|(user, prepared)| (user.name.clone(), prepared)).collect())
    }

    /// Remembers the Secret of a user: it is written, and Kafka has its password.
    pub(super) fn remember(&mut self, user: &User, known: Known) {
        self.known.insert(user.resource.uid().unwrap_or_default(), known);
    }

    /// Has the Secret of a resource read in the next pass.
    pub(super) fn forget(&mut self, uid: &str) {
        self.known.remove(uid);
    }

    /// The users whose Secret has to be read.
    fn due<'a>(
        &self,
        users: &[&'a User],
        observed: &Observed,
        full: bool,
        mark: impl Fn(&User) -> u64,
    ) -> Vec<&'a User> {
        let (mut due, mut others) = (Vec::new(), Vec::new());
        for user in users.iter().filter(|user| !user.is_leaving) {
            let known = user.resource.uid().and_then(|uid| self.known.get(&uid));
            let found = observed.credentials.get(&user.name);
            let own = plan::mechanism(user, known.and_then(|known| known.expected));
            let found = found.zip(own).and_then(|(all, own)| all.get(&own)).copied();
            match known.filter(|known| full && known.still_holds(found, mark(user))) {
                Some(known)
                    if known.expected.is_none() && known.read_at.elapsed() < CHOSEN_EVERY => {}
                Some(known) => others.push((known.read_at, *user)),
                None => due.push(*user),
            }
        }
        others.sort_by_key(|(read_at, _)| *read_at);
        due.extend(others.into_iter().take(CHECKED).map(|(_, user)| user));
        due
    }

    /// What is remembered of a user's password.
    #[must_use]
    pub(super) fn expected(&self, user: &User) -> Option<Expected> {
        self.known.get(&user.resource.uid()?)?.expected
    }

    /// When the certificate of a user ends, if it has one.
    #[must_use]
    pub(super) fn expires(&self, user: &User) -> Option<Timestamp> {
        self.known.get(&user.resource.uid()?)?.expires
    }

    /// Forgets all but the resources of these uids.
    pub(super) fn retain(&mut self, uids: &BTreeSet<String>) {
        self.known.retain(|uid, _| uids.contains(uid));
    }
}

/// The iterations of the valid passwords according to a user's Secret: none if it was deleted.
/// `None` if it cannot be read.
pub(super) async fn valid_passwords(client: &Client, user: &User) -> Option<Vec<i32>> {
    let resource = &*user.resource;
    let api: Api<Secret> =
        Api::namespaced(client.clone(), &resource.namespace().unwrap_or_default());
    let found = api.get_opt(&resource.name_any()).await.ok()?;
    let Some(found) = found.filter(|found| secret::taken(resource, found).is_none()) else {
        return Some(Vec::new());
    };
    let current = secret::kept_password(&found)
        .map(|(text, nonce)| Password { text, nonce, is_chosen: false }.expected().iterations);
    let (rotation, now) = (resource.spec.authentication.rotation.as_ref(), Timestamp::now());
    let last = Turn::noted(&found).and_then(|turn| turn.last(rotation, now.as_second()));
    Some(current.into_iter().chain(last).collect())
}

/// The Secret of a user. Of the passwords that Kafka has of it, `held` has the iterations.
async fn prepare(
    client: &Client,
    site: Site<'_>,
    (user, mark, held): (&User, u64, Vec<i32>),
) -> kube::Result<Result<Prepared, Step>> {
    let resource = &*user.resource;
    let access = match access(site.cluster, site.trust, resource.spec.authentication.type_) {
        Ok(access) => access,
        Err(message) => return Ok(Err(Step::stall(NO_LISTENER, message))),
    };
    let name = resource.name_any();
    let api: Api<Secret> =
        Api::namespaced(client.clone(), &resource.namespace().unwrap_or_default());
    let found = match api.get_opt(&name).await {
        Err(error) => return refused(&name, error).map(Err),
        Ok(found) => found,
    };
    if let Some(step) = found.as_ref().and_then(|found| secret::taken(resource, found)) {
        return Ok(Err(step));
    }
    let now = Timestamp::now().as_second();
    let (proof, turn) = match prove(&api, site.trust, (user, now), found.as_ref()).await? {
        Ok(proved) => proved,
        Err(step) => return Ok(Err(step)),
    };
    let proof = make_distinct(proof, found.as_ref(), &held);
    let mut wanted = secret(resource, &access, &proof);
    let turn = turn.map(|turn| {
        turn.note(&mut wanted);
        PasswordTurn::new(turn, resource.spec.authentication.rotation.as_ref(), now)
    });
    if let Err(error) = keystores::add(&mut wanted, found.as_ref(), rand::random) {
        return Ok(Err(unmade(&error)));
    }
    let is_written = found.as_ref().is_some_and(|found| secret::holds(found, &wanted));
    let (is_new, is_added) = (found.is_none(), is_added(&proof, found.as_ref()));
    Ok(Ok(Prepared { proof, wanted, mark, is_new, is_written, is_added, turn }))
}

/// What a user is to show: what its Secret has, if that is still good, or something new.
async fn prove(
    api: &Api<Secret>,
    trust: &Trust,
    (user, now): (&User, i64),
    found: Option<&Secret>,
) -> kube::Result<Result<(Proof, Option<Turn>), Step>> {
    let authentication = &user.resource.spec.authentication;
    if let Some(mechanism) = user.mechanism {
        let chosen = match &authentication.password_from {
            None => None,
            Some(source) => match chosen(api, source).await? {
                Ok(chosen) => Some(chosen),
                Err(step) => return Ok(Err(step)),
            },
        };
        let new = Password::new(chosen, &rand::random());
        let rotation = authentication.rotation.as_ref();
        return Ok(Ok(kept_or_new(rotation, mechanism, (found, new), now)));
    }
    match authentication.type_ {
        AuthenticationType::Tls => {}
        AuthenticationType::ServiceAccount => return Ok(Ok((Proof::Token, None))),
        _ => return Ok(Ok((Proof::Unknown, None))),
    }
    let is_good = |kept: &Identity| trust.clients.vouch_for(kept, &user.name, &[], now);
    let kept = found.and_then(secret::kept_certificate).filter(is_good);
    if kept.is_none() && !trust.clients.is_known(now) {
        let message = "the brokers learn to trust a new authority first: this takes two minutes";
        return Ok(Err(Step::Wait { reason: "WaitingForCluster", message: message.to_owned() }));
    }
    let identity = kept.map_or_else(|| trust.clients.issue(&user.name, &[], now), Ok);
    let identity = identity.map_err(|error| unmade(&error));
    let complete = |identity| Proof::Certificate(trust.clients.complete(identity));
    Ok(identity.map(|identity| (complete(identity), None)))
}

/// Has Kafka learn a password that the Secret did not have, whatever Kafka has.
fn make_distinct(proof: Proof, found: Option<&Secret>, held: &[i32]) -> Proof {
    let kept = found.and_then(secret::kept_password);
    let is_kept = |it: &Password| {
        let is_same = |(text, nonce): &(sasl::Secret, sasl::Secret)| {
            it.text.is(text.reveal()) && it.nonce.is(nonce.reveal())
        };
        kept.as_ref().is_some_and(is_same)
    };
    match proof {
        Proof::Password(mechanism, password) if !is_kept(&password) => {
            Proof::Password(mechanism, password.distinct_from(held))
        }
        proof => proof,
    }
}

/// Whether a password is for the other mechanism than that of the Secret: Kafka can have both.
fn is_added(proof: &Proof, found: Option<&Secret>) -> bool {
    let Proof::Password(mechanism, _) = proof else { return false };
    found.is_some_and(|found| secret::is_for(found, plan::other(*mechanism)))
}

/// The password that the Secret has, or the `new` one when it is time.
fn kept_or_new(
    rotation: Option<&Rotation>,
    mechanism: ScramMechanism,
    (found, new): (Option<&Secret>, Password),
    now: i64,
) -> (Proof, Option<Turn>) {
    let noted = found.and_then(Turn::noted);
    let kept = found.and_then(|found| {
        let (text, nonce) = secret::kept_password(found)?;
        let is_chosen = new.is_chosen || secret::is_chosen(found);
        let password = Password { text, nonce, is_chosen };
        Some((password, noted.unwrap_or_else(|| Turn::unnoted(found, now))))
    });
    let (password, turn) = rotate(rotation, kept, new, now);
    // The Secrets of all others stay as they are.
    let turn = (rotation.is_some() || noted.is_some()).then_some(turn);
    let mechanism = turn.map_or(mechanism, |turn| turn.mechanism(mechanism));
    (Proof::Password(mechanism, password), turn)
}

fn unmade(error: &impl Display) -> Step {
    Step::stall("CertificateFailed", format!("cannot make a certificate: {error}"))
}

/// The password that the resource's owner chose.
async fn chosen(
    api: &Api<Secret>,
    source: &PasswordSource,
) -> kube::Result<Result<sasl::Secret, Step>> {
    let PasswordSource { name, key } = source;
    let found = match api.get_opt(name).await {
        Err(error) => return refused(name, error).map(Err),
        Ok(found) => found,
    };
    let Some(found) = found else {
        let message = format!("there is no Secret {name}: create it, with the password as {key}");
        return Ok(Err(Step::Wait { reason: "WaitingForPassword", message }));
    };
    let bytes = found.data.as_ref().and_then(|data| data.get(key));
    let password = bytes.map_or(Err("is missing"), |bytes| password::chosen(&bytes.0));
    Ok(password.map_err(|why| {
        Step::stall("InvalidPassword", format!("key {key} of Secret {name} {why}: correct it"))
    }))
}

/// Writes a Secret, unless it is as it is to be, or only tries to. Answers with what is in the way.
///
/// # Errors
/// The API server did not answer.
pub(super) async fn store(
    client: &Client,
    prepared: &Prepared,
    is_trial: bool,
) -> kube::Result<Option<Step>> {
    if prepared.is_written {
        return Ok(None);
    }
    let name = prepared.wanted.name_any();
    let namespace = prepared.wanted.namespace().unwrap_or_default();
    let api: Api<Secret> = Api::namespaced(client.clone(), &namespace);
    let mut secret = serde_json::to_value(&prepared.wanted).map_err(Error::SerdeError)?;
    if prepared.is_new {
        // No object has this version: what somebody else has made meanwhile is not replaced.
        secret["metadata"]["resourceVersion"] = Value::from("1");
    }
    let manager = PatchParams { dry_run: is_trial, ..PatchParams::apply(MANAGER).force() };
    match api.patch(&name, &manager, &Patch::Apply(&secret)).await {
        Err(error) => refused(&name, error).map(Some),
        Ok(_) => Ok(None),
    }
}

/// What to report of a Secret that Kubernetes does not let the operator read or write.
fn refused(name: &str, error: Error) -> kube::Result<Step> {
    // Whoever makes Secrets in time must not hold up the users of other namespaces.
    if matches!(&error, Error::Api(status) if status.code == CONFLICT) {
        let message = format!("somebody else has just made Secret {name}");
        return Ok(Step::Wait { reason: TRYING_AGAIN, message });
    }
    let words = patch::lasting(error)?;
    let message = format!("Kubernetes refuses the operator Secret {name}: {words}. Allow it");
    Ok(Step::stall("SecretRefused", message))
}

#[cfg(test)]
mod tests {
    use k8s_openapi::ByteString;
    use serde_json::json;

    use super::super::FINALIZER;
    use super::super::plan::tests::resource;
    use super::super::step::Change;
    use super::super::validate::validate;
    use super::*;
    use crate::user::client_config::Access;

    #[test]
    fn a_secret_that_somebody_makes_meanwhile_holds_up_one_user_only() {
        let refusal = |code: u16| {
            let status = json!({"status": "Failure", "code": code, "message": "no"});
            refused("app", Error::Api(serde_json::from_value(status).unwrap()))
        };
        assert!(matches!(refusal(409), Ok(Step::Wait { reason: TRYING_AGAIN, .. })));
        assert!(matches!(refusal(403), Ok(Step::Stall { .. })));
        assert!(refusal(500).is_err(), "this is not about the Secret");
    }

    #[test]
    fn kafka_learns_the_password_of_a_secret_that_was_deleted() {
        let proof = || {
            let password = Password::new(None, &[[7; 32], [8; 32]]);
            Proof::Password(ScramMechanism::Sha512, password)
        };
        let password = |proof: Proof| match proof {
            Proof::Password(_, password) => password,
            other => panic!("{other:?}"),
        };
        // One of a thousand new passwords has the iterations of the old one.
        let Password { text, nonce, .. } = password(proof());
        let held = password(proof()).expected().iterations;
        let new = password(make_distinct(proof(), None, &[held]));
        assert_ne!(new.expected().iterations, held);
        let texts = [("password", text), ("nonce", nonce)];
        let data = texts.map(|(key, text)| (key.to_owned(), ByteString(text.reveal().into())));
        let found = Secret { data: Some(data.into()), ..Secret::default() };
        let kept = password(make_distinct(proof(), Some(&found), &[held]));
        assert_eq!(kept.expected().iterations, held, "Kafka has it");
    }

    #[test]
    fn removing_password_from_replaces_the_chosen_password_once() {
        let user = resource(&json!({}), &json!({}));
        let (bootstrap, authorities) = ("b:9093".to_owned(), "C\n".to_owned());
        let access = Access { bootstrap, authorities, is_public: false };
        let next = |found: Option<&Secret>, chosen: Option<&str>| {
            let new = Password::new(chosen.map(sasl::Secret::new), &rand::random());
            let (proof, _) = kept_or_new(None, ScramMechanism::Sha512, (found, new), 0);
            secret(&user, &access, &proof)
        };
        let chosen = next(None, Some("mine"));
        // Earlier releases wrote no annotation.
        let mut older = chosen.clone();
        older.metadata.annotations = None;
        let upgraded = next(Some(&older), Some("mine"));
        assert!(upgraded == chosen && !secret::holds(&older, &upgraded));
        let generated = next(Some(&chosen), None);
        assert_ne!(secret::text(&generated, "password"), Some("mine"));
        assert!(secret::holds(&generated, &next(Some(&generated), None)));
    }

    #[test]
    fn a_rotation_that_was_cut_off_goes_on_with_another_new_password() {
        const NOW: i64 = 1_800_000_000;
        let spec = json!({"authentication": {"rotation": {"request": 1}}});
        let user = validate(&resource(&json!({"finalizers": [FINALIZER]}), &spec));
        let rotation = user.resource.spec.authentication.rotation.as_ref();
        let old = Password::new(None, &[[7; 32], [8; 32]]);
        let (bootstrap, authorities) = ("b:9093".to_owned(), "C\n".to_owned());
        let access = Access { bootstrap, authorities, is_public: false };
        let last = old.expected().iterations;
        let found = secret(&user.resource, &access, &Proof::Password(ScramMechanism::Sha512, old));
        let mut held = BTreeMap::from([(ScramMechanism::Sha512, last)]);
        // The Secret stays as it is: the operator dies each time when Kafka has the new password.
        for _ in 0..3 {
            let new = (Some(&found), Password::new(None, &rand::random()));
            let (proof, turn) = kept_or_new(rotation, ScramMechanism::Sha512, new, NOW);
            let iterations: Vec<i32> = held.values().copied().collect();
            let proof = make_distinct(proof, Some(&found), &iterations);
            assert!(is_added(&proof, Some(&found)), "Kafka may learn it first");
            let Proof::Password(mechanism, password) = proof else { panic!("no password") };
            let turn = turn.unwrap();
            let expected = Expected {
                is_swapped: turn.is_swapped,
                last: turn.last(rotation, NOW),
                ..password.expected()
            };
            let credentials = BTreeMap::from([(user.name.clone(), held.clone())]);
            let observed = Observed { credentials, ..Observed::default() };
            // Nothing else: the password that clients have stays valid.
            let change = Change { password: Some(ScramMechanism::Sha256), ..Change::default() };
            assert_eq!(plan::plan(&user, &observed, Some(expected)), Step::Change(change));
            held.insert(mechanism, expected.iterations);
        }
        assert_eq!(held[&ScramMechanism::Sha512], last);
    }

    #[tokio::test(start_paused = true)]
    async fn secrets_are_read_again_only_where_something_may_have_changed() {
        let users: Vec<User> = (0..50)
            .map(|number: i32| {
                let name = number.to_string();
                validate(&resource(&json!({"name": name, "uid": name}), &json!({})))
            })
            .collect();
        let users: Vec<&User> = users.iter().collect();
        let expected =
            Expected { iterations: 5000, is_chosen: false, is_swapped: false, last: None };
        let credential = BTreeMap::from([(ScramMechanism::Sha512, 5000)]);
        let credentials = users.iter().map(|user| (user.name.clone(), credential.clone()));
        let mut observed = Observed { credentials: credentials.collect(), ..Observed::default() };
        let mut secrets = Secrets::default();
        let due = |secrets: &Secrets, observed: &Observed, mark: u64| {
            secrets.due(&users, observed, true, |_| mark).len()
        };
        assert_eq!(due(&secrets, &observed, 7), 50);
        for user in &users {
            let (expected, read_at) = (Some(expected), Instant::now());
            let known = Known { expected, expires: None, mark: 7, read_at, turns_at: None };
            secrets.remember(user, known);
        }
        assert_eq!(due(&secrets, &observed, 7), CHECKED, "one may have been deleted");
        assert_eq!(due(&secrets, &observed, 8), 50, "their listener or its authority is another");
        assert_eq!(
            secrets.due(&users[..2], &observed, false, |_| 7).len(),
            2,
            "these have changed"
        );
        observed.credentials.remove("7");
        assert_eq!(secrets.due(&users, &observed, true, |_| 7)[0].name, "7");
        assert_eq!(due(&secrets, &observed, 7), 1 + CHECKED);
        for user in &users {
            let read_at = Instant::now();
            let known = Known { expected: None, expires: None, mark: 7, read_at, turns_at: None };
            secrets.remember(user, known);
        }
        observed.credentials.clear();
        assert_eq!(due(&secrets, &observed, 7), 0, "these have no password to revoke");
        tokio::time::advance(CHOSEN_EVERY).await;
        assert_eq!(due(&secrets, &observed, 7), CHECKED);
    }
}
