//! Checks that a starting broker does not mark the log of an existing topic as stray, as it would
//! with stale metadata in which the name belongs to a deleted topic. Clients notice that only if no
//! other replica has the records.

use std::collections::BTreeMap;
use std::path::Path;

use barnabas_storage::SimDisk;
use barnabas_storage::directory::PartitionMetadata;
use barnabas_storage::disk::Disk;
use barnabas_wire::Uuid;
use tokio::time::Instant;

use super::Finding;
use crate::client::RECREATED_TOPIC;
use crate::history::ViolationKind;
use crate::host::Host;

#[derive(Debug, Default)]
pub(super) struct StrayChecker {
    /// The start of the process that was last checked, by node id.
    checked: BTreeMap<i32, Instant>,
}

impl StrayChecker {
    /// Checks each process once, when it has started. The topic is never reassigned, so a broker
    /// has no reason to have both a replica and a stray log of it.
    pub(super) fn observe(&mut self, host: &Host) -> Option<Finding> {
        let (node, started_at) = (host.node()?, host.started_at()?);
        let is_checked = self.checked.insert(host.id, started_at) == Some(started_at);
        // Without its metadata log, a broker cannot tell that a quorum leader was replaced.
        if is_checked || host.metadata_losses > 0 {
            return None;
        }
        let replica =
            node.replicas.partitions.by_name(&node.cluster.image.load(), RECREATED_TOPIC, 0)?;
        let is_stray = has_stray(&host.disk, &replica.dir().path, replica.key.topic);
        is_stray.then(|| {
            let text = format!("{} marked its log of existing {} as stray", host.id, replica.key);
            (ViolationKind::SetAside, text)
        })
    }
}

fn has_stray(disk: &SimDisk, log_dir: &Path, topic_id: Uuid) -> bool {
    let entries = disk.list(log_dir).unwrap_or_default();
    entries.iter().filter(|entry| entry.name.ends_with("-stray")).any(|entry| {
        let metadata = PartitionMetadata::load(disk, &log_dir.join(&entry.name));
        metadata.ok().flatten() == Some(PartitionMetadata { topic_id })
    })
}
