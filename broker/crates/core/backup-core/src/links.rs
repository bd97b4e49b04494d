//! Reconciles the progress of cluster links with a backup's logs, which are older than its
//! metadata.

use std::collections::BTreeSet;

use barnabas_metadata::link::{Cutover, Link, LinkedTopic};
use barnabas_metadata::{Image, MetadataRecord};

use crate::generation::TopicBackup;

/// The records that lower the links' times and cut-over points in `image` to what `topics` have.
/// `started_ms` is the generation's recovery point.
pub fn rewind_links(image: &Image, topics: &[TopicBackup], started_ms: i64) -> Vec<MetadataRecord> {
    let (mut records, mut rewound) = (Vec::new(), BTreeSet::new());
    for topic in topics {
        let Some(linked) = image.links.topic(topic.id) else { continue };
        let stale_ms = || topic.partitions.iter().filter_map(|log| log.stale_since_ms);
        if let Some(link) = image.links.get(&linked.link)
            && link.synced_at_ms > Some(stale_ms().fold(started_ms, i64::min))
            && rewound.insert(&link.name)
        {
            records.push(Link { synced_at_ms: None, ..Link::clone(link) }.record());
        }
        // A log that was never backed up is empty, and cannot miss a tombstone.
        let saved_ms = stale_ms().filter(|at_ms| *at_ms > 0).fold(started_ms, i64::min);
        let caught_up_ms = linked.caught_up_ms.min(saved_ms);
        records.push(LinkedTopic { caught_up_ms, ..LinkedTopic::clone(linked) }.record());
        let mut cutovers = image.links.cutovers(topic.id);
        for cutover in &mut cutovers {
            let end = topic.partition(cutover.partition).map_or(0, |log| log.end_offset);
            cutover.offset = cutover.offset.min(end);
        }
        records.extend(Cutover::records(topic.id, &cutovers));
    }
    records
}
