mod catalog;
mod cost;
mod metadata;
mod plan;
mod retention;
mod rewind;
mod sweep;

use std::ops::Range;

use barnabas_tiering::{Committer, EpochStart, ObjectId, PartitionId, RemoteSegment};
use barnabas_wire::Uuid;

use crate::{GenerationSummary, ObjectRef, PartitionBackup, TopicBackup, generation_prefix};

const CLUSTER: &str = "cluster";
const PARTITION: PartitionId = PartitionId { topic_id: Uuid([7; 16]), partition: 0 };

/// A segment of epoch 0 with one byte per offset.
fn segment(offsets: Range<i64>) -> RemoteSegment {
    let (base_offset, committer) = (offsets.start, Committer::Revision(1));
    let cluster_id = CLUSTER.to_owned();
    RemoteSegment {
        id: ObjectId { cluster_id, partition: PARTITION, base_offset, committer, nonce: 0 },
        base_offset,
        end_offset: offsets.end,
        log_bytes: offsets.end.abs_diff(base_offset),
        log_crc: 0,
        index_bytes: 0,
        index_crc: 0,
        max_timestamp_ms: 0,
        uploaded_ms: 0,
        epochs: vec![EpochStart { epoch: 0, start_offset: base_offset }],
        last_batch: None,
        pack: None,
    }
}

fn topic(segments: Vec<RemoteSegment>) -> TopicBackup {
    let end_offset = segments.last().map_or(0, |last| last.end_offset);
    TopicBackup {
        name: "orders".to_owned(),
        id: PARTITION.topic_id,
        configs: [].into(),
        replication_factor: 1,
        partitions: vec![PartitionBackup { end_offset, segments, ..PartitionBackup::default() }],
    }
}

fn summary(generation: u64, started_ms: i64) -> GenerationSummary {
    let object = |name: &str| ObjectRef::new(generation_prefix(CLUSTER, generation) + name, b"");
    GenerationSummary {
        generation,
        started_ms,
        completed_ms: started_ms,
        topics: object("topics.json"),
        metadata: object("metadata.json"),
        ..GenerationSummary::default()
    }
}
