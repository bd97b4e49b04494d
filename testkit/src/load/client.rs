//! Tracks partition leaders like the Java client: from Metadata with backoff, and from leader hints
//! in error responses (KIP-951).

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_runtime::network::Dialer;
use barnabas_wire::api::init_producer_id::InitProducerIdRequest;
use barnabas_wire::api::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse};
use barnabas_wire::{ErrorCode, Request, Uuid};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep_until, timeout};

use super::connection::{ConnectionPool, NoResponse};
use super::{Options, Timeouts};

const METADATA_VERSION: i16 = 9;
const INIT_PRODUCER_ID_VERSION: i16 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Leader {
    pub id: i32,
    pub epoch: i32,
}

/// Cached cluster metadata.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct MetadataCache {
    brokers: BTreeMap<i32, String>,
    leaders: BTreeMap<i32, Leader>,
}

impl MetadataCache {
    /// The leader of a partition, if it has one.
    pub(super) fn leader(&self, partition: i32) -> Option<Leader> {
        self.leaders.get(&partition).copied()
    }
}

/// A client of one topic.
pub(super) struct Client {
    topic: String,
    bootstrap: Vec<String>,
    timeouts: Timeouts,
    connections: ConnectionPool,
    view: watch::Sender<MetadataCache>,
    refresh_requested: Notify,
}

impl Client {
    pub(super) fn new(options: &Options) -> Self {
        Self {
            topic: options.topic.clone(),
            bootstrap: options.bootstrap.clone(),
            timeouts: options.timeouts,
            connections: ConnectionPool::new(options.timeouts, Arc::clone(&options.dialer)),
            view: watch::Sender::default(),
            refresh_requested: Notify::new(),
        }
    }

    /// Waits for in-flight requests, then reconnects with `dialer`.
    pub(super) fn reconnect(&self, dialer: Arc<dyn Dialer>) {
        self.connections.reopen(dialer);
    }

    pub(super) fn topic(&self) -> &str {
        &self.topic
    }

    pub(super) fn timeouts(&self) -> &Timeouts {
        &self.timeouts
    }

    /// Subscribes to metadata changes.
    pub(super) fn view(&self) -> watch::Receiver<MetadataCache> {
        self.view.subscribe()
    }

    /// The leader of a partition, if it has one.
    pub(super) fn leader(&self, partition: i32) -> Option<Leader> {
        self.view.borrow().leader(partition)
    }

    /// Schedules a metadata refresh.
    pub(super) fn request_metadata(&self) {
        self.refresh_requested.notify_one();
    }

    /// Applies a leader hint if its epoch is newer and the broker is known.
    pub(super) fn update_leader(&self, partition: i32, leader: Leader) {
        self.view.send_if_modified(|view| {
            let is_known = view.brokers.contains_key(&leader.id);
            let is_newer = view.leader(partition).is_none_or(|old| leader.epoch > old.epoch);
            if is_known && is_newer {
                view.leaders.insert(partition, leader);
            }
            is_known && is_newer
        });
    }

    /// Sends a request to a broker.
    ///
    /// # Errors
    ///
    /// Fails if there is no response within the limit.
    pub(super) async fn call<R: Request>(
        &self,
        broker: i32,
        request: &R,
        version: i16,
    ) -> Result<R::Response, NoResponse> {
        let address = self.view.borrow().brokers.get(&broker).cloned().ok_or(NoResponse)?;
        self.connections.call(&address, request, version).await
    }

    /// A producer id and its epoch.
    pub(super) async fn producer_id(&self) -> (i64, i16) {
        let request = InitProducerIdRequest {
            transactional_id: None,
            transaction_timeout_ms: i32::MAX,
            ..InitProducerIdRequest::default()
        };
        loop {
            let address = self.least_loaded();
            if let Ok(response) =
                self.connections.call(&address, &request, INIT_PRODUCER_ID_VERSION).await
                && response.error_code == ErrorCode::NONE
            {
                return (response.producer_id, response.producer_epoch);
            }
            tokio::time::sleep(self.timeouts.retry.delay(0)).await;
        }
    }

    /// Refreshes metadata on request and when it expires.
    pub(super) async fn refresh_metadata(self: Arc<Self>) {
        let mut unchanged = 0;
        let mut last = Instant::now();
        loop {
            // Both a request and expiry trigger a refresh.
            let _ignored =
                timeout(self.timeouts.metadata_age, self.refresh_requested.notified()).await;
            sleep_until(last + self.timeouts.retry.delay(unchanged)).await;
            last = Instant::now();
            let response = self.fetch_metadata().await;
            let changed = response.is_some_and(|response| self.replace(response));
            unchanged = if changed { 0 } else { unchanged + 1 };
        }
    }

    async fn fetch_metadata(&self) -> Option<MetadataResponse> {
        let name = Some(self.topic.clone());
        let request = MetadataRequest {
            topics: Some(vec![MetadataRequestTopic { topic_id: Uuid::default(), name }]),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        let response =
            self.connections.call(&self.least_loaded(), &request, METADATA_VERSION).await;
        if response.is_err() {
            self.refresh_requested.notify_one();
        }
        response.ok()
    }

    /// Updates the cache from a response. Returns whether it changed.
    fn replace(&self, response: MetadataResponse) -> bool {
        if response.brokers.is_empty() {
            return false;
        }
        self.view.send_if_modified(|view| {
            let mut new = MetadataCache::default();
            for broker in response.brokers {
                new.brokers.insert(broker.node_id, format!("{}:{}", broker.host, broker.port));
            }
            for partition in response.topics.into_iter().flat_map(|topic| topic.partitions) {
                let index = partition.partition_index;
                let reported = Leader { id: partition.leader_id, epoch: partition.leader_epoch };
                // Ignore stale leader epochs from a lagging broker.
                match view.leader(index).filter(|cached| cached.epoch > reported.epoch) {
                    Some(cached) => new.leaders.insert(index, cached),
                    None if reported.id >= 0 => new.leaders.insert(index, reported),
                    None => None,
                };
            }
            let changed = new != *view;
            *view = new;
            changed
        })
    }

    fn least_loaded(&self) -> String {
        let view = self.view.borrow();
        let addresses = view.brokers.values().chain(&self.bootstrap);
        let least = addresses.min_by_key(|address| self.connections.load_of(address));
        least.cloned().unwrap_or_default()
    }
}
