//! Which topics and groups a link copies.

use crate::METADATA_TOPIC;
use crate::image::{SCHEMAS_TOPIC, is_internal};
use crate::link_state::{LinkDefinition, LinkedTopic, Selection};

/// The approval of a first copy that may lack tombstones or markers.
pub const COMPACTION_VERIFIED: &str = "compaction=verified";
/// The approval of a promotion after which a group may miss unread records.
pub const POSITION_LOST: &str = "position=lost";
/// Apache Kafka's tiered storage state, which its brokers do not list as internal.
const REMOTE_LOG_TOPIC: &str = "__remote_log_metadata";

impl Selection {
    /// Whether `name` is included and not excluded.
    #[must_use]
    pub fn matches(&self, name: &str) -> bool {
        any_matches(&self.include, name) && !any_matches(&self.exclude, name)
    }
}

impl LinkDefinition {
    /// Whether the link copies a topic. Internal topics never match, and [`SCHEMAS_TOPIC`] only
    /// as the sole entry.
    #[must_use]
    pub fn selects_topic(&self, name: &str) -> bool {
        !is_cluster_state(name)
            && (name != SCHEMAS_TOPIC || self.topics.include == [SCHEMAS_TOPIC])
            && self.topics.matches(name)
    }

    /// Whether the link copies a group's offsets in the link's topics.
    #[must_use]
    pub fn selects_group(&self, id: &str) -> bool {
        let Selection { include, exclude } = &self.groups;
        (include.is_empty() || any_matches(include, id)) && !any_matches(exclude, id)
    }

    /// Spells out an empty selection of groups as `*`. Release 0.5.0 would copy none.
    #[must_use]
    pub fn with_explicit_groups(mut self) -> Self {
        if self.groups.include.is_empty() {
            self.groups.include.push("*".to_owned());
        }
        self
    }

    /// Whether a copy deletes the records below the source's log start offset.
    #[must_use]
    pub fn follows_log_start(&self, name: &str) -> bool {
        name != SCHEMAS_TOPIC && any_matches(&self.follow_log_start, name)
    }

    /// Whether the user has approved `change`, which is `KEY=VALUE`, for a topic or a group.
    #[must_use]
    pub fn approves(&self, name: &str, change: &str) -> bool {
        let mut approvals = self.approvals.iter().filter_map(|it| it.split_once(':'));
        approvals.any(|(pattern, approved)| approved == change && glob_matches(pattern, name))
    }

    /// Whether a copy may lack tombstones or markers, and the user has not accepted it.
    #[must_use]
    pub fn awaits_verification(&self, name: &str, topic: &LinkedTopic) -> bool {
        topic.gaps.may_miss_removals && !self.approves(name, COMPACTION_VERIFIED)
    }
}

/// Whether `pattern` matches all of `name`. Only `*` is special. Takes linear time.
#[must_use]
pub fn glob_matches(pattern: &str, name: &str) -> bool {
    let Some((prefix, rest)) = pattern.split_once('*') else { return pattern == name };
    let (middle, suffix) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = name.strip_prefix(prefix).and_then(|it| it.strip_suffix(suffix));
    inner.is_some_and(|inner| {
        middle.split('*').try_fold(inner, |it, part| it.split_once(part).map(|it| it.1)).is_some()
    })
}

/// The overrides of [`SCHEMAS_TOPIC`] for defaults that could lose an acknowledged schema.
pub fn schemas_topic_configs(
    replication_factor: i16,
) -> impl Iterator<Item = (&'static str, &'static str)> {
    let configs = [("cleanup.policy", "compact"), ("unclean.leader.election.enable", "false")];
    configs.into_iter().chain((replication_factor >= 3).then_some(("min.insync.replicas", "2")))
}

pub(super) fn is_cluster_state(topic: &str) -> bool {
    is_internal(topic) || topic == METADATA_TOPIC || topic == REMOTE_LOG_TOPIC
}

fn any_matches(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| glob_matches(pattern, name))
}
