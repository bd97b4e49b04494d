use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, ExtendedKeyUsagePurpose, IsCa, KeyPair,
};

use super::super::{DAY, distinguished_name, set_validity};
use super::*;

const NOW: i64 = 1_800_000_000;

type Issued = CertifiedIssuer<'static, KeyPair>;

/// A certificate that is valid at [`NOW`] unless `edit` changes that; self-signed without `issuer`.
fn issue(name: &str, issuer: Option<&Issued>, edit: impl FnOnce(&mut CertificateParams)) -> Issued {
    let mut params = CertificateParams::new(vec!["kafka.example.com".to_owned()]).unwrap();
    params.distinguished_name = distinguished_name(name, None);
    set_validity(&mut params, NOW, NOW + 30 * DAY);
    edit(&mut params);
    let key = KeyPair::generate().unwrap();
    match issuer {
        Some(issuer) => CertifiedIssuer::signed_by(params, key, issuer).unwrap(),
        None => CertifiedIssuer::self_signed(params, key).unwrap(),
    }
}

fn as_ca(params: &mut CertificateParams) {
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
}

fn error(chain: &[&Issued], trusted: &[&Issued]) -> Option<ChainError> {
    let ders = |all: &[&Issued]| all.iter().map(|it| it.der().clone()).collect::<Vec<_>>();
    verify_server(&ders(chain), &ders(trusted), NOW).err()
}

fn missing(name: &str) -> Option<ChainError> {
    Some(ChainError::MissingIssuer(format!("CN={name}")))
}

#[test]
fn requires_chain_to_trusted_ca() {
    let root = issue("root", None, as_ca);
    let issuing = issue("issuing", Some(&root), as_ca);
    let leaf = issue("kafka", Some(&issuing), |_| {});
    assert_eq!(error(&[&leaf, &issuing], &[&root]), None);
    assert_eq!(error(&[&leaf, &root, &issuing], &[&root]), None);
    assert_eq!(error(&[&leaf], &[&root, &issuing]), None);
    assert_eq!(error(&[&leaf], &[&issuing]), None);
    assert_eq!(error(&[&leaf], &[&root]), missing("issuing"));
    let (other, same_name) = (issue("other", None, as_ca), issue("root", None, as_ca));
    assert_eq!(error(&[&leaf, &issuing], &[&other]), missing("root"));
    assert_eq!(error(&[&leaf, &issuing, &root], &[&other]), missing("root"));
    assert_eq!(error(&[&leaf, &issuing], &[&same_name]), Some(ChainError::Signature));
    assert_eq!(error(&[&leaf, &issuing], &[&same_name, &root]), None);
}

#[test]
fn intermediates_have_to_be_valid_cas() {
    let root = issue("root", None, as_ca);
    let through = |issuing: Issued| {
        let leaf = issue("kafka", Some(&issuing), |_| {});
        error(&[&leaf, &issuing], &[&root])
    };
    for from in [NOW - 20 * DAY, NOW + 10 * DAY] {
        let issuing = issue("issuing", Some(&root), |params| {
            as_ca(params);
            set_validity(params, from, from + 10 * DAY);
        });
        assert_eq!(through(issuing), Some(ChainError::IntermediateValidity));
    }
    assert_eq!(through(issue("issuing", Some(&root), |_| {})), Some(ChainError::Constraints));
}

#[test]
fn rejects_client_only_certificate() {
    let root = issue("root", None, as_ca);
    let with = |usage: ExtendedKeyUsagePurpose| {
        issue("kafka", Some(&root), |params| params.extended_key_usages = vec![usage])
    };
    let client = with(ExtendedKeyUsagePurpose::ClientAuth);
    assert_eq!(error(&[&client], &[&root]), Some(ChainError::NotForServers));
    assert_eq!(error(&[&client], &[]), Some(ChainError::NotForServers));
    for usage in [ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::Any] {
        assert_eq!(error(&[&with(usage)], &[&root]), None);
    }
}

/// `openssl req -x509` sets CA:TRUE by default. Java and OpenSSL accept that for a server.
#[test]
fn accepts_chains_that_only_strict_clients_reject() {
    let own = issue("kafka", None, as_ca);
    assert_eq!(error(&[&own], &[&own]), None);
    let root = issue("root", None, as_ca);
    let issuing = issue("issuing", Some(&root), as_ca);
    let leaf = issue("kafka", Some(&issuing), as_ca);
    assert_eq!(error(&[&leaf, &issuing], &[&root]), None);
    assert_eq!(error(&[&leaf], &[&leaf]), None, "the certificate is pinned");
    assert_eq!(error(&[&leaf], &[&root]), missing("issuing"));
}
