use super::*;
use crate::condition::Health;
use crate::reason::Reason;
use crate::usage::{ReplicaSize, StoredSize, TopicUsage};

const MIB: u64 = 1 << 20;
const DAY: i64 = 86_400;

/// Resources for a topic with one partition and two replicas.
struct Topics(UsageReporter, Vec<KafkaTopicStatus>, StoredSize);

impl Topics {
    fn new(count: usize) -> Self {
        let status = KafkaTopicStatus {
            conditions: Health::ready(Reason::InSync, "").conditions(
                &[],
                None,
                Timestamp::UNIX_EPOCH,
            ),
            topic_name: Some("orders".into()),
            topic_id: Some("id".into()),
            partitions: Some(1),
            replicas: Some(2),
            ..KafkaTopicStatus::default()
        };
        Self(UsageReporter::default(), vec![status; count], StoredSize::default())
    }

    /// Returns how many statuses a sample changes at this age in seconds.
    fn writes(&mut self, age: i64, bytes: u64, bytes_in: u64) -> usize {
        let now = Timestamp::from_second(age).unwrap();
        let replicas = [0, 1].map(|broker| ReplicaSize { partition: 0, broker, bytes }).into();
        let topic = TopicUsage {
            replicas,
            rates: Some(Rates { bytes_in, ..Rates::default() }),
            stored: self.2,
            ..TopicUsage::default()
        };
        let topics = [("orders".to_owned(), topic)].into();
        let usage = Usage { at: Some(now), topics, ..Usage::default() };
        let before = self.1.clone();
        self.0.update(self.1.iter_mut().map(|it| (Timestamp::UNIX_EPOCH, it)), &usage, now);
        before.iter().zip(&self.1).filter(|(old, new)| old != new).count()
    }
}

#[test]
fn empty_topics_cause_no_writes() {
    assert_eq!(Topics::new(5000).writes(DAY, 0, 0), 0);
}

#[test]
fn writes_only_significant_changes() {
    let mut topics = Topics::new(1);
    assert_eq!(topics.writes(0, 100 * MIB, 10_000), 1);
    let usage = topics.1[0].usage.clone().unwrap();
    assert_eq!((&*usage.size, usage.bytes_in_per_second), ("100Mi", Some(10_000)));
    assert_eq!(topics.writes(DAY, 115 * MIB, 7_000) + topics.writes(2 * DAY, 90 * MIB, 14_000), 0);
    assert_eq!(topics.writes(3 * DAY, 125 * MIB, 10_000), 1);
    assert_eq!(topics.writes(4 * DAY, 125 * MIB, 0), 1);
    assert_eq!(topics.writes(5 * DAY, 125 * MIB, 100), 0);
}

#[test]
fn counts_bucket_and_keeps_it_while_unknown() {
    let mut topics = Topics::new(1);
    topics.2 = StoredSize { partitions: 1, bytes: 60 * MIB, remote_bytes: 60 * MIB };
    assert_eq!(topics.writes(0, 0, 0), 1, "a restored topic has no local records");
    let usage = topics.1[0].usage.clone().unwrap();
    assert_eq!((&*usage.size, usage.local_bytes), ("60Mi", Some(0)));
    assert_eq!(usage.remote_bytes, Some(60 << 20));
    topics.2 = StoredSize::default();
    assert_eq!(topics.writes(DAY, MIB, 0), 0);
}

#[test]
fn limits_the_writes_of_a_bursty_topic() {
    let mut topics = Topics::new(1);
    let minute = |it: i64| topics.writes(DAY + it * 60, MIB, it.unsigned_abs() % 2 * MIB);
    assert_eq!((0..120).map(minute).sum::<usize>(), 4);
}

#[test]
fn spreads_writes_without_starving_a_topic() {
    let mut topics = Topics::new(25);
    let writes = [0, 3, 15, 30].map(|age| topics.writes(age, MIB << age, 0));
    assert_eq!(writes, [10, 0, 10, 10]);
    assert!(topics.1.iter().all(|status| status.usage.is_some()));
}

#[test]
fn reports_neither_foreign_topics_nor_partial_samples() {
    let mut topics = Topics::new(4);
    topics.1[0].topic_id = None;
    topics.1[1].conditions[0].status = "False".into();
    topics.1[2].partitions = Some(2);
    topics.1[3].replicas = Some(3);
    assert_eq!(topics.writes(0, MIB, MIB), 1);
    assert_eq!(topics.1[3].usage.as_ref().unwrap().bytes_in_per_second, None);
}

#[test]
fn recreated_topic_loses_its_usage() {
    let mut topics = Topics::new(1);
    let mut status = topics.1[0].clone();
    topics.writes(0, MIB, 0);
    carry_over(&mut status, topics.1.first());
    assert_eq!(status, topics.1[0]);
    status.topic_id = Some("new".into());
    carry_over(&mut status, topics.1.first());
    assert_eq!(status.usage, None);
}

#[test]
fn rounds_sizes() {
    assert_eq!([0, 999, 1536 * MIB, u64::MAX].map(rounded), ["0", "999", "1.5Gi", "16Ei"]);
}
