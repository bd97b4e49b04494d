use std::sync::Arc;

use barnabas_wire::Uuid;

use super::ledger::HOLD_MS;
use super::{Ledger, Level, Meter, Reading, Reports, TenantUsage};
use crate::image::{Delta, Provenance};
use crate::record::RegisterBrokerRecord;
use crate::tenant::{Limit, Tenant, disjoint};
use crate::{Image, MetadataRecord};

/// Two brokers, and the tenant `shop` with a topic of two partitions.
struct Cluster {
    image: Image,
    controller: Reports,
    ledgers: [Ledger; 2],
    meter: Meter,
    now_ms: i64,
    /// The changes that broker 0 has seen.
    levels: Vec<Level>,
}

impl Cluster {
    /// Starts with 30 and 40 of a limit of 100.
    fn new(meter: Meter) -> Self {
        let mut cluster = Self {
            image: Image::default(),
            controller: Reports::default(),
            ledgers: Default::default(),
            meter,
            now_ms: 0,
            levels: Vec::new(),
        };
        cluster.apply(&tenant("shop", meter.limit().unwrap(), 100));
        cluster.register(0, false);
        cluster.register(1, false);
        assert_eq!(cluster.heartbeat(1, [None, Some(40)]), None);
        assert_eq!(cluster.heartbeat(0, [Some(30), None]), Some(70));
        cluster
    }

    fn apply(&mut self, record: &MetadataRecord) {
        let mut delta = Delta::new(&self.image);
        delta.replay(record).unwrap();
        self.image = delta.finish(Provenance::default()).0;
    }

    fn register(&mut self, broker_id: i32, fenced: bool) {
        self.apply(&RegisterBrokerRecord { broker_id, fenced, ..Default::default() }.into());
    }

    /// Measures, reports, and returns the usage that the broker then enforces.
    fn heartbeat(&mut self, broker: u8, amounts: [Option<u64>; 2]) -> Option<u64> {
        let ledger = &mut self.ledgers[usize::from(broker)];
        let mut measurement = ledger.begin();
        let readings = (0..).zip(amounts.map(|it| it.map(Reading::Exact)));
        measurement.add(&Arc::from("shop"), self.meter, Uuid([7; 16]), readings);
        ledger.finish(measurement);
        self.resend(broker)
    }

    fn resend(&mut self, broker: u8) -> Option<u64> {
        let ledger = &mut self.ledgers[usize::from(broker)];
        let (round, report) = ledger.report();
        let totals = self.controller.exchange(&self.image, broker.into(), &report);
        let changes = ledger.update(&self.image.tenants, round, &totals, self.now_ms);
        if broker == 0 {
            self.levels.extend(changes.iter().map(|it| Level::of(it.used, it.max)));
        }
        ledger.used("shop", self.meter)
    }

    /// Tries 50 ids on broker 0, and returns how many it admits.
    fn admit(&mut self, prefix: &str) -> usize {
        let (ledger, tenants) = (&mut self.ledgers[0], &self.image.tenants);
        (0..50)
            .filter(|n| ledger.admit(tenants, Meter::Groups, &format!("{prefix}{n}")).is_ok())
            .count()
    }
}

fn tenant(name: &str, limit: Limit, max: u64) -> MetadataRecord {
    let (group_prefixes, limits) = (vec![name.to_owned()], [(limit, max)].into());
    Tenant { name: name.into(), group_prefixes, limits, ..Tenant::default() }.record()
}

#[test]
fn reports_each_change_of_level_once() {
    let mut cluster = Cluster::new(Meter::StoredBytes);
    for bytes in [39, 40, 59, 60, 90, 0] {
        cluster.heartbeat(0, [Some(bytes), None]);
        assert_eq!(cluster.ledgers[0].full_tenants().contains_key("shop"), bytes >= 60);
    }
    assert_eq!(cluster.levels, [Level::Near, Level::Reached, Level::Normal]);
}

#[test]
fn leader_moves_neither_double_nor_drop_usage() {
    let mut cluster = Cluster::new(Meter::StoredBytes);
    assert_eq!(cluster.heartbeat(0, [Some(30), Some(40)]), Some(70), "reported twice");
    assert_eq!(cluster.heartbeat(0, [None, None]), Some(70), "not reported");
    assert_eq!(cluster.heartbeat(0, [None, Some(40)]), Some(70), "both at once");
    cluster.heartbeat(1, [Some(31), None]);
    assert_eq!(cluster.resend(0), Some(71));
}

#[test]
fn usage_survives_controller_failover() {
    let mut cluster = Cluster::new(Meter::StoredBytes);
    cluster.controller = Reports::default();
    for _ in 0..3 {
        cluster.now_ms += HOLD_MS;
        assert_eq!(cluster.heartbeat(0, [Some(35), None]), Some(70));
    }
    assert_eq!(cluster.resend(1), Some(75));
}

#[test]
fn offline_partitions_count_while_others_grow_and_shrink() {
    let mut cluster = Cluster::new(Meter::StoredBytes);
    cluster.register(1, true);
    assert_eq!(cluster.resend(0), Some(70));
    cluster.now_ms += HOLD_MS;
    for bytes in [30, 90, 0] {
        assert_eq!(cluster.heartbeat(0, [Some(bytes), None]), Some(bytes + 40));
    }
    assert_eq!(cluster.heartbeat(0, [Some(0), Some(5)]), Some(5));
}

#[test]
fn topic_churn_keeps_missing_usage_only_for_lasting_gaps() {
    for (has_offline, new_topics, expected) in
        [(false, [10, 11, 12], 40), (true, [10, 11, 12], 70), (false, [10, 10, 12], 70)]
    {
        let (mut cluster, shop) = (Cluster::new(Meter::StoredBytes), Arc::from("shop"));
        for new_topic in new_topics {
            let mut measurement = cluster.ledgers[0].begin();
            let emptied = [(0, Some(Reading::Exact(0))), (1, None)];
            measurement.add(&shop, Meter::StoredBytes, Uuid([7; 16]), emptied);
            measurement.add(&shop, Meter::StoredBytes, Uuid([new_topic; 16]), [(0, None)]);
            if has_offline {
                measurement.add_offline(&shop);
            }
            cluster.ledgers[0].finish(measurement);
            cluster.resend(0);
            cluster.now_ms += HOLD_MS / 2;
        }
        assert_eq!(cluster.ledgers[0].used("shop", Meter::StoredBytes), Some(expected));
    }
}

#[test]
fn counts_admitted_ids_until_totals_include_them() {
    let mut cluster = Cluster::new(Meter::Groups);
    assert_eq!(cluster.admit("shop.a"), 30);
    assert_eq!(cluster.admit("shop.a"), 30, "a retry is not another group");
    cluster.resend(0);
    assert_eq!((cluster.admit("shop.b"), cluster.admit("other")), (0, 50));
    // Only 20 of the 30 were created.
    cluster.heartbeat(0, [Some(50), None]);
    assert_eq!(cluster.admit("shop.b"), 10);
}

#[test]
fn ids_count_against_all_matching_tenants_or_none() {
    let mut cluster = Cluster::new(Meter::Groups);
    cluster.apply(&tenant("shop.eu", Limit::Groups, 5));
    assert_eq!((cluster.admit("shop.eu"), cluster.admit("shop.us")), (5, 25));
    assert_eq!(disjoint(&["b", "ab", "a", "ac", "b"].map(String::from)), ["a", "b"]);
}

#[test]
fn forgets_deleted_tenants() {
    let mut cluster = Cluster::new(Meter::StoredBytes);
    cluster.apply(&Tenant::removal("shop"));
    assert_eq!(cluster.resend(0), None);
    assert!(cluster.ledgers[0].report().1.is_empty());
}

#[test]
fn merges_entries_of_brokers() {
    let of_broker = |connections: u64| TenantUsage {
        limits: [(Limit::Connections, 9)].into(),
        used: [(Limit::Connections, connections), (Limit::StoredBytes, 70)].into(),
        local_bytes: Some(50),
        rejected: [("connections".to_owned(), 10 - connections)].into(),
        ..TenantUsage::default()
    };
    let mut merged = TenantUsage::default();
    for value in [of_broker(4).entry().1, of_broker(3).entry().1, "later=1 x".to_owned()] {
        merged.merge(&value);
    }
    assert_eq!(merged, of_broker(4));
}

#[test]
fn id_shortage_reaches_other_brokers_once_per_total() {
    let (mut cluster, shop) = (Cluster::new(Meter::TransactionalIds), Arc::from("shop"));
    let mut measurement = cluster.ledgers[1].begin();
    measurement.add_shared(Meter::IdShortages, Uuid::ZERO, [], [(&shop, 1)]);
    cluster.ledgers[1].finish(measurement);
    cluster.resend(1);
    assert!(!cluster.ledgers[0].take_id_shortage(&shop));
    cluster.resend(0);
    assert_eq!([(); 2].map(|()| cluster.ledgers[0].take_id_shortage(&shop)), [true, false]);
    cluster.heartbeat(1, [None, Some(40)]);
    cluster.resend(0);
    assert!(!cluster.ledgers[0].take_id_shortage(&shop));
}
