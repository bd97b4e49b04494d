//! Decides what to do with a KafkaSchema before the registry is contacted. No I/O.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_crds::{DeletionPolicy, KafkaSchema, KafkaSchemaStatus};
use kube::ResourceExt;

use super::FINALIZER;
use crate::condition::Health;
use crate::managed::ManagedResource;
use crate::reason::Reason;
use crate::tenant::TenancyDecisions;
use crate::view::ClusterView;

/// The next step of a resource.
#[derive(Debug)]
pub(super) enum SchemaStep {
    Register,
    /// Delete the subject, then remove the finalizer.
    Delete,
    /// Remove the finalizer and keep the subject.
    Release,
    /// Only write the status.
    Report(Health),
    /// Report that the subject is not this resource's, which then cannot delete it.
    Disown(Health),
    /// Leave the status as it is.
    Skip,
}

/// The state that all steps of one reconciliation are planned from.
pub(super) struct SchemaPlanner<'a> {
    cluster: Option<&'a ClusterView>,
    pub decisions: &'a TenancyDecisions,
    owners: BTreeMap<&'a str, &'a KafkaSchema>,
}

impl<'a> SchemaPlanner<'a> {
    /// Of `all` resources with a subject, the one that has registered it owns it, and otherwise the
    /// oldest. One that is being deleted yields, so that renaming a resource keeps the subject.
    pub(super) fn new(
        cluster: Option<&'a ClusterView>,
        decisions: &'a TenancyDecisions,
        all: &'a [Arc<KafkaSchema>],
    ) -> Self {
        let mut ranked: Vec<&KafkaSchema> = all.iter().map(AsRef::as_ref).collect();
        ranked.retain(|it| !decisions.foreign.contains(&uid(it)));
        ranked.sort_by_cached_key(|it| {
            (is_leaving(it), !is_registered(it), it.creation_timestamp(), it.full_name())
        });
        let mut owners = BTreeMap::new();
        for schema in ranked {
            owners.entry(schema.subject()).or_insert(schema);
        }
        let cluster = cluster.filter(|it| !it.is_deleted());
        Self { cluster, decisions, owners }
    }

    pub(super) fn step(&self, schema: &KafkaSchema, status: &KafkaSchemaStatus) -> SchemaStep {
        let uid = uid(schema);
        let excluded = self.decisions.foreign(&uid).or_else(|| self.conflict(schema));
        let unknown = self.decisions.unknown(&uid);
        if is_leaving(schema) {
            // A tenant can add the finalizer, but cannot write the status.
            let deletes = schema.spec.deletion_policy == DeletionPolicy::Delete
                && schema.finalizers().iter().any(|it| it == FINALIZER)
                && status.id.is_some()
                && excluded.is_none()
                && self.cluster.is_some_and(ClusterView::has_registry);
            if !deletes {
                return SchemaStep::Release;
            }
            let waiting = unknown.or_else(|| self.unavailable(schema));
            return waiting.map_or(SchemaStep::Delete, SchemaStep::Report);
        }
        if let Some(health) = unknown {
            return if status.id.is_some() { SchemaStep::Skip } else { SchemaStep::Report(health) };
        }
        match (excluded, self.decisions.rejected.get(&uid)) {
            (Some(health), _) => SchemaStep::Disown(health),
            (None, Some(violation)) => SchemaStep::Report(violation.health()),
            (None, None) => {
                self.unavailable(schema).map_or(SchemaStep::Register, SchemaStep::Report)
            }
        }
    }

    fn conflict(&self, schema: &KafkaSchema) -> Option<Health> {
        let owner = self.owners.get(schema.subject()).filter(|it| it.uid() != schema.uid())?;
        let (subject, (namespace, name)) = (schema.subject(), owner.full_name());
        let message = format!(
            "subject {subject} belongs to KafkaSchema {namespace}/{name}, which claimed it first: \
             delete this resource, and edit that one to add a version"
        );
        Some(Health::stalled(Reason::SubjectTaken, message))
    }

    fn unavailable(&self, schema: &KafkaSchema) -> Option<Health> {
        let (name, namespace) = (&schema.spec.cluster_ref.name, schema.cluster_namespace());
        let message = match self.cluster.map(|it| (it.has_registry(), it.status())) {
            None => format!("there is no KafkaCluster {name} in namespace {namespace}"),
            Some((false, _)) => {
                let message = format!(
                    "KafkaCluster {name} has no Schema Registry: set spec.schemaRegistry: {{}}"
                );
                return Some(Health::stalled(Reason::RegistryDisabled, message));
            }
            Some((_, Some(it))) if it.accepts_changes() && it.schema_registry.is_some() => {
                return None;
            }
            Some(_) => {
                format!(
                    "waiting for the brokers of KafkaCluster {name} to serve the Schema Registry"
                )
            }
        };
        self.cluster
            .and_then(ClusterView::stopped)
            .or_else(|| Some(Health::reconciling(Reason::WaitingForCluster, message)))
    }
}

/// Whether the status shows a schema in the resource's current cluster.
fn is_registered(schema: &KafkaSchema) -> bool {
    let status = schema.status.as_ref();
    status.is_some_and(|it| it.id.is_some() && !schema.has_left(it.cluster_ref.as_ref()))
}

pub(super) fn uid(schema: &KafkaSchema) -> String {
    schema.uid().unwrap_or_default()
}

pub(super) fn is_leaving(schema: &KafkaSchema) -> bool {
    schema.metadata.deletion_timestamp.is_some()
}
