//! Keeps a KafkaTopic from undoing what a cluster link has copied. No I/O.

use barnabas_metadata::link::{LinkedTopic, TopicAccess};

use super::step::TopicStep;
use super::validate::Topic;
use crate::kafka::{Configs, TopicState};

/// Stalls a spec that omits a copied config, or that contradicts the link before its cut-over.
pub(super) fn conflict(
    topic: &Topic,
    (state, configs): (&TopicState, &Configs),
    linked: &LinkedTopic,
) -> Option<TopicStep> {
    let (link, is_read_only) = (&linked.link, linked.access != TopicAccess::Released);
    let copied = configs.iter().filter(|(name, _)| linked.configs.contains_key(*name));
    let conflicting = copied.filter(|(name, value)| {
        topic.configs.get(*name).is_none_or(|desired| is_read_only && desired != *value)
    });
    let lines: Vec<String> = conflicting.map(|(name, it)| format!("{name}: {it:?}")).collect();
    let count = state.count();
    let (reason, message) = if !lines.is_empty() {
        let lines = lines.join(", ");
        let message = format!(
            "cluster link {link} copied configs that the spec would change. Put these lines in \
             spec.config: {lines}"
        );
        ("ConfigsNotInSpec", message)
    } else if is_read_only && topic.partitions.is_some_and(|desired| desired != count) {
        let message = format!(
            "cluster link {link} copies the partition count until its cut-over: set partitions: \
             {count}, or remove the field"
        );
        ("PartitionsLinked", message)
    } else {
        return None;
    };
    Some(TopicStep::Stall { reason: reason.to_owned(), message })
}
