use super::super::Identity;
use super::*;

const START: i64 = 1_800_000_000;
const HOUR: i64 = 60 * 60;
const NAME: &str = "app";

/// Stored CAs and a certificate that they issued.
#[derive(Clone, Default)]
struct StoredCas {
    certificates: String,
    keys: String,
    own: Option<Identity>,
}

/// The stored state of a cluster with one KafkaUser.
#[derive(Clone, Default)]
struct Cluster {
    annotation: Option<String>,
    nodes: StoredCas,
    clients: StoredCas,
}

impl StoredCas {
    fn read(&self, annotation: Option<&str>, now: i64) -> CaSet {
        let mut all = CaSet::parse(&self.certificates, &self.keys).unwrap();
        if annotation.is_some_and(CaRotation::is_requested) {
            all.add("events", now).unwrap();
        }
        all.renew("events", now).unwrap();
        all
    }

    fn write(&mut self, all: &CaSet, now: i64) {
        let own = self.own.take().filter(|own| all.is_current(own, NAME, &[], now));
        self.own = Some(own.unwrap_or_else(|| all.issue(NAME, &[], now).unwrap()));
        self.certificates = all.certificates();
        self.keys = all.keys().reveal().to_owned();
    }

    /// Whether a peer that trusts these CAs accepts the presented certificate.
    fn accepts(&self, presented: &Self, now: i64) -> bool {
        let trusted = CaSet::parse(&self.certificates, "").unwrap();
        trusted.is_current(presented.own.as_ref().unwrap(), NAME, &[], now)
    }

    /// A certificate issued with stolen CA keys.
    fn stolen(&self, now: i64) -> Self {
        let keys = CaSet::parse(&self.certificates, &self.keys).unwrap();
        Self { own: Some(keys.issue(NAME, &[], now).unwrap()), ..Self::default() }
    }

    fn count(&self) -> usize {
        self.certificates.matches("BEGIN CERTIFICATE").count()
    }
}

impl Cluster {
    fn started() -> Self {
        let mut cluster = Self::default();
        cluster.reconcile(START);
        assert_eq!(cluster.annotation, None);
        cluster
    }

    /// Reconciles from the stored state. Returns whether brokers trust the signing clients CA.
    fn reconcile(&mut self, now: i64) -> bool {
        let annotation = self.annotation.take();
        let mut nodes = self.nodes.read(annotation.as_deref(), now);
        let mut clients = self.clients.read(annotation.as_deref(), now);
        let replacement =
            CaRotation::advance(annotation.as_deref(), true, [&mut nodes, &mut clients], now);
        self.annotation = replacement.map(|it| it.to_string());
        self.nodes.write(&nodes, now);
        self.clients.write(&clients, now);
        clients.is_signer_trusted(now)
    }
}

#[test]
fn rotation_revokes_stolen_key_without_rejecting_clients() {
    let first = Cluster::started();
    let mut cluster = Cluster { annotation: Some(REQUESTED.to_owned()), ..first.clone() };
    // Clients reload their Secret by restarting on these days.
    let mut clients = [3, 8, 13].map(|day| (day * DAY, first.clone()));
    let mut seen = vec![first.clone()];
    for passed in (0..=22 * DAY).step_by(6 * 60 * 60) {
        let now = START + passed;
        assert!(cluster.reconcile(now), "a new KafkaUser has to wait");
        for (restart, client) in &mut clients {
            if passed == *restart {
                *client = cluster.clone();
            }
            let hour = passed / HOUR;
            assert!(client.nodes.accepts(&cluster.nodes, now), "rejected by a client, hour {hour}");
            assert!(
                cluster.clients.accepts(&client.clients, now),
                "rejected by brokers, hour {hour}"
            );
        }
        seen.push(cluster.clone());
        // Nodes that were cut off for up to a day.
        for late in seen.iter().rev().take(5) {
            assert!(late.nodes.accepts(&cluster.nodes, now));
            assert!(cluster.nodes.accepts(&late.nodes, now));
            assert!(late.clients.accepts(&cluster.clients, now));
        }
    }
    let now = START + 22 * DAY;
    let sides = [(&first.nodes, &cluster.nodes), (&first.clients, &cluster.clients)];
    for (before, after) in sides {
        assert!(before.accepts(&before.stolen(now), now));
        assert!(!after.accepts(&before.stolen(now), now));
    }
}

#[test]
fn operator_downtime_skips_no_phase() {
    let mut cluster = Cluster { annotation: Some(REQUESTED.to_owned()), ..Cluster::started() };
    for (day, phase, count) in [
        (0, "trusted since 2027-01-15T08:00:00Z", 2),
        (60, "sign for clients since", 2),
        (71, "sign for clients since", 2),
        (73, "sign for clients and nodes since", 2),
        (79, "sign for clients and nodes since", 2),
        (81, "done since", 1),
        // The new CAs expire a year later.
        (4 * 365 + 10, "done since", 2),
        (4 * 365 + 11, "done since", 2),
    ] {
        cluster.reconcile(START + day * DAY);
        let annotation = cluster.annotation.as_deref().unwrap();
        assert!(annotation.starts_with(phase), "day {day}: {annotation}");
        assert_eq!([cluster.nodes.count(), cluster.clients.count()], [count; 2], "day {day}");
    }
    cluster.annotation = Some(REQUESTED.to_owned());
    cluster.reconcile(START + (4 * 365 + 12) * DAY);
    assert_eq!(cluster.nodes.count(), 3, "a second rotation can be requested");
}

#[test]
fn rotates_cas_with_lost_keys() {
    let mut cluster = Cluster::started();
    // The certificate of the nodes would be replaced soon.
    let lost = START + 243 * DAY;
    cluster.reconcile(lost);
    let presented = |cluster: &Cluster| cluster.nodes.own.as_ref().unwrap().certificate.clone();
    let before = presented(&cluster);
    cluster.nodes.keys.clear();
    cluster.clients.keys.clear();
    assert!(!cluster.reconcile(lost), "brokers would reject a new KafkaUser");
    assert!(!cluster.reconcile(lost + 60));
    assert!(cluster.reconcile(lost + 120));
    for day in [2, 13] {
        cluster.reconcile(lost + day * DAY);
        assert_eq!(presented(&cluster), before, "clients would reject a new certificate");
    }
    cluster.reconcile(lost + 14 * DAY);
    assert_ne!(presented(&cluster), before);
    cluster.reconcile(lost + 21 * DAY);
    assert_eq!([cluster.nodes.count(), cluster.clients.count()], [1; 2]);
}

#[test]
fn long_lost_keys_do_not_trigger_rotation() {
    let mut cluster = Cluster::started();
    cluster.nodes.keys.clear();
    cluster.reconcile(START + DAY);
    // Releases without CA rotation wrote no annotation.
    cluster.annotation = None;
    cluster.reconcile(START + 30 * DAY);
    assert_eq!(cluster.annotation, None);
}

#[test]
fn rotation_waits_for_cross_signing() {
    let (mut nodes, mut clients) = (CaSet::default(), CaSet::default());
    for all in [&mut nodes, &mut clients] {
        all.renew("events", START).unwrap();
        all.add("events", START).unwrap();
    }
    nodes.all[0].chain.push_str("parent CA");
    let first = CaRotation { phase: RotationPhase::Trusted, since: START };
    let (annotation, now) = (first.to_string(), START + 9 * DAY);
    let next = CaRotation::advance(Some(&annotation), true, [&mut nodes, &mut clients], now);
    assert_eq!(next, Some(first));
    nodes.all[1].chain.push_str("parent CA");
    let next = CaRotation::advance(Some(&annotation), false, [&mut nodes, &mut clients], now);
    assert_eq!(next, Some(first), "the new CAs are not distributed");
    let next = CaRotation::advance(Some(&annotation), true, [&mut nodes, &mut clients], now);
    assert_eq!(next, Some(CaRotation { phase: RotationPhase::ForClients, since: now }));
}

#[test]
fn ignores_other_annotation_values() {
    let mut all = [CaSet::default(), CaSet::default()];
    let [nodes, clients] = &mut all;
    for annotation in ["false", "trusted", "trusted since yesterday", "since "] {
        assert!(!CaRotation::is_requested(annotation));
        let next = CaRotation::advance(Some(annotation), true, [&mut *nodes, &mut *clients], START);
        assert_eq!(next, None);
    }
}
