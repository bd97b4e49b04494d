//! A store in memory, for tests and the simulator.

use std::collections::BTreeMap;
use std::ops::{Bound, Range};
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_bugs::Unpoisoned;
use bytes::Bytes;

use crate::error::StoreError;
use crate::store::{
    Condition, Object, ObjectInfo, ObjectStore, PAGE_OBJECTS, Page, Reply, Upload, Version,
};

/// A deterministic store whose requests complete when first polled. Clones share the objects.
#[derive(Clone, Debug, Default)]
pub struct MemoryStore {
    objects: Arc<Mutex<BTreeMap<String, Object>>>,
}

impl MemoryStore {
    /// The current objects by key.
    #[must_use]
    pub fn snapshot(&self) -> BTreeMap<String, Bytes> {
        self.objects().iter().map(|(key, it)| (key.clone(), it.bytes.clone())).collect()
    }

    fn objects(&self) -> MutexGuard<'_, BTreeMap<String, Object>> {
        self.objects.lock().unpoisoned()
    }

    fn object(&self, key: &str) -> Result<Object, StoreError> {
        self.objects().get(key).cloned().ok_or_else(|| StoreError::NotFound(key.to_owned()))
    }
}

impl ObjectStore for MemoryStore {
    fn get<'a>(&'a self, key: &'a str) -> Reply<'a, Object> {
        Box::pin(async move { self.object(key) })
    }

    fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> Reply<'a, Bytes> {
        Box::pin(async move {
            let bytes = self.object(key)?.bytes;
            let clamp = |at| usize::try_from(at).unwrap_or(usize::MAX).min(bytes.len());
            Ok(bytes.slice(clamp(range.start)..clamp(range.end)))
        })
    }

    fn size<'a>(&'a self, key: &'a str) -> Reply<'a, u64> {
        Box::pin(async move { Ok(self.object(key)?.bytes.len() as u64) })
    }

    fn put<'a>(&'a self, key: &'a str, bytes: Bytes, condition: Condition) -> Reply<'a, Version> {
        Box::pin(async move {
            let mut objects = self.objects();
            let current = objects.get(key).map(|it| &it.version);
            let holds = match &condition {
                Condition::None => true,
                Condition::Absent => current.is_none(),
                Condition::Matches(version) => current == Some(version),
            };
            if !holds {
                return Err(StoreError::Conflict(key.to_owned()));
            }
            let version = Version::of(&bytes);
            objects.insert(key.to_owned(), Object { bytes, version: version.clone() });
            Ok(version)
        })
    }

    fn upload<'a>(&'a self, key: &'a str) -> Reply<'a, Box<dyn Upload>> {
        let upload: Box<dyn Upload> =
            Box::new(MemoryUpload { store: self.clone(), key: key.to_owned(), bytes: Vec::new() });
        Box::pin(async move { Ok(upload) })
    }

    fn delete<'a>(&'a self, key: &'a str) -> Reply<'a, ()> {
        Box::pin(async move {
            self.objects().remove(key);
            Ok(())
        })
    }

    fn list<'a>(&'a self, prefix: &'a str, token: Option<&'a str>) -> Reply<'a, Page> {
        Box::pin(async move {
            let objects = self.objects();
            let page = objects
                .range::<str, _>((Bound::Excluded(token.unwrap_or(prefix)), Bound::Unbounded))
                .take_while(|(key, _)| key.starts_with(prefix))
                .take(PAGE_OBJECTS)
                .map(|(key, it)| ObjectInfo { key: key.clone(), size: it.bytes.len() as u64 });
            Ok(Page::by_key(page.collect()))
        })
    }
}

struct MemoryUpload {
    store: MemoryStore,
    key: String,
    bytes: Vec<u8>,
}

impl Upload for MemoryUpload {
    fn part(&mut self, bytes: Bytes) -> Reply<'_, ()> {
        self.bytes.extend_from_slice(&bytes);
        Box::pin(async { Ok(()) })
    }

    fn complete(self: Box<Self>) -> Reply<'static, ()> {
        let Self { store, key, bytes } = *self;
        Box::pin(async move { store.put(&key, bytes.into(), Condition::None).await.map(drop) })
    }
}
