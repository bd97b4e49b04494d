//! Decides when a topic's size and rates are worth a status write. No I/O.

use barnabas_crds::KafkaTopicStatus;
use barnabas_crds::condition::READY;
use barnabas_crds::topic::TopicUsageStatus;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::usage::{Rates, Usage};

/// A cluster's topics get at most `BATCH_MAX` updates per `BATCH_INTERVAL`.
const BATCH_MAX: usize = 10;
const BATCH_INTERVAL: SignedDuration = SignedDuration::from_secs(15);
/// The pause between a topic's updates is a quarter of its age, up to this limit.
const PAUSE_MAX: SignedDuration = SignedDuration::from_mins(30);
const SIZE: Threshold = Threshold { percent: 20, absolute: 64 << 10 };
const RATE: Threshold = Threshold { percent: 50, absolute: 256 };

/// A change is significant if it reaches both values.
#[derive(Clone, Copy)]
struct Threshold {
    /// Relative to the smaller value.
    percent: u64,
    absolute: u64,
}

impl Threshold {
    fn is_reached(self, old: i64, new: i64) -> bool {
        let relative = old.min(new).unsigned_abs() / 100 * self.percent;
        old.abs_diff(new) >= relative.max(self.absolute)
    }
}

/// Rate-limits the usage updates of one cluster.
#[derive(Default)]
pub(super) struct UsageReporter {
    last_batch: Option<Timestamp>,
}

impl UsageReporter {
    /// Updates the statuses that are due, oldest first. Each has its resource's creation time.
    pub(super) fn update<'a>(
        &mut self,
        statuses: impl Iterator<Item = (Timestamp, &'a mut KafkaTopicStatus)>,
        usage: &Usage,
        now: Timestamp,
    ) {
        if self.last_batch.is_some_and(|at| now.duration_since(at).abs() < BATCH_INTERVAL) {
            return;
        }
        let due = statuses.filter_map(|(created, status)| {
            let new = measure(status, usage)?;
            is_due(status.usage.as_ref(), &new, created).then_some((status, new))
        });
        let mut due: Vec<_> = due.collect();
        due.sort_by_key(|(status, _)| status.usage.as_ref().map(|old| old.sample_time.0));
        for (status, new) in due.into_iter().take(BATCH_MAX) {
            status.usage = Some(new);
            self.last_batch = Some(now);
        }
    }
}

/// Keeps the last reported usage, unless the topic was recreated.
pub(super) fn carry_over(status: &mut KafkaTopicStatus, last: Option<&KafkaTopicStatus>) {
    let last = last.filter(|last| last.topic_id == status.topic_id);
    status.usage = last.and_then(|last| last.usage.clone());
}

fn measure(status: &KafkaTopicStatus, usage: &Usage) -> Option<TopicUsageStatus> {
    // A resource without a grant, or for another resource's topic, must learn nothing about it.
    status.conditions.iter().find(|it| it.type_ == READY && it.status == "True")?;
    status.topic_id.as_ref()?;
    let topic = usage.topics.get(status.topic_name.as_ref()?)?;
    let partitions = usize::try_from(status.partitions?).ok()?;
    if topic.partition_sizes().count() != partitions {
        return None;
    }
    // A broker that did not respond may be serving traffic.
    let replicas = partitions.saturating_mul(usize::try_from(status.replicas?).ok()?);
    let rates = topic.rates.filter(|_| topic.replicas.len() >= replicas);
    let rate = |select: fn(Rates) -> u64| i64::try_from(select(rates?)).ok();
    let local: u64 = topic.partition_sizes().sum();
    let stored = (topic.stored.partitions == partitions).then_some(topic.stored);
    let size = stored.map_or(local, |it| it.bytes);
    Some(TopicUsageStatus {
        size: rounded(size),
        size_bytes: size.try_into().ok()?,
        local_bytes: local.try_into().ok(),
        remote_bytes: stored.and_then(|it| it.remote_bytes.try_into().ok()),
        bytes_in_per_second: rate(|it| it.bytes_in),
        bytes_out_per_second: rate(|it| it.bytes_out),
        records_in_per_second: rate(|it| it.records_in),
        sample_time: Time(usage.at?),
    })
}

fn is_due(old: Option<&TopicUsageStatus>, new: &TopicUsageStatus, created: Timestamp) -> bool {
    let Some(old) = old else { return new.size_bytes > 0 };
    // A new leader may not know yet what the bucket holds.
    if old.remote_bytes > Some(0) && new.remote_bytes.is_none() {
        return false;
    }
    let pause = (old.sample_time.0.duration_since(created) / 4).min(PAUSE_MAX);
    let changes = [
        (SIZE, Some(old.size_bytes), Some(new.size_bytes)),
        (SIZE, old.local_bytes, new.local_bytes),
        (SIZE, old.remote_bytes, new.remote_bytes),
        (RATE, old.bytes_in_per_second, new.bytes_in_per_second),
        (RATE, old.bytes_out_per_second, new.bytes_out_per_second),
    ];
    new.sample_time.0.duration_since(old.sample_time.0) >= pause
        && changes.into_iter().any(|(threshold, old, new)| {
            new.is_some_and(|new| threshold.is_reached(old.unwrap_or_default(), new))
        })
}

/// Formats a size as a Kubernetes quantity with at least two significant digits.
fn rounded(bytes: u64) -> String {
    let power = bytes.max(1).ilog(1024);
    let unit = ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"][power as usize];
    let value = bytes as f64 / 1024_u64.pow(power) as f64;
    let decimals = usize::from(power > 0 && value < 10.0);
    format!("{value:.decimals$}{unit}")
}

#[cfg(test)]
mod tests;
