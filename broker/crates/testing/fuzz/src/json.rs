//! The versioned JSON objects of a bucket.

use std::fmt::Debug;

use barnabas_tiering::{Committer, EpochStart, ObjectId, PartitionId, RemoteSegment, format};
use barnabas_wire::{Source, Uuid};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::memory::bounded;

pub(crate) const CLUSTER: &str = "c";
pub(crate) const PARTITION: PartitionId = PartitionId { topic_id: Uuid([7; 16]), partition: 0 };

const MEMORY_PER_BYTE: usize = 64;
const MEMORY_SLACK: usize = 64 << 10;
const EDGES: [&str; 10] = [
    "-9223372036854775808",
    "-1",
    "0",
    "5",
    "10",
    "20",
    "2147483647",
    "9223372036854775807",
    "18446744073709551615",
    "18446744073709551615",
];

/// Decodes an object within a memory limit. An accepted object must round-trip.
pub(crate) fn decode<T>(bytes: &[u8]) -> Option<T>
where
    T: Serialize + DeserializeOwned + PartialEq + Debug,
{
    let limit = MEMORY_SLACK + bytes.len() * MEMORY_PER_BYTE;
    let content: T = bounded(limit, || format::decode(bytes)).ok()?;
    assert_eq!(format::decode::<T>(&format::encode(&content)).as_ref(), Ok(&content));
    Some(content)
}

/// Encodes an object, and usually replaces some of its numbers with boundary values. Mutations of
/// single bytes rarely leave valid JSON.
pub(crate) fn encode<T: Serialize>(content: &T, source: &mut Source) -> Vec<u8> {
    let mut bytes = format::encode(content);
    for _ in 0..source.below(4) {
        let is_number = |at: &usize| bytes[at - 1] == b':' && bytes[*at].is_ascii_digit();
        // The first number is the version.
        let starts: Vec<usize> = (1..bytes.len()).filter(is_number).skip(1).collect();
        let Some(&start) = starts.get(source.below(starts.len().max(1) as u64) as usize) else {
            break;
        };
        let digits = bytes[start..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        let edge = EDGES[source.below(EDGES.len() as u64) as usize];
        bytes.splice(start..start + digits, edge.bytes());
    }
    bytes
}

/// Segment number `number` of a log, with ten offsets and its own leader epoch.
pub(crate) fn segment(number: u8) -> RemoteSegment {
    let (base_offset, committer) = (i64::from(number) * 10, Committer::Revision(1));
    let cluster_id = CLUSTER.to_owned();
    RemoteSegment {
        id: ObjectId { cluster_id, partition: PARTITION, base_offset, committer, nonce: 1 },
        base_offset,
        end_offset: base_offset + 10,
        log_bytes: 100,
        log_crc: 1,
        index_bytes: 50,
        index_crc: 2,
        max_timestamp_ms: base_offset,
        uploaded_ms: 100,
        epochs: vec![EpochStart { epoch: number.into(), start_offset: base_offset }],
        last_batch: None,
        pack: None,
    }
}
