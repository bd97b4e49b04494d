//! `kafka_consumergroup_*`: consumer lag metrics, named as in kafka_exporter.

mod history;
mod meter;
mod text;

pub use meter::{HighWatermarks, LagMeter};

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;

/// Consecutive unscraped measurements (ten minutes) after which measuring pauses.
const UNREAD_MAX: u32 = 60;

/// The lag of one group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupLag {
    /// The group id, which may contain any characters.
    pub group: String,
    /// The number of members.
    pub members: usize,
    /// The topics in which the group has offsets.
    pub topics: Vec<TopicLag>,
    /// For each subscribed topic, the number of partitions that were written to but have no
    /// committed offset; absent if it is not known.
    pub uncommitted: BTreeMap<String, Option<usize>>,
    /// Whether the group's offsets were not collected because there are too many groups.
    pub is_omitted: bool,
}

/// A group's lag in one topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicLag {
    /// The topic's name.
    pub topic: String,
    /// The partitions in which the group has offsets.
    pub partitions: Vec<PartitionLag>,
    /// Age of the oldest record that the group has not read, in milliseconds; 0 if there is none,
    /// absent if it is not known.
    pub age_ms: Option<i64>,
}

/// A group's lag in one partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PartitionLag {
    /// The partition index.
    pub partition: i32,
    /// The next offset to read.
    pub offset: i64,
    /// Records up to the high watermark; absent if the leader did not return it.
    pub lag: Option<i64>,
}

/// The groups of this broker, as last measured.
#[derive(Debug, Default)]
pub struct LagMetrics {
    /// `None` while measuring is paused.
    groups: Mutex<Option<Arc<Vec<GroupLag>>>>,
    /// Measurements since the last scrape.
    unread: AtomicU32,
}

impl LagMetrics {
    /// Whether to take another measurement. Without recent scrapes, clears the data and returns
    /// false until the next scrape.
    pub fn should_measure(&self) -> bool {
        let is_scraped = self.unread.fetch_add(1, Ordering::Relaxed) < UNREAD_MAX;
        if !is_scraped {
            *self.groups.lock().unpoisoned() = None;
        }
        is_scraped
    }

    /// Publishes a new measurement.
    pub fn set(&self, groups: Vec<GroupLag>) {
        *self.groups.lock().unpoisoned() = Some(Arc::new(groups));
    }

    /// Writes the Prometheus text format directly, because the `prometheus` crate needs a second
    /// for the 100,000 series that may exist.
    pub(super) fn write(&self, text: &mut String) {
        self.unread.store(0, Ordering::Relaxed);
        let groups = self.groups.lock().unpoisoned().clone();
        if groups.is_none() {
            text.push_str("# Consumer lag collection is starting; scrape again in ten seconds.\n");
        }
        text::write(text, groups.as_deref().map(Vec::as_slice).unwrap_or_default());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measures_only_while_scraped() {
        let metrics = LagMetrics::default();
        let text = || {
            let mut text = String::new();
            metrics.write(&mut text);
            text
        };
        metrics.set(vec![GroupLag { group: "g".to_owned(), ..GroupLag::default() }]);
        assert!(text().contains("consumergroup=\"g\""));
        assert!((0..UNREAD_MAX).all(|_| metrics.should_measure()));
        assert!(!metrics.should_measure());
        let paused = text();
        assert!(paused.starts_with("# Consumer lag collection is starting"), "{paused}");
        assert!(!paused.contains("consumergroup="), "stale values must not be reported");
        assert!(metrics.should_measure());
    }
}
