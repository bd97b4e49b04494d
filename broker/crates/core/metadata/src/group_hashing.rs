//! Decides how a cluster maps groups to the partitions of `__consumer_offsets`.
//!
//! Release 0.1.0 masked the sign of a group's hash, whereas Apache Kafka takes its absolute value.
//! Until the controller has stored which one a cluster uses, each broker scans its logs and
//! registers the result as its level of [`PLACEMENT_FEATURE`].

use crate::image::{BrokerImage, Image};
use crate::levels::level_record;
use crate::record::MetadataRecord;
use crate::reserved::{self, LEVELS_RESOURCE, NodeSoftware, PLACEMENT_FEATURE};
use crate::restore::{has_legacy_placement, legacy_placement_record, use_numeric_names};

/// The level for the hashing of release 0.1.0.
pub const MASKED: i16 = 1;
/// The level for the hashing of Apache Kafka.
pub const ABSOLUTE: i16 = 2;

impl Image {
    /// The stored decision, unless Apache Kafka may have placed the groups since.
    #[must_use]
    pub fn decided_hashing(&self) -> Option<i16> {
        // A restore may add the masked hashing to a new cluster, so that takes precedence.
        if has_legacy_placement(self) {
            return (!self.cluster.has_node_of(NodeSoftware::Kafka)).then_some(MASKED);
        }
        self.stored_level(PLACEMENT_FEATURE)
    }

    /// [`MASKED`] or [`ABSOLUTE`]. Fenced brokers count, since they may return with groups.
    #[must_use]
    pub fn group_hashing(&self) -> i16 {
        self.decided_hashing().unwrap_or_else(|| {
            let is_masked = self.has_level(Some(MASKED))
                || (self.has_level(None) && !self.has_level(Some(ABSOLUTE)))
                || (has_legacy_placement(self) && !self.has_kafka_placed_groups());
            if is_masked { MASKED } else { ABSOLUTE }
        })
    }

    /// The records that store the decision once it is certain, or discard an outdated one.
    #[must_use]
    pub fn hashing_records(&self) -> Vec<MetadataRecord> {
        let mut records = Vec::new();
        if self.decided_hashing().is_some() {
            return records;
        }
        if has_legacy_placement(self) {
            if self.has_kafka_placed_groups() {
                records.push(legacy_placement_record(false));
                records.push(reserved::record(LEVELS_RESOURCE, PLACEMENT_FEATURE, None));
            }
        } else if self.group_hashing() == MASKED {
            let is_final = !self.cluster.has_node_of(NodeSoftware::Kafka);
            records.extend(is_final.then(|| legacy_placement_record(true)));
        } else if self.topics.by_name("__consumer_offsets").is_none()
            || self.cluster.brokers().all(|it| registered_level(it) == Some(ABSOLUTE))
        {
            records.push(level_record(PLACEMENT_FEATURE, ABSOLUTE));
        }
        use_numeric_names(self, &mut records);
        records
    }

    /// A Kafka node that is merely registered proves nothing.
    fn has_kafka_placed_groups(&self) -> bool {
        !self.serving_kafka_nodes().is_empty()
            || (self.has_level(Some(ABSOLUTE)) && !self.has_level(Some(MASKED)))
    }

    fn has_level(&self, level: Option<i16>) -> bool {
        self.cluster.brokers().any(|it| registered_level(it) == level)
    }
}

/// `None` for release 0.1.0. Apache Kafka also lacks the feature, but gets level 0.
fn registered_level(broker: &BrokerImage) -> Option<i16> {
    let feature = broker.features.iter().find(|feature| feature.name == PLACEMENT_FEATURE);
    let level = feature.map(|feature| feature.max_supported_version);
    level.or_else(|| (broker.software() != NodeSoftware::EarlyBarnabas).then_some(0))
}

#[cfg(test)]
mod tests {
    use barnabas_wire::Uuid;

    use super::*;
    use crate::feature::{KRAFT_VERSION, METADATA_VERSION};
    use crate::record::{BrokerFeature, RegisterBrokerRecord, TopicRecord};

    /// In place of a level: a broker of 0.1.0, one of Apache Kafka, and a fenced one.
    const FIRST: i16 = -1;
    const KAFKA: i16 = -2;
    const STOPPED_KAFKA: i16 = -3;

    /// A cluster with groups, whose brokers have registered `levels` after `earlier`.
    fn cluster(earlier: &[MetadataRecord], levels: &[i16]) -> Image {
        let feature = |(name, max_supported_version): (&str, i16)| BrokerFeature {
            name: name.to_owned(),
            min_supported_version: 0,
            max_supported_version,
        };
        let topic = TopicRecord { name: "__consumer_offsets".into(), topic_id: Uuid([7; 16]) };
        let mut records = [earlier, &[topic.into()]].concat();
        for (broker_id, &level) in (0..).zip(levels) {
            let mut features = vec![(METADATA_VERSION, 1), (KRAFT_VERSION, 1)];
            match level {
                FIRST => {}
                KAFKA | STOPPED_KAFKA => features.reverse(),
                _ => features.push((PLACEMENT_FEATURE, level)),
            }
            let features = features.into_iter().map(feature).collect();
            let fenced = level == STOPPED_KAFKA;
            let record = RegisterBrokerRecord { broker_id, features, fenced, ..Default::default() };
            records.push(record.into());
        }
        Image::from_records(&records, Default::default()).unwrap()
    }

    #[test]
    fn stores_decision_once_it_is_certain() {
        let cases: [(&[i16], i16, bool); 8] = [
            (&[0, 0], ABSOLUTE, false),
            (&[ABSOLUTE, 0], ABSOLUTE, false),
            (&[ABSOLUTE, FIRST], ABSOLUTE, false),
            (&[ABSOLUTE, ABSOLUTE], ABSOLUTE, true),
            (&[ABSOLUTE, MASKED], MASKED, true),
            (&[0, FIRST], MASKED, true),
            (&[MASKED, KAFKA], MASKED, false),
            (&[KAFKA], ABSOLUTE, false),
        ];
        for (levels, hashing, is_certain) in cases {
            let image = cluster(&[], levels);
            assert_eq!(image.group_hashing(), hashing, "{levels:?}");
            let restarted = cluster(&image.hashing_records(), &[0, 0]);
            assert_eq!(restarted.decided_hashing(), is_certain.then_some(hashing), "{levels:?}");
            assert_eq!(restarted.hashing_records(), []);
        }
    }

    #[test]
    fn discards_decision_after_kafka_has_run_the_cluster() {
        let stored = cluster(&[], &[MASKED]).hashing_records();
        let cases: [(&[i16], bool); 4] = [
            (&[KAFKA], true),
            (&[ABSOLUTE, STOPPED_KAFKA], true),
            (&[0, STOPPED_KAFKA], false),
            (&[ABSOLUTE, MASKED, STOPPED_KAFKA], false),
        ];
        for (levels, is_discarded) in cases {
            let mixed = cluster(&stored, levels);
            assert_eq!(mixed.decided_hashing(), None, "brokers scan their logs");
            assert_eq!(mixed.group_hashing() == ABSOLUTE, is_discarded, "{levels:?}");
            let back = cluster(&[stored.clone(), mixed.hashing_records()].concat(), &[0]);
            assert_eq!(back.decided_hashing().is_none(), is_discarded, "{levels:?}");
        }
    }
}
