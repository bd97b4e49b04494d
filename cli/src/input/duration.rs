//! Parses durations such as `90s` and `2m`.

use std::time::Duration;

use jiff::SignedDuration;

const WAIT_MAX: Duration = Duration::from_secs(7 * 86_400);

/// Parses a duration. A number without a unit is in seconds, as in other commands.
pub(crate) fn duration(text: &str) -> std::result::Result<Duration, &'static str> {
    let with_unit = || Duration::try_from(text.parse::<SignedDuration>().ok()?).ok();
    let parsed = text.parse().ok().map(Duration::from_secs).or_else(with_unit);
    parsed.filter(|it| *it <= WAIT_MAX).ok_or("expected a duration such as 90s or 2m, up to 168h")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_durations() {
        for (text, seconds) in [("90", 90), ("90s", 90), ("2m", 120), ("1h30m", 5400)] {
            assert_eq!(duration(text), Ok(Duration::from_secs(seconds)));
        }
        for wrong in ["", "-1s", "soon", "169h", "18446744073709551615"] {
            assert!(duration(wrong).is_err(), "{wrong}");
        }
    }
}
