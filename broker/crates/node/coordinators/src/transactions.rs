//! The transaction coordinator: this broker's shards of `__transaction_state`, and marker delivery.

mod channels;
mod completions;
mod decided;
mod in_flight;
mod linked;
mod markers;
mod overdue;
mod participants;
mod sequences;
mod settings;
mod state_machine;
mod topic;
mod unknown;

pub use self::participants::TxnOperation;
pub use self::settings::TransactionSettings;
pub use self::topic::{TRANSACTIONS_TOPIC, transaction_partition_for};
pub(crate) use self::unknown::HangingCandidates;

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use barnabas_client::Peers;
use barnabas_metadata::Image;
use barnabas_partitions::Partitions;
use barnabas_partitions::follower::ReplicaSettings;
use barnabas_transactions::Coordinator;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::CreatableTopic;
use barnabas_wire::api::list_transactions::{
    CoveredPartition, ListTransactionsRequest, ListTransactionsResponse,
};
use tokio::sync::Notify;

use self::channels::Channels;
use self::completions::Completions;
use self::in_flight::InFlight;
use self::overdue::Warnings;
use self::sequences::Sequences;
use crate::brokers::Brokers;
use crate::shards::Shards;
use crate::{GroupCoordinator, Shard};

/// Time between two checks for hanging transactions.
const HANGING_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Returns the broker's current metadata.
type Images = Arc<dyn Fn() -> Arc<Image> + Send + Sync>;

/// A partition of `__transaction_state` that this broker leads.
pub type TransactionShard = Shard<Coordinator>;

/// All transactions that this broker coordinates.
#[derive(Debug)]
pub struct TransactionCoordinator {
    settings: TransactionSettings,
    partitions: Arc<Partitions>,
    groups: Arc<GroupCoordinator>,
    shards: Shards<Coordinator>,
    channels: Channels,
    /// Connections to other coordinators, separate so that requests do not queue behind markers.
    coordinators: Brokers,
    in_flight: InFlight,
    warnings: Warnings,
    /// The sequence number of the next WriteTxnMarkers request. Resets to 0 on restart, which is
    /// safe because the coordinator epochs increase.
    next_sequence: AtomicI64,
    /// The sequence numbers of received WriteTxnMarkers requests.
    sequences: Sequences,
    /// Notified after each new image.
    applied: Notify,
    completions: Completions,
    /// `transaction.partition.verification.enable`.
    verifies: AtomicBool,
}

impl TransactionCoordinator {
    /// Creates a coordinator without shards. [`Self::apply`] adds them. `peers` creates the
    /// inter-broker connections for a named purpose.
    #[must_use]
    pub fn new(
        node_id: i32,
        settings: TransactionSettings,
        groups: Arc<GroupCoordinator>,
        partitions: Arc<Partitions>,
        peers: impl Fn(&str) -> Peers,
        replication: &ReplicaSettings,
    ) -> Self {
        let (core, log) = (settings.core, settings.log);
        let shards = Shards::new(TRANSACTIONS_TOPIC, node_id, Arc::clone(&partitions), core, log);
        let brokers = |purpose: &str| {
            let (peers, settings) = (peers(purpose), replication.clone());
            Brokers { node_id, peers, settings }
        };
        Self {
            settings,
            partitions,
            groups,
            shards,
            channels: Channels::new(|| brokers("txn-marker-sender")),
            coordinators: brokers("add-partitions-to-txn"),
            in_flight: InFlight::default(),
            warnings: Warnings::default(),
            next_sequence: AtomicI64::new(0),
            sequences: Sequences::default(),
            applied: Notify::new(),
            completions: Completions::default(),
            verifies: AtomicBool::new(true),
        }
    }

    /// The creation request for `__transaction_state`.
    #[must_use]
    pub fn topic(&self) -> CreatableTopic {
        topic::definition(&self.settings)
    }

    /// Applies `__transaction_state` leadership changes. Call with every published image, in order,
    /// after applying it to the partitions.
    pub fn apply(&self, image: &Image) {
        self.shards.apply(image);
        self.applied.notify_waiters();
    }

    /// Sets whether leaders verify the transactions of clients that add partitions themselves.
    pub fn set_verification_enabled(&self, verifies: bool) {
        self.verifies.store(verifies, Ordering::Relaxed);
    }

    /// Returns the shard of a transactional id.
    ///
    /// # Errors
    ///
    /// Fails with NOT_COORDINATOR if another broker leads it or the topic does not exist, or
    /// COORDINATOR_LOAD_IN_PROGRESS while its log is being opened.
    pub fn shard_of(
        &self,
        image: &Image,
        transactional_id: &str,
    ) -> Result<Arc<TransactionShard>, ErrorCode> {
        let number = transaction_partition_for(image, transactional_id);
        self.shards.get(image, number.ok_or(ErrorCode::NOT_COORDINATOR)?)
    }

    /// All shards, in order of their partitions.
    #[must_use]
    pub fn all(&self) -> Vec<Arc<TransactionShard>> {
        self.shards.all()
    }

    /// Unloads all shards at shutdown.
    pub fn stop(&self) {
        self.shards.stop();
    }

    /// Runs timers, marker delivery and hanging transaction checks until shutdown.
    pub async fn run(self: Arc<Self>, image: impl Fn() -> Arc<Image> + Send + Sync + 'static) {
        let image: Images = Arc::new(image);
        let decided = self.marker_loop(&image);
        let unknown = self.hanging_check_loop(&image);
        tokio::join!(self.shards.run_timers(), decided, unknown);
    }

    /// Handles ListTransactions for this broker, except for the id pattern filter.
    ///
    /// # Errors
    ///
    /// Fails with COORDINATOR_LOAD_IN_PROGRESS while a shard is loading, or UNKNOWN_SERVER_ERROR if
    /// the request filters by producer and an unreadable record might match.
    pub fn list(
        &self,
        image: &Image,
        request: &ListTransactionsRequest,
    ) -> Result<ListTransactionsResponse, ErrorCode> {
        let mut listed = ListTransactionsResponse::default();
        let topic = image.topics.by_name(TRANSACTIONS_TOPIC);
        for shard in self.shards.leader_shards(image)? {
            let (states, is_partial) =
                shard.peek(|core| (core.list(request, self.shards.now_ms()), core.is_partial()))?;
            if is_partial && !request.producer_id_filters.is_empty() {
                return Err(ErrorCode::UNKNOWN_SERVER_ERROR);
            }
            listed.transaction_states.extend(states);
            let partition_index = shard.partition();
            if request.include_coverage
                && let Some(partition) = topic.and_then(|topic| topic.partition(partition_index))
            {
                let leader_epoch = partition.leader_epoch;
                listed.coverage.push(CoveredPartition { partition_index, leader_epoch });
            }
        }
        Ok(listed)
    }

    /// Waits until a broker that was unfenced in `before` is fenced, unregistered or re-registered.
    /// Lets requests fail before their timeout, since a crashed host does not close its
    /// connections.
    async fn wait_until_fenced(
        &self,
        broker: i32,
        before: &Image,
        images: &(dyn Fn() -> Arc<Image> + Sync),
    ) {
        let Some(epoch) = live_epoch(before, broker) else { return std::future::pending().await };
        loop {
            let mut applied = pin!(self.applied.notified());
            applied.as_mut().enable();
            if live_epoch(&images(), broker) != Some(epoch) {
                return;
            }
            applied.await;
        }
    }

    async fn marker_loop(self: &Arc<Self>, image: &Images) {
        loop {
            let changed = self.shards.changed().await;
            self.send_pending_markers(image, &changed);
        }
    }

    async fn hanging_check_loop(&self, image: &Images) {
        let mut candidates = HangingCandidates::default();
        loop {
            tokio::time::sleep(HANGING_CHECK_INTERVAL).await;
            let now_ms = self.partitions.clock().monotonic_ms();
            self.abort_hanging(&image(), &mut candidates, now_ms).await;
        }
    }
}

impl TransactionShard {
    /// The number of transactional ids per state, and of timeouts since the shard was loaded. Empty
    /// while the shard is inactive.
    #[must_use]
    pub fn stats(&self) -> (BTreeMap<&'static str, usize>, u64) {
        self.inspect(|core| (core.states(), core.timed_out())).unwrap_or_default()
    }
}

/// The epoch of a broker that is registered and not fenced.
fn live_epoch(image: &Image, broker: i32) -> Option<i64> {
    image.cluster.broker(broker).filter(|it| !it.fenced).map(|it| it.epoch)
}
