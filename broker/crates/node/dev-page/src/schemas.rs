//! Reads schemas from the broker's own registry.

use std::sync::Arc;

use barnabas_registry_api::{Entry, SchemaRegistry, Version};
use barnabas_schema::Schema;
use barnabas_schema::framing::SchemaId;
use barnabas_ui::{
    Query, SchemaSource, SourceError, SubjectDetail, SubjectSummary, VersionSummary,
};

pub(super) struct LocalSchemas(pub SchemaRegistry);

impl SchemaSource for LocalSchemas {
    fn subjects(&self) -> Query<'_, Vec<SubjectSummary>> {
        Box::pin(async move {
            let image = self.0.image();
            let row = |name: &str| SubjectSummary {
                name: name.to_owned(),
                latest: image.version(name, Version::Latest, false).ok().map(|it| summary(it)),
            };
            Ok(image.subjects().map(row).collect())
        })
    }

    fn subject<'a>(&'a self, name: &'a str, version: Option<i32>) -> Query<'a, SubjectDetail> {
        Box::pin(async move {
            let image = self.0.image();
            let entry = image.version(name, version.map_or(Version::Latest, Version::from), false);
            let entry = entry.map_err(|error| SourceError::NotFound(error.message))?;
            let versions = image.versions(name).filter(|it| !it.is_deleted);
            let references = entry.content.references.iter().cloned();
            Ok(SubjectDetail {
                versions: versions.map(|it| it.version).collect(),
                compatibility: Some(image.compatibility(name).name().to_owned()),
                selected: summary(entry),
                text: entry.content.text.clone(),
                references: references.map(|it| (it.name, it.subject, it.version)).collect(),
            })
        })
    }

    fn schema<'a>(&'a self, subject: &'a str, id: SchemaId) -> Query<'a, Arc<Schema>> {
        Box::pin(async move {
            self.0
                .schema(subject, id)
                .await
                .map_err(|error| SourceError::Unavailable(error.message))
        })
    }
}

fn summary(entry: &Entry) -> VersionSummary {
    VersionSummary {
        version: entry.version,
        id: entry.id,
        format: entry.content.schema_type.clone(),
    }
}
