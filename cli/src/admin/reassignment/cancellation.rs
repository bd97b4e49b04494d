//! Cancels reassignments without losing records.

use super::requests::{Ongoing, Outcomes, label, reassign};
use crate::cluster::{Cluster, Metadata, Partition};
use crate::error::{Error, Result};

/// Cancels the `ongoing` reassignments of `partitions`, except where that would be unsafe.
pub(crate) async fn cancel(
    cluster: &Cluster,
    ongoing: &Ongoing,
    partitions: Vec<Partition>,
    dry_run: bool,
) -> Result<Outcomes> {
    let metadata = cluster.metadata(None).await?;
    let (mut outcomes, mut targets) = (Outcomes::new(), Vec::new());
    for key in partitions {
        let Some(reassignment) = ongoing.get(&key) else { continue };
        match check(&metadata, &key, &reassignment.adding_replicas) {
            Ok(()) if !dry_run => targets.push((key, None)),
            outcome => outcomes.push((label(&key.0, key.1), outcome)),
        }
    }
    outcomes.extend(reassign(cluster, targets).await?);
    Ok(outcomes)
}

/// Cancelling deletes the `adding` replicas. With `unclean.leader.election.enable`, the controller
/// does so even if no other replica is in sync.
fn check(metadata: &Metadata, (topic, index): &Partition, adding: &[i32]) -> Result<()> {
    let mut partitions = metadata.topics.get(topic).into_iter().flat_map(|it| &it.partitions);
    let Some(found) = partitions.find(|it| it.partition_index == *index) else { return Ok(()) };
    // A move that has completed since it was listed has no original replica to wait for.
    let only_new = |ids: &[i32]| ids.iter().all(|id| adding.contains(id));
    if only_new(&found.isr_nodes) && !only_new(&found.replica_nodes) {
        return Err(Error::Failed(format!(
            "cancelling the move of {} could lose records, because no original replica is in \
             sync: let the move finish, or retry when one has caught up",
            label(topic, *index)
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::metadata::{MetadataResponsePartition, MetadataResponseTopic};

    use super::*;

    #[test]
    fn needs_an_original_replica_in_sync() {
        let may_cancel = |replicas: &[i32], isr: &[i32]| {
            let partitions = vec![MetadataResponsePartition {
                replica_nodes: replicas.to_vec(),
                isr_nodes: isr.to_vec(),
                ..MetadataResponsePartition::default()
            }];
            let topic = MetadataResponseTopic { partitions, ..MetadataResponseTopic::default() };
            let topics = [("t".to_owned(), topic)].into();
            let metadata = Metadata { topics, ..Metadata::default() };
            check(&metadata, &("t".to_owned(), 0), &[3, 4]).is_ok()
        };
        assert!(may_cancel(&[3, 4, 0, 1], &[1, 3]));
        assert!(!may_cancel(&[3, 4, 0, 1], &[3]));
        assert!(!may_cancel(&[3, 4, 0, 1], &[]));
        assert!(may_cancel(&[3, 4], &[3, 4]), "the move has completed");
    }
}
