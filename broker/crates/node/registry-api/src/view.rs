//! Handles one request against one image. No I/O.

mod changes;
mod lists;
mod lookups;
mod render;

use std::borrow::Cow;

use barnabas_http_api::{ApiError, ApiResponse};
use barnabas_registry::subject::{self, GLOBAL_SCOPE};
use barnabas_registry::{Code, Error, Image, Mode, Parser, Version};
use barnabas_schema::Format;
use serde_json::json;

pub(crate) use self::render::MEDIA_TYPE;
use self::render::{config_body, ok};
use crate::access::{Access, DELETE, Permission, READ_SETTINGS};
use crate::route::{Call, Read};

/// An error response, converted from the errors of both the core and the HTTP layer.
#[derive(Debug)]
pub(crate) struct Failure(pub(crate) ApiError);

impl Failure {
    pub(crate) fn is(&self, code: Code) -> bool {
        self.0.error_code == code as u32
    }
}

impl From<ApiError> for Failure {
    fn from(error: ApiError) -> Self {
        Self(error)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self(ApiError::new(error.code as u32, error.message))
    }
}

impl From<Failure> for ApiError {
    fn from(failure: Failure) -> Self {
        failure.0
    }
}

pub(crate) type Outcome<T = ApiResponse> = Result<T, Failure>;

pub(crate) struct View<'a> {
    pub(crate) image: &'a Image,
    pub(crate) access: Access<'a>,
    pub(crate) parser: &'a dyn Parser,
    pub(crate) call: &'a Call,
    pub(crate) cluster_id: &'a str,
    /// Whether the topic is linked, or is foreign and was not taken over.
    pub(crate) is_read_only: bool,
}

impl View<'_> {
    pub(crate) fn read(&self, route: Read) -> Outcome {
        let deleted = self.call.query.flag("deleted");
        match route {
            Read::Id => self.render_content(self.by_id()?),
            Read::IdText => self.render_text(self.by_id()?),
            Read::Guid => self.render_content(self.by_guid()?),
            Read::Version => self.render_version(self.by_reference(deleted)?),
            Read::VersionText => self.render_text(self.by_reference(deleted)?),
            Read::LookUp => self.render_version(self.by_schema(deleted)?),
            Read::ByMetadata => self.render_version(self.by_metadata(deleted)?),
            Read::IdSubjects => self.subjects_of_id(),
            Read::IdVersions => self.versions_of_id(),
            Read::GuidIds => self.ids_of_guid(),
            Read::Schemas => self.schemas(),
            Read::Subjects => Ok(self.subjects()),
            Read::Versions => self.versions(),
            Read::ReferencedBy => self.referrers(),
            Read::Contexts => Ok(self.contexts()),
            Read::Compatibility => self.compatibility(),
            Read::Config => self.config(),
            Read::Mode => self.mode(),
            Read::Types => Ok(ok(&Format::ALL)),
            Read::ClusterId => {
                let id = self.cluster_id;
                let clusters = json!({ "kafka-cluster": id, "schema-registry-cluster": id });
                Ok(ok(&json!({ "id": id, "scope": { "path": [], "clusters": clusters } })))
            }
            Read::ServerVersion => Ok(ok(&json!({ "version": env!("CARGO_PKG_VERSION") }))),
            Read::Root => Ok(ok(&json!({}))),
        }
    }

    fn config(&self) -> Outcome {
        let scope = &self.call.subject;
        let (inherits, effective) = (self.inherits()?, self.image.config(scope));
        let config = if inherits { Some(&effective) } else { self.image.own_config(scope) };
        let config = config.ok_or_else(|| self.not_set(Code::ConfigNotFound, "compatibility"))?;
        Ok(config_body(config.clone(), "compatibilityLevel", Some(effective.level())))
    }

    fn mode(&self) -> Outcome {
        let scope = &self.call.subject;
        let mode = if self.inherits()? {
            Some(self.image.mode(scope))
        } else {
            self.image.own_mode(scope)
        };
        let mode = mode.ok_or_else(|| self.not_set(Code::ModeNotFound, "mode"))?;
        let mode = if self.is_read_only { Mode::ReadOnly } else { mode };
        Ok(ok(&json!({ "mode": mode.name() })))
    }

    /// Authorizes reading a setting, and returns whether inherited values count.
    fn inherits(&self) -> Result<bool, Error> {
        let scope = &self.call.subject;
        if !subject::is_context(scope) {
            self.access.require(READ_SETTINGS, scope)?;
        }
        Ok(scope.is_empty() || scope == GLOBAL_SCOPE || self.call.query.flag("defaultToGlobal"))
    }

    fn not_set(&self, code: Code, setting: &str) -> Error {
        let scope = &self.call.subject;
        code.with(format!("Subject '{scope}' does not have subject-level {setting} configured"))
    }

    /// Authorizes the subject in the path and resolves its alias. For a deletion or with
    /// `exact=true` an alias is an error, so that a tenant cannot redirect a privileged client.
    fn subject(&self, permission: Permission) -> Result<Cow<'_, str>, Error> {
        let name = &self.call.subject;
        let target = self.access.subject(permission, name)?;
        if target != *name && (permission == DELETE || self.call.query.flag("exact")) {
            let message = format!("Subject '{name}' is an alias; remove the alias from its config");
            return Err(Code::NotPermitted.with(message));
        }
        Ok(target)
    }

    fn selector(&self) -> &str {
        self.call.selector.as_deref().unwrap_or_default()
    }

    fn version(&self) -> Result<Version, Error> {
        self.selector().parse()
    }
}
