//! Authorization, policies and tokens.

use crate::config::define::{def, null, reason};
use crate::config::{ConfigDef, ConfigType, Validator};

/// Kafka's own authorizer, whose rules are built in.
const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    def(
        "allow.everyone.if.no.acl.found",
        ConfigType::Boolean,
        "false",
        "Whether a resource without ACLs is open to everyone.",
    )
    .internal(),
    null(
        "alter.config.policy.class.name",
        ConfigType::Class,
        "Java class that vets config changes.",
    )
    .low()
    .default_only(reason::JVM),
    def(
        "authorizer.class.name",
        ConfigType::String,
        "",
        "Access control: by ACLs or, if empty, none: everyone may do everything.",
    )
    .check(Validator::OneOf(&["", STANDARD_AUTHORIZER]))
    .low(),
    null("create.topic.policy.class.name", ConfigType::Class, "Java class that vets new topics.")
        .low()
        .default_only(reason::JVM),
    def(
        "delegation.token.expiry.check.interval.ms",
        ConfigType::Long,
        "3600000",
        "Time between two looks for expired delegation tokens, ms.",
    )
    .at_least(1)
    .low(),
    def(
        "delegation.token.expiry.time.ms",
        ConfigType::Long,
        "86400000",
        "Time after which a delegation token expires unless it is renewed, ms.",
    )
    .at_least(1),
    def(
        "delegation.token.max.lifetime.ms",
        ConfigType::Long,
        "604800000",
        "Longest life of a delegation token, however often it is renewed, ms.",
    )
    .at_least(1),
    null(
        "delegation.token.secret.key",
        ConfigType::Password,
        "Secret that delegation tokens are made with, the same on every node. Without it there are \
         none.",
    ),
    def(
        "principal.builder.class",
        ConfigType::Class,
        "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
        "Java class that builds principals.",
    )
    .per_broker()
    .default_only(reason::JVM),
    null("security.providers", ConfigType::String, "Java security providers.")
        .low()
        .default_only(reason::JVM),
    def(
        "super.users",
        ConfigType::String,
        "",
        "Principals that may do everything, separated by semicolons.",
    )
    .internal(),
];
