use std::sync::Arc;
use std::time::Duration;

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, KeyUsagePurpose};
use rustls::RootCertStore;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{ServerName, UnixTime};

use super::*;

const NOW: i64 = 1_800_000_000;
const YEAR: i64 = 365 * 24 * 60 * 60;
const HOST: &str = "events-bootstrap.kafka.svc";

/// The certificate and the key of a company's authority.
fn company(edit: impl FnOnce(&mut CertificateParams)) -> (String, String) {
    let key = KeyPair::generate().unwrap();
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::OrganizationName, "Example");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    limit(&mut params, NOW, NOW + 3 * YEAR);
    edit(&mut params);
    (params.self_signed(&key).unwrap().pem(), key.serialize_pem())
}

fn certificates(text: &str) -> Vec<CertificateDer<'static>> {
    CertificateDer::pem_slice_iter(text.as_bytes()).map(Result::unwrap).collect()
}

/// Whether a client that trusts only these authorities accepts what a broker shows.
fn is_accepted(shown: &str, trusted: &str) -> bool {
    let mut roots = RootCertStore::empty();
    for root in certificates(trusted) {
        roots.add(root).unwrap();
    }
    let provider = Arc::new(aws_lc_rs::default_provider());
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider);
    let (shown, host) = (certificates(shown), ServerName::try_from(HOST).unwrap());
    let now = UnixTime::since_unix_epoch(Duration::from_secs(NOW.unsigned_abs()));
    let verifier = verifier.build().unwrap();
    verifier.verify_server_cert(&shown[0], &shown[1..], &host, &[], now).is_ok()
}

#[test]
fn a_certificate_leads_to_both_authorities_and_stays_as_it_is() {
    let mut nodes = Authorities::default();
    nodes.renew("events-nodes", NOW).unwrap();
    let before = nodes.issue("events-node", &[HOST.to_owned()], NOW).unwrap();
    let (certificate, key) = company(|_| {});
    assert!(!is_accepted(&nodes.complete(before.clone()).certificate, &certificate));

    // Their keys may be lost.
    let mut nodes = Authorities::parse(&nodes.certificates(), "").unwrap();
    let parent = Parent::new(&certificate, &key).unwrap();
    assert!(nodes.follow(Some(&parent), NOW).unwrap());
    let after = nodes.complete(before.clone());
    assert!(after.certificate.starts_with(&before.certificate));
    assert!(is_accepted(&after.certificate, &certificate));
    assert!(is_accepted(&after.certificate, &nodes.certificates()));
    assert!(!is_accepted(&after.certificate, &company(|_| {}).0));
    assert_eq!(after.parent(), outline(&certificate));

    assert!(nodes.follow(None, NOW).unwrap());
    assert_eq!(nodes.complete(after).certificate, before.certificate);
}

#[test]
fn each_authority_is_vouched_for_once() {
    let (certificate, key) = company(|_| {});
    let parent = Parent::new(&certificate, &key).unwrap();
    let mut all = Authorities::default();
    for time in [NOW, NOW + 9 * YEAR / 2] {
        assert!(all.renew("events-clients", time).unwrap());
        assert!(all.follow(Some(&parent), NOW).unwrap());
        assert!(!all.follow(Some(&parent), NOW).unwrap());
    }
    let stored = Authorities::parse(&all.certificates(), all.keys().reveal()).unwrap();
    let mut stored = stored.with_chains(&all.chains());
    assert_eq!(certificates(&stored.chains()).len(), 4);
    assert!(!stored.follow(Some(&parent), NOW).unwrap(), "it is known from what was stored");
    let (certificate, key) = company(|_| {});
    let next = Parent::new(&certificate, &key).unwrap();
    assert!(stored.follow(Some(&next), NOW).unwrap(), "the company has a new one");
}

#[test]
fn an_authority_that_clients_would_not_follow_is_refused() {
    let refused = |edit: fn(&mut CertificateParams)| {
        let (certificate, key) = company(edit);
        Parent::new(&certificate, &key).err()
    };
    assert_eq!(refused(|_| {}), None);
    assert_eq!(refused(|it| it.is_ca = IsCa::NoCa), Some(Unfit::Last));
    let is_last = |it: &mut CertificateParams| {
        it.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    };
    assert_eq!(refused(is_last), Some(Unfit::Last));
    let signs_data = |it: &mut CertificateParams| {
        it.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    };
    assert_eq!(refused(signs_data), Some(Unfit::Last));
    let has_two_units = |it: &mut CertificateParams| {
        it.distinguished_name.push(DnType::OrganizationalUnitName, "Shop");
        it.distinguished_name.push(DnType::CustomDnType(vec![2, 5, 4, 11]), "Events");
    };
    assert_eq!(refused(has_two_units), Some(Unfit::Unusual));
    let (certificate, key) = company(|_| {});
    assert_eq!(Parent::new(&certificate.repeat(50), &key).err(), Some(Unfit::Long));
}

#[test]
fn nothing_but_certificates_is_passed_on() {
    let (certificate, key) = company(|_| {});
    let parent = Parent::new(&format!("{key}A comment\n{certificate}"), &key).unwrap();
    assert_eq!(parent.certificates, certificate);
    assert!(!format!("{parent:?}").contains("PRIVATE"));
}
