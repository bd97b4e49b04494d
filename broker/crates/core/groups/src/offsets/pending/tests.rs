use barnabas_wire::api::offset_fetch::OffsetFetchRequestTopics;
use barnabas_wire::{ErrorCode, Uuid};

use crate::config::Config;
use crate::coordinator::Coordinator;
use crate::fixture::{Fixture, GROUP};
use crate::record::Record;

/// The commit of an offset for partition 0 of topic `t`.
fn record(offset: i64) -> Record {
    let mut fixture = Fixture::new();
    fixture.commit("", -1, offset);
    fixture.log.pop().expect("commit should write a record")
}

fn transactional(coordinator: &mut Coordinator, producer_id: i64, offset: i64) {
    let Record { key, value } = record(offset);
    coordinator.replay_transactional(producer_id, key, value).unwrap();
}

fn plain(coordinator: &mut Coordinator, offset: i64) {
    let Record { key, value } = record(offset);
    coordinator.replay(key, value).unwrap();
}

/// Fetches the offset and error code with `require_stable`.
fn fetch_stable(coordinator: &Coordinator) -> (i64, ErrorCode) {
    let requested = OffsetFetchRequestTopics {
        name: "t".into(),
        topic_id: Uuid::ZERO,
        partition_indexes: vec![0],
    };
    let offsets = coordinator.latest_offsets(GROUP);
    let mut fetched = offsets.fetch(&[requested]);
    offsets.withhold_unstable(&mut fetched);
    (fetched[0].partitions[0].committed_offset, fetched[0].partitions[0].error_code)
}

const UNSTABLE: (i64, ErrorCode) = (-1, ErrorCode::UNSTABLE_OFFSET_COMMIT);

#[test]
fn pending_offsets_take_effect_on_commit() {
    for (is_committed, expected) in [(true, 9), (false, 5)] {
        let mut coordinator = Coordinator::new(Config::default());
        plain(&mut coordinator, 5);
        transactional(&mut coordinator, 1, 8);
        transactional(&mut coordinator, 1, 9);
        assert_eq!(fetch_stable(&coordinator), UNSTABLE);
        coordinator.end_transaction(2, true);
        assert_eq!(
            fetch_stable(&coordinator),
            UNSTABLE,
            "another producer's transaction has ended"
        );
        coordinator.end_transaction(1, is_committed);
        assert_eq!(fetch_stable(&coordinator), (expected, ErrorCode::NONE));
        assert_eq!(coordinator.offsets_len(), 1);
    }
}

#[test]
fn latest_commit_in_log_wins() {
    let mut coordinator = Coordinator::new(Config::default());
    transactional(&mut coordinator, 1, 10);
    plain(&mut coordinator, 20);
    coordinator.end_transaction(1, true);
    assert_eq!(fetch_stable(&coordinator), (20, ErrorCode::NONE), "the plain commit is later");

    transactional(&mut coordinator, 1, 30);
    transactional(&mut coordinator, 2, 40);
    transactional(&mut coordinator, 3, 50);
    coordinator.end_transaction(2, true);
    coordinator.end_transaction(1, true);
    assert_eq!(fetch_stable(&coordinator), UNSTABLE, "third transaction should still be open");
    coordinator.end_transaction(3, false);
    assert_eq!(fetch_stable(&coordinator), (40, ErrorCode::NONE));
}
