//! Subject names. `:.sales:orders-value` is `orders-value` in the context `.sales`.
//!
//! A *scope* is what a config or mode applies to: a subject, a context (`:.sales:`), or the default
//! context (the empty string).

use crate::error::{Code, Error};
use crate::limits;

/// The context of unqualified subjects.
pub const DEFAULT_CONTEXT: &str = ".";
/// The scope whose settings apply to all contexts.
pub const GLOBAL_SCOPE: &str = ":.__GLOBAL:";
/// The subject prefix that matches all contexts.
pub const ANY_CONTEXT: &str = ":*:";

/// Splits a subject into its context and its unqualified name.
#[must_use]
pub fn split(subject: &str) -> (&str, &str) {
    match subject.strip_prefix(':').filter(|rest| rest.starts_with('.')) {
        Some(rest) => rest.split_once(':').unwrap_or((rest, "")),
        None => (DEFAULT_CONTEXT, subject),
    }
}

/// The context of a subject, with its leading dot.
#[must_use]
pub fn context(subject: &str) -> &str {
    split(subject).0
}

/// The inverse of [`split`].
#[must_use]
pub fn join(context: &str, name: &str) -> String {
    if context == DEFAULT_CONTEXT { name.to_owned() } else { format!(":{context}:{name}") }
}

/// The stored form of `subject`, placed in `context` unless it names its own.
#[must_use]
pub fn qualify(context: &str, subject: &str) -> String {
    if !subject.starts_with(":.") {
        return join(context, subject);
    }
    let (context, name) = split(subject.trim_start_matches(":.:"));
    join(context, name)
}

/// Whether the scope is a context rather than a subject.
#[must_use]
pub fn is_context(scope: &str) -> bool {
    split(scope).1.is_empty()
}

/// Whether the settings of `scope` apply to `subject`.
#[must_use]
pub fn is_within(subject: &str, scope: &str) -> bool {
    subject == scope
        || scope == GLOBAL_SCOPE
        || (is_context(scope) && context(subject) == context(scope))
}

/// Whether the subject matches a `subjectPrefix` parameter.
#[must_use]
pub fn has_prefix(subject: &str, prefix: &str) -> bool {
    let (context, name) = split(subject);
    let (wanted, start) =
        prefix.strip_prefix(ANY_CONTEXT).map_or_else(|| split(prefix), |start| (context, start));
    context == wanted && name.starts_with(start)
}

/// The topic whose ACLs govern the subject, in any context. The topic need not exist.
#[must_use]
pub fn topic(subject: &str) -> &str {
    let name = split(subject).1;
    let topic = name.strip_suffix("-value").or_else(|| name.strip_suffix("-key"));
    topic.filter(|topic| !topic.is_empty()).unwrap_or(name)
}

pub(crate) fn validate(subject: &str) -> Result<(), Error> {
    if is_context(subject) {
        return Err(Code::InvalidSubject.with("Invalid subject: the name is empty"));
    }
    validate_scope(subject)
}

pub(crate) fn validate_scope(scope: &str) -> Result<(), Error> {
    let name = split(scope).1;
    let problem = if scope.len() > limits::SUBJECT_BYTES {
        format!("use at most {} bytes", limits::SUBJECT_BYTES)
    } else if scope.chars().any(char::is_control) {
        "remove the control characters".to_owned()
    } else if matches!(name, "*" | "__GLOBAL" | "__EMPTY")
        || name.starts_with(":.")
        || name.starts_with(ANY_CONTEXT)
        || (scope.starts_with(GLOBAL_SCOPE) && !name.is_empty())
    {
        format!("'{scope}' is reserved")
    } else {
        return Ok(());
    };
    Err(Code::InvalidSubject.with(format!("Invalid subject: {problem}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn qualifies_to_one_spelling() {
        for (context, subject, stored) in [
            (".", "a", "a"),
            (".", ":.:a", "a"),
            (".", ":.::.:a", "a"),
            (".", ":.::.c:a", ":.c:a"),
            (".", ":.c", ":.c:"),
            (".c", "a:b", ":.c:a:b"),
            (".c", ":.d:a", ":.d:a"),
            (".c", ":.:a", "a"),
        ] {
            assert_eq!(qualify(context, subject), stored);
            assert_eq!(qualify(".", stored), stored);
        }
    }

    #[test]
    fn maps_subjects_to_topics() {
        let subjects = ["a-value", ":.c:a-key", "a-key-value", "com.acme.A", "-value"];
        assert_eq!(subjects.map(topic), ["a", "a", "a-key", "com.acme.A", "-value"]);
        assert_eq!(topic("a-com.acme.A"), "a-com.acme.A");
    }

    #[test]
    fn rejects_reserved_names() {
        for name in ["", ":.c:", "*", "a\n", ":*:a", ":.c::.d:a", ":.__GLOBAL:a"] {
            assert_eq!(validate(name).unwrap_err().code, Code::InvalidSubject, "{name}");
        }
    }
}
