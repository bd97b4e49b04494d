//! An API server in memory, with namespaces, finalizers, injected failures and a request log.

use std::collections::BTreeMap;
use std::future::pending;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use kube::Client;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::http::{self, Reply, Request, failure};
use super::store::{ObjectStore, has_finalizers, is_terminating};

/// How long a watch lasts. It reports no events.
const WATCH_DURATION: Duration = Duration::from_secs(1);

/// The namespace and the name of an object. The namespace is empty if it is cluster-scoped.
pub(crate) type Id<'a> = (&'a str, &'a str);

type Hook = Box<dyn Fn(&Request) -> Option<Reply> + Send>;

/// The requests to fail. Only `All` and `Hang` affect watches and cluster-wide requests.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Fault {
    #[default]
    None,
    /// All requests, with this status code.
    All(u16),
    /// No request gets a response.
    Hang,
    /// All requests after this many more.
    After(usize),
    /// All requests for a kind, with this status code.
    Kind(&'static str, u16),
    /// The writes of a kind, with this status code.
    Writes(&'static str, u16),
}

#[derive(Default)]
struct State {
    namespaces: BTreeMap<String, ObjectStore>,
    /// The namespace that is being deleted.
    terminating: Option<String>,
    page_size: Option<usize>,
    fault: Fault,
    hook: Option<Hook>,
    requests: Vec<Arc<Request>>,
}

/// Clones share the objects. Each namespace exists, and has its name as the label `team`.
#[derive(Clone, Default)]
pub(crate) struct FakeApi(Arc<Mutex<State>>);

impl FakeApi {
    pub(crate) fn client(&self) -> Client {
        let api = self.clone();
        http::client(move |request| api.respond(Arc::new(request)))
    }

    pub(crate) fn set_fault(&self, fault: Fault) {
        self.state().fault = fault;
    }

    /// Lets `hook` see each request except watches. If it replies, nothing is read or stored.
    pub(crate) fn set_hook(&self, hook: impl Fn(&Request) -> Option<Reply> + Send + 'static) {
        self.state().hook = Some(Box::new(hook));
    }

    pub(crate) fn set_page_size(&self, items: usize) {
        self.state().page_size = Some(items);
    }

    pub(crate) fn terminate_namespace(&self, name: &str) {
        self.state().terminating = Some(name.to_owned());
    }

    /// Empties the request log, which includes failed requests.
    pub(crate) fn take_requests(&self) -> Vec<Arc<Request>> {
        std::mem::take(&mut self.state().requests)
    }

    /// The number of logged requests other than reads.
    pub(crate) fn writes(&self) -> usize {
        self.state().requests.iter().filter(|it| !it.is_read()).count()
    }

    pub(crate) fn list(&self, kind: &str) -> Vec<Value> {
        self.state().namespaces.values().flat_map(|store| store.list(kind)).cloned().collect()
    }

    pub(crate) fn list_as<K: DeserializeOwned>(&self, kind: &str) -> Vec<K> {
        self.list(kind).into_iter().map(|it| serde_json::from_value(it).unwrap()).collect()
    }

    pub(crate) fn get(&self, kind: &str, id: Id<'_>) -> Option<Value> {
        self.state().store(id.0).get(kind, id.1).cloned()
    }

    /// Stores an object with the metadata that it has. The kind `logs` holds the logs of pods.
    pub(crate) fn put(&self, kind: &str, id: Id<'_>, object: Value) {
        let mut state = self.state();
        let store = state.store(id.0);
        store.objects.insert((kind.to_owned(), id.1.to_owned()), object);
        finish_deletion(store, kind, id.1);
    }

    pub(crate) fn remove(&self, kind: &str, id: Id<'_>) {
        self.state().store(id.0).remove(kind, id.1);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    async fn respond(self, request: Arc<Request>) -> Reply {
        self.state().requests.push(Arc::clone(&request));
        let fault = self.state().fault;
        match fault {
            Fault::Hang => pending().await,
            Fault::All(code) => Err(failure(code, "injected")),
            _ if request.parameter("watch").is_some() => {
                tokio::time::sleep(WATCH_DURATION).await;
                Ok(json!(""))
            }
            _ => self.state().handle(&request),
        }
    }
}

impl State {
    fn store(&mut self, namespace: &str) -> &mut ObjectStore {
        self.namespaces.entry(namespace.to_owned()).or_default()
    }

    fn handle(&mut self, request: &Request) -> Reply {
        if let Some(reply) = self.hook.as_ref().and_then(|hook| hook(request)) {
            return reply;
        }
        if let Some(code) = self.injected_code(request) {
            return Err(failure(code, "injected"));
        }
        let Request { namespace, kind, .. } = request;
        match request.name.as_deref() {
            None if request.is_read() => Ok(self.page(request)),
            None => self.store(namespace).handle(request),
            Some(name) if kind == "namespaces" => Ok(self.namespace(name)),
            Some(name) if request.path.ends_with("/log") => {
                self.store(namespace).read("logs", name)
            }
            Some(name) => {
                let store = self.store(namespace);
                let reply = store.handle(request);
                finish_deletion(store, kind, name);
                reply
            }
        }
    }

    fn injected_code(&mut self, request: &Request) -> Option<u16> {
        match self.fault {
            _ if request.namespace.is_empty() => None,
            Fault::After(0) => Some(500),
            Fault::After(left) => {
                self.fault = Fault::After(left - 1);
                None
            }
            Fault::Kind(kind, code) if kind == request.kind => Some(code),
            Fault::Writes(kind, code) if kind == request.kind && !request.is_read() => Some(code),
            _ => None,
        }
    }

    fn page(&self, request: &Request) -> Value {
        let is_in_scope = |name: &str| request.namespace.is_empty() || request.namespace == name;
        let stores = self.namespaces.iter().filter(|(name, _)| is_in_scope(name));
        let all: Vec<_> = stores.flat_map(|(_, store)| store.select(request)).collect();
        let start: usize = request.parameter("continue").map_or(0, |at| at.parse().unwrap());
        let end = self.page_size.map_or(all.len(), |size| all.len().min(start + size));
        let next = if end < all.len() { end.to_string() } else { String::new() };
        json!({"metadata": {"resourceVersion": "1", "continue": next}, "items": all[start..end]})
    }

    fn namespace(&self, name: &str) -> Value {
        let mut metadata = json!({"name": name, "labels": {"team": name}});
        if self.terminating.as_deref() == Some(name) {
            metadata["deletionTimestamp"] = json!("2026-11-21T12:00:00Z");
        }
        json!({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata})
    }
}

/// Removes a terminating object once its last finalizer is gone, and the Secret of the same name,
/// which a KafkaUser owns.
fn finish_deletion(store: &mut ObjectStore, kind: &str, name: &str) {
    if store.get(kind, name).is_some_and(|it| is_terminating(it) && !has_finalizers(it)) {
        store.remove(kind, name);
        store.remove("secrets", name);
    }
}
