//! Tenant rules for KafkaSchemas. As with ACLs, a subject belongs to its topic. No I/O.

use barnabas_crds::KafkaSchema;

use crate::reason::Reason;
use crate::tenant::{Amounts, Grant, GrantRequest, Violation, name_list};

/// Checks the subject and the direct references.
pub(super) fn grant_request(schema: &KafkaSchema, grant: &Grant) -> GrantRequest {
    let subject = schema.subject();
    let is_foreign = !grant.allows_topic(topic(subject));
    let mut violations = Vec::new();
    if is_foreign {
        let message = format!(
            "subject {subject} must belong to a topic that starts with {} in this namespace: \
             recreate the KafkaSchema with a different subject",
            grant.topic_prefixes()
        );
        violations.push(Violation { rule: Reason::SubjectPrefix, message });
    }
    let referenced = schema.spec.references.iter().map(|it| &it.subject);
    violations.extend(unreadable(grant, referenced));
    GrantRequest { amounts: Amounts::default(), violations, is_foreign }
}

/// Checks that a namespace may read these subjects.
pub(super) fn unreadable<'a>(
    grant: &Grant,
    subjects: impl IntoIterator<Item = &'a String>,
) -> Option<Violation> {
    let is_readable = |topic| grant.allows_topic(topic) || grant.allows_reading(topic);
    let names = name_list(subjects.into_iter().filter(|it| !is_readable(topic(it))))?;
    let message = format!(
        "the schema depends on {names}, which this namespace may not read: remove the reference, \
         or ask the owner of the KafkaCluster to extend readOnlyTopicPrefixes"
    );
    Some(Violation { rule: Reason::ReferencePrefix, message })
}

/// Keeps a context prefix, which no grant matches: contexts are for the cluster's owner.
fn topic(subject: &str) -> &str {
    subject.strip_suffix("-value").or_else(|| subject.strip_suffix("-key")).unwrap_or(subject)
}
