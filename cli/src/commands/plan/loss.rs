//! Finds the edits that delete data, or that reverting the manifest does not undo. No I/O.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{NodePool, TieredStorage};
use barnabas_crds::config::dynamic::{BACKUP_RETENTION, effective_value};
use barnabas_crds::config::topic::canonical;
use barnabas_crds::link::LinkTargetState;
use barnabas_crds::mirror::configs::TopicConfigs;
use barnabas_crds::quantity::less;
use barnabas_crds::{KafkaClusterLinkSpec, KafkaClusterSpec, KafkaTopic};
use barnabas_metadata::config::{Layers, topic_synonyms};
use serde::Serialize;

const POLICY: &str = "cleanup.policy";
const TIERED: &str = "remote.storage.enable";
const UNCLEAN: &str = "unclean.leader.election.enable";
const OFFSETS: &str = "offsets.retention.minutes";

/// The topic configs that can delete records. Each has an effect only while another config
/// contains a text.
const TOPIC_CONFIGS: [(&str, (&str, &str)); 10] = [
    (POLICY, (POLICY, "")),
    ("retention.ms", (POLICY, "delete")),
    ("retention.bytes", (POLICY, "delete")),
    ("local.retention.ms", (TIERED, "true")),
    ("local.retention.bytes", (TIERED, "true")),
    ("delete.retention.ms", (POLICY, "compact")),
    ("min.compaction.lag.ms", (POLICY, "compact")),
    ("max.compaction.lag.ms", (POLICY, "compact")),
    (TIERED, (TIERED, "")),
    (UNCLEAN, (UNCLEAN, "")),
];

/// The `type` of a row of the plan.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) enum LossType {
    ExpandVolumes,
    AddPartitions,
    DeleteRecords,
    DeleteOffsets,
    DiscardBackups,
    EndLink,
}

/// An edit that cannot be undone.
#[derive(Debug)]
pub(super) struct Loss {
    pub type_: LossType,
    /// The setting that changes.
    pub reason: String,
    pub from: String,
    pub to: String,
}

impl LossType {
    fn of(self, reason: String, from: &impl ToString, to: &impl ToString) -> Loss {
        Loss { type_: self, reason, from: from.to_string(), to: to.to_string() }
    }
}

pub(super) fn of_cluster(old: &KafkaClusterSpec, new: &KafkaClusterSpec) -> Vec<Loss> {
    let mut all = Vec::new();
    for pool in new.node_pools.iter().filter(|it| it.replicas > 0) {
        let before = old.node_pools.iter().find(|it| it.name == pool.name && it.replicas > 0);
        all.extend(before.map_or_default(|before| of_volumes(before, pool)));
    }
    let files = [old, new].map(KafkaClusterSpec::broker_configs);
    let [before, after] = files.each_ref().map(defaults);
    // Any topic can inherit these, whatever its own policy.
    for (name, from, to) in lossy_changes(&before, &after) {
        let setting = topic_synonyms(name).next().unwrap_or(name);
        all.push(LossType::DeleteRecords.of(format!("{setting} of the cluster"), from, to));
    }
    if let [Some(from), Some(to)] = files.each_ref().map(|it| effective_value(OFFSETS, it))
        && keeps_less(OFFSETS, &from, &to)
    {
        all.push(LossType::DeleteOffsets.of(format!("{OFFSETS} of the cluster"), &from, &to));
    }
    if let Some((before, after)) = old.tiered_storage.as_ref().zip(new.tiered_storage.as_ref()) {
        let pairs = backup_limits(before).into_iter().zip(backup_limits(after));
        for ((field, from), (_, to)) in pairs.filter(|(from, to)| to.1 < from.1) {
            let reason = format!("tieredStorage.backup.{field}");
            all.push(LossType::DiscardBackups.of(reason, &from, &to));
        }
    }
    all
}

fn of_volumes(old: &NodePool, new: &NodePool) -> Vec<Loss> {
    let (before, after) = (&old.storage, &new.storage);
    let limit = before.auto_expand.as_ref().map_or(&before.size, |it| &it.max_size);
    let mut sizes = vec![("size", &before.size, &after.size)];
    sizes.extend(after.auto_expand.as_ref().map(|it| ("autoExpand.maxSize", limit, &it.max_size)));
    let grown = sizes.into_iter().filter(|(_, from, to)| less(from, to));
    let loss = grown.map(|(field, from, to)| {
        LossType::ExpandVolumes.of(format!("storage.{field} of pool {}", new.name), &from.0, &to.0)
    });
    loss.collect()
}

/// The fields with which a lower value keeps fewer backups, or covers less time.
fn backup_limits(storage: &TieredStorage) -> [(&'static str, i64); 5] {
    let backup = storage.backup.clone().unwrap_or_default();
    let configs = backup.retention_configs();
    let value = |name: &str| -> i64 {
        effective_value(name, &configs).and_then(|it| it.parse().ok()).unwrap_or_default()
    };
    let [daily, deleted_ms, recent, weekly] = BACKUP_RETENTION.map(value);
    let default_interval = value("barnabas.backup.interval.ms") / 1000;
    [
        ("generations", recent),
        ("dailyGenerations", daily),
        ("weeklyGenerations", weekly),
        ("deletedTopicRetentionHours", deleted_ms / 3_600_000),
        ("intervalSeconds", backup.interval_seconds.map_or(default_interval, i64::from)),
    ]
}

/// The [`TOPIC_CONFIGS`] of a topic without overrides, in a cluster with these broker configs.
pub(super) fn defaults(file: &BTreeMap<String, String>) -> TopicConfigs {
    let layers = Layers::of_file(file);
    let default = |name: &str| Some((name.to_owned(), layers.topic_default(name)?.to_string()));
    TOPIC_CONFIGS.iter().filter_map(|(name, _)| default(name)).collect()
}

/// The [`TOPIC_CONFIGS`] that a KafkaTopic sets, on top of `inherited`.
pub(super) fn configs_of(topic: &KafkaTopic, mut inherited: TopicConfigs) -> TopicConfigs {
    for (name, _) in TOPIC_CONFIGS {
        let value = topic.spec.config.get(name);
        inherited.extend(value.map(|it| (name.to_owned(), canonical(name, it))));
    }
    inherited
}

/// Compares a KafkaTopic with the partition count of its topic.
pub(super) fn of_partitions(current: Option<i32>, new: &KafkaTopic) -> Option<Loss> {
    let (from, to) = current.zip(new.spec.partitions).filter(|(from, to)| from < to)?;
    let reason = format!("partitions of topic {}", new.topic_name());
    Some(LossType::AddPartitions.of(reason, &from, &to))
}

/// Compares the effective configs of a topic.
pub(super) fn of_configs(topic: &str, before: &TopicConfigs, after: &TopicConfigs) -> Vec<Loss> {
    let applies = |name: &str| {
        let mut conditions = TOPIC_CONFIGS.iter().filter(|it| it.0 == name);
        conditions.all(|(_, (other, text))| after.get(*other).is_none_or(|it| it.contains(text)))
    };
    let changes = lossy_changes(before, after).filter(|(name, ..)| applies(name));
    let loss = changes.map(|(name, from, to)| {
        LossType::DeleteRecords.of(format!("{name} of topic {topic}"), from, to)
    });
    loss.collect()
}

pub(super) fn of_link(
    name: &str,
    old: &KafkaClusterLinkSpec,
    new: &KafkaClusterLinkSpec,
) -> Vec<Loss> {
    let reason = |field: &str| format!("{field} of link {name}");
    let mut all = Vec::new();
    if new.state != old.state
        && matches!(new.state, LinkTargetState::Promoted | LinkTargetState::FailedOver)
    {
        let [from, to] = [old, new].map(|it| format!("{:?}", it.state));
        all.push(LossType::EndLink.of(reason("state"), &from, &to));
    }
    for (config, _) in TOPIC_CONFIGS {
        let [from, to] = [old, new].map(|it| Some(canonical(config, it.topic_config.get(config)?)));
        // The source's value is unknown, so it can be on either side of the other.
        let extremes = ["", "compact,delete", "-1", "0", "true", "false"];
        let [before, after] =
            [&from, &to].map(|it| it.as_deref().map_or(extremes.to_vec(), |it| vec![it]));
        let is_lossy = before.iter().any(|a| after.iter().any(|b| keeps_less(config, a, b)));
        if from != to && is_lossy {
            let [from, to] = [from, to].map(|it| it.unwrap_or_else(|| "the source's".to_owned()));
            let reason = reason(&format!("topicConfig {config}"));
            all.push(LossType::DeleteRecords.of(reason, &from, &to));
        }
    }
    for (field, from, to) in [
        ("followLogStart", &old.follow_log_start, &new.follow_log_start),
        ("approvals", &old.approvals, &new.approvals),
    ] {
        if to.iter().any(|it| !from.contains(it)) {
            all.push(LossType::DeleteRecords.of(reason(field), &from.join(","), &to.join(",")));
        }
    }
    all
}

fn lossy_changes<'a>(
    before: &'a TopicConfigs,
    after: &'a TopicConfigs,
) -> impl Iterator<Item = (&'static str, &'a String, &'a String)> {
    let pairs = TOPIC_CONFIGS.into_iter();
    let pairs = pairs.filter_map(|(name, _)| Some((name, before.get(name)?, after.get(name)?)));
    pairs.filter(|(name, from, to)| keeps_less(name, from, to))
}

fn keeps_less(name: &str, from: &str, to: &str) -> bool {
    // A negative value sets no limit of its own.
    let limit = |text: &str| text.parse::<i64>().ok().map(|it| if it < 0 { i64::MAX } else { it });
    match name {
        POLICY => ["compact", "delete"].into_iter().any(|it| to.contains(it) && !from.contains(it)),
        TIERED => (from, to) == ("true", "false"),
        UNCLEAN => (from, to) == ("false", "true"),
        _ => limit(from).zip(limit(to)).is_some_and(|(from, to)| to < from),
    }
}

#[cfg(test)]
mod tests;
