//! ACL filters.

use crate::record::AccessControlEntryRecord;

/// The code that matches any value of an enumerated field.
const ANY: i8 = 1;
/// The pattern type that matches all literal, wildcard and prefixed ACLs applying to a name.
const MATCH: i8 = 2;
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;
const WILDCARD: &str = "*";

/// Selects ACLs by wire codes and strings; `None` matches any string (`AclBindingFilter`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AclFilter {
    /// Resource type; 1 for any.
    pub resource_type: i8,
    /// Resource name.
    pub resource_name: Option<String>,
    /// Pattern type: 1 any, 2 match, 3 literal, 4 prefixed.
    pub pattern_type: i8,
    /// Principal; `User:*` is compared literally.
    pub principal: Option<String>,
    /// Host; `*` is compared literally.
    pub host: Option<String>,
    /// Operation; 1 for any.
    pub operation: i8,
    /// 1 any, 2 deny, 3 allow.
    pub permission_type: i8,
}

impl AclFilter {
    /// The name of the first field with an unknown code, if any.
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

    /// Whether the filter matches `entry`.
    #[must_use]
    pub fn matches(&self, entry: &AccessControlEntryRecord) -> bool {
        let is_code = |expected: i8, code: i8| expected == ANY || expected == code;
        let is_text = |expected: &Option<String>, text: &str| {
            expected.as_ref().is_none_or(|expected| expected == text)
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
        let is_single = self.resource_type != ANY && self.pattern_type != MATCH;
        is_single.then_some((self.resource_type, self.resource_name.as_deref()?))
    }

    fn matches_pattern(&self, entry: &AccessControlEntryRecord) -> bool {
        let Some(name) = &self.resource_name else {
            return [ANY, MATCH, entry.pattern_type].contains(&self.pattern_type);
        };
        match (self.pattern_type, entry.pattern_type) {
            (MATCH, LITERAL) => [name.as_str(), WILDCARD].contains(&&*entry.resource_name),
            (MATCH, PREFIXED) => name.starts_with(&entry.resource_name),
            (expected, actual) => [ANY, actual].contains(&expected) && *name == entry.resource_name,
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

    /// Names of the matching entries, with `*` appended to prefixes.
    fn matching_names(filter: &AclFilter) -> Vec<String> {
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
    fn matches_names_by_pattern_type() {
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
            assert_eq!(
                matching_names(&filter(pattern_type, name)),
                expected,
                "{pattern_type} {name:?}"
            );
        }
    }

    #[test]
    fn reports_fields_with_unknown_codes() {
        assert_eq!(filter(ANY, None).unknown_field(), None);
        assert_eq!(filter(0, None).unknown_field(), Some("pattern type"));
        let newer = AclFilter { operation: 16, ..filter(ANY, None) };
        assert_eq!(newer.unknown_field(), Some("operation"));
    }
}
