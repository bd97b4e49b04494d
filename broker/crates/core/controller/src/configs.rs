//! IncrementalAlterConfigs, AlterConfigs and the controller's own config lookups.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use barnabas_metadata::config::{self, AlterOp, ClientMetricsConfig, Layers, Scope};
use barnabas_metadata::image::{
    ConfigResource, ConfigResourceType, Image, PartitionImage, ResourceConfigs,
};
use barnabas_metadata::machines::COLOCATED_BROKERS;
pub(crate) use barnabas_metadata::min_isr::MIN_ISR;
use barnabas_metadata::record::{
    ClearElrRecord, ConfigRecord, MetadataRecord, PartitionChangeRecord,
};
use barnabas_metadata::reserved::{
    BLOCKS_RESOURCE, REVOCATIONS_RESOURCE, SIGN_OUTS_RESOURCE, TENANT_RESOURCE,
    USER_OWNERS_RESOURCE,
};
use barnabas_metadata::{Release, durability};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_configs::{
    AlterConfigsRequest, AlterConfigsResourceResponse as LegacyResult, AlterConfigsResponse,
};
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterConfigsResourceResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
};

use crate::duplicates::duplicates;
use crate::record_budget::RecordBudget;
use crate::tenant_policy::UsageLedger;
use crate::{ApiError, Controller, ControllerResult};

pub(crate) const UNCLEAN: &str = "unclean.leader.election.enable";

/// The largest dynamic `log.cleaner.threads`. Not part of the config's definition, because stored
/// values and properties files must stay valid.
const CLEANER_THREADS_MAX: i64 = 1_024;

/// One change: name, operation, value.
type Operation<'a> = (&'a str, AlterOp, Option<&'a str>);

impl Controller {
    pub(crate) fn incremental_alter_configs(
        &mut self,
        request: &IncrementalAlterConfigsRequest,
    ) -> ControllerResult<IncrementalAlterConfigsResponse> {
        let mut budget = RecordBudget::default();
        let mut ledger = UsageLedger::default();
        let resources = request.resources.iter();
        let duplicated =
            duplicates(resources.map(|it| (it.resource_type, it.resource_name.as_str())));
        let mut responses = Vec::with_capacity(request.resources.len());
        let mut new_tenants = 0;
        for resource in &request.resources {
            let name = &resource.resource_name;
            let result = match resource.resource_type {
                kind if duplicated.contains(&(kind, name.as_str())) => {
                    Err(invalid_request("duplicate resource in the request"))
                }
                TENANT_RESOURCE => self.alter_tenant(resource, &mut new_tenants),
                USER_OWNERS_RESOURCE => self.alter_user_owners(resource),
                SIGN_OUTS_RESOURCE => self.sign_out(resource),
                REVOCATIONS_RESOURCE => self.revoke(resource),
                BLOCKS_RESOURCE => self.alter_blocks(resource),
                _ => self.alter_incrementally(resource),
            };
            let result = result.and_then(|records| self.protect_copied_configs(records));
            let result = result.and_then(|records| ledger.admit_configs(self, records));
            let (error_code, error_message) = budget.take(result);
            responses.push(AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type: resource.resource_type,
                resource_name: name.clone(),
            });
        }
        let response = IncrementalAlterConfigsResponse { throttle_time_ms: 0, responses };
        budget.finish(request.validate_only, response)
    }

    fn alter_incrementally(
        &self,
        resource: &AlterConfigsResource,
    ) -> Result<Vec<MetadataRecord>, ApiError> {
        let resource_id = resource_of(resource.resource_type, &resource.resource_name)?;
        let operations = resource.configs.iter().map(|change| {
            let op = AlterOp::from_value(change.config_operation).ok_or_else(|| {
                invalid_request(&format!(
                    "operation {} of {} is unknown: 0 sets, 1 deletes, 2 appends, \
                     3 subtracts",
                    change.config_operation, change.name
                ))
            })?;
            Ok((change.name.as_str(), op, change.value.as_deref()))
        });
        let operations = operations.collect::<Result<Vec<_>, ApiError>>()?;
        self.alter_resource(&resource_id, &operations)
    }

    /// Handles the legacy API, which resets every omitted config to its default.
    pub(crate) fn alter_configs(
        &mut self,
        request: &AlterConfigsRequest,
    ) -> ControllerResult<AlterConfigsResponse> {
        let mut budget = RecordBudget::default();
        let mut ledger = UsageLedger::default();
        let resources = request.resources.iter();
        let duplicated =
            duplicates(resources.map(|it| (it.resource_type, it.resource_name.as_str())));
        let mut responses = Vec::with_capacity(request.resources.len());
        for resource in &request.resources {
            let name = &resource.resource_name;
            let result = resource_of(resource.resource_type, name).and_then(|resource_id| {
                if duplicated.contains(&(resource.resource_type, name.as_str())) {
                    return Err(invalid_request("duplicate resource in the request"));
                }
                let stored = self.state.configs.get(&resource_id).cloned().unwrap_or_default();
                let config_names: BTreeSet<&str> =
                    resource.configs.iter().map(|change| change.name.as_str()).collect();
                let omitted =
                    stored.keys().map(String::as_str).filter(|key| !config_names.contains(key));
                let mut operations: Vec<Operation<'_>> = resource
                    .configs
                    .iter()
                    .map(|change| (change.name.as_str(), AlterOp::Set, change.value.as_deref()))
                    .collect();
                operations.extend(omitted.map(|name| (name, AlterOp::Delete, None)));
                self.alter_resource(&resource_id, &operations)
            });
            let result = result.and_then(|records| self.protect_copied_configs(records));
            let result = result.and_then(|records| ledger.admit_configs(self, records));
            let (error_code, error_message) = budget.take(result);
            responses.push(LegacyResult {
                error_code,
                error_message,
                resource_type: resource.resource_type,
                resource_name: name.clone(),
            });
        }
        let response = AlterConfigsResponse { throttle_time_ms: 0, responses };
        budget.finish(request.validate_only, response)
    }

    pub(crate) fn alter_resource(
        &self,
        resource: &ConfigResource,
        operations: &[Operation<'_>],
    ) -> Result<Vec<MetadataRecord>, ApiError> {
        self.check_exists(resource)?;
        let stored = self.state.configs.get(resource).cloned().unwrap_or_default();
        let mut after = ResourceConfigs::clone(&stored);
        let mut config_names = BTreeSet::new();
        let mut records = Vec::with_capacity(operations.len());
        for (name, op, value) in operations {
            if !config_names.insert(*name) {
                return Err(invalid_request(&format!("duplicate config {name} for one resource")));
            }
            let value = self.alter_one(resource, (*name, *op, *value), &stored)?;
            let old = stored.get(*name);
            match &value {
                Some(value) => after.insert((*name).to_owned(), value.clone()),
                None => after.remove(*name),
            };
            // A record with an unchanged value makes brokers reload files, such as certificates.
            let reloads = resource.resource_type == ConfigResourceType::Broker;
            if old != value.as_ref() || (reloads && value.is_some()) {
                records.push(record(resource, name, value));
            }
        }
        if resource.resource_type == ConfigResourceType::Topic {
            config::check_topic(&after, self.layers()).map_err(invalid_config)?;
            config::check_tiering(&resource.name, &stored, &after, self.layers())
                .map_err(invalid_config)?;
            self.check_topic_features(&stored, &after)?;
        }
        if resource.resource_type == ConfigResourceType::Group {
            config::check_group(&after, self.layers()).map_err(invalid_config)?;
        }
        if resource.resource_type == ConfigResourceType::ClientMetrics {
            ClientMetricsConfig::new(&after).map_err(invalid_config)?;
        }
        if after.get(MIN_ISR) != stored.get(MIN_ISR) {
            self.clear_elr(resource, after.get(MIN_ISR), &mut records);
        }
        if config_names.contains(MIN_ISR) && *resource == ConfigResource::default_broker() {
            // This value also supersedes an edit of the files that is still waiting for replicas.
            records.extend(self.file_min_isr().handled_record());
        }
        records.extend(durability::change_record(resource, &stored, &after, self.next_offset));
        Ok(records)
    }

    fn alter_one(
        &self,
        resource: &ConfigResource,
        (name, op, value): Operation<'_>,
        stored: &ResourceConfigs,
    ) -> Result<Option<String>, ApiError> {
        let is_cluster_default = resource.name.is_empty();
        let scope = scope(resource.resource_type);
        let to_api_error =
            |error: config::ConfigError| ApiError::new(error.code(scope), error.to_string());
        if scope == Scope::Broker {
            if op != AlterOp::Delete {
                config::check_dynamic(name, is_cluster_default).map_err(to_api_error)?;
                check_cleaner_threads(name, value).map_err(to_api_error)?;
                if name == config::LOG_DURABLE_ACKS {
                    self.check_upgraded(name, Release::V0_6, &self.config.quorum.voters)?;
                } else if name == COLOCATED_BROKERS {
                    // Earlier brokers hide the value, so the operator would keep setting it.
                    self.check_upgraded(name, Release::V0_6, &[])?;
                }
            }
            self.check_broker_min_isr(name, op, is_cluster_default)?;
        }
        let current = stored.get(name).map(String::as_str);
        config::alter(scope, name, op, value, current).map_err(to_api_error)
    }

    /// With ELR every leader has to agree with the controller on the minimum (KIP-966).
    fn check_broker_min_isr(
        &self,
        name: &str,
        op: AlterOp,
        is_cluster_default: bool,
    ) -> Result<(), ApiError> {
        if name != MIN_ISR || !self.elr_enabled() {
            return Ok(());
        }
        let message = match (is_cluster_default, op) {
            (false, AlterOp::Delete) => return Ok(()),
            (false, _) => {
                "min.insync.replicas of a single broker cannot be set while eligible \
                           leader replicas are on: set it for the topic or for all brokers"
            }
            (true, AlterOp::Delete) => {
                "min.insync.replicas of all brokers cannot be deleted \
                                        while eligible leader replicas are on: set it instead"
            }
            (true, _) => return Ok(()),
        };
        Err(ApiError::new(ErrorCode::INVALID_CONFIG, message))
    }

    /// Clears the ELR after a change of `min.insync.replicas`.
    ///
    /// Partitions with an empty ISR keep their ELR: it is the only record of the safe candidates,
    /// and nothing has been committed since. Apache Kafka clears it, which leaves such a partition
    /// leaderless forever.
    fn clear_elr(
        &self,
        resource: &ConfigResource,
        minimum: Option<&String>,
        records: &mut Vec<MetadataRecord>,
    ) {
        let topic_name = match resource.resource_type {
            ConfigResourceType::Topic => resource.name.clone(),
            ConfigResourceType::Broker if resource.name.is_empty() => String::new(),
            _ => return,
        };
        if !self.elr_enabled() {
            return;
        }
        let all = topic_name.is_empty().then(|| self.state.topics.iter());
        let cleared = all.into_iter().flatten().chain(self.state.topics.by_name(&topic_name));
        let minimum = minimum.and_then(|text| text.trim().parse::<usize>().ok());
        let restored = cleared.flat_map(|topic| {
            let topic_level = ConfigResource::topic(&*topic.name);
            let has_override = self.state.configs.value(&topic_level, MIN_ISR).is_some();
            let old = self.min_isr(&self.state, &topic.name);
            let is_unchanged = topic_name.is_empty() && has_override;
            // Without a value the cluster-wide default applies, which may be 1.
            let min_isr = if is_unchanged { old } else { minimum.unwrap_or(1) };
            let leaderless = topic.partitions.iter().filter(|(_, partition)| {
                let has_elr = !partition.elr.is_empty() || !partition.last_known_elr.is_empty();
                partition.isr.is_empty() && has_elr
            });
            leaderless.map(move |(partition_id, partition)| PartitionChangeRecord {
                partition_id: *partition_id,
                topic_id: topic.id,
                eligible_leader_replicas: Some(still_eligible(partition, min_isr)),
                last_known_elr: Some(partition.last_known_elr.clone()),
                ..PartitionChangeRecord::default()
            })
        });
        let restored: Vec<MetadataRecord> = restored.map(Into::into).collect();
        records.push(ClearElrRecord { topic_name }.into());
        records.extend(restored);
    }

    fn check_exists(&self, resource: &ConfigResource) -> Result<(), ApiError> {
        let name = &resource.name;
        match resource.resource_type {
            ConfigResourceType::Topic if self.state.topics.by_name(name).is_none() => {
                let message = format!("topic {name} does not exist");
                Err(ApiError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message))
            }
            ConfigResourceType::Broker if !name.is_empty() => match name.parse::<i32>() {
                Ok(id) if self.state.cluster.broker(id).is_some() => Ok(()),
                Ok(id) if self.state.cluster.controller(id).is_some() => Ok(()),
                Ok(id) => {
                    let message = format!("no broker or controller is registered with id {id}");
                    Err(ApiError::new(ErrorCode::BROKER_ID_NOT_REGISTERED, message))
                }
                Err(_) => Err(invalid_request(&format!(
                    "{name} is not a broker id; use an empty name for all brokers"
                ))),
            },
            ConfigResourceType::Group if name.is_empty() => {
                Err(invalid_request("group configs need a group id"))
            }
            ConfigResourceType::ClientMetrics if name.is_empty() => {
                Err(invalid_request("client metrics configs need the name of a subscription"))
            }
            _ => Ok(()),
        }
    }

    /// Validates the configs of a new topic and returns them with their records.
    pub(crate) fn new_topic_configs(
        &self,
        topic: &str,
        configs: &[(&str, Option<&str>)],
    ) -> Result<(ResourceConfigs, Vec<MetadataRecord>), ApiError> {
        let resource = ConfigResource::topic(topic);
        let mut overrides = ResourceConfigs::new();
        for (name, value) in configs {
            let value = config::alter(Scope::Topic, name, AlterOp::Set, *value, None)
                .map_err(invalid_config)?;
            if overrides.insert((*name).to_owned(), value.unwrap_or_default()).is_some() {
                return Err(invalid_request(&format!("duplicate config {name}")));
            }
        }
        config::check_topic(&overrides, self.layers()).map_err(invalid_config)?;
        config::check_tiering(topic, &ResourceConfigs::new(), &overrides, self.layers())
            .map_err(invalid_config)?;
        self.check_topic_features(&ResourceConfigs::new(), &overrides)?;
        let records =
            overrides.iter().map(|(name, value)| record(&resource, name, Some(value.clone())));
        let records = records.collect();
        Ok((overrides, records))
    }

    /// The config layers from which topics inherit on this controller.
    pub(crate) fn layers(&self) -> Layers<'_> {
        static NONE: ResourceConfigs = ResourceConfigs::new();
        let default_broker = self.state.configs.get(&ConfigResource::default_broker());
        Layers {
            broker: &NONE,
            default_broker: default_broker.map_or(&NONE, |configs| configs),
            file: &self.config.file,
        }
    }

    /// The effective minimum before it is capped by the number of replicas.
    pub(crate) fn min_isr(&self, image: &Image, topic: &str) -> usize {
        let value = effective(image, topic, MIN_ISR).and_then(|text| text.parse().ok());
        usize::try_from(value.unwrap_or(self.config.min_insync_replicas)).unwrap_or(1)
    }

    pub(crate) fn unclean_election(&self, image: &Image, topic: &str) -> bool {
        effective(image, topic, UNCLEAN)
            .map_or(self.config.unclean_leader_election, |text| text.eq_ignore_ascii_case("true"))
    }
}

fn check_cleaner_threads(name: &str, value: Option<&str>) -> Result<(), config::ConfigError> {
    match (name, value.and_then(|text| text.trim().parse::<i64>().ok())) {
        ("log.cleaner.threads", Some(threads)) if threads > CLEANER_THREADS_MAX => {
            Err(config::ConfigError::OutOfBounds {
                name: name.to_owned(),
                value: threads.to_string(),
                expected: format!("at most {CLEANER_THREADS_MAX}"),
            })
        }
        _ => Ok(()),
    }
}

/// The ELR of a leaderless partition under a new `min_isr`. With a minimum of 1, the first leader
/// commits records that the others lack, so only one replica is kept, preferably the last leader.
fn still_eligible(partition: &PartitionImage, min_isr: usize) -> Vec<i32> {
    if partition.min_isr(min_isr) > 1 {
        return partition.elr.clone();
    }
    let last = partition.last_known_elr.iter().find(|id| partition.elr.contains(id));
    last.or(partition.elr.first()).copied().into_iter().collect()
}

/// The topic override, or else the cluster-wide default.
fn effective<'a>(image: &'a Image, topic: &str, name: &str) -> Option<&'a str> {
    let topic_level = image.configs.value(&ConfigResource::topic(topic), name);
    topic_level.or_else(|| image.configs.value(&ConfigResource::default_broker(), name))
}

fn resource_of(resource_type: i8, name: &str) -> Result<ConfigResource, ApiError> {
    let resource_type = ConfigResourceType::from_value(resource_type).ok_or_else(|| {
        invalid_request(&format!(
            "resource type {resource_type} has no stored configs: 2 is a topic, 4 a broker, \
             16 client metrics, 32 a group"
        ))
    })?;
    Ok(ConfigResource { resource_type, name: name.to_owned() })
}

fn scope(resource_type: ConfigResourceType) -> Scope {
    match resource_type {
        ConfigResourceType::Topic => Scope::Topic,
        ConfigResourceType::Broker => Scope::Broker,
        ConfigResourceType::Group => Scope::Group,
        ConfigResourceType::ClientMetrics => Scope::ClientMetrics,
    }
}

fn record(resource: &ConfigResource, name: &str, value: Option<String>) -> MetadataRecord {
    ConfigRecord {
        resource_type: resource.resource_type.value(),
        resource_name: resource.name.clone(),
        name: name.to_owned(),
        value,
    }
    .into()
}

fn invalid_request(message: &str) -> ApiError {
    ApiError::new(ErrorCode::INVALID_REQUEST, message)
}

#[expect(clippy::needless_pass_by_value, reason = "used with map_err")]
fn invalid_config(error: config::ConfigError) -> ApiError {
    ApiError::new(ErrorCode::INVALID_CONFIG, error.to_string())
}
