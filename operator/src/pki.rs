//! Certificate authorities, and what they vouch for. Times are seconds since 1970.
//!
//! An authority gets a successor long before it ends. For half a year everybody only learns to
//! trust the successor, and then it begins to sign. So no client and no node meets a certificate
//! that it does not trust yet. A [`Replacement`] does the same within three weeks, and then nobody
//! trusts the old authority any more.

mod chain;
mod parent_ca;
mod rotation;

pub(crate) use chain::{ChainError, verify_server};
pub(crate) use parent_ca::{Parent, Unfit};
pub(crate) use rotation::Replacement;

use std::net::IpAddr;

use barnabas_security::sasl::{Secret, random_text};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, date_time_ymd,
};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::pem::parse_x509_pem;
use x509_parser::x509::X509Name;

/// In seconds.
pub(crate) const DAY: i64 = 24 * 60 * 60;
/// How long an authority lasts.
const AUTHORITY: i64 = 5 * 365 * DAY;
/// How long before its end it gets a successor.
const SUCCESSION: i64 = 365 * DAY;
/// How long a successor is trusted before it signs.
const INTRODUCTION: i64 = 180 * DAY;
/// How long a certificate lasts.
const CERTIFICATE: i64 = 365 * DAY;
/// How long before its end it is replaced.
const RENEWAL: i64 = 120 * DAY;
/// The same while the newest authority is to replace the others and does not sign yet: all
/// certificates are replaced once it does.
const RENEWAL_LATEST: i64 = 30 * DAY;

/// Why there is no certificate.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Error {
    /// What was stored is none of what the operator stores.
    #[error("the certificates or keys of an authority are malformed")]
    Malformed,
    /// There is nobody to sign.
    #[error("there is no authority")]
    NoAuthority,
    /// The library refuses.
    #[error("{0}")]
    Sign(#[from] rcgen::Error),
}

/// A certificate with its key, both as PEM.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    pub certificate: String,
    pub key: Secret,
}

/// Authorities for one purpose, the oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct Authorities {
    all: Vec<Authority>,
    takeover: Option<Takeover>,
}

/// How far the newest authority is that replaces all others before their time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Takeover {
    /// The others go on to sign, if they have their keys. Nodes that run trust the newest one from
    /// `known_at` on. It signs alone from `signs_at` on, if nothing holds that up.
    Begun { known_at: i64, signs_at: i64 },
    /// Only the newest one signs. What the others signed is trusted, and is to be replaced.
    Complete,
}

#[derive(Clone, Debug)]
struct Authority {
    certificate: String,
    /// None of one whose key is lost: it is still trusted, and signs nothing.
    key: Option<Secret>,
    facts: Facts,
    /// What leads from here to an authority of somebody else, if there is one: a second certificate
    /// for the same name and key, and those of the [`Parent`].
    chain: String,
}

/// What a certificate says.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Facts {
    subject: String,
    issuer: String,
    names: Vec<String>,
    public_key: Vec<u8>,
    begins: i64,
    ends: i64,
}

impl Identity {
    /// Takes a text apart that has the key first, and the certificate after it.
    #[must_use]
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut blocks = blocks(text).into_iter();
        let key = Secret::new(blocks.next()?);
        Some(Self { certificate: blocks.collect(), key })
    }

    /// When the certificate ends.
    #[must_use]
    pub(crate) fn expires(&self) -> Option<Timestamp> {
        Timestamp::from_second(read(&self.certificate)?.ends).ok()
    }

    /// The hosts that the certificate is for.
    #[must_use]
    pub(crate) fn hosts(&self) -> Vec<String> {
        read(&self.certificate).map(|facts| facts.names).unwrap_or_default()
    }

    fn has_key(&self, public_key: &[u8]) -> bool {
        KeyPair::from_pem(self.key.reveal()).is_ok_and(|key| key.public_key_raw() == public_key)
    }
}

impl Authorities {
    /// Authorities as [`Authorities::certificates`] and [`Authorities::keys`] wrote them. If there
    /// are fewer keys than certificates, those of the oldest are lost.
    ///
    /// # Errors
    /// [`Error::Malformed`].
    pub(crate) fn parse(certificates: &str, keys: &str) -> Result<Self, Error> {
        let (certificates, keys) = (blocks(certificates), blocks(keys));
        let lost = certificates.len().checked_sub(keys.len()).ok_or(Error::Malformed)?;
        let keys = std::iter::repeat_n(None, lost).chain(keys.into_iter().map(Some));
        let authority = |(certificate, key): (String, Option<String>)| {
            let facts = read(&certificate).ok_or(Error::Malformed)?;
            let key = key.map(Secret::new);
            Ok::<_, Error>(Authority { certificate, key, facts, chain: String::new() })
        };
        let all =
            certificates.into_iter().zip(keys).map(authority).collect::<Result<_, Error>>()?;
        Ok(Self { all, takeover: None })
    }

    /// Forgets authorities that have ended, and makes a new one in time, or when no other can sign.
    /// Its name begins with `name`. Answers whether anything changed.
    ///
    /// # Errors
    /// [`Error::Sign`].
    pub(crate) fn renew(&mut self, name: &str, now: i64) -> Result<bool, Error> {
        let count = self.all.len();
        self.all.retain(|authority| authority.facts.ends > now);
        let is_late = |last: &Authority| last.facts.ends - now < SUCCESSION;
        if self.signers().next_back().is_none_or(is_late) {
            self.add(name, now)?;
            return Ok(true);
        }
        Ok(self.all.len() != count)
    }

    /// Makes a new authority. Its name begins with `name`.
    ///
    /// # Errors
    /// [`Error::Sign`].
    pub(crate) fn add(&mut self, name: &str, now: i64) -> Result<(), Error> {
        // Nobody must take it for another authority with other keys.
        let name = format!("{name}-{}", random_text(&rand::random::<[u8; 8]>()));
        self.all.push(Authority::new(&name, now)?);
        Ok(())
    }

    /// The certificates of all authorities: whom to trust.
    #[must_use]
    pub(crate) fn certificates(&self) -> String {
        self.all.iter().map(|authority| authority.certificate.as_str()).collect()
    }

    #[must_use]
    pub(crate) fn keys(&self) -> Secret {
        let keys = self.all.iter().filter_map(|authority| Some(authority.key.as_ref()?.reveal()));
        Secret::new(keys.collect::<String>())
    }

    /// A new key, with a certificate for `subject` (a common name), and for hosts if it is for a
    /// server.
    ///
    /// # Errors
    /// There is no authority, or the library refuses.
    pub(crate) fn issue(
        &self,
        subject: &str,
        hosts: &[String],
        now: i64,
    ) -> Result<Identity, Error> {
        let signer = self.signer(now).ok_or(Error::NoAuthority)?;
        let mut params = CertificateParams::new(hosts.to_vec())?;
        params.distinguished_name = common_name(subject);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if !hosts.is_empty() {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
        }
        params.use_authority_key_identifier_extension = true;
        limit(&mut params, now, signer.facts.ends.min(now + CERTIFICATE));
        let key = KeyPair::generate()?;
        let certificate = params.signed_by(&key, &signer.issuer()?)?;
        let key = Secret::new(key.serialize_pem());
        Ok(Identity { certificate: certificate.pem(), key })
    }

    /// Whether nodes that run trust what is signed now. They do not yet if the keys of all other
    /// authorities have just been lost.
    #[must_use]
    pub(crate) fn is_known(&self, now: i64) -> bool {
        match self.takeover {
            Some(Takeover::Begun { known_at, .. }) => now >= known_at || self.signers().count() > 1,
            Some(Takeover::Complete) | None => true,
        }
    }

    /// Whether a certificate is for this subject and these hosts, fits its key, need not be signed
    /// by another authority, and lasts for a while, or at least as long as a new one could.
    #[must_use]
    pub(crate) fn vouch_for(
        &self,
        own: &Identity,
        subject: &str,
        hosts: &[String],
        now: i64,
    ) -> bool {
        let is_good =
            |issuer: &str| self.in_use().iter().any(|authority| authority.facts.subject == issuer);
        let has_begun = matches!(self.takeover, Some(Takeover::Begun { .. }));
        let renewal = if has_begun { RENEWAL_LATEST } else { RENEWAL };
        let lasts = |ends: i64| {
            let is_last = |signer: &Authority| signer.facts.ends <= ends;
            ends - now > renewal || ends > now && self.signer(now).is_some_and(is_last)
        };
        read(&own.certificate).is_some_and(|facts| {
            facts.subject == subject
                && facts.names == hosts
                && lasts(facts.ends)
                && is_good(&facts.issuer)
                && own.has_key(&facts.public_key)
        })
    }

    /// Whether the newest authority signed a certificate.
    #[must_use]
    pub(crate) fn is_of_newest(&self, own: &Identity) -> bool {
        let issuer = read(&own.certificate).map(|facts| facts.issuer);
        self.all.last().is_some_and(|newest| Some(&newest.facts.subject) == issuer.as_ref())
    }

    /// When the authority ends that signs now. Another one signs half a year before.
    #[must_use]
    pub(crate) fn ends(&self, now: i64) -> Option<Timestamp> {
        Timestamp::from_second(self.signer(now)?.facts.ends).ok()
    }

    /// When another authority begins to sign, if there is one that does not yet. Whoever is to
    /// accept what it signs has to trust it by then.
    #[must_use]
    pub(crate) fn succession(&self, now: i64) -> Option<Timestamp> {
        let asked = match self.takeover {
            Some(Takeover::Begun { signs_at, .. }) => Some(signs_at),
            Some(Takeover::Complete) | None => None,
        };
        let signer = self.signer(now)?;
        let later = self.signers().skip_while(|it| !std::ptr::eq(*it, signer)).skip(1);
        let in_time = later.map(|next| next.signs_after(signer));
        Timestamp::from_second(in_time.chain(asked).min()?).ok()
    }

    /// The newest authority that everybody has had time to trust.
    fn signer(&self, now: i64) -> Option<&Authority> {
        self.signers()
            .reduce(|before, next| if now >= next.signs_after(before) { next } else { before })
    }

    /// The authorities that can sign.
    fn signers(&self) -> impl DoubleEndedIterator<Item = &Authority> {
        self.in_use().iter().filter(|authority| authority.key.is_some())
    }

    /// The authorities whose certificates need not be replaced.
    fn in_use(&self) -> &[Authority] {
        match self.takeover {
            Some(Takeover::Complete) => &self.all[self.newest()..],
            Some(Takeover::Begun { .. }) | None => &self.all,
        }
    }

    /// The place of the newest authority.
    fn newest(&self) -> usize {
        self.all.len().saturating_sub(1)
    }
}

impl Authority {
    fn new(name: &str, now: i64) -> Result<Self, Error> {
        let key = KeyPair::generate()?;
        let mut params = authority_params(name)?;
        limit(&mut params, now, now + AUTHORITY);
        let certificate = params.self_signed(&key)?.pem();
        let facts = read(&certificate).ok_or(Error::Malformed)?;
        let key = Some(Secret::new(key.serialize_pem()));
        Ok(Self { certificate, key, facts, chain: String::new() })
    }

    /// When it begins to sign in place of an older one. If it was made late, since there was no
    /// operator, people get less time to trust it: it has to sign before the older one ends.
    fn signs_after(&self, before: &Self) -> i64 {
        let begins = self.facts.begins;
        begins + INTRODUCTION.min((before.facts.ends - begins) * 2 / 3)
    }

    fn issuer(&self) -> Result<Issuer<'static, KeyPair>, Error> {
        let key = self.key.as_ref().ok_or(Error::NoAuthority)?;
        let key = KeyPair::from_pem(key.reveal())?;
        Ok(Issuer::new(authority_params(&self.facts.subject)?, key))
    }
}

fn authority_params(name: &str) -> Result<CertificateParams, Error> {
    let mut params = CertificateParams::new(Vec::new())?;
    params.distinguished_name = common_name(name);
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(params)
}

fn common_name(name: &str) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name);
    distinguished
}

/// Makes a certificate valid from the day before `from`, since clocks differ, to the day of
/// `until`.
fn limit(params: &mut CertificateParams, from: i64, until: i64) {
    let midnight = |second: i64| {
        let time = Timestamp::from_second(second).unwrap_or(Timestamp::UNIX_EPOCH);
        let date = time.to_zoned(TimeZone::UTC).date();
        date_time_ymd(date.year().into(), date.month().unsigned_abs(), date.day().unsigned_abs())
    };
    params.not_before = midnight(from - DAY);
    params.not_after = midnight(until);
}

/// What programs look at in a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Outline {
    /// The hosts that it is for.
    pub hosts: Vec<String>,
    /// When it begins.
    pub begins: i64,
    /// When it ends.
    pub ends: i64,
}

impl Outline {
    /// Whether it ends within `notice` seconds. If it lasts for a short time only, it may be
    /// replaced later: until a quarter of its time is left.
    #[must_use]
    pub(crate) fn ends_soon(&self, notice: i64, now: i64) -> bool {
        let notice = notice.min((self.ends - self.begins) / 4);
        (0..notice).contains(&(self.ends - now))
    }
}

/// Reads the first certificate of a PEM text, also one that names no owner.
#[must_use]
pub(crate) fn outline(text: &str) -> Option<Outline> {
    first(text, |certificate| {
        let validity = certificate.validity();
        let (begins, ends) = (validity.not_before.timestamp(), validity.not_after.timestamp());
        Some(Outline { hosts: hosts_of(certificate)?, begins, ends })
    })
}

/// Reads the first certificate of a PEM text.
fn read(text: &str) -> Option<Facts> {
    let common_name = |name: &X509Name<'_>| {
        let found = name.iter_common_name().next()?;
        found.as_str().ok().map(str::to_owned)
    };
    first(text, |certificate| {
        Some(Facts {
            subject: common_name(certificate.subject())?,
            issuer: common_name(certificate.issuer())?,
            names: hosts_of(certificate)?,
            public_key: certificate.public_key().subject_public_key.data.to_vec(),
            begins: certificate.validity().not_before.timestamp(),
            ends: certificate.validity().not_after.timestamp(),
        })
    })
}

/// Looks at the first certificate of a PEM text.
fn first<T>(text: &str, look: impl FnOnce(&X509Certificate<'_>) -> Option<T>) -> Option<T> {
    let is_certificate = |block: &String| block.contains("-----BEGIN CERTIFICATE-----");
    let certificate = blocks(text).into_iter().find(is_certificate)?;
    let (_, pem) = parse_x509_pem(certificate.as_bytes()).ok()?;
    let parsed = pem.parse_x509().ok()?;
    look(&parsed)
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

/// The objects of a PEM text, each as PEM.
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

    const BEGUN: i64 = 1_800_000_000;

    fn authorities() -> Authorities {
        let mut authorities = Authorities::default();
        assert!(authorities.renew("events-clients", BEGUN).unwrap());
        authorities
    }

    #[test]
    fn what_is_stored_is_read_back_and_signs_as_before() {
        let first = authorities();
        let second = Authorities::parse(&first.certificates(), first.keys().reveal()).unwrap();
        assert_eq!(second.certificates(), first.certificates());
        let hosts = ["*.events-brokers.kafka.svc", "172.18.0.3", "fd00::3"].map(str::to_owned);
        let node = second.issue("events-node", &hosts, BEGUN).unwrap();
        let is_vouched_for = |subject: &str, hosts: &[String], days: i64| {
            first.vouch_for(&node, subject, hosts, BEGUN + days * DAY)
        };
        assert!(is_vouched_for("events-node", &hosts, 0));
        assert!(is_vouched_for("events-node", &hosts, 200));
        assert!(!is_vouched_for("events-node", &hosts, 300), "it is replaced in time");
        assert!(!is_vouched_for("other", &hosts, 0) && !is_vouched_for("events-node", &[], 0));
        assert!(!authorities().vouch_for(&node, "events-node", &hosts, BEGUN));
        let text = format!("{}{}", node.key.reveal(), node.certificate);
        let read = Identity::parse(&text).unwrap();
        assert_eq!(read.hosts(), hosts);
        assert!(first.vouch_for(&read, "events-node", &hosts, BEGUN));
        let key = second.issue("events-node", &hosts, BEGUN).unwrap().key;
        assert!(!first.vouch_for(&Identity { key, ..read }, "events-node", &hosts, BEGUN));
        assert!(Authorities::parse("", first.keys().reveal()).is_err());
    }

    #[test]
    fn whoever_loses_the_keys_still_trusts_what_they_signed() {
        let first = authorities();
        let old = first.issue("events-node", &[], BEGUN).unwrap();
        let mut second = Authorities::parse(&first.certificates(), "").unwrap();
        assert!(second.issue("events-node", &[], BEGUN).is_err());
        assert!(second.renew("events-nodes", BEGUN + DAY).unwrap(), "a new one signs from now on");
        let new = second.issue("events-node", &[], BEGUN + DAY).unwrap();
        let third = Authorities::parse(&second.certificates(), second.keys().reveal()).unwrap();
        for own in [&old, &new] {
            assert!(third.vouch_for(own, "events-node", &[], BEGUN + DAY));
        }
        assert!(!first.vouch_for(&new, "events-node", &[], BEGUN + DAY));
        assert!(!second.renew("events-nodes", BEGUN + 2 * DAY).unwrap());
        assert!(third.issue("events-node", &[], BEGUN + 2 * DAY).is_ok());
    }

    #[test]
    fn a_successor_is_trusted_for_long_before_it_signs() {
        let mut all = authorities();
        let first = all.certificates();
        let issuer = |all: &Authorities, now: i64| {
            read(&all.issue("app", &[], now).unwrap().certificate).unwrap().issuer
        };
        let old = issuer(&all, BEGUN);
        let (mut signed_by_new, mut announced) = (None, None);
        // An operator that looks once a week.
        for time in (0..6 * 365).step_by(7).map(|day| BEGUN + day * DAY) {
            all.renew("events-clients", time).unwrap();
            let signer = issuer(&all, time);
            assert!(all.all.iter().any(|authority| authority.facts.subject == signer));
            let left = all.ends(time).unwrap().as_second() - time;
            assert!(left > 90 * DAY, "the alert KafkaCertificateExpires would fire");
            if signer != old && signed_by_new.is_none() {
                signed_by_new = Some(time);
                assert!(all.certificates().starts_with(&first), "both are trusted");
                assert_eq!(all.succession(time), None);
            }
            if signed_by_new.is_none() {
                let date = all.succession(time);
                assert_eq!(date.is_some(), all.all.len() == 2);
                assert!(announced.is_none() || announced == date, "the date stays");
                announced = date;
            }
        }
        let signed_by_new = signed_by_new.unwrap();
        let late = signed_by_new - announced.unwrap().as_second();
        assert!((0..7 * DAY).contains(&late), "it signs from the day on that was announced");
        let successor = &all.all[0];
        assert!(signed_by_new - successor.facts.begins >= INTRODUCTION);
        assert!(!all.certificates().contains(&first), "the old one has ended");
    }

    #[test]
    fn an_operator_that_was_away_for_long_lets_the_successor_sign_in_time() {
        let mut all = authorities();
        let end = all.all[0].facts.ends;
        let back = end - 90 * DAY;
        assert!(all.renew("events-clients", back).unwrap());
        let first = all.issue("app", &[], back).unwrap();
        assert!(first.expires().unwrap().as_second() <= end, "nobody trusts the successor yet");
        assert!(all.vouch_for(&first, "app", &[], back + DAY), "a new one would last no longer");
        assert!(!all.vouch_for(&first, "app", &[], end));
        let late = end - 20 * DAY;
        assert!(!all.renew("events-clients", late).unwrap());
        assert!(!all.vouch_for(&first, "app", &[], late));
        let second = all.issue("app", &[], late).unwrap();
        assert!(second.expires().unwrap().as_second() > end);
        assert!(all.vouch_for(&second, "app", &[], late));
    }

    #[test]
    fn keys_are_not_shown() {
        let all = authorities();
        assert!(!format!("{all:?}").contains("PRIVATE"), "{all:?}");
    }
}
