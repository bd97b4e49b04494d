//! A simulated object store that is slow, fails, hangs and loses responses.

mod audit;
mod faults;
#[cfg(test)]
mod tests;

pub use audit::{AuditedBucket, Backup};
pub use faults::has_slow_writes;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_objects::{
    Condition, Object, ObjectStore, Page, Reply, StoreError, StoreSettings, Stores, Upload, Version,
};
use barnabas_runtime::Unpoisoned;
use bytes::Bytes;
use tokio::time::{Instant, sleep};

use crate::history::History;
use crate::trace::Trace;
use faults::{Outcome, StoreFaults};

/// The buckets of a simulation, shared by clones.
#[derive(Clone, Debug)]
pub struct SimStore {
    trace: Trace,
    history: Arc<History>,
    state: Arc<Mutex<State>>,
}

#[derive(Debug)]
struct State {
    /// By URL.
    buckets: BTreeMap<String, AuditedBucket>,
    faults: StoreFaults,
    late: Vec<LateRequest>,
}

/// A request that takes effect after its sender has seen it fail, even if the sender is dead.
struct LateRequest {
    due: Instant,
    url: String,
    description: String,
    apply: Box<dyn FnOnce(&mut AuditedBucket) + Send>,
}

impl std::fmt::Debug for LateRequest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.description)
    }
}

impl SimStore {
    /// Creates a healthy store that reports violations to `history`.
    #[must_use]
    pub fn new(seed: u64, trace: Trace, history: Arc<History>) -> Self {
        let faults = StoreFaults::new(seed);
        let state = State { buckets: BTreeMap::new(), faults, late: Vec::new() };
        Self { trace, history, state: Arc::new(Mutex::new(state)) }
    }

    /// A node's access to the store.
    #[must_use]
    pub fn for_node(&self, node: i32) -> Arc<dyn Stores> {
        Arc::new(NodeStores { store: self.clone(), node })
    }

    /// Starts or ends the faults. Late requests still arrive after the end.
    pub fn set_faulty(&self, is_faulty: bool) {
        self.state().faults.set_enabled(is_faulty);
    }

    /// Accesses a bucket without faults. A bucket that was never used is empty.
    pub fn with_bucket<T>(&self, url: &str, access: impl FnOnce(&mut AuditedBucket) -> T) -> T {
        let empty = || AuditedBucket::new(Arc::clone(&self.history));
        access(self.state().buckets.entry(url.to_owned()).or_insert_with(empty))
    }

    /// Applies the late requests that are due. Returns whether none is left.
    pub fn deliver_late(&self) -> bool {
        let now = Instant::now();
        let due: Vec<_> = self.state().late.extract_if(.., |it| it.due <= now).collect();
        for request in due {
            self.trace.event(|| format!("store: late {}", request.description));
            self.with_bucket(&request.url, request.apply);
        }
        self.state().late.is_empty()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unpoisoned()
    }
}

#[derive(Debug)]
struct NodeStores {
    store: SimStore,
    node: i32,
}

impl Stores for NodeStores {
    fn open(&self, settings: &StoreSettings) -> Result<Arc<dyn ObjectStore>, StoreError> {
        let url = settings.url.to_string();
        Ok(Arc::new(StoreClient { store: self.store.clone(), node: self.node, url }))
    }
}

/// One node's client of one bucket.
#[derive(Clone, Debug)]
struct StoreClient {
    store: SimStore,
    node: i32,
    url: String,
}

impl StoreClient {
    /// Sends a request, which `apply` executes never, once or twice.
    fn request<T: Send + 'static>(
        &self,
        verb: &str,
        key: &str,
        apply: impl Fn(&mut AuditedBucket, &str) -> Result<T, StoreError> + Send + 'static,
    ) -> Reply<'static, T> {
        let (Self { store, node, url }, key) = (self.clone(), key.to_owned());
        let is_put = verb == "put";
        let description = format!("{verb} {url}/{key} by {node}");
        Box::pin(async move {
            let fate = store.state().faults.next(node, &key, is_put);
            sleep(fate.request_delay).await;
            store.deliver_late();
            store.trace.event(|| format!("store: {description}: {:?}", fate.outcome));
            let response = match fate.outcome {
                Outcome::Served => Some(store.with_bucket(&url, |it| apply(it, &key))),
                Outcome::Retried => {
                    let _ = store.with_bucket(&url, |it| apply(it, &key));
                    sleep(fate.request_delay).await;
                    Some(store.with_bucket(&url, |it| apply(it, &key)))
                }
                Outcome::RequestLost => None,
                Outcome::ResponseLost => {
                    let _ = store.with_bucket(&url, |it| apply(it, &key));
                    None
                }
                Outcome::Late(delay) => {
                    let apply = Box::new(move |it: &mut AuditedBucket| drop(apply(it, &key)));
                    let due = Instant::now() + delay;
                    store.state().late.push(LateRequest { due, url, description, apply });
                    None
                }
            };
            sleep(fate.response_delay).await;
            match response {
                Some(response) => response,
                None if fate.hangs => std::future::pending().await,
                None => Err(StoreError::Unavailable("injected fault".to_owned())),
            }
        })
    }
}

impl ObjectStore for StoreClient {
    fn get<'a>(&'a self, key: &'a str) -> Reply<'a, Object> {
        self.request("get", key, |bucket, key| bucket.get(key))
    }

    fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> Reply<'a, Bytes> {
        self.request("get range", key, move |bucket, key| bucket.get_range(key, range.clone()))
    }

    fn size<'a>(&'a self, key: &'a str) -> Reply<'a, u64> {
        self.request("size", key, |bucket, key| Ok(bucket.get(key)?.bytes.len() as u64))
    }

    fn put<'a>(&'a self, key: &'a str, bytes: Bytes, condition: Condition) -> Reply<'a, Version> {
        self.request("put", key, move |bucket, key| bucket.put(key, &bytes, condition.clone()))
    }

    fn upload<'a>(&'a self, key: &'a str) -> Reply<'a, Box<dyn Upload>> {
        let client = self.clone();
        Box::pin(async move {
            client.request("start upload", key, |_, _| Ok(())).await?;
            let upload = PartedUpload { client, key: key.to_owned(), bytes: Vec::new() };
            Ok(Box::new(upload) as Box<dyn Upload>)
        })
    }

    fn delete<'a>(&'a self, key: &'a str) -> Reply<'a, ()> {
        self.request("delete", key, AuditedBucket::delete)
    }

    fn list<'a>(&'a self, prefix: &'a str, token: Option<&'a str>) -> Reply<'a, Page> {
        let token = token.map(str::to_owned);
        self.request("list", prefix, move |bucket, prefix| bucket.list(prefix, token.as_deref()))
    }
}

struct PartedUpload {
    client: StoreClient,
    key: String,
    bytes: Vec<u8>,
}

impl Upload for PartedUpload {
    fn part(&mut self, bytes: Bytes) -> Reply<'_, ()> {
        Box::pin(async move {
            self.client.request("put part", &self.key, |_, _| Ok(())).await?;
            self.bytes.extend_from_slice(&bytes);
            Ok(())
        })
    }

    fn complete(self: Box<Self>) -> Reply<'static, ()> {
        let Self { client, key, bytes } = *self;
        Box::pin(async move { client.put(&key, bytes.into(), Condition::None).await.map(drop) })
    }
}
