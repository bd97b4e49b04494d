//! Partition counts of repartition topics (`RepartitionTopics`). Unless the application sets the
//! count, it is that of the largest source of the writing subtopology.

use std::collections::{BTreeMap, VecDeque};

use barnabas_wire::api::streams_group_heartbeat::Subtopology;

use super::PartitionCounts;
use crate::error::GroupError;

const CYCLE: GroupError =
    GroupError::InvalidTopology("the partition counts of repartition topics form a cycle");
const NO_WRITER: GroupError =
    GroupError::InvalidTopology("no subtopology writes to a repartition source topic");

/// Derives the partition count of each repartition topic. The source topics must exist.
pub(super) fn partitions<'a>(
    subtopologies: &'a [Subtopology],
    counts: &PartitionCounts<'_>,
) -> Result<BTreeMap<&'a str, i32>, GroupError> {
    let mut derived = BTreeMap::<&str, i32>::new();
    let mut readers = BTreeMap::<&str, Vec<usize>>::new();
    for (index, subtopology) in subtopologies.iter().enumerate() {
        for topic in &subtopology.repartition_source_topics {
            readers.entry(&topic.name).or_default().push(index);
            if topic.partitions != 0 {
                derived.insert(&topic.name, topic.partitions);
            }
        }
    }
    // Process subtopologies once all their source counts are known. In a cycle, start with any
    // subtopology that has one known source.
    let unresolved = |subtopology: &Subtopology| {
        let topics = subtopology.repartition_source_topics.iter();
        topics.filter(|topic| !derived.contains_key(topic.name.as_str())).count()
    };
    let mut missing: Vec<usize> = subtopologies.iter().map(unresolved).collect();
    let (mut ready, mut blocked): (VecDeque<usize>, VecDeque<usize>) =
        (0..subtopologies.len()).partition(|index| missing[*index] == 0);
    let mut done = vec![false; subtopologies.len()];
    while let Some(index) = ready.pop_front().or_else(|| blocked.pop_front()) {
        let subtopology = &subtopologies[index];
        if done[index] {
            continue;
        }
        let Some(count) = largest_source(subtopology, &derived, counts) else { continue };
        done[index] = true;
        for sink in &subtopology.repartition_sink_topics {
            if derived.contains_key(sink.as_str()) {
                continue;
            }
            derived.insert(sink, count);
            for reader in readers.get(sink.as_str()).into_iter().flatten() {
                missing[*reader] -= 1;
                let queue = if missing[*reader] == 0 { &mut ready } else { &mut blocked };
                queue.push_back(*reader);
            }
        }
    }
    let mut sinks = subtopologies.iter().flat_map(|it| &it.repartition_sink_topics);
    if !sinks.all(|topic| derived.contains_key(topic.as_str())) {
        return Err(CYCLE);
    }
    if !readers.keys().all(|topic| derived.contains_key(topic)) {
        return Err(NO_WRITER);
    }
    Ok(derived)
}

fn largest_source(
    subtopology: &Subtopology,
    derived: &BTreeMap<&str, i32>,
    counts: &PartitionCounts<'_>,
) -> Option<i32> {
    let internal = subtopology.repartition_source_topics.iter();
    let internal = internal.filter_map(|topic| derived.get(topic.name.as_str()).copied());
    let external = subtopology.source_topics.iter().filter_map(|topic| counts.get(topic));
    internal.chain(external).max()
}
