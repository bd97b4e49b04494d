//! Minimal HTTP client for single, small requests to configured endpoints.

use hyper::body::Bytes;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST, HeaderValue, LOCATION, USER_AGENT};
use hyper::{Method, Request, StatusCode};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::exchange::{BodyError, Connection};
pub use crate::url::Url;

/// Error from [`get`] or [`submit`].
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum GetError {
    /// The connection failed, or the peer does not speak HTTP.
    #[error("connection failed: {0}")]
    Connection(String),
    /// The status is not 200.
    #[error("unexpected HTTP status {0}")]
    Status(StatusCode),
    /// A form was rejected with a 4xx status. The body may quote secrets.
    #[error("unexpected HTTP status {0}")]
    Rejected(StatusCode, Bytes),
    /// A redirect. The caller decides whether to repeat the request there.
    #[error("the response redirects to {0}")]
    Redirect(Box<Url>),
    /// The body exceeds the size limit.
    #[error("the response is longer than {0} bytes")]
    Size(usize),
    /// The token is not a valid header value.
    #[error("the authorization token is malformed")]
    Token,
}

impl From<hyper::Error> for GetError {
    fn from(error: hyper::Error) -> Self {
        Self::Connection(error.to_string())
    }
}

/// Error from [`post`].
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PostError {
    /// The connection failed, or the peer does not speak HTTP.
    #[error("connection failed: {0}")]
    Connection(String),
    /// The status is not 2xx.
    #[error("unexpected HTTP status {0}{hint}", hint = hint(.0))]
    Status(StatusCode),
}

impl PostError {
    /// Whether the server rejected this particular body, so that other requests may succeed.
    #[must_use]
    pub fn is_payload_error(&self) -> bool {
        let codes = [StatusCode::BAD_REQUEST, StatusCode::PAYLOAD_TOO_LARGE];
        matches!(self, Self::Status(status) if codes.contains(status))
    }
}

impl From<hyper::Error> for PostError {
    fn from(error: hyper::Error) -> Self {
        Self::Connection(error.to_string())
    }
}

fn hint(status: &StatusCode) -> &'static str {
    if status.is_redirection() { ": redirects are not followed" } else { "" }
}

/// Sends a GET over an open connection and returns a body of at most `max_bytes`. `token` is sent
/// as a bearer token. The caller applies the timeout.
///
/// # Errors
///
/// See [`GetError`].
pub async fn get<S>(
    stream: S,
    url: &Url,
    token: Option<&str>,
    max_bytes: usize,
) -> Result<Bytes, GetError>
where
    S: AsyncRead + AsyncWrite + Send + Unpin,
{
    let request = build_request(Method::GET, url, Bytes::new());
    let mut request = request.map_err(|error| GetError::Connection(error.to_string()))?;
    if let Some(token) = token {
        request.headers_mut().insert(AUTHORIZATION, sensitive_header(&format!("Bearer {token}"))?);
    }
    receive(stream, url, request, max_bytes).await
}

/// Posts a form with the given `authorization` header and returns a JSON body of at most
/// `max_bytes`. An empty `authorization` is omitted. The caller applies the timeout.
///
/// # Errors
///
/// See [`GetError`].
pub async fn submit<S>(
    stream: S,
    url: &Url,
    authorization: &str,
    form: String,
    max_bytes: usize,
) -> Result<Bytes, GetError>
where
    S: AsyncRead + AsyncWrite + Send + Unpin,
{
    let request = build_request(Method::POST, url, Bytes::from(form));
    let mut request = request.map_err(|error| GetError::Connection(error.to_string()))?;
    let headers = request.headers_mut();
    headers.insert(ACCEPT, HeaderValue::from_static("application/json"));
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/x-www-form-urlencoded"));
    if !authorization.is_empty() {
        headers.insert(AUTHORIZATION, sensitive_header(authorization)?);
    }
    receive(stream, url, request, max_bytes).await
}

/// Creates a header value that is redacted in `Debug` output.
fn sensitive_header(value: &str) -> Result<HeaderValue, GetError> {
    let mut value = HeaderValue::from_str(value).map_err(|_| GetError::Token)?;
    value.set_sensitive(true);
    Ok(value)
}

/// Sends a request and returns the response body.
async fn receive<S>(
    stream: S,
    url: &Url,
    request: Request<Bytes>,
    max_bytes: usize,
) -> Result<Bytes, GetError>
where
    S: AsyncRead + AsyncWrite + Send + Unpin,
{
    let mut connection = Connection::open(stream).await?;
    let is_get = request.method() == Method::GET;
    let response = connection.send(request, max_bytes).await?;
    let status = response.status();
    if !is_get && status.is_client_error() {
        let body = response.into_body().bytes().await;
        return Err(GetError::Rejected(status, body.unwrap_or_default()));
    }
    if status != StatusCode::OK {
        // 303 forbids repeating a POST at the new location.
        let is_redirect = matches!(status.as_u16(), 301 | 302 | 307 | 308)
            || (is_get && status == StatusCode::SEE_OTHER);
        let location = response.headers().get(LOCATION).filter(|_| is_redirect);
        return Err(match location.and_then(|location| url.join(location.to_str().ok()?)) {
            Some(to) => GetError::Redirect(Box::new(to)),
            None => GetError::Status(status),
        });
    }
    response.into_body().bytes().await.map_err(|error| match error {
        BodyError::Size => GetError::Size(max_bytes),
        BodyError::Connection(error) => error.into(),
    })
}

/// Posts `document` over an open connection. The caller applies the timeout.
///
/// # Errors
///
/// See [`PostError`].
pub async fn post<S>(
    stream: S,
    url: &Url,
    content_type: &'static str,
    document: Bytes,
) -> Result<(), PostError>
where
    S: AsyncRead + AsyncWrite + Send + Unpin,
{
    let request = build_request(Method::POST, url, document);
    let mut request = request.map_err(|error| PostError::Connection(error.to_string()))?;
    request.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    let status = Connection::open(stream).await?.send(request, 0).await?.status();
    if status.is_success() { Ok(()) } else { Err(PostError::Status(status)) }
}

/// Builds a request with the common headers.
fn build_request<B>(method: Method, url: &Url, body: B) -> hyper::http::Result<Request<B>> {
    let mut request = Request::new(body);
    *request.method_mut() = method;
    *request.uri_mut() = url.target().parse()?;
    let headers = request.headers_mut();
    headers.insert(HOST, HeaderValue::from_str(url.authority())?);
    headers.insert(ACCEPT, HeaderValue::from_static("*/*"));
    headers.insert(USER_AGENT, HeaderValue::from_static("barnabas"));
    Ok(request)
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    /// Runs a GET with a 10-byte limit against a mock server. Also returns the request.
    async fn mock_get(response: &str) -> (Result<Bytes, GetError>, String) {
        let url = Url::parse("http://[::1]:81/keys?a=b").expect("URL should parse");
        let (client, mut server) = tokio::io::duplex(1 << 10);
        let serve = async {
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                request.push(server.read_u8().await.expect("client should send a request"));
            }
            // The client may close the connection early.
            let _ = server.write_all(response.as_bytes()).await;
            drop(server);
            String::from_utf8(request).expect("request should be UTF-8")
        };
        tokio::join!(get(client, &url, Some("secret"), 10), serve)
    }

    #[tokio::test]
    async fn get_returns_complete_body_or_error() {
        let (document, request) = mock_get("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}").await;
        assert_eq!(document.expect("body should be complete"), "{}");
        assert!(request.starts_with("GET /keys?a=b HTTP/1.1\r\n"), "{request}");
        assert!(request.contains("host: [::1]:81\r\n"), "{request}");
        assert!(request.contains("authorization: Bearer secret\r\n"), "{request}");
        let (document, _) = mock_get("HTTP/1.1 200 OK\r\n\r\n{}").await;
        assert_eq!(document.expect("body should be complete"), "{}");
        let cases = [
            ("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n{}", "connection failed"),
            ("HTTP/1.1 200 OK\r\n\r\n12345678901", "longer than 10 bytes"),
            ("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n", "404"),
            ("HTTP/1.1 302 Found\r\nLocation: http://[::1]:82/\r\n\r\n", "to http://[::1]:82/"),
            ("HTTP/1.1 302 Found\r\nLocation: file:///keys\r\n\r\n", "302"),
            ("SSH-2.0\r\n\r\n", "connection failed"),
            ("", "connection failed"),
        ];
        for (response, expected) in cases {
            let error = mock_get(response).await.0.expect_err(response).to_string();
            assert!(error.contains(expected), "{response}: {error}");
        }
    }

    /// Runs a POST against a mock server. Also returns the request.
    async fn mock_post(response: &str) -> (Result<(), PostError>, String) {
        let url = Url::parse("http://[::1]:81/v1/metrics").expect("URL should parse");
        let (client, mut server) = tokio::io::duplex(1 << 10);
        let serve = async {
            let mut request = Vec::new();
            while !request.ends_with(b"document") {
                request.push(server.read_u8().await.expect("client should send a request"));
            }
            let _ = server.write_all(response.as_bytes()).await;
            drop(server);
            String::from_utf8(request).expect("request should be UTF-8")
        };
        tokio::join!(post(client, &url, "text/plain", Bytes::from_static(b"document")), serve)
    }

    #[tokio::test]
    async fn post_succeeds_or_reports_cause() {
        let (result, request) =
            mock_post("HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n").await;
        result.expect("POST should succeed");
        assert!(request.starts_with("POST /v1/metrics HTTP/1.1\r\n"), "{request}");
        assert!(request.contains("content-type: text/plain\r\n"), "{request}");
        assert!(request.contains("content-length: 8\r\n"), "{request}");
        for (response, expected, is_payload_error) in [
            ("HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n", "400", true),
            ("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n", "503", false),
            ("", "connection failed", false),
        ] {
            let error = mock_post(response).await.0.expect_err(response);
            assert!(error.to_string().contains(expected), "{response}: {error}");
            assert_eq!(error.is_payload_error(), is_payload_error, "{response}");
        }
    }

    #[tokio::test]
    async fn form_submission_returns_body() {
        let url = Url::parse("http://[::1]:81/token").expect("URL should parse");
        let (client, mut server) = tokio::io::duplex(1 << 10);
        let serve = async {
            let mut request = Vec::new();
            while !request.ends_with(b"a=b") {
                request.push(server.read_u8().await.expect("client should send a request"));
            }
            let response = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}";
            server.write_all(response).await.expect("response write should succeed");
            String::from_utf8(request).expect("request should be UTF-8")
        };
        let submitted = submit(client, &url, "Basic secret", "a=b".to_owned(), 10);
        let (document, request) = tokio::join!(submitted, serve);
        assert_eq!(document.expect("body should be complete"), "{}");
        assert!(request.starts_with("POST /token HTTP/1.1\r\n"), "{request}");
        for header in [
            "authorization: Basic secret",
            "accept: application/json",
            "content-type: application/x-www-form-urlencoded",
            "content-length: 3",
        ] {
            assert!(request.contains(&format!("{header}\r\n")), "{header}: {request}");
        }
    }
}
