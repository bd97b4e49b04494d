//! Renders consumer lag in the Prometheus text format.

use std::borrow::Cow;
use std::fmt::Write;

use super::{GroupLag, PartitionLag, TopicLag};

/// Size budget for per-partition series. Groups that do not fit get only sums.
const PARTITIONS_BYTES_MAX: usize = 24 << 20;

/// Size budget for all other series. Groups that do not fit are omitted.
const SUMS_BYTES_MAX: usize = 8 << 20;

/// The size of a series, excluding its label values.
const SERIES_BYTES: usize = 80;

pub(super) fn write(text: &mut String, groups: &[GroupLag]) {
    let summed = fitting(groups.iter(), SUMS_BYTES_MAX, sums_bytes);
    let collected = summed.iter().copied().filter(|group| !group.is_omitted);
    let detailed = fitting(collected, PARTITIONS_BYTES_MAX, partitions_bytes);
    by_partition(text, &detailed, "lag", "Records that a group has not read.", |it| it.lag);
    by_partition(text, &detailed, "current_offset", "The next offset that a group reads.", |it| {
        Some(it.offset)
    });
    by_topic(text, &summed, "lag_sum", "Records of a topic that a group has not read.", |it| {
        // Omit the sum if any partition's lag is unknown, or it would appear to shrink.
        it.partitions.iter().map(|partition| partition.lag).sum()
    });
    by_topic(text, &summed, "current_offset_sum", "Sum over the partitions of a topic.", |it| {
        Some(it.partitions.iter().map(|partition| partition.offset).sum())
    });
    by_topic(text, &summed, "lag_seconds", "Age of the oldest unread record in seconds.", |it| {
        it.age_ms.map(|ms| ms / 1_000)
    });
    let name = "uncommitted_partitions";
    write_header(text, name, "Subscribed partitions with records but no committed offset.");
    for group in &summed {
        let id = escaped(&group.group);
        for (topic, count) in &group.uncommitted {
            let Some(count) = count else { continue };
            let topic = escaped(topic);
            line(text, name, format_args!("consumergroup=\"{id}\",topic=\"{topic}\""), count);
        }
    }
    write_header(text, "members", "Members of a group.");
    for group in &summed {
        let name = escaped(&group.group);
        line(text, "members", format_args!("consumergroup=\"{name}\""), group.members);
    }
    write_header(
        text,
        "groups_without_partitions",
        "Groups whose per-partition series were omitted.",
    );
    let omitted = groups.len() - detailed.len();
    // Writing to a String does not fail, here and below.
    let _ = writeln!(text, "kafka_consumergroup_groups_without_partitions {omitted}");
}

/// Selects the groups that fit in `bytes_max`.
fn fitting<'a>(
    groups: impl Iterator<Item = &'a GroupLag>,
    bytes_max: usize,
    bytes: impl Fn(&GroupLag) -> usize,
) -> Vec<&'a GroupLag> {
    let mut remaining = bytes_max;
    let fits = |group: &&GroupLag| match remaining.checked_sub(bytes(group)) {
        Some(rest) => {
            remaining = rest;
            true
        }
        None => false,
    };
    groups.filter(fits).collect()
}

fn sums_bytes(group: &GroupLag) -> usize {
    let series = SERIES_BYTES + escaped(&group.group).len();
    let uncommitted: usize = group.uncommitted.keys().map(|topic| series + topic.len()).sum();
    series
        + uncommitted
        + group.topics.iter().map(|it| 3 * (series + it.topic.len())).sum::<usize>()
}

fn partitions_bytes(group: &GroupLag) -> usize {
    let series = SERIES_BYTES + escaped(&group.group).len();
    group.topics.iter().map(|it| 2 * it.partitions.len() * (series + it.topic.len())).sum()
}

fn by_partition(
    text: &mut String,
    groups: &[&GroupLag],
    name: &str,
    help: &str,
    value: impl Fn(&PartitionLag) -> Option<i64>,
) {
    write_header(text, name, help);
    for group in groups {
        let id = escaped(&group.group);
        for topic in &group.topics {
            let label = escaped(&topic.topic);
            for partition in &topic.partitions {
                let Some(value) = value(partition) else { continue };
                let number = partition.partition;
                line(
                    text,
                    name,
                    format_args!("consumergroup=\"{id}\",topic=\"{label}\",partition=\"{number}\""),
                    value,
                );
            }
        }
    }
}

fn by_topic(
    text: &mut String,
    groups: &[&GroupLag],
    name: &str,
    help: &str,
    value: impl Fn(&TopicLag) -> Option<i64>,
) {
    write_header(text, name, help);
    for group in groups {
        let id = escaped(&group.group);
        for topic in &group.topics {
            let Some(value) = value(topic) else { continue };
            let topic = escaped(&topic.topic);
            line(text, name, format_args!("consumergroup=\"{id}\",topic=\"{topic}\""), value);
        }
    }
}

fn write_header(text: &mut String, name: &str, help: &str) {
    let name = format!("kafka_consumergroup_{name}");
    let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} gauge");
}

fn line(
    text: &mut String,
    name: &str,
    labels: std::fmt::Arguments<'_>,
    value: impl std::fmt::Display,
) {
    let _ = writeln!(text, "kafka_consumergroup_{name}{{{labels}}} {value}");
}

/// Escapes a label value. Group ids may contain any characters.
fn escaped(value: &str) -> Cow<'_, str> {
    if !value.contains(['\\', '"', '\n']) {
        return Cow::Borrowed(value);
    }
    Cow::Owned(value.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(name: &str, partitions: i32) -> GroupLag {
        let partition = |partition| PartitionLag { partition, offset: 7, lag: Some(3) };
        let topic = TopicLag {
            topic: "t".to_owned(),
            partitions: (0..partitions).map(partition).collect(),
            age_ms: Some(61_500),
        };
        let (group, topics) = (name.to_owned(), vec![topic]);
        GroupLag { group, members: 2, topics, ..GroupLag::default() }
    }

    fn text(groups: &[GroupLag]) -> String {
        let mut text = String::new();
        write(&mut text, groups);
        text
    }

    #[test]
    fn names_match_kafka_exporter() {
        let mut unknown = group("new", 1);
        unknown.topics[0].partitions[0].lag = None;
        unknown.topics[0].age_ms = None;
        let text = text(&[group("g", 2), unknown]);
        let count_lines = |start: &str| text.lines().filter(|line| line.starts_with(start)).count();
        for expected in [
            "kafka_consumergroup_lag{consumergroup=\"g\",topic=\"t\",partition=\"1\"} 3",
            "kafka_consumergroup_current_offset{consumergroup=\"g\",topic=\"t\",partition=\"1\"} 7",
            "kafka_consumergroup_lag_sum{consumergroup=\"g\",topic=\"t\"} 6",
            "kafka_consumergroup_current_offset_sum{consumergroup=\"g\",topic=\"t\"} 14",
            "kafka_consumergroup_lag_seconds{consumergroup=\"g\",topic=\"t\"} 61",
            "kafka_consumergroup_members{consumergroup=\"new\"} 2",
            "kafka_consumergroup_groups_without_partitions 0",
        ] {
            assert!(text.lines().any(|line| line == expected), "{expected}");
        }
        assert_eq!(
            (count_lines("kafka_consumergroup_lag{"), count_lines("kafka_consumergroup_lag_sum{")),
            (2, 1)
        );
    }

    #[test]
    fn escapes_label_values() {
        let text = text(&[group("a\"} 1\nb\\", 0)]);
        let expected = r#"kafka_consumergroup_members{consumergroup="a\"} 1\nb\\"} 2"#;
        assert!(text.lines().any(|line| line == expected));
    }

    #[test]
    fn groups_above_the_limit_have_sums_only() {
        let long = "g".repeat(8_000);
        let text = text(&[group(&long, 2_000), group("small", 1)]);
        let has = |start: &str| text.lines().any(|line| line.starts_with(start));
        assert!(!has(&format!("kafka_consumergroup_lag{{consumergroup=\"{long}\"")));
        assert!(has(&format!("kafka_consumergroup_lag_sum{{consumergroup=\"{long}\"")));
        assert!(has("kafka_consumergroup_lag{consumergroup=\"small\""));
        assert!(has("kafka_consumergroup_groups_without_partitions 1"));
    }

    #[test]
    fn counts_omitted_groups() {
        let omitted = GroupLag { topics: Vec::new(), is_omitted: true, ..group("many", 0) };
        let text = text(&[group("g", 1), omitted]);
        for expected in [
            "kafka_consumergroup_members{consumergroup=\"many\"} 2",
            "kafka_consumergroup_groups_without_partitions 1",
        ] {
            assert!(text.lines().any(|line| line == expected), "{expected}");
        }
    }

    #[test]
    fn budget_uses_escaped_length() {
        let exceeds_budget = |name: &str| {
            let text = text(&[group(&name.repeat(8_000), 1_000)]);
            text.ends_with("kafka_consumergroup_groups_without_partitions 1\n")
        };
        assert!(!exceeds_budget("g"));
        assert!(exceeds_budget("\""), "escaping should double the length");
    }
}
