//! Findings about feature levels and the releases of the registered nodes.

use std::ops::RangeInclusive;

use barnabas_metadata::feature::{METADATA_VERSION, MetadataVersion};
use barnabas_metadata::{Image, NodeSoftware};

use super::report::{Category, Report};
use crate::bootstrap::is_supported;

/// The highest `metadata.version` of Apache Kafka 4.3 and 4.4. Nodes register no release number.
const KAFKA_LEVELS: RangeInclusive<i16> = 30..=33;

pub(super) fn check(report: &mut Report, image: &Image, voters: &[i32]) {
    for (name, level) in image.features.iter().filter(|(name, level)| !is_supported(name, *level)) {
        let message = format!(
            "level {level} is not supported. Lower it with kafka-features.sh, or use a cluster link"
        );
        report.block(Category::Feature, name, &message);
    }
    if let Some(version) = image.features.metadata_version()
        && !version.supports_controller_registration()
    {
        let message = format!(
            "at {version} controllers do not register, so Barnabas cannot tell which run Kafka. \
             Raise it to 3.7-IV0 or later with kafka-features.sh"
        );
        report.block(Category::Feature, METADATA_VERSION, &message);
    }
    for broker in image.cluster.brokers() {
        let features = broker.features.iter().map(|it| (&it.name, it.max_supported_version));
        check_release(report, format!("broker {}", broker.id), features);
    }
    for id in voters {
        let node = format!("controller {id}");
        if let Some(controller) = image.cluster.controller(*id) {
            let features = controller.registration.features.iter();
            check_release(report, node, features.map(|it| (&it.name, it.max_supported_version)));
        } else {
            let message = "a voter has not registered. Check that it runs Kafka 4.3 or 4.4";
            report.warn(Category::Feature, "release", message).push(node);
        }
    }
}

/// `features` has the highest level of each feature that the node supports.
fn check_release<'a>(
    report: &mut Report,
    node: String,
    mut features: impl Iterator<Item = (&'a String, i16)> + Clone,
) {
    let software = NodeSoftware::of(features.clone().map(|(name, _)| name));
    let level = features.find(|(name, _)| *name == METADATA_VERSION).map_or(0, |(_, level)| level);
    let message = match software {
        NodeSoftware::Barnabas => return,
        NodeSoftware::Kafka if KAFKA_LEVELS.contains(&level) => return,
        NodeSoftware::EarlyBarnabas => {
            "a node runs Barnabas 0.3.0 or earlier. Upgrade it to 0.5.0 first".to_owned()
        }
        NodeSoftware::Kafka | NodeSoftware::Unknown => {
            let version = MetadataVersion::from_level(level)
                .map_or_else(|| format!("level {level}"), |version| version.to_string());
            format!(
                "a node supports metadata.version up to {version}, so it is not Apache Kafka 4.3 \
                 or 4.4. Install one of those, unregister a retired node, or use a cluster link"
            )
        }
    };
    report.block(Category::Feature, "release", &message).push(node);
}
