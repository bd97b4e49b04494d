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
        "Java class that validates config changes.",
    )
    .low()
    .default_only(reason::JVM),
    def(
        "authorizer.class.name",
        ConfigType::String,
        "",
        "The ACL authorizer. If empty, all requests are allowed.",
    )
    .check(Validator::OneOf(&["", STANDARD_AUTHORIZER]))
    .low(),
    null(
        "create.topic.policy.class.name",
        ConfigType::Class,
        "Java class that validates new topics.",
    )
    .low()
    .default_only(reason::JVM),
    def(
        "delegation.token.expiry.check.interval.ms",
        ConfigType::Long,
        "3600000",
        "Interval between checks for expired delegation tokens, in ms.",
    )
    .at_least(1)
    .low(),
    def(
        "delegation.token.expiry.time.ms",
        ConfigType::Long,
        "86400000",
        "Time after which a delegation token expires unless it is renewed, in ms.",
    )
    .at_least(1),
    def(
        "delegation.token.max.lifetime.ms",
        ConfigType::Long,
        "604800000",
        "Maximum lifetime of a delegation token, including renewals, in ms.",
    )
    .at_least(1),
    null(
        "delegation.token.secret.key",
        ConfigType::Password,
        "Secret key for delegation tokens; must be the same on every node. Tokens are disabled \
         if unset.",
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
        "Principals that bypass ACLs, separated by semicolons.",
    )
    .internal(),
];
