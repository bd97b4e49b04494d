//! Keeps users from directing a group's dead letters to a topic that they cannot write.

use barnabas_controller::validate_topic_name;
use barnabas_metadata::config::{AlterOp, DEAD_LETTER_TOPIC};
use barnabas_metadata::feature::SHARE_VERSION;
use barnabas_metadata::image::{ConfigResource, ConfigResourceType};
use barnabas_wire::ErrorCode;

use super::resource_id::ResourceId;
use super::tls_change::ConfigChange;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;

/// Authorizes `Write` on a new dead-letter topic, and warns if the topic would have no effect.
/// Rejects an illegal name, since writes to it would be retried forever.
pub(super) fn authorize(
    ctx: &RequestContext,
    ResourceId { resource_type, name: group }: ResourceId<'_>,
    change: &ConfigChange<'_>,
) -> Result<(), ResourceError> {
    if resource_type != ConfigResourceType::Group.value() {
        return Ok(());
    }
    let image = ctx.node().cluster.image.load();
    let current = image.configs.value(&ConfigResource::group(group), DEAD_LETTER_TOPIC);
    let edits =
        change.edits.iter().filter(|it| it.0 == DEAD_LETTER_TOPIC && it.1 != Some(AlterOp::Delete));
    let topics = edits.filter_map(|edit| edit.2.map(str::trim));
    let mut is_changed = false;
    for topic in topics.filter(|it| !it.is_empty() && Some(*it) != current) {
        if !ctx.allows(Operation::Write, Resource::Topic(topic)) {
            let message =
                format!("setting {DEAD_LETTER_TOPIC} requires the Write ACL on that topic");
            return Err(ResourceError::new(ErrorCode::TOPIC_AUTHORIZATION_FAILED, message));
        }
        if let Err(error) = validate_topic_name(topic) {
            let message = format!("{DEAD_LETTER_TOPIC}: {}", error.message);
            return Err(ResourceError::new(ErrorCode::INVALID_CONFIG, message));
        }
        is_changed = true;
    }
    if is_changed && image.features.level(SHARE_VERSION) < 2 {
        tracing::warn!(group, "{DEAD_LETTER_TOPIC} has no effect: upgrade share.version to 2");
    }
    Ok(())
}
