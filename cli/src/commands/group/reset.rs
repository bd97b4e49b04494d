//! `barnabas group reset` and `barnabas group delete-offsets`.

use std::path::PathBuf;

use barnabas_ui::position::{ensure_resettable, overwrite_warning, skip_warning};
use barnabas_wire::api::OffsetDeleteRequest;
use barnabas_wire::api::offset_delete::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use clap::{ArgGroup, Args};
use serde_json::json;

use super::selection::{Offsets, TopicPartitions, from_csv, select, to_csv};
use super::topics;
use crate::cluster::position::{Position, locate};
use crate::cluster::{Cluster, Isolation, retry};
use crate::error::{Error, Rejection, Result};
use crate::input;
use crate::output::undo::Undo;
use crate::output::{Report, Table};
use crate::text::print_note;

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("target").required(true)))]
pub(crate) struct Reset {
    /// Group to reset.
    group: String,
    /// New position: start, end, an offset, -10 (last 10 records of each partition), or a time such
    /// as @-5m or @2026-12-31T23:59:59Z.
    #[arg(long, group = "target", value_name = "POSITION", value_parser = Position::parse_strict)]
    #[arg(allow_hyphen_values = true)]
    to: Option<Position>,
    /// Add this number to the committed offsets: 1 skips a record, -10 rewinds.
    #[arg(long, group = "target", value_name = "COUNT", allow_negative_numbers = true)]
    shift: Option<i64>,
    /// Copy the committed offsets of another group.
    #[arg(long, group = "target", value_name = "GROUP")]
    to_group: Option<String>,
    /// Read TOPIC,PARTITION,OFFSET lines, as exported by kafka-consumer-groups.sh; - reads stdin.
    #[arg(short, long, group = "target", value_name = "FILE")]
    file: Option<PathBuf>,
    /// Topic to reset, optionally with partitions, as in orders:0,1 (repeatable). Defaults to all
    /// topics with offsets.
    #[arg(long = "topic", value_name = "TOPIC", value_parser = TopicPartitions::parse)]
    topics: Vec<TopicPartitions>,
    /// Partitions to reset, separated by commas. Requires a single topic.
    #[arg(short, long, value_name = "INDEXES", value_delimiter = ',')]
    partition: Vec<i32>,
    /// Print the new offsets in the format of --file.
    #[arg(long)]
    csv: bool,
    /// Print the current and new offsets without committing.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct DeleteOffsets {
    /// Group whose offsets to delete.
    group: String,
    /// Topic, optionally with partitions, as in orders:0,1 (repeatable).
    #[arg(long = "topic", value_name = "TOPIC", value_parser = TopicPartitions::parse)]
    #[arg(required = true)]
    topics: Vec<TopicPartitions>,
    /// Print the offsets without deleting them.
    #[arg(long)]
    dry_run: bool,
}

impl Reset {
    pub(super) async fn run(&self, cluster: &Cluster) -> Result<Report> {
        let name = &self.group;
        let may_create = !self.topics.is_empty() || self.file.is_some() || self.to_group.is_some();
        let coordinator = cluster.coordinator(name).await?;
        match cluster.group(&coordinator, name).await {
            Ok(group) => ensure_resettable(name, &group).map_err(Error::Failed)?,
            // Offsets can be committed before the group exists.
            Err(error) if error.is_not_found() && may_create => {}
            Err(error) => return Err(error.into()),
        }
        let before = cluster.committed(&coordinator, name).await?;
        let mut after = match self.to {
            Some(position) => self.at_position(cluster, position, &before).await?,
            None => clamp(cluster, self.requested(cluster, &before).await?).await?,
        };
        if let Some(warning) = overwrite_warning(cluster, &coordinator, name).await {
            print_note(&warning);
        }
        let mut report = if self.csv {
            Report::default().with_text(to_csv(&after))
        } else {
            Report::from_table("offsets", table(&after, &before, &after))
        };
        if self.dry_run {
            return Ok(report);
        }
        if let Err(error) = cluster.commit(&coordinator, name, &after).await {
            report = Report::failed(Error::from(error));
            // Partitions succeed or fail independently.
            if let Ok(now) = cluster.committed(&coordinator, name).await {
                after.retain(|partition, offset| now.get(partition) == Some(&*offset));
                report = report.with_table("offsets", table(&after, &before, &after));
            }
        }
        report.undo = undo(name, before, &after);
        Ok(report)
    }

    /// Combines `--topic` and `--partition`. The default topics are those of `known`.
    fn selection(&self, known: &Offsets) -> Result<Vec<TopicPartitions>> {
        let mut selection = self.topics.clone();
        if selection.is_empty() {
            let whole = |topic| TopicPartitions { topic, partitions: Vec::new() };
            selection.extend(topics(known.keys()).into_iter().map(whole));
        }
        match &mut selection[..] {
            [] => {
                let (name, advice) = match &self.to_group {
                    Some(other) => (other, "check --to-group with `barnabas group list`"),
                    None => (&self.group, "specify --topic and --to"),
                };
                let text = format!("{name} has no committed offsets: {advice}");
                return Err(Error::NotFound(text));
            }
            _ if self.partition.is_empty() => {}
            [only] if only.partitions.is_empty() => only.partitions.clone_from(&self.partition),
            _ => {
                let text = "--partition is ambiguous here: use --topic TOPIC:PARTITIONS instead";
                return Err(Error::Usage(text.to_owned()));
            }
        }
        Ok(selection)
    }

    async fn at_position(
        &self,
        cluster: &Cluster,
        to: Position,
        before: &Offsets,
    ) -> Result<Offsets> {
        let selection = self.selection(before)?;
        let names: Vec<String> = selection.iter().map(|it| it.topic.clone()).collect();
        let metadata = cluster.metadata(Some(&names)).await?;
        let mut selected = Vec::new();
        for TopicPartitions { topic, partitions } in selection {
            if partitions.is_empty() {
                selected.extend(metadata.partitions(&topic)?);
            }
            selected.extend(partitions.into_iter().map(|index| (topic.clone(), index)));
        }
        if let Position::Offset(offset) = to {
            return clamp(cluster, selected.into_iter().map(|it| (it, offset)).collect()).await;
        }
        let ranges = locate(cluster, &metadata, &selected, to, Isolation::Uncommitted).await?;
        if let Some(warning) = skip_warning(to, &ranges, before) {
            print_note(&warning);
        }
        Ok(ranges.into_iter().map(|(partition, range)| (partition, range.start)).collect())
    }

    /// Returns the offsets of `--file`, `--to-group` or `--shift`.
    async fn requested(&self, cluster: &Cluster, before: &Offsets) -> Result<Offsets> {
        let (source, offsets) = if let Some(path) = &self.file {
            ("the file", input::read(path, |text| from_csv(text, &self.group))?)
        } else if let Some(other) = &self.to_group {
            (other.as_str(), cluster.committed(&cluster.coordinator(other).await?, other).await?)
        } else {
            let shift = self.shift.unwrap_or_default();
            let shifted = before.iter().map(|(it, at)| (it.clone(), at.saturating_add(shift)));
            (self.group.as_str(), shifted.collect())
        };
        let selection = self.selection(&offsets)?;
        select(offsets, &selection, source)
    }
}

impl DeleteOffsets {
    pub(super) async fn run(&self, cluster: &Cluster) -> Result<Report> {
        let name = &self.group;
        let coordinator = cluster.coordinator(name).await?;
        let mut offsets = select(cluster.committed(&coordinator, name).await?, &self.topics, name)?;
        let mut report = Report::default();
        if !self.dry_run {
            let request = delete_request(name, &offsets);
            let results = retry(|| async {
                let response = cluster.send(&coordinator, request.clone()).await?;
                Rejection::check(name, response.error_code, None)?;
                Ok(response.topics)
            });
            for topic in results.await? {
                for it in topic.partitions {
                    let resource = format!("{}-{}", topic.name, it.partition_index);
                    if let Err(rejection) = Rejection::check(resource, it.error_code, None) {
                        offsets.remove(&(topic.name.clone(), it.partition_index));
                        report.failures.push(rejection.into());
                    }
                }
            }
            report.undo.extend(restore(name, &offsets));
        }
        Ok(report.with_table("offsets", table(&offsets, &offsets, &Offsets::new())))
    }
}

/// Returns the command that commits `offsets`, if there are any.
pub(super) fn restore(group: &str, offsets: &Offsets) -> Option<Undo> {
    let undo = Undo::new("group reset").argument(group).option("file", "-");
    (!offsets.is_empty()).then(|| undo.input(&to_csv(offsets)))
}

/// Restores the changed offsets, and deletes those of partitions that had none.
fn undo(group: &str, mut before: Offsets, after: &Offsets) -> Vec<Undo> {
    let mut deletion: Option<Undo> = None;
    for (topic, index) in after.keys().filter(|it| !before.contains_key(*it)) {
        let undo = deletion.unwrap_or_else(|| Undo::new("group delete-offsets").argument(group));
        deletion = Some(undo.option("topic", format!("{topic}:{index}")));
    }
    before.retain(|partition, old| after.get(partition).is_some_and(|new| *new != *old));
    restore(group, &before).into_iter().chain(deletion).collect()
}

async fn clamp(cluster: &Cluster, mut offsets: Offsets) -> Result<Offsets> {
    for note in barnabas_ui::position::clamp(cluster, &mut offsets).await? {
        print_note(&note);
    }
    Ok(offsets)
}

fn delete_request(group: &str, offsets: &Offsets) -> OffsetDeleteRequest {
    let topic = |name: String| {
        let own = offsets.range((name.clone(), 0)..=(name.clone(), i32::MAX));
        let partitions = own.map(|(it, _)| OffsetDeleteRequestPartition { partition_index: it.1 });
        OffsetDeleteRequestTopic { name, partitions: partitions.collect() }
    };
    let topics = topics(offsets.keys()).into_iter().map(topic).collect();
    OffsetDeleteRequest { group_id: group.to_owned(), topics }
}

fn table(rows: &Offsets, before: &Offsets, after: &Offsets) -> Table {
    let mut table = Table::new(&["topic", "partition", "before", "after"]);
    for it in rows.keys() {
        table.push([json!(it.0), json!(it.1), json!(before.get(it)), json!(after.get(it))]);
    }
    table
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches};

    use super::*;

    fn parse(line: &str) -> Option<Reset> {
        let command = Reset::augment_args(Command::new("reset").no_binary_name(true));
        Reset::from_arg_matches(&command.try_get_matches_from(line.split(' ')).ok()?).ok()
    }

    #[test]
    fn needs_one_unambiguous_target() {
        for line in ["g", "g --to +1", "g --to @20261230", "g --to end --shift 1"] {
            assert!(parse(line).is_none(), "{line}");
        }
        assert_eq!(parse("g --shift -2").unwrap().shift, Some(-2));
    }

    #[test]
    fn empty_source_group_names_its_flag() {
        let error = parse("g --to-group typo").unwrap().selection(&Offsets::new()).unwrap_err();
        assert!(error.to_string().contains("check --to-group"));
    }

    #[test]
    fn partition_needs_single_topic() {
        let reset = parse("g --shift 1 -p 1").unwrap();
        let selection = |known: &str| reset.selection(&from_csv(known, "g").unwrap());
        assert_eq!(selection("t,0,5\nt,1,5").unwrap()[0].partitions, [1]);
        assert_eq!(selection("t,1,5\nu,1,5").unwrap_err().exit_code(), 2);
    }

    #[test]
    fn undo_covers_only_changed_partitions() {
        let before = from_csv("t,0,5\nt,1,5\nu,0,5", "g").unwrap();
        let after = from_csv("t,0,6\nt,1,5\nt,2,0", "g").unwrap();
        let lines: Vec<_> = undo("g", before, &after).iter().map(|it| it.render(&[])).collect();
        let reset = r"printf '%s\n' t,0,5 | group reset --file=- g";
        assert_eq!(lines, [reset, "group delete-offsets --topic=t:2 g"]);
    }
}
