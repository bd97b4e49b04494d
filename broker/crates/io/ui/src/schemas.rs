//! Subjects and schemas, as the UI displays them.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use barnabas_registry_client::{
    RegistryClient, RegistryError, SchemaCache, Setting, StatusCode, SubjectVersion, Version,
    some_latest_versions,
};
use barnabas_schema::framing::SchemaId;
use barnabas_schema::{Json, Schema};
use futures::FutureExt;
use serde::Serialize;
use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::query::TIMEOUT;
use crate::source::SourceError;
use crate::summary::ROWS_MAX;

/// Larger schemas are not indented, because deep nesting multiplies their size.
const INDENTED_BYTES_MAX: usize = 256 << 10;
/// How long a cached schema is used before the registry authorizes the user again.
const CACHE_AGE_MAX: Duration = Duration::from_secs(5);

/// Reads a schema registry with one user's credentials.
pub struct Schemas {
    registry: Result<(RegistryClient, Mutex<SchemaCache>), SourceError>,
    cached_bytes: AtomicUsize,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct SubjectList {
    subjects: Vec<SubjectSummary>,
    left_out: usize,
}

/// A row of the subject list.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct SubjectSummary {
    /// The subject.
    pub name: String,
    /// `None` if unknown.
    pub latest: Option<VersionSummary>,
}

/// Identifies a version of a subject.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct VersionSummary {
    /// The version number.
    pub version: i32,
    /// The schema id.
    pub id: i32,
    /// The `schemaType`.
    pub format: String,
}

/// A subject with one of its versions.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct SubjectDetail {
    /// All undeleted versions, ascending.
    pub versions: Vec<i32>,
    /// The effective compatibility level; `None` if unknown.
    pub compatibility: Option<String>,
    /// The selected version.
    #[serde(flatten)]
    pub selected: VersionSummary,
    /// The selected version's schema.
    pub text: String,
    /// The name, subject and version of each direct reference.
    pub references: Vec<(String, String, i32)>,
}

impl Schemas {
    /// A failure to locate the registry is displayed only on the pages that need it.
    #[must_use]
    pub fn new(client: Result<RegistryClient, SourceError>) -> Self {
        let cache = |client| Mutex::new(SchemaCache::new(client).with_max_age(CACHE_AGE_MAX));
        Self {
            registry: client.map(|it| (it.clone(), cache(it))),
            cached_bytes: AtomicUsize::new(0),
        }
    }

    pub(crate) fn retained_bytes(&self) -> usize {
        self.cached_bytes.load(Ordering::Relaxed)
    }

    /// Lists the subjects that are not deleted.
    pub(crate) async fn subjects(&self) -> Result<SubjectList, SourceError> {
        let (client, _) = self.registry.as_ref().map_err(Clone::clone)?;
        let mut names = timed(client.subjects(false)).await?;
        names.sort();
        let left_out = names.len().saturating_sub(ROWS_MAX);
        let known = timeout(TIMEOUT, some_latest_versions(client)).await.unwrap_or_default();
        let row = |name: String| SubjectSummary { latest: known.get(&name).map(summary), name };
        Ok(SubjectList { subjects: names.into_iter().take(ROWS_MAX).map(row).collect(), left_out })
    }

    /// Reads a version of a subject, by default the latest.
    pub(crate) async fn subject(
        &self,
        name: &str,
        version: Option<i32>,
    ) -> Result<SubjectDetail, SourceError> {
        let (client, _) = self.registry.as_ref().map_err(Clone::clone)?;
        let version = version.map_or(Version::Latest, Version::from);
        let found = timed(client.version(name, version, false)).await?;
        let versions = timed(client.versions(name, false)).await?;
        let compatibility = timed(Setting::Compatibility.effective(client, Some(name))).await.ok();
        let (selected, text) = (summary(&found), indent_schema(&found.content.schema));
        let references = found.content.references.into_iter();
        let references = references.map(|it| (it.name, it.subject, it.version)).collect();
        Ok(SubjectDetail { versions, compatibility, selected, text, references })
    }

    /// Finds a record's schema. `subject` may select the context of the id.
    pub(crate) async fn schema(
        &self,
        subject: &str,
        id: SchemaId,
    ) -> Result<Arc<Schema>, SourceError> {
        let (_, cache) = self.registry.as_ref().map_err(Clone::clone)?;
        let mut cache = cache.lock().await;
        let found = timed(cache.load(subject, id)).await;
        cache.trim();
        self.cached_bytes.store(cache.retained_bytes(), Ordering::Relaxed);
        found?.map_err(SourceError::NotFound)
    }
}

/// Indents a schema that is JSON, unless that would change one of its numbers.
#[must_use]
pub fn indent_schema(text: &str) -> String {
    let indented = || {
        let json = Json::parse(text).ok()?;
        let pretty = serde_json::to_string_pretty(&json).ok()?;
        (Json::parse(&pretty).ok()? == json).then_some(pretty)
    };
    (text.len() <= INDENTED_BYTES_MAX).then(indented).flatten().unwrap_or_else(|| text.to_owned())
}

fn summary(found: &SubjectVersion) -> VersionSummary {
    VersionSummary { version: found.version, id: found.id, format: found.content.format().into() }
}

fn timed<T>(
    call: impl Future<Output = Result<T, RegistryError>>,
) -> impl Future<Output = Result<T, SourceError>> {
    timeout(TIMEOUT, Box::pin(call)).map(|result| {
        result.unwrap_or(Err(RegistryError::Timeout(TIMEOUT))).map_err(|error| explain(&error))
    })
}

fn explain(error: &RegistryError) -> SourceError {
    let message = error.to_string();
    match error.status() {
        Some(StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) => SourceError::Denied(message),
        Some(StatusCode::TOO_MANY_REQUESTS) => SourceError::Busy(message),
        _ if error.is_not_found() => SourceError::NotFound(message),
        _ if matches!(error, RegistryError::Invalid(_)) => SourceError::Invalid(message),
        _ => SourceError::Unavailable(message),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indentation_keeps_order_and_numbers() {
        assert_eq!(indent_schema(r#"{"b":1,"a":2}"#), "{\n  \"b\": 1,\n  \"a\": 2\n}");
        for text in [r#"{"maximum":123456789012345678901234567890}"#, "message A {}"] {
            assert_eq!(indent_schema(text), text);
        }
    }
}
