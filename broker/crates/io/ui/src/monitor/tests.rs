//! Tests from snapshots to the JSON that the page receives.

use barnabas_client::cluster::Size;
use barnabas_client::cluster::problems::Kind;
use serde_json::{Value, json};

use super::*;
use crate::partitions::{self, Condition, Role, Selection};
use crate::snapshot::{Group, Partition, ReplicaDamage, Topic};
use crate::summary;

async fn show(monitor: &Monitor, snapshot: &Snapshot) -> Value {
    let window = monitor.cached_or(async { Ok(snapshot.clone()) }).await.unwrap();
    json!(summary::cluster(&window))
}

/// One partition on brokers 1 and 2 with 10 bytes per record, and a group that has read half.
fn cluster(start: i64, end: i64) -> Snapshot {
    let partition = Partition {
        leader: Some(1),
        replicas: [1, 2].into(),
        isr: [1, 2].into(),
        start: Some(start),
        end: Some(end),
        sizes: [(1, 10 * (end - start))].into(),
        ..Partition::default()
    };
    let broker = Broker {
        is_online: true,
        address: Some("b:1".into()),
        rack: Some("a".into()),
        volume_used: None,
    };
    let topic = Topic { is_internal: false, partitions: [(0, partition)].into() };
    let group = Group { offsets: Some([(("t".into(), 0), end / 2)].into()), ..Group::default() };
    Snapshot {
        brokers: [(1, broker.clone()), (2, broker)].into(),
        topics: [("t".into(), topic)].into(),
        groups: [("g".into(), group)].into(),
        ..Snapshot::default()
    }
}

/// Polls once per snapshot, `seconds` apart, and returns the last response.
async fn poll(seconds: u64, snapshots: &[Snapshot]) -> Value {
    let (monitor, mut last) = (Monitor::default(), Value::Null);
    for snapshot in snapshots {
        last = show(&monitor, snapshot).await;
        tokio::time::advance(Duration::from_secs(seconds)).await;
    }
    last
}

#[tokio::test(start_paused = true)]
async fn averages_rates_over_ten_seconds() {
    let shown = poll(5, &[0, 1000, 1000, 1200].map(|end| cluster(0, end))).await;
    assert_eq!(shown["topics"][0]["record_rate"], 20.0);
    assert_eq!(shown["topics"][0]["byte_rate"], 200.0);
    assert_eq!(shown["brokers"][0]["record_rate"], 20.0);
    assert_eq!(shown["groups"][0]["commit_rate"], 10.0);
    assert_eq!(shown["groups"][0]["lag"], 600);
}

#[tokio::test(start_paused = true)]
async fn rates_survive_retention_and_recreation() {
    let shown = poll(2, &[cluster(0, 1000), cluster(900, 1100)]).await;
    assert_eq!(shown["topics"][0]["byte_rate"], 500.0);
    let shown = poll(2, &[cluster(0, 1000), cluster(0, 5)]).await;
    assert_eq!(shown["topics"][0]["record_rate"], 0.0);
}

#[tokio::test(start_paused = true)]
async fn shows_sizes_and_appended_bytes_of_one_leader_epoch() {
    let tiered = |epoch: i32, appended: u64| {
        let mut snapshot = cluster(0, 10);
        let it = snapshot.partition_mut("t", 0).unwrap();
        it.size = Size { bytes: Some(900), local_bytes: Some(100), remote_bytes: Some(850) };
        (it.appended, it.appended_epoch) = (Some(appended), epoch);
        snapshot
    };
    let topic = &poll(2, &[tiered(1, 0), tiered(1, 600)]).await["topics"][0];
    assert_eq!([&topic["bytes"], &topic["local_bytes"], &topic["remote_bytes"]], [900, 100, 850]);
    assert_eq!(topic["byte_rate"], 300.0);
    let shown = poll(2, &[tiered(1, 0), tiered(2, 600)]).await;
    assert_eq!(shown["topics"][0]["byte_rate"], Value::Null);
}

#[tokio::test(start_paused = true)]
async fn counts_equal_their_lists_with_internal_topics_and_offline_broker() {
    let mut snapshot = cluster(0, 10);
    snapshot.brokers.remove(&2);
    let mut behind = snapshot.partition_mut("t", 0).unwrap().clone();
    behind.isr = [1].into();
    behind.add_problem(Kind::PartitionsUnderReplicated);
    behind.add_problem(Kind::PartitionsUnderMinIsr);
    let all = (0..60).map(|index| (index, behind.clone())).collect();
    snapshot.topics.insert("_i".into(), Topic { is_internal: true, partitions: all });
    let window = Monitor::default().cached_or(async { Ok(snapshot) }).await.unwrap();
    let shown = json!(summary::cluster(&window));
    let list = |selection: Selection<'_>| json!(partitions::page(&window, &selection).unwrap());
    let on = |broker, role| Selection { broker: Some(broker), role, ..Selection::default() };
    let condition = Some(Condition::UnderMinIsr);
    for (path, selection, count) in [
        ("/health/partitions", Selection::default(), 61),
        ("/health/under_min_isr", Selection { condition, ..Selection::default() }, 60),
        ("/topics/1/partitions", Selection { topic: Some("t"), ..Selection::default() }, 1),
        ("/brokers/1/replicas", on(2, Role::Replica), 61),
        ("/brokers/1/leaders", on(2, Role::Leader), 0),
        ("/brokers/1/out_of_sync", on(2, Role::OutOfSync), 60),
    ] {
        assert_eq!([shown.pointer(path).unwrap(), &list(selection)["total"]], [count; 2], "{path}");
    }
    let last = list(Selection { page: usize::MAX, ..Selection::default() });
    assert_eq!(last["rows"].as_array().unwrap().len(), 11);
    assert_eq!(last["rows"][0]["index"], 50);
    assert_eq!(last["rows"][0]["condition"], "under_min_isr");
    let absent = Selection { topic: Some("u"), ..Selection::default() };
    assert!(partitions::page(&window, &absent).is_err());
}

#[tokio::test(start_paused = true)]
async fn reuses_fresh_snapshots_and_ignores_stale_ones() {
    let snapshots = [cluster(0, 10), cluster(0, 20)];
    assert_eq!(poll(1, &snapshots).await["topics"][0]["records"], 10);
    assert_eq!(poll(600, &snapshots).await["topics"][0]["record_rate"], Value::Null);
}

#[tokio::test(start_paused = true)]
async fn offline_broker_keeps_rack_and_unknown_values_are_null() {
    let mut degraded = cluster(0, 10);
    degraded.brokers.remove(&1);
    let partition = degraded.partition_mut("t", 0).unwrap();
    *partition = Partition { replicas: [1, 2].into(), isr: [1].into(), ..Partition::default() };
    partition.add_problem(Kind::PartitionsOffline);
    partition.add_problem(Kind::PartitionsUnderReplicated);
    let shown = poll(2, &[cluster(0, 10), degraded]).await;
    assert_eq!(shown["brokers"][0]["rack"], "a");
    assert_eq!(shown["brokers"][0]["is_online"], false);
    let health = json!({
        "partitions": 1, "offline": 1, "under_min_isr": 0, "under_replicated": 1, "damaged": 0,
        "lost": 0,
    });
    assert_eq!(shown["health"], health);
    for path in ["/brokers/0/address", "/topics/0/bytes", "/topics/0/records", "/groups/0/lag"] {
        assert_eq!(shown.pointer(path), Some(&Value::Null), "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn counts_damage_by_topic_and_broker() {
    let mut damaged = cluster(0, 10);
    let damage = ReplicaDamage { broker: 1, is_damaged: true, is_lost: true, repairs: 2 };
    let partition = damaged.partition_mut("t", 0).unwrap();
    partition.damage = [damage].into();
    partition.add_problem(Kind::RecordsLost);
    let shown = poll(2, &[damaged]).await;
    for (path, count) in [
        ("/health/lost", 1),
        ("/topics/0/lost", 1),
        ("/brokers/0/damaged", 1),
        ("/brokers/0/repairs", 2),
    ] {
        assert_eq!(shown.pointer(path), Some(&json!(count)), "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn move_shows_progress_and_is_not_out_of_sync() {
    let mut moving = cluster(0, 100);
    let partition = moving.partition_mut("t", 0).unwrap();
    (partition.isr, partition.adding, partition.removing) = ([1].into(), [2].into(), [1].into());
    partition.sizes = [(1, 1000), (2, 250)].into();
    let shown = poll(2, &[moving]).await;
    assert_eq!(shown["moves"][0]["bytes"], 1000);
    assert_eq!(shown["moves"][0]["bytes_copied"], 250);
    assert_eq!(shown["brokers"][1]["out_of_sync"], 0);
}

#[tokio::test(start_paused = true)]
async fn empty_broker_has_zero_load() {
    let shown = poll(2, &[Snapshot { topics: [].into(), ..cluster(0, 0) }]).await;
    assert_eq!(shown["brokers"][0]["bytes"], 0);
    assert_eq!(shown["brokers"][0]["record_rate"], 0.0);
}

#[tokio::test(start_paused = true)]
async fn commit_rate_is_steady_between_commits() {
    // 100 records per second, committed every 4 seconds.
    let snapshots = [0, 0, 800, 800, 1600, 1600, 2400].map(|end| cluster(0, end));
    for count in [6, 7] {
        let rate = poll(2, &snapshots[..count]).await["groups"][0]["commit_rate"].as_f64().unwrap();
        assert!((90.0..110.0).contains(&rate), "{rate}");
    }
}

#[tokio::test(start_paused = true)]
async fn partly_committed_group_has_unknown_lag() {
    for (topic, end, lag) in [("t", 0, Some(0)), ("t", 9, None), ("u", 9, None)] {
        let mut snapshot = cluster(0, 0);
        let partition = Partition { end: Some(end), ..Partition::default() };
        snapshot.topics.entry(topic.into()).or_default().partitions.push((1, partition));
        snapshot.groups.get_mut("g").unwrap().subscribed.push(topic.into());
        assert_eq!(poll(2, &[snapshot]).await["groups"][0]["lag"].as_i64(), lag, "{topic}");
    }
}

#[tokio::test(start_paused = true)]
async fn offline_partition_does_not_hide_lag_of_others() {
    let mut snapshot = cluster(0, 10);
    snapshot.topics.get_mut("t").unwrap().partitions.push((1, Partition::default()));
    snapshot.groups.get_mut("g").unwrap().offsets.as_mut().unwrap().insert(("t".into(), 1), 3);
    let group = &poll(2, &[snapshot]).await["groups"][0];
    assert_eq!((&group["lag"], &group["topics"]), (&json!(5), &json!([["t", 5]])));
}

#[tokio::test(start_paused = true)]
async fn failed_probe_marks_health_as_stale() {
    let frozen = Snapshot { failed_probes: vec!["no active controller".into()], ..cluster(0, 10) };
    let shown = poll(2, &[frozen]).await;
    assert_eq!(shown["failed_probes"], json!(["no active controller"]));
    for path in ["/health/is_stale", "/topics/0/is_stale"] {
        assert_eq!(shown.pointer(path), Some(&json!(true)), "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn invalidation_refreshes_without_growing_history() {
    let monitor = Monitor::default();
    show(&monitor, &cluster(0, 10)).await;
    let bytes = monitor.retained_bytes();
    monitor.invalidate();
    assert_eq!(show(&monitor, &cluster(0, 20)).await["topics"][0]["records"], 20);
    assert_eq!(monitor.retained_bytes(), bytes);
}

#[tokio::test(start_paused = true)]
async fn lists_ten_thousand_topics_within_six_mebibytes() {
    let (monitor, mut snapshot) = (Monitor::default(), cluster(0, 10));
    let topic = snapshot.topics["t"].clone();
    snapshot.topics.extend((1..10_000).map(|it| (format!("t{it}"), topic.clone())));
    for _ in 0..8 {
        tokio::time::advance(Duration::from_secs(2)).await;
        monitor.cached_or(async { Ok(snapshot.clone()) }).await.unwrap();
    }
    assert_eq!(show(&monitor, &snapshot).await["topics"][9_999]["name"], "t9999");
    assert!(((2 << 20)..(6 << 20)).contains(&monitor.retained_bytes()));
}
