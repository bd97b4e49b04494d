//! A place in partitions, as people name it: the start, the end, an offset, a time.

use std::collections::BTreeMap;
use std::ops::Range;

use jiff::Timestamp;

use crate::cluster::{Cluster, EARLIEST, Isolation, LATEST, Metadata, Partition};
use crate::error::Result;

/// Where to read from, or to let a group go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Position {
    /// The first record that is left.
    Start,
    /// After the last record.
    End,
    Offset(i64),
    /// So many records before the end.
    BeforeEnd(i64),
    /// The first record since this time, ms since 1970.
    Time(i64),
    /// The first record of the last so many ms.
    Last(i64),
}

/// A partition with the place in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub at: i64,
    /// The offset after the last record.
    pub end: i64,
}

const FORMS: &str = "expected start, end, an offset, -10 for the last 10 records, @-5m for the \
                     last 5 minutes, or a time with its zone, as @2026-12-31T23:59:59Z";
/// As seconds since 1970, these are the years from 2001 to 2286. As ms, they are in early 1970.
const LIKE_SECONDS: Range<i64> = 1_000_000_000..10_000_000_000;

impl Position {
    /// Reads what people write.
    pub(crate) fn parse(text: &str) -> std::result::Result<Self, String> {
        let parsed = match text {
            "start" | "beginning" | "earliest" => Some(Self::Start),
            "end" | "latest" => Some(Self::End),
            _ => match text.strip_prefix('@') {
                Some(time) => parse_time(time),
                None => text.parse().ok().and_then(|number: i64| match number {
                    0.. => Some(Self::Offset(number)),
                    _ => number.checked_neg().map(Self::BeforeEnd),
                }),
            },
        };
        match parsed {
            Some(Self::Time(number)) if LIKE_SECONDS.contains(&number) => {
                Err(format!("this looks like seconds: expected milliseconds, as @{number}000"))
            }
            parsed => parsed.ok_or_else(|| FORMS.to_owned()),
        }
    }

    /// The timestamp to ask the brokers for, if there is any to ask for.
    fn timestamp(self, now_ms: i64) -> Option<i64> {
        match self {
            Self::Time(time_ms) => Some(time_ms),
            Self::Last(duration_ms) => Some(now_ms.saturating_sub(duration_ms).max(0)),
            Self::Start | Self::End | Self::Offset(_) | Self::BeforeEnd(_) => None,
        }
    }

    /// The offset in a partition. `found` is where its time is; negative for none.
    fn place(self, start: i64, end: i64, found: Option<i64>) -> i64 {
        match self {
            Self::Start => start,
            Self::End => end,
            Self::Offset(offset) => offset.clamp(start, end),
            Self::BeforeEnd(count) => end.saturating_sub(count).max(start),
            Self::Time(_) | Self::Last(_) => found.filter(|offset| *offset >= 0).unwrap_or(end),
        }
    }
}

fn parse_time(text: &str) -> Option<Position> {
    if let Some(ago) = text.strip_prefix('-') {
        let (number, unit) = ago.split_at_checked(ago.len().checked_sub(1)?)?;
        let unit_ms = match unit {
            "s" => 1_000,
            "m" => 60_000,
            "h" => 3_600_000,
            "d" => 86_400_000,
            _ => return None,
        };
        return number
            .parse::<u32>()
            .ok()
            .map(|number| Position::Last(i64::from(number) * unit_ms));
    }
    if let Ok(time_ms) = text.parse::<i64>() {
        return Some(Position::Time(time_ms));
    }
    let time = text.parse::<Timestamp>().or_else(|_| format!("{text}T00:00:00Z").parse());
    time.ok().map(|time: Timestamp| Position::Time(time.as_millisecond()))
}

/// Finds a position in partitions.
pub(crate) async fn locate(
    cluster: &Cluster,
    metadata: &Metadata,
    partitions: &[Partition],
    position: Position,
    isolation: Isolation,
) -> Result<BTreeMap<Partition, Place>> {
    let ask = async |timestamp: i64| {
        let wanted = partitions.iter().map(|partition| (partition.clone(), timestamp)).collect();
        cluster.offsets(metadata, &wanted, isolation).await
    };
    let (starts, ends) = (ask(EARLIEST).await?, ask(LATEST).await?);
    let found = match position.timestamp(Timestamp::now().as_millisecond()) {
        Some(timestamp) => ask(timestamp).await?,
        None => BTreeMap::new(),
    };
    let place = |(partition, end): (Partition, i64)| {
        let start = starts.get(&partition).copied().unwrap_or_default().min(end);
        let at = position.place(start, end, found.get(&partition).copied());
        (partition, Place { at, end })
    };
    Ok(ends.into_iter().map(place).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_name_places_in_many_ways() {
        let parse = |text| Position::parse(text).ok();
        assert_eq!(parse("start"), Some(Position::Start));
        assert_eq!(parse("end"), Some(Position::End));
        assert_eq!(parse("17"), Some(Position::Offset(17)));
        assert_eq!(parse("-10"), Some(Position::BeforeEnd(10)));
        assert_eq!(parse("@-5m"), Some(Position::Last(300_000)));
        assert_eq!(parse("@1766188800000"), Some(Position::Time(1_766_188_800_000)));
        assert_eq!(parse("@2025-12-20"), Some(Position::Time(1_766_188_800_000)));
        assert_eq!(parse("@2025-12-20T01:00:00+01:00"), Some(Position::Time(1_766_188_800_000)));
        for wrong in ["", "@", "@-", "@-5", "@-5y", "@-m", "later", "@yesterday", "@-é"] {
            assert_eq!(parse(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn seconds_are_not_taken_for_a_time_in_1970() {
        assert!(Position::parse("@1766188800").unwrap_err().ends_with("as @1766188800000"));
        assert_eq!(Position::parse("@0"), Ok(Position::Time(0)));
    }

    #[test]
    fn places_are_within_the_partition() {
        let place = |position: Position, found| position.place(10, 100, found);
        assert_eq!(place(Position::Start, None), 10);
        assert_eq!(place(Position::Offset(5), None), 10);
        assert_eq!(place(Position::Offset(500), None), 100);
        assert_eq!(place(Position::BeforeEnd(7), None), 93);
        assert_eq!(place(Position::BeforeEnd(1000), None), 10);
        assert_eq!(place(Position::Time(1), Some(42)), 42);
        assert_eq!(place(Position::Time(1), Some(-1)), 100);
        assert_eq!(Position::Last(5).timestamp(3), Some(0));
    }
}
