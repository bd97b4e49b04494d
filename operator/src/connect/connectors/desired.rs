//! The connector that a KafkaConnector requests. No I/O.

use std::collections::BTreeMap;

use barnabas_connect_client::{Config, Connector};
use barnabas_crds::KafkaConnector;
use barnabas_crds::connect::{ConnectConfig, ConnectorClass, config_text};
use barnabas_crds::connector::{ADOPT, ConfigError, TargetState};
use kube::{Resource, ResourceExt};

use super::references::{self, Part, Reference};
use crate::condition::Health;
use crate::connect::redact::Redactor;
use crate::connect::registry::{is_registry, needs_registry};
use crate::connect::runtime::Runtime;
use crate::reason::Reason;

/// The config that marks a connector as managed: `NAMESPACE/CONNECT/KIND/NAME`.
pub(super) const OWNER: &str = "barnabas.owner";
pub(super) const CLASS: &str = "connector.class";
pub(super) const GROUP_ID: &str = "consumer.override.group.id";
pub(super) const INLINE_SECRET: &str =
    "has a secret in plain text: put it in a Secret, and reference it as ${secret:NAME:KEY}";
/// The configs that come from other fields, with their sources.
const DERIVED: [(&str, &str); 4] = [
    ("name", "metadata.name"),
    (CLASS, "spec.class"),
    ("tasks.max", "spec.tasks"),
    (OWNER, "the resource's name"),
];
const ICEBERG_SINK: &str = "org.apache.iceberg.connect.IcebergSinkConnector";
const ERRORS_MAX: usize = 32;
const CLASSES_LISTED: usize = 8;
const FIELD_BYTES_MAX: usize = 256;

/// A connector config whose references are not resolved yet.
pub(super) type Template = BTreeMap<String, Vec<Part>>;

/// A connector that a resource requests.
#[derive(Clone, Debug)]
pub(super) struct Desired {
    pub name: String,
    /// `KIND/NAME` of the resource.
    pub owner: String,
    pub may_take_over: bool,
    pub config: Result<Template, Problem>,
    pub state: TargetState,
    pub auto_restart: bool,
    /// The message while the running connector has no tasks. `None` if that is normal.
    pub without_tasks: Option<&'static str>,
    /// The health to report if the connector itself is ready.
    pub unready: Option<Health>,
}

/// Why a config cannot be applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Problem {
    pub health: Health,
    pub errors: Box<[ConfigError]>,
}

impl From<Health> for Problem {
    fn from(health: Health) -> Self {
        Self { health, errors: Box::default() }
    }
}

impl Problem {
    /// Fails if there are any errors.
    pub(super) fn check(mut errors: Vec<ConfigError>) -> Result<(), Self> {
        if errors.is_empty() {
            return Ok(());
        }
        errors.sort();
        errors.dedup();
        errors.truncate(ERRORS_MAX);
        let lines: Vec<_> =
            errors.iter().map(|it| format!("{}: {}", it.field, it.message)).collect();
        let message = format!("correct the config: {}", lines.join("; "));
        Err(Self { health: Health::stalled(Reason::InvalidConfig, message), errors: errors.into() })
    }
}

impl Desired {
    /// A running connector of `resource` without a config.
    pub(super) fn new<K: Resource<DynamicType = ()>>(resource: &K, name: String) -> Self {
        Self {
            name,
            owner: format!("{}/{}", K::kind(&()), resource.name_any()),
            may_take_over: resource.annotations().get(ADOPT).is_some_and(|value| value == "true"),
            config: Ok(Template::new()),
            state: TargetState::Running,
            auto_restart: true,
            without_tasks: None,
            unready: None,
        }
    }

    /// The values that the config references.
    pub(super) fn references(&self) -> impl Iterator<Item = &Reference> {
        let parts = self.config.iter().flatten().flat_map(|(_, parts)| parts);
        parts.filter_map(|part| match part {
            Part::Reference(reference) => Some(reference),
            Part::Literal(_) => None,
        })
    }

    /// Adds the derived configs, and parses the references.
    pub(super) fn template(
        &self,
        mut config: Config,
        class: &str,
        tasks: i32,
        runtime: &Runtime,
    ) -> Result<Template, Problem> {
        let owner = format!("{}{}", owner_prefix(runtime), self.owner);
        let values = [self.name.clone(), class.to_owned(), tasks.to_string(), owner];
        config.extend(DERIVED.map(|(name, _)| name.to_owned()).into_iter().zip(values));
        let (mut template, mut errors) = (Template::new(), Vec::new());
        for (name, text) in config {
            match references::parse(&text) {
                Ok(parts) => drop(template.insert(name, parts)),
                Err(message) => errors.push(config_error(&name, message)),
            }
        }
        Problem::check(errors).map(|()| template)
    }
}

/// The start of the [`OWNER`] of every connector that this KafkaConnect manages.
pub(super) fn owner_prefix(runtime: &Runtime) -> String {
    let connect = &runtime.connect;
    format!("{}/{}/", connect.namespace().unwrap_or_default(), connect.name_any())
}

/// The connector of a KafkaConnector.
pub(super) fn of_connector(connector: &KafkaConnector, runtime: &Runtime) -> Desired {
    let spec = &connector.spec;
    let mut desired = Desired {
        state: spec.state,
        auto_restart: spec.auto_restart.unwrap_or(true),
        without_tasks: Some("the connector has created no tasks: check its config and the log"),
        ..Desired::new(connector, connector.name_any())
    };
    desired.config = user_config(&spec.config, |_| None).and_then(|mut config| {
        let class = find_class(&spec.class, runtime)?;
        add_defaults(&mut config, &desired.name, class, runtime);
        desired.template(config, &spec.class, spec.tasks, runtime)
    });
    desired
}

/// Rejects the takeover of a sink that would get the default group, and so start over.
pub(super) fn keep_group(
    desired: &Desired,
    config: Config,
    live: &Connector,
    runtime: &Runtime,
) -> Result<Config, Problem> {
    let is_takeover =
        desired.may_take_over && live.type_ == "sink" && !live.config.contains_key(OWNER);
    let current = live.config.get(GROUP_ID).cloned();
    let current = current.unwrap_or_else(|| format!("connect-{}", desired.name));
    let default = default_group(&desired.name, runtime);
    if is_takeover && config.get(GROUP_ID) == Some(&default) && current != default {
        let message = format!("set it to {current}, or the adopted sink reads all records again");
        Problem::check(vec![config_error(GROUP_ID, Redactor::default().line(&message))])?;
    }
    Ok(config)
}

/// Connect's default, `connect-NAME`, is outside a tenant's prefixes and not unique.
fn default_group(name: &str, runtime: &Runtime) -> String {
    format!("{}-{name}", runtime.storage.group_id)
}

/// Checks the configs of a spec. `managed_by` returns the field that replaces a config, if any.
pub(super) fn user_config(
    config: &ConnectConfig,
    managed_by: impl Fn(&str) -> Option<&'static str>,
) -> Result<Config, Problem> {
    let (mut checked, mut errors) = (Config::new(), Vec::new());
    for (name, value) in config {
        let derived = DERIVED.iter().find(|(derived, _)| derived == name).map(|(_, field)| *field);
        let message = match (derived.or_else(|| managed_by(name)), config_text(value)) {
            (Some(field), _) => format!("is set from {field}: remove it"),
            (None, None) => "must be a string, a number or a boolean: quote the value".to_owned(),
            (None, Some(text)) if is_inline_secret(name, &text) => INLINE_SECRET.to_owned(),
            (None, Some(text)) => {
                checked.insert(name.clone(), text);
                continue;
            }
        };
        errors.push(config_error(name, message));
    }
    Problem::check(errors).map(|()| checked)
}

/// An error whose field name has a bounded length.
pub(super) fn config_error(field: &str, message: String) -> ConfigError {
    let field = field[..field.floor_char_boundary(FIELD_BYTES_MAX)].to_owned();
    ConfigError { field, message }
}

/// Catches the passwords that connectors do not declare as such. Connect would store them in the
/// config topic.
fn is_inline_secret(name: &str, text: &str) -> bool {
    let is_literal = |value: &str| !value.is_empty() && !value.starts_with("${");
    // A JAAS option, or a parameter of a URL such as JDBC's.
    let separators: &[char] =
        if name.ends_with("jaas.config") { &[' ', '\n'] } else { &['?', '&', ';'] };
    let mut options = text.split(separators).skip(1).filter_map(|it| it.strip_prefix("password="));
    let authority = text.split_once("://").and_then(|(_, rest)| rest.split('/').next());
    let user_info = authority.and_then(|it| it.rsplit_once('@')).map(|(user_info, _)| user_info);
    (name == "password" || name.ends_with(".password")) && is_literal(text)
        || options.any(|value| is_literal(value.trim_start_matches(['"', '\''])))
        || user_info.is_some_and(|it| it.contains(':') && !it.ends_with('}'))
}

/// Finds a class by its name, or by an alias that Connect accepts.
pub(super) fn find_class<'a>(
    name: &str,
    runtime: &'a Runtime,
) -> Result<&'a ConnectorClass, Problem> {
    let is_alias = |it: &&ConnectorClass| {
        let simple = it.class.rsplit('.').next().unwrap_or_default();
        simple == name || simple.strip_suffix("Connector") == Some(name)
    };
    let classes = &runtime.classes;
    let found =
        classes.iter().find(|it| it.class == name).or_else(|| classes.iter().find(is_alias));
    found.ok_or_else(|| {
        let connect = runtime.connect.name_any();
        if runtime.is_changing {
            let message = format!("waiting for workers of KafkaConnect {connect} that have {name}");
            return Health::reconciling(Reason::WaitingForConnect, message).into();
        }
        let listed = classes.iter().take(CLASSES_LISTED).map(|it| it.class.as_str());
        let message = format!(
            "KafkaConnect {connect} has no class {name}: correct spec.class, or add its plugin \
             with the right path. status.connectorClasses lists {}{}",
            listed.collect::<Vec<_>>().join(", "),
            if classes.len() > CLASSES_LISTED { " and more" } else { "" }
        );
        Health::stalled(Reason::UnknownClass, message).into()
    })
}

fn add_defaults(config: &mut Config, name: &str, class: &ConnectorClass, runtime: &Runtime) {
    let mut defaults = Vec::new();
    if class.type_ == "sink" {
        defaults.push((GROUP_ID.to_owned(), default_group(name, runtime)));
    } else {
        // Without these, a task waits forever for a topic that it may not create.
        let names = ["partitions", "replication.factor"];
        defaults.extend(names.map(|it| (format!("topic.creation.default.{it}"), "-1".to_owned())));
    }
    if class.class == ICEBERG_SINK {
        defaults.extend(iceberg_defaults(config, &default_group(name, runtime)));
    }
    for converter in ["key.converter", "value.converter"] {
        if needs_registry(config, converter) {
            let names = runtime.client.keys().filter(|name| is_registry(name));
            defaults.extend(
                names.map(|it| (format!("{converter}.{it}"), format!("${{cluster:{it}}}"))),
            );
        }
    }
    for (name, value) in defaults {
        config.entry(name).or_insert(value);
    }
}

/// Iceberg's sink opens its own clients. It assumes Connect's default group, and its other groups
/// and transactional IDs would be outside the workers' ACLs.
fn iceberg_defaults(config: &Config, default_group: &str) -> [(String, String); 3] {
    let group = config.get(GROUP_ID).map_or(default_group, String::as_str);
    [
        ("iceberg.connect.group-id", group.to_owned()),
        ("iceberg.control.group-id-prefix", format!("{default_group}-control-")),
        ("iceberg.coordinator.transactional.prefix", format!("{default_group}-")),
    ]
    .map(|(name, value)| (name.to_owned(), value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_passwords_in_plain_text() {
        for (name, text) in [
            ("db.password", "PW"),
            ("a.sasl.jaas.config", r#"M required username="u" password="PW";"#),
            ("url", "jdbc:postgresql://db/shop?user=u&password=PW"),
            ("url", "mongodb://u:PW@db:27017/shop"),
        ] {
            assert!(is_inline_secret(name, text), "{text}");
            assert!(
                !is_inline_secret(name, &text.replace("PW", "${secret:db:password}")),
                "{text}"
            );
        }
        for text in ["SELECT 1 WHERE password='a'", "https://db:443/a@b", "abfs://data@host"] {
            assert!(!is_inline_secret("query", text), "{text}");
        }
    }
}
