//! Turns the counts of a verification into results and a report. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::link::LinkedTopic;
use barnabas_wire::Uuid;
use serde_json::json;

use super::comparison::{GroupPosition, RecordRange, SOURCE, TARGET, Tally};
use crate::cluster::Partition;
use crate::cluster::position::OffsetRange;
use crate::error::Error;
use crate::output::undo::Undo;
use crate::output::{Report, Table};

const VERIFIED: &str = "verified";
const WAIT: &str = "use --wait, or check the KafkaMirror with `barnabas why`";
const DESCRIBE: &str = "use --wait, or check `barnabas link describe`";
const ELSEWHERE: &str = "recover what neither cluster has from a backup or from the producers";

/// A reason why something is not verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Problem {
    TopicAbsent,
    NotLinked,
    Recreated,
    FewerPartitions,
    MorePartitions,
    AppendTime,
    ShorterRetention,
    Missing,
    Overtaken,
    Extra,
    Duplicates,
    Unchecked,
    OpenTransaction,
    Pending,
    Ahead,
    Behind,
    OutOfRange,
    OffsetAbsent,
}

/// What made the copy.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum CopyKind {
    #[default]
    Mirror,
    Link,
    /// A link that was promoted or failed over.
    FinishedLink,
}

/// The differences that the user accepts.
#[derive(Clone, Copy, Default)]
pub(crate) struct Tolerance {
    pub duplicates: bool,
    pub shorter_retention: bool,
    pub more_partitions: bool,
}

#[derive(Default)]
pub(crate) struct Outcome {
    pub kind: CopyKind,
    pub(super) topics: Vec<TopicOutcome>,
    pub(super) partitions: Vec<PartitionOutcome>,
    /// The source partitions in which an open transaction hides records.
    pub open: BTreeSet<Partition>,
    /// The source partitions that are not empty, and that the target lacks.
    pub absent: Vec<(Partition, OffsetRange)>,
    /// The link state of the compared topics in the target.
    pub linked: BTreeMap<String, LinkedTopic>,
    pub warnings: Vec<String>,
}

#[derive(Default)]
pub(super) struct TopicOutcome {
    pub name: String,
    /// Zero if the source has no topic IDs.
    pub source_id: Uuid,
    /// The partition counts. 0 means that the topic is absent.
    pub partitions: [usize; 2],
    /// Whether the target replaces timestamps.
    pub has_append_time: bool,
    /// The configs with which the target may keep less than the source, and their values.
    pub shorter_retention: Vec<String>,
}

pub(super) struct PartitionOutcome {
    pub partition: Partition,
    pub logs: [OffsetRange; 2],
    pub tally: Tally,
    pub groups: Vec<GroupPosition>,
    pub missing: Vec<RecordRange>,
    /// Whether the source has deleted offsets that a link never copied.
    pub is_overtaken: bool,
}

/// The number of rows with each problem.
#[derive(Default)]
struct Problems(BTreeMap<Problem, usize>);

impl Outcome {
    pub(crate) fn report(self, tolerance: Tolerance) -> Report {
        let mut problems = Problems::default();
        let mut topics = Table::new(&[
            "topic",
            "result",
            "sourcePartitions",
            "targetPartitions",
            "shorterRetention",
        ]);
        for topic in &self.topics {
            let is_shorter = !topic.shorter_retention.is_empty();
            let retention =
                (is_shorter && !tolerance.shorter_retention).then_some(Problem::ShorterRetention);
            let [source, target] = topic.partitions;
            let surplus =
                (target > source && !tolerance.more_partitions).then_some(Problem::MorePartitions);
            let found = [topic.problem(), self.link_problem(topic), retention, surplus];
            let result = problems.result(found.into_iter().flatten());
            let configs = is_shorter.then(|| topic.shorter_retention.join("; "));
            topics.push([
                json!(topic.name),
                json!(result),
                json!(source),
                json!(target),
                json!(configs),
            ]);
        }
        let partitions = self.partition_table(tolerance.duplicates, &mut problems);
        let groups = self.group_table(&mut problems);
        let mut report = Report::from_table("topics", topics)
            .with_table("partitions", partitions)
            .with_table("groups", groups);
        report.warnings.extend(self.deletions());
        report.warnings.extend_from_slice(&self.warnings);
        if self.kind == CopyKind::Mirror {
            report.warnings.extend(self.partitions.iter().flat_map(PartitionOutcome::resets));
        } else {
            report = report.with_table("onlyInSource", self.missing_table());
        }
        report.failures.extend(problems.0.into_iter().map(|(problem, count)| {
            let (_, subject, advice) = problem.texts();
            let advice = problem.link_advice(self.kind).unwrap_or(advice);
            Error::Unhealthy(format!("{subject}: {count}: {advice}"))
        }));
        report
    }

    /// Equal records, or none, do not prove that a topic is a copy.
    fn link_problem(&self, topic: &TopicOutcome) -> Option<Problem> {
        let linked = self.linked.get(&topic.name);
        if self.kind == CopyKind::Link && !linked.is_some_and(LinkedTopic::is_read_only) {
            return (topic.partitions[TARGET] > 0).then_some(Problem::NotLinked);
        }
        let ids = [linked?.source_topic_id, topic.source_id];
        (ids[0] != ids[1] && !ids.contains(&Uuid::default())).then_some(Problem::Recreated)
    }

    /// Only a warning, because retention also deletes from the source of a complete mirror. Counts
    /// prove nothing: markers, aborted records and duplicates take offsets too.
    fn deletions(&self) -> Option<String> {
        let count = self.partitions.iter().filter(|it| it.logs[SOURCE].start > 0).count();
        (count > 0).then(|| {
            format!(
                "partitions that were compared only from the source's log start: {count}: it is \
                 unknown whether earlier records were copied before the source deleted them: see \
                 deletedInSource, and check the target if you need them"
            )
        })
    }

    fn partition_table(&self, allows_duplicates: bool, problems: &mut Problems) -> Table {
        let mut table = Table::new(&[
            "topic",
            "partition",
            "result",
            "matched",
            "missing",
            "pending",
            "duplicates",
            "extra",
            "trimmed",
            "unchecked",
            "deletedInSource",
        ]);
        for PartitionOutcome { partition, tally, logs, is_overtaken, .. } in &self.partitions {
            let (topic, index) = partition;
            let found = [
                (Problem::Missing, tally.missing),
                (Problem::Overtaken, u64::from(*is_overtaken)),
                (Problem::Extra, tally.extra),
                (Problem::Duplicates, if allows_duplicates { 0 } else { tally.duplicates }),
                (Problem::Unchecked, tally.unchecked),
                (Problem::OpenTransaction, self.open.contains(partition).into()),
                (Problem::Pending, tally.pending),
            ];
            let found = found.into_iter().filter(|(_, count)| *count > 0).map(|it| it.0);
            table.push([
                json!(topic),
                json!(index),
                json!(problems.result(found)),
                json!(tally.matched),
                json!(tally.missing),
                json!(tally.pending),
                json!(tally.duplicates),
                json!(tally.extra),
                json!(tally.trimmed),
                json!(tally.unchecked),
                json!(logs[SOURCE].start),
            ]);
        }
        table
    }

    fn missing_table(&self) -> Table {
        let mut table = Table::new(&["topic", "partition", "firstOffset", "lastOffset", "records"]);
        let mut push = |(topic, index): &Partition, first: i64, last: i64, records: Option<u64>| {
            table.push([json!(topic), json!(index), json!(first), json!(last), json!(records)]);
        };
        for PartitionOutcome { partition, missing, .. } in &self.partitions {
            missing.iter().for_each(|it| push(partition, it.first, it.last, Some(it.records)));
        }
        for (partition, log) in &self.absent {
            push(partition, log.start, log.end - 1, None);
        }
        table
    }

    fn group_table(&self, problems: &mut Problems) -> Table {
        let mut table = Table::new(&[
            "group",
            "topic",
            "partition",
            "result",
            "sourceOffset",
            "targetOffset",
            "skipped",
            "repeated",
        ]);
        let all = self.partitions.iter().flat_map(|it| it.groups.iter().map(move |g| (g, it)));
        let mut all: Vec<_> = all.collect();
        all.sort_by_key(|&(group, _)| &group.name);
        for (group, outcome) in all {
            let (topic, index) = &outcome.partition;
            let problem = match group.target_offset.filter(|_| self.kind == CopyKind::Link) {
                Some(it) if it > group.source_offset || group.skipped() > 0 => Some(Problem::Ahead),
                // A link also copies an offset that is out of range in the source.
                Some(_) => (!group.is_synced()).then_some(Problem::Behind),
                None => outcome.group_problem(group),
            };
            table.push([
                json!(group.name),
                json!(topic),
                json!(index),
                json!(problems.result(problem)),
                json!(group.source_offset),
                json!(group.target_offset),
                json!(group.target_offset.map(|_| group.skipped())),
                json!(group.target_offset.map(|_| group.repeated)),
            ]);
        }
        table
    }
}

impl TopicOutcome {
    fn problem(&self) -> Option<Problem> {
        match self.partitions {
            [_, 0] => Some(Problem::TopicAbsent),
            [source, target] if target < source => Some(Problem::FewerPartitions),
            _ => self.has_append_time.then_some(Problem::AppendTime),
        }
    }
}

impl PartitionOutcome {
    /// An empty partition needs an offset too. Without one, `auto.offset.reset=latest` skips what
    /// producers write before the group starts.
    fn group_problem(&self, group: &GroupPosition) -> Option<Problem> {
        let target = self.logs[TARGET];
        match group.target_offset {
            None => Some(Problem::OffsetAbsent),
            Some(offset) if offset > target.end => Some(Problem::OutOfRange),
            Some(_) if group.skipped() > 0 => Some(Problem::Ahead),
            Some(offset) => (offset < target.start).then_some(Problem::OutOfRange),
        }
    }

    /// The commands for the offsets of an empty source partition, which are never translated.
    fn resets(&self) -> Vec<String> {
        let ((topic, index), source) = (&self.partition, self.logs[SOURCE]);
        let unusable = self
            .groups
            .iter()
            .filter(|it| source.start >= source.end && self.group_problem(it).is_some());
        let advice = |group: &GroupPosition| {
            // The target can still have records that expired unread in the source.
            let OffsetRange { start, end } = self.logs[TARGET];
            let command = Undo::new("group reset")
                .option("topic", format!("{topic}:{index}"))
                .option("to", if group.source_offset < source.end { start } else { end })
                .argument(&group.name)
                .render(&["barnabas".to_owned()]);
            format!("{topic}-{index} is empty. Before producers move, run on the target: {command}")
        };
        unusable.map(advice).collect()
    }
}

impl Problems {
    /// Counts the problems of a row, and returns the name of the first.
    fn result(&mut self, found: impl IntoIterator<Item = Problem>) -> &'static str {
        let mut first = None;
        for problem in found {
            *self.0.entry(problem).or_default() += 1;
            first.get_or_insert(problem);
        }
        first.map_or(VERIFIED, |problem| problem.texts().0)
    }
}

impl Problem {
    /// The next step, where it differs from that for a mirror.
    fn link_advice(self, kind: CopyKind) -> Option<&'static str> {
        Some(match (kind, self) {
            (CopyKind::FinishedLink, Self::TopicAbsent | Self::FewerPartitions | Self::Missing) => {
                "save the listed records with `barnabas consume` before you delete source topics"
            }
            (
                CopyKind::Link,
                Self::TopicAbsent | Self::FewerPartitions | Self::Pending | Self::OffsetAbsent,
            ) => DESCRIBE,
            (CopyKind::Link, Self::Ahead) => {
                "if this persists, delete the group in the target, so that it is copied again"
            }
            (CopyKind::Link, Self::MorePartitions) => {
                "delete them in the target to copy them again"
            }
            (CopyKind::Link | CopyKind::FinishedLink, Self::Extra) => {
                "check whether the source was truncated or recreated"
            }
            _ => return None,
        })
    }

    /// The value of `result`, what is counted, and the next step.
    fn texts(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::TopicAbsent => ("absent", "topics that the target lacks or hides", WAIT),
            Self::NotLinked => ("not-linked", "target topics that no link copies into", DESCRIBE),
            Self::Recreated => ("recreated", "topics that the source has recreated", ELSEWHERE),
            Self::Overtaken => {
                ("overtaken", "partitions whose source deleted uncopied offsets", ELSEWHERE)
            }
            Self::Behind => ("behind", "group offsets that are behind the source's", DESCRIBE),
            Self::FewerPartitions => ("too-few-partitions", "topics that lack partitions", WAIT),
            Self::MorePartitions => (
                "too-many-partitions",
                "topics whose keys would change partitions",
                "copy them again with equal partition counts, or use --allow-more-partitions if \
                 they have no keys",
            ),
            Self::OpenTransaction => (
                "open-transaction",
                "partitions in which an open transaction hides records",
                "use --wait, or end the transaction in the source",
            ),
            Self::AppendTime => (
                "append-time",
                "topics that replace timestamps, and were not compared",
                "set message.timestamp.type=CreateTime in the target, and copy them again",
            ),
            Self::ShorterRetention => (
                "shorter-retention",
                "topics of which the target may keep less than the source",
                "set the listed configs in the target and copy again what it has deleted, or use \
                 --allow-shorter-retention",
            ),
            Self::Missing => (
                "missing",
                "partitions that lost records",
                "keep the source, and copy them again into an empty topic",
            ),
            Self::Extra => (
                "extra",
                "partitions with records that the source lacks",
                "check for other producers in the target",
            ),
            Self::Duplicates => (
                "duplicates",
                "partitions with duplicates",
                "use --allow-duplicates if your consumers tolerate them",
            ),
            Self::Unchecked => (
                "unchecked",
                "compacted partitions with too many keys to check",
                "run the command again when both sides are equally compacted",
            ),
            Self::Pending => ("pending", "partitions with records that are not copied yet", WAIT),
            Self::Ahead => (
                "ahead",
                "group offsets that would skip records",
                "unless the group has moved already, rewind it with `barnabas group reset`",
            ),
            Self::OutOfRange => (
                "out-of-range",
                "group offsets outside the target's log",
                "set them with `barnabas group reset`",
            ),
            Self::OffsetAbsent => (
                "absent",
                "group offsets that are not copied",
                "use --wait, check the target's ACLs, or set them with `barnabas group reset`",
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::kubernetes::items;
    use crate::output::Format;

    fn partition(tally: Tally, source_end: i64, offsets: &[Option<i64>]) -> PartitionOutcome {
        let logs = [OffsetRange { start: 0, end: source_end }, OffsetRange { start: 2, end: 9 }];
        let groups = offsets.iter().map(|it| GroupPosition::new("g".to_owned(), 0, *it)).collect();
        PartitionOutcome {
            partition: ("t".to_owned(), 0),
            logs,
            tally,
            groups,
            missing: Vec::new(),
            is_overtaken: false,
        }
    }

    /// The results in one table, and the exit codes.
    fn results(outcome: Outcome, duplicates: bool, table: &str) -> (String, Vec<u8>) {
        let report = outcome.report(Tolerance { duplicates, ..Tolerance::default() });
        let json: Value = serde_json::from_str(&report.render(Format::Json)).unwrap();
        let results: Vec<_> = items(&json[table]).filter_map(|it| it["result"].as_str()).collect();
        (results.join(" "), report.failures.iter().map(Error::exit_code).collect())
    }

    #[test]
    fn every_difference_fails() {
        let none = Tally::default();
        for (tally, allows_duplicates, result, failures) in [
            (Tally { matched: 1, trimmed: 1, ..none }, false, "verified", 0),
            (Tally { duplicates: 1, ..none }, true, "verified", 0),
            (Tally { duplicates: 1, ..none }, false, "duplicates", 1),
            (Tally { missing: 1, pending: 1, ..none }, true, "missing", 2),
            (Tally { extra: 1, ..none }, true, "extra", 1),
            (Tally { unchecked: 1, ..none }, true, "unchecked", 1),
        ] {
            let outcome =
                Outcome { partitions: vec![partition(tally, 5, &[])], ..Outcome::default() };
            let expected = (result.to_owned(), vec![3; failures]);
            assert_eq!(results(outcome, allows_duplicates, "partitions"), expected);
        }
    }

    #[test]
    fn requires_equal_partitions_and_original_timestamps() {
        let topics =
            [(0, false), (1, false), (2, true), (2, false), (3, false)].map(|(target, appends)| {
                TopicOutcome {
                    partitions: [2, target],
                    has_append_time: appends,
                    ..TopicOutcome::default()
                }
            });
        let outcome = Outcome { topics: topics.into(), ..Outcome::default() };
        let expected =
            "absent too-few-partitions append-time verified too-many-partitions".to_owned();
        assert_eq!(results(outcome, false, "topics"), (expected, vec![3; 4]));
    }

    #[test]
    fn shorter_retention_fails_unless_allowed() {
        let config = "retention.ms: source -1, target 1";
        for (is_allowed, result, codes) in
            [(false, "shorter-retention", vec![3]), (true, "verified", vec![])]
        {
            let shorter_retention = vec![config.to_owned()];
            let topic =
                TopicOutcome { partitions: [1, 1], shorter_retention, ..TopicOutcome::default() };
            let outcome = Outcome { topics: vec![topic], ..Outcome::default() };
            let report =
                outcome.report(Tolerance { shorter_retention: is_allowed, ..Tolerance::default() });
            let json: Value = serde_json::from_str(&report.render(Format::Json)).unwrap();
            assert_eq!(json["topics"][0]["result"], result);
            assert_eq!(json["topics"][0]["shorterRetention"], config);
            assert_eq!(report.failures.iter().map(Error::exit_code).collect::<Vec<_>>(), codes);
        }
    }

    #[test]
    fn requires_usable_group_offsets_even_if_source_is_empty() {
        let shown = |source_end| {
            let offsets = [None, Some(1), Some(2), Some(9), Some(10)];
            let partitions = vec![partition(Tally::default(), source_end, &offsets)];
            results(Outcome { partitions, ..Outcome::default() }, false, "groups").0
        };
        assert_eq!(shown(5), "absent out-of-range verified verified out-of-range");
        assert_eq!(shown(0), shown(5));
        let resets = |end| partition(Tally::default(), end, &[None, Some(9)]).resets();
        assert_eq!((resets(0).len(), resets(5).len()), (1, 0));
        assert!(resets(0)[0].contains("--to=9"));
        let mut unread = partition(Tally::default(), 99, &[None]);
        unread.logs[SOURCE].start = 99;
        assert!(unread.resets()[0].contains("--to=2"));
    }

    #[test]
    fn link_requires_recent_group_offsets() {
        let mut only = partition(Tally::default(), 5, &[None, Some(0), Some(1), Some(3), Some(4)]);
        for group in &mut only.groups {
            (group.goal, group.source_offset) = (1, 3);
        }
        let outcome =
            Outcome { kind: CopyKind::Link, partitions: vec![only], ..Outcome::default() };
        assert_eq!(results(outcome, false, "groups").0, "absent behind verified verified ahead");
    }

    #[test]
    fn link_requires_copy_of_same_topic() {
        let topics = [("a", 1), ("a", 0), ("a", 2), ("b", 1)].map(|(name, id)| TopicOutcome {
            name: name.to_owned(),
            source_id: Uuid([id; 16]),
            partitions: [1, 1],
            ..TopicOutcome::default()
        });
        let copy = LinkedTopic { source_topic_id: Uuid([1; 16]), ..LinkedTopic::default() };
        let (topics, linked) = (topics.into(), [("a".to_owned(), copy)].into());
        let outcome = Outcome { kind: CopyKind::Link, topics, linked, ..Outcome::default() };
        assert_eq!(results(outcome, false, "topics").0, "verified verified recreated not-linked");
    }

    #[test]
    fn open_transaction_fails() {
        let partitions = vec![partition(Tally::default(), 5, &[])];
        let open = [("t".to_owned(), 0)].into();
        let outcome = Outcome { partitions, open, ..Outcome::default() };
        assert_eq!(results(outcome, true, "partitions"), ("open-transaction".to_owned(), vec![3]));
    }

    #[test]
    fn reports_deleted_offsets_as_unknown_without_failing() {
        for (start, warnings) in [(0, 0), (1, 1), (5, 1)] {
            let mut trimmed = partition(Tally::default(), 5, &[]);
            trimmed.logs[SOURCE].start = start;
            let outcome = Outcome { partitions: vec![trimmed], ..Outcome::default() };
            let report = outcome.report(Tolerance::default());
            let json: Value = serde_json::from_str(&report.render(Format::Json)).unwrap();
            assert_eq!(json["partitions"][0]["deletedInSource"], start);
            assert_eq!((report.warnings.len(), report.failures.len()), (warnings, 0));
        }
    }
}
