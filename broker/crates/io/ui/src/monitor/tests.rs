//! Tests from a source's snapshots to the JSON that the page receives.

use serde_json::{Value, json};

use super::*;
use crate::snapshot::{Group, Partition, Topic};
use crate::{Config, NewestRecords, Query, summary};

impl Source for Snapshot {
    fn snapshot(&self) -> Query<'_, Snapshot> {
        Box::pin(async { Ok(self.clone()) })
    }

    fn records<'a>(&'a self, _: &'a str) -> Query<'a, NewestRecords> {
        unreachable!("the monitor only takes snapshots")
    }

    fn configs<'a>(&'a self, _: &'a str) -> Query<'a, Vec<Config>> {
        unreachable!("the monitor only takes snapshots")
    }
}

/// One partition on brokers 1 and 2 with 10 bytes per record, and a group that has read half.
fn cluster(start: i64, end: i64) -> Snapshot {
    let partition = Partition {
        leader: Some(1),
        replicas: vec![1, 2],
        isr: vec![1, 2],
        start: Some(start),
        end: Some(end),
        sizes: vec![(1, 10 * (end - start))],
        ..Partition::default()
    };
    let broker = Broker { address: Some("b:1".into()), rack: Some("a".into()), volume_used: None };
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
        last = json!(summary::cluster(&monitor.window(snapshot).await.unwrap()));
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
    *partition = Partition { replicas: vec![1, 2], isr: vec![1], ..Partition::default() };
    let shown = poll(2, &[cluster(0, 10), degraded]).await;
    assert_eq!(shown["brokers"][0]["rack"], "a");
    assert_eq!(shown["health"], json!({"partitions": 1, "offline": 1, "under_replicated": 1}));
    for path in ["/brokers/0/address", "/topics/0/bytes", "/topics/0/records", "/groups/0/lag"] {
        assert_eq!(shown.pointer(path), Some(&Value::Null), "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn move_shows_progress_and_is_not_under_replicated() {
    let mut moving = cluster(0, 100);
    let partition = moving.partition_mut("t", 0).unwrap();
    (partition.isr, partition.adding, partition.removing) = (vec![1], vec![2], vec![1]);
    partition.sizes.push((2, 250));
    let shown = poll(2, &[moving]).await;
    assert_eq!(shown["moves"][0]["bytes"], 1000);
    assert_eq!(shown["moves"][0]["bytes_copied"], 250);
    assert_eq!(shown["health"]["under_replicated"], 0);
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
async fn failed_probe_marks_health_as_stale() {
    let frozen = Snapshot { problems: vec!["no active controller".into()], ..cluster(0, 10) };
    let shown = poll(2, &[frozen]).await;
    assert_eq!(shown["problems"], json!(["no active controller"]));
    for path in ["/health/is_stale", "/topics/0/is_stale"] {
        assert_eq!(shown.pointer(path), Some(&json!(true)), "{path}");
    }
}
