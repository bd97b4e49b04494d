//! What the headers of fetched batches reveal.

use barnabas_records::BatchHeader;

/// A summary of the complete batches that were fetched for one partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BatchSummary {
    /// Their total size.
    pub bytes: u64,
    /// Whether compaction has removed records among or before them.
    pub has_gaps: bool,
    /// The wall-clock time of the last batch, if it has one.
    pub timestamp_ms: Option<i64>,
}

impl BatchSummary {
    /// Summarizes `records`, which were fetched at `offset`.
    #[must_use]
    pub fn new(mut records: &[u8], mut offset: i64) -> Self {
        let mut summary = Self::default();
        while let Ok(header) = BatchHeader::parse(records)
            && let Some(rest) = records.get(header.size()..)
        {
            summary.bytes += header.size() as u64;
            summary.has_gaps |= header.base_offset > offset || header.lacks_records();
            summary.timestamp_ms = (header.max_timestamp >= 0).then_some(header.max_timestamp);
            (records, offset) = (rest, header.next_offset());
        }
        summary
    }
}
