//! Keeps local transactions out of the read-only topics of cluster links.

use barnabas_metadata::Image;
use barnabas_metadata::link::TopicAccess;
use barnabas_wire::ErrorCode;

/// Fails unless a transaction may include the topic. The error is retriable if the topic may soon
/// be writable.
pub(super) fn check_writable(image: &Image, topic: &str) -> Result<(), ErrorCode> {
    match access(image, topic) {
        None | Some(TopicAccess::Released) => Ok(()),
        Some(TopicAccess::Mirroring) => Err(ErrorCode::POLICY_VIOLATION),
        Some(TopicAccess::Claiming | TopicAccess::Sealing) => {
            Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)
        }
    }
}

/// Whether the topic has no local records, so that a transaction that added it before it was linked
/// needs no marker there. That is not yet known while the link claims the topic.
pub(super) fn is_copy(image: &Image, topic: &str) -> bool {
    matches!(access(image, topic), Some(TopicAccess::Mirroring | TopicAccess::Sealing))
}

fn access(image: &Image, topic: &str) -> Option<TopicAccess> {
    image.read_only_topic(topic).map(|linked| linked.access)
}
