use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::image::{Image, Provenance};
use barnabas_metadata::record::{
    BrokerEndpoint, MetadataRecord, PartitionRecord, RegisterBrokerRecord, TopicRecord,
};
use barnabas_wire::{ApiKey, ErrorCounts, Uuid};

use crate::*;

fn line(metrics: &Metrics, start: &str) -> Option<String> {
    let text = metrics.render();
    text.lines().find(|line| line.starts_with(start)).map(str::to_owned)
}

/// A topic whose partitions have one replica each, on node 1.
fn image_of(partitions: i32) -> Image {
    let topic_id = Uuid([7; 16]);
    let partitions = (0..partitions).map(|partition_id| {
        let (replicas, isr) = (vec![1], vec![1]);
        PartitionRecord { partition_id, topic_id, leader: 1, replicas, isr, ..Default::default() }
    });
    let mut records = vec![TopicRecord { name: "t".to_owned(), topic_id }.into()];
    records.extend(partitions.map(MetadataRecord::from));
    Image::from_records(&records, Provenance::default()).expect("records should be valid")
}

#[test]
fn counter_names_match_kafka_dashboards() {
    let metrics = Metrics::new();
    let topic = metrics.topics.topic("orders");
    topic.produced(3, 100);
    metrics.topics.topic("orders").fetched(50);
    let [total, local] = [3, 1].map(Duration::from_millis);
    let times = RequestTimes { total, local: Some(local) };
    metrics.requests.completed(ApiKey::Produce, times, &ErrorCounts::default());
    metrics.cleaner.record_cleaning(7, 1_000, 250);
    for expected in [
        "kafka_server_brokertopicmetrics_messagesin_total{topic=\"orders\"} 3",
        "kafka_server_brokertopicmetrics_messagesin_total{topic=\"\"} 3",
        "kafka_server_brokertopicmetrics_bytesin_total{topic=\"orders\"} 100",
        "kafka_server_brokertopicmetrics_bytesout_total{topic=\"orders\"} 50",
        "kafka_log_logcleaner_max_clean_time_secs 7",
        "kafka_log_logcleaner_cleaner_recopy_percent 25",
        "kafka_log_logcleanermanager_uncleanable_partitions_count 0",
        "kafka_network_requestmetrics_requests_total{request=\"Produce\"} 1",
        "kafka_network_requestmetrics_totaltimems_bucket{request=\"Produce\",le=\"5\"} 1",
        "kafka_network_requestmetrics_totaltimems_bucket{request=\"Produce\",le=\"2\"} 0",
        "kafka_network_requestmetrics_localtimems_bucket{request=\"Produce\",le=\"2\"} 1",
    ] {
        assert_eq!(line(&metrics, expected).as_deref(), Some(expected));
    }
    let resident = line(&metrics, "process_resident_memory_bytes ").expect("series should exist");
    if cfg!(target_os = "linux") {
        assert_ne!(resident, "process_resident_memory_bytes 0");
    }
}

#[test]
fn reports_partitions_per_coordinator() {
    let metrics = Metrics::new();
    metrics.coordinators.group_shards.set(3, 1, 20);
    metrics.coordinators.transaction_shards.set(4, 0, 30);
    metrics.coordinators.share_shards.set(0, 5, 0);
    for expected in [
        "kafka_server_group_coordinator_metrics_num_partitions{state=\"active\"} 3",
        "kafka_server_group_coordinator_metrics_num_partitions{state=\"loading\"} 1",
        "kafka_server_group_coordinator_metrics_partition_load_time_max 20",
        "kafka_server_transaction_coordinator_metrics_num_partitions{state=\"active\"} 4",
        "kafka_server_transaction_coordinator_metrics_partition_load_time_max 30",
        "kafka_server_share_coordinator_metrics_num_partitions{state=\"loading\"} 5",
        "kafka_server_share_coordinator_metrics_partition_load_time_max 0",
    ] {
        assert_eq!(line(&metrics, expected).as_deref(), Some(expected));
    }
}

#[test]
fn unused_apis_have_no_series() {
    let text = Metrics::new().render();
    for name in ["requests_total", "errors_total", "totaltimems", "localtimems"] {
        let name = format!("kafka_network_requestmetrics_{name}");
        assert!(!text.contains(&name), "{name}");
    }
}

#[test]
fn topics_above_the_cap_share_one_series() {
    let metrics = Metrics::new();
    for number in 0..MAX_TOPICS + 2 {
        metrics.topics.topic(&format!("t{number}")).produced(1, 1);
    }
    let name = "kafka_server_brokertopicmetrics_messagesin_total";
    let text = metrics.render();
    let series = text.lines().filter(|line| line.starts_with(name)).count();
    assert_eq!(series, MAX_TOPICS + 2);
    let other = format!("{name}{{topic=\"/other\"}} 2");
    assert!(text.lines().any(|line| line == other));

    metrics.topics.remove("t0");
    assert_eq!(line(&metrics, &format!("{name}{{topic=\"t0\"}}")), None);
    metrics.topics.topic("late").produced(5, 5);
    assert!(line(&metrics, &format!("{name}{{topic=\"late\"}} 5")).is_some());
}

#[test]
fn partitions_above_the_cap_share_one_series() {
    let image = image_of(i32::try_from(MAX_PARTITIONS).expect("limit should fit in i32") + 3);
    let metrics = Metrics::new();
    let log = LogState { bytes: 5, ..LogState::default() };
    metrics.gauges.set_image(1, &image, |_| 1, |_, _| Some(log));
    let text = metrics.render();
    let series = text.lines().filter(|line| line.starts_with("kafka_log_log_size{")).count();
    assert_eq!(series, MAX_PARTITIONS + 1);
    let other = "kafka_log_log_size{partition=\"\",topic=\"/other\"} 15";
    assert_eq!(line(&metrics, other).as_deref(), Some(other));
}

#[test]
fn partition_labels_do_not_collide() {
    let partition = |byte, name: &str, partition_id| -> [MetadataRecord; 2] {
        let topic_id = Uuid([byte; 16]);
        let (replicas, isr) = (vec![1], vec![1]);
        let partition =
            PartitionRecord { partition_id, topic_id, replicas, isr, ..Default::default() };
        [TopicRecord { name: name.to_owned(), topic_id }.into(), partition.into()]
    };
    let records = [partition(1, "t", 11), partition(2, "t1", 1)].concat();
    let image =
        Image::from_records(&records, Provenance::default()).expect("records should be valid");
    let metrics = Metrics::new();
    let log = |number: i32| LogState { bytes: number.into(), ..LOG };
    metrics.gauges.set_image(1, &image, |_| 1, |_, number| Some(log(number)));
    for (partition, topic) in [(11, "t"), (1, "t1")] {
        let labels = format!("{{partition=\"{partition}\",topic=\"{topic}\"}}");
        let expected = format!("kafka_log_log_size{labels} {partition}");
        assert_eq!(line(&metrics, &expected), Some(expected));
    }
}

#[test]
fn broker_labels_do_not_collide() {
    let broker = |broker_id, host: &str| {
        let (name, host) = ("PLAINTEXT".to_owned(), host.to_owned());
        let end_points = vec![BrokerEndpoint { name, host, port: 9092, security_protocol: 0 }];
        let fenced = false;
        let broker = RegisterBrokerRecord { broker_id, end_points, fenced, ..Default::default() };
        MetadataRecord::from(broker)
    };
    let records = [broker(1, "11.0.0.1"), broker(11, "1.0.0.1")];
    let image =
        Image::from_records(&records, Provenance::default()).expect("records should be valid");
    let metrics = Metrics::new();
    metrics.gauges.set_brokers(&image, true);
    for expected in [
        "kafka_brokers 2",
        "kafka_broker_info{address=\"11.0.0.1:9092\",id=\"1\"} 1",
        "kafka_broker_info{address=\"1.0.0.1:9092\",id=\"11\"} 1",
    ] {
        assert_eq!(line(&metrics, expected).as_deref(), Some(expected));
    }
    metrics.gauges.set_brokers(&image, false);
    assert_eq!(line(&metrics, "kafka_broker"), None, "only the controller reports brokers");
}

#[test]
fn software_labels_do_not_collide() {
    let metrics = Metrics::new();
    let connections = [("client", "11.0"), ("client1", "1.0")].map(Arc::new);
    for connection in &connections {
        metrics.software.connected(connection, [connection.0, connection.1, "CLIENTS"]);
    }
    for connection in &connections {
        let (name, version) = **connection;
        let expected = format!(
            "kafka_server_socket_server_metrics_connections_software{{\
             clientSoftwareName=\"{name}\",clientSoftwareVersion=\"{version}\",\
             listener=\"CLIENTS\"}} 1"
        );
        assert_eq!(line(&metrics, &expected), Some(expected));
    }
}

const LOG: LogState = LogState {
    bytes: 7,
    segments: 2,
    start_offset: 3,
    end_offset: 9,
    high_watermark: 8,
    bytes_max: None,
    is_offline: false,
};

#[test]
fn computes_gauges_from_image() {
    let topic_id = Uuid([7; 16]);
    let partition = |partition_id, leader, replicas: &[i32], isr: &[i32]| {
        MetadataRecord::from(PartitionRecord {
            partition_id,
            topic_id,
            leader,
            replicas: replicas.to_vec(),
            isr: isr.to_vec(),
            ..PartitionRecord::default()
        })
    };
    let records = [
        TopicRecord { name: "t".to_owned(), topic_id }.into(),
        partition(0, 1, &[1, 2], &[1]),
        partition(1, 2, &[2, 1], &[2, 1]),
        partition(2, -1, &[3], &[3]),
        partition(3, 1, &[1], &[1]),
        PartitionRecord {
            partition_id: 4,
            topic_id,
            leader: 1,
            replicas: vec![1, 2, 3],
            isr: vec![1, 2],
            adding_replicas: vec![3],
            ..PartitionRecord::default()
        }
        .into(),
    ];
    let image =
        Image::from_records(&records, Provenance::default()).expect("records should be valid");
    let metrics = Metrics::new();
    let log = |number| LogState { bytes: 10 * i64::from(number), ..LOG };
    metrics.gauges.set_image(1, &image, |_| 2, |_, number| (number != 3).then(|| log(number)));
    metrics.gauges.set_brokers(&image, true);
    for expected in [
        "kafka_server_replicamanager_partitioncount 4",
        "kafka_server_replicamanager_leadercount 3",
        "kafka_server_replicamanager_underreplicatedpartitions 1",
        "kafka_server_replicamanager_underminisrpartitioncount 1",
        "kafka_controller_kafkacontroller_globalpartitioncount 5",
        "kafka_controller_kafkacontroller_offlinepartitionscount 1",
        "kafka_controller_kafkacontroller_globaltopiccount 1",
        "kafka_cluster_partition_replicascount{partition=\"0\",topic=\"t\"} 2",
        "kafka_cluster_partition_replicascount{partition=\"1\",topic=\"t\"} 0",
        "kafka_cluster_partition_underminisr{partition=\"0\",topic=\"t\"} 1",
        "kafka_cluster_partition_atminisr{partition=\"3\",topic=\"t\"} 1",
        "kafka_log_log_size{partition=\"4\",topic=\"t\"} 40",
        "kafka_log_log_logendoffset{partition=\"1\",topic=\"t\"} 9",
        "kafka_server_replicamanager_offlinereplicacount 1",
        "kafka_server_replicamanager_atminisrpartitioncount 2",
        "kafka_server_replicamanager_reassigningpartitions 1",
        "kafka_topic_partitions{topic=\"t\"} 5",
        "kafka_topic_partition_current_offset{partition=\"0\",topic=\"t\"} 8",
        "kafka_topic_partition_under_replicated_partition{partition=\"0\",topic=\"t\"} 1",
        "kafka_topic_partition_leader_is_preferred{partition=\"4\",topic=\"t\"} 1",
        "kafka_brokers 0",
    ] {
        assert_eq!(line(&metrics, expected).as_deref(), Some(expected));
    }
    assert_eq!(
        line(&metrics, "kafka_topic_partition_leader{partition=\"1\""),
        None,
        "only the leader should report this series"
    );
    metrics.gauges.set_brokers(&image, false);
    assert_eq!(line(&metrics, "kafka_brokers "), None, "only the controller reports brokers");
}

#[test]
fn retention_percent_requires_size_limit() {
    let image = image_of(2);
    let metrics = Metrics::new();
    let log =
        |number: usize| LogState { bytes: 40, bytes_max: [Some(30), Some(-1)][number], ..LOG };
    metrics.gauges.set_image(1, &image, |_| 1, |_, number| Some(log(number as usize)));
    let name = "kafka_log_log_retentionsizeinpercent{";
    let text = metrics.render();
    let series: Vec<&str> = text.lines().filter(|line| line.starts_with(name)).collect();
    assert_eq!(series, [format!("{name}partition=\"0\",topic=\"t\"}} 133")]);
}

#[test]
fn offline_log_reports_size_but_no_offsets() {
    let image = image_of(1);
    let metrics = Metrics::new();
    let log = LogState { is_offline: true, ..LOG };
    metrics.gauges.set_image(1, &image, |_| 1, |_, _| Some(log));
    let offline = "kafka_server_replicamanager_offlinereplicacount 1";
    assert_eq!(line(&metrics, offline).as_deref(), Some(offline));
    let size = "kafka_log_log_size{partition=\"0\",topic=\"t\"} 7";
    assert_eq!(line(&metrics, size).as_deref(), Some(size));
    for offset in ["kafka_log_log_logendoffset{", "kafka_topic_partition_current_offset{"] {
        assert_eq!(line(&metrics, offset), None);
    }
}

#[test]
fn quota_series_match_kafka() {
    let usage = |user: &str, client_id: &str| {
        let (user, client_id) = (user.to_owned(), client_id.to_owned());
        vec![QuotaUse { user, client_id, rate: 12.5, throttle_ms: 250.0 }]
    };
    let metrics = Metrics::new();
    assert_eq!(line(&metrics, "kafka_server_produce_"), None);
    metrics.quotas.set(QuotaUses {
        produced: [usage("app", ""), usage("", "app")].concat(),
        fetched: usage("a\"} 1\nb\\", "app"),
        busy: usage("ann", "app"),
    });
    for expected in [
        r#"kafka_server_produce_byte_rate{client_id="",user="app"} 12.5"#,
        r#"kafka_server_produce_byte_rate{client_id="app",user=""} 12.5"#,
        r#"kafka_server_produce_throttle_time{client_id="",user="app"} 250"#,
        r#"kafka_server_fetch_byte_rate{client_id="app",user="a\"} 1\nb\\"} 12.5"#,
        r#"kafka_server_fetch_throttle_time{client_id="app",user="a\"} 1\nb\\"} 250"#,
        r#"kafka_server_request_request_time{client_id="app",user="ann"} 12.5"#,
        r#"kafka_server_request_throttle_time{client_id="app",user="ann"} 250"#,
    ] {
        assert_eq!(line(&metrics, expected).as_deref(), Some(expected));
    }
    metrics.quotas.set(QuotaUses::default());
    assert_eq!(line(&metrics, "kafka_server_produce_"), None, "all quotas were removed");
}
