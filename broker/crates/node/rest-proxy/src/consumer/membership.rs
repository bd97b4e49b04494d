//! An instance's dealings with its group: heartbeats, rebalances, commits and offset lookups.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use barnabas_client::cluster::{
    AssignedPartition, ClientError, CommittedOffset, GroupMember, Partition, Subscription,
};
use barnabas_http_api::{ApiError, MemoryShare};
use barnabas_runtime::Unpoisoned;
use barnabas_wire::ErrorCode;
use tokio::time::Instant;

use super::positions::{Offsets, Positions};
use super::settings::Settings;
use crate::error::{ILLEGAL_STATE, Result, from_kafka};
use crate::metadata;
use crate::sessions::Session;

/// How long a rebalance waits for the client to finish with the records of its last poll.
const REVOCATION_GRACE: Duration = Duration::from_secs(30);
/// The heartbeat interval during polls, which shortens rebalances.
const POLLING_HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(super) struct Membership {
    /// The session of the latest request.
    pub session: Arc<Session>,
    /// Covers the subscribed topics or the manual assignment.
    _memory: MemoryShare,
    settings: Settings,
    positions: Arc<Mutex<Positions>>,
    member: GroupMember,
    subscription: Option<Subscription>,
    owned: BTreeSet<AssignedPartition>,
    heartbeat_at: Instant,
    revoking_since: Option<Instant>,
}

impl Membership {
    pub(super) fn new(
        group: String,
        settings: Settings,
        positions: Arc<Mutex<Positions>>,
        session: Arc<Session>,
    ) -> Self {
        Self {
            session,
            _memory: MemoryShare::default(),
            settings,
            positions,
            member: GroupMember::new(group),
            subscription: None,
            owned: BTreeSet::new(),
            heartbeat_at: Instant::now(),
            revoking_since: None,
        }
    }

    /// For a pattern, returns the matching topics that are assigned to this member.
    pub(super) fn topics(&self) -> BTreeSet<&String> {
        match &self.subscription {
            Some(Subscription::Topics(topics)) => topics.iter().collect(),
            _ => self.owned.iter().map(|(_, (topic, _))| topic).collect(),
        }
    }

    pub(super) async fn subscribe(
        &mut self,
        subscription: Subscription,
        memory: MemoryShare,
    ) -> Result<()> {
        if self.subscription.is_none() && !self.positions().assigned().is_empty() {
            return Err(mutually_exclusive());
        }
        let previous = self.subscription.replace(subscription);
        if let Err(error) = self.rebalance().await {
            if previous.is_none() && self.member.has_joined() {
                self.unsubscribe().await;
            }
            self.subscription = previous;
            return Err(from_kafka(error));
        }
        self._memory = memory;
        // Fixes what `latest` means now. After a failure, the next poll repeats the lookup.
        let _ = self.resolve_positions().await;
        Ok(())
    }

    pub(super) async fn assign(
        &mut self,
        partitions: Vec<Partition>,
        memory: MemoryShare,
    ) -> Result<()> {
        if self.subscription.is_some() {
            return Err(mutually_exclusive());
        }
        self.positions().acknowledge();
        self.commit_automatically().await;
        self.positions().assign(partitions);
        self._memory = memory;
        // As in `subscribe`.
        let _ = self.resolve_positions().await;
        Ok(())
    }

    /// Gives up all partitions and leaves the group.
    pub(super) async fn unsubscribe(&mut self) {
        self.commit_automatically().await;
        self.own(BTreeSet::new());
        self._memory = MemoryShare::default();
        if self.subscription.take().is_some()
            && let Err(error) = self.member.leave(&self.session.control).await
        {
            tracing::debug!(%error, "REST consumer instance failed to leave its group");
        }
    }

    /// Sends a heartbeat if one is due. A lasting error reaches the client with its next poll.
    pub(super) async fn keep_alive(&mut self) {
        if self.heartbeat_at.elapsed() >= self.member.heartbeat_interval()
            && let Err(error) = self.rebalance().await
        {
            tracing::debug!(%error, "heartbeat of a REST consumer instance failed");
        }
    }

    /// Updates the assignment and the positions before a fetch.
    pub(super) async fn prepare_fetch(&mut self) -> Result<()> {
        if self.subscription.is_none() && self.positions().assigned().is_empty() {
            let message = "Subscribe to topics or assign partitions before reading records.";
            return Err(ApiError::new(ILLEGAL_STATE, message));
        }
        if self.revoking_since.is_some()
            || self.heartbeat_at.elapsed() >= POLLING_HEARTBEAT_INTERVAL
        {
            self.rebalance().await.map_err(from_kafka)?;
        }
        self.resolve_positions().await
    }

    /// Commits what the client has acknowledged. A failure can only cause redelivery, so it does
    /// not fail the request.
    pub(super) async fn commit_automatically(&mut self) {
        let offsets = self.positions().committable();
        if self.settings.commits_automatically
            && let Err(error) = self.commit(&without_metadata(offsets)).await
        {
            tracing::debug!(%error, "automatic commit of a REST consumer instance failed");
        }
    }

    pub(super) async fn commit_delivered(&mut self) -> Result<()> {
        let offsets = self.positions().written();
        self.commit(&without_metadata(offsets.clone())).await?;
        let mut positions = self.positions();
        if positions.delivered() == offsets {
            positions.acknowledge();
        }
        Ok(())
    }

    pub(super) async fn commit(
        &mut self,
        offsets: &BTreeMap<Partition, CommittedOffset>,
    ) -> Result<()> {
        if offsets.is_empty() {
            return Ok(());
        }
        let mut result = Box::pin(self.member.commit(&self.session.control, offsets)).await;
        if result.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::STALE_MEMBER_EPOCH)) {
            self.heartbeat().await.map_err(from_kafka)?;
            if self.member.has_joined() {
                result = Box::pin(self.member.commit(&self.session.control, offsets)).await;
            }
        }
        result.map_err(from_kafka)?;
        for (partition, committed) in offsets {
            self.positions().record_commit(partition, committed.offset);
        }
        Ok(())
    }

    pub(super) async fn committed(
        &mut self,
        partitions: &[Partition],
    ) -> Result<BTreeMap<Partition, CommittedOffset>> {
        Box::pin(self.member.committed(&self.session.control, partitions)).await.map_err(from_kafka)
    }

    /// Moves all given partitions, or none.
    pub(super) async fn seek(&self, mut offsets: Offsets, timestamps: &Offsets) -> Result<()> {
        for partition in offsets.keys().chain(timestamps.keys()) {
            if !self.positions().contains(partition) {
                let (topic, index) = partition;
                let message = format!("{topic}-{index} is not assigned to this instance.");
                return Err(ApiError::new(ILLEGAL_STATE, message));
            }
        }
        let isolation = self.settings.read.isolation;
        offsets.extend(metadata::offsets_at(&self.session.control, timestamps, isolation).await?);
        self.positions().seek(offsets);
        Ok(())
    }

    /// Applies `auto.offset.reset`. Offline partitions are left for later, so they block no others.
    pub(super) async fn reset(&self, mut partitions: Vec<Partition>) -> Result<()> {
        let Some((topic, index)) = partitions.first() else { return Ok(()) };
        let Some(timestamp) = self.settings.reset else {
            let message = format!(
                "{topic}-{index} has no valid offset, and auto.offset.reset is none. Seek to one."
            );
            return Err(ApiError::new(ILLEGAL_STATE, message));
        };
        let metadata = metadata::of_partitions(&self.session.control, &partitions).await?;
        partitions.retain(|(topic, index)| metadata.leader(topic, *index).is_ok());
        let timestamps = partitions.into_iter().map(|partition| (partition, timestamp)).collect();
        self.seek(Offsets::new(), &timestamps).await
    }

    async fn resolve_positions(&mut self) -> Result<()> {
        let unresolved = self.positions().unresolved();
        if unresolved.is_empty() {
            return Ok(());
        }
        for (partition, committed) in self.committed(&unresolved).await? {
            self.positions().record_commit(&partition, committed.offset);
            self.positions().seek([(partition, committed.offset)]);
        }
        let uncommitted = self.positions().unresolved();
        self.reset(uncommitted).await?;
        // Otherwise a successor would apply `latest` again, and skip the records in between.
        self.commit_automatically().await;
        Ok(())
    }

    /// Sends heartbeats until the coordinator knows the owned partitions, or a revocation waits.
    async fn rebalance(&mut self) -> Result<(), ClientError> {
        while let Some(target) = self.heartbeat().await? {
            if target == self.owned {
                self.revoking_since = None;
                break;
            }
            if !self.owned.is_subset(&target) {
                let since = *self.revoking_since.get_or_insert_with(Instant::now);
                // Records that a poll delivered during the commit would go to the next owner too.
                if !self.positions().prepare_revocation() && since.elapsed() < REVOCATION_GRACE {
                    break;
                }
                self.commit_automatically().await;
            }
            self.own(target);
        }
        Ok(())
    }

    /// Returns the target assignment, or `None` if the instance is not a member.
    async fn heartbeat(&mut self) -> Result<Option<BTreeSet<AssignedPartition>>, ClientError> {
        let Some(subscription) = self.subscription.clone() else { return Ok(None) };
        self.forget_lost_partitions();
        let heartbeat = self.member.heartbeat(&self.session.control, &subscription, &self.owned);
        let target = Box::pin(heartbeat).await?;
        self.heartbeat_at = Instant::now();
        self.forget_lost_partitions();
        Ok(self.member.has_joined().then_some(target))
    }

    /// Other members may have consumed the partitions of a fenced member.
    fn forget_lost_partitions(&mut self) {
        if !self.member.has_joined() {
            self.own(BTreeSet::new());
        }
    }

    fn own(&mut self, target: BTreeSet<AssignedPartition>) {
        // Two steps, so that a re-created topic does not inherit a position.
        self.positions().assign(self.owned.intersection(&target).map(|(_, it)| it.clone()));
        self.positions().assign(target.iter().map(|(_, it)| it.clone()));
        (self.owned, self.revoking_since) = (target, None);
    }

    fn positions(&self) -> MutexGuard<'_, Positions> {
        self.positions.lock().unpoisoned()
    }
}

fn without_metadata(offsets: Offsets) -> BTreeMap<Partition, CommittedOffset> {
    let committed = |offset| CommittedOffset { offset, metadata: String::new() };
    offsets.into_iter().map(|(partition, offset)| (partition, committed(offset))).collect()
}

fn mutually_exclusive() -> ApiError {
    let message = "A subscription and assigned partitions are mutually exclusive. Send DELETE to \
                   the instance's /subscription first.";
    ApiError::new(ILLEGAL_STATE, message)
}
