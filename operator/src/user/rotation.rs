//! When a password is replaced, and how long the last one stays valid: pure.
//!
//! Kafka has one credential of a user for each mechanism of SCRAM. So each new password is for the
//! other mechanism than the last one, and both are valid for a while.

use barnabas_crds::user::Rotation;
use barnabas_security::sasl::ScramMechanism;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use serde::{Deserialize, Serialize};

use super::password::Password;
use super::plan::other;
use super::secret::text;
use crate::pki::DAY;

/// The key of a Secret with what is noted of its password.
const KEY: &str = "rotation";
const HOUR: i64 = 3600;
/// How long the last password stays valid when the spec does not say.
const OVERLAP_HOURS: i32 = 24;

/// What is noted of a password.
///
/// Persisted as JSON: the serialized field names must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Turn {
    /// When it was made, in seconds since 1970.
    #[serde(rename = "madeAt")]
    made_at: i64,
    /// The `request` that the spec had then.
    #[serde(rename = "request", default)]
    request: Option<i64>,
    /// Whether it is for the other mechanism than the spec names.
    #[serde(rename = "isSwapped")]
    pub is_swapped: bool,
    /// The iterations of the password before it, which show whether Kafka still has that.
    #[serde(rename = "last", default)]
    last: Option<i32>,
}

impl Turn {
    fn first(rotation: Option<&Rotation>, now: i64) -> Self {
        let request = rotation.and_then(|rotation| rotation.request);
        Self { made_at: now, request, is_swapped: false, last: None }
    }

    /// What a Secret says of its password.
    #[must_use]
    pub(super) fn noted(found: &Secret) -> Option<Self> {
        serde_json::from_str(text(found, KEY)?).ok()
    }

    /// The same of a Secret that was made before anybody asked for a rotation.
    #[must_use]
    pub(super) fn unnoted(found: &Secret, now: i64) -> Self {
        let created = found.metadata.creation_timestamp.as_ref();
        Self::first(None, created.map_or(now, |created| created.0.as_second()))
    }

    /// Writes it into a Secret.
    pub(super) fn note(&self, secret: &mut Secret) {
        let text = serde_json::to_vec(self).unwrap_or_default();
        secret.data.get_or_insert_default().insert(KEY.to_owned(), ByteString(text));
    }

    /// The mechanism of the password.
    #[must_use]
    pub(super) fn mechanism(&self, of_spec: ScramMechanism) -> ScramMechanism {
        if self.is_swapped { other(of_spec) } else { of_spec }
    }

    /// The iterations of the last password, while that is valid.
    #[must_use]
    pub(super) fn last(&self, rotation: Option<&Rotation>, now: i64) -> Option<i32> {
        self.last.filter(|_| now < self.overlap_ends(rotation))
    }

    /// When there will be something to do.
    #[must_use]
    pub(super) fn next(&self, rotation: Option<&Rotation>, now: i64) -> Option<i64> {
        let overlap_ends = self.last(rotation, now).map(|_| self.overlap_ends(rotation));
        overlap_ends.into_iter().chain(self.ends(rotation)).min()
    }

    fn overlap_ends(&self, rotation: Option<&Rotation>) -> i64 {
        let hours = rotation.and_then(|rotation| rotation.overlap_hours).unwrap_or(OVERLAP_HOURS);
        self.made_at.saturating_add(i64::from(hours) * HOUR)
    }

    fn ends(&self, rotation: Option<&Rotation>) -> Option<i64> {
        let days = rotation?.every_days?;
        Some(self.made_at.saturating_add(i64::from(days) * DAY))
    }

    fn is_over(&self, rotation: Option<&Rotation>, now: i64) -> bool {
        let request = rotation.and_then(|rotation| rotation.request);
        self.ends(rotation).is_some_and(|end| end <= now)
            || (request.is_some() && request != self.request)
    }
}

/// The password that a user is to have: the one that its Secret has, or the `new` one when it is
/// time. A password that the resource's owner chose is due as soon as it is another one, or
/// none is chosen any more.
#[must_use]
pub(super) fn rotate(
    rotation: Option<&Rotation>,
    kept: Option<(Password, Turn)>,
    new: Password,
    now: i64,
) -> (Password, Turn) {
    let Some((password, turn)) = kept else { return (new, Turn::first(rotation, now)) };
    let is_due = if new.is_chosen {
        !new.text.is(password.text.reveal())
    } else {
        password.is_chosen || turn.is_over(rotation, now)
    };
    if !is_due {
        return (password, turn);
    }
    if rotation.is_none() {
        // Nobody has asked for the old one to stay valid.
        return (new, Turn::first(rotation, now));
    }
    // Kafka may still have the password before the last one for this mechanism.
    let new = new.distinct_from(turn.last.as_slice());
    let turn = Turn {
        is_swapped: !turn.is_swapped,
        last: Some(password.expected().iterations),
        ..Turn::first(rotation, now)
    };
    (new, turn)
}

#[cfg(test)]
mod tests {
    use barnabas_security::sasl;

    use super::*;

    const NOW: i64 = 1_800_000_000;

    fn made(byte: u8) -> Password {
        Password::new(None, &[[byte; 32], [byte + 1; 32]])
    }

    fn monthly() -> Rotation {
        Rotation { every_days: Some(30), request: None, overlap_hours: Some(2) }
    }

    #[test]
    fn old_and_new_passwords_are_valid_together_for_a_while() {
        let rotation = monthly();
        let rotation = Some(&rotation);
        let (first, turn) = rotate(rotation, None, made(7), NOW);
        assert_eq!(turn.mechanism(ScramMechanism::Sha512), ScramMechanism::Sha512);
        assert_eq!(
            (turn.last(rotation, NOW), turn.next(rotation, NOW)),
            (None, Some(NOW + 30 * DAY))
        );
        let kept = || Some((first.clone(), turn));
        let (same, _) = rotate(rotation, kept(), made(1), NOW + 30 * DAY - 1);
        assert!(same.text.is(first.text.reveal()));

        let due = NOW + 30 * DAY;
        let (second, turn) = rotate(rotation, kept(), made(1), due);
        assert!(!second.text.is(first.text.reveal()));
        assert_eq!(turn.mechanism(ScramMechanism::Sha512), ScramMechanism::Sha256);
        assert_eq!(turn.last(rotation, due), Some(first.expected().iterations));
        assert_eq!(turn.next(rotation, due), Some(due + 2 * HOUR));
        assert_eq!(turn.last(rotation, due + 2 * HOUR), None);
        let (_, third) = rotate(rotation, Some((second, turn)), made(7), due + 30 * DAY);
        assert_eq!(third.mechanism(ScramMechanism::Sha512), ScramMechanism::Sha512);
    }

    #[test]
    fn another_chosen_password_leaves_the_old_one_valid_if_that_is_asked_for() {
        let chosen = |text: &str, byte: u8| {
            Password::new(Some(sasl::Secret::new(text)), &[[byte; 32], [byte + 1; 32]])
        };
        let rotation = Rotation { overlap_hours: Some(2), ..Rotation::default() };
        let rotation = Some(&rotation);
        let (first, turn) = rotate(rotation, None, chosen("first", 7), NOW);
        let kept = || Some((first.clone(), turn));
        let later = NOW + 1000 * DAY;
        let (same, turn) = rotate(rotation, kept(), chosen("first", 1), later);
        assert_eq!(same.iterations(), first.iterations());
        assert_eq!(turn.mechanism(ScramMechanism::Sha512), ScramMechanism::Sha512);

        let (second, turn) = rotate(rotation, kept(), chosen("second", 1), later);
        assert!(second.text.is("second"));
        assert_eq!(turn.mechanism(ScramMechanism::Sha512), ScramMechanism::Sha256);
        assert_eq!(turn.last(rotation, later), Some(first.expected().iterations));
        assert_eq!(turn.next(rotation, later), Some(later + 2 * HOUR));

        let (third, turn) = rotate(None, Some((second, turn)), chosen("third", 7), later);
        assert!(third.text.is("third"));
        assert_eq!(turn.mechanism(ScramMechanism::Sha512), ScramMechanism::Sha512);
        assert_eq!(turn.last(None, later), None, "the old one is refused at once");
    }

    #[test]
    fn a_request_counts_once() {
        let asked = |request: i64| Rotation { request: Some(request), ..Rotation::default() };
        let (password, turn) = rotate(None, None, made(7), NOW);
        let kept = Some((password.clone(), turn));
        let (new, turn) = rotate(Some(&asked(1)), kept, made(1), NOW + 5);
        assert!(!new.text.is(password.text.reveal()));
        let (same, turn) = rotate(Some(&asked(1)), Some((new.clone(), turn)), made(7), NOW + 10);
        assert!(same.text.is(new.text.reveal()));
        let (next, _) = rotate(Some(&asked(2)), Some((same, turn)), made(7), NOW + 15);
        assert!(!next.text.is(new.text.reveal()));
    }

    #[test]
    fn a_secret_remembers_its_turn() {
        let (_, turn) = rotate(Some(&monthly()), None, made(7), NOW);
        let mut secret = Secret::default();
        assert_eq!(Turn::noted(&secret), None);
        turn.note(&mut secret);
        assert_eq!(Turn::noted(&secret), Some(turn));
    }
}
