use barnabas_metadata::tenant::Limit;
use barnabas_metadata::usage::TenantUsage;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::DescribeLogDirsResponse;
use barnabas_wire::api::describe_log_dirs::{
    DamagedOffsets, DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};

use super::gather::add_log_dirs;
use super::*;
use crate::cluster::metadata::tests::led_by;
use crate::cluster::{Client, Metadata, Moves, PROBE_TOPIC};

const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;
const HEALTHY: PartitionFacts<'static> = PartitionFacts {
    topic: "t",
    index: 0,
    has_leader: true,
    replicas: &[1, 2, 3],
    isr: &[1, 2, 3],
    adding: &[],
    replication_factor: 3,
};

fn kinds(partition: PartitionFacts<'_>, facts: &Facts) -> Vec<Kind> {
    find([partition], facts).iter().map(|it| it.kind).collect()
}

fn volume(broker: i32, total: u64, usable: u64, log_bytes: u64) -> Volume {
    Volume { broker, total, usable, log_bytes, largest: Vec::new() }
}

fn tenant(limit: Limit, used: u64, max: u64) -> TenantUsage {
    let (limits, used) = ([(limit, max)].into(), [(limit, used)].into());
    TenantUsage { name: "shop".into(), limits, used, ..TenantUsage::default() }
}

/// The web UI runs these queries in spawned tasks.
const _: fn(&Client, &Metadata, &Moves) = |client, metadata, moves| {
    fn require_send(_: impl Send) {}
    require_send(client.diagnose(metadata, moves, &[]));
    require_send(client.topic_sizes(metadata));
};

#[test]
fn judges_partitions_by_effective_min_isr() {
    use Kind::{PartitionsOffline, PartitionsUnderMinIsr, PartitionsUnderReplicated};
    let facts = Facts { min_isr: [("t".to_owned(), 2)].into(), ..Facts::default() };
    let alone = PartitionFacts { isr: &[1], ..HEALTHY };
    let offline = PartitionFacts { has_leader: false, ..alone };
    for (partition, expected) in [
        (HEALTHY, vec![]),
        (PartitionFacts { isr: &[1, 2], ..HEALTHY }, vec![PartitionsUnderReplicated]),
        (alone, vec![PartitionsUnderMinIsr, PartitionsUnderReplicated]),
        (offline, vec![PartitionsOffline, PartitionsUnderReplicated]),
        (PartitionFacts { adding: &[2, 3], replication_factor: 1, ..alone }, vec![]),
        (PartitionFacts { replication_factor: 1, ..alone }, vec![PartitionsUnderReplicated]),
        (PartitionFacts { topic: PROBE_TOPIC, ..offline }, vec![]),
    ] {
        assert_eq!(kinds(partition, &facts), expected, "{partition:?}");
    }
    let problem = find([alone], &facts).remove(0);
    assert_eq!((problem.severity, problem.brokers), (Severity::Outage, vec![2, 3]));
}

#[test]
fn names_first_partitions_in_any_order() {
    let offline = |index| PartitionFacts { index, has_leader: false, ..HEALTHY };
    let found = find((0..9).rev().map(offline), &Facts::default());
    assert_eq!(found, find((0..9).map(offline), &Facts::default()));
    let expected = "partitions without a leader reject reads and writes (t-0, t-1, t-2, t-3, t-4, \
        and 4 more): recover brokers 1, 2, 3";
    assert_eq!(found[0].to_string(), expected);
    assert_eq!((found[0].partitions, found[0].topics.join(" ")), (9, "t".to_owned()));
}

#[test]
fn reports_damage_of_assigned_replicas() {
    for (broker, is_lost, expected) in [
        (1, true, vec![Kind::RecordsLost]),
        (1, false, vec![Kind::ReplicasDamaged]),
        (7, true, vec![]),
    ] {
        let damage = [("t".to_owned(), [((0, broker), is_lost)].into())].into();
        assert_eq!(kinds(HEALTHY, &Facts { damage, ..Facts::default() }), expected);
    }
}

#[test]
fn judges_volumes_by_room_for_records() {
    let of = |it: Volume| Facts { volumes: vec![it], ..Facts::default() };
    // The reserve is 16 MiB, and a full broker needs 4 MiB more.
    let small = |usable: u64| of(volume(1, 800 * MIB, usable * MIB, (800 - usable) * MIB));
    for (facts, expected) in [
        (small(20), Some(Kind::VolumeFull)),
        (Facts { lacks_reserve: true, ..small(20) }, Some(Kind::VolumeNearlyFull)),
        (small(21), Some(Kind::VolumeNearlyFull)),
        (small(170), Some(Kind::VolumeNearlyFull)),
        (small(190), None),
        (Facts { was_nearly_full: true, ..small(190) }, Some(Kind::VolumeNearlyFull)),
        (of(volume(1, 500 * GIB, 50 * GIB, GIB)), None),
        (of(volume(1, 500 * GIB, 10 * GIB, GIB)), Some(Kind::VolumeNearlyFull)),
    ] {
        assert_eq!(kinds(HEALTHY, &facts), Vec::from_iter(expected), "{facts:?}");
    }
}

#[test]
fn full_volume_names_largest_topics_whatever_their_rank() {
    for (first, second) in [(500, 400), (400, 500)] {
        let largest = Volume::largest([("b", first), ("a", second), ("small", 9), ("empty", 0)]);
        let volumes = vec![Volume { largest, ..volume(2, GIB, 0, GIB) }];
        let found = find([HEALTHY], &Facts { volumes, ..Facts::default() });
        let expected = "full volumes reject writes on broker 2 (largest topics: a, b)";
        assert_eq!((found[0].severity, found[0].summary.as_str()), (Severity::Outage, expected));
    }
}

#[test]
fn warns_if_replicated_limits_exceed_all_volumes() {
    let facts = |max: u64| Facts {
        volumes: (1..=3).map(|id| volume(id, 100 * GIB, 100 * GIB, 0)).collect(),
        tenants: vec![tenant(Limit::StoredBytes, 0, max), tenant(Limit::StorageBytes, 0, max)],
        lacks_bucket: true,
        ..Facts::default()
    };
    let expected =
        "the tenants' limits allow 360 GiB at replication factor 3, but the volumes hold 299 GiB";
    assert_eq!(find([HEALTHY], &facts(60 * GIB))[0].summary, expected);
    assert_eq!(kinds(HEALTHY, &facts(u64::MAX)), [Kind::StorageOvercommitted]);
    let unreplicated = PartitionFacts { replication_factor: 1, ..HEALTHY };
    for (partition, facts) in [
        (HEALTHY, facts(40 * GIB)),
        (unreplicated, facts(60 * GIB)),
        (HEALTHY, Facts { lacks_bucket: false, ..facts(60 * GIB) }),
        (HEALTHY, Facts { brokers: [4].into(), ..facts(60 * GIB) }),
    ] {
        assert!(kinds(partition, &facts).is_empty(), "{facts:?}");
    }
}

#[test]
fn warns_of_limits_that_reject_requests() {
    let rejected = |limit: Limit, seconds: u64| TenantUsage {
        rejected: [(limit.key().to_owned(), seconds)].into(),
        ..tenant(limit, 5, 5)
    };
    for (usage, warns) in [
        (tenant(Limit::StoredBytes, 5, 5), true),
        (tenant(Limit::StoredBytes, 4, 5), false),
        (tenant(Limit::Topics, 5, 5), false),
        (rejected(Limit::Groups, 10), true),
        (rejected(Limit::Groups, 1000), false),
        (rejected(Limit::ProducerIdRate, 10), false),
    ] {
        let facts = Facts { tenants: vec![usage], ..Facts::default() };
        let found = find([HEALTHY], &facts).pop().map(|it| (it.severity, it.tenants));
        let expected = warns.then(|| (Severity::Warning, vec!["shop".to_owned()]));
        assert_eq!(found, expected, "{facts:?}");
    }
}

#[test]
fn warns_of_failing_backups() {
    let facts = Facts { backup_errors: [(2, "denied".to_owned())].into(), ..Facts::default() };
    let found = find([HEALTHY], &facts).remove(0);
    assert_eq!(found.severity, Severity::Warning);
    assert_eq!(found.summary, "backups are failing on broker 2 (denied)");
}

#[test]
fn hides_undescribed_topics_and_explains_missing_volumes() {
    let topic = |name: &str| {
        let damage = vec![DamagedOffsets { is_lost: true, ..Default::default() }];
        let replica = DescribeLogDirsPartition { partition_size: 7, damage, ..Default::default() };
        DescribeLogDirsTopic { name: name.to_owned(), partitions: vec![replica] }
    };
    let response = |total_bytes: i64| {
        let topics = vec![topic("t"), topic("hidden")];
        let dir =
            DescribeLogDirsResult { topics, total_bytes, usable_bytes: 1, ..Default::default() };
        DescribeLogDirsResponse { results: vec![dir], ..Default::default() }
    };
    let add = |responses: &[(i32, DescribeLogDirsResponse)]| {
        let mut facts = Facts::default();
        let cause = add_log_dirs(&mut facts, &led_by(&[1]), responses);
        (facts, cause.unwrap_or_default())
    };
    let (facts, cause) = add(&[(1, response(100))]);
    assert_eq!(facts.volumes[0].largest, [("t".to_owned(), 7)]);
    assert_eq!((facts.volumes[0].log_bytes, facts.damage["t"][&(0, 1)]), (14, true));
    assert_eq!(cause, "broker 2 described no log directory");
    assert_eq!(add(&[(1, response(100)), (2, response(100))]).1, "");
    let error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    for denied in [response(-1), DescribeLogDirsResponse { error_code, ..Default::default() }] {
        assert_eq!(add(&[(1, denied)]).1, "the user lacks Describe on the cluster");
    }
}
