//! Definitions and validation of topic, broker, group and client metrics configs.
//!
//! Names, types, defaults, bounds and update modes match Apache Kafka 4.4.0. Unsupported configs
//! are defined too, so that they are described as in Kafka and rejected when set: see [`Support`].

mod address_limits;
mod alter;
mod broker;
mod client_metrics;
mod client_metrics_config;
mod dead_letters;
mod define;
mod definition;
mod describe;
mod error;
mod foreign;
mod group;
mod group_config;
mod listener;
mod names;
mod nearest;
mod offset_reset;
mod registry;
mod schema_validation;
mod scope;
mod spelling;
mod tiering;
mod topic;
mod topic_config;
mod validator;
mod value;

#[cfg(test)]
mod tests;

pub use address_limits::address_limits;
pub use alter::{AlterOp, Alteration, alter, check, check_dynamic, find};
pub use client_metrics_config::{ClientAttribute, ClientMetricsConfig, ClientPattern};
pub use dead_letters::{DEAD_LETTER_TOPIC, DeadLetterConfig};
pub use definition::{ConfigDef, Importance, Support, UpdateMode};
pub use describe::{ConfigSource, DescribedConfig, Layers, Synonym, topic_synonyms};
pub use describe::{describe_broker, describe_default_broker};
pub use describe::{describe_client_metrics, describe_group, describe_topic};
pub use error::ConfigError;
pub use foreign::foreign_config_reason;
pub use group_config::check_group;
pub use listener::{ListenerPrefix, split_listener_prefix};
pub use names::broker_synonyms;
pub use nearest::nearest;
pub use offset_reset::OffsetReset;
pub use registry::{definition, definitions, lookup};
pub use schema_validation::{SchemaRule, SchemaValidation, SubjectStrategy};
pub use scope::Scope;
pub use spelling::canonical;
pub use tiering::check_tiering;
pub use topic_config::{
    CleanupPolicy, Compression, ThrottledReplicas, TieringConfig, TimestampType, TopicConfig,
    check_topic,
};
pub use validator::Validator;
pub use value::{ConfigType, Value, repeated_items};

/// The topic config that opts out of durable acknowledgements.
pub const DURABLE_ACKS: &str = "barnabas.durable.acks";
/// The broker default of [`DURABLE_ACKS`].
pub const LOG_DURABLE_ACKS: &str = "barnabas.log.durable.acks";

/// The parameters of an OIDC authorization request that the console sets itself or cannot honor.
pub const OIDC_RESERVED_PARAMETERS: [&str; 12] = [
    "client_id",
    "code_challenge",
    "code_challenge_method",
    "max_age",
    "nonce",
    "redirect_uri",
    "request",
    "request_uri",
    "response_mode",
    "response_type",
    "scope",
    "state",
];

/// Longest value of a dynamic config, in bytes (Kafka: `ConfigurationControlManager`).
pub const MAX_VALUE_LEN: usize = 32_767;
