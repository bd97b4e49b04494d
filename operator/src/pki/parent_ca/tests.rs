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

/// The certificate and key of a user-provided CA.
fn parent_ca(edit: impl FnOnce(&mut CertificateParams)) -> (String, String) {
    let key = KeyPair::generate().unwrap();
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::OrganizationName, "Example");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    set_validity(&mut params, NOW, NOW + 3 * YEAR);
    edit(&mut params);
    (params.self_signed(&key).unwrap().pem(), key.serialize_pem())
}

fn certificates(text: &str) -> Vec<CertificateDer<'static>> {
    CertificateDer::pem_slice_iter(text.as_bytes()).map(Result::unwrap).collect()
}

/// Whether a client that trusts only `trusted` accepts the presented chain.
fn is_accepted(presented: &str, trusted: &str) -> bool {
    let mut roots = RootCertStore::empty();
    for root in certificates(trusted) {
        roots.add(root).unwrap();
    }
    let provider = Arc::new(aws_lc_rs::default_provider());
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider);
    let (presented, host) = (certificates(presented), ServerName::try_from(HOST).unwrap());
    let now = UnixTime::since_unix_epoch(Duration::from_secs(NOW.unsigned_abs()));
    let verifier = verifier.build().unwrap();
    verifier.verify_server_cert(&presented[0], &presented[1..], &host, &[], now).is_ok()
}

#[test]
fn existing_certificate_chains_to_both_cas() {
    let mut nodes = CaSet::default();
    nodes.renew("events-nodes", NOW).unwrap();
    let before = nodes.issue("events-node", &[HOST.to_owned()], NOW).unwrap();
    let (certificate, key) = parent_ca(|_| {});
    assert!(!is_accepted(&nodes.append_chain(before.clone()).certificate, &certificate));

    // Cross-signing does not need the CAs' keys.
    let mut nodes = CaSet::parse(&nodes.certificates(), "").unwrap();
    let parent = ParentCa::new(&certificate, &key).unwrap();
    assert!(nodes.set_parent(Some(&parent), NOW).unwrap());
    let after = nodes.append_chain(before.clone());
    assert!(after.certificate.starts_with(&before.certificate));
    assert!(is_accepted(&after.certificate, &certificate));
    assert!(is_accepted(&after.certificate, &nodes.certificates()));
    assert!(!is_accepted(&after.certificate, &parent_ca(|_| {}).0));
    assert_eq!(after.parent(), summarize(&certificate));

    assert!(nodes.set_parent(None, NOW).unwrap());
    assert_eq!(nodes.append_chain(after).certificate, before.certificate);
}

#[test]
fn cross_signs_each_ca_once() {
    let (certificate, key) = parent_ca(|_| {});
    let parent = ParentCa::new(&certificate, &key).unwrap();
    let mut all = CaSet::default();
    for time in [NOW, NOW + 9 * YEAR / 2] {
        assert!(all.renew("events-clients", time).unwrap());
        assert!(all.set_parent(Some(&parent), NOW).unwrap());
        assert!(!all.set_parent(Some(&parent), NOW).unwrap());
    }
    let stored = CaSet::parse(&all.certificates(), all.keys().reveal()).unwrap();
    let mut stored = stored.with_chains(&all.chains());
    assert_eq!(certificates(&stored.chains()).len(), 4);
    assert!(!stored.set_parent(Some(&parent), NOW).unwrap(), "the stored chains are reused");
    let (certificate, key) = parent_ca(|_| {});
    let next = ParentCa::new(&certificate, &key).unwrap();
    assert!(stored.set_parent(Some(&next), NOW).unwrap(), "the parent CA changed");
}

#[test]
fn rejects_unusable_parent_ca() {
    let error = |edit: fn(&mut CertificateParams)| {
        let (certificate, key) = parent_ca(edit);
        ParentCa::new(&certificate, &key).err()
    };
    assert_eq!(error(|_| {}), None);
    assert_eq!(error(|it| it.is_ca = IsCa::NoCa), Some(ParentCaError::CannotSignCas));
    let is_last = |it: &mut CertificateParams| {
        it.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    };
    assert_eq!(error(is_last), Some(ParentCaError::CannotSignCas));
    let signs_data = |it: &mut CertificateParams| {
        it.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    };
    assert_eq!(error(signs_data), Some(ParentCaError::CannotSignCas));
    let has_two_units = |it: &mut CertificateParams| {
        it.distinguished_name.push(DnType::OrganizationalUnitName, "Shop");
        it.distinguished_name.push(DnType::CustomDnType(vec![2, 5, 4, 11]), "Events");
    };
    assert_eq!(error(has_two_units), Some(ParentCaError::Unsupported));
    let (certificate, key) = parent_ca(|_| {});
    assert_eq!(
        ParentCa::new(&certificate.repeat(50), &key).err(),
        Some(ParentCaError::ChainTooLarge)
    );
}

#[test]
fn strips_non_certificate_pem_blocks() {
    let (certificate, key) = parent_ca(|_| {});
    let parent = ParentCa::new(&format!("{key}A comment\n{certificate}"), &key).unwrap();
    assert_eq!(parent.certificates, certificate);
    assert!(!format!("{parent:?}").contains("PRIVATE"));
}
