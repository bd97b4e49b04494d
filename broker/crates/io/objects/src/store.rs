//! The interface that backends implement.

use std::fmt::Debug;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;

use crate::error::StoreError;
use crate::settings::StoreSettings;

/// The most that one read returns. Larger objects are read in ranges.
pub const MAX_READ_BYTES: u64 = 256 << 20;
/// The most objects in one page of a listing.
pub const PAGE_OBJECTS: usize = 1000;

/// The pending result of a request.
pub type Reply<'a, T> = BoxFuture<'a, Result<T, StoreError>>;

/// Identifies the state of an object for [`Condition::Matches`]. Equal content may have an equal
/// version, as in S3, so a mutable object must contain a revision number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version(pub String);

/// The condition under which a write takes effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition {
    /// Always.
    None,
    /// The object does not exist.
    Absent,
    /// The object exists and has this version.
    Matches(Version),
}

/// A whole object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Object {
    /// The content.
    pub bytes: Bytes,
    /// The version of the content.
    pub version: Version,
}

/// An entry of a listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectInfo {
    /// The key, relative to the bucket's URL.
    pub key: String,
    /// Size in bytes.
    pub size: u64,
}

/// Part of a listing. It may be empty although more follow.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    /// The objects.
    pub objects: Vec<ObjectInfo>,
    /// The opaque token for the next page, unless this is the last.
    pub next: Option<String>,
}

/// The objects below one URL. Writes are atomic, and durable and visible when they return.
pub trait ObjectStore: Debug + Send + Sync {
    /// Reads a whole object.
    fn get<'a>(&'a self, key: &'a str) -> Reply<'a, Object>;

    /// Reads a non-empty range. Returns fewer bytes, or fails, if the object ends earlier.
    fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> Reply<'a, Bytes>;

    /// Like [`ObjectStore::get_range`], but may overwrite `buffer` instead of allocating.
    fn get_range_into<'a>(
        &'a self,
        key: &'a str,
        range: Range<u64>,
        _buffer: Vec<u8>,
    ) -> Reply<'a, Bytes> {
        self.get_range(key, range)
    }

    /// Returns an object's size.
    fn size<'a>(&'a self, key: &'a str) -> Reply<'a, u64>;

    /// Writes an object, or fails with [`StoreError::Conflict`].
    fn put<'a>(&'a self, key: &'a str, bytes: Bytes, condition: Condition) -> Reply<'a, Version>;

    /// Starts an unconditional write in parts.
    fn upload<'a>(&'a self, key: &'a str) -> Reply<'a, Box<dyn Upload>>;

    /// Deletes an object, if it exists.
    fn delete<'a>(&'a self, key: &'a str) -> Reply<'a, ()>;

    /// Lists the objects at any depth below `prefix`, which is empty or ends with a slash.
    fn list<'a>(&'a self, prefix: &'a str, token: Option<&'a str>) -> Reply<'a, Page>;
}

/// A write in parts. Dropping it discards the parts.
pub trait Upload: Send {
    /// Appends a part. All parts but the last have the same size.
    fn part(&mut self, bytes: Bytes) -> Reply<'_, ()>;

    /// Makes the object visible.
    fn complete(self: Box<Self>) -> Reply<'static, ()>;
}

/// A machine's access to object stores.
pub trait Stores: Debug + Send + Sync {
    /// Returns the store for `settings`, without contacting it.
    ///
    /// # Errors
    ///
    /// Fails if the settings are unusable.
    fn open(&self, settings: &StoreSettings) -> Result<Arc<dyn ObjectStore>, StoreError>;
}

/// Checks the size of a read before its buffer is allocated.
///
/// # Errors
///
/// Fails above [`MAX_READ_BYTES`].
pub fn check_read_size(key: &str, bytes: u64) -> Result<usize, StoreError> {
    usize::try_from(bytes).ok().filter(|_| bytes <= MAX_READ_BYTES).ok_or_else(|| {
        StoreError::Invalid(format!(
            "cannot read {bytes} bytes of object {key} at once: the limit is {MAX_READ_BYTES}"
        ))
    })
}

impl Version {
    pub(crate) fn of(content: &[u8]) -> Self {
        Self(format!("{:016x}", twox_hash::XxHash64::oneshot(0, content)))
    }
}

impl Page {
    /// A page whose token is its last key.
    pub(crate) fn by_key(objects: Vec<ObjectInfo>) -> Self {
        let last = objects.last().filter(|_| objects.len() == PAGE_OBJECTS);
        let next = last.map(|it| it.key.clone());
        Self { objects, next }
    }
}
