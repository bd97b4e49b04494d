//! Validation of link definitions.

use std::net::Ipv6Addr;

use super::selection::{COMPACTION_VERIFIED, POSITION_LOST, is_cluster_state};
use crate::config::{self, AlterOp, Scope};
use crate::image::SCHEMAS_TOPIC;
use crate::link_state::LinkDefinition;

/// The longest name of a Kubernetes resource.
const NAME_BYTES_MAX: usize = 253;
/// Leaves room for the rest of the link in one config value.
const DEFINITION_BYTES_MAX: usize = 28 << 10;
const QUIET_PERIOD_MS_MAX: i64 = 86_400_000;

/// Checks the name of a link or of credentials. A valid name cannot escape a directory.
///
/// # Errors
///
/// Returns a message with the rule.
pub fn validate_name(name: &str) -> Result<(), String> {
    let starts_well = name.starts_with(|it: char| it.is_ascii_alphanumeric());
    if starts_well && name.len() <= NAME_BYTES_MAX && name.chars().all(is_name_char) {
        return Ok(());
    }
    Err(format!(
        "the name {name:?} is invalid: use 1 to {NAME_BYTES_MAX} ASCII letters, digits, '.', '_' \
         and '-', and start with a letter or digit"
    ))
}

impl LinkDefinition {
    /// Checks everything that depends on neither cluster.
    ///
    /// # Errors
    ///
    /// Returns a message about the first invalid field.
    pub fn validate(&self) -> Result<(), String> {
        if !serde_json::to_vec(self).is_ok_and(|json| json.len() <= DEFINITION_BYTES_MAX) {
            return Err(format!(
                "the definition exceeds {DEFINITION_BYTES_MAX} bytes: use '*' or several links"
            ));
        }
        if self.bootstrap.is_empty() {
            return Err("specify at least one bootstrap address of the source".to_owned());
        }
        if let Some(address) = self.bootstrap.iter().find(|it| parse_address(it).is_none()) {
            return Err(format!("the bootstrap address {address:?} is invalid: use HOST:PORT"));
        }
        if let Some(name) = &self.credentials {
            validate_name(name).map_err(|error| format!("credentials: {error}"))?;
        }
        if self.replication_factor.is_some_and(|factor| factor < 1) {
            return Err("the replication factor must be at least 1".to_owned());
        }
        if self.throttle_bytes_per_second == Some(0) {
            return Err("the throttle must be above 0: omit it, or pause the link".to_owned());
        }
        if !(0..=QUIET_PERIOD_MS_MAX).contains(&self.quiet_period_ms) {
            return Err("the quiet period must be between 0 and 24 hours".to_owned());
        }
        self.validate_patterns()?;
        self.validate_configs()
    }

    /// The hosts and ports of the valid bootstrap addresses. IPv6 hosts have no brackets.
    #[must_use]
    pub fn bootstrap_addresses(&self) -> Vec<(String, u16)> {
        self.bootstrap.iter().map(String::as_str).filter_map(parse_address).collect()
    }

    fn validate_patterns(&self) -> Result<(), String> {
        let included = &self.topics.include;
        if included.is_empty() {
            return Err("select at least one topic".to_owned());
        }
        if included.len() > 1 && included.iter().any(|it| it == SCHEMAS_TOPIC) {
            return Err(format!("{SCHEMAS_TOPIC} needs a link of its own: create a second link"));
        }
        if let Some(name) = included.iter().find(|it| is_cluster_state(it)) {
            return Err(format!("{name} is an internal topic and cannot be linked: remove it"));
        }
        if self.groups.include.iter().chain(&self.groups.exclude).any(String::is_empty) {
            return Err("a group pattern is empty: remove it".to_owned());
        }
        let patterns = included.iter().chain(&self.topics.exclude).chain(&self.follow_log_start);
        patterns.map(String::as_str).try_for_each(validate_topic_pattern)
    }

    fn validate_configs(&self) -> Result<(), String> {
        for (name, value) in &self.topic_config {
            validate_config(name, value)?;
        }
        for approval in &self.approvals {
            let invalid = || {
                format!(
                    "the approval {approval:?} is invalid: use TOPIC:KEY=VALUE with a topic \
                     config, TOPIC:{COMPACTION_VERIFIED} or GROUP:{POSITION_LOST}"
                )
            };
            let (pattern, change) = approval.split_once(':').ok_or_else(invalid)?;
            let (name, value) = change.split_once('=').ok_or_else(invalid)?;
            validate_topic_pattern(pattern)?;
            if ![COMPACTION_VERIFIED, POSITION_LOST].contains(&change) {
                config::find(Scope::Topic, name).map_err(|_| invalid())?;
                validate_config(name, value)?;
            }
        }
        Ok(())
    }
}

fn validate_config(name: &str, value: &str) -> Result<(), String> {
    let altered = config::alter(Scope::Topic, name, AlterOp::Set, Some(value), None);
    altered.map(drop).map_err(|error| error.to_string())
}

fn validate_topic_pattern(pattern: &str) -> Result<(), String> {
    if !pattern.is_empty() && pattern.chars().all(|it| it == '*' || is_name_char(it)) {
        return Ok(());
    }
    Err(format!(
        "the topic pattern {pattern:?} is invalid: use a topic name with '*' for any text, not a \
         regular expression"
    ))
}

fn parse_address(address: &str) -> Option<(String, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    let port = port.parse::<u16>().ok().filter(|port| *port > 0)?;
    let (host, is_valid) = match host.strip_prefix('[').and_then(|it| it.strip_suffix(']')) {
        Some(ip) => (ip, ip.parse::<Ipv6Addr>().is_ok()),
        None => (host, !host.is_empty() && host.chars().all(is_name_char)),
    };
    is_valid.then(|| (host.to_owned(), port))
}

fn is_name_char(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '.' | '_' | '-')
}
