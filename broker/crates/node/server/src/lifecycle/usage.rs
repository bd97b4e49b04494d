//! Measures the tenants' usage on this broker, for its heartbeats.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_coordinators::{Core, OFFSETS_TOPIC, Shard, TRANSACTIONS_TOPIC};
use barnabas_metadata::Image;
use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_metadata::usage::{Level, Measurement, Meter, Reading, count_within};
use barnabas_partitions::{PartitionKey, Replica};
use barnabas_wire::Uuid;
use tokio::task::coop::consume_budget;
use tokio::task::yield_now;
use tokio::time::{Instant, timeout_at};

use super::idle_ids;
use crate::node::Node;
use crate::node::log_sizes::prorated;

/// In the order of [`Node::with_remote`].
const BYTE_METERS: [Meter; 3] = [Meter::StoredBytes, Meter::LocalBytes, Meter::RemoteBytes];
/// How long one measurement waits for disks.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);
/// Measurements between two requests for early compaction: 30 s with the default heartbeat.
const COMPACTION_ROUNDS: u32 = 15;
/// Every so many of those requests include logs without new records: one per hour.
const SWEEP_REQUESTS: u32 = 120;
/// The smallest active segment that is closed for a tenant that is only near its limit.
const ROLLED_BYTES_MIN: u64 = 1 << 20;
/// Retention applies early if so many more rounds of growth would bring a tenant near its limit.
/// The totals lag by about three.
const GROWTH_ROUNDS: u64 = 5;
/// A tenant's logs may together grow by this fraction of its headroom before retention applies to
/// them again. Each move of a log's start costs a sync on every replica, however little it frees.
const SLACK_SHARE: u64 = 4;
/// Records also expire in a log that does not grow: 60 s with the default heartbeat.
const RECLAIM_ROUNDS: u64 = 30;

/// Measures the partitions and coordinator shards that a broker leads.
#[derive(Debug, Default)]
pub struct UsageMeter {
    /// Cached, because finding a position reads the disk and keeps an idle log's files open.
    deleted: BTreeMap<PartitionKey, DeletedPrefix>,
    /// The bytes that each tenant with a limit had on this broker's leaders.
    previous_bytes: BTreeMap<Arc<str>, u64>,
    /// The round in which retention last applied early to a log, and its appended bytes then.
    reclaimed: BTreeMap<PartitionKey, (u64, u64)>,
    round: u64,
    rounds_until_compaction: u32,
    requests_since_sweep: u32,
}

/// A tenant's replicas on this broker, and the stored bytes of those that lead.
#[derive(Debug, Default)]
struct TenantLogs {
    replicas: Vec<Arc<Replica>>,
    bytes: u64,
}

/// The part of a segment below the log start offset.
#[derive(Clone, Copy, Debug)]
struct DeletedPrefix {
    /// The base offset and, once the segment is closed, its size, which compaction changes.
    segment: (i64, Option<u64>),
    start_offset: i64,
    bytes: u64,
}

impl UsageMeter {
    /// Makes room for tenants at their limits, takes a measurement and stores it in the ledger.
    pub async fn measure(&mut self, node: &Node) {
        let (image, partitions) = (node.cluster.image.load_full(), &node.replicas.partitions);
        let waiting = idle_ids::expire(node, &image).await;
        let mut measurement = partitions.usage.ledger().begin();
        measurement.add_shared(
            Meter::IdShortages,
            Uuid::ZERO,
            [],
            waiting.iter().map(|it| (it, 1)),
        );
        let shards = node.coordinators.groups.all();
        let count = barnabas_groups::Coordinator::count_prefixed;
        count_ids(&image, Meter::Groups, OFFSETS_TOPIC, &shards, count, &mut measurement).await;
        let shards = node.coordinators.transactions.all();
        let count = barnabas_transactions::Coordinator::count_prefixed;
        count_ids(
            &image,
            Meter::TransactionalIds,
            TRANSACTIONS_TOPIC,
            &shards,
            count,
            &mut measurement,
        )
        .await;
        let compactable = self.measure_logs(node, &image, &mut measurement).await;
        partitions.usage.ledger().finish(measurement);
        self.rounds_until_compaction = self.rounds_until_compaction.saturating_sub(1);
        if self.rounds_until_compaction == 0 && !compactable.is_empty() {
            self.rounds_until_compaction = COMPACTION_ROUNDS;
            partitions.cleaner.compact_early(compactable, self.requests_since_sweep == 0);
            self.requests_since_sweep = (self.requests_since_sweep + 1) % SWEEP_REQUESTS;
        }
        self.deleted.retain(|key, _| partitions.get(key).is_some());
        self.round += 1;
        self.reclaimed.retain(|_, (round, _)| self.round - *round < RECLAIM_ROUNDS);
        for tenant in image.tenants.iter() {
            node.date_rejections(tenant);
        }
    }

    /// Returns the replicas, followers included, that should be compacted early.
    async fn measure_logs(
        &mut self,
        node: &Node,
        image: &Image,
        measurement: &mut Measurement,
    ) -> BTreeSet<PartitionKey> {
        let (mut compactable, mut timeout) = (BTreeSet::new(), LOOKUP_TIMEOUT);
        let (mut limited, mut stored) = (BTreeMap::<_, TenantLogs>::new(), BTreeMap::new());
        let topics: Vec<_> = image.topics.iter().collect();
        for topic in topics {
            consume_budget().await;
            let tenants: Vec<_> = image.tenants.of_topic(&topic.name).collect();
            let level = tenants.iter().map(|tenant| storage_level(node, tenant)).max();
            let Some(level) = level else { continue };
            let mut sizes = Vec::with_capacity(topic.partitions.len());
            if topic.partitions.values().any(|partition| !partition.has_leader()) {
                tenants.iter().for_each(|tenant| measurement.add_offline(&tenant.name));
            }
            for (&partition, state) in &topic.partitions {
                consume_budget().await;
                let (key, mut found) = (PartitionKey { topic: topic.id, partition }, None);
                if let Some(replica) = node.replicas.partitions.get(&key) {
                    if needs_compaction(&replica, level) {
                        compactable.insert(key);
                    }
                    if state.leader == node.cluster.identity.node_id {
                        let local = self.local_bytes(&replica, &mut timeout).await;
                        found = Some(node.with_remote(&replica, local));
                    }
                    let bytes = found.map(|[Reading::Exact(it) | Reading::AtLeast(it), ..]| it);
                    stored.extend(bytes.map(|bytes| (key, bytes)));
                    for tenant in tenants.iter().filter(|it| it.limit(Limit::StoredBytes).is_some())
                    {
                        let logs = limited.entry(Arc::clone(&tenant.name)).or_default();
                        logs.bytes += bytes.unwrap_or(0);
                        logs.replicas.push(Arc::clone(&replica));
                    }
                }
                sizes.push((partition, found));
            }
            for tenant in tenants {
                for (at, meter) in BYTE_METERS.into_iter().enumerate() {
                    let amounts = sizes
                        .iter()
                        .map(|&(partition, found)| (partition, found.map(|readings| readings[at])));
                    measurement.add(&tenant.name, meter, topic.id, amounts);
                }
            }
        }
        node.replicas.partitions.usage.set_stored_bytes(stored);
        self.reclaim(node, image, limited).await;
        compactable
    }

    /// Applies retention early for the tenants that are near their limit, or will be soon.
    async fn reclaim(&mut self, node: &Node, image: &Image, all: BTreeMap<Arc<str>, TenantLogs>) {
        let previous = std::mem::take(&mut self.previous_bytes);
        let brokers = image.cluster.broker_count() as u64;
        for (name, TenantLogs { replicas, bytes }) in all {
            // The other brokers are assumed to grow as fast.
            let growth = previous.get(&name).map_or(0, |before| bytes.saturating_sub(*before));
            let coming = growth.saturating_mul(GROWTH_ROUNDS * brokers);
            let usage = image.tenants.get(&name).and_then(|it| storage_usage(node, it));
            self.previous_bytes.insert(name, bytes);
            let Some((used, max)) = usage else { continue };
            let expected = used.saturating_add(coming);
            if Level::of(expected, max) == Level::Normal {
                continue;
            }
            let logs = (replicas.len() as u64 * brokers).max(1);
            // Below the limit, idle replicas are always skipped.
            let slack =
                (max.saturating_sub(expected) / SLACK_SHARE / logs).max((used < max).into());
            for replica in replicas {
                consume_budget().await;
                let appended = replica.inspect(|core| core.ends().bytes.log_end_bytes);
                let last = self.reclaimed.get(&replica.key);
                if last.is_some_and(|(_, before)| appended.abs_diff(*before) < slack) {
                    continue;
                }
                self.reclaimed.insert(replica.key, (self.round, appended));
                replica.reclaim();
                if let Some(tiered_storage) = &node.bucket_services.tiered_storage {
                    tiered_storage.reclaim(replica.key);
                }
            }
        }
    }

    /// The local bytes from the log start offset on, so that DeleteRecords lowers the usage before
    /// a whole segment can be deleted. Deducts its wait for the disk from `timeout`.
    async fn local_bytes(&mut self, replica: &Arc<Replica>, timeout: &mut Duration) -> u64 {
        let (start_offset, mut segments) = (replica.log.start_offset(), replica.log.segments());
        segments.retain(|segment| segment.end_offset > start_offset);
        let total: u64 = segments.iter().map(|segment| segment.size).sum();
        let first = segments.first().copied().filter(|it| it.base_offset < start_offset);
        let Some(first) = first else { return total };
        let segment = (first.base_offset, (!first.is_active).then_some(first.size));
        let mut known = self.deleted.get(&replica.key).copied().filter(|it| it.segment == segment);
        if known.is_none_or(|it| it.start_offset != start_offset) && !timeout.is_zero() {
            let (dir, shared, deadline) =
                (replica.dir(), Arc::clone(replica), Instant::now() + *timeout);
            let lookup = move || shared.log.size_between(first.base_offset, start_offset).ok();
            if let Ok(Ok(Some(bytes))) = timeout_at(deadline, dir.threads.run(lookup)).await {
                let prefix = DeletedPrefix { segment, start_offset, bytes };
                self.deleted.insert(replica.key, prefix);
                known = Some(prefix);
            }
            *timeout = deadline.saturating_duration_since(Instant::now());
        }
        let estimate =
            || prorated(first.size, &(first.base_offset..first.end_offset), &(0..start_offset));
        total.saturating_sub(known.map_or_else(estimate, |it| it.bytes))
    }
}

/// Counts each tenant's ids in the loaded shards of a coordinator's topic.
async fn count_ids<C: Core>(
    image: &Image,
    meter: Meter,
    topic: &str,
    shards: &[Arc<Shard<C>>],
    count: fn(&C, &str) -> usize,
    measurement: &mut Measurement,
) {
    let Some(topic) = image.topics.by_name(topic) else { return };
    let mut counts: Vec<_> = image.tenants.iter().map(|tenant| (tenant, 0_u64)).collect();
    let mut loaded = BTreeSet::new();
    for shard in shards {
        let _ = shard.peek(|core| {
            loaded.insert(shard.partition());
            for (tenant, sum) in &mut counts {
                *sum += count_within(&tenant.group_prefixes, |it| count(core, it)) as u64;
            }
        });
        yield_now().await;
    }
    let partitions = topic.partitions.keys().map(|it| (*it, loaded.contains(it)));
    let amounts = counts.into_iter().map(|(tenant, sum)| (&tenant.name, sum));
    measurement.add_shared(meter, topic.id, partitions, amounts);
}

/// A tenant's stored bytes and its limit on them, if it has one.
fn storage_usage(node: &Node, tenant: &Tenant) -> Option<(u64, u64)> {
    let max = tenant.limit(Limit::StoredBytes)?;
    let used = node.replicas.partitions.usage.ledger().used(&tenant.name, Meter::StoredBytes);
    Some((used.unwrap_or(0), max))
}

fn storage_level(node: &Node, tenant: &Tenant) -> Level {
    storage_usage(node, tenant).map_or_default(|(used, max)| Level::of(used, max))
}

/// Without further appends, the active segment would never be closed and compacted.
fn needs_compaction(replica: &Replica, level: Level) -> bool {
    if level == Level::Normal || !replica.settings().log.compact {
        return false;
    }
    // No log exceeds this ratio, so a limit would remove records that the topic keeps forever.
    if replica.settings().min_cleanable_ratio >= 1.0 {
        return false;
    }
    let active = replica.log.segments().last().map_or(0, |segment| segment.size);
    level == Level::Reached || active >= ROLLED_BYTES_MIN.max(replica.log.size() / 2)
}
