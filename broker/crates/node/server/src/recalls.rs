//! Makes librdkafka clients notice that another broker has failed. [`BrokerFailures`] has the
//! timing, and [`Recall`] decides for each connection.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_metadata::Image;
use barnabas_metadata::image::{ImageChanges, TopicChange};
use barnabas_net::ConnectionContext;
use barnabas_replication::{
    BrokerFailures, CLOSE_SPREAD_MS, CLOSE_WINDOW_MS, ClientRequest, NodeId, Recall, Remedy,
};
use barnabas_runtime::{Clock, Unpoisoned, machine};
use barnabas_wire::{ApiKey, Uuid};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use crate::cluster_events;

/// The steps in which a broker closes its connections.
const CLOSE_STEPS: usize = 25;

/// The listener and the address of a client.
type ClientKey = (Arc<str>, SocketAddr);

/// The failures of other brokers, and the clients that need to hear of them.
#[derive(Debug)]
pub(crate) struct Recalls {
    node_id: i32,
    is_enabled: bool,
    clock: Arc<dyn Clock>,
    image: Arc<ArcSwap<Image>>,
    failures: Mutex<BrokerFailures>,
    /// Notified after each image in which a broker has changed.
    brokers_changed: Notify,
    clients: Mutex<BTreeMap<ClientKey, Arc<Client>>>,
}

/// One connection of a librdkafka client.
#[derive(Debug)]
pub(crate) struct Client {
    recall: Mutex<Recall>,
    fetches: Notify,
}

impl Recalls {
    pub(crate) fn new(
        node_id: i32,
        is_enabled: bool,
        clock: Arc<dyn Clock>,
        image: Arc<ArcSwap<Image>>,
    ) -> Arc<Self> {
        let (failures, brokers_changed, clients) = Default::default();
        Arc::new(Self { node_id, is_enabled, clock, image, failures, brokers_changed, clients })
    }

    /// Tracks a connection that has named its software, if there is a remedy for it.
    pub(crate) fn connect(&self, connection: &ConnectionContext) -> Option<Arc<Client>> {
        let software = connection.software.get().filter(|_| self.is_enabled)?;
        let remedy = Remedy::for_client(&software.name, &software.version)?;
        let client =
            Arc::new(Client { recall: Recall::new(remedy).into(), fetches: Notify::new() });
        let key = (Arc::clone(&connection.listener), connection.peer);
        self.clients.lock().unpoisoned().insert(key, Arc::clone(&client));
        Some(client)
    }

    pub(crate) fn disconnect(&self, connection: &ConnectionContext, client: &Arc<Client>) {
        let key = (Arc::clone(&connection.listener), connection.peer);
        let mut clients = self.clients.lock().unpoisoned();
        // A new connection can have the address of one whose requests are still finishing.
        if clients.get(&key).is_some_and(|current| Arc::ptr_eq(current, client)) {
            clients.remove(&key);
        }
    }

    /// Records that a working replica connection to `broker` broke.
    pub(crate) fn connection_broke(&self, broker: i32) {
        self.failures().connection_broke(NodeId(broker), self.clock.monotonic_ms());
    }

    /// Waits while a broker seems to have crashed, is not fenced yet, and `is_listed` as a leader.
    pub(crate) async fn hold(&self, is_listed: impl Fn(&Image, i32) -> bool) {
        let suspects = Vec::from_iter(self.failures().suspects(self.clock.monotonic_ms()));
        let Some(left_ms) = suspects.iter().map(|(_, left_ms)| *left_ms).max() else { return };
        let is_pending = || {
            let image = self.image.load();
            suspects.iter().any(|(id, _)| is_active(&image, id.0) && is_listed(&image, id.0))
        };
        let fenced = async {
            loop {
                let mut changed = pin!(self.brokers_changed.notified());
                changed.as_mut().enable();
                if !is_pending() {
                    return;
                }
                changed.await;
            }
        };
        // A broker that is not fenced by then has probably not crashed.
        let _ = timeout(Duration::from_millis(left_ms.unsigned_abs()), fenced).await;
    }

    /// Schedules the closes for the leaders that the next `image` fences unexpectedly.
    pub(crate) fn before_image(self: &Arc<Self>, image: &Image, changes: &ImageChanges) {
        let (before, now_ms) = (self.image.load_full(), self.clock.monotonic_ms());
        let survivors = || image.cluster.brokers().filter(|broker| broker.is_active());
        for failed in failed_leaders(self.node_id, &before, image, changes) {
            let rank = survivors().zip(0..).find(|(broker, _)| broker.id == self.node_id);
            let Some((_, rank)) = rank.filter(|_| self.is_enabled) else { break };
            let count = u32::try_from(survivors().count()).unwrap_or(u32::MAX);
            for start_ms in self.failures().fenced(NodeId(failed), rank, count, now_ms) {
                let offset = image.provenance.offset;
                machine::spawn(Arc::clone(self).recall_clients(failed, offset, start_ms - now_ms));
            }
        }
    }

    /// Ends the holds that waited for the current image.
    pub(crate) fn after_image(&self, changes: &ImageChanges) {
        if !changes.brokers.is_empty() {
            self.brokers_changed.notify_waiters();
        }
    }

    /// Recalls the connections that have not heard of the fencing at metadata `offset`.
    async fn recall_clients(self: Arc<Self>, failed: i32, offset: i64, delay_ms: i64) {
        sleep(Duration::from_millis(delay_ms.unsigned_abs())).await;
        let until_ms = self.clock.monotonic_ms() + CLOSE_WINDOW_MS;
        let mut clients = Vec::from_iter(self.clients.lock().unpoisoned().clone());
        clients.retain(|(_, client)| !client.is_closing());
        for step in clients.chunks(clients.len().div_ceil(CLOSE_STEPS).max(1)) {
            let (image, now_ms) = (self.image.load_full(), self.clock.monotonic_ms());
            let has_crashed = self.failures().has_crashed(NodeId(failed), now_ms);
            if has_crashed || is_active(&image, failed) {
                break;
            }
            for of_listener in step.chunk_by(|a, b| a.0.0 == b.0.0) {
                let ((listener, _), _) = &of_listener[0];
                if has_two_survivors(&image, listener) {
                    of_listener.iter().for_each(|(_, client)| client.recall(offset, until_ms));
                }
            }
            sleep(Duration::from_millis(CLOSE_SPREAD_MS.unsigned_abs() / CLOSE_STEPS as u64)).await;
        }
        let left_ms = (until_ms - self.clock.monotonic_ms()).max(0);
        sleep(Duration::from_millis(left_ms.unsigned_abs())).await;
        let closed = clients.iter().filter(|(_, client)| client.is_closing()).count();
        if closed > 0 {
            cluster_events::clients_disconnected(failed, closed);
        }
    }

    fn failures(&self) -> MutexGuard<'_, BrokerFailures> {
        self.failures.lock().unpoisoned()
    }
}

impl Client {
    /// Records a request. The client repeats only some kinds if they are not answered, and a
    /// share consumer would lose its records.
    pub(crate) fn sent(&self, key: ApiKey) {
        self.state().sent(match key {
            ApiKey::Metadata => ClientRequest::Metadata,
            ApiKey::ApiVersions
            | ApiKey::Fetch
            | ApiKey::FindCoordinator
            | ApiKey::GetTelemetrySubscriptions
            | ApiKey::InitProducerId
            | ApiKey::ListOffsets
            | ApiKey::OffsetForLeaderEpoch
            | ApiKey::Produce
            | ApiKey::PushTelemetry
            | ApiKey::SaslAuthenticate
            | ApiKey::SaslHandshake
            | ApiKey::TxnOffsetCommit => ClientRequest::Repeatable,
            _ => ClientRequest::Unrepeatable,
        });
    }

    /// Records a Metadata response.
    pub(crate) fn inform(&self, image: &Image) {
        self.state().inform(image.provenance.offset);
    }

    /// Keeps the connection open, whichever broker fails.
    pub(crate) fn exempt(&self) {
        self.state().sent(ClientRequest::Unrepeatable);
    }

    /// See [`Recall::closes_at`].
    pub(crate) fn closes_at(&self, now_ms: i64, is_repeated: impl FnOnce() -> bool) -> bool {
        let closes = self.state().closes_at(now_ms, is_repeated);
        if closes {
            self.fetches.notify_waiters();
        }
        closes
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.state().is_closing()
    }

    /// Completes when a waiting fetch should end, so that the next one arrives within the turn.
    pub(crate) async fn recalled(&self) {
        let recalled = self.fetches.notified();
        if !self.is_closing() {
            recalled.await;
        }
    }

    fn recall(&self, offset: i64, until_ms: i64) {
        if self.state().start(offset, until_ms) {
            self.fetches.notify_waiters();
        }
    }

    fn state(&self) -> MutexGuard<'_, Recall> {
        self.recall.lock().unpoisoned()
    }
}

/// A sole survivor does not close, because applications treat `ALL_BROKERS_DOWN` as fatal.
fn has_two_survivors(image: &Image, listener: &str) -> bool {
    let brokers = image.cluster.brokers();
    brokers.filter(|it| it.is_active() && it.endpoint(listener).is_some()).nth(1).is_some()
}

fn is_active(image: &Image, id: i32) -> bool {
    image.cluster.broker(id).is_some_and(|broker| broker.is_active())
}

/// The leaders of `follower` that `after` fences although they were not shutting down. Only a
/// follower can tell a crash from silence.
fn failed_leaders(
    follower: i32,
    before: &Image,
    after: &Image,
    changes: &ImageChanges,
) -> BTreeSet<i32> {
    let has_failed =
        |id: &i32| is_active(before, *id) && after.cluster.broker(*id).is_some_and(|it| it.fenced);
    let mut failed = BTreeSet::new();
    if changes.brokers.iter().any(has_failed) {
        for (id, change) in &changes.topics {
            if let (TopicChange::Changed(changed), Some(topic)) =
                (change, before.topics.by_id(Uuid(*id)))
            {
                let partitions = changed.iter().filter_map(|index| topic.partition(*index));
                let followed = partitions.filter(|it| it.isr.contains(&follower));
                failed.extend(followed.map(|it| it.leader).filter(has_failed));
            }
        }
    }
    failed
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::image::Delta;
    use barnabas_metadata::record::RegisterBrokerRecord;
    use futures::poll;
    use tokio::time::Instant;

    use super::*;

    #[derive(Debug)]
    struct StoppedClock;

    impl Clock for StoppedClock {
        fn wall_ms(&self) -> i64 {
            0
        }

        fn monotonic_ms(&self) -> i64 {
            0
        }
    }

    fn image(fenced: bool) -> Arc<Image> {
        let mut delta = Delta::new(&Image::default());
        let broker = RegisterBrokerRecord { broker_id: 2, fenced, ..Default::default() };
        delta.replay(&broker.into()).unwrap();
        Arc::new(delta.image().clone())
    }

    #[tokio::test(start_paused = true)]
    async fn holds_metadata_of_a_crashed_leader_until_its_fencing_or_the_limit() {
        let current = Arc::new(ArcSwap::new(image(false)));
        let recalls = Recalls::new(1, true, Arc::new(StoppedClock), Arc::clone(&current));
        assert!(poll!(pin!(recalls.hold(|_, _| true))).is_ready());
        recalls.connection_broke(2);
        assert!(poll!(pin!(recalls.hold(|_, _| false))).is_ready());
        let started = Instant::now();
        recalls.hold(|_, _| true).await;
        assert_eq!(started.elapsed().as_millis(), 500);
        let mut held = pin!(recalls.hold(|_, _| true));
        assert!(poll!(&mut held).is_pending());
        current.store(image(true));
        recalls.after_image(&ImageChanges::between(&image(false), &image(true)));
        assert!(poll!(held).is_ready());
    }
}
