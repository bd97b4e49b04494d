//! ShareGroupStatePartitionMetadata (type 15): the partitions for which the share coordinator keeps
//! state.

use std::collections::BTreeMap;

use barnabas_wire::{Message, Uuid};

use crate::assignment::Partitions;
use crate::share_states::ShareStates;

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct StatesValue {
    pub initializing_topics: Vec<TopicPartitionsInfo>,
    pub initialized_topics: Vec<TopicPartitionsInfo>,
    pub deleting_topics: Vec<TopicInfo>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct TopicPartitionsInfo {
    pub topic_id: Uuid,
    pub topic_name: String,
    pub partitions: Vec<i32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct TopicInfo {
    pub topic_id: Uuid,
    pub topic_name: String,
}

impl From<StatesValue> for ShareStates {
    fn from(value: StatesValue) -> Self {
        let mut names = BTreeMap::new();
        let mut partitions = |topics: Vec<TopicPartitionsInfo>| {
            let mut partitions = Partitions::new();
            for topic in topics.into_iter().filter(|topic| !topic.partitions.is_empty()) {
                names.insert(topic.topic_id, topic.topic_name);
                partitions.entry(topic.topic_id).or_default().extend(topic.partitions);
            }
            partitions
        };
        let initializing = partitions(value.initializing_topics);
        let initialized = partitions(value.initialized_topics);
        let deleting = value.deleting_topics.iter().map(|topic| topic.topic_id).collect();
        names.extend(value.deleting_topics.into_iter().map(|it| (it.topic_id, it.topic_name)));
        Self { names, initializing, initialized, deleting }
    }
}

impl From<&ShareStates> for StatesValue {
    fn from(states: &ShareStates) -> Self {
        let name = |topic: &Uuid| states.names.get(topic).cloned().unwrap_or_default();
        let topics = |partitions: &Partitions| {
            let topics = partitions.iter().map(|(topic, numbers)| TopicPartitionsInfo {
                topic_id: *topic,
                topic_name: name(topic),
                partitions: numbers.iter().copied().collect(),
            });
            topics.collect()
        };
        let deleting = states.deleting.iter();
        let deleting = deleting.map(|id| TopicInfo { topic_id: *id, topic_name: name(id) });
        Self {
            initializing_topics: topics(&states.initializing),
            initialized_topics: topics(&states.initialized),
            deleting_topics: deleting.collect(),
        }
    }
}
