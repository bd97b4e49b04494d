//! The routes of the API. `deleted` includes soft-deleted versions, and a `subject` of `None`
//! addresses the global setting.

use hyper::Method;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::RegistryClient;
use crate::error::RegistryError;
use crate::model::{
    Compatibility, SchemaContent, SubjectConfig, SubjectVersion, Version, VersionName,
};

type Result<T> = std::result::Result<T, RegistryError>;

/// Makes Barnabas reject an alias, with which a tenant could redirect a change.
const EXACT: (&str, &str) = ("exact", "true");

#[derive(Deserialize)]
struct Registered {
    id: i32,
}

#[derive(Deserialize)]
struct ModeBody {
    mode: String,
}

impl RegistryClient {
    /// Lists the subjects.
    pub async fn subjects(&self, deleted: bool) -> Result<Vec<String>> {
        self.call(Method::GET, &["subjects"], &[flag("deleted", deleted)], None).await
    }

    /// Lists the version numbers of a subject.
    pub async fn versions(&self, subject: &str, deleted: bool) -> Result<Vec<i32>> {
        let path = ["subjects", subject, "versions"];
        self.call(Method::GET, &path, &[flag("deleted", deleted)], None).await
    }

    /// Reads one version.
    pub async fn version(
        &self,
        subject: &str,
        version: Version,
        deleted: bool,
    ) -> Result<SubjectVersion> {
        let path = ["subjects", subject, "versions", &version.to_string()];
        self.call(Method::GET, &path, &[flag("deleted", deleted)], None).await
    }

    /// Reads a schema by id. `subject` selects the context.
    pub async fn schema(&self, id: i32, subject: Option<&str>) -> Result<SchemaContent> {
        let query = [("subject", subject.unwrap_or_default())];
        self.call(Method::GET, &["schemas", "ids", &id.to_string()], &query, None).await
    }

    /// Lists the versions that have an id.
    pub async fn versions_of_id(&self, id: i32) -> Result<Vec<VersionName>> {
        self.call(Method::GET, &["schemas", "ids", &id.to_string(), "versions"], &[], None).await
    }

    /// Finds the subject's version with this schema.
    pub async fn look_up(
        &self,
        subject: &str,
        schema: &SchemaContent,
        normalize: bool,
    ) -> Result<Option<SubjectVersion>> {
        let query = [flag("normalize", normalize)];
        optional(self.call(Method::POST, &["subjects", subject], &query, Some(json!(schema))).await)
    }

    /// Registers a schema unless the subject has it, and returns its id.
    pub async fn register(
        &self,
        subject: &str,
        schema: &SchemaContent,
        normalize: bool,
    ) -> Result<i32> {
        let path = ["subjects", subject, "versions"];
        let query = [flag("normalize", normalize), EXACT];
        let Registered { id } = self.call(Method::POST, &path, &query, Some(json!(schema))).await?;
        Ok(id)
    }

    /// Checks a schema against one version or, for `None`, as registration would. Some registries
    /// report a new subject as [not found](RegistryError::is_not_found).
    pub async fn check(
        &self,
        subject: &str,
        version: Option<Version>,
        schema: &SchemaContent,
    ) -> Result<Compatibility> {
        let version = version.map(|version| version.to_string());
        let mut path = vec!["compatibility", "subjects", subject, "versions"];
        path.extend(version.as_deref());
        self.call(Method::POST, &path, &[flag("verbose", true)], Some(json!(schema))).await
    }

    /// Deletes a subject and returns its versions. Soft deletion must precede permanent deletion.
    pub async fn delete_subject(&self, subject: &str, permanent: bool) -> Result<Vec<i32>> {
        let query = [flag("permanent", permanent), EXACT];
        self.call(Method::DELETE, &["subjects", subject], &query, None).await
    }

    /// Deletes a version and returns its number. Soft deletion must precede permanent deletion.
    pub async fn delete_version(
        &self,
        subject: &str,
        version: Version,
        permanent: bool,
    ) -> Result<i32> {
        let path = ["subjects", subject, "versions", &version.to_string()];
        self.call(Method::DELETE, &path, &[flag("permanent", permanent), EXACT], None).await
    }

    /// Reads a config. Returns `None` if the subject has none of its own.
    pub async fn config(&self, subject: Option<&str>) -> Result<Option<SubjectConfig>> {
        optional(self.call(Method::GET, &setting("config", subject), &[], None).await)
    }

    /// Sets the compatibility level, such as `FULL_TRANSITIVE`.
    pub async fn set_compatibility(&self, subject: Option<&str>, level: &str) -> Result<()> {
        self.put(&setting("config", subject), json!({ "compatibility": level }), false).await
    }

    /// Deletes a config, if it exists.
    pub async fn delete_config(&self, subject: Option<&str>) -> Result<()> {
        self.delete(&setting("config", subject)).await
    }

    /// Reads a mode. Returns `None` if the subject has none of its own.
    pub async fn mode(&self, subject: Option<&str>) -> Result<Option<String>> {
        let body = self.call(Method::GET, &setting("mode", subject), &[], None).await;
        optional(body.map(|ModeBody { mode }| mode))
    }

    /// Sets a mode. `force` allows `IMPORT` although schemas exist.
    pub async fn set_mode(&self, subject: Option<&str>, mode: &str, force: bool) -> Result<()> {
        self.put(&setting("mode", subject), json!({ "mode": mode }), force).await
    }

    /// Deletes a mode, if it exists.
    pub async fn delete_mode(&self, subject: Option<&str>) -> Result<()> {
        self.delete(&setting("mode", subject)).await
    }

    async fn put(&self, path: &[&str], body: Value, force: bool) -> Result<()> {
        let query = [flag("force", force)];
        self.call::<IgnoredAny>(Method::PUT, path, &query, Some(body)).await.map(drop)
    }

    async fn delete(&self, path: &[&str]) -> Result<()> {
        optional(self.call::<IgnoredAny>(Method::DELETE, path, &[], None).await).map(drop)
    }
}

fn setting<'a>(name: &'a str, subject: Option<&'a str>) -> Vec<&'a str> {
    [name].into_iter().chain(subject).collect()
}

fn flag(name: &str, is_set: bool) -> (&str, &str) {
    (name, if is_set { "true" } else { "" })
}

fn optional<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if error.is_not_found() => Ok(None),
        result => result.map(Some),
    }
}
