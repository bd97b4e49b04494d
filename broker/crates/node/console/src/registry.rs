//! Calls this broker's Schema Registry in process.

use std::sync::Arc;

use barnabas_http_api::header::{CONTENT_TYPE, HeaderValue};
use barnabas_http_api::{Api, ApiRequest, Caller};
use barnabas_registry_client::{MEDIA_TYPE, RegistryError, Request, Response, Transport};
use futures::future::BoxFuture;

/// Goes through the registry's routes, which check the ACLs of `caller`.
#[derive(Debug)]
pub(crate) struct LocalTransport {
    pub registry: Arc<dyn Api>,
    pub caller: Caller,
}

impl Transport for LocalTransport {
    fn send(&self, request: Request) -> BoxFuture<'_, Result<Response, RegistryError>> {
        let Request { method, path, query, body } = request;
        let mut request = ApiRequest { method, path, query, body, ..ApiRequest::default() };
        request.headers.insert(CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
        Box::pin(async move {
            let response = self.registry.handle(self.caller.clone(), request).await;
            Ok(Response { status: response.status, retry_after: None, body: response.body })
        })
    }
}
