//! Exact conversion between ISO 8601 text and Avro's dates, times and timestamps.

use jiff::SignedDuration;
use jiff::civil::DateTime;
use jiff::fmt::temporal::Pieces;

use crate::avro::binary::Result;
use crate::avro::model::{Kind, Type};
use crate::error::{DataError, excerpt};

const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);
const SECOND_NANOS: i128 = 1_000_000_000;
const DAY_NANOS: i128 = 86_400 * SECOND_NANOS;

#[derive(Clone, Copy)]
pub(in crate::avro) struct TemporalType {
    shape: Shape,
    /// Digits of the fraction of a second.
    places: usize,
}

#[derive(Clone, Copy, PartialEq)]
enum Shape {
    Date,
    Time,
    Instant,
    Local,
}

impl TemporalType {
    pub(in crate::avro) fn of(schema: &Type) -> Option<Self> {
        let (shape, places) = match (&schema.kind, schema.logical_type()?) {
            (Kind::Int, "date") => (Shape::Date, 0),
            (Kind::Int, "time-millis") => (Shape::Time, 3),
            (Kind::Long, "time-micros") => (Shape::Time, 6),
            (Kind::Long, "timestamp-millis") => (Shape::Instant, 3),
            (Kind::Long, "timestamp-micros") => (Shape::Instant, 6),
            (Kind::Long, "timestamp-nanos") => (Shape::Instant, 9),
            (Kind::Long, "local-timestamp-millis") => (Shape::Local, 3),
            (Kind::Long, "local-timestamp-micros") => (Shape::Local, 6),
            (Kind::Long, "local-timestamp-nanos") => (Shape::Local, 9),
            _ => return None,
        };
        Some(Self { shape, places })
    }

    /// Never rounds, and never assumes or drops a UTC offset.
    pub(in crate::avro) fn encode(self, text: &str) -> Result<i64> {
        let nanos = self.nanos(text).filter(|it| it % self.unit_nanos() == 0);
        nanos.and_then(|it| i64::try_from(it / self.unit_nanos()).ok()).ok_or_else(|| {
            DataError::new(format!(
                "{} does not fit the logical type: write text like {}",
                excerpt(text),
                self.print(DateTime::constant(2026, 12, 31, 23, 59, 0, 0))
            ))
        })
    }

    /// Rejects a date such as 20261231, which as a number of days is after the year 50,000.
    pub(in crate::avro) fn check_typed(self, number: &str) -> Result<()> {
        let is_date = |it: i32| (19_000_101..=21_001_231).contains(&it);
        if self.shape == Shape::Date && number.parse().is_ok_and(is_date) {
            return Err(DataError::new(format!(
                "{number} would be stored as a number of days: write text like \"2026-12-31\""
            )));
        }
        Ok(())
    }

    /// `None` if `value` is out of range.
    pub(in crate::avro) fn decode(self, value: i64) -> Option<String> {
        let nanos = i128::from(value) * self.unit_nanos();
        if self.shape == Shape::Time && !(0..DAY_NANOS).contains(&nanos) {
            return None;
        }
        let seconds = i64::try_from(nanos / SECOND_NANOS).ok()?;
        let elapsed = SignedDuration::new(seconds, (nanos % SECOND_NANOS) as i32);
        Some(self.print(EPOCH.checked_add(elapsed).ok()?))
    }

    fn nanos(self, text: &str) -> Option<i128> {
        let is_time = self.shape == Shape::Time;
        // ISO 8601's basic format, such as 120000, could be a quoted number.
        text.get(1..)?.find(if is_time { ':' } else { '-' })?;
        let text = format!("{}{text}", if is_time { "1970-01-01T" } else { "" });
        // Avro has no leap seconds, and the parser would read second 60 as 59.
        let pieces = Pieces::parse(&text).ok().filter(|_| !text.contains(":60"))?;
        let (time, offset) = (pieces.time(), pieces.to_numeric_offset());
        let has_shape = time.is_none() == (self.shape == Shape::Date)
            && offset.is_some() == (self.shape == Shape::Instant)
            && pieces.time_zone_annotation().is_none();
        let local = pieces.date().to_datetime(time.unwrap_or_default()).duration_since(EPOCH);
        let offset = i128::from(offset.map_or(0, jiff::tz::Offset::seconds));
        has_shape.then(|| local.as_nanos() - offset * SECOND_NANOS)
    }

    fn print(self, at: DateTime) -> String {
        let places = self.places;
        match self.shape {
            Shape::Date => at.date().to_string(),
            Shape::Time => format!("{:.places$}", at.time()),
            Shape::Instant => format!("{at:.places$}Z"),
            Shape::Local => format!("{at:.places$}"),
        }
    }

    fn unit_nanos(self) -> i128 {
        if self.shape == Shape::Date { DAY_NANOS } else { 10_i128.pow(9 - self.places as u32) }
    }
}
