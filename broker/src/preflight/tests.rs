use std::sync::Arc;

use barnabas_metadata::image::{ConfigResource, Loader};
use barnabas_metadata::record::{
    BrokerFeature, ConfigRecord, FeatureLevelRecord, PartitionRecord, RegisterBrokerRecord,
    TopicRecord,
};
use barnabas_metadata::{Image, LiveConfig, MetadataRecord, NodeSoftware};
use barnabas_server::config::{Settings, UnknownConfigPolicy};

use super::report::{Category, Report};
use super::{configs, health, versions};
use crate::format::new_id;

fn image(records: &[MetadataRecord]) -> Arc<Image> {
    Loader::default().apply(0, 1, 0, records).unwrap().unwrap().image
}

/// Each finding as `severity category subject: resources`.
fn findings(check: impl FnOnce(&mut Report)) -> Vec<String> {
    let mut report = Report::default();
    check(&mut report);
    let json = report.json();
    let lines = json["findings"].as_array().unwrap().iter().map(|it| {
        format!("{} {} {}: {}", it["severity"], it["category"], it["subject"], it["resources"])
    });
    lines.map(|line| line.replace(['"', '[', ']'], "")).collect()
}

fn level(name: &str, feature_level: i16) -> MetadataRecord {
    MetadataRecord::FeatureLevel(FeatureLevelRecord { name: name.to_owned(), feature_level })
}

fn kafka(broker_id: i32, max_supported_version: i16, fenced: bool) -> MetadataRecord {
    let name = "metadata.version".to_owned();
    let features = vec![BrokerFeature { name, min_supported_version: 7, max_supported_version }];
    let record = RegisterBrokerRecord { broker_id, features, fenced, ..Default::default() };
    MetadataRecord::RegisterBroker(record)
}

fn config(resource: ConfigResource, name: &str, value: &str) -> MetadataRecord {
    MetadataRecord::Config(ConfigRecord {
        resource_type: resource.resource_type.value(),
        resource_name: resource.name,
        name: name.to_owned(),
        value: Some(value.to_owned()),
    })
}

#[test]
fn blocks_other_releases_and_feature_levels() {
    let mut records = vec![level("metadata.version", 14), level("group.version", 9)];
    records.extend([(1, 29), (2, 30), (3, 33), (4, 34)].map(|(id, max)| kafka(id, max, false)));
    let expected = [
        "blocker feature group.version: ",
        "blocker feature metadata.version: ",
        "blocker feature release: broker 1",
        "blocker feature release: broker 4",
        "warning feature release: controller 9",
    ];
    assert_eq!(findings(|it| versions::check(it, &image(&records), &[9])), expected);
}

/// Brokers of Kafka 4.3 and 4.4 iterate a `Map.copyOf`: a fixed cycle, whose start and direction
/// differ per JVM.
#[test]
fn recognizes_kafka_in_every_feature_order() {
    let cycle = "kraft share metadata eligible.leader.replicas transaction streams group";
    let mut names: Vec<String> = cycle.split(' ').map(|it| format!("{it}.version")).collect();
    for _ in 0..names.len() {
        names.rotate_left(1);
        assert_eq!(NodeSoftware::of(names.iter()), NodeSoftware::Kafka);
        assert_eq!(NodeSoftware::of(names.iter().rev()), NodeSoftware::Kafka);
    }
}

#[test]
fn hides_key_pasted_without_backslashes() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), "ssl.keystore.key=BEGIN\nMIIsecret+1\nAbsecret/2==\n").unwrap();
    let cases = [(UnknownConfigPolicy::Reject, false), (UnknownConfigPolicy::Ignore, true)];
    for (policy, is_ok) in cases {
        let settings = Settings::collecting(policy).with_file(file.path()).unwrap();
        let mut report = Report::default();
        configs::check_static(&mut report, &settings);
        assert_eq!(report.is_ok(), is_ok);
        let printed = format!("{report}{}", report.json());
        assert!(printed.contains("[hidden]") && !printed.contains("secret"), "{printed}");
    }
}

#[test]
fn warns_of_client_certificates() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let properties = "ssl.client.auth=requested\nlistener.name.a.ssl.client.auth=required\n\
                      listener.name.b.ssl.client.auth=none\n";
    std::fs::write(file.path(), properties).unwrap();
    let settings =
        Settings::collecting(UnknownConfigPolicy::Reject).with_file(file.path()).unwrap();
    let expected =
        ["warning config listener.name.a.ssl.client.auth: ", "warning config ssl.client.auth: "];
    assert_eq!(findings(|it| configs::check_static(it, &settings)), expected);

    let dynamic = config(ConfigResource::broker(1), "listener.name.a.ssl.client.auth", "required");
    let found =
        findings(|it| configs::check_stored(it, &image(&[dynamic]), 1, &LiveConfig::default()));
    assert!(found.iter().any(|it| it == expected[0]), "{found:?}");
}

#[test]
fn reports_dynamic_configs_that_would_not_apply() {
    let image = image(&[
        config(ConfigResource::default_broker(), "metric.reporters", "com.example.Reporter"),
        config(ConfigResource::default_broker(), "min.insync.replicas", "2"),
        config(ConfigResource::broker(1), "listeners", "PLAINTEXT://:1"),
        config(ConfigResource::broker(1), "num.io.threads", "16"),
        config(ConfigResource::broker(1), "sasl.enabled.mechanisms", "PLAIN"),
        config(ConfigResource::broker(2), "listeners", "PLAINTEXT://:2"),
        config(ConfigResource::topic("a"), "preallocate", "true"),
        config(ConfigResource::topic("b"), "preallocate", "true"),
        config(ConfigResource::topic("b"), "retention.ms", "1"),
        config(ConfigResource::group("g"), "consumer.session.timeout.ms", "1"),
    ]);
    let live: LiveConfig = [("sasl.enabled.mechanisms", "PLAIN")].iter().collect();
    let expected = [
        "blocker plugin metric.reporters: broker default",
        "blocker config listeners: broker 1",
        "blocker config preallocate: topic a,topic b",
        "warning config dynamic configs: group g",
        "warning config num.io.threads: broker 1",
    ];
    assert_eq!(findings(|it| configs::check_stored(it, &image, 1, &live)), expected);
}

#[test]
fn blocks_tiered_topics_and_partitions_that_need_node() {
    let topic_id = new_id();
    let partition = |partition_id, replicas: &[i32], isr: &[i32]| {
        MetadataRecord::Partition(PartitionRecord {
            partition_id,
            topic_id,
            replicas: replicas.to_vec(),
            isr: isr.to_vec(),
            leader: isr[0],
            leader_epoch: 0,
            partition_epoch: 0,
            ..Default::default()
        })
    };
    let image = image(&[
        MetadataRecord::Topic(TopicRecord { name: "t".to_owned(), topic_id }),
        config(ConfigResource::topic("t"), "min.insync.replicas", "2"),
        config(ConfigResource::topic("t"), "remote.storage.enable", "true"),
        partition(0, &[1, 2, 3], &[1, 2, 3]),
        partition(1, &[1, 2, 3], &[2, 1]),
        partition(2, &[1, 2, 3], &[2, 3]),
        partition(3, &[1], &[1]),
        partition(4, &[2], &[2]),
    ]);
    let expected = [
        "blocker tiered-data remote.storage.enable: topic t",
        "blocker cluster min.insync.replicas: t-1",
        "warning cluster partitions: t-2",
        "warning cluster replication factor: t-3",
    ];
    let live = LiveConfig::default();
    assert_eq!(findings(|it| health::check_topics(it, &image, 1, &live)), expected);
}

#[test]
fn blocks_voter_that_majority_needs() {
    let image = image(&[kafka(1, 33, false), kafka(2, 33, false), kafka(3, 33, true)]);
    let check = |id, voters: &[i32]| findings(|it| health::check_nodes(it, &image, id, voters));
    let fenced = "warning cluster brokers: broker 3";
    assert_eq!(check(1, &[1, 2, 3]), ["blocker cluster quorum: controller 3", fenced]);
    assert_eq!(check(3, &[1, 2, 3]), [fenced]);
    assert_eq!(check(1, &[2, 3, 9]), [fenced]);
    assert_eq!(check(1, &[1, 2, 9]), [fenced, "warning cluster quorum: controller 9"]);
    assert_eq!(check(1, &[1]), [fenced, "warning cluster quorum: "]);
}

#[test]
fn blocks_empty_or_stale_replica() {
    let live = LiveConfig::default();
    let check =
        |image: &Image, now_ms| findings(|it| health::check_freshness(it, image, &live, now_ms));
    let written = image(&[level("metadata.version", 30)]);
    assert!(check(&written, 1_000).is_empty());
    assert_eq!(check(&written, 60_000), ["blocker cluster metadata log: "]);
    assert_eq!(check(&Image::default(), 0), ["blocker cluster metadata log: "]);

    let idle: LiveConfig = [("metadata.max.idle.interval.ms", "0")].iter().collect();
    let found = findings(|it| health::check_freshness(it, &written, &idle, 60_000));
    assert_eq!(found, ["warning cluster metadata log: "]);
}

#[test]
fn shortens_resource_lists_only_in_messages() {
    let mut report = Report::default();
    report.warn(Category::Cluster, "s", "m").extend((0..12).map(|index| format!("t-{index}")));
    assert!(report.is_ok());
    assert!(report.to_string().contains("t-9 and 2 more)"), "{report}");
    assert_eq!(report.json()["findings"][0]["resources"][11], "t-11");
}
