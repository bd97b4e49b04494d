//! The workers' configuration files. No I/O.

use std::collections::BTreeMap;

use barnabas_crds::KafkaConnectSpec;
use barnabas_crds::connect::{ConnectNames, ConnectStorage, LogLevel, REST_PORT, config_text};

use crate::condition::Health;
use crate::connect::registry::{is_registry, needs_registry};
use crate::connect::runtime::{ClientProperties, PROVIDER, VALUES_MOUNT};
use crate::java;
use crate::reason::Reason;
use crate::tenant::name_list;

/// The directory of the Secret with the configuration files.
pub(super) const CONFIG_MOUNT: &str = "/mnt/config";
/// The directory with the file `name`, which holds the pod's name.
pub(super) const POD_MOUNT: &str = "/mnt/pod";
/// The directory with one subdirectory per plugin.
pub(super) const PLUGINS_MOUNT: &str = "/mnt/plugins";
pub(super) const KEY_STORE: &str = "keystore.p12";
pub(super) const TRUST_STORE: &str = "truststore.p12";
/// The stores are in the same Secret as the file with their password, so it protects nothing.
pub(super) const STORE_PASSWORD: &str = "connect";

const CLIENT_PREFIXES: [&str; 4] = ["", "producer.", "consumer.", "admin."];
/// Client configs that `spec.config` may not set, with or without a client's prefix.
const MANAGED_CLIENT: [&str; 7] =
    ["bootstrap.", "security.", "ssl.", "sasl.", "group.id", "config.providers", "listeners"];
/// Worker configs that `spec.config` may not set.
const MANAGED_WORKER: [&str; 6] = [
    "config.storage.topic",
    "offset.storage.topic",
    "status.storage.topic",
    "rest.",
    "plugin.path",
    "connector.client.config.override.",
];
/// The client configs that a connector may override. None changes an address or an identity.
const OVERRIDES: &str = "acks,auto.offset.reset,batch.size,buffer.memory,client.id,client.rack,\
    compression.type,delivery.timeout.ms,enable.idempotence,fetch.max.bytes,fetch.max.wait.ms,\
    fetch.min.bytes,group.id,group.protocol,heartbeat.interval.ms,isolation.level,linger.ms,\
    max.block.ms,max.in.flight.requests.per.connection,max.partition.fetch.bytes,\
    max.poll.interval.ms,max.poll.records,max.request.size,metadata.max.age.ms,\
    partition.assignment.strategy,partitioner.ignore.keys,receive.buffer.bytes,request.timeout.ms,\
    retries,retry.backoff.ms,send.buffer.bytes,session.timeout.ms,transaction.timeout.ms";

type Properties = BTreeMap<String, String>;

/// The defaults with `spec.config` applied.
pub(super) fn user_settings(spec: &KafkaConnectSpec) -> Result<Properties, Health> {
    let invalid = |names: String, advice: &str| {
        Err(Health::stalled(Reason::InvalidConfig, format!("config has {names}: {advice}")))
    };
    if let Some(names) = name_list(spec.config.keys().filter(|name| is_managed(name))) {
        return invalid(names, "the operator sets these, so remove them");
    }
    let is_plain = |value| config_text(value).is_some_and(|text| !text.contains("${"));
    let not_plain = spec.config.iter().filter(|(_, value)| !is_plain(value));
    if let Some(names) = name_list(not_plain.map(|(name, _)| name)) {
        let advice = "use a string, number or boolean without ${...} references. Secrets can be \
                      referenced in the config of a KafkaConnector";
        return invalid(names, advice);
    }
    // Scanning for plugins without service manifests adds many seconds to each start.
    let has_plugins = !spec.plugins.is_empty() || spec.image.is_some();
    let mut settings = owned([
        ("key.converter", "org.apache.kafka.connect.json.JsonConverter"),
        ("value.converter", "org.apache.kafka.connect.json.JsonConverter"),
        ("exactly.once.source.support", "enabled"),
        ("consumer.isolation.level", "read_committed"),
        // Connect waits out this delay even if the worker returns, with its tasks down.
        ("scheduled.rebalance.max.delay.ms", "0"),
        ("plugin.discovery", if has_plugins { "hybrid_warn" } else { "service_load" }),
        ("config.storage.replication.factor", "-1"),
        ("offset.storage.replication.factor", "-1"),
        ("status.storage.replication.factor", "-1"),
    ]);
    settings.extend(spec.config.iter().filter_map(|(it, v)| Some((it.clone(), config_text(v)?))));
    Ok(settings)
}

fn is_managed(name: &str) -> bool {
    let starts_with = |name: &str, all: &[&str]| all.iter().any(|it| name.starts_with(it));
    let mut unprefixed = CLIENT_PREFIXES.iter().filter_map(|prefix| name.strip_prefix(prefix));
    starts_with(name, &MANAGED_WORKER) || unprefixed.any(|name| starts_with(name, &MANAGED_CLIENT))
}

/// `worker.properties`, which has the workers' credentials.
pub(super) fn worker(
    mut settings: Properties,
    names: &ConnectNames,
    storage: &ConnectStorage,
    client: &ClientProperties,
) -> String {
    let (registry, kafka): (Vec<_>, Vec<_>) = client.iter().partition(|(it, _)| is_registry(it));
    for converter in ["key.converter", "value.converter"] {
        if needs_registry(&settings, converter) {
            let prefixed =
                registry.iter().map(|(it, v)| (format!("{converter}.{it}"), (*v).clone()));
            settings.extend(prefixed);
        }
    }
    for prefix in CLIENT_PREFIXES {
        settings
            .extend(kafka.iter().map(|(it, value)| (format!("{prefix}{it}"), (*value).clone())));
    }
    let host = format!("${{{PROVIDER}:{POD_MOUNT}:name}}.{}", names.worker_domain());
    settings.extend(owned([
        ("group.id", &storage.group_id),
        ("config.storage.topic", &storage.config_topic),
        ("offset.storage.topic", &storage.offset_topic),
        ("status.storage.topic", &storage.status_topic),
        ("plugin.path", PLUGINS_MOUNT),
        ("connector.client.config.override.policy", "Allowlist"),
        ("connector.client.config.override.allowlist", OVERRIDES),
        ("config.providers", PROVIDER),
        (
            &format!("config.providers.{PROVIDER}.class"),
            "org.apache.kafka.common.config.provider.DirectoryConfigProvider",
        ),
        (
            &format!("config.providers.{PROVIDER}.param.allowed.paths"),
            &format!("{VALUES_MOUNT},{POD_MOUNT}"),
        ),
        ("listeners", &format!("https://:{REST_PORT}")),
        ("rest.advertised.listener", "https"),
        ("rest.advertised.host.name", &host),
        ("listeners.https.ssl.client.auth", "required"),
        ("listeners.https.ssl.keystore.type", "PKCS12"),
        ("listeners.https.ssl.keystore.location", &format!("{CONFIG_MOUNT}/{KEY_STORE}")),
        ("listeners.https.ssl.keystore.password", STORE_PASSWORD),
        ("listeners.https.ssl.truststore.type", "PKCS12"),
        ("listeners.https.ssl.truststore.location", &format!("{CONFIG_MOUNT}/{TRUST_STORE}")),
        ("listeners.https.ssl.truststore.password", STORE_PASSWORD),
    ]));
    java::properties(&settings)
}

/// `log4j2.properties`.
pub(super) fn logging(level: LogLevel) -> String {
    let (root, quiet, requests) = match level {
        LogLevel::Error => ("ERROR", "ERROR", "ERROR"),
        LogLevel::Warn => ("WARN", "WARN", "WARN"),
        LogLevel::Info => ("INFO", "WARN", "WARN"),
        LogLevel::Debug => ("DEBUG", "WARN", "INFO"),
    };
    let mut settings = owned([
        ("appender.out.type", "Console"),
        ("appender.out.name", "out"),
        ("appender.out.layout.type", "PatternLayout"),
        ("appender.out.layout.pattern", "%d{ISO8601} %p %X{connector.context}%m (%c{1})%n"),
        ("rootLogger.level", root),
        ("rootLogger.appenderRef.out.ref", "out"),
    ]);
    for (id, name, level) in [
        // `AbstractConfig` would log resolved secrets in configs that are not typed as passwords.
        ("common", "org.apache.kafka.common", quiet),
        ("clients", "org.apache.kafka.clients", quiet),
        ("jetty", "org.eclipse.jetty", quiet),
        ("requests", "org.apache.kafka.connect.runtime.rest.RestServer", requests),
    ] {
        settings.insert(format!("logger.{id}.name"), name.to_owned());
        settings.insert(format!("logger.{id}.level"), level.to_owned());
    }
    java::properties(&settings)
}

fn owned<const N: usize>(pairs: [(&str, &str); N]) -> Properties {
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).into()
}

#[cfg(test)]
mod tests;
