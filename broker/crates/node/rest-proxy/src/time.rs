//! Record timestamps in requests and responses.

use jiff::Timestamp;

/// What [`parse_ms`] accepts, for error messages.
pub(crate) const EXPECTED: &str = "an RFC 3339 time or milliseconds since 1970";

/// Rejects times before 1970, which Kafka uses as sentinels.
pub(crate) fn parse_ms(text: &str) -> Option<i64> {
    let time = text.parse().map_or_else(|_| text.parse(), Timestamp::from_millisecond).ok()?;
    Some(time.as_millisecond()).filter(|ms| *ms >= 0)
}

pub(crate) fn rfc3339(ms: i64) -> Option<String> {
    Some(Timestamp::from_millisecond(ms).ok()?.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_both_notations() {
        assert_eq!(["1500", "1970-01-01T01:00:01.5+01:00"].map(parse_ms), [Some(1500); 2]);
        assert_eq!(["-1", "1969-01-01T00:00:00Z", "now", "1e3"].map(parse_ms), [None; 4]);
    }
}
