//! How tasks move between members.

use barnabas_wire::api::streams_group_heartbeat::Endpoint;

use super::*;

#[test]
fn a_task_moves_when_its_member_has_given_it_up() {
    let mut bench = start();
    let mut first = Thread::join(&mut bench, "a");
    assert_eq!(first.partitions(), [0, 1, 2, 3]);
    let mut second = Thread::join(&mut bench, "b");
    assert!(second.partitions().is_empty(), "the other has not given up anything");
    first.beat(&mut bench);
    assert_eq!(first.partitions().len(), 2);
    second.beat(&mut bench);
    assert!(second.partitions().is_empty(), "the other was asked, and has not answered yet");
    let mut threads = [first, second];
    settle(&mut bench, &mut threads);
    let mut all = [threads[0].partitions(), threads[1].partitions()].concat();
    all.sort_unstable();
    assert_eq!(all, [0, 1, 2, 3]);
}

/// A heartbeat whose answer is lost.
fn beat_in_vain(bench: &mut Bench, thread: &mut Thread) {
    let (epoch, active) = (thread.epoch, thread.active.clone());
    thread.beat(bench);
    (thread.epoch, thread.active) = (epoch, active);
}

#[test]
fn a_member_that_missed_an_answer_gets_its_tasks_again() {
    let mut bench = start();
    let mut first = Thread::join(&mut bench, "a");
    let mut second = Thread::join(&mut bench, "b");
    beat_in_vain(&mut bench, &mut first);
    first.beat(&mut bench);
    assert_eq!(first.partitions().len(), 2, "it has to give up the others");
    first.beat(&mut bench);
    beat_in_vain(&mut bench, &mut second);
    second.beat(&mut bench);
    assert_eq!(second.partitions().len(), 2, "nobody else works on them");
}

#[test]
fn the_first_members_wait_for_each_other() {
    let mut bench = Bench::new();
    set_topics(&mut bench, 1, &[("words", 4), (CHANGELOG, 4)]);
    let mut threads = [Thread::join(&mut bench, "a"), Thread::join(&mut bench, "b")];
    assert_eq!(status(&threads[0].beat(&mut bench)), [5]);
    bench.wait(3_000);
    for thread in &mut threads {
        assert!(status(&thread.beat(&mut bench)).is_empty());
        assert_eq!(thread.partitions().len(), 2);
    }
    // The next assignment waits for its interval.
    let late = send(&mut bench, &joining("c"));
    assert_eq!(status(&late), [5]);
    assert!(status(&threads[0].beat(&mut bench)).is_empty(), "it goes on with its tasks");
    bench.wait(1_000);
    assert!(status(&send(&mut bench, &staying("c", late.response.member_epoch))).is_empty());
}

#[test]
fn standby_tasks_follow_the_config() {
    let mut bench = start_with_standbys(1);
    let mut threads = [Thread::join(&mut bench, "a"), Thread::join(&mut bench, "b")];
    settle(&mut bench, &mut threads);
    for thread in &threads {
        assert_eq!(thread.standby[0].partitions.len(), 2);
        assert!(thread.standby[0].partitions.iter().all(|it| !thread.partitions().contains(it)));
    }
    fail_over(&mut bench);
    settle(&mut bench, &mut threads);
    assert!(threads.iter().all(|thread| thread.standby.is_empty()));
}

#[test]
fn members_know_where_the_state_of_each_partition_is() {
    let mut bench = start();
    let endpoint = Endpoint { host: "h".into(), port: 8080 };
    let request =
        StreamsGroupHeartbeatRequest { user_endpoint: Some(endpoint.clone()), ..joining("a") };
    let response = send(&mut bench, &request).response;
    let known = response.partitions_by_user_endpoint.expect("new to the member");
    assert_eq!(known[0].user_endpoint, endpoint);
    assert_eq!(known[0].active_partitions[0].partitions, [0, 1, 2, 3]);
    let next = StreamsGroupHeartbeatRequest {
        endpoint_information_epoch: response.endpoint_information_epoch,
        ..staying("a", response.member_epoch)
    };
    assert!(send(&mut bench, &next).response.partitions_by_user_endpoint.is_none());
}

#[test]
fn the_threads_of_a_process_have_one_endpoint() {
    let mut bench = start();
    for member in ["a", "b"] {
        let user_endpoint = Some(Endpoint { host: "h".into(), port: 8080 });
        send(&mut bench, &StreamsGroupHeartbeatRequest { user_endpoint, ..joining(member) });
    }
    let mut threads = [Thread::join(&mut bench, "a"), Thread::join(&mut bench, "b")];
    settle(&mut bench, &mut threads);
    let request = StreamsGroupHeartbeatRequest {
        endpoint_information_epoch: -1,
        ..staying("a", threads[0].epoch)
    };
    let known = send(&mut bench, &request).response.partitions_by_user_endpoint.expect("all");
    assert_eq!(known.len(), 1);
    assert_eq!(known[0].active_partitions[0].partitions, [0, 1, 2, 3]);
}

#[test]
fn another_coordinator_goes_on() {
    let mut bench = start();
    let mut threads = [Thread::join(&mut bench, "a"), Thread::join(&mut bench, "b")];
    settle(&mut bench, &mut threads);
    let known = describe(&bench);
    fail_over(&mut bench);
    assert_eq!(describe(&bench), known);
    let records = bench.log.len();
    threads[0].beat(&mut bench);
    assert_eq!(bench.log.len(), records, "nothing has changed");
    bench.wait(45_000);
    assert_eq!(describe(&bench).group_state, "Empty");
}

#[test]
fn each_new_epoch_counts_as_a_rebalance() {
    let mut bench = start();
    let mut threads = [Thread::join(&mut bench, "a"), Thread::join(&mut bench, "b")];
    settle(&mut bench, &mut threads);
    let census = bench.coordinator.census();
    assert_eq!(census.groups.into_iter().collect::<Vec<_>>(), [(("streams", "Stable"), 1)]);
    // The first epoch is that of the empty group.
    let epochs = u64::from(describe(&bench).group_epoch.unsigned_abs());
    assert_eq!(census.events.streams_rebalances, epochs - 1);
}
