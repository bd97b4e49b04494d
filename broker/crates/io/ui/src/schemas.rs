//! Subjects and schemas, as the UI displays them.

use barnabas_schema::Json;
use serde::Serialize;

/// Larger schemas are not indented, because deep nesting multiplies their size.
const INDENTED_BYTES_MAX: usize = 256 << 10;

/// A row of the subject list.
#[derive(Debug, Serialize)]
pub struct SubjectSummary {
    /// The subject.
    pub name: String,
    /// `None` if unknown.
    pub latest: Option<VersionSummary>,
}

/// Identifies a version of a subject.
#[derive(Debug, Serialize)]
pub struct VersionSummary {
    /// The version number.
    pub version: i32,
    /// The schema id.
    pub id: i32,
    /// The `schemaType`.
    pub format: String,
}

/// A subject with one of its versions.
#[derive(Debug, Serialize)]
pub struct SubjectDetail {
    /// All undeleted versions, ascending.
    pub versions: Vec<i32>,
    /// The effective compatibility level; `None` if unknown.
    pub compatibility: Option<String>,
    /// The selected version.
    #[serde(flatten)]
    pub selected: VersionSummary,
    /// The selected version's schema.
    pub text: String,
    /// The name, subject and version of each direct reference.
    pub references: Vec<(String, String, i32)>,
}

/// Indents a schema that is JSON, unless that would change one of its numbers.
#[must_use]
pub fn indent_schema(text: &str) -> String {
    let indented = || {
        let json = Json::parse(text).ok()?;
        let pretty = serde_json::to_string_pretty(&json).ok()?;
        (Json::parse(&pretty).ok()? == json).then_some(pretty)
    };
    (text.len() <= INDENTED_BYTES_MAX).then(indented).flatten().unwrap_or_else(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indentation_keeps_order_and_numbers() {
        assert_eq!(indent_schema(r#"{"b":1,"a":2}"#), "{\n  \"b\": 1,\n  \"a\": 2\n}");
        for text in [r#"{"maximum":123456789012345678901234567890}"#, "message A {}"] {
            assert_eq!(indent_schema(text), text);
        }
    }
}
