//! Where partitions begin and end, and where a time is in them.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::api::ListOffsetsRequest;
use barnabas_wire::api::list_offsets::{ListOffsetsPartition, ListOffsetsTopic};
use futures::future::try_join_all;

use super::error::{ClientError, Rejection, Result};
use super::{Client, Metadata, Partition, retry};
use crate::PeerAddress;

/// The timestamp that stands for the end of a log.
pub const LATEST: i64 = -1;
/// The timestamp that stands for the beginning of a log.
pub const EARLIEST: i64 = -2;

/// Which records of transactions a reader gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// All.
    Uncommitted,
    /// Those of committed transactions.
    Committed,
}

impl Isolation {
    /// The number in requests.
    pub fn code(self) -> i8 {
        match self {
            Self::Uncommitted => 0,
            Self::Committed => 1,
        }
    }
}

impl Client {
    /// The offsets of timestamps, ms, or of [`LATEST`] and [`EARLIEST`]. A time after the last
    /// record has the offset -1.
    pub async fn offsets(
        &self,
        metadata: &Metadata,
        wanted: &BTreeMap<Partition, i64>,
        isolation: Isolation,
    ) -> Result<BTreeMap<Partition, i64>> {
        let topics: BTreeSet<&String> = wanted.keys().map(|(topic, _)| topic).collect();
        let topics: Vec<String> = topics.into_iter().cloned().collect();
        let mut is_first = true;
        retry(ClientError::is_transient, || {
            let (is_first, topics) = (std::mem::take(&mut is_first), &topics);
            async move {
                if is_first {
                    return self.offsets_at_leaders(metadata, wanted, isolation).await;
                }
                // Others may lead by now.
                let metadata = self.metadata(Some(topics)).await?;
                self.offsets_at_leaders(&metadata, wanted, isolation).await
            }
        })
        .await
    }

    async fn offsets_at_leaders(
        &self,
        metadata: &Metadata,
        wanted: &BTreeMap<Partition, i64>,
        isolation: Isolation,
    ) -> Result<BTreeMap<Partition, i64>> {
        let questions = questions(metadata, wanted, isolation, self.config.operation_timeout_ms)?;
        let answers = questions.into_iter().map(|(to, request)| self.send(to, request));
        let mut found = BTreeMap::new();
        for topic in try_join_all(answers).await?.into_iter().flat_map(|answer| answer.topics) {
            for partition in topic.partitions {
                let index = partition.partition_index;
                let what = format!("{}-{index}", topic.name);
                let checked = Rejection::check(what, partition.error_code, None);
                checked.map_err(Rejection::by_leader)?;
                found.insert((topic.name.clone(), index), partition.offset);
            }
        }
        Ok(found)
    }
}

/// One request for each leader.
fn questions<'a>(
    metadata: &'a Metadata,
    wanted: &BTreeMap<Partition, i64>,
    isolation: Isolation,
    timeout_ms: i32,
) -> Result<Vec<(&'a PeerAddress, ListOffsetsRequest)>> {
    let mut leaders: BTreeMap<&PeerAddress, BTreeMap<&str, Vec<ListOffsetsPartition>>> =
        BTreeMap::new();
    for ((topic, index), timestamp) in wanted {
        let partition = ListOffsetsPartition {
            partition_index: *index,
            timestamp: *timestamp,
            ..ListOffsetsPartition::default()
        };
        let topics = leaders.entry(metadata.leader(topic, *index)?).or_default();
        topics.entry(topic.as_str()).or_default().push(partition);
    }
    let request = |topics: BTreeMap<&str, Vec<ListOffsetsPartition>>| ListOffsetsRequest {
        replica_id: -1,
        isolation_level: isolation.code(),
        topics: topics
            .into_iter()
            .map(|(name, partitions)| ListOffsetsTopic { name: name.to_owned(), partitions })
            .collect(),
        timeout_ms,
    };
    Ok(leaders.into_iter().map(|(leader, topics)| (leader, request(topics))).collect())
}

#[cfg(test)]
mod tests {
    use super::super::metadata::tests::led_by;
    use super::*;

    #[test]
    fn each_leader_is_asked_once_for_all_that_it_leads() {
        let metadata = led_by(&[1, 2, 1]);
        let wanted = (0..3).map(|index| (("t".to_owned(), index), LATEST)).collect();
        let questions = questions(&metadata, &wanted, Isolation::Committed, 0).unwrap();
        let asked: Vec<(i32, Vec<i32>)> = questions
            .iter()
            .map(|(to, request)| {
                let partitions = request.topics[0].partitions.iter();
                (to.id, partitions.map(|partition| partition.partition_index).collect())
            })
            .collect();
        assert_eq!(asked, [(1, vec![0, 2]), (2, vec![1])]);
    }
}
