//! Blocks, by which an administrator locks out or slows down a user. See
//! `docs/internals/revocation.md`.

use std::collections::BTreeMap;
use std::fmt;

use crate::quota::{CONSUMER_BYTE_RATE, PRODUCER_BYTE_RATE, REQUEST_PERCENTAGE};

/// The quotas that a throttle can cap.
pub const THROTTLED_QUOTAS: [&str; 3] =
    [PRODUCER_BYTE_RATE, CONSUMER_BYTE_RATE, REQUEST_PERCENTAGE];
const LOGIN: &str = "login";

/// What a user may not do, whatever its credentials, ACLs and quotas allow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Block {
    /// The user cannot authenticate.
    Login,
    /// Positive caps on one or more of the [`THROTTLED_QUOTAS`], per broker.
    Throttle(BTreeMap<&'static str, u64>),
}

impl Block {
    /// Parses what [`Display`](fmt::Display) writes.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        if text == LOGIN {
            return Some(Self::Login);
        }
        let cap = |pair: &str| {
            let (name, value) = pair.split_once('=')?;
            let name = THROTTLED_QUOTAS.into_iter().find(|it| *it == name)?;
            Some((name, value.parse::<u64>().ok().filter(|it| *it > 0)?))
        };
        text.split(' ').map(cap).collect::<Option<_>>().map(Self::Throttle)
    }

    /// The cap on a quota.
    #[must_use]
    pub fn cap(&self, quota: &str) -> Option<u64> {
        match self {
            Self::Login => None,
            Self::Throttle(caps) => caps.get(quota).copied(),
        }
    }
}

/// Formats as `login`, or as `QUOTA=VALUE` pairs that are separated by spaces.
impl fmt::Display for Block {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self::Throttle(caps) = self else { return f.write_str(LOGIN) };
        let pairs: Vec<_> = caps.iter().map(|(name, value)| format!("{name}={value}")).collect();
        f.write_str(&pairs.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_only_known_quotas_with_positive_values() {
        for text in ["login", "producer_byte_rate=1", "consumer_byte_rate=2 request_percentage=3"] {
            assert_eq!(Block::parse(text).unwrap().to_string(), text);
        }
        for text in ["", "producer_byte_rate=0", "producer_byte_rate", "other=1", "login login"] {
            assert_eq!(Block::parse(text), None, "{text}");
        }
    }
}
