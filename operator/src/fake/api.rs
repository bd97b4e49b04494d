//! An API server in memory, with finalizers and injected failures.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::future::pending;
use std::sync::{Arc, Mutex, MutexGuard};

use kube::Client;
use kube::client::Body;
use serde_json::{Value, json};
use tower::service_fn;
use warp::http::{Method, Request, Response, StatusCode};

const MERGE_PATCH: &str = "application/merge-patch+json";

/// Plural of the kind, namespace and name.
type Id = (String, String, String);

/// The requests to fail. Namespace requests always succeed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Fault {
    #[default]
    None,
    /// All requests after this many more.
    After(usize),
    /// All requests for a kind, with this status code.
    Kind(&'static str, u16),
    /// The writes of a kind, with this status code.
    Writes(&'static str, u16),
}

#[derive(Default)]
struct State {
    objects: BTreeMap<Id, Value>,
    fault: Fault,
    writes: usize,
    /// The namespace that is being deleted.
    terminating: Option<String>,
}

/// Clones share the objects. Each namespace exists, and has its name as the label `team`.
#[derive(Clone, Default)]
pub(crate) struct FakeApi(Arc<Mutex<State>>);

impl FakeApi {
    pub(crate) fn client(&self) -> Client {
        let api = self.clone();
        Client::new(service_fn(move |request: Request<Body>| api.clone().respond(request)), "kafka")
    }

    pub(crate) fn set_fault(&self, fault: Fault) {
        self.state().fault = fault;
    }

    /// The number of requests other than reads.
    pub(crate) fn writes(&self) -> usize {
        self.state().writes
    }

    pub(crate) fn terminate_namespace(&self, name: &str) {
        self.state().terminating = Some(name.to_owned());
    }

    pub(crate) fn list(&self, kind: &str) -> Vec<Value> {
        let state = self.state();
        state.objects.iter().filter(|(id, _)| id.0 == kind).map(|(_, it)| it.clone()).collect()
    }

    pub(crate) fn get(&self, kind: &str, (namespace, name): (&str, &str)) -> Option<Value> {
        self.state().objects.get(&id(kind, namespace, name)).cloned()
    }

    pub(crate) fn put(&self, kind: &str, (namespace, name): (&str, &str), object: Value) {
        self.state().store(id(kind, namespace, name), object);
    }

    pub(crate) fn remove(&self, kind: &str, (namespace, name): (&str, &str)) {
        self.state().objects.remove(&id(kind, namespace, name));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    async fn respond(self, request: Request<Body>) -> Result<Response<Body>, Infallible> {
        let (head, body) = request.into_parts();
        let body = body.collect_bytes().await.unwrap();
        if head.uri.query().is_some_and(|query| query.contains("watch=true")) {
            pending::<()>().await;
        }
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        let path = head.uri.path().split('/').skip_while(|part| !part.starts_with("v1")).skip(1);
        let path: Vec<&str> = path.collect();
        let is_merge = head.headers.get("content-type").is_some_and(|it| it == MERGE_PATCH);
        let found = self.state().handle(&head.method, &path, (body, is_merge));
        let (code, reply) = match found {
            Ok(found) => (200, found),
            Err(404) => (404, json!({"status": "Failure", "code": 404, "reason": "NotFound"})),
            Err(code) => (code, json!({"status": "Failure", "code": code, "message": "injected"})),
        };
        let text = reply["plainText"].as_str().map_or_else(|| reply.to_string(), str::to_owned);
        let mut response = Response::new(Body::from(text.into_bytes()));
        *response.status_mut() = StatusCode::from_u16(code).unwrap();
        Ok(response)
    }
}

impl State {
    fn handle(
        &mut self,
        method: &Method,
        path: &[&str],
        (body, is_merge): (Value, bool),
    ) -> Result<Value, u16> {
        self.writes += usize::from(*method != Method::GET);
        let list =
            |items: Vec<&Value>| json!({"metadata": {"resourceVersion": "1"}, "items": items});
        let (namespace, kind, name) = match *path {
            ["namespaces", name] => {
                let mut metadata = json!({"name": name, "labels": {"team": name}});
                if self.terminating.as_deref() == Some(name) {
                    metadata["deletionTimestamp"] = json!("2026-11-21T12:00:00Z");
                }
                return Ok(json!({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}));
            }
            ["namespaces", namespace, "pods", name, "log"] => (namespace, "logs", Some(name)),
            ["namespaces", namespace, kind] => (namespace, kind, None),
            ["namespaces", namespace, kind, name, ..] => (namespace, kind, Some(name)),
            _ => return Ok(list(Vec::new())),
        };
        self.inject(method, kind)?;
        if name.is_none() && *method == Method::GET {
            let all = self.objects.iter().filter(|(id, _)| id.0 == kind && id.1 == namespace);
            return Ok(list(all.map(|(_, object)| object).collect()));
        }
        let id = id(kind, namespace, name.or(body["metadata"]["name"].as_str()).unwrap());
        let object = match method.as_str() {
            "GET" => return self.objects.get(&id).cloned().ok_or(404),
            "DELETE" => return self.objects.remove(&id).ok_or(404),
            _ if body.is_array() => {
                let mut object = self.objects.get(&id).cloned().ok_or(404_u16)?;
                let patch: json_patch::Patch = serde_json::from_value(body).unwrap();
                json_patch::patch(&mut object, &patch).map_err(|_| 422_u16)?;
                object
            }
            _ if is_merge => {
                let mut object = self.objects.get(&id).cloned().ok_or(404_u16)?;
                json_patch::merge(&mut object, &body);
                object
            }
            _ => body,
        };
        self.store(id, object.clone());
        Ok(object)
    }

    fn inject(&mut self, method: &Method, kind: &str) -> Result<(), u16> {
        match self.fault {
            Fault::After(0) => return Err(500),
            Fault::After(left) => self.fault = Fault::After(left - 1),
            Fault::Kind(failing, code) if failing == kind => return Err(code),
            Fault::Writes(failing, code) if failing == kind && *method != Method::GET => {
                return Err(code);
            }
            _ => {}
        }
        Ok(())
    }

    /// Removes a deleted KafkaUser and its Secret once its last finalizer is gone.
    fn store(&mut self, id: Id, mut object: Value) {
        let metadata = &mut object["metadata"];
        if metadata["finalizers"].as_array().is_none_or(Vec::is_empty) {
            // A JSON patch tests for null where there is no list.
            metadata["finalizers"] = Value::Null;
            if metadata["deletionTimestamp"].is_string() {
                self.objects.remove(&id);
                self.objects.remove(&("secrets".to_owned(), id.1, id.2));
                return;
            }
        }
        self.objects.insert(id, object);
    }
}

fn id(kind: &str, namespace: &str, name: &str) -> Id {
    (kind.to_owned(), namespace.to_owned(), name.to_owned())
}
