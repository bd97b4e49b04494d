//! Changes a subject in the registry. Every function is idempotent, and records in `status` what
//! it has done even if it then fails.

use barnabas_crds::schema::CompatibilityLevel;
use barnabas_crds::{KafkaSchema, KafkaSchemaStatus};
use barnabas_registry_client::{Method, RegistryClient, SchemaContent};
use serde::de::IgnoredAny;
use serde_json::json;

use super::error::SchemaFailure;
use crate::reason::Reason;

/// Sets the level, or removes one that the resource set earlier. Returns whether it had drifted.
pub(super) async fn set_compatibility(
    registry: &RegistryClient,
    subject: &str,
    desired: Option<CompatibilityLevel>,
    status: &mut KafkaSchemaStatus,
) -> Result<bool, SchemaFailure> {
    let desired = desired.map(CompatibilityLevel::name);
    let is_changed = status.compatibility.as_deref() != desired;
    if desired.is_none() && !is_changed {
        return Ok(false);
    }
    let current = registry.config(Some(subject)).await?.and_then(|it| it.compatibility_level);
    let differs = current.as_deref() != desired;
    if differs {
        // `null` removes only the level, where DELETE would remove the subject's other settings.
        let body = Some(json!({"compatibility": desired}));
        registry.call::<IgnoredAny>(Method::PUT, &["config", subject], &[], body).await?;
    }
    status.compatibility = desired.map(str::to_owned);
    Ok(differs && !is_changed)
}

/// Registers the schema unless the subject has it. Returns whether it was missing.
pub(super) async fn register(
    registry: &RegistryClient,
    subject: &str,
    content: &SchemaContent,
    status: &mut KafkaSchemaStatus,
) -> Result<bool, SchemaFailure> {
    let mut found = look_up(registry, subject, content).await?;
    let is_missing = found.is_none();
    if is_missing {
        registry.register(subject, content, false).await?;
        found = look_up(registry, subject, content).await?;
    }
    let (id, version) = found.ok_or_else(|| {
        let message = "the schema is registered, but not visible yet".to_owned();
        SchemaFailure::waiting(Reason::WaitingForRegistry, message)
    })?;
    (status.id, status.version) = (Some(id), Some(version));
    status.latest_version = registry.versions(subject, false).await?.into_iter().max();
    Ok(is_missing)
}

/// Soft-deletes the subject, so that existing records stay readable.
pub(super) async fn delete(
    registry: &RegistryClient,
    schema: &KafkaSchema,
    status: &mut KafkaSchemaStatus,
) -> Result<(), SchemaFailure> {
    match registry.delete_subject(schema.subject(), false).await {
        Err(error) if !error.is_not_found() => Err(error.into()),
        _ => set_compatibility(registry, schema.subject(), None, status).await.map(drop),
    }
}

/// Returns the ID and the version. Ignores the registry's fallback to other contexts.
async fn look_up(
    registry: &RegistryClient,
    subject: &str,
    content: &SchemaContent,
) -> Result<Option<(i32, i32)>, SchemaFailure> {
    let found = registry.look_up(subject, content, false).await?;
    Ok(found.filter(|it| it.subject == subject).map(|it| (it.id, it.version)))
}
