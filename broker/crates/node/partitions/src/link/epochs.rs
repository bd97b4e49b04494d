//! Divergence checks for a log that a cluster link wrote.
//!
//! Copied batches keep the source's leader epochs, and a leader adds its own to the cache only with
//! the seal. So a reader can know a later epoch than the leader's log, or none at all.

use barnabas_replication::{FetchPartition, NodeId};
use barnabas_storage::EpochEnd;

use crate::Replica;

impl Replica {
    /// Where a follower must truncate its copy before its first fetch in this epoch counts.
    ///
    /// If the source replaces its tail within an epoch, two leaders can copy different batches with
    /// the same offsets and epoch. So a follower keeps only what it knows to be committed. One that
    /// `is_electable` missed no leader's batches, and also keeps what this leader started with.
    #[must_use]
    pub fn unverified_tail(
        &self,
        follower: NodeId,
        fetch: &FetchPartition,
        is_electable: impl FnOnce() -> bool,
    ) -> Option<EpochEnd> {
        if fetch.last_fetched_epoch >= self.link()?.epoch_floor {
            return None;
        }
        let epoch_start = self.core().unfetched_epoch_start(follower)?;
        let inherited = epoch_start.max(self.log.local_start_offset());
        let end_offset = match fetch.high_watermark {
            // The follower was in sync in this epoch.
            i64::MAX => inherited,
            committed if is_electable() => committed.max(inherited),
            committed => committed.max(0),
        };
        let epoch = fetch.last_fetched_epoch.max(0);
        (fetch.fetch_offset > end_offset).then_some(EpochEnd { epoch, end_offset })
    }

    /// The largest epoch up to `epoch` and its end offset. The leader of a copy responds as if its
    /// own epoch started at the log end: an undefined result would reset a consumer's position.
    pub(crate) fn end_of_epoch(&self, epoch: i32) -> EpochEnd {
        let Some(link) = self.link().filter(|_| epoch >= 0) else {
            return self.log.end_offset_for_epoch(epoch);
        };
        // Read the end first, so that the epochs cover it.
        let end_offset = self.log.end_offset();
        let latest = self.log.latest_epoch().map(|latest| latest.epoch);
        // Without an earlier epoch to name, still make a follower drop another leader's seal.
        let copied = epoch.min(link.epoch_floor - 1);
        if latest < Some(epoch) && self.leading_epoch().is_some_and(|own| epoch <= own.0) {
            let is_past_seal = link.cutover_offset.is_some_and(|it| it < self.log.start_offset());
            let unknown = if is_past_seal { epoch } else { copied };
            return EpochEnd { epoch: latest.unwrap_or(unknown), end_offset };
        }
        let end = self.log.end_offset_for_epoch(epoch);
        if end.epoch > copied && Some(end.end_offset) == self.cutover_offset(link) {
            return EpochEnd { epoch: copied, ..end };
        }
        // Once the seal is deleted, the copied epochs seem to end at the log start. A follower that
        // copied that far would continue there, and keep the source's producers.
        if let Some(recorded) = link.cutover_offset
            && epoch == copied
            && (recorded..=self.log.start_offset()).contains(&end.end_offset)
        {
            return EpochEnd { end_offset: recorded, ..end };
        }
        end
    }

    /// Where a follower at `offset` diverges if its log has no epochs, and therefore no seal. It
    /// copied batches without an epoch, or skipped ahead, under an earlier leader.
    pub(crate) fn divergence_without_epoch(&self, offset: i64) -> Option<EpochEnd> {
        let end_offset = self.cutover_offset(self.link()?)?;
        (offset > end_offset).then_some(EpochEnd { epoch: 0, end_offset })
    }
}
