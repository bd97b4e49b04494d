//! The objects that describe backups: the catalog, a generation's topics, and a broker's part.

use std::collections::BTreeSet;
use std::convert::Infallible;

use barnabas_backup_core::{
    BackupStep, Catalog, Coverage, Cut, DeletedTopic, Generation, GenerationSummary, Layer,
    ObjectRef, Part, PartEntry, PartitionBackup, ReadBack, Retention, Secrets, TopicBackup,
    TopicList,
};
use barnabas_tiering::{Lineage, PackSlot};
use barnabas_wire::Source;

use crate::backup_metadata::image;
use crate::json::{self, CLUSTER, PARTITION, segment};

const NOW_MS: i64 = 1_000;

/// Decodes the input as each kind of object, and uses it as the next backup does.
pub fn run(data: &[u8]) {
    if let Some(catalog) = json::decode::<Catalog>(data).or_else(|| Catalog::decode(data).ok()) {
        advance(catalog);
    }
    let mut generation = previous();
    if let Some(layer) = json::decode::<Layer>(data).or_else(|| Layer::decode(data).ok())
        && generation.apply(layer).is_ok()
    {
        let list = TopicList { layers: Vec::new(), content: previous() };
        let mut read = previous();
        let layer = list.next_layer(&generation).ok().flatten().unwrap_or_default();
        assert_eq!(read.apply(layer), Ok(()));
        assert_eq!(read, generation);
        assert!(read.evict_packs().values().flatten().all(|it| it.pack.is_some()));
        assert!(ReadBack::default().sample(&read, 0).len() <= ReadBack::SAMPLE_SEGMENTS);
        for topic in &generation.topics {
            assert!(topic.segments().all(|segment| segment.log_bytes <= topic.log_bytes()));
            topic.partitions.iter().for_each(plan_after);
        }
    }
    if let Some(mut part) = json::decode::<Part>(data)
        && part.expand(&previous()).is_ok()
    {
        let (mut coverage, image) = (Coverage::default(), image());
        coverage.add(part);
        coverage.carry_over(&previous(), NOW_MS, &image);
        let is_complete = image.topics.iter().all(|topic| coverage.missing(topic).is_empty());
        let generation = coverage.assemble(&image);
        assert!(!is_complete || generation.topic(PARTITION.topic_id).is_some());
    }
}

/// A catalog, a generation or a part.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let count = source.below(4) as u8;
    let mut topic = topic(count);
    if let Some(last) = topic.partitions[0].segments.last_mut() {
        last.pack = (source.below(2) == 0).then_some(PackSlot { position: 50, pack_bytes: 200 });
    }
    match source.below(3) {
        0 => json::encode(&Layer { topics: vec![topic], ..Layer::default() }, source),
        1 => {
            let entries = vec![PartEntry { topic_id: topic.id, log: topic.partitions.remove(0) }];
            let stale = Vec::from_iter((count == 0).then_some(PARTITION));
            let mut part = Part { entries, stale, ..Part::default() };
            part.shrink(&previous());
            json::encode(&part, source)
        }
        _ => {
            let mut catalog = Catalog::default();
            catalog.start(0);
            for _ in 0..count.min(2) {
                let summary = summary(catalog.last_started);
                let deleted = DeletedTopic::new(&topic, &summary, summary.topics.clone(), NOW_MS);
                catalog.complete(summary, vec![deleted]);
                catalog.start(0);
            }
            json::encode(&catalog, source)
        }
    }
}

/// The generation that layers and parts are relative to.
fn previous() -> Generation {
    Generation { topics: vec![topic(2)] }
}

fn topic(segments: u8) -> TopicBackup {
    let log = PartitionBackup {
        end_offset: i64::from(segments) * 10,
        segments: (0..segments).map(segment).collect(),
        ..PartitionBackup::default()
    };
    TopicBackup {
        name: "t".to_owned(),
        id: PARTITION.topic_id,
        configs: [("retention.ms".to_owned(), "5".to_owned())].into(),
        replication_factor: 3,
        partitions: vec![log],
    }
}

/// Runs one more generation, which must then be the latest.
fn advance(mut catalog: Catalog) {
    assert!(catalog.due_in_ms(NOW_MS, 500) >= 0);
    let _ = (catalog.last_ended(), catalog.running.map(|it| it.parts_prefix(CLUSTER)));
    catalog.start(NOW_MS);
    let summary = summary(catalog.last_started);
    catalog.complete(summary.clone(), Vec::new());
    catalog.expire(
        Retention { generations: 2, deleted_topic_ms: 500, daily: 2, weekly: 2 },
        &BTreeSet::new(),
        NOW_MS,
    );
    assert_eq!(catalog.find(None), Some(&summary));
    assert!(catalog.topic_lists().contains(&&summary.topics));
}

/// Plans the backup that follows `previous`. Its steps must cover the log without gaps.
fn plan_after(previous: &PartitionBackup) {
    let epochs = (0..3).flat_map(|number| segment(number).epochs).collect();
    let lineage = Lineage { epochs, end_offset: 35 };
    let cut = Cut {
        start_offset: 5,
        local_start_offset: 5,
        end_offset: 35,
        lineage,
        is_compacted: false,
    };
    let Ok(plan) = cut.plan::<Infallible>(&[], &previous.segments, |_| Ok(10));
    let mut next = plan.offsets.start;
    for step in &plan.steps {
        let offsets = match step {
            BackupStep::Reuse(segment) => segment.base_offset..segment.end_offset,
            BackupStep::Upload(offsets) => offsets.clone(),
        };
        assert!(offsets.contains(&next), "{plan:?}");
        next = offsets.end;
    }
    assert_eq!(next, cut.end_offset);
}

fn summary(generation: u64) -> GenerationSummary {
    let object = |name: &str| ObjectRef::new(name.to_owned(), b"");
    let secrets = Secrets { key_id: "k".to_owned(), credentials: object("c"), files: None };
    GenerationSummary {
        generation,
        started_ms: 900,
        completed_ms: 950,
        topic_count: 1,
        partition_count: 1,
        log_bytes: 100,
        topics: object("t"),
        metadata: object("m"),
        secrets: Some(secrets),
        ..GenerationSummary::default()
    }
}
