//! Subscriptions by regular expression. Members give the patterns; the shell matches them with the
//! names of all topics that the member may see, outside of the coordinator's lock.

use std::collections::BTreeMap;

use super::{Group, Member, Plan};
use crate::error::GroupError;
use crate::pattern::TopicPattern;
use crate::record::{ConsumerRecord, MatchedTopics};
use crate::surroundings::Surroundings;
use crate::topics_hash::topics_hash;

/// The patterns of a group are not matched more often than this, ms
/// (`REGEX_BATCH_REFRESH_MIN_INTERVAL_MS`).
const MATCH_INTERVAL_MS: i64 = 10_000;

/// What a member has done to its pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PatternChange {
    None,
    /// Its topics are known already, or it has no pattern any more.
    Matched,
    /// The topics of the new one are not known yet.
    Unmatched,
}

impl Group {
    pub(super) fn change_pattern(
        &self,
        before: &Member,
        after: &Member,
        plan: &mut Plan,
    ) -> Result<PatternChange, GroupError> {
        let (old, new) = (before.pattern(), after.pattern());
        if old == new {
            return Ok(PatternChange::None);
        }
        if let Some(new) = new.filter(|new| self.patterns.of(new) == 0) {
            TopicPattern::new(new).map_err(|_| GroupError::InvalidRegularExpression)?;
        }
        if let Some(old) = old {
            self.forget_pattern(old, 1, plan);
        }
        let is_matched = new.is_none_or(|new| self.matched.contains_key(new));
        Ok(if is_matched { PatternChange::Matched } else { PatternChange::Unmatched })
    }

    /// Members with the pattern leave it; the last ones take its topics with them.
    pub(super) fn forget_pattern(&self, pattern: &str, members: usize, plan: &mut Plan) -> bool {
        let is_last = self.patterns.of(pattern) <= members && self.matched.contains_key(pattern);
        if is_last {
            plan.records.push(ConsumerRecord::Pattern(pattern.to_owned(), None));
        }
        is_last
    }

    /// The patterns that are to be matched now: the new ones, or all if there are new topics.
    pub(super) fn unmatched(
        &self,
        before: &Member,
        after: &Member,
        surroundings: Surroundings<'_>,
    ) -> Vec<String> {
        let is_new = after.pattern().is_some_and(|pattern| self.patterns.of(pattern) == 0);
        if !self.may_match(surroundings) || !(is_new || self.has_unmatched(surroundings)) {
            return Vec::new();
        }
        let is_left = |pattern: &&str| {
            before.pattern() == Some(*pattern)
                && after.pattern() != Some(*pattern)
                && self.patterns.of(pattern) == 1
        };
        let is_stale = self.is_stale(surroundings);
        let is_due = |pattern: &&str| is_stale || !self.matched.contains_key(*pattern);
        let known = self.patterns.names().filter(|it| is_due(it) && !is_left(it));
        let new = after.pattern().filter(|_| is_new);
        known.chain(new).map(ToOwned::to_owned).collect()
    }

    /// Whether a heartbeat of any member has to have the patterns matched.
    pub(super) fn has_matching_due(&self, surroundings: Surroundings<'_>) -> bool {
        self.has_unmatched(surroundings) && self.may_match(surroundings)
    }

    fn may_match(&self, surroundings: Surroundings<'_>) -> bool {
        let now_ms = surroundings.now_ms;
        self.matching_since_ms.is_none_or(|since_ms| now_ms >= since_ms + MATCH_INTERVAL_MS)
    }

    fn has_unmatched(&self, surroundings: Surroundings<'_>) -> bool {
        self.patterns.len() > 0
            && (self.patterns.len() != self.matched.len() || self.is_stale(surroundings))
    }

    /// Whether there are new topics, or perhaps others that members may see.
    fn is_stale(&self, surroundings: Surroundings<'_>) -> bool {
        let refresh_ms = surroundings.config.consumer.regex_refresh_interval_ms;
        self.matched_at.is_none_or(|(at_ms, version)| {
            version != surroundings.cluster.topics_version()
                || surroundings.now_ms >= at_ms + refresh_ms
        })
    }

    /// The names of topics that match each pattern are known, as of `version` of the topics.
    /// Members learn of the changes with their next heartbeats.
    pub(crate) fn take_matches(
        &self,
        matches: BTreeMap<String, Vec<String>>,
        version: i64,
        surroundings: Surroundings<'_>,
    ) -> Plan {
        let is_complete = self.patterns.names().all(|pattern| matches.contains_key(pattern));
        let matched_version = is_complete.then_some(version);
        let mut plan = Plan { matched_version, ..Plan::default() };
        let mut topics = self.topics.clone();
        let mut has_changed = false;
        for (pattern, names) in matches {
            let known = self.matched.get(&pattern).map(|known| &known.topics);
            // Everybody may have left it meanwhile.
            if self.patterns.of(&pattern) == 0 || known == Some(&names) {
                continue;
            }
            has_changed |= known.is_some()
                || !names.is_empty()
                || self.has_left_topics(&pattern, surroundings);
            names.iter().for_each(|topic| topics.add(topic));
            known.into_iter().flatten().for_each(|topic| topics.remove(topic));
            let timestamp = surroundings.wall_ms();
            let matched = MatchedTopics { topics: names, version, timestamp };
            plan.records.push(ConsumerRecord::Pattern(pattern, Some(matched)));
        }
        if has_changed {
            plan.grow_epoch(self.epoch, topics_hash(&topics, surroundings.cluster));
        }
        plan
    }

    /// Whether a member has changed to the pattern, and is still to have topics of its former one.
    fn has_left_topics(&self, pattern: &str, surroundings: Surroundings<'_>) -> bool {
        let mut members = self.members.values().filter(|member| member.pattern() == Some(pattern));
        members.any(|member| {
            let subscribed = self.subscribed_topics(member, surroundings.cluster);
            let mut target = self.targets.get(&member.id).into_iter().flatten();
            target.any(|(id, _)| subscribed.iter().all(|topic| topic.id != *id))
        })
    }
}
