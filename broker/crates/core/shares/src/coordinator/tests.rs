use super::*;
use crate::batch::StateBatch;

const NOW_MS: i64 = 1_000_000;

fn key(partition: i32) -> ShareKey {
    ShareKey { group_id: "g".to_owned(), topic_id: Uuid([7; 16]), partition }
}

fn batch(first_offset: i64, last_offset: i64, delivery_state: i8) -> StateBatch {
    StateBatch { first_offset, last_offset, delivery_state, delivery_count: 1 }
}

fn update(start_offset: i64, batches: Vec<StateBatch>) -> StateUpdate {
    StateUpdate {
        state_epoch: 1,
        leader_epoch: 2,
        start_offset,
        delivery_complete_count: 0,
        batches,
    }
}

/// A coordinator with its log.
struct Log {
    core: Coordinator,
    records: Vec<Record>,
}

impl Log {
    fn new(config: Config) -> Self {
        Self { core: Coordinator::new(config), records: Vec::new() }
    }

    /// Runs an operation and appends its records, as a shard does.
    fn execute<T>(&mut self, run: impl FnOnce(&mut Coordinator, &mut Vec<Record>) -> T) -> T {
        let result = run(&mut self.core, &mut self.records);
        self.core.appended(i64::try_from(self.records.len()).unwrap());
        result
    }

    /// Simulates a failover by replaying the log from offset `from`.
    fn reload(&mut self, from: i64) {
        let mut core = Coordinator::new(self.core.config);
        for (offset, record) in (0..).zip(&self.records).filter(|(offset, _)| *offset >= from) {
            core.replay(offset, record.key.clone(), record.value.clone()).unwrap();
        }
        core.loaded(NOW_MS);
        self.core = core;
    }

    fn started(config: Config) -> Self {
        let mut log = Self::new(config);
        log.execute(|core, records| core.initialize(&key(0), 1, -1, NOW_MS, records)).unwrap();
        log.execute(|core, records| core.read(&key(0), 2, records)).unwrap();
        log
    }

    fn write(&mut self, request: StateUpdate) -> Result<(), StateError> {
        self.execute(|core, records| core.write(&key(0), request, NOW_MS, records))
    }

    fn read(&mut self, leader_epoch: i32) -> Result<PersistedShareState, StateError> {
        self.execute(|core, records| core.read(&key(0), leader_epoch, records))
    }
}

#[test]
fn new_leader_reads_persisted_state() {
    let mut log = Log::started(Config::default());
    log.write(update(10, vec![batch(12, 14, 2), batch(15, 19, 2)])).unwrap();
    log.write(update(11, vec![batch(11, 11, 0)])).unwrap();
    log.reload(0);
    let expected = PersistedShareState {
        state_epoch: 1,
        start_offset: 11,
        batches: vec![batch(11, 11, 0), batch(12, 19, 2)],
    };
    assert_eq!(log.read(3), Ok(expected));
}

#[test]
fn fences_stale_leader_and_state_epochs() {
    let mut log = Log::started(Config::default());
    assert_eq!(log.read(1), Err(StateError::FencedLeaderEpoch));
    log.read(3).unwrap();
    log.reload(0);
    assert_eq!(log.write(update(0, Vec::new())), Err(StateError::FencedLeaderEpoch));
    let reinitialize = |core: &mut Coordinator, records: &mut Vec<Record>| {
        core.initialize(&key(0), 2, 5, NOW_MS, records)
    };
    log.execute(reinitialize).unwrap();
    let late = StateUpdate { leader_epoch: 3, ..update(9, Vec::new()) };
    assert_eq!(log.write(late), Err(StateError::FencedStateEpoch));
    let older = log.execute(|core, records| core.initialize(&key(0), 1, 0, NOW_MS, records));
    assert_eq!(older, Err(StateError::FencedStateEpoch));
    let persisted = log.read(3).unwrap();
    assert_eq!((persisted.state_epoch, persisted.start_offset), (2, 5));
}

#[test]
fn late_deletion_spares_state_of_recreated_group() {
    let mut log = Log::started(Config::default());
    let delete = |log: &mut Log, revision| {
        log.execute(|core, records| core.delete(&key(0), revision, records))
    };
    let old = log.core.summary(&key(0)).revision;
    assert_eq!(delete(&mut log, old), Ok(()));
    let absent = log.core.summary(&key(0)).revision;
    // The new group starts with the same epoch.
    log.execute(|core, records| core.initialize(&key(0), 1, 5, NOW_MS, records)).unwrap();
    let new = log.core.summary(&key(0)).revision;
    log.reload(0);
    for late in [old, absent] {
        assert_eq!(delete(&mut log, late), Err(StateError::FencedStateEpoch));
    }
    assert_eq!(log.core.summary(&key(0)).start_offset, 5);
    assert_eq!(delete(&mut log, new), Ok(()));
    assert_eq!(log.read(2), Err(StateError::Uninitialized));
}

#[test]
fn rejects_access_before_initialization() {
    let mut log = Log::new(Config::default());
    assert_eq!(log.write(update(0, Vec::new())), Err(StateError::Uninitialized));
    assert_eq!(log.read(0), Err(StateError::Uninitialized));
    assert_eq!(log.core.summary(&key(0)).start_offset, -1);
    assert_eq!(log.execute(|core, records| core.delete(&key(0), -1, records)), Ok(()));
    assert!(log.records.is_empty());
}

#[test]
fn snapshots_make_earlier_records_redundant() {
    let mut log = Log::started(Config { updates_per_snapshot: 3, ..Config::default() });
    for offset in 0..7 {
        assert_eq!(log.core.redundant_below(), if offset < 3 { 0 } else { 4 });
        log.write(update(0, vec![batch(offset * 2, offset * 2, 2)])).unwrap();
    }
    let below = log.core.redundant_below();
    let expected = log.read(2);
    log.reload(below);
    assert_eq!(log.read(2), expected);
    log.execute(|core, records| core.delete(&key(0), -1, records)).unwrap();
    assert_eq!(log.core.redundant_below(), i64::try_from(log.records.len()).unwrap());
}

#[test]
fn cold_snapshots_allow_pruning() {
    let mut log = Log::started(Config::default());
    log.execute(|core, records| core.initialize(&key(1), 1, 0, NOW_MS, records)).unwrap();
    let due_ms = log.core.next_deadline().unwrap();
    log.execute(|core, records| core.expire(due_ms - 1, records));
    assert_eq!(log.core.redundant_below(), 0);
    log.execute(|core, records| core.expire(due_ms, records));
    assert_eq!(log.core.redundant_below(), 3, "both partitions should have a new snapshot");
    let due_ms = log.core.next_deadline().unwrap();
    let before = log.records.len();
    log.execute(|core, records| core.expire(due_ms, records));
    assert_eq!(log.core.next_deadline(), None, "timer should stop without new writes");
    assert_eq!(log.records.len(), before);
}

#[test]
fn minimum_timestamp_triggers_cold_snapshot() {
    let mut log = Log::started(Config::default());
    let latest = log.core.states[&key(0)].latest.clone();
    let corrupt = Snapshot { created_ms: i64::MIN, last_write_ms: i64::MIN, ..latest };
    log.records.push(encode(&key(0), &StateRecord::Snapshot(corrupt)).unwrap());
    log.reload(0);
    let (due_ms, before) = (log.core.next_deadline().unwrap(), log.records.len());
    log.execute(|core, records| core.expire(due_ms, records));
    assert_eq!(log.records.len(), before + 1);
}

#[test]
fn topic_deletion_removes_state() {
    let mut log = Log::started(Config::default());
    log.execute(|core, records| core.topics_deleted(&BTreeSet::from([Uuid([8; 16])]), records));
    assert!(log.read(2).is_ok());
    log.execute(|core, records| core.topics_deleted(&BTreeSet::from([key(0).topic_id]), records));
    log.reload(0);
    assert_eq!(log.read(2), Err(StateError::Uninitialized));
}

#[test]
fn rejects_oversized_state() {
    let mut log = Log::started(Config::default());
    log.core.set_record_max_bytes(1_000);
    let disjoint = |count: i64| -> Vec<StateBatch> {
        (0..count).map(|number| batch(number * 2, number * 2, 2)).collect()
    };
    assert_eq!(log.write(update(0, disjoint(30))), Ok(()));
    assert_eq!(log.write(update(0, disjoint(60))), Err(StateError::TooLarge));
    assert_eq!(log.read(2).unwrap().batches.len(), 30);
}

#[test]
fn ignores_delayed_duplicate_initialization() {
    let mut log = Log::started(Config::default());
    log.write(update(10, vec![batch(12, 14, 2)])).unwrap();
    log.execute(|core, records| core.initialize(&key(0), 1, -1, NOW_MS, records)).unwrap();
    assert_eq!(log.read(1), Err(StateError::FencedLeaderEpoch));
    assert_eq!(log.read(3).unwrap().start_offset, 10);
    log.execute(|core, records| core.initialize(&key(0), 2, -1, NOW_MS, records)).unwrap();
    assert_eq!(log.read(3).unwrap().start_offset, -1, "a later epoch resets the state");
}
