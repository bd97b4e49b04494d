//! One Kafka cluster's users: passes over what changed, and over everything now and then.

mod report;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::condition::READY;
use barnabas_crds::{KafkaCluster, KafkaUser, KafkaUserStatus};
use futures::StreamExt;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt;
use kube::runtime::events::EventType;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until, timeout_at};

use self::report::{Report, same, taken};
use super::apply::apply;
use super::claims::{self, Rival, Thing};
use super::credentials::{Credentials, compute};
use super::handover::{hand_over, lessons};
use super::observe::observe;
use super::plan::{self, Observed, Requests};
use super::secrets::{AllPrepared, Known, Secrets, Site};
use super::step::{Change, Step, TRYING_AGAIN, gives};
use super::validate::{User, users};
use super::{FINALIZER, access, groups, status, tenancy};
use crate::condition::{Health, UNSEEN_MAX};
use crate::failure::{Failure, Outage};
use crate::kafka::Admin;
use crate::key::Key;
use crate::member::{Context, Member, Name};
use crate::tenant::{Amounts, Grant, Kind, Rulings, never_gets_its_name, rule};
use crate::write;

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
    /// Resources that got the finalizer, by uid, for the same reason.
    adopted: BTreeSet<String>,
    /// Resources of other namespaces that look after a user, by uid, as they were last.
    tenants: BTreeMap<String, Arc<KafkaUser>>,
}

impl Worker {
    /// A worker of a cluster.
    #[must_use]
    pub(super) fn new(key: Key, context: Arc<Context<KafkaUser>>) -> Self {
        let admin = context.reach.admin(&key);
        let (secrets, written, adopted, tenants) = Default::default();
        Self { key, context, admin, secrets, written, adopted, tenants }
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
            let users = self.take(&mut dirty, full);
            let timer = self.context.metrics.user_pass.start_timer();
            let outcome = self.pass(&users, full).await;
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
                dirty.extend(users.iter().map(|user| user.resource.full_name()));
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

    /// The users of the next pass: all, or as many of the changed ones as one pass takes.
    fn take(&mut self, dirty: &mut BTreeSet<Name>, full: bool) -> Vec<User> {
        if full {
            for name in std::mem::take(dirty) {
                let uid = self.context.member(&self.key, &name).and_then(|resource| resource.uid());
                self.secrets.forget(&uid.unwrap_or_default());
            }
            let all = self.context.members_of(&self.key);
            let gone = self.gone(&all);
            return self.users(all, gone);
        }
        let mut resources = Vec::new();
        while resources.len() < PASS_MAX {
            let Some(name) = dirty.pop_first() else { break };
            resources.extend(self.context.member(&self.key, &name));
        }
        self.users(resources, Vec::new())
    }

    /// Resources of other namespaces that went without the operator, as if they were being deleted
    /// now: a tenant that takes the finalizer away must not keep a user that no rule holds for.
    fn gone(&mut self, present: &[Arc<KafkaUser>]) -> Vec<Arc<KafkaUser>> {
        if self.tenants.is_empty() {
            return Vec::new();
        }
        let uids: BTreeSet<String> = present.iter().filter_map(|resource| resource.uid()).collect();
        let mut gone = Vec::new();
        for (uid, resource) in self.tenants.iter().filter(|(uid, _)| !uids.contains(*uid)) {
            let mut resource = (**resource).clone();
            resource.metadata.deletion_timestamp = Some(Time(Timestamp::now()));
            self.adopted.insert(uid.clone());
            gone.push(Arc::new(resource));
        }
        gone
    }

    /// The users of resources, and of those that are gone. What another resource has is marked.
    fn users(&self, resources: Vec<Arc<KafkaUser>>, gone: Vec<Arc<KafkaUser>>) -> Vec<User> {
        let rival = |resource: Arc<KafkaUser>, is_gone: bool| {
            let is_adopted = self.is_adopted(&resource);
            let claims = claims::claims(&resource, self.said(&resource), is_adopted);
            Rival { resource, claims, is_gone }
        };
        let mut own: Vec<Rival> = resources.into_iter().map(|it| rival(it, false)).collect();
        own.extend(gone.into_iter().map(|it| rival(it, true)));
        let things: BTreeSet<&Thing> =
            own.iter().flat_map(|own| &own.claims).map(|claim| &claim.thing).collect();
        let uids: BTreeSet<Option<String>> = own.iter().map(|own| own.resource.uid()).collect();
        let mut others = self.context.members_of(&self.key);
        others.retain(|resource| !uids.contains(&resource.uid()));
        let others = others.into_iter().map(|it| rival(it, false));
        let others: Vec<Rival> = others
            .filter(|other| other.claims.iter().any(|claim| things.contains(&claim.thing)))
            .collect();
        let rivals = own.iter().chain(&others);
        let lost = claims::lost(rivals.filter(|rival| !never_gets_its_name(&rival.resource)));
        own.iter().flat_map(|own| users(&own.resource, &own.claims, &lost)).collect()
    }

    /// Notes that a resource of another namespace looks after a user.
    fn note_tenant(&mut self, report: &Report) {
        let resource = &report.user.resource;
        let has = |status: &KafkaUserStatus| {
            status.service_accounts == report.status.service_accounts
                && status.groups == report.status.groups
        };
        let known = resource.uid().and_then(|uid| self.tenants.get(&uid)?.status.as_ref());
        let is_new = known.is_none_or(|known| !has(known));
        if is_new && resource.is_elsewhere() && report.status.secret_name.is_some() {
            let status = Some(report.status.clone());
            let noted = KafkaUser { status, ..(**resource).clone() };
            self.tenants.insert(resource.uid().unwrap_or_default(), Arc::new(noted));
        }
    }

    /// Whether a resource has the finalizer.
    fn is_adopted(&self, resource: &KafkaUser) -> bool {
        resource.finalizers().iter().any(|finalizer| finalizer == FINALIZER)
            || resource.uid().is_some_and(|uid| self.adopted.contains(&uid))
    }

    /// What KafkaTenants say about the users of other namespaces.
    async fn rulings(&self, users: &[User]) -> Rulings {
        let taken = users.iter().map(|user| &user.resource);
        let elsewhere = self.context.elsewhere(&self.key, taken);
        let grants = self.context.grants(&self.key, &elsewhere).await;
        let state = |user: &KafkaUser| tenancy::state(user, self.is_adopted(user), self.said(user));
        let unclaimed = |_: &Grant| Amounts::default();
        let mut rulings = rule(&elsewhere, grants, tenancy::ask, state, unclaimed);
        self.context.tenants.note(&self.key, Kind::Users, std::mem::take(&mut rulings.used));
        let resources: Vec<_> = users.iter().map(|user| Arc::clone(&user.resource)).collect();
        let (client, all) = (&self.context.client, (resources.as_slice(), elsewhere.as_slice()));
        self.context.tenants.reserve_names(client, &self.key, all, &mut rulings).await;
        rulings
    }

    /// One pass.
    async fn pass(&mut self, users: &[User], full: bool) -> Result<(), Failure> {
        if full {
            let uids: BTreeSet<String> =
                users.iter().filter_map(|user| user.resource.uid()).collect();
            self.written.retain(|uid, _| uids.contains(uid));
            self.adopted.retain(|uid| uids.contains(uid));
            self.secrets.retain(&uids);
        }
        let rulings = self.rulings(users).await;
        if users.is_empty() {
            return Ok(());
        }
        let now = Timestamp::now();
        if !self.context.cluster_lives(&self.key) {
            let (cluster, namespace) = (&self.key.cluster, &self.key.namespace);
            let message = format!("there is no KafkaCluster {cluster} in namespace {namespace}");
            let health = Health::reconciling("WaitingForCluster", message);
            let report = |user: &User| {
                let report = Report::unasked(user, &rulings, &health, now)?;
                Some(Report { release: user.is_leaving, ..report })
            };
            return self.settle(users.iter().filter_map(report).collect()).await;
        }
        if !self.context.cluster_serves(&self.key) {
            let waiting = self.waiting();
            let report = |user: &User| Report::unasked(user, &rulings, &waiting, now);
            return self.settle(users.iter().filter_map(report).collect()).await;
        }
        let converged = self.converge(users, &rulings, full).await;
        self.admin.note_answer(!matches!(converged, Err(Failure::Kafka(_))));
        match converged {
            Ok(mut reports) => {
                for report in &mut reports {
                    status::add_warnings(&mut report.status, &report.user, &rulings, now);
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

    /// Brings Kafka in line with the users, and says how each stands.
    async fn converge(
        &mut self,
        users: &[User],
        rulings: &Rulings,
        full: bool,
    ) -> Result<Vec<Report>, Failure> {
        // How a user stands that this resource does not look after.
        let apart = |user: &User| {
            let uid = user.resource.uid().unwrap_or_default();
            let unknown = rulings.unknown(&uid).filter(|_| !user.is_leaving);
            let stranger = unknown.or_else(|| tenancy::stranger(user, rulings));
            stranger.or_else(|| user.owner.as_ref().map(|owner| taken(user, owner)))
        };
        let owned: Vec<&User> = users.iter().filter(|user| apart(user).is_none()).collect();
        let (refused, granted): (Vec<&User>, Vec<&User>) =
            owned.iter().copied().partition(|user| tenancy::refusal(user, rulings).is_some());
        let cluster = self.context.cluster(&self.key).ok_or(Failure::Early)?;
        let trust = self.context.trust(&self.key)?;
        let site = Site { cluster: &cluster, trust: &trust };
        let observed = observe(&self.admin, &owned).await?;
        let client = &self.context.client;
        let prepared =
            self.secrets.prepare((client, site), &firsts(&granted), &observed, full).await?;
        let mut steps = self.plan(&granted, &observed, &prepared, &cluster);
        let usurped =
            |user: &&User| Some((user.name.clone(), tenancy::usurped(user, &observed, rulings)?));
        steps.extend(granted.iter().filter_map(usurped));
        let credentials = compute(lessons(&prepared, &steps));
        self.adopt(&granted, &mut steps).await?;
        self.note(&granted, &observed, &mut steps).await?;
        hand_over((&self.context.client, &self.admin), &prepared, &mut steps).await?;
        self.report_drift(&granted, &steps).await;
        let revoke = |user: &&User| (user.name.clone(), tenancy::revoke(user, &observed, rulings));
        steps.extend(refused.iter().map(revoke));
        let known: BTreeMap<String, Known> = prepared
            .iter()
            .filter_map(|(name, prepared)| Some((name.clone(), prepared.as_ref().ok()?.known())))
            .collect();
        self.change(&owned, &mut steps, credentials).await?;
        for user in granted.iter().filter(|user| steps.get(&user.name) == Some(&Step::Nothing)) {
            if let Some(known) = known.get(&user.name) {
                self.secrets.remember(user, *known);
            }
        }
        let refusal = |user: &&User| Some((user.name.clone(), tenancy::refusal(user, rulings)?));
        steps.extend(refused.iter().filter_map(refusal));
        let now = Timestamp::now();
        let mut listeners = cluster.spec.listeners.iter();
        let open = listeners.find(|listener| listener.authentication.is_none());
        let open = open.map(|listener| listener.name.as_str());
        let report = |user: &User| match apart(user) {
            None => {
                let step = steps.get(&user.name).unwrap_or(&Step::Nothing);
                let facts = (open, self.secrets.expires(user));
                Some(Report::after(user, step, &observed, facts, now))
            }
            Some(_) if rulings.leaves(&*user.resource, user.is_known) => None,
            Some(health) => Some(Report::apart(user, &health, now)),
        };
        Ok(users.iter().filter_map(report).collect())
    }

    fn plan(
        &self,
        users: &[&User],
        observed: &Observed,
        prepared: &AllPrepared,
        cluster: &KafkaCluster,
    ) -> BTreeMap<String, Step> {
        let step = |user: &User| {
            let type_ = user.resource.spec.authentication.type_;
            match (access::listener(cluster, type_), prepared.get(&user.name)) {
                (Err(message), _) if !user.is_leaving => Step::stall(access::NO_LISTENER, message),
                (_, Some(Err(step))) => step.clone(),
                (_, Some(Ok(prepared))) => plan::plan(user, observed, prepared.expected()),
                (_, None) => plan::plan(user, observed, self.secrets.expected(user)),
            }
        };
        users.iter().map(|user| (user.name.clone(), step(user))).collect()
    }

    /// Puts the finalizer on resources before their users get anything: nobody would take it back
    /// if the resource went first.
    async fn adopt(
        &mut self,
        users: &[&User],
        steps: &mut BTreeMap<String, Step>,
    ) -> kube::Result<()> {
        let adopts =
            |user: &&User| gives(steps.get(&user.name)) && !self.is_adopted(&user.resource);
        let due: Vec<&User> = users.iter().copied().filter(adopts).collect();
        let writes = firsts(&due).into_iter().map(|user| {
            let resource = Arc::clone(&user.resource);
            let api = self.context.api_of(&resource);
            async move {
                let written = write::finalizer(&api, &*resource, FINALIZER, true).await;
                (resource.uid(), written)
            }
        });
        let writes: Vec<_> = writes.collect();
        let mut writes = futures::stream::iter(writes).buffer_unordered(WRITES);
        while let Some((uid, written)) = writes.next().await {
            let step = match written {
                Ok(true) => {
                    self.adopted.extend(uid);
                    continue;
                }
                // The resource is gone.
                Ok(false) => Step::Release,
                Err(error) => {
                    let words = write::lasting(error)?;
                    let message = format!(
                        "the resource needs a finalizer, or the user would outlive it, and \
                         Kubernetes refuses that: {words}. Allow it"
                    );
                    Step::stall("FinalizerRefused", message)
                }
            };
            let own = due.iter().filter(|user| user.resource.uid() == uid);
            steps.extend(own.map(|user| (user.name.clone(), step.clone())));
        }
        Ok(())
    }

    /// Has statuses say what their resources are about to get, if a later spec may not name it any
    /// more: otherwise nobody would know of it.
    async fn note(
        &mut self,
        users: &[&User],
        observed: &Observed,
        steps: &mut BTreeMap<String, Step>,
    ) -> kube::Result<()> {
        let mut all: BTreeMap<String, (Arc<KafkaUser>, BTreeSet<Thing>)> = BTreeMap::new();
        let stays = |user: &&&User| user.resource.metadata.deletion_timestamp.is_none();
        for user in users.iter().filter(stays) {
            let gives = !user.is_leaving && gives(steps.get(&user.name));
            let uid = user.resource.uid().unwrap_or_default();
            let (_, has) =
                all.entry(uid).or_insert_with(|| (Arc::clone(&user.resource), BTreeSet::new()));
            if gives || user.is_adopted {
                has.insert(Thing::User(user.name.clone()));
            }
            if gives {
                let ids = groups::held(&user.groups, &observed.groups);
                has.extend(ids.map(|id| Thing::Group(id.clone())));
            }
        }
        let writes = all.into_iter().filter_map(|(uid, (resource, has))| {
            let status = claims::ahead(&resource, self.said(&resource), &has)?;
            let api = self.context.api_of(&resource);
            Some(async move {
                let written = write::status(&api, &*resource, &status).await;
                (uid, written.map(|()| status))
            })
        });
        let writes: Vec<_> = writes.collect();
        let mut writes = futures::stream::iter(writes).buffer_unordered(WRITES);
        while let Some((uid, written)) = writes.next().await {
            let error = match written {
                Ok(status) => {
                    self.written.insert(uid, status);
                    continue;
                }
                Err(error) => error,
            };
            // The users of other resources get theirs.
            let words = write::lasting(error)?;
            let message = format!("Kubernetes refuses the status of the resource: {words}");
            let wait = Step::Wait { reason: TRYING_AGAIN, message };
            let own = users.iter().filter(|user| user.resource.uid().as_ref() == Some(&uid));
            let own = own.filter(|user| !user.is_leaving);
            steps.extend(own.map(|user| (user.name.clone(), wait.clone())));
        }
        Ok(())
    }

    /// Sends the requests, and notes what each user still needs after them.
    async fn change(
        &self,
        users: &[&User],
        steps: &mut BTreeMap<String, Step>,
        credentials: impl Future<Output = Credentials>,
    ) -> Result<(), Failure> {
        let requests = plan::gather(steps);
        if requests == Requests::default() {
            return Ok(());
        }
        let refusals = apply(&self.admin, requests, credentials.await).await?;
        for user in users {
            let Some(step) = steps.get_mut(&user.name) else { continue };
            if !matches!(step, Step::Change(_)) {
                continue;
            }
            // What was not refused is taken for done. The next pass over all users compares it.
            *step = match refusals.get(&user.name) {
                Some(refusal) => plan::refused(refusal),
                None if user.is_leaving => Step::Release,
                None => Step::Nothing,
            };
        }
        Ok(())
    }

    /// Reports users that somebody else has changed, and that are set back.
    async fn report_drift(&self, users: &[&User], steps: &BTreeMap<String, Step>) {
        let drifted = users.iter().filter(|user| {
            let Some(Step::Change(change)) = steps.get(&user.name) else { return false };
            // A new password comes from its Secret, and ends the old one, at once or by a rotation.
            let authentication = &user.resource.spec.authentication;
            let rotates =
                authentication.rotation.is_some() || authentication.password_from.is_some();
            let dropped = if rotates { change.dropped.clone() } else { BTreeSet::new() };
            let own = Change { password: change.password, dropped, ..Change::default() };
            self.stood(user) && *change != own
        });
        let news = drifted.map(|user| {
            let (reason, note) =
                ("DriftReverted", "the user was changed in Kafka: set back to the spec");
            tracing::info!(user = user.name, reason, "{note}");
            self.context.metrics.drift_reverted.inc();
            self.context.events.publish(&*user.resource, EventType::Normal, reason, note)
        });
        futures::stream::iter(news.collect::<Vec<_>>()).for_each_concurrent(WRITES, |it| it).await;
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
        let mut reports = Report::by_resource(reports);
        for report in &mut reports {
            let resource = &report.user.resource;
            claims::carry(&mut report.status, resource, self.said(resource), &report.given_back);
        }
        for report in reports.iter().filter(|report| !report.release) {
            self.note_tenant(report);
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
                    let released = write::finalizer(&api, resource, FINALIZER, false).await;
                    return (released.map(|_| ()), report);
                }
                let result = write::status(&api, resource, &report.status).await;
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
        let mut failed = None;
        for (result, report) in results {
            match result {
                Ok(()) => {
                    let uid = report.user.resource.uid().unwrap_or_default();
                    if report.release {
                        self.tenants.remove(&uid);
                    }
                    self.written.insert(uid, report.status);
                }
                Err(error) => failed = Some(error),
            }
        }
        failed.map_or(Ok(()), |error| Err(error.into()))
    }

    fn says_something_new(&self, report: &Report) -> bool {
        if report.release {
            return self.is_adopted(&report.user.resource);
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

/// One user of each resource, of those that are to stay.
fn firsts<'a>(users: &[&'a User]) -> Vec<&'a User> {
    let mut seen = BTreeSet::new();
    let stay = users.iter().copied().filter(|user| !user.is_leaving);
    stay.filter(|user| seen.insert(user.resource.uid())).collect()
}

#[cfg(test)]
mod tests;
