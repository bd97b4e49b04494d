//! Makes librdkafka clients notice that another broker has failed. [`BrokerFailures`] has the
//! timing.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll};
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_metadata::Image;
use barnabas_metadata::image::{ImageChanges, TopicChange};
use barnabas_net::ConnectionContext;
use barnabas_replication::{BrokerFailures, CLOSE_SPREAD_MS, NodeId, Remedy, Turn};
use barnabas_runtime::{Clock, Unpoisoned, machine};
use barnabas_wire::{ApiKey, Uuid};
use futures::task::AtomicWaker;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use crate::cluster_events;

/// The steps in which a broker closes its connections.
const CLOSE_STEPS: usize = 25;

/// The listener and the address of a client.
type ClientKey = (Arc<str>, SocketAddr);

/// The failures of other brokers, and the clients that need to hear of them.
#[derive(Debug)]
pub(crate) struct Failover {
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
    listener: Arc<str>,
    /// Whether closing could lose something or would not help.
    is_exempt: AtomicBool,
    /// Whether it has sent Metadata, Produce or Fetch, as connections to coordinators rarely do.
    is_in_use: AtomicBool,
    /// When it last sent Produce or Fetch.
    busy_ms: AtomicI64,
    /// The newest metadata offset that a Metadata response has shown it.
    informed_offset: AtomicI64,
    /// It has to close unless it is informed of this offset.
    recalled_offset: AtomicI64,
    connection: AtomicWaker,
    fetches: Notify,
}

impl Failover {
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
        let client = Arc::new(Client {
            listener: Arc::clone(&connection.listener),
            is_exempt: AtomicBool::new(remedy == Remedy::Hold),
            is_in_use: AtomicBool::new(false),
            busy_ms: AtomicI64::new(i64::MIN),
            informed_offset: AtomicI64::new(i64::MIN),
            recalled_offset: AtomicI64::new(i64::MIN),
            connection: AtomicWaker::new(),
            fetches: Notify::new(),
        });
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
            for turn in self.failures().fenced(NodeId(failed), rank, count, now_ms) {
                let offset = image.provenance.offset;
                machine::spawn(Arc::clone(self).close_clients(failed, offset, now_ms, turn));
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
    async fn close_clients(self: Arc<Self>, failed: i32, offset: i64, fenced_ms: i64, turn: Turn) {
        sleep(Duration::from_millis(turn.start_ms.abs_diff(fenced_ms))).await;
        let clients = Vec::from_iter(self.clients.lock().unpoisoned().values().cloned());
        let mut closed = 0;
        for step in clients.chunks(clients.len().div_ceil(CLOSE_STEPS).max(1)) {
            let (image, now_ms) = (self.image.load_full(), self.clock.monotonic_ms());
            let has_crashed = self.failures().has_crashed(NodeId(failed), now_ms);
            if has_crashed || is_active(&image, failed) {
                break;
            }
            for client in step {
                if !client.is_informed(offset)
                    && turn.closes(now_ms.saturating_sub(client.busy_ms.load(Ordering::Relaxed)))
                    && client.may_close(&image)
                {
                    client.recall(offset);
                    closed += 1;
                }
            }
            sleep(Duration::from_millis(CLOSE_SPREAD_MS.unsigned_abs() / CLOSE_STEPS as u64)).await;
        }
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
    pub(crate) fn sent(&self, key: ApiKey, now_ms: i64) {
        match key {
            ApiKey::Fetch | ApiKey::Produce => {
                self.is_in_use.store(true, Ordering::Relaxed);
                self.busy_ms.store(now_ms, Ordering::Relaxed);
            }
            ApiKey::Metadata => self.is_in_use.store(true, Ordering::Relaxed),
            ApiKey::ApiVersions
            | ApiKey::FindCoordinator
            | ApiKey::GetTelemetrySubscriptions
            | ApiKey::InitProducerId
            | ApiKey::ListOffsets
            | ApiKey::OffsetForLeaderEpoch
            | ApiKey::PushTelemetry
            | ApiKey::SaslAuthenticate
            | ApiKey::SaslHandshake
            | ApiKey::TxnOffsetCommit => {}
            _ => self.exempt(),
        }
    }

    /// Records a Metadata response, which also ends a recall. The client then counts the silent
    /// broker as down, so this connection may be its only one.
    pub(crate) fn inform(&self, image: &Image) {
        self.informed_offset.fetch_max(image.provenance.offset, Ordering::Relaxed);
    }

    /// Keeps the connection open, whichever broker fails.
    pub(crate) fn exempt(&self) {
        self.is_exempt.store(true, Ordering::Relaxed);
    }

    /// Ready when the connection has to close.
    pub(crate) fn poll_recalled(&self, cx: &Context<'_>) -> Poll<()> {
        self.connection.register(cx.waker());
        if self.has_to_close() { Poll::Ready(()) } else { Poll::Pending }
    }

    /// Completes when a waiting fetch would delay the close beyond this broker's turn.
    pub(crate) async fn recalled(&self) {
        let recalled = self.fetches.notified();
        if !self.has_to_close() {
            recalled.await;
        }
    }

    fn has_to_close(&self) -> bool {
        // A request may have run since the recall was decided.
        !self.is_informed(self.recalled_offset.load(Ordering::Acquire))
            && !self.is_exempt.load(Ordering::Relaxed)
    }

    fn is_informed(&self, offset: i64) -> bool {
        self.informed_offset.load(Ordering::Relaxed) >= offset
    }

    /// A sole survivor does not close, because applications treat `ALL_BROKERS_DOWN` as fatal.
    fn may_close(&self, image: &Image) -> bool {
        let brokers = image.cluster.brokers();
        let mut survivors =
            brokers.filter(|it| it.is_active() && it.endpoint(&self.listener).is_some());
        self.is_in_use.load(Ordering::Relaxed)
            && !self.is_exempt.load(Ordering::Relaxed)
            && survivors.nth(1).is_some()
    }

    fn recall(&self, offset: i64) {
        self.recalled_offset.fetch_max(offset, Ordering::Release);
        self.fetches.notify_waiters();
        self.connection.wake();
    }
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
        let failover = Failover::new(1, true, Arc::new(StoppedClock), Arc::clone(&current));
        assert!(poll!(pin!(failover.hold(|_, _| true))).is_ready());
        failover.connection_broke(2);
        assert!(poll!(pin!(failover.hold(|_, _| false))).is_ready());
        let started = Instant::now();
        failover.hold(|_, _| true).await;
        assert_eq!(started.elapsed().as_millis(), 500);
        let mut held = pin!(failover.hold(|_, _| true));
        assert!(poll!(&mut held).is_pending());
        current.store(image(true));
        failover.after_image(&ImageChanges::between(&image(false), &image(true)));
        assert!(poll!(held).is_ready());
    }
}
