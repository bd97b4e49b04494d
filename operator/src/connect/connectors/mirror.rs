//! The MirrorMaker 2 connectors and topics that a KafkaMirror requests. No I/O.

use std::collections::BTreeSet;

use barnabas_connect_client::Config;
use barnabas_crds::connect::{ConnectConfig, config_text};
use barnabas_crds::connector::TargetState;
use barnabas_crds::mirror::configs::PORTABLE;
use barnabas_crds::mirror::{MirrorSource, NameFilter, SourceAuthentication, SourceMechanism};
use barnabas_crds::{KafkaMirror, KafkaMirrorStatus};
use kube::ResourceExt;

use super::desired::{Desired, Problem, Template, find_class, user_config};
use super::findings::accepts;
use crate::condition::Health;
use crate::connect::patterns::matches_any;
use crate::connect::registry::is_registry;
use crate::connect::runtime::{Runtime, mirror_alias_prefix};
use crate::connect::topics::InternalTopic;
use crate::java::escape_jaas;
use crate::kafka::{Admin, MirrorTarget, SourceLag, is_renamed};
use crate::key::ClusterKey;
use crate::reason::Reason;
use crate::tenant::PrefixScope;

const SOURCE_CLASS: &str = "org.apache.kafka.connect.mirror.MirrorSourceConnector";
const CHECKPOINT_CLASS: &str = "org.apache.kafka.connect.mirror.MirrorCheckpointConnector";
const BYTES: &str = "org.apache.kafka.connect.converters.ByteArrayConverter";
const EXCLUDE: &str = "config.properties.exclude";
/// With any of these in `sourceConfig`, the user has chosen how topics are created.
const CREATION: [&str; 4] =
    [EXCLUDE, "config.property.filter.class", "use.defaults.from", "forwarding.admin.class"];
pub(super) const TOPICS: &str = "topics";
/// Keeps the spec's patterns in a connector whose [`TOPICS`] are exact names.
pub(super) const PATTERNS: &str = "barnabas.topics";
const TASKS: i32 = 4;
const WITHOUT_TASKS: &str = "MirrorMaker has found no topic to copy: check spec.topics, and the \
    source's address, credentials and ACLs. The workers' log shows connection errors";

/// Defaults of both connectors.
const DEFAULTS: [(&str, &str); 5] = [
    ("key.converter", BYTES),
    ("value.converter", BYTES),
    ("header.converter", BYTES),
    // Aborted records must not reach the target, where they would be visible.
    ("consumer.isolation.level", "read_committed"),
    ("heartbeats.replication.enabled", "false"),
];
const SOURCE_DEFAULTS: [(&str, &str); 8] = [
    ("replication.factor", "-1"),
    ("offset-syncs.topic.replication.factor", "-1"),
    ("refresh.topics.interval.seconds", "30"),
    // A new topic still gets the source's configs. Later syncs would remove the target's own
    // settings, such as a longer retention, and fight its KafkaTopic.
    ("sync.topic.configs.enabled", "false"),
    // KafkaUsers define the target's ACLs.
    ("sync.topic.acls.enabled", "false"),
    // By default, a missing target partition blocks a task forever while it reports RUNNING.
    ("producer.override.max.block.ms", "60000"),
    ("producer.override.max.request.size", "16777216"),
    // The consumer decompresses. Uncompressed copies would reach `retention.bytes` early.
    ("producer.override.compression.type", "lz4"),
];
const CHECKPOINT_DEFAULTS: [(&str, &str); 5] = [
    ("checkpoints.topic.replication.factor", "-1"),
    ("sync.group.offsets.enabled", "true"),
    ("sync.group.offsets.interval.seconds", "5"),
    ("emit.checkpoints.interval.seconds", "5"),
    ("refresh.groups.interval.seconds", "30"),
];

/// The source connector, and the checkpoint connector if any group is selected.
pub(super) fn connectors(mirror: &KafkaMirror, runtime: &Runtime) -> Vec<Desired> {
    let (spec, settings) = (&mirror.spec, mirror.spec.mirror_maker.clone().unwrap_or_default());
    let desired = |name| Desired { state: spec.state, ..Desired::new(mirror, name) };
    let mut source =
        Desired { without_tasks: Some(WITHOUT_TASKS), ..desired(mirror.source_connector()) };
    let mut defaults = pairs(&SOURCE_DEFAULTS);
    // Excludes all other configs: a single one that the target rejects fails the topic's creation.
    defaults.insert(EXCLUDE.to_owned(), format!(r"(?!({})\z).*", PORTABLE.map(regex).join("|")));
    let (tasks, overrides) = (settings.tasks.unwrap_or(TASKS), &settings.source_config);
    source.config = template(mirror, &source, SOURCE_CLASS, tasks, defaults, overrides, runtime);
    let groups = spec.group_filter(&runtime.storage);
    if groups.include.is_empty() {
        return vec![source];
    }
    let mut checkpoint = desired(mirror.checkpoint_connector());
    let mut defaults = pairs(&CHECKPOINT_DEFAULTS);
    defaults.extend(filter_configs("groups", &groups));
    let overrides = &settings.checkpoint_config;
    checkpoint.config =
        template(mirror, &checkpoint, CHECKPOINT_CLASS, 1, defaults, overrides, runtime);
    vec![source, checkpoint]
}

/// MirrorMaker's topics in the target, whose names it derives from the source alias.
pub(super) fn internal_topics(mirror: &KafkaMirror, runtime: &Runtime) -> [InternalTopic; 2] {
    let (alias, syncs) = (alias(mirror, runtime), PrefixScope::Topics.connect_prefix());
    let topic = |suffix: &str, topic: String| InternalTopic {
        resource: format!("{}-mirror-{suffix}", mirror.name_any()),
        topic,
        partitions: 1,
        is_reread: false,
    };
    [
        topic("syncs", format!("{syncs}{alias}.internal")),
        topic("checkpoints", format!("{alias}.checkpoints.internal")),
    ]
}

/// The target of a mirror. The operator creates only topics that the workers could create too.
pub(super) fn target(
    mirror: &KafkaMirror,
    status: &KafkaMirrorStatus,
    runtime: &Runtime,
    admin: Admin,
    previous: Option<&SourceLag>,
) -> MirrorTarget {
    let config = mirror.spec.mirror_maker.clone().unwrap_or_default().source_config;
    let replicas = config.get("replication.factor").and_then(config_text);
    let (filter, scope) = (mirror.spec.topic_filter(&runtime.storage), runtime.scope.clone());
    let access = runtime.connect.spec.access.as_ref().map(|it| it.topics.clone());
    let creates = mirror.spec.state == TargetState::Running
        && !CREATION.into_iter().any(|name| config.contains_key(name))
        && scope.allows(|it| it.tenant.spec.connect.is_some() && !it.has_rules_for_topics());
    MirrorTarget {
        admin,
        filter,
        may_compare: Box::new(move |name: &str| {
            !is_renamed(name) && scope.allows(|grant| grant.allows_topic(name))
        }),
        may_create: Box::new(move |name: &str| {
            creates && access.as_ref().is_none_or(|topics| matches_any(topics, name))
        }),
        reference_topic: runtime.storage.status_topic.clone(),
        replicas: replicas.and_then(|text| text.trim().parse().ok()).unwrap_or(-1),
        known_ids: (!accepts(mirror, Reason::TargetRecreated))
            .then(|| status.target_topic_ids.clone()),
        is_resuming: false,
        unread_before: previous.map_or_default(|it| it.unread.clone()),
        has_discovery: false,
        managed: BTreeSet::new(),
        repairs: !accepts(mirror, Reason::ConfigsNotCopied),
    }
}

/// Whether a connector's config has the spec's source address.
pub(super) fn has_address(mirror: &KafkaMirror, live: &Config) -> bool {
    live.get("source.cluster.bootstrap.servers") == Some(&mirror.spec.source.bootstrap_servers)
}

/// Whether a connector's config has another source, or selects other topics, than the spec.
pub(super) fn is_outdated(mirror: &KafkaMirror, live: &Config, runtime: &Runtime) -> bool {
    let desired = filter_configs(TOPICS, &mirror.spec.topic_filter(&runtime.storage));
    let found = |name: &str| live.get(PATTERNS).filter(|_| name == TOPICS).or(live.get(name));
    !has_address(mirror, live) || desired.iter().any(|(name, value)| found(name) != Some(value))
}

fn alias(mirror: &KafkaMirror, runtime: &Runtime) -> String {
    mirror_alias_prefix(&runtime.storage) + &mirror.name_any()
}

fn template(
    mirror: &KafkaMirror,
    desired: &Desired,
    class: &str,
    tasks: i32,
    mut config: Config,
    overrides: &ConnectConfig,
    runtime: &Runtime,
) -> Result<Template, Problem> {
    config.extend(pairs(&DEFAULTS));
    config.extend(user_config(overrides, managed_by)?);
    check_address(&mirror.spec.source.bootstrap_servers, runtime)?;
    find_class(class, runtime)?;
    config.extend(filter_configs(TOPICS, &mirror.spec.topic_filter(&runtime.storage)));
    config.extend(pairs(&[
        ("source.cluster.alias", &alias(mirror, runtime)),
        ("target.cluster.alias", "target"),
        ("replication.policy.class", "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"),
        // Keeps the source read-only.
        ("offset-syncs.topic.location", "target"),
    ]));
    let source = source_properties(&mirror.spec.source).into_iter();
    config.extend(source.map(|(name, value)| (format!("source.cluster.{name}"), value)));
    let target = runtime.client.keys().filter(|name| !is_registry(name));
    config.extend(target.map(|it| (format!("target.cluster.{it}"), format!("${{cluster:{it}}}"))));
    desired.template(config, class, tasks, runtime)
}

/// Rejects a source address that names the target, before any record is copied. The guard finds
/// other addresses of the target only once it is measured.
fn check_address(servers: &str, runtime: &Runtime) -> Result<(), Health> {
    let ClusterKey { namespace, cluster } = &runtime.cluster;
    let is_local = runtime.connect.metadata.namespace.as_ref() == Some(namespace);
    let own = runtime.client.get("bootstrap.servers").map_or("", String::as_str);
    let services = ["bootstrap", "brokers"].map(|suffix| format!("{cluster}-{suffix}"));
    let is_target = |address: &&str| {
        let host = address.rsplit_once(':').map_or(*address, |(host, _)| host).to_lowercase();
        let host = host.split_once(".svc").map_or(&*host, |(short, _)| short);
        let is_service = |name: &String| {
            is_local && host == name
                || format!(".{host}").ends_with(&format!(".{name}.{namespace}"))
        };
        own.split(',').any(|it| it == *address) || services.iter().any(is_service)
    };
    let Some(address) = servers.split(',').map(str::trim).find(is_target) else { return Ok(()) };
    let message = format!(
        "{address} is the mirror's target, so records would be copied in a loop: correct \
         source.bootstrapServers"
    );
    Err(Health::stalled(Reason::SourceIsTarget, message))
}

fn managed_by(name: &str) -> Option<&'static str> {
    let is_any = |prefixes: &[&str]| prefixes.iter().any(|prefix| name.starts_with(prefix));
    if is_any(&[TOPICS, PATTERNS, "topic.filter.", "groups", "group.filter."]) {
        return Some("spec.topics and spec.groups");
    }
    let is_connection = |it: &str| ["bootstrap", "security", "sasl", "ssl"].contains(&it);
    if name.starts_with("source.cluster.") || name.split('.').any(is_connection) {
        return Some("spec.source");
    }
    let is_fixed =
        is_any(&["target.cluster.", "replication.policy.", "offset-syncs.topic.location"]);
    is_fixed.then_some("spec.connectRef and spec.engine")
}

/// The client properties for the source, with references to its Secrets.
fn source_properties(source: &MirrorSource) -> Config {
    let mut properties = pairs(&[
        ("bootstrap.servers", &source.bootstrap_servers),
        ("security.protocol", source.security_protocol()),
    ]);
    if let Some(ca) = source.tls.as_ref().and_then(|tls| tls.ca.as_ref()) {
        let certificates = format!("${{secret:{}:{}}}", ca.secret_name, ca.key);
        properties.extend(pairs(&[
            ("ssl.truststore.type", "PEM"),
            ("ssl.truststore.certificates", &certificates),
        ]));
    }
    let Some(login) = &source.authentication else { return properties };
    let reference = |form: &str, key: &str| format!("${{{form}:{}:{key}}}", login.secret_name);
    let Some(mechanism) = login.type_.sasl() else {
        properties.extend(pairs(&[
            ("ssl.keystore.type", "PEM"),
            (
                "ssl.keystore.certificate.chain",
                &reference("secret", login.effective_certificate_key()),
            ),
            ("ssl.keystore.key", &reference("secret", login.effective_private_key_key())),
        ]));
        return properties;
    };
    let is_plain = login.type_ == SourceMechanism::Plain;
    let module = if is_plain { "plain.PlainLoginModule" } else { "scram.ScramLoginModule" };
    let from_secret = || reference("secretJaas", SourceAuthentication::USERNAME_KEY);
    let jaas = format!(
        "org.apache.kafka.common.security.{module} required username=\"{}\" password=\"{}\";",
        login.username.as_deref().map_or_else(from_secret, escape_jaas),
        reference("secretJaas", login.effective_password_key())
    );
    properties.extend(pairs(&[("sasl.mechanism", mechanism), ("sasl.jaas.config", &jaas)]));
    properties
}

fn filter_configs(name: &str, filter: &NameFilter) -> Config {
    let list = |all: &[String]| all.iter().map(|it| regex(it)).collect::<Vec<_>>().join(",");
    pairs(&[(name, &list(&filter.include)), (&format!("{name}.exclude"), &list(&filter.exclude))])
}

/// Translates a pattern to a Java regular expression that survives a comma-separated list.
pub(super) fn regex(pattern: &str) -> String {
    let translate = |character: char| match character {
        '*' => ".*".to_owned(),
        '.' => r"\.".to_owned(),
        'a'..='z' | 'A'..='Z' | '0'..='9' | '-' | '_' => character.to_string(),
        _ => format!(r"\x{{{:x}}}", u32::from(character)),
    };
    pattern.chars().map(translate).collect()
}

fn pairs(pairs: &[(&str, &str)]) -> Config {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_everything_but_the_wildcard() {
        assert_eq!(regex("shop.a-b_*"), r"shop\.a-b_.*");
        assert_eq!(regex("a, |${ü"), r"a\x{2c}\x{20}\x{7c}\x{24}\x{7b}\x{fc}");
    }
}
