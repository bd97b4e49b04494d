//! `barnabas status`.

mod disks;
mod place;
mod quorum;

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use futures::FutureExt;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use self::disks::{Free, disks};
use self::quorum::quorum;
use crate::cluster::{Cluster, Metadata};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::output::{Format, Report, Table};
use crate::top;
use crate::watch::Watch;

/// Between two looks.
const PAUSE: Duration = Duration::from_secs(1);
/// How long a request for optional details may take. One that hangs must not hold back the rest of
/// the status.
const DETAILS_MAX: Duration = Duration::from_secs(3);
/// Most groups that are shown.
const GROUPS_MAX: usize = 3;

/// What a broker has to do.
#[derive(Clone, Copy, Debug, Default)]
struct Load {
    leads: usize,
    replicas: usize,
    /// How many of the replicas are not in sync.
    behind: usize,
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Status {
    /// Waits until all is well, but not longer than this.
    #[arg(long, value_name = "SECONDS", default_value_t = 0, hide_default_value = true)]
    #[arg(conflicts_with = "watch")]
    wait: u32,
    #[command(flatten)]
    watch: Watch,
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    status: Status,
    output: Format,
) -> Result<Report> {
    let cluster = connection.cluster().await?;
    let source = || look(&cluster, connection, status.wait).boxed_local();
    status.watch.repeat(output, &source).await
}

async fn look(cluster: &Cluster, connection: &ConnectionArguments, wait: u32) -> Result<Report> {
    let report = of_kafka(cluster, wait).await?;
    match connection.in_kubernetes() {
        Some(kubernetes) => Ok(place::add_to(report, kubernetes).await),
        None => Ok(report),
    }
}

/// What any Kafka says. `wait` is how many seconds it has to become well before.
pub(crate) async fn of_kafka(cluster: &Cluster, wait: u32) -> Result<Report> {
    let deadline = Instant::now() + Duration::from_secs(wait.into());
    loop {
        let found = cluster.metadata(None).await;
        let faults = |metadata| report(metadata, &[]).failures;
        let is_well = found.as_ref().is_ok_and(|metadata| faults(metadata).is_empty());
        if is_well || Instant::now() >= deadline {
            let metadata = found?;
            let behind = Box::pin(top::behind(cluster, GROUPS_MAX));
            let (disks, quorum, groups) = tokio::join!(
                disks(cluster, &metadata),
                quorum(cluster),
                detail("which groups are behind", behind),
            );
            let report = report(&metadata, &disks).and("quorum", quorum);
            return Ok(report.and_if_known(["groups"], groups.map(|groups| [groups])));
        }
        sleep(PAUSE).await;
    }
}

/// What is good to know besides, or why it is missing.
async fn detail<T>(
    what: &str,
    asked: impl Future<Output = Result<T>>,
) -> std::result::Result<T, String> {
    let late = || Error::Failed(format!("no answer within {} s", DETAILS_MAX.as_secs()));
    let found = timeout(DETAILS_MAX, asked).await;
    let found = found.unwrap_or_else(|_| Err(late()));
    found.map_err(|error| format!("{what} is not known: {error}"))
}

/// A broker is down if the metadata has it only in lists of replicas.
fn report(metadata: &Metadata, disks: &[(i32, Free)]) -> Report {
    let mut loads: BTreeMap<i32, Load> =
        metadata.brokers.keys().map(|id| (*id, Load::default())).collect();
    let (mut partitions, mut behind, mut lost) = (0_usize, 0_usize, 0_usize);
    for partition in metadata.topics.values().flat_map(|topic| &topic.partitions) {
        partitions += 1;
        behind += usize::from(partition.isr_nodes.len() < partition.replica_nodes.len());
        lost += usize::from(!metadata.brokers.contains_key(&partition.leader_id));
        for id in &partition.replica_nodes {
            let load = loads.entry(*id).or_default();
            load.replicas += 1;
            load.leads += usize::from(partition.leader_id == *id);
            load.behind += usize::from(!partition.isr_nodes.contains(id));
        }
    }
    let columns = &["broker", "address", "leads", "replicas", "behind", "freeGib", "freePercent"];
    let mut brokers = Table::new(columns);
    for (id, load) in &loads {
        let address = metadata.brokers.get(id).map(|at| format!("{}:{}", at.host, at.port));
        let Load { leads, replicas, behind } = load;
        let free = disks.iter().find(|(of, _)| of == id).map(|(_, free)| *free);
        brokers.push([
            json!(id),
            json!(address),
            json!(leads),
            json!(replicas),
            json!(behind),
            json!(free.map(Free::gib)),
            json!(free.map(Free::percent)),
        ]);
    }
    let mut all = Table::new(&["topics", "partitions", "underReplicated", "withoutLeader"]);
    let topics = metadata.topics.len();
    all.push([json!(topics), json!(partitions), json!(behind), json!(lost)]);
    let mut report = Report::of("brokers", brokers).and("partitions", all);
    let faults = [
        ("partitions without a leader", lost, "nobody can use them until their brokers are back"),
        ("partitions that lack replicas", behind, "their brokers are down, or catch up"),
    ];
    for (what, count, text) in faults.into_iter().filter(|(_, count, _)| *count > 0) {
        report.failures.push(Error::Unhealthy(format!("{what}: {count}: {text}")));
    }
    report
}

#[cfg(test)]
mod tests {
    use barnabas_client::PeerAddress;
    use barnabas_wire::api::metadata::{MetadataResponsePartition, MetadataResponseTopic};
    use serde_json::Value;

    use super::*;
    use crate::output::Format;

    /// A partition on the brokers 1 and 2, of which only 1 is there.
    fn partition(leader_id: i32, isr_nodes: &[i32]) -> MetadataResponsePartition {
        MetadataResponsePartition {
            leader_id,
            replica_nodes: vec![1, 2],
            isr_nodes: isr_nodes.to_vec(),
            ..MetadataResponsePartition::default()
        }
    }

    fn reported(partitions: Vec<MetadataResponsePartition>) -> Report {
        let topic = MetadataResponseTopic { partitions, ..MetadataResponseTopic::default() };
        let broker = PeerAddress { id: 1, host: "b".to_owned(), port: 9092 };
        let (brokers, topics) = ([(1, broker)].into(), [("t".to_owned(), topic)].into());
        report(&Metadata { brokers, topics, ..Metadata::default() }, &[])
    }

    #[test]
    fn a_broker_that_is_down_is_shown_with_what_it_had() {
        let report = reported(vec![partition(1, &[1]), partition(-1, &[2])]);
        let shown: Value = serde_json::from_str(&report.render(Format::Json)).unwrap();
        let down = json!({
            "broker": 2, "address": null, "leads": 0, "replicas": 2, "behind": 1,
            "freeGib": null, "freePercent": null,
        });
        assert_eq!(shown["brokers"][1], down);
        let all = json!({"topics": 1, "partitions": 2, "underReplicated": 2, "withoutLeader": 1});
        assert_eq!(shown["partitions"], json!([all]));
        let codes: Vec<u8> = report.failures.iter().map(Error::exit_code).collect();
        assert_eq!(codes, [3, 3]);
    }

    #[test]
    fn a_cluster_without_faults_is_no_failure() {
        assert!(reported(vec![partition(1, &[2, 1])]).failures.is_empty());
    }
}
