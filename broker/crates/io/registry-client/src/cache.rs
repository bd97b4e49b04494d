//! Parsed schemas by id.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use barnabas_runtime::machine;
use barnabas_schema::framing::SchemaId;
use barnabas_schema::{Dependency, Schema, SchemaError};
use hyper::StatusCode;
use tokio::time::Instant;

use crate::client::RegistryClient;
use crate::error::RegistryError;
use crate::model::SchemaContent;

const SCHEMAS_MAX: usize = 1_000;
/// Maximum memory that the cached schemas retain.
const BYTES_MAX: usize = 32 << 20;

/// A schema, or why it is missing, forbidden or invalid.
type Lookup = Result<Arc<Schema>, String>;

/// A bounded cache of the schemas that records refer to.
pub struct SchemaCache {
    client: RegistryClient,
    /// The subject is part of the key, because each context has its own ids.
    schemas: BTreeMap<(String, SchemaId), Entry>,
    bytes: usize,
    max_age: Option<Duration>,
}

struct Entry {
    found: Lookup,
    /// A hash of the schema's sources, so that an unchanged schema is parsed only once.
    digest: Option<u64>,
    fetched: Instant,
}

impl SchemaCache {
    /// Creates a cache whose schemas never expire.
    #[must_use]
    pub fn new(client: RegistryClient) -> Self {
        Self { client, schemas: BTreeMap::new(), bytes: 0, max_age: None }
    }

    /// Makes [`Self::load`] reuse any result for this long only, so that changed ACLs apply.
    #[must_use]
    pub fn with_max_age(self, max_age: Duration) -> Self {
        Self { max_age: Some(max_age), ..self }
    }

    /// The last result of [`Self::load`], unless it was evicted.
    pub fn get(&self, subject: &str, id: SchemaId) -> Option<&Lookup> {
        self.schemas.get(&(subject.to_owned(), id)).map(|it| &it.found)
    }

    /// The approximate memory of the cached results.
    pub fn retained_bytes(&self) -> usize {
        self.bytes
    }

    /// Empties a full cache. Separate from loading, so that a record's key schema cannot evict its
    /// value schema.
    pub fn trim(&mut self) {
        if self.schemas.len() >= SCHEMAS_MAX || self.bytes >= BYTES_MAX {
            (self.schemas, self.bytes) = Default::default();
        }
    }

    /// Fetches a schema unless it is cached. Fails only if the registry as a whole is unusable.
    pub async fn load(&mut self, subject: &str, id: SchemaId) -> Result<Lookup, RegistryError> {
        let key = (subject.to_owned(), id);
        let cached = self.schemas.get(&key);
        if let Some(it) = cached
            && self.max_age.map_or(it.found.is_ok(), |age| it.fetched.elapsed() < age)
        {
            return Ok(it.found.clone());
        }
        let entry = match Entry::fetch(&self.client, subject, id, cached).await {
            Err(error) if error.is_not_found() || error.status() == Some(StatusCode::FORBIDDEN) => {
                Entry { found: Err(error.to_string()), digest: None, fetched: Instant::now() }
            }
            result => result?,
        };
        let found = entry.found.clone();
        self.bytes += entry.bytes();
        let replaced = self.schemas.insert(key, entry).map_or(0, |it| it.bytes());
        self.bytes = self.bytes.saturating_sub(replaced);
        Ok(found)
    }

    /// Fetches a schema without caching it. The subject selects the context of a numeric id.
    pub async fn fetch(
        client: &RegistryClient,
        subject: &str,
        id: SchemaId,
    ) -> Result<Lookup, RegistryError> {
        Ok(Entry::fetch(client, subject, id, None).await?.found)
    }
}

impl Entry {
    async fn fetch(
        client: &RegistryClient,
        subject: &str,
        id: SchemaId,
        previous: Option<&Self>,
    ) -> Result<Self, RegistryError> {
        let id = id.to_string();
        let (content, all) = match client.schema_with_dependencies(&id, subject).await {
            // Some registries require the id to be in the subject, which other strategies break.
            Err(error) if error.is_not_found() => client.schema_with_dependencies(&id, "").await?,
            result => result?,
        };
        let all = all.into_iter();
        let dependencies: Vec<Dependency> =
            all.map(|it| Dependency { name: it.name, text: it.target.content.schema }).collect();
        let mut hasher = DefaultHasher::new();
        (content.format(), &content.schema).hash(&mut hasher);
        for it in &dependencies {
            (&it.name, &it.text).hash(&mut hasher);
        }
        let digest = Some(hasher.finish());
        let found = match previous {
            Some(it) if it.digest == digest => it.found.clone(),
            _ => machine::wait_for_disk(|| parse(&content, &dependencies))
                .map(Arc::new)
                .map_err(|error| format!("cannot parse schema {id}: {error}")),
        };
        Ok(Self { found, digest, fetched: Instant::now() })
    }

    fn bytes(&self) -> usize {
        self.found.as_ref().map_or_else(String::len, |it| it.retained_bytes())
    }
}

/// Parses a schema, given all the schemas that it references.
pub fn parse(content: &SchemaContent, dependencies: &[Dependency]) -> Result<Schema, SchemaError> {
    Schema::parse(content.format().parse()?, &content.schema, dependencies)
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use futures::future::BoxFuture;

    use super::*;
    use crate::message::{Request, Response};
    use crate::transport::Transport;

    #[derive(Debug)]
    struct Registry(Mutex<StatusCode>);

    impl Transport for Registry {
        fn send(&self, _: Request) -> BoxFuture<'_, Result<Response, RegistryError>> {
            let (status, body) = (*self.0.lock().unwrap(), r#"{"schema":"\"int\""}"#);
            Box::pin(async move { Ok(Response { status, retry_after: None, body: body.into() }) })
        }
    }

    #[tokio::test(start_paused = true)]
    async fn rechecks_access_without_parsing_again() {
        let (age, id) = (Duration::from_secs(5), SchemaId::Id(1));
        let registry = Arc::new(Registry(Mutex::new(StatusCode::OK)));
        let client = RegistryClient::new(registry.clone(), age);
        let mut cache = SchemaCache::new(client).with_max_age(age);
        let first = cache.load("s", id).await.unwrap().unwrap();
        tokio::time::advance(age).await;
        assert!(Arc::ptr_eq(&first, &cache.load("s", id).await.unwrap().unwrap()));
        assert_eq!(cache.retained_bytes(), first.retained_bytes());
        *registry.0.lock().unwrap() = StatusCode::FORBIDDEN;
        assert!(cache.load("s", id).await.unwrap().is_ok());
        tokio::time::advance(age).await;
        assert!(cache.load("s", id).await.unwrap().is_err());
    }
}
