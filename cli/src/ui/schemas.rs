//! Reads schemas over HTTP, with the user's registry credentials.

use std::sync::Arc;

use barnabas_registry_client::{RegistryClient, StatusCode, SubjectVersion, Version};
use barnabas_schema::Schema;
use barnabas_schema::framing::SchemaId;
use barnabas_ui::{
    Query, SchemaSource, SourceError, SubjectDetail, SubjectSummary, VersionSummary,
};
use tokio::sync::Mutex;

use super::query::{TIMEOUT, timed};
use crate::error::Error;
use crate::registry::{SchemaCache, Setting, some_latest_versions};

/// A failure to locate the registry is displayed, because the other pages do not need it.
pub(super) struct RemoteSchemas(Result<(RegistryClient, Mutex<SchemaCache>), SourceError>);

impl RemoteSchemas {
    pub(super) fn new(client: Result<RegistryClient, Error>) -> Self {
        Self(client.map(|it| (it.clone(), Mutex::new(SchemaCache::new(it)))).map_err(explain))
    }
}

impl SchemaSource for RemoteSchemas {
    fn subjects(&self) -> Query<'_, Vec<SubjectSummary>> {
        Box::pin(async move {
            let (client, _) = self.0.as_ref().map_err(Clone::clone)?;
            let mut names = timed(client.subjects(false)).await.map_err(explain)?;
            names.sort();
            let known = tokio::time::timeout(TIMEOUT, some_latest_versions(client));
            let known = known.await.unwrap_or_default();
            let row = |name: String| SubjectSummary { latest: known.get(&name).map(summary), name };
            Ok(names.into_iter().map(row).collect())
        })
    }

    fn subject<'a>(&'a self, name: &'a str, version: Option<i32>) -> Query<'a, SubjectDetail> {
        Box::pin(async move {
            let (client, _) = self.0.as_ref().map_err(Clone::clone)?;
            let version = version.map_or(Version::Latest, Version::from);
            let found = timed(client.version(name, version, false)).await.map_err(explain)?;
            Ok(SubjectDetail {
                versions: timed(client.versions(name, false)).await.map_err(explain)?,
                compatibility: timed(Setting::Compatibility.effective(client, Some(name)))
                    .await
                    .ok(),
                selected: summary(&found),
                text: found.content.schema,
                references: found
                    .content
                    .references
                    .into_iter()
                    .map(|it| (it.name, it.subject, it.version))
                    .collect(),
            })
        })
    }

    fn schema<'a>(&'a self, subject: &'a str, id: SchemaId) -> Query<'a, Arc<Schema>> {
        Box::pin(async move {
            let mut cache = self.0.as_ref().map_err(Clone::clone)?.1.lock().await;
            cache.trim();
            cache.load(subject, id).await.map_err(explain)?.map_err(SourceError::NotFound)
        })
    }
}

fn summary(found: &SubjectVersion) -> VersionSummary {
    VersionSummary { version: found.version, id: found.id, format: found.content.format().into() }
}

fn explain(error: Error) -> SourceError {
    let denials = [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN].map(Some);
    match error {
        Error::Registry(it) if denials.contains(&it.status()) => {
            SourceError::Denied(it.to_string())
        }
        Error::Registry(it) if it.is_not_found() => SourceError::NotFound(it.to_string()),
        other => SourceError::Unavailable(other.to_string()),
    }
}
