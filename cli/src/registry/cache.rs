//! Parsed schemas by id.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_registry_client::{RegistryClient, StatusCode};
use barnabas_schema::framing::SchemaId;
use barnabas_schema::{Dependency, Schema};

use super::parse;
use crate::error::{Error, Result};

const SCHEMAS_MAX: usize = 1_000;
/// Maximum memory that the cached schemas retain.
const BYTES_MAX: usize = 32 << 20;

/// A schema, or why it is missing, forbidden or invalid.
type Lookup = std::result::Result<Arc<Schema>, String>;

pub(crate) struct SchemaCache {
    client: RegistryClient,
    /// The subject is part of the key, because each context has its own ids.
    schemas: BTreeMap<(String, SchemaId), Lookup>,
    bytes: usize,
}

impl SchemaCache {
    pub(crate) fn new(client: RegistryClient) -> Self {
        Self { client, schemas: BTreeMap::new(), bytes: 0 }
    }

    pub(crate) fn get(&self, subject: &str, id: SchemaId) -> Option<&Lookup> {
        self.schemas.get(&(subject.to_owned(), id))
    }

    /// Empties a full cache. Separate from loading, so that a record's key schema cannot evict its
    /// value schema.
    pub(crate) fn trim(&mut self) {
        if self.schemas.len() >= SCHEMAS_MAX || self.bytes >= BYTES_MAX {
            (self.schemas, self.bytes) = Default::default();
        }
    }

    /// Fetches a schema unless it is cached. Fails only if the registry as a whole is unusable.
    pub(crate) async fn load(&mut self, subject: &str, id: SchemaId) -> Result<Lookup> {
        if let Some(found @ Ok(_)) = self.get(subject, id) {
            return Ok(found.clone());
        }
        let found = match Self::fetch(&self.client, subject, id).await {
            Err(Error::Registry(error))
                if error.is_not_found() || error.status() == Some(StatusCode::FORBIDDEN) =>
            {
                Err(error.to_string())
            }
            result => result?,
        };
        self.bytes += found.as_ref().map_or_else(String::len, |it| it.retained_bytes());
        self.schemas.insert((subject.to_owned(), id), found.clone());
        Ok(found)
    }

    /// Fetches a schema without caching it. The subject selects the context of a numeric id.
    pub(crate) async fn fetch(
        client: &RegistryClient,
        subject: &str,
        id: SchemaId,
    ) -> Result<Lookup> {
        let id = id.to_string();
        let (content, all) = match client.schema_with_dependencies(&id, subject).await {
            // Some registries require the id to be in the subject, which other strategies break.
            Err(error) if error.is_not_found() => client.schema_with_dependencies(&id, "").await?,
            result => result?,
        };
        let all = all.into_iter();
        let dependencies: Vec<Dependency> =
            all.map(|it| Dependency { name: it.name, text: it.target.content.schema }).collect();
        let parsed = parse(&content, &dependencies);
        Ok(parsed.map(Arc::new).map_err(|error| format!("cannot parse schema {id}: {error}")))
    }
}
