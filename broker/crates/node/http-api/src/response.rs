//! Buffered responses.

use bytes::Bytes;
use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue, RETRY_AFTER};
use hyper::{HeaderMap, StatusCode};
use serde::Serialize;

use crate::ApiError;

pub(crate) const JSON: &str = "application/json";

/// A complete response.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ApiResponse {
    /// The HTTP status.
    pub status: StatusCode,
    /// The headers, without `Content-Length`.
    pub headers: HeaderMap,
    /// The body.
    pub body: Bytes,
}

impl ApiResponse {
    /// A 200 response with an encoded body.
    #[must_use]
    pub fn ok(content_type: &'static str, body: impl Into<Bytes>) -> Self {
        Self { body: body.into(), ..Self::default() }.with_content_type(content_type)
    }

    /// A 200 response with `value` as JSON.
    #[must_use]
    pub fn json(content_type: &'static str, value: &impl Serialize) -> Self {
        match serde_json::to_vec(value) {
            Ok(body) => Self::ok(content_type, body),
            Err(error) => {
                ApiError::new(500, format!("Failed to encode the response: {error}")).into()
            }
        }
    }

    /// A 204 response.
    #[must_use]
    pub fn no_content() -> Self {
        Self::default().with_status(StatusCode::NO_CONTENT)
    }

    /// Replaces the status.
    #[must_use]
    pub fn with_status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }

    /// Replaces `Content-Type`.
    #[must_use]
    pub fn with_content_type(self, content_type: &'static str) -> Self {
        self.with_header(CONTENT_TYPE, HeaderValue::from_static(content_type))
    }

    /// Sets or replaces a header.
    #[must_use]
    pub fn with_header(mut self, name: HeaderName, value: impl Into<HeaderValue>) -> Self {
        self.headers.insert(name, value.into());
        self
    }
}

impl From<ApiError> for ApiResponse {
    fn from(error: ApiError) -> Self {
        let body = serde_json::to_vec(&error).unwrap_or_default();
        let response = Self::ok(JSON, body).with_status(error.status());
        let Some(time) = error.retry_after else { return response };
        let seconds = time.as_secs().saturating_add(u64::from(time.subsec_nanos() > 0));
        response.with_header(RETRY_AFTER, seconds.max(1))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn derives_status_from_error_code() {
        let response = ApiResponse::from(ApiError::new(40403, "no \"schema\""));
        assert_eq!(response.status, 404);
        assert_eq!(response.body, r#"{"error_code":40403,"message":"no \"schema\""}"#);
        assert_eq!(ApiError::new(7, "").status(), 500);
    }

    #[test]
    fn rounds_retry_after_up() {
        for (ms, seconds) in [(0, "1"), (1000, "1"), (1001, "2")] {
            let response = ApiResponse::from(ApiError::throttled(Duration::from_millis(ms)));
            assert_eq!(response.headers[RETRY_AFTER], seconds);
        }
    }
}
