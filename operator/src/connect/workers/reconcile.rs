//! One reconciliation of a KafkaConnect: check, converge, observe, roll and report.

use std::sync::Arc;
use std::time::Duration;

use barnabas_connect_client::State;
use barnabas_crds::connect::{
    ConnectNames, ConnectStorage, ConnectorClass, LABEL, PluginMount, REST_PORT,
};
use barnabas_crds::{KafkaConnect, KafkaConnectStatus};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::Api;
use kube::runtime::events::EventType;

use super::converge::{Target, converge, strip_service_account, update_user, waiting_for_cluster};
use super::observe::{ObservedPod, Prober, list_pods};
use super::pod::{Pods, TEMPLATE, lacks_cp, needs_image_volumes, template_fingerprint};
use super::revocation::{self, replicas};
use super::roll::{Restart, RollMember, next_restart};
use super::tenancy::{self, Request};
use super::{files, positions, status};
use crate::condition::Health;
use crate::connect::context::{Context, Stores};
use crate::connect::owned::{Parent, failure};
use crate::connect::redact::Redactor;
use crate::connect::runtime::{AccessScope, Availability, ClientProperties, Runtime, is_public};
use crate::event::error_text;
use crate::k8s::apply::restart_pod;
use crate::k8s::patch;
use crate::key::ClusterKey;
use crate::reason::Reason;
use crate::view::ClusterView;

/// Interval between reconciliations at rest, and while stalled.
const RESYNC: Duration = Duration::from_secs(10);
/// Interval while something is in progress.
const IN_PROGRESS: Duration = Duration::from_secs(2);
/// How long a roll waits for unassigned tasks. Stale statuses must not block it forever.
const ASSIGNMENT_MAX: SignedDuration = SignedDuration::from_mins(2);
/// The first minor version of Kubernetes 1 that enables image volumes by default.
const IMAGE_VOLUMES_SINCE: u32 = 35;
const CLASSES_MAX: usize = 256;

/// Reconciles the workers of one KafkaConnect.
pub(in crate::connect) struct Workers<'a> {
    context: &'a Context,
    names: ConnectNames,
    prober: Prober,
    /// The UID of the resource and its last status, which the watch cache may not have yet.
    written: Option<(Option<String>, KafkaConnectStatus)>,
    /// Since when the next restart waits for unassigned tasks.
    waiting_since: Option<Timestamp>,
    /// Whether the Kubernetes version has image volumes, once known.
    has_image_volumes: Option<bool>,
    /// Whether a worker failed to copy a plugin in the last reconciliation.
    lacks_cp: bool,
    offset_topics: positions::Publisher,
}

/// The result of a reconciliation that could read the workers.
struct Outcome {
    health: Health,
    status: KafkaConnectStatus,
    availability: Availability,
}

impl<'a> Workers<'a> {
    pub(in crate::connect) fn new(context: &'a Context, names: ConnectNames) -> Self {
        let prober = Prober::default();
        Self {
            context,
            names,
            prober,
            written: None,
            waiting_since: None,
            has_image_volumes: None,
            lacks_cp: false,
            offset_topics: positions::Publisher::default(),
        }
    }

    /// Makes the next reconciliation check the health of all workers.
    pub(in crate::connect) fn suspect_workers(&mut self) {
        self.prober.forget();
    }

    /// Returns the state of the workers, and the time until the next reconciliation.
    pub(in crate::connect) async fn reconcile(
        &mut self,
        stores: &Stores,
        now: Timestamp,
    ) -> (Availability, Duration) {
        let Some(cached) = stores.connect(&self.names) else {
            return (Availability::Missing, RESYNC);
        };
        let mut connect = KafkaConnect::clone(&cached);
        if let Some((_, status)) = self.written.as_ref().filter(|it| it.0 == connect.uid()) {
            connect.status = Some(status.clone());
        }
        let connect = Arc::new(connect);
        let Some(scope) = self.scope(&connect).await else {
            return (Availability::Unknown, IN_PROGRESS);
        };
        let before = connect.status.clone().unwrap_or_default();
        let key = self.cluster_key(&connect);
        let outcome = Box::pin(self.run(&connect, stores, scope.clone(), now)).await;
        let Outcome { health, mut status, availability } = outcome.unwrap_or_else(|health| {
            let is_transient = health.stalled.is_none();
            let availability = if is_transient {
                Availability::Unknown
            } else {
                Availability::Pending(key.clone())
            };
            let health = if is_transient { health.unobserved_for(Duration::ZERO) } else { health };
            Outcome { health, status: before.clone(), availability }
        });
        if health.reconciling == Some(Reason::TryingAgain) {
            self.context.metrics.failures.with_label_values(&["KafkaConnect"]).inc();
        }
        let hibernation =
            self.context.hibernation(&key).filter(|_| status::may_need_kafka(&health));
        let is_busy = hibernation.is_none() && health.reconciling.is_some();
        let health = hibernation.unwrap_or(health);
        status.offset_topics = match self.cluster(&key).zip(status.storage.as_ref()) {
            Some((cluster, storage)) => {
                positions::unrecognized(&cluster, storage, &stores.members(&self.names), &scope)
            }
            None => before.offset_topics,
        };
        if !status.offset_topics.is_empty() && self.context.hibernation(&key).is_none() {
            let mut lists = other_offset_topics(&connect, stores);
            lists.push(status.offset_topics.clone());
            self.offset_topics.publish(&self.context.connections.admin(&key), &lists, now).await;
        }
        self.report(&connect, status, &health, now).await;
        (availability, if is_busy { IN_PROGRESS } else { RESYNC })
    }

    /// Returns `None` while the namespace's grant is unknown.
    async fn scope(&self, connect: &KafkaConnect) -> Option<AccessScope> {
        let (key, namespace) = (self.cluster_key(connect), &self.names.namespace);
        if key.namespace == *namespace {
            return Some(AccessScope::Owner);
        }
        let Context { tenants, client, .. } = self.context;
        let mut grants = tenants.grants(client, &key, [namespace.clone()].into()).await;
        let Some(mut grant) = grants.remove(namespace)? else { return Some(AccessScope::Denied) };
        if grant.tenant.spec.allow_topic_admin {
            // A cluster that is not listed yet must not cost the workers their ACLs.
            tenants.clusters()?;
            grant.is_enforced =
                self.cluster(&key).is_some_and(|it| it.extensions_blocker().is_none());
        }
        Some(AccessScope::Tenant(grant))
    }

    fn cluster(&self, key: &ClusterKey) -> Option<ClusterView> {
        self.context.tenants.clusters()?.get(key)
    }

    fn cluster_key(&self, connect: &KafkaConnect) -> ClusterKey {
        let cluster = &connect.spec.cluster_ref;
        let namespace = cluster.namespace.clone().unwrap_or_else(|| self.names.namespace.clone());
        ClusterKey { namespace, cluster: cluster.name.clone() }
    }

    async fn run(
        &mut self,
        connect: &Arc<KafkaConnect>,
        stores: &Stores,
        scope: AccessScope,
        now: Timestamp,
    ) -> Result<Outcome, Health> {
        let api =
            Api::<StatefulSet>::namespaced(self.context.client.clone(), &self.names.namespace);
        let found = Parent::from(&**connect).get(&api, &self.names.workers()).await?;
        let cluster = revocation::cluster_of(connect);
        if found
            .as_ref()
            .is_some_and(|it| it.annotations().get(revocation::CLUSTER) != Some(&cluster))
        {
            let message = format!(
                "StatefulSet {} was created for another KafkaCluster: delete it",
                self.names.workers()
            );
            return Err(Health::stalled(Reason::NameTaken, message));
        }
        let request = Request {
            connect,
            siblings: &stores.siblings(&self.names),
            running: found.as_ref().map_or(0, replicas),
            default_image: &self.context.defaults.image,
        };
        let permitted = tenancy::check_tenancy(&request, &scope);
        let storage = permitted.clone().ok().or_else(|| tenancy::chosen_storage(connect));
        let converged = match permitted {
            Ok(storage) => {
                Box::pin(self.apply(connect, &scope, &storage, found.as_ref(), now)).await
            }
            Err(rejection) => Err(rejection),
        };
        let (stateful_set, obstacle) = match (converged, found) {
            (Ok(applied), _) => (applied, None),
            (Err(obstacle), Some(found)) => {
                self.revoke(connect, &found, &scope).await?;
                if let Some(storage) = storage.as_ref().filter(|_| scope.allows(|_| true)) {
                    Box::pin(update_user(
                        self.context,
                        connect,
                        &self.names,
                        storage,
                        scope.grant(),
                    ))
                    .await;
                }
                (found, Some(obstacle))
            }
            (Err(health), None) => {
                let status = KafkaConnectStatus { storage, ..KafkaConnectStatus::default() };
                let availability = Availability::Pending(self.cluster_key(connect));
                return Ok(Outcome { health, status, availability });
            }
        };
        let may_roll = obstacle.is_none();
        let mut outcome =
            Box::pin(self.observe(connect, &stateful_set, scope, storage, may_roll, now)).await?;
        if let Some(obstacle) = obstacle {
            if replicas(&stateful_set) == 0 {
                outcome.health = obstacle;
            } else {
                outcome.health = outcome.health.with_failure(obstacle);
            }
        }
        Ok(outcome)
    }

    async fn apply(
        &mut self,
        connect: &KafkaConnect,
        scope: &AccessScope,
        storage: &ConnectStorage,
        found: Option<&StatefulSet>,
        now: Timestamp,
    ) -> Result<StatefulSet, Health> {
        let key = self.cluster_key(connect);
        let has_workers = found.is_some();
        let cluster = self
            .cluster(&key)
            .filter(|it| has_workers || it.accepts_changes())
            .ok_or_else(|| waiting_for_cluster(&key))?;
        let has_image_volumes = match connect.spec.plugin_mount.unwrap_or_default() {
            PluginMount::Auto => {
                (self.lacks_cp || needs_image_volumes(&connect.spec, found))
                    && self.supports_image_volumes().await?
            }
            mount => mount == PluginMount::ImageVolume,
        };
        let (names, defaults) = (&self.names, &self.context.defaults);
        let pods = Pods { connect, names, defaults, has_image_volumes };
        let (cluster, grant) = ((&key, &cluster), scope.grant());
        converge(self.context, &Target { pods, cluster, grant, storage, found }, now).await
    }

    async fn supports_image_volumes(&mut self) -> Result<bool, Health> {
        if let Some(known) = self.has_image_volumes {
            return Ok(known);
        }
        let version = self.context.client.apiserver_version().await;
        let version = version.map_err(|error| failure("the Kubernetes version", &error))?;
        // Managed services report versions such as `35+`.
        let minor = version.minor.trim_end_matches('+').parse().unwrap_or(0);
        Ok(*self.has_image_volumes.insert(IMAGE_VOLUMES_SINCE <= minor))
    }

    /// Removes ServiceAccount annotations and stops workers that are outside the grant by now.
    async fn revoke(
        &self,
        connect: &KafkaConnect,
        stateful_set: &StatefulSet,
        scope: &AccessScope,
    ) -> Result<(), Health> {
        if !revocation::may_annotate_account(scope) {
            Box::pin(strip_service_account(self.context, connect, &self.names)).await;
        }
        let template = stateful_set.spec.as_ref().and_then(|spec| spec.template.metadata.as_ref());
        if revocation::is_granted(template, scope) || replicas(stateful_set) == 0 {
            return Ok(());
        }
        let stopped = revocation::stop(&self.context.client, stateful_set).await;
        stopped
            .map_err(|error| failure(&format!("StatefulSet {}", self.names.workers()), &error))?;
        let note = "stopped the workers, because the KafkaTenant no longer allows them";
        self.context.events.publish(connect, EventType::Warning, "GrantRevoked", note).await;
        Ok(())
    }

    async fn observe(
        &mut self,
        connect: &Arc<KafkaConnect>,
        stateful_set: &StatefulSet,
        scope: AccessScope,
        storage: Option<ConnectStorage>,
        may_roll: bool,
        now: Timestamp,
    ) -> Result<Outcome, Health> {
        let (client, parent) = (&self.context.client, Parent::from(&**connect));
        let certificates = parent.read_secret(client, &self.names.tls_secret()).await?;
        let config = parent.read_secret(client, &self.names.config_secret()).await?;
        let properties = config.map_or_default(|data| files::client_properties(&data));
        let tls = certificates.and_then(|data| files::client_tls(&data, &self.names));
        let pods = list_pods(client, &self.names, stateful_set).await?;
        self.lacks_cp = pods.iter().any(lacks_cp);
        // A halted roll must not keep a revoked image running.
        let running = pods.iter().filter(|pod| pod.metadata.deletion_timestamp.is_none());
        for pod in running.filter(|pod| !revocation::is_granted(Some(&pod.metadata), &scope)) {
            self.restart(connect, pod, "because the KafkaTenant no longer allows it").await?;
        }
        let observed = self.prober.observe(pods, &self.names, tls.as_ref(), now).await;
        let members = roll_members(&observed, stateful_set);
        let (wanted, updated) =
            (count_of(stateful_set), members.iter().filter(|it| it.is_updated).count());
        let workers: Vec<_> = observed.iter().filter_map(|it| it.worker.clone()).collect();
        let mut redactor = Redactor::default();
        if workers.len() < observed.len() {
            redactor = self.redactor(&parent, &properties).await?;
        }
        let health = status::health(&observed, wanted, updated, &redactor, now);
        let classes = self.prober.classes();
        let status = self.status(connect, &members, wanted, &classes, storage.clone());
        // Until the StatefulSet controller has seen the template, it would recreate the old pod.
        let seen = stateful_set.status.as_ref().and_then(|status| status.observed_generation);
        if may_roll && seen == stateful_set.metadata.generation {
            self.roll(connect, &observed, next_restart(&members, wanted), now).await?;
        }
        let cluster = self.cluster_key(connect);
        let pending = Availability::Pending(cluster.clone());
        let availability = storage.map_or(pending, |storage| {
            Availability::Created(Arc::new(Runtime {
                connect: Arc::clone(connect),
                cluster_id: self.cluster(&cluster).and_then(|it| it.status()?.cluster_id.clone()),
                cluster,
                scope,
                storage,
                client: properties,
                is_changing: health.reconciling.is_some(),
                workers,
                classes,
            }))
        });
        Ok(Outcome { health, status, availability })
    }

    /// The status without its conditions. Keeps the known classes while no worker is healthy.
    fn status(
        &self,
        connect: &KafkaConnect,
        members: &[RollMember],
        wanted: usize,
        classes: &[ConnectorClass],
        storage: Option<ConnectStorage>,
    ) -> KafkaConnectStatus {
        let count = |count: usize| i32::try_from(count).unwrap_or(i32::MAX);
        let ready = members.iter().filter(|member| member.is_healthy).count();
        let known = connect.status.as_ref().filter(|_| ready == 0);
        let classes = known.map_or(classes, |status| &status.connector_classes);
        KafkaConnectStatus {
            replicas: count(members.len().max(wanted)),
            ready_replicas: count(ready),
            updated_replicas: count(members.iter().filter(|member| member.is_updated).count()),
            url: Some(format!("https://{}:{REST_PORT}", self.names.api_host())),
            tls_secret_name: Some(self.names.tls_secret()),
            storage,
            connector_classes: classes.iter().take(CLASSES_MAX).cloned().collect(),
            ..KafkaConnectStatus::default()
        }
    }

    /// Hides everything that a crashed worker may have logged.
    async fn redactor(
        &self,
        parent: &Parent,
        client: &ClientProperties,
    ) -> Result<Redactor, Health> {
        let values = parent.read_secret(&self.context.client, &self.names.values_secret()).await?;
        let values = values.iter().flatten().map(|(_, value)| value.as_slice());
        let credentials = client.iter().filter(|(name, _)| !is_public(name));
        Ok(Redactor::new(values.chain(credentials.map(|(_, value)| value.as_bytes()))))
    }

    async fn roll(
        &mut self,
        connect: &KafkaConnect,
        observed: &[ObservedPod],
        restart: Option<Restart>,
        now: Timestamp,
    ) -> Result<(), Health> {
        let since = self.waiting_since.take().unwrap_or(now);
        let Some(Restart::Repair(index) | Restart::Roll(index)) = restart else { return Ok(()) };
        let may_wait = restart == Some(Restart::Roll(index));
        if may_wait && now.duration_since(since) < ASSIGNMENT_MAX && !is_settled(observed).await {
            self.waiting_since = Some(since);
            return Ok(());
        }
        self.restart(connect, &observed[index].pod, "to apply a change").await
    }

    async fn restart(&self, connect: &KafkaConnect, pod: &Pod, cause: &str) -> Result<(), Health> {
        let (name, uid) = (pod.name_any(), pod.uid().unwrap_or_default());
        let deleted = restart_pod(&self.context.client, &self.names.namespace, &name, &uid).await;
        deleted.map_err(|error| failure(&format!("Pod {name}"), &error))?;
        let note = format!("restarting worker {name} {cause}");
        self.context.events.publish(connect, EventType::Normal, "Restarting", &note).await;
        Ok(())
    }

    async fn report(
        &mut self,
        connect: &KafkaConnect,
        mut status: KafkaConnectStatus,
        health: &Health,
        now: Timestamp,
    ) {
        let before = connect.status.clone().unwrap_or_default();
        status.selector = Some(format!("{LABEL}={}", self.names.name));
        status.observed_generation = connect.metadata.generation;
        let health = &health.with_grace(&before.conditions, now);
        status.conditions = health.conditions(&before.conditions, status.observed_generation, now);
        if status == before {
            return;
        }
        let api = Api::namespaced(self.context.client.clone(), &self.names.namespace);
        if let Err(error) = patch::status(&api, connect, &status).await {
            let (connect, error) = (self.names.name.as_str(), error_text(&error));
            return tracing::warn!(connect, error, "failed to write the status");
        }
        self.written = Some((connect.uid(), status));
        self.context.events.transition(connect, &before.conditions, health).await;
    }
}

/// The `status.offsetTopics` of the other KafkaConnects of the same cluster.
fn other_offset_topics(connect: &KafkaConnect, stores: &Stores) -> Vec<Vec<String>> {
    let cluster = revocation::cluster_of(connect);
    let others = stores
        .connects
        .state_filter(|it| it.uid() != connect.uid() && revocation::cluster_of(it) == cluster);
    others.iter().filter_map(|it| Some(it.status.as_ref()?.offset_topics.clone())).collect()
}

/// Whether all workers pass a new health check, and every connector and task is assigned.
async fn is_settled(observed: &[ObservedPod]) -> bool {
    let workers = observed.iter().filter_map(|it| it.worker.as_ref());
    let checks = futures::future::try_join_all(workers.clone().map(|it| it.client.health()));
    let (Ok(_), Some(first)) = (checks.await, workers.into_iter().next()) else { return false };
    first.client.connectors().await.is_ok_and(|connectors| {
        let mut all = connectors.values().flat_map(|it| it.tasks.values().chain([&it.status]));
        all.all(|status| status.state != State::Unassigned)
    })
}

fn roll_members(observed: &[ObservedPod], stateful_set: &StatefulSet) -> Vec<RollMember> {
    let current = template_fingerprint(stateful_set);
    let member = |it: &ObservedPod| RollMember {
        is_updated: it.pod.annotations().get(TEMPLATE) == current,
        is_healthy: it.worker.is_some(),
        is_terminating: it.pod.metadata.deletion_timestamp.is_some(),
    };
    observed.iter().map(member).collect()
}

fn count_of(stateful_set: &StatefulSet) -> usize {
    replicas(stateful_set).try_into().unwrap_or(0)
}
