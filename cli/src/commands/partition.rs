//! `barnabas partition`.

mod replicas;
mod skip;
mod verify;

use std::collections::BTreeSet;
use std::path::PathBuf;

use barnabas_balancer::{Move, Partition, Plan, Reason};
use barnabas_client::cluster::{ClientError, Moves};
use clap::{Args, Subcommand};
use futures::FutureExt;
use serde_json::json;

use crate::admin::managed::Edit;
use crate::admin::reassignment::{
    self, Assignment, MoveOptions, Outcomes, Snapshot, ensure_idle, execute_requested, label,
    ongoing, with_size_warning,
};
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::input;
use crate::output::changes::Changes;
use crate::output::watch::Watch;
use crate::output::{Format, Report, Table};
use crate::text::print_note;

#[derive(Debug, Subcommand)]
pub(crate) enum PartitionCommand {
    /// List partitions with their replicas and sizes.
    List {
        #[command(flatten)]
        selection: Selection,
        /// Show only partitions with a replica on this broker.
        #[arg(long, value_name = "ID")]
        broker: Option<i32>,
        /// Show only partitions with an out-of-sync replica.
        #[arg(long)]
        under_replicated: bool,
        /// Print the replicas in the format of kafka-reassign-partitions.sh.
        #[arg(long)]
        reassignment_json: bool,
    },
    /// Move partitions to the given brokers and wait for completion.
    ///
    /// Ctrl-C cancels the unfinished moves and removes the throttle.
    Move(MovePartitions),
    /// List the reassignments in progress.
    Moves(Watch),
    /// Cancel reassignments in progress.
    Cancel {
        #[command(flatten)]
        selection: Selection,
        /// Cancel the reassignments of all topics.
        #[arg(long, conflicts_with = "topic", required_unless_present = "topic")]
        all: bool,
        /// Show the reassignments without cancelling them.
        #[arg(long)]
        dry_run: bool,
    },
    /// Return leadership to the preferred leaders.
    Elect {
        #[command(flatten)]
        selection: Selection,
        /// Instead, elect an out-of-sync replica where there is no leader. This can lose records.
        #[arg(long, requires = "topic")]
        unclean: bool,
        /// Show the partitions without electing leaders.
        #[arg(long)]
        dry_run: bool,
    },
    /// Remove the replication throttles of all topics and brokers, except the cluster-wide rate.
    Unthrottle {
        /// Show the throttled topics and brokers without changing them.
        #[arg(long)]
        dry_run: bool,
    },
    /// Check every replica of a topic for damaged records.
    ///
    /// The brokers repair what they find. Exits with 3 if damage remains.
    Verify(verify::Verify),
    /// Give up the records that no replica has intact, so that consumers can read past them.
    ///
    /// Asks for confirmation, and cannot be undone.
    SkipLost(skip::SkipLost),
}

#[derive(Debug, Args)]
pub(crate) struct Selection {
    /// Select only this topic.
    #[arg(value_name = "TOPIC")]
    topic: Option<String>,
    /// Select only these partitions, separated by commas.
    #[arg(short, long, value_name = "INDEXES", value_delimiter = ',', requires = "topic")]
    partition: Vec<i32>,
}

#[derive(Debug, Args)]
pub(crate) struct MovePartitions {
    /// Topic name.
    #[arg(value_name = "TOPIC", required_unless_present = "file")]
    topic: Option<String>,
    /// Partitions to move, separated by commas.
    #[arg(short, long, value_name = "INDEXES", value_delimiter = ',')]
    #[arg(required_unless_present = "file")]
    partition: Vec<i32>,
    /// Broker IDs of all replicas, separated by commas, with the preferred leader first.
    #[arg(long, required_unless_present = "file", value_name = "IDS", value_delimiter = ',')]
    to: Vec<i32>,
    /// Read the moves from a JSON file of kafka-reassign-partitions.sh; - reads stdin.
    #[arg(short, long, value_name = "FILE", conflicts_with_all = ["topic", "partition", "to"])]
    file: Option<PathBuf>,
    /// Allow more or fewer replicas than the partitions have now.
    #[arg(long)]
    change_replication_factor: bool,
    /// Allow fewer replicas than min.insync.replicas, which weakens acks=all.
    #[arg(long, requires = "change_replication_factor")]
    ignore_min_isr: bool,
    #[command(flatten)]
    options: MoveOptions,
}

impl PartitionCommand {
    pub(crate) fn edit(&self) -> Option<Edit> {
        let Self::Move(it) = self else { return None };
        let topic = it.topic.clone().filter(|_| it.change_replication_factor)?;
        Some(Edit::ReplicationFactor(topic, it.to.len()))
    }
}

pub(crate) async fn run(
    cluster: &Cluster,
    command: &PartitionCommand,
    format: Format,
) -> Result<Report> {
    match command {
        PartitionCommand::List { selection, broker, under_replicated, reassignment_json } => {
            let snapshot = Snapshot::take(cluster).await?;
            let moves = if *under_replicated {
                Some(cluster.moves(&snapshot.metadata).await)
            } else {
                None
            };
            list(&snapshot, selection, *broker, moves.as_ref(), *reassignment_json)
        }
        PartitionCommand::Move(command) => command.run(cluster).await,
        PartitionCommand::Moves(watch) => {
            watch.repeat(format, &|| moves(cluster).boxed_local()).await
        }
        PartitionCommand::Cancel { selection, dry_run, .. } => {
            cancel(cluster, selection, *dry_run).await
        }
        PartitionCommand::Elect { selection, unclean, dry_run } => {
            elect(cluster, selection, *unclean, *dry_run).await
        }
        PartitionCommand::Unthrottle { dry_run } => {
            ensure_idle(cluster).await?;
            reassignment::remove_throttles(cluster, *dry_run).await
        }
        PartitionCommand::Verify(command) => Box::pin(command.run(cluster)).await,
        PartitionCommand::SkipLost(command) => Box::pin(command.run(cluster)).await,
    }
}

impl Selection {
    /// Fails if a named topic or partition does not exist.
    fn find<'a>(&self, snapshot: &'a Snapshot) -> Result<Vec<&'a Partition>> {
        let all = snapshot.model.partitions.iter();
        let Some(topic) = &self.topic else { return Ok(all.collect()) };
        snapshot.metadata.topic(topic)?;
        if let Some(&partition) =
            self.partition.iter().find(|it| snapshot.partition(topic, **it).is_none())
        {
            return Err(ClientError::UnknownPartition { topic: topic.clone(), partition }.into());
        }
        let is_selected = |index| self.partition.is_empty() || self.partition.contains(&index);
        Ok(all.filter(|it| it.topic == *topic && is_selected(it.index)).collect())
    }
}

impl MovePartitions {
    async fn run(&self, cluster: &Cluster) -> Result<Report> {
        let targets = self.targets()?;
        ensure_idle(cluster).await?;
        let snapshot = Snapshot::take(cluster).await?;
        let mut moves = Vec::new();
        for ((topic, partition), to) in targets {
            snapshot.metadata.topic(&topic)?;
            let found = snapshot.partition(&topic, partition);
            let it = found.ok_or(ClientError::UnknownPartition { topic, partition })?;
            if it.replicas != to {
                moves.push(self.plan(&snapshot, it, to)?);
            }
        }
        execute_requested(cluster, &snapshot, &Plan { moves }, self.options, self.ignore_min_isr)
            .await
    }

    fn targets(&self) -> Result<Assignment> {
        if let Some(path) = &self.file {
            return input::read(path, reassignment::from_json);
        }
        if self.to.iter().collect::<BTreeSet<_>>().len() < self.to.len() {
            return Err(Error::Usage("--to lists a broker twice".to_owned()));
        }
        let topic = self.topic.clone().unwrap_or_default();
        Ok(self.partition.iter().map(|index| ((topic.clone(), *index), self.to.clone())).collect())
    }

    fn plan(&self, snapshot: &Snapshot, it: &Partition, to: Vec<i32>) -> Result<Move> {
        if it.replicas.len() != to.len() && !self.change_replication_factor {
            return Err(Error::Usage(format!(
                "{} has replication factor {}: list as many brokers, or add \
                 --change-replication-factor",
                label(&it.topic, it.index),
                it.replicas.len()
            )));
        }
        for id in to.iter().filter(|id| !it.replicas.contains(id)) {
            if snapshot.model.brokers.iter().any(|broker| broker.id == *id && broker.is_cordoned) {
                return Err(Error::Failed(format!(
                    "broker {id} is cordoned and takes no new replicas: choose another broker, or \
                     uncordon it"
                )));
            }
            snapshot.metadata.broker(*id)?;
        }
        Ok(Move {
            topic: it.topic.clone(),
            index: it.index,
            from: it.replicas.clone(),
            to,
            leader: it.leader,
            size_bytes: it.copy_bytes(),
            reason: Reason::Placement,
        })
    }
}

/// With `moves`, lists only the under-replicated partitions.
fn list(
    snapshot: &Snapshot,
    selection: &Selection,
    broker: Option<i32>,
    moves: Option<&Moves>,
    as_assignment: bool,
) -> Result<Report> {
    broker.map(|id| snapshot.check_broker(id)).transpose()?;
    let mut partitions = selection.find(snapshot)?;
    partitions.retain(|it| broker.is_none_or(|id| it.replicas.contains(&id)));
    if let Some(moves) = moves {
        let mut lagging = BTreeSet::new();
        for (name, topic) in &snapshot.metadata.topics {
            let found = topic.partitions.iter().filter(|it| moves.is_under_replicated(name, it));
            lagging.extend(found.map(|it| (name, it.partition_index)));
        }
        partitions.retain(|it| lagging.contains(&(&it.topic, it.index)));
    }
    if as_assignment {
        let all = partitions.iter().map(|it| ((it.topic.clone(), it.index), it.replicas.clone()));
        return Ok(Report::default().with_text(reassignment::to_json(&all.collect())));
    }
    let mut table = Table::new(&["topic", "partition", "leader", "replicas", "isr", "bytes"]);
    for it in partitions {
        let sizes =
            it.replicas.iter().filter_map(|id| snapshot.replica_bytes(&it.topic, it.index, *id));
        table.push([
            json!(it.topic),
            json!(it.index),
            json!(it.leader),
            json!(it.replicas),
            json!(it.isr),
            json!(sizes.max()),
        ]);
    }
    Ok(with_size_warning(Report::from_table("partitions", table), snapshot))
}

async fn moves(cluster: &Cluster) -> Result<Report> {
    let (ongoing, snapshot) = (ongoing(cluster).await?, Snapshot::take(cluster).await?);
    let mut table =
        Table::new(&["topic", "partition", "replicas", "adding", "removing", "bytesLeft"]);
    for ((topic, index), it) in ongoing {
        let partition =
            snapshot.partition(&topic, index).filter(|_| snapshot.size_errors.is_empty());
        let left =
            partition.map(|found| snapshot.bytes_left(found, it.adding_replicas.iter().copied()));
        table.push([
            json!(topic),
            json!(index),
            json!(it.replicas),
            json!(it.adding_replicas),
            json!(it.removing_replicas),
            json!(left),
        ]);
    }
    Ok(with_size_warning(Report::from_table("moves", table), &snapshot))
}

async fn cancel(cluster: &Cluster, selection: &Selection, dry_run: bool) -> Result<Report> {
    let (ongoing, snapshot) = (ongoing(cluster).await?, Snapshot::take(cluster).await?);
    let selected = selection.find(&snapshot)?.into_iter().map(|it| (it.topic.clone(), it.index));
    let outcomes = reassignment::cancel(cluster, &ongoing, selected.collect(), dry_run).await?;
    let cancelled: BTreeSet<_> =
        outcomes.iter().filter(|it| it.1.is_ok()).map(|it| &it.0).collect();
    let mut targets = Assignment::new();
    for (key, it) in ongoing.iter().filter(|(key, _)| cancelled.contains(&label(&key.0, key.1))) {
        let kept = it.replicas.iter().copied().filter(|id| !it.removing_replicas.contains(id));
        targets.insert(key.clone(), kept.collect());
    }
    let mut changes = Changes::new("cancelled", dry_run);
    if let Some(undo) = reassignment::restore(&targets) {
        changes.undo(undo);
    }
    Ok(report(changes, outcomes, "no reassignment to cancel"))
}

async fn elect(
    cluster: &Cluster,
    selection: &Selection,
    unclean: bool,
    dry_run: bool,
) -> Result<Report> {
    let snapshot = Snapshot::take(cluster).await?;
    let needed = selection.find(&snapshot)?.into_iter().filter(|it| {
        it.leader.is_none() || (!unclean && it.leader.as_ref() != it.replicas.first())
    });
    let outcomes = if dry_run {
        needed
            .map(|it| (label(&it.topic, it.index), check_candidate(&snapshot, it, unclean)))
            .collect()
    } else {
        let partitions = needed.map(|it| (it.topic.clone(), it.index)).collect();
        reassignment::elect(cluster, partitions, unclean).await?
    };
    Ok(report(Changes::new("elected", dry_run), outcomes, "no election is needed"))
}

/// Predicts the result of an election, which Kafka cannot validate without running it.
fn check_candidate(snapshot: &Snapshot, it: &Partition, unclean: bool) -> Result<()> {
    let mut live = it.replicas.iter().filter(|id| snapshot.metadata.brokers.contains_key(id));
    if live.any(|id| unclean || (it.replicas.first() == Some(id) && it.isr.contains(id))) {
        return Ok(());
    }
    let cause =
        if unclean { "all replicas are down" } else { "the preferred leader is not in sync" };
    Err(Error::Failed(format!("{}: {cause}", label(&it.topic, it.index))))
}

fn report(mut changes: Changes, outcomes: Outcomes, if_empty: &str) -> Report {
    if outcomes.is_empty() {
        print_note(if_empty);
    }
    for (name, outcome) in outcomes {
        changes.record(&name, outcome);
    }
    changes.report()
}

#[cfg(test)]
mod tests {
    use barnabas_balancer::Broker;
    use clap::{Command, FromArgMatches};

    use super::*;

    #[test]
    fn cordoned_broker_keeps_replicas_but_gets_no_new_ones() {
        let arguments = ["move", "orders", "-p", "0", "--to", "4,0"];
        let matches = MovePartitions::augment_args(Command::new("move"));
        let matches = matches.try_get_matches_from(arguments).unwrap();
        let command = MovePartitions::from_arg_matches(&matches).unwrap();
        let mut snapshot = Snapshot::default();
        snapshot.model.brokers.push(Broker { id: 4, is_cordoned: true, ..Broker::default() });
        let plan = |replicas| {
            command.plan(
                &snapshot,
                &Partition { replicas, ..Partition::default() },
                command.to.clone(),
            )
        };
        assert_eq!(plan(vec![0, 4]).unwrap().to, [4, 0]);
        let error = plan(vec![0, 1]).unwrap_err().to_string();
        assert!(error.contains("broker 4 is cordoned"), "{error}");
    }
}
