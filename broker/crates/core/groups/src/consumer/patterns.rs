//! Regex subscriptions. The caller resolves the patterns outside the coordinator's lock, against
//! the topics that the member is authorized to see.

use std::collections::BTreeMap;

use super::{Group, GroupUpdate, Member};
use crate::context::GroupContext;
use crate::error::GroupError;
use crate::pattern::TopicPattern;
use crate::record::{ConsumerRecord, MatchedTopics};
use crate::topics_hash::topics_hash;

/// Minimum interval between resolutions of a group's patterns
/// (`REGEX_BATCH_REFRESH_MIN_INTERVAL_MS`).
const MATCH_INTERVAL_MS: i64 = 10_000;

/// How a request changed a member's pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PatternChange {
    None,
    /// The new pattern is already resolved, or the pattern was removed.
    Matched,
    /// The new pattern is not resolved yet.
    Unmatched,
}

impl Group {
    pub(super) fn change_pattern(
        &self,
        before: &Member,
        after: &Member,
        changes: &mut GroupUpdate,
    ) -> Result<PatternChange, GroupError> {
        let (old, new) = (before.pattern(), after.pattern());
        if old == new {
            return Ok(PatternChange::None);
        }
        if let Some(new) = new.filter(|new| self.patterns.count(new) == 0) {
            TopicPattern::new(new).map_err(|_| GroupError::InvalidRegularExpression)?;
        }
        if let Some(old) = old {
            self.release_pattern(old, 1, changes);
        }
        let is_matched = new.is_none_or(|new| self.matched.contains_key(new));
        Ok(if is_matched { PatternChange::Matched } else { PatternChange::Unmatched })
    }

    /// Unsubscribes `members` members from `pattern`. If they were the last, deletes its resolved
    /// topics and returns true.
    pub(super) fn release_pattern(
        &self,
        pattern: &str,
        members: usize,
        changes: &mut GroupUpdate,
    ) -> bool {
        let is_last = self.patterns.count(pattern) <= members && self.matched.contains_key(pattern);
        if is_last {
            changes.records.push(ConsumerRecord::Pattern(pattern.to_owned(), None));
        }
        is_last
    }

    /// The patterns to resolve now: new patterns, or all of them if the results are stale.
    pub(super) fn patterns_to_resolve(
        &self,
        before: &Member,
        after: &Member,
        context: GroupContext<'_>,
    ) -> Vec<String> {
        let is_new = after.pattern().is_some_and(|pattern| self.patterns.count(pattern) == 0);
        if !self.may_match(context) || !(is_new || self.has_unmatched(context)) {
            return Vec::new();
        }
        let is_dropped = |pattern: &&str| {
            before.pattern() == Some(*pattern)
                && after.pattern() != Some(*pattern)
                && self.patterns.count(pattern) == 1
        };
        let is_stale = self.is_stale(context);
        let is_due = |pattern: &&str| is_stale || !self.matched.contains_key(*pattern);
        let existing = self.patterns.names().filter(|it| is_due(it) && !is_dropped(it));
        let new = after.pattern().filter(|_| is_new);
        existing.chain(new).map(ToOwned::to_owned).collect()
    }

    /// Whether the next heartbeat must trigger pattern resolution.
    pub(super) fn has_matching_due(&self, context: GroupContext<'_>) -> bool {
        self.has_unmatched(context) && self.may_match(context)
    }

    fn may_match(&self, context: GroupContext<'_>) -> bool {
        let now_ms = context.now_ms;
        self.matching_since_ms.is_none_or(|since_ms| now_ms >= since_ms + MATCH_INTERVAL_MS)
    }

    fn has_unmatched(&self, context: GroupContext<'_>) -> bool {
        self.patterns.len() > 0
            && (self.patterns.len() != self.matched.len() || self.is_stale(context))
    }

    /// Whether topics have changed or the periodic refresh, which picks up ACL changes, is due.
    fn is_stale(&self, context: GroupContext<'_>) -> bool {
        let refresh_ms = context.config.consumer.regex_refresh_interval_ms;
        self.matched_at.is_none_or(|(at_ms, version)| {
            version != context.cluster.topics_version() || context.now_ms >= at_ms + refresh_ms
        })
    }

    /// Records the topics that match each pattern as of topics version `version`. Members receive
    /// the changes with their next heartbeat.
    pub(crate) fn record_matches(
        &self,
        matches: BTreeMap<String, Vec<String>>,
        version: i64,
        context: GroupContext<'_>,
    ) -> GroupUpdate {
        let is_complete = self.patterns.names().all(|pattern| matches.contains_key(pattern));
        let matched_version = is_complete.then_some(version);
        let mut changes = GroupUpdate { matched_version, ..GroupUpdate::default() };
        let mut topics = self.topics.clone();
        let mut has_changed = false;
        for (pattern, names) in matches {
            let existing = self.matched.get(&pattern).map(|existing| &existing.topics);
            // All members may have unsubscribed in the meantime.
            if self.patterns.count(&pattern) == 0 || existing == Some(&names) {
                continue;
            }
            has_changed |= existing.is_some()
                || !names.is_empty()
                || self.has_stale_targets(&pattern, context);
            names.iter().for_each(|topic| topics.add(topic));
            existing.into_iter().flatten().for_each(|topic| topics.remove(topic));
            let timestamp = context.wall_ms();
            let matched = MatchedTopics { topics: names, version, timestamp };
            changes.records.push(ConsumerRecord::Pattern(pattern, Some(matched)));
        }
        if has_changed {
            changes.bump_epoch(self.epoch, topics_hash(&topics, context.cluster));
        }
        changes
    }

    /// Whether a member that switched to `pattern` still has topics of its previous subscription in
    /// its target assignment.
    fn has_stale_targets(&self, pattern: &str, context: GroupContext<'_>) -> bool {
        let mut members = self.members.values().filter(|member| member.pattern() == Some(pattern));
        members.any(|member| {
            let subscribed = self.subscribed_topics(member, context.cluster);
            let mut target = self.targets.get(&member.id).into_iter().flatten();
            target.any(|(id, _)| subscribed.iter().all(|topic| topic.id != *id))
        })
    }
}
