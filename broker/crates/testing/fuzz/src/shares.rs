//! Records of `__share_group_state`, loaded into a coordinator.

use barnabas_shares::{Config, Coordinator, ShareKey};
use barnabas_wire::{Source, Uuid};

use crate::memory::bounded;
use crate::pairs::{pairs, push_pair};

const NOW_MS: i64 = 1_700_000_000_000;
/// Rounds of timers after loading.
const EXPIRIES: usize = 4;
/// Bytes that a record may allocate for each byte of the input: an update is combined with all
/// batches that its share partition has.
const MEMORY_PER_BYTE: usize = 16;
const MEMORY_SLACK: usize = 128 * 1024;
const TOPIC: [u8; 16] = [7; 16];

/// Loads the records, reads the state as a new leader does, and runs the timers.
pub fn run(data: &[u8]) {
    let mut coordinator = Coordinator::new(Config::default());
    let limit = MEMORY_PER_BYTE * data.len() + MEMORY_SLACK;
    for (offset, (key, value)) in (0..).zip(pairs(data)) {
        let _ = bounded(limit, || coordinator.replay(offset, key, value));
    }
    coordinator.loaded(NOW_MS);
    let mut records = Vec::new();
    let key = ShareKey { group_id: "g".to_owned(), topic_id: Uuid(TOPIC), partition: 0 };
    let _ = coordinator.read(&key, i32::MAX, &mut records);
    for _ in 0..EXPIRIES {
        let Some(deadline) = coordinator.next_deadline() else { break };
        coordinator.expire(deadline, &mut records);
    }
    let mut successor = Coordinator::new(Config::default());
    for (offset, record) in (0..).zip(records) {
        assert_eq!(successor.replay(offset, record.key, record.value), Ok(()));
    }
}

/// Snapshots, updates and tombstones of two share partitions.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let mut data = Vec::new();
    for _ in 0..=source.below(5) {
        let is_update = source.chance(2);
        let mut key = vec![0, u8::from(is_update), 0, 1, b'g'];
        key.extend(TOPIC);
        key.extend([0, 0, 0, source.below(2) as u8]);
        let value = (!source.chance(8)).then(|| value(is_update, source));
        push_pair(&mut data, &key, value.as_deref());
    }
    data
}

fn value(is_update: bool, source: &mut Source) -> Vec<u8> {
    let mut value = vec![0, 0];
    let epochs = if is_update { 2 } else { 3 };
    value.extend([0, 0, 0, 1].repeat(epochs));
    value.extend((source.below(10) as i64).to_be_bytes());
    if !is_update {
        value.extend([NOW_MS.to_be_bytes(); 2].concat());
    }
    let batches = source.below(4) as u8;
    value.push(batches + 1);
    for _ in 0..batches {
        let first = source.below(20) as i64;
        value.extend(first.to_be_bytes());
        value.extend((first + source.below(10) as i64).to_be_bytes());
        // Available, acknowledged or archived; the delivery count; no tagged fields.
        value.extend([2 * source.below(3) as u8, 0, source.below(5) as u8, 0]);
    }
    value.push(0);
    value
}
