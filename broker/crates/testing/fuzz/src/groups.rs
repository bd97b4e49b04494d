//! Records of `__consumer_offsets`, loaded into a coordinator.

use barnabas_groups::{Config, Coordinator, GroupMetadata, GroupOutput, decode};
use barnabas_wire::{Arbitrary, Encoder, Message, Source};
use bytes::Bytes;

use crate::memory::within_budget;
use crate::pairs::{pairs, push_pair};

const NOW_MS: i64 = 1_700_000_000_000;
/// Rounds of timers after loading.
const EXPIRIES: usize = 4;

/// Loads the records and runs the timers.
pub fn run(data: &[u8]) {
    let mut coordinator = Coordinator::new(Config::default());
    for (key, value) in pairs(data) {
        let length = key.len() + value.as_ref().map_or(0, Bytes::len);
        // Two decoders, each with its slack. Assignments become maps.
        let _ = within_budget(2 * length + 16 * 1024, || decode(key.clone(), value.clone()));
        let _ = coordinator.replay(key, value);
    }
    let mut output = GroupOutput::default();
    coordinator.loaded(NOW_MS, &mut output);
    for _ in 0..EXPIRIES {
        let Some(deadline) = coordinator.next_deadline() else { break };
        coordinator.expire(deadline, &mut output);
        let later = coordinator.next_deadline();
        assert!(later.is_none_or(|later| later > deadline), "an expired timer was not cleared");
    }
    for record in output.records {
        assert!(decode(record.key, record.value).is_ok());
    }
}

/// Some offsets, and the states of groups of all kinds.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let mut data = consumer_group(source);
    data.extend(share_group(source));
    for _ in 0..=source.below(4) {
        let is_group = source.chance(2);
        let value = (!source.chance(6)).then(|| value(is_group, source));
        push_pair(&mut data, &key(is_group, source), value.as_deref());
    }
    data
}

/// A consumer group with a member that has a partition pending revocation.
fn consumer_group(source: &mut Source) -> Vec<u8> {
    let mut data = Vec::new();
    let epoch = source.below(3) as u8;
    push_pair(&mut data, &[0, 3, 0, 1, b'c'], Some(&[0, 0, 0, 0, 0, epoch, 0]));
    let mut current = vec![0, 0, 0, 0, 0, epoch, 0, 0, 0, 0, 1, 1, 2];
    current.extend([7; 16]);
    current.extend([2, 0, 0, 0, 0, 0, 0]);
    push_pair(&mut data, &[0, 8, 0, 1, b'c', 0, 1, b'm'], Some(&current));
    data
}

/// A share group with a partition that may have state.
fn share_group(source: &mut Source) -> Vec<u8> {
    let mut data = Vec::new();
    let metadata = [[0; 5].as_slice(), &[source.below(3) as u8], &[0; 9]].concat();
    push_pair(&mut data, &[0, 11, 0, 1, b's'], Some(&metadata));
    let mut states = vec![0, 0, 2];
    states.extend([7; 16]);
    states.extend([2, b't', 2, 0, 0, 0, 0, 0, 1, 1, 0]);
    push_pair(&mut data, &[0, 15, 0, 1, b's'], Some(&states));
    data
}

fn key(is_group: bool, source: &mut Source) -> Vec<u8> {
    let mut key = vec![0, if is_group { 2 } else { 1 }, 0, 1, b'a' + source.below(2) as u8];
    if !is_group {
        key.extend([0, 1, b't', 0, 0, 0, source.below(3) as u8]);
    }
    key
}

fn value(is_group: bool, source: &mut Source) -> Vec<u8> {
    if is_group {
        let version = source.below(5) as i16;
        let mut encoder = Encoder::new();
        encoder.put(&version.to_be_bytes());
        let metadata = GroupMetadata::arbitrary(source, GroupMetadata::version(version));
        // An encoding failure only makes the seed less useful.
        let _ = metadata.encode(&mut encoder, version);
        return encoder.into_bytes().into();
    }
    let mut value = vec![0, 3];
    value.extend((source.below(100) as i64).to_be_bytes());
    value.extend([0xff; 4]);
    value.extend([0, 1, b'm']);
    value.extend(NOW_MS.to_be_bytes());
    value
}
