//! Checks the source's identity, and finds its leaders in the metadata of several brokers.

use std::collections::BTreeMap;

use barnabas_metadata::link::{Problem, Reason};
use barnabas_wire::api::metadata::{MetadataResponse, MetadataResponseTopic};
use barnabas_wire::{ErrorCode, Uuid};

/// The leader of a source partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SourceLeader {
    /// The broker id; -1 during an election.
    pub broker: i32,
    /// The leader epoch.
    pub epoch: i32,
    /// Whether every surveyed broker names this leader and epoch.
    pub is_unanimous: bool,
}

/// The topic metadata of several source brokers, any of which may be stale.
#[derive(Debug, Default)]
pub struct Survey {
    topics: BTreeMap<String, Vec<MetadataResponseTopic>>,
}

impl Survey {
    /// Adds one broker's topics.
    pub fn add(&mut self, topics: BTreeMap<String, MetadataResponseTopic>) {
        for (name, mut topic) in topics {
            topic.partitions.sort_by_key(|partition| partition.partition_index);
            self.topics.entry(name).or_default().push(topic);
        }
    }

    /// The leader with the highest epoch, among the brokers that know the topic by its pinned id.
    ///
    /// # Errors
    ///
    /// Fails if no broker knows the partition.
    pub fn leader(&self, name: &str, id: Uuid, partition: i32) -> Result<SourceLeader, Problem> {
        let views = self.topics.get(name).map_or_default(Vec::as_slice);
        let leaders = views.iter().map(|topic| {
            check_topic(name, id, Some(topic)).ok()?;
            let at = topic.partitions.binary_search_by_key(&partition, |it| it.partition_index);
            topic.partitions.get(at.ok()?).map(|it| (it.leader_epoch, it.leader_id))
        });
        let leaders: Vec<Option<(i32, i32)>> = leaders.collect();
        let Some(&(epoch, broker)) = leaders.iter().flatten().max() else {
            check_topic(name, id, views.first())?;
            return Err(rejection(name, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
        };
        let is_unanimous = leaders.iter().all(|leader| *leader == Some((epoch, broker)));
        Ok(SourceLeader { broker, epoch, is_unanimous })
    }
}

/// Fails unless the response comes from the pinned cluster.
pub fn check_cluster(pinned: &str, response: &MetadataResponse) -> Result<(), Problem> {
    let found = response.cluster_id.as_deref().unwrap_or("none");
    if found == pinned {
        return Ok(());
    }
    let message = format!(
        "A source broker has cluster id {found:.64} instead of {pinned}. Check the bootstrap \
         addresses and the source's advertised listeners."
    );
    Err(Problem { reason: Reason::SourceClusterChanged, subject: String::new(), message })
}

/// Fails unless the topic exists with the pinned id. A zero id matches any topic.
pub fn check_topic(
    name: &str,
    pinned: Uuid,
    found: Option<&MetadataResponseTopic>,
) -> Result<(), Problem> {
    let code = match found {
        None => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        Some(topic) if topic.error_code != ErrorCode::NONE => topic.error_code,
        Some(topic) if pinned.is_zero() || topic.topic_id == pinned => return Ok(()),
        Some(_) => ErrorCode::INCONSISTENT_TOPIC_ID,
    };
    Err(rejection(name, code))
}

/// Describes an error code of the source as a transient problem of a topic.
#[must_use]
pub fn rejection(topic: &str, code: ErrorCode) -> Problem {
    let (reason, advice) = match code {
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => (
            Reason::SourceAccessDenied,
            "Allow the link's user Read and DescribeConfigs on the source topic",
        ),
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        | ErrorCode::UNKNOWN_TOPIC_ID
        | ErrorCode::INCONSISTENT_TOPIC_ID => {
            (Reason::SourceTopicMissing, "Check whether the source topic was deleted")
        }
        ErrorCode::OFFSET_OUT_OF_RANGE => (
            Reason::SourceUnreachable,
            "Check that all source brokers are reachable, and can read their tiered storage",
        ),
        ErrorCode::REPLICA_NOT_AVAILABLE => (
            Reason::SourceUnreachable,
            "Check that replica.selector.class lets consumers without a rack read from leaders",
        ),
        _ => (Reason::SourceUnreachable, "Check the leaders of the source topic"),
    };
    let message = format!("Cannot fetch {topic} from the source: {code}. {advice}.");
    Problem { reason, subject: topic.to_owned(), message }
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::metadata::MetadataResponsePartition;

    use super::*;

    const PINNED: Uuid = Uuid([7; 16]);

    fn leader(views: &[(Uuid, i32, i32)]) -> Result<(i32, bool), Reason> {
        let mut survey = Survey::default();
        for &(topic_id, leader_id, leader_epoch) in views {
            let partitions =
                vec![MetadataResponsePartition { leader_id, leader_epoch, ..Default::default() }];
            let topic = MetadataResponseTopic { topic_id, partitions, ..Default::default() };
            survey.add(BTreeMap::from([("t".to_owned(), topic)]));
        }
        survey.leader("t", PINNED, 0).map(|it| (it.broker, it.is_unanimous)).map_err(|it| it.reason)
    }

    #[test]
    fn prefers_highest_epoch_of_pinned_topic() {
        assert_eq!(leader(&[(PINNED, 1, 5), (PINNED, 1, 5)]), Ok((1, true)));
        assert_eq!(leader(&[(PINNED, 1, 5), (PINNED, 2, 4)]), Ok((1, false)));
        assert_eq!(leader(&[(Uuid::ONE, 2, 9), (PINNED, 1, 5)]), Ok((1, false)));
        assert_eq!(leader(&[(Uuid::ONE, 2, 9)]), Err(Reason::SourceTopicMissing));
    }

    #[test]
    fn rejects_other_clusters() {
        let response = MetadataResponse { cluster_id: Some("a".to_owned()), ..Default::default() };
        assert_eq!(check_cluster("a", &response), Ok(()));
        assert!(check_cluster("b", &response).is_err());
        assert!(check_cluster("a", &MetadataResponse::default()).is_err());
    }
}
