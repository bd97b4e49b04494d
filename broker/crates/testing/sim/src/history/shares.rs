//! Records of a share group: each has one member at a time, and is delivered until somebody is done
//! with it (KIP-932).
//!
//! A leader that was replaced and does not know it yet gives out records, too, and nothing lasts
//! that is said to it. So a delivery counts only if its member has had an answer from the same
//! leader while the lock lasted. Nor is a delivery counted for good before it ends: a new leader
//! may give the same count again.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use tokio::time::Instant;

use super::{History, Kind, Partition};

/// How long a member has a record (`share.record.lock.duration.ms`).
pub const LOCK_MS: u64 = 3_000;
/// How often a record is delivered (`share.delivery.count.limit`).
pub const DELIVERIES_MAX: i16 = 5;
/// For so long a member has a record for certain. Brokers count whole milliseconds.
const HELD: Duration = Duration::from_millis(LOCK_MS - 10);

/// From a request to its answer: what was asked for was done in between.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// When the request was sent.
    pub from: Instant,
    /// When the answer was there.
    pub to: Instant,
}

impl Span {
    /// A request of that time has its answer now.
    #[must_use]
    pub fn since(from: Instant) -> Self {
        Self { from, to: Instant::now() }
    }

    fn is_before(self, other: Self) -> bool {
        self.to < other.from
    }
}

/// Records go to a member.
#[derive(Clone, Copy, Debug)]
pub struct Delivery {
    /// Who gets them.
    pub member: u64,
    /// The broker that gives them.
    pub broker: i32,
    /// When it did.
    pub given: Span,
    /// When their lock began or was renewed, at the earliest.
    pub locked: Instant,
    /// How often they were delivered, as the broker says.
    pub count: i16,
}

/// What a member wants to become of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intent {
    /// Nobody is to get it any more.
    Done,
    /// Somebody is to get it again.
    Again,
    /// The member is to have it for longer (KIP-1222).
    Renew,
}

/// What a broker answers to that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It lasts.
    Kept,
    /// The member does not have the record.
    NotHeld,
    /// Something else, or nothing: it may be kept or not.
    Unknown,
}

/// An acknowledgement of a record.
#[derive(Clone, Copy, Debug)]
pub struct Acknowledged {
    /// What the member wants.
    pub intent: Intent,
    /// When it said so.
    pub said: Span,
    /// What came of it.
    pub verdict: Verdict,
}

type Finding = (Kind, String);

/// All partitions that a share group consumes.
#[derive(Debug, Default)]
pub(super) struct Shares(BTreeMap<Partition, SharePartition>);

#[derive(Debug, Default)]
struct SharePartition {
    /// The deliveries of each record, with what their members said.
    records: BTreeMap<i64, Vec<(Delivery, Option<Acknowledged>)>>,
    /// Fetches without an answer. Each may have delivered any record once more.
    lost: usize,
    /// By broker and leader epoch: when the broker was first and last seen to lead.
    leaders: BTreeMap<(i32, i32), Span>,
}

impl History {
    /// A broker leads a partition that a share group consumes.
    pub fn leads_share_partition(&self, partition: &Partition, broker: i32, epoch: i32) {
        let now = Instant::now();
        let mut state = self.state();
        let leaders = &mut state.shares.of(partition).leaders;
        leaders.entry((broker, epoch)).or_insert(Span { from: now, to: now }).to = now;
    }

    /// A member was given records.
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
        let records = &mut state.shares.of(partition).records;
        for offset in offsets {
            records.entry(offset).or_default().push((delivery, None));
        }
    }

    /// A fetch of a member had no answer.
    pub fn delivery_lost(&self, partition: &Partition) {
        self.state().shares.of(partition).lost += 1;
    }

    /// A member has acknowledged a record that it was given.
    pub fn acknowledged(
        &self,
        partition: &Partition,
        offset: i64,
        member: u64,
        acknowledged: Acknowledged,
    ) {
        let Acknowledged { intent, verdict, .. } = acknowledged;
        self.trace.event(|| format!("{partition} {offset}: {member:x} {intent:?}, {verdict:?}"));
        self.state().shares.of(partition).acknowledge(offset, member, acknowledged);
    }

    /// Whether the latest delivery of a record went to another member, which has not acknowledged
    /// it yet.
    #[must_use]
    pub fn is_held_by_another(&self, partition: &Partition, offset: i64, member: u64) -> bool {
        let mut state = self.state();
        let last = state.shares.of(partition).records.get(&offset).and_then(|all| all.last());
        last.is_some_and(|(delivery, said)| delivery.member != member && said.is_none())
    }

    /// The first record that has to be delivered again, or for the first time. `forgives` counts
    /// deliveries that nobody heard of.
    #[must_use]
    pub fn first_undelivered(&self, partition: &Partition, forgives: bool) -> Option<i64> {
        let end = self.end(partition);
        self.state().shares.of(partition).first_undelivered(end, forgives)
    }

    /// Members have had the time to get everything.
    pub fn judge_shares(&self, partition: &Partition) {
        let left = self.first_undelivered(partition, true);
        let left = left.map(|offset| (Kind::Undelivered, format!("{offset} is delivered no more")));
        let mut state = self.state();
        let findings = state.shares.of(partition).judge();
        for (kind, text) in findings.into_iter().chain(left) {
            state.accuse(kind, format!("{partition}: {text}"));
        }
    }
}

impl Shares {
    fn of(&mut self, partition: &Partition) -> &mut SharePartition {
        self.0.entry(partition.clone()).or_default()
    }
}

impl SharePartition {
    fn acknowledge(&mut self, offset: i64, member: u64, acknowledged: Acknowledged) {
        let deliveries = self.records.entry(offset).or_default();
        let last = deliveries.iter_mut().rev().find(|(delivery, _)| delivery.member == member);
        let Some((delivery, known)) = last else { return };
        let Acknowledged { intent, said, verdict } = acknowledged;
        let is_renewed = intent == Intent::Renew && verdict == Verdict::Kept;
        // Later, the broker accepts it of records that are done, too: there may be no lock.
        if is_renewed && said.to < delivery.locked + HELD {
            delivery.locked = said.from;
        }
        *known = Some(acknowledged);
    }

    fn first_undelivered(&self, end: i64, forgives: bool) -> Option<i64> {
        let lost = if forgives { self.lost } else { 0 };
        let most = usize::from(DELIVERIES_MAX.unsigned_abs());
        let is_over = |offset: i64| {
            let deliveries = self.records.get(&offset).map_or(&[][..], Vec::as_slice);
            let may_be_done = |(_, acknowledged): &(Delivery, Option<Acknowledged>)| {
                acknowledged
                    .is_some_and(|it| it.intent == Intent::Done && it.verdict != Verdict::NotHeld)
            };
            let count = deliveries.iter().map(|(delivery, _)| delivery.count).max().unwrap_or(0);
            let count = usize::try_from(count).unwrap_or(0) + lost;
            deliveries.iter().any(may_be_done) || count >= most
        };
        (0..end).find(|offset| !is_over(*offset))
    }

    fn judge(&self) -> Vec<Finding> {
        let judged = self.records.iter().filter_map(|(offset, deliveries)| {
            let (kind, text) = self.judge_record(deliveries)?;
            Some((kind, format!("{offset} {text}")))
        });
        judged.collect()
    }

    fn judge_record(&self, deliveries: &[(Delivery, Option<Acknowledged>)]) -> Option<Finding> {
        let is_impossible = |(it, _): &&(Delivery, _)| !(1..=DELIVERIES_MAX).contains(&it.count);
        if let Some((Delivery { count, .. }, _)) = deliveries.iter().find(is_impossible) {
            return Some((Kind::DeliveriesForgotten, format!("was delivered with count {count}")));
        }
        let certain: Vec<(Delivery, Acknowledged)> = deliveries
            .iter()
            .filter_map(|(delivery, acknowledged)| Some((*delivery, (*acknowledged)?)))
            .filter(|(delivery, acknowledged)| self.is_certain(delivery, acknowledged))
            .collect();
        for (delivery, acknowledged) in &certain {
            let Delivery { member, broker, given, .. } = *delivery;
            if acknowledged.verdict == Verdict::NotHeld {
                let text = format!("was taken from {member:x} while its lock lasted");
                return Some((Kind::TakenAway, text));
            }
            let is_between = |(other, _): &&(Delivery, _)| {
                other.broker == broker
                    && given.is_before(other.given)
                    && other.given.is_before(acknowledged.said)
            };
            if let Some((other, _)) = deliveries.iter().find(is_between) {
                let text = format!("went to {:x} while {member:x} had it", other.member);
                return Some((Kind::TwoHolders, text));
            }
            let intrudes = |(other, its): &&(Delivery, Option<Acknowledged>)| {
                let kept = its.filter(|it| it.verdict == Verdict::Kept).map(|it| it.said);
                other.member != member
                    && other.broker == broker
                    && kept.is_some_and(|it| given.is_before(it) && it.is_before(acknowledged.said))
            };
            if let Some((other, _)) = deliveries.iter().find(intrudes) {
                let other = other.member;
                let text = format!("was acknowledged by {other:x} while {member:x} had it");
                return Some((Kind::TwoHolders, text));
            }
        }
        let pairs = certain.iter().flat_map(|first| certain.iter().map(move |next| (first, next)));
        let mut later = pairs.filter(|((_, said), (next, _))| said.said.is_before(next.given));
        later.find_map(|((before, acknowledged), (next, _))| match acknowledged.intent {
            Intent::Done => {
                let (done, again) = (before.member, next.member);
                let text = format!("went to {again:x} after {done:x} was done with it");
                Some((Kind::Redelivered, text))
            }
            Intent::Again if next.count <= before.count => {
                let text = format!("had count {}, then {}", before.count, next.count);
                Some((Kind::DeliveriesForgotten, text))
            }
            Intent::Again | Intent::Renew => None,
        })
    }

    /// Whether the member had the record until the answer came, if everything is right. Later, its
    /// lock may have ended, and the broker accepts whatever is said of records that are done.
    fn is_certain(&self, delivery: &Delivery, acknowledged: &Acknowledged) -> bool {
        let (from, to) = (delivery.given.from, acknowledged.said.to);
        let mut leaders = self.leaders.iter();
        let has_led = leaders.any(|((broker, _), seen)| {
            *broker == delivery.broker && seen.from <= from && to <= seen.to
        });
        acknowledged.verdict != Verdict::Unknown && to < delivery.locked + HELD && has_led
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Promise;
    use crate::trace::Trace;

    const A: u64 = 10;
    const B: u64 = 11;

    type Answer = (u64, Intent, Verdict);

    /// A broker leads from the first second to the last one. Members get a record and acknowledge
    /// it: who, when, with which count, then after how many ms, and how.
    fn judged(deliveries: &[(u64, u64, i16, Option<Answer>)]) -> Vec<Kind> {
        judged_renewed(&[], deliveries)
    }

    /// The same, but before A acknowledges the record, it renews its lock: after how many ms of the
    /// delivery, and what came of it.
    fn judged_renewed(
        renewals: &[(u64, Verdict)],
        deliveries: &[(u64, u64, i16, Option<Answer>)],
    ) -> Vec<Kind> {
        let start = Instant::now();
        let span = |at_ms: u64| {
            let from = start + Duration::from_millis(at_ms);
            Span { from, to: from + Duration::from_millis(1) }
        };
        let mut partition = SharePartition::default();
        let reign = Span { from: start, to: start + Duration::from_secs(60) };
        partition.leaders.insert((1, 7), reign);
        for (member, at_ms, count, answer) in deliveries {
            let (member, given, count) = (*member, span(*at_ms), *count);
            let delivery = Delivery { member, broker: 1, given, locked: given.from, count };
            partition.records.entry(0).or_default().push((delivery, None));
            let renewals = renewals.iter().filter(|_| member == A);
            let renewals = renewals.map(|(after_ms, verdict)| (*after_ms, Intent::Renew, *verdict));
            for (after_ms, intent, verdict) in renewals.chain(*answer) {
                let said = span(at_ms + after_ms);
                partition.acknowledge(0, member, Acknowledged { intent, said, verdict });
            }
        }
        partition.judge().into_iter().map(|(kind, _)| kind).collect()
    }

    #[test]
    fn a_record_has_one_member_while_its_lock_lasts() {
        use Verdict::{Kept, NotHeld, Unknown};
        let done = |after_ms, verdict| Some((after_ms, Intent::Done, verdict));
        assert_eq!(judged(&[(A, 0, 1, done(100, Kept))]), []);
        assert_eq!(judged(&[(A, 0, 1, done(100, NotHeld))]), [Kind::TakenAway]);
        assert_eq!(judged(&[(A, 0, 1, done(LOCK_MS, NotHeld))]), [], "its lock has ended");
        let second = (B, 50, 2, None);
        assert_eq!(judged(&[(A, 0, 1, done(100, Kept)), second]), [Kind::TwoHolders]);
        assert_eq!(judged(&[(A, 0, 1, done(100, Unknown)), second]), [], "the leader is replaced");
        assert_eq!(judged(&[(A, 0, 1, None), second]), [], "it may have gone");
        assert_eq!(judged(&[(A, 90_000, 1, done(100, NotHeld))]), [], "nobody saw who led");
    }

    #[test]
    fn only_the_member_that_has_a_record_can_acknowledge_it() {
        use Verdict::{Kept, NotHeld};
        let late = |after_ms, verdict| (A, 0, 1, Some((LOCK_MS + after_ms, Intent::Done, verdict)));
        let second = (B, LOCK_MS + 10, 2, Some((100, Intent::Done, Kept)));
        assert_eq!(judged(&[late(50, NotHeld), second]), []);
        assert_eq!(judged(&[late(50, Kept), second]), [Kind::TwoHolders]);
        assert_eq!(judged(&[late(200, Kept), second]), [], "the record is done by then");
    }

    #[test]
    fn a_renewed_lock_begins_anew() {
        use Verdict::{Kept, NotHeld, Unknown};
        let done = |after_ms, verdict| [(A, 0, 1, Some((after_ms, Intent::Done, verdict)))];
        let renewed = [(2_000, Kept)];
        assert_eq!(judged_renewed(&renewed, &done(4_000, Kept)), []);
        assert_eq!(judged_renewed(&renewed, &done(4_000, NotHeld)), [Kind::TakenAway]);
        assert_eq!(judged_renewed(&renewed, &done(2_000 + LOCK_MS, NotHeld)), [], "it has ended");
        let twice = [(2_000, Kept), (4_000, Kept)];
        assert_eq!(judged_renewed(&twice, &done(6_000, NotHeld)), [Kind::TakenAway]);
        let late = [(LOCK_MS, Kept)];
        assert_eq!(judged_renewed(&late, &done(4_000, NotHeld)), [], "the first lock had ended");
        let lost = [(2_000, Unknown)];
        assert_eq!(judged_renewed(&lost, &done(4_000, NotHeld)), [], "it may not have arrived");
        let refused = [(2_000, NotHeld)];
        assert_eq!(judged_renewed(&refused, &[(A, 0, 1, None)]), [Kind::TakenAway]);
    }

    #[test]
    fn nobody_else_gets_a_record_while_a_renewed_lock_holds() {
        use Verdict::Kept;
        let renewed = [(2_000, Kept)];
        let first = (A, 0, 1, Some((4_000, Intent::Done, Kept)));
        let second = |at_ms| (B, at_ms, 2, None);
        assert_eq!(judged_renewed(&renewed, &[first, second(3_500)]), [Kind::TwoHolders]);
        assert_eq!(judged(&[first, second(3_500)]), [], "the lock had ended");
        let silent = (A, 0, 1, None);
        assert_eq!(judged_renewed(&renewed, &[silent, second(1_000)]), [Kind::TwoHolders]);
        assert_eq!(judged_renewed(&renewed, &[silent, second(3_500)]), [], "A may have gone");
    }

    #[test]
    fn what_is_kept_outlives_leaders() {
        use Verdict::{Kept, Unknown};
        let done = Some((10, Intent::Done, Kept));
        let again = Some((10, Intent::Again, Kept));
        assert_eq!(judged(&[(A, 0, 1, done), (B, 50, 1, done)]), [Kind::Redelivered]);
        assert_eq!(judged(&[(A, 0, 1, done), (B, 50, 1, None)]), [], "an old leader gave it");
        assert_eq!(judged(&[(A, 0, 1, again), (B, 50, 2, done)]), []);
        assert_eq!(judged(&[(A, 0, 1, again), (B, 50, 1, done)]), [Kind::DeliveriesForgotten]);
        let lost = Some((10, Intent::Again, Unknown));
        assert_eq!(judged(&[(A, 0, 1, lost), (B, 50, 1, done)]), []);
        let count = DELIVERIES_MAX + 1;
        assert_eq!(judged(&[(A, 0, count, None)]), [Kind::DeliveriesForgotten]);
    }

    #[test]
    fn records_are_delivered_until_somebody_is_done_with_them() {
        let history = History::new(Trace::new(false), Promise { durable: true });
        let partition = Partition::new("t", 0);
        let given = Span::since(Instant::now());
        let deliver = |count| {
            let delivery = Delivery { member: A, broker: 1, given, locked: given.from, count };
            history.delivered(&partition, 0..=0, delivery);
        };
        let is_over = |forgives: bool| {
            let mut state = history.state();
            state.shares.of(&partition).first_undelivered(1, forgives).is_none()
        };
        let say = |intent, verdict| {
            let acknowledged = Acknowledged { intent, said: given, verdict };
            history.acknowledged(&partition, 0, A, acknowledged);
            is_over(false)
        };
        assert!(!is_over(false));
        deliver(1);
        assert!(!is_over(false));
        assert!(!say(Intent::Again, Verdict::Kept));
        assert!(!say(Intent::Renew, Verdict::Kept));
        assert!(!say(Intent::Done, Verdict::NotHeld));
        assert!(say(Intent::Done, Verdict::Unknown), "it may have arrived");
        assert!(!say(Intent::Again, Verdict::Unknown));
        deliver(DELIVERIES_MAX - 1);
        history.delivery_lost(&partition);
        assert!(is_over(true) && !is_over(false));
        deliver(DELIVERIES_MAX);
        assert!(is_over(false));
    }
}
