//! The shared web console.

use crate::config::define::{def, null};
use crate::config::{ConfigDef, ConfigType, Validator};

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    def(
        "console.actions",
        ConfigType::List,
        "",
        "Actions that console users may take within their ACLs: `produce`, `resend`, \
         `reset-offsets`, `create-topic`. Not a config of Apache Kafka.",
    )
    .internal(),
    null(
        "console.kubernetes.cluster",
        ConfigType::String,
        "`NAMESPACE/NAME` of the KafkaCluster. If set, the console shows a KafkaTopic instead of \
         creating a topic. Not a config of Apache Kafka.",
    )
    .internal(),
    null(
        "console.listener",
        ConfigType::String,
        "Enables the console on `NAME://host:port`, with the certificate and passwords of the \
         Kafka listener `NAME`. Not a config of Apache Kafka.",
    )
    .internal(),
    null(
        "console.oauth.listener",
        ConfigType::String,
        "The listener whose OAuth settings validate the tokens of console users; by default \
         that of `console.listener`. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "console.oidc.authorization.parameters",
        ConfigType::List,
        "",
        "Further `NAME=VALUE` parameters of the sign-in request, such as `audience=kafka`. Not a \
         config of Apache Kafka.",
    )
    .internal(),
    null(
        "console.oidc.client.id",
        ConfigType::String,
        "The console's client id at the identity provider. Enables sign-in with OIDC. Not a config \
         of Apache Kafka.",
    )
    .internal(),
    null(
        "console.oidc.client.secret.file",
        ConfigType::String,
        "File with the console's client secret; unset for a public client. Not a config of Apache \
         Kafka.",
    )
    .internal(),
    def(
        "console.oidc.identity",
        ConfigType::String,
        "access-token",
        "The token that identifies a console user. With `id-token`, access tokens may be opaque. \
         Not a config of Apache Kafka.",
    )
    .check(Validator::OneOf(&["access-token", "id-token"]))
    .internal(),
    null(
        "console.oidc.issuer",
        ConfigType::String,
        "Issuer URL for OIDC discovery; by default the listener's \
         `sasl.oauthbearer.expected.issuer`. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "console.oidc.scopes",
        ConfigType::List,
        "openid",
        "Scopes that the console requests at sign-in. Not a config of Apache Kafka.",
    )
    .internal(),
    null(
        "console.session.key.file",
        ConfigType::String,
        "File with at least 32 random bytes that encrypt console sessions, the same on all \
         brokers. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "console.session.timeout.ms",
        ConfigType::Long,
        "28800000",
        "Lifetime of a console session, in ms. Not a config of Apache Kafka.",
    )
    .between(1000, 604_800_000)
    .internal(),
    null(
        "console.url",
        ConfigType::String,
        "The origin at which browsers reach the console, such as `https://kafka.example.com`; \
         required for OIDC. Not a config of Apache Kafka.",
    )
    .internal(),
];
