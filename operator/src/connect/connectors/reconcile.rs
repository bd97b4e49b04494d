//! One round over the KafkaConnectors and KafkaMirrors of a KafkaConnect.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use barnabas_connect_client::{ConnectClient, Connector};
use barnabas_crds::connect::ConnectNames;
use barnabas_crds::connector::{ConnectorStatus, TargetState};
use barnabas_crds::{KafkaConnector, KafkaMirror, KafkaMirrorStatus};
use jiff::{SignedDuration, Timestamp};
use kube::runtime::events::EventType;
use kube::{Resource, ResourceExt};

use super::desired::{self, Desired};
use super::lag::{self, Found, LagSampler, MirrorCheck, Sample};
use super::report::{Member, Statuses};
use super::session::{Listing, Session};
use super::sync::ValueSync;
use super::{findings, gate, guard, mirror};
use crate::condition::Health;
use crate::connect::context::{Context, Members};
use crate::connect::owned::Parent;
use crate::connect::runtime::{Availability, Runtime};
use crate::connect::topics;
use crate::kafka::MirrorTarget;
use crate::reason::Reason;

/// Interval between rounds at rest, and while something changes.
const AT_REST: Duration = Duration::from_secs(5);
const IN_PROGRESS: Duration = Duration::from_secs(1);
/// How long after the last step the rounds stay frequent.
const WATCHFUL: SignedDuration = SignedDuration::from_secs(10);
/// How long statuses keep their values while Connect cannot be asked.
const OUTAGE_MAX: SignedDuration = SignedDuration::from_secs(20);
/// How often the KafkaTopics of a working mirror are checked.
const TOPICS_RESYNC: SignedDuration = SignedDuration::from_secs(60);
/// Maximum number of resources of each kind per KafkaConnect.
const MEMBERS_MAX: usize = 1000;

/// Reconciles the connectors of one KafkaConnect.
pub(in crate::connect) struct Connectors<'a> {
    context: &'a Context,
    names: ConnectNames,
    /// With the UID of its KafkaConnect.
    session: Option<(Option<String>, Session)>,
    connectors: Statuses<KafkaConnector>,
    mirrors: Statuses<KafkaMirror>,
    sampler: LagSampler,
    /// When the topics of each mirror, by UID, were last seen to exist.
    topics_checked_at: BTreeMap<String, Timestamp>,
    failing_since: Option<Timestamp>,
    busy_at: Option<Timestamp>,
    /// Selects the worker to ask. Changes only after a failure: workers can lag behind each other.
    worker_index: usize,
}

/// The result of a round.
pub(in crate::connect) struct Round {
    /// The time until the next round.
    pub next: Duration,
    /// Whether a worker did not respond.
    pub has_lost_worker: bool,
}

/// The resources of one kind, each with its connectors.
type Requests<K> = Vec<(Arc<K>, Vec<Desired>)>;

impl<'a> Connectors<'a> {
    pub(in crate::connect) fn new(context: &'a Context, names: ConnectNames) -> Self {
        Self {
            context,
            names,
            session: None,
            connectors: Statuses::default(),
            mirrors: Statuses::default(),
            sampler: LagSampler::default(),
            topics_checked_at: BTreeMap::new(),
            failing_since: None,
            busy_at: None,
            worker_index: 0,
        }
    }

    pub(in crate::connect) async fn reconcile(
        &mut self,
        members: &Members,
        availability: &Availability,
        now: Timestamp,
    ) -> Round {
        self.connectors.retain(&members.connectors);
        self.mirrors.retain(&members.mirrors);
        let mut has_lost_worker = false;
        let name = self.names.name.clone();
        let result = match availability {
            Availability::Unknown => return Round { next: AT_REST, has_lost_worker },
            Availability::Missing => {
                self.session = None;
                let message = format!(
                    "KafkaConnect {name} does not exist in this namespace: create it, or recreate \
                     this resource with another connectRef"
                );
                Err(Health::stalled(Reason::ConnectNotFound, message))
            }
            Availability::Pending(cluster) => {
                let hibernation = self.context.hibernation(cluster);
                Err(hibernation.unwrap_or_else(|| waiting(&name, "has no workers yet")))
            }
            Availability::Created(runtime) => {
                let ran = Box::pin(self.run(members, runtime, &mut has_lost_worker, now)).await;
                ran.map_err(|health| {
                    let hibernation = self.context.hibernation(&runtime.cluster);
                    hibernation.filter(|_| health.stalled.is_none()).unwrap_or(health)
                })
            }
        };
        match result {
            Ok(()) => self.failing_since = None,
            Err(health) => self.report_outage(members, &health, now).await,
        }
        let is_watchful = self.busy_at.is_some_and(|at| now.duration_since(at) < WATCHFUL);
        Round { next: if is_watchful { IN_PROGRESS } else { AT_REST }, has_lost_worker }
    }

    async fn run(
        &mut self,
        members: &Members,
        runtime: &Runtime,
        has_lost_worker: &mut bool,
        now: Timestamp,
    ) -> Result<(), Health> {
        let (context, client) = (self.context, &self.context.client);
        let index = self.worker_index.checked_rem(runtime.workers.len());
        let Some(worker) = index.map(|index| &runtime.workers[index].client) else {
            // Revoked values leave the pods even if no worker responds.
            let session = Self::load(&mut self.session, context, &self.names, runtime, now).await?;
            session.sync.values.revoke(runtime);
            session.sync.write(client, now).await?;
            return Err(waiting(&self.names.name, "has no ready worker"));
        };
        let connectors =
            requests(&members.connectors, |it| vec![desired::of_connector(it, runtime)]);
        let mut mirrors = requests(&members.mirrors, |it| mirror::connectors(it, runtime));
        self.sampler.collect();
        self.guard(&mut mirrors, runtime);
        Box::pin(self.ensure_topics(&mut mirrors, runtime, now)).await;

        let session =
            &mut *Self::load(&mut self.session, context, &self.names, runtime, now).await?;
        let wanted = all_desired(&connectors, &mirrors).flat_map(Desired::references).collect();
        session.sync.read(client, &wanted, runtime, now).await;
        drop(wanted);
        session.sync.write(client, now).await?;
        let mut listing = worker.connectors().await.map_err(|error| {
            (*has_lost_worker, self.worker_index) = (true, self.worker_index.wrapping_add(1));
            waiting(&self.names.name, &format!("does not list its connectors: {error}"))
        })?;
        gate::hide_failures(&mut listing);
        let live = listing.values().map(|connector| &connector.config);
        session.sync.values.expire(live.chain(session.jobs.configs()), now);
        if session.jobs.configs().any(|config| !session.sync.is_visible(config)) {
            session.sync.probe(client, &runtime.workers, now).await;
        }
        let pass = Pass { context, listing: &listing, runtime, sampler: &self.sampler, now };
        let discoveries = pass.discoveries(&mirrors, &self.mirrors);
        let all = all_desired(&connectors, &mirrors).chain(&discoveries);
        session.begin(&all.map(|it| it.name.as_str()).collect(), &listing, runtime, now);
        self.sampler.start(now, |sampler| {
            let pass = Pass { context, listing: &listing, runtime, sampler, now };
            pass.samples(&connectors, &mirrors, &self.mirrors, session, worker)
        });

        let pass = Pass { context, listing: &listing, runtime, sampler: &self.sampler, now };
        pass.await_checks(&mut mirrors, &self.mirrors);
        for desired in &discoveries {
            // The source connector reports the problems of the config, which is the same.
            session.reconcile(desired, &ConnectorStatus::default(), &listing, runtime, now);
        }
        pass.run(session, &connectors, &mut self.connectors).await;
        pass.run(session, &mirrors, &mut self.mirrors).await;
        let Session { jobs, sync, .. } = &mut *session;
        let prepare = |config: &_| sync.is_visible(config).then(|| sync.values.redactor(config))?;
        jobs.start(worker, prepare, now);
        if session.jobs.is_busy(now) || session.is_settling() {
            self.busy_at = Some(now);
        }
        Ok(())
    }

    /// Replaces the last measurement of a connector.
    #[cfg(test)]
    pub(super) fn set_sample(&mut self, connector: &str, found: Found, now: Timestamp) {
        self.sampler.replace(connector, found, now);
    }

    /// The session of the current KafkaConnect. A recreated one gets a new session.
    async fn load<'s>(
        slot: &'s mut Option<(Option<String>, Session)>,
        context: &Context,
        names: &ConnectNames,
        runtime: &Runtime,
        now: Timestamp,
    ) -> Result<&'s mut Session, Health> {
        let uid = runtime.connect.uid();
        let session = if let Some((_, session)) = slot.take().filter(|(owner, _)| *owner == uid) {
            session
        } else {
            let (parent, name) = (Parent::from(&*runtime.connect), names.values_secret());
            Session::new(ValueSync::load(&context.client, parent, name, now).await?)
        };
        Ok(&mut slot.insert((uid, session)).1)
    }

    /// Stops the mirrors that [`guard::check`] rejects.
    fn guard(&mut self, mirrors: &mut Requests<KafkaMirror>, runtime: &Runtime) {
        for (mirror, connectors) in mirrors {
            let (status, name) = (self.mirrors.of(mirror), mirror.source_connector());
            if status.observed_generation != mirror.metadata.generation {
                self.sampler.forget(name.clone());
            }
            let found = (self.sampler.last(&name), self.sampler.copies(&name));
            let Some(health) = guard::check(mirror, &status, found, runtime.cluster_id.as_deref())
            else {
                continue;
            };
            for desired in connectors {
                (desired.state, desired.config) =
                    (TargetState::Stopped, Err(health.clone().into()));
            }
        }
    }

    /// Holds back the configs of mirrors whose internal topics do not exist yet.
    async fn ensure_topics(
        &mut self,
        mirrors: &mut Requests<KafkaMirror>,
        runtime: &Runtime,
        now: Timestamp,
    ) {
        self.topics_checked_at.retain(|_, at| now.duration_since(*at) < TOPICS_RESYNC);
        for (mirror, connectors) in mirrors {
            let uid = mirror.uid().unwrap_or_default();
            if self.topics_checked_at.contains_key(&uid)
                || connectors.iter().any(|it| it.config.is_err())
            {
                continue;
            }
            let (parent, internal) =
                (Parent::from(&**mirror), mirror::internal_topics(mirror, runtime));
            let cluster = &runtime.connect.spec.cluster_ref;
            match topics::ensure(&self.context.client, &parent, cluster, &internal).await {
                Ok(()) => drop(self.topics_checked_at.insert(uid, now)),
                Err(health) => {
                    connectors.iter_mut().for_each(|it| it.config = Err(health.clone().into()));
                }
            }
        }
    }

    /// A short outage, such as a worker's restart, changes only the statuses of changed resources.
    async fn report_outage(&mut self, members: &Members, health: &Health, now: Timestamp) {
        let since = *self.failing_since.get_or_insert(now);
        let is_brief = health.stalled.is_none() && now.duration_since(since) < OUTAGE_MAX;
        for connector in &members.connectors {
            let observed = self.connectors.of(connector).observed_generation;
            if !is_brief || observed != connector.metadata.generation {
                self.connectors.write_unobserved(self.context, connector, health, now).await;
            }
        }
        for mirror in &members.mirrors {
            let (status, generation) = (self.mirrors.of(mirror), mirror.metadata.generation);
            // A measurement from before the outage may belong to an earlier spec.
            self.sampler.forget(mirror.source_connector());
            // Another reason would release a mirror that the guard has stopped.
            let held = guard::check(mirror, &status, (None, None), None);
            let health = held.as_ref().unwrap_or(health);
            if !is_brief || status.observed_generation != generation {
                self.mirrors.write_unobserved(self.context, mirror, health, now).await;
            }
        }
    }
}

/// Plans and reports the resources of one kind.
struct Pass<'a> {
    context: &'a Context,
    listing: &'a Listing,
    runtime: &'a Runtime,
    sampler: &'a LagSampler,
    now: Timestamp,
}

impl Pass<'_> {
    /// The discovery connectors of the mirrors whose sources the operator cannot or may not list.
    fn discoveries(
        &self,
        mirrors: &Requests<KafkaMirror>,
        statuses: &Statuses<KafkaMirror>,
    ) -> Vec<Desired> {
        let needed = mirrors.iter().filter_map(|(mirror, connectors)| {
            let source = connectors.first().filter(|it| it.state == TargetState::Running)?;
            let (status, live) = (statuses.of(mirror), self.listing.get(&source.name));
            let is_needed = !guard::may_measure_early(mirror, &status, &self.runtime.scope)
                || guard::may_skip_measurement(mirror, &status, live);
            (is_needed && source.config.is_ok()).then(|| gate::discovery(mirror, source))
        });
        needed.collect()
    }

    fn samples(
        &self,
        connectors: &Requests<KafkaConnector>,
        mirrors: &Requests<KafkaMirror>,
        statuses: &Statuses<KafkaMirror>,
        session: &Session,
        worker: &ConnectClient,
    ) -> Vec<Sample> {
        let (listing, runtime, connections) =
            (self.listing, self.runtime, &self.context.connections);
        let client = Arc::new(connections.lag(&runtime.cluster));
        let names: BTreeSet<&String> =
            connectors.iter().flat_map(|it| &it.1).map(|it| &it.name).collect();
        let live = listing.iter().filter(|(name, _)| names.contains(name));
        let sinks = live.filter_map(|(name, live)| lag::of_sink(name, live, &client, runtime));
        let of_mirrors = mirrors.iter().map(|(mirror, desired)| {
            match self.check(mirror, desired, &statuses.of(mirror)) {
                Some(check) => lag::of_mirror(mirror, check, worker, &session.sync.values, runtime),
                None => (mirror.source_connector(), Box::pin(ready(Found::default())) as _),
            }
        });
        sinks.chain(of_mirrors).collect()
    }

    /// A mirror is measured while it has tasks for the requested source, which shows that the
    /// workers can reach it too, or if [`guard::may_measure_early`] allows it.
    fn check(
        &self,
        mirror: &KafkaMirror,
        desired: &[Desired],
        status: &KafkaMirrorStatus,
    ) -> Option<MirrorCheck> {
        let (listing, runtime, name) = (self.listing, self.runtime, mirror.source_connector());
        let (live, connections) = (listing.get(&name)?, &self.context.connections);
        let has_tasks =
            |it: &Connector| !it.tasks.is_empty() && mirror::has_address(mirror, &it.config);
        let has_discovery = listing.get(&mirror.discovery_connector()).is_some_and(has_tasks);
        let is_early = guard::may_measure_early(mirror, status, &runtime.scope)
            && desired
                .first()
                .is_some_and(|it| it.config.is_ok() && it.state != TargetState::Stopped);
        if !(is_early || has_discovery || has_tasks(live)) {
            return None;
        }
        let admin = connections.admin(&runtime.cluster);
        let target = MirrorTarget {
            has_discovery,
            // A connector can outlive its KafkaMirror if that is recreated at once.
            is_resuming: live.tasks.is_empty()
                || status.source_address.is_none() && status.unchecked_since.is_none(),
            managed: self.context.tenants.managed_topics(&runtime.cluster),
            ..mirror::target(mirror, status, runtime, admin, self.sampler.last(&name))
        };
        Some(MirrorCheck {
            target,
            logs: connections.lag(&runtime.cluster),
            known_id: status.source_cluster_id.clone(),
            has_fallback: has_discovery && guard::may_skip_measurement(mirror, status, Some(live)),
        })
    }

    /// Holds back what has not been checked: starts, new sources, and topics.
    fn await_checks(&self, mirrors: &mut Requests<KafkaMirror>, statuses: &Statuses<KafkaMirror>) {
        let Self { listing, runtime, sampler, now, .. } = *self;
        for (mirror, connectors) in mirrors {
            let (status, source) = (statuses.of(mirror), mirror.source_connector());
            let copies = sampler.copies(&source);
            for desired in connectors {
                let live = listing.get(&desired.name);
                desired.unready = findings::stall(mirror, &status, sampler.last(&source), copies);
                if desired.unready.is_some() {
                    desired.without_tasks = None;
                }
                if copies.is_none() {
                    guard::await_check(desired, live, mirror, &status, runtime, now);
                }
                if desired.name == source {
                    let filter = mirror.spec.topic_filter(&runtime.storage);
                    gate::restrict(desired, copies, live.map(|it| &it.config), &filter);
                }
            }
        }
    }

    async fn run<K: Member>(
        &self,
        session: &mut Session,
        requests: &Requests<K>,
        statuses: &mut Statuses<K>,
    ) {
        for (resource, connectors) in requests {
            let mut before = K::connectors(&statuses.of(resource)).into_iter();
            let mut reports = Vec::new();
            for desired in connectors {
                let before = before.next().unwrap_or_default();
                let report =
                    session.reconcile(desired, &before, self.listing, self.runtime, self.now);
                reports.extend(report);
                if session.was_restarted(&desired.name) {
                    let note = format!("restarted what had failed in connector {}", desired.name);
                    self.context
                        .events
                        .publish(&**resource, EventType::Normal, "Restarted", &note)
                        .await;
                }
            }
            if reports.len() == connectors.len() {
                let found = connectors.first().and_then(|it| self.sampler.samples.get(&it.name));
                statuses.write(self.context, resource, reports, found.cloned(), self.now).await;
            }
        }
    }
}

/// The connectors of each resource, oldest first. Those beyond the limit are rejected.
fn requests<K: Resource>(
    resources: &[Arc<K>],
    connectors: impl Fn(&K) -> Vec<Desired>,
) -> Requests<K> {
    let mut all: Requests<K> =
        resources.iter().map(|it| (Arc::clone(it), connectors(it))).collect();
    all.sort_by_cached_key(|(resource, _)| (resource.creation_timestamp(), resource.name_any()));
    for desired in all.iter_mut().skip(MEMBERS_MAX).flat_map(|(_, connectors)| connectors) {
        let message = format!(
            "a KafkaConnect runs at most {MEMBERS_MAX} resources of this kind: use another one"
        );
        desired.config = Err(Health::stalled(Reason::TooManyConnectors, message).into());
    }
    all
}

fn all_desired<'r>(
    connectors: &'r Requests<KafkaConnector>,
    mirrors: &'r Requests<KafkaMirror>,
) -> impl Iterator<Item = &'r Desired> {
    connectors.iter().flat_map(|it| &it.1).chain(mirrors.iter().flat_map(|it| &it.1))
}

fn waiting(connect: &str, cause: &str) -> Health {
    Health::reconciling(Reason::WaitingForConnect, format!("KafkaConnect {connect} {cause}"))
}
