//! Writes of large objects with bounded memory.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};

use crate::error::StoreError;
use crate::requests::{Operation, PART_BYTES, Requests};
use crate::store::{Condition, ObjectStore, Upload};

/// Writes one object: in one request if it is smaller than a part, otherwise in parts. Dropping
/// the writer discards the object.
pub struct Writer {
    store: Arc<dyn ObjectStore>,
    requests: Arc<Requests>,
    key: String,
    pending: Bytes,
    upload: Option<Box<dyn Upload>>,
    /// A write failed or was cancelled, so the object would have a gap.
    is_broken: bool,
}

impl Writer {
    pub(crate) fn new(store: Arc<dyn ObjectStore>, requests: Arc<Requests>, key: &str) -> Self {
        let key = key.to_owned();
        Self { store, requests, key, pending: Bytes::new(), upload: None, is_broken: false }
    }

    /// Appends any number of bytes.
    ///
    /// # Errors
    ///
    /// Fails if a request fails. The writer is then unusable.
    pub async fn write(&mut self, mut bytes: Bytes) -> Result<(), StoreError> {
        self.check_intact()?;
        self.is_broken = true;
        while !bytes.is_empty() {
            let piece = bytes.split_to(bytes.len().min(PART_BYTES - self.pending.len()));
            self.pending = if self.pending.is_empty() {
                piece
            } else {
                let mut joined = BytesMut::from(std::mem::take(&mut self.pending));
                joined.extend_from_slice(&piece);
                joined.freeze()
            };
            if self.pending.len() == PART_BYTES {
                let mut upload = match self.upload.take() {
                    Some(upload) => upload,
                    None => self.requests.run(Operation::Put, self.store.upload(&self.key)).await?,
                };
                let part = std::mem::take(&mut self.pending);
                self.requests.upload(PART_BYTES, upload.part(part)).await?;
                self.upload = Some(upload);
            }
        }
        self.is_broken = false;
        Ok(())
    }

    /// Makes the object durable and visible.
    ///
    /// # Errors
    ///
    /// Fails if a request fails, or if an earlier write did not complete.
    pub async fn finish(self) -> Result<(), StoreError> {
        self.check_intact()?;
        let Self { store, requests, key, pending, upload, .. } = self;
        let Some(mut upload) = upload else {
            requests.upload(pending.len(), store.put(&key, pending, Condition::None)).await?;
            return Ok(());
        };
        // Both requests may wait for an earlier part that is still in flight.
        if !pending.is_empty() {
            requests.upload(PART_BYTES, upload.part(pending)).await?;
        }
        requests.upload(PART_BYTES, upload.complete()).await
    }

    fn check_intact(&self) -> Result<(), StoreError> {
        if self.is_broken {
            return Err(StoreError::Invalid(format!("the upload of {} was interrupted", self.key)));
        }
        Ok(())
    }
}
