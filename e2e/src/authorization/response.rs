//! Reduces a response to error codes, authorized operations and resource names. Offsets, ids and
//! messages may differ between the systems.

use std::fmt::Debug;

/// The compared fields. All others depend on the broker or on timing.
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

/// Formats the compared fields of a message. List elements are sorted and enclosed in braces.
pub(super) fn summary(message: &impl Debug) -> String {
    let text = format!("{message:#?}");
    block(&mut text.lines().skip(1), "", false)
}

/// Summarizes the value of `field`, consuming lines to the end of its struct, list or option.
fn block<'a>(lines: &mut impl Iterator<Item = &'a str>, field: &str, is_list: bool) -> String {
    let mut summary = Vec::new();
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
                summary.push(format!("{{{inner}}}"));
            } else if !inner.is_empty() {
                summary.push(inner);
            }
        } else if COMPARED.contains(&name) {
            let value = value.trim_start_matches("ErrorCode(").trim_end_matches(')');
            summary.push(format!("{name}={value}"));
        }
    }
    if is_list {
        summary.sort_unstable();
    }
    summary.join(" ")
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
    fn summary_omits_error_messages() {
        let denied = DeletableTopicResult {
            name: Some("t".to_owned()),
            error_code: ErrorCode::TOPIC_AUTHORIZATION_FAILED,
            error_message: Some("name: no".to_owned()),
            ..DeletableTopicResult::default()
        };
        let hidden = DeletableTopicResult::default();
        let response =
            DeleteTopicsResponse { responses: vec![denied, hidden], throttle_time_ms: 7 };
        assert_eq!(
            summary(&response),
            "{name=\"\" error_code=NONE} {name=\"t\" error_code=TOPIC_AUTHORIZATION_FAILED}"
        );
    }
}
