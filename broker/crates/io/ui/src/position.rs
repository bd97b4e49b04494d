//! Positions in a log and the rules for moving a group to one, for the UI and the CLI.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{
    Client, ClientError, EARLIEST, GroupDescription, Isolation, LATEST, Metadata, Partition,
    SHARE_GROUP,
};
use jiff::Timestamp;

use crate::moment::PLAUSIBLE_MS;
use crate::query::timed;

const FORMS: &str = "expected start, end, an offset, -10 (last 10 records), @-5m (last 5 \
     minutes), or a timestamp with a time zone such as @2026-12-31T23:59:59Z";
/// Timestamps that are probably in seconds (years 2001 to 2286) rather than ms (early 1970).
const LIKE_SECONDS: Range<i64> = 1_000_000_000..10_000_000_000;
/// A consumer that has committed within this time may still be running.
const RECENT_COMMIT_SECONDS: u64 = 60;

/// A position to consume from, reset to or trim to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Position {
    /// The log start offset.
    Start,
    /// After the last record.
    End,
    /// An absolute offset.
    Offset(i64),
    /// A number of records before the end.
    BeforeEnd(i64),
    /// The first record at or after this Unix timestamp, in ms.
    Time(i64),
    /// The first record within this many ms before now.
    Last(i64),
}

/// A position resolved to an offset in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OffsetRange {
    /// The resolved offset.
    pub start: i64,
    /// The offset after the last record.
    pub end: i64,
}

impl Position {
    /// Parses a position. The error lists the accepted forms.
    pub fn parse(text: &str) -> Result<Self, String> {
        let parsed = match text {
            "start" | "beginning" | "earliest" => Some(Self::Start),
            "end" | "latest" => Some(Self::End),
            _ => match text.strip_prefix('@') {
                Some(time) => parse_time(time),
                None => text.parse().ok().and_then(|number: i64| match number {
                    0 if text.starts_with('-') => None,
                    0.. => Some(Self::Offset(number)),
                    _ => number.checked_neg().map(Self::BeforeEnd),
                }),
            },
        };
        match parsed {
            Some(Self::Time(number)) if LIKE_SECONDS.contains(&number) => Err(format!(
                "timestamp looks like seconds: expected milliseconds, e.g. @{number}000"
            )),
            parsed => parsed.ok_or_else(|| FORMS.to_owned()),
        }
    }

    /// Also rejects a plus sign, and a number that is unlikely to be a time in ms. For commands in
    /// which a misread position loses records.
    pub fn parse_strict(text: &str) -> Result<Self, String> {
        if text.trim_start_matches(['@', '-']).starts_with('+') {
            return Err("a plus sign is ambiguous: omit it for an absolute position, or move a \
                        group forward with `group reset --shift`"
                .to_owned());
        }
        match Self::parse(text)? {
            Self::Time(ms) if ms != 0 && !PLAUSIBLE_MS.contains(&ms) && !text.contains('-') => {
                Err("as milliseconds, this is not between the years 2001 and 2286: write a date \
                     such as @2026-12-31 or @2026-12-31T23:59:59Z"
                    .to_owned())
            }
            position => Ok(position),
        }
    }

    /// Returns the ListOffsets timestamp of a time-based position.
    fn timestamp(self, now_ms: i64) -> Option<i64> {
        match self {
            // Negative timestamps are sentinels.
            Self::Time(time_ms) => Some(time_ms.max(0)),
            Self::Last(duration_ms) => Some(now_ms.saturating_sub(duration_ms).max(0)),
            Self::Start | Self::End | Self::Offset(_) | Self::BeforeEnd(_) => None,
        }
    }

    /// Resolves to an offset. `found` is the timestamp lookup's result, negative if none matched.
    fn resolve(self, start: i64, end: i64, found: Option<i64>) -> i64 {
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

/// Resolves `position` to an offset in each partition.
pub async fn locate(
    client: &Client,
    metadata: &Metadata,
    partitions: &[Partition],
    position: Position,
    isolation: Isolation,
    now_ms: i64,
) -> Result<BTreeMap<Partition, OffsetRange>, ClientError> {
    let list_offsets = |timestamp: i64| {
        let requested: BTreeMap<Partition, i64> =
            partitions.iter().map(|partition| (partition.clone(), timestamp)).collect();
        async move { client.offsets(metadata, &requested, isolation).await }
    };
    let (starts, ends) = (list_offsets(EARLIEST).await?, list_offsets(LATEST).await?);
    let found = match position.timestamp(now_ms) {
        Some(timestamp) => list_offsets(timestamp).await?,
        None => BTreeMap::new(),
    };
    let resolve = |(partition, end): (Partition, i64)| {
        let start = starts.get(&partition).copied().unwrap_or_default().min(end);
        let at = position.resolve(start, end, found.get(&partition).copied());
        (partition, OffsetRange { start: at, end })
    };
    Ok(ends.into_iter().map(resolve).collect())
}

/// Limits offsets to their logs, and describes each change. Outside the log, `auto.offset.reset`
/// could skip or repeat everything.
pub async fn clamp(
    client: &Client,
    offsets: &mut BTreeMap<Partition, i64>,
) -> Result<Vec<String>, ClientError> {
    let all: Vec<Partition> = offsets.keys().cloned().collect();
    let topics: BTreeSet<String> = all.iter().map(|it| it.0.clone()).collect();
    let topics: Vec<String> = topics.into_iter().collect();
    let metadata = client.metadata(Some(&topics)).await?;
    let logs = locate(client, &metadata, &all, Position::Start, Isolation::Uncommitted, 0).await?;
    let mut notes = Vec::new();
    for (partition, offset) in offsets {
        let name = format!("{}-{}", partition.0, partition.1);
        let log = logs.get(partition).ok_or_else(|| {
            ClientError::InvalidResponse(format!("{name}: the broker reported no offsets: retry"))
        })?;
        let nearest = i64::clamp(*offset, log.start, log.end);
        if nearest != *offset {
            notes.push(format!("{name}: offset {offset} is outside the log: using {nearest}"));
            *offset = nearest;
        }
    }
    Ok(notes)
}

/// Warns if a reset to a time skips unread records because none of a partition is that new.
#[must_use]
pub fn skip_warning(
    position: Position,
    ranges: &BTreeMap<Partition, OffsetRange>,
    committed: &BTreeMap<Partition, i64>,
) -> Option<String> {
    position.timestamp(0)?;
    let skipped = ranges.iter().filter(|(partition, range)| {
        range.start == range.end && committed.get(*partition).copied().unwrap_or(0) < range.end
    });
    let (count, all) = (skipped.count(), ranges.len());
    (count > 0).then(|| {
        format!(
            "the time is after the last record in {count} of {all} partitions: the group skips all \
             their unread records"
        )
    })
}

/// Warns if a consumer that uses `assign()` has just committed, although the group has no members.
/// `None` also if the coordinator cannot tell.
pub async fn overwrite_warning(
    client: &Client,
    coordinator: &PeerAddress,
    group: &str,
) -> Option<String> {
    let seconds = timed(client.standalone_commit_age(coordinator, group)).await.ok()??.as_secs();
    (seconds < RECENT_COMMIT_SECONDS).then(|| {
        format!(
            "a consumer that is not a member of {group} committed {seconds} s ago, and its next \
             commit overwrites a reset: stop the consumers that use assign() first"
        )
    })
}

/// Fails unless the group's offsets can be reset by a commit.
pub fn ensure_resettable(name: &str, group: &GroupDescription) -> Result<(), String> {
    if group.kind == SHARE_GROUP {
        return Err(format!(
            "{name} is a share group: use `kafka-share-groups.sh --reset-offsets`"
        ));
    }
    ensure_empty(name, group)
}

/// Fails if the group has members, which would keep consuming from their own positions.
pub fn ensure_empty(name: &str, group: &GroupDescription) -> Result<(), String> {
    match group.members {
        0 => Ok(()),
        1 => Err(format!("{name} has a member: stop it first")),
        members => Err(format!("{name} has {members} members: stop them first")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_all_position_forms() {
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
    fn rejects_timestamps_in_seconds() {
        assert!(Position::parse("@1766188800").unwrap_err().ends_with("e.g. @1766188800000"));
        assert_eq!(Position::parse("@0"), Ok(Position::Time(0)));
    }

    #[test]
    fn rejects_ambiguous_numbers() {
        for text in ["+1", "-0", "-00", "@+5", "@-+5m"] {
            assert!(Position::parse_strict(text).is_err(), "{text}");
        }
        assert_eq!(Position::parse("+1"), Ok(Position::Offset(1)));
        for text in ["@2026", "@20261230", "@202612301413", "@20261230141317", "@1766188800000000"]
        {
            assert!(
                Position::parse(text).is_ok() && Position::parse_strict(text).is_err(),
                "{text}"
            );
        }
        for text in ["0", "@0", "@1999-01-01", "@1766188800000", "@-5m"] {
            assert!(Position::parse_strict(text).is_ok(), "{text}");
        }
        assert_eq!(Position::Time(LATEST).timestamp(0), Some(0));
    }

    #[test]
    fn warns_if_time_skips_all_unread_records() {
        let partition = ("t".to_owned(), 0);
        let warns = |position: Position, start: i64, committed: i64| {
            let ranges = BTreeMap::from([(partition.clone(), OffsetRange { start, end: 9 })]);
            let committed = BTreeMap::from([(partition.clone(), committed)]);
            skip_warning(position, &ranges, &committed).is_some()
        };
        assert!(warns(Position::Time(1), 9, 2) && warns(Position::Last(1), 9, 2));
        assert!(!warns(Position::Time(1), 8, 2));
        assert!(!warns(Position::Time(1), 9, 9));
        assert!(!warns(Position::End, 9, 2));
    }

    #[test]
    fn clamps_offsets_to_the_log() {
        let resolve = |position: Position, found| position.resolve(10, 100, found);
        assert_eq!(resolve(Position::Start, None), 10);
        assert_eq!(resolve(Position::Offset(5), None), 10);
        assert_eq!(resolve(Position::Offset(500), None), 100);
        assert_eq!(resolve(Position::BeforeEnd(7), None), 93);
        assert_eq!(resolve(Position::BeforeEnd(1000), None), 10);
        assert_eq!(resolve(Position::Time(1), Some(42)), 42);
        assert_eq!(resolve(Position::Time(1), Some(-1)), 100);
        assert_eq!(Position::Last(5).timestamp(3), Some(0));
    }
}
