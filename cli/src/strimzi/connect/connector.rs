//! Converts a Strimzi KafkaConnector. No I/O.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::providers::Providers;
use super::values::ValueConverter;
use super::workers::is_connection_config;
use super::{entry_path, take_config};
use crate::strimzi::metadata::text;
use crate::strimzi::object::{Object, put};

/// Maximum length of a KafkaConnector name.
const NAME_MAX: usize = 128;
const TASKS_MAX: i64 = 1000;
const CONFIG: &str = "/spec/config";
const GROUP: &str = "consumer.override.group.id";

/// Builds the KafkaConnector spec and adds the Secrets that it references to `secrets`, or explains
/// why the connector is skipped.
pub(super) fn spec(
    connector: &mut Object,
    connect: &str,
    providers: &Providers,
    secrets: &mut BTreeSet<String>,
) -> Result<Value, &'static str> {
    if connector.name.len() > NAME_MAX {
        return Err("left out: its name exceeds 128 characters. Rename it in the input, and set \
                    the offsets of the renamed connector before it starts");
    }
    let class = connector.take_string("/spec/class").filter(|class| !class.is_empty());
    let class = class.ok_or("left out: set `class` in the input")?;
    let mut spec = json!({"connectRef": {"name": connect}, "class": class});
    put(&mut spec, "tasks", tasks(connector, "/spec"));
    put(&mut spec, "state", json!(state(connector, "/spec")));
    // Strimzi restarts a connector only if `autoRestart` is present.
    let is_present = connector.has("/spec/autoRestart");
    let restarts = connector.take("/spec/autoRestart/enabled") != false && is_present;
    spec["autoRestart"] = json!(restarts);
    let mut given = take_config(connector, CONFIG);
    if let Some(version) = connector.take_string("/spec/version") {
        given.insert("connector.plugin.version".to_owned(), json!(version));
    }
    if is_sink(&class, &given) {
        given.entry(GROUP).or_insert_with(|| json!(format!("connect-{}", connector.name)));
        connector.note_resource(
            "a mirror gives records new offsets. If this sink stores offsets outside Kafka or \
             names objects by offset, as the Snowflake, Iceberg and S3 sinks do, it can skip \
             records or overwrite objects: let it catch up, then give it a new destination or \
             reset that state",
        );
    }
    let mut converter = ValueConverter::new(providers, &connector.name, secrets);
    put(&mut spec, "config", config(connector, CONFIG, given, &mut converter));
    Ok(spec)
}

/// Takes `tasksMax` of the connector at `at`, or else the config `tasks.max`.
pub(super) fn tasks(object: &mut Object, at: &str) -> Value {
    let tasks = object.take_clamped_int(&format!("{at}/tasksMax"), 1, TASKS_MAX);
    let configured = text(object.peek(&format!("{at}/config/tasks.max")));
    match configured.and_then(|text| text.trim().parse::<i64>().ok()) {
        Some(configured) if tasks.is_null() => json!(configured.clamp(1, TASKS_MAX)),
        _ => tasks,
    }
}

/// Takes the state of the connector at `at`. Returns `None` for the default, `running`.
pub(super) fn state(object: &mut Object, at: &str) -> Option<&'static str> {
    let is_paused = object.take(&format!("{at}/pause")) == true;
    let path = format!("{at}/state");
    match object.take_string(&path).map(|state| state.to_ascii_lowercase()).as_deref() {
        None => is_paused.then_some("paused"),
        Some("running") => None,
        Some("paused") => Some("paused"),
        Some("stopped") => Some("stopped"),
        Some(_) => {
            object.note(&path, &Value::Null, "is unknown and becomes stopped: set `state`");
            Some("stopped")
        }
    }
}

/// Converts the connector configs that were taken from `path`. Returns null if none remains.
pub(super) fn config(
    object: &mut Object,
    path: &str,
    given: Map<String, Value>,
    converter: &mut ValueConverter<'_>,
) -> Value {
    let mut config = Value::Null;
    for (name, value) in given {
        let path = entry_path(path, &name);
        if ["name", "connector.class", "tasks.max"].contains(&name.as_str()) {
            let text = "left out: the operator sets it from the name, the class and `tasks`";
            object.note(&path, &Value::Null, text);
            continue;
        }
        let clients = ["producer.override.", "consumer.override.", "admin.override."];
        if clients.iter().filter_map(|it| name.strip_prefix(it)).any(is_connection_config) {
            // Without the override, the connector would use another cluster or principal.
            let text = "is kept, but the workers reject it: remove it to use their connection, \
                        or move the connector to a KafkaConnect of the other cluster";
            object.note(&path, &Value::Null, text);
        } else if name.ends_with("bootstrap.servers") {
            let text = "is kept: to use the new cluster, set it to `${cluster:bootstrap.servers}` \
                        and its security settings likewise";
            object.note(&path, &Value::Null, text);
        }
        put(&mut config, &name, converter.convert(object, &path, &name, value));
    }
    config
}

/// Every sink has `topics` or `topics.regex`, but so do some sources.
fn is_sink(class: &str, config: &Map<String, Value>) -> bool {
    let class = class.rsplit('.').next().unwrap_or(class);
    let is_source = class.contains("Source") || class.starts_with("Mirror");
    let has_topics = config.contains_key("topics") || config.contains_key("topics.regex");
    class.contains("Sink") || has_topics && !is_source
}
