//! Kafka config maps in custom resources, and their schemas.

use std::collections::BTreeMap;
use std::fmt;

use schemars::{Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::json;

pub mod broker;
pub mod defaults;
pub mod definition;
pub mod dynamic;
pub mod group;
mod rules;
pub mod topic;

/// Maximum number of configs per resource.
pub const CONFIGS_MAX: usize = 100;
/// Maximum number of groups that one resource may configure.
pub const GROUPS_MAX: usize = 16;
/// Maximum number of configs per group. Exceeds the number of known group configs.
const GROUP_CONFIGS_MAX: usize = 32;

/// Kafka configs by name.
pub type Configs = BTreeMap<String, ConfigValue>;

/// A config value: an integer or a string.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ConfigValue {
    /// An integer.
    Number(i64),
    /// A string, as in a Kafka properties file.
    Text(String),
}

impl fmt::Display for ConfigValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => write!(f, "{number}"),
            Self::Text(text) => f.write_str(text),
        }
    }
}

/// Schema of `KafkaCluster.spec.config`.
pub(crate) fn broker_configs(_: &mut SchemaGenerator) -> Schema {
    configs(
        CONFIGS_MAX,
        &rules::rules("broker", &broker::CONFIGS, broker::MANAGED, broker::REJECTED),
    )
}

/// Schema of a node pool's `config`. The operator checks it: the CEL rules would cost too much for
/// all pools.
pub(crate) fn pool_configs(_: &mut SchemaGenerator) -> Schema {
    let mut schema = configs(CONFIGS_MAX, &[]);
    schema.remove("x-kubernetes-validations");
    schema
}

/// Schema of `KafkaTopic.spec.config`.
pub(crate) fn topic_configs(_: &mut SchemaGenerator) -> Schema {
    let misplaced = "is a broker config: set it in the KafkaCluster, or use a topic config such as \
        retention.ms";
    configs(CONFIGS_MAX, &rules::rules("topic", topic::CONFIGS, &[], &[(&["log."], misplaced)]))
}

/// Schema of `KafkaUser.spec.groupConfigs`: the configs of each group, by its id.
pub(crate) fn group_configs(_: &mut SchemaGenerator) -> Schema {
    schemars::json_schema!({
        "type": "object",
        "additionalProperties":
            configs(GROUP_CONFIGS_MAX, &rules::rules("group", group::CONFIGS, &[], &[])),
        "maxProperties": GROUPS_MAX,
        "x-kubernetes-validations": [{
            "rule": "self.all(g, size(g) > 0 && size(g) < 256 && !g.endsWith('*'))",
            "message": "groupConfigs keys must be exact group IDs, without *",
        }],
    })
}

fn configs(max: usize, rules: &[serde_json::Value]) -> Schema {
    schemars::json_schema!({
        "type": "object",
        "additionalProperties": json!({"x-kubernetes-int-or-string": true}),
        "maxProperties": max,
        "x-kubernetes-validations": rules,
    })
}
