//! Size limits and deduplication for read-only requests, which return an entry for every requested
//! item, even a nonexistent one.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::ApiKey;
use futures::future::join_all;

use super::chunks::chunks;

/// Maximum size of a read-only request. Even the smallest response entry takes many times the
/// memory of its name.
pub(super) const QUERY_MAX_BYTES: usize = 16 << 20;

/// The API's request size limit, in addition to the global limit.
pub(super) fn max_bytes(key: ApiKey) -> usize {
    if is_read_only(key) { QUERY_MAX_BYTES } else { usize::MAX }
}

pub(super) fn key_of(frame: &[u8]) -> Option<ApiKey> {
    frame.first_chunk().and_then(|key| ApiKey::try_from(i16::from_be_bytes(*key)).ok())
}

pub(super) fn is_read_only(key: ApiKey) -> bool {
    matches!(
        key,
        ApiKey::ConsumerGroupDescribe
            | ApiKey::DescribeAcls
            | ApiKey::DescribeClientQuotas
            | ApiKey::DescribeCluster
            | ApiKey::DescribeConfigs
            | ApiKey::DescribeDelegationToken
            | ApiKey::DescribeGroups
            | ApiKey::DescribeLogDirs
            | ApiKey::DescribeProducers
            | ApiKey::DescribeQuorum
            | ApiKey::DescribeShareGroupOffsets
            | ApiKey::DescribeTopicPartitions
            | ApiKey::DescribeTransactions
            | ApiKey::DescribeUserScramCredentials
            | ApiKey::FindCoordinator
            | ApiKey::ListConfigResources
            | ApiKey::ListGroups
            | ApiKey::ListOffsets
            | ApiKey::ListPartitionReassignments
            | ApiKey::ListTransactions
            | ApiKey::Metadata
            | ApiKey::OffsetFetch
            | ApiKey::OffsetForLeaderEpoch
            | ApiKey::ShareGroupDescribe
            | ApiKey::StreamsGroupDescribe
    )
}

/// Deduplicates names, because a single description may be large.
pub(super) fn distinct(names: Vec<String>) -> impl Iterator<Item = String> {
    let mut seen = BTreeSet::new();
    names.into_iter().filter(move |name| seen.insert(name.clone()))
}

/// Returns one response per distinct `name`. `add` merges duplicate entries.
pub(super) async fn respond_to_each<T, A: Future>(
    requested: Vec<T>,
    name: fn(&T) -> &str,
    add: fn(&mut T, T),
    respond: impl Fn(T) -> A,
) -> Vec<A::Output> {
    let requested = merge_duplicates(requested, name, add);
    let mut responses = Vec::with_capacity(requested.len());
    for chunk in chunks(requested) {
        // Run concurrently, since each may wait for other brokers.
        responses.extend(join_all(chunk.into_iter().map(&respond)).await);
    }
    responses
}

/// Merges entries with the same name into the first of them.
fn merge_duplicates<T>(requested: Vec<T>, name: fn(&T) -> &str, add: fn(&mut T, T)) -> Vec<T> {
    let mut indexes = BTreeMap::new();
    let mut all: Vec<T> = Vec::new();
    for entry in requested {
        let index = *indexes.entry(name(&entry).to_owned()).or_insert(all.len());
        match all.get_mut(index) {
            Some(existing) => add(existing, entry),
            None => all.push(entry),
        }
    }
    all
}

/// Merges two topic selections. `None` selects all topics.
pub(super) fn add_topics<T>(requested: &mut Option<Vec<T>>, more: Option<Vec<T>>) {
    *requested = requested.take().zip(more).map(|(mut requested, more)| {
        requested.extend(more);
        requested
    });
}

/// The partitions seen so far in a request.
#[derive(Debug, Default)]
pub(super) struct SeenPartitions(BTreeMap<String, BTreeSet<i32>>);

impl SeenPartitions {
    /// Removes partitions that occurred earlier in the request.
    pub(super) fn keep_new(&mut self, topic: &str, partitions: &mut Vec<i32>) {
        let seen = self.0.entry(topic.to_owned()).or_default();
        partitions.retain(|partition| seen.insert(*partition));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removes_duplicates() {
        let names = ["b", "a", "b"].map(str::to_owned).to_vec();
        assert!(distinct(names).eq(["b", "a"]));
        let mut seen = SeenPartitions::default();
        let mut keep_new = |topic: &str, partitions: &[i32]| {
            let mut partitions = partitions.to_vec();
            seen.keep_new(topic, &mut partitions);
            partitions
        };
        assert_eq!(keep_new("a", &[1, 0, 1]), [1, 0]);
        assert_eq!(keep_new("b", &[1]), [1]);
        assert_eq!(keep_new("a", &[0, 2]), [2]);
    }

    #[test]
    fn merges_entries_for_the_same_group() {
        let requested =
            |group: &str, topics: Option<&[i32]>| (group.to_owned(), topics.map(<[i32]>::to_vec));
        let groups = vec![
            requested("a", Some(&[1])),
            requested("b", Some(&[2])),
            requested("a", Some(&[3])),
            requested("b", None),
            requested("b", Some(&[4])),
        ];
        let found = merge_duplicates(
            groups,
            |(group, _)| group,
            |existing, more| {
                add_topics(&mut existing.1, more.1);
            },
        );
        assert_eq!(found, [requested("a", Some(&[1, 3])), requested("b", None)]);
    }
}
