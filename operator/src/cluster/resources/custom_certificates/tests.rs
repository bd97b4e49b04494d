use serde_json::json;

use super::*;
use crate::cluster::fixtures::cluster;
use crate::pki::Authorities;

const NOW: i64 = 1_800_000_000;
const YEAR: i64 = 366 * 24 * 60 * 60;

fn authority() -> Authorities {
    let mut authority = Authorities::default();
    authority.renew("example", NOW).unwrap();
    authority
}

/// As cert-manager writes it.
fn secret(authority: &Authorities, host: &str) -> Texts {
    let own = authority.issue("kafka", &[host.to_owned()], NOW).unwrap();
    let key = own.key.reveal().to_owned();
    let all = [(CERTIFICATE, own.certificate), (KEY, key), (AUTHORITIES, authority.certificates())];
    all.map(|(name, text)| (name.to_owned(), text)).into()
}

#[test]
fn only_what_clients_accept_is_shown_to_them() {
    let authority = authority();
    let good = secret(&authority, "*.example.com");
    let refused =
        |found: Option<&Texts>, host: &str, now: i64| accept(found, &[host.to_owned()], now).err();
    let with = |name: &str, text: &str| {
        let mut found = good.clone();
        found.insert(name.to_owned(), text.to_owned());
        refused(Some(&found), "broker-0.example.com", NOW)
    };
    assert_eq!(refused(Some(&good), "broker-0.example.com", NOW), None);
    assert_eq!(refused(None, "broker-0.example.com", NOW), Some(Unusable::Missing));
    assert_eq!(refused(Some(&good), "broker-0.example.com", NOW + YEAR), Some(Unusable::Ended));
    for host in ["example.com", "a.b.example.com", "broker-0.example.org"] {
        assert_eq!(refused(Some(&good), host, NOW), Some(Unusable::Host(host.to_owned())));
    }
    let early = refused(Some(&good), "broker-0.example.com", NOW - YEAR);
    assert_eq!(early, Some(Unusable::NotYetValid));
    assert_eq!(with(AUTHORITIES, "none"), Some(Unusable::Malformed(AUTHORITIES)));
    let unrelated = with(AUTHORITIES, &self::authority().certificates());
    assert!(matches!(unrelated, Some(Unusable::Chain(ChainError::MissingIssuer(_)))));
    assert_eq!(with(CERTIFICATE, "none"), Some(Unusable::Malformed(CERTIFICATE)));
    let other = secret(&authority, "*.example.com");
    assert_eq!(with(KEY, &other[KEY]), Some(Unusable::OtherKey));
}

#[test]
fn a_certificate_is_served_without_ca_crt() {
    let own = Own { shown: "made by the operator", trusted: "its authority\n" };
    let mut absent = secret(&authority(), "a.example");
    absent.remove(AUTHORITIES);
    let mut blank = absent.clone();
    blank.insert(AUTHORITIES.to_owned(), " \n".to_owned());
    for found in [absent, blank] {
        let given = accept(Some(&found), &["a.example".to_owned()], NOW).unwrap();
        let all =
            |given| AllGiven { shown: [("web".to_owned(), given)].into(), ..AllGiven::default() };
        let written = texts(&Texts::new(), own, &all(Some(given)));
        assert!(written["listener-web.pem"].contains(found[CERTIFICATE].trim()));
        assert_eq!(known_by(&written)["web"].trim(), "");
        assert!(shown(&written).contains_key("web"), "its expiry is reported");
        assert_eq!(texts(&written, own, &all(None)), written, "it outlasts a broken renewal");
        let for_clients = trust(Some(&found));
        assert_eq!(for_clients, Err(Unusable::Lacks(AUTHORITIES)));
    }
}

#[test]
fn a_public_certificate_with_a_placeholder_ca_is_served_with_a_warning() {
    let public = authority();
    let roots = certificates(&public.certificates()).unwrap();
    let warning = |found: &Texts| {
        let given = accept_with(Some(found), &[], &roots, NOW).unwrap();
        let shown = [("web".to_owned(), Some(given))].into();
        AllGiven { shown, ..AllGiven::default() }.unrelated_ca_warning()
    };
    let mut found = secret(&public, "a.example");
    assert_eq!(warning(&found), None);
    found.insert(AUTHORITIES.to_owned(), authority().certificates());
    assert!(warning(&found).unwrap().contains("listener web is from a public CA"));
    let private = accept(Some(&found), &[], NOW);
    assert!(matches!(private, Err(Unusable::Chain(_))), "{private:?}");
}

#[test]
fn a_certificate_from_a_clock_that_is_slightly_ahead_is_served() {
    let found = secret(&authority(), "a.example");
    let begins = pki::outline(&found[CERTIFICATE]).unwrap().begins;
    let error = |now: i64| accept(Some(&found), &[], now).err();
    assert_eq!(error(begins - CLOCK_SKEW), None);
    assert_eq!(error(begins - CLOCK_SKEW - 1), Some(Unusable::NotYetValid));
}

#[test]
fn an_authority_has_to_be_one_that_can_vouch_for_others() {
    let authority = authority();
    let own = secret(&authority, "*.example.com");
    let refused = |found: Option<&Texts>, now: i64| parent(found, now).err();
    assert_eq!(refused(None, NOW), Some(Unusable::Missing));
    assert_eq!(refused(Some(&own), NOW), Some(Unusable::Unfit(Unfit::Last)));
    assert_eq!(refused(Some(&own), NOW + YEAR), Some(Unusable::Ended));
    // What clients get of an authority.
    let certificate = (AUTHORITIES.to_owned(), authority.certificates());
    assert_eq!(refused(Some(&[certificate].into()), NOW), Some(Unusable::Lacks(CERTIFICATE)));
}

#[test]
fn what_was_good_is_used_until_there_is_something_better() {
    let own = Own { shown: "made by the operator", trusted: "its authority\n" };
    let authority = authority();
    let secret = secret(&authority, "a.example");
    let all = |is_good: bool| {
        let shown = is_good.then(|| accept(Some(&secret), &[], NOW).unwrap());
        let trusted = is_good.then(|| trust(Some(&secret)).unwrap());
        let name = || "web".to_owned();
        AllGiven { shown: [(name(), shown)].into(), trusted: [(name(), trusted)].into() }
    };
    let first = texts(&Texts::new(), own, &all(false));
    let files = ["listener-web.clients", "listener-web.pem"];
    assert_eq!(files.map(|file| first[file].as_str()), [own.trusted, own.shown]);
    assert!(known_by(&first).is_empty());
    let second = texts(&first, own, &all(true));
    assert!(second["listener-web.pem"].contains("PRIVATE KEY"));
    assert!(second["listener-web.clients"].starts_with("its authority\n-----BEGIN"));
    assert_eq!(known_by(&second)["web"].trim(), authority.certificates().trim());
    let outline = pki::outline(&secret[CERTIFICATE]).unwrap();
    assert_eq!(shown(&second), BTreeMap::from([("web".to_owned(), outline)]));
    assert!(shown(&first).is_empty(), "the operator replaces its own");
    assert_eq!(texts(&second, own, &all(false)), second);
    // Nodes that were not restarted yet still read the files.
    assert_eq!(texts(&second, own, &AllGiven::default()), first);

    // The operator has another authority by now.
    let mut found = second.clone();
    found.insert(CLIENTS_CA.to_owned(), own.trusted.to_owned());
    let new = Own { trusted: "another one\n", ..own };
    let clients = texts(&found, new, &all(false)).remove("listener-web.clients").unwrap();
    assert_eq!(clients, second["listener-web.clients"].replace(own.trusted, new.trusted));
}

#[test]
fn clients_connect_to_each_broker_by_its_name() {
    let cluster = cluster(|raw| {
        let listeners = json!([
            {"name": "secure", "port": 9093, "tls": true},
            {"name": "world", "port": 9094, "tls": true, "type": "sni", "host": "example.com"},
            {"name": "office", "port": 9095, "tls": true, "type": "nodePort"},
        ]);
        raw.spec.listeners = serde_json::from_value(listeners).unwrap();
    });
    let hosts = |at: usize| hosts(&cluster, &cluster.listeners[at]);
    let inside = ["events-bootstrap.kafka.svc", "events-brokers-0.events-brokers.kafka.svc"];
    assert_eq!(hosts(0), inside);
    assert_eq!(hosts(1), ["broker-0.example.com"]);
    assert!(hosts(2).is_empty(), "Kubernetes chooses these addresses");
}
