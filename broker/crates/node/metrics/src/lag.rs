//! `kafka_consumergroup_*`: consumer lag metrics, named as in kafka_exporter.

mod history;
mod meter;
mod text;

pub use meter::{HighWatermarks, LagMeter};

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;

/// Consecutive intervals without a scrape (ten minutes) after which measuring slows down.
const UNREAD_MAX: u32 = 60;
/// Intervals between measurements from then on (a minute).
const UNREAD_PERIOD: u32 = 7;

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
    /// `None` until the first measurement.
    groups: Mutex<Option<Arc<Vec<GroupLag>>>>,
    /// Intervals since the last scrape.
    unread: AtomicU32,
}

impl LagMetrics {
    /// Whether to measure in this interval. Without recent scrapes, most intervals are skipped.
    /// The rest give the next scrape its series, and the history from which ages are estimated.
    pub fn should_measure(&self) -> bool {
        let unread = self.unread.fetch_add(1, Ordering::Relaxed);
        unread < UNREAD_MAX || unread.is_multiple_of(UNREAD_PERIOD)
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
        text::write(text, groups.as_deref().map_or_default(Vec::as_slice));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measures_less_often_without_scrapes() {
        let metrics = LagMetrics::default();
        let text = || {
            let mut text = String::new();
            metrics.write(&mut text);
            text
        };
        assert!(text().starts_with("# Consumer lag collection is starting"));
        metrics.set(vec![GroupLag { group: "g".to_owned(), ..GroupLag::default() }]);
        assert!((0..UNREAD_MAX).all(|_| metrics.should_measure()));
        assert_eq!((0..10 * UNREAD_PERIOD).filter(|_| metrics.should_measure()).count(), 10);
        assert!(text().contains("consumergroup=\"g\""), "the first scrape needs lag series");
        assert!((0..UNREAD_MAX).all(|_| metrics.should_measure()));
    }
}
