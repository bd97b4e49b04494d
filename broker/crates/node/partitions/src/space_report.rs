//! The free space that a broker reports to the controller, which moves leaders off full volumes.

use std::sync::Arc;
use std::time::Duration;

use barnabas_wire::Uuid;
use futures::future::join_all;

use crate::{LogDir, Partitions};

/// Longest time that a heartbeat waits for a volume. A slower one is not reported as spacious.
const CHECK_TIMEOUT: Duration = Duration::from_millis(100);

/// Ids of online log directories by their free space. Nearly full ones are in neither list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SpaceReport {
    /// Directories that reject records.
    pub full: Vec<Uuid>,
    /// Directories that can take over from a full one.
    pub spacious: Vec<Uuid>,
}

impl Partitions {
    /// Checks the free space of all online log directories.
    pub async fn space_report(&self) -> SpaceReport {
        let online = self.dirs().iter().filter(|dir| !dir.is_offline());
        let mut report = SpaceReport::default();
        for (dir, is_full, has_headroom) in join_all(online.map(check)).await {
            if is_full {
                report.full.push(dir);
            } else if has_headroom {
                report.spacious.push(dir);
            }
        }
        report
    }
}

/// Returns the directory's id, whether it is full, and whether it has headroom.
async fn check(dir: &Arc<LogDir>) -> (Uuid, bool, bool) {
    // A write can fail for lack of space although the volume shows some, as under a quota.
    let was_full = dir.is_full();
    let at = Arc::clone(dir);
    let checked = tokio::time::timeout(CHECK_TIMEOUT, dir.threads.run(move || at.check_space()));
    let has_headroom = matches!(checked.await, Ok(Ok(true)));
    (dir.id, was_full || dir.is_full(), has_headroom)
}
