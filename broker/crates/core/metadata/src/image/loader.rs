//! Builds images from committed batches.

use std::sync::Arc;

use thiserror::Error;

use crate::record::MetadataRecord;

use super::{Delta, Image, ImageChanges, Provenance, ReplayError};

/// Replays the committed metadata log and produces images to publish.
///
/// A metadata transaction (KIP-868) is published atomically when it ends, and discarded if it is
/// aborted (Kafka: `MetadataLoader`, `MetadataBatchLoader`).
#[derive(Clone, Debug)]
pub struct Loader {
    published: Arc<Image>,
    pending: Option<Delta>,
    transaction: Option<Transaction>,
    provenance: Provenance,
}

/// A new image and its changes.
#[derive(Clone, Debug)]
pub struct PublishedImage {
    /// The new image, which already contains the changes.
    pub image: Arc<Image>,
    /// The changes since the previous image.
    pub changes: ImageChanges,
}

/// A committed batch that cannot be applied: the log is corrupt.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum LoadError {
    /// A record is inconsistent with the image.
    #[error("metadata record at offset {offset}: {source}")]
    Replay {
        /// Offset of the record.
        offset: i64,
        /// The cause.
        source: ReplayError,
    },
    /// A transaction begins inside another.
    #[error("a metadata transaction begins at offset {offset} inside the one at {open}")]
    NestedTransaction {
        /// Offset of the nested begin marker.
        offset: i64,
        /// Offset of the open transaction.
        open: i64,
    },
    /// An end or abort marker outside a transaction.
    #[error("a metadata transaction ends at offset {offset}, none is open")]
    NoTransaction {
        /// Offset of the marker.
        offset: i64,
    },
}

/// An open metadata transaction.
#[derive(Clone, Debug)]
struct Transaction {
    /// Offset of the begin marker.
    offset: i64,
    /// The unpublished state to restore on abort.
    base: Option<Delta>,
}

impl Default for Loader {
    fn default() -> Self {
        Self::new(Arc::new(Image::default()))
    }
}

impl Loader {
    /// Creates a loader that starts from `image`, for example a snapshot.
    #[must_use]
    pub fn new(image: Arc<Image>) -> Self {
        let provenance = image.provenance;
        Self { published: image, pending: None, transaction: None, provenance }
    }

    /// The image published last.
    #[must_use]
    pub fn image(&self) -> &Arc<Image> {
        &self.published
    }

    /// Applies and publishes one committed batch. Returns `None` while a transaction is open.
    ///
    /// # Errors
    ///
    /// Fails if the log is corrupt. The loader must not be used afterwards.
    pub fn apply(
        &mut self,
        base_offset: i64,
        epoch: i32,
        timestamp: i64,
        records: &[MetadataRecord],
    ) -> Result<Option<PublishedImage>, LoadError> {
        self.load(base_offset, epoch, timestamp, records)?;
        Ok(self.publish())
    }

    /// Applies one committed batch without publishing. Intermediate states between two publications
    /// are never visible.
    ///
    /// # Errors
    ///
    /// Fails if the log is corrupt. The loader must not be used afterwards.
    pub fn load(
        &mut self,
        base_offset: i64,
        epoch: i32,
        timestamp: i64,
        records: &[MetadataRecord],
    ) -> Result<(), LoadError> {
        for (offset, record) in (base_offset..).zip(records) {
            self.replay(offset, record)?;
            self.provenance = Provenance { offset, epoch, last_contained_log_timestamp: timestamp };
        }
        Ok(())
    }

    /// Advances past a control batch and publishes, unless a transaction is open.
    pub fn skip(&mut self, last_offset: i64, epoch: i32, timestamp: i64) -> Option<PublishedImage> {
        self.advance(last_offset, epoch, timestamp);
        self.publish()
    }

    /// Like [`Loader::skip`], but without publishing.
    pub fn advance(&mut self, last_offset: i64, epoch: i32, timestamp: i64) {
        self.provenance =
            Provenance { offset: last_offset, epoch, last_contained_log_timestamp: timestamp };
    }

    /// Whether a transaction is open.
    #[must_use]
    pub fn in_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    /// The image with everything loaded so far; none while a transaction is open.
    pub fn publish(&mut self) -> Option<PublishedImage> {
        if self.transaction.is_some() {
            return None;
        }
        let delta = self.pending.take().unwrap_or_else(|| Delta::new(&self.published));
        let (image, changes) = delta.finish(self.provenance);
        self.published = Arc::new(image);
        Some(PublishedImage { image: Arc::clone(&self.published), changes })
    }

    fn replay(&mut self, offset: i64, record: &MetadataRecord) -> Result<(), LoadError> {
        match record {
            MetadataRecord::BeginTransaction(_) => {
                if let Some(Transaction { offset: open, .. }) = self.transaction {
                    return Err(LoadError::NestedTransaction { offset, open });
                }
                self.transaction = Some(Transaction { offset, base: self.pending.clone() });
            }
            MetadataRecord::EndTransaction(_) => {
                self.close(offset)?;
            }
            MetadataRecord::AbortTransaction(_) => {
                self.pending = self.close(offset)?;
            }
            record => {
                let delta = self.pending.get_or_insert_with(|| Delta::new(&self.published));
                delta.replay(record).map_err(|source| LoadError::Replay { offset, source })?;
            }
        }
        Ok(())
    }

    /// Closes the open transaction and returns the state that it began with.
    fn close(&mut self, offset: i64) -> Result<Option<Delta>, LoadError> {
        let open = self.transaction.take().ok_or(LoadError::NoTransaction { offset })?;
        Ok(open.base)
    }
}
