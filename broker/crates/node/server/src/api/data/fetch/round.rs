//! Reads the partitions of a fetch.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::image::TopicImage;
use barnabas_partitions::{
    ImageBrokers, Interest, PartitionError, PartitionKey, Prefetch, ReadKind, ReadParams,
    ReadResult, Reader, Replica,
};
use barnabas_replication::{
    BrokerEpoch, FetchBound, FetchPartition, FollowerFetch, FollowerFetchError, NodeId,
};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::fetch::FetchRequest;

use super::budget::{InlineBudget, ResponseBudget};
use super::outcome::{FetchedPartition, is_empty_for_bucket, read_error};
use super::plan;
use crate::access::{Operation, Resource, Usage};
use crate::api::RequestContext;
use crate::api::data::new_leader;
use crate::fetch_sessions::{ImplicitSession, SessionPlan, TopicRef, UNTRACKED};
use crate::node::Node;

/// From this version on, consumers may fetch from followers (KIP-392).
const ANY_REPLICA_SINCE: i16 = 11;

/// The request-level parameters of a fetch.
pub(super) struct Fetch<'a> {
    node: &'a Node,
    ctx: &'a RequestContext,
    kind: ReadKind,
    reader: Reader,
    max_bytes: usize,
    follower: Option<(NodeId, BrokerEpoch)>,
    /// Whether a broker reads like a consumer, to repair its replica.
    is_repair: bool,
    /// Whether the follower's position has been reported to the leader.
    is_position_reported: bool,
    rack: String,
    may_wait: bool,
    min_bytes: u64,
    deadline_ms: i64,
}

impl<'a> Fetch<'a> {
    pub(super) fn new(
        node: &'a Arc<Node>,
        ctx: &'a RequestContext,
        request: &FetchRequest,
    ) -> Self {
        let max_wait_ms = request.max_wait_ms.max(0);
        let follower = plan::follower(request);
        let limit = match follower {
            Some(_) => usize::MAX,
            None => node.cluster.bounds.fetch_max_bytes.min(ctx.fetch_bytes_max()),
        };
        let max_bytes = (request.max_bytes.max(0) as usize).min(limit);
        // A full response always satisfies `min_bytes`.
        let min_bytes = u64::from(request.min_bytes.max(0).unsigned_abs()).min(max_bytes as u64);
        Self {
            node,
            ctx,
            kind: match (follower, request.isolation_level) {
                (Some(_), _) => ReadKind::Replica,
                (None, 1) => ReadKind::Committed,
                (None, _) => ReadKind::Uncommitted,
            },
            reader: match follower {
                Some(_) => Reader::Replication,
                None => Reader::of(&ctx.principal),
            },
            max_bytes,
            follower,
            is_repair: request.is_repair && ctx.allows(Operation::ClusterAction, Resource::Cluster),
            is_position_reported: false,
            rack: request.rack_id.clone(),
            may_wait: max_wait_ms > 0 && min_bytes > 0,
            min_bytes,
            deadline_ms: ctx.received_ms + i64::from(max_wait_ms),
        }
    }

    pub(super) fn is_from_client(&self) -> bool {
        self.follower.is_none() && !self.is_repair
    }

    pub(super) fn mark_position_reported(&mut self) {
        self.is_position_reported = true;
    }

    /// The end of the wait. A failure of the bucket is reported after `remote.fetch.max.wait.ms`
    /// and not at once, because clients retry it without backoff.
    pub(super) fn deadline_ms(&self, round: &[FetchedPartition]) -> i64 {
        if round.iter().any(FetchedPartition::has_bucket_failed) {
            return self.deadline_ms.min(self.remote_deadline_ms());
        }
        self.deadline_ms
    }

    /// Lets a fetch without any records wait for the bucket until `remote.fetch.max.wait.ms`, even
    /// if its own wait is shorter (KIP-1018). Returns whether that applies.
    pub(super) fn extend_for_bucket(&mut self, round: &[FetchedPartition]) -> bool {
        if !is_empty_for_bucket(round) {
            return false;
        }
        (self.may_wait, self.min_bytes, self.deadline_ms) = (true, 1, self.remote_deadline_ms());
        true
    }

    /// Memory can run short while the fetch waits.
    fn max_bytes_now(&self) -> usize {
        let memory = &self.node.connections.response_memory;
        match self.follower {
            Some(_) => self.max_bytes,
            None => self.max_bytes.min(memory.fetch_bytes_max(self.ctx.principal.tenant())),
        }
    }

    fn remote_deadline_ms(&self) -> i64 {
        let timeouts = self.node.replicas.partitions.remote_timeouts();
        timeouts.map_or(self.deadline_ms, |timeouts| self.ctx.received_ms + timeouts.fetch_ms)
    }

    /// Whether only the leader may serve the fetch (replica fetches, and before KIP-392).
    fn leader_only(&self) -> bool {
        self.follower.is_some() || self.ctx.version < ANY_REPLICA_SINCE
    }

    /// Records the fetched bytes and returns a consumer's throttle time.
    pub(super) fn charge(&self, round: &[FetchedPartition]) -> Duration {
        let bytes: usize = round.iter().map(FetchedPartition::bytes).sum();
        let usage = Usage { fetched_bytes: bytes, ..self.ctx.take_usage() };
        let allows = || self.ctx.allows(Operation::ClusterAction, Resource::Cluster);
        if let Some((follower, _)) = self.follower
            && allows()
        {
            let is_reassigned = |outcome: &&FetchedPartition| {
                let replica = outcome.replica.as_ref().filter(|_| outcome.bytes() > 0);
                replica.is_some_and(|replica| replica.inspect(|core| core.is_adding(follower)))
            };
            let reassigned: usize =
                round.iter().filter(is_reassigned).map(FetchedPartition::bytes).sum();
            let replicas = &self.node.monitoring.metrics.replicas;
            replicas.bytes_out.inc_by(bytes as u64);
            replicas.reassigned_out.inc_by(reassigned as u64);
            return Duration::ZERO;
        }
        if self.is_repair { Duration::ZERO } else { self.ctx.charge(usage) }
    }

    /// Removes the idle partitions from the plan of a consumer without a session. Returns the
    /// connection's implicit session if it applies.
    pub(super) fn skip_idle<'s>(
        &self,
        current: &'s mut Option<Box<ImplicitSession>>,
        plan: &mut SessionPlan,
    ) -> Option<&'s mut ImplicitSession> {
        let (permits, partitions) = (&self.node.replicas.implicit_sessions, plan.partitions.len());
        let session = ImplicitSession::open(current, permits, partitions, self.ctx.version)?;
        let image = self.node.cluster.image.load();
        session.skip_idle(plan, |topic| self.authorize(&image, topic).is_ok());
        Some(session)
    }

    /// Reads partitions in order until the response is full. Keeps the results in `round` of
    /// unchanged partitions.
    pub(super) async fn read(&self, plan: &SessionPlan, round: &mut Vec<FetchedPartition>) {
        let image = self.node.cluster.image.load();
        let mut budget = ResponseBudget::new(self.max_bytes_now());
        round.reserve(plan.partitions.len() - round.len());
        let (mut last, mut topic) = (None, Err(ErrorCode::UNKNOWN_TOPIC_ID));
        for (index, (key, requested)) in plan.partitions.iter().enumerate() {
            if round.get(index).is_some_and(|outcome| self.is_unchanged(outcome)) {
                continue;
            }
            if last != Some(&key.topic) {
                (last, topic) = (Some(&key.topic), self.authorize(&image, &key.topic));
            }
            if index == round.len() {
                round.push(FetchedPartition::new(self.follower.map(|_| requested.high_watermark)));
            }
            let outcome = &mut round[index];
            self.resolve(topic, key.partition, outcome);
            self.read_one(&image, requested, &budget, outcome).await;
            if self.may_be_ahead(requested, outcome) {
                outcome.result = Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
            }
            let prefetch = outcome.prefetch.as_ref().map(|read| read.bytes);
            if budget.charge(outcome.bytes(), outcome.is_in_memory(), prefetch) {
                Box::pin(outcome.load(&self.reader, &*self.node.clock)).await;
            }
        }
    }

    /// Loads the records that are sent from memory, and makes file slices of the others.
    pub(super) async fn prepare_records(&self, round: &mut [FetchedPartition]) {
        let mut inline = InlineBudget::default();
        for outcome in round {
            let (Some(replica), Ok(read)) = (&outcome.replica, &outcome.result) else { continue };
            // Damage in a file slice would close the connection, which a broker shares.
            if !outcome.is_in_memory() && !self.is_repair && !inline.admit(outcome.bytes()) {
                outcome.file = replica.file_slice(read, &self.reader, &self.node.clock);
            }
            if outcome.file.is_none() {
                outcome.load(&self.reader, &*self.node.clock).await;
            }
        }
    }

    /// Watches the partitions that the fetch waits for.
    pub(super) fn watch_all(&self, plan: &SessionPlan, round: &[FetchedPartition]) {
        for (index, outcome) in round.iter().enumerate().filter(|(_, it)| it.awaits_appends()) {
            self.watch(plan, index, outcome, None);
        }
    }

    /// Watches the partitions that were read to their end, so that the session can skip them.
    pub(super) fn watch_idle(&self, plan: &SessionPlan, round: &mut [FetchedPartition]) {
        for (index, (outcome, position)) in round.iter_mut().zip(&plan.positions).enumerate() {
            let is_at_end = outcome.result.as_ref().is_ok_and(|read| {
                read.range.is_none() && read.diverging.is_none() && read.preferred.is_none()
            });
            if is_at_end && outcome.awaits_appends() && *position != UNTRACKED {
                let offset = plan.partitions[index].1.fetch_offset;
                outcome.is_idle = self.watch(plan, index, outcome, Some(offset));
            }
        }
    }

    /// See [`Replica::watch`].
    fn watch(
        &self,
        plan: &SessionPlan,
        index: usize,
        outcome: &FetchedPartition,
        idle_offset: Option<i64>,
    ) -> bool {
        let (Some(watch), Some(replica), Ok(read)) =
            (&plan.watch, &outcome.replica, &outcome.result)
        else {
            return false;
        };
        let bound = match self.kind {
            ReadKind::Replica if outcome.known_high_watermark < i64::MAX => FetchBound::Both,
            ReadKind::Replica => FetchBound::LogEnd,
            ReadKind::Committed | ReadKind::Uncommitted => FetchBound::HighWatermark,
        };
        let position = plan.positions.get(index).copied().unwrap_or(UNTRACKED);
        let (leader_only, follower) = (self.leader_only(), self.follower);
        replica.watch(watch, Interest { position, bound, leader_only, idle_offset, follower }, read)
    }

    /// Whether a consumer may have read beyond this log's end from a newer leader.
    fn may_be_ahead(&self, requested: &FetchPartition, outcome: &FetchedPartition) -> bool {
        matches!(outcome.result, Err(ErrorCode::OFFSET_OUT_OF_RANGE))
            && self.follower.is_none()
            && outcome.replica.as_ref().is_some_and(|replica| {
                requested.fetch_offset
                    > replica.inspect(barnabas_replication::Partition::end_offset)
                    && new_leader::may_have_moved(self.node, &replica.key)
            })
    }

    fn is_unchanged(&self, outcome: &FetchedPartition) -> bool {
        if outcome.has_bucket_failed() {
            // Another read would start the next attempt and hide the error.
            return true;
        }
        let (Some(replica), Ok(read)) = (&outcome.replica, &outcome.result) else { return false };
        read.range.is_none()
            && outcome.prefetch.is_none()
            && replica.is_unchanged(read, self.leader_only())
    }

    /// The bytes to wait for, or `None` if the response is ready.
    pub(super) fn missing_bytes(
        &self,
        plan: &SessionPlan,
        round: &[FetchedPartition],
    ) -> Option<u64> {
        let bytes: usize = round.iter().map(FetchedPartition::bytes).sum();
        let missing_bytes = self.min_bytes.saturating_sub(bytes as u64);
        // Ignore unknown topics, so a client that also fetches known ones does not busy-loop.
        let waits = self.may_wait
            && missing_bytes > 0
            && (plan.has_idle || round.iter().any(|outcome| outcome.key.is_some()))
            && !round.iter().any(|outcome| outcome.awaits_appends() && outcome.is_urgent());
        waits.then_some(missing_bytes)
    }

    /// Finds a partition's replica, and makes the result an error until it is read.
    fn resolve(
        &self,
        topic: Result<&TopicImage, ErrorCode>,
        partition: i32,
        outcome: &mut FetchedPartition,
    ) {
        let found = topic.and_then(|topic| {
            let key = PartitionKey { topic: topic.id, partition };
            let known = outcome.replica.take().filter(|it| it.key == key && !it.is_retired());
            let replica = known.or_else(|| self.node.replicas.partitions.get(&key));
            let exists = replica.is_some() || topic.partition(partition).is_some();
            exists.then_some((key, replica)).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
        });
        outcome.result = Err(*found.as_ref().err().unwrap_or(&ErrorCode::NOT_LEADER_OR_FOLLOWER));
        (outcome.key, outcome.replica) = found.map_or((None, None), |(key, it)| (Some(key), it));
        (outcome.prefetch, outcome.is_throttled, outcome.awaits_bucket) = (None, false, false);
    }

    async fn read_one(
        &self,
        image: &Image,
        requested: &FetchPartition,
        budget: &ResponseBudget,
        outcome: &mut FetchedPartition,
    ) {
        let Some(replica) = &outcome.replica else { return };
        if let Some(preferred) = self.preferred(image, replica, requested) {
            outcome.result = Ok(replica.redirected(preferred));
            return;
        }
        let offset = requested.fetch_offset;
        let is_catching_up = self.is_catching_up(replica, offset);
        let throttled = is_catching_up && self.is_throttled(replica);
        let held_back = (throttled && !self.node.replicas.throttles.may_send())
            || (is_catching_up && !budget.may_prefetch());
        outcome.is_throttled = held_back;
        let left = if held_back { 0 } else { budget.left() };
        let params = ReadParams {
            offset,
            max_bytes: (requested.max_bytes.max(0) as usize).min(left),
            min_one: budget.is_empty() && !held_back,
            kind: self.kind,
            leader_only: self.leader_only(),
            current_leader_epoch: requested.current_leader_epoch,
            last_fetched_epoch: requested.last_fetched_epoch,
        };
        let has_room = params.max_bytes > 0 || params.min_one;
        let prefetcher = self.follower.filter(|_| is_catching_up && has_room && self.may_wait);
        // Most reads find everything in memory, and need no future.
        let cached = prefetcher.is_none().then(|| replica.read_cached(&params));
        if let Some(Ok(Some(read))) = cached {
            outcome.result = Ok(read);
        } else {
            let located = Box::pin(self.locate(replica, &params, prefetcher.map(|it| it.0))).await;
            let located = located.or_else(|error| {
                // Clients retry without backoff, so the response waits.
                outcome.is_throttled |= error.is_damage();
                outcome.damage_end = self.damage_end(replica, offset);
                self.withhold_damage(replica, &params, error)
            });
            outcome.awaits_bucket = self.follower.is_none()
                && matches!(
                    located,
                    Ok((_, Some(_))) | Err(PartitionError::Bucket(_) | PartitionError::NoBucket)
                );
            (outcome.result, outcome.prefetch) = match located {
                Ok((read, prefetch)) => (Ok(read), prefetch),
                Err(error) => (Err(read_error(replica, &error)), None),
            };
        }
        let Ok(read) = &mut outcome.result else { return };
        self.check_copied_tail(image, replica, requested, read);
        let checked =
            if self.follower.is_some() && replica.is_probe(offset, requested.high_watermark) {
                let is_withheld = outcome.prefetch.is_some() || outcome.is_throttled;
                answer_probe(requested, has_room && !is_withheld, read)
            } else if read.diverging.is_none() && !self.is_position_reported {
                self.report_position(replica, requested, read)
            } else {
                Ok(())
            };
        if let Err(error) = checked {
            outcome.result = Err(error);
        } else if throttled {
            let bytes = read.range.as_ref().map_or(0, barnabas_storage::FileRange::len);
            self.node.replicas.throttles.record_sent(bytes as u64);
            // After a wait the records would be read and counted again.
            read.is_final |= bytes > 0;
        }
    }

    /// Locates records that may need the disk or the bucket. Those of `prefetcher` are read in the
    /// background.
    async fn locate(
        &self,
        replica: &Arc<Replica>,
        params: &ReadParams,
        prefetcher: Option<NodeId>,
    ) -> Result<(ReadResult, Option<Prefetch>), PartitionError> {
        if let Some(follower) = prefetcher {
            replica.locate_or_prefetch(params, follower).await
        } else if self.follower.is_some() {
            replica.locate(params, &self.reader).await.map(|read| (read, None))
        } else {
            self.node.replicas.partitions.locate_or_download(replica, params, &self.reader).await
        }
    }

    /// For a repair, where the damage at `offset` ends.
    fn damage_end(&self, replica: &Replica, offset: i64) -> Option<i64> {
        let damaged = self.is_repair.then(|| replica.log.damaged_offsets())?;
        damaged.into_iter().find(|it| it.contains(&offset)).map(|it| it.end)
    }

    /// Gives a follower no records instead of an error, so that its fetch still counts.
    fn withhold_damage(
        &self,
        replica: &Replica,
        params: &ReadParams,
        error: PartitionError,
    ) -> Result<(ReadResult, Option<Prefetch>), PartitionError> {
        if self.follower.is_none() || !error.is_damage() {
            return Err(error);
        }
        let empty = replica.read_cached(&ReadParams { max_bytes: 0, min_one: false, ..*params })?;
        empty.map(|read| (read, None)).ok_or(error)
    }

    /// Makes `read` diverge if the follower has a [`Replica::unverified_tail`].
    fn check_copied_tail(
        &self,
        image: &Image,
        replica: &Replica,
        requested: &FetchPartition,
        read: &mut ReadResult,
    ) {
        let Some((node, _)) = self.follower else { return };
        if image.links.topic(replica.key.topic).is_none() || read.diverging.is_some() {
            return;
        }
        let is_electable = || {
            let topic = image.topics.by_id(replica.key.topic);
            let partition = topic.and_then(|topic| topic.partition(replica.key.partition));
            let current = partition.filter(|it| it.leader_epoch == requested.current_leader_epoch);
            current.is_none_or(|it| it.isr.contains(&node.0) || it.elr.contains(&node.0))
        };
        if let Some(end) = replica.unverified_tail(node, requested, is_electable) {
            (read.diverging, read.range) = (Some(end), None);
        }
    }

    /// Whether `leader.replication.throttled.rate` applies to followers that are catching up.
    fn is_throttled(&self, replica: &Replica) -> bool {
        let local_id = self.node.cluster.identity.node_id;
        replica.settings().leader_throttled.contains(replica.key.partition, local_id)
    }

    /// Whether the fetch is from a follower that appends do not wait for.
    fn is_catching_up(&self, replica: &Replica, fetch_offset: i64) -> bool {
        let Some((node, _)) = self.follower else { return false };
        !replica.inspect(|core| core.is_in_sync_or_joining(node, fetch_offset))
    }

    /// Reports the follower's position to the leader. `read` gets the resulting high watermark.
    fn report_position(
        &self,
        replica: &Arc<Replica>,
        requested: &FetchPartition,
        read: &mut ReadResult,
    ) -> Result<(), ErrorCode> {
        let Some((node, broker_epoch)) = self.follower else { return Ok(()) };
        let fetch = FollowerFetch {
            replica: node,
            broker_epoch,
            has_leader_epoch: requested.current_leader_epoch >= 0,
            leader_epoch: read.leader_epoch,
            fetch_offset: requested.fetch_offset,
            log_start_offset: requested.log_start_offset,
            cleaned_offset: requested.cleaned_offset,
            leader_end_offset: read.end_offset,
        };
        // A broker that was fenced during a disk read must not join the ISR.
        let image = self.node.cluster.image.load();
        let brokers = ImageBrokers(&image);
        let fetched = self.node.replicas.partitions.follower_fetched(replica, &fetch, &brokers);
        read.high_watermark = fetched.map_err(|error| match error {
            FollowerFetchError::UnknownReplicaWithEpoch => ErrorCode::UNKNOWN_LEADER_EPOCH,
            _ => ErrorCode::NOT_LEADER_OR_FOLLOWER,
        })?;
        Ok(())
    }

    /// The replica that a consumer should fetch from instead of this leader (KIP-392).
    fn preferred(
        &self,
        image: &Image,
        replica: &Replica,
        requested: &FetchPartition,
    ) -> Option<NodeId> {
        let has_rack = self.follower.is_none() && !self.rack.is_empty();
        if !has_rack || !self.node.replicas.replication.rack_aware {
            return None;
        }
        let listener = &self.ctx.connection.listener;
        let now_ms = self.node.clock.monotonic_ms();
        let rack_of = |node: NodeId| {
            let is_follower = node.0 != self.node.cluster.identity.node_id;
            if is_follower && self.node.replicas.has_just_restarted(node, now_ms) {
                return None;
            }
            let broker = image.cluster.broker(node.0).filter(|broker| !broker.fenced)?;
            broker.endpoint(listener)?;
            broker.rack.as_deref()
        };
        replica.inspect(|core| {
            core.preferred_read_replica(requested.fetch_offset, &self.rack, rack_of)
        })
    }

    /// Finds a topic that the sender may read.
    fn authorize<'i>(
        &self,
        image: &'i Image,
        requested: &TopicRef,
    ) -> Result<&'i TopicImage, ErrorCode> {
        let (topic, unknown) = match requested {
            TopicRef::Id(id) => (image.topics.by_id(*id), ErrorCode::UNKNOWN_TOPIC_ID),
            TopicRef::Name(name) => {
                (image.topics.by_name(name), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
            }
        };
        let name = match (&topic, requested) {
            (Some(topic), _) => &*topic.name,
            (None, TopicRef::Name(name)) => name,
            (None, TopicRef::Id(_)) => return Err(unknown),
        };
        let allowed = if self.is_from_client() {
            self.ctx.allows(Operation::Read, Resource::Topic(name))
        } else {
            self.ctx.allows(Operation::ClusterAction, Resource::Cluster)
        };
        if !allowed {
            return Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        }
        topic.map(Arc::as_ref).ok_or(unknown)
    }
}

/// Keeps a [probe](Replica::is_probe) from waiting for a batch that the leader does not have.
fn answer_probe(
    requested: &FetchPartition,
    has_searched: bool,
    read: &mut ReadResult,
) -> Result<(), ErrorCode> {
    if read.diverging.is_some() || read.range.is_some() {
        return Ok(());
    }
    if requested.fetch_offset == read.end_offset {
        let (epoch, end_offset) = (requested.last_fetched_epoch.max(0), read.end_offset);
        read.diverging = Some(barnabas_storage::EpochEnd { epoch, end_offset });
    } else if has_searched && !read.is_final {
        // The log ends in a compaction gap.
        return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
    }
    Ok(())
}
