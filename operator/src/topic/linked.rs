//! Keeps a KafkaTopic from undoing what a cluster link has copied. No I/O.

use barnabas_metadata::link::{LinkedTopic, TopicAccess};
use kube::ResourceExt;

use super::step::TopicStep;
use super::validate::Topic;
use crate::kafka::{Configs, TopicState};
use crate::reason::Reason;

/// Annotation with the comma-separated copied configs that the spec may change after the cut-over.
/// Without it, a manifest that predates the link is indistinguishable from a deliberate edit.
pub(super) const CHANGE_COPIED: &str = "kafka.barnabas.dev/change-copied-configs";

/// Names of the copied configs among `configs` that the spec omits, and that keep their values.
/// `linked` is the brokers' entry. Brokers without links have none, so the status stands in for it.
pub(super) fn kept(
    topic: &Topic,
    state: &TopicState,
    configs: &Configs,
    linked: Option<&LinkedTopic>,
) -> Vec<String> {
    let is_read_only = linked.is_some_and(|it| it.access != TopicAccess::Released);
    let is_copied = |name: &String| match linked {
        Some(linked) => linked.configs.contains_key(name),
        None => topic.has_taken_over(state) && topic.copied_configs.contains(name),
    };
    let omitted = configs.keys().filter(|name| !topic.configs.contains_key(*name));
    let kept = omitted.filter(|it| is_copied(it) && (is_read_only || !is_annotated(topic, it)));
    kept.cloned().collect()
}

/// Stalls a spec that changes a copied config, or the partition count of a read-only copy.
pub(super) fn conflict(
    topic: &Topic,
    state: &TopicState,
    configs: &Configs,
    linked: &LinkedTopic,
) -> Option<TopicStep> {
    let (link, is_read_only) = (&linked.link, linked.access != TopicAccess::Released);
    let conflicting = configs.iter().filter(|&(name, current)| {
        let Some(copied) = linked.configs.get(name) else { return false };
        topic.configs.get(name).is_some_and(|desired| desired != current && desired != copied)
            && (is_read_only || !is_annotated(topic, name))
    });
    let lines: Vec<String> = conflicting.map(|(name, it)| format!("{name}: {it:?}")).collect();
    let count = state.count();
    let (reason, message) = if !lines.is_empty() {
        let lines = lines.join(", ");
        let message = format!(
            "cluster link {link} copied configs that the spec would change. To change them after \
             the cut-over, list their names in the annotation {CHANGE_COPIED}. To keep them, \
             remove them from spec.config, or use the copied values: {lines}"
        );
        (Reason::ConfigsNotInSpec, message)
    } else if is_read_only && topic.partitions.is_some_and(|desired| desired != count) {
        let message = format!(
            "cluster link {link} copies the partition count until its cut-over: set partitions: \
             {count}, or remove the field"
        );
        (Reason::PartitionsLinked, message)
    } else {
        return None;
    };
    Some(TopicStep::Stall { reason, message })
}

fn is_annotated(topic: &Topic, name: &str) -> bool {
    let names = topic.resource.annotations().get(CHANGE_COPIED);
    names.is_some_and(|all| all.split(',').any(|it| it.trim() == name))
}
