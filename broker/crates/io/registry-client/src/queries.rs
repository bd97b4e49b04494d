//! Queries that tolerate the differences between registries.

use std::collections::BTreeMap;

use hyper::Method;
use serde_json::Value;

use crate::client::RegistryClient;
use crate::error::RegistryError;
use crate::model::SubjectVersion;

/// A setting that subjects inherit from the registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setting {
    /// The compatibility level.
    Compatibility,
    /// The mode, such as `READONLY`.
    Mode,
}

impl Setting {
    /// The value in force for a subject or, for `None`, the registry.
    pub async fn effective(
        self,
        client: &RegistryClient,
        subject: Option<&str>,
    ) -> Result<String, RegistryError> {
        let (route, field) = match self {
            Self::Compatibility => ("config", "compatibilityLevel"),
            Self::Mode => ("mode", "mode"),
        };
        // Older registries ignore `defaultToGlobal`.
        for path in subject.map(|it| vec![route, it]).into_iter().chain([vec![route]]) {
            let body: Result<Value, RegistryError> =
                client.call(Method::GET, &path, &[("defaultToGlobal", "true")], None).await;
            let body = match body {
                Err(error) if error.is_not_found() => Value::Null,
                body => body?,
            };
            if let Some(value) = body[field].as_str() {
                return Ok(value.to_owned());
            }
        }
        Err(RegistryError::Response(format!("{field} is missing")))
    }
}

/// The latest versions that one request yields, by subject. Not every registry has this route.
pub async fn some_latest_versions(client: &RegistryClient) -> BTreeMap<String, SubjectVersion> {
    let query = [("latestOnly", "true"), ("limit", "1000")];
    let mut all: Vec<SubjectVersion> =
        client.call(Method::GET, &["schemas"], &query, None).await.unwrap_or_default();
    all.sort_by_key(|it| it.version);
    all.into_iter().map(|it| (it.subject.clone(), it)).collect()
}
