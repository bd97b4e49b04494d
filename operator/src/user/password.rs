//! User passwords. A credential's SCRAM iteration count identifies the password that Kafka has. No
//! I/O.

use barnabas_security::sasl::{ITERATIONS_MIN, Secret, random_text};

use super::plan::ExpectedPassword;
use crate::fingerprint;

/// Random bytes for a password and its nonce.
pub(super) type Random = [[u8; 32]; 2];

/// The number of possible iteration counts. A wider range would slow down client authentication.
const MARKS: u64 = 1024;

/// A password with a nonce that is stored only in the user's Secret.
#[derive(Clone, Debug)]
pub(super) struct Password {
    pub text: Secret,
    /// Keeps the iterations from revealing anything about the password.
    pub nonce: Secret,
    /// Whether the password came from `passwordFrom`.
    pub is_chosen: bool,
}

impl Password {
    /// Uses the `chosen` password, or generates one from `random`.
    #[must_use]
    pub(super) fn new(chosen: Option<Secret>, random: &Random) -> Self {
        let is_chosen = chosen.is_some();
        let [text, nonce] = random.map(|bytes| Secret::new(random_text(&bytes)));
        Self { text: chosen.unwrap_or(text), nonce, is_chosen }
    }

    /// Adjusts the nonce so that the iteration count differs from `others`. On a collision, the
    /// password would appear to be set in Kafka already.
    #[must_use]
    pub(super) fn distinct_from(self, others: &[i32]) -> Self {
        let is_distinct = |it: &Self| !others.contains(&it.expected().iterations);
        if is_distinct(&self) {
            return self;
        }
        // Nonces that differ in one digit give different iterations.
        let marked = |digit: u8| {
            let nonce = Secret::new(format!("{}{digit}", self.nonce.reveal()));
            Self { nonce, ..self.clone() }
        };
        let found = (0..10).map(marked).find(is_distinct);
        found.unwrap_or(self)
    }

    /// The credential's iteration count, derived from the password and nonce. Kafka returns it,
    /// which shows whether this password is set without revealing anything about it.
    #[must_use]
    pub(super) fn iterations(&self) -> u32 {
        let mark = fingerprint::fnv(&format!("{}/{}", self.nonce.reveal(), self.text.reveal()));
        // Skip the minimum, which other tools use by default.
        ITERATIONS_MIN + 1 + u32::try_from(mark % MARKS).unwrap_or_default()
    }

    /// The properties that planning needs.
    #[must_use]
    pub(super) fn expected(&self) -> ExpectedPassword {
        let iterations = i32::try_from(self.iterations()).unwrap_or(i32::MAX);
        ExpectedPassword { iterations, is_chosen: self.is_chosen, is_swapped: false, last: None }
    }
}

/// Whether [`Password::iterations`] can return this number. If not, the operator did not create the
/// credential. Kafka's tools and the CLI use the minimum by default.
#[must_use]
pub(super) fn is_marked(iterations: i32) -> bool {
    let mark = i64::from(iterations) - i64::from(ITERATIONS_MIN) - 1;
    u64::try_from(mark).is_ok_and(|mark| mark < MARKS)
}

/// Validates a user-provided password.
pub(super) fn chosen(bytes: &[u8]) -> Result<Secret, &'static str> {
    barnabas_crds::user::check_password(bytes).map(Secret::new)
}

#[cfg(test)]
mod tests {
    use super::*;

    const RANDOM: Random = [[7; 32], [8; 32]];

    #[test]
    fn generates_password_unless_provided() {
        let random = Password::new(None, &RANDOM);
        assert!(random.text.reveal().len() == 32 && !random.is_chosen);
        let chosen = Password::new(Some(Secret::new("mine")), &RANDOM);
        assert!(chosen.text.is("mine") && chosen.is_chosen);
    }

    #[test]
    fn distinguishes_new_password_from_existing_credentials() {
        let iterations = |password: &Password| password.expected().iterations;
        let first = Password::new(None, &RANDOM);
        let second = first.clone().distinct_from(&[iterations(&first)]);
        let both = [iterations(&first), iterations(&second)];
        let third = first.clone().distinct_from(&both);
        assert!(third.text.is(first.text.reveal()));
        assert!(both[0] != both[1] && !both.contains(&iterations(&third)), "{both:?}");
        assert_eq!(iterations(&first.clone().distinct_from(&[])), both[0]);
    }

    #[test]
    fn iterations_identify_password_and_avoid_default() {
        let nonce = Secret::new("nonce");
        let iterations = |text: &str| {
            let text = Secret::new(text);
            Password { text, nonce: nonce.clone(), is_chosen: false }.iterations()
        };
        assert_ne!(iterations("first"), iterations("second"));
        let all = (0..5000).map(|number| iterations(&number.to_string()));
        assert!(all.into_iter().all(|it| (4097..=5120).contains(&it)));
        assert_eq!([4096, 4097, 5120, 5121].map(is_marked), [false, true, true, false]);
    }

    #[test]
    fn rejects_unusable_passwords_without_leaking_them() {
        let cases: [(&[u8], &str); 4] = [
            (b"", "is empty"),
            (b"secret\n", "line break"),
            ("gehe\u{ef}m".as_bytes(), "ASCII"),
            (&[b'a'; 300], "256"),
        ];
        for (bytes, expected) in cases {
            let error = chosen(bytes).unwrap_err();
            assert!(error.contains(expected) && !error.contains("secret"), "{error}");
        }
        assert!(chosen(br#"a"b\c d"#).unwrap().is(r#"a"b\c d"#));
    }
}
