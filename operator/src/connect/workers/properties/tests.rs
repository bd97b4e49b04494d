use serde_json::{Value, json};

use super::*;
use crate::connect::testing::{connect, names, storage};

fn parsed(config: &Value) -> Result<Properties, Health> {
    let client = owned([
        ("sasl.jaas.config", "jaas"),
        ("schema.registry.url", "https://registry"),
        ("basic.auth.user.info", "a:b"),
    ]);
    let settings = user_settings(&connect(&json!({"config": config})).spec)?;
    let text = worker(settings, &names(), &storage(), &client);
    assert!(text.is_ascii());
    Ok(barnabas_properties::parse(&text)
        .unwrap()
        .into_iter()
        .map(|it| (it.name, it.value))
        .collect())
}

#[test]
fn keeps_user_text_as_text() {
    let (name, value) = ("#a b=c:\nlisteners", " ü😀\\\r\nlisteners=http://:1\\");
    let properties = parsed(&json!({name: value, "enabled": true, "ratio": 0.5})).unwrap();
    assert_eq!(properties[name], value);
    assert_eq!((&*properties["enabled"], &*properties["ratio"]), ("true", "0.5"));
    assert_eq!(properties["listeners"], "https://:8083");
}

#[test]
fn rejects_configs_that_change_security_or_identity() {
    for name in [
        "listeners.https.ssl.client.auth",
        "admin.listeners",
        "rest.extension.classes",
        "config.providers",
        "producer.bootstrap.servers",
        "consumer.sasl.jaas.config",
        "connector.client.config.override.policy",
        "group.id",
        "offset.storage.topic",
    ] {
        assert!(parsed(&json!({name: "x"})).unwrap_err().message.contains(name));
    }
    for value in [json!(["a"]), json!("${mounted:/mnt/values:a}")] {
        assert!(parsed(&json!({"a": value})).is_err());
    }
    assert!(parsed(&json!({"offset.storage.partitions": 3, "producer.linger.ms": 5})).is_ok());
}

#[test]
fn gives_registry_credentials_only_to_converters_of_own_registry() {
    let avro = "io.confluent.connect.avro.AvroConverter";
    let config = json!({
        "value.converter": avro, "key.converter": avro, "key.converter.schema.registry.url": "x",
    });
    let properties = parsed(&config).unwrap();
    let with_credentials = properties.iter().filter(|(_, value)| *value == "a:b");
    assert_eq!(
        Vec::from_iter(with_credentials.map(|it| it.0)),
        ["value.converter.basic.auth.user.info"]
    );
    assert_eq!(properties.values().filter(|value| *value == "jaas").count(), CLIENT_PREFIXES.len());
}
