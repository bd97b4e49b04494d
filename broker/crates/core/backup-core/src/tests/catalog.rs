use barnabas_tiering::{FormatError, format};
use barnabas_wire::Uuid;

use super::{segment, summary, topic};
use crate::{
    Catalog, DeletedTopic, Generation, GenerationSummary, Layer, Retention, Selection, TopicBackup,
};

#[test]
fn deleted_topic_outlives_its_generation_until_retention() {
    let retention = Retention { generations: 1, deleted_topic_ms: 100, ..Retention::default() };
    let mut catalog = Catalog::default();
    let deleted = DeletedTopic::new(&topic(vec![]), &summary(1, 0), summary(9, 0).topics, 10);
    catalog.complete(summary(1, 0), vec![]);
    catalog.complete(summary(2, 10), vec![deleted.clone()]);
    catalog.expire(retention, &[].into(), 109);
    assert_eq!(catalog.topic_lists(), [&summary(2, 10).topics, &deleted.topics]);
    assert_eq!(format::decode::<Catalog>(&format::encode(&catalog)).unwrap(), catalog);
    catalog.expire(retention, &[].into(), 110);
    assert_eq!(catalog.topic_lists(), [&summary(2, 10).topics]);
}

#[test]
fn schedules_from_last_start_and_survives_wrong_clock() {
    let mut catalog = Catalog::default();
    assert_eq!(catalog.due_in_ms(0, 100), 0);
    catalog.complete(summary(1, 1000), vec![]);
    let due = [1030, 1100, 990, 0].map(|now_ms| catalog.due_in_ms(now_ms, 100));
    assert_eq!(due, [70, 0, 110, 0]);
}

#[test]
fn never_reuses_number_of_stopped_generation() {
    let mut catalog = Catalog::default();
    catalog.start(0);
    assert_eq!(catalog.last_ended(), 0);
    catalog.stop();
    catalog.start(0);
    assert_eq!((catalog.running.unwrap().generation, catalog.last_ended()), (2, 1));
}

#[test]
fn rejects_generation_with_gap_or_overlap() {
    for (second, is_valid) in [(5..9, true), (6..9, false), (4..9, false)] {
        let generation = Generation { topics: vec![topic(vec![segment(0..5), segment(second)])] };
        let layer = Layer::decode(&format::encode(&generation)).unwrap();
        assert_eq!(Generation::default().apply(layer).is_ok(), is_valid);
    }
}

#[test]
fn restore_pins_only_its_generation() {
    let mut catalog = Catalog::default();
    for it in (1..=3).map(|generation| summary(generation, 0)) {
        let deleted = DeletedTopic::new(&topic(vec![]), &it, it.topics.clone(), 0);
        catalog.complete(it, vec![deleted]);
    }
    catalog.expire(
        Retention { generations: 1, deleted_topic_ms: 1, ..Retention::default() },
        &[1].into(),
        10,
    );
    assert_eq!(catalog.generations, [summary(1, 0), summary(3, 0)]);
    assert!(catalog.deleted_topics.iter().map(|it| it.generation).eq([1]));
}

#[test]
fn warns_of_topics_deleted_before_restored_generation() {
    let deleted =
        |last| DeletedTopic::new(&topic(vec![]), &summary(last, 0), summary(9, 0).topics, 0);
    let mut catalog = Catalog::default();
    catalog.complete(summary(2, 0), vec![deleted(1); 11]);
    catalog.complete(summary(3, 0), vec![deleted(2)]);
    assert_eq!(catalog.deleted_topics_warning(1), None);
    let expired = catalog.deleted_topics_warning(2).unwrap();
    assert!(
        expired.contains("deleted.topics: orders (last in generation 1, expired, "),
        "{expired}"
    );
    let kept = catalog.deleted_topics_warning(3).unwrap();
    let id = deleted(2).id;
    let first = format!("topics: orders (last in generation 2, 0 min earlier, 0 bytes, id {id}), ");
    assert!(kept.contains(&first), "{kept}");
    assert!(kept.contains("(12 in `barnabas backup list`)"), "{kept}");
    assert_eq!(kept.matches("orders").count(), 10);
}

#[test]
fn names_latest_and_largest_deleted_topics() {
    let deleted = |name: &str, last, log_bytes| DeletedTopic {
        name: name.to_owned(),
        log_bytes,
        ..DeletedTopic::new(&topic(vec![]), &summary(last, 0), summary(9, 0).topics, 0)
    };
    for (lost, other) in [
        (deleted("lost", 1, 900), deleted("preview", 2, 5)),
        (deleted("lost", 2, 900), deleted("preview", 2, 5)),
        (deleted("lost", 2, 5), deleted("retired", 1, 900)),
    ] {
        let deleted_topics = [vec![lost], vec![other; 20]].concat();
        let generations = vec![summary(3, 24 * 60_000)];
        let catalog = Catalog { generations, deleted_topics, ..Catalog::default() };
        let warning = catalog.deleted_topics_warning(3).unwrap();
        assert!(warning.contains("lost (") && warning.contains(", 24 min earlier, "), "{warning}");
    }
}

#[test]
fn keeps_topic_whose_deletion_is_unconfirmed() {
    let entry = DeletedTopic::new(&topic(vec![]), &summary(1, 0), summary(9, 0).topics, 0);
    let mut catalog = Catalog::default();
    catalog.complete(summary(2, 0), vec![DeletedTopic { is_unconfirmed: true, ..entry }]);
    catalog.expire(
        Retention { generations: 1, deleted_topic_ms: 1, ..Retention::default() },
        &[].into(),
        10,
    );
    assert_eq!(catalog.deleted_topics.len(), 1);
}

#[test]
fn selects_latest_deleted_topic_whose_name_is_free() {
    let deleted =
        |last| DeletedTopic::new(&topic(vec![]), &summary(last, 0), summary(9, 0).topics, 0);
    let take = |topics, wanted: &str| {
        let mut catalog = Catalog::default();
        catalog.deleted_topics.extend([1, 2, 3].map(deleted));
        let selection = Selection { summary: summary(3, 0), topics, warning: None };
        selection.take_deleted(&mut catalog, &[wanted.to_owned()])
    };
    assert_eq!(take(vec![], "*"), Ok(vec![deleted(2)]));
    assert_eq!(take(vec![], "orders"), Ok(vec![deleted(2)]));
    assert_eq!(take(vec![topic(vec![])], "*"), Ok(vec![]));
    let (id, recreated) = (deleted(2).id, TopicBackup { id: Uuid([8; 16]), ..topic(vec![]) });
    assert_eq!(take(vec![recreated.clone()], "*"), Ok(vec![]));
    assert_eq!(take(vec![recreated], &id.to_string()).unwrap()[0].name, format!("orders-{id}"));
    assert_eq!(take(vec![], "typo"), Err("typo".to_owned()));
}

#[test]
fn warns_of_expired_records_until_retention_is_raised() {
    let topics = vec![topic(vec![segment(0..5)])];
    let mut selection = Selection { summary: summary(1, 0), topics, warning: None };
    selection.summary.topic_defaults.insert("retention.ms".into(), "100".into());
    selection.raise_retention(50);
    assert_eq!(selection.retention_warning(100), None);
    assert!(selection.retention_warning(101).unwrap().contains("orders"));
    selection.raise_retention(-1);
    assert_eq!(selection.retention_warning(i64::MAX), None);
}

#[test]
fn decoder_of_version_1_rejects_version_2() {
    let mut catalog = Catalog::default();
    assert!(format::decode::<Catalog>(&catalog.encode()).is_ok());
    catalog.uses_v2 = true;
    assert_eq!(format::decode::<Catalog>(&catalog.encode()), Err(FormatError::Version(2)));
    assert_eq!(Catalog::decode(&format::encode_as(3, &catalog)), Err(FormatError::Version(3)));
    assert_eq!(Catalog::decode(&catalog.encode()), Ok(catalog));
}

#[test]
fn outage_never_expires_last_complete_generation() {
    let mut catalog = Catalog::default();
    catalog.complete(summary(1, 0), vec![]);
    for number in 2..10 {
        catalog.complete(GenerationSummary { stale_count: 1, ..summary(number, 500) }, vec![]);
        catalog.expire(Retention { generations: 2, ..Retention::default() }, &[].into(), 0);
    }
    assert!(catalog.generations.iter().map(|it| it.generation).eq([1, 8, 9]));
    assert_eq!(catalog.find(None), Some(&summary(1, 0)));
    assert_eq!(catalog.due_in_ms(510, 100), 90);
    assert!(catalog.newer_partial_warning(1).unwrap().contains("generation 9"));
}

#[test]
fn keeps_first_complete_generation_of_days_and_weeks() {
    let retention = Retention { generations: 1, daily: 2, weekly: 2, deleted_topic_ms: 0 };
    let mut catalog = Catalog::default();
    // Ten generations a day. Days 11 and 18 are Mondays.
    for number in 0..215_u64 {
        let next = summary(number, number.cast_signed() * 8_640_000);
        let stale_count = usize::from(number == 200);
        catalog.complete(GenerationSummary { stale_count, ..next }, vec![]);
        catalog.expire(retention, &[].into(), 0);
    }
    assert!(catalog.generations.iter().map(|it| it.generation).eq([110, 180, 201, 210, 214]));
}

#[test]
fn many_deletions_displace_no_unconfirmed_or_pinned_topic() {
    let entry =
        |last| DeletedTopic::new(&topic(vec![]), &summary(last, 0), summary(9, 0).topics, 0);
    let mut deleted = vec![DeletedTopic { is_unconfirmed: true, ..entry(1) }, entry(2), entry(3)];
    deleted.resize(10_003, entry(4));
    let mut catalog = Catalog::default();
    catalog.complete(summary(5, 0), deleted);
    catalog.expire(Retention { deleted_topic_ms: 1, ..Retention::default() }, &[2].into(), 0);
    assert_eq!(catalog.deleted_topics.len(), 10_002);
    assert!(catalog.deleted_topics.iter().map(|it| it.generation).take(3).eq([1, 2, 4]));
}

#[test]
fn removal_stops_only_generation_that_builds_on_list() {
    let list = |generation| summary(generation, 0).topics;
    let mut catalog = Catalog::default();
    let deleted = DeletedTopic::new(&topic(vec![]), &summary(1, 0), list(9), 0);
    catalog.complete(summary(1, 0), vec![]);
    catalog.complete(summary(2, 0), vec![deleted]);
    catalog.complete(summary(3, 0), vec![]);
    catalog.start(0);
    assert_eq!(catalog.remove_lists(&[list(1), list(9)]).len(), 2);
    assert!(catalog.running.is_some());
    assert_eq!(catalog.remove_lists(&[list(3)]), ["generation 3"]);
    assert!(catalog.running.is_none());
    assert_eq!(catalog.topic_lists(), [&list(2)]);
}
