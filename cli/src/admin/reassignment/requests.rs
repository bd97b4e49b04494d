//! The requests that list, start and cancel reassignments and elect leaders.

use std::collections::BTreeMap;

use barnabas_client::cluster::PartitionOutcomes;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_partition_reassignments::OngoingPartitionReassignment;

use crate::cluster::{Cluster, OPERATION_TIMEOUT_MS, Partition, retry};
use crate::error::{Error, Result};

/// Partitions per request, well below the controller's limit on records per operation.
const PARTITIONS_MAX: usize = 1000;

pub(crate) type Ongoing = BTreeMap<Partition, OngoingPartitionReassignment>;
/// The result for each partition, by its label.
pub(crate) type Outcomes = Vec<(String, Result<()>)>;

pub(crate) fn label(topic: &str, index: i32) -> String {
    format!("{topic}-{index}")
}

pub(crate) async fn ongoing(cluster: &Cluster) -> Result<Ongoing> {
    let send = || async { Ok(cluster.reassignments(None, OPERATION_TIMEOUT_MS).await?) };
    let mut ongoing = Ongoing::new();
    for topic in retry(send).await? {
        for partition in topic.partitions {
            ongoing.insert((topic.name.clone(), partition.partition_index), partition);
        }
    }
    Ok(ongoing)
}

/// Starts reassignments, and cancels those whose target is `None`.
pub(super) async fn reassign(
    cluster: &Cluster,
    mut targets: Vec<(Partition, Option<Vec<i32>>)>,
) -> Result<Outcomes> {
    targets.sort();
    let mut outcomes = Outcomes::new();
    for chunk in targets.chunks(PARTITIONS_MAX) {
        outcomes.extend(labelled(retry(|| async { Ok(cluster.reassign(chunk).await?) }).await?));
    }
    Ok(outcomes)
}

/// Elects the preferred leaders or, if `is_unclean`, any live replica of leaderless partitions.
pub(crate) async fn elect(
    cluster: &Cluster,
    mut partitions: Vec<Partition>,
    is_unclean: bool,
) -> Result<Outcomes> {
    partitions.sort();
    let mut outcomes = Outcomes::new();
    for chunk in partitions.chunks(PARTITIONS_MAX) {
        let send = || async { Ok(cluster.elect_leaders(chunk, is_unclean).await?) };
        outcomes.extend(labelled(retry(send).await?));
    }
    Ok(outcomes)
}

/// Omits the partitions for which there was nothing to do.
fn labelled(mut outcomes: PartitionOutcomes) -> Outcomes {
    let needless = [ErrorCode::ELECTION_NOT_NEEDED, ErrorCode::NO_REASSIGNMENT_IN_PROGRESS];
    outcomes.retain(|(_, result)| !result.as_ref().is_err_and(|it| needless.contains(&it.code)));
    let outcomes = outcomes.into_iter();
    outcomes.map(|((topic, index), it)| (label(&topic, index), it.map_err(Error::from))).collect()
}
