//! `kafka-consumer-groups.sh`.

mod description;

use std::time::Duration;

use clap::{ArgGroup, Args};
use jiff::{Span, SpanRelativeTo, Timestamp};
use tokio::time::timeout;

use self::description::{Description, columns};
use super::session::{Connection, delegate};
use crate::admin::groups::list_all;
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::kubernetes::items;
use crate::output::{Format, Report, cell};
use crate::text::printable;

const CHANGES: [&str; 3] = ["delete", "reset_offsets", "delete_offsets"];
const NOT_RESET: [&str; 4] = ["list", "describe", "delete", "delete_offsets"];

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("action").required(true)))]
#[command(group(ArgGroup::new("target").conflicts_with_all(NOT_RESET)))]
pub(super) struct Groups {
    #[command(flatten)]
    connection: Connection,
    /// List groups.
    #[arg(long, group = "action", conflicts_with = "group")]
    list: bool,
    /// Show offsets, lag and members.
    #[arg(long, group = "action")]
    describe: bool,
    /// Delete empty groups.
    #[arg(long, group = "action")]
    delete: bool,
    /// Reset the offsets of an empty group. Only a preview without --execute.
    #[arg(long, group = "action", requires = "target")]
    reset_offsets: bool,
    /// Delete a group's offsets for --topic.
    #[arg(long, group = "action", requires = "topic")]
    delete_offsets: bool,
    /// Group name (repeatable for --describe and --delete).
    #[arg(long, required_unless_present_any = ["list", "all_groups"])]
    group: Vec<String>,
    /// Select all consumer groups.
    #[arg(long, conflicts_with_all = ["group", "reset_offsets", "delete_offsets"])]
    all_groups: bool,
    /// Show the state of each group.
    #[arg(long, conflicts_with_all = CHANGES)]
    state: bool,
    /// With --describe, show the offsets and lag, as is the default.
    #[arg(long, conflicts_with_all = CHANGES, conflicts_with_all = ["list", "state", "members"])]
    offsets: bool,
    /// With --describe, show the members.
    #[arg(long, conflicts_with_all = CHANGES, conflicts_with_all = ["list", "state"])]
    members: bool,
    /// With --describe, add epochs and assignments.
    #[arg(long, conflicts_with_all = CHANGES)]
    verbose: bool,
    /// Fail if the action takes longer than this many milliseconds, once a broker is up.
    #[arg(long, value_name = "MS")]
    timeout: Option<u64>,
    /// Topic, optionally with partitions, as in orders:0,1 (repeatable).
    #[arg(long, conflicts_with_all = ["list", "describe", "delete", "all_topics"])]
    topic: Vec<String>,
    /// Reset all topics with committed offsets.
    #[arg(long, conflicts_with_all = NOT_RESET)]
    all_topics: bool,
    /// Reset to the start of the log.
    #[arg(long, group = "target")]
    to_earliest: bool,
    /// Reset to the end of the log.
    #[arg(long, group = "target")]
    to_latest: bool,
    /// Keep the committed offsets, for example to export them.
    #[arg(long, group = "target")]
    to_current: bool,
    /// Reset to an offset.
    #[arg(long, group = "target", value_parser = offset)]
    to_offset: Option<String>,
    /// Reset to a time such as 2026-12-31T23:59:59.000, by default in UTC.
    #[arg(long, group = "target", value_parser = datetime)]
    to_datetime: Option<String>,
    /// Reset to an ISO 8601 duration before now, such as PT5M.
    #[arg(long, group = "target", value_parser = duration)]
    by_duration: Option<String>,
    /// Add this number to the committed offsets.
    #[arg(long, group = "target", allow_negative_numbers = true)]
    shift_by: Option<i64>,
    /// Reset to the offsets in a CSV file.
    #[arg(long, group = "target")]
    from_file: Option<String>,
    /// Commit the new offsets.
    #[arg(long, conflicts_with = "dry_run")]
    execute: bool,
    /// Only show the new offsets.
    #[arg(long, conflicts_with_all = NOT_RESET)]
    dry_run: bool,
    /// Print the new offsets as CSV.
    #[arg(long, conflicts_with_all = NOT_RESET)]
    export: bool,
}

impl Groups {
    pub(super) async fn run(&self) -> Result<Report> {
        let (action, options) = self.command()?;
        let cluster = self.connection.connect().await?;
        let limit = self.timeout.map_or(Duration::MAX, Duration::from_millis);
        let outcome = timeout(limit, Box::pin(self.act(&cluster, action, &options))).await;
        outcome.map_err(|_| Error::Failed("timed out: raise --timeout".to_owned()))?
    }

    async fn act(&self, cluster: &Cluster, action: &str, options: &[String]) -> Result<Report> {
        let mut names = self.group.clone();
        if self.all_groups && !self.list {
            let mut all = list_all(cluster).await?;
            // As in Apache Kafka, this excludes share, streams and Connect groups.
            all.retain(|_, (_, group)| matches!(group.protocol_type.as_str(), "" | "consumer"));
            if all.is_empty() {
                return Ok(Report::default());
            }
            names.extend(all.into_keys());
        }
        if self.describe {
            let mut text = String::new();
            for name in &names {
                let group = Box::pin(Description::read(cluster, name, self.verbose)).await?;
                text += &match (self.state, self.members) {
                    (true, _) => group.state(),
                    (_, true) => group.members(),
                    _ => Box::pin(group.offsets(cluster)).await?,
                };
            }
            return Ok(Report::default().with_text(text));
        }
        let mut report = delegate(cluster, &["group", action], options, &names).await?;
        if self.reset_offsets && !self.execute && !self.dry_run {
            report.warnings.push("nothing was changed: add --execute to commit".to_owned());
        }
        if !self.export {
            let text = self.text(&report);
            report = report.with_text(text);
        }
        self.connection.finish(report)
    }

    /// Prints the result of `barnabas group` as Kafka does.
    fn text(&self, report: &Report) -> String {
        let (value, group) = (report.value(), printable(&self.group.concat()));
        let rows = items(&value);
        if self.list && self.state {
            let rows = rows.map(|it| vec![cell(&it["name"]), cell(&it["state"])]);
            columns(&[("GROUP", 25), ("STATE", 20)], rows.collect())
        } else if self.list {
            report.render(Format::Name)
        } else if self.reset_offsets {
            let head = [("GROUP", 15), ("TOPIC", 15), ("PARTITION", 10), ("NEW-OFFSET", 0)];
            let rows = rows.map(|it| {
                vec![group.clone(), cell(&it["topic"]), cell(&it["partition"]), cell(&it["after"])]
            });
            format!("\n{}", columns(&head, rows.collect()))
        } else if !report.failures.is_empty() {
            // Kafka's messages would claim success.
            report.render(Format::Table)
        } else if self.delete {
            let names = Vec::from_iter(rows.map(|it| cell(&it["name"]))).join("', '");
            format!("Deletion of requested consumer groups ('{names}') was successful.\n")
        } else {
            let rows = rows
                .map(|it| vec![cell(&it["topic"]), cell(&it["partition"]), "Successful".into()]);
            let table = columns(&[("TOPIC", 15), ("PARTITION", 10), ("STATUS", 0)], rows.collect());
            format!("Request succeeded for deleting offsets from group {group}.\n\n{table}")
        }
    }

    /// Returns the equivalent subcommand of `barnabas group`, and its options.
    fn command(&self) -> Result<(&'static str, Vec<String>)> {
        let mut options: Vec<_> = self.topic.iter().map(|it| format!("--topic={it}")).collect();
        if (self.reset_offsets || self.delete_offsets) && self.group.len() != 1 {
            return Err(Error::Usage("specify one --group to change offsets".to_owned()));
        }
        let actions = [
            (self.list, "list"),
            (self.describe, "describe"),
            (self.delete, "delete"),
            (self.delete_offsets, "delete-offsets"),
        ];
        if let Some((_, action)) = actions.into_iter().find(|(is_set, _)| *is_set) {
            return Ok((action, options));
        }
        if self.topic.is_empty() && !self.all_topics && self.from_file.is_none() {
            return Err(Error::Usage("specify --topic or --all-topics".to_owned()));
        }
        let positions = self.to_offset.iter().chain(&self.to_datetime).chain(&self.by_duration);
        options.extend(positions.map(|position| format!("--to={position}")));
        options.extend(self.shift_by.map(|count| format!("--shift={count}")));
        options.extend(self.from_file.iter().map(|file| format!("--file={file}")));
        let flags = [
            (self.to_earliest, "--to=start"),
            (self.to_latest, "--to=end"),
            (self.to_current, "--shift=0"),
            (self.export, "--csv"),
            (!self.execute, "--dry-run"),
        ];
        options.extend(flags.into_iter().filter(|it| it.0).map(|it| it.1.to_owned()));
        Ok(("reset", options))
    }
}

fn offset(text: &str) -> std::result::Result<String, &'static str> {
    let is_unsigned = text.bytes().all(|byte| byte.is_ascii_digit());
    is_unsigned.then(|| text.to_owned()).ok_or("expected an offset without a sign: see --shift-by")
}

fn datetime(text: &str) -> std::result::Result<String, &'static str> {
    let time = text.parse::<Timestamp>().or_else(|_| format!("{text}Z").parse::<Timestamp>());
    time.map(|time| format!("@{time}")).or(Err("expected a time such as 2026-12-31T23:59:59.000"))
}

fn duration(text: &str) -> std::result::Result<String, &'static str> {
    match text.parse::<Span>().and_then(|it| it.to_duration(SpanRelativeTo::days_are_24_hours())) {
        Ok(it) if !it.is_negative() && it.subsec_nanos() == 0 => Ok(format!("@-{}s", it.as_secs())),
        _ => Err("expected days, hours, minutes and seconds, such as P1DT2H or PT5M"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn converts_kafka_positions() {
        for text in ["2026-01-02T03:00:00.000", "2026-01-02T04:00:00.000+01:00"] {
            assert_eq!(datetime(text).unwrap(), "@2026-01-02T03:00:00Z");
        }
        assert_eq!(duration("P1DT1M").unwrap(), "@-86460s");
        assert!(duration("P1M").is_err() && duration("-PT1M").is_err() && offset("-1").is_err());
    }
}
