//! Converges Kafka to the specs of a batch of users.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_crds::KafkaUser;
use futures::StreamExt;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::events::EventType;
use rand::seq::SliceRandom;

use super::super::apply::apply;
use super::super::credentials::{Credentials, compute};
use super::super::observe::observe;
use super::super::plan::{self, ObservedUsers, Requests};
use super::super::restriction::restriction;
use super::super::secrets::{
    CachedSecret, ClusterInfo, PreparedSecrets, RECHECK_MAX, valid_passwords,
};
use super::super::step::{UserChange, UserStep, applies_spec};
use super::super::validate::User;
use super::UserReconciler;
use super::records::{has_finalizer, is_deleted};
use super::report::{UserReport, conflict_health};
use crate::condition::Health;
use crate::failure::ReconcileError;
use crate::k8s::patch;
use crate::k8s::requests::concurrently;
use crate::kafka::{ApiError, Revocations};
use crate::managed::ManagedResource;
use crate::reason::Reason;
use crate::tenant::TenancyDecisions;
use crate::user::ownership::{self, Entity};
use crate::user::password_update::{password_updates, publish_secrets};
use crate::user::{FINALIZER, client_config, groups, secrets, status, takeover, tenancy, validate};
use crate::view::ClusterView;

/// Planned steps by Kafka user name.
type Steps = BTreeMap<String, UserStep>;

/// What remains to do after the Kubernetes writes that precede changes in Kafka.
struct Prepared {
    steps: Steps,
    /// The Secret cache entries, by user name.
    cached: BTreeMap<String, CachedSecret>,
    /// The passwords to set.
    credentials: Credentials,
    /// The Secrets of arriving users, which are written only after Kafka has accepted the users.
    deferred: PreparedSecrets,
}

impl UserReconciler {
    /// Reconciles the users in Kafka and returns their reports. Access removed from a spec is
    /// revoked even if the rest cannot be applied, the API server fails or the ledger was not
    /// `loaded`. Confirms the client `hold` unless Kafka fails a revocation.
    pub(super) async fn converge(
        &mut self,
        users: &[User],
        decisions: &TenancyDecisions,
        loaded: kube::Result<()>,
        full: bool,
        hold: Option<String>,
    ) -> Result<Vec<UserReport>, ReconcileError> {
        let [watched, mut managed, granted] = self.classify(users, decisions);
        let cluster = self.context.cluster(&self.key).ok_or(ReconcileError::TrustNotLoaded)?;
        let trust = self.context.trust(&self.key)?;
        let cluster_info = ClusterInfo { cluster: &cluster, trust: &trust };
        let mut observed = observe(&self.admin, &watched).await?;
        let held: BTreeSet<String> = managed.iter().map(|user| user.name.clone()).collect();
        let heirs = self.heirs(&managed, decisions);
        let due = self.due_revocations(&managed, &heirs, loaded.is_ok()).await;
        let saved = Box::pin(self.revoke(&due, &watched, &mut observed, full)).await?;
        Box::pin(self.track_sources(&managed)).await;
        let prepared = match loaded.and(saved) {
            Ok(()) => self.prepare(&granted, &observed, decisions, cluster_info, full).await,
            Err(error) => Err(ReconcileError::Kube(error)),
        };
        match &prepared {
            Ok(Prepared { steps, .. }) => managed.retain(|user| is_blocked(steps.get(&user.name))),
            Err(ReconcileError::Kube(_)) => {}
            Err(_) => managed.clear(),
        }
        let (restricted, is_revoked) = self.restrict(&managed, &observed, decisions).await?;
        let mut hold = hold.filter(|_| is_revoked);
        if matches!(prepared, Err(ReconcileError::Kube(_))) {
            self.context.connections.confirm_revocations(&self.key, hold.take());
        }
        let Prepared { mut steps, cached, credentials, deferred } = prepared?;
        self.report_drift(&granted, &steps).await;
        let owners = owner_changes(&watched, &held, &steps, &observed);
        if self.change(&granted, &mut steps, credentials).await? {
            self.context.connections.confirm_revocations(&self.key, hold);
        }
        self.admin.set_user_owners(&owners).await?;
        Box::pin(publish_secrets(&self.context.client, &self.admin, &deferred, &mut steps)).await?;
        for user in &granted {
            match (steps.get(&user.name), cached.get(&user.name)) {
                (Some(UserStep::Nothing), Some(cached)) => self.secrets.cache(user, *cached),
                (step, _) if is_blocked(step) && !user.is_leaving => {
                    self.secrets.invalidate(&user.resource.uid().unwrap_or_default());
                }
                _ => {}
            }
        }
        Box::pin(self.confirm(&held, &cluster, &mut observed)).await?;
        let reports = self.reports(users, &steps, &restricted, &observed, decisions, &cluster);
        self.record_heirs(&reports, &heirs);
        self.record_revoked(&reports, observed.acls.is_some());
        Ok(reports)
    }

    /// Returns the users to observe, those that the operator has granted, and those whose specs may
    /// be applied. A departed user is only restricted or released.
    fn classify<'a>(&self, users: &'a [User], decisions: &TenancyDecisions) -> [Vec<&'a User>; 3] {
        let [mut watched, mut managed, mut granted]: [Vec<&User>; 3] = Default::default();
        for user in users {
            let is_owned = self.excluded(user, decisions).is_none();
            let is_managed = user.owner.is_none() && self.holds(user);
            let is_granted = is_owned
                && tenancy::rejection(user, decisions).is_none()
                && (user.is_leaving || !self.is_departed(&user.resource));
            watched.extend((is_owned || is_managed).then_some(user));
            managed.extend(is_managed.then_some(user));
            granted.extend(is_granted.then_some(user));
        }
        [watched, managed, granted]
    }

    /// Whether Kafka responds, and the resource's password and Secret are usable now. A blocked
    /// successor would keep its predecessor's password valid, so any failure counts as `false`.
    pub(super) async fn can_take_over(&self, resource: &Arc<KafkaUser>) -> bool {
        let (context, key) = (&self.context, &self.key);
        let Some(cluster) = context.cluster(key).filter(|_| context.cluster_serves(key)) else {
            return false;
        };
        let Ok(trust) = context.trust(key) else { return false };
        let user = validate::validate(resource);
        let users = [&user];
        let Ok(observed) = observe(&self.admin, &users).await else { return false };
        let info = ClusterInfo { cluster: &cluster, trust: &trust };
        let prepared = self
            .secrets
            .prepare(&context.client, info, &users, &observed, false)
            .await
            .unwrap_or_default();
        let Some(Ok(secret)) = prepared.get(&user.name) else { return false };
        matches!(secrets::store(&context.client, secret, true).await, Ok(None))
    }

    /// The health of a user that its resource may not change, such as one that another owns.
    fn excluded(&self, user: &User, decisions: &TenancyDecisions) -> Option<Health> {
        let uid = user.resource.uid().unwrap_or_default();
        let unknown = decisions.unknown(&uid).filter(|_| !user.is_leaving);
        let never_permitted =
            || tenancy::never_permitted(user, self.had_access(&user.resource), decisions);
        unknown
            .or_else(never_permitted)
            .or_else(|| user.owner.as_ref().map(|owner| conflict_health(user, owner)))
    }

    /// Plans the steps and makes the Kubernetes writes that must precede changes in Kafka.
    async fn prepare(
        &mut self,
        users: &[&User],
        observed: &ObservedUsers,
        decisions: &TenancyDecisions,
        cluster_info: ClusterInfo<'_>,
        full: bool,
    ) -> Result<Prepared, ReconcileError> {
        let client = &self.context.client;
        let mut prepared = self
            .secrets
            .prepare(client, cluster_info, &first_per_resource(users), observed, full)
            .await?;
        let mut steps = self.plan(users, observed, &prepared, cluster_info.cluster);
        for user in users {
            let is_stalled = matches!(steps.get(&user.name), Some(UserStep::Stall { .. }));
            let step = tenancy::prevent_takeover(user, self.holds(user), observed, decisions);
            if let Some(step) =
                step.filter(|it| !is_stalled || !matches!(it, UserStep::Wait { .. }))
            {
                steps.insert(user.name.clone(), step);
            }
        }
        self.limit_revocations(users, &mut steps);
        let arriving = users.iter().filter(|user| self.is_arriving(&user.resource));
        let deferred: PreparedSecrets =
            arriving.filter_map(|user| prepared.remove_entry(&user.name)).collect();
        let credentials = compute(password_updates(&prepared, &deferred, &steps));
        self.take_over(users, &mut steps).await?;
        self.record_in_status(users, observed, &mut steps).await?;
        for user in users {
            if !user.is_leaving && applies_spec(steps.get(&user.name)) {
                self.record(&user.resource);
                steps.extend(self.record_grant(user).map(|wait| (user.name.clone(), wait)));
            }
        }
        let trust = cluster_info.trust;
        let mut recovered = self.recover_numbers(users, &prepared, &steps, observed, trust);
        recovered.extend(self.recover_numbers(users, &deferred, &steps, observed, trust));
        self.save_records().await?;
        self.store(&recovered, &Revocations::new()).await?;
        publish_secrets(&self.context.client, &self.admin, &prepared, &mut steps).await?;
        let cached = prepared
            .iter()
            .chain(&deferred)
            .filter_map(|(name, prepared)| {
                Some((name.clone(), prepared.as_ref().ok()?.cache_entry()))
            })
            .collect();
        Ok(Prepared { steps, cached, credentials: credentials.await, deferred })
    }

    /// Revokes access that exceeds the specs and grants of blocked users. Returns the users for
    /// which revocation succeeded, and [`is_all_revoked`].
    async fn restrict(
        &self,
        users: &[&User],
        observed: &ObservedUsers,
        decisions: &TenancyDecisions,
    ) -> Result<(BTreeSet<String>, bool), ReconcileError> {
        let mut reads = Vec::new();
        for user in self.sample_passwords(users, observed) {
            let client = &self.context.client;
            reads.push(async move { (user.name.clone(), valid_passwords(client, user).await) });
        }
        let valid: BTreeMap<String, Option<Vec<i32>>> = concurrently(reads).collect().await;
        let mut steps = Steps::new();
        for user in users {
            let valid = valid.get(&user.name).and_then(Option::as_deref);
            let change = restriction(user, observed, valid);
            let change = tenancy::confine(change, user, observed, decisions);
            steps.insert(user.name.clone(), UserStep::Change(change));
        }
        let rejections = apply(&self.admin, plan::gather(&steps), Credentials::new()).await?;
        let is_revoked = is_all_revoked(&steps, &rejections);
        Ok((steps.into_keys().filter(|name| !rejections.contains_key(name)).collect(), is_revoked))
    }

    /// Samples blocked users whose passwords are compared with their Secrets. The operator revokes
    /// a password only after it has written the Secret.
    fn sample_passwords<'a>(&self, users: &[&'a User], observed: &ObservedUsers) -> Vec<&'a User> {
        let mut sample = users.to_vec();
        sample.retain(|user| {
            user.mechanism.is_some()
                && observed.credentials.contains_key(&user.name)
                && self.has_secret(&user.resource)
        });
        sample.shuffle(&mut rand::rng());
        sample.truncate(RECHECK_MAX);
        sample
    }

    fn reports(
        &self,
        users: &[User],
        steps: &Steps,
        restricted: &BTreeSet<String>,
        observed: &ObservedUsers,
        decisions: &TenancyDecisions,
        cluster: &ClusterView,
    ) -> Vec<UserReport> {
        let now = Timestamp::now();
        let report = |user: &User| {
            let open = if user.resource.is_cross_namespace() {
                cluster.listener_open_to_tenants()
            } else {
                cluster.open_listener()
            };
            let rejection = tenancy::rejection(user, decisions);
            // A status that is not `Stalled` would exempt a rejected spec from the limits.
            let excluded = self.excluded(user, decisions);
            if let Some(health) = excluded.filter(|it| it.stalled.is_some() || rejection.is_none())
            {
                let keeps_status = decisions.keeps_status(&*user.resource, user.is_known);
                return (!keeps_status).then(|| UserReport::excluded(user, &health, now));
            }
            let step = rejection.or_else(|| steps.get(&user.name).cloned());
            let mut step = step.unwrap_or(UserStep::Nothing);
            // The status has to name a removed ServiceAccount until its ACLs can be deleted.
            if step == UserStep::Release && observed.acls.is_none() && !is_deleted(&user.resource) {
                let message = format!(
                    "the ACLs of {} are deleted when the cluster has a listener with \
                     authentication again",
                    user.name
                );
                step = UserStep::Wait { reason: Reason::WaitingForCluster, message };
            }
            let mut report =
                UserReport::after(user, &step, observed, open, self.secrets.expires(user), now);
            if report.release
                && let Some(health) = tenancy::withdrawal(&user.resource, decisions)
            {
                report.status = status::with_health(user, &health, now);
            }
            if restricted.contains(&user.name) {
                report.release_groups();
            }
            Some(report)
        };
        users.iter().filter_map(report).collect()
    }

    fn plan(
        &self,
        users: &[&User],
        observed: &ObservedUsers,
        prepared: &PreparedSecrets,
        cluster: &ClusterView,
    ) -> BTreeMap<String, UserStep> {
        let step = |user: &User| {
            let as_new =
                self.is_unproven(user).then(|| User { is_taken_over: false, ..user.clone() });
            let user = as_new.as_ref().unwrap_or(user);
            let authentication = &user.resource.spec.authentication;
            match (
                client_config::listener(cluster, authentication.into()),
                prepared.get(&user.name),
            ) {
                (Err(step), _) if !user.is_leaving => *step,
                (_, Some(Err(step))) => step.clone(),
                _ if let Some(source) = &authentication.password_from
                    && !user.is_leaving
                    && self.revoked_source(user).is_some() =>
                {
                    secrets::password_revoked(source)
                }
                _ if cluster.ignores_acls() && !user.acls.is_empty() => {
                    let message = "the cluster has authorization.type: none, so that every user \
                                   has full access: remove spec.acls, or enable authorization";
                    UserStep::stall(Reason::AuthorizationDisabled, message.to_owned())
                }
                (_, Some(Ok(prepared))) => plan::plan(user, observed, prepared.expected()),
                (_, None) => plan::plan(user, observed, self.secrets.expected(user)),
            }
        };
        users.iter().map(|user| (user.name.clone(), step(user))).collect()
    }

    /// Adds the finalizer to resources before their users get access, so that a deletion waits for
    /// the revocation.
    async fn take_over(
        &self,
        users: &[&User],
        steps: &mut BTreeMap<String, UserStep>,
    ) -> kube::Result<()> {
        let takes_over =
            |user: &&User| applies_spec(steps.get(&user.name)) && !has_finalizer(&user.resource);
        let due: Vec<&User> = users.iter().copied().filter(takes_over).collect();
        let writes = first_per_resource(&due).into_iter().map(|user| {
            let resource = Arc::clone(&user.resource);
            let api = self.context.api_of(&resource);
            async move {
                let written = patch::finalizer(&api, &*resource, FINALIZER, true).await;
                (resource.uid(), written)
            }
        });
        let mut writes = concurrently(writes);
        while let Some((uid, written)) = writes.next().await {
            let step = match written {
                Ok(true) => continue,
                // The resource is gone.
                Ok(false) => UserStep::Release,
                Err(error) => {
                    let cause = patch::permanent_rejection(error)?;
                    let message = format!(
                        "the API server rejected the finalizer, without which the user would \
                         outlive the resource: {cause}. Allow the finalizer"
                    );
                    UserStep::stall(Reason::FinalizerRefused, message)
                }
            };
            let affected = due.iter().filter(|user| user.resource.uid() == uid && !user.is_leaving);
            steps.extend(affected.map(|user| (user.name.clone(), step.clone())));
        }
        Ok(())
    }

    /// Records ServiceAccounts and groups in the status before they get anything. A later spec may
    /// omit them, and they must still be revoked.
    async fn record_in_status(
        &mut self,
        users: &[&User],
        observed: &ObservedUsers,
        steps: &mut BTreeMap<String, UserStep>,
    ) -> kube::Result<()> {
        let mut all: BTreeMap<String, (Arc<KafkaUser>, BTreeSet<Entity>)> = BTreeMap::new();
        let is_active = |user: &&&User| user.resource.metadata.deletion_timestamp.is_none();
        for user in users.iter().filter(is_active) {
            let grants_access = !user.is_leaving && applies_spec(steps.get(&user.name));
            let uid = user.resource.uid().unwrap_or_default();
            let (_, entities) =
                all.entry(uid).or_insert_with(|| (Arc::clone(&user.resource), BTreeSet::new()));
            if grants_access || (user.is_taken_over && !self.is_unproven(user)) {
                entities.insert(Entity::User(user.name.clone()));
            }
            if grants_access {
                let ids = groups::claimed_groups(&user.groups, &observed.groups);
                entities.extend(ids.map(|id| Entity::Group(id.clone())));
            }
        }
        let due = all.into_iter().filter_map(|(uid, (resource, entities))| {
            let status =
                ownership::write_ahead_status(&resource, self.last_status(&resource), &entities)?;
            Some((uid, resource, status))
        });
        // Collected, because the loop below changes the last statuses.
        let due: Vec<_> = due.collect();
        let context = &*self.context;
        let mut writes = concurrently(due.into_iter().map(|(uid, resource, status)| {
            let api = context.api_of(&resource);
            async move {
                let written =
                    patch::status_in(&api, &*resource, resource.cluster_ref(), &status).await;
                (uid, written.map(|()| status))
            }
        }));
        while let Some((uid, written)) = writes.next().await {
            let error = match written {
                Ok(status) => {
                    self.written.insert(uid, status);
                    continue;
                }
                Err(error) => error,
            };
            // A rejected status blocks only its own resource.
            let cause = patch::permanent_rejection(error)?;
            let message = format!("the API server rejected the status update: {cause}");
            let wait = UserStep::Wait { reason: Reason::TryingAgain, message };
            let affected = users.iter().filter(|user| user.resource.uid().as_ref() == Some(&uid));
            let affected = affected.filter(|user| !user.is_leaving);
            steps.extend(affected.map(|user| (user.name.clone(), wait.clone())));
        }
        Ok(())
    }

    /// Sends the requests and updates each user's remaining step. Returns [`is_all_revoked`].
    async fn change(
        &self,
        users: &[&User],
        steps: &mut BTreeMap<String, UserStep>,
        credentials: Credentials,
    ) -> Result<bool, ReconcileError> {
        let requests = plan::gather(steps);
        if requests == Requests::default() {
            return Ok(true);
        }
        let rejections = apply(&self.admin, requests, credentials).await?;
        let is_revoked = is_all_revoked(steps, &rejections);
        for user in users {
            let Some(step) = steps.get_mut(&user.name) else { continue };
            if !matches!(step, UserStep::Change(_)) {
                continue;
            }
            // Accepted changes count as applied. The next full reconciliation verifies them.
            *step = match rejections.get(&user.name) {
                Some(rejection) => plan::rejected(rejection),
                None if user.is_leaving => UserStep::Release,
                None => UserStep::Nothing,
            };
        }
        Ok(is_revoked)
    }

    /// Publishes an Event for each user whose drift is about to be reverted.
    async fn report_drift(&self, users: &[&User], steps: &BTreeMap<String, UserStep>) {
        let drifted = users.iter().filter(|user| {
            let Some(UserStep::Change(change)) = steps.get(&user.name) else { return false };
            // Password changes from `passwordFrom` or a rotation are not drift.
            let authentication = &user.resource.spec.authentication;
            let rotates =
                authentication.rotation.is_some() || authentication.password_from.is_some();
            let dropped = if rotates { change.dropped.clone() } else { BTreeSet::new() };
            let password_only =
                UserChange { password: change.password, dropped, ..UserChange::default() };
            self.was_in_sync(user) && *change != password_only
        });
        let events = drifted.map(|user| {
            let (reason, note) =
                ("DriftReverted", "the user was changed in Kafka; reverted to the spec");
            tracing::info!(user = user.name, reason, "{note}");
            self.context.metrics.drift_reverted.inc();
            self.context.events.publish(&*user.resource, EventType::Normal, reason, note)
        });
        concurrently(events).collect::<()>().await;
    }
}

/// The owners to store after the planned `steps`. This also backfills those of the `held` users.
fn owner_changes(
    users: &[&User],
    held: &BTreeSet<String>,
    steps: &Steps,
    observed: &ObservedUsers,
) -> Vec<(String, Option<String>)> {
    let change = |user: &&User| {
        let (is_held, step) = (held.contains(&user.name), steps.get(&user.name));
        Some((user.name.clone(), takeover::owner_change(user, is_held, step, observed)?))
    };
    users.iter().filter_map(change).collect()
}

/// Whether no rejection may have left access in place. A value that Kafka will never accept does
/// not count, or one user could keep all clients out.
fn is_all_revoked(steps: &Steps, rejections: &BTreeMap<String, ApiError>) -> bool {
    rejections.iter().all(|(name, rejection)| {
        let Some(UserStep::Change(change)) = steps.get(name) else { return true };
        !rejection.code.is_retriable() && change.delete_acls.is_empty() && change.dropped.is_empty()
    })
}

/// Whether the user's spec cannot be fully applied in this reconciliation.
fn is_blocked(step: Option<&UserStep>) -> bool {
    !applies_spec(step) && step != Some(&UserStep::Release)
}

/// The first user of each resource that is not being removed.
fn first_per_resource<'a>(users: &[&'a User]) -> Vec<&'a User> {
    let mut seen = BTreeSet::new();
    let active = users.iter().copied().filter(|user| !user.is_leaving);
    active.filter(|user| seen.insert(user.resource.uid())).collect()
}

#[cfg(test)]
mod tests {
    use barnabas_security::sasl::ScramMechanism;
    use barnabas_wire::ErrorCode;

    use super::*;

    #[test]
    fn only_failed_deletions_and_transient_errors_prolong_hold() {
        let deletion =
            UserChange { dropped: [ScramMechanism::Sha512].into(), ..UserChange::default() };
        for (change, code, expected) in [
            (deletion, ErrorCode::INVALID_CONFIG, false),
            (UserChange::default(), ErrorCode::REQUEST_TIMED_OUT, false),
            (UserChange::default(), ErrorCode::INVALID_CONFIG, true),
        ] {
            let steps = [("app".to_owned(), UserStep::Change(change))].into();
            let rejections = [("app".to_owned(), ApiError { code, message: String::new() })].into();
            assert_eq!(is_all_revoked(&steps, &rejections), expected);
        }
    }
}
