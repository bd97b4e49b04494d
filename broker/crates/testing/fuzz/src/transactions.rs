//! Records of `__transaction_state`, loaded into a coordinator.

use barnabas_transactions::{Config, Coordinator};
use barnabas_wire::Source;
use bytes::Bytes;

use crate::memory::within_budget;
use crate::pairs::{pairs, push_pair};

const NOW_MS: i64 = 1_700_000_000_000;
/// Rounds of timers after loading.
const EXPIRIES: usize = 4;
/// Number of transaction states that can appear in the log.
const STATES: u64 = 6;

/// Loads the records, completes prepared transactions and runs the timers.
pub fn run(data: &[u8]) {
    let mut coordinator = Coordinator::new(Config::default());
    for (key, value) in pairs(data) {
        let length = key.len() + value.as_ref().map_or(0, Bytes::len);
        let _ = within_budget(4 * length, || coordinator.replay(&key, value));
    }
    let mut records = Vec::new();
    for _ in 0..EXPIRIES {
        for marker in coordinator.decided() {
            coordinator.marker_written(&marker, NOW_MS, &mut records);
        }
        let Some(deadline) = coordinator.next_deadline() else { break };
        coordinator.expire(deadline, &mut records);
    }
    let mut successor = Coordinator::new(Config::default());
    for record in records {
        assert_eq!(successor.replay(&record.key, record.value), Ok(()));
    }
}

/// Transactions in any state, in both versions of the value, and tombstones.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let mut data = Vec::new();
    for _ in 0..=source.below(4) {
        let key = [0, 0, 0, 1, b'a' + source.below(3) as u8];
        let value = (!source.chance(6)).then(|| value(source));
        push_pair(&mut data, &key, value.as_deref());
    }
    data
}

/// A transaction with partition 3 of topic `t`.
fn value(source: &mut Source) -> Vec<u8> {
    let is_flexible = source.chance(2);
    let mut value = vec![0, u8::from(is_flexible)];
    value.extend(1_000_i64.to_be_bytes());
    let epoch: i16 = if source.chance(3) { i16::MAX - source.below(3) as i16 } else { 2 };
    value.extend(epoch.to_be_bytes());
    value.extend(60_000_i32.to_be_bytes());
    value.push(source.below(STATES) as u8);
    if is_flexible {
        value.extend([2, 2, b't', 2, 0, 0, 0, 3, 0]);
    } else {
        value.extend([0, 0, 0, 1, 0, 1, b't', 0, 0, 0, 1, 0, 0, 0, 3]);
    }
    value.extend([NOW_MS.to_be_bytes(); 2].concat());
    if is_flexible {
        // One tagged field: the client has version 2 of transactions.
        value.extend([1, 2, 2, 0, 2]);
    }
    value
}
