//! Converts the workers of a KafkaConnect or a KafkaMirrorMaker2. No I/O.

use barnabas_crds::connect::{LABEL, config_text};
use serde_json::{Map, Value, json};

use super::credentials::is_inline;
use super::values::NOT_SCALAR;
use super::{Surroundings, access, address, entry_path, take_config};
use crate::strimzi::metadata::text;
use crate::strimzi::names::cluster_name;
use crate::strimzi::object::{Object, put};
use crate::strimzi::pools;

/// Fields of `storage`, each with Strimzi's field, the older config, and the suffix of its default.
const STORAGE: [(&str, &str, &str, &str); 4] = [
    ("groupId", "groupId", "group.id", ""),
    ("configTopic", "configStorageTopic", "config.storage.topic", "-configs"),
    ("offsetTopic", "offsetStorageTopic", "offset.storage.topic", "-offsets"),
    ("statusTopic", "statusStorageTopic", "status.storage.topic", "-status"),
];
/// Prefixes of the other worker configs that the operator sets.
const MANAGED: [&str; 4] = ["listeners", "rest.", "admin.listeners", "plugin.path"];
const JSON: &str = "org.apache.kafka.connect.json.JsonConverter";
const BYTES: &str = "org.apache.kafka.connect.converters.ByteArrayConverter";
const POD: &str = "/spec/template/pod";
/// Strimzi's default in `v1beta2`.
const REPLICAS_DEFAULT: i64 = 3;

/// Builds the spec of the KafkaConnect `name`, without plugins and Secrets, or explains why it is
/// skipped. `at` has the connection and the worker configs.
pub(super) fn spec(
    object: &mut Object,
    at: &str,
    name: &str,
    input: &Surroundings,
) -> Result<Value, &'static str> {
    let servers = object.take_string(&format!("{at}/bootstrapServers")).unwrap_or_default();
    let cluster = address::cluster(&servers).ok_or(
        "left out: workers run only for a KafkaCluster, and `bootstrapServers` names no Strimzi \
         Service. To convert it, set NAME-kafka-bootstrap:9092 in the input",
    )?;
    let mut spec = json!({"clusterRef": cluster_ref(object, &cluster, input), "replicas": 0});
    note_name(object, name, input);
    let replicas = object.take_clamped_int("/spec/replicas", 0, 100).as_i64();
    let replicas = replicas.unwrap_or(REPLICAS_DEFAULT);
    if replicas > 0 {
        let text = format!(
            "becomes 0, so that no connector runs twice or without its offsets: stop Strimzi's \
             workers, finish copying the data, then set {replicas}"
        );
        object.note("/spec/replicas", &Value::Null, &text);
    }
    let mut given = take_config(object, &format!("{at}/config"));
    put(&mut spec, "storage", storage(object, at, &mut given)?);
    spec["config"] = config(object, &format!("{at}/config"), given);
    put(&mut spec, "access", access::convert(object, at, cluster.name, &input.users));
    put(&mut spec, "resources", pools::resources(object, "/spec/resources"));
    put(&mut spec, "imagePullSecrets", object.take(&format!("{POD}/imagePullSecrets")));
    put(&mut spec, "template", template(object, name));
    put(&mut spec, "logLevel", json!(log_level(object)));
    Ok(spec)
}

/// Whether a client config sets the address or the security of the connection.
pub(super) fn is_connection_config(name: &str) -> bool {
    ["bootstrap.servers", "security.", "ssl.", "sasl."].iter().any(|it| name.starts_with(it))
}

fn cluster_ref(
    object: &mut Object,
    cluster: &address::StrimziCluster<'_>,
    input: &Surroundings,
) -> Value {
    let name = cluster_name(cluster.name);
    let is_imported = input.clusters.iter().any(|it| it == cluster.name);
    let is_local = |it: &&str| *it == input.namespace || input.namespace.is_empty() && is_imported;
    if let Some(namespace) = cluster.namespace.filter(|it| !is_local(it)) {
        object.note_resource(&format!(
            "`clusterRef.namespace` is {namespace}, as in `bootstrapServers`: set it to the \
             namespace of the KafkaCluster {name}. Workers in another namespace need a \
             KafkaTenant that grants `connect`, and names within its prefixes"
        ));
        return json!({"name": name, "namespace": namespace});
    }
    if !is_imported {
        object.note_resource(&format!("needs the KafkaCluster {name}, which is not in the output"));
    }
    json!({"name": name})
}

fn note_name(object: &mut Object, name: &str, input: &Surroundings) {
    if name != object.name {
        object.note_resource(&format!("becomes the KafkaConnect {name}, a valid and unused name"));
    }
    let user = format!("{name}-connect");
    if input.users.iter().any(|it| it.name == user) {
        object.note_resource(&format!(
            "will not become ready (`NameTaken`), because the operator creates the KafkaUser \
             {user} for the workers: remove or rename that KafkaUser in the output"
        ));
    }
}

/// Takes the group and the internal topics. Returns null for MirrorMaker, whose old config topic
/// would start the old connectors beside the new ones.
fn storage(
    object: &mut Object,
    at: &str,
    config: &mut Map<String, Value>,
) -> Result<Value, &'static str> {
    let (mut storage, mut names) = (Value::Null, Vec::new());
    for (new, field, old, suffix) in STORAGE {
        let configured = config.remove(old).as_ref().and_then(text);
        let name = object.take_string(&format!("{at}/{field}")).or(configured);
        let name = name.unwrap_or_else(|| format!("connect-cluster{suffix}"));
        storage[new] = json!(name);
        names.push(name);
    }
    if object.kind != "KafkaConnect" {
        object.note_resource(
            "its group and internal topics are left out, because the connectors get new names: \
             the operator creates new ones",
        );
        return Ok(Value::Null);
    }
    let is_valid = |name: &String| {
        !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it))
    };
    if !names.iter().all(is_valid) {
        return Err("left out: in the input, set the group and the internal topics to literal \
                    names of letters, digits, '.', '_' and '-'");
    }
    object.note_resource(&format!(
        "keeps its offsets only if you copy the topic {} and the groups of its sink connectors to \
         the new cluster",
        storage["offsetTopic"].as_str().unwrap_or_default()
    ));
    Ok(storage)
}

/// Converts the worker configs that were taken from `path`, on top of Strimzi's defaults.
fn config(object: &mut Object, path: &str, given: Map<String, Value>) -> Value {
    let mut config = if object.kind == "KafkaConnect" {
        if !given.contains_key("consumer.isolation.level") {
            object.note_resource(
                "sink connectors now skip aborted transactions: to keep reading them, set \
                 `consumer.isolation.level: read_uncommitted` in `config`",
            );
        }
        json!({"key.converter": JSON, "value.converter": JSON})
    } else {
        json!({"key.converter": BYTES, "value.converter": BYTES, "header.converter": BYTES})
    };
    config["exactly.once.source.support"] = json!("disabled");
    for (name, value) in given {
        if name.starts_with("config.providers") {
            let text = "left out: connectors use `${secret:NAME:KEY}` and need no provider";
            object.note(&entry_path(path, "config.providers"), &Value::Null, text);
        } else if let Some(reason) = rejection(&name, &value) {
            object.note(&entry_path(path, &name), &Value::Null, reason);
        } else {
            config[name] = value;
        }
    }
    config
}

/// Explains why a worker config is left out.
fn rejection(name: &str, value: &Value) -> Option<&'static str> {
    let Some(text) = config_text(value) else { return Some(NOT_SCALAR) };
    let client = ["producer.", "consumer.", "admin."].iter().find_map(|it| name.strip_prefix(it));
    if name.starts_with("connector.client.config.override.") {
        Some(
            "left out: connectors may override tuning configs and `group.id`, but no addresses or \
             security settings. Restrict who can write KafkaConnectors if needed",
        )
    } else if is_connection_config(client.unwrap_or(name))
        || MANAGED.iter().any(|start| name.starts_with(start))
    {
        Some("left out: the operator sets it")
    } else if text.contains("${") || is_inline(name, &text) {
        Some(
            "left out: it has a reference or a credential. Set it in `config` of the connectors, \
             with `${secret:NAME:KEY}`",
        )
    } else if text.contains("io.strimzi.") {
        Some("left out: it names a class of Strimzi's image. Add a plugin with the class first")
    } else {
        None
    }
}

/// Converts the pod template, without the rules that select Strimzi's pods.
fn template(object: &mut Object, name: &str) -> Value {
    for field in ["affinity/podAffinity", "affinity/podAntiAffinity", "topologySpreadConstraints"] {
        let path = format!("{POD}/{field}");
        let rules = object.peek(&path).to_string();
        if rules.contains("strimzi.io/") || rules.contains("app.kubernetes.io/") {
            object.take(&path);
            let text = format!(
                "left out: it may select Strimzi's pods. Add it again to `template`, with \
                 {LABEL}={name} for the workers"
            );
            object.note(&path, &Value::Null, &text);
        }
    }
    let mut template = pools::template(object, POD);
    if let Some(Value::Object(affinity)) = template.get_mut("affinity") {
        affinity.retain(|_, rules| !rules.is_null());
    }
    template
}

/// Takes the level of the root logger, in the notation of Log4j 2 or Log4j 1.
fn log_level(object: &mut Object) -> Option<&'static str> {
    object.take_if("/spec/logging/type", "inline");
    let loggers = ["rootLogger.level", "connect.root.logger.level", "log4j.rootLogger"];
    loggers.into_iter().find_map(|logger| {
        let path = format!("/spec/logging/loggers/{logger}");
        let given = object.peek(&path).as_str()?.split(',').next()?.trim();
        let mut levels = ["Error", "Warn", "Info", "Debug"].into_iter();
        let level = levels.find(|level| level.eq_ignore_ascii_case(given))?;
        object.take(&path);
        Some(level)
    })
}
