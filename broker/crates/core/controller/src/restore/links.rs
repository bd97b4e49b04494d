//! Restores cluster links, paused.
//!
//! A backup's metadata is newer than its logs. An unfinished cut-over is therefore not resumed: the
//! logs may lack records that the promotion had waited for.

use barnabas_metadata::link::{
    Cutover, DesiredState, Link, LinkPhase, LinkedTopic, Problem, Reason, SealForm, TopicAccess,
};
use barnabas_metadata::reserved::RESTORED_LINK;
use barnabas_metadata::restore::LEADER_EPOCH_GAP;
use barnabas_metadata::{EXTENSIONS_LEVEL, Image, MetadataRecord};
use barnabas_wire::Uuid;

use super::{RestoredCluster, RestoredTopic};

/// The records of the links that `state` lacks.
pub(super) fn missing(state: &Image, backup: &RestoredCluster) -> Vec<MetadataRecord> {
    let links = backup.image.links.iter().filter(|link| state.links.get(&link.name).is_none());
    links.map(|link| restored(link).record()).collect()
}

/// The link state of a topic, for the batch that creates the topic.
pub(super) fn topic_records(
    backup: &RestoredCluster,
    topic: &RestoredTopic,
) -> Vec<MetadataRecord> {
    let Some(saved) = backup.image.links.topic(topic.id) else { return Vec::new() };
    let mut linked = LinkedTopic::clone(saved);
    match linked.access {
        // If the restore has raised the retention, lowering it again needs an approval.
        TopicAccess::Mirroring => {
            let retention = topic.configs.get_key_value("retention.ms");
            linked.configs.extend(retention.map(|(name, value)| (name.clone(), value.clone())));
        }
        // The logs may already end in local batches, after which nothing can be copied.
        TopicAccess::Sealing => {
            let subject = topic.name.clone();
            let message = format!(
                "Topic {subject} was backed up during a cut-over, so copying cannot resume. Fail \
                 the link over, or delete the topic to copy it again."
            );
            linked.access = TopicAccess::Mirroring;
            linked.fault = Some(Problem { reason: Reason::Restored, subject, message });
        }
        // The topic is not a copy yet, and may have local transactions to abort.
        TopicAccess::Claiming => return Vec::new(),
        TopicAccess::Released => {}
    }
    let mut records = vec![linked.record()];
    records.extend(Cutover::records(topic.id, &backup.image.links.cutovers(topic.id)));
    records
}

/// The records that end a copy which is restored as the ordinary topic `topic_id`, and the epoch
/// above which all of its partitions must start. Without them, the loader appends a producer reset.
pub(super) fn seal_of_copy(
    state: &Image,
    topic: &RestoredTopic,
    topic_id: Uuid,
) -> (i32, Vec<MetadataRecord>) {
    // Only the level keeps out the brokers that would not see a seal without a record.
    let is_locked = state.extensions_level() == EXTENSIONS_LEVEL;
    let Some(ends) = topic.copy_ends.as_ref().filter(|_| is_locked) else {
        return (0, Vec::new());
    };
    let last_epoch = topic.leader_epochs.iter().copied().fold(0, i32::max);
    let linked = LinkedTopic {
        topic_id,
        link: RESTORED_LINK.to_owned(),
        access: TopicAccess::Released,
        epoch_floor: last_epoch.saturating_add(LEADER_EPOCH_GAP),
        seal: SealForm::Epoch,
        ..LinkedTopic::default()
    };
    let cutover = |(partition, &offset)| Cutover { partition, offset, ..Cutover::default() };
    let cutovers: Vec<_> = (0..).zip(ends).map(cutover).collect();
    let mut records = vec![linked.record()];
    records.extend(Cutover::records(topic_id, &cutovers));
    (last_epoch, records)
}

fn restored(saved: &Link) -> Link {
    // Revisions are offsets in the metadata log, which starts again.
    let mut link = Link { revision: 0, ..saved.clone() };
    if matches!(link.phase, LinkPhase::Finished(_)) {
        return link;
    }
    // Only a change of the desired state ends the pause.
    if link.definition.state == DesiredState::FailedOver {
        link.definition.state = DesiredState::Paused;
    }
    Link { phase: LinkPhase::Mirroring, is_restored: true, stopped_at_ms: None, ..link }
}
