//! Keeps using a node's existing log directories if the Bitnami settings point to empty
//! directories.
//!
//! Releases up to 0.2.0 ignored Bitnami settings and stored data in the Apache image's location.

use std::path::Path;

use barnabas_metadata_log::METADATA_DIR;
use barnabas_server::config::{Origin, Settings, SettingsError};

use super::volume::{UNCONFIGURED_DIR, is_formatted, under_root};

const LOG_DIRS: &str = "log.dirs";
const METADATA_LOG_DIR: &str = "metadata.log.dir";

/// Replaces unformatted directories in `settings` with the formatted ones of `apache`, the
/// settings without Bitnami's sources.
pub(super) fn keep_formatted_dirs(
    settings: &mut Settings,
    apache: &Settings,
    root: &Path,
) -> Result<(), SettingsError> {
    let previous = if apache.values().is_empty() {
        vec![UNCONFIGURED_DIR.to_owned()]
    } else if apache.values().contains_key("process.roles") {
        log_dirs(apache)?
    } else {
        // An earlier release could not have started with these settings, so there is no data.
        return Ok(());
    };
    let has_data = |dirs: &[String]| dirs.iter().any(|dir| is_formatted(root, Path::new(dir)));
    if has_data(&previous) && !has_data(&log_dirs(settings)?) {
        replace(settings, LOG_DIRS, &previous.join(","))?;
    }
    let metadata_dir = settings.text(METADATA_LOG_DIR)?;
    let is_moved = apache.text(METADATA_LOG_DIR)?.is_none()
        && metadata_dir.is_some_and(|dir| !is_formatted(root, Path::new(dir)));
    let has_log = |dir: &&String| under_root(root, Path::new(dir)).join(METADATA_DIR).exists();
    match previous.first().filter(has_log) {
        Some(dir) if is_moved => replace(settings, METADATA_LOG_DIR, dir),
        _ => Ok(()),
    }
}

fn log_dirs(settings: &Settings) -> Result<Vec<String>, SettingsError> {
    let dirs = settings.list(LOG_DIRS)?;
    if dirs.is_empty() { settings.list("log.dir") } else { Ok(dirs) }
}

fn replace(settings: &mut Settings, name: &str, dirs: &str) -> Result<(), SettingsError> {
    tracing::warn!(
        "using {name}={dirs}, which has this node's data, instead of Bitnami's empty directory; \
         to switch, stop the node and move the data"
    );
    settings.set(name, dirs, Origin::Preset)
}
