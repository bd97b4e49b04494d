//! One bounded Fetch request to one leader.

use std::time::Duration;

use barnabas_wire::VersionRange;
use barnabas_wire::api::fetch::{FetchPartition, FetchTopic, PartitionData};
use barnabas_wire::api::{FetchRequest, FetchResponse};
use futures::FutureExt;

use super::error::{Rejection, Result};
use super::{Client, Isolation, Partition};
use crate::{ExclusiveConnection, PeerAddress};

/// Later versions identify topics by ID.
const VERSIONS: VersionRange = VersionRange { min: 4, max: 12 };
/// Followers serve later versions (KIP-392).
const LEADER_VERSIONS: VersionRange = VersionRange { min: 4, max: 10 };

/// The partitions of a Fetch response, each with its own error code.
pub type FetchedPartitions = Vec<(Partition, PartitionData)>;

/// The bounds of a [`Client::fetch`]. A broker exceeds the sizes only for its first batch.
#[derive(Clone, Copy, Debug)]
pub struct FetchOptions {
    /// `isolation.level`.
    pub isolation: Isolation,
    /// `fetch.max.wait.ms`.
    pub wait: Duration,
    /// `fetch.max.bytes`.
    pub response_bytes: i32,
    /// `max.partition.fetch.bytes`.
    pub partition_bytes: i32,
    /// Overrides the client's request timeout.
    pub timeout: Option<Duration>,
    /// Whether a broker that has become a follower must reject the request.
    pub is_leader_only: bool,
}

impl FetchOptions {
    /// Options that do not wait, and let one partition fill the response.
    #[must_use]
    pub const fn new(isolation: Isolation, response_bytes: i32) -> Self {
        Self {
            isolation,
            wait: Duration::ZERO,
            response_bytes,
            partition_bytes: response_bytes,
            timeout: None,
            is_leader_only: false,
        }
    }

    const fn versions(&self) -> VersionRange {
        if self.is_leader_only { LEADER_VERSIONS } else { VERSIONS }
    }
}

impl Client {
    /// Fetches once from each offset. The broker fills the response in the order of `positions`.
    pub async fn fetch(
        &self,
        leader: &PeerAddress,
        positions: Vec<(Partition, i64)>,
        options: FetchOptions,
    ) -> Result<FetchedPartitions> {
        if positions.is_empty() {
            return Ok(Vec::new());
        }
        let timeout = options.timeout.unwrap_or(self.config.request_timeout);
        let (versions, request) = (options.versions(), request(&positions, options));
        let response = Box::pin(self.send_with_timeout(leader, versions, request, timeout)).await?;
        partitions(&positions, response)
    }

    /// Like [`Client::fetch`], on a connection from [`Client::exclusive`]. Dropping the future
    /// closes the connection, which ends the leader's wait. Also returns the time for which a quota
    /// throttles the connection.
    pub async fn fetch_on(
        &self,
        connection: &mut ExclusiveConnection,
        leader: &PeerAddress,
        positions: &[(Partition, i64)],
        options: FetchOptions,
    ) -> Result<(FetchedPartitions, Duration)> {
        // Notices if the leader has closed the connection since the last fetch.
        connection.idle().now_or_never();
        let timeout = options.timeout.unwrap_or(self.config.request_timeout);
        let request = request(positions, options);
        let response = Box::pin(connection.call(options.versions(), &request, timeout)).await;
        let response = response.map_err(|error| self.classify(leader, error, timeout))?;
        let throttle = Duration::from_millis(response.throttle_time_ms.try_into().unwrap_or(0));
        Ok((partitions(positions, response)?, throttle))
    }
}

fn partitions(
    positions: &[(Partition, i64)],
    response: FetchResponse,
) -> Result<FetchedPartitions> {
    let first_topic = positions.first().map_or("", |((topic, _), _)| topic);
    Rejection::check(first_topic, response.error_code, None)?;
    let mut fetched = Vec::new();
    for topic in response.responses {
        let key = |data: &PartitionData| (topic.topic.clone(), data.partition_index);
        fetched.extend(topic.partitions.into_iter().map(|data| (key(&data), data)));
    }
    Ok(fetched)
}

fn request(positions: &[(Partition, i64)], options: FetchOptions) -> FetchRequest {
    let topics = positions.chunk_by(|(a, _), (b, _)| a.0 == b.0).map(|of_topic| {
        let partitions = of_topic.iter().map(|((_, index), offset)| FetchPartition {
            partition: *index,
            fetch_offset: *offset,
            partition_max_bytes: options.partition_bytes,
            ..FetchPartition::default()
        });
        let ((topic, _), _) = &of_topic[0];
        FetchTopic { topic: topic.clone(), partitions: partitions.collect(), ..Default::default() }
    });
    FetchRequest {
        max_wait_ms: i32::try_from(options.wait.as_micros().div_ceil(1000)).unwrap_or(i32::MAX),
        min_bytes: 1,
        max_bytes: options.response_bytes,
        isolation_level: options.isolation.code(),
        topics: topics.collect(),
        ..FetchRequest::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_order_of_positions_and_rounds_wait_up() {
        let positions = [("u", 1), ("u", 2), ("t", 0), ("u", 0)];
        let positions = positions.map(|(topic, index)| ((topic.to_owned(), index), 7));
        let wait = Duration::from_micros(1);
        let request = request(
            &positions,
            FetchOptions { wait, ..FetchOptions::new(Isolation::Committed, 9) },
        );
        let topics = request.topics.iter().map(|it| (it.topic.as_str(), it.partitions.len()));
        assert_eq!(topics.collect::<Vec<_>>(), [("u", 2), ("t", 1), ("u", 1)]);
        assert_eq!(request.max_wait_ms, 1);
    }
}
