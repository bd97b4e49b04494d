//! Maps requests to routes and their parameters.

use std::borrow::Cow;

use barnabas_http_api::header::{ALLOW, HeaderValue};
use barnabas_http_api::{ApiError, ApiRequest, ApiResponse, Query};
use barnabas_registry::SchemaRequest;
use barnabas_registry::subject::{self, DEFAULT_CONTEXT};
use serde_json::{Map, Value};

use self::Route::{Read as R, Write as W};

/// Sent by clients that tolerate the response fields of Confluent 8.
const ACCEPT_UNKNOWN: &str = "confluent-accept-unknown-properties";

/// Method, path and route. Each path is also served under `/contexts/{context}`.
pub(crate) const ROUTES: &[(&str, &str, Route)] = &[
    ("GET", "schemas/ids/{id}", R(Read::Id)),
    ("GET", "schemas/ids/{id}/schema", R(Read::IdText)),
    ("GET", "schemas/ids/{id}/subjects", R(Read::IdSubjects)),
    ("GET", "schemas/ids/{id}/versions", R(Read::IdVersions)),
    ("GET", "schemas/guids/{guid}", R(Read::Guid)),
    ("GET", "schemas/guids/{guid}/ids", R(Read::GuidIds)),
    ("GET", "schemas/types", R(Read::Types)),
    ("GET", "schemas", R(Read::Schemas)),
    ("GET", "subjects", R(Read::Subjects)),
    ("POST", "subjects/{subject}", R(Read::LookUp)),
    ("DELETE", "subjects/{subject}", W(Write::DeleteSubject)),
    ("GET", "subjects/{subject}/metadata", R(Read::ByMetadata)),
    ("GET", "subjects/{subject}/versions", R(Read::Versions)),
    ("POST", "subjects/{subject}/versions", W(Write::RegisterSchema)),
    ("GET", "subjects/{subject}/versions/{version}", R(Read::Version)),
    ("DELETE", "subjects/{subject}/versions/{version}", W(Write::DeleteVersion)),
    ("GET", "subjects/{subject}/versions/{version}/schema", R(Read::VersionText)),
    ("GET", "subjects/{subject}/versions/{version}/referencedby", R(Read::ReferencedBy)),
    ("POST", "compatibility/subjects/{subject}/versions", R(Read::Compatibility)),
    ("POST", "compatibility/subjects/{subject}/versions/{version}", R(Read::Compatibility)),
    ("GET", "config", R(Read::Config)),
    ("PUT", "config", W(Write::UpdateConfig)),
    ("DELETE", "config", W(Write::DeleteConfig)),
    ("GET", "config/{subject}", R(Read::Config)),
    ("PUT", "config/{subject}", W(Write::UpdateConfig)),
    ("DELETE", "config/{subject}", W(Write::DeleteConfig)),
    ("GET", "mode", R(Read::Mode)),
    ("PUT", "mode", W(Write::UpdateMode)),
    ("DELETE", "mode", W(Write::DeleteMode)),
    ("GET", "mode/{subject}", R(Read::Mode)),
    ("PUT", "mode/{subject}", W(Write::UpdateMode)),
    ("DELETE", "mode/{subject}", W(Write::DeleteMode)),
    ("GET", "contexts", R(Read::Contexts)),
    ("DELETE", "contexts/{context}", W(Write::DeleteContext)),
    ("GET", "v1/metadata/id", R(Read::ClusterId)),
    ("GET", "v1/metadata/version", R(Read::ServerVersion)),
    ("GET", "", R(Read::Root)),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    Read(Read),
    Write(Write),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Read {
    Id,
    IdText,
    IdSubjects,
    IdVersions,
    Guid,
    GuidIds,
    Types,
    Schemas,
    Subjects,
    LookUp,
    ByMetadata,
    Versions,
    Version,
    VersionText,
    ReferencedBy,
    Compatibility,
    Config,
    Mode,
    Contexts,
    ClusterId,
    ServerVersion,
    Root,
}

/// The variant names are the actions in the audit log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Write {
    RegisterSchema,
    DeleteSubject,
    DeleteVersion,
    UpdateConfig,
    DeleteConfig,
    UpdateMode,
    DeleteMode,
    DeleteContext,
}

impl Write {
    /// Whether a repetition returns the same response.
    pub(crate) fn is_idempotent(self) -> bool {
        matches!(self, Self::RegisterSchema | Self::UpdateConfig | Self::UpdateMode)
    }
}

/// A routed request. The body is parsed on use, so that a waiting request holds no JSON tree.
#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) route: Route,
    pub(crate) request: ApiRequest,
    pub(crate) query: Query,
    /// The context in the path, with its leading dot.
    pub(crate) context: Option<String>,
    /// The qualified subject in the path, or else the scope of the context.
    pub(crate) subject: String,
    /// The version, id or GUID in the path.
    pub(crate) selector: Option<String>,
    offset: usize,
    limit: usize,
}

impl Call {
    pub(crate) fn parse(request: ApiRequest) -> Result<Self, ApiError> {
        let segments = request.segments()?;
        let (context, path) = split_context(&segments);
        let method = request.method.as_str();
        let Some(&(_, pattern, route)) = matching(path).find(|(it, ..)| *it == method) else {
            return Err(match matching(path).next() {
                Some(_) => ApiError::new(405, "Method not allowed. See /openapi.json."),
                None => ApiError::new(404, "No such route. See /openapi.json."),
            });
        };
        let (mut context, mut subject, mut selector) = (context, "", None);
        for (part, segment) in pattern.split('/').zip(path) {
            match part {
                "{subject}" => subject = segment,
                "{context}" => context = Some(segment),
                "{version}" | "{id}" | "{guid}" => selector = Some(segment.to_string()),
                _ => {}
            }
        }
        let context = context.map(context_name).transpose()?;
        let subject = subject::qualify(context.as_deref().unwrap_or(DEFAULT_CONTEXT), subject);
        let query = request.parameters()?;
        let offset = query.parse("offset")?.unwrap_or(0);
        let limit = query.parse::<isize>("limit")?.filter(|limit| *limit > 0);
        let limit = limit.map_or(usize::MAX, isize::unsigned_abs);
        Ok(Self { route, request, query, context, subject, selector, offset, limit })
    }

    /// Places a subject from the query in the path's context.
    pub(crate) fn qualify(&self, name: &str) -> String {
        subject::qualify(self.context.as_deref().unwrap_or(DEFAULT_CONTEXT), name)
    }

    pub(crate) fn page<T>(&self, items: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
        items.into_iter().skip(self.offset).take(self.limit)
    }

    pub(crate) fn format(&self) -> Option<&str> {
        self.query.get("format").filter(|format| !format.is_empty())
    }

    pub(crate) fn accepts_new_fields(&self) -> bool {
        self.request.header(ACCEPT_UNKNOWN).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    pub(crate) fn schema(&self) -> Result<SchemaRequest, ApiError> {
        self.request.json()
    }

    pub(crate) fn fields(&self) -> Result<Map<String, Value>, ApiError> {
        self.request.json()
    }
}

/// Adds the `Allow` header that a 405 response requires.
pub(crate) fn with_allowed_methods(response: ApiResponse, path: String) -> ApiResponse {
    let request = ApiRequest { path, ..ApiRequest::default() };
    let segments = request.segments().unwrap_or_default();
    let methods: Vec<_> = matching(split_context(&segments).1).map(|(it, ..)| *it).collect();
    match HeaderValue::try_from(methods.join(", ")) {
        Ok(value) if !methods.is_empty() => response.with_header(ALLOW, value),
        _ => response,
    }
}

fn split_context<'a>(segments: &'a [Cow<'a, str>]) -> (Option<&'a str>, &'a [Cow<'a, str>]) {
    match segments {
        [first, name, rest @ ..] if first == "contexts" && !rest.is_empty() => (Some(name), rest),
        _ => (None, segments),
    }
}

fn matching(
    path: &[Cow<'_, str>],
) -> impl Iterator<Item = &'static (&'static str, &'static str, Route)> {
    let fits = |(part, segment): (&str, &Cow<'_, str>)| {
        part.eq_ignore_ascii_case(segment) || (part.starts_with('{') && !segment.is_empty())
    };
    ROUTES.iter().filter(move |(_, pattern, _)| {
        let parts = pattern.split_terminator('/');
        parts.clone().zip(path).all(fits) && parts.count() == path.len()
    })
}

/// Accepts `sales`, `.sales` and `:.sales:`.
fn context_name(segment: &str) -> Result<String, ApiError> {
    let name = segment.trim_matches(':');
    if name.contains(':') {
        return Err(ApiError::new(400, "A context name cannot contain a colon."));
    }
    Ok(format!(".{}", name.strip_prefix('.').unwrap_or(name)))
}
