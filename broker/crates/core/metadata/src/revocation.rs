//! Revocations of users' credentials. See `docs/internals/revocation.md`.

use std::fmt;

/// Starts a serial number that carries a revocation number.
const SERIAL_PREFIX: &[u8; 4] = b"BRN1";
/// The highest number that fits into the six bytes of a serial number.
const NUMBER_MAX: i64 = (1 << 48) - 1;

/// What has been revoked of one user. Each field only grows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Revocation {
    /// Connections that authenticated under a lower number are closed.
    pub number: i64,
    /// Client certificates with a lower number are rejected.
    pub certificates: i64,
    /// When the last rejected certificate expires, since the Unix epoch.
    pub expires_ms: i64,
}

impl Revocation {
    /// The number that follows `stored`. The time keeps it above numbers that were removed or lost.
    #[must_use]
    pub fn next_number(stored: i64, now_ms: i64) -> i64 {
        now_ms.max(stored.saturating_add(1))
    }

    /// Revokes what either revokes.
    #[must_use]
    pub fn merge(self, other: Self) -> Self {
        Self {
            number: self.number.max(other.number),
            certificates: self.certificates.max(other.certificates),
            expires_ms: self.expires_ms.max(other.expires_ms),
        }
    }

    /// Whether this revokes all that `other` does.
    #[must_use]
    pub fn covers(&self, other: &Self) -> bool {
        self.merge(*other) == *self
    }

    /// Parses what [`Display`](fmt::Display) writes.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (number, rest) = text.split_once(' ')?;
        let (certificates, expires_ms) = rest.split_once(' ')?;
        let bounded = |text: &str| text.parse().ok().filter(|it| (0..=NUMBER_MAX).contains(it));
        Some(Self {
            number: bounded(number)?,
            certificates: bounded(certificates)?,
            expires_ms: expires_ms.parse().ok()?,
        })
    }
}

/// Formats as `NUMBER CERTIFICATES EXPIRES_MS`.
impl fmt::Display for Revocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.number, self.certificates, self.expires_ms)
    }
}

/// The serial number of a certificate that is issued under a revocation `number`.
#[must_use]
pub fn serial_number(number: i64, random: [u8; 9]) -> [u8; 19] {
    let mut serial = [0; 19];
    serial[..4].copy_from_slice(SERIAL_PREFIX);
    serial[4..10].copy_from_slice(&number.clamp(0, NUMBER_MAX).to_be_bytes()[2..]);
    serial[10..].copy_from_slice(&random);
    serial
}

/// The number in a [`serial_number`], or 0 for any other.
#[must_use]
pub fn certificate_number(serial: &[u8]) -> i64 {
    let rest = serial.strip_prefix(SERIAL_PREFIX).filter(|_| serial.len() == 19);
    rest.into_iter().flatten().take(6).fold(0, |number, byte| number << 8 | i64::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn serial_carries_number() {
        for number in [0, 1, 1_800_000_000_000, NUMBER_MAX] {
            assert_eq!(certificate_number(&serial_number(number, [0xff; 9])), number);
        }
        for foreign in [&[][..], &[0x7f; 19], &[0x7f; 20], b"BRN1\x01\x01\x01\x01\x01\x01"] {
            assert_eq!(certificate_number(foreign), 0);
        }
    }

    #[test]
    fn number_rises_although_clock_is_behind() {
        assert_eq!(Revocation::next_number(0, 500), 500);
        assert_eq!(Revocation::next_number(900, 500), 901);
    }

    #[test]
    fn parses_only_numbers_that_fit_into_a_serial() {
        let revocation = Revocation { number: 7, certificates: 5, expires_ms: 9 };
        assert_eq!(Revocation::parse(&revocation.to_string()), Some(revocation));
        for text in ["", "1 2", "1 2 3 4", "-1 0 0", "1 281474976710656 0"] {
            assert_eq!(Revocation::parse(text), None, "{text}");
        }
    }
}
