//! `kafka_consumergroup_*`: how far groups are behind, under the names of kafka_exporter.

mod history;
mod meter;
mod text;

pub use meter::{Ends, LagMeter};

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;

/// Measurements in a row that nobody reads before the broker stops to measure: ten minutes of them.
const UNREAD_MAX: u32 = 60;

/// A group, and what it reads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupLag {
    /// The group's id. Clients choose it, so that it may have any characters.
    pub group: String,
    /// How many members it has.
    pub members: usize,
    /// The topics in which it has offsets.
    pub topics: Vec<TopicLag>,
    /// Whether nobody has asked for its offsets, because there are too many groups.
    pub is_left_out: bool,
}

/// How far a group is behind in a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicLag {
    /// The topic's name.
    pub topic: String,
    /// The partitions in which the group has begun.
    pub partitions: Vec<PartitionLag>,
    /// Age of the oldest record that the group has not read, ms; 0 if there is none, absent if it
    /// is not known.
    pub age_ms: Option<i64>,
}

/// How far a group is behind in a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PartitionLag {
    /// The partition's number.
    pub partition: i32,
    /// The next offset to read.
    pub offset: i64,
    /// Records up to the high watermark; absent if the leader did not return it.
    pub lag: Option<i64>,
}

/// The groups of this broker, as last measured.
#[derive(Debug, Default)]
pub struct LagMetrics {
    /// None while they are not measured.
    groups: Mutex<Option<Arc<Vec<GroupLag>>>>,
    /// Measurements since somebody has read them.
    unread: AtomicU32,
}

impl LagMetrics {
    /// Whether to measure once more. If nobody has read the last ones, no groups are shown until
    /// somebody reads again and they are measured.
    pub fn are_wanted(&self) -> bool {
        let are_wanted = self.unread.fetch_add(1, Ordering::Relaxed) < UNREAD_MAX;
        if !are_wanted {
            *self.groups.lock().unpoisoned() = None;
        }
        are_wanted
    }

    /// Shows these groups from now on.
    pub fn set(&self, groups: Vec<GroupLag>) {
        *self.groups.lock().unpoisoned() = Some(Arc::new(groups));
    }

    /// Writes them in the Prometheus text format. There may be a hundred thousand series: the
    /// library would need a second for them.
    pub(super) fn write(&self, text: &mut String) {
        self.unread.store(0, Ordering::Relaxed);
        let groups = self.groups.lock().unpoisoned().clone();
        if groups.is_none() {
            text.push_str("# Groups are measured from now on: look again in ten seconds.\n");
        }
        text::write(text, groups.as_deref().map(Vec::as_slice).unwrap_or_default());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_are_measured_while_somebody_reads_about_them() {
        let metrics = LagMetrics::default();
        let text = || {
            let mut text = String::new();
            metrics.write(&mut text);
            text
        };
        metrics.set(vec![GroupLag { group: "g".to_owned(), ..GroupLag::default() }]);
        assert!(text().contains("consumergroup=\"g\""));
        assert!((0..UNREAD_MAX).all(|_| metrics.are_wanted()));
        assert!(!metrics.are_wanted());
        let paused = text();
        assert!(paused.starts_with("# Groups are measured from now on"), "{paused}");
        assert!(!paused.contains("consumergroup="), "nobody takes old numbers for new ones");
        assert!(metrics.are_wanted());
    }
}
