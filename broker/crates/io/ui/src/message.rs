//! HTTP messages, independent of the server that carries them.

use bytes::Bytes;
use warp::http::{self, HeaderMap, HeaderValue, Method, StatusCode};

/// The size limit of a request body, which hosts enforce while they read it.
pub const BODY_BYTES_MAX: usize = 2 << 20;

const SECURITY_HEADERS: [(&str, &str); 6] = [
    ("cache-control", "no-store"),
    ("content-security-policy", "default-src 'none'; frame-ancestors 'none'"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "no-referrer"),
    ("x-content-type-options", "nosniff"),
];

/// A request that the host has authenticated and checked for CSRF.
pub struct Request {
    /// The HTTP method.
    pub method: Method,
    /// The path, including `/api/`.
    pub path: String,
    /// The encoded query string, without `?`.
    pub query: String,
    /// The JSON of a POST request.
    pub body: Bytes,
}

/// A complete response. Errors are plain text for the user.
pub type Response = http::Response<Bytes>;

/// Adds the security headers that a response does not set itself.
pub fn secure(headers: &mut HeaderMap) {
    for (name, value) in SECURITY_HEADERS {
        headers.entry(name).or_insert(HeaderValue::from_static(value));
    }
}

pub(crate) fn content(media_type: &'static str, body: impl Into<Bytes>) -> Response {
    let mut response = Response::new(body.into());
    response.headers_mut().insert("content-type", HeaderValue::from_static(media_type));
    response
}

pub(crate) fn failure(status: StatusCode, message: &str) -> Response {
    let mut response = content("text/plain; charset=utf-8", format!("{}\n", message.trim_end()));
    *response.status_mut() = status;
    response
}

pub(crate) fn wrong_method(allowed: &'static str) -> Response {
    let mut response = failure(StatusCode::METHOD_NOT_ALLOWED, &format!("Use {allowed}."));
    response.headers_mut().insert("allow", HeaderValue::from_static(allowed));
    response
}
