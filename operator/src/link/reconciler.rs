//! Reconciles batches of KafkaClusterLinks. [`crate::worker`] schedules the batches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::condition::WARNING;
use barnabas_crds::link::LinkTargetState;
use barnabas_crds::{KafkaClusterLink, KafkaClusterLinkStatus};
use barnabas_metadata::link::{Link, LinkDefinition, LinkPhase, LinkStatus};
use barnabas_wire::ErrorCode;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Pod, Secret};
use kube::api::ListParams;
use kube::runtime::events::EventType;
use kube::{Api, ResourceExt};
use prometheus::{Histogram, IntGauge};
use tokio::time::Instant;

use super::credentials::{self, SourceSecrets};
use super::status::{self, StatusInputs};
use super::{FINALIZER, plan, secret};
use crate::cluster::resources::{labels, pod};
use crate::condition::Health;
use crate::failure::ReconcileError;
use crate::k8s::patch;
use crate::kafka::Admin;
use crate::key::ClusterKey;
use crate::managed::{Name, WorkerContext};
use crate::metrics::Metrics;
use crate::reason::Reason;
use crate::worker::{Reconciler, ResyncPolicy};

/// How often usable Secrets are read again.
const SECRET_INTERVAL: Duration = Duration::from_secs(15);
/// Minimum time between status writes that only update numbers and messages.
const STATUS_INTERVAL: Duration = Duration::from_secs(30);
/// How often finished links without a resource are checked.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);

/// Reconciles the KafkaClusterLinks of one cluster.
pub(crate) struct LinkReconciler {
    key: ClusterKey,
    context: Arc<WorkerContext<KafkaClusterLink>>,
    admin: Admin,
    secrets: Api<Secret>,
    /// The last written statuses by UID, because the watch cache lags.
    written: BTreeMap<Option<String>, (KafkaClusterLinkStatus, Instant)>,
    /// The generation whose credentials were last stored, by UID.
    delivered: BTreeMap<Option<String>, (Option<i64>, Instant)>,
    swept_at: Instant,
}

impl Reconciler for LinkReconciler {
    type Resource = KafkaClusterLink;

    const RESYNC: ResyncPolicy = ResyncPolicy { is_paced: false, retry_in_batches: false };

    fn new(key: ClusterKey, context: Arc<WorkerContext<KafkaClusterLink>>) -> Self {
        let admin = context.connections.admin(&key);
        let secrets = Api::namespaced(context.client.clone(), &key.namespace);
        let (written, delivered) = Default::default();
        Self { key, context, admin, secrets, written, delivered, swept_at: Instant::now() }
    }

    fn metrics(metrics: &Metrics) -> (&IntGauge, &Histogram) {
        (&metrics.links, &metrics.link_duration)
    }

    fn scope(&self) -> (&ClusterKey, &WorkerContext<KafkaClusterLink>) {
        (&self.key, &self.context)
    }

    async fn reconcile(
        &mut self,
        resources: &[Arc<KafkaClusterLink>],
        full: bool,
    ) -> Result<Vec<Name>, ReconcileError> {
        // One link's failure must not delay the failover of another.
        let mut result = Ok(());
        for link in resources {
            result = result.and(Box::pin(self.reconcile_link(link)).await);
        }
        if full && result.is_ok() {
            let uids: BTreeSet<_> = resources.iter().map(|it| it.metadata.uid.clone()).collect();
            self.written.retain(|uid, _| uids.contains(uid));
            self.delivered.retain(|uid, _| uids.contains(uid));
            Box::pin(self.sweep()).await?;
        }
        result.map(|()| Vec::new())
    }
}

impl LinkReconciler {
    async fn reconcile_link(&mut self, link: &KafkaClusterLink) -> Result<(), ReconcileError> {
        let written = self.written.get(&link.uid()).map(|(status, _)| status);
        let before = written.or(link.status.as_ref()).cloned().unwrap_or_default();
        let inputs = StatusInputs { link, before: &before, now: Timestamp::now() };
        let is_leaving = link.metadata.deletion_timestamp.is_some();
        let has_cluster = self.context.cluster_exists(&self.key);
        if is_leaving && (!has_cluster || self.context.preserves_data(&self.key).await?) {
            return self.set_finalizer(link, false).await.map(drop);
        }
        if !has_cluster || !self.context.cluster_serves(&self.key) {
            let status = inputs.unobserved(&self.waiting());
            return self.write(&inputs, status).await;
        }
        // Nodes with TLS close plaintext connections.
        self.context.trust(&self.key)?;
        let result = if is_leaving {
            Box::pin(self.release(link)).await.map(|it| it.map(|health| inputs.unobserved(&health)))
        } else {
            Box::pin(self.converge(&inputs)).await.map(Some)
        };
        let is_unreachable = matches!(result, Err(ReconcileError::Kafka(_)));
        self.admin.record_observation(!is_unreachable);
        if is_unreachable {
            self.admin.switch_broker().await;
            let mut health = self.waiting();
            // The last readiness says nothing about a new spec.
            if before.observed_generation == link.metadata.generation {
                health = health.unobserved_for(self.admin.unresponsive_for());
            }
            self.write(&inputs, inputs.unobserved(&health)).await?;
        }
        let Some(status) = result? else { return Ok(()) };
        self.write(&inputs, status).await
    }

    async fn converge(
        &mut self,
        inputs: &StatusInputs<'_>,
    ) -> Result<KafkaClusterLinkStatus, ReconcileError> {
        let (link, name) = (inputs.link, inputs.link.name_any());
        let has_level = self.admin.has_extensions().await?;
        let mut found = if has_level { self.admin.link_status(&name).await? } else { None };
        if found.is_none()
            && let Some(health) = self.why_absent(inputs.before)
        {
            let failure = Box::pin(self.release(link)).await?;
            return Ok(inputs.unobserved(&failure.unwrap_or(health)));
        }
        let stored = found.as_ref().map(|it| &it.link);
        let rendered = match Box::pin(self.pending_restart(link, stored)).await? {
            Some(health) => Err(health),
            None => Box::pin(self.render_if_due(link)).await,
        };
        let change = plan::change(link, inputs.before, stored, rendered.is_ok());
        let mut failure = None;
        if (stored.is_some() || change.is_some())
            && self.set_finalizer(link, true).await?
            && let Some(definition) = change
        {
            failure = self.put(&name, &definition, stored).await?;
            found = self.admin.link_status(&name).await?;
        }
        let Some(found) = found else {
            return Ok(inputs.unobserved(&failure.or(rendered.err()).unwrap_or(status::applying())));
        };
        let delivery = Box::pin(self.deliver(link, &found.link, rendered)).await;
        let needs_source = found.link.phase == LinkPhase::Mirroring
            && matches!(link.spec.state, LinkTargetState::Mirroring | LinkTargetState::Promoted);
        let failure = failure.or(delivery.err().filter(|_| needs_source));
        Ok(inputs.observed(&found, failure.or_else(|| self.blocked_downgrade(&found))))
    }

    /// Why a link that the brokers lack must not be created.
    fn why_absent(&self, before: &KafkaClusterLinkStatus) -> Option<Health> {
        if before.cutover.is_some() {
            let message = "the link has ended: this resource can be deleted";
            return Some(Health::ready(Reason::Finished, message));
        }
        let Some(cluster) = self.context.cluster(&self.key) else { return Some(self.waiting()) };
        Some(Health::stalled(Reason::ExtensionsDisabled, cluster.extensions_blocker()?))
    }

    /// Withholds a new source until all brokers mount the credentials.
    async fn pending_restart(
        &self,
        link: &KafkaClusterLink,
        stored: Option<&Link>,
    ) -> kube::Result<Option<Health>> {
        if stored.is_some_and(|it| it.definition.bootstrap == plan::definition(link).bootstrap) {
            return Ok(None);
        }
        let ClusterKey { namespace, cluster } = &self.key;
        let selector = format!("{}={cluster},{}=true", labels::CLUSTER, labels::BROKER);
        let api = Api::<Pod>::namespaced(self.context.client.clone(), namespace);
        let pods = api.list(&ListParams::default().labels(&selector)).await?.items;
        let is_ready = !pods.is_empty() && pods.iter().all(pod::runs_links);
        let message = format!("waiting for the brokers of {cluster} to mount the credentials");
        Ok((!is_ready).then(|| Health::reconciling(Reason::WaitingForCluster, message)))
    }

    fn blocked_downgrade(&self, found: &LinkStatus) -> Option<Health> {
        let message = "the KafkaCluster cannot disable extensions while this link has read-only \
                       topics: promote it, fail it over, or pause it and delete the topics";
        let is_disabling = self.context.cluster(&self.key)?.disables_extensions();
        (is_disabling && !plan::is_disposable(found))
            .then(|| Health::stalled(Reason::ExtensionsDisabled, message))
    }

    /// Returns the brokers' rejection, if any.
    async fn put(
        &self,
        name: &str,
        definition: &LinkDefinition,
        stored: Option<&Link>,
    ) -> Result<Option<Health>, ReconcileError> {
        let expected = stored.filter(|it| !it.is_deleted).map(|it| &it.definition);
        let result = self.admin.put_link(name, definition, expected).await?;
        // The next resync reads the current definition.
        let outdated = [ErrorCode::INVALID_UPDATE_VERSION, ErrorCode::DUPLICATE_RESOURCE];
        let rejection = result.err().filter(|error| !outdated.contains(&error.code));
        Ok(rejection.map(|error| Health::stalled(Reason::LinkRejected, error.to_string())))
    }

    /// Returns `None` if the credentials of this spec were stored recently.
    async fn render_if_due(&self, link: &KafkaClusterLink) -> Result<Option<String>, Health> {
        if let Some((generation, at)) = self.delivered.get(&link.uid())
            && *generation == link.metadata.generation
            && at.elapsed() < SECRET_INTERVAL
        {
            return Ok(None);
        }
        let secrets = SourceSecrets { api: &self.secrets, link };
        secrets.render().await.map(Some)
    }

    /// Stores the credentials, unless the brokers still use those of another source.
    async fn deliver(
        &mut self,
        link: &KafkaClusterLink,
        stored: &Link,
        rendered: Result<Option<String>, Health>,
    ) -> Result<(), Health> {
        let text = rendered?;
        if text.is_some() && stored.definition.credentials == credentials::name(link) {
            self.store(link, text).await?;
            self.delivered.insert(link.uid(), (link.metadata.generation, Instant::now()));
        }
        Ok(())
    }

    async fn store(&self, link: &KafkaClusterLink, text: Option<String>) -> Result<(), Health> {
        let cluster = self.context.cluster(&self.key).ok_or_else(|| self.waiting())?;
        Box::pin(secret::store(&self.secrets, &cluster, link, text)).await
    }

    /// Removes the link, its credentials and the finalizer. Returns what prevents that.
    async fn release(&mut self, link: &KafkaClusterLink) -> Result<Option<Health>, ReconcileError> {
        if !link.finalizers().iter().any(|it| it == FINALIZER) {
            return Ok(None);
        }
        let name = link.name_any();
        if link.metadata.deletion_timestamp.is_some()
            && self.admin.has_extensions().await?
            && self.admin.link_status(&name).await?.as_ref().is_some_and(plan::ends_with_resource)
        {
            self.admin.delete_link(&name).await?;
            let note = "deleted the link; its topics stay read-only until they are linked again, \
                        failed over or deleted";
            self.context.events.publish(link, EventType::Normal, "Deleting", note).await;
        }
        self.delivered.remove(&link.uid());
        let failure = self.store(link, None).await.err();
        if failure.is_none() {
            self.set_finalizer(link, false).await?;
        }
        Ok(failure)
    }

    /// Deletes finished links whose resource and topics are gone. To disable extensions, deletes
    /// all managed links without read-only topics.
    async fn sweep(&mut self) -> Result<(), ReconcileError> {
        let Some(cluster) = self.context.cluster(&self.key) else { return Ok(()) };
        let is_disabling = cluster.disables_extensions();
        if cluster.status().and_then(|it| it.extensions_level).unwrap_or(0) == 0
            || !self.context.cluster_serves(&self.key)
            || (!is_disabling && self.swept_at.elapsed() < SWEEP_INTERVAL)
        {
            return Ok(());
        }
        self.swept_at = Instant::now();
        self.context.trust(&self.key)?;
        let mut links = self.admin.links().await?;
        links.retain(plan::is_managed);
        for link in links {
            let name = (self.key.namespace.clone(), link.name.clone());
            let is_leftover = matches!(link.phase, LinkPhase::Finished(_))
                && self.context.member(&self.key, &name).is_none();
            if (is_disabling || is_leftover)
                && let Some(found) = self.admin.link_status(&link.name).await?
                && (found.topic_count == 0 || (is_disabling && plan::is_disposable(&found)))
            {
                self.admin.delete_link(&link.name).await?;
            }
        }
        Ok(())
    }

    /// Writes a changed status, and publishes Events for a new state, stall or warning.
    async fn write(
        &mut self,
        inputs: &StatusInputs<'_>,
        status: KafkaClusterLinkStatus,
    ) -> Result<(), ReconcileError> {
        let (link, before, events) = (inputs.link, inputs.before, &self.context.events);
        let is_recent =
            self.written.get(&link.uid()).is_some_and(|(_, at)| at.elapsed() < STATUS_INTERVAL);
        if status == *before || (is_recent && !status::is_urgent(before, &status)) {
            return Ok(());
        }
        Box::pin(patch::status(&self.context.api_of(link), link, &status)).await?;
        Box::pin(events.stall(link, &before.conditions, &status.conditions)).await;
        if status.state != before.state
            && let (Some(state), Some(ready)) = (&status.state, status.conditions.first())
        {
            Box::pin(events.publish(link, EventType::Normal, state, &ready.message)).await;
        }
        let warning = status.conditions.iter().find(|it| it.type_ == WARNING);
        if let Some(new) = warning
            && before.conditions.iter().all(|old| old.reason != new.reason)
        {
            Box::pin(events.publish(link, EventType::Warning, &new.reason, &new.message)).await;
        }
        self.written.insert(link.uid(), (status, Instant::now()));
        Ok(())
    }

    /// Returns whether the resource still exists.
    async fn set_finalizer(
        &self,
        link: &KafkaClusterLink,
        is_desired: bool,
    ) -> Result<bool, ReconcileError> {
        let api = self.context.api_of(link);
        Ok(Box::pin(patch::finalizer(&api, link, FINALIZER, is_desired)).await?)
    }
}
