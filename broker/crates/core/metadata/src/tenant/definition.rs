//! The text form of a tenant, and its validation.

use std::str::FromStr;

use super::{Limit, Tenant, TenantOption, TopicPolicy};
use crate::reserved::TENANT_OPTION_PREFIX;

/// Fits the names of a Kubernetes resource and of a namespace.
const NAME_BYTES_MAX: usize = 320;
/// The longest string that Apache Kafka reads from a record.
const DEFINITION_BYTES_MAX: usize = 32_767;

/// The reason why a tenant cannot be parsed or stored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidTenant(String);

impl Tenant {
    /// Everything except the name, as `key=value` lines. Principals and prefixes may contain
    /// commas, so each has its own line.
    #[must_use]
    pub fn definition(&self) -> String {
        let TopicPolicy {
            configs,
            min_replicas,
            max_replicas,
            brokers,
            default_brokers,
            connect_topics,
            delegated,
        } = &self.policy;
        let options = self.options.iter().map(|it| format!("{TENANT_OPTION_PREFIX}{}", it.key()));
        let mut lines: Vec<String> = options.collect();
        lines.extend(self.principals.iter().map(|it| format!("principal={it}")));
        lines.extend(self.topic_prefixes.iter().map(|it| format!("topicPrefix={it}")));
        lines.extend(self.group_prefixes.iter().map(|it| format!("groupPrefix={it}")));
        lines.extend(self.limits.iter().map(|(limit, it)| format!("{}={it}", limit.key())));
        lines.extend(configs.iter().map(|it| format!("configs={}", it.join(","))));
        lines.extend(min_replicas.iter().map(|it| format!("minReplicas={it}")));
        lines.extend(max_replicas.iter().map(|it| format!("maxReplicas={it}")));
        lines.extend(brokers.iter().map(|it| format!("brokers={}", joined(it))));
        lines.extend(default_brokers.iter().map(|it| format!("defaultBrokers={}", joined(it))));
        lines.extend(connect_topics.then(|| "connectTopics=true".to_owned()));
        lines.extend(delegated.then(|| "delegated=true".to_owned()));
        lines.join("\n")
    }

    /// Parses a [definition](Self::definition) without [validating](Self::validate) it.
    ///
    /// # Errors
    ///
    /// Fails on an unknown key, a malformed value or an oversized definition.
    pub fn parse(name: &str, definition: &str) -> Result<Self, InvalidTenant> {
        if definition.len() > DEFINITION_BYTES_MAX {
            return Err(InvalidTenant(format!(
                "the definition exceeds {DEFINITION_BYTES_MAX} bytes: use fewer principals and \
                 prefixes"
            )));
        }
        let mut tenant = Self { name: name.into(), ..Self::default() };
        for line in definition.split_terminator('\n') {
            if tenant.parse_line(line).is_none() {
                return Err(InvalidTenant(format!("unknown key or invalid value in {line:?}")));
            }
        }
        Ok(tenant)
    }

    /// Checks what the controller requires of a new or changed tenant.
    ///
    /// # Errors
    ///
    /// Names the first violation.
    pub fn validate(&self) -> Result<(), InvalidTenant> {
        let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._/-".contains(&byte);
        let is_named =
            (1..=NAME_BYTES_MAX).contains(&self.name.len()) && self.name.bytes().all(is_legal);
        let message = if !is_named {
            format!("a tenant name has 1 to {NAME_BYTES_MAX} letters, digits, '.', '_', '/' or '-'")
        } else if let Some(principal) = self.principals.iter().find(|it| !is_principal(it)) {
            format!("{principal:?} is not User:NAME, User:PREFIX* or Group:oauth:PROVIDER:NAME")
        } else if let Some(rate) = Limit::RATES.into_iter().find(|it| self.limit(*it) == Some(0)) {
            format!("{} must be at least 1", rate.key())
        } else if let Err(message) = self.policy.validate() {
            message
        } else if Self::parse(&self.name, &self.definition())? == *self {
            return Ok(());
        } else {
            "values must not contain line breaks, and config names no commas".to_owned()
        };
        Err(InvalidTenant(message))
    }

    fn parse_line(&mut self, line: &str) -> Option<()> {
        let name = line.strip_prefix(TENANT_OPTION_PREFIX);
        if let Some(option) = TenantOption::ALL.into_iter().find(|it| Some(it.key()) == name) {
            self.options.insert(option);
            return Some(());
        }
        let (key, value) = line.split_once('=')?;
        match key {
            "principal" => self.principals.push(value.to_owned()),
            "topicPrefix" => self.topic_prefixes.push(value.to_owned()),
            "groupPrefix" => self.group_prefixes.push(value.to_owned()),
            "configs" => self.policy.configs = Some(list(value)?),
            "minReplicas" => self.policy.min_replicas = Some(value.parse().ok()?),
            "maxReplicas" => self.policy.max_replicas = Some(value.parse().ok()?),
            "brokers" => self.policy.brokers = Some(list(value)?),
            "defaultBrokers" => self.policy.default_brokers = Some(list(value)?),
            "connectTopics" => self.policy.connect_topics = value.parse().ok()?,
            "delegated" => self.policy.delegated = value.parse().ok()?,
            _ => {
                self.limits.insert(Limit::from_key(key)?, value.parse().ok()?);
            }
        }
        Some(())
    }
}

fn is_principal(text: &str) -> bool {
    let group = text.strip_prefix("Group:oauth:").and_then(|it| it.split_once(':'));
    group.is_some_and(|(provider, name)| !provider.is_empty() && !name.is_empty())
        || text.strip_prefix("User:").is_some_and(|name| !name.is_empty())
}

fn joined(ids: &[i32]) -> String {
    ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

fn list<T: FromStr>(text: &str) -> Option<Vec<T>> {
    text.split_terminator(',').map(|item| item.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn round_trips_definitions() {
        let full = "principal=User:CN=a, O=b \nprincipal=Group:oauth:p:/x\ntopicPrefix=\n\
                    groupPrefix=g\ntopics=0\nschemas=7\nconfigs=\nminReplicas=2\nmaxReplicas=3\n\
                    brokers=1,2\ndefaultBrokers=2\nconnectTopics=true\ndelegated=true";
        for definition in ["", full] {
            let tenant = Tenant::parse("shop", definition).unwrap();
            assert_eq!(tenant.validate(), Ok(()));
            assert_eq!(tenant.definition(), definition);
        }
        assert_eq!(Tenant::parse("shop", full).unwrap().policy.configs, Some(Vec::new()));
    }

    /// Release 0.5.0 accepts and keeps only what is valid as a principal.
    #[test]
    fn stores_options_as_principals() {
        let tenant =
            Tenant { name: "a".into(), options: TenantOption::ALL.into(), ..Tenant::default() };
        let definition = tenant.definition();
        let principals = definition.lines().filter_map(|it| it.strip_prefix("principal="));
        assert_eq!(principals.filter(|it| is_principal(it)).count(), TenantOption::ALL.len());
        assert_eq!(Tenant::parse("a", &definition), Ok(tenant));
    }

    #[test]
    fn rejects_invalid_tenants() {
        let long = "topicPrefix=a\n".repeat(3_000);
        for (name, definition, expected) in [
            ("", "", "tenant name"),
            ("a b", "", "tenant name"),
            ("a", "topics=-1", "invalid value"),
            ("a", "cores=1", "unknown key"),
            ("a", "principal=alice", "User:NAME"),
            ("a", "principal=Group:admins", "User:NAME"),
            ("a", "producerIdRate=0", "at least 1"),
            ("a", "minReplicas=3\nmaxReplicas=2", "replica"),
            ("a", long.as_str(), "exceeds"),
        ] {
            let error = Tenant::parse(name, definition).and_then(|it| it.validate()).unwrap_err();
            assert!(error.0.contains(expected), "{error}");
        }
        let topic_prefixes = vec!["a\nprincipal=User:b".to_owned()];
        Tenant { name: "a".into(), topic_prefixes, ..Tenant::default() }.validate().unwrap_err();
    }
}
