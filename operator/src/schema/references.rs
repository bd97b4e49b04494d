//! Resolves the references of a KafkaSchema to versions.

use std::collections::BTreeSet;

use barnabas_crds::KafkaSchema;
use barnabas_registry_client::{Reference, RegistryClient, SubjectVersion, Version};

use super::error::SchemaFailure;
use super::tenancy;
use crate::reason::Reason;
use crate::tenant::Grant;

/// Maximum number of direct and indirect references. Each costs a request in every check.
const REFERENCES_MAX: usize = 200;

/// Also checks the indirect references: against `grant`, and for cycles.
pub(super) async fn resolve(
    registry: &RegistryClient,
    schema: &KafkaSchema,
    grant: Option<&Grant>,
) -> Result<Vec<Reference>, SchemaFailure> {
    let (mut resolved, mut seen, mut pending) = (Vec::new(), BTreeSet::new(), Vec::new());
    for reference in &schema.spec.references {
        let subject = qualify(schema.subject(), &reference.subject);
        let version = reference.version.map_or(Version::Latest, Version::Number);
        let version = fetch(registry, &subject, version, false).await?.version;
        pending.push((subject, version, reference.version.is_none()));
        let (name, subject) = (reference.name.clone(), reference.subject.clone());
        resolved.push(Reference { name, subject, version });
    }
    // The registry resolves fixed references itself, and the cluster's owner may read them all.
    pending.retain(|(.., follows_latest)| *follows_latest || grant.is_some());
    seen.extend(pending.iter().cloned());
    while let Some((subject, version, follows_latest)) = pending.pop() {
        if follows_latest && subject == schema.subject() {
            let message = "a reference without a version leads back to this subject, which would \
                           add versions without end: set its version";
            return Err(SchemaFailure::stalled(Reason::InvalidReference, message));
        }
        if let Some(violation) = grant.and_then(|it| tenancy::unreadable(it, [&subject])) {
            return Err(SchemaFailure::Blocked(violation.health()));
        }
        for next in fetch(registry, &subject, version.into(), true).await?.content.references {
            let next = (qualify(&subject, &next.subject), next.version, follows_latest);
            if seen.insert(next.clone()) {
                pending.push(next);
            }
            if seen.len() > REFERENCES_MAX {
                let message = format!(
                    "the schema has more than {REFERENCES_MAX} direct and indirect references: \
                     merge some of the referenced schemas"
                );
                return Err(SchemaFailure::stalled(Reason::InvalidReference, message));
            }
        }
    }
    Ok(resolved)
}

async fn fetch(
    registry: &RegistryClient,
    subject: &str,
    version: Version,
    deleted: bool,
) -> Result<SubjectVersion, SchemaFailure> {
    match registry.version(subject, version, deleted).await {
        // The registry falls back to other contexts, but references do not.
        Ok(found) if found.subject == subject => Ok(found),
        Err(error) if !error.is_not_found() => Err(error.into()),
        _ => Err(SchemaFailure::waiting(
            Reason::WaitingForReference,
            format!(
                "subject {subject} (version {version}) is not registered: add a KafkaSchema for \
                 it, or correct references"
            ),
        )),
    }
}

/// Places `subject` in the context of `referrer`, unless it names its own. Names beyond the
/// registry's limit are truncated, which bounds the memory for an untrusted broker's responses.
fn qualify(referrer: &str, subject: &str) -> String {
    match referrer.strip_prefix(":.").and_then(|rest| rest.split_once(':')) {
        Some((context, _)) if !subject.starts_with(":.") => format!(":.{context}:{subject:.1024}"),
        _ => format!("{:.1024}", subject.trim_start_matches(":.:")),
    }
}
