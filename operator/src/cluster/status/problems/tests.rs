use std::collections::BTreeSet;

use barnabas_backup_core::BackupStatus;
use barnabas_metadata::tenant::Limit;
use barnabas_metadata::usage::TenantUsage;

use super::*;
use crate::cluster::fixtures::{resource, spec, with_bucket};
use crate::cluster::plan::roll::tests::healthy;
use crate::cluster::state::bucket::NodeReport;
use crate::usage::{BrokerUsage, ReplicaDamage, ReplicaSize, TopicUsage, Usage, Volume};

const GIB: u64 = 1 << 30;

/// A cluster across reconciliations.
struct Fixture {
    raw: KafkaCluster,
    spec: Spec,
    state: ClusterState,
    known: LastKnown,
    health: Health,
    /// The warnings of the other reports.
    others: Vec<Warning>,
}

impl Fixture {
    fn new() -> Self {
        Self {
            raw: resource(),
            spec: spec(with_bucket),
            state: ClusterState { live: Some(healthy()), ..ClusterState::default() },
            known: LastKnown::default(),
            health: Health::ready(Reason::BrokersReady, ""),
            others: Vec::new(),
        }
    }

    /// Samples broker 0, unless `usable` is `None`.
    fn sample(&mut self, usable: Option<u64>) {
        let broker = |usable: u64| {
            let volume = Some(Volume { total: 100 * GIB, usable });
            (0, BrokerUsage { volume, log_bytes: 100 * GIB - usable, ..BrokerUsage::default() })
        };
        let replicas = vec![ReplicaSize { partition: 0, broker: 0, bytes: GIB }];
        let topics = [("t".to_owned(), TopicUsage { replicas, ..TopicUsage::default() })].into();
        let (at, brokers) =
            (Some(self.state.observed.at), usable.map(broker).into_iter().collect());
        self.state.usage = Usage { at, brokers, topics, ..Usage::default() }.into();
    }

    /// Stores the status, lets a minute pass, and returns the causes of the `Warning` condition.
    fn reconcile(&mut self) -> Vec<Warning> {
        let now = self.state.observed.at;
        self.known.record_volumes(&self.state.usage, &BTreeSet::from([0]));
        self.known.record_backups(&self.state.bucket.nodes, now);
        let before = self.raw.status.clone().unwrap_or_default().conditions;
        let conditions = self.health.conditions(&before, None, now);
        let mut status = KafkaClusterStatus { conditions, ..KafkaClusterStatus::default() };
        warn(&mut status.conditions, &self.others, &before, now);
        report(&mut status, &self.health, &self.raw, &self.spec, &self.state, &self.known);
        self.state.observed.at = Timestamp::from_second(now.as_second() + 60).unwrap();
        Warning::all_in(&self.raw.status.insert(status).conditions)
    }

    fn reasons(&mut self) -> Vec<Reason> {
        self.reconcile().iter().map(|it| it.reason).collect()
    }
}

#[test]
fn full_volume_stays_until_its_broker_reports_space() {
    let mut cluster = Fixture::new();
    cluster.sample(Some(0));
    let full = cluster.reconcile();
    assert_eq!(full[0].reason, Reason::VolumeFull);
    assert!(full[0].message.contains("on broker 0 (largest topics: t)"), "{full:?}");
    cluster.sample(Some(1000));
    assert_eq!(cluster.reconcile(), full);
    cluster.sample(None);
    assert_eq!(cluster.reconcile(), full, "the broker restarts");
    cluster.known = LastKnown::default();
    assert_eq!(cluster.reconcile(), full, "the operator restarts");
    for (usable, warns) in [(22, true), (30, false), (22, false), (19, true)] {
        cluster.sample(Some(usable * GIB));
        assert_eq!(cluster.reasons(), Vec::from_iter(warns.then_some(Reason::VolumeNearlyFull)));
    }
}

#[test]
fn orders_problems_around_other_warnings() {
    let mut cluster = Fixture::new();
    // The last is what the bucket's report carries over.
    let others = [Reason::BackupOverdue, Reason::ReplicasShareNode, Reason::VolumeFull];
    cluster.others = others.map(|reason| Warning { reason, message: "a. b: c".to_owned() }).into();
    cluster.sample(Some(GIB));
    let mut usage = Usage::clone(&cluster.state.usage);
    let damaged = ReplicaDamage { is_damaged: true, is_lost: false, repairs: 0 };
    usage.damage.insert("t", 0, 1, damaged);
    usage.damage.insert("t", 2, 0, ReplicaDamage { is_lost: true, ..damaged });
    cluster.state.usage = usage.into();
    let expected = [
        Reason::RecordsLost,
        Reason::ReplicasDamaged,
        Reason::BackupOverdue,
        Reason::VolumeNearlyFull,
        Reason::ReplicasShareNode,
    ];
    assert_eq!(cluster.reasons(), expected);
    cluster.state.usage = Usage::default().into();
    assert_eq!(cluster.reasons(), expected, "there is no sample");
}

#[test]
fn rolling_update_excuses_outage_for_five_minutes() {
    let mut cluster = Fixture::new();
    let partitions = &mut cluster.state.live.as_mut().unwrap().partitions;
    partitions[0].isr = vec![0, 1];
    assert!(cluster.reasons().is_empty());
    cluster.state.live.as_mut().unwrap().partitions[0].isr = vec![0];
    cluster.health = Health::reconciling(Reason::RollingUpdate, "");
    for _ in 0..5 {
        assert!(cluster.reasons().is_empty());
    }
    assert_eq!(cluster.reasons(), [Reason::PartitionsUnderMinIsr]);

    let mut cluster = Fixture::new();
    cluster.state.live.as_mut().unwrap().partitions[0].leader = None;
    cluster.health = Health::reconciling(Reason::PartitionsOffline, "");
    assert_eq!(cluster.reasons(), [Reason::PartitionsOffline]);
}

#[test]
fn lasting_backup_failure_keeps_its_first_error() {
    let mut cluster = Fixture::new();
    let mut reconcile = |error: Option<&str>| {
        let error = error.map(str::to_owned);
        let backup = Some(BackupStatus { enabled: true, error, ..BackupStatus::default() });
        cluster.state.bucket.nodes = vec![NodeReport { backup, ..NodeReport::default() }];
        cluster.reconcile()
    };
    assert!(reconcile(Some("first")).is_empty());
    let failing = reconcile(Some("second"));
    assert!(failing[0].message.starts_with("backups are failing on broker 0 (first)"));
    assert_eq!(reconcile(Some("third")), failing);
    assert!(reconcile(None).is_empty());
}

#[test]
fn tenant_stays_at_limit_until_usage_is_known_to_be_lower() {
    let mut cluster = Fixture::new();
    for (used, warns) in [(Some(5), true), (None, true), (Some(4), false)] {
        let used = used.map(|it| (Limit::StoredBytes, it)).into_iter().collect();
        let limits = [(Limit::StoredBytes, 5)].into();
        let tenant = TenantUsage { name: "shop".into(), limits, used, ..TenantUsage::default() };
        cluster.known.record_tenants(vec![tenant], Timestamp::UNIX_EPOCH);
        assert_eq!(cluster.reasons(), Vec::from_iter(warns.then_some(Reason::TenantAtLimit)));
    }
}
