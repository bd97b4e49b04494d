//! Share group checks: a record is held by one member at a time, and is redelivered until it is
//! accepted or rejected (KIP-932).
//!
//! A deposed leader may still deliver records, but cannot persist acknowledgements. So a delivery
//! is checked only if the same leader responded to the member while the lock was held. The delivery
//! count is not persisted until the delivery ends, so a new leader may repeat it.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use tokio::time::Instant;

use super::{History, Partition, Read, Value, ViolationKind};

/// `share.record.lock.duration.ms`.
pub const LOCK_MS: u64 = 3_000;
/// `share.delivery.count.limit`.
pub const DELIVERIES_MAX: i16 = 5;
/// Guaranteed lock duration, allowing for the brokers' millisecond rounding.
const MIN_LOCK_DURATION: Duration = Duration::from_millis(LOCK_MS - 10);

/// The interval between a request and its response, during which the request took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// When the request was sent.
    pub from: Instant,
    /// When the response arrived.
    pub to: Instant,
}

impl Span {
    /// The interval from `from` until now.
    #[must_use]
    pub fn since(from: Instant) -> Self {
        Self { from, to: Instant::now() }
    }

    fn is_before(self, other: Self) -> bool {
        self.to < other.from
    }
}

/// A delivery of records to a member.
#[derive(Clone, Copy, Debug)]
pub struct Delivery {
    /// The receiving member.
    pub member: u64,
    /// The delivering broker.
    pub broker: i32,
    /// Interval of the ShareFetch request.
    pub fetch_interval: Span,
    /// Earliest time at which the lock was acquired or renewed.
    pub locked: Instant,
    /// Delivery count reported by the broker.
    pub count: i16,
}

/// The requested effect of an acknowledgement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AckIntent {
    /// Accept, or reject without a dead-letter queue: do not redeliver.
    Done,
    /// Reject to the dead-letter queue.
    DeadLetter,
    /// Release for redelivery.
    Release,
    /// Extend the acquisition lock (KIP-1222).
    Renew,
}

/// The broker's response to an acknowledgement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AckOutcome {
    /// The acknowledgement was applied.
    Applied,
    /// The member does not hold the record.
    NotHeld,
    /// Another error or no response, so the acknowledgement may have been applied.
    Unknown,
}

/// An acknowledgement of a record.
#[derive(Clone, Copy, Debug)]
pub struct Acknowledged {
    /// The requested effect.
    pub intent: AckIntent,
    /// Interval of the ShareAcknowledge request.
    pub interval: Span,
    /// The broker's response.
    pub outcome: AckOutcome,
}

type Finding = (ViolationKind, String);

/// All partitions that a share group consumes.
#[derive(Debug, Default)]
pub(super) struct Shares(BTreeMap<Partition, SharePartition>);

#[derive(Debug, Default)]
struct SharePartition {
    /// The deliveries of each record, with their acknowledgements.
    records: BTreeMap<i64, Vec<(Delivery, Option<Acknowledged>)>>,
    /// Fetches without a response. Each may have raised any record's delivery count.
    lost: usize,
    /// By broker and leader epoch: when the broker was first and last seen to lead.
    leaders: BTreeMap<(i32, i32), Span>,
    /// The values of each record's dead letters, if the group has a dead-letter queue.
    dead_letters: Option<BTreeMap<i64, Vec<Option<Value>>>>,
}

impl History {
    /// A broker leads a partition that a share group consumes.
    pub fn leads_share_partition(&self, partition: &Partition, broker: i32, epoch: i32) {
        let now = Instant::now();
        let mut state = self.state();
        let leaders = &mut state.shares.partition_mut(partition).leaders;
        leaders.entry((broker, epoch)).or_insert(Span { from: now, to: now }).to = now;
    }

    /// Records a delivery.
    pub fn delivered(
        &self,
        partition: &Partition,
        offsets: RangeInclusive<i64>,
        delivery: Delivery,
    ) {
        let Delivery { member, broker, count, .. } = delivery;
        self.trace.event(|| {
            format!("{partition} {offsets:?} went to {member:x} from {broker}, count {count}")
        });
        let mut state = self.state();
        let records = &mut state.shares.partition_mut(partition).records;
        for offset in offsets {
            records.entry(offset).or_default().push((delivery, None));
        }
    }

    /// Requires a dead letter for every record of the partition that is not accepted.
    pub fn expect_dead_letters(&self, partition: &Partition) {
        self.state().shares.partition_mut(partition).dead_letters.get_or_insert_default();
    }

    /// Records the dead letter of a source record.
    pub fn dead_lettered(&self, partition: &Partition, offset: i64, value: Option<Value>) {
        self.trace.event(|| format!("{partition} {offset} has a dead letter"));
        let mut state = self.state();
        let letters = state.shares.partition_mut(partition).dead_letters.get_or_insert_default();
        letters.entry(offset).or_default().push(value);
    }

    /// Checks that dead letters are copies of `source` records that no member accepted.
    pub fn check_dead_letters(&self, partition: &Partition, source: &[Read]) {
        let mut state = self.state();
        if let Some(text) = state.shares.partition_mut(partition).wrong_dead_letter(source) {
            state.report(ViolationKind::WrongDeadLetter, format!("{partition}: {text}"));
        }
    }

    /// Records a ShareFetch request that got no response.
    pub fn delivery_lost(&self, partition: &Partition) {
        self.state().shares.partition_mut(partition).lost += 1;
    }

    /// Records an acknowledgement.
    pub fn acknowledged(
        &self,
        partition: &Partition,
        offset: i64,
        member: u64,
        acknowledged: Acknowledged,
    ) {
        let Acknowledged { intent, outcome, .. } = acknowledged;
        self.trace.event(|| format!("{partition} {offset}: {member:x} {intent:?}, {outcome:?}"));
        self.state().shares.partition_mut(partition).acknowledge(offset, member, acknowledged);
    }

    /// Whether the latest delivery of a record went to another member, which has not acknowledged
    /// it yet.
    #[must_use]
    pub fn is_held_by_another(&self, partition: &Partition, offset: i64, member: u64) -> bool {
        let mut state = self.state();
        let last =
            state.shares.partition_mut(partition).records.get(&offset).and_then(|all| all.last());
        last.is_some_and(|(delivery, ack)| delivery.member != member && ack.is_none())
    }

    /// The first record still awaiting delivery. With `lenient`, lost fetches count towards the
    /// delivery limit.
    #[must_use]
    pub fn first_undelivered(&self, partition: &Partition, lenient: bool) -> Option<i64> {
        let offsets = self.origin(partition)..self.end(partition);
        self.state().shares.partition_mut(partition).first_undelivered(offsets, lenient)
    }

    /// Runs the final checks, after the members have had time to consume everything.
    pub fn check_shares(&self, partition: &Partition) {
        let left = self.first_undelivered(partition, true);
        let left = left
            .map(|offset| (ViolationKind::Undelivered, format!("{offset} still awaits delivery")));
        let mut state = self.state();
        let findings = state.shares.partition_mut(partition).check();
        for (kind, text) in findings.into_iter().chain(left) {
            state.report(kind, format!("{partition}: {text}"));
        }
    }
}

impl Shares {
    fn partition_mut(&mut self, partition: &Partition) -> &mut SharePartition {
        self.0.entry(partition.clone()).or_default()
    }
}

impl SharePartition {
    fn acknowledge(&mut self, offset: i64, member: u64, acknowledged: Acknowledged) {
        let deliveries = self.records.entry(offset).or_default();
        let last = deliveries.iter_mut().rev().find(|(delivery, _)| delivery.member == member);
        let Some((delivery, last_ack)) = last else { return };
        let Acknowledged { intent, interval, outcome } = acknowledged;
        let is_renewed = intent == AckIntent::Renew && outcome == AckOutcome::Applied;
        // After lock expiry, success proves nothing: the broker also accepts completed records.
        if is_renewed && interval.to < delivery.locked + MIN_LOCK_DURATION {
            delivery.locked = interval.from;
        }
        *last_ack = Some(acknowledged);
    }

    fn first_undelivered(&self, mut offsets: Range<i64>, lenient: bool) -> Option<i64> {
        let lost = if lenient { self.lost } else { 0 };
        let delivery_limit = usize::from(DELIVERIES_MAX.unsigned_abs());
        let is_complete = |offset: i64| {
            let deliveries = self.records.get(&offset).map_or(&[][..], Vec::as_slice);
            let may_be_done = |(_, acknowledged): &(Delivery, Option<Acknowledged>)| {
                acknowledged.is_some_and(|it| {
                    it.intent == AckIntent::Done && it.outcome != AckOutcome::NotHeld
                })
            };
            let count = deliveries.iter().map(|(delivery, _)| delivery.count).max().unwrap_or(0);
            let count = usize::try_from(count).unwrap_or(0) + lost;
            let is_archived = match &self.dead_letters {
                Some(letters) => letters.contains_key(&offset),
                None => count >= delivery_limit,
            };
            deliveries.iter().any(may_be_done) || is_archived
        };
        offsets.find(|offset| !is_complete(*offset))
    }

    fn wrong_dead_letter(&self, source: &[Read]) -> Option<String> {
        let is_accepted = |(delivery, ack): &(Delivery, Option<Acknowledged>)| {
            ack.is_some_and(|it| {
                (it.intent, it.outcome) == (AckIntent::Done, AckOutcome::Applied)
                    && self.is_certain(delivery, &it)
            })
        };
        self.dead_letters.iter().flatten().find_map(|(offset, values)| {
            if self.records.get(offset).is_some_and(|all| all.iter().any(is_accepted)) {
                return Some(format!("{offset} was accepted, but has a dead letter"));
            }
            let original = source.iter().find(|read| read.offset == *offset).map(|it| &it.value);
            let wrong = values.iter().find(|value| Some(*value) != original)?;
            Some(format!("{offset} is {original:?}, but its dead letter is {wrong:?}"))
        })
    }

    fn check(&self) -> Vec<Finding> {
        let checked = self.records.iter().filter_map(|(offset, deliveries)| {
            let (kind, text) = self.check_record(deliveries)?;
            Some((kind, format!("{offset} {text}")))
        });
        checked.collect()
    }

    fn check_record(&self, deliveries: &[(Delivery, Option<Acknowledged>)]) -> Option<Finding> {
        let is_impossible = |(it, _): &&(Delivery, _)| !(1..=DELIVERIES_MAX).contains(&it.count);
        if let Some((Delivery { count, .. }, _)) = deliveries.iter().find(is_impossible) {
            return Some((
                ViolationKind::DeliveriesForgotten,
                format!("was delivered with count {count}"),
            ));
        }
        let certain: Vec<(Delivery, Acknowledged)> = deliveries
            .iter()
            .filter_map(|(delivery, acknowledged)| Some((*delivery, (*acknowledged)?)))
            .filter(|(delivery, acknowledged)| self.is_certain(delivery, acknowledged))
            .collect();
        for (delivery, acknowledged) in &certain {
            let Delivery { member, broker, fetch_interval, .. } = *delivery;
            if acknowledged.outcome == AckOutcome::NotHeld {
                let text = format!("was taken from {member:x} before its lock expired");
                return Some((ViolationKind::TakenAway, text));
            }
            let is_between = |(other, _): &&(Delivery, _)| {
                other.broker == broker
                    && fetch_interval.is_before(other.fetch_interval)
                    && other.fetch_interval.is_before(acknowledged.interval)
            };
            if let Some((other, _)) = deliveries.iter().find(is_between) {
                let text = format!("was delivered to {:x} while {member:x} held it", other.member);
                return Some((ViolationKind::TwoHolders, text));
            }
            let intrudes = |(other, other_ack): &&(Delivery, Option<Acknowledged>)| {
                let applied =
                    other_ack.filter(|it| it.outcome == AckOutcome::Applied).map(|it| it.interval);
                other.member != member
                    && other.broker == broker
                    && applied.is_some_and(|it| {
                        fetch_interval.is_before(it) && it.is_before(acknowledged.interval)
                    })
            };
            if let Some((other, _)) = deliveries.iter().find(intrudes) {
                let other = other.member;
                let text = format!("was acknowledged by {other:x} while {member:x} held it");
                return Some((ViolationKind::TwoHolders, text));
            }
        }
        let pairs = certain.iter().flat_map(|first| certain.iter().map(move |next| (first, next)));
        let mut later =
            pairs.filter(|((_, ack), (next, _))| ack.interval.is_before(next.fetch_interval));
        later.find_map(|((before, acknowledged), (next, _))| match acknowledged.intent {
            AckIntent::Done | AckIntent::DeadLetter => {
                let (done, recipient) = (before.member, next.member);
                let text = format!("was redelivered to {recipient:x} after {done:x} completed it");
                Some((ViolationKind::Redelivered, text))
            }
            AckIntent::Release if next.count <= before.count => {
                let text = format!("had count {}, then {}", before.count, next.count);
                Some((ViolationKind::DeliveriesForgotten, text))
            }
            AckIntent::Release | AckIntent::Renew => None,
        })
    }

    /// Whether the member must have held the record until the response arrived. After lock expiry,
    /// the broker accepts any acknowledgement of a completed record.
    fn is_certain(&self, delivery: &Delivery, acknowledged: &Acknowledged) -> bool {
        let (from, to) = (delivery.fetch_interval.from, acknowledged.interval.to);
        let mut leaders = self.leaders.iter();
        let has_led = leaders.any(|((broker, _), seen)| {
            *broker == delivery.broker && seen.from <= from && to <= seen.to
        });
        acknowledged.outcome != AckOutcome::Unknown
            && to < delivery.locked + MIN_LOCK_DURATION
            && has_led
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::ClusterGuarantees;
    use crate::trace::Trace;

    const A: u64 = 10;
    const B: u64 = 11;

    type Ack = (u64, AckIntent, AckOutcome);

    /// Checks deliveries of one record under a stable leader. Each tuple is the member, the time,
    /// the delivery count, and the acknowledgement with its delay in milliseconds.
    fn checked(deliveries: &[(u64, u64, i16, Option<Ack>)]) -> Vec<ViolationKind> {
        checked_with_renewals(&[], deliveries)
    }

    /// Like `checked`, but A first renews its lock. Each renewal is a delay and an outcome.
    fn checked_with_renewals(
        renewals: &[(u64, AckOutcome)],
        deliveries: &[(u64, u64, i16, Option<Ack>)],
    ) -> Vec<ViolationKind> {
        let start = Instant::now();
        let span = |at_ms: u64| {
            let from = start + Duration::from_millis(at_ms);
            Span { from, to: from + Duration::from_millis(1) }
        };
        let mut partition = SharePartition::default();
        let term = Span { from: start, to: start + Duration::from_secs(60) };
        partition.leaders.insert((1, 7), term);
        for (member, at_ms, count, ack) in deliveries {
            let (member, fetch_interval, count) = (*member, span(*at_ms), *count);
            let delivery =
                Delivery { member, broker: 1, fetch_interval, locked: fetch_interval.from, count };
            partition.records.entry(0).or_default().push((delivery, None));
            let renewals = renewals.iter().filter(|_| member == A);
            let renewals =
                renewals.map(|(after_ms, outcome)| (*after_ms, AckIntent::Renew, *outcome));
            for (after_ms, intent, outcome) in renewals.chain(*ack) {
                let interval = span(at_ms + after_ms);
                partition.acknowledge(0, member, Acknowledged { intent, interval, outcome });
            }
        }
        partition.check().into_iter().map(|(kind, _)| kind).collect()
    }

    #[test]
    fn lock_is_exclusive_until_expiry() {
        use AckOutcome::{Applied, NotHeld, Unknown};
        let done = |after_ms, outcome| Some((after_ms, AckIntent::Done, outcome));
        assert_eq!(checked(&[(A, 0, 1, done(100, Applied))]), []);
        assert_eq!(checked(&[(A, 0, 1, done(100, NotHeld))]), [ViolationKind::TakenAway]);
        assert_eq!(checked(&[(A, 0, 1, done(LOCK_MS, NotHeld))]), [], "the lock expired");
        let second = (B, 50, 2, None);
        assert_eq!(checked(&[(A, 0, 1, done(100, Applied)), second]), [ViolationKind::TwoHolders]);
        assert_eq!(checked(&[(A, 0, 1, done(100, Unknown)), second]), [], "the leader is replaced");
        assert_eq!(checked(&[(A, 0, 1, None), second]), [], "A may have left");
        assert_eq!(
            checked(&[(A, 90_000, 1, done(100, NotHeld))]),
            [],
            "the leader was not observed"
        );
    }

    #[test]
    fn detects_acknowledgement_by_non_holder() {
        use AckOutcome::{Applied, NotHeld};
        let late =
            |after_ms, outcome| (A, 0, 1, Some((LOCK_MS + after_ms, AckIntent::Done, outcome)));
        let second = (B, LOCK_MS + 10, 2, Some((100, AckIntent::Done, Applied)));
        assert_eq!(checked(&[late(50, NotHeld), second]), []);
        assert_eq!(checked(&[late(50, Applied), second]), [ViolationKind::TwoHolders]);
        assert_eq!(checked(&[late(200, Applied), second]), [], "the record is done by then");
    }

    #[test]
    fn renewal_restarts_lock() {
        use AckOutcome::{Applied, NotHeld, Unknown};
        let done = |after_ms, outcome| [(A, 0, 1, Some((after_ms, AckIntent::Done, outcome)))];
        let renewed = [(2_000, Applied)];
        assert_eq!(checked_with_renewals(&renewed, &done(4_000, Applied)), []);
        assert_eq!(
            checked_with_renewals(&renewed, &done(4_000, NotHeld)),
            [ViolationKind::TakenAway]
        );
        assert_eq!(
            checked_with_renewals(&renewed, &done(2_000 + LOCK_MS, NotHeld)),
            [],
            "the lock expired"
        );
        let twice = [(2_000, Applied), (4_000, Applied)];
        assert_eq!(
            checked_with_renewals(&twice, &done(6_000, NotHeld)),
            [ViolationKind::TakenAway]
        );
        let late = [(LOCK_MS, Applied)];
        assert_eq!(
            checked_with_renewals(&late, &done(4_000, NotHeld)),
            [],
            "the first lock had ended"
        );
        let lost = [(2_000, Unknown)];
        assert_eq!(
            checked_with_renewals(&lost, &done(4_000, NotHeld)),
            [],
            "the renewal may have been lost"
        );
        let rejected = [(2_000, NotHeld)];
        assert_eq!(
            checked_with_renewals(&rejected, &[(A, 0, 1, None)]),
            [ViolationKind::TakenAway]
        );
    }

    #[test]
    fn renewed_lock_is_exclusive() {
        use AckOutcome::Applied;
        let renewed = [(2_000, Applied)];
        let first = (A, 0, 1, Some((4_000, AckIntent::Done, Applied)));
        let second = |at_ms| (B, at_ms, 2, None);
        assert_eq!(
            checked_with_renewals(&renewed, &[first, second(3_500)]),
            [ViolationKind::TwoHolders]
        );
        assert_eq!(checked(&[first, second(3_500)]), [], "the lock had ended");
        let silent = (A, 0, 1, None);
        assert_eq!(
            checked_with_renewals(&renewed, &[silent, second(1_000)]),
            [ViolationKind::TwoHolders]
        );
        assert_eq!(
            checked_with_renewals(&renewed, &[silent, second(3_500)]),
            [],
            "A may have gone"
        );
    }

    #[test]
    fn acknowledgements_survive_leader_changes() {
        use AckOutcome::{Applied, Unknown};
        let done = Some((10, AckIntent::Done, Applied));
        let released = Some((10, AckIntent::Release, Applied));
        assert_eq!(checked(&[(A, 0, 1, done), (B, 50, 1, done)]), [ViolationKind::Redelivered]);
        assert_eq!(
            checked(&[(A, 0, 1, done), (B, 50, 1, None)]),
            [],
            "delivered by a stale leader"
        );
        assert_eq!(checked(&[(A, 0, 1, released), (B, 50, 2, done)]), []);
        assert_eq!(
            checked(&[(A, 0, 1, released), (B, 50, 1, done)]),
            [ViolationKind::DeliveriesForgotten]
        );
        let lost = Some((10, AckIntent::Release, Unknown));
        assert_eq!(checked(&[(A, 0, 1, lost), (B, 50, 1, done)]), []);
        let count = DELIVERIES_MAX + 1;
        assert_eq!(checked(&[(A, 0, count, None)]), [ViolationKind::DeliveriesForgotten]);
    }

    #[test]
    fn records_are_redelivered_until_completed() {
        let history = History::new(Trace::new(false), ClusterGuarantees { durable: true });
        let partition = Partition::new("t", 0);
        let fetch_interval = Span::since(Instant::now());
        let deliver = |count| {
            let delivery = Delivery {
                member: A,
                broker: 1,
                fetch_interval,
                locked: fetch_interval.from,
                count,
            };
            history.delivered(&partition, 0..=0, delivery);
        };
        let is_complete = |lenient: bool| {
            let mut state = history.state();
            state.shares.partition_mut(&partition).first_undelivered(0..1, lenient).is_none()
        };
        let acknowledge = |intent, outcome| {
            let acknowledged = Acknowledged { intent, interval: fetch_interval, outcome };
            history.acknowledged(&partition, 0, A, acknowledged);
            is_complete(false)
        };
        assert!(!is_complete(false));
        deliver(1);
        assert!(!is_complete(false));
        assert!(!acknowledge(AckIntent::Release, AckOutcome::Applied));
        assert!(!acknowledge(AckIntent::Renew, AckOutcome::Applied));
        assert!(!acknowledge(AckIntent::Done, AckOutcome::NotHeld));
        assert!(
            acknowledge(AckIntent::Done, AckOutcome::Unknown),
            "the acknowledgement may have been applied"
        );
        assert!(!acknowledge(AckIntent::Release, AckOutcome::Unknown));
        deliver(DELIVERIES_MAX - 1);
        history.delivery_lost(&partition);
        assert!(is_complete(true) && !is_complete(false));
        deliver(DELIVERIES_MAX);
        assert!(is_complete(false));
    }
}
