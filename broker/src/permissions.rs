//! Keeps the node's data from other users of the machine, and explains "Permission denied".

use std::fs::{self, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use barnabas_objects::Provider;
use barnabas_partitions::OpenDirError;
use barnabas_server::config::BrokerConfig;
use barnabas_storage::directory::{LockError, MetaPropertiesError};
use rustix::fs::Mode;
use rustix::process::{getegid, geteuid, umask};

use crate::error::StartError;

/// The mode bits of other users. The group keeps its access, which `fsGroup` relies on.
const OTHERS: u32 = 0o007;
const STICKY: u32 = 0o1000;

/// Closes every file and directory that this process creates to other users.
pub(crate) fn restrict_new_files() {
    umask(umask(Mode::RWXO) | Mode::RWXO);
}

/// Closes the existing log directories and a directory store to other users. The journal and the
/// remote read cache are inside the log directories.
pub(crate) fn restrict_directories(config: &BrokerConfig) {
    let url = config.bucket.as_ref().map(|it| &it.store.url);
    let store = url.filter(|it| it.provider == Provider::Directory);
    let store = store.map(|it| Path::new("/").join(&it.prefix));
    for dir in config.log_dirs.iter().chain([&config.metadata_log_dir]).chain(&store) {
        if let Err(error) = restrict(dir)
            && error.kind() != ErrorKind::NotFound
        {
            let dir = dir.display();
            tracing::warn!(%dir, %error, "other users may be able to read this data: chmod o= it");
        }
    }
}

fn restrict(dir: &Path) -> io::Result<()> {
    let mode = dir.metadata()?.mode() & 0o7777;
    if mode & OTHERS == 0 {
        return Ok(());
    }
    if mode & STICKY != 0 {
        return Err(io::Error::other("the directory is shared, like /tmp"));
    }
    fs::set_permissions(dir, Permissions::from_mode(mode & !OTHERS))
}

/// For a permission error, returns a message suffix with the owner and mode of the path, or of its
/// nearest visible ancestor. The image has no shell to inspect it with.
pub(crate) fn hint(error: &StartError) -> Option<String> {
    let (StartError::Disk(error)
    | StartError::MetaProperties(MetaPropertiesError::Disk(error))
    | StartError::LogDir(
        OpenDirError::Disk(error) | OpenDirError::Lock(LockError::Disk(error)),
    )) = error
    else {
        return None;
    };
    if error.source.kind() != ErrorKind::PermissionDenied {
        return None;
    }
    let path = std::path::absolute(&error.path).ok()?;
    let (path, metadata) = path.ancestors().find_map(|path| Some((path, path.metadata().ok()?)))?;
    Some(format!(
        "; {} has owner {}:{} and mode {:04o}, and the broker runs as {}:{}: give this user read \
         and write access",
        path.display(),
        metadata.uid(),
        metadata.gid(),
        metadata.mode() & 0o7777,
        geteuid().as_raw(),
        getegid().as_raw(),
    ))
}

#[cfg(test)]
mod tests {
    use std::fs::set_permissions;

    use barnabas_storage::DiskError;

    use super::*;

    #[test]
    fn restricts_only_other_users_and_no_shared_directory() {
        let dir = tempfile::tempdir().unwrap();
        for (before, after) in [(0o755, 0o750), (0o2777, 0o2770), (0o700, 0o700), (0o1777, 0o1777)]
        {
            set_permissions(dir.path(), Permissions::from_mode(before)).unwrap();
            assert_eq!(restrict(dir.path()).is_ok(), after & OTHERS == 0);
            assert_eq!(dir.path().metadata().unwrap().mode() & 0o7777, after);
        }
    }

    #[test]
    fn names_owner_and_mode_of_nearest_existing_directory() {
        let dir = tempfile::tempdir().unwrap();
        set_permissions(dir.path(), Permissions::from_mode(0o750)).unwrap();
        let path = dir.path().join("data/topic-0");
        let hint = |kind: ErrorKind| hint(&DiskError::new("create", &path, kind.into()).into());
        let text = hint(ErrorKind::PermissionDenied).unwrap();
        let owner = format!("; {} has owner {}:", dir.path().display(), geteuid().as_raw());
        assert!(text.starts_with(&owner) && text.contains("mode 0750"), "{text}");
        assert_eq!(hint(ErrorKind::StorageFull), None);
    }
}
