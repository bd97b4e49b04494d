use barnabas_wire::api::broker_heartbeat::DamagedPartition;
use barnabas_wire::{ErrorCode, Uuid};

use crate::tests::{Cluster, heartbeat};

#[derive(Clone, Copy)]
enum Space {
    Full,
    /// Nearly full, or an older broker that reports nothing.
    Unreported,
    Ample,
    /// Has space, and a damaged replica.
    Damaged,
}
use Space::{Ample, Damaged, Full, Unreported};

fn cluster() -> Cluster {
    let mut cluster = Cluster::new(3);
    cluster.create_on("t", &[0, 1, 2]);
    cluster
}

/// One heartbeat of each broker in turn. Returns the leader afterwards.
fn report(cluster: &mut Cluster, spaces: [Space; 3]) -> i32 {
    for (id, space) in (0..).zip(spaces) {
        let mut request = heartbeat(id, cluster.broker(id).epoch);
        let dirs: Vec<Uuid> = cluster.broker(id).log_dirs.clone();
        match space {
            Full => request.full_log_dirs = dirs,
            Unreported => {}
            Ample => request.spacious_log_dirs = dirs,
            Damaged => {
                let topic_id = cluster.controller.state().topics.by_name("t").unwrap().id;
                request.damaged_partitions = vec![DamagedPartition { topic_id, partition: 0 }];
                request.spacious_log_dirs = dirs;
            }
        }
        cluster.now += 100;
        cluster.heartbeat(request);
        cluster.controller.tick(cluster.now).unwrap();
    }
    cluster.partition("t").leader
}

/// Enough heartbeats for a handover. Returns the leader afterwards.
fn settle(cluster: &mut Cluster, spaces: [Space; 3]) -> i32 {
    report(cluster, spaces);
    report(cluster, spaces)
}

#[test]
fn moves_leadership_off_full_log_dir() {
    let mut cluster = cluster();
    assert_eq!(settle(&mut cluster, [Full, Unreported, Ample]), 2);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader_epoch, &partition.isr[..]), (1, &[0, 1, 2][..]));
}

#[test]
fn keeps_leader_if_no_isr_member_has_space() {
    let mut cluster = cluster();
    assert_eq!(report(&mut cluster, [Ample; 3]), 0);
    assert_eq!(settle(&mut cluster, [Full; 3]), 0, "the earlier reports are outdated");
    assert_eq!(settle(&mut cluster, [Full, Unreported, Full]), 0);
    assert_eq!(cluster.alter_isr("t", &[0, 1]), ErrorCode::NONE);
    cluster.configure(2, "t", "unclean.leader.election.enable", Some("true"));
    assert_eq!(settle(&mut cluster, [Full, Full, Ample]), 0);
    assert_eq!(cluster.partition("t").leader_epoch, 0);
}

#[test]
fn handover_requires_min_isr_replicas_with_space() {
    let mut cluster = cluster();
    cluster.configure(2, "t", "min.insync.replicas", Some("2"));
    assert_eq!(settle(&mut cluster, [Full, Full, Ample]), 0);
    assert_eq!(settle(&mut cluster, [Full, Ample, Ample]), 1);
}

#[test]
fn skips_full_preferred_replica() {
    let mut cluster = cluster();
    assert_eq!(settle(&mut cluster, [Full, Ample, Ample]), 1);
    assert_eq!(cluster.elect_preferred(), 1);
    cluster.controller.schedule.preferred_ms = Some(cluster.now);
    assert_eq!(report(&mut cluster, [Full, Ample, Ample]), 1);
    assert_eq!(cluster.partition("t").leader_epoch, 1);
    report(&mut cluster, [Ample; 3]);
    assert_eq!(cluster.elect_preferred(), 0);
}

#[test]
fn elects_full_replica_as_last_resort() {
    let mut cluster = cluster();
    assert_eq!(settle(&mut cluster, [Full, Ample, Full]), 1);
    cluster.expire_session(1);
    assert_eq!(cluster.partition("t").leader, 0);
}

#[test]
fn damaged_leader_yields_only_to_intact_replica_with_space() {
    let mut cluster = cluster();
    assert_eq!(report(&mut cluster, [Ample, Damaged, Full]), 0);
    assert_eq!(settle(&mut cluster, [Damaged, Damaged, Full]), 0);
    assert_eq!(settle(&mut cluster, [Damaged, Damaged, Unreported]), 2);
    assert_eq!(cluster.partition("t").isr, [0, 1, 2]);
    assert_eq!(cluster.elect_preferred(), 2);
    assert_eq!(settle(&mut cluster, [Damaged, Damaged, Full]), 2);
    report(&mut cluster, [Ample; 3]);
    assert_eq!(cluster.elect_preferred(), 0);
}

#[test]
fn damaged_leader_without_followers_yields_only_to_eligible_replica() {
    for (min_isr, leader) in [("1", 0), ("2", 2)] {
        let mut cluster = cluster();
        cluster.configure(2, "t", "min.insync.replicas", Some(min_isr));
        assert_eq!(cluster.alter_isr("t", &[0, 2]), ErrorCode::NONE);
        assert_eq!(cluster.alter_isr("t", &[0]), ErrorCode::NONE);
        assert_eq!(settle(&mut cluster, [Damaged, Ample, Ample]), leader);
        assert_eq!(cluster.partition("t").isr, [leader]);
    }
}
