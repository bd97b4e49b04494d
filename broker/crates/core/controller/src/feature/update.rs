//! UpdateFeatures: changes finalized feature levels (KIP-584; Kafka: `FeatureControlManager`).

use std::collections::BTreeMap;

use barnabas_metadata::feature::{
    FEATURES, KRAFT_VERSION, METADATA_VERSION, MetadataVersion, feature,
};
use barnabas_metadata::image::{ConfigResource, ConfigResourceType};
use barnabas_metadata::record::{ClearElrRecord, ConfigRecord, FeatureLevelRecord, MetadataRecord};
use barnabas_metadata::{
    EXTENSIONS_FEATURE, EXTENSIONS_LEVEL, FORMAT_FEATURE, NodeSoftware, OWN_FEATURES, level_record,
};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::update_features::{
    FeatureUpdateKey, UpdatableFeatureResult, UpdateFeaturesRequest, UpdateFeaturesResponse,
};

use super::ELR_VERSION;
use crate::configs::MIN_ISR;
use crate::{ApiError, Controller, ControllerResult};

/// Highest kraft.version.
const KRAFT_VERSION_MAX: i16 = 1;
/// Maximum names in an error message.
const NAMES_MAX: usize = 10;

/// Kafka's `FeatureUpdate.UpgradeType`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum UpgradeType {
    Upgrade,
    SafeDowngrade,
    UnsafeDowngrade,
}

/// The changes that result from a feature update.
#[derive(Debug, Default)]
struct FeatureChanges {
    records: Vec<MetadataRecord>,
    /// Stored by the quorum rather than in a metadata record.
    kraft_version: Option<i16>,
}

impl Controller {
    /// Applies all updates atomically.
    pub(crate) fn update_features(
        &self,
        request: &UpdateFeaturesRequest,
    ) -> ControllerResult<UpdateFeaturesResponse> {
        let mut changes = match self.feature_changes(&request.feature_updates) {
            Ok(changes) => changes,
            Err(error) => {
                let response = UpdateFeaturesResponse {
                    error_code: error.code,
                    error_message: Some(format!(
                        "no features were updated because one update is invalid: {}",
                        error.message
                    )),
                    ..UpdateFeaturesResponse::default()
                };
                return ControllerResult::new(Vec::new(), response);
            }
        };
        if request.validate_only {
            changes = FeatureChanges::default();
        }
        let results = request.feature_updates.iter().map(|update| UpdatableFeatureResult {
            feature: update.feature.clone(),
            ..UpdatableFeatureResult::default()
        });
        let results = results.collect();
        let response = UpdateFeaturesResponse { results, ..Default::default() };
        let FeatureChanges { records, kraft_version } = changes;
        ControllerResult { kraft_version, ..ControllerResult::new(records, response) }
    }

    fn feature_changes(&self, updates: &[FeatureUpdateKey]) -> Result<FeatureChanges, ApiError> {
        let mut levels: BTreeMap<&str, i16> = self.state.features.iter().collect();
        levels.extend(updates.iter().map(|u| (u.feature.as_str(), u.max_version_level)));
        let version = levels.get(METADATA_VERSION).copied().and_then(MetadataVersion::from_level);
        let version = version.unwrap_or_else(|| self.metadata_version());
        let mut records = Vec::with_capacity(updates.len());
        let mut kraft_version = None;
        for update in updates {
            let changed =
                self.check_update(update, version).map_err(|reason| invalid(update, &reason))?;
            if changed && update.feature == KRAFT_VERSION {
                kraft_version = Some(update.max_version_level);
            } else if changed && OWN_FEATURES.iter().any(|(name, ..)| update.feature == *name) {
                records.push(level_record(&update.feature, update.max_version_level));
            } else if changed {
                let (name, feature_level) = (update.feature.clone(), update.max_version_level);
                records.push(FeatureLevelRecord { name, feature_level }.into());
            }
        }
        // A downgraded metadata.version must still support the remaining features.
        for (name, level) in &levels {
            if let Some(feature) = feature(name)
                && !feature.allows(*level, version)
            {
                let message = format!(
                    "{name} cannot be at {level} while metadata.version is at {version}: it needs \
                     {}",
                    feature.requires
                );
                return Err(ApiError::new(ErrorCode::INVALID_UPDATE_VERSION, message));
            }
        }
        if !self.elr_enabled() && levels.get(ELR_VERSION).is_some_and(|level| *level > 0) {
            records.extend(self.cluster_min_isr_records());
            // The ELR was not maintained while the feature was off, so its members may lack
            // records.
            records.push(ClearElrRecord { topic_name: String::new() }.into());
        }
        Ok(FeatureChanges { records, kraft_version })
    }

    /// Validates an update and returns whether it changes the level.
    fn check_update(
        &self,
        update: &FeatureUpdateKey,
        version: MetadataVersion,
    ) -> Result<bool, String> {
        let (name, level) = (update.feature.as_str(), update.max_version_level);
        let upgrade_type = upgrade_type(update).ok_or("the upgrade type is unknown")?;
        let current = self.level(name);
        if level < 0 {
            return Err("the level must be at least 0".to_owned());
        }
        if name == EXTENSIONS_FEATURE && level == 0 {
            // Every node supports this level, so an unregistered voter must not block a rollback.
            self.check_extensions_unused()?;
            // Without links, only the entries of released topics remain.
            let has_copies = !self.state.links.is_empty();
            if has_copies && level < current && upgrade_type != UpgradeType::UnsafeDowngrade {
                return Err(format!(
                    "on topics that a link has copied, Apache Kafka can drop the records of \
                     producers that predate the cut-over, even if you raise the level again. \
                     Restart those producers, transactional ones with a new transactional.id, \
                     then run `barnabas feature downgrade --unsafe {name}=0`"
                ));
            }
        } else if name == EXTENSIONS_FEATURE && level < EXTENSIONS_LEVEL {
            return Err(format!(
                "use level {EXTENSIONS_LEVEL} for tenants and links, or 0 for Apache Kafka. To \
                 return to Barnabas 0.4.0, go back to 0.5.0 first"
            ));
        } else if level > current {
            self.check_raise(name, level)?;
        } else {
            self.check_supported(name, level)?;
        }
        if level < current && name == FORMAT_FEATURE {
            return Err("it cannot be downgraded, because data may use the new formats".to_owned());
        }
        if level < current && upgrade_type == UpgradeType::Upgrade {
            return Err(format!(
                "lowering the level from {current} requires a safe or unsafe downgrade"
            ));
        }
        if level > current && upgrade_type != UpgradeType::Upgrade {
            return Err(format!("a downgrade cannot raise the level above {current}"));
        }
        if name == KRAFT_VERSION {
            return match &self.config.quorum.upgrade_blocker {
                _ if level == current => Ok(false),
                // There is no way back to voters without directory ids.
                _ if level < current => Err(format!("it cannot be downgraded from {current}")),
                Some(blocker) => Err(blocker.clone()),
                None => Ok(true),
            };
        }
        if name == METADATA_VERSION
            && level < current
            && self.metadata_version().loses_metadata_below(version)
        {
            return Err("this downgrade would lose metadata and is not supported".to_owned());
        }
        Ok(level != current)
    }

    /// The finalized level of any feature.
    pub(crate) fn level(&self, name: &str) -> i16 {
        match name {
            KRAFT_VERSION => self.config.quorum.kraft_version,
            FORMAT_FEATURE => self.state.format_level(),
            EXTENSIONS_FEATURE => self.state.extensions_level(),
            _ => self.state.features.level(name),
        }
    }

    pub(crate) fn check_raise(&self, name: &str, level: i16) -> Result<(), String> {
        self.check_supported(name, level)?;
        // Stale Kafka registrations count from then on, and must not stop a feature that is in use.
        if name == FORMAT_FEATURE && self.state.kafka_conflict(Some(self.layers())).is_some() {
            let nodes = self.state.kafka_nodes(&self.config.quorum.voters);
            let feature = "this level with tiered, validated or restored topics";
            nodes.check(feature).map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    fn check_extensions_unused(&self) -> Result<(), String> {
        let links: Vec<&str> =
            self.state.links.iter().take(NAMES_MAX).map(|it| &*it.name).collect();
        if !links.is_empty() {
            return Err(format!(
                "first delete the links that depend on it ({}), and fail over any of their topics \
                 that are still read-only",
                links.join(", ")
            ));
        }
        let tenants = &self.state.tenants;
        if tenants.is_empty() {
            return Ok(());
        }
        let names: Vec<&str> = tenants.iter().take(NAMES_MAX).map(|it| &*it.name).collect();
        let (count, names) = (tenants.len(), names.join(", "));
        Err(format!("first delete the tenants that depend on it ({count} in all): {names}"))
    }

    /// Checks that every node supports the level.
    pub(crate) fn check_supported(&self, name: &str, level: i16) -> Result<(), String> {
        let check = |node: &str, software: NodeSoftware, range: Option<(i16, i16)>| {
            let (min, max) = range.unwrap_or((0, 0));
            // Kafka reads the records of every format version, and no bucket.
            let is_exempt = name == FORMAT_FEATURE && software == NodeSoftware::Kafka;
            if is_exempt || (min..=max).contains(&level) {
                return Ok(());
            }
            Err(match range {
                Some(_) => format!("{node} only supports levels {min} to {max}"),
                None if software == NodeSoftware::Kafka => {
                    format!("{node} runs Apache Kafka: replace it with Barnabas, or remove it")
                }
                None => format!("{node} does not support this feature: upgrade or unregister it"),
            })
        };
        let local_range = supported_range(name).ok_or("there is no such feature")?;
        check(
            &format!("controller {}", self.config.node_id),
            NodeSoftware::Barnabas,
            Some(local_range),
        )?;
        for broker in self.state.cluster.brokers() {
            let range = broker.features.iter().find(|feature| feature.name == name);
            let range = range.map(|f| (f.min_supported_version, f.max_supported_version));
            check(&format!("broker {}", broker.id), broker.software(), range)?;
        }
        if !self.metadata_version().supports_controller_registration() {
            if name == EXTENSIONS_FEATURE && self.config.quorum.voters.len() > 1 {
                let reason = "controllers cannot be checked: raise metadata.version to 3.7-IV0";
                return Err(reason.to_owned());
            }
            return Ok(());
        }
        for id in self.config.quorum.voters.iter().filter(|id| **id != self.config.node_id) {
            let Some(controller) = self.state.cluster.controller(*id) else {
                return Err(format!(
                    "controller {id} has not registered, and may not support this feature"
                ));
            };
            let features = &controller.registration.features;
            let range = features.iter().find(|feature| feature.name == name);
            let range = range.map(|f| (f.min_supported_version, f.max_supported_version));
            check(&format!("controller {id}"), controller.software(), range)?;
        }
        Ok(())
    }

    /// Sets a cluster-wide `min.insync.replicas` and removes per-broker values, as ELR requires
    /// (KIP-966).
    fn cluster_min_isr_records(&self) -> Vec<MetadataRecord> {
        let record = |resource: &ConfigResource, value: Option<String>| ConfigRecord {
            resource_type: resource.resource_type.value(),
            resource_name: resource.name.clone(),
            name: MIN_ISR.to_owned(),
            value,
        };
        let all = ConfigResource::default_broker();
        let mut records = Vec::new();
        if self.state.configs.value(&all, MIN_ISR).is_none() {
            let value = self.config.min_insync_replicas.to_string();
            records.push(record(&all, Some(value)).into());
        }
        let overrides = self.state.configs.iter().filter(|(resource, configs)| {
            resource.resource_type == ConfigResourceType::Broker
                && !resource.name.is_empty()
                && configs.contains_key(MIN_ISR)
        });
        records.extend(overrides.map(|(resource, _)| record(resource, None).into()));
        records
    }
}

fn upgrade_type(update: &FeatureUpdateKey) -> Option<UpgradeType> {
    match update.upgrade_type {
        // Version 0 has a flag instead.
        _ if update.allow_downgrade => Some(UpgradeType::SafeDowngrade),
        1 => Some(UpgradeType::Upgrade),
        2 => Some(UpgradeType::SafeDowngrade),
        3 => Some(UpgradeType::UnsafeDowngrade),
        _ => None,
    }
}

/// The range of levels that this node supports.
fn supported_range(name: &str) -> Option<(i16, i16)> {
    match name {
        METADATA_VERSION => {
            Some((MetadataVersion::OLDEST.level(), MetadataVersion::LATEST_PRODUCTION.level()))
        }
        KRAFT_VERSION => Some((0, KRAFT_VERSION_MAX)),
        _ => FEATURES
            .iter()
            .map(|feature| (feature.name, feature.min_level, feature.max_level))
            .chain(OWN_FEATURES)
            .find_map(|(known, min, max)| (known == name).then_some((min, max))),
    }
}

fn invalid(update: &FeatureUpdateKey, reason: &str) -> ApiError {
    let (name, level) = (&update.feature, update.max_version_level);
    let message = format!("invalid level {level} for feature {name}: {reason}");
    ApiError::new(ErrorCode::INVALID_UPDATE_VERSION, message)
}
