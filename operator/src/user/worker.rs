//! One Kafka cluster's users: passes over what changed, and over everything now and then.

mod converge;
mod records;
mod report;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::condition::READY;
use barnabas_crds::{KafkaUser, KafkaUserStatus};
use futures::StreamExt;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::events::EventType;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until, timeout_at};

use self::records::has_finalizer;
use self::report::{Report, same};
use super::ledger::Ledger;
use super::ownership::{self, Rival, Thing};
use super::secrets::Secrets;
use super::validate::{User, users};
use super::{FINALIZER, status, tenancy};
use crate::condition::{Health, UNSEEN_MAX};
use crate::failure::{Failure, Outage};
use crate::k8s::patch;
use crate::kafka::Admin;
use crate::key::Key;
use crate::managed::{Context, Member, Name};
use crate::tenant::{Amounts, Grant, Kind, Rulings, rule};

/// How often everything is compared with Kafka: drift is reverted within this and a pass.
const FULL_PASS_EVERY: Duration = Duration::from_secs(3);
/// A pass over everything takes at most one part of so many of the time.
const FULL_PASS_SHARE: u32 = 20;
/// How late a pass over everything may be when there is news all the time.
const FULL_PASS_LATE_MAX: Duration = Duration::from_secs(10);
/// How long after a failure a pass is repeated.
const RETRY: Duration = Duration::from_secs(1);
/// Most users of a pass over changes, so that the first are ready early.
const PASS_MAX: usize = 500;
/// Most users that a pass says are no longer well because of their cluster.
const REPORTED_MAX: usize = 100;
/// Resources that are written at the same time.
const WRITES: usize = 16;

/// Looks after one cluster's users. Ends when `changed` is closed.
pub(super) struct Worker {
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

impl Worker {
    /// A worker of a cluster.
    #[must_use]
    pub(super) fn new(key: Key, context: Arc<Context<KafkaUser>>) -> Self {
        let admin = context.reach.admin(&key);
        let ledger = Ledger::new(context.client.clone(), key.clone());
        let (secrets, written, gone, unconfirmed) = Default::default();
        Self { key, context, admin, secrets, written, ledger, gone, unconfirmed }
    }

    /// Works on the names that come through `changed`.
    pub(super) async fn run(mut self, mut changed: mpsc::UnboundedReceiver<Name>) {
        let mut dirty = BTreeSet::new();
        let mut full_pass_at = Instant::now();
        let mut outage = Outage::default();
        while !changed.is_closed() {
            if dirty.is_empty() {
                tokio::select! {
                    name = changed.recv() => match name {
                        Some(name) => { dirty.insert(name); }
                        None => return,
                    },
                    () = sleep_until(full_pass_at) => {}
                }
            }
            // What came during the last pass makes one pass.
            while let Ok(name) = changed.try_recv() {
                dirty.insert(name);
            }
            // Changed resources go first, unless the pass over all users is too late already.
            let late = full_pass_at + FULL_PASS_LATE_MAX;
            let begun = Instant::now();
            let full = begun >= if dirty.is_empty() { full_pass_at } else { late };
            let resources = self.take(&mut dirty, full);
            let timer = self.context.metrics.user_pass.start_timer();
            let outcome = Box::pin(self.pass(&resources, full)).await;
            timer.observe_duration();
            let Err(error) = outcome else {
                if full {
                    let pause = FULL_PASS_EVERY.max(begun.elapsed() * FULL_PASS_SHARE);
                    full_pass_at = Instant::now() + pause;
                }
                outage = Outage::default();
                continue;
            };
            self.failed(&error, &mut outage);
            if !full {
                dirty.extend(resources.iter().map(|resource| resource.full_name()));
            }
            let until = Instant::now() + error.asked_to_wait().unwrap_or_default().max(RETRY);
            while let Ok(news) = timeout_at(until, changed.recv()).await {
                let Some(name) = news else { return };
                dirty.insert(name);
            }
        }
    }

    fn failed(&self, error: &Failure, outage: &mut Outage) {
        self.context.metrics.failures.with_label_values(&["KafkaUser"]).inc();
        if outage.note(error) {
            let (cluster, namespace) = (&self.key.cluster, &self.key.namespace);
            tracing::warn!(cluster, namespace, %error, "pass over users failed");
        }
    }

    /// The resources of the next pass: all, or as many of the changed ones as one pass takes.
    fn take(&mut self, dirty: &mut BTreeSet<Name>, full: bool) -> Vec<Arc<KafkaUser>> {
        if full {
            for name in std::mem::take(dirty) {
                let uid = self.context.member(&self.key, &name).and_then(|resource| resource.uid());
                self.secrets.forget(&uid.unwrap_or_default());
            }
            return self.context.members_of(&self.key);
        }
        let mut resources = Vec::new();
        while resources.len() < PASS_MAX {
            let Some(name) = dirty.pop_first() else { break };
            resources.extend(self.context.member(&self.key, &name));
        }
        resources
    }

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

    /// One pass.
    async fn pass(&mut self, resources: &[Arc<KafkaUser>], full: bool) -> Result<(), Failure> {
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

    fn waiting(&self) -> Health {
        let message = format!("waiting for the brokers of KafkaCluster {}", self.key.cluster);
        Health::reconciling("WaitingForCluster", message)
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
