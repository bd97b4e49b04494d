use barnabas_metadata::image::{ConfigResource, Provenance};
use barnabas_metadata::link::{Cutover, Link, LinkStatus, LinkedTopic, TopicAccess};
use barnabas_metadata::record::{
    ConfigRecord, MetadataRecord, PartitionRecord, TopicRecord, UserScramCredentialRecord,
};
use barnabas_metadata::restore::{has_legacy_placement, legacy_placement_record};
use barnabas_metadata::tenant::Tenant;
use barnabas_metadata::{EXTENSIONS_FEATURE, Image, level_record};
use barnabas_tiering::PartitionId;

use super::{PARTITION, segment, topic};
use crate::snapshot::{decode_image, encode_metadata, is_same_secret, seal_credentials};
use crate::{
    BackupKey, Coverage, Files, Generation, Part, PartEntry, PartitionBackup, Phase, Positions,
    partial_warning, rewind_links, seal_files, unseal_files,
};

/// A topic with two partitions in leader epoch 3, a user, and public and secret configs.
fn image() -> Image {
    let topic_id = PARTITION.topic_id;
    let partition = |partition_id| PartitionRecord {
        partition_id,
        topic_id,
        replicas: vec![1],
        isr: vec![1],
        leader: 1,
        leader_epoch: 3,
        partition_epoch: 3,
        ..Default::default()
    };
    let config = |name: &str| ConfigRecord {
        resource_type: 4,
        resource_name: "1".to_owned(),
        name: name.to_owned(),
        value: Some("5".to_owned()),
    };
    let user = UserScramCredentialRecord { name: "app".into(), mechanism: 1, ..Default::default() };
    let records: [MetadataRecord; 8] = [
        TopicRecord { name: "orders".to_owned(), topic_id }.into(),
        partition(0).into(),
        partition(1).into(),
        config("max.connections").into(),
        config("listener.name.tls.ssl.keystore.key").into(),
        config("listener.name.sasl.plain.sasl.jaas.config").into(),
        config("plugin.password").into(),
        user.into(),
    ];
    Image::from_records(&records, Provenance::default()).unwrap()
}

/// A topic with two partitions, of which the first `loaded` ones have been restored.
fn restoring_image(loaded: i32) -> Image {
    let topic_id = PARTITION.topic_id;
    let partition = |partition_id| PartitionRecord {
        partition_id,
        topic_id,
        replicas: vec![1],
        isr: if partition_id < loaded { vec![1] } else { vec![] },
        leader: if partition_id < loaded { 1 } else { -1 },
        leader_recovery_state: (partition_id >= loaded).into(),
        leader_epoch: 10_000,
        partition_epoch: 0,
        ..Default::default()
    };
    let topic = TopicRecord { name: "orders".to_owned(), topic_id };
    let records: [MetadataRecord; 3] = [topic.into(), partition(0).into(), partition(1).into()];
    Image::from_records(&records, Provenance::default()).unwrap()
}

fn part(leader_epoch: i32, end_offset: i64) -> Part {
    let log = PartitionBackup { leader_epoch, end_offset, ..PartitionBackup::default() };
    Part { entries: vec![PartEntry { topic_id: PARTITION.topic_id, log }], ..Part::default() }
}

#[test]
fn ignores_report_of_deposed_leader() {
    let (image, mut coverage) = (image(), Coverage::default());
    let topic = image.topics.by_name("orders").unwrap();
    coverage.add(part(2, 90));
    assert_eq!(coverage.missing(topic), [0, 1]);
    coverage.add(part(3, 80));
    coverage.add(part(2, 95));
    assert_eq!(coverage.missing(topic), [1]);
    let generation = coverage.assemble(&image);
    let ends: Vec<_> = generation.topics[0].partitions.iter().map(|it| it.end_offset).collect();
    assert_eq!(ends, [80, 0]);
}

#[test]
fn stores_credentials_only_encrypted() {
    let (image, key) = (image(), BackupKey::parse(&[b'k'; 32]).unwrap());
    let metadata = encode_metadata(&image, &Coverage::default().assemble(&image)).unwrap();
    let public = decode_image(&metadata, None).unwrap();
    let configs = public.configs.get(&ConfigResource::broker(1)).unwrap();
    assert_eq!(configs.keys().collect::<Vec<_>>(), ["max.connections"]);
    assert_eq!(public.scram, Image::default().scram);
    assert!(public.topics.is_empty(), "a topic without records in the backup is left out");
    let sealed = seal_credentials(&key, [0; 12], &image).unwrap();
    assert!(is_same_secret(&key, &sealed, &seal_credentials(&key, [1; 12], &image).unwrap()));
    let other = seal_credentials(&key, [1; 12], &Image::default()).unwrap();
    assert!(!is_same_secret(&key, &sealed, &other));
    let full = decode_image(&metadata, Some((&key, &sealed[..]))).unwrap();
    assert_eq!((full.configs, full.scram), (image.configs, image.scram));
}

#[test]
fn stores_tenants_and_links_without_key_in_newer_version() {
    let mut records = image().owner_records(&[("app.password", Some("shop"))].into());
    let tenant = Tenant::parse("shop", "topics=1").unwrap();
    let link = Link { name: "old".to_owned(), ..Link::default() };
    for (record, version) in [
        (level_record(EXTENSIONS_FEATURE, 2), 1),
        (link.record(), 2),
        (Link::removal("old"), 1),
        (tenant.record(), 2),
    ] {
        records.push(record);
        let image = Image::from_records(&records, Provenance::default()).unwrap();
        let metadata = encode_metadata(&image, &Generation::default()).unwrap();
        assert!(metadata.starts_with(format!(r#"{{"version":{version},"#).as_bytes()));
        assert_eq!(decode_image(&metadata, None).unwrap(), image);
    }
}

#[test]
fn stores_group_placement_without_key() {
    let image =
        Image::from_records(&[legacy_placement_record(true)], Provenance::default()).unwrap();
    let metadata = encode_metadata(&image, &Generation::default()).unwrap();
    assert!(has_legacy_placement(&decode_image(&metadata, None).unwrap()));
}

#[test]
fn round_trips_binary_files() {
    let key = BackupKey::parse(&[b'k'; 32]).unwrap();
    let files = Files::from([("ca.key".to_owned(), vec![0, 255])]);
    assert_eq!(unseal_files(&key, &seal_files(&key, [0; 12], &files).unwrap()).unwrap(), files);
}

#[test]
fn waits_for_restored_topic_only_once_it_serves() {
    let missing =
        |image: Image| Coverage::default().missing(image.topics.by_name("orders").unwrap());
    assert!(missing(restoring_image(0)).is_empty());
    assert_eq!(missing(restoring_image(1)), [0, 1]);
}

#[test]
fn never_backs_up_restored_partition_as_empty() {
    for loaded in [1, 2] {
        let mut coverage = Coverage::default();
        coverage.add(part(10_000, 80));
        assert!(coverage.assemble(&restoring_image(loaded)).topics.is_empty());
    }
}

#[test]
fn copies_listed_offset_topics_first_by_their_exact_names() {
    let listed = ConfigRecord {
        resource_type: 4,
        resource_name: String::new(),
        name: Positions::CONFIG.to_owned(),
        value: Some("cdc, pg-state".to_owned()),
    };
    let image = Image::from_records(&[listed.into()], Provenance::default()).unwrap();
    let mut positions = Positions::default();
    positions.select(&["offset".to_owned()], &image, |_| true);
    let topics = ["cdc", "pg-state", "a-offsets", "cdc.orders"];
    assert_eq!(topics.map(|it| positions.is_due(Phase::Data, it)), [true, true, true, false]);
    // The field that every release reads.
    assert_eq!(positions.names, ["offset", "cdc", "pg-state"]);
}

#[test]
fn takes_only_compacted_topics_for_positions() {
    for is_compacted in [true, false] {
        let mut positions = Positions::default();
        positions.select(&["order".to_owned()], &image(), |_| is_compacted);
        assert_eq!(positions.includes("orders"), is_compacted);
        positions.finish(1, &image());
        let previous_release = Positions { names: positions.names.clone(), ..Positions::default() };
        for it in [positions, previous_release] {
            assert_eq!(it.includes("orders"), is_compacted);
        }
    }
}

#[test]
fn copies_positions_first_and_ignores_their_later_reports() {
    let mut positions = Positions { names: vec!["order".to_owned()], ..Positions::default() };
    assert!(positions.is_due(Phase::Data, "orders") && !positions.is_due(Phase::Data, "rows"));
    positions.parts = Some(1);
    assert!(positions.is_due(Phase::Data, "rows"));
    for (number, entries) in [(0, 1), (1, 0)] {
        let mut part = part(4, 9);
        positions.drop_late(number, &mut part, &image());
        assert_eq!(part.entries.len(), entries);
    }
}

#[test]
fn stale_partition_keeps_its_entry_and_recovery_point_or_is_empty() {
    let mut generation = Generation { topics: vec![topic(vec![segment(0..5)])] };
    for previous_ms in [100, 200] {
        let mut coverage = Coverage::default();
        let stale = vec![PARTITION, PartitionId { partition: 1, ..PARTITION }];
        coverage.add(Part { stale, ..part(4, 90) });
        coverage.carry_over(&generation, previous_ms, &image());
        generation = coverage.assemble(&image());
        let logs = generation.logs().map(|(_, log)| (log.end_offset, log.stale_since_ms));
        assert!(logs.eq([(5, Some(100)), (0, Some(0))]));
    }
    for (name, effect) in [
        ("orders", "source positions"),
        ("_schemas", "schemas that"),
        ("__consumer_offsets", "groups"),
    ] {
        generation.topics[0].name = name.to_owned();
        let warning = partial_warning(&generation.topics).unwrap();
        assert!(warning.contains(&format!("stale partitions {name}-0, {name}-1 (never")));
        assert!(warning.contains(effect), "{warning}");
    }
}

#[test]
fn partition_is_unavailable_without_leader_or_after_failed_reads() {
    let (image, mut coverage) = (restoring_image(1), Coverage::default());
    assert!(coverage.is_unavailable(PartitionId { partition: 1, ..PARTITION }, &image));
    assert!(!coverage.is_unavailable(PARTITION, &image));
    coverage.add(Part { unreadable: vec![PARTITION], ..Part::default() });
    assert!(coverage.is_unavailable(PARTITION, &image));
}

#[test]
fn rewinds_links_to_restored_logs() {
    let (topic_id, link, access) = (PARTITION.topic_id, "old".to_owned(), TopicAccess::Released);
    let cutover = Cutover { offset: 10, source_end: Some(10), ..Cutover::default() };
    let mut records = image().records();
    records.push(Link { name: link.clone(), synced_at_ms: Some(50), ..Link::default() }.record());
    let linked = LinkedTopic { topic_id, link, access, caught_up_ms: 50, ..LinkedTopic::default() };
    records.push(linked.record());
    records.extend(Cutover::records(topic_id, &[cutover]));
    let saved = Image::from_records(&records, Provenance::default()).unwrap();
    for (end, started_ms, stale_since_ms, expected) in [
        (12, 60, None, (Some(0), Some(50), 50)),
        (7, 40, None, (Some(3), None, 40)),
        (7, 60, Some(30), (Some(3), None, 30)),
        (0, 60, Some(0), (Some(10), None, 50)),
    ] {
        let mut backup = topic(vec![segment(0..end)]);
        backup.partitions[0].stale_since_ms = stale_since_ms;
        let rewound = rewind_links(&saved, &[backup], started_ms);
        let image = Image::from_records(records.iter().chain(&rewound), saved.provenance).unwrap();
        let status = LinkStatus::stored(&image, image.links.get("old").unwrap(), false);
        let caught_up_ms = image.links.topic(topic_id).unwrap().caught_up_ms;
        assert_eq!((status.missing_records, status.link.synced_at_ms, caught_up_ms), expected);
    }
}
