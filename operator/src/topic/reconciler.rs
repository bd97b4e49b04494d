//! Reconciles batches of KafkaTopics. [`crate::worker`] schedules the batches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_crds::cluster::{NodePool, Role};
use barnabas_crds::condition::READY;
use barnabas_crds::{KafkaTopic, KafkaTopicStatus};
use futures::StreamExt;
use futures::future::join;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::api::Api;
use kube::runtime::events::EventType;
use prometheus::{Histogram, IntGauge};

use super::apply::apply;
use super::observe::{Layout, Observed, moves, observe};
use super::plan;
use super::step::{Step, TRYING_AGAIN};
use super::unmanaged::{TenantTopics, claimed};
use super::validate::{Intent, Topic, superseded, validate};
use super::{FINALIZER, finalizer, status, tenancy};
use crate::condition::{self, Health, UNSEEN_MAX};
use crate::failure::Failure;
use crate::k8s::patch;
use crate::kafka::{self, Admin, Metadata};
use crate::key::Key;
use crate::managed::{Context, Member, Name};
use crate::metrics::Metrics;
use crate::tenant::{Amounts, Grant, Grants, Kind, Rulings, Used, rule};
use crate::worker::{REPORTED_MAX, Reconciler, ResyncPolicy, WRITES};

/// Reconciles the KafkaTopics of one cluster.
pub(crate) struct TopicReconciler {
    key: Key,
    context: Arc<Context<KafkaTopic>>,
    admin: Admin,
    /// Statuses as written last, by uid: the watch lags behind.
    written: BTreeMap<String, KafkaTopicStatus>,
    /// The topics of tenants, if they have limits.
    found: Option<TenantTopics>,
}

impl Reconciler for TopicReconciler {
    type Resource = KafkaTopic;

    const RESYNC: ResyncPolicy = ResyncPolicy { pause_factor: 0, retry_in_batches: true };

    fn new(key: Key, context: Arc<Context<KafkaTopic>>) -> Self {
        let admin = context.reach.admin(&key);
        context.tenants.note_topics(&context.members);
        Self { key, context, admin, written: BTreeMap::new(), found: None }
    }

    fn metrics(metrics: &Metrics) -> (&IntGauge, &Histogram) {
        (&metrics.topics, &metrics.topic_pass)
    }

    fn scope(&self) -> (&Key, &Context<KafkaTopic>) {
        (&self.key, &self.context)
    }

    async fn reconcile(
        &mut self,
        resources: &[Arc<KafkaTopic>],
        full: bool,
    ) -> Result<Vec<Name>, Failure> {
        let topics: Vec<Topic> = resources.iter().map(|resource| self.topic(resource)).collect();
        let topics = topics.as_slice();
        if full {
            let uids: BTreeSet<String> =
                topics.iter().filter_map(|topic| topic.resource.uid()).collect();
            self.written.retain(|uid, _| uids.contains(uid));
        }
        let rulings = self.rulings(topics, full).await;
        if topics.is_empty() {
            return Ok(Vec::new());
        }
        if !self.context.cluster_lives(&self.key) {
            let health = Health::reconciling(
                "WaitingForCluster",
                format!(
                    "there is no KafkaCluster {} in namespace {}",
                    self.key.cluster, self.key.namespace
                ),
            );
            self.settle_without_kafka(topics, (&health, &rulings), true).await?;
            return Ok(Vec::new());
        }
        if !self.context.cluster_serves(&self.key) {
            self.settle_without_kafka(topics, (&self.waiting(), &rulings), false).await?;
            return Ok(Vec::new());
        }
        let converged = self.converge(topics, &rulings).await;
        self.admin.note_answer(!matches!(converged, Err(Failure::Kafka(_))));
        match converged {
            Ok(outcomes) => {
                // A broker that is cut off from the controllers refuses for ever.
                if full && outcomes.iter().any(TopicReport::refused) {
                    self.admin.ask_another().await;
                }
                let unsettled = outcomes.iter().filter(|outcome| outcome.unsettled());
                let names = unsettled.map(|outcome| outcome.topic.resource.full_name()).collect();
                self.settle(outcomes).await?;
                Ok(names)
            }
            Err(Failure::Kafka(error)) => {
                let cluster = &self.key.cluster;
                tracing::debug!(cluster, %error, "kafka does not answer");
                // A broker that accepts connections and never answers would be asked for ever.
                self.admin.ask_another().await;
                self.settle_unseen(topics, &rulings).await?;
                Err(error.into())
            }
            Err(error) => Err(error),
        }
    }
}

impl TopicReconciler {
    fn topic(&self, resource: &Arc<KafkaTopic>) -> Topic {
        let mut topic = validate(resource);
        if let Some(written) = resource.uid().and_then(|uid| self.written.get(&uid)) {
            topic.adopted.clone_from(&written.topic_id);
        }
        topic
    }

    fn resources(&self) -> Vec<Arc<KafkaTopic>> {
        self.context.members_of(&self.key)
    }

    /// What KafkaTenants say about the topics of other namespaces.
    async fn rulings(&mut self, topics: &[Topic], full: bool) -> Rulings {
        let taken = topics.iter().map(|topic| &topic.resource);
        let elsewhere = self.context.elsewhere(&self.key, taken);
        if elsewhere.is_empty() {
            self.found = None;
            self.context.tenants.note(&self.key, Kind::Topics, Used::new());
            return Rulings::default();
        }
        let mut grants = self.context.grants(&self.key, &elsewhere).await;
        self.find(&grants, full).await;
        if self.found.is_none() {
            // Nobody knows yet how much is left of a limit.
            let is_limited =
                |grant: &Option<Grant>| grant.as_ref().is_some_and(Grant::has_limits_for_topics);
            grants.retain(|_, grant| !is_limited(grant));
        }
        let claimed = claimed(&self.resources(), &grants);
        let unclaimed = |grant: &Grant| {
            self.found.as_ref().map_or_else(Amounts::default, |it| it.unclaimed(grant, &claimed))
        };
        let has = |topic: &KafkaTopic| {
            let uses = |found: &TenantTopics| found.uses(topic.topic_name());
            self.found.as_ref().map(uses).unwrap_or_default()
        };
        let ask = |topic: &KafkaTopic, grant: &Grant| tenancy::ask(topic, grant, &has(topic));
        let state =
            |topic: &KafkaTopic| tenancy::state(topic, self.said(topic), has(topic).topics > 0);
        let mut rulings = rule(&elsewhere, grants, ask, state, unclaimed);
        self.context.tenants.note(&self.key, Kind::Topics, std::mem::take(&mut rulings.used));
        rulings
    }

    /// Looks for topics of tenants in Kafka, if there are limits that count them.
    async fn find(&mut self, grants: &Grants, full: bool) {
        if !grants.values().flatten().any(Grant::has_limits_for_topics) {
            self.found = None;
            return;
        }
        let is_due = full || self.found.is_none();
        let answers = self.context.cluster_serves(&self.key);
        if !is_due || !answers || self.context.trust(&self.key).is_err() {
            return;
        }
        match TenantTopics::read(&self.admin, grants).await {
            Ok(found) => self.found = Some(found),
            // The pass asks the same brokers next, and reports it if they do not answer.
            Err(error) => tracing::debug!(%error, "cannot count the topics of tenants"),
        }
    }

    fn layout(&self) -> Layout {
        let Some(cluster) = self.context.cluster(&self.key) else { return Layout::default() };
        let pools = cluster.spec.node_pools.iter();
        let brokers = pools.filter(|pool| pool.roles.contains(&Role::Broker));
        let ids = |pool: &NodePool| pool.first_node_id..pool.first_node_id + pool.replicas;
        Layout {
            pools: brokers.map(|pool| (pool.name.clone(), ids(pool).collect())).collect(),
            drained: cluster.drained(),
            throttled: cluster.spec.replication_throttle.is_some(),
        }
    }

    /// Brings Kafka in line with the topics, and says how each stands.
    async fn converge(
        &self,
        topics: &[Topic],
        rulings: &Rulings,
    ) -> Result<Vec<TopicReport>, Failure> {
        // Nodes with TLS would hang up on an operator that does not know of it yet.
        self.context.trust(&self.key)?;
        let uid = |topic: &KafkaTopic| topic.uid().unwrap_or_default();
        let apart = |uid: &str| rulings.foreign(uid).or_else(|| rulings.unknown(uid));
        let mut resources = self.resources();
        // One of which nothing is known may still own its topic: nobody takes that meanwhile.
        resources.retain(|resource| rulings.foreign(&uid(resource)).is_none());
        let superseded = superseded(&resources);
        // How a topic stands that this resource does not look after.
        let apart = |topic: &Topic| {
            let uid = uid(&topic.resource);
            apart(&uid).or_else(|| superseded.get(&uid).map(|owner| taken(topic, owner)))
        };
        let owned: Vec<&Topic> = topics.iter().filter(|topic| apart(topic).is_none()).collect();
        let mut observed = observe(&self.admin, &owned, self.layout()).await?;
        let mut steps: BTreeMap<String, Step> =
            owned.iter().map(|topic| (topic.name.clone(), plan::plan(topic, &observed))).collect();
        let refused = tenancy::refused(&owned, rulings);
        steps.extend(refused.clone());
        let (guarded, mut unmade) = self.guard(&owned, &steps).await?;
        unmade.extend(refused);
        steps.extend(unmade.clone());
        let requests = plan::gather(&steps);
        if requests != plan::Requests::default() {
            let planned = steps.clone();
            let changed = self.change(&owned, &mut observed, (steps, requests));
            steps = join(changed, self.report_changes(&owned, &planned)).await.0?;
            steps.extend(unmade);
        }
        let now = Timestamp::now();
        let outcome = |topic: &Topic| match apart(topic) {
            None => {
                let step = steps.get(&topic.name).cloned().unwrap_or(Step::Nothing);
                let status = status::status(topic, &observed, &step, now);
                let guarded = guarded.contains(&topic.name);
                let release = step == Step::Release;
                Some(TopicReport { topic: topic.clone(), release, guarded, status })
            }
            Some(_) if rulings.leaves(&*topic.resource, topic.adopted.is_some()) => None,
            Some(health) => {
                let status = status::unknown(topic, &health, now);
                let release = topic.intent != Intent::Exist && health.unseen.is_none();
                Some(TopicReport { topic: topic.clone(), release, guarded: false, status })
            }
        };
        Ok(topics.iter().filter_map(outcome).collect())
    }

    /// Sends the requests, and answers with what each topic still needs after them.
    async fn change(
        &self,
        owned: &[&Topic],
        observed: &mut Observed,
        (before, requests): (BTreeMap<String, Step>, plan::Requests),
    ) -> Result<BTreeMap<String, Step>, kafka::Error> {
        let refusals = apply(&self.admin, requests).await?;
        let names: Vec<String> = owned.iter().map(|topic| topic.name.clone()).collect();
        let Metadata { topics, brokers } = self.admin.metadata(&names).await?;
        (observed.topics, observed.brokers) = (topics, brokers);
        observed.moves = moves(&self.admin, owned, &observed.topics).await?;
        let mut steps = BTreeMap::new();
        for topic in owned {
            let step = if let Some(refusal) = refusals.get(&topic.name) {
                plan::refused(refusal, observed)
            } else {
                // A config that was not refused is taken for set. The next pass over all topics
                // compares it.
                observed.set(&topic.name, before.get(&topic.name));
                plan::plan(topic, observed)
            };
            steps.insert(topic.name.clone(), step);
        }
        Ok(steps)
    }

    /// Puts the finalizer on resources whose topic goes with them, before there is a topic: nothing
    /// would delete it if the resource went first. Answers with the names of those topics, and with
    /// what to do about those that must not be made: Kubernetes refuses the finalizer, or the
    /// resource is gone.
    async fn guard(
        &self,
        owned: &[&Topic],
        steps: &BTreeMap<String, Step>,
    ) -> kube::Result<(BTreeSet<String>, BTreeMap<String, Step>)> {
        let created = owned.iter().filter(|topic| {
            matches!(steps.get(&topic.name), Some(Step::Create(_)))
                && topic.finalizer_change(true) == Some(true)
        });
        let write = |topic: &&Topic| {
            let (resource, name) = (Arc::clone(&topic.resource), topic.name.clone());
            let api = self.context.api_of(&resource);
            async move { (name, patch::finalizer(&api, &*resource, FINALIZER, true).await) }
        };
        let writes: Vec<_> = created.map(write).collect();
        let mut writes = futures::stream::iter(writes).buffer_unordered(WRITES);
        let (mut guarded, mut unmade) = (BTreeSet::new(), BTreeMap::new());
        while let Some((name, written)) = writes.next().await {
            match written {
                Ok(true) => {
                    guarded.insert(name);
                }
                Ok(false) => {
                    unmade.insert(name, Step::Release);
                }
                Err(error) => {
                    unmade.insert(name, finalizer::refused(&patch::lasting(error)?));
                }
            }
        }
        Ok((guarded, unmade))
    }

    /// Counts and reports topics that go, or are set back to a spec that they had reached before.
    async fn report_changes(&self, topics: &[&Topic], steps: &BTreeMap<String, Step>) {
        let news = topics.iter().filter_map(|topic| {
            let (reason, note) = self.news(topic, steps.get(&topic.name)?)?;
            tracing::info!(topic = topic.name, reason, "{note}");
            Some(self.context.events.publish(&*topic.resource, EventType::Normal, reason, note))
        });
        futures::stream::iter(news.collect::<Vec<_>>()).for_each_concurrent(WRITES, |it| it).await;
    }

    fn news(&self, topic: &Topic, step: &Step) -> Option<(&'static str, &'static str)> {
        let before = topic.resource.status.as_ref().and_then(|status| status.observed_generation);
        let reached = before == topic.resource.metadata.generation && self.was_ready(topic);
        let note = match step {
            Step::Delete(_) => return Some(("Deleting", "deleting the topic and its records")),
            Step::Change { .. }
                if reached && self.was_at_rest(topic) && !plan::only_throttles(step) =>
            {
                "the topic was changed in Kafka: set back to the spec"
            }
            Step::Create(_) if reached => "the topic was deleted in Kafka: created again, empty",
            _ => return None,
        };
        self.context.metrics.drift_reverted.inc();
        Some(("DriftReverted", note))
    }

    fn was_ready(&self, topic: &Topic) -> bool {
        self.said(&topic.resource).is_some_and(|status| {
            status.conditions.iter().any(|c| c.type_ == READY && c.status == "True")
        })
    }

    /// Whether nothing was left to do: a change that takes several steps is no drift.
    fn was_at_rest(&self, topic: &Topic) -> bool {
        self.said(&topic.resource)
            .is_some_and(|status| status.conditions.iter().all(|c| c.type_ == READY))
    }

    /// Says how topics stand while the brokers do not answer the operator. Clients may still reach
    /// them: what was well stays so for a while.
    async fn settle_unseen(&mut self, topics: &[Topic], rulings: &Rulings) -> Result<(), Failure> {
        let silence = self.admin.silence();
        let (stood, others): (Vec<_>, Vec<_>) =
            topics.iter().cloned().partition(|topic| self.stood(topic));
        if silence >= UNSEEN_MAX {
            let health = self.waiting().unseen_for(silence);
            self.settle_without_kafka(&stood, (&health, rulings), false).await?;
        }
        self.settle_without_kafka(&others, (&self.waiting(), rulings), false).await
    }

    /// Whether a topic was as its present spec says when it was seen last.
    fn stood(&self, topic: &Topic) -> bool {
        topic.intent == Intent::Exist
            && self.said(&topic.resource).is_some_and(|said| {
                said.observed_generation == topic.resource.metadata.generation
                    && said.conditions.iter().any(|c| c.type_ == READY && c.status != "False")
            })
    }

    async fn settle_without_kafka(
        &mut self,
        topics: &[Topic],
        (health, rulings): (&Health, &Rulings),
        release: bool,
    ) -> Result<(), Failure> {
        let now = Timestamp::now();
        let outcome = |topic: &Topic| {
            let health = rulings.unasked(&*topic.resource, topic.adopted.is_some(), health)?;
            let goes = topic.intent == Intent::Release;
            Some(TopicReport {
                topic: topic.clone(),
                release: goes || (release && topic.intent == Intent::Delete),
                guarded: false,
                status: status::unknown(topic, &health, now),
            })
        };
        let mut reported = 0;
        let outcomes = topics.iter().filter_map(outcome).filter(|outcome| {
            if !self.stood(&outcome.topic) || !self.says_something_new(outcome) {
                return true;
            }
            // Thousands of topics may be affected, and may all be well again soon: each pass
            // reports only some.
            reported += 1;
            reported <= REPORTED_MAX
        });
        let outcomes = outcomes.collect();
        self.settle(outcomes).await
    }

    /// Writes what changed: finalizers first, then statuses.
    async fn settle(&mut self, outcomes: Vec<TopicReport>) -> Result<(), Failure> {
        let changed = outcomes.into_iter().filter(|outcome| self.says_something_new(outcome));
        let writes = changed.map(|outcome| {
            let api = self.context.api_of(&outcome.topic.resource);
            let events = &self.context.events;
            let before = self.said(&outcome.topic.resource).map(|said| said.conditions.clone());
            async move {
                let result = write(&api, &outcome).await;
                if result.is_ok() && !outcome.release {
                    let (resource, now) = (&*outcome.topic.resource, &outcome.status.conditions);
                    events.stall(resource, &before.unwrap_or_default(), now).await;
                }
                (result, outcome)
            }
        });
        let results: Vec<_> = futures::stream::iter(writes.collect::<Vec<_>>())
            .buffer_unordered(WRITES)
            .collect()
            .await;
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

    fn says_something_new(&self, outcome: &TopicReport) -> bool {
        if outcome.release {
            return outcome.topic.has_finalizer();
        }
        let said = self.said(&outcome.topic.resource);
        outcome.finalizer_change().is_some() || said.is_none_or(|said| !same(said, &outcome.status))
    }

    /// The status that was written last.
    fn said<'a>(&'a self, resource: &'a KafkaTopic) -> Option<&'a KafkaTopicStatus> {
        let written = resource.uid().and_then(|uid| self.written.get(&uid));
        written.or(resource.status.as_ref())
    }
}

/// How a resource stands whose topic another one looks after.
fn taken(topic: &Topic, owner: &str) -> Health {
    let message = format!(
        "topic {} belongs to KafkaTopic {owner}, which is older: delete this resource, or set \
         another topicName in a new one",
        topic.name
    );
    Health::stalled("TopicTaken", message)
}

/// How a topic stands after a pass.
struct TopicReport {
    topic: Topic,
    /// Whether the resource may go.
    release: bool,
    /// Whether the resource got the finalizer in this pass.
    guarded: bool,
    status: KafkaTopicStatus,
}

impl TopicReport {
    /// As [`Topic::finalizer_change`]; what is released loses the finalizer.
    fn finalizer_change(&self) -> Option<bool> {
        if self.release {
            return Some(false);
        }
        let change = self.topic.finalizer_change(self.status.topic_id.is_some());
        change.filter(|wanted| !(*wanted && self.guarded))
    }

    /// Whether Kafka needs no more than a moment.
    fn unsettled(&self) -> bool {
        !self.release && self.status.conditions.iter().any(|c| c.type_ == "Reconciling")
    }

    /// Whether Kafka refused a step that it may take later.
    fn refused(&self) -> bool {
        self.status.conditions.iter().any(|condition| condition.reason == TRYING_AGAIN)
    }
}

/// Whether two statuses say the same; when they began to is left aside.
fn same(a: &KafkaTopicStatus, b: &KafkaTopicStatus) -> bool {
    let timeless = |status: &KafkaTopicStatus| {
        let conditions = condition::timeless(&status.conditions);
        KafkaTopicStatus { conditions, ..status.clone() }
    };
    timeless(a) == timeless(b)
}

async fn write(api: &Api<KafkaTopic>, outcome: &TopicReport) -> kube::Result<()> {
    let resource = &*outcome.topic.resource;
    if let Some(wanted) = outcome.finalizer_change() {
        patch::finalizer(api, resource, FINALIZER, wanted).await?;
    }
    if outcome.release {
        return Ok(());
    }
    patch::status(api, resource, &outcome.status).await
}

#[cfg(test)]
mod tests;
