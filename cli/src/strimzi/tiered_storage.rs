//! Converts the bucket settings of Aiven's tiered storage plugin. No I/O.

use serde_json::{Map, Value, json};

use super::object::Object;

const ROOT: &str = "/spec/kafka/tieredStorage";
const CONFIG: &str = "/spec/kafka/tieredStorage/remoteStorageManager/config";

/// The plugin's config keys for one kind of store.
struct Backend {
    scheme: &'static str,
    bucket: &'static str,
    /// Fields of `tieredStorage`, with the keys that they are taken from.
    fields: &'static [(&'static str, &'static str)],
    /// The entries of the credentials Secret.
    credentials: &'static str,
}

const BACKENDS: [Backend; 3] = [
    Backend {
        scheme: "s3",
        bucket: "storage.s3.bucket.name",
        fields: &[("endpoint", "storage.s3.endpoint.url"), ("region", "storage.s3.region")],
        credentials: "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
    },
    Backend {
        scheme: "gs",
        bucket: "storage.gcs.bucket.name",
        fields: &[("endpoint", "storage.gcs.endpoint.url")],
        credentials: "GOOGLE_SERVICE_ACCOUNT_KEY",
    },
    Backend {
        scheme: "az",
        bucket: "storage.azure.container.name",
        fields: &[
            ("account", "storage.azure.account.name"),
            ("endpoint", "storage.azure.endpoint.url"),
        ],
        credentials: "AZURE_STORAGE_ACCOUNT_KEY or AZURE_STORAGE_SAS_TOKEN",
    },
];

/// Returns `spec.tieredStorage` of the KafkaCluster `cluster`, or null if no bucket is recognized.
pub(super) fn tiered_storage(kafka: &mut Object, cluster: &str) -> Value {
    let mut config = kafka.peek(CONFIG).as_object().cloned().unwrap_or_default();
    let backend = BACKENDS.iter().find(|backend| config.contains_key(backend.bucket));
    let Some(backend) = backend else { return Value::Null };
    let Some(mut spec) = backend.take_location(&mut config, cluster) else { return Value::Null };
    kafka.take(ROOT);
    let secret = format!("{cluster}-bucket");
    let mut note = |path: &str, text: &str| kafka.note(path, &Value::Null, text);
    note(
        ROOT,
        "becomes `tieredStorage` with a new prefix in the same bucket, which also gets backups. \
         Barnabas cannot read the plugin's objects: copy those records from the running cluster",
    );
    let keys = backend.credentials;
    note(ROOT, &format!("create the Secret {secret} with {keys}, or set `workloadIdentity`"));
    config.remove("storage.backend.class");
    if config.keys().any(|key| key.starts_with("encryption.")) {
        note(ROOT, "brokers do not encrypt records: enable the bucket's server-side encryption");
    }
    if !config.is_empty() {
        // The values may be credentials.
        let names: Vec<&str> = config.keys().map(String::as_str).collect();
        note(CONFIG, &format!("left out: {}", names.join(", ")));
    }
    spec["credentialsSecretName"] = json!(secret);
    spec
}

/// Drops `remote.storage.enable`, which a cluster without a bucket rejects.
pub(super) fn disable_tiering(topic: &mut Object) {
    let path = "/spec/config/remote.storage.enable";
    if topic.take_string(path).is_some_and(|it| it.trim().eq_ignore_ascii_case("true")) {
        let text = "left out: the KafkaCluster has no `tieredStorage`, so its volumes must hold \
                    the topic's whole retention";
        topic.note(path, &Value::Null, text);
    }
}

impl Backend {
    /// Returns `None` unless all values are valid. Without its endpoint, for example, a bucket name
    /// would refer to another store.
    fn take_location(&self, config: &mut Map<String, Value>, cluster: &str) -> Option<Value> {
        let bucket = literal("bucket", &config.remove(self.bucket)?)?;
        let mut spec = json!({"url": format!("{}://{bucket}/barnabas/{cluster}", self.scheme)});
        for (field, key) in self.fields {
            if let Some(value) = config.remove(*key) {
                spec[*field] = json!(literal(field, &value)?);
            }
        }
        (self.scheme != "az" || spec["account"].is_string()).then_some(spec)
    }
}

/// Rejects config provider references, and URLs with credentials or a query.
fn literal(field: &str, value: &Value) -> Option<String> {
    let text = value.as_str()?.trim();
    let (name, symbols) = match field {
        "endpoint" => {
            (text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"))?, "-._/:[]")
        }
        "bucket" => (text, "-._"),
        _ => (text, "-_"),
    };
    let is_literal = name.chars().all(|it| it.is_ascii_alphanumeric() || symbols.contains(it));
    (is_literal && !name.is_empty()).then(|| text.to_owned())
}
