//! A group of any type.
//!
//! Offset and admin APIs apply to all groups. Protocol-specific APIs downcast with
//! [`Group::as_classic`], [`Group::as_consumer`], [`Group::as_share`] or [`Group::as_streams`], and
//! return their own error for other types.

use barnabas_wire::api::list_groups::ListedGroup;
use barnabas_wire::api::offset_commit::OffsetCommitRequest;
use barnabas_wire::api::txn_offset_commit::TxnOffsetCommitRequest;

use crate::committed_offset::Expiry;
use crate::error::GroupError;
use crate::output::GroupOutput;
use crate::record::{self, Record, RecordError};
use crate::timers::Timers;
use crate::{classic, consumer, share, streams};

#[derive(Debug)]
pub(crate) enum Group {
    /// The group leader computes the assignment.
    Classic(classic::Group),
    /// The coordinator computes the assignment (KIP-848).
    Consumer(consumer::Group),
    /// Members share partitions (KIP-932). Such a group has no committed offsets.
    Share(share::Group),
    /// The coordinator assigns the tasks of an application (KIP-1071).
    Streams(streams::Group),
}

impl Group {
    pub(crate) fn as_classic(&self) -> Option<&classic::Group> {
        match self {
            Self::Classic(group) => Some(group),
            _ => None,
        }
    }

    pub(crate) fn as_classic_mut(&mut self) -> Option<&mut classic::Group> {
        match self {
            Self::Classic(group) => Some(group),
            _ => None,
        }
    }

    pub(crate) fn as_consumer(&self) -> Option<&consumer::Group> {
        match self {
            Self::Consumer(group) => Some(group),
            _ => None,
        }
    }

    pub(crate) fn as_consumer_mut(&mut self) -> Option<&mut consumer::Group> {
        match self {
            Self::Consumer(group) => Some(group),
            _ => None,
        }
    }

    pub(crate) fn as_share(&self) -> Option<&share::Group> {
        match self {
            Self::Share(group) => Some(group),
            _ => None,
        }
    }

    pub(crate) fn as_share_mut(&mut self) -> Option<&mut share::Group> {
        match self {
            Self::Share(group) => Some(group),
            _ => None,
        }
    }

    pub(crate) fn as_streams(&self) -> Option<&streams::Group> {
        match self {
            Self::Streams(group) => Some(group),
            _ => None,
        }
    }

    pub(crate) fn as_streams_mut(&mut self) -> Option<&mut streams::Group> {
        match self {
            Self::Streams(group) => Some(group),
            _ => None,
        }
    }

    pub(crate) fn list(&self) -> ListedGroup {
        match self {
            Self::Classic(group) => group.list(),
            Self::Consumer(group) => group.list(),
            Self::Share(group) => group.list(),
            Self::Streams(group) => group.list(),
        }
    }

    /// Kafka's name for the group type.
    pub(crate) fn type_name(&self) -> &'static str {
        match self {
            Self::Classic(_) => classic::GROUP_TYPE,
            Self::Consumer(_) => consumer::GROUP_TYPE,
            Self::Share(_) => share::GROUP_TYPE,
            Self::Streams(_) => streams::GROUP_TYPE,
        }
    }

    /// Kafka's name of the state.
    pub(crate) fn state_name(&self) -> &'static str {
        match self {
            Self::Classic(group) => group.state_name(),
            Self::Consumer(group) => group.state_name(),
            Self::Share(group) => group.state_name(),
            Self::Streams(group) => group.state_name(),
        }
    }

    pub(crate) fn members_len(&self) -> usize {
        match self {
            Self::Classic(group) => group.members_len(),
            Self::Consumer(group) => group.members_len(),
            Self::Share(group) => group.members_len(),
            Self::Streams(group) => group.members_len(),
        }
    }

    /// Validates the member and epoch of an OffsetCommit.
    pub(crate) fn check_commit(
        &self,
        request: &OffsetCommitRequest,
        version: i16,
    ) -> Result<(), GroupError> {
        match self {
            Self::Classic(group) => group.check_commit(
                &request.member_id,
                request.group_instance_id.as_deref(),
                request.generation_id_or_member_epoch,
            ),
            Self::Consumer(group) => group.check_commit(request, version),
            Self::Share(_) => Err(GroupError::GroupIdNotFound),
            Self::Streams(group) => group.check_commit(request, version),
        }
    }

    /// Validates a TxnOffsetCommit.
    pub(crate) fn check_transactional_commit(
        &self,
        request: &TxnOffsetCommitRequest,
    ) -> Result<(), GroupError> {
        match self {
            Self::Classic(group) => group.check_transactional_commit(
                &request.member_id,
                request.group_instance_id.as_deref(),
                request.generation_id,
            ),
            Self::Consumer(group) => group.check_transactional_commit(request),
            Self::Share(_) => Err(GroupError::GroupIdNotFound),
            Self::Streams(group) => group.check_transactional_commit(request),
        }
    }

    /// Validates the member and epoch of an OffsetFetch.
    pub(crate) fn check_fetch(
        &self,
        member_id: Option<&str>,
        epoch: i32,
    ) -> Result<(), GroupError> {
        match self {
            Self::Classic(_) => Ok(()),
            Self::Consumer(group) => group.check_fetch(member_id, epoch),
            Self::Share(_) => Err(GroupError::GroupIdNotFound),
            Self::Streams(group) => group.check_fetch(member_id, epoch),
        }
    }

    /// Renews a classic member's session on an offset commit. In other protocols only heartbeats
    /// renew it.
    pub(crate) fn renew_session_on_commit(
        &self,
        member_id: &str,
        now_ms: i64,
        timers: &mut Timers,
    ) {
        match self {
            Self::Classic(group) => group.renew_session_on_commit(member_id, now_ms, timers),
            Self::Consumer(_) | Self::Share(_) | Self::Streams(_) => {}
        }
    }

    pub(crate) fn check_delete(&self) -> Result<(), GroupError> {
        match self {
            Self::Classic(group) => group.check_delete(),
            Self::Consumer(group) if group.is_empty() => Ok(()),
            Self::Share(group) if group.is_empty() => Ok(()),
            Self::Streams(group) if group.is_empty() => Ok(()),
            Self::Consumer(_) | Self::Share(_) | Self::Streams(_) => Err(GroupError::NonEmptyGroup),
        }
    }

    pub(crate) fn check_offset_delete(&self) -> Result<(), GroupError> {
        match self {
            Self::Classic(group) => group.check_offset_delete(),
            Self::Consumer(_) | Self::Streams(_) => Ok(()),
            Self::Share(_) => Err(GroupError::GroupIdNotFound),
        }
    }

    /// Whether the group consumes the topic.
    pub(crate) fn is_subscribed_to(&self, topic: &str) -> bool {
        match self {
            Self::Classic(group) => group.is_subscribed_to(topic),
            Self::Consumer(group) => group.is_subscribed_to(topic),
            Self::Share(group) => group.is_subscribed_to(topic),
            Self::Streams(group) => group.is_subscribed_to(topic),
        }
    }

    /// Up to `max` topics for which the members are expected to commit offsets.
    pub(crate) fn consumed_topics(&self, max: usize) -> Vec<String> {
        let max = if self.members_len() == 0 { 0 } else { max };
        match self {
            Self::Classic(group) => group.topic_names().take(max).map(str::to_owned).collect(),
            Self::Consumer(group) => group.topic_names().take(max).map(str::to_owned).collect(),
            Self::Streams(group) => group.topic_names().take(max).map(str::to_owned).collect(),
            Self::Share(_) => Vec::new(),
        }
    }

    pub(crate) fn offset_expiry(&self) -> Expiry {
        match self {
            Self::Classic(group) => group.offset_expiry(),
            Self::Consumer(_) | Self::Share(_) | Self::Streams(_) => Expiry::SinceCommit,
        }
    }

    /// Whether the group has no members, no pending members and no state other than offsets. Share
    /// groups and their state remain until explicitly deleted.
    pub(crate) fn is_unused(&self) -> bool {
        match self {
            Self::Classic(group) => group.is_unused(),
            Self::Consumer(group) => group.is_empty(),
            Self::Share(_) => false,
            Self::Streams(group) => group.is_empty(),
        }
    }

    pub(crate) fn cancel_timers(&self, timers: &mut Timers) {
        match self {
            Self::Classic(group) => group.cancel_timers(timers),
            Self::Consumer(group) => group.cancel_timers(timers),
            Self::Share(group) => group.cancel_timers(timers),
            Self::Streams(group) => group.cancel_timers(timers),
        }
    }

    /// Fails all pending requests. Only classic groups have any.
    pub(crate) fn fail_waiting(&mut self, error: GroupError, output: &mut GroupOutput) {
        match self {
            Self::Classic(group) => group.fail_waiting(error, output),
            Self::Consumer(_) | Self::Share(_) | Self::Streams(_) => {}
        }
    }

    /// The tombstones that delete the group.
    pub(crate) fn tombstones(&self, name: &str) -> Result<Vec<Record>, RecordError> {
        match self {
            Self::Classic(_) => Ok(vec![record::group(name, None)?]),
            Self::Consumer(group) => {
                group.tombstones().iter().map(|record| record::consumer(name, record)).collect()
            }
            Self::Share(group) => {
                group.tombstones().iter().map(|record| record::share(name, record)).collect()
            }
            Self::Streams(group) => {
                group.tombstones().iter().map(|record| record::streams(name, record)).collect()
            }
        }
    }
}
