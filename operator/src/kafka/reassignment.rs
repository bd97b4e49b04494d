//! Batched partition reassignments.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_client::cluster::ClientError;
use barnabas_wire::api::list_partition_reassignments::OngoingTopicReassignment;

use super::admin::{first_rejections, operation_timeout_ms};
use super::{Admin, ApiError, Error, Partition, ResultsByName, TopicState};

/// The topic configs that list the replicas throttled on leaders and on followers.
pub(crate) const THROTTLED_REPLICAS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
/// The value of [`THROTTLED_REPLICAS`] that matches every replica.
pub(crate) const ALL_REPLICAS: &str = "*";

/// Replicas by partition of a topic.
pub(crate) type Assignment = BTreeMap<i32, Vec<i32>>;
/// Target replicas by topic.
pub(crate) type Reassignments = BTreeMap<String, Assignment>;

impl Admin {
    /// Returns the ongoing reassignments among `partitions`, or all of them.
    pub(crate) async fn reassignments(
        &self,
        partitions: Option<&BTreeMap<String, Vec<i32>>>,
    ) -> Result<Reassignments, Error> {
        Ok(by_topic(self.list_reassignments(partitions).await?))
    }

    /// Returns all ongoing reassignments, and fills in [`Partition::adding`] from them.
    pub(crate) async fn load_reassignments(
        &self,
        partitions: &mut [Partition],
    ) -> Result<Reassignments, Error> {
        if !partitions.iter().any(Partition::under_replicated) {
            return Ok(Reassignments::new());
        }
        let listed = self.list_reassignments(None).await?;
        let mut adding = BTreeMap::new();
        for topic in &listed {
            for it in &topic.partitions {
                adding.insert((topic.name.as_str(), it.partition_index), &it.adding_replicas);
            }
        }
        let mut unexplained = BTreeSet::new();
        for partition in &mut *partitions {
            if let Some(adding) = adding.get(&(&*partition.topic, partition.index)) {
                partition.adding.clone_from(adding);
            } else if partition.under_replicated() {
                unexplained.insert(partition.topic.to_string());
            }
        }
        if !unexplained.is_empty() {
            let later = self.metadata(&Vec::from_iter(unexplained)).await?.topics;
            replace_completed(partitions, &later);
        }
        Ok(by_topic(listed))
    }

    /// The broker catches up with the controller before it responds, so later reads are current.
    async fn list_reassignments(
        &self,
        partitions: Option<&BTreeMap<String, Vec<i32>>>,
    ) -> Result<Vec<OngoingTopicReassignment>, Error> {
        match self.client.reassignments(partitions, operation_timeout_ms()).await {
            // Brokers without this API have no reassignments.
            Err(ClientError::Unsupported { .. }) => Ok(Vec::new()),
            listed => listed.map_err(Error::of_request),
        }
    }

    /// Starts reassignments. Returns the first rejection for each topic.
    pub(crate) async fn reassign(
        &self,
        topics: &BTreeMap<String, Assignment>,
    ) -> Result<ResultsByName<()>, Error> {
        let mut targets = Vec::new();
        for (name, assignment) in topics {
            targets.extend(
                assignment.iter().map(|(index, it)| ((name.clone(), *index), Some(it.clone()))),
            );
        }
        let outcomes = match self.client.reassign(&targets).await {
            Err(ClientError::Rejected(rejection)) => {
                let error = ApiError::from(rejection);
                return Ok(topics.keys().map(|name| (name.clone(), Err(error.clone()))).collect());
            }
            outcomes => outcomes?.into_iter(),
        };
        Ok(first_rejections(outcomes.map(|((topic, _), it)| (topic, it.map_err(ApiError::from)))))
    }
}

impl TopicState {
    /// Looks up a partition by index.
    pub(crate) fn partition(&self, index: i32) -> Option<&Partition> {
        self.partitions.get(self.partitions.binary_search_by_key(&index, |it| it.index).ok()?)
    }
}

/// Updates the partitions whose reassignment completed before it could be listed. Their new
/// replicas would look lagging and surplus, and removing those would revert the move.
fn replace_completed(partitions: &mut [Partition], later: &ResultsByName<TopicState>) {
    for old in partitions.iter_mut().filter(|it| it.adding.is_empty() && it.under_replicated()) {
        let new = later.get(&*old.topic).and_then(|it| it.as_ref().ok()?.partition(old.index));
        if let Some(new) = new.filter(|new| new.replicas.len() <= old.replicas.len()) {
            old.clone_from(new);
        }
    }
}

fn by_topic(listed: Vec<OngoingTopicReassignment>) -> Reassignments {
    let moving = listed.into_iter().filter(|topic| !topic.partitions.is_empty());
    moving.map(|topic| (topic.name.clone(), targets(topic))).collect()
}

fn targets(topic: OngoingTopicReassignment) -> Assignment {
    let partitions = topic.partitions.into_iter().map(|partition| {
        let removing = partition.removing_replicas;
        let target = partition.replicas.into_iter().filter(|id| !removing.contains(id)).collect();
        (partition.partition_index, target)
    });
    partitions.collect()
}

#[cfg(test)]
mod tests {
    use barnabas_wire::Uuid;

    use super::*;

    #[test]
    fn move_between_two_reads_is_not_surplus_replica() {
        let partition = |index: i32, replicas: &[i32], leader: i32| Partition {
            topic: "t".into(),
            index,
            leader: Some(leader),
            replicas: replicas.to_vec(),
            isr: vec![leader],
            adding: Vec::new(),
        };
        // The move of partition 0 completes, and one of partition 1 starts.
        let mut first = [partition(0, &[2, 0], 0), partition(1, &[0, 1], 0)];
        let partitions = vec![partition(0, &[2], 2), partition(1, &[0, 2, 1], 0)];
        let later = TopicState { id: Uuid([7; 16]), partitions, internal: false };
        replace_completed(&mut first, &[("t".to_owned(), Ok(later))].into());
        assert_eq!(first, [partition(0, &[2], 2), partition(1, &[0, 1], 0)]);
    }
}
