//! What an answer says about rights: error codes, allowed operations, and what is named at all.
//! Offsets, ids and messages may differ.

use std::fmt::Debug;

/// Fields that are compared. All others belong to one broker, or to one moment.
const COMPARED: &[&str] = &[
    "api_key",
    "authorized_operations",
    "cluster_authorized_operations",
    "coordinator_keys",
    "entity_name",
    "entity_type",
    "error_code",
    "feature",
    "group_id",
    "index",
    "key",
    "name",
    "operation",
    "partition",
    "partition_error_code",
    "partition_id",
    "partition_index",
    "principal",
    "principal_name",
    "resource_name",
    "resource_type",
    "topic",
    "topic_authorized_operations",
    "topic_config_error_code",
    "topic_name",
    "transactional_id",
    "user",
];

/// The compared fields of a message, in braces for each member of a list. Members are sorted: their
/// order says nothing.
pub(super) fn said(message: &impl Debug) -> String {
    let text = format!("{message:#?}");
    block(&mut text.lines().skip(1), "", false)
}

/// What the lines say up to the end of a struct, a list or an option: the value of `field`.
fn block<'a>(lines: &mut impl Iterator<Item = &'a str>, field: &str, is_list: bool) -> String {
    let mut said = Vec::new();
    while let Some(line) = lines.next() {
        let line = line.trim().trim_end_matches(',');
        if matches!(line, "}" | "]" | ")") {
            break;
        }
        let (name, value) = match line.split_once(": ") {
            Some((name, value)) if is_name(name) => (name, value),
            _ => (field, line),
        };
        if value.ends_with(['{', '[', '(']) {
            let inner = block(lines, name, value.ends_with('['));
            if is_list {
                said.push(format!("{{{inner}}}"));
            } else if !inner.is_empty() {
                said.push(inner);
            }
        } else if COMPARED.contains(&name) {
            let value = value.trim_start_matches("ErrorCode(").trim_end_matches(')');
            said.push(format!("{name}={value}"));
        }
    }
    if is_list {
        said.sort_unstable();
    }
    said.join(" ")
}

fn is_name(text: &str) -> bool {
    text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_' || c == '#')
}

#[cfg(test)]
mod tests {
    use barnabas_wire::ErrorCode;
    use barnabas_wire::api::delete_topics::{DeletableTopicResult, DeleteTopicsResponse};

    use super::*;

    #[test]
    fn names_and_codes_are_compared_and_messages_are_not() {
        let refused = DeletableTopicResult {
            name: Some("t".to_owned()),
            error_code: ErrorCode::TOPIC_AUTHORIZATION_FAILED,
            error_message: Some("name: no".to_owned()),
            ..DeletableTopicResult::default()
        };
        let hidden = DeletableTopicResult::default();
        let response =
            DeleteTopicsResponse { responses: vec![refused, hidden], throttle_time_ms: 7 };
        assert_eq!(
            said(&response),
            "{name=\"\" error_code=NONE} {name=\"t\" error_code=TOPIC_AUTHORIZATION_FAILED}"
        );
    }
}
