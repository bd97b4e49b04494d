//! Persistent volume failures, and volume repair and replacement.

use std::path::Path;

use barnabas_broker::InitialVoters;
use barnabas_metadata_log::{METADATA_DIR, WATERMARK_FILE};
use barnabas_storage::SimDisk;
use barnabas_storage::disk::{Disk, Fault};

use super::{Host, config};
use crate::scenario::Layout;

impl Host {
    /// The directories that the next process uses.
    #[must_use]
    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// Bytes of all files in the log directories.
    #[must_use]
    pub fn log_bytes(&self) -> u64 {
        self.layout.log_dirs.iter().map(|dir| self.disk.volume_bytes(Path::new(dir))).sum()
    }

    /// Injects a fault that outlasts restarts and [`Host::heal_disk`].
    pub fn fail_until_repaired(&mut self, fault: Fault) {
        self.disk.inject(fault.clone());
        self.lasting_faults.push(fault);
    }

    /// Clears all disk faults except the persistent ones.
    pub fn heal_disk(&self) {
        self.disk.heal();
        for fault in &self.lasting_faults {
            self.disk.inject(fault.clone());
        }
    }

    /// Clears the persistent faults of `path`.
    pub fn repair_volume(&mut self, path: &str) {
        self.lasting_faults.retain(|fault| fault.path != path);
        self.heal_disk();
    }

    /// Replaces a volume by an empty one, which the next process formats.
    pub fn replace_volume(&mut self, volume: &str) {
        self.repair_volume(volume);
        let _ = self.edit_files(|disk| disk.remove_dir(Path::new(volume)));
        if volume == self.layout.metadata_dir {
            // The operator empties `--initial-controllers` once the quorum has formed.
            self.voters = InitialVoters::Known;
            self.metadata_losses += 1;
        }
    }

    /// Removes everything from a volume but `meta.properties` and the metadata log. The log keeps
    /// its watermark, without which a node can mistake a torn tail for corruption.
    pub fn wipe_volume(&self, volume: &str) {
        self.edit_files(|disk| {
            let entries = disk.list(Path::new(volume)).unwrap_or_default();
            let is_kept =
                |name: &str| ["meta.properties", METADATA_DIR, WATERMARK_FILE].contains(&name);
            for entry in entries.iter().filter(|entry| !is_kept(&entry.name)) {
                let path = Path::new(volume).join(&entry.name);
                let _ = disk.remove_file(&path).or_else(|_| disk.remove_dir(&path));
            }
        });
    }

    /// Whether the node can run without this log directory.
    #[must_use]
    pub fn can_remove(&self, volume: &str) -> bool {
        volume != self.layout.metadata_dir && self.layout.log_dirs.iter().any(|dir| *dir != volume)
    }

    /// Removes a directory from `log.dirs`. The last one is replaced by an empty one instead.
    ///
    /// # Panics
    /// If the remaining settings are invalid.
    #[expect(clippy::expect_used, reason = "a log directory is left")]
    pub fn remove_log_dir(&mut self, volume: &str) {
        self.replace_volume(volume);
        if self.can_remove(volume) {
            self.layout.log_dirs.retain(|dir| *dir != volume);
            self.config =
                config(&self.layout, &self.settings).expect("remaining settings should be valid");
        }
    }

    /// Durably edits files while the node is down, bypassing injected faults.
    pub fn edit_files<T>(&self, edit: impl FnOnce(&SimDisk) -> T) -> T {
        self.disk.heal();
        self.disk.cancel_crash();
        let result = edit(&self.disk);
        self.disk.sync_all();
        self.heal_disk();
        result
    }
}
