//! Limits the part of a response that is not bounded by the size of the cluster.

use std::collections::BTreeSet;

use barnabas_metadata::Image;
use barnabas_metadata::image::{ConfigResource, ConfigResourceType};
use barnabas_wire::ErrorCode;

use crate::api::configs::resource_id::ResourceId;
use crate::api::resource_error::ResourceError;

/// Limit on duplicate resources and on groups and client metrics subscriptions without configs,
/// which need not exist. Admin UIs describe all groups at once.
const OTHERS_MAX: usize = 10_000;

/// Tracks the resources that a request has described so far.
#[derive(Debug, Default)]
pub(super) struct ResourceBudget {
    seen: BTreeSet<(i8, String)>,
    others: usize,
}

impl ResourceBudget {
    /// Accounts for one more resource, or fails if the limit is exceeded.
    pub(super) fn take(
        &mut self,
        image: &Image,
        ResourceId { resource_type, name }: ResourceId<'_>,
    ) -> Result<(), ResourceError> {
        let has_configs = |resource| image.configs.get(&resource).is_some();
        let is_known = match ConfigResourceType::from_value(resource_type) {
            // An unknown topic has no configs to describe.
            Some(ConfigResourceType::Topic) if image.topics.by_name(name).is_none() => {
                return Ok(());
            }
            Some(ConfigResourceType::Topic) => true,
            Some(ConfigResourceType::Group) => has_configs(ConfigResource::group(name)),
            Some(ConfigResourceType::ClientMetrics) => {
                has_configs(ConfigResource::client_metrics(name))
            }
            // A broker describes only itself, but its id has many spellings.
            Some(ConfigResourceType::Broker) | None => {
                name.is_empty() || name.parse::<i32>().is_ok_and(|id| id.to_string() == name)
            }
        };
        if is_known && self.seen.insert((resource_type, name.to_owned())) {
            return Ok(());
        }
        self.others += 1;
        if self.others <= OTHERS_MAX {
            return Ok(());
        }
        let message = format!(
            "a request may describe at most {OTHERS_MAX} groups without config overrides: send \
             another request for the rest"
        );
        Err(ResourceError::new(ErrorCode::INVALID_REQUEST, message))
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::image::Provenance;
    use barnabas_metadata::record::{MetadataRecord, TopicRecord};
    use barnabas_wire::Uuid;

    use super::*;

    fn image(topics: u8) -> Image {
        let topic = |id: u8| TopicRecord { name: format!("t{id}"), topic_id: Uuid([id; 16]) };
        let records: Vec<MetadataRecord> = (1..=topics).map(|id| topic(id).into()).collect();
        Image::from_records(&records, Provenance::default()).expect("records should replay")
    }

    #[test]
    fn limits_nonexistent_and_duplicate_resources() {
        let (image, mut budget) = (image(3), ResourceBudget::default());
        let mut described = |resource_type, name: &str| {
            budget
                .take(&image, ResourceId { resource_type, name })
                .map_err(|rejected| rejected.code)
        };
        for group in 0..OTHERS_MAX {
            assert_eq!(described(32, &format!("g{group}")), Ok(()));
        }
        let rejected = Err(ErrorCode::INVALID_REQUEST);
        assert_eq!(described(32, "one more"), rejected);
        assert_eq!(described(16, "a subscription"), rejected);
        for topic in ["t1", "t2", "t3", "nowhere"] {
            assert_eq!(described(2, topic), Ok(()));
        }
        assert_eq!(described(2, "t1"), rejected, "duplicate topic should be rejected");
        assert_eq!(described(4, "1"), Ok(()));
        assert_eq!(described(4, "01"), rejected, "alias of the same broker id should be rejected");
    }
}
