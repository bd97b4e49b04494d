//! Presents the status of links. No I/O.

use std::collections::BTreeSet;

use barnabas_metadata::link::{
    Link, LinkState, LinkStatus, LinkWarning, PartitionStatus, Problem, TopicAccess,
};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::definition::options;
use crate::output::{Report, Table};

pub(super) fn overview(status: &LinkStatus) -> Report {
    let is_known = status.is_observed || status.link.stopped_at_ms.is_some();
    let blockers = is_known.then(|| [problems("blocker", &status.blockers)]).ok_or_else(|| {
        "lag and blockers are unknown, because no broker is observing the source".to_owned()
    });
    Report::from_table("links", summary(std::slice::from_ref(status)))
        .with_table("problems", problems("problem", &status.problems))
        .with_tables_or_warning(["blockers"], blockers)
        .with_table("warnings", warnings(status))
        .with_table("groupOffsets", group_offsets(status))
        .with_table("cutover", cutover(status))
}

pub(super) fn warnings(status: &LinkStatus) -> Table {
    let mut table = Table::new(&["reason", "subject", "message"]).labeled("warning");
    for it in &status.warnings {
        table.push([json!(it.reason), json!(it.subject), json!(it.message)]);
    }
    table
}

pub(super) fn summary(all: &[LinkStatus]) -> Table {
    let mut table = Table::new(&[
        "name",
        "state",
        "source",
        "topics",
        "partitions",
        "groups",
        "lagRecords",
        "lagSeconds",
        "problems",
    ]);
    for it in all {
        let reasons: BTreeSet<&str> = it.problems.iter().map(|it| it.reason.as_str()).collect();
        table.push([
            json!(it.link.name),
            json!(it.link.state().to_string()),
            json!(it.link.definition.bootstrap),
            json!(it.topic_count),
            json!(it.partition_count),
            json!(it.is_observed.then_some(it.group_count)),
            json!(it.lag_records),
            seconds(it.lag_ms),
            json!(reasons),
        ]);
    }
    table
}

pub(super) fn settings(link: &Link) -> Table {
    let mut table = Table::new(&["setting", "values"]);
    for (name, values) in options(&link.definition).into_iter().filter(|it| !it.1.is_empty()) {
        table.push([json!(name), json!(values)]);
    }
    table
}

pub(super) fn topics(status: &LinkStatus) -> Table {
    let mut table = Table::new(&["topic", "partitions", "readOnly", "lagRecords", "lagSeconds"]);
    for it in &status.topics {
        table.push([
            json!(it.name),
            json!(it.partitions.len()),
            json!(it.access != TopicAccess::Released),
            json!(it.lag_records),
            seconds(it.lag_ms),
        ]);
    }
    table
}

pub(super) fn partitions(status: &LinkStatus, is_shown: fn(&PartitionStatus) -> bool) -> Table {
    let mut table = Table::new(&[
        "topic",
        "partition",
        "sourceEnd",
        "copiedEnd",
        "behind",
        "abortedTransactions",
    ]);
    for topic in &status.topics {
        for it in topic.partitions.iter().filter(|it| is_shown(it)) {
            let is_known = topic.lag_records.is_some() || it.cutover.is_some();
            table.push([
                json!(topic.name),
                json!(it.partition),
                json!(it.source_end),
                json!(it.copied_end),
                json!(behind(it).filter(|_| is_known)),
                json!(it.cutover.map(|cutover| cutover.aborted_transactions)),
            ]);
        }
    }
    table
}

/// Whether a partition lacks records, or is not known to have all that the source was seen with.
pub(super) fn is_incomplete(partition: &PartitionStatus) -> bool {
    behind(partition) != Some(0) || partition.cutover.is_some_and(|it| it.aborted_transactions > 0)
}

/// Describes what a failover loses. The source can have more than it was last seen with.
pub(super) fn possible_loss(status: &LinkStatus) -> String {
    let gaps = status.topics.iter().flat_map(|it| &it.partitions).map(behind);
    let last_seen = gaps.reduce(|sum, gap| Some(sum?.saturating_add(gap?))).flatten();
    // A zero is outdated unless the source confirms it.
    let is_current = status.is_observed && status.late_records == 0;
    let known = match status.missing_records {
        Some(count) => (count > 0 || is_current).then_some(count),
        None => status.lag_records,
    };
    let known = known.or(last_seen.filter(|it| *it > 0));
    let known = known.map_or_else(|| "unknown".to_owned(), |count| count.to_string());
    let has_first_copy = status.warnings.iter().any(|it| it.reason == LinkWarning::FIRST_COPY);
    let older =
        if has_first_copy { ", and older ones where a first copy is incomplete" } else { "" };
    let complete = time(status.link.synced_at_ms).map_or_else(
        || "The copy is not known to have caught up".to_owned(),
        |time| format!("Records written to the source after {time} may be missing{older}"),
    );
    let synced = time(status.offsets_synced_at_ms).unwrap_or_else(|| "an unknown time".to_owned());
    format!(
        "offsets known to be missing: {known}. {complete}. Open transactions are aborted. Group \
         offsets are as of {synced}: groups may repeat records, and those that the link has not \
         seen or selected follow auto.offset.reset. Once the source is reachable, `barnabas link \
         verify {}` lists the missing records",
        status.link.name
    )
}

/// Lists the problems that a failover clears. A topic without a copy has no offsets to count.
pub(super) fn uncounted_loss(status: &LinkStatus) -> Option<String> {
    let lines: Vec<String> = status.problems.iter().map(problem_line).collect();
    (!lines.is_empty()).then(|| {
        format!("more may be missing because of these problems:\n  {}", lines.join("\n  "))
    })
}

pub(super) fn problem_line(Problem { reason, subject, message }: &Problem) -> String {
    let separator = if subject.is_empty() { "" } else { " " };
    format!("{reason}{separator}{subject}: {message}")
}

pub(super) fn problems(label: &'static str, all: &[Problem]) -> Table {
    let mut table = Table::new(&["reason", "subject", "message"]).labeled(label);
    for it in all {
        table.push([json!(it.reason.as_str()), json!(it.subject), json!(it.message)]);
    }
    table
}

fn group_offsets(status: &LinkStatus) -> Table {
    let mut table = Table::new(&["lastSyncTime"]).labeled("lastOffsetSync");
    // A promotion ends with a sync, which the stored time can predate.
    let is_promoted = status.link.state() == LinkState::Promoted;
    if let Some(synced) = time(status.offsets_synced_at_ms).filter(|_| !is_promoted) {
        table.push([json!(synced)]);
    }
    table
}

fn cutover(status: &LinkStatus) -> Table {
    let mut table = Table::new(&["time", "lastSyncTime", "missingRecords", "lateRecords"]);
    if let Some(stopped) = time(status.link.stopped_at_ms) {
        // A promotion proves that the copy is complete. The stored time can be a minute old.
        let link = &status.link;
        let is_promotion = matches!(link.state(), LinkState::Promoting | LinkState::Promoted);
        table.push([
            json!(stopped),
            json!(time(if is_promotion { link.stopped_at_ms } else { link.synced_at_ms })),
            json!(status.missing_records),
            json!((status.is_observed || status.late_records > 0).then_some(status.late_records)),
        ]);
    }
    table
}

fn behind(partition: &PartitionStatus) -> Option<i64> {
    Some(partition.source_end?.saturating_sub(partition.copied_end?).max(0))
}

fn seconds(ms: Option<i64>) -> Value {
    json!(ms.map(|ms| ms as f64 / 1000.0))
}

fn time(ms: Option<i64>) -> Option<String> {
    Some(Timestamp::from_second(ms? / 1000).ok()?.to_string())
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::link::TopicStatus;

    use super::*;

    #[test]
    fn loss_names_offset_sync_and_incomplete_first_copy() {
        let mut status = LinkStatus { offsets_synced_at_ms: Some(2_000), ..Default::default() };
        status.link.synced_at_ms = Some(9_000);
        assert!(!possible_loss(&status).contains("older"));
        status.warnings = LinkWarning::list(LinkWarning::FIRST_COPY, [("archive", String::new())]);
        let text = possible_loss(&status);
        assert!(text.contains("older") && text.contains("as of 1970-01-01T00:00:02Z"), "{text}");
        let text = overview(&status).render(crate::output::Format::Table);
        assert!(text.contains("archive") && text.contains("00:00:02Z"), "{text}");
    }

    #[test]
    fn loss_counts_last_seen_gap_but_no_outdated_zero() {
        for (source_end, expected) in [(Some(9), "missing: 4."), (Some(7), "missing: unknown.")] {
            let seen = PartitionStatus { source_end, copied_end: Some(7), ..Default::default() };
            let topic = TopicStatus { partitions: vec![seen; 2], ..Default::default() };
            let text = possible_loss(&LinkStatus { topics: vec![topic], ..Default::default() });
            assert!(text.contains(expected), "{text}");
        }
        for (is_observed, late_records, expected) in
            [(false, 0, "unknown."), (true, 5, "unknown."), (true, 0, "0.")]
        {
            let missing_records = Some(0);
            let status =
                LinkStatus { missing_records, is_observed, late_records, ..Default::default() };
            let text = possible_loss(&status);
            assert!(text.contains(&format!("missing: {expected}")), "{text}");
        }
    }
}
