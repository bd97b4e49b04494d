use super::super::Identity;
use super::*;

const BEGUN: i64 = 1_800_000_000;
const HOUR: i64 = 60 * 60;
const NAME: &str = "app";

/// What is stored of authorities, and what they signed.
#[derive(Clone, Default)]
struct Side {
    certificates: String,
    keys: String,
    own: Option<Identity>,
}

/// What is stored of a cluster with a KafkaUser.
#[derive(Clone, Default)]
struct Cluster {
    said: Option<String>,
    nodes: Side,
    clients: Side,
}

impl Side {
    fn read(&self, said: Option<&str>, now: i64) -> Authorities {
        let mut all = Authorities::parse(&self.certificates, &self.keys).unwrap();
        if said.is_some_and(Replacement::is_asked) {
            all.add("events", now).unwrap();
        }
        all.renew("events", now).unwrap();
        all
    }

    fn write(&mut self, all: &Authorities, now: i64) {
        let own = self.own.take().filter(|own| all.vouch_for(own, NAME, &[], now));
        self.own = Some(own.unwrap_or_else(|| all.issue(NAME, &[], now).unwrap()));
        self.certificates = all.certificates();
        self.keys = all.keys().reveal().to_owned();
    }

    /// Whether somebody who trusts these authorities lets in somebody who shows that.
    fn accepts(&self, shown: &Self, now: i64) -> bool {
        let trusted = Authorities::parse(&self.certificates, "").unwrap();
        trusted.vouch_for(shown.own.as_ref().unwrap(), NAME, &[], now)
    }

    /// What a thief shows who has the keys.
    fn stolen(&self, now: i64) -> Self {
        let keys = Authorities::parse(&self.certificates, &self.keys).unwrap();
        Self { own: Some(keys.issue(NAME, &[], now).unwrap()), ..Self::default() }
    }

    fn count(&self) -> usize {
        self.certificates.matches("BEGIN CERTIFICATE").count()
    }
}

impl Cluster {
    fn begun() -> Self {
        let mut cluster = Self::default();
        cluster.look(BEGUN);
        assert_eq!(cluster.said, None);
        cluster
    }

    /// An operator that has just started looks at it. Answers whether brokers know who signs for
    /// clients.
    fn look(&mut self, now: i64) -> bool {
        let said = self.said.take();
        let mut nodes = self.nodes.read(said.as_deref(), now);
        let mut clients = self.clients.read(said.as_deref(), now);
        let replacement =
            Replacement::advance(said.as_deref(), true, [&mut nodes, &mut clients], now);
        self.said = replacement.map(|it| it.to_string());
        self.nodes.write(&nodes, now);
        self.clients.write(&clients, now);
        clients.is_known(now)
    }
}

#[test]
fn nobody_is_refused_while_a_stolen_key_is_locked_out() {
    let first = Cluster::begun();
    let mut cluster = Cluster { said: Some(ASKED.to_owned()), ..first.clone() };
    // They read their Secret when they start again, on one of these days.
    let mut clients = [3, 8, 13].map(|day| (day * DAY, first.clone()));
    let mut seen = vec![first.clone()];
    for passed in (0..=22 * DAY).step_by(6 * 60 * 60) {
        let now = BEGUN + passed;
        assert!(cluster.look(now), "a new KafkaUser has to wait");
        for (restart, client) in &mut clients {
            if passed == *restart {
                *client = cluster.clone();
            }
            let hour = passed / HOUR;
            assert!(client.nodes.accepts(&cluster.nodes, now), "a client refuses, hour {hour}");
            assert!(cluster.clients.accepts(&client.clients, now), "brokers refuse, hour {hour}");
        }
        seen.push(cluster.clone());
        // Nodes that were cut off for up to a day.
        for late in seen.iter().rev().take(5) {
            assert!(late.nodes.accepts(&cluster.nodes, now));
            assert!(cluster.nodes.accepts(&late.nodes, now));
            assert!(late.clients.accepts(&cluster.clients, now));
        }
    }
    let now = BEGUN + 22 * DAY;
    let sides = [(&first.nodes, &cluster.nodes), (&first.clients, &cluster.clients)];
    for (before, after) in sides {
        assert!(before.accepts(&before.stolen(now), now));
        assert!(!after.accepts(&before.stolen(now), now));
    }
}

#[test]
fn each_step_takes_its_time_however_long_the_operator_was_away() {
    let mut cluster = Cluster { said: Some(ASKED.to_owned()), ..Cluster::begun() };
    for (day, step, count) in [
        (0, "trusted since 2027-01-15T08:00:00Z", 2),
        (60, "sign for clients since", 2),
        (71, "sign for clients since", 2),
        (73, "sign for clients and nodes since", 2),
        (79, "sign for clients and nodes since", 2),
        (81, "done since", 1),
        // Their own time ends a year later.
        (4 * 365 + 10, "done since", 2),
        (4 * 365 + 11, "done since", 2),
    ] {
        cluster.look(BEGUN + day * DAY);
        let said = cluster.said.as_deref().unwrap();
        assert!(said.starts_with(step), "day {day}: {said}");
        assert_eq!([cluster.nodes.count(), cluster.clients.count()], [count; 2], "day {day}");
    }
    cluster.said = Some(ASKED.to_owned());
    cluster.look(BEGUN + (4 * 365 + 12) * DAY);
    assert_eq!(cluster.nodes.count(), 3, "it can be asked for again");
}

#[test]
fn authorities_that_lost_their_keys_are_replaced() {
    let mut cluster = Cluster::begun();
    // The certificate of the nodes would be replaced soon.
    let lost = BEGUN + 243 * DAY;
    cluster.look(lost);
    let shown = |cluster: &Cluster| cluster.nodes.own.as_ref().unwrap().certificate.clone();
    let before = shown(&cluster);
    cluster.nodes.keys.clear();
    cluster.clients.keys.clear();
    assert!(!cluster.look(lost), "brokers would refuse a new KafkaUser");
    assert!(!cluster.look(lost + 60));
    assert!(cluster.look(lost + 120));
    for day in [2, 13] {
        cluster.look(lost + day * DAY);
        assert_eq!(shown(&cluster), before, "clients would refuse another one");
    }
    cluster.look(lost + 14 * DAY);
    assert_ne!(shown(&cluster), before);
    cluster.look(lost + 21 * DAY);
    assert_eq!([cluster.nodes.count(), cluster.clients.count()], [1; 2]);
}

#[test]
fn keys_that_were_lost_long_ago_start_nothing() {
    let mut cluster = Cluster::begun();
    cluster.nodes.keys.clear();
    cluster.look(BEGUN + DAY);
    // An operator that knew no replacements left no text.
    cluster.said = None;
    cluster.look(BEGUN + 30 * DAY);
    assert_eq!(cluster.said, None);
}

#[test]
fn a_new_authority_waits_for_the_one_that_clients_know() {
    let (mut nodes, mut clients) = (Authorities::default(), Authorities::default());
    for all in [&mut nodes, &mut clients] {
        all.renew("events", BEGUN).unwrap();
        all.add("events", BEGUN).unwrap();
    }
    nodes.all[0].chain.push_str("the authority of a company");
    let first = Replacement { step: Step::Trusted, since: BEGUN };
    let (said, now) = (first.to_string(), BEGUN + 9 * DAY);
    let next = Replacement::advance(Some(&said), true, [&mut nodes, &mut clients], now);
    assert_eq!(next, Some(first));
    nodes.all[1].chain.push_str("the authority of a company");
    let next = Replacement::advance(Some(&said), false, [&mut nodes, &mut clients], now);
    assert_eq!(next, Some(first), "nodes do not know the new ones");
    let next = Replacement::advance(Some(&said), true, [&mut nodes, &mut clients], now);
    assert_eq!(next, Some(Replacement { step: Step::ForClients, since: now }));
}

#[test]
fn other_texts_ask_for_nothing() {
    let mut all = [Authorities::default(), Authorities::default()];
    let [nodes, clients] = &mut all;
    for said in ["false", "trusted", "trusted since yesterday", "since "] {
        assert!(!Replacement::is_asked(said));
        let next = Replacement::advance(Some(said), true, [&mut *nodes, &mut *clients], BEGUN);
        assert_eq!(next, None);
    }
}
