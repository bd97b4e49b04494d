//! Decides from a summary of a log whether its copy has ended. No I/O and no locks.
//!
//! Nothing records that a replica is sealed, because a truncation, a restore or an unclean election
//! can undo it.

#[cfg(test)]
mod tests;

use barnabas_metadata::link::{SealForm, TopicAccess};

use crate::LinkSettings;

/// The part of a linked log's state that shows its seal.
#[derive(Clone, Copy, Debug)]
pub(super) struct LogSummary {
    pub start_offset: i64,
    pub end_offset: i64,
    /// The start of the first epoch at or above the floor. That epoch may have no batch.
    pub first_local_offset: Option<i64>,
    pub has_epochs: bool,
    /// Whether the last batch is or was a local one.
    pub has_local_batch: bool,
    pub producers: usize,
    /// The offset of the last record that the producer state remembers.
    pub last_produced_offset: Option<i64>,
    pub first_open_offset: Option<i64>,
    /// Whether an open transaction has no local record.
    pub has_copied_transaction: bool,
}

/// What a log lacks before clients may write to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SealState {
    /// The link has not stopped.
    Copying,
    /// The leader must append abort markers or, for [`SealForm::Record`], a producer reset.
    Missing,
    /// Nothing. The log forgets the source's producers before its first local batch.
    Implied,
    /// Nothing, and the producers are this cluster's.
    Complete,
}

/// The offset of the first local batch; `None` before the seal, and after its deletion.
pub(super) fn cutover_offset(
    link: LinkSettings,
    start_offset: i64,
    first_local_offset: Option<i64>,
) -> Option<i64> {
    let first = first_local_offset?;
    // The log start pushes the first epoch along.
    let is_retained =
        |recorded: i64| start_offset <= recorded && (start_offset < first || first == recorded);
    link.cutover_offset.is_none_or(is_retained).then_some(first)
}

pub(super) fn seal_state(link: LinkSettings, log: &LogSummary) -> SealState {
    match (link.access, link.seal) {
        (TopicAccess::Claiming | TopicAccess::Mirroring, _) => SealState::Copying,
        (_, SealForm::Record) if has_reset_record(link, log) => SealState::Complete,
        (_, SealForm::Record) => SealState::Missing,
        (_, SealForm::Epoch) if log.has_copied_transaction => SealState::Missing,
        (_, SealForm::Epoch) if log.has_local_batch => SealState::Complete,
        (_, SealForm::Epoch) => SealState::Implied,
    }
}

fn has_reset_record(link: LinkSettings, log: &LogSummary) -> bool {
    let Some(cutover) = cutover_offset(link, log.start_offset, log.first_local_offset) else {
        return link.cutover_offset.is_some_and(|recorded| {
            if log.has_epochs {
                // A replica that missed the seal may have copied past the recorded offset.
                log.first_local_offset.is_some()
            } else {
                // The producers of an empty log may be the source's. A reset affects no record.
                log.start_offset > recorded && log.producers == 0
            }
        });
    };
    // A log can end between the aborts and the reset. Each abort leaves a producer behind, so only
    // the reset makes the producers fewer than the local offsets.
    let has_reset = (log.producers as i64) < log.end_offset - cutover
        && (log.producers == 0 || link.access == TopicAccess::Released)
        && log.first_open_offset.is_none_or(|first| first >= cutover);
    // The seal of a shorter log may lie below the log start. Local records prove that seal.
    has_reset || log.last_produced_offset >= Some(cutover)
}

/// Whether a follower must restart its log before it appends local batches from a leader whose log
/// starts at `leader_start`. The leader may have deleted the seal, which the follower then never
/// gets. All records of the follower are deleted too in that case, so it loses none.
pub(super) fn may_miss_seal(log: &LogSummary, leader_start: i64) -> bool {
    leader_start.max(log.start_offset) >= log.end_offset
        && log.producers > 0
        && log.first_local_offset.is_none()
}
