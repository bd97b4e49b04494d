//! Sends requests to the endpoints that a discovery document names.

use barnabas_http::client::{GetError, Url};
use barnabas_security::sasl::Secret;
use bytes::Bytes;
use futures::future::BoxFuture;
use oauth2::url::form_urlencoded::byte_serialize;
use oauth2::{AsyncHttpClient, HttpRequest, HttpResponse};
use serde_json::Value;
use tokio::time::timeout;

use super::error::{FlowError, provider_error, unavailable};
use crate::issuer::{ALLOWED_URLS, IssuerClient, IssuerError, IssuerRequest, REQUEST_TIMEOUT};

/// Maximum size of a response.
pub(super) const RESPONSE_BYTES_MAX: usize = 256 << 10;
/// A shorter secret could be a word of the provider's message.
const REDACTED_BYTES_MIN: usize = 8;

/// Requests to one endpoint.
pub(super) struct Transport<'a> {
    pub issuer: &'a IssuerClient,
    pub token_url: &'a Url,
    pub url: &'a Url,
    /// Some providers quote the request in an error, which is then not shown.
    pub secrets: Vec<Secret>,
}

impl Transport<'_> {
    /// The origin of the token endpoint has issued the tokens, so it may see them again.
    fn is_allowed(&self) -> bool {
        self.issuer.allows(self.url)
            || (self.url.has_origin_of(self.token_url) && self.issuer.allows(self.token_url))
    }

    pub(super) async fn send(&self, request: IssuerRequest<'_>) -> Result<Bytes, FlowError> {
        let url = self.url;
        if !self.is_allowed() {
            return Err(unavailable(format!("{url} is not allowed: add it to {ALLOWED_URLS}")));
        }
        let authorization = match request {
            IssuerRequest::Form { authorization, .. } => authorization,
            IssuerRequest::Document { .. } => "",
        };
        let sent = self.issuer.request_at(url, request, RESPONSE_BYTES_MAX);
        let result = timeout(REQUEST_TIMEOUT, sent).await.unwrap_or(Err(IssuerError::Timeout));
        let is_final = |status| matches!(status, 400 | 401 | 403);
        result.map_err(|error| match error {
            IssuerError::Get(GetError::Rejected(status, body)) if is_final(status.as_u16()) => {
                let fallback = || format!("HTTP status {status}: check the client id and secret");
                FlowError::Rejected(self.reason(&body, authorization).unwrap_or_else(fallback))
            }
            IssuerError::Get(GetError::Status(status)) if is_final(status.as_u16()) => {
                FlowError::Rejected(format!("{url}: HTTP status {status}"))
            }
            error => unavailable(format!("{url}: {error}")),
        })
    }

    fn reason(&self, body: &[u8], authorization: &str) -> Option<String> {
        let body: Value = serde_json::from_slice(body).ok()?;
        let plain = self.secrets.iter().map(|it| it.reveal().to_owned());
        let encoded = plain.clone().map(|it| byte_serialize(it.as_bytes()).collect());
        let basic = authorization.trim_start_matches("Basic ").trim_end_matches('=').to_owned();
        let mut secrets = Vec::from_iter(plain.chain(encoded).chain([basic]));
        secrets.retain(|it| it.len() >= REDACTED_BYTES_MIN);
        let text = |name| body[name].as_str().filter(|it| !secrets.iter().any(|s| it.contains(s)));
        Some(provider_error(text("error")?, text("error_description")))
    }
}

impl<'c> AsyncHttpClient<'c> for Transport<'_> {
    type Error = FlowError;
    type Future = BoxFuture<'c, Result<HttpResponse, FlowError>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(async move {
            let header = request.headers().get("authorization");
            let form = IssuerRequest::Form {
                authorization: header.and_then(|it| it.to_str().ok()).unwrap_or_default(),
                form: std::str::from_utf8(request.body()).map_err(unavailable)?,
            };
            Ok(HttpResponse::new(self.send(form).await?.to_vec()))
        })
    }
}
