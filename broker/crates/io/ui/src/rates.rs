//! Derives rates from the growth of offsets and byte counts.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use crate::snapshot::{Partition, Snapshot};

/// A snapshot and its recent predecessors.
#[derive(Clone, Debug)]
pub(crate) struct Window {
    pub current: Arc<Snapshot>,
    /// Counters with their ages, oldest first.
    pub earlier: Vec<(Duration, Arc<Counters>)>,
}

/// The values of an earlier snapshot that rates need.
#[derive(Debug)]
pub(crate) struct Counters {
    ends: Series,
    bytes: Series,
    commits: Series,
}

/// Values sorted by the hash of their key, which saves storing names. A collision would only
/// distort a rate.
#[derive(Debug)]
struct Series(Box<[(u64, i64)]>);

impl Counters {
    pub(crate) fn new(snapshot: &Snapshot) -> Self {
        let partitions = || snapshot.partitions();
        let ends =
            partitions().filter_map(|(topic, index, it)| Some((hash(&(topic, index)), it.end?)));
        let bytes = partitions().filter_map(|(topic, index, it)| byte_counter(topic, index, it));
        let commits = snapshot.groups.iter().flat_map(|(name, group)| {
            let offsets = group.offsets.iter().flatten();
            offsets.map(move |(partition, offset)| (hash(&(name.as_str(), partition)), *offset))
        });
        Self { ends: Series::new(ends), bytes: Series::new(bytes), commits: Series::new(commits) }
    }

    pub(crate) fn retained_bytes(&self) -> usize {
        [&self.ends, &self.bytes, &self.commits].iter().map(|it| size_of_val(&*it.0)).sum()
    }
}

impl Series {
    fn new(values: impl Iterator<Item = (u64, i64)>) -> Self {
        let mut values: Box<[(u64, i64)]> = values.collect();
        values.sort_unstable();
        Self(values)
    }

    fn get(&self, key: u64) -> Option<i64> {
        Some(self.0[self.0.binary_search_by_key(&key, |it| it.0).ok()?].1)
    }
}

impl Window {
    /// Records appended per second.
    pub(crate) fn record_rate(
        &self,
        topic: &str,
        index: i32,
        partition: &Partition,
    ) -> Option<f64> {
        let key = hash(&(topic, index));
        Some(self.growth(partition.end?, |it| it.ends.get(key))?.max(0.0))
    }

    /// Bytes appended per second. If the leader does not count them, estimated from the growth of
    /// its log, or from the mean record size if the log shrank.
    pub(crate) fn byte_rate(&self, topic: &str, index: i32, partition: &Partition) -> Option<f64> {
        let (key, bytes) = byte_counter(topic, index, partition)?;
        let growth = self.growth(bytes, |it| it.bytes.get(key))?;
        if partition.appended.is_some() {
            return Some(growth.max(0.0));
        }
        let records = self.record_rate(topic, index, partition)?;
        // Without new records, growth comes from a new leader whose log is larger.
        if growth >= 0.0 && records > 0.0 {
            return Some(growth);
        }
        Some(records * bytes as f64 / partition.records()?.max(1) as f64)
    }

    /// Records committed per second. Offsets jump at each commit, so this is the least-squares
    /// slope of all samples, which fluctuates less than the difference between two.
    pub(crate) fn commit_rate(
        &self,
        group: &str,
        partition: &(String, i32),
        latest: i64,
    ) -> Option<f64> {
        let key = hash(&(group, partition));
        let points = self.earlier.iter().filter_map(|(age, it)| {
            Some((age.as_secs_f64(), latest.saturating_sub(it.commits.get(key)?) as f64))
        });
        let points: Vec<(f64, f64)> = points.chain([(0.0, 0.0)]).collect();
        let mean = points.iter().map(|(age, _)| age).sum::<f64>() / points.len() as f64;
        let variance: f64 = points.iter().map(|(age, _)| (age - mean).powi(2)).sum();
        let covariance: f64 = points.iter().map(|(age, behind)| (age - mean) * behind).sum();
        (variance > 0.0).then(|| (covariance / variance).max(0.0))
    }

    /// The change per second since the oldest snapshot that has the value.
    fn growth(&self, current: i64, value: impl Fn(&Counters) -> Option<i64>) -> Option<f64> {
        let (age, before) = self.earlier.iter().find_map(|(age, it)| Some((age, value(it)?)))?;
        Some(current.saturating_sub(before) as f64 / age.as_secs_f64())
    }
}

/// The key and value of the appended bytes, or else of the size of the leader's log.
fn byte_counter(topic: &str, index: i32, partition: &Partition) -> Option<(u64, i64)> {
    Some(match partition.appended {
        Some(bytes) => (hash(&(topic, index, partition.appended_epoch)), bytes.cast_signed()),
        None => (hash(&(topic, index)), partition.bytes()?),
    })
}

fn hash(key: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.hash(&mut hasher);
    hasher.finish()
}
