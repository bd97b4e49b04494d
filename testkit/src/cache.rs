//! A cache of builds and downloads outside the checkout, keyed by a hash of their inputs.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use aws_lc_rs::digest::{self, SHA256};

use crate::error::{Context, Result};

/// The root of the cache: `$XDG_CACHE_HOME/barnabas`, or `~/.cache/barnabas`.
pub fn root() -> PathBuf {
    let home = || PathBuf::from(std::env::var_os("HOME").unwrap_or_else(|| "/root".into()));
    std::env::var_os("XDG_CACHE_HOME")
        .filter(|value| !value.is_empty())
        .map_or_else(|| home().join(".cache"), PathBuf::from)
        .join("barnabas")
}

/// Acquires the named cross-process lock, which is held until the file is closed. Child processes
/// do not inherit it.
///
/// # Errors
///
/// Fails if the lock file cannot be created.
pub fn lock(name: &str) -> Result<File> {
    let file = lock_file(&root(), name)?;
    file.lock()?;
    Ok(file)
}

fn lock_file(root: &Path, name: &str) -> Result<File> {
    let path = root.join(format!("{name}.lock"));
    fs::create_dir_all(root).context(root.display())?;
    File::create(&path).context(path.display())
}

/// Returns the cache directory `NAME-HASH`. On a miss, `make` fills a temporary directory that is
/// then renamed, so an interrupted build leaves no entry. Concurrent callers build it only once.
///
/// # Errors
///
/// Fails if `make` fails or the directory cannot be written.
pub fn get_or_create(
    name: &str,
    inputs: &[&[u8]],
    make: impl FnOnce(&Path) -> Result<()>,
) -> Result<PathBuf> {
    get_or_create_in(&root(), name, &hash(inputs), make)
}

fn get_or_create_in(
    root: &Path,
    name: &str,
    hash: &str,
    make: impl FnOnce(&Path) -> Result<()>,
) -> Result<PathBuf> {
    let complete = root.join(format!("{name}-{hash}"));
    if complete.exists() {
        return Ok(complete);
    }
    let file = lock_file(root, name)?;
    if file.try_lock().is_err() {
        println!("  waiting for another process to prepare {name}");
        file.lock()?;
    }
    if complete.exists() {
        return Ok(complete);
    }
    let partial = root.join(format!(".{name}-{}", std::process::id()));
    if partial.exists() {
        fs::remove_dir_all(&partial)?;
    }
    fs::create_dir_all(&partial).context(partial.display())?;
    make(&partial).context(format!("preparing {name}"))?;
    fs::rename(&partial, &complete).context(complete.display())?;
    Ok(complete)
}

/// Whether the entry is cached.
pub fn contains(name: &str, inputs: &[&[u8]]) -> bool {
    root().join(format!("{name}-{}", hash(inputs))).exists()
}

/// The SHA-256 digest of `content`.
pub fn sha256(content: impl AsRef<[u8]>) -> Vec<u8> {
    digest::digest(&SHA256, content.as_ref()).as_ref().to_vec()
}

/// Hashes the inputs to 16 hex digits.
pub fn hash(parts: &[&[u8]]) -> String {
    let mut hasher = digest::Context::new(&SHA256);
    for part in parts {
        hasher.update(&part.len().to_le_bytes());
        hasher.update(part);
    }
    hasher.finish().as_ref().iter().take(8).map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Duration;

    use super::*;

    #[test]
    fn concurrent_callers_build_once() {
        let root = tempfile::tempdir().unwrap();
        let builds = AtomicUsize::new(0);
        let make = |dir: &Path| {
            builds.fetch_add(1, Ordering::Relaxed);
            std::thread::sleep(Duration::from_millis(50));
            fs::write(dir.join("part"), "").context("part")
        };
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    let dir = get_or_create_in(root.path(), "thing", "1", make).unwrap();
                    assert!(dir.join("part").exists());
                });
            }
        });
        assert_eq!(builds.load(Ordering::Relaxed), 1);
    }
}
