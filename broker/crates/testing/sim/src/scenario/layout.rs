//! The volumes of a node, and which of them hold partitions and the metadata log.

use crate::random::Random;

/// Mount points of the volumes for partitions. No name contains another one, because injected
/// faults match a part of a path.
const LOG_DIRS: [&str; 3] = ["/data", "/disk2", "/disk3"];
/// Mount point of a volume that holds only the metadata log.
const METADATA_DIR: &str = "/metadata";

/// The directories of a node. Each is a volume of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Layout {
    /// `log.dirs`.
    pub log_dirs: Vec<&'static str>,
    /// The directory of the metadata log: the first log directory, or `metadata.log.dir`.
    pub metadata_dir: &'static str,
}

impl Layout {
    /// One volume for everything, as in a pod of the operator.
    #[must_use]
    pub fn single() -> Self {
        Self { log_dirs: vec![LOG_DIRS[0]], metadata_dir: LOG_DIRS[0] }
    }

    /// Two or three log directories, with or without a volume for the metadata log.
    pub(super) fn several(random: &Random) -> Self {
        let log_dirs = LOG_DIRS[..random.pick(&[2, 2, 3])].to_vec();
        Self { log_dirs, metadata_dir: random.pick(&[LOG_DIRS[0], METADATA_DIR]) }
    }

    /// Three log directories, and a volume for the metadata log.
    pub(super) fn largest() -> Self {
        Self { log_dirs: LOG_DIRS.to_vec(), metadata_dir: METADATA_DIR }
    }

    /// All volumes.
    #[must_use]
    pub fn volumes(&self) -> Vec<&'static str> {
        let mut volumes = self.log_dirs.clone();
        if !volumes.contains(&self.metadata_dir) {
            volumes.push(self.metadata_dir);
        }
        volumes
    }

    /// The settings that name the directories.
    #[must_use]
    pub fn settings(&self) -> Vec<(String, String)> {
        let mut settings = vec![("log.dirs".to_owned(), self.log_dirs.join(","))];
        if self.log_dirs.first() != Some(&self.metadata_dir) {
            settings.push(("metadata.log.dir".to_owned(), self.metadata_dir.to_owned()));
        }
        settings
    }
}
