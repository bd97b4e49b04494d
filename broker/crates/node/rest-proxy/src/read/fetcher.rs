//! The leaders, connections and fetches of a reader. A consumer instance keeps them between polls.
//!
//! A leader has at most one fetch. Its response is used only if the reader is still at the offsets
//! that it asked for, so a response can be dropped at any time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::cluster::{
    Client, ClientConfig, ClientError, FetchOptions, FetchedPartitions, Partition,
};
use barnabas_client::{ExclusiveConnection, PeerAddress};
use barnabas_http_api::MemoryShare;
use barnabas_records::{Batches, RecordBatch};
use barnabas_runtime::machine;
use barnabas_wire::Records;
use barnabas_wire::api::fetch::PartitionData;
use bytes::Bytes;
use tokio::task::{JoinError, JoinSet};
use tokio::time::{Instant, timeout_at};

use crate::context::Context;
use crate::error::Result;
use crate::metadata;
use crate::sessions::{Connections, Session};

/// A deposed leader that is cut off from the controller reports no error.
const LEADERS_MAX_AGE: Duration = Duration::from_secs(5);
/// The assumed size of a record in the log, until a response shows it.
const RECORD_BYTES: usize = 256;
/// The batches of a response from which the size of a record is estimated.
const SAMPLED_BATCHES: usize = 64;

type Offsets = BTreeMap<Partition, i64>;

/// The outcome of one fetch.
pub(super) struct Response {
    leader: PeerAddress,
    from: Vec<(Partition, i64)>,
    pub partitions: FetchedPartitions,
    pub error: Option<ClientError>,
    /// Whether the records were dropped for lack of memory.
    pub is_dropped: bool,
    connection: Option<Box<ExclusiveConnection>>,
    /// Covers the records while no request counts them.
    memory: MemoryShare,
}

impl Response {
    pub(super) fn size(&self) -> usize {
        self.partitions.iter().map(|(_, data)| size(data)).sum()
    }

    fn charged_to(mut self, memory: &MemoryShare) -> Self {
        if let bytes @ 1.. = self.size() {
            match memory.read_ahead(bytes) {
                Some(share) => self.memory = share,
                None => (self.partitions, self.is_dropped) = (Vec::new(), true),
            }
        }
        self
    }
}

/// Dropping a fetcher cancels its fetches.
pub(crate) struct Fetcher {
    session: Arc<Session>,
    client: Arc<Client>,
    connections: Connections,
    leaders: BTreeMap<PeerAddress, Vec<Partition>>,
    leaders_expire_at: Instant,
    /// The offsets of the fetches in `running` and `arrived`.
    outstanding: BTreeMap<PeerAddress, Vec<(Partition, i64)>>,
    running: JoinSet<Response>,
    arrived: Vec<Response>,
    epoch: u64,
    record_bytes: usize,
}

impl Fetcher {
    pub(super) fn new(ctx: Context<'_>) -> Self {
        let client = ctx.session.fetcher.get_or_init(|| {
            let (cluster, budget) = (&ctx.services.cluster, Some(ctx.fetch_budget.clone()));
            let config = ClientConfig { budget, ..cluster.client_config() };
            Arc::new(Client::new(cluster.dialer(ctx.caller), config))
        });
        Self {
            session: Arc::clone(ctx.session),
            client: Arc::clone(client),
            connections: ctx.session.take_connections(),
            leaders: BTreeMap::new(),
            leaders_expire_at: Instant::now(),
            outstanding: BTreeMap::new(),
            running: JoinSet::new(),
            arrived: Vec::new(),
            epoch: 0,
            record_bytes: RECORD_BYTES,
        }
    }

    /// Whether the connections act as the caller of this request, with its groups and address.
    pub(super) fn belongs_to(&self, ctx: Context<'_>) -> bool {
        Arc::ptr_eq(&self.session, ctx.session)
    }

    /// The epoch of the consumer's positions in which the fetches were sent.
    pub(crate) fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Equal offsets do not prove that a fetch is still valid: the topic may have been re-created.
    pub(super) fn enter(&mut self, epoch: u64) {
        if std::mem::replace(&mut self.epoch, epoch) != epoch {
            self.discard();
            self.forget_leaders();
        }
    }

    pub(super) fn forget_leaders(&mut self) {
        self.leaders.clear();
    }

    /// Finds the leaders unless they are cached, and discards outdated fetches. Returns why
    /// partitions have no leader.
    pub(super) async fn route(&mut self, positions: &Offsets) -> Result<Vec<ClientError>> {
        let (mut errors, routed) = (Vec::new(), || self.leaders.values().flatten());
        if Instant::now() >= self.leaders_expire_at
            || routed().count() != positions.len()
            || !routed().all(|partition| positions.contains_key(partition))
        {
            let metadata = metadata::of_partitions(&self.session.control, positions.keys()).await?;
            self.leaders.clear();
            self.leaders_expire_at = Instant::now() + LEADERS_MAX_AGE;
            for partition in positions.keys() {
                match metadata.leader(&partition.0, partition.1) {
                    Ok(to) => self.leaders.entry(to.clone()).or_default().push(partition.clone()),
                    Err(error) => errors.push(error),
                }
            }
            self.connections.0.retain(|to, _| metadata.brokers.get(&to.id) == Some(to));
        }
        let is_current = self.outstanding.iter().all(|(leader, from)| {
            self.leaders.get(leader).is_some_and(|led| led.iter().eq(from.iter().map(|it| &it.0)))
                && from.iter().all(|(partition, offset)| positions.get(partition) == Some(offset))
        });
        if !is_current {
            self.discard();
        }
        Ok(errors)
    }

    pub(super) fn leader_count(&self) -> usize {
        self.leaders.len()
    }

    /// Prepares a fetch for each leader that has none. Pass their responses to [`Self::receive`].
    pub(super) fn fetches(
        &mut self,
        positions: &Offsets,
        options: FetchOptions,
    ) -> Vec<impl Future<Output = Response> + Send + use<>> {
        let mut fetches = Vec::new();
        for (leader, partitions) in &self.leaders {
            if self.outstanding.contains_key(leader) {
                continue;
            }
            let from = partitions.iter().filter_map(|it| Some((it.clone(), *positions.get(it)?)));
            let from: Vec<_> = from.collect();
            self.outstanding.insert(leader.clone(), from.clone());
            let idle = self.connections.0.remove(leader);
            let connection = idle.unwrap_or_else(|| Box::new(self.client.exclusive(leader)));
            let (session, client) = (Arc::clone(&self.session), Arc::clone(&self.client));
            fetches.push(fetch(session, client, connection, leader.clone(), from, options));
        }
        fetches
    }

    /// Starts [`Self::fetches`] as tasks, which can outlive the request that `memory` belongs to.
    pub(super) fn spawn(
        &mut self,
        positions: &Offsets,
        options: FetchOptions,
        memory: &MemoryShare,
    ) {
        for fetch in self.fetches(positions, options) {
            let memory = memory.detach();
            self.running.spawn(machine::inherit(async move { fetch.await.charged_to(&memory) }));
        }
    }

    /// Waits until a response has arrived, unless no fetch is running.
    pub(super) async fn wait(&mut self, until: Instant) {
        if self.arrived.is_empty()
            && let Ok(Some(joined)) = timeout_at(until, self.running.join_next()).await
        {
            self.join(joined);
        }
    }

    /// Takes the responses that were [kept](Self::keep), and those of finished tasks.
    pub(super) fn take_arrived(&mut self) -> Vec<Response> {
        while let Some(joined) = self.running.try_join_next() {
            self.join(joined);
        }
        std::mem::take(&mut self.arrived)
    }

    /// Ends a fetch. From now on, the request must count the memory of the response.
    pub(super) fn receive(&mut self, response: &mut Response) {
        response.memory = MemoryShare::default();
        self.outstanding.remove(&response.leader);
        if let Some(connection) = response.connection.take() {
            self.connections.0.insert(response.leader.clone(), connection);
        }
        let batches =
            response.partitions.iter().flat_map(|(_, data)| batches(data)).take(SAMPLED_BATCHES);
        let (bytes, records) = batches.fold((0, 0), |(bytes, records), batch| {
            let count = usize::try_from(batch.header.records_count).unwrap_or(0);
            (bytes + batch.header.size(), count.saturating_add(records))
        });
        self.record_bytes = bytes.checked_div(records).unwrap_or(self.record_bytes).max(1);
    }

    /// Keeps a response that was not used for the next poll, if there is memory for it.
    pub(super) fn keep(&mut self, response: Response, memory: &MemoryShare) {
        let response = response.charged_to(memory);
        if !response.is_dropped {
            self.outstanding.insert(response.leader.clone(), response.from.clone());
            self.arrived.push(response);
        }
    }

    /// The size of a fetch that probably has `records`. A low estimate is safe, because a leader
    /// always returns a whole batch.
    pub(super) fn bytes_for(&self, records: usize) -> usize {
        records.saturating_mul(self.record_bytes + self.record_bytes / 2)
    }

    fn join(&mut self, joined: Result<Response, JoinError>) {
        match joined {
            Ok(response) => self.arrived.push(response),
            Err(_) => self.discard(),
        }
    }

    /// Closes only the connections whose fetch is still running.
    pub(super) fn discard(&mut self) {
        let mut running = std::mem::take(&mut self.running);
        let finished = std::iter::from_fn(|| running.try_join_next()).flatten();
        for response in self.arrived.drain(..).chain(finished) {
            self.connections.0.extend(response.connection.map(|it| (response.leader, it)));
        }
        self.outstanding.clear();
    }
}

impl Drop for Fetcher {
    fn drop(&mut self) {
        self.discard();
        self.session.return_connections(std::mem::take(&mut self.connections));
    }
}

impl std::fmt::Debug for Fetcher {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Fetcher").field("outstanding", &self.outstanding).finish_non_exhaustive()
    }
}

async fn fetch(
    session: Arc<Session>,
    client: Arc<Client>,
    mut connection: Box<ExclusiveConnection>,
    leader: PeerAddress,
    from: Vec<(Partition, i64)>,
    options: FetchOptions,
) -> Response {
    let mut order = from.clone();
    rotate(&mut order);
    let (partitions, error) = match client.fetch_on(&mut connection, &leader, &order, options).await
    {
        Ok((partitions, throttle)) => {
            session.throttle_fetches(throttle);
            (partitions, None)
        }
        Err(error) => (Vec::new(), Some(error)),
    };
    let (connection, memory) = (Some(connection), MemoryShare::default());
    Response { leader, from, partitions, error, is_dropped: false, connection, memory }
}

pub(super) fn size(data: &PartitionData) -> usize {
    data.records.as_ref().and_then(Records::bytes).map_or(0, Bytes::len)
}

/// The whole batches, unverified.
pub(super) fn batches(data: &PartitionData) -> impl Iterator<Item = RecordBatch> {
    let records = data.records.as_ref().and_then(Records::bytes).cloned().unwrap_or_default();
    Batches::new(records).map_while(Result::ok)
}

/// Varies which item comes first, so that a busy partition or leader cannot starve the others.
pub(super) fn rotate<T>(items: &mut [T]) {
    items.rotate_left(machine::random::<u32>() as usize % items.len().max(1));
}
