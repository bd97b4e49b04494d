//! Tells the brokers which offset topics a backup must copy before the connectors' records.
//!
//! The names go into a dynamic config that the KafkaCluster's spec cannot set, so they restart no
//! broker. Each KafkaConnect publishes its own in its status, and writes those of all.

use std::collections::BTreeSet;
use std::time::Duration;

use barnabas_crds::connect::{ConnectStorage, config_text};
use jiff::{SignedDuration, Timestamp};
use tokio::time::timeout;

use crate::connect::context::Members;
use crate::connect::runtime::AccessScope;
use crate::kafka::{Admin, Error};
use crate::view::ClusterView;

const CONFIG: &str = "barnabas.backup.connect.offset.topics";
/// The config with which a source connector gets its own offset topic.
const OWN_TOPIC: &str = "offsets.storage.topic";
/// Below the protocol's limit for a config value.
const LIST_BYTES_MAX: usize = 32_000;
/// How often an unchanged list is compared with the brokers', or a rejected one is sent again.
const RESYNC: SignedDuration = SignedDuration::from_mins(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The offset topics that backups do not recognize by their names, the workers' first. A tenant
/// cannot change the order in which the topics of others are copied.
pub(super) fn unrecognized(
    cluster: &ClusterView,
    storage: &ConnectStorage,
    members: &Members,
    scope: &AccessScope,
) -> Vec<String> {
    let Some(parts) = cluster.position_topics() else { return Vec::new() };
    let mirrors = members.mirrors.iter().filter_map(|it| it.spec.mirror_maker.as_ref());
    let configs = members.connectors.iter().map(|it| &it.spec.config);
    let configs = configs.chain(mirrors.map(|it| &it.source_config));
    let own = configs.filter_map(|it| Some(config_text(it.get(OWN_TOPIC)?)?.trim().to_owned()));
    let own: BTreeSet<String> = own.filter(|it| *it != storage.offset_topic).collect();
    let is_name = |topic: &str| {
        let is_legal = |it: char| it.is_ascii_alphanumeric() || "._-".contains(it);
        (1..=249).contains(&topic.len()) && topic.chars().all(is_legal)
    };
    let mut topics = Vec::from_iter([storage.offset_topic.clone()].into_iter().chain(own));
    topics.retain(|topic| {
        is_name(topic)
            && !parts.iter().any(|part| topic.contains(part))
            && scope.allows(|grant| grant.allows_topic(topic))
    });
    topics
}

/// The value of [`CONFIG`] for the lists of all KafkaConnects, and the number of names that do not
/// fit. The lists take turns, so that a long one does not displace the others.
fn merge(lists: &[Vec<String>]) -> (String, usize) {
    let mut ranked: Vec<_> = lists.iter().flat_map(|list| list.iter().enumerate()).collect();
    ranked.sort();
    let mut bytes = 0;
    let (fitting, omitted): (Vec<_>, Vec<_>) = ranked.into_iter().partition(|(_, name)| {
        bytes += name.len() + 1;
        bytes <= LIST_BYTES_MAX
    });
    let names: BTreeSet<&str> = fitting.into_iter().map(|(_, name)| name.as_str()).collect();
    (Vec::from_iter(names).join(","), omitted.len())
}

/// The last value of [`CONFIG`] that was sent, and when.
#[derive(Default)]
pub(super) struct Publisher(Option<(String, Timestamp)>);

impl Publisher {
    /// Stores the `lists` of all KafkaConnects of a cluster, if that is due.
    pub(super) async fn publish(&mut self, admin: &Admin, lists: &[Vec<String>], now: Timestamp) {
        let (value, omitted) = merge(lists);
        let is_recent =
            |(sent, at): &(String, Timestamp)| *sent == value && now.duration_since(*at) < RESYNC;
        if self.0.as_ref().is_some_and(is_recent) {
            return;
        }
        if omitted > 0 {
            tracing::warn!(
                omitted,
                "too many offset topics for backups: put `offset` in the names"
            );
        }
        let stored = timeout(REQUEST_TIMEOUT, Box::pin(store(admin, &value))).await;
        let error = match stored {
            Ok(Ok(rejection)) => rejection,
            Ok(Err(error)) => Some(error.to_string()),
            Err(elapsed) => Some(elapsed.to_string()),
        };
        if let Some(error) = error {
            tracing::warn!(error, "failed to pass the offset topics to the brokers' backups");
        }
        self.0 = Some((value, now));
    }
}

/// Returns the brokers' rejection, if any.
async fn store(admin: &Admin, value: &str) -> Result<Option<String>, Error> {
    if admin.defaults(&[CONFIG]).await?.get(CONFIG).is_some_and(|stored| stored == value) {
        return Ok(None);
    }
    let change = [(CONFIG.to_owned(), Some(value.to_owned()))].into();
    Ok(admin.set_defaults(&change).await?.err().map(|it| it.to_string()))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use barnabas_crds::config::dynamic::is_dynamic;
    use barnabas_metadata::config::check_dynamic;
    use serde_json::json;

    use super::*;
    use crate::cluster::fixtures;
    use crate::connect::testing::{grant, resource, storage};
    use crate::fake::broker::FakeBroker;
    use crate::fake::{CLUSTER_WIDE, FakeKafka};
    use crate::view::POSITION_TOPICS;
    use crate::view::tests::edited;

    #[test]
    fn lists_granted_offset_topics_that_backups_do_not_recognize() {
        let bucket = "tieredStorage: {url: 's3://a/b'}";
        let replaced = format!("{bucket}, config: {{{POSITION_TOPICS}: state}}");
        let disabled = "tieredStorage: {url: 's3://a/b', backup: {enabled: false}}";
        for (fields, of_workers, of_connector, expected) in [
            (bucket, "shop.offsets", "shop.pg-offsets", ""),
            (bucket, "shop.state", "shop.pg", "shop.state shop.pg"),
            (bucket, "shop.offsets", "bank.orders", ""),
            (bucket, "shop.offsets", "shop.a,bank.orders", ""),
            (replaced.as_str(), "shop.offsets", "shop.state", "shop.offsets"),
            (disabled, "shop.state", "shop.pg", ""),
            ("", "shop.state", "shop.pg", ""),
        ] {
            let spec = json!({"connectRef": {"name": "cdc"}, "class": "a.Source"});
            let config = json!({"config": {OWN_TOPIC: of_connector}});
            let connectors = vec![Arc::new(resource("KafkaConnector", "pg", spec, &config))];
            let members = Members { connectors, mirrors: Vec::new() };
            let storage = ConnectStorage { offset_topic: of_workers.to_owned(), ..storage() };
            let cluster = edited(&fixtures::resource(), fields);
            let scope = AccessScope::Tenant(grant(&json!({})));
            assert_eq!(unrecognized(&cluster, &storage, &members, &scope).join(" "), expected);
        }
    }

    #[test]
    fn long_list_does_not_displace_others() {
        let long = Vec::from_iter((0..1000).map(|it| format!("{it:0>99}")));
        let (value, omitted) = merge(&[long, vec!["z".to_owned()]]);
        assert!(value.ends_with(",z") && value.len() <= LIST_BYTES_MAX);
        assert_eq!(omitted, 681);
    }

    #[tokio::test(start_paused = true)]
    async fn stores_names_in_dynamic_config_and_restores_them() {
        assert!(check_dynamic(CONFIG, true).is_ok() && !is_dynamic(CONFIG));
        let (kafka, mut publisher) = (FakeKafka::default(), Publisher::default());
        let lists = ["b", "a"].map(|it| vec![it.to_owned()]);
        for (rounds, expected) in [(0, Some("a,b")), (0, None), (1, Some("a,b"))] {
            publisher
                .publish(&kafka.admin(), &lists, Timestamp::UNIX_EPOCH + RESYNC * rounds)
                .await;
            let stored = kafka.state().groups.remove(CLUSTER_WIDE).unwrap_or_default();
            assert_eq!(stored.get(CONFIG).map(String::as_str), expected);
        }
    }
}
