//! Carries the requests of a Kubernetes client to a function.

use std::convert::Infallible;

use hyper::Response;
use kube::Client;
use kube::client::Body;
use serde_json::{Value, json};

/// The body of a response, which is a `Status` on failure. A string is sent as plain text.
pub(crate) type Reply = Result<Value, Value>;

#[derive(Debug)]
pub(crate) struct Request {
    pub method: String,
    pub path: String,
    /// Empty if the request is cluster-wide.
    pub namespace: String,
    /// The plural of the kind.
    pub kind: String,
    pub name: Option<String>,
    pub query: String,
    pub is_apply: bool,
    pub body: Value,
}

impl Request {
    async fn read(request: hyper::Request<Body>) -> Self {
        let (head, body) = request.into_parts();
        let path = head.uri.path();
        let parts: Vec<_> =
            path.split('/').skip_while(|it| !it.starts_with("v1")).skip(1).collect();
        let (namespace, parts) = match parts.as_slice() {
            ["namespaces", namespace, rest @ ..] if !rest.is_empty() => (*namespace, rest),
            parts => ("", parts),
        };
        let query = head.uri.query().unwrap_or_default();
        let content_type = head.headers.get("content-type");
        Self {
            method: head.method.to_string(),
            path: path.to_owned(),
            namespace: namespace.to_owned(),
            kind: parts.first().copied().unwrap_or_default().to_owned(),
            name: parts.get(1).copied().map(str::to_owned),
            query: query.replace("%2F", "/").replace("%3D", "=").replace("%2C", ","),
            is_apply: content_type.is_some_and(|it| it == "application/apply-patch+yaml"),
            body: serde_json::from_slice(&body.collect_bytes().await.unwrap()).unwrap_or_default(),
        }
    }

    pub(crate) fn parameter(&self, name: &str) -> Option<&str> {
        self.query.split('&').find_map(|it| it.strip_prefix(name)?.strip_prefix('='))
    }

    pub(crate) fn is_read(&self) -> bool {
        self.method == "GET"
    }

    pub(crate) fn is_dry_run(&self) -> bool {
        self.parameter("dryRun").is_some()
    }

    pub(crate) fn is_for_status(&self) -> bool {
        self.path.ends_with("/status")
    }

    /// Evaluates label selectors, and field selectors on names.
    pub(crate) fn selects(&self, object: &Value) -> bool {
        let terms = |name| self.parameter(name).into_iter().flat_map(|it| it.split(','));
        let labels = &object["metadata"]["labels"];
        terms("labelSelector").all(|term| match term.split_once('=') {
            Some((name, value)) => labels[name] == value,
            None => labels[term].is_string(),
        }) && terms("fieldSelector").all(|term| match term.split_once(".name=") {
            Some((field, name)) => object[field]["name"] == name,
            None => true,
        })
    }
}

/// Returns the `Status` of a failed request.
pub(crate) fn failure(code: u16, message: &str) -> Value {
    let reason = match code {
        404 => "NotFound",
        409 => "Conflict",
        _ => "",
    };
    json!({"status": "Failure", "code": code, "reason": reason, "message": message})
}

/// Returns a client that uses no socket, so a paused clock does not advance during a request.
pub(crate) fn client<F>(handle: impl FnOnce(Request) -> F + Clone + Send + 'static) -> Client
where
    F: Future<Output = Reply> + Send + 'static,
{
    let service = tower::service_fn(move |request| {
        let handle = handle.clone();
        async move {
            let request = Request::read(request).await;
            Ok::<_, Infallible>(response(handle(request).await))
        }
    });
    Client::new(service, "kafka")
}

fn response(reply: Reply) -> Response<Body> {
    let (code, body) = match reply {
        Ok(body) => (200, body),
        Err(status) => (u16::try_from(status["code"].as_u64().unwrap()).unwrap(), status),
    };
    let text = body.as_str().map_or_else(|| body.to_string(), str::to_owned);
    Response::builder().status(code).body(Body::from(text.into_bytes())).unwrap()
}
