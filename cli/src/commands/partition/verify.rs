//! `barnabas partition verify`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_wire::api::AlterReplicaLogDirsRequest;
use barnabas_wire::api::alter_replica_log_dirs::AlterReplicaLogDirTopic;
use barnabas_wire::api::describe_log_dirs::{DamagedOffsets, DescribeLogDirsPartition};
use clap::Args;
use futures::future::join_all;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::replicas::{
    Brokers, Connected, Description, POLL_INTERVAL, Partitions, Placement, Range, check, describe,
    error_code, range_table,
};
use crate::admin::reassignment::progress::Progress;
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::input::duration::duration;
use crate::output::{Report, Table};

/// How long a broker may fail to respond before its replicas count as unverified.
const SILENCE_MAX: Duration = Duration::from_secs(30);
const INTERRUPTED: &str =
    "the verification failed, or the broker restarted: check the broker's log, and try again";
const GONE: &str = "the replica has moved, or its log directory is offline: check the broker's \
    log, and try again";

#[derive(Debug, Args)]
pub(crate) struct Verify {
    #[command(flatten)]
    partitions: Partitions,
    /// After the check, wait this long for repairs. The repairs continue afterwards.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "30s")]
    wait: Duration,
}

impl Verify {
    pub(super) async fn run(&self, cluster: &Cluster) -> Result<Report> {
        let topic = &self.partitions.topic;
        let brokers = Connected::new(cluster, topic).await?;
        let placement = self.partitions.placement(&brokers.metadata)?;
        Ok(verify(&brokers, topic, &placement, self.wait).await)
    }
}

/// Replicas by partition and broker.
type Replicas = BTreeMap<(i32, i32), Replica>;

#[derive(Debug, PartialEq, Eq)]
enum Stage {
    /// Holds the bytes that are left.
    Reading(u64),
    Verified,
    /// Holds the cause and the next step.
    Failed(String),
}

struct Replica {
    stage: Stage,
    /// The broker's last report.
    last: Option<DescribeLogDirsPartition>,
    responded_at: Instant,
    /// The segments repaired since the command started.
    repairs: i32,
    was_damaged: bool,
}

impl Replica {
    fn new(description: &Description, partition: i32) -> Self {
        let last = description.as_ref().ok().and_then(|it| it.get(&partition)).cloned();
        let size = last.as_ref().and_then(|it| u64::try_from(it.partition_size).ok());
        let stage = match description {
            Ok(_) => Stage::Reading(size.unwrap_or(0)),
            Err(cause) => Stage::Failed(cause.clone()),
        };
        let was_damaged = last.as_ref().is_some_and(|it| !it.damage.is_empty());
        Self { stage, last, responded_at: Instant::now(), repairs: 0, was_damaged }
    }

    fn update(&mut self, description: &Description, partition: i32) {
        let now = match description.as_ref().map(|it| it.get(&partition)) {
            Ok(Some(now)) => now,
            Ok(None) => return self.fail(GONE),
            Err(cause) if self.responded_at.elapsed() >= SILENCE_MAX => return self.fail(cause),
            Err(_) => return,
        };
        match u64::try_from(now.unverified_size) {
            _ if self.bytes_left().is_none() => {}
            Ok(0) => self.stage = Stage::Verified,
            Ok(left) => self.stage = Stage::Reading(left),
            Err(_) => self.fail(INTERRUPTED),
        }
        // A restart resets the broker's count.
        let before = self.last.as_ref().map_or(0, |it| it.repairs);
        self.repairs = self.repairs.saturating_add(now.repairs.saturating_sub(before).max(0));
        self.was_damaged |= !now.damage.is_empty();
        (self.last, self.responded_at) = (Some(now.clone()), Instant::now());
    }

    /// Ends a verification that is still running.
    fn fail(&mut self, cause: &str) {
        if self.bytes_left().is_some() {
            self.stage = Stage::Failed(cause.to_owned());
        }
    }

    fn bytes_left(&self) -> Option<u64> {
        if let Stage::Reading(left) = self.stage { Some(left) } else { None }
    }

    fn damage(&self) -> &[DamagedOffsets] {
        self.last.as_ref().map_or_default(|it| it.damage.as_slice())
    }

    fn awaits_repair(&self) -> bool {
        self.damage().iter().any(|it| !it.is_lost)
    }

    fn result(&self) -> &'static str {
        if self.damage().iter().any(|it| it.is_lost) {
            "lost"
        } else if self.awaits_repair() {
            "damaged"
        } else if self.stage != Stage::Verified {
            "unverified"
        } else if self.was_damaged || self.repairs > 0 {
            "repaired"
        } else {
            "intact"
        }
    }
}

async fn verify(
    brokers: &impl Brokers,
    topic: &str,
    placement: &Placement,
    wait: Duration,
) -> Report {
    let mut replicas = start(brokers, topic, placement).await;
    let (partitions, bytes) = remaining(&replicas);
    let (mut progress, mut verified_at) = (Progress::new(partitions, bytes), None);
    loop {
        let mut pending = Placement::new();
        for (&(partition, broker), it) in &replicas {
            if it.bytes_left().is_some() || !it.damage().is_empty() {
                pending.entry(broker).or_default().push(partition);
            }
        }
        for (broker, description) in describe(brokers, topic, &pending).await {
            for &partition in pending.get(&broker).into_iter().flatten() {
                replicas.entry((partition, broker)).and_modify(|it| {
                    it.update(&description, partition);
                });
            }
        }
        let (partitions, bytes) = remaining(&replicas);
        if partitions == 0 {
            let waited = verified_at.get_or_insert_with(Instant::now).elapsed();
            if waited >= wait || !replicas.values().any(Replica::awaits_repair) {
                return report(topic, &replicas);
            }
        }
        progress.show(partitions, bytes, None);
        sleep(POLL_INTERVAL).await;
    }
}

/// Reads the brokers' counts of earlier repairs, and then requests the verification.
async fn start(brokers: &impl Brokers, topic: &str, placement: &Placement) -> Replicas {
    let before = describe(brokers, topic, placement).await;
    let starts =
        placement.iter().zip(before.values()).map(|((&id, partitions), before)| async move {
            let named =
                AlterReplicaLogDirTopic { name: topic.to_owned(), partitions: partitions.clone() };
            let request = AlterReplicaLogDirsRequest { verify: vec![named], ..Default::default() };
            let response = match before {
                Ok(_) => brokers.alter(id, request).await.map_err(|error| error.to_string()),
                Err(cause) => Err(cause.clone()),
            };
            let started = partitions.iter().map(|&partition| {
                let mut replica = Replica::new(before, partition);
                let code = response.as_ref().map(|it| error_code(it, partition));
                if let Err(cause) = code.map_err(String::clone).and_then(check) {
                    replica.fail(&cause);
                }
                ((partition, id), replica)
            });
            started.collect::<Vec<_>>()
        });
    join_all(starts).await.into_iter().flatten().collect()
}

/// The partitions and bytes that are still being read.
fn remaining(replicas: &Replicas) -> (usize, u64) {
    let reading = || replicas.iter().filter_map(|(key, it)| Some((key.0, it.bytes_left()?)));
    let partitions: BTreeSet<i32> = reading().map(|it| it.0).collect();
    (partitions.len(), reading().map(|it| it.1).fold(0, u64::saturating_add))
}

fn report(topic: &str, replicas: &Replicas) -> Report {
    let mut table =
        Table::new(&["topic", "partition", "broker", "bytes", "repairedSegments", "result"]);
    let mut ranges = Vec::new();
    let mut unverified: BTreeMap<(i32, &str), usize> = BTreeMap::new();
    for (&(partition, broker), it) in replicas {
        table.push([
            json!(topic),
            json!(partition),
            json!(broker),
            json!(it.last.as_ref().map(|last| last.partition_size)),
            json!(it.repairs),
            json!(it.result()),
        ]);
        ranges.extend(it.damage().iter().map(|it| Range {
            partition,
            broker,
            offsets: it.clone(),
        }));
        if let Stage::Failed(cause) = &it.stage {
            *unverified.entry((broker, cause)).or_default() += 1;
        }
    }
    let states = ranges.iter().map(|it| (it, if it.offsets.is_lost { "lost" } else { "damaged" }));
    let mut report =
        Report::from_table("replicas", table).with_table("damage", range_table(topic, states));
    if ranges.iter().any(|it| it.offsets.is_lost) {
        report.failures.push(Error::Unhealthy(format!(
            "no replica has an intact copy of the lost offsets, and consumers stop at them: to \
             give them up, run `barnabas partition skip-lost {topic}`"
        )));
    }
    if replicas.values().any(Replica::awaits_repair) {
        let text = "the damaged offsets are not repaired yet: check that all brokers are up and \
            have free space";
        report.failures.push(Error::Unhealthy(text.to_owned()));
    }
    report.failures.extend(unverified.into_iter().map(|((broker, cause), count)| {
        Error::Failed(format!("cannot verify {count} of the replicas on broker {broker}: {cause}"))
    }));
    report
}

#[cfg(test)]
mod tests;
