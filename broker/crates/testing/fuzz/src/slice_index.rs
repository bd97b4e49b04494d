//! The `.index` object of a remote segment.

use barnabas_records::crc::crc32c;
use barnabas_storage::{AbortedTxn, EpochEntry, SliceChunk, SliceIndex};
use barnabas_wire::Source;

use crate::memory::bounded;

const MEMORY_PER_BYTE: usize = 32;
const MEMORY_SLACK: usize = 64 << 10;
const CHECKSUM_BYTES: usize = 4;
/// The size of a producer snapshot without entries: version, checksum and count.
const EMPTY_SNAPSHOT_BYTES: usize = 10;
const PRODUCER_BYTES: usize = 46;

/// Decodes the input, and again with the checksum that it should have.
pub fn run(data: &[u8]) {
    check(data);
    if let Some((covered, _)) = data.split_last_chunk::<CHECKSUM_BYTES>() {
        check(&[covered, &crc32c(covered).to_be_bytes()].concat());
    }
}

/// An index with up to three chunks, aborted transactions and epochs, and one producer.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let count = source.below(4) as u8;
    let offsets = || (0..count).map(|number| i64::from(number) * 10);
    let chunk =
        |offset: i64| SliceChunk { offset, position: offset.unsigned_abs(), max_timestamp: 1 };
    let aborted = |first_offset| AbortedTxn {
        producer_id: 1,
        first_offset,
        last_offset: first_offset + 5,
        last_stable_offset: first_offset + 6,
    };
    let epoch = |(epoch, start_offset)| EpochEntry { epoch, start_offset };
    let index = SliceIndex {
        base_offset: source.below(10) as i64,
        end_offset: 40,
        size: u64::from(count) * 10,
        chunks: offsets().map(chunk).collect(),
        aborted: offsets().map(aborted).collect(),
        epochs: (0..).zip(offsets()).map(epoch).collect(),
        producers: Vec::new(),
    };
    // A `ProducerEntry` has no public constructor, so the snapshot is written here.
    let mut data = index.encode().to_vec();
    data.truncate(data.len() - CHECKSUM_BYTES - EMPTY_SNAPSHOT_BYTES);
    let mut producers = vec![0, 0, 0, 1];
    producers.extend((0..PRODUCER_BYTES).map(|_| source.below(3) as u8));
    data.extend([0, 1].into_iter().chain(crc32c(&producers).to_be_bytes()).chain(producers));
    data.extend(crc32c(&data).to_be_bytes());
    data
}

/// The chunks of an accepted index must cover its bytes, and the index must round-trip.
fn check(bytes: &[u8]) {
    let limit = MEMORY_SLACK + bytes.len() * MEMORY_PER_BYTE;
    let Ok(index) = bounded(limit, || SliceIndex::decode(bytes)) else { return };
    let mut position = 0;
    for (number, chunk) in index.chunks.iter().enumerate() {
        let range = index.chunk_bytes(number);
        assert!(range.start == position && !range.is_empty(), "{index:?}");
        assert_eq!(index.chunk_of(chunk.offset), number);
        position = range.end;
    }
    assert_eq!(position, index.size);
    assert!(index.own_epochs().iter().all(|entry| entry.start_offset >= index.base_offset));
    assert_eq!(SliceIndex::decode(&index.encode()).as_ref(), Ok(&index));
}
