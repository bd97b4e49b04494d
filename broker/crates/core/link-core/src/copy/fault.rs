//! The failures that stop the copy of a topic for good.

use barnabas_metadata::link::{Problem, Reason};

/// Why a partition cannot be copied any further.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The source has lost or replaced records that the copy holds.
    Truncated,
    /// The source's log starts at this offset, after the end of the copy.
    Overtaken(i64),
    /// The source may have removed tombstones or transaction markers that were not copied.
    CompactionMissed,
    /// The log rejects the next batch for this reason.
    Unsupported(String),
}

impl Fault {
    /// Describes the fault of a partition whose copy ends at `end`.
    #[must_use]
    pub fn problem(&self, topic: &str, partition: i32, end: i64) -> Problem {
        let (reason, cause) = match self {
            Self::Truncated => (
                Reason::SourceTruncated,
                "the source has lost or replaced records that were already copied".to_owned(),
            ),
            Self::Overtaken(start) => (
                Reason::SourceAhead,
                format!(
                    "the source deleted offsets {end} to {} before they were copied. To prevent \
                     this, raise the source's retention, or let the topic follow the log start",
                    start - 1
                ),
            ),
            Self::CompactionMissed => (
                Reason::CompactionMissed,
                "the copy lagged for longer than the source's delete.retention.ms, so compaction \
                 may have removed tombstones or transaction markers that it needs. To prevent \
                 this, raise that config"
                    .to_owned(),
            ),
            Self::Unsupported(cause) => (
                Reason::UnsupportedRecords,
                format!("{cause}. These records must first be deleted from the source"),
            ),
        };
        let message = format!(
            "Copying {topic}-{partition} stopped at offset {end}: {cause}. Delete the topic on \
             this cluster to copy it again, or fail over."
        );
        Problem { reason, subject: topic.to_owned(), message }
    }
}
