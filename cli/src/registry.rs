//! Access to a Confluent-compatible schema registry, shared by the commands that use schemas.

mod cache;
mod endpoint;
mod failover;
mod lookup;
#[cfg(test)]
pub(crate) mod mock;

pub(crate) use self::cache::SchemaCache;
pub(crate) use self::endpoint::{Endpoint, URL};
pub(crate) use self::lookup::{find_version, read_version};

use std::collections::BTreeMap;

use barnabas_registry_client::{
    Method, RegistryClient, RegistryError, SchemaContent, SubjectVersion, Version,
};
use barnabas_schema::{Dependency, Schema, SchemaError};
use serde_json::Value;

use crate::error::Result;

/// The part of a record that a schema describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    Key,
    Value,
}

/// A setting that subjects inherit from the registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Setting {
    Compatibility,
    Mode,
}

impl Part {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }

    /// The subject under `TopicNameStrategy`.
    pub(crate) fn subject(self, topic: &str) -> String {
        format!("{topic}-{}", self.name())
    }
}

impl Setting {
    /// The value in force for a subject or, for `None`, the registry.
    pub(crate) async fn effective(
        self,
        client: &RegistryClient,
        subject: Option<&str>,
    ) -> Result<String> {
        let (route, field) = match self {
            Self::Compatibility => ("config", "compatibilityLevel"),
            Self::Mode => ("mode", "mode"),
        };
        // Older registries ignore `defaultToGlobal`.
        for path in subject.map(|it| vec![route, it]).into_iter().chain([vec![route]]) {
            let body = client.call(Method::GET, &path, &[("defaultToGlobal", "true")], None).await;
            let body: Value = optional(body)?.unwrap_or_default();
            if let Some(value) = body[field].as_str() {
                return Ok(value.to_owned());
            }
        }
        Err(RegistryError::Response(format!("{field} is missing")).into())
    }
}

/// Turns a missing subject, version or setting into `None`.
pub(crate) fn optional<T>(result: std::result::Result<T, RegistryError>) -> Result<Option<T>> {
    match result {
        Err(error) if error.is_not_found() => Ok(None),
        result => Ok(Some(result?)),
    }
}

/// The prefix of a qualified subject, such as `:.sales:`. Empty for the default context.
pub(crate) fn context(subject: &str) -> &str {
    let length = subject.strip_prefix(":.").and_then(|rest| rest.find(':'));
    length.filter(|length| *length > 0).map_or("", |length| &subject[..length + 3])
}

/// Resolves a referenced subject in the context of its referrer.
pub(crate) fn qualify(referrer: &str, subject: &str) -> String {
    let prefix = if subject.starts_with(":.") { "" } else { context(referrer) };
    format!("{prefix}{}", subject.strip_prefix(":.:").unwrap_or(subject))
}

/// Parses `SUBJECT` or `SUBJECT@VERSION`.
pub(crate) fn split_version(text: &str) -> (&str, Version) {
    let parts = text.rsplit_once('@').and_then(|(subject, it)| Some((subject, it.parse().ok()?)));
    parts.unwrap_or((text, Version::Latest))
}

/// Fetches the schemas that a schema of `subject` references.
pub(crate) async fn dependencies(
    client: &RegistryClient,
    subject: &str,
    content: &SchemaContent,
) -> Result<Vec<Dependency>> {
    let all = client.dependencies(subject, &content.references).await?.into_iter();
    Ok(all.map(|it| Dependency { name: it.name, text: it.target.content.schema }).collect())
}

pub(crate) fn parse(
    content: &SchemaContent,
    dependencies: &[Dependency],
) -> std::result::Result<Schema, SchemaError> {
    Schema::parse(content.format().parse()?, &content.schema, dependencies)
}

/// The latest versions that one request yields, by subject. Not every registry has this route.
pub(crate) async fn some_latest_versions(
    client: &RegistryClient,
) -> BTreeMap<String, SubjectVersion> {
    let query = [("latestOnly", "true"), ("limit", "1000")];
    let mut all: Vec<SubjectVersion> =
        client.call(Method::GET, &["schemas"], &query, None).await.unwrap_or_default();
    all.sort_by_key(|it| it.version);
    all.into_iter().map(|it| (it.subject.clone(), it)).collect()
}
