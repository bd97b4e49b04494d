//! Parses and formats ACL resource patterns and operations.

use std::fmt::{self, Display, Formatter};

/// The filter wildcard.
pub(crate) const ANY: i8 = 1;
/// `PatternType`. `MATCH` selects every pattern that matches a name.
pub(crate) const MATCH: i8 = 2;
pub(crate) const LITERAL: i8 = 3;
pub(crate) const PREFIXED: i8 = 4;
/// `ResourceType.CLUSTER`.
const CLUSTER: i8 = 4;
const CLUSTER_NAME: &str = "kafka-cluster";

/// Resource types and their protocol codes.
pub(crate) const RESOURCES: [(&str, i8); 6] = [
    ("topic", 2),
    ("group", 3),
    ("cluster", CLUSTER),
    ("transactional-id", 5),
    ("delegation-token", 6),
    ("user", 7),
];

/// Operations and their protocol codes.
pub(crate) const OPERATIONS: [(&str, i8); 14] = [
    ("all", 2),
    ("read", 3),
    ("write", 4),
    ("create", 5),
    ("delete", 6),
    ("alter", 7),
    ("describe", 8),
    ("cluster-action", 9),
    ("describe-configs", 10),
    ("alter-configs", 11),
    ("idempotent-write", 12),
    ("create-tokens", 13),
    ("describe-tokens", 14),
    ("two-phase-commit", 15),
];

/// A literal or prefixed resource pattern.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Pattern {
    pub resource_type: i8,
    pub name: String,
    pub pattern_type: i8,
}

impl Pattern {
    /// Parses `topic:orders`, `topic:orders-*` or `cluster`.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        if text == "cluster" {
            let name = CLUSTER_NAME.to_owned();
            return Ok(Self { resource_type: CLUSTER, name, pattern_type: LITERAL });
        }
        let (kind, name) = text.split_once(':').unwrap_or((text, ""));
        let resource_type = code_of(&RESOURCES, kind)?;
        let (name, pattern_type) = match name.strip_suffix('*') {
            Some(prefix) if !prefix.is_empty() => (prefix, PREFIXED),
            _ => (name, LITERAL),
        };
        if name.is_empty() || resource_type == CLUSTER {
            return Err("expected KIND:NAME (e.g. topic:orders) or cluster".to_owned());
        }
        Ok(Self { resource_type, name: name.to_owned(), pattern_type })
    }

    /// Takes a trailing `*` as part of the name if `is_literal` is set.
    pub(crate) fn literal_if(&self, is_literal: bool) -> Self {
        if is_literal && self.pattern_type == PREFIXED {
            let name = format!("{}*", self.name);
            return Self { resource_type: self.resource_type, name, pattern_type: LITERAL };
        }
        self.clone()
    }
}

impl Display for Pattern {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let kind = name_of(&RESOURCES, self.resource_type);
        match self.pattern_type {
            _ if self.resource_type == CLUSTER => f.write_str(kind),
            PREFIXED => write!(f, "{kind}:{}*", self.name),
            _ => write!(f, "{kind}:{}", self.name),
        }
    }
}

/// Parses an operation name into its protocol code.
pub(crate) fn operation(name: &str) -> Result<i8, String> {
    code_of(&OPERATIONS, name)
}

fn code_of(table: &[(&str, i8)], name: &str) -> Result<i8, String> {
    // Kafka's tools spell describe-configs as DescribeConfigs or DESCRIBE_CONFIGS.
    let name = name.replace(['-', '_'], "");
    let found = table.iter().find(|(entry, _)| entry.replace('-', "").eq_ignore_ascii_case(&name));
    found.map(|(_, code)| *code).ok_or_else(|| {
        let names: Vec<&str> = table.iter().map(|(name, _)| *name).collect();
        format!("expected one of {}", names.join(", "))
    })
}

/// Returns the name of a protocol code.
pub(crate) fn name_of<'a>(table: &[(&'a str, i8)], code: i8) -> &'a str {
    table.iter().find(|(_, entry)| *entry == code).map_or("unknown", |(name, _)| *name)
}

#[cfg(test)]
mod tests {
    use barnabas_security::ResourceType;
    use barnabas_security::acl::{AclOperation, PatternType};

    use super::*;

    #[test]
    fn patterns_round_trip() {
        for text in ["topic:orders", "topic:orders-*", "topic:*", "group:a:b", "cluster"] {
            assert_eq!(Pattern::parse(text).unwrap().to_string(), text);
        }
        assert_eq!(Pattern::parse("topic:a*").unwrap().pattern_type, PREFIXED);
        assert_eq!(Pattern::parse("topic:*").unwrap().pattern_type, LITERAL);
        for wrong in ["", "orders", "topic", "topic:", "queue:a", "cluster:a"] {
            assert!(Pattern::parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn codes_match_the_broker() {
        for (name, code) in OPERATIONS {
            let variant = format!("{:?}", AclOperation::from_code(code).unwrap());
            let plain = variant.trim_start_matches("Only(").trim_end_matches(')').to_lowercase();
            assert_eq!(plain, name.replace('-', ""));
        }
        for (name, code) in RESOURCES {
            let variant = format!("{:?}", ResourceType::from_code(code).unwrap());
            assert_eq!(variant.to_lowercase(), name.replace('-', ""));
        }
        assert_eq!(PatternType::from_code(PREFIXED), Some(PatternType::Prefixed));
    }
}
