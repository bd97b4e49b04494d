//! `barnabas partition skip-lost`.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::AlterReplicaLogDirsRequest;
use barnabas_wire::api::alter_replica_log_dirs::SkippedOffsets;
use barnabas_wire::api::describe_log_dirs::DamagedOffsets;
use clap::Args;
use tokio::time::{Instant, sleep};

use super::replicas::{
    Brokers, Connected, Description, POLL_INTERVAL, Partitions, Placement, Range, check, describe,
    error_code, range_table,
};
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::input;
use crate::output::{Format, Report};
use crate::text::print_note;

/// How long the brokers get to replace the ranges.
const TIMEOUT: Duration = Duration::from_secs(60);
const PENDING: &str = "the broker accepted the skip, but has not completed it: check its log and \
    its free space";
const NOT_LISTED: &str = "some replicas are loading, or their log directory is offline";
const CONSEQUENCES: &str = "the records at these offsets will be gone for good. A transaction \
    that was committed there may later count as aborted, and keys of a compacted topic may get \
    earlier values back, including deleted keys and the offsets of groups";

#[derive(Debug, Args)]
pub(crate) struct SkipLost {
    #[command(flatten)]
    partitions: Partitions,
    /// Give up any copies on these brokers, separated by commas. Use it for a broker that will
    /// never return.
    #[arg(long, value_name = "IDS", value_delimiter = ',')]
    ignore_brokers: Vec<i32>,
    /// Do not ask for confirmation. Required without a terminal.
    #[arg(long)]
    yes: bool,
    /// Show the lost offsets without skipping them.
    #[arg(long)]
    dry_run: bool,
}

impl SkipLost {
    pub(super) async fn run(&self, cluster: &Cluster) -> Result<Report> {
        let topic = &self.partitions.topic;
        let brokers = Connected::new(cluster, topic).await?;
        let mut placement = self.partitions.placement(&brokers.metadata)?;
        ignore(&mut placement, &self.ignore_brokers)?;
        let confirm = || if self.yes { Ok(()) } else { input::confirm("a skip", "topic", topic) };
        skip_lost(&brokers, topic, &placement, self.dry_run, confirm).await
    }
}

/// Leaves out brokers. Each must have a replica, and each partition must keep one.
fn ignore(placement: &mut Placement, ids: &[i32]) -> Result<()> {
    let error = |id, cause| Err(Error::Failed(format!("cannot ignore broker {id}: {cause}")));
    if let Some(id) = ids.iter().find(|id| !placement.contains_key(id)) {
        return error(*id, "it has no replica of these partitions; check the id".to_owned());
    }
    let ignored: Vec<_> = placement.extract_if(.., |id, _| ids.contains(id)).collect();
    for (id, partitions) in ignored {
        let is_last = |it: &&i32| !placement.values().any(|kept| kept.contains(it));
        if let Some(partition) = partitions.iter().find(is_last) {
            let next = "start it, or select another partition with --partition";
            return error(id, format!("it has the last replica of partition {partition}; {next}"));
        }
    }
    Ok(())
}

async fn skip_lost(
    brokers: &impl Brokers,
    topic: &str,
    placement: &Placement,
    is_dry_run: bool,
    confirm: impl FnOnce() -> Result<()>,
) -> Result<Report> {
    let described = describe(brokers, topic, placement).await;
    let (ranges, unknown) = find(placement, &described);
    let checked = check_copies(brokers, topic, placement, &described, &ranges).await;
    let listed = |state: &'static str| {
        Report::from_table("damage", range_table(topic, ranges.iter().map(|it| (it, state))))
    };
    let mut report = listed("would be skipped");
    if ranges.is_empty() {
        let next = format!("`barnabas partition verify {topic}` searches for damage");
        report.warnings.push(format!("no broker reports lost offsets; {next}"));
    } else if is_dry_run {
        report.failures.extend(checked.err());
    } else {
        checked?;
        print_note(&format!("{CONSEQUENCES}:\n{}", listed("lost").render(Format::Table)));
        for error in &unknown {
            print_note(&error.to_string());
        }
        confirm()?;
        report = skip(brokers, topic, placement, &ranges).await;
    }
    report.failures.extend(unknown);
    Ok(report)
}

/// Returns the lost ranges, and an error for each broker whose replicas are not all known.
fn find(placement: &Placement, described: &BTreeMap<i32, Description>) -> (Vec<Range>, Vec<Error>) {
    let (mut ranges, mut unknown) = (Vec::new(), Vec::new());
    for (&broker, description) in described {
        let expected = placement.get(&broker).map_or(0, Vec::len);
        let cause = match description {
            Ok(found) if found.len() >= expected => None,
            Ok(_) => Some(NOT_LISTED),
            Err(cause) => Some(cause.as_str()),
        };
        unknown.extend(cause.map(|cause| {
            Error::Failed(format!("cannot check the replicas on broker {broker}: {cause}"))
        }));
        for (&partition, replica) in description.iter().flatten() {
            let lost = replica.damage.iter().filter(|it| it.is_lost).cloned();
            ranges.extend(lost.map(|offsets| Range { partition, broker, offsets }));
        }
    }
    ranges.sort_by_key(|it| (it.partition, it.offsets.start_offset, it.broker));
    (ranges, unknown)
}

/// Fails if an assigned replica may have lost records. The brokers ask only the ISR and the ELR.
async fn check_copies(
    brokers: &impl Brokers,
    topic: &str,
    placement: &Placement,
    described: &BTreeMap<i32, Description>,
    ranges: &[Range],
) -> Result<()> {
    let (mut ids, mut causes) = (Vec::new(), Vec::new());
    for ((&id, partitions), description) in placement.iter().zip(described.values()) {
        for range in ranges.iter().filter(|it| partitions.contains(&it.partition)) {
            if let Err(cause) = check_copy(brokers, topic, id, description, range).await {
                ids.push(id.to_string());
                causes.push(format!("broker {id}: {cause}"));
                break;
            }
        }
    }
    if ids.is_empty() {
        return Ok(());
    }
    Err(Error::Failed(format!(
        "nothing was skipped, because other brokers may still have the records ({}). Start all \
         brokers and wait for the repair. To give up their copies, pass --ignore-brokers {}",
        causes.join("; "),
        ids.join(",")
    )))
}

/// Fails with the reason why broker `id` may have records of `range`.
async fn check_copy(
    brokers: &impl Brokers,
    topic: &str,
    id: i32,
    description: &Description,
    range: &Range,
) -> std::result::Result<(), String> {
    let (partition, lost) = (range.partition, &range.offsets);
    let replicas = description.as_ref().map_err(String::clone)?;
    let replica = replicas.get(&partition).ok_or(NOT_LISTED)?;
    let covers = |it: &DamagedOffsets| {
        it.start_offset <= lost.start_offset && lost.end_offset <= it.end_offset
    };
    if brokers.is_in_sync(id, topic, partition) || replica.damage.iter().any(covers) {
        return Ok(());
    }
    // A follower stuck at the damage ends at its first offset, where a fetch is still valid.
    let fetched = brokers.fetch(id, topic, partition, lost.start_offset.saturating_add(1)).await;
    let cause = match fetched {
        Ok(ErrorCode::OFFSET_OUT_OF_RANGE) => return Ok(()),
        Ok(ErrorCode::NONE) => "has these offsets".to_owned(),
        Ok(code) => format!("cannot be read: {code}"),
        Err(error) => format!("cannot be read: {error}"),
    };
    Err(format!("its replica of {topic}-{partition} is out of sync, and {cause}"))
}

/// Requests the skips, and waits until the brokers no longer report the ranges.
async fn skip(
    brokers: &impl Brokers,
    topic: &str,
    placement: &Placement,
    ranges: &[Range],
) -> Report {
    let (mut pending, mut failed) = (Vec::new(), Vec::new());
    for range in ranges {
        // A response has one result per partition, so each range needs its own request.
        let response = brokers.alter(range.broker, request(topic, range)).await;
        match response.map(|it| error_code(&it, range.partition)) {
            // The replica may be copying the skip from one that has completed it.
            Ok(code @ Some(ErrorCode::NONE | ErrorCode::INVALID_REQUEST)) => {
                pending.push((range, check(code).err()));
            }
            Ok(code) => failed.push((range, check(code).err())),
            Err(error) => failed.push((range, Some(error.to_string()))),
        }
    }
    let (mut done, deadline) = (Vec::new(), Instant::now() + TIMEOUT);
    while !pending.is_empty() && Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        let now = describe(brokers, topic, placement).await;
        let gone = pending.extract_if(.., |(range, _)| {
            now.get(&range.broker).is_some_and(|it| is_gone(range, it))
        });
        done.extend(gone.map(|(range, rejection)| {
            (range, if rejection.is_none() { "skipped" } else { "no longer lost" })
        }));
    }
    let mut report = Report::from_table("damage", range_table(topic, done));
    for (Range { partition, broker, offsets }, cause) in failed.into_iter().chain(pending) {
        report.failures.push(Error::Failed(format!(
            "{topic}-{partition} on broker {broker}, from offset {}: {}",
            offsets.start_offset,
            cause.as_deref().unwrap_or(PENDING)
        )));
    }
    report
}

fn request(topic: &str, range: &Range) -> AlterReplicaLogDirsRequest {
    let DamagedOffsets { start_offset, end_offset, .. } = range.offsets;
    let (topic, partition) = (topic.to_owned(), range.partition);
    let skip = vec![SkippedOffsets { topic, partition, start_offset, end_offset }];
    AlterReplicaLogDirsRequest { skip, ..AlterReplicaLogDirsRequest::default() }
}

/// Whether the broker reports the replica without damage in `range`.
fn is_gone(range: &Range, description: &Description) -> bool {
    let overlaps = |it: &DamagedOffsets| {
        it.start_offset < range.offsets.end_offset && range.offsets.start_offset < it.end_offset
    };
    let replica = description.as_ref().ok().and_then(|it| it.get(&range.partition));
    replica.is_some_and(|it| !it.damage.iter().any(overlaps))
}

#[cfg(test)]
mod tests;
