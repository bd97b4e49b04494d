//! Checks what `Audited.java` and `audited.py` print, one event per line:
//!
//! | Event | Meaning |
//! | --- | --- |
//! | `acked PARTITION OFFSET NUMBER` | A send succeeded. The offset is negative if unknown. |
//! | `read PARTITION OFFSET NUMBER` | The consumer got a record. |
//! | `committed PARTITION OFFSET` | A commit succeeded. |
//! | `stored PARTITION OFFSET` | The coordinator returned this offset, negative for none. |

use std::collections::HashMap;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, fail};

/// Which copies of a record a log may have besides the acknowledged one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Duplicates {
    /// None, because the producer is idempotent.
    Forbidden,
    /// Earlier ones: the producer got no response to an attempt that was written, and retried.
    OfRetries,
}

/// The consumer's progress in a partition.
#[derive(Clone, Copy, Default)]
struct Position {
    /// One more than the highest offset that was read.
    read: i64,
    committed: Option<i64>,
}

/// Whether `events` have an acknowledgement and two commits for each partition. The first commit
/// may have been confirmed before a cut.
pub(super) fn has_progress(events: &str, partitions: i32) -> bool {
    (0..partitions).all(|partition| {
        events.contains(&format!("acked {partition} "))
            && events.matches(&format!("committed {partition} ")).nth(1).is_some()
    })
}

/// Compares `events` with the final values by partition and offset, each of which starts with its
/// number. Returns a summary.
pub(super) fn verify(events: &str, log: &[Vec<String>], duplicates: Duplicates) -> Result<String> {
    // The offsets of each partition and number, ascending.
    let mut copies: HashMap<(i64, i64), Vec<i64>> = HashMap::new();
    for (partition, values) in (0..).zip(log) {
        for (offset, value) in (0..).zip(values) {
            let number = value.split(' ').next().unwrap_or_default().parse::<i64>()?;
            copies.entry((partition, number)).or_default().push(offset);
        }
    }
    let mut positions: HashMap<i64, Position> = HashMap::new();
    let (mut acked, mut retried, mut commits) = (0, 0, 0);
    for line in events.lines() {
        let (event, numbers) = parse(line).context(format!("not an event: {line}"))?;
        let [partition, offset, ref rest @ ..] = *numbers else { fail!("not an event: {line}") };
        let found = rest.first().and_then(|number| copies.get(&(partition, *number)));
        let found = found.map_or(&[][..], Vec::as_slice);
        if event == "acked" {
            check_acknowledged(offset, found, duplicates).context(line)?;
            acked += 1;
            retried += found.len() - 1;
        } else {
            positions.entry(partition).or_default().apply(event, offset, found).context(line)?;
            commits += usize::from(event == "committed");
        }
    }
    // The producer has completed all sends.
    ensure!(acked == copies.len(), "{acked} records were acknowledged, {} exist", copies.len());
    Ok(format!("{acked} records and {commits} commits survived; {retried} copies from retries"))
}

fn parse(line: &str) -> Option<(&str, Vec<i64>)> {
    let mut words = line.split(' ');
    Some((words.next()?, words.map(|word| word.parse().ok()).collect::<Option<_>>()?))
}

/// `found` has the offsets of the record's copies.
fn check_acknowledged(offset: i64, found: &[i64], duplicates: Duplicates) -> Result<()> {
    let last = *found.last().context("the record is lost")?;
    ensure!(offset < 0 || offset == last, "the record is at {found:?}");
    let may_repeat = duplicates == Duplicates::OfRetries;
    ensure!(found.len() == 1 || may_repeat, "the record is duplicated, at {found:?}");
    Ok(())
}

impl Position {
    fn apply(&mut self, event: &str, offset: i64, found: &[i64]) -> Result<()> {
        if let Some(committed) = self.committed {
            ensure!(offset >= committed, "the group had committed {committed}");
        }
        match event {
            "read" => {
                ensure!(found.contains(&offset), "the record is now at {found:?}");
                ensure!(offset <= self.read, "the consumer skipped offset {}", self.read);
                self.read = self.read.max(offset + 1);
            }
            "committed" => self.committed = Some(offset),
            "stored" => {}
            _ => fail!("unknown event"),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::Duplicates::{Forbidden, OfRetries};
    use super::*;

    fn error(events: &str, numbers: &[u8], duplicates: Duplicates) -> String {
        let log = [numbers.iter().map(|number| format!("{number} x")).collect()];
        let outcome = verify(&events.replace(", ", "\n"), &log, duplicates);
        outcome.err().map_or_default(|error| error.to_string())
    }

    #[test]
    fn detects_lost_and_moved_records() {
        let events = "acked 0 0 7, acked 0 1 8";
        assert_eq!(error(events, &[7, 8], Forbidden), "");
        assert!(error(events, &[7], Forbidden).contains("lost"));
        assert!(error(events, &[8, 7], Forbidden).contains("is at [1]"));
        assert!(error(events, &[7, 8, 9], Forbidden).contains("3 exist"));
    }

    #[test]
    fn allows_only_copies_that_retries_explain() {
        assert_eq!(error("acked 0 1 7", &[7, 7], OfRetries), "");
        assert!(error("acked 0 0 7", &[7, 7], OfRetries).contains("is at [0, 1]"));
        assert!(error("acked 0 1 7", &[7, 7], Forbidden).contains("duplicated"));
    }

    #[test]
    fn detects_lost_commits_and_wrong_reads() {
        let error =
            |more: &str| error(&format!("acked 0 0 7, acked 0 1 8, {more}"), &[7, 8], Forbidden);
        assert_eq!(error("stored 0 -1, read 0 0 7, read 0 0 7, committed 0 1, stored 0 1"), "");
        assert!(error("committed 0 1, stored 0 -1").contains("had committed 1"));
        assert!(error("read 0 0 7, committed 0 1, read 0 0 7").contains("had committed 1"));
        assert!(error("read 0 1 8").contains("skipped offset 0"));
        assert!(error("read 0 0 9").contains("now at []"));
    }
}
