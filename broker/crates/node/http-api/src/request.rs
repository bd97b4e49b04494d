//! Buffered requests, their paths and query strings.

use std::borrow::Cow;
use std::fmt::Display;
use std::str::FromStr;

use bytes::Bytes;
use hyper::header::{AsHeaderName, CONTENT_TYPE, HOST};
use hyper::{HeaderMap, Method};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde::Deserialize;
use tokio::sync::watch;

use crate::{ApiError, MemoryShare, Transfer, parse_json};

/// Everything but the unreserved characters of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A complete request.
#[derive(Clone, Debug, Default)]
pub struct ApiRequest {
    /// The HTTP method.
    pub method: Method,
    /// The path, still percent-encoded.
    pub path: String,
    /// The query string without `?`, still percent-encoded.
    pub query: String,
    /// The headers, without credentials.
    pub headers: HeaderMap,
    /// The body.
    pub body: Bytes,
    /// Whether the client connected with TLS.
    pub is_encrypted: bool,
    /// Whether another broker sent the request. An HTTP client cannot set this.
    pub is_forwarded: bool,
    /// Set by the listener. See [`ApiRequest::is_abandoned`].
    pub abandonment: Abandonment,
    /// Set by the listener. See [`ApiRequest::reserve`].
    pub memory: MemoryShare,
    /// Set by the listener.
    pub transfer: Transfer,
}

impl ApiRequest {
    /// Creates a request without headers. `target` is a path with an optional query string.
    #[must_use]
    pub fn new(method: Method, target: &str, body: impl Into<Bytes>) -> Self {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        Self {
            method,
            path: path.into(),
            query: query.into(),
            body: body.into(),
            ..Self::default()
        }
    }

    /// The decoded path segments. Leading and trailing slashes are ignored, so `/` has none.
    ///
    /// # Errors
    ///
    /// 400 if a segment is not UTF-8.
    pub fn segments(&self) -> Result<Vec<Cow<'_, str>>, ApiError> {
        self.path.trim_matches('/').split_terminator('/').map(decode).collect()
    }

    /// The decoded query parameters.
    ///
    /// # Errors
    ///
    /// 400 if a name or value is not UTF-8.
    pub fn parameters(&self) -> Result<Query, ApiError> {
        let text = |encoded: &str| decode(&encoded.replace('+', " ")).map(Cow::into_owned);
        let pairs = self.query.split_terminator('&').map(|pair| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            Ok((text(name)?, text(value)?))
        });
        pairs.collect::<Result<_, _>>().map(Query)
    }

    /// The first value of a header, if it is ASCII.
    #[must_use]
    pub fn header(&self, name: impl AsHeaderName) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// `Content-Type` in lowercase and without parameters.
    #[must_use]
    pub fn media_type(&self) -> Option<String> {
        Some(self.header(CONTENT_TYPE)?.split(';').next()?.trim().to_ascii_lowercase())
    }

    /// The scheme, host and port that the client used, such as `https://kafka.example:8082`.
    #[must_use]
    pub fn base_url(&self) -> String {
        let is_https = self.is_encrypted || self.header("x-forwarded-proto") == Some("https");
        let scheme = if is_https { "https" } else { "http" };
        format!("{scheme}://{}", self.header(HOST).unwrap_or("localhost"))
    }

    /// Whether the client has disconnected, from this broker or from the one that forwarded.
    #[must_use]
    pub fn is_abandoned(&self) -> bool {
        self.abandonment.0.as_ref().is_some_and(|client| client.has_changed().is_err())
    }

    /// Completes when the request [is abandoned](Self::is_abandoned).
    pub async fn abandoned(&self) {
        match self.abandonment.0.clone() {
            Some(mut client) => while client.changed().await.is_ok() {},
            None => std::future::pending().await,
        }
    }

    /// Counts the request as `bytes` from now on, or as its body if that is larger. A handler calls
    /// this as it accumulates data, before the request has any effect.
    ///
    /// # Errors
    ///
    /// 503 if the principal or the API has too much data in flight.
    pub fn reserve(&self, bytes: usize) -> Result<(), ApiError> {
        self.memory.resize(bytes.max(self.body.len()))
    }

    /// Parses the body.
    ///
    /// # Errors
    ///
    /// See [`parse_json`].
    pub fn json<'a, T: Deserialize<'a>>(&'a self) -> Result<T, ApiError> {
        parse_json(&self.body)
    }
}

/// Signals that no client waits for the response. The default never does.
#[derive(Clone, Debug, Default)]
pub struct Abandonment(Option<watch::Receiver<()>>);

impl Abandonment {
    /// Returns a guard, and a signal that is raised when the guard is dropped.
    #[must_use]
    pub fn guarded() -> (watch::Sender<()>, Self) {
        let (guard, receiver) = watch::channel(());
        (guard, Self(Some(receiver)))
    }
}

/// Query parameters, in request order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query(Vec<(String, String)>);

impl Query {
    /// The first value of a parameter.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.all(name).next()
    }

    /// Every value of a parameter.
    pub fn all<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Whether a parameter is `true`, in any case: Python clients send `True`.
    #[must_use]
    pub fn flag(&self, name: &str) -> bool {
        self.get(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// Parses a parameter. An empty value counts as absent.
    ///
    /// # Errors
    ///
    /// 400 if the value is invalid.
    pub fn parse<T: FromStr<Err: Display>>(&self, name: &str) -> Result<Option<T>, ApiError> {
        let value = self.get(name).filter(|value| !value.is_empty());
        value.map(str::parse).transpose().map_err(|error| {
            ApiError::new(400, format!("Invalid query parameter '{name}': {error}"))
        })
    }
}

/// Percent-encodes a path segment or a query value.
#[must_use]
pub fn encode_segment(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED).to_string()
}

fn decode(text: &str) -> Result<Cow<'_, str>, ApiError> {
    let decoded = percent_decode_str(text).decode_utf8();
    decoded.map_err(|_| ApiError::new(400, "The URL must be percent-encoded UTF-8."))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn get(target: &str) -> ApiRequest {
        ApiRequest::new(Method::GET, target, "")
    }

    #[test]
    fn decodes_segments_after_splitting() {
        let target = format!("/subjects/{}/", encode_segment("a/b+ü?"));
        assert_eq!(get(&target).segments().unwrap(), ["subjects", "a/b+ü?"]);
        assert!(get("/").segments().unwrap().is_empty());
        assert_eq!(get("/%ff").segments().unwrap_err().error_code, 400);
    }

    #[test]
    fn parses_parameters() {
        let query = get("/?deleted=True&s=a+b%2B&s=c&limit=5&offset=").parameters().unwrap();
        assert!(query.flag("deleted") && !query.flag("s"));
        assert_eq!(query.all("s").collect::<Vec<_>>(), ["a b+", "c"]);
        assert_eq!([query.parse("limit"), query.parse("offset")], [Ok(Some(5)), Ok(None)]);
        assert_eq!(query.parse::<i32>("s").unwrap_err().error_code, 400);
    }
}
