use std::collections::BTreeMap;

use barnabas_tiering::{EpochStart, RemoteSegment};
use barnabas_wire::Uuid;

use super::{segment, summary, topic};
use crate::{Catalog, DeletedTopic, Generation, Retention, TopicBackup};

const RETENTION: Retention =
    Retention { generations: 1, daily: 0, weekly: 0, deleted_topic_ms: 100 };

/// A topic with the offsets below `end`, and these epochs with their start offsets.
fn log(end: i64, epochs: &[(i32, i64)]) -> TopicBackup {
    let epochs = epochs.iter().map(|&(epoch, start_offset)| EpochStart { epoch, start_offset });
    topic(vec![RemoteSegment { epochs: epochs.collect(), ..segment(0..end) }])
}

fn is_rewound(old: &TopicBackup, new: TopicBackup, policy: &str) -> bool {
    let defaults = BTreeMap::from([("cleanup.policy".to_owned(), policy.to_owned())]);
    let (old, new) = (Generation { topics: vec![old.clone()] }, Generation { topics: vec![new] });
    !old.rewound_topics(&new, &defaults).is_empty()
}

/// Completes `generation` at the time of its number, with a rewind of each topic in `ids`.
fn advance(catalog: &mut Catalog, generation: u64, ids: &[u8]) -> Vec<String> {
    let (last, now_ms) = (summary(generation - 1, 0), generation.cast_signed());
    let entry = DeletedTopic::new(&topic(vec![]), &last, last.metadata.clone(), now_ms);
    let rewound = |id: &u8| DeletedTopic { id: Uuid([*id; 16]), is_rewound: true, ..entry.clone() };
    catalog.complete(summary(generation, 0), ids.iter().map(rewound).collect());
    catalog.expire(RETENTION, &[].into(), now_ms)
}

fn numbers(catalog: &Catalog) -> [Vec<u64>; 2] {
    let generations = catalog.generations.iter().map(|it| it.generation).collect();
    [generations, catalog.rewound_topics().map(|it| it.generation).collect()]
}

#[test]
fn detects_lower_end_other_epoch_and_lost_partition() {
    let old = log(10, &[(0, 0), (2, 5)]);
    let edited = |edit: fn(&mut TopicBackup)| {
        let mut new = old.clone();
        edit(&mut new);
        new
    };
    for new in [
        log(9, &[(0, 0), (2, 5)]),
        topic(vec![]),
        log(20, &[(0, 0), (2, 5), (3, 9)]),
        edited(|it| it.partitions.clear()),
        edited(|it| it.partitions[0].is_rewritten = true),
    ] {
        assert!(is_rewound(&old, new.clone(), "delete") && is_rewound(&old, new, "compact"));
    }
    let lacks_epoch = log(20, &[(0, 0), (3, 12)]);
    assert!(is_rewound(&old, lacks_epoch.clone(), "delete"));
    assert!(!is_rewound(&old, lacks_epoch, "compact"));
}

#[test]
fn ignores_growth_retention_deletion_and_stale_entries() {
    let mut old = log(10, &[(1, 0)]);
    old.partitions[0].is_rewritten = true;
    let mut stale = old.clone();
    stale.partitions[0].stale_since_ms = Some(1);
    for new in [
        log(10, &[(1, 0)]),
        log(20, &[(1, 0), (2, 10)]),
        topic(vec![segment(10..20)]),
        TopicBackup { id: Uuid::ZERO, ..topic(vec![]) },
        stale,
    ] {
        assert!(!is_rewound(&old, new.clone(), "delete"), "{new:?}");
    }
    let mut empty = topic(vec![]);
    (empty.partitions[0].log_start_offset, empty.partitions[0].end_offset) = (10, 10);
    assert!(!is_rewound(&empty, topic(vec![]), "delete"), "no record is lost");
}

#[test]
fn keeps_generation_with_warning_for_retention_of_deleted_topics() {
    let mut catalog = Catalog::default();
    for generation in 1..=101 {
        let ids: &[u8] = if generation == 2 { &[1] } else { &[] };
        assert!(advance(&mut catalog, generation, ids).is_empty());
    }
    assert_eq!(numbers(&catalog), [vec![1, 101], vec![1]]);
    assert!(catalog.rewind_warning().unwrap().contains("orders (generation 1)"));
    assert_eq!(catalog.deleted_topics_warning(101), None);
    assert!(catalog.rewound_topics_warning(2).unwrap().contains("orders (generation 1)"));
    assert_eq!(catalog.rewound_topics_warning(1), None);
    assert_eq!(advance(&mut catalog, 102, &[]).len(), 2);
    assert_eq!((numbers(&catalog), catalog.rewind_warning()), ([vec![102], vec![]], None));
}

#[test]
fn repeated_rewinds_are_bounded_and_displace_no_other_topic() {
    let mut catalog = Catalog::default();
    advance(&mut catalog, 1, &[]);
    for generation in 2..=50 {
        let ids: &[u8] = if generation == 20 { &[1, 2] } else { &[1] };
        advance(&mut catalog, generation, ids);
    }
    assert_eq!(numbers(&catalog), [vec![1, 49, 50], vec![1, 2, 19, 49]]);
    assert_eq!(catalog.remove_generation(50), None);
    assert_eq!(catalog.remove_generation(1).unwrap().len(), 2);
    assert_eq!(numbers(&catalog), [vec![49, 50], vec![2, 19, 49]]);
}
