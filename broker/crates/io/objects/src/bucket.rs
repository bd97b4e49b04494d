//! The handle through which a store is used.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::error::StoreError;
use crate::key;
use crate::requests::{Operation, RequestCounts, Requests};
use crate::settings::StoreSettings;
use crate::store::{
    Condition, Object, ObjectInfo, ObjectStore, Page, Stores, Version, check_read_size,
};
use crate::writer::Writer;

/// The objects below one URL. Every request has a deadline, and fails with a [`StoreError`].
/// Clones share connections and counts.
#[derive(Clone, Debug)]
pub struct Bucket {
    store: Arc<dyn ObjectStore>,
    requests: Arc<Requests>,
    is_read_only: bool,
}

impl Bucket {
    /// Wraps `store`, with `timeout` for each request.
    #[must_use]
    pub fn new(store: Arc<dyn ObjectStore>, timeout: Duration) -> Self {
        Self { store, requests: Arc::new(Requests::new(timeout)), is_read_only: false }
    }

    /// Opens a store without contacting it.
    pub fn open(stores: &dyn Stores, settings: &StoreSettings) -> Result<Self, StoreError> {
        Ok(Self::new(stores.open(settings)?, settings.request_timeout))
    }

    /// A handle that rejects writes and deletions.
    #[must_use]
    pub fn read_only(&self) -> Self {
        Self { is_read_only: true, ..self.clone() }
    }

    /// The requests made so far.
    #[must_use]
    pub fn counts(&self, operation: Operation) -> RequestCounts {
        self.requests.counts(operation)
    }

    /// Reads a whole object.
    pub async fn get(&self, key: &str) -> Result<Object, StoreError> {
        key::check(key)?;
        self.requests.run(Operation::Get, self.store.get(key)).await
    }

    /// Reads a whole object, if it exists.
    pub async fn find(&self, key: &str) -> Result<Option<Object>, StoreError> {
        match self.get(key).await {
            Err(StoreError::NotFound(_)) => Ok(None),
            result => result.map(Some),
        }
    }

    /// Reads exactly `range`, and fails if the object ends earlier.
    pub async fn get_range(&self, key: &str, range: Range<u64>) -> Result<Bytes, StoreError> {
        self.get_range_into(key, range, Vec::new()).await
    }

    /// Like [`Bucket::get_range`], but may overwrite `buffer` instead of allocating.
    pub async fn get_range_into(
        &self,
        key: &str,
        range: Range<u64>,
        buffer: Vec<u8>,
    ) -> Result<Bytes, StoreError> {
        key::check(key)?;
        if range.is_empty() {
            return Ok(Bytes::new());
        }
        let (length, end) = (check_read_size(key, range.end - range.start)?, range.end);
        let reply = self.store.get_range_into(key, range, buffer);
        let bytes = self.requests.run(Operation::Get, reply).await?;
        if bytes.len() != length {
            return Err(StoreError::Invalid(format!("object {key} is shorter than {end} bytes")));
        }
        Ok(bytes)
    }

    /// Returns an object's size.
    pub async fn size(&self, key: &str) -> Result<u64, StoreError> {
        key::check(key)?;
        self.requests.run(Operation::Get, self.store.size(key)).await
    }

    /// Writes an object in one request, if `condition` holds.
    pub async fn put(
        &self,
        key: &str,
        bytes: Bytes,
        condition: Condition,
    ) -> Result<Version, StoreError> {
        self.check_write(key)?;
        self.requests.run(Operation::Put, self.store.put(key, bytes, condition)).await
    }

    /// Starts an unconditional write of an object of any size.
    pub fn writer(&self, key: &str) -> Result<Writer, StoreError> {
        self.check_write(key)?;
        Ok(Writer::new(Arc::clone(&self.store), Arc::clone(&self.requests), key))
    }

    /// Deletes an object, if it exists.
    pub async fn delete(&self, key: &str) -> Result<(), StoreError> {
        self.check_write(key)?;
        self.requests.run(Operation::Delete, self.store.delete(key)).await
    }

    /// Lists one page of the objects at any depth below `directory`, which may be empty or end with
    /// a slash. Omits objects whose keys this type would reject.
    pub async fn list_page(
        &self,
        directory: &str,
        token: Option<&str>,
    ) -> Result<Page, StoreError> {
        let mut prefix = directory.trim_end_matches('/').to_owned();
        if !prefix.is_empty() {
            key::check(&prefix)?;
            prefix.push('/');
        }
        let mut page = self.requests.run(Operation::List, self.store.list(&prefix, token)).await?;
        page.objects.retain(|it| key::check(&it.key).is_ok());
        Ok(page)
    }

    /// Lists all objects at any depth below `directory`, sorted by key.
    pub async fn list(&self, directory: &str) -> Result<Vec<ObjectInfo>, StoreError> {
        let Page { mut objects, mut next } = self.list_page(directory, None).await?;
        while let Some(token) = next {
            let page = self.list_page(directory, Some(&token)).await?;
            objects.extend(page.objects);
            next = page.next;
        }
        objects.sort_by(|a, b| a.key.cmp(&b.key));
        Ok(objects)
    }

    fn check_write(&self, key: &str) -> Result<(), StoreError> {
        if self.is_read_only { Err(StoreError::ReadOnly(key.to_owned())) } else { key::check(key) }
    }
}
