//! Broker registration data.

use barnabas_metadata::feature::{FEATURES, KRAFT_VERSION, METADATA_VERSION, MetadataVersion};
use barnabas_metadata::reserved::{DURABLE_DEFAULT_FEATURE, PLACEMENT_FEATURE};
use barnabas_metadata::{OWN_FEATURES, Release};
use barnabas_quorum::KRAFT_VERSION_MAX;
use barnabas_wire::Uuid;
use barnabas_wire::api::broker_registration::{BrokerRegistrationRequest, Feature, Listener};

/// A broker's registration, without its incarnation id.
#[derive(Clone, Debug)]
pub struct Registration {
    /// `node.id`.
    pub broker_id: i32,
    /// `cluster.id`.
    pub cluster_id: String,
    /// Advertised listeners with their ports.
    pub listeners: Vec<Listener>,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// Ids of the log directories.
    pub log_dirs: Vec<Uuid>,
    /// The broker epoch in the clean-shutdown files, if all directories agree; else -1.
    pub previous_broker_epoch: i64,
    /// The static `barnabas.log.durable.acks`, which the controller cannot read.
    pub is_durable_by_default: bool,
    /// Whether the broker has recovered everything that it acknowledged for durable topics.
    pub has_durable_logs: bool,
}

impl Registration {
    /// Builds the registration request. `placement` is the level of [`PLACEMENT_FEATURE`], and
    /// `min_isr` the feature that announces the file's `min.insync.replicas`.
    pub fn request(
        &self,
        incarnation_id: Uuid,
        placement: i16,
        min_isr: Option<(&'static str, i16, i16)>,
    ) -> BrokerRegistrationRequest {
        let feature = |name: &str, min_supported_version, max_supported_version| Feature {
            name: name.to_owned(),
            min_supported_version,
            max_supported_version,
        };
        BrokerRegistrationRequest {
            broker_id: self.broker_id,
            cluster_id: self.cluster_id.clone(),
            incarnation_id,
            listeners: self.listeners.clone(),
            features: features()
                .chain([(PLACEMENT_FEATURE, 0, placement)])
                .chain([(DURABLE_DEFAULT_FEATURE, 0, self.is_durable_by_default.into())])
                .chain(min_isr)
                .map(|(name, min, max)| feature(name, min, max))
                .collect(),
            rack: self.rack.clone(),
            is_migrating_zk_broker: false,
            log_dirs: self.log_dirs.clone(),
            previous_broker_epoch: self.previous_broker_epoch,
            has_durable_logs: self.has_durable_logs,
        }
    }
}

/// The supported features: name, minimum and maximum level.
pub(super) fn features() -> impl Iterator<Item = (&'static str, i16, i16)> {
    let (oldest, latest) = (MetadataVersion::OLDEST, MetadataVersion::LATEST_PRODUCTION);
    let core_features =
        [(METADATA_VERSION, oldest.level(), latest.level()), (KRAFT_VERSION, 0, KRAFT_VERSION_MAX)];
    core_features
        .into_iter()
        .chain(FEATURES.iter().map(|feature| (feature.name, feature.min_level, feature.max_level)))
        .chain(OWN_FEATURES)
        .chain([Release::CURRENT.feature()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn announces_release_and_durability() {
        for is_durable in [false, true] {
            let registration = Registration {
                broker_id: 1,
                cluster_id: String::new(),
                listeners: Vec::new(),
                rack: None,
                log_dirs: Vec::new(),
                previous_broker_epoch: -1,
                is_durable_by_default: is_durable,
                has_durable_logs: is_durable,
            };
            let request = registration.request(Uuid([1; 16]), 0, None);
            let features = request.features.iter();
            let features: Vec<_> = features
                .map(|it| (&*it.name, it.min_supported_version, it.max_supported_version))
                .collect();
            assert!(features.contains(&Release::CURRENT.feature()));
            assert!(features.contains(&(DURABLE_DEFAULT_FEATURE, 0, is_durable.into())));
            assert_eq!(request.has_durable_logs, is_durable);
        }
    }
}
