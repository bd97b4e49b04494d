//! Reconciles batches of KafkaSchemas. [`crate::worker`] schedules the batches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::{DeletionPolicy, KafkaSchema, KafkaSchemaStatus};
use barnabas_registry_client::{RegistryClient, SchemaContent};
use jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::events::EventType;
use prometheus::{Histogram, IntGauge};
use tokio::time::Instant;

use super::error::SchemaFailure;
use super::plan::{SchemaPlanner, SchemaStep, is_leaving, uid};
use super::{FINALIZER, apply, references, source, status, tenancy};
use crate::condition::Health;
use crate::event::error_text;
use crate::failure::ReconcileError;
use crate::k8s::patch;
use crate::key::ClusterKey;
use crate::managed::{ManagedResource, Name, WorkerContext};
use crate::metrics::Metrics;
use crate::reason::Reason;
use crate::tenant::{Amounts, ClaimState, TenancyDecisions, check_tenancy};
use crate::worker::{Reconciler, ResyncPolicy};

/// How often a settled resource is compared with its ConfigMap and the registry.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(15);
/// Maximum number of unchanged resources that one resync checks.
const CHECKS_MAX: usize = 50;

/// Reconciles the KafkaSchemas of one cluster.
pub(crate) struct SchemaReconciler {
    key: ClusterKey,
    context: Arc<WorkerContext<KafkaSchema>>,
    pub(super) registry: RegistryClient,
    /// The last written statuses by UID, because the watch cache lags.
    written: BTreeMap<String, KafkaSchemaStatus>,
    /// The time of the next check by UID. Changed resources have none.
    due: BTreeMap<String, Instant>,
    /// Why the registry failed in this reconciliation. The remaining resources do not wait for it.
    outage: Option<String>,
    failing_since: Option<Instant>,
}

impl Reconciler for SchemaReconciler {
    type Resource = KafkaSchema;

    const RESYNC: ResyncPolicy = ResyncPolicy { is_paced: false, retry_in_batches: false };

    fn new(key: ClusterKey, context: Arc<WorkerContext<KafkaSchema>>) -> Self {
        let registry = context.connections.registry(&key);
        let (written, due) = Default::default();
        Self { key, context, registry, written, due, outage: None, failing_since: None }
    }

    fn metrics(metrics: &Metrics) -> (&IntGauge, &Histogram) {
        (&metrics.schemas, &metrics.schema_duration)
    }

    fn scope(&self) -> (&ClusterKey, &WorkerContext<KafkaSchema>) {
        (&self.key, &self.context)
    }

    fn invalidate(&mut self, schema: &KafkaSchema) {
        self.due.remove(&uid(schema));
    }

    async fn reconcile(
        &mut self,
        resources: &[Arc<KafkaSchema>],
        full: bool,
    ) -> Result<Vec<Name>, ReconcileError> {
        let batch = self.select(resources, full);
        if batch.is_empty() {
            return Ok(Vec::new());
        }
        // Read together, so that every competitor for a subject is checked against its grant.
        let all = self.context.members_of(&self.key);
        let tenants = self.context.cross_namespace(&self.key, batch.iter().copied());
        let grants = self.context.grants(&self.key, &tenants).await;
        let mut decisions = check_tenancy(
            &tenants,
            &self.key,
            grants,
            tenancy::grant_request,
            |_| ClaimState::New,
            |_| Amounts::default(),
        );
        if !self.context.cluster_exists(&self.key) {
            decisions.report_missing(&self.key);
        }
        let deletes = batch.iter().any(|schema| is_leaving(schema));
        let is_gone = deletes && self.context.preserves_data(&self.key).await?;
        let cluster = self.context.cluster(&self.key).filter(|_| !is_gone);
        let planner = SchemaPlanner::new(cluster.as_ref(), &decisions, &all);
        self.outage = None;
        for schema in batch {
            match self.converge(schema, &planner).await {
                // An admission webhook or a missing Role must not block other namespaces.
                Err(ReconcileError::Kube(error)) => {
                    self.due.insert(uid(schema), Instant::now() + CHECK_INTERVAL);
                    let ((namespace, name), cause) = (schema.full_name(), error_text(&error));
                    patch::permanent_rejection(error)?;
                    self.record_failure();
                    tracing::warn!(namespace, name, error = cause, "failed to update KafkaSchema");
                }
                result => result?,
            }
        }
        Ok(Vec::new())
    }
}

impl SchemaReconciler {
    /// Returns the changed resources and those that are longest overdue.
    fn select<'a>(
        &mut self,
        resources: &'a [Arc<KafkaSchema>],
        full: bool,
    ) -> Vec<&'a Arc<KafkaSchema>> {
        let uids: BTreeSet<String> = resources.iter().map(|it| uid(it)).collect();
        if full {
            self.written.retain(|uid, _| uids.contains(uid));
            self.due.retain(|uid, _| uids.contains(uid));
        } else {
            self.due.retain(|uid, _| !uids.contains(uid));
        }
        let due = |schema: &KafkaSchema| self.due.get(&uid(schema)).copied();
        let now = Some(Instant::now());
        let mut batch: Vec<_> = resources.iter().filter(|it| due(it) <= now).collect();
        // Usually registers a schema after its references, and deletes it before them.
        batch.sort_by_cached_key(|it| (due(it), it.spec.references.is_empty() == is_leaving(it)));
        batch.truncate(batch.partition_point(|it| due(it).is_none()) + CHECKS_MAX);
        batch
    }

    async fn converge(
        &mut self,
        schema: &KafkaSchema,
        planner: &SchemaPlanner<'_>,
    ) -> Result<(), ReconcileError> {
        let (uid, api) = (uid(schema), self.context.api_of(schema));
        let before = status::last(schema, self.written.get(&uid));
        let mut status = before.clone();
        let step = planner.step(schema, &before);
        let needs_registry = matches!(step, SchemaStep::Register | SchemaStep::Delete);
        if needs_registry {
            // Nodes with TLS close plaintext connections.
            self.context.trust(&self.key)?;
        }
        let result = if let Some(cause) = self.outage.clone().filter(|_| needs_registry) {
            // The resource keeps its place, so one that always times out cannot starve it.
            Err(SchemaFailure::Outage(cause))
        } else {
            self.due.insert(uid.clone(), Instant::now());
            self.execute(step, schema, planner.decisions, &mut status).await
        };
        let health = match result {
            Ok(health) => {
                self.failing_since.take_if(|_| needs_registry);
                health
            }
            Err(SchemaFailure::Blocked(health)) => Some(health),
            Err(SchemaFailure::Outage(cause)) => {
                status::during_outage(schema, &before, &cause, self.record_outage(&cause))
            }
            Err(SchemaFailure::Kube(error)) => return Err(error.into()),
        };
        let Some(health) = health else { return Ok(()) };
        if needs_registry && health.reconciling.is_none() && !is_leaving(schema) {
            self.due.insert(uid.clone(), Instant::now() + CHECK_INTERVAL);
        }
        status::complete(&mut status, schema, &health, Timestamp::now());
        if status != before {
            patch::status_in(&api, schema, schema.cluster_ref(), &status).await?;
            self.context.events.stall(schema, &before.conditions, &status.conditions).await;
            self.written.insert(uid, status);
        }
        Ok(())
    }

    /// Returns the health to report, if any.
    async fn execute(
        &self,
        step: SchemaStep,
        schema: &KafkaSchema,
        decisions: &TenancyDecisions,
        status: &mut KafkaSchemaStatus,
    ) -> Result<Option<Health>, SchemaFailure> {
        match step {
            SchemaStep::Skip => return Ok(None),
            SchemaStep::Report(health) => return Ok(Some(health)),
            SchemaStep::Disown(health) => {
                let conditions = std::mem::take(&mut status.conditions);
                *status = KafkaSchemaStatus { conditions, ..KafkaSchemaStatus::default() };
                return Ok(Some(health));
            }
            SchemaStep::Register => return self.register(schema, decisions, status).await,
            SchemaStep::Delete => {
                apply::delete(&self.registry, schema, status).await?;
                self.publish(schema, "Deleting", "soft-deleted the subject").await;
            }
            SchemaStep::Release => {}
        }
        patch::finalizer(&self.context.api_of(schema), schema, FINALIZER, false).await?;
        Ok(None)
    }

    async fn register(
        &self,
        schema: &KafkaSchema,
        decisions: &TenancyDecisions,
        status: &mut KafkaSchemaStatus,
    ) -> Result<Option<Health>, SchemaFailure> {
        let (registry, spec, subject) = (&self.registry, &schema.spec, schema.subject());
        if !self.update_finalizer(schema).await? {
            return Ok(None);
        }
        if apply::set_compatibility(registry, subject, spec.compatibility, status).await? {
            let note = "the compatibility level was changed in the registry; reverted to the spec";
            self.report_drift(schema, note).await;
        }
        let grant = schema.namespace().and_then(|it| decisions.grants.get(&it)?.as_ref());
        let text = source::text(&self.context.client, schema).await?;
        let references = references::resolve(registry, schema, grant).await?;
        let content = SchemaContent::new(spec.type_.name(), text, references);
        let previous_id = status.id;
        let was_missing = apply::register(registry, subject, &content, status).await?;
        let health = status::registered(status);
        if was_missing && status.id == previous_id {
            let note = "the schema was deleted in the registry; registered it again";
            self.report_drift(schema, note).await;
        } else if was_missing {
            self.publish(schema, "Registered", &health.message).await;
        }
        Ok(Some(health))
    }

    /// Runs before registration, so that no subject is orphaned. Returns whether the resource still
    /// exists.
    async fn update_finalizer(&self, schema: &KafkaSchema) -> Result<bool, SchemaFailure> {
        let deletes = schema.spec.deletion_policy == DeletionPolicy::Delete;
        match patch::finalizer(&self.context.api_of(schema), schema, FINALIZER, deletes).await {
            Err(error) if deletes => {
                let message = format!(
                    "deletionPolicy: Delete needs a finalizer, which the API server rejected: {}. \
                     Allow it, or set deletionPolicy: Retain",
                    patch::permanent_rejection(error)?
                );
                Err(SchemaFailure::stalled(Reason::FinalizerRefused, message))
            }
            result => Ok(result?),
        }
    }

    /// Returns how long the registry has been failing.
    fn record_outage(&mut self, error: &str) -> Duration {
        if self.outage.replace(error.to_owned()).is_none() {
            self.record_failure();
        }
        let ClusterKey { cluster, namespace } = &self.key;
        let since = self.failing_since.get_or_insert_with(|| {
            tracing::warn!(cluster, namespace, error, "the Schema Registry is unavailable");
            Instant::now()
        });
        since.elapsed()
    }

    fn record_failure(&self) {
        self.context.metrics.failures.with_label_values(&["KafkaSchema"]).inc();
    }

    async fn report_drift(&self, schema: &KafkaSchema, note: &str) {
        self.context.metrics.drift_reverted.inc();
        self.publish(schema, "DriftReverted", note).await;
    }

    async fn publish(&self, schema: &KafkaSchema, reason: &str, note: &str) {
        tracing::info!(subject = schema.subject(), reason, "{note}");
        self.context.events.publish(schema, EventType::Normal, reason, note).await;
    }
}
