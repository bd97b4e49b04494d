//! What consumers and producers see after a restore.

use std::fs;

use barnabas_backup_core::{Catalog, catalog_key};
use barnabas_records::{BatchOptions, ProducerFields};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::CreatableTopic;

use super::fixture::{Fixture, NEW_CLUSTER, commit, shared_dir};
use crate::TIMEOUT;
use crate::support::process::CLUSTER;
use crate::support::{eventually, poll, requests};
use crate::validation::fixture::request;

const GAP: Result<i64, ErrorCode> = Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);

#[test]
fn groups_continue_in_restored_topic() {
    let dir = shared_dir();
    let cluster = Fixture::start(dir.path(), CLUSTER, "barnabas.backup.generations=1000\n");
    fill(&cluster, "t");
    commit(&cluster, "halfway", "t", 2);
    let generation = back_up(&cluster);
    assert_eq!(send(&cluster, 1, 4), Ok(4));
    commit(&cluster, "unseen", "t", 1);
    commit(&cluster, "ahead", "t", 5);
    cluster.nodes.client(1).delete(&["t"]);
    eventually(TIMEOUT, || {
        cluster.leader("__consumer_offsets").committed("halfway", "t").is_empty()
    });

    let restore_from = format!("t@{generation}");
    let topic = CreatableTopic { name: "t".to_owned(), restore_from, ..CreatableTopic::default() };
    let notes = cluster.nodes.client(1).create_topic(topic).error_message.unwrap();
    assert!(notes.contains("groups get their offsets back"), "{notes}");
    assert_eq!(send(&cluster, 1, 5), Ok(4));
    let groups = ["halfway", "unseen", "ahead", "new"];
    assert_eq!(groups.map(|group| unread(&cluster, group, "t")), [2..5, 1..5, 4..5, 5..5]);
}

#[test]
fn groups_and_producers_continue_in_restored_cluster() {
    let dir = shared_dir();
    let old = Fixture::start(dir.path(), CLUSTER, "barnabas.backup.generations=1000\n");
    for topic in ["t", "deleted", "older"] {
        fill(&old, topic);
    }
    commit(&old, "halfway", "t", 2);
    commit(&old, "late", "t", 1);
    commit(&old, "other", "deleted", 2);
    old.await_backup();
    old.nodes.client(1).delete(&["deleted", "older"]);
    let generation = back_up(&old);
    commit(&old, "late", "t", 3);
    assert_eq!([send(&old, 1, 4), send(&old, 2, 0)], [Ok(4), Ok(5)]);
    drop(old);
    // Release 0.5.0 deleted `older`.
    let source = dir.path().join(CLUSTER);
    let path = source.join(catalog_key(CLUSTER));
    let mut catalog = Catalog::decode(&fs::read(&path).unwrap()).unwrap();
    catalog.deleted_topics.iter_mut().for_each(|it| it.retains_offsets &= it.name != "older");
    fs::write(path, catalog.encode()).unwrap();

    let settings = format!(
        "barnabas.restore.url=file://{}\nbarnabas.restore.generation={generation}\n\
         barnabas.restore.deleted.topics=*\n",
        source.display()
    );
    let mut new = Fixture::start(dir.path(), NEW_CLUSTER, &settings);
    new.await_phase("Independent");
    let readers = [("halfway", "t"), ("late", "t"), ("other", "deleted"), ("any", "older")];
    assert_eq!(readers.map(|(group, topic)| unread(&new, group, topic)), [2..4, 1..4, 2..4, 0..4]);
    assert_eq!(unread(&new, "new", "deleted"), 4..4);
    new.leader("older").delete_records("older", 1);
    assert_eq!(unread(&new, "any", "older"), 1..4);

    // The next leader gets the first batch of producer 1, and a retry of producer 2.
    assert_eq!([send(&new, 2, 1), send(&new, 2, 3)], [Ok(4), GAP]);
    let leader = new.nodes.client(1).leader("t").unwrap();
    assert_eq!(new.nodes.terminate(leader), Some(0));
    new.run(leader);
    let sent = [(2, 1), (1, 3), (1, 5), (1, 5), (1, 7), (1, 6)];
    let expected = [Ok(4), Ok(3), Ok(5), Ok(5), GAP, Ok(6)];
    assert_eq!(sent.map(|(producer, sequence)| send(&new, producer, sequence)), expected);
}

/// Creates a topic with 4 records of producer 1.
fn fill(cluster: &Fixture, topic: &str) {
    cluster.create(topic, &[]);
    (0..4).for_each(|at| assert_eq!(cluster.produce(topic, batch(1, at)), i64::from(at)));
}

fn batch(id: i64, base_sequence: i32) -> BatchOptions {
    BatchOptions { producer: ProducerFields { id, epoch: 0, base_sequence }, ..Default::default() }
}

/// Sends a record to `t`, with a producer's retries.
fn send(cluster: &Fixture, producer: i64, sequence: i32) -> Result<i64, ErrorCode> {
    let request = request("t", batch(producer, sequence), &[Some(b"value")]);
    poll(TIMEOUT, || {
        let response = cluster.leader("t").call(11, &request);
        let result = &response.responses[0].partition_responses[0];
        match result.error_code {
            ErrorCode::NONE => Some(Ok(result.base_offset)),
            code => (!code.is_retriable()).then_some(Err(code)),
        }
    })
}

/// Returns the number of a backup that starts after this call.
fn back_up(cluster: &Fixture) -> u64 {
    cluster.await_backup();
    let generation = |id| cluster.status(id, "/backup")["lastComplete"]["generation"].as_u64();
    (1..3).filter_map(generation).max().expect("a backup should be complete")
}

/// The offsets that a consumer with the default `auto.offset.reset=latest` would read.
fn unread(cluster: &Fixture, group: &str, topic: &str) -> std::ops::Range<i64> {
    let mut leader = cluster.leader(topic);
    let (start, end) = (leader.offset(topic, -2), leader.offset(topic, -1));
    let committed = poll(TIMEOUT, || {
        let mut coordinator = cluster.leader("__consumer_offsets");
        // The coordinator's broker may learn of the topic after the leader.
        coordinator.leader(topic)?;
        let response = coordinator.call(8, &requests::offset_fetch(group, Some(topic)));
        Some(response.groups[0].topics.first()?.partitions[0].committed_offset)
    });
    if (start..=end).contains(&committed) { committed..end } else { end..end }
}
