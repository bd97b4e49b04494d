//! Converts the mirrors of a KafkaMirrorMaker2. No I/O.
//!
//! A mirror becomes a KafkaMirror only if that copies the selected topics under the same names.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::providers::Providers;
use super::values::ValueConverter;
use super::{connector, entry_path, items, patterns, source, take_config};
use crate::strimzi::metadata::text;
use crate::strimzi::names::label;
use crate::strimzi::object::{Object, put};

const NAME_MAX: usize = 63;
const SOURCE: &str = "sourceConnector";
const CHECKPOINT: &str = "checkpointConnector";
const IDENTITY_POLICIES: [&str; 2] = [
    "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
    "io.strimzi.kafka.connect.mirror.IdentityReplicationPolicy",
];
/// MirrorMaker's default exclusions that a KafkaMirror does not have.
const EXCLUDED_GROUPS: &str = "connect-.*";
/// Configs that become fields, or that equal the behavior of a KafkaMirror.
const CONVERTED: &str = "topics topics.exclude topics.blacklist groups groups.exclude \
    groups.blacklist replication.policy.class sync.group.offsets.enabled sync.topic.acls.enabled";
/// Prefixes of the other configs that the operator sets.
const MANAGED: [&str; 6] = [
    "topics",
    "topic.filter.",
    "groups",
    "group.filter.",
    "replication.policy.",
    "offset-syncs.topic.location",
];
/// The operator rejects a config whose name has one of these as a dot-separated part.
const CONNECTION_PARTS: [&str; 4] = ["bootstrap", "security", "sasl", "ssl"];
const RENAMES: &str = "its replication policy renames topics, and a KafkaMirror keeps their names. \
    Keep it on Strimzi with the new cluster as its target, or write KafkaConnectors for \
    MirrorMaker's classes. If the names may change, set `replication.policy.class` to \
    org.apache.kafka.connect.mirror.IdentityReplicationPolicy in the input";

/// The pointer to the target cluster.
pub(super) fn target_path(object: &Object) -> Option<String> {
    if object.has("/spec/target") {
        return Some("/spec/target".to_owned());
    }
    cluster_path(object, object.peek("/spec/connectCluster"))
}

/// Returns the name and the spec of each KafkaMirror, and adds their Secrets to `secrets`.
pub(super) fn specs(
    object: &mut Object,
    target: &str,
    connect: &str,
    providers: &Providers,
    secrets: &mut BTreeSet<String>,
) -> Vec<(String, Value)> {
    let mut mirrors: Vec<(String, Value)> = Vec::new();
    // Mirrors can share a source, so its fields are taken last.
    let mut sources = BTreeSet::new();
    for index in 0..object.count("/spec/mirrors") {
        let at = format!("/spec/mirrors/{index}");
        let (source, mut spec) = match selection(object, &at, target) {
            Ok(converted) => converted,
            Err(reason) => {
                object.take(&at);
                object.note(&at, &Value::Null, &format!("left out: {reason}"));
                continue;
            }
        };
        let alias = text(object.peek(&format!("{source}/alias"))).unwrap_or_default();
        let mut name = label(&format!("{connect}-{alias}"), NAME_MAX);
        while mirrors.iter().any(|(other, _)| *other == name) {
            name = label(&format!("{name}-{index}"), NAME_MAX);
        }
        for path in ["/source/tls/ca/secretName", "/source/authentication/secretName"] {
            secrets.extend(spec.pointer(path).and_then(text));
        }
        spec["connectRef"] = json!({"name": connect});
        settings(object, &at, &mut spec, &mut ValueConverter::new(providers, &name, secrets));
        let text = format!(
            "becomes the KafkaMirror {name}. Its connectors have new names and no offsets, so it \
             copies all records again: start it with empty target topics, or expect duplicates. \
             It never copies `_schemas`"
        );
        object.note(&at, &Value::Null, &text);
        sources.insert(source);
        mirrors.push((name, spec));
    }
    for index in 0..object.count("/spec/clusters") {
        let at = format!("/spec/clusters/{index}");
        if at != target && !sources.contains(&at) {
            object.take(&at);
            object.note(&at, &Value::Null, "left out: no converted mirror reads from it");
        }
    }
    for at in sources {
        source::take(object, &at);
    }
    object.take(&format!("{target}/alias"));
    object.take("/spec/connectCluster");
    mirrors
}

fn cluster_path(object: &Object, alias: &Value) -> Option<String> {
    let mut clusters = items(object.peek("/spec/clusters")).iter();
    let index = clusters.position(|cluster| alias.is_string() && cluster["alias"] == *alias)?;
    Some(format!("/spec/clusters/{index}"))
}

/// Returns the pointer to the source of the mirror at `at`, and a spec with the source, the topics
/// and the groups. Takes no field.
fn selection(object: &Object, at: &str, target: &str) -> Result<(String, Value), String> {
    let mirror = object.peek(at);
    let own_target = &mirror["targetCluster"];
    if !own_target.is_null() && own_target != object.peek(&format!("{target}/alias")) {
        return Err("its target is not `connectCluster`. Move it to another resource".to_owned());
    }
    if mirror[SOURCE].is_null() {
        return Err("a KafkaMirror always copies records. Add `sourceConnector`".to_owned());
    }
    let policy = config(mirror, SOURCE, "replication.policy.class");
    if !policy.is_some_and(|class| IDENTITY_POLICIES.contains(&class.as_str())) {
        return Err(RENAMES.to_owned());
    }
    let path = if mirror["source"].is_null() {
        cluster_path(object, &mirror["sourceCluster"])
    } else {
        Some(format!("{at}/source"))
    };
    let path = path.filter(|path| path != target).ok_or("add its source cluster to the input")?;
    let mut spec = json!({"source": source::convert(object.peek(&path), &object.namespace)?});
    let (topics, excluded) = filter(mirror, SOURCE, "topic", "")?;
    if topics.is_empty() {
        return Err("it selects no topic. Set `topicsPattern`".to_owned());
    }
    spec["topics"] = json!(topics);
    put(&mut spec, "excludeTopics", json!((!excluded.is_empty()).then_some(excluded)));
    spec["groups"] = json!([]);
    let syncs = config(mirror, CHECKPOINT, "sync.group.offsets.enabled");
    if syncs.is_some_and(|it| it.eq_ignore_ascii_case("true")) {
        let (groups, excluded) = filter(mirror, CHECKPOINT, "group", EXCLUDED_GROUPS)?;
        spec["groups"] = json!(groups);
        put(&mut spec, "excludeGroups", json!((!excluded.is_empty()).then_some(excluded)));
    }
    Ok((path, spec))
}

fn config(mirror: &Value, connector: &str, name: &str) -> Option<String> {
    text(&mirror[connector]["config"][name]).map(|text| text.trim().to_owned())
}

/// The included and the excluded patterns of `kind`, which is `topic` or `group`.
fn filter(
    mirror: &Value,
    connector: &str,
    kind: &str,
    excluded: &str,
) -> Result<(Vec<String>, Vec<String>), String> {
    let class = config(mirror, connector, &format!("{kind}.filter.class"));
    if class.is_some_and(|class| !class.starts_with("org.apache.kafka.connect.mirror.Default")) {
        return Err(format!("replace `{kind}.filter.class` with `{kind}sPattern` in the input"));
    }
    let field = |suffix: &str| text(&mirror[format!("{kind}s{suffix}")]);
    let configured = |suffix: &str| config(mirror, connector, &format!("{kind}s{suffix}"));
    let include = field("Pattern").or_else(|| configured(""));
    let exclude = field("ExcludePattern").or_else(|| field("BlacklistPattern"));
    let exclude = exclude.or_else(|| configured(".exclude")).or_else(|| configured(".blacklist"));
    let include = patterns::from_regex(include.as_deref().unwrap_or(".*"));
    include.zip(patterns::from_regex(exclude.as_deref().unwrap_or(excluded))).ok_or_else(|| {
        format!(
            "its {kind} expressions have no exact equivalent with `*`. In the input, use only \
             names, `.*`, `|` and `\\.` for a dot"
        )
    })
}

/// Takes the mirror at `at`, and sets `state` and `mirrorMaker` in `spec`.
fn settings(object: &mut Object, at: &str, spec: &mut Value, converter: &mut ValueConverter<'_>) {
    for kind in ["topics", "groups"] {
        for suffix in ["Pattern", "ExcludePattern", "BlacklistPattern"] {
            object.take(&format!("{at}/{kind}{suffix}"));
        }
    }
    object.take(&format!("{at}/sourceCluster"));
    object.take(&format!("{at}/targetCluster"));
    let (source, checkpoint) = (format!("{at}/{SOURCE}"), format!("{at}/{CHECKPOINT}"));
    let acls = config(object.peek(at), SOURCE, "sync.topic.acls.enabled");
    if !acls.is_some_and(|it| it.eq_ignore_ascii_case("false")) {
        object.note(&source, &Value::Null, "ACLs are no longer copied: declare them in KafkaUsers");
    }
    if config(object.peek(at), SOURCE, "sync.topic.configs.enabled").is_none() {
        let text = "topic configs are now copied only when a topic is created: declare later \
                    changes in KafkaTopics, or set `sync.topic.configs.enabled: true` in \
                    `mirrorMaker.sourceConfig`";
        object.note(&source, &Value::Null, text);
    }
    let state = connector::state(object, &source);
    put(spec, "state", json!(state));
    let tasks = connector::tasks(object, &source);
    let mut settings = json!({"tasks": tasks.as_i64().unwrap_or(1)});
    put(&mut settings, "sourceConfig", connector_config(object, &source, converter));
    let has_checkpoints = object.has(&checkpoint);
    let is_suspended = connector::state(object, &checkpoint).is_some() && state.is_none();
    if is_suspended || items(&spec["groups"]).is_empty() {
        spec["groups"] = json!([]);
        object.take(&checkpoint);
        if has_checkpoints {
            let text = "left out, because it synchronizes no group offsets: to get checkpoints \
                        and offsets, set `groups`";
            object.note(&checkpoint, &Value::Null, text);
        }
    } else {
        put(&mut settings, "checkpointConfig", connector_config(object, &checkpoint, converter));
    }
    spec["mirrorMaker"] = settings;
}

/// Takes the configs of the connector at `at`, without those that the operator sets.
fn connector_config(object: &mut Object, at: &str, converter: &mut ValueConverter<'_>) -> Value {
    let path = format!("{at}/config");
    let mut given = take_config(object, &path);
    given.retain(|name, _| {
        if CONVERTED.split(' ').any(|it| it == name) {
            return false;
        }
        let is_managed = name.contains(".cluster.")
            || MANAGED.iter().any(|it| name.starts_with(it))
            || name.split('.').any(|part| CONNECTION_PARTS.contains(&part));
        if is_managed {
            let text = "left out: the operator sets it from the KafkaMirror's fields";
            object.note(&entry_path(&path, name), &Value::Null, text);
        }
        !is_managed
    });
    connector::config(object, &path, given, converter)
}
