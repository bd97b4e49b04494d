//! SASL.

use crate::config::define::{def, null, reason};
use crate::config::{ConfigDef, ConfigType, Validator};

/// Apache Kafka's token validator class, under its current and 3.x names.
const TOKEN_VALIDATORS: &[&str] = &[
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
];

/// Apache Kafka's token login handler class, under its current and 3.x names.
const TOKEN_RETRIEVERS: &[&str] = &[
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
];

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    def(
        "barnabas.sasl.oauthbearer.allow.shared.names",
        ConfigType::Boolean,
        "false",
        "Whether a token without a principal prefix may name a SCRAM or PLAIN user, or \
         `ANONYMOUS`. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.sasl.oauthbearer.check.access.token.type",
        ConfigType::Boolean,
        "false",
        "Whether tokens must be marked as access tokens, which excludes ID tokens. Not a config \
         of Apache Kafka.",
    )
    .internal(),
    null(
        "barnabas.sasl.oauthbearer.groups.claim.name",
        ConfigType::String,
        "Claim that holds the groups for ACLs and tenants: a name or a JSON pointer. Requires the \
         principal prefix `oauth:PROVIDER:`. Not a config of Apache Kafka.",
    )
    .internal(),
    null(
        "barnabas.sasl.oauthbearer.jwks.endpoint.token.file",
        ConfigType::String,
        "File with a bearer token for a `sasl.oauthbearer.jwks.endpoint.url` that requires one, \
         such as Kubernetes. Not a config of Apache Kafka.",
    )
    .internal(),
    null(
        "barnabas.sasl.oauthbearer.principal.prefix",
        ConfigType::String,
        "Prefix for the user names from OAUTHBEARER tokens, which keeps them apart from other \
         users. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "org.apache.kafka.sasl.oauthbearer.allowed.urls",
        ConfigType::List,
        "",
        "URLs allowed in `sasl.oauthbearer.jwks.endpoint.url` and \
         `sasl.oauthbearer.token.endpoint.url`, in addition to files. In Apache Kafka this is a \
         JVM system property.",
    )
    .internal(),
    null(
        "sasl.client.callback.handler.class",
        ConfigType::Class,
        "Java class of client callbacks.",
    )
    .default_only(reason::JVM),
    def(
        "sasl.enabled.mechanisms",
        ConfigType::List,
        "GSSAPI",
        "SASL mechanisms that clients may use: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER. \
         `listener.name.<listener>.sasl.enabled.mechanisms` is for a single listener.",
    ),
    null(
        "sasl.jaas.config",
        ConfigType::Password,
        "Login module, as `listener.name.<listener>.<mechanism>.sasl.jaas.config`: the PLAIN \
         users, and the credentials with which this node authenticates to other nodes. Ignored \
         without the prefix.",
    ),
    def("sasl.kerberos.kinit.cmd", ConfigType::String, "/usr/bin/kinit", "Path of kinit.")
        .per_broker()
        .inert(reason::KERBEROS),
    def(
        "sasl.kerberos.min.time.before.relogin",
        ConfigType::Long,
        "60000",
        "Minimum time between logins, in ms.",
    )
    .per_broker()
    .inert(reason::KERBEROS),
    def(
        "sasl.kerberos.principal.to.local.rules",
        ConfigType::List,
        "DEFAULT",
        "Rules that shorten Kerberos principals.",
    )
    .per_broker()
    .inert(reason::KERBEROS),
    null("sasl.kerberos.service.name", ConfigType::String, "Kerberos service name.")
        .per_broker()
        .inert(reason::KERBEROS),
    def(
        "sasl.kerberos.ticket.renew.jitter",
        ConfigType::Double,
        "0.05",
        "Jitter of the renewal time.",
    )
    .per_broker()
    .inert(reason::KERBEROS),
    def(
        "sasl.kerberos.ticket.renew.window.factor",
        ConfigType::Double,
        "0.8",
        "Fraction of a ticket's lifetime after which it is renewed.",
    )
    .per_broker()
    .inert(reason::KERBEROS),
    null(
        "sasl.login.callback.handler.class",
        ConfigType::Class,
        "Handler that obtains this node's token. All accepted values select the built-in one.",
    )
    .check(Validator::OneOf(TOKEN_RETRIEVERS)),
    null("sasl.login.class", ConfigType::Class, "Java class of the login.")
        .default_only(reason::JVM),
    null(
        "sasl.login.connect.timeout.ms",
        ConfigType::Int,
        "Maximum wait for a connection to the OAuth server, in ms.",
    )
    .low()
    .inert(reason::TOKENS),
    null(
        "sasl.login.read.timeout.ms",
        ConfigType::Int,
        "Timeout for a response from the OAuth server, in ms.",
    )
    .low()
    .inert(reason::TOKENS),
    def(
        "sasl.login.refresh.buffer.seconds",
        ConfigType::Short,
        "300",
        "Time before expiry that a token is refreshed, in seconds.",
    )
    .per_broker()
    .inert(reason::TOKENS),
    def(
        "sasl.login.refresh.min.period.seconds",
        ConfigType::Short,
        "60",
        "Minimum time between refreshes, in seconds.",
    )
    .per_broker()
    .inert(reason::TOKENS),
    def(
        "sasl.login.refresh.window.factor",
        ConfigType::Double,
        "0.8",
        "Fraction of a token's lifetime after which it is refreshed.",
    )
    .per_broker()
    .inert(reason::TOKENS),
    def(
        "sasl.login.refresh.window.jitter",
        ConfigType::Double,
        "0.05",
        "Jitter of the refresh time.",
    )
    .per_broker()
    .inert(reason::TOKENS),
    def(
        "sasl.login.retry.backoff.max.ms",
        ConfigType::Long,
        "10000",
        "Maximum backoff between requests for a token, in ms.",
    )
    .low(),
    def(
        "sasl.login.retry.backoff.ms",
        ConfigType::Long,
        "100",
        "Initial backoff after a failed token request, in ms. Doubles after each failure.",
    )
    .low(),
    def(
        "sasl.mechanism.controller.protocol",
        ConfigType::String,
        "GSSAPI",
        "SASL mechanism to reach controllers.",
    )
    .high(),
    def(
        "sasl.mechanism.inter.broker.protocol",
        ConfigType::String,
        "GSSAPI",
        "SASL mechanism to reach brokers.",
    ),
    def(
        "sasl.oauthbearer.assertion.algorithm",
        ConfigType::String,
        "RS256",
        "Algorithm that signs assertions.",
    )
    .check(Validator::OneOfIgnoreCase(&["ES256", "RS256"]))
    .inert(reason::OAUTH),
    null("sasl.oauthbearer.assertion.claim.aud", ConfigType::String, "Audience of assertions.")
        .inert(reason::OAUTH),
    def(
        "sasl.oauthbearer.assertion.claim.exp.seconds",
        ConfigType::Int,
        "300",
        "Lifetime of assertions, in seconds.",
    )
    .between(0, 86_400)
    .low()
    .inert(reason::OAUTH),
    null("sasl.oauthbearer.assertion.claim.iss", ConfigType::String, "Issuer of assertions.")
        .inert(reason::OAUTH),
    def(
        "sasl.oauthbearer.assertion.claim.jti.include",
        ConfigType::Boolean,
        "false",
        "Whether assertions have an id.",
    )
    .inert(reason::OAUTH),
    def(
        "sasl.oauthbearer.assertion.claim.nbf.seconds",
        ConfigType::Int,
        "60",
        "How far assertions are valid in the past, in seconds.",
    )
    .between(0, 3600)
    .low()
    .inert(reason::OAUTH),
    null("sasl.oauthbearer.assertion.claim.sub", ConfigType::String, "Subject of assertions.")
        .inert(reason::OAUTH),
    null(
        "sasl.oauthbearer.assertion.file",
        ConfigType::String,
        "File with a pre-generated assertion.",
    )
    .inert(reason::OAUTH),
    null(
        "sasl.oauthbearer.assertion.private.key.file",
        ConfigType::String,
        "Key that signs assertions.",
    )
    .inert(reason::OAUTH),
    null(
        "sasl.oauthbearer.assertion.private.key.passphrase",
        ConfigType::Password,
        "Passphrase of the assertion signing key.",
    )
    .inert(reason::OAUTH),
    null("sasl.oauthbearer.assertion.template.file", ConfigType::String, "Template of assertions.")
        .inert(reason::OAUTH),
    null(
        "sasl.oauthbearer.client.credentials.client.id",
        ConfigType::String,
        "OAuth client id with which this node requests its token. Defaults to `clientId` of the \
         login module.",
    ),
    null(
        "sasl.oauthbearer.client.credentials.client.secret",
        ConfigType::Password,
        "OAuth client secret. Defaults to `clientSecret` of the login module.",
    ),
    def(
        "sasl.oauthbearer.clock.skew.seconds",
        ConfigType::Int,
        "30",
        "Clock difference that is tolerated, in seconds.",
    )
    .low(),
    def(
        "sasl.oauthbearer.allow.unverified.audience",
        ConfigType::Boolean,
        "false",
        "Whether tokens for any audience are accepted if no expected audience is set.",
    )
    .low(),
    def(
        "sasl.oauthbearer.allow.unverified.issuer",
        ConfigType::Boolean,
        "false",
        "Whether tokens of any issuer are accepted if no expected issuer is set.",
    )
    .low(),
    def("sasl.oauthbearer.expected.audience", ConfigType::List, "", "Accepted token audiences.")
        .high(),
    null("sasl.oauthbearer.expected.issuer", ConfigType::String, "Required token issuer.").high(),
    def(
        "sasl.oauthbearer.jwks.endpoint.refresh.ms",
        ConfigType::Long,
        "3600000",
        "Interval between refreshes of the keys, in ms.",
    )
    .at_least(1)
    .low(),
    def(
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
        ConfigType::Long,
        "10000",
        "Maximum backoff after a failed refresh, in ms.",
    )
    .at_least(1)
    .low(),
    def(
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
        ConfigType::Long,
        "100",
        "Initial backoff after a failed refresh, in ms.",
    )
    .at_least(1)
    .low(),
    null(
        "sasl.oauthbearer.jwks.endpoint.url",
        ConfigType::String,
        "Location of the JWKS: `file:///path`, or an `https://` URL listed in \
         `org.apache.kafka.sasl.oauthbearer.allowed.urls`.",
    ),
    def(
        "sasl.oauthbearer.jwt.retriever.class",
        ConfigType::Class,
        "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever",
        "Retriever of this node's token. All accepted values select the built-in one.",
    )
    .check(Validator::OneOf(&[
        "org.apache.kafka.common.security.oauthbearer.ClientCredentialsJwtRetriever",
        "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever",
        "org.apache.kafka.common.security.oauthbearer.FileJwtRetriever",
    ])),
    def(
        "sasl.oauthbearer.jwt.validator.class",
        ConfigType::Class,
        "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
        "JWT validator. All accepted values select the built-in one.",
    )
    .check(Validator::OneOf(&[
        "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
        "org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator",
    ])),
    null(
        "sasl.oauthbearer.scope",
        ConfigType::String,
        "Scope of this node's token requests. Defaults to `scope` of the login module.",
    ),
    def(
        "sasl.oauthbearer.scope.claim.name",
        ConfigType::String,
        "scope",
        "Claim that holds the scope. It must be well formed if it is there; ACLs decide what the \
         client may do.",
    )
    .low(),
    def(
        "sasl.oauthbearer.sub.claim.name",
        ConfigType::String,
        "sub",
        "Claim that holds the subject.",
    )
    .low(),
    null(
        "sasl.oauthbearer.token.endpoint.url",
        ConfigType::String,
        "Source of this node's token: `file:///path`, or the `https://` URL of an OAuth server \
         listed in `org.apache.kafka.sasl.oauthbearer.allowed.urls`.",
    ),
    null(
        "sasl.server.callback.handler.class",
        ConfigType::Class,
        "Handler that validates OAUTHBEARER tokens. All accepted values select the built-in one.",
    )
    .check(Validator::OneOf(TOKEN_VALIDATORS)),
    def(
        "sasl.server.max.receive.size",
        ConfigType::Int,
        "524288",
        "Maximum request size before authentication, in bytes; -1 = no separate limit.",
    ),
];
