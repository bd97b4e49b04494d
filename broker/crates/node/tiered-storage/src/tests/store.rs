//! An in-memory store whose writes can fail.

use std::ops::Range;
use std::sync::Mutex;

use barnabas_objects::{
    Condition, MemoryStore, Object, ObjectStore, Page, Reply, StoreError, Upload, Version,
};
use bytes::Bytes;

#[derive(Clone, Copy, Debug)]
pub(super) enum Fault {
    /// The write gets no response, and stays in [`FaultyStore::delayed`].
    Hang,
    /// The write takes effect, but reports an error.
    LoseResponse,
}

#[derive(Debug, Default)]
pub(super) struct FaultyStore {
    pub(super) objects: MemoryStore,
    pub(super) delayed: Mutex<Vec<(String, Bytes, Condition)>>,
    fault: Mutex<Option<(&'static str, Fault)>>,
}

impl FaultyStore {
    /// Applies `fault` to the keys that end with `suffix`.
    pub(super) fn inject(&self, suffix: &'static str, fault: Fault) {
        *self.fault.lock().unwrap() = Some((suffix, fault));
    }

    pub(super) fn heal(&self) {
        *self.fault.lock().unwrap() = None;
    }
}

impl ObjectStore for FaultyStore {
    fn get<'a>(&'a self, key: &'a str) -> Reply<'a, Object> {
        self.objects.get(key)
    }

    fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> Reply<'a, Bytes> {
        self.objects.get_range(key, range)
    }

    fn size<'a>(&'a self, key: &'a str) -> Reply<'a, u64> {
        self.objects.size(key)
    }

    fn put<'a>(&'a self, key: &'a str, bytes: Bytes, condition: Condition) -> Reply<'a, Version> {
        match self.fault.lock().unwrap().filter(|(suffix, _)| key.ends_with(*suffix)) {
            None => self.objects.put(key, bytes, condition),
            Some((_, Fault::Hang)) => {
                self.delayed.lock().unwrap().push((key.to_owned(), bytes, condition));
                Box::pin(std::future::pending())
            }
            Some((_, Fault::LoseResponse)) => Box::pin(async move {
                self.objects.put(key, bytes, condition).await?;
                Err(StoreError::Unavailable("connection reset".to_owned()))
            }),
        }
    }

    fn upload<'a>(&'a self, key: &'a str) -> Reply<'a, Box<dyn Upload>> {
        self.objects.upload(key)
    }

    fn delete<'a>(&'a self, key: &'a str) -> Reply<'a, ()> {
        self.objects.delete(key)
    }

    fn list<'a>(&'a self, prefix: &'a str, token: Option<&'a str>) -> Reply<'a, Page> {
        self.objects.list(prefix, token)
    }
}
