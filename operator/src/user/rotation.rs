//! Password rotation schedule and overlap. No I/O.
//!
//! Kafka stores one credential per user and SCRAM mechanism. Successive passwords alternate between
//! the two mechanisms, so that both are valid during the overlap.

use barnabas_crds::user::Rotation;
use barnabas_security::sasl::ScramMechanism;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use serde::{Deserialize, Serialize};

use super::password::Password;
use super::plan::other;
use super::secret::text;
use crate::pki::DAY;

/// The Secret key of the rotation state.
const KEY: &str = "rotation";
const HOUR: i64 = 3600;
/// Default time for which the previous password stays valid.
const OVERLAP_HOURS: i32 = 24;

/// The rotation state of a password.
///
/// Persisted as JSON: the serialized field names must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RotationState {
    /// Creation time in Unix seconds.
    #[serde(rename = "madeAt")]
    created_at: i64,
    /// The spec's `request` at creation.
    #[serde(rename = "request", default)]
    request: Option<i64>,
    /// Whether the password uses the other SCRAM mechanism instead of the spec's.
    #[serde(rename = "isSwapped")]
    pub is_swapped: bool,
    /// The previous password's iteration count, which identifies it in Kafka.
    #[serde(rename = "last", default)]
    last: Option<i32>,
}

impl RotationState {
    fn first(rotation: Option<&Rotation>, now: i64) -> Self {
        let request = rotation.and_then(|rotation| rotation.request);
        Self { created_at: now, request, is_swapped: false, last: None }
    }

    /// Reads the state from a Secret.
    #[must_use]
    pub(super) fn stored(found: &Secret) -> Option<Self> {
        serde_json::from_str(text(found, KEY)?).ok()
    }

    /// The state of a Secret that was created before rotation was configured.
    #[must_use]
    pub(super) fn inferred(found: &Secret, now: i64) -> Self {
        let created = found.metadata.creation_timestamp.as_ref();
        Self::first(None, created.map_or(now, |created| created.0.as_second()))
    }

    /// Writes the state to a Secret.
    pub(super) fn store(&self, secret: &mut Secret) {
        let text = serde_json::to_vec(self).unwrap_or_default();
        secret.data.get_or_insert_default().insert(KEY.to_owned(), ByteString(text));
    }

    /// The mechanism of the password.
    #[must_use]
    pub(super) fn mechanism(&self, configured: ScramMechanism) -> ScramMechanism {
        if self.is_swapped { other(configured) } else { configured }
    }

    /// The iterations of the last password, while that is valid.
    #[must_use]
    pub(super) fn last(&self, rotation: Option<&Rotation>, now: i64) -> Option<i32> {
        self.last.filter(|_| now < self.overlap_ends(rotation))
    }

    /// The next deadline: the end of the overlap or the next rotation.
    #[must_use]
    pub(super) fn next(&self, rotation: Option<&Rotation>, now: i64) -> Option<i64> {
        let overlap_ends = self.last(rotation, now).map(|_| self.overlap_ends(rotation));
        overlap_ends.into_iter().chain(self.expires_at(rotation)).min()
    }

    fn overlap_ends(&self, rotation: Option<&Rotation>) -> i64 {
        let hours = rotation.and_then(|rotation| rotation.overlap_hours).unwrap_or(OVERLAP_HOURS);
        self.created_at.saturating_add(i64::from(hours) * HOUR)
    }

    fn expires_at(&self, rotation: Option<&Rotation>) -> Option<i64> {
        let days = rotation?.every_days?;
        Some(self.created_at.saturating_add(i64::from(days) * DAY))
    }

    fn is_over(&self, rotation: Option<&Rotation>, now: i64) -> bool {
        let request = rotation.and_then(|rotation| rotation.request);
        self.expires_at(rotation).is_some_and(|end| end <= now)
            || (request.is_some() && request != self.request)
    }
}

/// Returns the `current` password, or `new` if a rotation is due. A `passwordFrom` password is
/// replaced as soon as it changes or `passwordFrom` is removed.
#[must_use]
pub(super) fn rotate(
    rotation: Option<&Rotation>,
    current: Option<(Password, RotationState)>,
    new: Password,
    now: i64,
) -> (Password, RotationState) {
    let Some((password, state)) = current else {
        return (new, RotationState::first(rotation, now));
    };
    let is_due = if new.is_chosen {
        !new.text.is(password.text.reveal())
    } else {
        password.is_chosen || state.is_over(rotation, now)
    };
    if !is_due {
        return (password, state);
    }
    if rotation.is_none() {
        // No overlap is configured.
        return (new, RotationState::first(rotation, now));
    }
    // Kafka may still have the password before the last one for this mechanism.
    let new = new.distinct_from(state.last.as_slice());
    let state = RotationState {
        is_swapped: !state.is_swapped,
        last: Some(password.expected().iterations),
        ..RotationState::first(rotation, now)
    };
    (new, state)
}

#[cfg(test)]
mod tests {
    use barnabas_security::sasl;

    use super::*;

    const NOW: i64 = 1_800_000_000;

    fn generated(byte: u8) -> Password {
        Password::new(None, &[[byte; 32], [byte + 1; 32]])
    }

    fn monthly() -> Rotation {
        Rotation { every_days: Some(30), request: None, overlap_hours: Some(2) }
    }

    #[test]
    fn accepts_both_passwords_during_grace_period() {
        let rotation = monthly();
        let rotation = Some(&rotation);
        let (first, state) = rotate(rotation, None, generated(7), NOW);
        assert_eq!(state.mechanism(ScramMechanism::Sha512), ScramMechanism::Sha512);
        assert_eq!(
            (state.last(rotation, NOW), state.next(rotation, NOW)),
            (None, Some(NOW + 30 * DAY))
        );
        let current = || Some((first.clone(), state));
        let (same, _) = rotate(rotation, current(), generated(1), NOW + 30 * DAY - 1);
        assert!(same.text.is(first.text.reveal()));

        let due = NOW + 30 * DAY;
        let (second, state) = rotate(rotation, current(), generated(1), due);
        assert!(!second.text.is(first.text.reveal()));
        assert_eq!(state.mechanism(ScramMechanism::Sha512), ScramMechanism::Sha256);
        assert_eq!(state.last(rotation, due), Some(first.expected().iterations));
        assert_eq!(state.next(rotation, due), Some(due + 2 * HOUR));
        assert_eq!(state.last(rotation, due + 2 * HOUR), None);
        let (_, third) = rotate(rotation, Some((second, state)), generated(7), due + 30 * DAY);
        assert_eq!(third.mechanism(ScramMechanism::Sha512), ScramMechanism::Sha512);
    }

    #[test]
    fn changed_password_from_overlaps_if_configured() {
        let chosen = |text: &str, byte: u8| {
            Password::new(Some(sasl::Secret::new(text)), &[[byte; 32], [byte + 1; 32]])
        };
        let rotation = Rotation { overlap_hours: Some(2), ..Rotation::default() };
        let rotation = Some(&rotation);
        let (first, state) = rotate(rotation, None, chosen("first", 7), NOW);
        let current = || Some((first.clone(), state));
        let later = NOW + 1000 * DAY;
        let (same, state) = rotate(rotation, current(), chosen("first", 1), later);
        assert_eq!(same.iterations(), first.iterations());
        assert_eq!(state.mechanism(ScramMechanism::Sha512), ScramMechanism::Sha512);

        let (second, state) = rotate(rotation, current(), chosen("second", 1), later);
        assert!(second.text.is("second"));
        assert_eq!(state.mechanism(ScramMechanism::Sha512), ScramMechanism::Sha256);
        assert_eq!(state.last(rotation, later), Some(first.expected().iterations));
        assert_eq!(state.next(rotation, later), Some(later + 2 * HOUR));

        let (third, state) = rotate(None, Some((second, state)), chosen("third", 7), later);
        assert!(third.text.is("third"));
        assert_eq!(state.mechanism(ScramMechanism::Sha512), ScramMechanism::Sha512);
        assert_eq!(state.last(None, later), None, "the old password is revoked immediately");
    }

    #[test]
    fn rotates_once_per_request() {
        let requested = |request: i64| Rotation { request: Some(request), ..Rotation::default() };
        let (password, state) = rotate(None, None, generated(7), NOW);
        let current = Some((password.clone(), state));
        let (new, state) = rotate(Some(&requested(1)), current, generated(1), NOW + 5);
        assert!(!new.text.is(password.text.reveal()));
        let (same, state) =
            rotate(Some(&requested(1)), Some((new.clone(), state)), generated(7), NOW + 10);
        assert!(same.text.is(new.text.reveal()));
        let (next, _) = rotate(Some(&requested(2)), Some((same, state)), generated(7), NOW + 15);
        assert!(!next.text.is(new.text.reveal()));
    }

    #[test]
    fn rotation_state_round_trips_through_secret() {
        let (_, state) = rotate(Some(&monthly()), None, generated(7), NOW);
        let mut secret = Secret::default();
        assert_eq!(RotationState::stored(&secret), None);
        state.store(&mut secret);
        assert_eq!(RotationState::stored(&secret), Some(state));
    }
}
