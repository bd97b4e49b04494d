//! Converts the plugins of a KafkaConnect: `build`, `image` and `plugins`. No I/O.

use serde_json::{Value, json};

use super::items;
use crate::strimzi::names::label;
use crate::strimzi::object::Object;

/// The plugin directory in images that are based on Strimzi's.
const DIRECTORY: &str = "/opt/kafka/plugins";
const NAME_MAX: usize = 50;
const PLUGINS_MAX: usize = 32;

/// A plugin's name in Strimzi, its image, and its directory in that image.
struct Plugin {
    name: String,
    image: String,
    path: String,
}

/// Sets `plugins` and `pluginMount` in `spec`.
pub(super) fn convert(connect: &mut Object, spec: &mut Value) {
    let mut plugins = if connect.has("/spec/build") { built(connect) } else { custom(connect) };
    let mounted = mounted(connect);
    if !mounted.is_empty() {
        // Such an image has its files at the root, and no `cp` for an init container.
        spec["pluginMount"] = json!("ImageVolume");
    }
    plugins.extend(mounted);
    let mut converted: Vec<Value> = Vec::new();
    for (index, Plugin { name, image, path }) in plugins.into_iter().enumerate() {
        if index >= PLUGINS_MAX {
            let text =
                format!("plugin {name} is left out: a KafkaConnect has at most {PLUGINS_MAX}");
            connect.note_resource(&format!("{text}. Move it to a second KafkaConnect"));
            continue;
        }
        let mut names = (1..).map(|number| match number {
            1 => label(&name, NAME_MAX),
            _ => label(&format!("{name}-{number}"), NAME_MAX),
        });
        let name = names.find(|name| !converted.iter().any(|other| other["name"] == *name));
        converted.push(json!({"name": name, "image": image, "path": path}));
    }
    if !converted.is_empty() {
        spec["plugins"] = json!(converted);
        note_version(connect);
    }
}

/// Warns of plugins that may use APIs that Kafka 4 has removed.
fn note_version(connect: &mut Object) {
    let version = connect.peek("/spec/version").to_string();
    let major = version.trim_matches('"').split('.').next().and_then(|it| it.parse::<u32>().ok());
    if major.is_none_or(|major| major < 4) {
        connect.note_resource(
            "its plugins may be built for Kafka 3, but the workers run Kafka 4. The schema history \
             of Debezium 2.7 and 3.0, for example, fails there: upgrade to plugins that support \
             Kafka 4 before you stop Strimzi's workers",
        );
    }
}

/// Uses the image that Strimzi built, which has a directory per plugin.
fn built(connect: &mut Object) -> Vec<Plugin> {
    let build = connect.take("/spec/build");
    // The name of an ImageStream would be pulled from the default registry.
    let image = build["output"]["image"].as_str().filter(|_| build["output"]["type"] == "docker");
    let Some(image) = image else {
        let text =
            "left out: Barnabas builds no images. List an image for each plugin in `plugins`";
        connect.note("/spec/build", &Value::Null, text);
        return Vec::new();
    };
    let text = "Barnabas builds no images, so `plugins` uses the one that Strimzi last pushed: \
                keep it in the registry, and set `imagePullSecrets` if it is private. To change a \
                plugin, build an image with its JAR files";
    connect.note("/spec/build", &Value::Null, text);
    let names = items(&build["plugins"]).iter().filter_map(|plugin| plugin["name"].as_str());
    let plugin = |name: &str| Plugin {
        name: name.to_owned(),
        image: image.to_owned(),
        path: format!("{DIRECTORY}/{name}"),
    };
    names.map(plugin).collect()
}

/// Uses a custom worker image as a plugin image. Strimzi's own image has no plugins.
fn custom(connect: &mut Object) -> Vec<Plugin> {
    let image = connect.peek("/spec/image").as_str().unwrap_or_default().to_owned();
    let repository = image.rsplit_once("strimzi/kafka").map(|(_, rest)| rest);
    if image.is_empty() || repository.is_some_and(|it| it.is_empty() || it.starts_with([':', '@']))
    {
        return Vec::new();
    }
    connect.take("/spec/image");
    let text = format!(
        "becomes a plugin image, of which only {DIRECTORY} is used. Its plugins share one class \
         loader: to isolate them, list the image once per plugin with `path: {DIRECTORY}/NAME`"
    );
    connect.note("/spec/image", &Value::Null, &text);
    vec![Plugin { name: "plugins".to_owned(), image, path: DIRECTORY.to_owned() }]
}

/// Converts the artifacts that Strimzi mounts as image volumes.
fn mounted(connect: &mut Object) -> Vec<Plugin> {
    let mut plugins = Vec::new();
    for index in 0..connect.count("/spec/plugins") {
        let at = format!("/spec/plugins/{index}");
        let name = connect.take_string(&format!("{at}/name")).unwrap_or_default();
        let count = connect.count(&format!("{at}/artifacts"));
        if count > 1 {
            let text = "each image becomes a plugin with its own class loader: if they depend on \
                        each other, combine them in one image";
            connect.note(&format!("{at}/artifacts"), &Value::Null, text);
        }
        for artifact in (0..count).map(|index| format!("{at}/artifacts/{index}")) {
            if connect.take_if(&format!("{artifact}/type"), "image")
                && let Some(image) = connect.take_string(&format!("{artifact}/reference"))
            {
                plugins.push(Plugin { name: name.clone(), image, path: "/".to_owned() });
            }
        }
    }
    plugins
}
