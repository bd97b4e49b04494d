//! What is built or fetched once and kept outside the checkout, found by the hash of what it was
//! made from.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use crate::error::{Context, Result};

/// The root of the cache: `$XDG_CACHE_HOME/barnabas`, or `~/.cache/barnabas`.
pub fn root() -> PathBuf {
    let home = || PathBuf::from(std::env::var_os("HOME").unwrap_or_else(|| "/root".into()));
    std::env::var_os("XDG_CACHE_HOME")
        .filter(|value| !value.is_empty())
        .map_or_else(|| home().join(".cache"), PathBuf::from)
        .join("barnabas")
}

/// Waits until no other run does what this name stands for. Others then wait until the file is
/// closed. Children do not inherit it.
///
/// # Errors
/// When there is no place for the file.
pub fn turn(name: &str) -> Result<File> {
    let turn = lock_file(&root(), name)?;
    turn.lock()?;
    Ok(turn)
}

fn lock_file(root: &Path, name: &str) -> Result<File> {
    let path = root.join(format!("{name}.lock"));
    fs::create_dir_all(root).context(root.display())?;
    File::create(&path).context(path.display())
}

/// The folder `NAME-HASH` of the cache. `make` fills it on the first call, in a folder beside it
/// that is renamed when it is complete, so that an interrupted build leaves nothing behind. Of
/// several runs that want it at the same time, one makes it.
///
/// # Errors
/// When `make` fails or the folder cannot be written.
pub fn folder(
    name: &str,
    made_from: &[&[u8]],
    make: impl FnOnce(&Path) -> Result<()>,
) -> Result<PathBuf> {
    folder_in(&root(), name, &hash(made_from), make)
}

fn folder_in(
    root: &Path,
    name: &str,
    hash: &str,
    make: impl FnOnce(&Path) -> Result<()>,
) -> Result<PathBuf> {
    let complete = root.join(format!("{name}-{hash}"));
    if complete.exists() {
        return Ok(complete);
    }
    let turn = lock_file(root, name)?;
    if turn.try_lock().is_err() {
        println!("  wait for another run, which prepares {name}");
        turn.lock()?;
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

/// Whether [`folder`] has nothing to make.
pub fn has(name: &str, made_from: &[&[u8]]) -> bool {
    root().join(format!("{name}-{}", hash(made_from))).exists()
}

/// Sixteen hexadecimal digits for this content.
pub fn hash(parts: &[&[u8]]) -> String {
    let mut hasher = Sha256::new();
    for part in parts {
        hasher.update(part.len().to_le_bytes());
        hasher.update(part);
    }
    hasher.finalize().iter().take(8).map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Duration;

    use super::*;

    #[test]
    fn what_several_want_at_the_same_time_is_made_once() {
        let root = tempfile::tempdir().unwrap();
        let made = AtomicUsize::new(0);
        let make = |folder: &Path| {
            made.fetch_add(1, Ordering::Relaxed);
            std::thread::sleep(Duration::from_millis(50));
            fs::write(folder.join("part"), "").context("part")
        };
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    let folder = folder_in(root.path(), "thing", "1", make).unwrap();
                    assert!(folder.join("part").exists());
                });
            }
        });
        assert_eq!(made.load(Ordering::Relaxed), 1);
    }
}
