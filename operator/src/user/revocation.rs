//! The records and rules of revocations. No I/O. Times are Unix milliseconds.

use barnabas_crds::KafkaUser;
use barnabas_crds::user::{AuthenticationType, RevocationStatus};
use barnabas_metadata::revocation::Revocation;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::ledger::{Entry, Recorded};
use super::step::UserStep;
use super::validate::User;
use crate::managed::ManagedResource;
use crate::pki::{CaSet, DAY, Identity};
use crate::reason::Reason;

const DAY_MS: i64 = DAY * 1000;
/// The number of revoked names at which a tenant's namespace gets no users with other names.
pub(super) const TENANT_RECORDS_MAX: usize = 1000;
/// The same for the cluster's namespace.
const OWN_RECORDS_MAX: usize = 20_000;

/// Why a user's credentials are revoked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The resource has given up the user, and no other waits for it.
    Released,
    /// `authentication.revoke` was raised.
    Requested,
    /// The type is no longer `tls`.
    TypeChanged,
}

/// The revocations of one user name.
///
/// Persisted as JSON: the serialized field names must not change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Record {
    /// The namespace whose limit the record counts against.
    #[serde(rename = "namespace")]
    pub namespace: String,
    #[serde(rename = "number")]
    number: i64,
    #[serde(rename = "certificates")]
    certificates: i64,
    #[serde(rename = "expiresMs")]
    expires_ms: i64,
    /// Whether a controller has accepted the revocation. A restore can still lose it.
    #[serde(rename = "isStored")]
    pub is_stored: bool,
    /// The UID of the resource whose release is revoked, until the user is granted again.
    #[serde(rename = "releasedBy", skip_serializing_if = "Option::is_none")]
    pub released_by: Option<String>,
    /// The number of the last [`Cause::Requested`] since the user was granted.
    #[serde(rename = "requested", skip_serializing_if = "Option::is_none")]
    requested: Option<i64>,
    /// Whether all brokers have confirmed `requested`.
    #[serde(rename = "isConfirmed", skip_serializing_if = "std::ops::Not::not")]
    pub is_confirmed: bool,
}

impl Recorded for Record {
    const KIND: &str = "revocations";

    fn merge(mut self, stored: &Self) -> Self {
        self.add(stored.revocation());
        self
    }
}

impl Record {
    #[must_use]
    pub(super) fn revocation(&self) -> Revocation {
        let Self { number, certificates, expires_ms, .. } = *self;
        Revocation { number, certificates, expires_ms }
    }

    /// Extends the record, which then has to be stored again.
    pub(super) fn add(&mut self, other: Revocation) {
        let Revocation { number, certificates, expires_ms } = self.revocation().merge(other);
        (self.number, self.certificates, self.expires_ms) = (number, certificates, expires_ms);
        self.is_stored = false;
    }

    /// Revokes all that the resource `uid` has issued. `stored` is the brokers' number, and
    /// `issuer` is set if the user may have a certificate.
    pub(super) fn raise(
        &mut self,
        (cause, uid): (Cause, &str),
        stored: i64,
        issuer: Option<&CaSet>,
        now: i64,
    ) {
        let number = Revocation::next_number(self.number.max(stored), now);
        let connections = Revocation { number, certificates: 0, expires_ms: now + DAY_MS };
        self.add(issuer.map_or(connections, |issuer| of_certificates(number, issuer)));
        match cause {
            Cause::Released => (self.released_by, self.requested) = (Some(uid.to_owned()), None),
            Cause::Requested => (self.requested, self.is_confirmed) = (Some(number), false),
            Cause::TypeChanged => {}
        }
    }

    #[must_use]
    pub(super) fn awaits_brokers(&self) -> bool {
        self.requested.is_some() && !self.is_confirmed
    }

    /// Whether a broker that has applied `found` enforces the record.
    #[must_use]
    pub(super) fn is_enforced_by(&self, found: Option<&Revocation>) -> bool {
        found.is_some_and(|found| found.covers(&Revocation { expires_ms: 0, ..self.revocation() }))
    }

    /// Whether the record has done its work. `has_resource` is whether a status can still show it.
    #[must_use]
    pub(super) fn is_expired(&self, has_resource: bool, now: i64) -> bool {
        self.expires_ms <= now && self.is_stored && !(has_resource && self.awaits_brokers())
    }

    /// `status.revocation`, if the resource has requested one.
    #[must_use]
    pub(super) fn progress(&self, unconfirmed_brokers: Vec<i32>) -> Option<RevocationStatus> {
        Some(RevocationStatus { time: time(self.requested?), unconfirmed_brokers })
    }
}

/// Rejects the certificates below `number`, for as long as one of them can be valid.
#[must_use]
pub(super) fn of_certificates(number: i64, issuer: &CaSet) -> Revocation {
    Revocation {
        number,
        certificates: number,
        expires_ms: issuer.last_expiry(number / 1000) * 1000,
    }
}

/// The number in a Secret's certificate. A tenant can write its Secret, and a number at the end of
/// the range could never be raised, so one from the future counts as 0.
#[must_use]
pub(super) fn carried(certificate: &Identity, now: i64) -> i64 {
    Some(certificate.revocation_number()).filter(|it| *it <= now + DAY_MS).unwrap_or_default()
}

/// A credential below one of these numbers is replaced.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Floor {
    /// [`Entry::revoke`].
    pub revoke: i64,
    /// [`Revocation::certificates`].
    pub certificates: i64,
}

/// What is revoked of a user.
#[derive(Clone, Debug, Default)]
pub(super) struct Revoked {
    pub floor: Floor,
    /// When the brokers accept any certificate again.
    pub expires_ms: i64,
    pub progress: Option<RevocationStatus>,
    pub awaits_brokers: bool,
}

impl Revoked {
    /// Why the user is not ready although it matches its spec.
    #[must_use]
    pub(super) fn obstacle(&self, user: &User) -> Option<UserStep> {
        let is_external =
            user.resource.spec.authentication.type_ == AuthenticationType::TlsExternal;
        if is_external && self.floor.certificates > 0 {
            let message = format!(
                "the operator's certificates for {} were revoked, so the brokers reject those of \
                 other CAs too until {}: use another userName, or the type tls",
                user.name,
                time(self.expires_ms)
            );
            return Some(UserStep::stall(Reason::CertificatesRevoked, message));
        }
        let unconfirmed =
            &self.progress.as_ref().filter(|_| self.awaits_brokers)?.unconfirmed_brokers;
        let message = format!(
            "brokers {unconfirmed:?} have not confirmed the revocation, and may still accept the \
             old credentials: they are unreachable, cut off from the controllers, or cannot revoke"
        );
        Some(UserStep::Wait { reason: Reason::Revoking, message })
    }
}

#[must_use]
pub(super) fn is_tls(resource: &KafkaUser) -> bool {
    resource.spec.authentication.type_ == AuthenticationType::Tls
}

/// `authentication.revoke`, or 0.
#[must_use]
pub(super) fn requested(resource: &KafkaUser) -> i64 {
    resource.spec.authentication.revoke.unwrap_or_default().max(0)
}

/// Whether the operator may have issued a certificate for a resource with this `entry`.
#[must_use]
pub(super) fn has_certificate(resource: &KafkaUser, entry: Option<&Entry>) -> bool {
    entry.and_then(|entry| entry.has_certificate).unwrap_or_else(|| {
        let status = resource.status.as_ref();
        is_tls(resource) || status.is_some_and(|it| it.certificate_expires.is_some())
    })
}

/// Whether the operator could issue a certificate for a name. Those of tokens have a colon, and the
/// subjects of other CAs a comma.
#[must_use]
pub(super) fn is_certifiable(name: &str) -> bool {
    !name.contains([':', ','])
}

/// Stalls a new user if its namespace has too many `records`. Deleting it would add another.
#[must_use]
pub(super) fn check_limit(resource: &KafkaUser, records: usize) -> Option<UserStep> {
    let limit = if resource.is_cross_namespace() { TENANT_RECORDS_MAX } else { OWN_RECORDS_MAX };
    let message = || {
        format!(
            "this namespace has reached its limit of {limit} revoked user names: reuse the name of \
             a deleted user, or wait until revocations expire"
        )
    };
    (records >= limit).then(|| UserStep::stall(Reason::TooManyRevocations, message()))
}

fn time(ms: i64) -> String {
    Timestamp::from_millisecond(ms).unwrap_or(Timestamp::MAX).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pki::Lifetimes;

    const NOW: i64 = 1_800_000_000_000;

    fn issuer() -> CaSet {
        let mut issuer = CaSet::default();
        issuer.add("clients", NOW / 1000).unwrap();
        issuer
    }

    #[test]
    fn outlasts_certificates_from_before_lifetime_was_lowered() {
        let long = issuer().with_lifetimes(Lifetimes::from_days(Some(3650), None));
        let old = long.issue_to_user("app", 0, NOW / 1000).unwrap();
        let short = long.with_lifetimes(Lifetimes::from_days(Some(7), None));
        let mut record = Record::default();
        record.raise((Cause::Released, "1"), 0, Some(&short), NOW);
        let revoked = record.revocation();
        assert!(revoked.expires_ms > old.expires().unwrap().as_millisecond());
        // The next user of the name has a password, and the clock has jumped back.
        record.raise((Cause::Released, "2"), 0, None, NOW - 5);
        assert_eq!(record.revocation(), Revocation { number: NOW + 1, ..revoked });
    }

    #[test]
    fn expires_only_once_stored_and_confirmed() {
        let (mut record, later) = (Record::default(), NOW + DAY_MS);
        record.raise((Cause::Requested, "1"), NOW + 7, None, NOW);
        assert_eq!(record.revocation().number, NOW + 8);
        assert!(!record.is_expired(false, later));
        record.is_stored = true;
        assert!(record.is_expired(false, later) && !record.is_expired(true, later));
        record.is_confirmed = true;
        assert!(record.is_expired(true, later) && !record.is_expired(true, later - 1));
    }

    #[test]
    fn ignores_numbers_from_the_future() {
        let issuer = issuer();
        for (number, expected) in [(0, 0), (NOW, NOW), (NOW + 2 * DAY_MS, 0)] {
            let certificate = issuer.issue_to_user("app", number, NOW / 1000).unwrap();
            assert_eq!(carried(&certificate, NOW), expected);
        }
    }
}
