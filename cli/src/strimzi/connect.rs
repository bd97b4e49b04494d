//! Converts KafkaConnect, KafkaConnector and KafkaMirrorMaker2 resources. No I/O.
//!
//! A resource that cannot be converted gets a note instead of failing the import, because it can
//! keep running on Strimzi.

mod access;
mod address;
mod connector;
mod credentials;
mod mirror;
mod patterns;
mod plugins;
mod providers;
mod source;
mod values;
mod workers;

use std::collections::BTreeSet;

use barnabas_crds::connector::ADOPT;
use serde_json::{Value, json};

pub(super) use self::access::UserAccess;
use self::providers::Providers;
use super::Conversion;
use super::names::shorten;
use super::object::{Object, put};

/// Maximum length of a KafkaConnect name.
const NAME_MAX: usize = 40;
/// Maximum number of items in `secrets`.
const SECRETS_MAX: usize = 256;
const USES_RESOURCES: &str = "/metadata/annotations/strimzi.io~1use-connector-resources";

/// The rest of the input, as far as the workers depend on it.
pub(super) struct Surroundings {
    /// Namespace of the input. Empty if unknown.
    pub namespace: String,
    /// Names of the Kafka resources.
    pub clusters: Vec<String>,
    pub users: Vec<UserAccess>,
}

impl Conversion {
    /// Converts the resources of the three kinds in `all`.
    pub(super) fn add_connect_kinds(&mut self, mut all: Vec<Object>, input: &Surroundings) {
        let mut take_kind =
            |kind: &str| -> Vec<Object> { all.extract_if(.., |it| it.kind == kind).collect() };
        let (connects, mut connectors) = (take_kind("KafkaConnect"), take_kind("KafkaConnector"));
        for connect in connects {
            let own = connectors.extract_if(.., |it| it.cluster == connect.name).collect();
            self.add_connect(connect, own, input);
        }
        for mut connector in connectors {
            let mut secrets = BTreeSet::new();
            connector.note_resource(
                "its KafkaConnect is not in the input: add it, so that config providers and \
                 `secrets` are converted too",
            );
            self.add_connector(connector, &Providers::default(), &mut secrets);
        }
        for mirror_maker in take_kind("KafkaMirrorMaker2") {
            self.add_mirror_maker(mirror_maker, input);
        }
    }

    fn add_connect(&mut self, mut connect: Object, connectors: Vec<Object>, input: &Surroundings) {
        let name = shorten(&connect.name, NAME_MAX);
        let providers = Providers::read(&connect, "/spec");
        let mut spec = match workers::spec(&mut connect, "/spec", &name, input) {
            Ok(spec) => spec,
            Err(reason) => {
                self.notes.add(&connect.kind, &connect.name, reason);
                return self.skip(&connectors, "left out with its KafkaConnect");
            }
        };
        plugins::convert(&mut connect, &mut spec);
        let (position, mut secrets) = (self.resources.len(), BTreeSet::new());
        if connect.take_string(USES_RESOURCES).is_some_and(|it| it.eq_ignore_ascii_case("true")) {
            for connector in connectors {
                self.add_connector(connector, &providers, &mut secrets);
            }
        } else {
            connect.note_resource(
                "connectors that were created through the REST API are not converted: write a \
                 KafkaConnector for each. The REST API now requires a client certificate",
            );
            let text = "left out: Strimzi ignores it, because its KafkaConnect lacks the \
                        annotation strimzi.io/use-connector-resources: \"true\". To convert it, \
                        add the annotation to the input";
            self.skip(&connectors, text);
        }
        put(&mut spec, "secrets", secret_names(&mut connect, secrets, input));
        self.add("KafkaConnect", &name, &spec);
        self.resources[position..].rotate_right(1);
        connect.finish(&mut self.notes);
    }

    fn add_connector(
        &mut self,
        mut connector: Object,
        providers: &Providers,
        secrets: &mut BTreeSet<String>,
    ) {
        let connect = shorten(&connector.cluster, NAME_MAX);
        match connector::spec(&mut connector, &connect, providers, secrets) {
            Ok(spec) => {
                self.add("KafkaConnector", &connector.name, &spec);
                // A copied config topic already contains the connector.
                if let Some(added) = self.resources.last_mut() {
                    added["metadata"]["annotations"] = json!({ADOPT: "true"});
                }
                connector.finish(&mut self.notes);
            }
            Err(reason) => self.notes.add(&connector.kind, &connector.name, reason),
        }
    }

    fn add_mirror_maker(&mut self, mut object: Object, input: &Surroundings) {
        let mut name = shorten(&object.name, NAME_MAX);
        if self.find("KafkaConnect", &name).is_some() {
            name = shorten(&format!("{}-mm2", object.name), NAME_MAX);
        }
        let Some(target) = mirror::target_path(&object) else {
            let text = "left out: set `target`, or `connectCluster` to an alias in `clusters`";
            return self.notes.add(&object.kind, &object.name, text);
        };
        let providers = Providers::read(&object, &target);
        let mut spec = match workers::spec(&mut object, &target, &name, input) {
            Ok(spec) => spec,
            Err(reason) => return self.notes.add(&object.kind, &object.name, reason),
        };
        let mut secrets = BTreeSet::new();
        let mirrors = mirror::specs(&mut object, &target, &name, &providers, &mut secrets);
        put(&mut spec, "secrets", secret_names(&mut object, secrets, input));
        self.add("KafkaConnect", &name, &spec);
        for (name, spec) in mirrors {
            self.add("KafkaMirror", &name, &spec);
        }
        object.finish(&mut self.notes);
    }

    fn skip(&mut self, objects: &[Object], reason: &str) {
        for object in objects {
            self.notes.add(&object.kind, &object.name, reason);
        }
    }
}

/// Builds `secrets` of a KafkaConnect.
fn secret_names(object: &mut Object, secrets: BTreeSet<String>, input: &Surroundings) -> Value {
    if secrets.is_empty() {
        return Value::Null;
    }
    for user in input.users.iter().filter(|user| secrets.contains(&user.name)) {
        object.note_resource(&format!(
            "the Secret {} has the name of a KafkaUser, whose new Secret has other credentials: \
             to keep the old ones, copy them under another name and change the references",
            user.name
        ));
    }
    let mut names = Vec::from_iter(secrets);
    object.note_resource(&format!(
        "needs these Secrets in the new namespace, and each of its connectors may read all their \
         keys: {}",
        names.join(", ")
    ));
    if names.len() > SECRETS_MAX {
        names.truncate(SECRETS_MAX);
        object
            .note_resource(&format!("`secrets` lists only the first {SECRETS_MAX}: use prefixes"));
    }
    json!(names)
}

/// The pointer to the entry `name` of the map at `path`.
fn entry_path(path: &str, name: &str) -> String {
    format!("{path}/{}", name.replace('/', "~1"))
}

/// The items of a list. Empty for any other value.
fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Takes the map of configs at `path`.
fn take_config(object: &mut Object, path: &str) -> serde_json::Map<String, Value> {
    match object.take(path) {
        Value::Object(config) => config,
        Value::Null => serde_json::Map::new(),
        _ => {
            object.note(path, &Value::Null, "left out: write it as a map of configs");
            serde_json::Map::new()
        }
    }
}

#[cfg(test)]
mod tests;
