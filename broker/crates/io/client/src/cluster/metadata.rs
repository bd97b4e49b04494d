//! The brokers and topics of a cluster.

use std::collections::BTreeMap;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::metadata::{MetadataRequestTopic, MetadataResponseTopic};
use barnabas_wire::api::{MetadataRequest, MetadataResponse};

use super::error::{ClientError, Rejection, Result};
use crate::PeerAddress;

/// The topic of the operator's rollout probe, which has one unreplicated partition on each broker.
pub const PROBE_TOPIC: &str = "__barnabas_probe";
const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// A topic name and a partition index.
pub type Partition = (String, i32);

/// A snapshot of cluster metadata.
#[derive(Clone, Debug, Default)]
pub struct Metadata {
    /// The live brokers, by ID.
    pub brokers: BTreeMap<i32, PeerAddress>,
    /// The broker advertised as the controller.
    pub controller: Option<PeerAddress>,
    /// Topics by name, with partitions sorted by index. An entry may carry an error code instead.
    pub topics: BTreeMap<String, MetadataResponseTopic>,
}

impl From<MetadataResponse> for Metadata {
    fn from(response: MetadataResponse) -> Self {
        let broker = |id, host, number: i32| {
            Some((id, PeerAddress { id, host, port: u16::try_from(number).ok()? }))
        };
        let brokers = response.brokers.into_iter();
        let brokers: BTreeMap<i32, PeerAddress> =
            brokers.filter_map(|it| broker(it.node_id, it.host, it.port)).collect();
        let controller = brokers.get(&response.controller_id).cloned();
        let topics = response.topics.into_iter();
        let topics = topics.filter_map(|mut topic| {
            topic.partitions.sort_by_key(|partition| partition.partition_index);
            Some((topic.name.clone()?, topic))
        });
        Self { brokers, controller, topics: topics.collect() }
    }
}

impl Metadata {
    /// Returns a topic. Fails if it is missing or has an error code.
    pub fn topic(&self, name: &str) -> Result<&MetadataResponseTopic> {
        let Some(topic) = self.topics.get(name) else {
            let code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
            return Err(
                Rejection { resource: name.to_owned(), code, message: String::new() }.into()
            );
        };
        Rejection::check(name, topic.error_code, None)?;
        Ok(topic)
    }

    /// Returns the partitions of a topic. Fails like [`Metadata::topic`].
    pub fn partitions(&self, topic: &str) -> Result<Vec<Partition>> {
        let partitions = self.topic(topic)?.partitions.iter();
        Ok(partitions.map(|it| (topic.to_owned(), it.partition_index)).collect())
    }

    /// The partitions that have a leader.
    pub fn online_partitions(&self) -> impl Iterator<Item = Partition> {
        self.topics.iter().flat_map(move |(name, topic)| {
            let online =
                topic.partitions.iter().filter(move |it| self.brokers.contains_key(&it.leader_id));
            online.map(move |partition| (name.clone(), partition.partition_index))
        })
    }

    /// A warning if some groups have no coordinator. ListGroups omits those without an error.
    pub fn missing_coordinators(&self) -> Option<String> {
        let partitions = self.topics.get(OFFSETS_TOPIC)?.partitions.iter();
        let offline = partitions.filter(|it| !self.brokers.contains_key(&it.leader_id)).count();
        (offline > 0).then(|| {
            format!(
                "groups may be missing: {OFFSETS_TOPIC} has partitions without a leader ({offline})"
            )
        })
    }

    /// Returns the leader of a partition. A missing leader is a transient error.
    pub fn leader(&self, topic: &str, partition: i32) -> Result<&PeerAddress> {
        let partitions = &self.topic(topic)?.partitions;
        let at = partitions.binary_search_by_key(&partition, |it| it.partition_index);
        let found = at
            .ok()
            .and_then(|at| partitions.get(at))
            .ok_or_else(|| ClientError::UnknownPartition { topic: topic.to_owned(), partition })?;
        let leader = self.brokers.get(&found.leader_id);
        leader.ok_or_else(|| ClientError::no_leader(topic, partition))
    }

    /// Splits per-partition values by leader. Fails if any partition has no leader.
    pub fn group_by_leader<T: Clone>(
        &self,
        values: &BTreeMap<Partition, T>,
    ) -> Result<BTreeMap<&PeerAddress, BTreeMap<Partition, T>>> {
        let mut leaders: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
        for (partition, value) in values {
            let leader = self.leader(&partition.0, partition.1)?;
            leaders.entry(leader).or_default().insert(partition.clone(), value.clone());
        }
        Ok(leaders)
    }

    /// Returns a live broker.
    pub fn broker(&self, id: i32) -> Result<&PeerAddress> {
        let known = || self.brokers.keys().map(i32::to_string).collect::<Vec<_>>().join(", ");
        self.brokers.get(&id).ok_or_else(|| ClientError::UnknownBroker { id, known: known() })
    }
}

/// Builds a request for `topics`, or for all topics if `None`, that never creates a topic.
pub fn metadata_request(topics: Option<&[String]>) -> MetadataRequest {
    let topic = |name: &String| MetadataRequestTopic {
        name: Some(name.clone()),
        ..MetadataRequestTopic::default()
    };
    MetadataRequest {
        topics: topics.map(|names| names.iter().map(topic).collect()),
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    }
}

/// The last known partition leaders. Entries are invalidated when a request fails.
#[derive(Debug, Default)]
pub(super) struct LeaderCache {
    brokers: BTreeMap<i32, PeerAddress>,
    /// Leader IDs by topic and partition index.
    topics: BTreeMap<String, BTreeMap<i32, i32>>,
}

impl LeaderCache {
    pub(super) fn update(&mut self, metadata: &Metadata) {
        self.brokers.clone_from(&metadata.brokers);
        for (name, topic) in &metadata.topics {
            if topic.error_code.is_none() {
                let leaders = topic.partitions.iter().map(|it| (it.partition_index, it.leader_id));
                self.topics.insert(name.clone(), leaders.collect());
            }
        }
    }

    pub(super) fn get(&self, topic: &str, partition: i32) -> Option<PeerAddress> {
        self.brokers.get(self.topics.get(topic)?.get(&partition)?).cloned()
    }

    pub(super) fn invalidate(&mut self, topic: &str, partition: i32) {
        if let Some(leaders) = self.topics.get_mut(topic) {
            leaders.remove(&partition);
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use barnabas_wire::api::metadata::{MetadataResponseBroker, MetadataResponsePartition};

    use super::*;

    /// Metadata with broker 1, broker 2 (the controller) and a topic `t` with the given leaders.
    pub(crate) fn response(leaders: &[i32]) -> MetadataResponse {
        let broker = |node_id| MetadataResponseBroker {
            node_id,
            host: format!("b{node_id}"),
            port: 9092,
            ..MetadataResponseBroker::default()
        };
        let partition = |(partition_index, leader_id): (i32, &i32)| MetadataResponsePartition {
            partition_index,
            leader_id: *leader_id,
            ..MetadataResponsePartition::default()
        };
        let topic = MetadataResponseTopic {
            name: Some("t".to_owned()),
            partitions: (0..).zip(leaders).map(partition).collect(),
            ..MetadataResponseTopic::default()
        };
        MetadataResponse {
            brokers: vec![broker(1), broker(2)],
            controller_id: 2,
            topics: vec![topic],
            ..MetadataResponse::default()
        }
    }

    pub(crate) fn led_by(leaders: &[i32]) -> Metadata {
        response(leaders).into()
    }

    #[test]
    fn finds_leaders_of_unsorted_partitions() {
        let mut response = response(&[1, 2, 1]);
        response.topics[0].partitions.reverse();
        let metadata = Metadata::from(response);
        let leaders = [0, 1, 2].map(|index| metadata.leader("t", index).unwrap().id);
        assert_eq!(leaders, [1, 2, 1]);
    }

    #[test]
    fn reports_missing_resources() {
        let metadata = led_by(&[2, -1]);
        assert_eq!(metadata.leader("t", 0).unwrap().host, "b2");
        let error = |found: Result<&PeerAddress>| found.unwrap_err();
        assert!(error(metadata.leader("t", 1)).is_transient());
        assert!(error(metadata.leader("t", 2)).is_not_found());
        assert!(error(metadata.leader("u", 0)).is_not_found());
        assert!(error(metadata.broker(3)).to_string().ends_with("the ids are 1, 2"));
    }
}
