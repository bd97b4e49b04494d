//! Builds the JSON responses from snapshots.

use std::collections::BTreeMap;

use barnabas_client::cluster::problems::{Problem, Subject};
use serde::Serialize;
use serde_json::Value;

use crate::partitions::{Condition, Role};
use crate::rates::Window;
use crate::snapshot::{Broker, Group, Partition, Scope, Section, Snapshot, Topic};

/// Maximum number of topics, groups, moves and subjects in a response, each.
pub(crate) const ROWS_MAX: usize = 20_000;

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Cluster"))]
pub(crate) struct ClusterSummary<'a> {
    name: &'a str,
    controller: Option<i32>,
    brokers: Vec<BrokerRow<'a>>,
    topics: Vec<TopicRow<'a>>,
    groups: Vec<GroupRow<'a>>,
    moves: Vec<MoveRow<'a>>,
    /// Covers all topics, even if their list is truncated.
    health: Health,
    #[cfg_attr(test, ts(type = "Problem[]"))]
    problems: &'a [Problem],
    failed_probes: &'a [String],
    /// The checks that failed, each with its cause.
    unchecked: Vec<String>,
    #[cfg_attr(test, ts(type = "string[]"))]
    hidden: &'a [Subject],
    is_truncated: bool,
    #[cfg_attr(test, ts(type = "ClusterStatus | null"))]
    status: Option<&'a Value>,
    gaps: &'a BTreeMap<Section, String>,
    scope: Scope,
}

#[derive(Default, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct Health {
    partitions: usize,
    offline: usize,
    under_min_isr: usize,
    under_replicated: usize,
    damaged: usize,
    lost: usize,
    /// Whether a probe failed, so that the counts may be too low.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_stale: bool,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Broker"))]
struct BrokerRow<'a> {
    id: i32,
    #[serde(flatten)]
    broker: &'a Broker,
    #[serde(flatten)]
    load: Load,
}

#[derive(Default, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct Load {
    replicas: usize,
    leaders: usize,
    out_of_sync: usize,
    damaged: usize,
    repairs: u64,
    bytes: Option<i64>,
    record_rate: Option<f64>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Topic"))]
struct TopicRow<'a> {
    name: &'a str,
    is_internal: bool,
    #[serde(flatten)]
    health: Health,
    replication_factor: Option<usize>,
    records: Option<i64>,
    bytes: Option<i64>,
    local_bytes: Option<i64>,
    remote_bytes: Option<i64>,
    record_rate: Option<f64>,
    byte_rate: Option<f64>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Group"))]
struct GroupRow<'a> {
    name: &'a str,
    state: &'a str,
    members: Option<usize>,
    /// Pairs of topic and lag.
    topics: Vec<(&'a str, Option<i64>)>,
    lag: Option<i64>,
    /// The partitions that `lag` leaves out, because they have no commit or no leader.
    unknown_partitions: usize,
    commit_rate: Option<f64>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Move"))]
struct MoveRow<'a> {
    topic: &'a str,
    index: i32,
    #[serde(flatten)]
    partition: &'a Partition,
    /// The bytes to copy to all new replicas.
    bytes: Option<i64>,
    bytes_copied: Option<i64>,
}

pub(crate) fn cluster(window: &Window) -> ClusterSummary<'_> {
    let snapshot = window.current.as_ref();
    let Snapshot { topics, groups, .. } = snapshot;
    let mut moves = snapshot.partitions().filter_map(move_row);
    ClusterSummary {
        name: &snapshot.name,
        controller: snapshot.controller,
        brokers: brokers(window),
        topics: topics.iter().take(ROWS_MAX).map(|(name, it)| topic(window, name, it)).collect(),
        groups: groups.iter().take(ROWS_MAX).map(|(name, it)| group(window, name, it)).collect(),
        moves: moves.by_ref().take(ROWS_MAX).collect(),
        health: health(snapshot, snapshot.partitions().map(|(_, _, partition)| partition)),
        problems: &snapshot.diagnosis.problems,
        failed_probes: &snapshot.failed_probes,
        unchecked: snapshot.diagnosis.unchecked.iter().map(ToString::to_string).collect(),
        hidden: &snapshot.hidden,
        is_truncated: topics.len().max(groups.len()) > ROWS_MAX || moves.next().is_some(),
        status: snapshot.status.as_ref(),
        gaps: &snapshot.gaps,
        scope: snapshot.scope,
    }
}

fn health<'a>(snapshot: &Snapshot, partitions: impl Iterator<Item = &'a Partition>) -> Health {
    let mut health = Health { is_stale: !snapshot.failed_probes.is_empty(), ..Health::default() };
    for it in partitions {
        health.partitions += 1;
        health.offline += usize::from(Condition::Offline.holds(it));
        health.under_min_isr += usize::from(Condition::UnderMinIsr.holds(it));
        health.under_replicated += usize::from(Condition::UnderReplicated.holds(it));
        health.damaged += usize::from(Condition::Damaged.holds(it));
        health.lost += usize::from(Condition::Lost.holds(it));
    }
    health
}

fn brokers(window: &Window) -> Vec<BrokerRow<'_>> {
    let mut loads: BTreeMap<i32, Load> = BTreeMap::new();
    for (topic, index, partition) in window.current.partitions() {
        for &id in &partition.replicas {
            let load = loads.entry(id).or_default();
            load.replicas += 1;
            load.out_of_sync += usize::from(Role::OutOfSync.holds(id, partition));
            load.damaged += usize::from(Role::Damaged.holds(id, partition));
            if let Some(damage) = partition.damage.iter().find(|it| it.broker == id) {
                load.repairs += u64::from(damage.repairs);
            }
            if let Some(bytes) = partition.size_on(id) {
                load.bytes = Some(bytes.saturating_add(load.bytes.unwrap_or(0)));
            }
            if Role::Leader.holds(id, partition) {
                load.leaders += 1;
                load.record_rate =
                    total_rate([load.record_rate, window.record_rate(topic, index, partition)]);
            }
        }
    }
    let has_sizes = !window.current.gaps.contains_key(&Section::Volumes);
    let rows = window.current.brokers.iter().map(|(&id, broker)| {
        let mut load = loads.remove(&id).unwrap_or_default();
        if load.leaders == 0 {
            load.record_rate = Some(0.0);
        }
        if load.replicas == 0 && has_sizes {
            load.bytes = Some(0);
        }
        BrokerRow { id, broker, load }
    });
    rows.collect()
}

fn topic<'a>(window: &Window, name: &'a str, topic: &Topic) -> TopicRow<'a> {
    let indexed = || topic.partitions.iter();
    let partitions = || indexed().map(|(_, it)| it);
    TopicRow {
        name,
        is_internal: topic.is_internal,
        health: health(&window.current, partitions()),
        replication_factor: partitions().map(Partition::replication_factor).min(),
        records: total(partitions().map(Partition::records)),
        bytes: total(partitions().map(|it| it.size.bytes.map(u64::cast_signed))),
        local_bytes: total(partitions().map(|it| it.size.local_bytes.map(u64::cast_signed))),
        remote_bytes: total(partitions().map(|it| it.size.remote_bytes.map(u64::cast_signed))),
        record_rate: total_rate(indexed().map(|(index, it)| window.record_rate(name, *index, it))),
        byte_rate: total_rate(indexed().map(|(index, it)| window.byte_rate(name, *index, it))),
    }
}

fn group<'a>(window: &Window, name: &'a str, group: &'a Group) -> GroupRow<'a> {
    let (offsets, lag) = (group.offsets.iter().flatten(), window.current.lag(group));
    GroupRow {
        name,
        state: &group.state,
        members: group.members,
        lag: lag.records(),
        unknown_partitions: lag.unknown_partitions(),
        topics: lag.records_by_topic(),
        commit_rate: total_rate(offsets.map(|(at, offset)| window.commit_rate(name, at, *offset))),
    }
}

fn move_row<'a>((topic, index, partition): (&'a str, i32, &'a Partition)) -> Option<MoveRow<'a>> {
    let Partition { adding, removing, .. } = partition;
    let copied = |id: &i32| Some(partition.bytes()?.min(partition.size_on(*id).unwrap_or(0)));
    (!adding.is_empty() || !removing.is_empty()).then(|| MoveRow {
        topic,
        index,
        partition,
        bytes: total(adding.iter().map(|_| partition.bytes())),
        bytes_copied: total(adding.iter().map(copied)),
    })
}

/// Unknown if any value is, because a partial sum would mislead.
fn total(values: impl IntoIterator<Item = Option<i64>>) -> Option<i64> {
    values.into_iter().try_fold(0_i64, |sum, value| Some(sum.saturating_add(value?)))
}

/// Sums the known rates. An offline partition has no rate, but also no traffic.
fn total_rate(rates: impl IntoIterator<Item = Option<f64>>) -> Option<f64> {
    rates.into_iter().flatten().reduce(|sum, rate| sum + rate)
}
