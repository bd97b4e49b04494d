//! Reconciles batches of KafkaUsers. [`crate::worker`] schedules the batches.

mod confirm;
mod converge;
mod moved;
mod records;
mod report;
mod restore;
mod revoke;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_crds::condition::READY;
use barnabas_crds::{KafkaUser, KafkaUserStatus};
use futures::StreamExt;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::events::EventType;
use prometheus::{Histogram, IntGauge};
use tokio::time::Instant;

use self::records::{has_finalizer, is_deleted};
use self::report::{UserReport, is_same_status};
use super::broker_tenants::BrokerTenants;
use super::ledger::Ledger;
use super::ownership::{self, Claimant, Entity};
use super::revocation::Record;
use super::secrets::{Secrets, erase_if_ownerless};
use super::validate::{User, users};
use super::{FINALIZER, status, tenancy};
use crate::condition::{Health, UNOBSERVED_MAX};
use crate::failure::ReconcileError;
use crate::k8s::patch;
use crate::k8s::requests::concurrently;
use crate::kafka::Admin;
use crate::key::ClusterKey;
use crate::managed::{ManagedResource, Name, WorkerContext};
use crate::metrics::Metrics;
use crate::reason::Reason;
use crate::tenant::{Amounts, Grant, TenancyDecisions, UsageKind, check_tenancy};
use crate::worker::{REPORTED_MAX, Reconciler, ResyncPolicy};

/// Reconciles the KafkaUsers of one cluster.
pub(crate) struct UserReconciler {
    key: ClusterKey,
    context: Arc<WorkerContext<KafkaUser>>,
    admin: Admin,
    secrets: Secrets,
    /// The last written statuses by UID, because the watch cache lags.
    written: BTreeMap<String, KafkaUserStatus>,
    ledger: Ledger,
    /// By user name.
    revocations: Ledger<Record>,
    /// Whether this reconciliation leaves an `authentication.revoke` to the next.
    defers_revocation: bool,
    /// The resources of this reconciliation that wait for their revocation.
    revoking: Vec<Name>,
    broker_tenants: BrokerTenants,
    /// UIDs of the resources in this reconciliation that exist only in the ledger.
    gone: BTreeSet<String>,
    /// The resources that have moved to another cluster, as if they still named this one, by UID.
    departed: BTreeMap<String, Arc<KafkaUser>>,
    /// Time of the last failed attempt to confirm a deletion, by UID.
    unconfirmed: BTreeMap<String, Instant>,
    /// UID of the restored KafkaCluster whose restored access is revoked.
    revoked_in: Option<String>,
}

impl Reconciler for UserReconciler {
    type Resource = KafkaUser;

    const RESYNC: ResyncPolicy = ResyncPolicy { is_paced: true, retry_in_batches: false };

    fn new(key: ClusterKey, context: Arc<WorkerContext<KafkaUser>>) -> Self {
        let admin = context.connections.admin(&key);
        let ledger = Ledger::new(context.client.clone(), key.clone());
        let revocations = Ledger::new(context.client.clone(), key.clone());
        let (secrets, written, broker_tenants, gone, unconfirmed) = Default::default();
        Self {
            key,
            context,
            admin,
            secrets,
            written,
            ledger,
            revocations,
            defers_revocation: false,
            revoking: Vec::new(),
            broker_tenants,
            gone,
            departed: BTreeMap::new(),
            unconfirmed,
            revoked_in: None,
        }
    }

    fn metrics(metrics: &Metrics) -> (&IntGauge, &Histogram) {
        (&metrics.users, &metrics.user_duration)
    }

    fn scope(&self) -> (&ClusterKey, &WorkerContext<KafkaUser>) {
        (&self.key, &self.context)
    }

    fn invalidate(&mut self, resource: &KafkaUser) {
        self.secrets.invalidate(&resource.uid().unwrap_or_default());
    }

    fn is_resync_urgent(&self) -> bool {
        self.context.connections.pending_hold(&self.key).is_some()
            || self.held_cluster().is_some()
            || self.revocations.entries().any(|(_, it)| it.is_stored && it.awaits_brokers())
            || self.have_departures_changed()
    }

    async fn reconcile(
        &mut self,
        resources: &[Arc<KafkaUser>],
        full: bool,
    ) -> Result<Vec<Name>, ReconcileError> {
        if let Some(cluster) = self.held_cluster() {
            let result = Box::pin(self.finish_restore(&cluster, resources, full)).await;
            if matches!(result, Err(ReconcileError::Kafka(_))) {
                self.admin.switch_broker().await;
            }
            return result.map(|()| Vec::new());
        }
        Box::pin(self.reconcile_users(resources, full)).await?;
        // Requeueing after each resync would keep the worker busy while a broker is cut off.
        Ok(if full { Vec::new() } else { std::mem::take(&mut self.revoking) })
    }
}

impl UserReconciler {
    #[cfg(test)]
    pub(crate) fn with_admin(self, admin: Admin) -> Self {
        Self { admin, ..self }
    }

    /// The users of live and deleted resources, marked if another resource owns them.
    async fn users(
        &mut self,
        batch: &[Arc<KafkaUser>],
        gone: Vec<Claimant>,
        decisions: &TenancyDecisions,
    ) -> Vec<User> {
        let mut claimants: Vec<Claimant> =
            batch.iter().map(|it| self.claimant(it, decisions)).collect();
        claimants.extend(gone);
        let batch_len = claimants.len();
        let entities: BTreeSet<&Entity> =
            claimants.iter().flat_map(|it| &it.claims).map(|claim| &claim.entity).collect();
        let uids: BTreeSet<Option<String>> = claimants.iter().map(|it| it.resource.uid()).collect();
        let names = entities.iter().filter_map(|entity| match entity {
            Entity::User(name) => Some(name.as_str()),
            Entity::Group(_) => None,
        });
        let names: BTreeSet<&str> = names.collect();
        let mut others = self.members();
        others.retain(|it| {
            ownership::may_claim(it, self.last_status(it), &names) && !uids.contains(&it.uid())
        });
        let others = others.iter().map(|it| self.claimant(it, decisions));
        let others: Vec<Claimant> = others
            .filter(|other| other.claims.iter().any(|claim| entities.contains(&claim.entity)))
            .collect();
        claimants.extend(others);
        let batch_len = self.hand_over(&mut claimants, batch_len, decisions).await;
        let competing =
            || claimants.iter().filter(|claimant| tenancy::competes(claimant, decisions));
        let lost = ownership::lost_claims(competing());
        let successors = ownership::successors(competing(), &lost);
        claimants.truncate(batch_len);
        for claimant in &mut claimants {
            if claimant.resource.metadata.uid.as_ref().is_some_and(|uid| successors.contains(uid)) {
                self.record(&claimant.resource);
                *claimant = self.claimant(&claimant.resource, decisions);
            }
        }
        claimants.iter().flat_map(|it| users(&it.resource, &it.claims, &lost)).collect()
    }

    /// Lets renamed resources take over their users, and moves them into the batch, which is the
    /// start of `all`. Returns the new length of the batch.
    async fn hand_over(
        &mut self,
        all: &mut [Claimant],
        mut batch_len: usize,
        decisions: &TenancyDecisions,
    ) -> usize {
        let is_leaving = |it: &&Claimant| {
            is_deleted(&it.resource)
                && it.resource.uid().is_some_and(|uid| !self.gone.contains(&uid))
        };
        let leaving: Vec<Claimant> = all.iter().filter(is_leaving).cloned().collect();
        for old in &leaving {
            let is_successor = |new: &Claimant| {
                ownership::is_renamed(old, new)
                    && tenancy::is_permitted(&new.resource, decisions)
                    && tenancy::competes(new, decisions)
            };
            let Some(at) = all.iter().position(is_successor) else { continue };
            if !Box::pin(self.can_take_over(&all[at].resource)).await {
                continue;
            }
            self.record_successor(&old.resource.uid().unwrap_or_default(), &all[at].resource);
            all[at] = self.claimant(&all[at].resource, decisions);
            if at >= batch_len {
                all.swap(at, batch_len);
                batch_len += 1;
            }
        }
        batch_len
    }

    fn claimant(&self, resource: &Arc<KafkaUser>, decisions: &TenancyDecisions) -> Claimant {
        let claims =
            ownership::claims(resource, self.last_status(resource), self.is_taken_over(resource));
        let mut claims = tenancy::permitted(resource, claims, decisions);
        claims.retain(|claim| claim.is_held || !self.is_departed(resource));
        Claimant { resource: Arc::clone(resource), claims, had_access: self.had_access(resource) }
    }

    /// Updates the brokers' tenants, and checks cross-namespace users against their grants.
    async fn decisions(&mut self, batch: &[Arc<KafkaUser>], full: bool) -> TenancyDecisions {
        let tenant_users =
            self.context.cross_namespace(&self.key, self.departed.values().chain(batch));
        let mut grants = self.context.grants(&self.key, &tenant_users).await;
        let (key, context) = (&self.key, &*self.context);
        Box::pin(self.broker_tenants.sync(key, context, &self.admin, &mut grants, full)).await;
        let state =
            |user: &KafkaUser| tenancy::state(user, self.had_access(user), self.last_status(user));
        let unclaimed = |_: &Grant| Amounts::default();
        let mut decisions = check_tenancy(
            &tenant_users,
            &self.key,
            grants,
            tenancy::grant_request,
            state,
            unclaimed,
        );
        self.context.tenants.record_usage(
            &self.key,
            UsageKind::Users,
            std::mem::take(&mut decisions.used),
        );
        if !self.context.cluster_exists(&self.key) {
            decisions.report_missing(&self.key);
        }
        if !tenant_users.is_empty() {
            let members = self.context.members_of(&self.key);
            let newcomers = members.iter().filter(|it| {
                !it.is_cross_namespace() && !is_deleted(it) && !self.is_taken_over(it)
            });
            tenancy::reserve_tenant_users(newcomers, &tenant_users, &mut decisions);
        }
        let (client, tenants) = (&self.context.client, &self.context.tenants);
        tenants.reserve_names(client, &self.key, batch, &tenant_users, &mut decisions).await;
        decisions
    }

    async fn reconcile_users(
        &mut self,
        resources: &[Arc<KafkaUser>],
        full: bool,
    ) -> Result<(), ReconcileError> {
        (self.defers_revocation, self.revoking) = Default::default();
        if full {
            let uids: BTreeSet<String> = resources.iter().filter_map(|it| it.uid()).collect();
            self.written.retain(|uid, _| uids.contains(uid));
            self.secrets.retain(&uids);
        }
        let hold = self.context.connections.pending_hold(&self.key).filter(|_| full);
        // Access is revoked even if this fails.
        let loaded = self.load_records().await;
        let mut resources = self.localize(resources);
        self.record_all(&resources);
        let departed = self.track_departures(&resources, full);
        resources.extend(departed);
        let resources = resources.as_slice();
        // This records restored resources, whose quotas count towards the limits.
        let gone = self.find_gone(resources).await;
        let hold = hold.filter(|_| self.knows_all_deletions(resources));
        let decisions = self.decisions(resources, full).await;
        let hold = hold.filter(|_| self.broker_tenants.is_settled());
        let users = self.users(resources, gone, &decisions).await;
        let users = users.as_slice();
        if users.is_empty() {
            let is_done = Box::pin(self.store_without_users(full)).await?;
            self.context.connections.confirm_revocations(&self.key, hold.filter(|_| is_done));
            loaded?;
            return self.save_records().await.map_err(ReconcileError::from);
        }
        let stopped = self.context.cluster(&self.key).and_then(|it| it.stopped());
        if stopped.is_some() || !self.context.cluster_exists(&self.key) {
            loaded?;
            return self.report_without_cluster(users, &decisions, stopped).await;
        }
        let now = Timestamp::now();
        if !self.context.cluster_serves(&self.key) {
            let waiting = self.waiting();
            let report = |user: &User| UserReport::without_kafka(user, &decisions, &waiting, now);
            return self.write_reports(users.iter().filter_map(report).collect()).await;
        }
        let converged = Box::pin(self.converge(users, &decisions, loaded, full, hold)).await;
        self.admin.record_observation(!matches!(converged, Err(ReconcileError::Kafka(_))));
        match converged {
            Ok(mut reports) => {
                self.complete(&mut reports, &decisions, now);
                // A broker partitioned from the controllers would reject requests indefinitely.
                if full && reports.iter().any(|it| it.has_reason(Reason::TryingAgain)) {
                    self.admin.switch_broker().await;
                }
                self.write_reports(reports).await
            }
            Err(ReconcileError::Kafka(error)) => {
                // Switch brokers, in case this one accepts connections but never responds.
                self.admin.switch_broker().await;
                self.report_unreachable(users, &decisions).await?;
                Err(error.into())
            }
            Err(error) => Err(error),
        }
    }

    /// Adds the warnings, and notes which resources wait for their revocation.
    fn complete(
        &mut self,
        reports: &mut [UserReport],
        decisions: &TenancyDecisions,
        now: Timestamp,
    ) {
        for report in reports {
            status::add_warnings(&mut report.status, &report.user, decisions, now);
            self.warn_if_unrecorded(report, now);
            self.warn_if_moved(report, now);
            if report.has_reason(Reason::Revoking) {
                self.revoking.push(report.user.resource.full_name());
            }
        }
    }

    /// Whether the user matched its current spec when last observed.
    fn was_in_sync(&self, user: &User) -> bool {
        !user.is_leaving
            && self.last_status(&user.resource).is_some_and(|last_status| {
                last_status.observed_generation == user.resource.metadata.generation
                    && last_status
                        .conditions
                        .iter()
                        .any(|c| c.type_ == READY && c.status != "False")
            })
    }

    /// Updates statuses while the brokers are unreachable. Clients may still reach them, so ready
    /// users stay ready for a grace period.
    async fn report_unreachable(
        &mut self,
        users: &[User],
        decisions: &TenancyDecisions,
    ) -> Result<(), ReconcileError> {
        let (now, outage_duration) = (Timestamp::now(), self.admin.unresponsive_for());
        let waiting = self.waiting();
        let unobserved = waiting.clone().unobserved_for(outage_duration);
        let (was_in_sync, others): (Vec<&User>, Vec<&User>) =
            users.iter().partition(|user| self.was_in_sync(user));
        let report =
            |user: &User, health: &Health| UserReport::without_kafka(user, decisions, health, now);
        let mut reports: Vec<UserReport> =
            others.into_iter().filter_map(|user| report(user, &waiting)).collect();
        if outage_duration >= UNOBSERVED_MAX {
            // Limit writes per reconciliation: thousands of users may be affected and recover soon.
            let changed = was_in_sync.into_iter().filter_map(|user| report(user, &unobserved));
            let changed = changed.filter(|report| self.needs_write(report));
            reports.extend(changed.take(REPORTED_MAX));
        }
        self.write_reports(reports).await
    }

    /// Removes the finalizers of released resources and writes changed statuses.
    async fn write_reports(&mut self, mut reports: Vec<UserReport>) -> Result<(), ReconcileError> {
        self.settle_departed(&mut reports);
        let mut reports = UserReport::by_resource(reports);
        reports.retain(|it| it.user.resource.uid().is_none_or(|uid| !self.gone.contains(&uid)));
        for report in &mut reports {
            let resource = &report.user.resource;
            ownership::carry_over(
                &mut report.status,
                resource,
                self.last_status(resource),
                &report.released,
            );
            self.reset_if_released(report);
            if report.status.secret_name.is_some() {
                report.status.moved_from = None;
            }
        }
        let saved = self.save_records().await;
        let changed = reports.into_iter().filter(|report| self.needs_write(report));
        let writes = changed.map(|report| {
            let api = self.context.api_of(&report.user.resource);
            let (client, events) = (&self.context.client, &self.context.events);
            let last_status = self.last_status(&report.user.resource);
            let before = last_status.map(|last_status| last_status.conditions.clone());
            let renewed = status::new_certificate(last_status, &report.status);
            async move {
                let resource = &*report.user.resource;
                if report.release {
                    if let Err(error) = Box::pin(erase_if_ownerless(client, resource)).await {
                        return (Err(error), report);
                    }
                    let released = patch::finalizer(&api, resource, FINALIZER, false).await;
                    return (released.map(|_| ()), report);
                }
                let result =
                    patch::status_in(&api, resource, resource.cluster_ref(), &report.status).await;
                if result.is_ok() {
                    let now = &report.status.conditions;
                    events.stall(resource, &before.unwrap_or_default(), now).await;
                    if let Some(note) = renewed {
                        let reason = "CertificateReplaced";
                        events.publish(resource, EventType::Normal, reason, &note).await;
                    }
                }
                (result, report)
            }
        });
        let results: Vec<_> = concurrently(writes).collect().await;
        let mut failed = saved.err();
        for (result, report) in results {
            match result {
                Ok(()) => {
                    let uid = report.user.resource.uid().unwrap_or_default();
                    self.written.insert(uid, report.status);
                }
                Err(error) => failed = Some(error),
            }
        }
        failed.map_or(Ok(()), |error| Err(error.into()))
    }

    fn needs_write(&self, report: &UserReport) -> bool {
        if report.release {
            return has_finalizer(&report.user.resource);
        }
        let last_status = self.last_status(&report.user.resource);
        last_status.is_none_or(|last_status| !is_same_status(last_status, &report.status))
    }

    /// The status that was written last, if it describes this cluster.
    fn last_status<'a>(&'a self, resource: &'a KafkaUser) -> Option<&'a KafkaUserStatus> {
        let written = resource.metadata.uid.as_ref().and_then(|uid| self.written.get(uid));
        // The worker of another cluster has written a later one if the resource was away.
        let stored = resource.status.as_ref();
        let latest = stored.and_then(|it| it.observed_generation);
        let last = written.filter(|it| it.observed_generation >= latest).or(stored);
        last.filter(|it| !resource.has_left(it.cluster_ref.as_ref()))
    }
}

#[cfg(test)]
mod tests;
