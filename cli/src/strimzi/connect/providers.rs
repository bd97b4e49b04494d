//! Finds what the config provider references of a Strimzi worker stand for. No I/O.

use std::collections::BTreeMap;

use serde_json::Value;

use super::credentials::is_sensitive;
use super::items;
use crate::strimzi::object::Object;

/// Where Strimzi mounts the volumes of `externalConfiguration`.
const EXTERNAL_DIR: &str = "/opt/kafka/external-configuration";
/// Provider classes, with the aliases that Strimzi declares or that are customary.
const CLASSES: [(&str, &[&str]); 5] = [
    ("KubernetesSecretConfigProvider", &["secrets", "secret", "strimzisecrets"]),
    ("EnvVarConfigProvider", &["env", "strimzienv"]),
    ("DirectoryConfigProvider", &["directory", "dir", "strimzidir"]),
    ("FileConfigProvider", &["file", "strimzifile"]),
    ("KubernetesConfigMapConfigProvider", &["configmaps", "configmap"]),
];

/// A key of a Secret.
pub(super) struct SecretKey {
    /// `None` for the workers' namespace.
    pub namespace: Option<String>,
    pub name: String,
    pub key: String,
}

/// The meaning of a `${...}` expression.
pub(super) enum Resolved {
    Secret(SecretKey),
    /// Literal text, such as the value of an environment variable.
    Text(String),
    /// A value that is not a whole key of a Secret, such as a property in a file.
    Elsewhere,
}

/// The providers, environment variables and Secret volumes of the workers.
#[derive(Default)]
pub(super) struct Providers {
    /// Class names without their package, by alias.
    classes: BTreeMap<String, String>,
    env: Vec<Value>,
    mounts: Vec<Mount>,
}

struct Mount {
    path: String,
    sub_path: Option<String>,
    /// The `secret` of the volume.
    secret: Value,
}

impl Providers {
    /// Reads the providers from `config` below `at`. Takes no field, because plugins may also read
    /// variables and files directly.
    pub(super) fn read(object: &Object, at: &str) -> Self {
        let config = object.peek(&format!("{at}/config")).as_object().into_iter().flatten();
        let classes = config.filter_map(|(name, class)| {
            let alias = name.strip_prefix("config.providers.")?.strip_suffix(".class")?;
            Some((alias.to_owned(), class.as_str()?.trim().rsplit('.').next()?.to_owned()))
        });
        let list = |path: &str| items(object.peek(path));
        let env =
            [list("/spec/externalConfiguration/env"), list("/spec/template/connectContainer/env")];
        let external = list("/spec/externalConfiguration/volumes").iter().filter_map(|volume| {
            let path = format!("{EXTERNAL_DIR}/{}", volume["name"].as_str()?);
            Some(Mount { path, sub_path: None, secret: volume["secret"].clone() })
        });
        let volumes = list("/spec/template/pod/volumes");
        let mounts = list("/spec/template/connectContainer/volumeMounts").iter().filter_map(|it| {
            Some(Mount {
                path: it["mountPath"].as_str()?.trim_end_matches('/').to_owned(),
                sub_path: it["subPath"].as_str().map(str::to_owned),
                secret: volumes.iter().find(|volume| volume["name"] == it["name"])?["secret"]
                    .clone(),
            })
        });
        let mounts = external.chain(mounts).collect();
        Self { classes: classes.collect(), env: env.concat(), mounts }
    }

    /// Resolves the text between `${` and `}`, which is `ALIAS:[PATH:]KEY` for a reference. Returns
    /// `None` unless the provider is known.
    pub(super) fn resolve(&self, expression: &str) -> Option<Resolved> {
        let (alias, rest) = expression.split_once(':')?;
        let (path, key) = rest.split_once(':').unwrap_or(("", rest));
        let customary = CLASSES.iter().find(|(_, aliases)| aliases.contains(&alias));
        let class = self.classes.get(alias).map(String::as_str);
        let secret = match class.or(customary.map(|(class, _)| *class))? {
            "KubernetesSecretConfigProvider" => match path.split_once('/') {
                Some((namespace, name)) => secret_key(Some(namespace), name, key),
                None => secret_key(None, path, key),
            },
            "DirectoryConfigProvider" => {
                self.file(&format!("{}/{key}", path.trim_end_matches('/')))
            }
            "EnvVarConfigProvider" => return Some(self.variable(key)),
            _ => None,
        };
        Some(secret.map_or(Resolved::Elsewhere, Resolved::Secret))
    }

    /// Returns the key that is mounted as the file `path`.
    pub(super) fn file(&self, path: &str) -> Option<SecretKey> {
        self.mounts.iter().find_map(|mount| {
            let file = match &mount.sub_path {
                Some(file) => (path == mount.path).then_some(file.as_str())?,
                None => path.strip_prefix(&mount.path)?.strip_prefix('/')?,
            };
            let key = match items(&mount.secret["items"]) {
                [] => file,
                items => items.iter().find(|item| item["path"] == file)?["key"].as_str()?,
            };
            secret_key(None, mount.secret["secretName"].as_str()?, key)
        })
    }

    fn variable(&self, name: &str) -> Resolved {
        let Some(variable) = self.env.iter().find(|variable| variable["name"] == name) else {
            return Resolved::Elsewhere;
        };
        // Kubernetes expands `$(OTHER)` in a value.
        let literal = variable["value"].as_str().filter(|text| !text.contains('$'));
        if let Some(text) = literal.filter(|_| !is_sensitive(name)) {
            return Resolved::Text(text.to_owned());
        }
        let source = &variable["valueFrom"]["secretKeyRef"];
        let source = source["name"].as_str().zip(source["key"].as_str());
        let secret = source.and_then(|(name, key)| secret_key(None, name, key));
        secret.map_or(Resolved::Elsewhere, Resolved::Secret)
    }
}

/// Whether `character` may be part of a key in a Secret.
pub(super) fn is_key_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || "-._".contains(character)
}

/// Returns `None` for an invalid name, and for a key pattern such as `*.crt`.
pub(super) fn secret_key(namespace: Option<&str>, name: &str, key: &str) -> Option<SecretKey> {
    let is_alphanumeric = |it: char| it.is_ascii_lowercase() || it.is_ascii_digit();
    let is_name = name.starts_with(is_alphanumeric)
        && name.ends_with(is_alphanumeric)
        && name.chars().all(|it| is_alphanumeric(it) || "-.".contains(it));
    let is_key = !key.is_empty() && key.chars().all(is_key_character);
    (is_name && is_key).then(|| SecretKey {
        namespace: namespace.map(str::to_owned),
        name: name.to_owned(),
        key: key.to_owned(),
    })
}
