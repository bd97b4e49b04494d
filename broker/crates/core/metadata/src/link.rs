//! Cluster links, which copy topics of another cluster at the same offsets: their stored state,
//! the requests that change it, and their status.

pub mod peer;
mod request;
mod selection;
pub mod status;
#[cfg(test)]
mod tests;
mod validation;

pub use crate::image::SCHEMAS_TOPIC;
pub use crate::link_state::{
    CopyGaps, Cutover, CutoverKind, DesiredState, Link, LinkDefinition, LinkPhase, LinkState,
    LinkedTopic, Problem, Reason, SealForm, Selection, TopicAccess, producer_id_floor_record,
    uuid_text,
};
pub use peer::{
    BrokerReport, GroupOffsets, PartitionReport, SyncOutcome, SyncedOffset, TopicReport,
};
pub use request::{
    LinkRequest, LinkResponse, LinkStep, MAX_CHANGES, NewTopic, TopicChange, TopicStep,
};
pub use selection::{COMPACTION_VERIFIED, POSITION_LOST, glob_matches, schemas_topic_configs};
pub use status::{LinkStatus, LinkWarning, PartitionStatus, TopicStatus};
pub use validation::validate_name;

use crate::image::Image;
use crate::reserved::digest;

impl Image {
    /// The link state of a topic, if a link keeps clients from writing to it.
    #[must_use]
    pub fn read_only_topic(&self, name: &str) -> Option<&LinkedTopic> {
        if self.links.is_empty() {
            return None;
        }
        let linked: &LinkedTopic = self.links.topic(self.topics.by_name(name)?.id)?;
        linked.is_read_only().then_some(linked)
    }

    /// Whether a link keeps clients from writing to a topic.
    #[must_use]
    pub fn is_read_only(&self, topic_name: &str) -> bool {
        self.read_only_topic(topic_name).is_some()
    }
}

/// The active broker that coordinates a link, by rendezvous hashing.
#[must_use]
pub fn coordinator_of(image: &Image, link: &str) -> Option<i32> {
    let active = image.cluster.brokers().filter(|broker| broker.is_active());
    active.map(|broker| broker.id).max_by_key(|id| {
        // One round of FNV leaves the high bits nearly independent of the last bytes.
        digest(&digest(format!("{id} {link}").as_bytes()).to_le_bytes())
    })
}
