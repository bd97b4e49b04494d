//! Reads and writes user Secrets by name. The operator has no RBAC permission to list or watch
//! Secrets, which would expose all of them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::time::Duration;

use barnabas_crds::KafkaUser;
use barnabas_crds::user::{AuthenticationType, PasswordSource, Rotation};
use barnabas_security::sasl::{self, ScramMechanism};
use futures::TryStreamExt;
use jiff::Timestamp;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, Patch, PatchParams};
use kube::{Client, Error, ResourceExt};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::client_config::{access, config_hashes};
use super::keystores;
use super::password::{self, Password};
use super::plan::{self, ExpectedPassword, ObservedUsers};
use super::revocation::{self, Floor};
use super::rotation::{RotationState, rotate};
use super::secret::{self, Credential, secret};
use super::secret_template;
use super::step::UserStep;
use super::strimzi;
use super::validate::User;
use crate::connections::ClusterTrust;
use crate::fingerprint;
use crate::k8s::patch;
use crate::k8s::requests::concurrently;
use crate::k8s::secret::{SecretWrite, apply_secret, has_owner_label};
use crate::pkcs12;
use crate::pki::CaSet;
use crate::reason::Reason;
use crate::view::ClusterView;

/// Refresh interval for `passwordFrom` passwords, and the minimum for Secrets without a password.
const REFRESH_INTERVAL: Duration = Duration::from_secs(60);
/// The number of other Secrets that a full resync rereads, least recently read first. This bounds
/// how soon the password of a deleted Secret is replaced.
pub(super) const RECHECK_MAX: usize = 32;
/// The label by which a Secret allows `passwordFrom` together with `secretTemplate`.
const PASSWORD_SOURCE: &str = "kafka.barnabas.dev/password-source";
/// HTTP status when the Secret was created concurrently.
const CONFLICT: u16 = 409;

/// Cached Secret metadata by resource UID.
#[derive(Debug, Default)]
pub(super) struct Secrets {
    cached: BTreeMap<String, CachedSecret>,
}

/// Metadata of an up-to-date Secret. Never contains the password.
#[derive(Clone, Copy, Debug)]
pub(super) struct CachedSecret {
    /// `None` for a user without a password.
    expected: Option<ExpectedPassword>,
    /// The certificate's expiry, if there is one.
    expires: Option<Timestamp>,
    /// See [`config_hashes`].
    config_hash: u64,
    read_at: Instant,
    /// The next rotation or end of an overlap, if any.
    rotates_at: Option<Instant>,
}

impl CachedSecret {
    /// Whether the entry is fresh and matches Kafka's credential and the cluster's config.
    fn is_valid(&self, iterations: Option<i32>, config_hash: u64) -> bool {
        let is_chosen = self.expected.is_some_and(|expected| expected.is_chosen);
        iterations == self.expected.map(|expected| expected.iterations)
            && config_hash == self.config_hash
            && self.rotates_at.is_none_or(|rotates_at| Instant::now() < rotates_at)
            && !(is_chosen && self.read_at.elapsed() >= REFRESH_INTERVAL)
    }
}

/// The cluster state that user Secrets depend on.
#[derive(Clone, Copy)]
pub(super) struct ClusterInfo<'a> {
    pub cluster: &'a ClusterView,
    pub trust: &'a ClusterTrust,
}

/// The desired Secret of a user.
pub(super) struct PreparedSecret {
    pub credential: Credential,
    /// See [`unwritten`].
    desired: Option<Box<Secret>>,
    /// See [`secret_template::removal`].
    removal: Option<Value>,
    /// See [`keystores::removal`].
    store_removal: Option<Value>,
    /// See [`config_hashes`].
    config_hash: u64,
    /// Whether the Secret does not exist yet.
    is_new: bool,
    /// Whether the password can coexist in Kafka with that of the current Secret.
    is_added: bool,
    /// Whether the password is the one that Strimzi set in Kafka, which it may therefore replace.
    is_inherited: bool,
    /// Set if the password is rotated.
    rotation_state: Option<RotationSchedule>,
}

/// The current rotation state and its next deadline.
#[derive(Clone, Copy)]
struct RotationSchedule {
    is_swapped: bool,
    last: Option<i32>,
    changes_at: Option<Instant>,
}

impl RotationSchedule {
    fn new(rotation_state: RotationState, rotation: Option<&Rotation>, now: i64) -> Self {
        let pause = |at: i64| Duration::from_secs(u64::try_from(at - now).unwrap_or_default());
        Self {
            is_swapped: rotation_state.is_swapped,
            last: rotation_state.last(rotation, now),
            changes_at: rotation_state.next(rotation, now).map(|at| Instant::now() + pause(at)),
        }
    }
}

/// The prepared Secret or the blocking step, by Kafka user name.
pub(super) type PreparedSecrets = BTreeMap<String, Result<PreparedSecret, UserStep>>;

impl PreparedSecret {
    /// The password properties that planning needs.
    #[must_use]
    pub(super) fn expected(&self) -> Option<ExpectedPassword> {
        match &self.credential {
            Credential::Password(_, password) => Some(ExpectedPassword {
                is_chosen: password.is_chosen || self.is_inherited,
                is_swapped: self
                    .rotation_state
                    .is_some_and(|rotation_state| rotation_state.is_swapped),
                last: self.rotation_state.and_then(|rotation_state| rotation_state.last),
                ..password.expected()
            }),
            Credential::Certificate(_)
            | Credential::Token
            | Credential::Oauth
            | Credential::Unknown => None,
        }
    }

    /// The password, if it can coexist in Kafka with the one that clients currently use.
    #[must_use]
    pub(super) fn added(&self) -> Option<&Password> {
        match &self.credential {
            Credential::Password(_, password) if self.is_added => Some(password),
            _ => None,
        }
    }

    /// The cache entry to store once the Secret is written.
    #[must_use]
    pub(super) fn cache_entry(&self) -> CachedSecret {
        let expires = match &self.credential {
            Credential::Certificate(own) => own.expires(),
            Credential::Password(..)
            | Credential::Token
            | Credential::Oauth
            | Credential::Unknown => None,
        };
        CachedSecret {
            expected: self.expected(),
            expires,
            config_hash: self.config_hash,
            read_at: Instant::now(),
            rotates_at: self.rotation_state.and_then(|rotation_state| rotation_state.changes_at),
        }
    }
}

impl Secrets {
    /// Prepares the Secrets of users whose spec, Kafka credential or connection settings changed. A
    /// `full` resync also rechecks some others.
    ///
    /// # Errors
    ///
    /// Fails if the API server is unavailable.
    pub(super) async fn prepare(
        &self,
        client: &Client,
        cluster_info: ClusterInfo<'_>,
        users: &[&User],
        observed: &ObservedUsers,
        full: bool,
    ) -> kube::Result<PreparedSecrets> {
        let config_hashes = config_hashes(cluster_info.cluster, cluster_info.trust);
        let floor = |user: &User| observed.revoked.get(&user.name).map_or_default(|it| it.floor);
        let config_hash = |user: &User| {
            let spec = &user.resource.spec;
            // A full resync may be the first reconciliation to see a changed template.
            let own = fingerprint::fnv(&format!("{:?} {:?}", spec.secret_template, floor(user)));
            config_hashes((&spec.authentication).into()) ^ own
        };
        let in_kafka = |user: &User| -> Vec<i32> {
            let all = observed.credentials.get(&user.name).into_iter().flatten();
            all.map(|(_, iterations)| *iterations).collect()
        };
        let due = self.due(users, observed, full, config_hash);
        let reads = due.into_iter().map(|user| {
            let (hash, in_kafka) = (config_hash(user), in_kafka(user));
            let prepared = prepare(client, cluster_info, user, hash, in_kafka, floor(user));
            async move { Ok::<_, Error>((user.name.clone(), prepared.await?)) }
        });
        concurrently(reads).try_collect().await
    }

    /// Caches a Secret once it is written and Kafka has its password.
    pub(super) fn cache(&mut self, user: &User, cached: CachedSecret) {
        self.cached.insert(user.resource.uid().unwrap_or_default(), cached);
    }

    /// Forces the next reconciliation to read the resource's Secret.
    pub(super) fn invalidate(&mut self, uid: &str) {
        self.cached.remove(uid);
    }

    /// The users whose Secret has to be read.
    fn due<'a>(
        &self,
        users: &[&'a User],
        observed: &ObservedUsers,
        full: bool,
        config_hash: impl Fn(&User) -> u64,
    ) -> Vec<&'a User> {
        let (mut due, mut others) = (Vec::new(), Vec::new());
        for user in users.iter().filter(|user| !user.is_leaving) {
            let cached = user.resource.uid().and_then(|uid| self.cached.get(&uid));
            let found = observed.credentials.get(&user.name);
            let own = plan::mechanism(user, cached.and_then(|cached| cached.expected));
            let found = found.zip(own).and_then(|(all, own)| all.get(&own)).copied();
            match cached.filter(|cached| full && cached.is_valid(found, config_hash(user))) {
                Some(cached)
                    if cached.expected.is_none() && cached.read_at.elapsed() < REFRESH_INTERVAL => {
                }
                Some(cached) => others.push((cached.read_at, *user)),
                None => due.push(*user),
            }
        }
        others.sort_by_key(|(read_at, _)| *read_at);
        due.extend(others.into_iter().take(RECHECK_MAX).map(|(_, user)| user));
        due
    }

    /// The cached properties of a user's password.
    #[must_use]
    pub(super) fn expected(&self, user: &User) -> Option<ExpectedPassword> {
        self.cached.get(&user.resource.uid()?)?.expected
    }

    /// The expiry of a user's certificate, if any.
    #[must_use]
    pub(super) fn expires(&self, user: &User) -> Option<Timestamp> {
        self.cached.get(&user.resource.uid()?)?.expires
    }

    /// Evicts all entries except those of `uids`.
    pub(super) fn retain(&mut self, uids: &BTreeSet<String>) {
        self.cached.retain(|uid, _| uids.contains(uid));
    }
}

/// Reads a resource's Secret. One that has another owner counts as missing.
pub(super) async fn read(client: &Client, resource: &KafkaUser) -> kube::Result<Option<Secret>> {
    let api: Api<Secret> =
        Api::namespaced(client.clone(), &resource.namespace().unwrap_or_default());
    let found = api.get_opt(&resource.name_any()).await?;
    Ok(found.filter(|found| secret::ownership_conflict(resource, found).is_none()))
}

/// Returns the iteration counts of the valid passwords in a user's Secret. The list is empty if the
/// Secret was deleted, and `None` if it is unreadable.
pub(super) async fn valid_passwords(client: &Client, user: &User) -> Option<Vec<i32>> {
    let resource = &*user.resource;
    let Some(found) = read(client, resource).await.ok()? else { return Some(Vec::new()) };
    let current = secret::stored_password(&found)
        .map(|(text, nonce)| Password { text, nonce, is_chosen: false }.expected().iterations);
    let (rotation, now) = (resource.spec.authentication.rotation.as_ref(), Timestamp::now());
    let last = RotationState::stored(&found)
        .and_then(|rotation_state| rotation_state.last(rotation, now.as_second()));
    Some(current.into_iter().chain(last).collect())
}

/// Prepares a user's Secret. `in_kafka` lists the iteration counts of its credentials in Kafka.
async fn prepare(
    client: &Client,
    cluster_info: ClusterInfo<'_>,
    user: &User,
    config_hash: u64,
    in_kafka: Vec<i32>,
    floor: Floor,
) -> kube::Result<Result<PreparedSecret, UserStep>> {
    let (resource, ClusterInfo { cluster, trust }) = (&*user.resource, cluster_info);
    let access = match access(cluster, trust, (&resource.spec.authentication).into()) {
        Ok(access) => access,
        Err(step) => return Ok(Err(*step)),
    };
    if let Some(step) = strimzi::check_name(resource, cluster.layout()) {
        return Ok(Err(step));
    }
    let name = resource.name_any();
    let api: Api<Secret> =
        Api::namespaced(client.clone(), &resource.namespace().unwrap_or_default());
    let mut found = match api.get_opt(&name).await {
        Err(error) => return rejected(&name, error).map(Err),
        Ok(found) => found,
    };
    if let Some(step) = found.as_ref().and_then(|found| secret::ownership_conflict(resource, found))
    {
        return Ok(Err(step));
    }
    let clients = cluster.layout().inherits_user_secrets().then_some(&trust.clients);
    let inherited = found.as_mut().filter(|_| clients.is_some());
    let is_inherited = inherited.is_some_and(|it| strimzi::inherit(it, &rand::random()));
    let now = Timestamp::now().as_second();
    let (credential, rotation_state) =
        match resolve_credential(&api, trust, user, now, found.clone(), floor).await? {
            Ok(resolved) => resolved,
            Err(step) => return Ok(Err(step)),
        };
    let credential = make_distinct(credential, found.as_ref().filter(|_| !is_inherited), &in_kafka);
    let mut desired = secret(resource, &access, &credential);
    secret::set_issued_under(&mut desired, found.as_ref(), floor.revoke);
    let rotation_state = rotation_state.map(|rotation_state| {
        rotation_state.store(&mut desired);
        RotationSchedule::new(rotation_state, resource.spec.authentication.rotation.as_ref(), now)
    });
    if let Err(error) = add_stores(resource, &mut desired, found.as_ref(), clients) {
        return Ok(Err(certificate_failed(&error)));
    }
    let (is_new, is_added) = (found.is_none(), is_added(&credential, found.as_ref()));
    let removal = found.as_ref().and_then(|found| secret_template::removal(found, &desired));
    let store_removal = found.as_ref().and_then(|found| keystores::removal(found, &desired));
    Ok(Ok(PreparedSecret {
        credential,
        desired: unwritten(found.as_ref(), desired),
        removal,
        store_removal,
        config_hash,
        is_new,
        is_added,
        is_inherited,
        rotation_state,
    }))
}

/// Returns `desired` unless the existing Secret is up to date. After a restart, one resync prepares
/// the Secrets of all users, and must not keep them all in memory.
fn unwritten(found: Option<&Secret>, desired: Secret) -> Option<Box<Secret>> {
    let is_written = found.is_some_and(|found| secret::is_up_to_date(found, &desired));
    (!is_written).then(|| Box::new(desired))
}

/// Adds the PKCS#12 stores and, given the CAs of the `clients`, the keys of Strimzi's Secrets.
fn add_stores(
    resource: &KafkaUser,
    desired: &mut Secret,
    found: Option<&Secret>,
    clients: Option<&CaSet>,
) -> Result<(), pkcs12::Error> {
    if resource.spec.secret_template.as_ref().and_then(|it| it.pkcs12) != Some(false) {
        let plain =
            found.zip(clients).map(|(it, clients)| strimzi::without_client_cas(it, clients));
        keystores::add(desired, plain.as_ref().or(found), rand::random)?;
    }
    if let Some(clients) = clients {
        strimzi::add_keys(desired, clients);
    }
    Ok(())
}

/// Reuses the credential in the Secret if it is still valid, or creates a new one.
async fn resolve_credential(
    api: &Api<Secret>,
    trust: &ClusterTrust,
    user: &User,
    now: i64,
    mut found: Option<Secret>,
    floor: Floor,
) -> kube::Result<Result<(Credential, Option<RotationState>), UserStep>> {
    let authentication = &user.resource.spec.authentication;
    let revoked = found.as_mut().and_then(|found| secret::take_revoked(found, floor.revoke));
    let found = found.as_ref();
    if let Some(mechanism) = user.mechanism {
        let chosen = match &authentication.password_from {
            None => None,
            Some(source) => match chosen(api, &user.resource, source, revoked).await? {
                Ok(chosen) => Some(chosen),
                Err(step) => return Ok(Err(step)),
            },
        };
        let new = Password::new(chosen, &rand::random());
        let rotation = authentication.rotation.as_ref();
        return Ok(Ok(reuse_or_rotate(rotation, mechanism, found, new, now)));
    }
    match authentication.type_ {
        AuthenticationType::Tls => {}
        AuthenticationType::ServiceAccount => return Ok(Ok((Credential::Token, None))),
        AuthenticationType::Oauth | AuthenticationType::OauthGroup => {
            return Ok(Ok((Credential::Oauth, None)));
        }
        _ => return Ok(Ok((Credential::Unknown, None))),
    }
    let existing = found.and_then(secret::stored_certificate);
    let carried = existing.as_ref().map_or(0, |it| revocation::carried(it, now * 1000));
    let existing = existing.filter(|existing| {
        carried >= floor.certificates && trust.clients.is_current(existing, &user.name, &[], now)
    });
    if existing.is_none() && !trust.clients.is_signer_trusted(now) {
        let message = "waiting two minutes for the brokers to trust the new CA";
        return Ok(Err(UserStep::Wait {
            reason: Reason::WaitingForCluster,
            message: message.to_owned(),
        }));
    }
    let number = floor.certificates.max(carried);
    let identity =
        existing.map_or_else(|| trust.clients.issue_to_user(&user.name, number, now), Ok);
    let identity = identity.map_err(|error| certificate_failed(&error));
    let complete = |identity| Credential::Certificate(trust.clients.append_chain(identity));
    Ok(identity.map(|identity| (complete(identity), None)))
}

/// Gives a new password an iteration count that is not in `in_kafka`, so that it gets set in Kafka.
fn make_distinct(credential: Credential, found: Option<&Secret>, in_kafka: &[i32]) -> Credential {
    let existing = found.and_then(secret::stored_password);
    let is_existing = |it: &Password| {
        let is_same = |(text, nonce): &(sasl::Secret, sasl::Secret)| {
            it.text.is(text.reveal()) && it.nonce.is(nonce.reveal())
        };
        existing.as_ref().is_some_and(is_same)
    };
    match credential {
        Credential::Password(mechanism, password) if !is_existing(&password) => {
            Credential::Password(mechanism, password.distinct_from(in_kafka))
        }
        credential => credential,
    }
}

/// Whether the password uses a different mechanism than the Secret, so that Kafka can hold both.
fn is_added(credential: &Credential, found: Option<&Secret>) -> bool {
    let Credential::Password(mechanism, _) = credential else { return false };
    found.is_some_and(|found| secret::uses_mechanism(found, plan::other(*mechanism)))
}

/// The Secret's password, or `new` if a rotation is due.
fn reuse_or_rotate(
    rotation: Option<&Rotation>,
    mechanism: ScramMechanism,
    found: Option<&Secret>,
    new: Password,
    now: i64,
) -> (Credential, Option<RotationState>) {
    let stored = found.and_then(RotationState::stored);
    let existing = found.and_then(|found| {
        let (text, nonce) = secret::stored_password(found)?;
        let is_chosen = new.is_chosen || secret::is_chosen(found);
        let password = Password { text, nonce, is_chosen };
        Some((password, stored.unwrap_or_else(|| RotationState::inferred(found, now))))
    });
    let (password, rotation_state) = rotate(rotation, existing, new, now);
    // Secrets of users that never had rotation stay unchanged.
    let rotation_state = (rotation.is_some() || stored.is_some()).then_some(rotation_state);
    let mechanism =
        rotation_state.map_or(mechanism, |rotation_state| rotation_state.mechanism(mechanism));
    (Credential::Password(mechanism, password), rotation_state)
}

fn certificate_failed(error: &impl Display) -> UserStep {
    UserStep::stall(Reason::CertificateFailed, format!("failed to issue a certificate: {error}"))
}

/// Reads the `passwordFrom` password, which must differ from a `revoked` one.
async fn chosen(
    api: &Api<Secret>,
    resource: &KafkaUser,
    source: &PasswordSource,
    revoked: Option<ByteString>,
) -> kube::Result<Result<sasl::Secret, UserStep>> {
    let PasswordSource { name, key } = source;
    let found = match api.get_opt(name).await {
        Err(error) => return rejected(name, error).map(Err),
        Ok(found) => found,
    };
    let Some(found) = found else {
        let message = format!("there is no Secret {name}: create it, with the password as {key}");
        return Ok(Err(UserStep::Wait { reason: Reason::WaitingForPassword, message }));
    };
    // Other controllers copy Secrets with certain labels or annotations to other namespaces.
    let template = resource.spec.secret_template.as_ref();
    let may_export = template.is_some_and(|it| !it.labels.is_empty() || !it.annotations.is_empty());
    if may_export && found.labels().get(PASSWORD_SOURCE).is_none_or(|it| it != "true") {
        let message = format!(
            "the labels and annotations of secretTemplate could export the content of Secret \
             {name}: allow this by giving that Secret the label {PASSWORD_SOURCE}=true"
        );
        return Ok(Err(UserStep::stall(Reason::PasswordSourceUnlabeled, message)));
    }
    let bytes = found.data.as_ref().and_then(|data| data.get(key));
    if revoked.is_some() && bytes == revoked.as_ref() {
        return Ok(Err(password_revoked(source)));
    }
    let password = bytes.map_or(Err("is missing"), |bytes| password::chosen(&bytes.0));
    Ok(password.map_err(|why| {
        UserStep::stall(
            Reason::InvalidPassword,
            format!("key {key} of Secret {name} {why}: correct it"),
        )
    }))
}

/// The version of the `passwordFrom` Secret, if it has a password from before `revoke`. Without a
/// credential in the user's own Secret to compare, it has one until it differs from the `known`
/// version. A digest would be exact, but would let readers of the ledger guess the password.
pub(super) async fn revoked_source(
    client: &Client,
    resource: &KafkaUser,
    known: &str,
    revoke: i64,
) -> kube::Result<Option<String>> {
    let Some(PasswordSource { name, key }) = &resource.spec.authentication.password_from else {
        return Ok(None);
    };
    let api: Api<Secret> =
        Api::namespaced(client.clone(), &resource.namespace().unwrap_or_default());
    let source = api.get(name).await?;
    let [uid, version] = [source.uid(), source.resource_version()].map(Option::unwrap_or_default);
    let version = format!("{uid}/{version}/{key}");
    let own = read(client, resource).await?.filter(|own| secret::issued_under(own).is_some());
    let is_revoked = own.map_or(known.is_empty() || known == version, |mut own| {
        let chosen = source.data.as_ref().and_then(|data| data.get(key));
        secret::take_revoked(&mut own, revoke).is_some_and(|it| Some(&it) == chosen)
    });
    Ok(is_revoked.then_some(version))
}

#[must_use]
pub(super) fn password_revoked(PasswordSource { name, key }: &PasswordSource) -> UserStep {
    let message = format!("key {key} of Secret {name} has the revoked password: change it");
    UserStep::stall(Reason::PasswordRevoked, message)
}

/// Writes a Secret if it changed, optionally as a dry run. Returns a blocking step if the write is
/// rejected.
///
/// # Errors
///
/// Fails if the API server is unavailable.
pub(super) async fn store(
    client: &Client,
    prepared: &PreparedSecret,
    dry_run: bool,
) -> kube::Result<Option<UserStep>> {
    let Some(desired) = prepared.desired.as_deref() else { return Ok(None) };
    let name = desired.name_any();
    let namespace = desired.namespace().unwrap_or_default();
    let api: Api<Secret> = Api::namespaced(client.clone(), &namespace);
    let parameters = PatchParams { dry_run, ..PatchParams::default() };
    let remove = async |removal: &Option<_>| match removal {
        Some(removal) => api.patch(&name, &parameters, &Patch::Merge(removal)).await.map(drop),
        None => Ok(()),
    };
    let write = async {
        remove(&prepared.removal).await?;
        let write = SecretWrite { is_new: prepared.is_new, dry_run };
        apply_secret(&api, desired.clone(), write).await?;
        // Each change of the data can restart pods. After the apply, this is usually not a change.
        remove(&prepared.store_removal).await
    };
    Box::pin(write).await.err().map(|error| rejected(&name, error)).transpose()
}

/// Erases the credentials in a deleted user's Secret if it will not be garbage-collected. Otherwise
/// a new KafkaUser with the same name would reactivate the revoked password.
///
/// # Errors
///
/// Fails if the API server is unavailable.
pub(super) async fn erase_if_ownerless(client: &Client, user: &KafkaUser) -> kube::Result<()> {
    let (name, namespace) = (user.name_any(), user.namespace().unwrap_or_default());
    let api: Api<Secret> = Api::namespaced(client.clone(), &namespace);
    let erase = async {
        let uid = user.uid().unwrap_or_default();
        let found = api.get_opt(&name).await?.filter(|found| has_owner_label(found, &uid));
        let Some(data) = found.and_then(|found| found.data) else { return Ok(()) };
        let keys = data.into_keys().filter(|key| key != secret::PROTOCOL);
        let data: Value = keys.map(|key| (key, Value::Null)).collect();
        let removal = json!({"data": data});
        api.patch(&name, &PatchParams::default(), &Patch::Merge(&removal)).await.map(|_| ())
    };
    if let Err(error) = erase.await {
        let cause = patch::permanent_rejection(error)?;
        tracing::warn!(namespace, name, cause, "cannot clean up the Secret of a deleted KafkaUser");
    }
    Ok(())
}

/// Maps a rejected Secret request to a step.
fn rejected(name: &str, error: Error) -> kube::Result<UserStep> {
    // A tenant that provokes conflicts must not block users in other namespaces.
    if matches!(&error, Error::Api(status) if status.code == CONFLICT) {
        let message = format!("Secret {name} was created concurrently by another client");
        return Ok(UserStep::Wait { reason: Reason::TryingAgain, message });
    }
    let cause = patch::permanent_rejection(error)?;
    let message = format!(
        "the API server denied the operator access to Secret {name}: {cause}. Allow the access"
    );
    Ok(UserStep::stall(Reason::SecretRefused, message))
}

#[cfg(test)]
mod tests;
