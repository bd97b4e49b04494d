//! Reconciles batches of KafkaUsers. [`crate::worker`] schedules the batches.

mod converge;
mod records;
mod report;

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

use self::records::has_finalizer;
use self::report::{Report, same};
use super::ledger::Ledger;
use super::ownership::{self, Rival, Thing};
use super::secrets::Secrets;
use super::validate::{User, users};
use super::{FINALIZER, status, tenancy};
use crate::condition::{Health, UNSEEN_MAX};
use crate::failure::Failure;
use crate::k8s::patch;
use crate::kafka::Admin;
use crate::key::Key;
use crate::managed::{Context, Name};
use crate::metrics::Metrics;
use crate::tenant::{Amounts, Grant, Kind, Rulings, rule};
use crate::worker::{REPORTED_MAX, Reconciler, ResyncPolicy, WRITES};

/// Reconciles the KafkaUsers of one cluster.
pub(crate) struct UserReconciler {
    key: Key,
    context: Arc<Context<KafkaUser>>,
    admin: Admin,
    secrets: Secrets,
    /// Statuses as written last, by uid: the watch lags behind.
    written: BTreeMap<String, KafkaUserStatus>,
    ledger: Ledger,
    /// Uids of the resources of this pass that exist only in the ledger.
    gone: BTreeSet<String>,
    /// When the API server last did not confirm the deletion of a resource, by uid.
    unconfirmed: BTreeMap<String, Instant>,
}

impl Reconciler for UserReconciler {
    type Resource = KafkaUser;

    const RESYNC: ResyncPolicy = ResyncPolicy { pause_factor: 20, retry_in_batches: false };

    fn new(key: Key, context: Arc<Context<KafkaUser>>) -> Self {
        let admin = context.reach.admin(&key);
        let ledger = Ledger::new(context.client.clone(), key.clone());
        let (secrets, written, gone, unconfirmed) = Default::default();
        Self { key, context, admin, secrets, written, ledger, gone, unconfirmed }
    }

    fn metrics(metrics: &Metrics) -> (&IntGauge, &Histogram) {
        (&metrics.users, &metrics.user_pass)
    }

    fn scope(&self) -> (&Key, &Context<KafkaUser>) {
        (&self.key, &self.context)
    }

    fn invalidate(&mut self, resource: &KafkaUser) {
        self.secrets.forget(&resource.uid().unwrap_or_default());
    }

    async fn reconcile(
        &mut self,
        resources: &[Arc<KafkaUser>],
        full: bool,
    ) -> Result<Vec<Name>, Failure> {
        Box::pin(self.reconcile_users(resources, full)).await.map(|()| Vec::new())
    }
}

impl UserReconciler {
    /// The users of resources, and of those that are gone. What another resource has is marked.
    fn users(
        &mut self,
        taken: &[Arc<KafkaUser>],
        gone: Vec<Rival>,
        rulings: &Rulings,
    ) -> Vec<User> {
        let mut rivals: Vec<Rival> = taken.iter().map(|it| self.rival(it, rulings)).collect();
        rivals.extend(gone);
        let own = rivals.len();
        let things: BTreeSet<&Thing> =
            rivals.iter().flat_map(|own| &own.claims).map(|claim| &claim.thing).collect();
        let uids: BTreeSet<Option<String>> = rivals.iter().map(|own| own.resource.uid()).collect();
        let mut others = self.context.members_of(&self.key);
        others.retain(|resource| !uids.contains(&resource.uid()));
        let others = others.iter().map(|it| self.rival(it, rulings));
        let others: Vec<Rival> = others
            .filter(|other| other.claims.iter().any(|claim| things.contains(&claim.thing)))
            .collect();
        rivals.extend(others);
        let competing = || rivals.iter().filter(|rival| tenancy::competes(rival, rulings));
        let lost = ownership::lost(competing());
        let heirs = ownership::heirs(competing(), &lost);
        rivals.truncate(own);
        for rival in &mut rivals {
            if rival.resource.metadata.uid.as_ref().is_some_and(|uid| heirs.contains(uid)) {
                self.record(&rival.resource);
                *rival = self.rival(&rival.resource, rulings);
            }
        }
        rivals.iter().flat_map(|own| users(&own.resource, &own.claims, &lost)).collect()
    }

    fn rival(&self, resource: &Arc<KafkaUser>, rulings: &Rulings) -> Rival {
        let claims = ownership::claims(resource, self.said(resource), self.is_adopted(resource));
        let claims = tenancy::admitted(resource, claims, rulings);
        Rival { resource: Arc::clone(resource), claims, had_access: self.had_access(resource) }
    }

    /// What KafkaTenants say about the users of other namespaces.
    async fn rulings(&self, taken: &[Arc<KafkaUser>]) -> Rulings {
        let elsewhere = self.context.elsewhere(&self.key, taken.iter());
        let grants = self.context.grants(&self.key, &elsewhere).await;
        let state = |user: &KafkaUser| tenancy::state(user, self.had_access(user), self.said(user));
        let unclaimed = |_: &Grant| Amounts::default();
        let mut rulings = rule(&elsewhere, grants, tenancy::ask, state, unclaimed);
        self.context.tenants.note(&self.key, Kind::Users, std::mem::take(&mut rulings.used));
        let (client, all) = (&self.context.client, (taken, elsewhere.as_slice()));
        self.context.tenants.reserve_names(client, &self.key, all, &mut rulings).await;
        rulings
    }

    async fn reconcile_users(
        &mut self,
        resources: &[Arc<KafkaUser>],
        full: bool,
    ) -> Result<(), Failure> {
        if full {
            let uids: BTreeSet<String> = resources.iter().filter_map(|it| it.uid()).collect();
            self.written.retain(|uid, _| uids.contains(uid));
            self.secrets.retain(&uids);
        }
        // Access is revoked even if this fails.
        let loaded = self.ledger.load().await;
        self.record_all(resources);
        // This records restored resources, whose quotas count towards the limits.
        let gone = self.find_gone(resources).await;
        let rulings = self.rulings(resources).await;
        let users = self.users(resources, gone, &rulings);
        let users = users.as_slice();
        if users.is_empty() {
            loaded?;
            return self.ledger.save().await.map_err(Failure::from);
        }
        if !self.context.cluster_lives(&self.key) {
            loaded?;
            return self.settle_without_cluster(users, &rulings).await;
        }
        let now = Timestamp::now();
        if !self.context.cluster_serves(&self.key) {
            let waiting = self.waiting();
            let report = |user: &User| Report::unasked(user, &rulings, &waiting, now);
            return self.settle(users.iter().filter_map(report).collect()).await;
        }
        let converged = Box::pin(self.converge(users, &rulings, loaded, full)).await;
        self.admin.note_answer(!matches!(converged, Err(Failure::Kafka(_))));
        match converged {
            Ok(mut reports) => {
                for report in &mut reports {
                    status::add_warnings(&mut report.status, &report.user, &rulings, now);
                    self.warn_if_unrecorded(report, now);
                }
                // A broker that is cut off from the controllers refuses for ever.
                if full && reports.iter().any(Report::is_refused) {
                    self.admin.ask_another().await;
                }
                self.settle(reports).await
            }
            Err(Failure::Kafka(error)) => {
                // A broker that accepts connections and never answers would be asked for ever.
                self.admin.ask_another().await;
                self.settle_unseen(users, &rulings).await?;
                Err(error.into())
            }
            Err(error) => Err(error),
        }
    }

    /// Whether a user was as its present spec says when it was seen last.
    fn stood(&self, user: &User) -> bool {
        !user.is_leaving
            && self.said(&user.resource).is_some_and(|said| {
                said.observed_generation == user.resource.metadata.generation
                    && said.conditions.iter().any(|c| c.type_ == READY && c.status != "False")
            })
    }

    /// Says how users stand while the brokers do not answer the operator. Clients may still use
    /// them: what was well stays so for a while.
    async fn settle_unseen(&mut self, users: &[User], rulings: &Rulings) -> Result<(), Failure> {
        let (now, silence) = (Timestamp::now(), self.admin.silence());
        let waiting = self.waiting();
        let unseen = waiting.clone().unseen_for(silence);
        let (stood, others): (Vec<&User>, Vec<&User>) =
            users.iter().partition(|user| self.stood(user));
        let report = |user: &User, health: &Health| Report::unasked(user, rulings, health, now);
        let mut reports: Vec<Report> =
            others.into_iter().filter_map(|user| report(user, &waiting)).collect();
        if silence >= UNSEEN_MAX {
            // Thousands of users may be affected, and may all be well again soon: each pass reports
            // only some.
            let news = stood.into_iter().filter_map(|user| report(user, &unseen));
            let news = news.filter(|report| self.says_something_new(report));
            reports.extend(news.take(REPORTED_MAX));
        }
        self.settle(reports).await
    }

    /// Writes what changed: the end of a resource, or its status.
    async fn settle(&mut self, reports: Vec<Report>) -> Result<(), Failure> {
        let saved = self.ledger.save().await;
        let mut reports = Report::by_resource(reports);
        reports.retain(|it| it.user.resource.uid().is_none_or(|uid| !self.gone.contains(&uid)));
        for report in &mut reports {
            let resource = &report.user.resource;
            ownership::carry(&mut report.status, resource, self.said(resource), &report.given_back);
        }
        let changed = reports.into_iter().filter(|report| self.says_something_new(report));
        let writes = changed.map(|report| {
            let api = self.context.api_of(&report.user.resource);
            let events = &self.context.events;
            let said = self.said(&report.user.resource);
            let before = said.map(|said| said.conditions.clone());
            let renewed = status::new_certificate(said, &report.status);
            async move {
                let resource = &*report.user.resource;
                if report.release {
                    let released = patch::finalizer(&api, resource, FINALIZER, false).await;
                    return (released.map(|_| ()), report);
                }
                let result = patch::status(&api, resource, &report.status).await;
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
        let writes: Vec<_> = writes.collect();
        let results: Vec<_> =
            futures::stream::iter(writes).buffer_unordered(WRITES).collect().await;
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

    fn says_something_new(&self, report: &Report) -> bool {
        if report.release {
            return has_finalizer(&report.user.resource);
        }
        let said = self.said(&report.user.resource);
        said.is_none_or(|said| !same(said, &report.status))
    }

    /// The status that was written last.
    fn said<'a>(&'a self, resource: &'a KafkaUser) -> Option<&'a KafkaUserStatus> {
        let written = resource.uid().and_then(|uid| self.written.get(&uid));
        written.or(resource.status.as_ref())
    }
}

#[cfg(test)]
mod tests;
