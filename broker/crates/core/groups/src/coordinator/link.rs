//! Offsets that a cluster link copies from its source. They never replace local progress.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_wire::Uuid;

use super::Coordinator;
use super::share::InitialStates;
use crate::assignment::Partitions;
use crate::committed_offset::{CommittedOffset, OffsetOrigin};
use crate::error::GroupError;
use crate::group::Group;
use crate::output::GroupOutput;
use crate::record;
use crate::share::{self, GroupUpdate};

/// A group's position in a partition of the source.
#[derive(Clone, Copy, Debug)]
pub struct SourceOffset<'a> {
    /// The topic's name in both clusters.
    pub topic: &'a str,
    /// The id of the local topic.
    pub topic_id: Uuid,
    /// The partition index.
    pub partition: i32,
    /// The next offset to be consumed.
    pub offset: i64,
    /// The commit's metadata, in which Kafka Streams keeps its stream time.
    pub metadata: &'a str,
}

/// The reason that none of a group's offsets were stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SyncError {
    /// The group has members, or local progress in the link's topics.
    #[error("the group is in use on this cluster")]
    InUse,
    /// The group is in use, and has not reached the source's offsets.
    #[error("the group is in use on this cluster, and is behind the source")]
    Behind,
    /// Only one of the two groups is a share group.
    #[error("a group of another type has this id: delete it, or exclude it from the link")]
    OtherType,
    /// The metadata of an offset has this many bytes.
    #[error("an offset has {0} bytes of metadata: raise offset.metadata.max.bytes")]
    MetadataTooLarge(usize),
    /// The group cannot be created or stored.
    #[error(transparent)]
    Group(#[from] GroupError),
}

impl Coordinator {
    /// Stores the offsets that differ, also lower ones. A missing group is created as a simple
    /// group, which classic, consumer and streams members can join.
    ///
    /// # Errors
    ///
    /// Fails with any [`SyncError`], leaving the state unchanged.
    pub fn sync_offsets(
        &mut self,
        link: &str,
        name: &str,
        offsets: &[SourceOffset<'_>],
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(), SyncError> {
        self.check_unused(link, name, offsets)?;
        let mut changes = Vec::new();
        for &SourceOffset { topic, topic_id, partition, offset, metadata } in offsets {
            let is_unchanged = self.offsets.get(name, topic, partition).is_some_and(|it| {
                (it.topic_id, it.offset) == (topic_id, offset)
                    && it.metadata == metadata
                    && it.origin != OffsetOrigin::Released
            });
            if is_unchanged {
                continue;
            }
            if metadata.len() > self.config.offset_metadata_max_bytes {
                return Err(SyncError::MetadataTooLarge(metadata.len()));
            }
            let committed = CommittedOffset {
                offset,
                // Java consumers validate an epoch against the local log, and rewind or stall.
                leader_epoch: if is_seeded(Bug::LinkKeepsCommitEpoch) { 0 } else { -1 },
                metadata: metadata.to_owned(),
                committed_ms: now_ms + self.config.wall_ahead_ms,
                expires_ms: None,
                topic_id,
                origin: OffsetOrigin::Synced,
            };
            let record = record::offset(name, topic, partition, Some(&committed));
            changes.push((topic, partition, committed, self.check_record_size(record)?));
        }
        if !changes.is_empty() && self.group(name).is_none() {
            self.create_simple_group(name)?;
        }
        for (topic, partition, committed, record) in changes {
            output.records.push(record);
            self.offsets.put(name, topic, partition, committed);
        }
        Ok(())
    }

    /// Like [`Self::sync_offsets`], but keeps the stored offsets that are at or above `floors`.
    ///
    /// # Errors
    ///
    /// Fails with any [`SyncError`], leaving the state unchanged.
    pub fn raise_offsets(
        &mut self,
        link: &str,
        name: &str,
        mut floors: Vec<SourceOffset<'_>>,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(), SyncError> {
        floors.retain(|floor| {
            let stored = self.offsets.get(name, floor.topic, floor.partition);
            stored.is_none_or(|it| it.topic_id != floor.topic_id || it.offset < floor.offset)
        });
        self.sync_offsets(link, name, &floors, now_ms, output)
    }

    /// The groups that [`Self::expire_synced_offsets`] would change at a wall-clock time.
    #[must_use]
    pub fn expirable_groups(&self, link: &str, wall_ms: i64) -> Vec<String> {
        let mut names = self.group_names();
        names.retain(|name| {
            let mut offsets = self.offsets.committed(name);
            offsets.any(|(topic, _, it)| self.is_expirable(link, topic, it, wall_ms))
                && self.check_unused(link, name, &[]).is_ok()
        });
        names
    }

    /// Handles the source's confirmation that a group is gone. The first one starts the retention
    /// period of the group's synced offsets, and one after that period deletes them. So no offset
    /// expires while the source is unreachable.
    ///
    /// # Errors
    ///
    /// Fails if the group is in use, leaving the state unchanged.
    pub fn expire_synced_offsets(
        &mut self,
        link: &str,
        name: &str,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(), SyncError> {
        self.check_unused(link, name, &[])?;
        let (committed_ms, origin) = (now_ms + self.config.wall_ahead_ms, OffsetOrigin::Released);
        let mut changes = Vec::new();
        for (topic, partition, old) in self.offsets.committed(name) {
            if self.is_expirable(link, topic, old, committed_ms) {
                let new = (old.origin == OffsetOrigin::Synced).then(|| CommittedOffset {
                    committed_ms,
                    origin,
                    ..old.clone()
                });
                let record = record::offset(name, topic, partition, new.as_ref());
                changes.push((topic.clone(), partition, new, self.check_record_size(record)?));
            }
        }
        for (topic, partition, new, record) in changes {
            output.records.push(record);
            if let Some(committed) = new {
                self.offsets.put(name, &topic, partition, committed);
            } else {
                self.offsets.remove(name, &topic, partition);
            }
        }
        Ok(())
    }

    /// Returns the epoch of a share group, if it exists, and the partitions of the link's topics in
    /// which it has state.
    ///
    /// # Errors
    ///
    /// Fails if the group has another type.
    pub fn linked_share_partitions(
        &self,
        link: &str,
        name: &str,
    ) -> Result<(Option<i32>, Partitions), SyncError> {
        let epoch = self.synced_share_group(name)?.map(share::Group::epoch);
        let mut partitions = self.share_partitions(name);
        partitions.retain(|topic, _| self.cluster.link_of(*topic) == Some(link));
        Ok((epoch, partitions))
    }

    /// Starts to set a share group's start offsets, creating the group if needed. Returns the state
    /// to initialize. Its new epoch fences the delayed requests of earlier calls.
    ///
    /// # Errors
    ///
    /// Fails if the group has members, has changed since [`Self::linked_share_partitions`] returned
    /// `epoch`, or cannot be stored.
    pub fn sync_share_offsets(
        &mut self,
        name: &str,
        epoch: Option<i32>,
        offsets: &[SourceOffset<'_>],
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<InitialStates, SyncError> {
        let group = self.synced_share_group(name)?;
        if group.is_some_and(|group| !group.is_empty()) {
            return Err(SyncError::Behind);
        }
        if group.map(share::Group::epoch) != epoch {
            return Err(GroupError::RebalanceInProgress.into());
        }
        if group.is_none() {
            self.check_capacity(name)?;
        }
        let new = share::Group::new(name);
        let group = group.unwrap_or(&new);
        let (mut states, mut uninitialized) = (group.states().clone(), Partitions::new());
        let mut start_offsets = BTreeMap::<Uuid, BTreeMap<i32, i64>>::new();
        for &SourceOffset { topic, topic_id, partition, offset, .. } in offsets {
            states.begin_initialization(topic_id, topic, &[partition].into());
            uninitialized.entry(topic_id).or_default().insert(partition);
            start_offsets.entry(topic_id).or_default().insert(partition, offset);
        }
        let mut changes = GroupUpdate { uninitialized, ..GroupUpdate::from_states(states) };
        let epoch = group.skip_epoch(&mut changes);
        self.execute_share(name, changes, now_ms, output)?;
        Ok(InitialStates { epoch, start_offsets })
    }

    fn is_expirable(
        &self,
        link: &str,
        topic: &str,
        offset: &CommittedOffset,
        wall_ms: i64,
    ) -> bool {
        let age_ms = wall_ms.saturating_sub(offset.committed_ms);
        let is_due = match offset.origin {
            OffsetOrigin::Local => false,
            OffsetOrigin::Synced => true,
            OffsetOrigin::Released => age_ms >= self.config.offsets_retention_ms,
        };
        is_due && offset.link(topic, &*self.cluster) == Some(link)
    }

    fn check_unused(
        &self,
        link: &str,
        name: &str,
        offsets: &[SourceOffset<'_>],
    ) -> Result<(), SyncError> {
        let is_reached = |source: &SourceOffset<'_>| {
            self.offsets.get(name, source.topic, source.partition).is_some_and(|it| {
                it.offset == source.offset
                    || (it.origin == OffsetOrigin::Local && it.offset > source.offset)
            })
        };
        let has_local_commit = self.offsets.committed_and_pending(name).any(|(topic, _, it)| {
            it.origin == OffsetOrigin::Local && it.link(topic, &*self.cluster) == Some(link)
        });
        match self.group(name) {
            Some(Group::Share(_)) => Err(SyncError::OtherType),
            Some(group) if has_local_commit || !group.is_unused() => {
                let is_current = offsets.iter().all(is_reached);
                Err(if is_current { SyncError::InUse } else { SyncError::Behind })
            }
            _ => Ok(()),
        }
    }

    fn synced_share_group(&self, name: &str) -> Result<Option<&share::Group>, SyncError> {
        self.group(name).map(|group| group.as_share().ok_or(SyncError::OtherType)).transpose()
    }
}
