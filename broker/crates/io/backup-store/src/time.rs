//! Recovery points in messages.

use std::fmt::{self, Display};

use jiff::Timestamp;

/// Displays milliseconds since the Unix epoch in RFC 3339, rounded down to seconds.
#[derive(Clone, Copy, Debug)]
pub struct UtcTime(pub i64);

impl Display for UtcTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match Timestamp::from_second(self.0.div_euclid(1000)) {
            Ok(time) => time.fmt(f),
            Err(_) => write!(f, "{} ms", self.0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounds_down_and_accepts_any_value() {
        assert_eq!(UtcTime(1_999).to_string(), "1970-01-01T00:00:01Z");
        assert_eq!(UtcTime(i64::MAX).to_string(), format!("{} ms", i64::MAX));
    }
}
