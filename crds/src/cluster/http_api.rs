//! The brokers' HTTP APIs: the Schema Registry, the REST proxy and the console.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::console::{Console, listener_rules};
use super::listener::{Listener, ListenerType};

/// Configures the Schema Registry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SchemaRegistry {
    /// The listener whose TLS, authentication and `networkPolicy` apply. The default prefers
    /// internal listeners, then those with authentication, then the first. Required if a change of
    /// `listeners` would change the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 15))]
    pub listener: Option<String>,

    /// Allows changes to a `_schemas` topic that another registry has written, which is otherwise
    /// served read-only. Stop that registry first: two writers would assign duplicate IDs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub takeover: Option<bool>,
}

/// Configures the REST proxy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RestProxy {
    /// The listener whose TLS, authentication and `networkPolicy` apply. Has the same default as
    /// `schemaRegistry.listener`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 15))]
    pub listener: Option<String>,
}

/// The address of an HTTP API.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HttpApiStatus {
    /// The base URL inside Kubernetes.
    pub url: String,
    /// The listener whose TLS, authentication and `networkPolicy` apply.
    pub listener: String,
}

/// One of the HTTP APIs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HttpApiKind {
    /// The field in the spec and the status.
    pub field: &'static str,
    /// The port of the pods and of the bootstrap Service.
    pub port: i32,
    /// The name of that port.
    pub port_name: &'static str,
    /// The broker config that enables the API.
    pub config: &'static str,
}

impl HttpApiKind {
    /// The Schema Registry.
    pub const REGISTRY: Self = Self {
        field: "schemaRegistry",
        port: 8081,
        port_name: "schema-registry",
        config: "schema.registry.listener",
    };
    /// The REST proxy.
    pub const PROXY: Self = Self {
        field: "restProxy",
        port: 8082,
        port_name: "rest-proxy",
        config: "rest.proxy.listener",
    };
    /// The web console.
    pub const CONSOLE: Self =
        Self { field: "console", port: 8083, port_name: "console", config: "console.listener" };
    /// The APIs that applications use.
    pub const FOR_CLIENTS: [Self; 2] = [Self::REGISTRY, Self::PROXY];
    /// All APIs.
    pub const ALL: [Self; 3] = [Self::REGISTRY, Self::PROXY, Self::CONSOLE];

    /// The base URL inside Kubernetes. Broker certificates already cover the bootstrap Service.
    #[must_use]
    pub fn url(self, namespace: &str, service: &str, listener: &Listener) -> String {
        let scheme = if listener.has_tls() { "https" } else { "http" };
        format!("{scheme}://{service}.{namespace}.svc:{}", self.port)
    }
}

/// An enabled HTTP API, with defaults applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpApi {
    /// The API.
    pub kind: HttpApiKind,
    /// The name of its listener.
    pub listener: String,
    /// `schemaRegistry.takeover`.
    pub takeover: bool,
    /// The settings of the console, if this is the console.
    pub console: Option<Console>,
}

impl HttpApi {
    pub(super) fn all(
        registry: Option<&SchemaRegistry>,
        proxy: Option<&RestProxy>,
        listeners: &[Listener],
    ) -> Vec<Self> {
        let default = listeners.iter().min_by_key(|it| {
            (it.effective_type() != ListenerType::Internal, it.authentication.is_none())
        });
        let api = |kind, listener: Option<&String>, takeover| {
            Some(Self {
                kind,
                listener: listener.or(default.map(|it| &it.name))?.clone(),
                takeover,
                console: None,
            })
        };
        let registry = registry.and_then(|it| {
            api(HttpApiKind::REGISTRY, it.listener.as_ref(), it.takeover == Some(true))
        });
        let proxy = proxy.and_then(|it| api(HttpApiKind::PROXY, it.listener.as_ref(), false));
        registry.into_iter().chain(proxy).collect()
    }

    /// The API that serves `console`.
    #[must_use]
    pub fn for_console(console: &Console) -> Self {
        Self {
            kind: HttpApiKind::CONSOLE,
            listener: console.listeners().next().cloned().unwrap_or_default(),
            takeover: false,
            console: Some(console.normalized()),
        }
    }

    /// Whether the users of `listener` can authenticate to the API.
    #[must_use]
    pub fn uses(&self, listener: &Listener) -> bool {
        self.listener == listener.name
            || self.console.iter().flat_map(Console::listeners).any(|it| *it == listener.name)
    }

    /// Finds the API's listener. Without one, the API must not be served. HTTP sends passwords as
    /// they are, so a listener with SASL/PLAINTEXT does not count.
    #[must_use]
    pub fn listener_in<'a>(&self, listeners: &'a [Listener]) -> Option<&'a Listener> {
        listeners.iter().find(|it| it.name == self.listener && !it.is_sasl_plaintext())
    }
}

/// Adds the rules for all APIs to the schema of a KafkaCluster's spec.
pub(crate) fn declare_http_api_rules(spec: &mut Value) {
    let validations = &mut spec["x-kubernetes-validations"];
    let existing = validations.as_array().cloned().unwrap_or_default();
    let apis = HttpApiKind::FOR_CLIENTS.into_iter().flat_map(rules);
    let console = listener_rules().into_iter().chain([port_rule(HttpApiKind::CONSOLE)]);
    *validations = existing.into_iter().chain(apis).chain(console).collect();
}

fn port_rule(HttpApiKind { field, port, port_name, .. }: HttpApiKind) -> Value {
    let rule = format!(
        "!has(self.{field}) || self.listeners.all(l, l.port != {port} && l.name != '{port_name}')"
    );
    let message = format!(
        "{field} uses the port {port} and the name {port_name}: replace the listener that has \
         either"
    );
    json!({"rule": rule, "message": message})
}

fn rules(kind: HttpApiKind) -> [Value; 4] {
    let field = kind.field;
    let rule = |test: String, message: String| {
        let rule = format!("!has(self.{field}) || {test}");
        json!({"rule": rule, "message": message})
    };
    let [old, new] = ["oldSelf", "self"].map(default_port);
    [
        rule(
            format!(
                "!has(self.{field}.listener) || \
                 self.listeners.exists(l, l.name == self.{field}.listener)"
            ),
            format!("{field}.listener must be the name of one of the listeners"),
        ),
        port_rule(kind),
        rule(
            format!(
                "[has(self.{field}.listener) ? 0 : {new}].all(port, self.listeners.all(l, \
                 !has(l.allowPlaintext) || !l.allowPlaintext || l.port != port && \
                 (!has(self.{field}.listener) || l.name != self.{field}.listener)))"
            ),
            format!(
                "{field} would receive passwords unencrypted: set {field}.listener to a listener \
                 without allowPlaintext"
            ),
        ),
        rule(
            format!(
                "has(self.{field}.listener) || !has(oldSelf.{field}) || \
                 has(oldSelf.{field}.listener) || {old} == {new}"
            ),
            format!(
                "this change would move {field} to another listener and its authentication: set \
                 {field}.listener to the listener that it should use"
            ),
        ),
    ]
}

/// A CEL expression for the port of the default listener, as [`HttpApi::all`] chooses it. The port
/// identifies a listener across updates.
fn default_port(spec: &str) -> String {
    let (internal, secured) = ("(!has(l.type) || l.type == 'internal')", "has(l.authentication)");
    let both = format!("{internal} && {secured}");
    let choices = [both.as_str(), internal, secured].map(|test| {
        format!("{spec}.listeners.exists(l, {test}) ? {spec}.listeners.filter(l, {test})[0].port")
    });
    format!("({} : {spec}.listeners[0].port)", choices.join(" : "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefers_internal_listener_with_authentication() {
        let listeners: Vec<Listener> = serde_yaml::from_str(
            "[{name: public, port: 9094, type: nodePort, authentication: {type: tls}}, \
             {name: open, port: 9092}, {name: first, port: 9093, authentication: {type: tls}}, \
             {name: second, port: 9095, authentication: {type: tls}}]",
        )
        .unwrap();
        let proxy = RestProxy { listener: Some("public".to_owned()) };
        for (count, expected) in [(1, "public"), (2, "open"), (4, "first")] {
            let all =
                HttpApi::all(Some(&SchemaRegistry::default()), Some(&proxy), &listeners[..count]);
            assert_eq!([&all[0].listener, &all[1].listener], [expected, "public"]);
        }
    }
}
