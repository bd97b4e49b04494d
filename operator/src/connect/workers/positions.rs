//! Finds the offset topics that a backup would not copy before the connectors' records. No I/O.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_crds::KafkaConnector;
use barnabas_crds::connect::{ConnectStorage, config_text};

use crate::reason::Reason;
use crate::tenant::Warning;
use crate::view::{ClusterView, POSITION_TOPICS};

/// The config with which a source connector gets its own offset topic.
const OWN_TOPIC: &str = "offsets.storage.topic";
const LISTED_MAX: usize = 10;

/// Warns of the offset topics, of the workers or of a connector, that backups do not recognize.
pub(super) fn warning(
    cluster: &ClusterView,
    storage: &ConnectStorage,
    connectors: &[Arc<KafkaConnector>],
) -> Option<Warning> {
    let parts = cluster.position_topics()?;
    let own = connectors.iter().filter_map(|it| config_text(it.spec.config.get(OWN_TOPIC)?));
    let mut topics: BTreeSet<String> = own.chain([storage.offset_topic.clone()]).collect();
    topics.retain(|topic| !parts.iter().any(|part| topic.contains(part)));
    if topics.is_empty() {
        return None;
    }
    let listed: Vec<_> = topics.iter().take(LISTED_MAX).map(|it| format!("{it:.249}")).collect();
    let message = format!(
        "source connectors can skip records after a restore, because backups do not recognize \
         these offset topics: {}. Add their names to the KafkaCluster's config {POSITION_TOPICS}, \
         which is {:?}",
        listed.join(", "),
        parts.join(",")
    );
    Some(Warning { reason: Reason::OffsetTopicNotRecognized, message })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cluster::fixtures;
    use crate::connect::testing::{resource, storage};
    use crate::view::tests::edited;

    #[test]
    fn names_offset_topics_that_backups_do_not_recognize() {
        let bucket = "tieredStorage: {url: 's3://a/b'}";
        let extended = format!("{bucket}, config: {{{POSITION_TOPICS}: 'offset, state'}}");
        let disabled = "tieredStorage: {url: 's3://a/b', backup: {enabled: false}}";
        for (fields, of_workers, of_connector, expected) in [
            (bucket, "cdc-offsets", "pg-offsets", None),
            (bucket, "cdc-state", "pg-offsets", Some(": cdc-state.")),
            (bucket, "cdc-offsets", "pg-state", Some(": pg-state.")),
            (extended.as_str(), "cdc-state", "pg-state", None),
            (disabled, "cdc-state", "pg-state", None),
            ("", "cdc-state", "pg-state", None),
        ] {
            let spec = json!({"connectRef": {"name": "cdc"}, "class": "a.Source"});
            let config = json!({"config": {OWN_TOPIC: of_connector}});
            let connector = resource::<KafkaConnector>("KafkaConnector", "pg", spec, &config);
            let storage = ConnectStorage { offset_topic: of_workers.to_owned(), ..storage() };
            let cluster = edited(&fixtures::resource(), fields);
            let found = warning(&cluster, &storage, &[Arc::new(connector)]);
            assert_eq!(found.is_some(), expected.is_some(), "{fields}: {found:?}");
            assert!(found.zip(expected).is_none_or(|(it, topic)| it.message.contains(topic)));
        }
    }
}
