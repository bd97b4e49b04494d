//! Access to a Confluent-compatible schema registry, shared by the commands that use schemas.

mod endpoint;
mod failover;
mod lookup;
#[cfg(test)]
pub(crate) mod mock;

pub(crate) use barnabas_registry_client::{SchemaCache, Setting, parse, some_latest_versions};

pub(crate) use self::endpoint::{Endpoint, URL};
pub(crate) use self::lookup::{find_version, read_version};

use barnabas_registry_client::{RegistryClient, RegistryError, SchemaContent, Version};
use barnabas_schema::Dependency;

use crate::error::Result;

/// The part of a record that a schema describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    Key,
    Value,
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
