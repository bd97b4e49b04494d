//! CAs and certificate issuance. Times are Unix seconds.
//!
//! A CA gets a successor long before it expires. The successor is distributed for half a year
//! before it starts signing, so no client or node sees a certificate that it does not trust yet. A
//! [`CaRotation`] does the same within three weeks and then removes the old CA.

mod chain;
mod imported;
mod parent_ca;
mod rotation;

pub(crate) use chain::{ChainError, verify_server};
pub(crate) use parent_ca::{ParentCa, ParentCaError};
pub(crate) use rotation::CaRotation;

use std::net::IpAddr;

use barnabas_metadata::revocation::{certificate_number, serial_number};
use barnabas_security::sasl::{Secret, random_text};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, SerialNumber, date_time_ymd,
};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::pem::parse_x509_pem;
use x509_parser::x509::X509Name;

/// One day in seconds.
pub(crate) const DAY: i64 = 24 * 60 * 60;
const CA_VALIDITY: i64 = 5 * 365 * DAY;
/// How long before expiry a CA gets a successor.
const CA_RENEWAL: i64 = 365 * DAY;
/// How long a successor is trusted before it signs.
const CA_DISTRIBUTION: i64 = 180 * DAY;
const CERTIFICATE_VALIDITY: i64 = 365 * DAY;
/// How long before expiry a certificate is renewed.
const RENEWAL: i64 = 120 * DAY;
/// The renewal window during a CA rotation, until the new CA signs. All certificates are reissued
/// at that point anyway.
const RENEWAL_LATEST: i64 = 30 * DAY;
/// How long before expiry a renewal is overdue, as in the alert `KafkaCertificateExpires`.
const OVERDUE: i64 = 90 * DAY;

/// An error loading a CA or issuing a certificate.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Error {
    /// The stored PEM data is invalid.
    #[error("malformed CA certificate or key")]
    Malformed,
    /// No CA has a private key.
    #[error("no CA is available for signing")]
    NoSigningCa,
    /// Key generation or signing failed.
    #[error("{0}")]
    Sign(#[from] rcgen::Error),
}

/// A certificate with its key, both as PEM.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    pub certificate: String,
    pub key: Secret,
}

/// The CAs for one purpose, oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct CaSet {
    all: Vec<Ca>,
    takeover: Option<Takeover>,
    lifetimes: Lifetimes,
    /// The organization in new certificates.
    organization: Option<&'static str>,
}

/// The validity of new certificates and CAs, in seconds. Renewal periods are proportional.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Lifetimes {
    certificate: i64,
    ca: i64,
}

impl Lifetimes {
    pub(crate) fn from_days(certificate: Option<i32>, ca: Option<i32>) -> Self {
        let seconds = |days: i32| i64::from(days) * DAY;
        Self {
            certificate: certificate.map_or(CERTIFICATE_VALIDITY, seconds),
            ca: ca.map_or(CA_VALIDITY, seconds),
        }
    }

    /// Seconds before a CA's expiry at which its successor is overdue.
    pub(crate) fn ca_overdue(self) -> i64 {
        OVERDUE * self.ca.min(CA_VALIDITY) / CA_VALIDITY
    }

    /// Like [`Self::ca_overdue`], for a certificate, which never outlives its CA.
    pub(crate) fn certificate_overdue(self) -> i64 {
        (OVERDUE * self.certificate / CERTIFICATE_VALIDITY).min(self.ca_overdue())
    }
}

impl Default for Lifetimes {
    fn default() -> Self {
        Self::from_days(None, None)
    }
}

/// The state of the newest CA during an early rotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Takeover {
    /// Older CAs keep signing if they have their keys. Running nodes trust the newest CA from
    /// `known_at`. It becomes the only signer at `signs_at`, unless the rotation is delayed.
    Started { known_at: i64, signs_at: i64 },
    /// Only the newest CA signs. Certificates of older CAs are still trusted but must be reissued.
    Complete,
}

#[derive(Clone, Debug)]
struct Ca {
    certificate: String,
    /// `None` if the key is lost. The CA is then trusted but cannot sign.
    key: Option<Secret>,
    fields: CertificateFields,
    /// The cross-certificate and the certificates of the [`ParentCa`], if there is one.
    chain: String,
}

/// Parsed certificate fields.
#[derive(Clone, Debug, PartialEq, Eq)]
struct CertificateFields {
    subject: String,
    organization: Option<String>,
    issuer: String,
    names: Vec<String>,
    public_key: Vec<u8>,
    not_before: i64,
    not_after: i64,
}

impl Identity {
    /// Parses PEM text that holds a key followed by its certificate.
    #[must_use]
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut blocks = blocks(text).into_iter();
        let key = Secret::new(blocks.next()?);
        Some(Self { certificate: blocks.collect(), key })
    }

    /// The certificate's expiry time.
    #[must_use]
    pub(crate) fn expires(&self) -> Option<Timestamp> {
        Timestamp::from_second(read(&self.certificate)?.not_after).ok()
    }

    /// The certificate's subject alternative names.
    #[must_use]
    pub(crate) fn hosts(&self) -> Vec<String> {
        read(&self.certificate).map_or_default(|fields| fields.names)
    }

    /// The revocation number under which the certificate was issued, or 0.
    #[must_use]
    pub(crate) fn revocation_number(&self) -> i64 {
        let number = |it: &X509Certificate<'_>| Some(certificate_number(it.raw_serial()));
        with_first_certificate(&self.certificate, number).unwrap_or_default()
    }

    fn has_key(&self, public_key: &[u8]) -> bool {
        KeyPair::from_pem(self.key.reveal()).is_ok_and(|key| key.public_key_raw() == public_key)
    }
}

impl CaSet {
    /// Parses the output of [`CaSet::certificates`] and [`CaSet::keys`]. Missing keys
    /// are attributed to the oldest CAs.
    ///
    /// # Errors
    ///
    /// Fails if the data is malformed.
    pub(crate) fn parse(certificates: &str, keys: &str) -> Result<Self, Error> {
        let (certificates, keys) = (blocks(certificates), blocks(keys));
        let lost = certificates.len().checked_sub(keys.len()).ok_or(Error::Malformed)?;
        let keys = std::iter::repeat_n(None, lost).chain(keys.into_iter().map(Some));
        let ca = |(certificate, key): (String, Option<String>)| {
            let fields = read(&certificate).ok_or(Error::Malformed)?;
            let key = key.map(Secret::new);
            Ok::<_, Error>(Ca { certificate, key, fields, chain: String::new() })
        };
        let all = certificates.into_iter().zip(keys).map(ca).collect::<Result<_, Error>>()?;
        Ok(Self { all, ..Self::default() })
    }

    #[must_use]
    pub(crate) fn with_lifetimes(self, lifetimes: Lifetimes) -> Self {
        Self { lifetimes, ..self }
    }

    #[must_use]
    pub(crate) fn with_organization(self, organization: Option<&'static str>) -> Self {
        Self { organization, ..self }
    }

    /// Splits a subject into common name and organization. `CN=app` is a complete subject.
    fn subject<'a>(&self, subject: &'a str) -> (&'a str, Option<&'static str>) {
        let complete = subject.strip_prefix("CN=").filter(|_| self.organization.is_some());
        complete.map_or((subject, self.organization), |name| (name, None))
    }

    /// Removes expired CAs, and adds a CA with the name prefix `name` if a successor is due or none
    /// can sign. Returns whether anything changed.
    ///
    /// # Errors
    ///
    /// Fails if signing fails.
    pub(crate) fn renew(&mut self, name: &str, now: i64) -> Result<bool, Error> {
        let count = self.all.len();
        self.all.retain(|ca| ca.fields.not_after > now);
        let renewal = CA_RENEWAL * self.lifetimes.ca.min(CA_VALIDITY) / CA_VALIDITY;
        let needs_successor = |last: &Ca| last.fields.not_after - now < renewal;
        if self.signers().next_back().is_none_or(needs_successor) {
            self.add(name, now)?;
            return Ok(true);
        }
        Ok(self.all.len() != count)
    }

    /// Creates a CA with the name prefix `name`.
    ///
    /// # Errors
    ///
    /// Fails if signing fails.
    pub(crate) fn add(&mut self, name: &str, now: i64) -> Result<(), Error> {
        // CAs with different keys must have different subjects.
        let name = format!("{name}-{}", random_text(&rand::random::<[u8; 8]>()));
        self.all.push(Ca::new(&name, now, self.lifetimes.ca)?);
        Ok(())
    }

    /// The PEM trust bundle of all CAs.
    #[must_use]
    pub(crate) fn certificates(&self) -> String {
        self.all.iter().map(|ca| ca.certificate.as_str()).collect()
    }

    #[must_use]
    pub(crate) fn keys(&self) -> Secret {
        let keys = self.all.iter().filter_map(|ca| Some(ca.key.as_ref()?.reveal()));
        Secret::new(keys.collect::<String>())
    }

    /// Issues a key and a certificate with the common name `subject`. Server certificates also list
    /// `hosts`.
    ///
    /// # Errors
    ///
    /// Fails if no CA has a key or signing fails.
    pub(crate) fn issue(
        &self,
        subject: &str,
        hosts: &[String],
        now: i64,
    ) -> Result<Identity, Error> {
        self.sign(CertificateParams::new(hosts.to_vec())?, subject, now)
    }

    /// Like [`Self::issue`], for a client certificate that carries its user's revocation `number`.
    pub(crate) fn issue_to_user(
        &self,
        subject: &str,
        number: i64,
        now: i64,
    ) -> Result<Identity, Error> {
        let mut params = CertificateParams::new(Vec::new())?;
        let serial = serial_number(number, rand::random());
        params.serial_number = Some(SerialNumber::from_slice(&serial));
        self.sign(params, subject, now)
    }

    /// A time after the expiry of every certificate that was issued until `issued`. The configured
    /// lifetime is no bound, because it may have been longer. No certificate outlives its CA.
    #[must_use]
    pub(crate) fn last_expiry(&self, issued: i64) -> i64 {
        let issuers = self.all.iter().filter(|ca| ca.fields.not_before <= issued);
        let ends = issuers.map(|ca| ca.fields.not_after);
        ends.fold(issued + self.lifetimes.certificate, i64::max) + DAY
    }

    fn sign(
        &self,
        mut params: CertificateParams,
        subject: &str,
        now: i64,
    ) -> Result<Identity, Error> {
        let signer = self.signer(now).ok_or(Error::NoSigningCa)?;
        let (name, organization) = self.subject(subject);
        params.distinguished_name = distinguished_name(name, organization);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if !params.subject_alt_names.is_empty() {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
        }
        params.use_authority_key_identifier_extension = true;
        set_validity(
            &mut params,
            now,
            signer.fields.not_after.min(now + self.lifetimes.certificate),
        );
        let key = new_key()?;
        let certificate = params.signed_by(&key, &signer.issuer()?)?;
        let key = Secret::new(key.serialize_pem());
        Ok(Identity { certificate: certificate.pem(), key })
    }

    /// Whether running nodes trust the current signer. Briefly false after all older CAs have lost
    /// their keys.
    #[must_use]
    pub(crate) fn is_signer_trusted(&self, now: i64) -> bool {
        match self.takeover {
            Some(Takeover::Started { known_at, .. }) => {
                now >= known_at || self.signers().count() > 1
            }
            Some(Takeover::Complete) | None => true,
        }
    }

    /// Whether a certificate can be kept: it matches the subject, hosts and key, its issuer is in
    /// use, and renewal is not due or would not extend it.
    #[must_use]
    pub(crate) fn is_current(
        &self,
        identity: &Identity,
        subject: &str,
        hosts: &[String],
        now: i64,
    ) -> bool {
        let is_active_issuer =
            |issuer: &str| self.in_use().iter().any(|ca| ca.fields.subject == issuer);
        let is_rotating = matches!(self.takeover, Some(Takeover::Started { .. }));
        let renewal = if is_rotating { RENEWAL_LATEST } else { RENEWAL };
        let renewal = renewal * self.lifetimes.certificate / CERTIFICATE_VALIDITY;
        let is_fresh = |ends: i64| {
            let is_last = |signer: &Ca| signer.fields.not_after <= ends;
            ends - now > renewal || ends > now && self.signer(now).is_some_and(is_last)
        };
        read(&identity.certificate).is_some_and(|fields| {
            (fields.subject.as_str(), fields.organization.as_deref()) == self.subject(subject)
                && fields.names == hosts
                && is_fresh(fields.not_after)
                && fields.not_after - fields.not_before <= self.lifetimes.certificate + DAY
                && is_active_issuer(&fields.issuer)
                && identity.has_key(&fields.public_key)
        })
    }

    /// Whether the newest CA issued the certificate.
    #[must_use]
    pub(crate) fn is_issued_by_newest(&self, identity: &Identity) -> bool {
        let issuer = read(&identity.certificate).map(|fields| fields.issuer);
        self.all.last().is_some_and(|newest| Some(&newest.fields.subject) == issuer.as_ref())
    }

    /// The expiry of the signing CA. Its successor takes over half a year earlier.
    #[must_use]
    pub(crate) fn expires(&self, now: i64) -> Option<Timestamp> {
        Timestamp::from_second(self.signer(now)?.fields.not_after).ok()
    }

    /// When the next CA, if any, starts signing. Peers must trust it by then.
    #[must_use]
    pub(crate) fn next_signer_at(&self, now: i64) -> Option<Timestamp> {
        let rotation = match self.takeover {
            Some(Takeover::Started { signs_at, .. }) => Some(signs_at),
            Some(Takeover::Complete) | None => None,
        };
        let signer = self.signer(now)?;
        let later = self.signers().skip_while(|it| !std::ptr::eq(*it, signer)).skip(1);
        let scheduled = later.map(|next| next.signs_after(signer));
        Timestamp::from_second(scheduled.chain(rotation).min()?).ok()
    }

    /// The newest CA whose distribution period is over.
    fn signer(&self, now: i64) -> Option<&Ca> {
        self.signers()
            .reduce(|before, next| if now >= next.signs_after(before) { next } else { before })
    }

    /// The CAs that can sign.
    fn signers(&self) -> impl DoubleEndedIterator<Item = &Ca> {
        self.in_use().iter().filter(|ca| ca.key.is_some())
    }

    /// The CAs whose certificates need not be reissued.
    fn in_use(&self) -> &[Ca] {
        match self.takeover {
            Some(Takeover::Complete) => &self.all[self.newest()..],
            Some(Takeover::Started { .. }) | None => &self.all,
        }
    }

    /// The index of the newest CA.
    fn newest(&self) -> usize {
        self.all.len().saturating_sub(1)
    }
}

impl Ca {
    fn new(name: &str, now: i64, validity: i64) -> Result<Self, Error> {
        let key = new_key()?;
        let mut params = ca_params(name)?;
        set_validity(&mut params, now, now + validity);
        let certificate = params.self_signed(&key)?.pem();
        let fields = read(&certificate).ok_or(Error::Malformed)?;
        let key = Some(Secret::new(key.serialize_pem()));
        Ok(Self { certificate, key, fields, chain: String::new() })
    }

    /// When this CA takes over signing from `before`. A CA created late, after operator downtime,
    /// gets a shorter distribution period so that it signs before the older CA expires.
    fn signs_after(&self, before: &Self) -> i64 {
        let begins = self.fields.not_before;
        begins + CA_DISTRIBUTION.min((before.fields.not_after - begins) * 2 / 3)
    }

    fn issuer(&self) -> Result<Issuer<'static, KeyPair>, Error> {
        let key = self.key.as_ref().ok_or(Error::NoSigningCa)?;
        let key = KeyPair::from_pem(key.reveal())?;
        Ok(Issuer::new(self.params()?, key))
    }
}

/// P-256 has faster handshakes than the library's default.
fn new_key() -> Result<KeyPair, Error> {
    Ok(KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?)
}

fn ca_params(name: &str) -> Result<CertificateParams, Error> {
    let mut params = CertificateParams::new(Vec::new())?;
    params.distinguished_name = distinguished_name(name, None);
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(params)
}

fn distinguished_name(name: &str, organization: Option<&str>) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    if let Some(organization) = organization {
        distinguished.push(DnType::OrganizationName, organization);
    }
    distinguished.push(DnType::CommonName, name);
    distinguished
}

/// Sets the validity from the day before `from`, to allow for clock skew, to the day of `until`.
fn set_validity(params: &mut CertificateParams, from: i64, until: i64) {
    let midnight = |second: i64| {
        let time = Timestamp::from_second(second).unwrap_or(Timestamp::UNIX_EPOCH);
        let date = time.to_zoned(TimeZone::UTC).date();
        date_time_ymd(date.year().into(), date.month().unsigned_abs(), date.day().unsigned_abs())
    };
    params.not_before = midnight(from - DAY);
    params.not_after = midnight(until);
}

/// The hosts and validity period of a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CertificateSummary {
    /// Subject alternative names.
    pub hosts: Vec<String>,
    /// Start of the validity period.
    pub not_before: i64,
    /// End of the validity period.
    pub not_after: i64,
}

impl CertificateSummary {
    /// Whether the certificate expires within `notice` seconds, capped at a quarter of its
    /// lifetime.
    #[must_use]
    pub(crate) fn expires_soon(&self, notice: i64, now: i64) -> bool {
        let notice = notice.min((self.not_after - self.not_before) / 4);
        (0..notice).contains(&(self.not_after - now))
    }
}

/// Parses the first certificate in PEM text, even if it has no common name.
#[must_use]
pub(crate) fn summarize(text: &str) -> Option<CertificateSummary> {
    with_first_certificate(text, |certificate| {
        let validity = certificate.validity();
        let (begins, ends) = (validity.not_before.timestamp(), validity.not_after.timestamp());
        Some(CertificateSummary {
            hosts: hosts_of(certificate)?,
            not_before: begins,
            not_after: ends,
        })
    })
}

/// Reads the first certificate of a PEM text.
fn read(text: &str) -> Option<CertificateFields> {
    let common_name = |name: &X509Name<'_>| {
        let found = name.iter_common_name().next()?;
        found.as_str().ok().map(str::to_owned)
    };
    with_first_certificate(text, |certificate| {
        let organization = certificate.subject().iter_organization().next();
        Some(CertificateFields {
            subject: common_name(certificate.subject())?,
            organization: organization.and_then(|it| it.as_str().ok()).map(str::to_owned),
            issuer: common_name(certificate.issuer())?,
            names: hosts_of(certificate)?,
            public_key: certificate.public_key().subject_public_key.data.to_vec(),
            not_before: certificate.validity().not_before.timestamp(),
            not_after: certificate.validity().not_after.timestamp(),
        })
    })
}

/// Applies `inspect` to the first certificate in PEM text.
fn with_first_certificate<T>(
    text: &str,
    inspect: impl FnOnce(&X509Certificate<'_>) -> Option<T>,
) -> Option<T> {
    let is_certificate = |block: &String| block.contains("-----BEGIN CERTIFICATE-----");
    let certificate = blocks(text).into_iter().find(is_certificate)?;
    let (_, pem) = parse_x509_pem(certificate.as_bytes()).ok()?;
    let parsed = pem.parse_x509().ok()?;
    inspect(&parsed)
}

fn hosts_of(certificate: &X509Certificate<'_>) -> Option<Vec<String>> {
    let hosts = certificate.subject_alternative_name().ok()?;
    let hosts = hosts.iter().flat_map(|hosts| &hosts.value.general_names);
    let hosts = hosts.filter_map(|host| match host {
        GeneralName::DNSName(host) => Some((*host).to_owned()),
        GeneralName::IPAddress(address) => address_of(address),
        _ => None,
    });
    Some(hosts.collect())
}

fn address_of(bytes: &[u8]) -> Option<String> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    let address = v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from));
    address.ok().map(|address| address.to_string())
}

/// Splits PEM text into its blocks.
fn blocks(text: &str) -> Vec<String> {
    let (mut blocks, mut block) = (Vec::new(), String::new());
    for line in text.lines() {
        block.push_str(line);
        block.push('\n');
        if line.starts_with("-----END ") {
            blocks.push(std::mem::take(&mut block));
        }
    }
    blocks
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: i64 = 1_800_000_000;

    #[test]
    fn applies_custom_lifetimes() {
        let mut cas = CaSet::default().with_lifetimes(Lifetimes::from_days(None, Some(500)));
        cas.renew("ca", START).unwrap();
        let long = cas.issue("user", &[], START).unwrap();
        let mut cas = cas.with_lifetimes(Lifetimes::from_days(Some(30), Some(500)));
        assert!(!cas.is_current(&long, "user", &[], START));
        let short = cas.issue("user", &[], START).unwrap();
        assert_eq!(short.expires().unwrap().as_second() / DAY, START / DAY + 30);
        assert_eq!(
            [19, 21].map(|day| cas.is_current(&short, "user", &[], START + day * DAY)),
            [true, false]
        );
        assert_eq!(
            [399, 401].map(|day| cas.renew("ca", START + day * DAY).unwrap()),
            [false, true]
        );
    }

    fn cas() -> CaSet {
        let mut cas = CaSet::default();
        assert!(cas.renew("events-clients", START).unwrap());
        cas
    }

    #[test]
    fn keys_are_p256() {
        let cas = cas();
        for key in [cas.keys(), cas.issue("user", &[], START).unwrap().key] {
            let key = KeyPair::from_pem(key.reveal()).unwrap();
            assert_eq!(key.algorithm(), &rcgen::PKCS_ECDSA_P256_SHA256);
        }
    }

    #[test]
    fn stored_cas_round_trip() {
        let first = cas();
        let second = CaSet::parse(&first.certificates(), first.keys().reveal()).unwrap();
        assert_eq!(second.certificates(), first.certificates());
        let hosts = ["*.events-brokers.kafka.svc", "172.18.0.3", "fd00::3"].map(str::to_owned);
        let node = second.issue("events-node", &hosts, START).unwrap();
        let is_current = |subject: &str, hosts: &[String], days: i64| {
            first.is_current(&node, subject, hosts, START + days * DAY)
        };
        assert!(is_current("events-node", &hosts, 0));
        assert!(is_current("events-node", &hosts, 200));
        assert!(!is_current("events-node", &hosts, 300), "renewal is due");
        assert!(!is_current("other", &hosts, 0) && !is_current("events-node", &[], 0));
        assert!(!cas().is_current(&node, "events-node", &hosts, START));
        let text = format!("{}{}", node.key.reveal(), node.certificate);
        let read = Identity::parse(&text).unwrap();
        assert_eq!(read.hosts(), hosts);
        assert!(first.is_current(&read, "events-node", &hosts, START));
        let key = second.issue("events-node", &hosts, START).unwrap().key;
        assert!(!first.is_current(&Identity { key, ..read }, "events-node", &hosts, START));
        assert!(CaSet::parse("", first.keys().reveal()).is_err());
    }

    #[test]
    fn ca_with_lost_key_stays_trusted() {
        let first = cas();
        let old = first.issue("events-node", &[], START).unwrap();
        let mut second = CaSet::parse(&first.certificates(), "").unwrap();
        assert!(second.issue("events-node", &[], START).is_err());
        assert!(second.renew("events-nodes", START + DAY).unwrap(), "a new CA is created");
        let new = second.issue("events-node", &[], START + DAY).unwrap();
        let third = CaSet::parse(&second.certificates(), second.keys().reveal()).unwrap();
        for identity in [&old, &new] {
            assert!(third.is_current(identity, "events-node", &[], START + DAY));
        }
        assert!(!first.is_current(&new, "events-node", &[], START + DAY));
        assert!(!second.renew("events-nodes", START + 2 * DAY).unwrap());
        assert!(third.issue("events-node", &[], START + 2 * DAY).is_ok());
    }

    #[test]
    fn trusts_successor_ca_before_it_signs() {
        let mut all = cas();
        let first = all.certificates();
        let issuer = |all: &CaSet, now: i64| {
            read(&all.issue("app", &[], now).unwrap().certificate).unwrap().issuer
        };
        let old = issuer(&all, START);
        let (mut signed_by_new, mut announced) = (None, None);
        // Reconcile once a week.
        for time in (0..6 * 365).step_by(7).map(|day| START + day * DAY) {
            all.renew("events-clients", time).unwrap();
            let signer = issuer(&all, time);
            assert!(all.all.iter().any(|ca| ca.fields.subject == signer));
            let left = all.expires(time).unwrap().as_second() - time;
            assert!(left > 90 * DAY, "the alert KafkaCertificateExpires would fire");
            if signer != old && signed_by_new.is_none() {
                signed_by_new = Some(time);
                assert!(all.certificates().starts_with(&first), "both are trusted");
                assert_eq!(all.next_signer_at(time), None);
            }
            if signed_by_new.is_none() {
                let date = all.next_signer_at(time);
                assert_eq!(date.is_some(), all.all.len() == 2);
                assert!(announced.is_none() || announced == date, "the date stays");
                announced = date;
            }
        }
        let signed_by_new = signed_by_new.unwrap();
        let late = signed_by_new - announced.unwrap().as_second();
        assert!((0..7 * DAY).contains(&late), "signing starts on the announced day");
        let successor = &all.all[0];
        assert!(signed_by_new - successor.fields.not_before >= CA_DISTRIBUTION);
        assert!(!all.certificates().contains(&first), "the old CA has expired");
    }

    #[test]
    fn late_successor_signs_before_old_ca_expires() {
        let mut all = cas();
        let end = all.all[0].fields.not_after;
        let restarted_at = end - 90 * DAY;
        assert!(all.renew("events-clients", restarted_at).unwrap());
        let first = all.issue("app", &[], restarted_at).unwrap();
        assert!(first.expires().unwrap().as_second() <= end, "the successor is not trusted yet");
        assert!(
            all.is_current(&first, "app", &[], restarted_at + DAY),
            "renewal would not extend it"
        );
        assert!(!all.is_current(&first, "app", &[], end));
        let late = end - 20 * DAY;
        assert!(!all.renew("events-clients", late).unwrap());
        assert!(!all.is_current(&first, "app", &[], late));
        let second = all.issue("app", &[], late).unwrap();
        assert!(second.expires().unwrap().as_second() > end);
        assert!(all.is_current(&second, "app", &[], late));
    }

    #[test]
    fn keys_are_not_shown() {
        let all = cas();
        assert!(!format!("{all:?}").contains("PRIVATE"), "{all:?}");
    }
}
