//! Joined topics need equal partition counts (`CopartitionedTopicsEnforcer`). Repartition topics
//! are adjusted unless the application fixes their count.

use std::collections::BTreeMap;

use barnabas_wire::api::streams_group_heartbeat::{CopartitionGroup, Subtopology};

use super::{PartitionCounts, ResolveError};
use crate::error::GroupError;
use crate::streams::status::Code;

const UNKNOWN_TOPIC: GroupError =
    GroupError::InvalidTopology("a copartition group refers to a topic outside its subtopology");

/// A topic in a copartition group.
struct CopartitionedTopic<'a> {
    name: &'a str,
    partitions: i32,
    is_flexible: bool,
}

/// Sets the partition count of each repartition topic to that of its copartition group.
pub(super) fn enforce<'a>(
    subtopologies: &'a [Subtopology],
    counts: &mut PartitionCounts<'a>,
) -> Result<(), ResolveError> {
    for subtopology in subtopologies {
        for group in &subtopology.copartition_groups {
            let topics = copartitioned_topics(subtopology, group, counts)?;
            let Some(partitions) = common_partition_count(&topics)? else { continue };
            for topic in topics.iter().filter(|topic| topic.is_flexible) {
                counts.derived.insert(topic.name, partitions);
            }
        }
    }
    Ok(())
}

fn copartitioned_topics<'a>(
    subtopology: &'a Subtopology,
    group: &CopartitionGroup,
    counts: &PartitionCounts<'_>,
) -> Result<Vec<CopartitionedTopic<'a>>, GroupError> {
    let at = |index: i16| usize::try_from(index).unwrap_or(usize::MAX);
    let external = group.source_topics.iter().map(|index| {
        let name = subtopology.source_topics.get(at(*index))?;
        Some((name.as_str(), false))
    });
    let internal = group.repartition_source_topics.iter().map(|index| {
        let topic = subtopology.repartition_source_topics.get(at(*index))?;
        Some((topic.name.as_str(), topic.partitions == 0))
    });
    let topics = external.chain(internal).map(|topic| {
        let (name, is_flexible) = topic?;
        Some(CopartitionedTopic { name, partitions: counts.get(name)?, is_flexible })
    });
    topics.collect::<Option<_>>().ok_or(UNKNOWN_TOPIC)
}

/// The group's partition count: that of its fixed topics, or the largest if all are flexible.
fn common_partition_count(topics: &[CopartitionedTopic<'_>]) -> Result<Option<i32>, ResolveError> {
    let fixed: BTreeMap<&str, i32> = topics
        .iter()
        .filter(|topic| !topic.is_flexible)
        .map(|topic| (topic.name, topic.partitions))
        .collect();
    let Some(expected) = fixed.values().next().copied() else {
        return Ok(topics.iter().map(|topic| topic.partitions).max());
    };
    if fixed.values().all(|partitions| *partitions == expected) {
        return Ok(Some(expected));
    }
    let entries = fixed.iter().map(|(topic, partitions)| format!("{topic}={partitions}"));
    let entries: Vec<String> = entries.collect();
    let detail = format!(
        "Following topics do not have the same number of partitions: [{{{}}}]",
        entries.join(", ")
    );
    Err(ResolveError::Topics(Code::IncorrectlyPartitionedTopics.with_detail(detail)))
}
