//! Log directory failures that stop the broker (`LogManager.handleLogDirFailure`, KIP-858).

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;

use crate::{LogDir, Partitions};

/// A busy disk may take this long for a sync without counting as stalled.
const SYNC_GRACE: Duration = Duration::from_secs(30);
const SLOW_SYNC: Duration = Duration::from_millis(300);

/// A fatal log directory failure.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DirectoryFailure {
    /// No log directory is left.
    #[error("all log directories have failed")]
    All,
    /// The failed directory holds the metadata log.
    #[error("the log directory {} has failed, which holds the metadata log", .0.display())]
    Metadata(PathBuf),
    /// The failure could not be reported, so the directory's partitions get no new leader.
    #[error(
        "timed out reporting the failure of {} to the controller (log.dir.failure.timeout.ms)",
        .0.display()
    )]
    Unreported(PathBuf),
}

impl Partitions {
    /// Waits for a fatal log directory failure. `timeout` is `log.dir.failure.timeout.ms`.
    pub async fn fatal_dir_failure(
        &self,
        metadata_dir: &Path,
        timeout: Duration,
    ) -> DirectoryFailure {
        let watch = |dir: &Arc<LogDir>| {
            let dir = Arc::clone(dir);
            async move {
                dir.offline().await;
                dir
            }
        };
        let mut failing: FuturesUnordered<_> = self.dirs().iter().map(watch).collect();
        let mut reporting = FuturesUnordered::new();
        loop {
            if self.dirs().iter().all(|dir| dir.is_offline()) {
                return DirectoryFailure::All;
            }
            tokio::select! {
                biased;
                Some(dir) = failing.next(), if !failing.is_empty() => {
                    if dir.path == metadata_dir {
                        return DirectoryFailure::Metadata(dir.path.clone());
                    }
                    reporting.push(async move {
                        let in_time = tokio::time::timeout(timeout, dir.reported()).await;
                        in_time.is_err().then(|| dir.path.clone())
                    });
                }
                Some(unreported) = reporting.next(), if !reporting.is_empty() => {
                    if let Some(path) = unreported {
                        return DirectoryFailure::Unreported(path);
                    }
                }
            }
        }
    }

    /// Waits until more than `count` log directories have failed.
    pub async fn wait_for_dir_failure(&self, count: usize) {
        let online: Vec<_> = self.dirs().iter().filter(|dir| !dir.is_offline()).collect();
        if self.dirs().len() - online.len() > count {
            return;
        }
        let mut failing: FuturesUnordered<_> =
            online.into_iter().map(|dir| dir.offline()).collect();
        if failing.next().await.is_none() {
            std::future::pending::<()>().await;
        }
    }

    /// The duration of the longest stalled append in an online log directory. A sync that hangs
    /// counts, too, after a grace period.
    #[must_use]
    pub fn write_stall(&self) -> Option<Duration> {
        let online = self.dirs().iter().filter(|dir| !dir.is_offline());
        let hung = self.sync_time().and_then(|time| time.checked_sub(SYNC_GRACE));
        online.filter_map(|dir| dir.writes.stall()).max().max(hung)
    }

    /// Whether a sync is so slow that followers on the same storage may be waiting for theirs.
    #[must_use]
    pub fn has_slow_sync(&self) -> bool {
        self.sync_time().is_some_and(|time| time >= SLOW_SYNC)
    }

    fn sync_time(&self) -> Option<Duration> {
        let online = self.dirs().iter().filter(|dir| !dir.is_offline());
        online.filter_map(|dir| dir.syncs.waiting_time()).max()
    }

    /// Number of failed log directories, including those that could not be opened at startup.
    #[must_use]
    pub fn offline_dir_count(&self) -> usize {
        self.absent.len() + self.offline_dirs().count()
    }

    /// The log directories that failed since the start.
    pub fn offline_dirs(&self) -> impl Iterator<Item = &Arc<LogDir>> {
        self.dirs().iter().filter(|dir| dir.is_offline())
    }
}
