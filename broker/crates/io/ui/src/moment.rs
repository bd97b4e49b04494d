//! Compares dates, times and timestamps by their values instead of their ISO 8601 text.

use std::cmp::Ordering;
use std::ops::Range;

use jiff::civil::DateTime;
use jiff::fmt::temporal::Pieces;
use jiff::tz::Offset;

/// The years 2001 to 2286 in ms. Dates written as digits, and microseconds, lie outside.
pub(crate) const PLAUSIBLE_MS: Range<i64> = 1_000_000_000_000..10_000_000_000_000;
const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);
const SECOND_NANOS: i128 = 1_000_000_000;
/// From here on, a number is a date written as digits rather than a count of days.
const DAYS_MAX: i64 = 19_000_101;

/// A date, a time of day or a timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Moment {
    shape: Shape,
    /// Since the epoch or midnight.
    nanos: i128,
    /// Digits of the fraction of a second.
    places: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    Date,
    Time,
    Instant,
    Local,
}

impl Moment {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let is_time = text.get(2..3)? == ":";
        if !is_time && text.get(4..5)? != "-" {
            return None;
        }
        let dated = format!("{}{text}", if is_time { "1970-01-01T" } else { "" });
        let pieces = Pieces::parse(&dated).ok()?;
        let (time, offset) = (pieces.time(), pieces.to_numeric_offset());
        let shape = match (time, offset) {
            _ if is_time => Shape::Time,
            (None, _) => Shape::Date,
            (Some(_), Some(_)) => Shape::Instant,
            (Some(_), None) => Shape::Local,
        };
        let local = pieces.date().to_datetime(time.unwrap_or_default()).duration_since(EPOCH);
        let nanos = local.as_nanos() - i128::from(offset.map_or(0, Offset::seconds)) * SECOND_NANOS;
        let fraction = text.split_once('.').map_or("", |it| it.1);
        Some(Self { shape, nanos, places: fraction.bytes().take_while(u8::is_ascii_digit).count() })
    }

    /// A date stands for its midnight, in UTC beside an instant. No other time zone is assumed.
    pub(crate) fn compare(self, other: Self) -> Option<Ordering> {
        let shapes = [self.shape, other.shape];
        let is_dated = shapes.contains(&Shape::Date) && !shapes.contains(&Shape::Time);
        (self.shape == other.shape || is_dated).then(|| self.nanos.cmp(&other.nanos))
    }

    /// Reads `number` in the unit of Avro's logical type, which decoding shows as that many places.
    /// Other formats declare no unit, so only plausible milliseconds are accepted.
    pub(crate) fn compare_number(self, number: i64, is_avro: bool) -> Option<Ordering> {
        let unit_nanos = match (is_avro, self.shape, self.places) {
            (true, Shape::Date, _) if number < DAYS_MAX => 86_400 * SECOND_NANOS,
            (true, _, places @ (3 | 6 | 9)) => 10_i128.pow(9 - places as u32),
            (_, Shape::Instant, _) if PLAUSIBLE_MS.contains(&number) => 1_000_000,
            _ => return None,
        };
        Some(self.nanos.cmp(&(i128::from(number) * unit_nanos)))
    }
}

/// Whether the JSON may contain a moment. Much cheaper than parsing.
pub(crate) fn may_occur_in(json: &[u8]) -> bool {
    json.windows(5)
        .any(|it| matches!(it, [b'0'..=b'9', b'0'..=b'9', b'-' | b':', b'0'..=b'9', b'0'..=b'9']))
}
