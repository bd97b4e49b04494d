//! Requests that only ask. Each thing that they name has an answer, whether there is such a thing
//! or not.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::ApiKey;
use futures::future::join_all;

use super::portions::portions;

/// The longest such request, bytes: the shortest answer takes many times the memory of a name.
const QUESTION_MAX_BYTES: usize = 16 << 20;

/// How long a request of an API may be, beside what is allowed to all.
pub(super) fn max_bytes(key: ApiKey) -> usize {
    if only_asks(key) { QUESTION_MAX_BYTES } else { usize::MAX }
}

/// Whether a frame is such a request, and not too long to be answered.
pub(super) fn is_question(frame: &[u8]) -> bool {
    key_of(frame).is_some_and(only_asks) && frame.len() <= QUESTION_MAX_BYTES
}

pub(super) fn key_of(frame: &[u8]) -> Option<ApiKey> {
    frame.first_chunk().and_then(|key| ApiKey::try_from(i16::from_be_bytes(*key)).ok())
}

pub(super) fn only_asks(key: ApiKey) -> bool {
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

/// What a request names, each once: the description of a single thing may be long.
pub(super) fn once(named: Vec<String>) -> impl Iterator<Item = String> {
    let mut seen = BTreeSet::new();
    named.into_iter().filter(move |name| seen.insert(name.clone()))
}

/// The answers to what a request asks about each thing, one for each. `name` says which thing that
/// is, and `add` takes what the request asks about the same thing further on.
pub(super) async fn answer_each<T, A: Future>(
    asked: Vec<T>,
    name: fn(&T) -> &str,
    add: fn(&mut T, T),
    answer: impl Fn(T) -> A,
) -> Vec<A::Output> {
    let asked = together(asked, name, add);
    let mut answers = Vec::with_capacity(asked.len());
    for some in portions(asked) {
        // Side by side: each may have to wait for other brokers.
        answers.extend(join_all(some.into_iter().map(&answer)).await);
    }
    answers
}

/// What a request asks about each thing, with what it asks about the same thing further on.
fn together<T>(asked: Vec<T>, name: fn(&T) -> &str, add: fn(&mut T, T)) -> Vec<T> {
    let mut places = BTreeMap::new();
    let mut all: Vec<T> = Vec::new();
    for one in asked {
        let place = *places.entry(name(&one).to_owned()).or_insert(all.len());
        match all.get_mut(place) {
            Some(known) => add(known, one),
            None => all.push(one),
        }
    }
    all
}

/// Adds topics to those that are asked about. `None` stands for all.
pub(super) fn add_topics<T>(asked: &mut Option<Vec<T>>, more: Option<Vec<T>>) {
    *asked = asked.take().zip(more).map(|(mut asked, more)| {
        asked.extend(more);
        asked
    });
}

/// The partitions that a request has named so far.
#[derive(Debug, Default)]
pub(super) struct Named(BTreeMap<String, BTreeSet<i32>>);

impl Named {
    /// Leaves out the partitions of a topic that the request has named before.
    pub(super) fn keep_new(&mut self, topic: &str, partitions: &mut Vec<i32>) {
        let seen = self.0.entry(topic.to_owned()).or_default();
        partitions.retain(|partition| seen.insert(*partition));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_named_again_is_left_out() {
        let names = ["b", "a", "b"].map(str::to_owned).to_vec();
        assert!(once(names).eq(["b", "a"]));
        let mut named = Named::default();
        let mut keep_new = |topic: &str, partitions: &[i32]| {
            let mut partitions = partitions.to_vec();
            named.keep_new(topic, &mut partitions);
            partitions
        };
        assert_eq!(keep_new("a", &[1, 0, 1]), [1, 0]);
        assert_eq!(keep_new("b", &[1]), [1]);
        assert_eq!(keep_new("a", &[0, 2]), [2]);
    }

    #[test]
    fn what_is_asked_about_the_same_group_comes_together() {
        let asked =
            |group: &str, topics: Option<&[i32]>| (group.to_owned(), topics.map(<[i32]>::to_vec));
        let groups = vec![
            asked("a", Some(&[1])),
            asked("b", Some(&[2])),
            asked("a", Some(&[3])),
            asked("b", None),
            asked("b", Some(&[4])),
        ];
        let found = together(
            groups,
            |(group, _)| group,
            |known, more| {
                add_topics(&mut known.1, more.1);
            },
        );
        assert_eq!(found, [asked("a", Some(&[1, 3])), asked("b", None)]);
    }
}
