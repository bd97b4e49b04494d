//! Recovery points in messages.

use std::fmt::{self, Display};

const DAY_SECONDS: i64 = 86_400;
/// The length of 400 Gregorian years.
const ERA_DAYS: i64 = 146_097;
/// From 1 March of year 0 to the Unix epoch.
const EPOCH_DAYS: i64 = 719_468;

/// Displays milliseconds since the Unix epoch in RFC 3339, rounded down to seconds.
#[derive(Clone, Copy, Debug)]
pub struct UtcTime(pub i64);

impl Display for UtcTime {
    /// Howard Hinnant's `civil_from_days`, whose years start in March.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.0.div_euclid(1000);
        let days = seconds.div_euclid(DAY_SECONDS) + EPOCH_DAYS;
        let day = days.rem_euclid(ERA_DAYS);
        let year = (day - day / 1460 + day / 36_524 - day / (ERA_DAYS - 1)) / 365;
        let day = day - (365 * year + year / 4 - year / 100);
        let month = (5 * day + 2) / 153;
        let day = day - (153 * month + 2) / 5 + 1;
        let year = days.div_euclid(ERA_DAYS) * 400 + year + i64::from(month >= 10);
        let (month, time) = ((month + 2) % 12 + 1, seconds.rem_euclid(DAY_SECONDS));
        let (hour, minute, second) = (time / 3600, time / 60 % 60, time % 60);
        write!(f, "{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}Z")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_leap_days_and_rounds_down() {
        for (ms, expected) in [
            (1_999, "1970-01-01T00:00:01Z"),
            (951_868_799_000, "2000-02-29T23:59:59Z"),
            (1_735_689_599_000, "2024-12-31T23:59:59Z"),
            (4_107_542_400_000, "2100-03-01T00:00:00Z"),
        ] {
            assert_eq!(UtcTime(ms).to_string(), expected);
        }
    }
}
