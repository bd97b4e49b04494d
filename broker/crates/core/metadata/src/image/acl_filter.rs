//! Which access control entries a request is about.

use crate::record::AccessControlEntryRecord;

/// The code that stands for every value, of each field that has codes.
const ANY: i8 = 1;
/// The pattern type that stands for whatever applies to a resource of the given name.
const MATCH: i8 = 2;
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;
const WILDCARD: &str = "*";

/// Chooses entries by codes as in requests and by texts, where none stands for all
/// (`AclBindingFilter`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AclFilter {
    /// Resource type; 1 for any.
    pub resource_type: i8,
    /// Resource name.
    pub resource_name: Option<String>,
    /// 1 any, 2 whatever applies to the name, 3 literal, 4 prefixed.
    pub pattern_type: i8,
    /// Principal; `User:*` is itself only.
    pub principal: Option<String>,
    /// Host; `*` is itself only.
    pub host: Option<String>,
    /// Operation; 1 for any.
    pub operation: i8,
    /// 1 any, 2 deny, 3 allow.
    pub permission_type: i8,
}

impl AclFilter {
    /// The name of a field whose code means nothing.
    #[must_use]
    pub fn unknown_field(&self) -> Option<&'static str> {
        let fields = [
            ("resource type", self.resource_type, 7),
            ("pattern type", self.pattern_type, 4),
            ("operation", self.operation, 15),
            ("permission type", self.permission_type, 3),
        ];
        let unknown = fields.into_iter().find(|(_, code, last)| !(ANY..=*last).contains(code));
        unknown.map(|(name, ..)| name)
    }

    /// Whether the entry is one of those.
    #[must_use]
    pub fn matches(&self, entry: &AccessControlEntryRecord) -> bool {
        let is_code = |wanted: i8, code: i8| wanted == ANY || wanted == code;
        let is_text = |wanted: &Option<String>, text: &str| {
            wanted.as_ref().is_none_or(|wanted| wanted == text)
        };
        is_code(self.resource_type, entry.resource_type)
            && is_text(&self.principal, &entry.principal)
            && is_text(&self.host, &entry.host)
            && is_code(self.operation, entry.operation)
            && is_code(self.permission_type, entry.permission_type)
            && self.matches_pattern(entry)
    }

    /// Type and name of the only resource whose entries can match.
    pub(super) fn resource(&self) -> Option<(i8, &str)> {
        let is_one = self.resource_type != ANY && self.pattern_type != MATCH;
        is_one.then_some((self.resource_type, self.resource_name.as_deref()?))
    }

    fn matches_pattern(&self, entry: &AccessControlEntryRecord) -> bool {
        let Some(name) = &self.resource_name else {
            return [ANY, MATCH, entry.pattern_type].contains(&self.pattern_type);
        };
        match (self.pattern_type, entry.pattern_type) {
            (MATCH, LITERAL) => [name.as_str(), WILDCARD].contains(&&*entry.resource_name),
            (MATCH, PREFIXED) => name.starts_with(&entry.resource_name),
            (wanted, is) => [ANY, is].contains(&wanted) && *name == entry.resource_name,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filter(pattern_type: i8, name: Option<&str>) -> AclFilter {
        AclFilter {
            resource_type: 2,
            resource_name: name.map(str::to_owned),
            pattern_type,
            principal: None,
            host: None,
            operation: ANY,
            permission_type: ANY,
        }
    }

    /// Names of the entries that match, prefixes with a star behind them.
    fn found(filter: &AclFilter) -> Vec<String> {
        let entries = [(LITERAL, "*"), (LITERAL, "a"), (LITERAL, "ab"), (PREFIXED, "a")];
        let matching = entries.into_iter().filter(|(pattern_type, name)| {
            filter.matches(&AccessControlEntryRecord {
                resource_type: 2,
                pattern_type: *pattern_type,
                resource_name: (*name).to_owned(),
                ..AccessControlEntryRecord::default()
            })
        });
        let star = |pattern_type| if pattern_type == PREFIXED { "*" } else { "" };
        matching.map(|(pattern_type, name)| format!("{name}{}", star(pattern_type))).collect()
    }

    #[test]
    fn names_are_found_by_the_pattern_type_that_is_asked_for() {
        let cases: [(i8, Option<&str>, &[&str]); 9] = [
            (ANY, None, &["*", "a", "ab", "a*"]),
            (MATCH, None, &["*", "a", "ab", "a*"]),
            (LITERAL, None, &["*", "a", "ab"]),
            (PREFIXED, None, &["a*"]),
            (ANY, Some("a"), &["a", "a*"]),
            (LITERAL, Some("a"), &["a"]),
            (PREFIXED, Some("a"), &["a*"]),
            (MATCH, Some("ab"), &["*", "ab", "a*"]),
            (MATCH, Some("b"), &["*"]),
        ];
        for (pattern_type, name, expected) in cases {
            assert_eq!(found(&filter(pattern_type, name)), expected, "{pattern_type} {name:?}");
        }
    }

    #[test]
    fn codes_without_a_meaning_are_named() {
        assert_eq!(filter(ANY, None).unknown_field(), None);
        assert_eq!(filter(0, None).unknown_field(), Some("pattern type"));
        let newer = AclFilter { operation: 16, ..filter(ANY, None) };
        assert_eq!(newer.unknown_field(), Some("operation"));
    }
}
