use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::cluster::{LeaderSize, Size};
use barnabas_wire::api::describe_log_dirs::{
    DamagedOffsets, DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use jiff::Timestamp;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::time::sleep;

use super::aggregate::{Aggregate, DAMAGED_MAX, Interval, REPLICAS_MAX};
use super::counters::{Counters, Parser};
use super::scrape::scrape;
use super::{BrokerEndpoints, Damage, Rates, ReplicaDamage, Targets, Usage, UsageCache, Volume};
use crate::kafka::{Admin, Transport};
use crate::key::ClusterKey;

/// The metrics after `periods` periods of identical traffic.
fn metrics(periods: u64) -> String {
    let series = [
        ("server_brokertopicmetrics_bytesin_total{topic=\"\"}", 3000),
        ("server_brokertopicmetrics_bytesin_total{topic=\"orders\"}", 1000),
        ("server_brokertopicmetrics_bytesin_total{topic=\"other\"}", 2000),
        ("server_brokertopicmetrics_bytesout_total{topic=\"orders\"}", 500),
        ("server_brokertopicmetrics_messagesin_total{topic=\"orders\"}", 20),
        ("server_brokertopicmetrics_reassignmentbytesin_total", 70),
        ("network_requestmetrics_totaltimems_bucket{request=\"Produce\",le=\"10\"}", 98),
        ("network_requestmetrics_totaltimems_bucket{request=\"Produce\",le=\"50\"}", 100),
        ("network_requestmetrics_totaltimems_bucket{request=\"Produce\",le=\"+Inf\"}", 100),
        ("network_requestmetrics_totaltimems_sum{request=\"Produce\"}", 400),
        ("network_requestmetrics_totaltimems_count{request=\"Produce\"}", 100),
        ("network_requestmetrics_totaltimems_count{request=\"ShareFetch\"}", 9),
    ];
    series.map(|(name, value)| format!("kafka_{name} {}\n", value * periods)).concat()
}

fn parse(text: &str, topics_max: usize) -> Counters {
    let mut parser = Parser::new(topics_max);
    text.as_bytes().chunks(7).for_each(|chunk| parser.push(chunk));
    parser.finish()
}

fn dir(sizes: &[i64]) -> DescribeLogDirsResult {
    let partitions = (0..).zip(sizes).map(|(partition_index, size)| DescribeLogDirsPartition {
        partition_index,
        partition_size: *size,
        ..DescribeLogDirsPartition::default()
    });
    let topics =
        vec![DescribeLogDirsTopic { name: "orders".into(), partitions: partitions.collect() }];
    DescribeLogDirsResult { topics, total_bytes: 900, usable_bytes: 300, ..Default::default() }
}

/// A sample of two brokers whose readings are 10 s apart.
fn sample(previous: &Usage, earlier: u64, later: u64) -> Usage {
    let (earlier, later) = (&parse(&metrics(earlier), 9), &parse(&metrics(later), 9));
    let interval = Some(Interval { earlier, later, elapsed: Duration::from_secs(10) });
    let mut aggregate = Aggregate::default();
    assert!(
        aggregate.add(1, dir(&[10, 50]), interval) && aggregate.add(0, dir(&[30, 5]), interval)
    );
    aggregate.finish(previous, previous.at.unwrap_or_default() + Duration::from_secs(15))
}

#[test]
fn combines_sizes_rates_and_latency() {
    let usage = sample(&Usage::default(), 4, 5);
    assert!(usage.covers([0, 1]) && !usage.covers([2]));
    assert_eq!(usage.replica_size("orders", 1, 0), Some(5));
    assert_eq!([0, 1, 2].map(|it| usage.partition_size("orders", it)), [Some(30), Some(50), None]);
    let rates = Rates { bytes_in: 200, bytes_out: 100, records_in: 4 };
    assert_eq!(usage.topics["orders"].rates, Some(rates));
    assert_eq!(usage.partition_rates("orders", 1).unwrap().bytes_in, 100);
    let broker = &usage.brokers[&1];
    assert_eq!((broker.log_bytes, broker.volume), (60, Some(Volume { total: 900, usable: 300 })));
    assert_eq!(broker.rates.unwrap().bytes_in, 300);
    let latency = usage.produce_latency().unwrap();
    assert_eq!((latency.p99.as_millis(), latency.requests), (30, 100));
}

#[test]
fn keeps_damage_until_its_broker_reports_again() {
    let next = |previous: &Usage, broker, dir| {
        let mut aggregate = Aggregate::default();
        assert!(aggregate.add(broker, dir, None));
        aggregate.finish(previous, Timestamp::UNIX_EPOCH)
    };
    let mut damaged = dir(&[50, 50]);
    let replica = &mut damaged.topics[0].partitions[1];
    replica.damage.push(DamagedOffsets { is_lost: true, ..DamagedOffsets::default() });
    replica.repairs = 2;
    let usage = next(&next(&Usage::default(), 0, damaged), 1, dir(&[50, 50]));
    let expected = ReplicaDamage { is_damaged: true, is_lost: true, repairs: 2 };
    assert_eq!(Vec::from_iter(usage.damage.iter()), [("orders", 1, 0, expected)]);
    assert_eq!(next(&usage, 0, dir(&[50, 50])).damage, Damage::default());
}

#[test]
fn records_unuploaded_size_of_tiered_leaders() {
    let (mut aggregate, mut leader) = (Aggregate::default(), dir(&[50, 50]));
    leader.topics[0].partitions[0].uploaded_size = 40;
    assert!(aggregate.add(0, leader, None) && aggregate.add(1, dir(&[70, 70]), None));
    let usage = aggregate.finish(&Usage::default(), Timestamp::UNIX_EPOCH);
    assert_eq!([0, 1].map(|it| usage.unuploaded_size("orders", it)), [Some(10), None]);
}

#[test]
fn sums_stored_sizes_that_leaders_know() {
    let mut aggregate = Aggregate::default();
    assert!(aggregate.add(0, dir(&[5, 5, 5]), None));
    let leader = |bytes| {
        let size = Size { bytes, local_bytes: Some(5), remote_bytes: Some(40) };
        LeaderSize { size, ..LeaderSize::default() }
    };
    let partitions = [Some(42), None, Some(45)].map(leader).to_vec();
    aggregate.add_stored([("orders".to_owned(), partitions)].into());
    let stored = aggregate.finish(&Usage::default(), Timestamp::UNIX_EPOCH).topics["orders"].stored;
    assert_eq!((stored.partitions, stored.bytes, stored.remote_bytes), (2, 87, 80));
}

#[test]
fn broker_restart_makes_rates_unknown() {
    let usage = sample(&Usage::default(), 5, 1);
    assert_eq!((usage.topics["orders"].rates, usage.produce_latency()), (None, None));
    assert_eq!(usage.partition_size("orders", 0), Some(30));
}

#[test]
fn rates_of_topics_in_shared_series_are_unknown() {
    for (shared, expected) in [("orders", None), ("other", Some(100))] {
        let read =
            |periods| parse(&metrics(periods).replace(&format!("\"{shared}\""), "\"/other\""), 9);
        let (earlier, later) = (&read(1), &read(2));
        let interval = Some(Interval { earlier, later, elapsed: Duration::from_secs(10) });
        let mut aggregate = Aggregate::default();
        assert!(aggregate.add(0, dir(&[1]), interval));
        let usage = aggregate.finish(&Usage::default(), Timestamp::UNIX_EPOCH);
        assert_eq!(usage.topics["orders"].rates.map(|it| it.bytes_in), expected);
    }
}

#[test]
fn smooths_topic_rates() {
    let paused = sample(&sample(&Usage::default(), 4, 5), 5, 5);
    assert_eq!(paused.topics["orders"].rates.unwrap().bytes_in, 150);
    assert_eq!(paused.produce_latency(), None);
}

#[test]
fn skips_malformed_lines_and_excess_topics() {
    let line = "kafka_server_brokertopicmetrics_bytesin_total{topic=\"orders\"}";
    let text = format!("{}{line} NaN\n{line} 1.{}\n{line}\n", metrics(1), "0".repeat(600));
    let traffic = |topic| parse(&text, 1).traffic_since(&Counters::default(), topic);
    assert_eq!((traffic("orders").unwrap().bytes_in, traffic("other")), (1000, None));
}

#[test]
fn omits_brokers_beyond_the_limit() {
    let mut aggregate = Aggregate::default();
    assert!(aggregate.add(0, dir(&vec![i64::MAX; REPLICAS_MAX]), None));
    assert!(!aggregate.add(1, dir(&[1]), None));
    let usage = aggregate.finish(&Usage::default(), Timestamp::UNIX_EPOCH);
    assert!(usage.covers([0]) && !usage.covers([1]));
    assert!(usage.is_truncated);
}

#[test]
fn records_damage_of_omitted_brokers() {
    let next = |previous: &Usage, damaged: usize| {
        let (mut aggregate, mut large) = (Aggregate::default(), dir(&vec![1; REPLICAS_MAX + 1]));
        for replica in &mut large.topics[0].partitions[..damaged] {
            replica.damage.push(DamagedOffsets::default());
        }
        assert!(!aggregate.add(1, large, None));
        aggregate.finish(previous, Timestamp::UNIX_EPOCH)
    };
    let usage = next(&Usage::default(), DAMAGED_MAX + 1);
    assert_eq!((usage.damage.iter().count(), usage.awaits_report(1)), (DAMAGED_MAX, true));
    let usage = next(&usage, 1);
    assert_eq!((usage.damage.iter().count(), usage.awaits_report(1)), (1, false));
    assert!(usage.awaits_report(2), "broker 2 did not respond");
}

#[tokio::test]
async fn accepts_only_complete_successful_scrapes() {
    for (status, missing, expected) in [(200, 0, Some(100)), (200, 1, None), (503, 0, None)] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            assert!(stream.read(&mut [0; 512]).await.unwrap() > 0);
            let (length, body) = (metrics(1).len() + missing, metrics(1));
            let response = format!("HTTP/1.1 {status} X\r\ncontent-length: {length}\r\n\r\n{body}");
            stream.write_all(response.as_bytes()).await.unwrap();
        });
        let latency = scrape(address, 9).await.map(|it| it.latency_since(&Counters::default()));
        assert_eq!(latency.map(|it| it.unwrap().requests), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn samples_rarely_unless_boosted_and_survives_a_hung_broker() {
    let hung = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = hung.local_addr().unwrap();
    let admin = Arc::new(Admin::new(address.to_string(), Transport::default()));
    let key = ClusterKey { namespace: "kafka".into(), cluster: "events".into() };
    let targets = Targets {
        brokers: BTreeMap::from([(0, BrokerEndpoints { kafka: address, http: address })]),
        ready_pods: 1,
        generation: Some(1),
        idle_interval: Duration::from_secs(300),
    };
    let cache = UsageCache::default();
    let is_resampled_within = async |seconds| {
        cache.track(&key, &admin, targets.clone());
        let before = cache.get(&key);
        sleep(Duration::from_secs(seconds)).await;
        !Arc::ptr_eq(&before, &cache.get(&key))
    };
    assert!(is_resampled_within(60).await);
    assert!(!is_resampled_within(100).await);
    cache.boost(&key);
    assert!(is_resampled_within(12).await && is_resampled_within(12).await);
    assert!(cache.get(&key).brokers.is_empty());
    cache.remove(&key);
    sleep(Duration::from_secs(60)).await;
    assert_eq!(Arc::weak_count(&admin), 0, "the task has ended");
}
