//! Revokes credentials: deletes the passwords, picks a number, records it, and stores it.
//!
//! New credentials are issued only afterwards. A crash before the record repeats everything with
//! another number, and from then on the record drives the rest.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_crds::KafkaUser;
use barnabas_crds::user::AuthenticationType;
use barnabas_security::oauth_group;
use barnabas_security::sasl::ScramMechanism;
use barnabas_wire::ErrorCode;
use futures::StreamExt;
use jiff::Timestamp;
use kube::ResourceExt;

use super::super::apply::CREDENTIALS_MAX;
use super::super::plan::ObservedUsers;
use super::super::revocation::{self, Cause, Floor, Record, Revoked};
use super::super::secret::{self, Credential};
use super::super::secrets::{self, PreparedSecrets};
use super::super::step::{UserStep, applies_spec};
use super::super::tenancy;
use super::super::validate::User;
use super::UserReconciler;
use super::records::is_deleted;
use super::report::UserReport;
use crate::connections::ClusterTrust;
use crate::failure::ReconcileError;
use crate::k8s::requests::concurrently;
use crate::kafka::{Error, Revocations};
use crate::reason::Reason;
use crate::tenant::{TenancyDecisions, is_name_rejected};

type Steps = BTreeMap<String, UserStep>;
/// The resources that continue leaving users, by user name.
pub(super) type Heirs = BTreeMap<String, Arc<KafkaUser>>;

impl UserReconciler {
    /// Finds the other resources of their namespaces that wait for the leaving `managed` users. If
    /// the same change in one resource would revoke, it is no handover.
    pub(super) fn heirs(&self, managed: &[&User], decisions: &TenancyDecisions) -> Heirs {
        let leaving = managed.iter().filter(|user| user.is_leaving && !self.is_requested(user));
        let leaving: BTreeMap<&String, &User> = leaving.map(|user| (&user.name, *user)).collect();
        if leaving.is_empty() {
            return Heirs::new();
        }
        let (mut heirs, mut live) = (Heirs::new(), self.context.members_of(&self.key));
        live.retain(|it| {
            !is_deleted(it) && tenancy::is_permitted(it, decisions) && !is_name_rejected(it)
        });
        live.sort_by_key(|it| it.creation_timestamp());
        for new in live {
            for user in new.user_names().iter().filter_map(|name| leaving.get(name)) {
                if new.metadata.namespace == user.resource.metadata.namespace
                    && new.metadata.name != user.resource.metadata.name
                    && revocation::requested(&new) <= self.handled(user)
                    && (revocation::is_tls(&new) || !self.has_certificate(user))
                {
                    heirs.entry(user.name.clone()).or_insert_with(|| Arc::clone(&new));
                }
            }
        }
        heirs
    }

    /// Records the heirs of released users, so that deleting one revokes even if it never becomes
    /// ready. The holder of a token or of another CA's certificate could reconnect anyway.
    pub(super) fn record_heirs(&mut self, reports: &[UserReport], heirs: &Heirs) {
        let released = reports.iter().filter(|it| it.release && it.user.owner.is_none());
        for user in released.map(|it| &it.user).filter(|it| self.holds(it)).collect::<Vec<_>>() {
            let heir = heirs.get(&user.name).filter(|_| revocation::is_certifiable(&user.name));
            let Some(heir) = heir else { continue };
            self.record_successor(&user.resource.uid().unwrap_or_default(), heir);
            let (uid, revoke) = (heir.uid().unwrap_or_default(), revocation::requested(heir));
            self.ledger.update(&uid, |entry| entry.revoke = Some(revoke));
        }
    }

    /// The revocations that the `managed` users need, whether or not their specs can be applied.
    /// Unless the ledger `is_loaded`, only releases are known.
    pub(super) async fn due_revocations<'a>(
        &mut self,
        managed: &[&'a User],
        heirs: &Heirs,
        is_loaded: bool,
    ) -> Vec<(&'a User, Cause)> {
        let (mut due, mut requesting) = (Vec::new(), Vec::<&User>::new());
        let protected = self.protected_names();
        for user in managed.iter().copied() {
            let (resource, uid) = (&*user.resource, user.resource.uid());
            let has_certificate = self.has_certificate(user);
            if protected.contains(&user.name) || oauth_group(&user.name).is_some() {
                continue;
            }
            if user.is_leaving {
                let is_done = heirs.contains_key(&user.name)
                    || self.revocations.get(&user.name).is_some_and(|it| it.released_by == uid);
                due.extend((!is_done).then_some((user, Cause::Released)));
            } else if is_loaded && self.is_requested(user) {
                if self.owes_revocation(resource) {
                    due.push((user, Cause::Requested));
                } else {
                    requesting.push(user);
                }
            } else if is_loaded && has_certificate && !revocation::is_tls(resource) {
                due.push((user, Cause::TypeChanged));
            }
        }
        // The last backup would otherwise lock all clients out of the restored cluster.
        if due.iter().any(|(_, cause)| *cause == Cause::Released)
            && self.context.preserves_data(&self.key).await.is_ok_and(|preserves| preserves)
        {
            due.retain(|(_, cause)| *cause != Cause::Released);
        }
        let client = &self.context.client;
        let reads = requesting
            .into_iter()
            .map(|user| async move { (user, secrets::read(client, &user.resource).await) });
        let found: Vec<_> = concurrently(reads).collect().await;
        for (user, found) in found {
            let (resource, uid) = (&*user.resource, user.resource.uid().unwrap_or_default());
            let requested = revocation::requested(resource);
            let is_new = self.ledger.get(&uid).is_none_or(|it| it.revoke.is_none())
                && !self.has_secret(resource);
            // The Secret knows what a lost ledger does not. A new resource has nothing to revoke.
            let is_done = match found.map(|it| it.as_ref().and_then(secret::issued_under)) {
                Ok(Some(issued)) => issued >= requested,
                Err(_) if is_new => continue,
                Ok(None) | Err(_) => is_new,
            };
            if is_done {
                self.ledger.update(&uid, |entry| entry.revoke = Some(requested));
            } else {
                due.push((user, Cause::Requested));
            }
        }
        due
    }

    /// Carries out the `due` revocations, stores those that the brokers lack, and adds what is
    /// revoked of the `users` to `observed`. Returns the result of writing the records, which
    /// delays no revocation.
    pub(super) async fn revoke(
        &mut self,
        due: &[(&User, Cause)],
        users: &[&User],
        observed: &mut ObservedUsers,
        full: bool,
    ) -> Result<kube::Result<()>, ReconcileError> {
        let (trust, now) = (self.context.trust(&self.key)?, Timestamp::now().as_millisecond());
        if full {
            self.drop_expired(users, now);
        }
        self.drop_passwords(due, observed).await?;
        let records = self.revocations.entries().filter(|(_, it)| full || !it.is_stored);
        let mut names: BTreeSet<String> = records.map(|(name, _)| name.clone()).collect();
        names.extend(due.iter().map(|(user, _)| user.name.clone()));
        let certified = users.iter().filter(|user| {
            let type_ = user.resource.spec.authentication.type_;
            matches!(type_, AuthenticationType::Tls | AuthenticationType::TlsExternal)
        });
        names.extend(certified.map(|user| user.name.clone()));
        let names = Vec::from_iter(names);
        let found = self.admin.revocations(None, &names).await?;
        let stored = |name: &str| found.as_ref().and_then(|it| it.get(name)).copied();
        for (user, cause) in due {
            let (resource, uid) = (&*user.resource, user.resource.uid().unwrap_or_default());
            let issuer = self.has_certificate(user).then_some(&trust.clients);
            let stored = stored(&user.name).unwrap_or_default().number;
            let raise = |record: &mut Record| record.raise((*cause, &uid), stored, issuer, now);
            self.change_record(&user.name, resource.namespace(), raise);
            tracing::info!(user = user.name, ?cause, "revoking the user's credentials");
            if *cause != Cause::Released {
                self.record_revocation(user, *cause);
            }
        }
        let saved = if due.is_empty() { Ok(()) } else { self.save_records().await };
        match &found {
            Some(found) => self.store(&names, found).await?,
            // Another broker may be able to.
            None if full && !self.are_revocations_stored() => {
                self.admin.switch_broker().await;
            }
            None => {}
        }
        for user in users {
            let recorded = self.revocations.get(&user.name).map_or_default(Record::revocation);
            let all = recorded.merge(stored(&user.name).unwrap_or_default());
            let floor = Floor { revoke: self.handled(user), certificates: all.certificates };
            let revoked = Revoked { floor, expires_ms: all.expires_ms, ..Revoked::default() };
            observed.revoked.insert(user.name.clone(), revoked);
        }
        Ok(saved)
    }

    /// Updates the ledger entry of a user whose credentials are revoked. A departed user gets no
    /// new ones, so it is released next.
    fn record_revocation(&mut self, user: &User, cause: Cause) {
        let (resource, is_requested) = (&*user.resource, cause == Cause::Requested);
        let ends = is_requested && self.is_departed(resource);
        self.ledger.update(&resource.uid().unwrap_or_default(), |entry| {
            entry.revoke = entry.revoke.max(Some(revocation::requested(resource)));
            entry.has_certificate = Some(revocation::is_tls(resource));
            entry.owes_revocation = false;
            entry.is_deleted |= ends;
            if is_requested && resource.spec.authentication.password_from.is_some() {
                entry.revoked_source = Some(String::new());
            }
        });
    }

    /// Whether another cluster may have written the Secret, which then does not show whether this
    /// one has carried out `authentication.revoke`.
    fn owes_revocation(&self, resource: &KafkaUser) -> bool {
        let entry = resource.uid().and_then(|uid| self.ledger.get(&uid));
        self.is_departed(resource) || entry.is_some_and(|it| it.owes_revocation)
    }

    /// Stores the records that the brokers lack, in a reconciliation without users. Returns false
    /// if some have to wait for the cluster to serve.
    pub(super) async fn store_without_users(&mut self, full: bool) -> Result<bool, ReconcileError> {
        if self.revocations.entries().next().is_none() || !self.context.cluster_serves(&self.key) {
            return Ok(self.are_revocations_stored());
        }
        let result = self.revoke(&[], &[], &mut ObservedUsers::default(), full).await;
        if matches!(result, Err(ReconcileError::Kafka(_))) {
            self.admin.switch_broker().await;
        }
        result??;
        Ok(true)
    }

    pub(super) fn are_revocations_stored(&self) -> bool {
        self.revocations.entries().all(|(_, record)| record.is_stored)
    }

    /// Stores those records of `names` that are not `found` in the brokers.
    pub(super) async fn store(
        &mut self,
        names: &[String],
        found: &Revocations,
    ) -> Result<(), Error> {
        let (mut done, mut due) = (Vec::new(), Vec::new());
        for name in names {
            let Some(revocation) = self.revocations.get(name).map(Record::revocation) else {
                continue;
            };
            if found.get(name).is_some_and(|it| it.covers(&revocation)) {
                done.push(name.clone());
            } else {
                due.push((name.clone(), revocation));
            }
        }
        done.extend(self.admin.store_revocations(due).await?);
        for name in done {
            self.revocations.update(&name, |record| record.is_stored = true);
        }
        Ok(())
    }

    /// Deletes passwords before the number rises, or a closed connection could simply return.
    async fn drop_passwords(
        &self,
        due: &[(&User, Cause)],
        observed: &mut ObservedUsers,
    ) -> Result<(), Error> {
        let users = || due.iter().filter(|(_, cause)| *cause != Cause::TypeChanged);
        for mechanism in [ScramMechanism::Sha256, ScramMechanism::Sha512] {
            // The broker may not show the latest password yet.
            let holders = users().filter(|(user, _)| {
                let found = observed.credentials.get(&user.name);
                user.mechanism.is_some() || found.is_some_and(|it| it.contains_key(&mechanism))
            });
            let names: Vec<String> = holders.map(|(user, _)| user.name.clone()).collect();
            for names in names.chunks(CREDENTIALS_MAX) {
                let results = self.admin.drop_credentials(mechanism, names).await?;
                let mut codes = results.into_values().filter_map(|it| Some(it.err()?.code));
                if let Some(code) = codes.find(|code| *code != ErrorCode::RESOURCE_NOT_FOUND) {
                    return Err(Error::Rejected(code));
                }
            }
        }
        for (user, _) in users() {
            observed.credentials.remove(&user.name);
        }
        Ok(())
    }

    fn drop_expired(&mut self, users: &[&User], now: i64) {
        let present: BTreeSet<&String> = users.iter().map(|user| &user.name).collect();
        let records = self.revocations.entries();
        let expired = records.filter(|(name, it)| it.is_expired(present.contains(name), now));
        for name in expired.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            self.revocations.remove(&name);
        }
    }

    /// Removes the entry of a deleted resource of an earlier cluster. The current one may have its
    /// CAs, so the certificate is revoked.
    pub(super) fn forget(&mut self, uid: &str) {
        let Some(entry) = self.ledger.get(uid).cloned() else { return };
        if entry.has_certificate == Some(true) {
            let Ok(trust) = self.context.trust(&self.key) else { return };
            let kept = self.protected_names();
            let now = Timestamp::now().as_millisecond();
            let is_due = |name: &&String| revocation::is_certifiable(name) && !kept.contains(name);
            for name in entry.users.iter().filter(is_due) {
                self.change_record(name, Some(entry.namespace.clone()), |record| {
                    record.raise((Cause::Released, uid), 0, Some(&trust.clients), now);
                });
            }
        }
        self.ledger.remove(uid);
    }

    /// Updates the `revoked_source` of the `users`. It stays if a Secret cannot be read.
    pub(super) async fn track_sources(&mut self, users: &[&User]) {
        let reads = users.iter().filter(|user| !user.is_leaving).filter_map(|user| {
            let known = self.revoked_source(user)?.clone();
            let (client, revoke) = (&self.context.client, self.handled(user));
            Some(async move {
                let found = secrets::revoked_source(client, &user.resource, &known, revoke).await;
                (user.resource.uid().unwrap_or_default(), found.unwrap_or(Some(known)))
            })
        });
        let found: Vec<_> = concurrently(reads).collect().await;
        for (uid, source) in found {
            self.ledger.update(&uid, |entry| entry.revoked_source = source);
        }
    }

    pub(super) fn revoked_source(&self, user: &User) -> Option<&String> {
        self.ledger.get(&user.resource.uid()?)?.revoked_source.as_ref()
    }

    /// Holds back new users of namespaces with too many records.
    pub(super) fn limit_revocations(&self, users: &[&User], steps: &mut Steps) {
        let mut counts = BTreeMap::new();
        for user in users.iter().filter(|user| !user.is_leaving && !self.holds(user)) {
            if !applies_spec(steps.get(&user.name)) || self.revocations.get(&user.name).is_some() {
                continue;
            }
            let namespace = user.resource.namespace().unwrap_or_default();
            let count = counts.entry(namespace).or_insert_with_key(|namespace| {
                self.revocations.entries().filter(|(_, it)| it.namespace == *namespace).count()
            });
            let stall = revocation::check_limit(&user.resource, *count);
            steps.extend(stall.map(|stall| (user.name.clone(), stall)));
        }
    }

    /// Notes that a recorded user is about to get access. Returns a step that prevents this if
    /// [`Self::due_revocations`] has yet to see the resource, whose Secret may be revoked.
    pub(super) fn record_grant(&mut self, user: &User) -> Option<UserStep> {
        self.revocations.update(&user.name, |record| record.released_by = None);
        if !self.is_requested(user) {
            return None;
        }
        self.defers_revocation = true;
        let message = "checking whether authentication.revoke applies to the Secret".to_owned();
        Some(UserStep::Wait { reason: Reason::Revoking, message })
    }

    /// Records the numbers that only the Secrets' certificates still have, as after a restore
    /// without the ledger. Returns their users.
    pub(super) fn recover_numbers(
        &mut self,
        users: &[&User],
        prepared: &PreparedSecrets,
        steps: &Steps,
        observed: &ObservedUsers,
        trust: &ClusterTrust,
    ) -> Vec<String> {
        let (mut recovered, now) = (Vec::new(), Timestamp::now().as_millisecond());
        for user in users.iter().filter(|user| applies_spec(steps.get(&user.name))) {
            let Some(Ok(prepared)) = prepared.get(&user.name) else { continue };
            let Credential::Certificate(certificate) = &prepared.credential else { continue };
            let number = revocation::carried(certificate, now);
            let lost = revocation::of_certificates(number, &trust.clients);
            let known = observed.revoked.get(&user.name).map_or(0, |it| it.floor.certificates);
            if number > known && lost.expires_ms > now {
                self.change_record(&user.name, user.resource.namespace(), |it| it.add(lost));
                recovered.push(user.name.clone());
            }
        }
        recovered
    }

    fn change_record(
        &mut self,
        name: &str,
        namespace: Option<String>,
        change: impl FnOnce(&mut Record),
    ) {
        let mut record = self.revocations.get(name).cloned().unwrap_or_default();
        record.namespace = namespace.unwrap_or_default();
        change(&mut record);
        self.revocations.put(name, record);
    }

    /// The `authentication.revoke` up to which nothing is left to do.
    fn handled(&self, user: &User) -> i64 {
        let entry = user.resource.uid().and_then(|uid| self.ledger.get(&uid));
        entry.and_then(|entry| entry.revoke).unwrap_or_default()
    }

    fn is_requested(&self, user: &User) -> bool {
        revocation::requested(&user.resource) > self.handled(user)
    }

    fn has_certificate(&self, user: &User) -> bool {
        let entry = user.resource.uid().and_then(|uid| self.ledger.get(&uid));
        revocation::is_certifiable(&user.name) && revocation::has_certificate(&user.resource, entry)
    }

    /// The principals of the nodes and of the operator.
    fn protected_names(&self) -> Vec<String> {
        let Some(cluster) = self.context.cluster(&self.key) else { return Vec::new() };
        let layout = cluster.layout();
        layout.subjects(&self.key.cluster).map(|it| layout.node_principal(&it)).into()
    }
}
