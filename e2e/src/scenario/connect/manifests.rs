//! The files in `examples/`, and manifests of connectors.

use std::fs;
use std::path::PathBuf;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, repository};
use serde_json::{Value, json};

const STRING_CONVERTER: &str = "org.apache.kafka.connect.storage.StringConverter";

/// The path of a file in `examples/`.
pub(super) fn example_path(name: &str) -> PathBuf {
    repository().join("examples").join(name)
}

/// The content of a file in `examples/`.
pub(super) fn example(name: &str) -> Result<String> {
    fs::read_to_string(example_path(name)).context(name)
}

/// Like [`example`], with `from` replaced. Fails if the file does not contain it.
pub(super) fn example_with(name: &str, from: &str, to: &str) -> Result<String> {
    let text = example(name)?;
    ensure!(text.contains(from), "examples/{name} no longer contains {from:?}");
    Ok(text.replace(from, to))
}

/// A resource of the operator's API group.
pub(super) fn resource(kind: &str, name: &str, spec: &Value) -> Value {
    json!({
        "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": kind,
        "metadata": {"name": name}, "spec": spec,
    })
}

/// A connector on the KafkaConnect `cdc` that appends the values of `topic` to `file`.
pub(super) fn file_sink(name: &str, topic: &str, file: &str) -> Value {
    let config = json!({"topics": topic, "file": file, "value.converter": STRING_CONVERTER});
    file_connector(name, "FileStreamSinkConnector", &config)
}

/// A connector on the KafkaConnect `cdc` that writes the lines of `file` to `topic`.
pub(super) fn file_source(name: &str, topic: &str, file: &str) -> Value {
    file_connector(name, "FileStreamSourceConnector", &json!({"topic": topic, "file": file}))
}

fn file_connector(name: &str, class: &str, config: &Value) -> Value {
    let class = format!("org.apache.kafka.connect.file.{class}");
    let spec = json!({"connectRef": {"name": "cdc"}, "class": class, "config": config});
    resource("KafkaConnector", name, &spec)
}
