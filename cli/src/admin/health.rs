//! Reports a cluster's health, as the Kafka protocol shows it.

mod disks;
mod quorum;

use std::collections::BTreeMap;
use std::iter::repeat;
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::Moves;
use barnabas_client::cluster::problems::{Diagnosis, Kind, Severity};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use self::disks::{FreeSpace, disks};
use crate::admin::lag;
use crate::cluster::health::cause;
use crate::cluster::{Cluster, Metadata};
use crate::error::{Error, Result};
use crate::output::{Report, Table};

pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Timeout for optional details, so that a hung request does not block the rest of the status.
const DETAILS_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of groups shown.
const GROUPS_MAX: usize = 3;

/// Leader and replica counts of a broker.
#[derive(Clone, Copy, Debug, Default)]
struct BrokerLoad {
    leads: usize,
    replicas: usize,
    /// Number of out-of-sync replicas.
    behind: usize,
}

/// Builds the status from the Kafka protocol, waiting up to `wait` for a healthy cluster.
pub(crate) async fn kafka_status(cluster: &Cluster, wait: Duration) -> Result<Report> {
    let deadline = Instant::now() + wait;
    let report = loop {
        match cluster.metadata(None).await {
            Ok(metadata) => {
                let report = Box::pin(check(cluster, &metadata)).await;
                if report.failures.is_empty() || Instant::now() >= deadline {
                    break report;
                }
            }
            Err(error) if Instant::now() >= deadline => return Err(error.into()),
            Err(_) => {}
        }
        sleep(POLL_INTERVAL).await;
    };
    let behind = Box::pin(lag::most_lagging_groups(cluster, GROUPS_MAX));
    let groups = query_or_warn("consumer lag", behind).await;
    Ok(report.with_tables_or_warning(["groups"], groups.map(|groups| [groups])))
}

/// Probes the brokers and the quorum, and finds the cluster's problems.
async fn check(cluster: &Cluster, metadata: &Metadata) -> Report {
    let mut health = cluster.health(metadata, None, cause).await;
    let note = Box::pin(cluster.recheck_sole_broker(metadata, &mut health, cause)).await;
    let request = DescribeLogDirsRequest { topics: None };
    let rerouted = note.as_ref().and(cluster.bootstrap().first()).map(|to| reroute(metadata, to));
    let reachable = rerouted.as_ref().unwrap_or(metadata);
    let log_dirs = cluster.describe_log_dirs(reachable, &request).await;
    // Without a quorum, this blocks its connection, so the probes come first.
    let moves = cluster.moves(metadata).await;
    let diagnosis = Box::pin(cluster.diagnose(reachable, &moves, &log_dirs)).await;
    let mut report = report(metadata, &moves, &disks(&log_dirs), &diagnosis);
    report.failures.extend(health.problems().into_iter().map(Error::Unhealthy));
    let responding = metadata.brokers.keys().filter(|id| !health.unreachable.contains_key(*id));
    let silent: Vec<i32> = responding.copied().filter(|id| is_silent(*id, &log_dirs)).collect();
    if !silent.is_empty() && may_be_barnabas(cluster).await {
        report.failures.extend(silent.iter().map(|id| {
            Error::Unhealthy(format!(
                "broker {id} did not describe its volume, which may be full or hung: see its log"
            ))
        }));
    }
    report.warnings.extend(note);
    quorum::add_to(report, health.quorum)
}

/// Gives the only broker of `metadata` the address at which it responds.
fn reroute(metadata: &Metadata, to: &PeerAddress) -> Metadata {
    let brokers = metadata.brokers.keys().map(|&id| (id, PeerAddress { id, ..to.clone() }));
    Metadata { brokers: brokers.collect(), ..metadata.clone() }
}

/// Whether a broker has described no usable log directory, for a reason other than ACLs.
fn is_silent(broker: i32, log_dirs: &[(i32, DescribeLogDirsResponse)]) -> bool {
    log_dirs.iter().find(|(id, _)| *id == broker).is_none_or(|(_, response)| {
        response.error_code != ErrorCode::CLUSTER_AUTHORIZATION_FAILED
            && response.results.iter().all(|dir| dir.error_code != ErrorCode::NONE)
    })
}

/// Other Kafka services may not support DescribeLogDirs.
async fn may_be_barnabas(cluster: &Cluster) -> bool {
    !matches!(timeout(DETAILS_TIMEOUT, Box::pin(cluster.extensions_level())).await, Ok(Ok(None)))
}

/// Runs an optional query with a timeout, and converts a failure to a warning.
pub(crate) async fn query_or_warn<T>(
    what: &str,
    query: impl Future<Output = Result<T>>,
) -> std::result::Result<T, String> {
    let timed_out = || Error::Failed(format!("timed out after {} s", DETAILS_TIMEOUT.as_secs()));
    let result = timeout(DETAILS_TIMEOUT, query).await;
    let result = result.unwrap_or_else(|_| Err(timed_out()));
    result.map_err(|error| format!("failed to get {what}: {error}"))
}

/// Builds the health report. A broker that appears only in replica lists is down.
fn report(
    metadata: &Metadata,
    moves: &Moves,
    disks: &[(i32, FreeSpace)],
    diagnosis: &Diagnosis,
) -> Report {
    let mut loads: BTreeMap<i32, BrokerLoad> =
        metadata.brokers.keys().map(|id| (*id, BrokerLoad::default())).collect();
    let mut partitions = 0_usize;
    let topics = metadata.topics.iter();
    for (topic, partition) in topics.flat_map(|(name, it)| repeat(name).zip(&it.partitions)) {
        partitions += 1;
        for id in &partition.replica_nodes {
            let load = loads.entry(*id).or_default();
            load.replicas += 1;
            load.leads += usize::from(partition.leader_id == *id);
            load.behind += usize::from(moves.is_lagging(topic, partition, *id));
        }
    }
    let columns = &["broker", "address", "leads", "replicas", "behind", "freeGib", "freePercent"];
    let mut brokers = Table::new(columns);
    for (id, load) in &loads {
        let address = metadata.brokers.get(id).map(|at| format!("{}:{}", at.host, at.port));
        let BrokerLoad { leads, replicas, behind } = load;
        let free = disks.iter().find(|(broker_id, _)| broker_id == id).map(|(_, free)| *free);
        brokers.push([
            json!(id),
            json!(address),
            json!(leads),
            json!(replicas),
            json!(behind),
            json!(free.map(FreeSpace::gib)),
            json!(free.map(FreeSpace::percent)),
        ]);
    }
    let mut all = Table::new(&["topics", "partitions", "underReplicated", "withoutLeader"]);
    let topics = metadata.topics.len();
    let [behind, offline] =
        [Kind::PartitionsUnderReplicated, Kind::PartitionsOffline].map(|kind| {
            diagnosis.problems.iter().find(|it| it.kind == kind).map_or(0, |it| it.partitions)
        });
    all.push([json!(topics), json!(partitions), json!(behind), json!(offline)]);
    let mut report = Report::from_table("brokers", brokers).with_table("partitions", all);
    if moves.count() > 0 {
        let count = moves.count();
        report
            .warnings
            .push(format!("partitions being moved: {count}: see `barnabas partition moves`"));
    }
    add_problems(report, diagnosis)
}

/// Lists the problems, and describes each as a failure or a note. Under-replication is a failure,
/// because scripts wait for `status` before they restart the next broker.
fn add_problems(mut report: Report, diagnosis: &Diagnosis) -> Report {
    let mut problems = Table::new(&["problem", "severity", "brokers", "topics", "tenants"]);
    for it in &diagnosis.problems {
        problems.push([
            json!(it.kind),
            json!(it.severity),
            json!(it.brokers),
            json!(it.topics),
            json!(it.tenants),
        ]);
        match it.severity {
            Severity::Outage | Severity::Degraded => {
                report.failures.push(Error::Unhealthy(it.to_string()));
            }
            Severity::Warning => report.warnings.push(it.to_string()),
        }
    }
    let mut unchecked = Table::new(&["unchecked"]);
    for it in &diagnosis.unchecked {
        unchecked.push([json!(it.subject)]);
        report.warnings.push(it.to_string());
    }
    report.with_table("problems", problems).with_table("unchecked", unchecked)
}

#[cfg(test)]
mod tests {
    use barnabas_client::cluster::problems::{
        Facts, PartitionFacts, Subject, Unchecked, Volume, find,
    };
    use barnabas_wire::api::describe_log_dirs::DescribeLogDirsResult;
    use barnabas_wire::api::list_partition_reassignments::{
        OngoingPartitionReassignment, OngoingTopicReassignment,
    };
    use barnabas_wire::api::metadata::{MetadataResponsePartition, MetadataResponseTopic};
    use serde_json::Value;

    use super::*;
    use crate::output::Format;

    /// A partition with replicas on brokers 1 (up) and 2 (down).
    fn partition(leader_id: i32, isr_nodes: &[i32]) -> MetadataResponsePartition {
        MetadataResponsePartition {
            leader_id,
            replica_nodes: vec![1, 2],
            isr_nodes: isr_nodes.to_vec(),
            ..MetadataResponsePartition::default()
        }
    }

    fn reported(partitions: Vec<MetadataResponsePartition>) -> Report {
        reported_during(&Moves::default(), partitions)
    }

    fn reported_during(moves: &Moves, partitions: Vec<MetadataResponsePartition>) -> Report {
        let topic = MetadataResponseTopic { partitions, ..MetadataResponseTopic::default() };
        let broker = PeerAddress { id: 1, host: "b".to_owned(), port: 9092 };
        let (brokers, topics) = ([(1, broker)].into(), [("t".to_owned(), topic)].into());
        let metadata = Metadata { brokers, topics, ..Metadata::default() };
        let problems = find(PartitionFacts::all(&metadata, moves), &Facts::default());
        report(&metadata, moves, &[], &Diagnosis { problems, unchecked: Vec::new() })
    }

    #[test]
    fn shows_offline_broker_with_its_replicas() {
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
    fn replica_that_is_being_added_is_no_failure_while_its_broker_is_up() {
        let adding =
            OngoingPartitionReassignment { adding_replicas: vec![2], ..Default::default() };
        let topic = OngoingTopicReassignment { name: "t".to_owned(), partitions: vec![adding] };
        let mut metadata = Metadata::default();
        let stuck = Moves::new(vec![topic.clone()], &metadata);
        assert_eq!(reported_during(&stuck, vec![partition(1, &[1])]).failures.len(), 1);
        metadata.brokers.insert(2, PeerAddress { id: 2, host: "b".to_owned(), port: 9092 });
        let moves = Moves::new(vec![topic], &metadata);
        let report = reported_during(&moves, vec![partition(1, &[1])]);
        assert!(report.failures.is_empty() && report.warnings[0].contains("being moved: 1"));
        assert_eq!(reported_during(&moves, vec![partition(1, &[2])]).failures.len(), 1);
    }

    #[test]
    fn fails_for_full_volume_but_not_for_warning_or_partial_view() {
        let reported = |usable: u64| {
            let (total, log_bytes) = (1 << 30, 1 << 30);
            let volume = Volume { broker: 1, total, usable, log_bytes, largest: Vec::new() };
            let facts = Facts { volumes: vec![volume], ..Facts::default() };
            let unchecked = vec![Unchecked { subject: Subject::Backups, cause: "no".to_owned() }];
            add_problems(Report::default(), &Diagnosis { problems: find(None, &facts), unchecked })
        };
        let full = reported(0);
        assert_eq!(full.failures.iter().map(Error::exit_code).collect::<Vec<u8>>(), [3]);
        let problem = json!({
            "problem": "VolumeFull", "severity": "outage", "brokers": [1], "topics": [],
            "tenants": [],
        });
        let expected = json!({"problems": [problem], "unchecked": [{"unchecked": "backups"}]});
        assert_eq!(full.value(), expected);
        let low = reported(100 << 20);
        assert!(low.failures.is_empty() && low.warnings[0].contains("nearly full on broker 1"));
        assert_eq!(low.warnings[1], "backups were not checked: no");
    }

    #[test]
    fn only_acls_excuse_a_broker_without_volumes() {
        let response = |error_code: ErrorCode, dirs: &[ErrorCode]| {
            let dir = |error_code| DescribeLogDirsResult { error_code, ..Default::default() };
            let results = dirs.iter().copied().map(dir).collect();
            DescribeLogDirsResponse { error_code, results, ..Default::default() }
        };
        let log_dirs = [
            (0, response(ErrorCode::NONE, &[ErrorCode::KAFKA_STORAGE_ERROR, ErrorCode::NONE])),
            (1, response(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, &[])),
            (2, response(ErrorCode::NONE, &[ErrorCode::KAFKA_STORAGE_ERROR])),
        ];
        assert_eq!([0, 1, 2, 3].map(|id| is_silent(id, &log_dirs)), [false, false, true, true]);
    }

    #[test]
    fn healthy_cluster_has_no_failures() {
        assert!(reported(vec![partition(1, &[2, 1])]).failures.is_empty());
    }
}
