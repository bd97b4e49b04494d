//! Parsed schemas for record validation, the REST proxy and the web UI.
//!
//! A record carries an id but no context, so every lookup takes the record's subject: see
//! [`Image::resolve`]. The returned schemas are compiled.

use std::sync::Arc;

use barnabas_http_api::{ApiError, ApiRequest, Caller, Method, encode_segment, parse_json};
use barnabas_registry::subject::{self, DEFAULT_CONTEXT};
use barnabas_registry::{Code, Entry, Error, Image, Parser, SchemaId, Version};
use barnabas_schema::{Format, Schema};
use serde::Deserialize;
use serde_json::json;

use super::SchemaRegistry;
use super::reading::Cost;
use crate::access::{Access, READ};
use crate::view::{Failure, Outcome};

/// A version of a subject, parsed.
#[derive(Clone, Debug)]
pub struct Registered {
    /// The schema id.
    pub id: i32,
    /// The version within the subject.
    pub version: i32,
    /// The parsed schema.
    pub schema: Arc<Schema>,
    /// What a request keeps while it waits: see [`SchemaRegistry::parse_entry`].
    pub entry: Arc<Entry>,
}

#[derive(Deserialize)]
struct RegistrationResponse {
    id: i32,
}

impl SchemaRegistry {
    /// Whether the local image has the id under this subject or its alias target, even if
    /// soft-deleted. After a miss, call [`Self::catch_up`] and ask again.
    #[must_use]
    pub fn has_id(&self, subject: &str, id: SchemaId) -> bool {
        self.0.replay.image.load().is_registered(subject, id)
    }

    /// Whether the id resolves in the local image, possibly to a schema of another subject.
    #[must_use]
    pub fn knows(&self, subject: &str, id: SchemaId) -> bool {
        self.0.replay.image.load().resolve(subject, id).next().is_some()
    }

    /// The schema, if it is already parsed.
    #[must_use]
    pub fn cached(&self, subject: &str, id: SchemaId) -> Option<Arc<Schema>> {
        let image = self.0.replay.image.load();
        let entry = image.resolve(subject, id).next()?;
        self.0.cache.get(&entry.content)?.ok()
    }

    /// Finds the schema in the local image, and parses it on this thread if necessary.
    ///
    /// # Errors
    ///
    /// 40403 if this broker does not know the id, 42201 if the schema is invalid.
    pub fn parse_local(&self, subject: &str, id: SchemaId) -> Result<Arc<Schema>, ApiError> {
        let image = self.image();
        let entry = image.resolve(subject, id).next().ok_or_else(|| Error::id_not_found(id));
        Ok(entry.and_then(|entry| self.0.cache.parse(&image, entry)).map_err(Failure::from)?)
    }

    /// Takes the schema from the cache, or parses it on this thread. Drop the result before
    /// waiting, because no budget covers an evicted schema.
    ///
    /// # Errors
    ///
    /// 42201 if the schema is invalid.
    pub fn parse_entry(&self, entry: &Entry) -> Result<Arc<Schema>, ApiError> {
        Ok(self.0.cache.parse(&self.image(), entry).map_err(Failure::from)?)
    }

    /// Like [`Self::schema_as`], without ACLs.
    ///
    /// # Errors
    ///
    /// See [`Self::schema_as`].
    pub async fn schema(&self, subject: &str, id: SchemaId) -> Result<Arc<Schema>, ApiError> {
        Ok(self.schema_as(&Caller::broker(), subject, id).await?.schema)
    }

    /// Finds a schema by id or GUID.
    ///
    /// # Errors
    ///
    /// Fails like `GET /schemas/ids/{id}?subject=`, or with 42201 if the schema is invalid.
    pub async fn schema_as(
        &self,
        caller: &Caller,
        subject: &str,
        id: SchemaId,
    ) -> Result<Registered, ApiError> {
        let name = subject::qualify(DEFAULT_CONTEXT, subject);
        let image = &*self.image();
        // Otherwise the subject may just have got the same id in another context.
        let is_settled = subject::is_context(&name) || image.version_using(&name, id).is_some();
        let is_local = is_settled
            && image.resolve(&name, id).any(|it| Access { caller, image }.may(READ, &it.subject));
        let found = self.find(caller, is_local, |image| {
            Access { caller, image }.any_readable(image.resolve(&name, id), id).cloned()
        });
        Ok(found.await?)
    }

    /// Finds an undeleted version of a subject.
    ///
    /// # Errors
    ///
    /// Fails like `GET /subjects/{subject}/versions/{version}`, or with 42201.
    pub async fn version_as(
        &self,
        caller: &Caller,
        subject: &str,
        version: Version,
    ) -> Result<Registered, ApiError> {
        let name = subject::qualify(DEFAULT_CONTEXT, subject);
        let found = self.find(caller, false, |image| {
            image.version(&Access { caller, image }.subject(READ, &name)?, version, false).cloned()
        });
        Ok(found.await?)
    }

    /// Finds the subject's version that has this id.
    ///
    /// # Errors
    ///
    /// 40403 if there is none; otherwise like [`Self::version_as`].
    pub async fn version_of_id_as(
        &self,
        caller: &Caller,
        subject: &str,
        id: i32,
    ) -> Result<Registered, ApiError> {
        let name = subject::qualify(DEFAULT_CONTEXT, subject);
        let local = self.image();
        let is_local = local.version_with_id(&local.resolve_alias(&name), id).is_some();
        let found = self.find(caller, is_local, |image| {
            let subject = Access { caller, image }.subject(READ, &name)?;
            image.version_with_id(&subject, id).cloned().ok_or_else(|| {
                Code::SchemaNotFound.with(format!("Schema {id} not found in subject '{subject}'"))
            })
        });
        Ok(found.await?)
    }

    /// Registers a schema without references, unless the subject already has it.
    ///
    /// # Errors
    ///
    /// Fails like `POST /subjects/{subject}/versions`.
    pub async fn register_as(
        &self,
        caller: &Caller,
        subject: &str,
        format: Format,
        text: &str,
    ) -> Result<Registered, ApiError> {
        let target = format!("/subjects/{}/versions", encode_segment(subject));
        let body = json!({ "schemaType": format, "schema": text }).to_string();
        let request = ApiRequest::new(Method::POST, &target, body);
        let response = Box::pin(self.respond(caller, request)).await;
        if !response.status.is_success() {
            return Err(parse_json(&response.body)?);
        }
        let RegistrationResponse { id } = parse_json(&response.body)?;
        self.version_of_id_as(caller, subject, id).await
    }

    async fn find(
        &self,
        caller: &Caller,
        is_local: bool,
        select: impl Fn(&Image) -> Result<Arc<Entry>, Error>,
    ) -> Outcome<Registered> {
        let entry = if is_local {
            select(&self.image())?
        } else {
            self.read_recent(caller, Cost::Light, |image, _| Ok(select(image)?)).await?
        };
        let schema = match self.0.cache.get(&entry.content) {
            Some(parsed) => parsed?,
            None => {
                self.read_local(caller, Cost::Heavy, |image, it| Ok(it.parse(image, &entry)?))
                    .await?
            }
        };
        Ok(Registered { id: entry.id, version: entry.version, schema, entry })
    }
}
