//! Seeds in which a second cluster copies the first through a cluster link.

use std::ops::Range;

use super::disruption::SHORT_TIMEOUTS;
use super::{Member, Scenario, bucket};
use crate::history::Guarantee;
use crate::workload::Workload;

/// Seeds with only a cluster link. Their scenario describes the source.
pub const LINK_SEEDS: Range<u64> = 300_000..400_000;
/// The target's `transaction.max.timeout.ms`. Longer source transactions look like hanging ones.
pub const LINK_TRANSACTION_MS: i32 = 5_000;

/// The target's node ids differ from the source's, because they determine the addresses.
const FIRST_TARGET_NODE: i32 = 11;
const TRANSACTION_MAX: &str = "transaction.max.timeout.ms";

/// How the link of a seed ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkEnding {
    /// A promotion, after the source's clients have stopped.
    Promotion,
    /// A failover while the source's clients continue.
    Failover,
    /// A failover while all source nodes are down.
    SourceDown,
    /// A failover after an unclean election has truncated a source topic.
    SourceTruncated,
    /// A failover after a source topic was deleted and created again.
    SourceRecreated,
}

impl LinkEnding {
    /// The ending of a seed. Any eight consecutive seeds have all kinds.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        match seed % 8 {
            0 | 2 | 4 => Self::Promotion,
            3 => Self::SourceDown,
            5 => Self::SourceTruncated,
            7 => Self::SourceRecreated,
            _ => Self::Failover,
        }
    }
}

impl Scenario {
    /// Whether the seed runs two linked clusters.
    #[must_use]
    pub fn has_link(&self) -> bool {
        self.features.link
    }

    /// The target, with the source's features. The configs of its first topic apply to all copies.
    pub(crate) fn link_target(&self) -> Self {
        let mut target = self.clone();
        (target.members, target.victim) = (members(FIRST_TARGET_NODE), FIRST_TARGET_NODE);
        target.settings.push((TRANSACTION_MAX.to_owned(), LINK_TRANSACTION_MS.to_string()));
        let random = self.choice("configs of the copies");
        target.topics[0].set("internal.segment.bytes", &random.within(1_000..8_000));
        // Half of these seeds also have a compacted topic, which the link must leave untiered.
        if !self.is_combined() && !self.seed.is_multiple_of(3) {
            target.features.tiering = true;
            bucket::tier(&mut target.topics, &random, false);
            target.settings.extend(bucket::settings(self.seed, true, false));
        }
        target
    }

    /// Reduces the source of a link to a few clients, and to short faults that destroy no data.
    pub(super) fn with_link(mut self) -> Self {
        if !self.has_link() {
            return self;
        }
        (self.members, self.victim) = (members(1), 1);
        (self.faults, self.mix.flaky_traffic) = (self.faults.nondestructive(), None);
        self.mix.duration_percent = self.mix.duration_percent.min(50);
        self.workload = Workload::default();
        self.workload.transactions = true;
        self.workload.compaction = self.seed % 3 != 1;
        self.workload.leader_rotation = self.choice("rotation with a link").chance(0.5);
        self.producers = vec![Guarantee { acks: -1, idempotent: true }];
        (self.subscribers, self.streams_members, self.share_consumers) = (0, 0, 0);
        (self.groups, self.pause_ms) = (1, 300);
        self.topics.truncate(1);
        self.topics[0].partitions = 2;
        let settings = SHORT_TIMEOUTS.into_iter().chain([
            (TRANSACTION_MAX, "900000"),
            ("transaction.partition.verification.enable", "true"),
            ("log.cleaner.backoff.ms", "1000"),
        ]);
        self.settings.extend(settings.map(|(name, value)| (name.to_owned(), value.to_owned())));
        self
    }
}

fn members(first: i32) -> Vec<Member> {
    (first..first + 3).map(|id| Member { id, broker: true, controller: true, rack: None }).collect()
}
