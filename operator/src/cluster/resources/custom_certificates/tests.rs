use serde_json::json;

use super::*;
use crate::cluster::fixtures::cluster;

const NOW: i64 = 1_800_000_000;
const YEAR: i64 = 366 * 24 * 60 * 60;

fn ca() -> CaSet {
    let mut ca = CaSet::default();
    ca.renew("example", NOW).unwrap();
    ca
}

/// Secret data as written by cert-manager.
fn secret(ca: &CaSet, host: &str) -> SecretData {
    let own = ca.issue("kafka", &[host.to_owned()], NOW).unwrap();
    let key = own.key.reveal().to_owned();
    let all = [(CERTIFICATE, own.certificate), (KEY, key), (CA_CERTIFICATE, ca.certificates())];
    all.map(|(name, text)| (name.to_owned(), text)).into()
}

#[test]
fn rejects_certificates_that_clients_would_reject() {
    let ca = ca();
    let good = secret(&ca, "*.example.com");
    let rejected = |found: Option<&SecretData>, host: &str, now: i64| {
        accept(found, &[host.to_owned()], now).err()
    };
    let with = |name: &str, text: &str| {
        let mut found = good.clone();
        found.insert(name.to_owned(), text.to_owned());
        rejected(Some(&found), "broker-0.example.com", NOW)
    };
    assert_eq!(rejected(Some(&good), "broker-0.example.com", NOW), None);
    assert_eq!(rejected(None, "broker-0.example.com", NOW), Some(CertificateError::Missing));
    assert_eq!(
        rejected(Some(&good), "broker-0.example.com", NOW + YEAR),
        Some(CertificateError::Expired)
    );
    for host in ["example.com", "a.b.example.com", "broker-0.example.org"] {
        assert_eq!(rejected(Some(&good), host, NOW), Some(CertificateError::Host(host.to_owned())));
    }
    let early = rejected(Some(&good), "broker-0.example.com", NOW - YEAR);
    assert_eq!(early, Some(CertificateError::NotYetValid));
    assert_eq!(with(CA_CERTIFICATE, "none"), Some(CertificateError::Malformed(CA_CERTIFICATE)));
    let unrelated = with(CA_CERTIFICATE, &self::ca().certificates());
    assert!(matches!(unrelated, Some(CertificateError::Chain(ChainError::MissingIssuer(_)))));
    assert_eq!(with(CERTIFICATE, "none"), Some(CertificateError::Malformed(CERTIFICATE)));
    let other = secret(&ca, "*.example.com");
    assert_eq!(with(KEY, &other[KEY]), Some(CertificateError::KeyMismatch));
}

#[test]
fn accepts_certificate_without_ca_crt() {
    let own = OperatorTls { served: "made by the operator", trusted: "its authority\n" };
    let mut absent = secret(&ca(), "a.example");
    absent.remove(CA_CERTIFICATE);
    let mut blank = absent.clone();
    blank.insert(CA_CERTIFICATE.to_owned(), " \n".to_owned());
    for found in [absent, blank] {
        let given = accept(Some(&found), &["a.example".to_owned()], NOW).unwrap();
        let all = |given| CustomTls {
            served: [("web".to_owned(), given)].into(),
            ..CustomTls::default()
        };
        let written = listener_entries(&SecretData::new(), own, &all(Some(given)));
        assert!(written["listener-web.pem"].contains(found[CERTIFICATE].trim()));
        assert_eq!(ca_bundle(&written)["web"].trim(), "");
        assert!(served(&written).contains_key("web"), "its expiry is reported");
        assert_eq!(
            listener_entries(&written, own, &all(None)),
            written,
            "it outlasts a broken renewal"
        );
        let for_clients = trust(Some(&found));
        assert_eq!(for_clients, Err(CertificateError::MissingKey(CA_CERTIFICATE)));
    }
}

#[test]
fn warns_about_public_certificate_with_placeholder_ca() {
    let public = ca();
    let roots = certificates(&public.certificates()).unwrap();
    let warning = |found: &SecretData| {
        let given = accept_with(Some(found), &[], &roots, NOW).unwrap();
        let served = [("web".to_owned(), Some(given))].into();
        CustomTls { served, ..CustomTls::default() }.unrelated_ca_warning()
    };
    let mut found = secret(&public, "a.example");
    assert_eq!(warning(&found), None);
    found.insert(CA_CERTIFICATE.to_owned(), ca().certificates());
    assert!(warning(&found).unwrap().contains("listener web is from a public CA"));
    let private = accept(Some(&found), &[], NOW);
    assert!(matches!(private, Err(CertificateError::Chain(_))), "{private:?}");
}

#[test]
fn tolerates_issuer_clock_skew() {
    let found = secret(&ca(), "a.example");
    let begins = pki::summarize(&found[CERTIFICATE]).unwrap().not_before;
    let error = |now: i64| accept(Some(&found), &[], now).err();
    assert_eq!(error(begins - CLOCK_SKEW), None);
    assert_eq!(error(begins - CLOCK_SKEW - 1), Some(CertificateError::NotYetValid));
}

#[test]
fn parent_ca_must_be_able_to_sign_cas() {
    let ca = ca();
    let own = secret(&ca, "*.example.com");
    let rejected = |found: Option<&SecretData>, now: i64| parent(found, now).err();
    assert_eq!(rejected(None, NOW), Some(CertificateError::Missing));
    assert_eq!(
        rejected(Some(&own), NOW),
        Some(CertificateError::Unfit(ParentCaError::CannotSignCas))
    );
    assert_eq!(rejected(Some(&own), NOW + YEAR), Some(CertificateError::Expired));
    // A CA certificate without its key, as clients have it.
    let certificate = (CA_CERTIFICATE.to_owned(), ca.certificates());
    assert_eq!(
        rejected(Some(&[certificate].into()), NOW),
        Some(CertificateError::MissingKey(CERTIFICATE))
    );
}

#[test]
fn keeps_last_valid_certificate() {
    let own = OperatorTls { served: "made by the operator", trusted: "its authority\n" };
    let ca = ca();
    let secret = secret(&ca, "a.example");
    let all = |is_good: bool| {
        let served = is_good.then(|| accept(Some(&secret), &[], NOW).unwrap());
        let trusted = is_good.then(|| trust(Some(&secret)).unwrap());
        let name = || "web".to_owned();
        CustomTls {
            served: [(name(), served)].into(),
            trusted: [(name(), trusted)].into(),
            ..CustomTls::default()
        }
    };
    let first = listener_entries(&SecretData::new(), own, &all(false));
    let files = ["listener-web.clients", "listener-web.pem"];
    assert_eq!(files.map(|file| first[file].as_str()), [own.trusted, own.served]);
    assert!(ca_bundle(&first).is_empty());
    let second = listener_entries(&first, own, &all(true));
    assert!(second["listener-web.pem"].contains("PRIVATE KEY"));
    assert!(second["listener-web.clients"].starts_with("its authority\n-----BEGIN"));
    assert_eq!(ca_bundle(&second)["web"].trim(), ca.certificates().trim());
    let summary = pki::summarize(&secret[CERTIFICATE]).unwrap();
    assert_eq!(served(&second), BTreeMap::from([("web".to_owned(), summary)]));
    assert!(served(&first).is_empty(), "the operator replaces its own");
    assert_eq!(listener_entries(&second, own, &all(false)), second);
    // Nodes that were not restarted yet still read the files.
    assert_eq!(listener_entries(&second, own, &CustomTls::default()), first);

    // The operator's CA has changed.
    let mut found = second.clone();
    found.insert(CLIENTS_CA.to_owned(), own.trusted.to_owned());
    let new = OperatorTls { trusted: "another one\n", ..own };
    let clients =
        listener_entries(&found, new, &all(false)).remove("listener-web.clients").unwrap();
    assert_eq!(clients, second["listener-web.clients"].replace(own.trusted, new.trusted));
}

#[test]
fn requires_per_broker_hostnames() {
    let target = cluster(|raw| {
        let listeners = json!([
            {"name": "secure", "port": 9093, "tls": true},
            {"name": "world", "port": 9094, "tls": true, "type": "sni", "host": "example.com"},
            {"name": "office", "port": 9095, "tls": true, "type": "nodePort"},
        ]);
        raw.spec.listeners = serde_json::from_value(listeners).unwrap();
    });
    let hosts = |at: usize| hosts(&target, &target.listeners[at]);
    let inside = ["events-bootstrap.kafka.svc", "events-brokers-0.events-brokers.kafka.svc"];
    assert_eq!(hosts(0), inside);
    assert_eq!(hosts(1), ["broker-0.example.com"]);
    assert!(hosts(2).is_empty(), "Kubernetes chooses these addresses");
}

#[test]
fn unusable_issuer_ca_falls_back_only_to_copy_of_same_secret() {
    let defaults = OperatorTls { served: "node", trusted: "clients" };
    let next = |before: &SecretData, secret: &str, text: Option<&str>| {
        let certificates = text.map(str::to_owned).ok_or(CertificateError::Missing);
        let ca = IssuerCa { secret: secret.to_owned(), certificates };
        let all = CustomTls { issuers: [("sso".to_owned(), ca)].into(), ..CustomTls::default() };
        let entries = listener_entries(before, defaults, &all);
        (!all.missing_issuer_cas(&entries).is_empty(), entries)
    };
    let empty = SecretData::new();
    assert_eq!(next(&empty, "a", None), (true, SecretData::new()));
    let (_, copied) = next(&empty, "a", Some("A\n"));
    assert_eq!(copied["listener-sso.issuer"], "A\n# Copied from Secret a\n");
    assert!(ca_bundle(&copied).is_empty(), "clients must not trust it for brokers");
    assert_eq!(next(&copied, "a", None), (false, copied.clone()));
    assert_eq!(next(&copied, "b", None), (true, copied.clone()));
    assert!(next(&copied, "a", Some("B\n")).1["listener-sso.issuer"].starts_with('B'));
    assert_eq!(listener_entries(&copied, defaults, &CustomTls::default()), copied);
}

#[test]
fn replaces_every_missing_issuer_ca_with_stable_placeholder() {
    let issuer = |name: &str| {
        let certificates = Err(CertificateError::Missing);
        (name.to_owned(), IssuerCa { secret: name.to_owned(), certificates })
    };
    let all = CustomTls { issuers: ["a", "b", "c"].map(issuer).into(), ..CustomTls::default() };
    let old = ca().certificates();
    let copy = format!("{old}# Copied from Secret a\n");
    let mut entries = SecretData::from(["a", "b"].map(|it| (issuer_file(it), copy.clone())));
    all.add_placeholders(&mut entries, NOW).unwrap();
    assert_eq!(entries[&issuer_file("a")], copy);
    for listener in ["b", "c"] {
        let text = &entries[&issuer_file(listener)];
        assert!(certificates(text).is_some() && !text.contains(&old), "{text}");
    }
    assert_eq!(all.missing_issuer_cas(&entries).len(), 2);
    let before = entries.clone();
    all.add_placeholders(&mut entries, NOW).unwrap();
    assert_eq!(entries, before);
}

/// A CA in PEM, and its empty CRL in DER.
fn ca_with_crl(name: &str) -> (String, Vec<u8>) {
    let mut params = rcgen::CertificateParams::default();
    params.distinguished_name.push(rcgen::DnType::CommonName, name);
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    let key = rcgen::KeyPair::generate().unwrap();
    let ca = rcgen::CertifiedIssuer::self_signed(params, key).unwrap();
    let crl = rcgen::CertificateRevocationListParams {
        this_update: rcgen::date_time_ymd(2000, 1, 1),
        next_update: rcgen::date_time_ymd(2000, 2, 1),
        crl_number: 1.into(),
        issuing_distribution_point: None,
        revoked_certs: Vec::new(),
        key_identifier_method: rcgen::KeyIdMethod::Sha256,
    };
    (ca.pem(), crl.signed_by(&ca).unwrap().der().to_vec())
}

#[test]
fn keeps_last_valid_crl_with_the_current_cas() {
    let own = OperatorTls { served: "node", trusted: "clients\n" };
    let ((a, crl), (b, _)) = (ca_with_crl("a"), ca_with_crl("b"));
    let write = |before: &SecretData, cas: &str, crls: Option<&[u8]>| {
        let (mut all, secret) =
            (CustomTls::default(), [(CA_CERTIFICATE.into(), cas.into())].into());
        let is_usable = all.add_client_cas("web", Some(&secret), crls).is_ok();
        (listener_entries(before, own, &all), is_usable)
    };
    let (none, both, file) = (SecretData::new(), format!("{a}{b}"), "listener-web.clients");
    let (first, is_usable) = write(&none, &a, Some(b"broken"));
    assert_eq!((first[file].as_str(), is_usable), (own.trusted, false));

    let (valid, is_usable) = write(&first, &both, Some(&crl));
    assert!(is_usable && has_crl(&valid));
    assert_eq!(certificates(&valid[file]), certificates(&both), "other parsers skip the CRL");
    let (broken, is_usable) = write(&valid, &a, Some(b"broken"));
    assert_eq!((&broken[file], is_usable), (&valid[file].replace(&b, ""), false));
    let (plain, _) = write(&broken, &both, None);
    assert!(!has_crl(&plain));
    assert_eq!(write(&plain, &a, Some(b"broken")).0[file], plain[file].replace(&b, ""));
}

#[test]
fn crls_of_all_listeners_fit_in_the_node_secret() {
    let (ca, crl) = ca_with_crl("a");
    let trusted = [("other".to_owned(), Some("x".repeat(CRL_BYTES_MAX)))].into();
    let mut all = CustomTls { trusted, ..CustomTls::default() };
    let error = all.add_client_cas("web", Some(&[(CA_CERTIFICATE.into(), ca)].into()), Some(&crl));
    assert!(error.unwrap_err().to_string().contains("exceeds the 512 KiB"));
}
