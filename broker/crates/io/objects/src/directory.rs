//! A store in a directory, which several processes may share.

mod files;

use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::Semaphore;

use self::files::Staged;
use crate::error::StoreError;
use crate::settings::{Provider, StoreSettings};
use crate::store::{
    Condition, Object, ObjectStore, Page, Reply, Stores, Upload, Version, check_read_size,
};

/// Limits the threads that a hung file system can hold.
const MAX_THREADS: usize = 16;

/// Opens `file://` URLs and rejects all others.
#[derive(Clone, Copy, Debug)]
pub struct LocalStores;

impl Stores for LocalStores {
    fn open(&self, settings: &StoreSettings) -> Result<Arc<dyn ObjectStore>, StoreError> {
        let url = &settings.url;
        if url.provider != Provider::Directory {
            return Err(StoreError::Invalid(format!("{url}: only file:// URLs are supported")));
        }
        Ok(Arc::new(DirectoryStore::new(Path::new("/").join(&url.prefix))))
    }
}

/// Stores each object as the file of the same name.
#[derive(Clone, Debug)]
pub struct DirectoryStore {
    root: Arc<Path>,
    threads: Arc<Semaphore>,
}

impl DirectoryStore {
    /// A store at the absolute path `root`, which the first write creates.
    #[must_use]
    pub fn new(root: PathBuf) -> Self {
        Self { root: root.into(), threads: Arc::new(Semaphore::new(MAX_THREADS)) }
    }

    /// Calls `work` with the root and the key, on a thread that may block.
    #[expect(clippy::disallowed_methods, reason = "a simulated node has no directory store")]
    fn run<T: Send + 'static>(
        &self,
        key: &str,
        work: impl FnOnce(&Path, &str) -> io::Result<T> + Send + 'static,
    ) -> Reply<'static, T> {
        let (Self { root, threads }, key) = (self.clone(), key.to_owned());
        Box::pin(async move {
            let permit = threads.acquire_owned().await;
            let task = tokio::task::spawn_blocking(move || {
                let _permit = permit;
                work(&root, &key).map_err(|error| store_error(error, &root, key))
            });
            task.await.map_err(|error| StoreError::Unavailable(error.to_string()))?
        })
    }
}

fn store_error(error: io::Error, root: &Path, key: String) -> StoreError {
    error.downcast::<StoreError>().unwrap_or_else(|error| match error.kind() {
        ErrorKind::NotFound | ErrorKind::IsADirectory => StoreError::NotFound(key),
        _ => StoreError::Unavailable(format!("{}: {error}", root.join(key).display())),
    })
}

impl ObjectStore for DirectoryStore {
    fn get<'a>(&'a self, key: &'a str) -> Reply<'a, Object> {
        self.run(key, |root, key| {
            let path = root.join(key);
            check_read_size(key, files::size(&path)?).map_err(io::Error::other)?;
            let bytes = std::fs::read(path)?;
            Ok(Object { version: Version::of(&bytes), bytes: bytes.into() })
        })
    }

    fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> Reply<'a, Bytes> {
        self.get_range_into(key, range, Vec::new())
    }

    fn get_range_into<'a>(
        &'a self,
        key: &'a str,
        range: Range<u64>,
        buffer: Vec<u8>,
    ) -> Reply<'a, Bytes> {
        self.run(key, move |root, key| {
            files::read(&root.join(key), &range, buffer).map(Bytes::from)
        })
    }

    fn size<'a>(&'a self, key: &'a str) -> Reply<'a, u64> {
        self.run(key, |root, key| files::size(&root.join(key)))
    }

    fn put<'a>(&'a self, key: &'a str, bytes: Bytes, condition: Condition) -> Reply<'a, Version> {
        self.run(key, move |root, key| {
            let staged = Staged::create(root)?;
            staged.append(&bytes)?;
            staged.publish(root, key, &condition)?;
            Ok(Version::of(&bytes))
        })
    }

    fn upload<'a>(&'a self, key: &'a str) -> Reply<'a, Box<dyn Upload>> {
        let store = self.clone();
        self.run(key, move |root, key| {
            let staged = Arc::new(Staged::create(root)?);
            Ok(Box::new(FileUpload { store, key: key.to_owned(), staged }) as Box<dyn Upload>)
        })
    }

    fn delete<'a>(&'a self, key: &'a str) -> Reply<'a, ()> {
        self.run(key, files::delete)
    }

    fn list<'a>(&'a self, prefix: &'a str, token: Option<&'a str>) -> Reply<'a, Page> {
        let after = token.unwrap_or_default().to_owned();
        self.run(prefix, move |root, prefix| {
            let mut objects = Vec::new();
            files::list(root, prefix, &after, &mut objects)?;
            Ok(Page::by_key(objects))
        })
    }
}

struct FileUpload {
    store: DirectoryStore,
    key: String,
    staged: Arc<Staged>,
}

impl Upload for FileUpload {
    fn part(&mut self, bytes: Bytes) -> Reply<'_, ()> {
        let staged = Arc::clone(&self.staged);
        self.store.run(&self.key, move |_, _| staged.append(&bytes))
    }

    fn complete(self: Box<Self>) -> Reply<'static, ()> {
        let Self { store, key, staged } = *self;
        store.run(&key, move |root, key| staged.publish(root, key, &Condition::None))
    }
}
