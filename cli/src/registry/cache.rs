//! Parsed schemas by id.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_registry_client::{RegistryClient, StatusCode};
use barnabas_schema::Schema;

use super::{dependencies, parse};
use crate::error::{Error, Result};

const SCHEMAS_MAX: usize = 1_000;
/// Maximum text of the cached schemas and their references.
const BYTES_MAX: usize = 32 << 20;

/// A schema, or why it is missing, forbidden or invalid.
type Lookup = std::result::Result<Arc<Schema>, String>;

pub(crate) struct SchemaCache {
    client: RegistryClient,
    /// The subject is part of the key, because each context has its own ids.
    schemas: BTreeMap<(String, i32), Lookup>,
    bytes: usize,
}

impl SchemaCache {
    pub(crate) fn new(client: RegistryClient) -> Self {
        Self { client, schemas: BTreeMap::new(), bytes: 0 }
    }

    pub(crate) fn get(&self, subject: &str, id: i32) -> Option<&Lookup> {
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
    pub(crate) async fn load(&mut self, subject: &str, id: i32) -> Result<Lookup> {
        if let Some(found @ Ok(_)) = self.get(subject, id) {
            return Ok(found.clone());
        }
        let found = match self.fetch(subject, id).await {
            Err(Error::Registry(error))
                if error.is_not_found() || error.status() == Some(StatusCode::FORBIDDEN) =>
            {
                Err(error.to_string())
            }
            result => result?,
        };
        self.schemas.insert((subject.to_owned(), id), found.clone());
        Ok(found)
    }

    async fn fetch(&mut self, subject: &str, id: i32) -> Result<Lookup> {
        let content = match self.client.schema(id, Some(subject)).await {
            // Some registries require the id to be in the subject, which other strategies break.
            Err(error) if error.is_not_found() => self.client.schema(id, None).await?,
            result => result?,
        };
        let dependencies = dependencies(&self.client, subject, &content).await?;
        self.bytes +=
            content.schema.len() + dependencies.iter().map(|it| it.text.len()).sum::<usize>();
        let parsed = parse(&content, &dependencies);
        Ok(parsed.map(Arc::new).map_err(|error| format!("cannot parse schema {id}: {error}")))
    }
}
