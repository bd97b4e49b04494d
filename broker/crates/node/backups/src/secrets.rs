//! Encrypts and uploads credentials and secret files.

use std::path::Path;
use std::sync::Arc;

use barnabas_backup_core::{BackupKey, Files, Secrets, seal_files, snapshot};
use barnabas_metadata::Image;
use barnabas_runtime::machine;
use barnabas_storage::Disk;
use barnabas_storage::disk::read_file;

use crate::error::{BackupError, Result};
use crate::service::Backups;

/// The maximum size of all secret files together.
const BYTES_MAX: u64 = 4 << 20;

/// Returns `None` if no key is configured. Reads the files again, so that they can be rotated.
pub(crate) async fn upload(
    backups: &Backups,
    prefix: &str,
    image: &Arc<Image>,
    previous: Option<&Secrets>,
) -> Result<Option<Secrets>> {
    let Some(key_file) = backups.settings.key_file.clone() else { return Ok(None) };
    let directory = backups.settings.secrets_dir.clone();
    let (disk, image) = (Arc::clone(&backups.disk), Arc::clone(image));
    let nonces: [[u8; 12]; 2] = machine::random();
    let seal = move || -> Result<_> {
        let key = BackupKey::load(&key_file, |path, max| read_file(disk.as_ref(), path, max))?;
        let files = directory.map(|it| read_directory(disk.as_ref(), &it)).transpose()?;
        let files = files.filter(|files| !files.is_empty());
        let files = files.map(|files| seal_files(&key, nonces[0], &files)).transpose()?;
        Ok((snapshot::seal_credentials(&key, nonces[1], &image)?, files, Box::new(key)))
    };
    let (credentials, files, key) = backups.bucket.blocking(seal).await??;
    let (key_id, key) = (key.id().to_owned(), Some(&*key));
    let old = previous.map(|it| &it.credentials);
    let credentials =
        backups.put_if_changed(prefix, "credentials.enc", credentials, old, key).await?;
    let old = previous.and_then(|it| it.files.as_ref());
    let files = match files {
        Some(files) => Some(backups.put_if_changed(prefix, "files.enc", files, old, key).await?),
        None => None,
    };
    Ok(Some(Secrets { key_id, credentials, files }))
}

/// Skips subdirectories and hidden files, which a mounted Secret has.
fn read_directory(disk: &dyn Disk, directory: &Path) -> Result<Files> {
    let mut entries = disk.list(directory)?;
    entries.retain(|entry| !entry.metadata.is_dir && !entry.name.starts_with('.'));
    if entries.iter().map(|entry| entry.metadata.size).sum::<u64>() > BYTES_MAX {
        return Err(BackupError::SecretsTooLarge(BYTES_MAX));
    }
    entries.iter().map(|it| Ok((it.name.clone(), read(disk, &directory.join(&it.name))?))).collect()
}

fn read(disk: &dyn Disk, path: &Path) -> Result<Vec<u8>> {
    read_file(disk, path, BYTES_MAX)?.ok_or_else(|| BackupError::NoFile(path.to_owned()))
}
