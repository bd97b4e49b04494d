//! Moves undeliverable records to their group's dead-letter topic (KIP-1191).
//!
//! Unlike Apache Kafka, the broker writes with the permissions of the member that held the record,
//! and retries a failed write instead of discarding the record.

mod batch;
mod error;
mod source;
mod writer;

pub(super) use self::writer::DeadLetterWriter;

use std::sync::{Arc, Weak};
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::Image;
use barnabas_metadata::config::DeadLetterConfig;
use barnabas_metadata::image::ConfigResource;
use barnabas_runtime::machine;
use barnabas_shares::{DeadLetter, Limits};
use barnabas_wire::ErrorCode;

use self::error::DeadLetterError;
use self::writer::WriteRequest;
use super::SharePartitions;
use super::leading::LedSharePartition;
use super::member_access::MemberAccess;

/// Initial and maximum backoff after a failed write.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(5);

impl SharePartitions {
    /// Spawns a task to write pending dead letters, unless one is running.
    pub(super) fn flush_dead_letters(self: &Arc<Self>, leading: &Arc<LedSharePartition>) {
        if leading.claim_dead_letters() {
            machine::spawn(Arc::clone(self).drain_dead_letters(Arc::clone(leading)));
        }
    }

    /// Expires locks on time if that can produce dead letters. Otherwise an expiry only matters to
    /// the next request, which applies it.
    pub(super) fn start_lock_timer(
        self: &Arc<Self>,
        leading: &Arc<LedSharePartition>,
        limits: &Limits,
    ) {
        if limits.has_dead_letter_queue && leading.claim_lock_timer() {
            machine::spawn(Arc::clone(self).run_lock_timer(Arc::downgrade(leading)));
        }
    }

    async fn run_lock_timer(self: Arc<Self>, leading: Weak<LedSharePartition>) {
        while let Some(leading) = leading.upgrade() {
            let now_ms = self.partitions.clock().monotonic_ms();
            self.expire(&leading, &self.rules(&leading.key.group_id).limits, now_ms);
            self.flush(&leading);
            let Some(deadline_ms) = leading.next_timer_deadline() else { return };
            // A sleeping timer must not keep the log of a deleted partition open.
            drop(leading);
            let wait_ms = (deadline_ms - now_ms).max(1).unsigned_abs();
            tokio::time::sleep(Duration::from_millis(wait_ms)).await;
        }
    }

    async fn drain_dead_letters(self: Arc<Self>, leading: Arc<LedSharePartition>) {
        let group = leading.key.group_id.as_str();
        let (mut backoff, mut logged) = (BACKOFF_MIN, None);
        while let Some((letters, access)) = leading.next_dead_letters(&self.rules(group).limits) {
            let written = Box::pin(self.write_dead_letters(&leading, &letters, &*access)).await;
            let Err(error) = written else {
                (backoff, logged) = (BACKOFF_MIN, None);
                continue;
            };
            self.partitions.metrics.shares.dead_letters.failed(group);
            if logged.as_ref() != Some(&error) {
                let (topic, partition) = (leading.replica.topic(), leading.key.partition);
                tracing::warn!(group, topic, partition, %error, "dead-letter write failed");
                logged = Some(error);
            }
            if is_seeded(Bug::DropFailedDeadLetters) {
                leading.archive(&letters);
            }
            tokio::time::sleep(backoff).await;
            backoff = (backoff * 2).min(BACKOFF_MAX);
            self.resign_if_stale(&leading).await;
        }
        self.evict_idle(group);
    }

    /// Writes and archives at least the first of `letters`, then waits for the member's quota.
    async fn write_dead_letters(
        self: &Arc<Self>,
        leading: &Arc<LedSharePartition>,
        letters: &[DeadLetter],
        access: &dyn MemberAccess,
    ) -> Result<(), DeadLetterError> {
        let (image, group) = (self.image(), leading.key.group_id.as_str());
        let config = DeadLetterConfig::of(&image, &ConfigResource::group(group));
        let Some(config) = config.filter(|config| config.is_active) else {
            let records = letters.len();
            tracing::warn!(group, records, "discarding dead letters: the queue was disabled");
            leading.archive(letters);
            self.flush(leading);
            return Ok(());
        };
        let (source, partitions) = (&leading.replica, &*self.partitions);
        let request = WriteRequest { config, group, source, letters, access, partitions };
        let written = self.dead_letters.write(&image, &request).await?;
        leading.archive(&letters[..written.records]);
        self.flush(leading);
        let metrics = &self.partitions.metrics.shares.dead_letters;
        metrics.written(group, written.records as u64, written.uncopied);
        if written.uncopied > 0 {
            tracing::warn!(
                group,
                topic = config.topic,
                records = written.uncopied,
                "dead letters have only headers: their source records were removed, are corrupt, \
                 or are too large for the topic's max.message.bytes"
            );
        }
        tokio::time::sleep(access.charge(written.bytes)).await;
        Ok(())
    }

    /// Ends the retries if the group was deleted or its offsets were reset. A blocked share
    /// partition makes no state writes that would reveal this.
    async fn resign_if_stale(&self, leading: &LedSharePartition) {
        let Some(state_epoch) = leading.state_epoch() else { return };
        let is_valid = leading.is_current()
            && match self.read(leading).await {
                Ok(persisted) => persisted.state_epoch == state_epoch,
                Err(error) => error == ErrorCode::COORDINATOR_NOT_AVAILABLE,
            };
        if !is_valid {
            leading.resign(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
    }
}

/// Whether a member may write to the group's dead-letter topic.
pub(super) fn may_write(image: &Image, group: &str, access: &dyn MemberAccess) -> bool {
    let config = DeadLetterConfig::of(image, &ConfigResource::group(group));
    config.is_some_and(|config| access.authorize_write(config.topic).is_ok())
}

/// Warns if the group has a dead-letter topic that the cluster's `share.version` ignores.
pub(super) fn warn_if_inactive(image: &Image, group: &str) {
    let config = DeadLetterConfig::of(image, &ConfigResource::group(group));
    if config.is_some_and(|config| !config.is_active) {
        tracing::warn!(
            group,
            "the group's dead-letter topic is ignored and undeliverable records are discarded: \
             upgrade the feature share.version to 2"
        );
    }
}
