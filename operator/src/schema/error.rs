//! Failures of one KafkaSchema, and their condition reasons. No I/O.

use barnabas_registry_client::RegistryError;

use crate::condition::Health;
use crate::reason::Reason;

/// Why a resource did not converge.
#[derive(Debug)]
pub(super) enum SchemaFailure {
    /// A problem of this resource.
    Blocked(Health),
    /// The registry is unavailable.
    Outage(String),
    /// A Kubernetes request failed.
    Kube(kube::Error),
}

impl SchemaFailure {
    pub(super) fn stalled(reason: Reason, message: impl Into<String>) -> Self {
        Self::Blocked(Health::stalled(reason, message))
    }

    pub(super) fn waiting(reason: Reason, message: String) -> Self {
        Self::Blocked(Health::reconciling(reason, message))
    }
}

impl From<kube::Error> for SchemaFailure {
    fn from(error: kube::Error) -> Self {
        Self::Kube(error)
    }
}

impl From<RegistryError> for SchemaFailure {
    fn from(error: RegistryError) -> Self {
        if error.is_retriable() {
            return Self::Outage(error.to_string());
        }
        let reason = match error.code() {
            Some(409 | 40901) => Reason::IncompatibleSchema,
            Some(42201 | 42209) => Reason::InvalidSchema,
            Some(42206) => Reason::SubjectReferenced,
            _ => Reason::RegistryRejected,
        };
        // The registry names the broker config, which `spec.config` rejects.
        let field = "schemaRegistry.takeover: true in the KafkaCluster";
        Self::stalled(reason, error.to_string().replace("schema.registry.takeover=true", field))
    }
}
