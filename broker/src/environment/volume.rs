//! Chooses the log directory of a container whose settings name none.

use std::path::{Path, PathBuf};

use barnabas_server::config::{Origin, Settings, SettingsError};

/// The volume that the drop-in image declares.
const VOLUME: &str = "/var/lib/kafka/data";
/// Where `apache/kafka` stores data if the container has any settings, and if it has none.
const CONFIGURED_DIR: &str = "/tmp/kafka-logs";
pub(super) const UNCONFIGURED_DIR: &str = "/tmp/kraft-combined-logs";

/// Defaults `log.dirs` to the volume, unless a directory of `apache/kafka` is formatted or mounted.
pub(super) fn apply(
    settings: &mut Settings,
    is_configured: bool,
    root: &Path,
) -> Result<(), SettingsError> {
    if settings.names_log_dirs() {
        return Ok(());
    }
    choose(settings, is_configured, root)
}

/// Like [`apply`], for a script's properties file. The directory in the image's sample file counts
/// as unset.
pub(crate) fn apply_to_file(settings: &mut Settings, root: &Path) -> Result<(), SettingsError> {
    if settings.list("log.dirs")? == [UNCONFIGURED_DIR] {
        return choose(settings, false, root);
    }
    apply(settings, true, root)
}

fn choose(settings: &mut Settings, is_configured: bool, root: &Path) -> Result<(), SettingsError> {
    let mut dirs = [UNCONFIGURED_DIR, CONFIGURED_DIR, VOLUME];
    if is_configured {
        dirs.swap(0, 1);
    }
    let formatted = dirs.into_iter().find(|dir| is_formatted(root, Path::new(dir)));
    let mounted = || dirs.into_iter().find(|dir| is_mounted(&under_root(root, Path::new(dir))));
    settings.set("log.dirs", formatted.or_else(mounted).unwrap_or(VOLUME), Origin::Preset)
}

/// Whether a log directory of the container at `root` has a `meta.properties`.
pub(super) fn is_formatted(root: &Path, dir: &Path) -> bool {
    under_root(root, dir).join("meta.properties").exists()
}

pub(super) fn under_root(root: &Path, dir: &Path) -> PathBuf {
    match dir.strip_prefix("/") {
        Ok(relative) if !dir.starts_with(root) => root.join(relative),
        _ => dir.to_owned(),
    }
}

/// A symbolic link also counts. So does any directory if the kernel does not report mount points,
/// because the images create none in `/tmp`.
fn is_mounted(dir: &Path) -> bool {
    #[cfg(target_os = "linux")]
    {
        use rustix::fs::{AtFlags, CWD, StatxAttributes, StatxFlags, statx};

        if let Ok(found) = statx(CWD, dir, AtFlags::empty(), StatxFlags::empty())
            && found.stx_attributes_mask.contains(StatxAttributes::MOUNT_ROOT)
        {
            return found.stx_attributes.contains(StatxAttributes::MOUNT_ROOT) || dir.is_symlink();
        }
    }
    dir.is_dir()
}
