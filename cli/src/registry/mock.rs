//! A registry with canned responses.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_registry_client::{
    RegistryClient, RegistryError, Request, Response, StatusCode, Transport,
};
use futures::future::BoxFuture;
use serde_json::{Value, json};

#[derive(Debug)]
pub(crate) struct Mock {
    /// Response bodies by `METHOD PATH`. Other requests get a plain 404.
    responses: Value,
    pub requests: Mutex<Vec<String>>,
}

impl Mock {
    pub(crate) fn start(responses: Value) -> (RegistryClient, Arc<Self>) {
        let mock = Arc::new(Self { responses, requests: Mutex::default() });
        (RegistryClient::new(Arc::clone(&mock) as _, Duration::from_secs(60)), mock)
    }
}

impl Transport for Mock {
    fn send(&self, request: Request) -> BoxFuture<'_, Result<Response, RegistryError>> {
        let route = format!("{} {}", request.method, request.path);
        let body = self.responses.get(&route).cloned().unwrap_or(json!({"error_code": 404}));
        let code = body["error_code"].as_u64().unwrap_or(200).to_string();
        let status = StatusCode::from_bytes(&code.as_bytes()[..3]).unwrap();
        self.requests.lock().unwrap().push(route + &String::from_utf8_lossy(&request.body));
        Box::pin(async move {
            Ok(Response { status, retry_after: None, body: body.to_string().into() })
        })
    }
}
