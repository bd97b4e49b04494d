//! Login modules and SCRAM users from `KAFKA_CLIENT_*`, `KAFKA_INTER_BROKER_*` and
//! `KAFKA_CONTROLLER_*`.
//!
//! Bitnami's image has a publicly known default password. Here a missing password is an error.

use barnabas_metadata::record::MetadataRecord;
use barnabas_security::sasl::Mechanism;
use barnabas_server::config::{Settings, SettingsError, inter_broker_listener};

use super::{Bitnami, Listener, PROTOCOL_MAP, controller_names, mounted};
use crate::environment::set_default;
use crate::scram;

const ENABLED: &str = "sasl.enabled.mechanisms";
const CLIENT_PASSWORDS: &str = "KAFKA_CLIENT_PASSWORDS";
const PLAIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
const SCRAM_MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";

const INTER_BROKER: NodeLogin = NodeLogin {
    user: "KAFKA_INTER_BROKER_USER",
    default_user: "user",
    password: "KAFKA_INTER_BROKER_PASSWORD",
    mechanism: "sasl.mechanism.inter.broker.protocol",
};
const CONTROLLER: NodeLogin = NodeLogin {
    user: "KAFKA_CONTROLLER_USER",
    default_user: "controller_user",
    password: "KAFKA_CONTROLLER_PASSWORD",
    mechanism: "sasl.mechanism.controller.protocol",
};

/// The variables and the config for one kind of connection between nodes.
#[derive(Clone, Copy)]
struct NodeLogin {
    user: &'static str,
    default_user: &'static str,
    password: &'static str,
    mechanism: &'static str,
}

#[derive(Clone, Copy)]
struct User<'a> {
    name: &'a str,
    password: &'a str,
}

impl Bitnami<'_> {
    /// Adds login modules for the SASL listeners, and returns the SCRAM users of a new cluster.
    pub(super) fn apply_sasl(
        &self,
        settings: &mut Settings,
        listeners: &[Listener],
    ) -> Result<Vec<MetadataRecord>, SettingsError> {
        let listeners: Vec<_> = listeners.iter().filter(|it| it.protocol.has_sasl()).collect();
        // A controller creates the users for listeners that only brokers have.
        let map = settings.values().get(PROTOCOL_MAP).map(|map| map.to_ascii_uppercase());
        if listeners.is_empty() && !map.is_some_and(|map| map.contains("SASL_")) {
            if self.text(CLIENT_PASSWORDS).is_some() {
                tracing::warn!("{CLIENT_PASSWORDS} has no effect: no listener uses SASL");
            }
            return Ok(Vec::new());
        }
        set_default(settings, ENABLED, "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512")?;
        if mounted(self.root, "kafka_jaas.conf").is_none() {
            for listener in listeners {
                self.apply_listener(settings, &listener.name)?;
            }
        }
        self.scram_users(settings)
    }

    fn apply_listener(&self, settings: &mut Settings, name: &str) -> Result<(), SettingsError> {
        let prefix = format!("listener.name.{name}");
        let override_key = format!("{prefix}.{ENABLED}");
        let is_controller = controller_names(settings).iter().any(|controller| controller == name);
        let login = if is_controller {
            Some(CONTROLLER)
        } else {
            inter_broker_listener(settings)?.eq_ignore_ascii_case(name).then_some(INTER_BROKER)
        };
        let login_mechanism = login.and_then(|login| mechanisms(settings, login.mechanism).pop());
        if let Some(login_mechanism) = login_mechanism.filter(|_| is_controller && self.is_primary)
        {
            set_default(settings, &override_key, login_mechanism.name())?;
        }
        let has_override = settings.values().contains_key(&override_key);
        let enabled = mechanisms(settings, if has_override { &override_key } else { ENABLED });
        let node = login.and_then(|login| self.node_user(login));
        let mut accepted = if is_controller { Vec::new() } else { self.client_users()? };
        accepted.extend(node);
        for mechanism in Mechanism::WITH_PASSWORD {
            let is_login_mechanism = login_mechanism == Some(mechanism);
            let has_users = mechanism == Mechanism::Plain && enabled.contains(&mechanism);
            let config = format!("{prefix}.{}.sasl.jaas.config", mechanism.name().to_lowercase());
            if !(is_login_mechanism || has_users) || settings.values().contains_key(&config) {
                continue;
            }
            let is_complete =
                if is_login_mechanism { node.is_some() } else { !accepted.is_empty() };
            if is_complete {
                set_default(settings, &config, &module(mechanism, node, &accepted))?;
            } else if self.is_primary && !settings.has_jaas_file() {
                return Err(SettingsError::Invalid {
                    name: login.map_or(CLIENT_PASSWORDS, |login| login.password),
                    reason: format!(
                        "listener {name} uses {mechanism}, and there is no default password: set \
                         this variable, or {config}"
                    ),
                });
            }
        }
        Ok(())
    }

    fn scram_users(&self, settings: &Settings) -> Result<Vec<MetadataRecord>, SettingsError> {
        let mut groups = vec![(ENABLED, self.client_users()?)];
        for login in [INTER_BROKER, CONTROLLER] {
            groups.push((login.mechanism, Vec::from_iter(self.node_user(login))));
        }
        let mut records = Vec::new();
        for (config, users) in groups {
            for mechanism in mechanisms(settings, config) {
                let Mechanism::Scram(mechanism) = mechanism else { continue };
                let record =
                    |it: &User<'_>| scram::password_record(mechanism, it.name, it.password);
                records.extend(users.iter().map(record));
            }
        }
        Ok(records)
    }

    fn client_users(&self) -> Result<Vec<User<'_>>, SettingsError> {
        let Some(passwords) = self.text(CLIENT_PASSWORDS).map(split) else { return Ok(Vec::new()) };
        let names = split(self.text("KAFKA_CLIENT_USERS").unwrap_or("user"));
        if names.len() != passwords.len() {
            let reason = format!(
                "has {} passwords for {} users in KAFKA_CLIENT_USERS: give one for each user, \
                 without commas, semicolons or spaces in it",
                passwords.len(),
                names.len()
            );
            return Err(SettingsError::Invalid { name: CLIENT_PASSWORDS, reason });
        }
        Ok(names
            .into_iter()
            .zip(passwords)
            .map(|(name, password)| User { name, password })
            .collect())
    }

    fn node_user(&self, login: NodeLogin) -> Option<User<'_>> {
        let name = self.text(login.user).unwrap_or(login.default_user);
        Some(User { name, password: self.text(login.password)? })
    }
}

/// Parses a mechanism list. Skips unknown names, which config validation reports later.
fn mechanisms(settings: &Settings, config: &str) -> Vec<Mechanism> {
    let names = settings.values().get(config).into_iter().flat_map(|names| names.split(','));
    names.filter_map(|name| Mechanism::from_name(name.trim())).collect()
}

fn split(list: &str) -> Vec<&str> {
    list.split([',', ';']).flat_map(str::split_whitespace).collect()
}

/// A value of `sasl.jaas.config`. Only PLAIN lists the users that it accepts.
fn module(mechanism: Mechanism, node: Option<User<'_>>, accepted: &[User<'_>]) -> String {
    let option = |name: &str, value: &str| {
        let [name, value] = [name, value].map(|it| it.replace('\\', "\\\\").replace('"', "\\\""));
        format!("\"{name}\"=\"{value}\"")
    };
    let mut options = Vec::new();
    if let Some(node) = node {
        options.extend([option("username", node.name), option("password", node.password)]);
    }
    let is_plain = mechanism == Mechanism::Plain;
    if is_plain {
        options.extend(accepted.iter().map(|it| option(&format!("user_{}", it.name), it.password)));
    }
    let class = if is_plain { PLAIN_MODULE } else { SCRAM_MODULE };
    format!("{class} required {};", options.join(" "))
}
