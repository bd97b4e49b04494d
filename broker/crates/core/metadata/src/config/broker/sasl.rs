//! SASL.

use crate::config::define::{def, null, reason};
use crate::config::{ConfigDef, ConfigType, Validator};

/// What Apache Kafka calls the part that checks tokens, now and in versions 3.
const TOKEN_VALIDATORS: &[&str] = &[
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
];

/// What Apache Kafka calls the part that gets the token of a node, now and in versions 3.
const TOKEN_RETRIEVERS: &[&str] = &[
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
];

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    null(
        "barnabas.sasl.oauthbearer.jwks.endpoint.token.file",
        ConfigType::String,
        "File with a token that the endpoint of `sasl.oauthbearer.jwks.endpoint.url` wants to see, \
         as Kubernetes does. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "org.apache.kafka.sasl.oauthbearer.allowed.urls",
        ConfigType::List,
        "",
        "Addresses that `sasl.oauthbearer.jwks.endpoint.url` and \
         `sasl.oauthbearer.token.endpoint.url` may have, beside files. In Apache Kafka it is a \
         system property of the JVM.",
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
        "Login module, as `listener.name.<listener>.<mechanism>.sasl.jaas.config`: the users of \
         PLAIN, and the name and password that this node has at others. Without the prefix it is \
         ignored.",
    ),
    def("sasl.kerberos.kinit.cmd", ConfigType::String, "/usr/bin/kinit", "Path of kinit.")
        .per_broker()
        .inert(reason::KERBEROS),
    def(
        "sasl.kerberos.min.time.before.relogin",
        ConfigType::Long,
        "60000",
        "Shortest time between two logins, ms.",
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
        "Random part of the renewal time.",
    )
    .per_broker()
    .inert(reason::KERBEROS),
    def(
        "sasl.kerberos.ticket.renew.window.factor",
        ConfigType::Double,
        "0.8",
        "Share of a ticket's life after which it is renewed.",
    )
    .per_broker()
    .inert(reason::KERBEROS),
    null(
        "sasl.login.callback.handler.class",
        ConfigType::Class,
        "Who gets the token of this node: the node itself, whichever of these is set.",
    )
    .check(Validator::OneOf(TOKEN_RETRIEVERS)),
    null("sasl.login.class", ConfigType::Class, "Java class of the login.")
        .default_only(reason::JVM),
    null(
        "sasl.login.connect.timeout.ms",
        ConfigType::Int,
        "Longest wait for a connection to the OAuth server, ms.",
    )
    .low()
    .inert(reason::TOKENS),
    null(
        "sasl.login.read.timeout.ms",
        ConfigType::Int,
        "Longest wait for an answer of the OAuth server, ms.",
    )
    .low()
    .inert(reason::TOKENS),
    def(
        "sasl.login.refresh.buffer.seconds",
        ConfigType::Short,
        "300",
        "Time before expiry that a token is refreshed, s.",
    )
    .per_broker()
    .inert(reason::TOKENS),
    def(
        "sasl.login.refresh.min.period.seconds",
        ConfigType::Short,
        "60",
        "Shortest time between two refreshes, s.",
    )
    .per_broker()
    .inert(reason::TOKENS),
    def(
        "sasl.login.refresh.window.factor",
        ConfigType::Double,
        "0.8",
        "Share of a token's life after which it is refreshed.",
    )
    .per_broker()
    .inert(reason::TOKENS),
    def(
        "sasl.login.refresh.window.jitter",
        ConfigType::Double,
        "0.05",
        "Random part of the refresh time.",
    )
    .per_broker()
    .inert(reason::TOKENS),
    def(
        "sasl.login.retry.backoff.max.ms",
        ConfigType::Long,
        "10000",
        "Longest pause between two requests for a token, ms.",
    )
    .low(),
    def(
        "sasl.login.retry.backoff.ms",
        ConfigType::Long,
        "100",
        "Pause after a request for a token that failed, ms. It doubles with each further one.",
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
        "Life of assertions, s.",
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
        "How far assertions are valid in the past, s.",
    )
    .between(0, 3600)
    .low()
    .inert(reason::OAUTH),
    null("sasl.oauthbearer.assertion.claim.sub", ConfigType::String, "Subject of assertions.")
        .inert(reason::OAUTH),
    null("sasl.oauthbearer.assertion.file", ConfigType::String, "File with a ready assertion.")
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
        "Passphrase of that key.",
    )
    .inert(reason::OAUTH),
    null("sasl.oauthbearer.assertion.template.file", ConfigType::String, "Template of assertions.")
        .inert(reason::OAUTH),
    null(
        "sasl.oauthbearer.client.credentials.client.id",
        ConfigType::String,
        "Client id with which this node asks an OAuth server for its token. Without it, `clientId` \
         of the login module counts.",
    ),
    null(
        "sasl.oauthbearer.client.credentials.client.secret",
        ConfigType::Password,
        "The secret of that client. Without it, `clientSecret` of the login module counts.",
    ),
    def(
        "sasl.oauthbearer.clock.skew.seconds",
        ConfigType::Int,
        "30",
        "Clock difference that is tolerated, s.",
    )
    .low(),
    def(
        "sasl.oauthbearer.expected.audience",
        ConfigType::List,
        "",
        "Audiences that a token may name.",
    )
    .high(),
    null("sasl.oauthbearer.expected.issuer", ConfigType::String, "Issuer that a token must name.")
        .high(),
    def(
        "sasl.oauthbearer.jwks.endpoint.refresh.ms",
        ConfigType::Long,
        "3600000",
        "Time between two refreshes of the keys, ms.",
    )
    .at_least(1)
    .low(),
    def(
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
        ConfigType::Long,
        "10000",
        "Longest pause after a failed refresh, ms.",
    )
    .at_least(1)
    .low(),
    def(
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
        ConfigType::Long,
        "100",
        "First pause after a failed refresh, ms.",
    )
    .at_least(1)
    .low(),
    null(
        "sasl.oauthbearer.jwks.endpoint.url",
        ConfigType::String,
        "Where the keys are that sign tokens: `file:///path`, or an `https://` address among \
         `org.apache.kafka.sasl.oauthbearer.allowed.urls`.",
    ),
    def(
        "sasl.oauthbearer.jwt.retriever.class",
        ConfigType::Class,
        "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever",
        "Who gets the token of this node: the node itself, whichever of these is set.",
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
        "Who checks tokens: the broker itself, whichever of these is set.",
    )
    .check(Validator::OneOf(&[
        "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
        "org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator",
    ])),
    null(
        "sasl.oauthbearer.scope",
        ConfigType::String,
        "What this node asks an OAuth server for. Without it, `scope` of the login module counts.",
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
        "Where the token is from that this node shows to others: `file:///path`, or the `https://` \
         address of an OAuth server, among `org.apache.kafka.sasl.oauthbearer.allowed.urls`.",
    ),
    null(
        "sasl.server.callback.handler.class",
        ConfigType::Class,
        "Who checks tokens of OAUTHBEARER: the broker itself, whichever of these is set.",
    )
    .check(Validator::OneOf(TOKEN_VALIDATORS)),
    def(
        "sasl.server.max.receive.size",
        ConfigType::Int,
        "524288",
        "Largest request of a client that has not authenticated, bytes; -1 = no limit of its own.",
    ),
];
