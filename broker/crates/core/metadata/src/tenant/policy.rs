//! The rules for a tenant's topics, shared by the controller and the operator.
//!
//! A `subject` names the tenant in messages, such as `tenant shop` or `this namespace`.

use std::collections::{BTreeMap, BTreeSet};

use super::{Limit, Tenant};

/// The rule of [`TopicPolicy::configs`].
pub const CONFIG_RULE: &str = "TopicConfig";
const RETENTION: &str = "retention.bytes";
const CLEANUP: &str = "cleanup.policy";
/// The partition count of Kafka Connect's largest internal topic.
const CONNECT_PARTITIONS_MAX: i64 = 5;
const CONNECT_SEGMENT_BYTES_MIN: i64 = 4 << 20;

/// The rules for each topic of a tenant. `None` is unrestricted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicPolicy {
    /// The configs that topics may set: `NAME`, or `NAME=MIN..MAX` with optional integer bounds.
    /// Any config may be set to its default.
    pub configs: Option<Vec<String>>,
    /// The lowest replication factor.
    pub min_replicas: Option<i16>,
    /// The highest replication factor.
    pub max_replicas: Option<i16>,
    /// The brokers that may receive new partitions.
    pub brokers: Option<Vec<i32>>,
    /// The preferred brokers of partitions without a manual assignment.
    pub default_brokers: Option<Vec<i32>>,
    /// Exempts small compacted topics, which Kafka Connect and MirrorMaker need, from `configs` and
    /// from size-based retention.
    pub connect_topics: bool,
    /// Leaves `configs` and the limits of [`TopicUsage`] to the operator, which charges a
    /// KafkaTopic only to its own namespace.
    pub delegated: bool,
}

/// A violated rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PolicyViolation {
    /// The rule's name, which the operator uses as a condition reason.
    pub rule: &'static str,
    /// The cause and the next step.
    pub message: String,
}

/// The properties of a topic that determine its usage.
#[derive(Clone, Copy, Debug)]
pub struct TopicShape<'a> {
    /// The partition count, or 0 if it is unspecified.
    pub partitions: i64,
    /// The topic's own configs. Broker defaults do not count, because they change unchecked.
    pub configs: &'a BTreeMap<String, String>,
}

/// What topics reserve, before replication.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicUsage {
    /// The number of topics.
    pub topics: i64,
    /// The number of partitions.
    pub partitions: i64,
    /// The retention on the brokers' volumes.
    pub storage_bytes: i64,
    /// The retention in the bucket.
    pub remote_storage_bytes: i64,
}

/// Whether a topic config, by name and value, equals the brokers' default.
pub type IsDefault<'a> = &'a dyn Fn(&str, &str) -> bool;

/// Retention per partition in bytes. `None` is unlimited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Retention {
    local: Option<i64>,
    remote: Option<i64>,
}

/// Whether an entry of [`TopicPolicy::configs`] allows a config. The default minimum is 0, because
/// negative values mean unlimited. Malformed bounds allow nothing.
fn allows(entry: &str, name: &str, value: &str) -> bool {
    let Some((allowed, bounds)) = entry.split_once('=') else { return entry == name };
    let bound =
        |text: &str, open: i64| if text.is_empty() { Some(open) } else { text.parse().ok() };
    let range = bounds.split_once("..");
    let range = range.and_then(|(min, max)| Some(bound(min, 0)?..=bound(max, i64::MAX)?));
    let value = value.trim().parse::<i64>().ok();
    allowed == name && range.zip(value).is_some_and(|(range, value)| range.contains(&value))
}

/// Whether a change that adds `added`, resulting in `total`, violates `limit`.
#[must_use]
pub fn exceeds(limit: i64, added: i64, total: i64) -> bool {
    added > 0 && total > limit
}

/// The `brokers` on which to place `replicas` replicas: the defaults of all `policies`, or the
/// allowed ones if too few of those remain.
#[must_use]
pub fn choose_brokers(
    policies: &[&TopicPolicy],
    brokers: &BTreeSet<i32>,
    replicas: usize,
) -> BTreeSet<i32> {
    let mut allowed = brokers.clone();
    allowed.retain(|id| policies.iter().all(|policy| policy.allows_broker(*id)));
    let mut preferred = allowed.clone();
    for defaults in policies.iter().filter_map(|policy| policy.default_brokers.as_ref()) {
        preferred.retain(|id| defaults.contains(id));
    }
    if preferred.len() < replicas { allowed } else { preferred }
}

impl TopicPolicy {
    /// Checks that the rules are consistent.
    ///
    /// # Errors
    ///
    /// Describes the first inconsistency.
    pub fn validate(&self) -> Result<(), String> {
        if !(1..=self.max_replicas.unwrap_or(i16::MAX)).contains(&self.min_replicas.unwrap_or(1)) {
            return Err("the replication bounds must satisfy 1 <= minimum <= maximum".to_owned());
        }
        match self.default_brokers.iter().flatten().find(|id| !self.allows_broker(**id)) {
            Some(id) => Err(format!("default broker {id} must be among the allowed brokers")),
            None => Ok(()),
        }
    }

    /// Whether a broker may receive new partitions.
    #[must_use]
    pub fn allows_broker(&self, id: i32) -> bool {
        self.brokers.as_ref().is_none_or(|brokers| brokers.contains(&id))
    }

    /// The allowed replication factor that is closest to `factor`.
    #[must_use]
    pub fn nearest_replicas(&self, factor: i16) -> i16 {
        let raised = self.min_replicas.map_or(factor, |min| factor.max(min));
        self.max_replicas.map_or(raised, |max| raised.min(max))
    }

    /// Checks a replication factor against the bounds.
    #[must_use]
    pub fn check_replicas(&self, subject: &str, factor: i16) -> Option<PolicyViolation> {
        let nearest = self.nearest_replicas(factor);
        let (bound, step) = if factor < nearest { ("least", "raise") } else { ("most", "lower") };
        (nearest != factor).then(|| PolicyViolation {
            rule: "ReplicationFactor",
            message: format!(
                "topics in {subject} must have a replication factor of at {bound} {nearest}, not \
                 {factor}: {step} it"
            ),
        })
    }

    /// The usage that a change adds. Bounding the retention of a topic that predates the limit adds
    /// none, although unlimited retention counts as zero.
    #[must_use]
    pub fn added_usage(&self, before: Option<TopicShape<'_>>, after: TopicShape<'_>) -> TopicUsage {
        let Some(before) = before else { return after.usage() };
        let mut added = after.usage().growth(before.usage());
        if added.partitions == 0 && !self.exempts(before) {
            let Retention { local, remote } = before.retention();
            added.storage_bytes = local.map_or(0, |_| added.storage_bytes);
            added.remote_storage_bytes = remote.map_or(0, |_| added.remote_storage_bytes);
        }
        added
    }

    fn exempts(&self, topic: TopicShape<'_>) -> bool {
        let is_expected = |(name, value): (&String, &String)| match name.as_str() {
            CLEANUP => value == "compact",
            "segment.bytes" => value.parse::<i64>().is_ok_and(|it| it >= CONNECT_SEGMENT_BYTES_MIN),
            _ => false,
        };
        self.connect_topics
            && topic.configs.contains_key(CLEANUP)
            && topic.configs.iter().all(is_expected)
            && (1..=CONNECT_PARTITIONS_MAX).contains(&topic.partitions)
    }

    fn check_configs(
        &self,
        subject: &str,
        before: Option<TopicShape<'_>>,
        after: TopicShape<'_>,
        is_default: IsDefault<'_>,
    ) -> Option<PolicyViolation> {
        let allowed = self.configs.as_ref()?;
        let rejected = after.configs.iter().filter(|&(name, value)| {
            !allowed.iter().any(|entry| allows(entry, name, value))
                && before.is_none_or(|it| it.configs.get(name) != Some(value))
                && !is_default(name, value)
        });
        let shown = |(name, value): (&String, &String)| {
            let is_bounded = |it: &String| it.split_once('=').is_some_and(|(it, _)| it == name);
            if allowed.iter().any(is_bounded) { format!("{name}={value}") } else { name.clone() }
        };
        let names: Vec<String> = rejected.map(shown).collect();
        (!names.is_empty()).then(|| PolicyViolation {
            rule: CONFIG_RULE,
            message: format!(
                "topics in {subject} may not set {}: use only the allowed configs ({})",
                names.join(", "),
                if allowed.is_empty() { "none".to_owned() } else { allowed.join(", ") }
            ),
        })
    }
}

impl Tenant {
    /// Checks the rules that do not depend on other topics. What the topic violated `before` the
    /// change is tolerated unless it grows.
    #[must_use]
    pub fn check_topic(
        &self,
        subject: &str,
        before: Option<TopicShape<'_>>,
        after: TopicShape<'_>,
        is_default: IsDefault<'_>,
    ) -> Vec<PolicyViolation> {
        if self.policy.exempts(after) {
            return Vec::new();
        }
        // A topic that leaves the exemption cannot keep what it got through it.
        let before = before.filter(|it| !self.policy.exempts(*it));
        let mut violations =
            Vec::from_iter(self.policy.check_configs(subject, before, after, is_default));
        let new = after.retention();
        let old = before.filter(|it| it.partitions >= after.partitions).map(TopicShape::retention);
        let limits_local = self.limit(Limit::StorageBytes).is_some();
        let limits_remote =
            self.limit(Limit::RemoteStorageBytes).is_some() && new.remote != Some(0);
        let needs_count = self.limit(Limit::Partitions).is_some() || limits_local || limits_remote;
        if after.partitions == 0 && needs_count {
            let message = format!("{subject} has a partition or storage limit: set partitions");
            violations.push(PolicyViolation { rule: "PartitionsRequired", message });
        }
        if limits_local && new.local.is_none() && old.is_none_or(|it| it.local.is_some()) {
            let message = format!(
                "{subject} has a storage limit, so topics need size-based retention: set \
                 {RETENTION} in config, and omit {CLEANUP} or include delete in it"
            );
            violations.push(PolicyViolation { rule: "RetentionRequired", message });
        } else if limits_remote && new.remote.is_none() && old.is_none_or(|it| it.remote.is_some())
        {
            let message = format!(
                "{subject} has a remote storage limit, so tiered topics need size-based \
                 retention: set {RETENTION} in config"
            );
            violations.push(PolicyViolation { rule: "RetentionRequired", message });
        }
        violations
    }
}

impl TopicShape<'_> {
    /// The topic's usage. Unlimited retention counts as zero: it is rejected under a limit, or
    /// predates the limit.
    #[must_use]
    pub fn usage(self) -> TopicUsage {
        let Retention { local, remote } = self.retention();
        TopicUsage {
            topics: 1,
            partitions: self.partitions,
            storage_bytes: self.partitions.saturating_mul(local.unwrap_or(0)),
            remote_storage_bytes: self.partitions.saturating_mul(remote.unwrap_or(0)),
        }
    }

    fn retention(self) -> Retention {
        let value = |name: &str| self.configs.get(name).map(|it| it.trim());
        let deletes =
            value(CLEANUP).is_none_or(|list| list.split(',').any(|it| it.trim() == "delete"));
        let bytes = |name: &str| value(name)?.parse::<i64>().ok().filter(|it| deletes && *it >= 0);
        let is_set = |name: &str| value(name).is_some_and(|it| it.eq_ignore_ascii_case("true"));
        let total = bytes(RETENTION);
        if !is_set("remote.storage.enable") {
            return Retention { local: total, remote: Some(0) };
        }
        // Local retention only deletes uploaded segments.
        let local = bytes("local.retention.bytes").filter(|_| !is_set("remote.log.copy.disable"));
        Retention { local: local.into_iter().chain(total).min(), remote: total }
    }
}

impl TopicUsage {
    /// Each amount with the limit that applies to it.
    #[must_use]
    pub fn by_limit(self) -> [(Limit, i64); 4] {
        [
            (Limit::Topics, self.topics),
            (Limit::Partitions, self.partitions),
            (Limit::StorageBytes, self.storage_bytes),
            (Limit::RemoteStorageBytes, self.remote_storage_bytes),
        ]
    }

    /// The saturating sum.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        self.combine(other, i64::saturating_add)
    }

    /// The increase of each amount over `before`, or zero.
    #[must_use]
    pub fn growth(self, before: Self) -> Self {
        self.combine(before, |new, old| new.saturating_sub(old).max(0))
    }

    fn combine(self, other: Self, combine: fn(i64, i64) -> i64) -> Self {
        Self {
            topics: combine(self.topics, other.topics),
            partitions: combine(self.partitions, other.partitions),
            storage_bytes: combine(self.storage_bytes, other.storage_bytes),
            remote_storage_bytes: combine(self.remote_storage_bytes, other.remote_storage_bytes),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configs(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|it| (it.0.to_owned(), it.1.to_owned())).collect()
    }

    #[test]
    fn splits_retention_between_volume_and_bucket() {
        let (total, local) = ((RETENTION, "100"), ("local.retention.bytes", "10"));
        let (tiered, frozen) =
            (("remote.storage.enable", "TRUE"), ("remote.log.copy.disable", "true"));
        for (pairs, local, remote) in [
            (vec![], None, Some(0)),
            (vec![(RETENTION, "-1")], None, Some(0)),
            (vec![total, (CLEANUP, "compact")], None, Some(0)),
            (vec![total, (CLEANUP, "compact, delete")], Some(100), Some(0)),
            (vec![total, local], Some(100), Some(0)),
            (vec![tiered], None, None),
            (vec![tiered, local], Some(10), None),
            (vec![tiered, total, local], Some(10), Some(100)),
            (vec![tiered, total, ("local.retention.bytes", "-2")], Some(100), Some(100)),
            (vec![tiered, total, local, frozen], Some(100), Some(100)),
            (vec![tiered, local, frozen], None, None),
        ] {
            let found = TopicShape { partitions: 1, configs: &configs(&pairs) }.retention();
            assert_eq!(found, Retention { local, remote }, "{pairs:?}");
        }
    }

    #[test]
    fn usage_saturates_and_ignores_unlimited_retention() {
        for (bytes, expected) in [("-1", 0), ("9223372036854775807", i64::MAX)] {
            let configs = configs(&[(RETENTION, bytes)]);
            let usage = TopicShape { partitions: 3, configs: &configs }.usage();
            assert_eq!(usage.plus(usage).storage_bytes, expected);
        }
    }

    #[test]
    fn bounds_restrict_values_of_allowed_configs() {
        for (entry, value, expected) in [
            ("a", "-1", true),
            ("a=..9", " 9", true),
            ("a=..9", "10", false),
            ("a=..9", "-1", false),
            ("a=-1..9", "-1", true),
            ("a=5..", "4", false),
            ("a=5..", "five", false),
            ("a=5", "5", false),
            ("a=1Gb..", "5", false),
            ("b=..", "5", false),
        ] {
            let policy = TopicPolicy { configs: Some(vec![entry.into()]), ..Default::default() };
            let topic = TopicShape { partitions: 1, configs: &configs(&[("a", value)]) };
            let violation = policy.check_configs("shop", None, topic, &|_, _| false);
            assert_eq!(violation.is_none(), expected, "{entry} {value}");
        }
    }

    #[test]
    fn rejects_inconsistent_policy() {
        let valid =
            TopicPolicy { max_replicas: Some(2), brokers: Some(vec![1]), ..TopicPolicy::default() };
        assert_eq!(valid.validate(), Ok(()));
        assert!(TopicPolicy { min_replicas: Some(0), ..valid.clone() }.validate().is_err());
        assert!(TopicPolicy { min_replicas: Some(3), ..valid.clone() }.validate().is_err());
        assert!(TopicPolicy { default_brokers: Some(vec![2]), ..valid }.validate().is_err());
    }
}
