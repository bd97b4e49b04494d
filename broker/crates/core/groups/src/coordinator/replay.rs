//! Rebuilding the state from the log.

use bytes::Bytes;

use super::Coordinator;
use crate::group::Group;
use crate::record::{self, ConsumerRecord, Decoded, RecordError, ShareRecord, StreamsRecord};
use crate::{classic, consumer, share, streams};

impl Coordinator {
    /// Applies one log record and returns it decoded, so that the caller can log unknown records,
    /// which are skipped.
    ///
    /// # Errors
    ///
    /// Fails with [`RecordError::Malformed`], leaving the state unchanged.
    pub fn replay(&mut self, key: Bytes, value: Option<Bytes>) -> Result<Decoded, RecordError> {
        self.replay_from(None, key, value)
    }

    /// Applies a transactional record. Its offset stays pending until [`Self::end_transaction`]
    /// commits it.
    ///
    /// # Errors
    ///
    /// Fails with [`RecordError::Malformed`], leaving the state unchanged.
    pub fn replay_transactional(
        &mut self,
        producer_id: i64,
        key: Bytes,
        value: Option<Bytes>,
    ) -> Result<Decoded, RecordError> {
        self.replay_from(Some(producer_id), key, value)
    }

    /// Applies a producer's commit or abort marker.
    pub fn end_transaction(&mut self, producer_id: i64, is_committed: bool) {
        self.offsets.end_transaction(producer_id, is_committed);
    }

    fn replay_from(
        &mut self,
        producer_id: Option<i64>,
        key: Bytes,
        value: Option<Bytes>,
    ) -> Result<Decoded, RecordError> {
        let decoded = record::decode(key, value)?;
        match &decoded {
            Decoded::Offset { group, topic, partition, committed: Some(committed) } => {
                if !self.groups.contains_key(group) {
                    let simple = Group::Classic(classic::Group::new(group));
                    self.groups.insert(group.clone(), simple);
                }
                let committed = committed.clone();
                match producer_id {
                    Some(id) => self.offsets.put_pending(id, group, topic, *partition, committed),
                    None => self.offsets.put(group, topic, *partition, committed),
                }
            }
            Decoded::Offset { group, topic, partition, committed: None } => {
                self.offsets.remove(group, topic, *partition);
            }
            Decoded::Retained { key, committed: Some(committed) } => {
                self.retained.insert(key.clone(), committed.clone());
            }
            Decoded::Retained { key, committed: None } => self.retained.remove(key),
            Decoded::Group { group, metadata: Some(metadata) } => {
                let loaded = classic::Group::from_metadata(group, metadata);
                self.groups.insert(group.clone(), Group::Classic(loaded));
            }
            Decoded::Group { group, metadata: None } => {
                if self.group(group).is_some_and(|group| group.as_classic().is_some()) {
                    self.groups.remove(group);
                }
            }
            Decoded::Consumer { group, record } => self.replay_consumer(group, record),
            Decoded::Share { group, record } => self.replay_share(group, record),
            Decoded::Streams { group, record } => self.replay_streams(group, record),
            Decoded::Unknown { .. } => {}
        }
        Ok(decoded)
    }

    /// Applies a consumer group record. Tombstones written during a migration must not affect the
    /// group of another type that now has the id.
    fn replay_consumer(&mut self, name: &str, record: &ConsumerRecord) {
        let exists = self.group(name).is_some_and(|group| group.as_consumer().is_some());
        if !exists && record.is_tombstone() {
            return;
        }
        if *record == ConsumerRecord::Group(None) {
            self.groups.remove(name);
            return;
        }
        if !exists {
            let group = Group::Consumer(consumer::Group::new(name));
            self.groups.insert(name.to_owned(), group);
        }
        if let Some(group) = self.groups.get_mut(name).and_then(Group::as_consumer_mut) {
            group.apply(record.clone());
        }
    }

    /// As [`Self::replay_consumer`], for a share group.
    fn replay_share(&mut self, name: &str, record: &ShareRecord) {
        let exists = self.group(name).is_some_and(|group| group.as_share().is_some());
        if !exists && record.is_tombstone() {
            return;
        }
        if *record == ShareRecord::Group(None) {
            self.remove_group(name);
            return;
        }
        if !exists {
            self.groups.insert(name.to_owned(), Group::Share(share::Group::new(name)));
            self.share_names.insert(name.to_owned());
        }
        if let Some(group) = self.groups.get_mut(name).and_then(Group::as_share_mut) {
            group.apply(record.clone());
        }
    }

    /// As [`Self::replay_consumer`], for a streams group.
    fn replay_streams(&mut self, name: &str, record: &StreamsRecord) {
        let exists = self.group(name).is_some_and(|group| group.as_streams().is_some());
        if !exists && record.is_tombstone() {
            return;
        }
        if *record == StreamsRecord::Group(None) {
            self.groups.remove(name);
            return;
        }
        if !exists {
            self.groups.insert(name.to_owned(), Group::Streams(streams::Group::new(name)));
        }
        if let Some(group) = self.groups.get_mut(name).and_then(Group::as_streams_mut) {
            group.apply(record.clone());
        }
    }
}
