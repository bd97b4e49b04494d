//! Reconciles batches of KafkaTopics. [`crate::worker`] schedules the batches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_crds::condition::READY;
use barnabas_crds::config::defaults::SCHEMAS_TOPIC;
use barnabas_crds::{KafkaTopic, KafkaTopicStatus};
use futures::StreamExt;
use futures::future::join;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::api::Api;
use kube::runtime::events::EventType;
use prometheus::{Histogram, IntGauge};

use super::adoption::{self, Creations};
use super::apply::apply;
use super::observe::{Layout, ObservedTopics, moves, observe};
use super::plan;
use super::requirements::requirements;
use super::step::TopicStep;
use super::unmanaged::{TenantTopics, claimed};
use super::usage::{UsageReporter, carry_over};
use super::validate::{Intent, Topic, claimants, is_paused, superseded, validate};
use super::{FINALIZER, finalizer, status, tenancy};
use crate::condition::{self, Health, UNOBSERVED_MAX};
use crate::failure::ReconcileError;
use crate::k8s::patch;
use crate::k8s::requests::concurrently;
use crate::kafka::{self, Admin, Metadata};
use crate::key::ClusterKey;
use crate::managed::{ManagedResource, Name, WorkerContext};
use crate::metrics::Metrics;
use crate::placement::requirements::Requirements;
use crate::reason::Reason;
use crate::tenant::{
    Amounts, ClaimState, Grant, Grants, TenancyDecisions, UsageByTenant, UsageKind, check_tenancy,
};
use crate::worker::{REPORTED_MAX, Reconciler, ResyncPolicy};

/// Reconciles the KafkaTopics of one cluster.
pub(crate) struct TopicReconciler {
    key: ClusterKey,
    context: Arc<WorkerContext<KafkaTopic>>,
    admin: Admin,
    /// The last written statuses by UID, because the watch cache lags.
    written: BTreeMap<String, KafkaTopicStatus>,
    /// The topics of tenants, if they have limits.
    tenant_topics: Option<TenantTopics>,
    /// The node pools of tenants' prefixes, as of the last resync.
    prefixes: Requirements,
    usage: UsageReporter,
    creations: Creations,
}

impl Reconciler for TopicReconciler {
    type Resource = KafkaTopic;

    const RESYNC: ResyncPolicy = ResyncPolicy { is_paced: true, retry_in_batches: true };

    fn new(key: ClusterKey, context: Arc<WorkerContext<KafkaTopic>>) -> Self {
        let admin = context.connections.admin(&key);
        context.tenants.set_topics(&context.members);
        Self {
            key,
            context,
            admin,
            written: BTreeMap::new(),
            tenant_topics: None,
            prefixes: Requirements::new(),
            usage: UsageReporter::default(),
            creations: Creations::default(),
        }
    }

    fn metrics(metrics: &Metrics) -> (&IntGauge, &Histogram) {
        (&metrics.topics, &metrics.topic_duration)
    }

    fn scope(&self) -> (&ClusterKey, &WorkerContext<KafkaTopic>) {
        (&self.key, &self.context)
    }

    fn listed(context: &WorkerContext<KafkaTopic>, scope: Option<&str>, scopes: &[Option<String>]) {
        context.connections.requirements().mark_listed(scope, scopes);
    }

    /// The cluster controller plans no moves until a resync has published the requirements.
    fn is_resync_urgent(&self) -> bool {
        self.context.cluster_serves(&self.key)
            && self.context.connections.requirements().get(&self.key).is_none()
    }

    async fn reconcile(
        &mut self,
        resources: &[Arc<KafkaTopic>],
        full: bool,
    ) -> Result<Vec<Name>, ReconcileError> {
        let mut topics: Vec<Topic> =
            resources.iter().map(|resource| self.topic(resource)).collect();
        if full {
            self.retain(&topics);
        }
        // Read before the first wait, so that no step rests on a cluster that was not observed.
        let trust = self.context.trust(&self.key).map(drop);
        let is_complete = full
            && trust.is_ok()
            && self.context.connections.requirements().is_listed(&self.key)
            && !self.context.tenants.is_starting();
        let decisions = self.decisions(&topics, full).await;
        self.confine(&mut topics, &decisions.grants, full).await;
        let topics = topics.as_slice();
        if topics.is_empty() {
            self.publish(Requirements::new(), is_complete);
            return Ok(Vec::new());
        }
        let deletes = topics.iter().any(|topic| topic.intent == Intent::Delete);
        if !self.context.cluster_exists(&self.key)
            || deletes && self.context.preserves_data(&self.key).await?
        {
            let health = Health::reconciling(
                Reason::WaitingForCluster,
                format!(
                    "there is no KafkaCluster {} in namespace {}",
                    self.key.cluster, self.key.namespace
                ),
            );
            self.report_without_kafka(topics, &health, &decisions, true).await?;
            return Ok(Vec::new());
        }
        if !self.context.cluster_serves(&self.key) {
            self.report_without_kafka(topics, &self.waiting(), &decisions, false).await?;
            return Ok(Vec::new());
        }
        // Wait for the TLS config: nodes with TLS close plaintext connections.
        trust?;
        let converged = self.converge(topics, &decisions, is_complete).await;
        self.admin.record_observation(!matches!(converged, Err(ReconcileError::Kafka(_))));
        match converged {
            Ok(mut outcomes) => {
                Box::pin(self.report_adoptions(&outcomes)).await;
                self.add_usage(&mut outcomes, full);
                // A broker partitioned from the controllers would reject requests indefinitely.
                if full && outcomes.iter().any(TopicReport::is_retrying) {
                    self.admin.switch_broker().await;
                }
                let needs_requeue = outcomes.iter().filter(|outcome| outcome.needs_requeue());
                let names =
                    needs_requeue.map(|outcome| outcome.topic.resource.full_name()).collect();
                self.write_reports(outcomes).await?;
                Ok(names)
            }
            Err(ReconcileError::Kafka(error)) => {
                let cluster = &self.key.cluster;
                tracing::debug!(cluster, %error, "Kafka request failed");
                // Switch brokers, in case this one accepts connections but never responds.
                self.admin.switch_broker().await;
                self.report_unreachable(topics, &decisions).await?;
                Err(error.into())
            }
            Err(error) => Err(error),
        }
    }
}

impl TopicReconciler {
    #[cfg(test)]
    pub(crate) fn with_admin(self, admin: Admin) -> Self {
        Self { admin, ..self }
    }

    fn topic(&self, resource: &Arc<KafkaTopic>) -> Topic {
        let mut topic = validate(resource);
        if let Some(status) = self.last_status(resource) {
            topic.recall(status);
        }
        topic
    }

    /// Forgets the resources that are not among `all`.
    fn retain(&mut self, all: &[Topic]) {
        let uids: BTreeSet<String> = all.iter().filter_map(|topic| topic.resource.uid()).collect();
        self.written.retain(|uid, _| uids.contains(uid));
        self.creations.retain(&uids);
    }

    fn resources(&self) -> Vec<Arc<KafkaTopic>> {
        self.context.members_of(&self.key)
    }

    /// Checks cross-namespace topics against their grants.
    async fn decisions(&mut self, topics: &[Topic], full: bool) -> TenancyDecisions {
        let taken = topics.iter().map(|topic| &topic.resource);
        let tenant_resources = self.context.cross_namespace(&self.key, taken);
        if tenant_resources.is_empty() {
            self.tenant_topics = None;
            self.context.tenants.record_usage(&self.key, UsageKind::Topics, UsageByTenant::new());
            return TenancyDecisions::default();
        }
        let mut grants = self.context.grants(&self.key, &tenant_resources).await;
        let recounts = full || tenant_resources.iter().any(|it| self.needs_recount(it));
        self.load_tenant_topics(&grants, recounts).await;
        if self.tenant_topics.is_none() {
            // Usage is not known yet, so limits cannot be checked.
            let is_limited =
                |grant: &Option<Grant>| grant.as_ref().is_some_and(Grant::has_limits_for_topics);
            grants.retain(|_, grant| !is_limited(grant));
        }
        let claimed = claimed(&self.resources(), &grants);
        let unclaimed = |grant: &Grant| {
            self.tenant_topics
                .as_ref()
                .map_or_else(Amounts::default, |it| it.unclaimed(grant, &claimed))
        };
        let usage_of = |topic: &KafkaTopic| {
            let uses = |found: &TenantTopics| found.uses(topic.topic_name());
            self.tenant_topics.as_ref().map_or_default(uses)
        };
        let defaults = self.context.cluster(&self.key).map(|it| it.broker_configs());
        let defaults = defaults.unwrap_or_default();
        let grant_request = |topic: &KafkaTopic, grant: &Grant| {
            tenancy::grant_request(topic, grant, &usage_of(topic), &defaults)
        };
        let state = |topic: &KafkaTopic| {
            let held = usage_of(topic);
            match tenancy::state(topic, self.last_status(topic), held.topics > 0) {
                ClaimState::Changing => ClaimState::Holding(held),
                state => state,
            }
        };
        let mut decisions =
            check_tenancy(&tenant_resources, &self.key, grants, grant_request, state, unclaimed);
        self.context.tenants.record_usage(
            &self.key,
            UsageKind::Topics,
            std::mem::take(&mut decisions.used),
        );
        if !self.context.cluster_exists(&self.key) {
            decisions.report_missing(&self.key);
        }
        decisions
    }

    /// A paused topic is charged its actual size, which a lowered spec no longer shows.
    fn needs_recount(&self, topic: &KafkaTopic) -> bool {
        let observed = || self.last_status(topic).and_then(|it| it.observed_generation);
        is_paused(topic) && observed() != topic.metadata.generation
    }

    /// Applies the node pools and replication bounds of tenants.
    async fn confine(&mut self, topics: &mut [Topic], grants: &Grants, full: bool) {
        let layout = self.layout();
        for topic in topics {
            if let Some(Some(grant)) = topic.resource.namespace().and_then(|it| grants.get(&it)) {
                tenancy::confine(topic, grant, &layout);
            }
        }
        if !full {
            return;
        }
        let (tenants, client) = (&self.context.tenants, &self.context.client);
        let all = tenants.store.state();
        self.prefixes.clear();
        if all.iter().any(|it| !it.spec.pools.is_empty() || !it.spec.default_pools.is_empty()) {
            let selected = Box::pin(tenants.selected(client, &self.key, BTreeSet::new())).await;
            self.prefixes = tenancy::prefix_requirements(&selected, &layout);
        }
    }

    /// Lists tenants' topics in Kafka, if any limit applies to them.
    async fn load_tenant_topics(&mut self, grants: &Grants, recounts: bool) {
        if !grants.values().flatten().any(Grant::has_limits_for_topics) {
            self.tenant_topics = None;
            return;
        }
        let is_due = recounts || self.tenant_topics.is_none();
        let is_serving = self.context.cluster_serves(&self.key);
        if !is_due || !is_serving || self.context.trust(&self.key).is_err() {
            return;
        }
        match TenantTopics::read(&self.admin, grants).await {
            Ok(found) => self.tenant_topics = Some(found),
            // The reconciliation queries the same brokers next and reports any failure.
            Err(error) => tracing::debug!(%error, "failed to count tenant topics"),
        }
    }

    /// Protects the Schema Registry's topic, which a KafkaTopic may have created for another
    /// registry. Changing its configs or deleting it would lose the schemas.
    fn reserved(&self, topic: &Topic) -> Option<Health> {
        let message = "the Schema Registry manages this topic: delete this resource, which keeps \
                       the topic";
        (topic.name == SCHEMAS_TOPIC && self.context.cluster(&self.key)?.has_registry())
            .then(|| Health::stalled(Reason::InternalTopic, message))
    }

    fn layout(&self) -> Layout {
        let Some(cluster) = self.context.cluster(&self.key) else { return Layout::default() };
        Layout {
            pools: cluster.pools(),
            retiring: cluster.retiring_pools(),
            drained: cluster.drained(),
            machines: cluster.machines(),
            defaults: cluster.topic_defaults(),
        }
    }

    /// Hands requirements to the cluster controller. `is_complete` is whether they cover all
    /// KafkaTopics.
    fn publish(&self, mut topics: Requirements, is_complete: bool) {
        topics.extend(self.prefixes.clone());
        if self.context.cluster_exists(&self.key) {
            self.context.connections.requirements().publish(&self.key, topics, is_complete);
        }
    }

    /// Converges Kafka to the specs and returns a report per topic.
    async fn converge(
        &self,
        topics: &[Topic],
        decisions: &TenancyDecisions,
        is_complete: bool,
    ) -> Result<Vec<TopicReport>, ReconcileError> {
        let uid = |topic: &KafkaTopic| topic.uid().unwrap_or_default();
        let excluded = |uid: &str| decisions.foreign(uid).or_else(|| decisions.unknown(uid));
        let mut resources = claimants(self.resources(), topics);
        // A resource with an unknown grant keeps ownership of its topic.
        resources.retain(|resource| decisions.foreign(&uid(resource)).is_none());
        let superseded = superseded(&resources);
        // The health of a resource that does not manage its topic.
        let excluded = |topic: &Topic| {
            let uid = uid(&topic.resource);
            excluded(&uid)
                .or_else(|| self.reserved(topic))
                .or_else(|| superseded.get(&uid).map(|owner| conflict_health(topic, owner)))
        };
        let owned: Vec<&Topic> = topics.iter().filter(|topic| excluded(topic).is_none()).collect();
        let mut observed = observe(&self.admin, &owned, self.layout()).await?;
        let mut steps: BTreeMap<String, TopicStep> =
            owned.iter().map(|topic| (topic.name.clone(), plan::plan(topic, &observed))).collect();
        let rejected = tenancy::rejected(&owned, decisions);
        steps.extend(rejected.clone());
        let (finalizer_added, mut blocked) = self.add_finalizers(&owned, &steps).await?;
        blocked.extend(rejected);
        steps.extend(blocked.clone());
        self.publish(requirements(topics, &steps, decisions, &superseded), is_complete);
        let requests = plan::gather(&steps);
        let planned = steps.clone();
        if requests == plan::Requests::default() {
            self.report_changes(&owned, &steps).await;
        } else {
            let changed = self.change(&owned, &mut observed, steps, requests);
            steps = join(changed, self.report_changes(&owned, &planned)).await.0?;
            steps.extend(blocked);
        }
        let now = Timestamp::now();
        let outcome = |topic: &Topic| match excluded(topic) {
            None => {
                let step = steps.get(&topic.name).cloned().unwrap_or(TopicStep::Nothing);
                let status = status::status(topic, &observed, &step, now);
                let finalizer_added = finalizer_added.contains(&topic.name);
                let release = step == TopicStep::Release;
                let is_created = matches!(planned.get(&topic.name), Some(TopicStep::Create(_)))
                    && !matches!(step, TopicStep::Stall { .. });
                let report = TopicReport::new(topic, release, status);
                Some(TopicReport { finalizer_added, is_created, ..report })
            }
            Some(_) if decisions.keeps_status(&*topic.resource, topic.taken_over_id.is_some()) => {
                None
            }
            Some(health) => {
                let status = status::unknown(topic, &health, now);
                let release = topic.intent != Intent::Exist && health.unobserved.is_none();
                Some(TopicReport::new(topic, release, status))
            }
        };
        Ok(topics.iter().filter_map(outcome).collect())
    }

    async fn report_adoptions(&mut self, reports: &[TopicReport]) {
        let mut adopted = Vec::new();
        for report in reports {
            if self.creations.is_adoption(&report.topic, &report.status, report.is_created) {
                adopted.push(&report.topic);
            }
        }
        adoption::report(&self.context, &self.key, &adopted).await;
    }

    /// Sends the requests and returns each topic's remaining step.
    async fn change(
        &self,
        owned: &[&Topic],
        observed: &mut ObservedTopics,
        before: BTreeMap<String, TopicStep>,
        requests: plan::Requests,
    ) -> Result<BTreeMap<String, TopicStep>, kafka::Error> {
        let rejections = apply(&self.admin, requests).await?;
        let names: Vec<String> = owned.iter().map(|topic| topic.name.clone()).collect();
        let Metadata { topics, brokers } = self.admin.metadata(&names).await?;
        (observed.topics, observed.brokers) = (topics, brokers);
        observed.moves = moves(&self.admin, owned, &observed.topics).await?;
        let mut steps = BTreeMap::new();
        for topic in owned {
            let step = if let Some(rejection) = rejections.get(&topic.name) {
                plan::rejected(rejection, observed)
            } else {
                // Assume that accepted configs are set. The next full resync verifies them.
                observed.set(&topic.name, before.get(&topic.name));
                plan::plan(topic, observed)
            };
            steps.insert(topic.name.clone(), step);
        }
        Ok(steps)
    }

    /// Adds the finalizer before creating a topic with `deletionPolicy: Delete`, so that the topic
    /// cannot be orphaned. Returns the topics that got it, and replacement steps for those that
    /// must not be created because the finalizer was rejected or the resource is gone.
    async fn add_finalizers(
        &self,
        owned: &[&Topic],
        steps: &BTreeMap<String, TopicStep>,
    ) -> kube::Result<(BTreeSet<String>, BTreeMap<String, TopicStep>)> {
        let created = owned.iter().filter(|topic| {
            matches!(steps.get(&topic.name), Some(TopicStep::Create(_)))
                && topic.finalizer_change(true) == Some(true)
        });
        let write = |topic: &&Topic| {
            let (resource, name) = (Arc::clone(&topic.resource), topic.name.clone());
            let api = self.context.api_of(&resource);
            async move { (name, patch::finalizer(&api, &*resource, FINALIZER, true).await) }
        };
        let mut writes = concurrently(created.map(write));
        let (mut finalizer_added, mut blocked) = (BTreeSet::new(), BTreeMap::new());
        while let Some((name, written)) = writes.next().await {
            match written {
                Ok(true) => {
                    finalizer_added.insert(name);
                }
                Ok(false) => {
                    blocked.insert(name, TopicStep::Release);
                }
                Err(error) => {
                    blocked.insert(name, finalizer::rejected(&patch::permanent_rejection(error)?));
                }
            }
        }
        Ok((finalizer_added, blocked))
    }

    /// Publishes Events for deletions and reverted drift, and counts the drift.
    async fn report_changes(&self, topics: &[&Topic], steps: &BTreeMap<String, TopicStep>) {
        let events = topics.iter().filter_map(|topic| {
            let (reason, note) = self.event_for(topic, steps.get(&topic.name)?)?;
            tracing::info!(topic = topic.name, reason, "{note}");
            Some(self.context.events.publish(&*topic.resource, EventType::Normal, reason, note))
        });
        concurrently(events).collect::<()>().await;
    }

    fn event_for(&self, topic: &Topic, step: &TopicStep) -> Option<(&'static str, &'static str)> {
        let before = topic.resource.status.as_ref().and_then(|status| status.observed_generation);
        let was_applied = before == topic.resource.metadata.generation && self.was_ready(topic);
        let note = match step {
            TopicStep::Delete(_) => {
                return Some(("Deleting", "deleting the topic and its records"));
            }
            TopicStep::Change { .. }
                if was_applied && self.was_converged(topic) && !plan::only_throttles(step) =>
            {
                "the topic was changed in Kafka; reverted to the spec"
            }
            TopicStep::Create(_) if was_applied => {
                "the topic was deleted in Kafka; recreated it empty"
            }
            _ => return None,
        };
        self.context.metrics.drift_reverted.inc();
        Some(("DriftReverted", note))
    }

    fn was_ready(&self, topic: &Topic) -> bool {
        self.last_status(&topic.resource).is_some_and(|status| {
            status.conditions.iter().any(|c| c.type_ == READY && c.status == "True")
        })
    }

    /// Whether the topic had converged. A multi-step change is not drift.
    fn was_converged(&self, topic: &Topic) -> bool {
        self.last_status(&topic.resource)
            .is_some_and(|status| status.conditions.iter().all(|c| c.type_ == READY))
    }

    /// Updates statuses while the brokers are unreachable. Clients may still reach them, so ready
    /// topics stay ready for a grace period.
    async fn report_unreachable(
        &mut self,
        topics: &[Topic],
        decisions: &TenancyDecisions,
    ) -> Result<(), ReconcileError> {
        let outage_duration = self.admin.unresponsive_for();
        let (was_in_sync, others): (Vec<_>, Vec<_>) =
            topics.iter().cloned().partition(|topic| self.was_in_sync(topic));
        if outage_duration >= UNOBSERVED_MAX {
            let health = self.waiting().unobserved_for(outage_duration);
            self.report_without_kafka(&was_in_sync, &health, decisions, false).await?;
        }
        self.report_without_kafka(&others, &self.waiting(), decisions, false).await
    }

    /// Whether the topic matched its current spec when last observed.
    fn was_in_sync(&self, topic: &Topic) -> bool {
        topic.intent == Intent::Exist
            && self.last_status(&topic.resource).is_some_and(|last_status| {
                last_status.observed_generation == topic.resource.metadata.generation
                    && last_status
                        .conditions
                        .iter()
                        .any(|c| c.type_ == READY && c.status != "False")
            })
    }

    async fn report_without_kafka(
        &mut self,
        topics: &[Topic],
        health: &Health,
        decisions: &TenancyDecisions,
        release: bool,
    ) -> Result<(), ReconcileError> {
        let now = Timestamp::now();
        let outcome = |topic: &Topic| {
            let health = decisions.health_without_kafka(
                &*topic.resource,
                topic.taken_over_id.is_some(),
                health,
            )?;
            let is_released = topic.intent == Intent::Release;
            let release = is_released || (release && topic.intent == Intent::Delete);
            Some(TopicReport::new(topic, release, status::unknown(topic, &health, now)))
        };
        let mut reported = 0;
        let outcomes = topics.iter().filter_map(outcome).filter(|outcome| {
            if !self.was_in_sync(&outcome.topic) || !self.needs_write(outcome) {
                return true;
            }
            // Limit writes per reconciliation: thousands of topics may be affected and recover
            // soon.
            reported += 1;
            reported <= REPORTED_MAX
        });
        let outcomes = outcomes.collect();
        self.write_reports(outcomes).await
    }

    /// Adds the last reported usage to the statuses. A full resync also updates it.
    fn add_usage(&mut self, outcomes: &mut [TopicReport], full: bool) {
        for outcome in &mut *outcomes {
            carry_over(&mut outcome.status, self.last_status(&outcome.topic.resource));
        }
        if full {
            let statuses = outcomes.iter_mut().filter_map(|outcome| {
                Some((outcome.topic.resource.creation_timestamp()?.0, &mut outcome.status))
            });
            let usage = self.context.connections.usage().get(&self.key);
            self.usage.update(statuses, &usage, Timestamp::now());
        }
    }

    /// Writes what changed: finalizers first, then statuses.
    async fn write_reports(&mut self, outcomes: Vec<TopicReport>) -> Result<(), ReconcileError> {
        let changed = outcomes.into_iter().filter(|outcome| self.needs_write(outcome));
        let writes = changed.map(|outcome| {
            let api = self.context.api_of(&outcome.topic.resource);
            let events = &self.context.events;
            let before = self
                .last_status(&outcome.topic.resource)
                .map(|last_status| last_status.conditions.clone());
            async move {
                let result = write(&api, &outcome).await;
                if result.is_ok() && !outcome.release {
                    let (resource, now) = (&*outcome.topic.resource, &outcome.status.conditions);
                    events.stall(resource, &before.unwrap_or_default(), now).await;
                }
                (result, outcome)
            }
        });
        let results: Vec<_> = concurrently(writes).collect().await;
        let mut failed = None;
        for (result, outcome) in results {
            match result {
                Ok(()) => {
                    let uid = outcome.topic.resource.uid().unwrap_or_default();
                    self.written.insert(uid, outcome.status);
                }
                Err(error) => failed = Some(error),
            }
        }
        failed.map_or(Ok(()), |error| Err(error.into()))
    }

    fn needs_write(&self, outcome: &TopicReport) -> bool {
        if outcome.release {
            return outcome.topic.has_finalizer();
        }
        let last_status = self.last_status(&outcome.topic.resource);
        outcome.finalizer_change().is_some()
            || last_status.is_none_or(|last_status| !is_same_status(last_status, &outcome.status))
    }

    /// The status that was written last, if it describes this cluster.
    fn last_status<'a>(&'a self, resource: &'a KafkaTopic) -> Option<&'a KafkaTopicStatus> {
        let written = resource.uid().and_then(|uid| self.written.get(&uid));
        // The worker of another cluster has written a later one if the resource was away.
        let stored = resource.status.as_ref();
        let latest = stored.and_then(|it| it.observed_generation);
        let last = written.filter(|it| it.observed_generation >= latest).or(stored);
        last.filter(|it| !resource.has_left(it.cluster_ref.as_ref()))
    }
}

/// The health of a resource whose topic is managed by another resource.
fn conflict_health(topic: &Topic, owner: &str) -> Health {
    let message = format!(
        "topic {} belongs to KafkaTopic {owner}, which claimed it first: delete this resource, or \
         recreate it with a different topicName",
        topic.name
    );
    Health::stalled(Reason::TopicTaken, message)
}

/// The result of reconciling one topic.
struct TopicReport {
    topic: Topic,
    /// Whether to remove the finalizer so that deletion can complete.
    release: bool,
    /// Whether the finalizer was added in this reconciliation.
    finalizer_added: bool,
    /// Whether this reconciliation requested the topic's creation, and Kafka did not refuse it.
    is_created: bool,
    status: KafkaTopicStatus,
}

impl TopicReport {
    fn new(topic: &Topic, release: bool, status: KafkaTopicStatus) -> Self {
        Self { topic: topic.clone(), release, finalizer_added: false, is_created: false, status }
    }

    /// Like [`Topic::finalizer_change`], but a released resource loses the finalizer.
    fn finalizer_change(&self) -> Option<bool> {
        if self.release {
            return Some(false);
        }
        let change = self.topic.finalizer_change(self.status.topic_id.is_some());
        change.filter(|desired| !(*desired && self.finalizer_added))
    }

    /// Whether the topic is still reconciling and should be requeued.
    fn needs_requeue(&self) -> bool {
        !self.release && self.status.conditions.iter().any(|c| c.type_ == "Reconciling")
    }

    /// Whether Kafka rejected a step with a transient error.
    fn is_retrying(&self) -> bool {
        self.status.conditions.iter().any(|condition| condition.reason == Reason::TryingAgain)
    }
}

/// Whether two statuses are equal, ignoring transition times.
fn is_same_status(a: &KafkaTopicStatus, b: &KafkaTopicStatus) -> bool {
    let timeless = |status: &KafkaTopicStatus| {
        let conditions = condition::without_transition_times(&status.conditions);
        KafkaTopicStatus { conditions, ..status.clone() }
    };
    timeless(a) == timeless(b)
}

async fn write(api: &Api<KafkaTopic>, outcome: &TopicReport) -> kube::Result<()> {
    let resource = &*outcome.topic.resource;
    if let Some(desired) = outcome.finalizer_change() {
        patch::finalizer(api, resource, FINALIZER, desired).await?;
    }
    if outcome.release {
        return Ok(());
    }
    patch::status_in(api, resource, resource.cluster_ref(), &outcome.status).await
}

#[cfg(test)]
mod tests;
