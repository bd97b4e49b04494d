//! Resolves references.

use std::collections::BTreeSet;

use hyper::Method;
use serde_json::Value;

use super::RegistryClient;
use crate::error::RegistryError;
use crate::model::{Dependency, Reference, SchemaContent};

const SCHEMAS_MAX: usize = 1_000;
/// Maximum size of all fetched schemas as JSON.
const BYTES_MAX: usize = 32 << 20;

enum Step {
    Fetch(Reference),
    Emit(Box<Dependency>),
}

impl RegistryClient {
    /// Fetches the schema of a record of `subject` with its references. `id` is a number or a GUID.
    pub async fn schema_with_dependencies(
        &self,
        id: &str,
        subject: &str,
    ) -> Result<(SchemaContent, Vec<Dependency>), RegistryError> {
        let (kind, uses) =
            if id.parse::<i32>().is_ok() { ("ids", "versions") } else { ("guids", "ids") };
        let (path, query) =
            (["schemas", kind, id, uses], [("subject", subject), ("deleted", "true")]);
        let content: SchemaContent = self.call(Method::GET, &path[..3], &query[..1], None).await?;
        if content.references.is_empty() {
            return Ok((content, Vec::new()));
        }
        // References are relative to the context in which the registry found the schema.
        let uses: Value = match self.call(Method::GET, &path, &query, None).await {
            // Not every registry has these routes, or lets a consumer call them.
            Err(error) if !error.is_retriable() => Value::Null,
            result => result?,
        };
        let context = uses[0]["context"].as_str().map(|context| format!(":{context}:"));
        let referrer = context.as_deref().or(uses[0]["subject"].as_str()).unwrap_or(subject);
        let dependencies = self.dependencies(referrer, &content.references).await?;
        Ok((content, dependencies))
    }

    /// Fetches the direct and indirect references of a schema in `subject`, dependencies first. The
    /// first use of a name wins. Only the context of `subject` matters, so it may be empty.
    pub async fn dependencies(
        &self,
        subject: &str,
        references: &[Reference],
    ) -> Result<Vec<Dependency>, RegistryError> {
        let (mut resolved, mut names, mut bytes) = (Vec::new(), BTreeSet::new(), 0);
        let mut stack = fetches(subject, references);
        while let Some(step) = stack.pop() {
            match step {
                Step::Emit(dependency) => resolved.push(*dependency),
                Step::Fetch(reference) if names.contains(&reference.name) => {}
                Step::Fetch(Reference { name, subject, version }) => {
                    names.insert(name.clone());
                    // A numbered reference stays valid after a soft deletion.
                    let target = self.version(&subject, version.into(), version > 0).await?;
                    bytes += serde_json::to_vec(&target).map_or(0, |json| json.len());
                    let count = names.len().max(target.content.references.len());
                    if count > SCHEMAS_MAX || bytes > BYTES_MAX {
                        return Err(RegistryError::Response(format!(
                            "the references exceed {SCHEMAS_MAX} schemas or {} MiB",
                            BYTES_MAX >> 20
                        )));
                    }
                    let nested = fetches(&target.subject, &target.content.references);
                    stack.push(Step::Emit(Box::new(Dependency { name, target })));
                    stack.extend(nested);
                }
            }
        }
        Ok(resolved)
    }
}

/// In reverse order, for a stack.
fn fetches(referrer: &str, references: &[Reference]) -> Vec<Step> {
    let context = referrer.strip_prefix(":.").and_then(|rest| rest.split_once(':'));
    let fetch = |mut reference: Reference| {
        if let Some((context, _)) = context.filter(|_| !reference.subject.starts_with(":.")) {
            reference.subject = format!(":.{context:.1024}:{}", reference.subject);
        }
        Step::Fetch(reference)
    };
    references.iter().rev().cloned().map(fetch).collect()
}
