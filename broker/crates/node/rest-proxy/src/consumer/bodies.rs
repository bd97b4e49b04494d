//! The bodies of requests to a consumer instance.

use std::collections::BTreeMap;

use barnabas_client::cluster::{CommittedOffset, Partition, Subscription};
use barnabas_http_api::{ApiError, ApiRequest};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::positions::Offsets;
use crate::error::{ILLEGAL_STATE, Result, invalid};
use crate::format::require_json;
use crate::time;

/// Also bounds the subscription or manual assignment that an instance keeps in memory.
const BODY_BYTES_MAX: usize = 256 << 10;
/// The limit of a string in the Kafka protocol.
const STRING_BYTES_MAX: usize = i16::MAX as usize;

pub(super) fn optional<T: DeserializeOwned>(request: &ApiRequest) -> Result<Option<T>> {
    if request.body.len() > BODY_BYTES_MAX {
        let message = format!("A consumer request may have {} KiB.", BODY_BYTES_MAX >> 10);
        return Err(ApiError::new(413, message));
    }
    if request.body.trim_ascii().is_empty() {
        return Ok(None);
    }
    require_json(request)?;
    request.json()
}

pub(super) fn required<T: DeserializeOwned>(request: &ApiRequest) -> Result<T> {
    optional(request)?.ok_or_else(|| invalid("This request needs a JSON body."))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Subscribe {
    topics: Option<Vec<String>>,
    topic_pattern: Option<String>,
}

impl Subscribe {
    /// An empty list of topics unsubscribes.
    pub(super) fn subscription(self) -> Result<Option<Subscription>> {
        match (self.topics, self.topic_pattern) {
            (Some(topics), None) => {
                Ok((!topics.is_empty()).then_some(Subscription::Topics(topics)))
            }
            (None, Some(pattern)) if !pattern.is_empty() => {
                Ok(Some(Subscription::Pattern(kafka_string("topic_pattern", pattern)?)))
            }
            (None, _) => Err(invalid("Set 'topics' or 'topic_pattern'.")),
            (Some(_), Some(_)) => {
                Err(ApiError::new(ILLEGAL_STATE, "Set only one of 'topics' and 'topic_pattern'."))
            }
        }
    }
}

#[derive(Deserialize)]
pub(super) struct Partitions {
    partitions: Vec<TopicPartition>,
}

#[derive(Deserialize, Serialize)]
pub(super) struct TopicPartition {
    pub topic: String,
    pub partition: i32,
}

impl Partitions {
    pub(super) fn into_vec(self) -> Vec<Partition> {
        self.partitions.into_iter().map(|it| (it.topic, it.partition)).collect()
    }
}

#[derive(Deserialize, Serialize)]
pub(super) struct PartitionOffset {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
    pub metadata: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Commit {
    offsets: Option<Vec<PartitionOffset>>,
}

impl Commit {
    /// The request names the last processed records, whereas Kafka stores the offsets after them.
    pub(super) fn offsets(self) -> Result<Option<BTreeMap<Partition, CommittedOffset>>> {
        let convert = |it: PartitionOffset| {
            let offset = it.offset.checked_add(1).filter(|offset| *offset >= 0);
            let offset = offset.ok_or_else(|| invalid("'offset' is out of range."))?;
            let metadata = kafka_string("metadata", it.metadata.unwrap_or_default())?;
            Ok(((it.topic, it.partition), CommittedOffset { offset, metadata }))
        };
        self.offsets.map(|offsets| offsets.into_iter().map(convert).collect()).transpose()
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Seek {
    offsets: Option<Vec<PartitionOffset>>,
    timestamps: Option<Vec<PartitionTime>>,
}

#[derive(Deserialize)]
struct PartitionTime {
    topic: String,
    partition: i32,
    timestamp: Value,
}

impl Seek {
    /// Returns the offsets and the timestamps.
    pub(super) fn targets(self) -> Result<(Offsets, Offsets)> {
        let offsets = self.offsets.into_iter().flatten().map(|it| match it.offset {
            0.. => Ok(((it.topic, it.partition), it.offset)),
            _ => Err(invalid("'offset' must not be negative.")),
        });
        let timestamps = self.timestamps.into_iter().flatten().map(|it| {
            let text =
                it.timestamp.as_str().map_or_else(|| it.timestamp.to_string(), str::to_owned);
            let error = || invalid(format!("'timestamp' must be {}.", time::EXPECTED));
            Ok(((it.topic, it.partition), time::parse_ms(&text).ok_or_else(error)?))
        });
        Ok((offsets.collect::<Result<_>>()?, timestamps.collect::<Result<_>>()?))
    }
}

fn kafka_string(name: &str, text: String) -> Result<String> {
    if text.len() > STRING_BYTES_MAX {
        return Err(invalid(format!("'{name}' is longer than {STRING_BYTES_MAX} bytes.")));
    }
    Ok(text)
}
