//! The blocking file operations of the directory store.
//!
//! An object is written in `.staging`, synced and renamed. Names change only under the lock on
//! `.lock`, which makes a condition and its write atomic between processes.

use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use crate::error::StoreError;
use crate::store::{Condition, ObjectInfo, PAGE_OBJECTS, Version};

/// An unpublished object. Its writer holds a lock on the file, so one without a lock is abandoned.
pub(super) struct Staged {
    file: File,
    path: PathBuf,
}

impl Staged {
    /// Also removes the files that crashed writers left.
    pub(super) fn create(root: &Path) -> io::Result<Self> {
        let staging = root.join(".staging");
        create_directory(&staging)?;
        let _lock = lock(root)?;
        for entry in fs::read_dir(&staging)? {
            let path = entry?.path();
            if File::options().write(true).open(&path).is_ok_and(|it| it.try_lock().is_ok()) {
                optional(fs::remove_file(path))?;
            }
        }
        let path = staging.join(format!("{:016x}", RandomState::new().hash_one(0)));
        let file = File::create_new(&path)?;
        file.lock()?;
        Ok(Self { file, path })
    }

    pub(super) fn append(&self, bytes: &[u8]) -> io::Result<()> {
        (&self.file).write_all(bytes)?;
        self.file.sync_data()
    }

    pub(super) fn publish(&self, root: &Path, key: &str, condition: &Condition) -> io::Result<()> {
        let path = root.join(key);
        let _lock = lock(root)?;
        let holds = match condition {
            Condition::None => true,
            Condition::Absent => !path.try_exists()?,
            Condition::Matches(version) => {
                optional(fs::read(&path))?.is_some_and(|it| Version::of(&it) == *version)
            }
        };
        if !holds {
            return Err(io::Error::other(StoreError::Conflict(key.to_owned())));
        }
        let parent = path.parent().unwrap_or(root);
        create_directory(parent)?;
        fs::rename(&self.path, &path)?;
        File::open(parent)?.sync_all()
    }
}

impl Drop for Staged {
    fn drop(&mut self) {
        // The next write removes the file if this fails.
        let _ = fs::remove_file(&self.path);
    }
}

pub(super) fn size(path: &Path) -> io::Result<u64> {
    let metadata = fs::metadata(path)?;
    if metadata.is_file() { Ok(metadata.len()) } else { Err(ErrorKind::NotFound.into()) }
}

pub(super) fn read(path: &Path, range: &Range<u64>, mut bytes: Vec<u8>) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    let length = range.end.min(file.metadata()?.len()).saturating_sub(range.start);
    bytes.resize(usize::try_from(length).map_err(io::Error::other)?, 0);
    file.read_exact_at(&mut bytes, range.start)?;
    Ok(bytes)
}

/// Also removes the directories that become empty.
pub(super) fn delete(root: &Path, key: &str) -> io::Result<()> {
    let Some(_lock) = optional(lock(root))? else { return Ok(()) };
    let path = root.join(key);
    if optional(fs::remove_file(&path))?.is_none() {
        return Ok(());
    }
    let kept = path.ancestors().skip(1).find(|it| *it == root || fs::remove_dir(it).is_err());
    File::open(kept.unwrap_or(root))?.sync_all()
}

/// Fills `page` with the objects below `prefix` whose keys follow `after`, in order.
pub(super) fn list(
    root: &Path,
    prefix: &str,
    after: &str,
    page: &mut Vec<ObjectInfo>,
) -> io::Result<()> {
    let mut keys = Vec::new();
    for entry in optional(fs::read_dir(root.join(prefix)))?.into_iter().flatten() {
        let entry = entry?;
        let slash =
            if optional(entry.file_type())?.is_some_and(|it| it.is_dir()) { "/" } else { "" };
        if let Some(name) = entry.file_name().to_str().filter(|it| !it.starts_with('.')) {
            keys.push(format!("{prefix}{name}{slash}"));
        }
    }
    keys.retain(|key| key.as_str() > after || (key.ends_with('/') && after.starts_with(key)));
    keys.sort_unstable();
    for key in keys {
        if page.len() == PAGE_OBJECTS {
            break;
        }
        if key.ends_with('/') {
            list(root, &key, after, page)?;
        } else if let Some(size) = optional(size(&root.join(&key)))? {
            page.push(ObjectInfo { key, size });
        }
    }
    Ok(())
}

fn lock(root: &Path) -> io::Result<File> {
    let file = File::options().create(true).append(true).open(root.join(".lock"))?;
    file.lock()?;
    Ok(file)
}

/// Creates a directory and its missing parents durably.
fn create_directory(path: &Path) -> io::Result<()> {
    let Some(parent) = path.parent().filter(|_| !path.is_dir()) else { return Ok(()) };
    create_directory(parent)?;
    fs::create_dir_all(path)?;
    File::open(parent)?.sync_all()
}

fn optional<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
