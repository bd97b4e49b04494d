//! How much one answer describes that the size of the cluster does not limit.

use std::collections::BTreeSet;

use barnabas_metadata::Image;
use barnabas_metadata::image::{ConfigResource, ConfigResourceType};
use barnabas_wire::ErrorCode;

use crate::api::refused::Refused;

/// Groups and client metrics subscriptions without configs, which need not exist, and resources
/// that the request names again. Consoles ask about all groups of a cluster at once.
const OTHERS_MAX: usize = 10_000;

/// What a request has asked about so far.
#[derive(Debug, Default)]
pub(super) struct Allowance {
    known: BTreeSet<(i8, String)>,
    others: usize,
}

impl Allowance {
    /// Permits to describe one more resource.
    pub(super) fn take(
        &mut self,
        image: &Image,
        (resource_type, name): (i8, &str),
    ) -> Result<(), Refused> {
        let has_configs = |resource| image.configs.get(&resource).is_some();
        let is_known = match ConfigResourceType::from_value(resource_type) {
            // It has no configs to describe.
            Some(ConfigResourceType::Topic) if image.topics.by_name(name).is_none() => {
                return Ok(());
            }
            Some(ConfigResourceType::Topic) => true,
            Some(ConfigResourceType::Group) => has_configs(ConfigResource::group(name)),
            Some(ConfigResourceType::ClientMetrics) => {
                has_configs(ConfigResource::client_metrics(name))
            }
            // A broker describes itself only, whose id can be written in many ways.
            Some(ConfigResourceType::Broker) | None => {
                name.is_empty() || name.parse::<i32>().is_ok_and(|id| id.to_string() == name)
            }
        };
        if is_known && self.known.insert((resource_type, name.to_owned())) {
            return Ok(());
        }
        self.others += 1;
        if self.others <= OTHERS_MAX {
            return Ok(());
        }
        let message = format!(
            "a request describes up to {OTHERS_MAX} groups without configs of their own: ask about \
             the others in another one"
        );
        Err(Refused::new(ErrorCode::INVALID_REQUEST, message))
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
        Image::from_records(&records, Provenance::default()).expect("fits")
    }

    #[test]
    fn what_need_not_exist_is_described_up_to_a_limit() {
        let (image, mut allowance) = (image(3), Allowance::default());
        let mut described = |resource_type, name: &str| {
            allowance.take(&image, (resource_type, name)).map_err(|refused| refused.code)
        };
        for group in 0..OTHERS_MAX {
            assert_eq!(described(32, &format!("g{group}")), Ok(()));
        }
        let refused = Err(ErrorCode::INVALID_REQUEST);
        assert_eq!(described(32, "one more"), refused);
        assert_eq!(described(16, "a subscription"), refused);
        for topic in ["t1", "t2", "t3", "nowhere"] {
            assert_eq!(described(2, topic), Ok(()));
        }
        assert_eq!(described(2, "t1"), refused, "once more");
        assert_eq!(described(4, "1"), Ok(()));
        assert_eq!(described(4, "01"), refused, "the same broker");
    }
}
