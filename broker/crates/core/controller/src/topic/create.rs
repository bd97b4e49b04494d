//! CreateTopics.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::METADATA_TOPIC;
use barnabas_metadata::config::{self, ConfigDef};
use barnabas_metadata::image::ResourceConfigs;
use barnabas_metadata::record::{MetadataRecord, TopicRecord};
use barnabas_metadata::restore::awaits_metadata;
use barnabas_wire::api::create_topics::{
    CreatableTopic, CreatableTopicConfigs, CreatableTopicResult, CreateTopicsRequest,
    CreateTopicsResponse,
};
use barnabas_wire::{ErrorCode, Uuid};
use rand::Rng;

use super::name;
use crate::duplicates::duplicates;
use crate::placement::{Load, Loads};
use crate::record_budget::RecordBudget;
use crate::tenant_policy::{UsageLedger, eligible_brokers};
use crate::topic_index::normalize;
use crate::{
    ApiError, Controller, ControllerResult, PARTITIONS_PER_REQUEST_MAX, RECORDS_PER_OPERATION_MAX,
};

impl Controller {
    pub(crate) fn create_topics(
        &mut self,
        request: &CreateTopicsRequest,
    ) -> ControllerResult<CreateTopicsResponse> {
        let duplicated = duplicates(request.topics.iter().map(|topic| topic.name.as_str()));
        let mut budget = RecordBudget::default();
        let mut topics = Vec::with_capacity(request.topics.len());
        let mut names = BTreeSet::new();
        let mut normal_names: BTreeMap<String, &str> = BTreeMap::new();
        let mut loads = self.total_loads();
        let mut partitions = 0_usize;
        let mut ledger = UsageLedger::default();
        for topic in &request.topics {
            if !names.insert(topic.name.as_str()) {
                continue;
            }
            let similar = normal_names.insert(normalize(&topic.name), &topic.name);
            let result = if duplicated.contains(topic.name.as_str()) {
                Err(invalid_request("duplicate topic in the request"))
            } else if let Some(other) = similar {
                Err(collision(&topic.name, other))
            } else {
                self.create_topic(topic, &mut loads, &mut partitions, &budget, &mut ledger)
            };
            topics.push(match result {
                Ok((new, result)) => {
                    budget.push(new);
                    result
                }
                Err(error) => error_result(topic, error),
            });
        }
        if request.validate_only {
            topics.iter_mut().for_each(|topic| topic.topic_id = Uuid::ZERO);
        }
        let response = CreateTopicsResponse { throttle_time_ms: 0, topics };
        budget.finish(request.validate_only, response)
    }

    pub(crate) fn create_topic(
        &mut self,
        topic: &CreatableTopic,
        loads: &mut BTreeMap<i32, Load>,
        partitions: &mut usize,
        budget: &RecordBudget,
        ledger: &mut UsageLedger,
    ) -> Result<(Vec<MetadataRecord>, CreatableTopicResult), ApiError> {
        self.check_not_restoring()?;
        self.check_name(&topic.name)?;
        let configs: Vec<(&str, Option<&str>)> = topic
            .configs
            .iter()
            .map(|config| (config.name.as_str(), config.value.as_deref()))
            .collect();
        let (overrides, config_records) = self.new_topic_configs(&topic.name, &configs)?;
        budget.check_bytes(&config_records)?;
        let topic_id = self.new_topic_id();
        let remaining = PARTITIONS_PER_REQUEST_MAX.saturating_sub(*partitions);
        let replicas = self.replicas_of(topic, loads, remaining)?;
        let count = replicas.len();
        if budget.len() + 1 + config_records.len() + count > RECORDS_PER_OPERATION_MAX {
            return Err(too_many());
        }
        let replication_factor = replicas.first().map_or(0, Vec::len);
        let mut records = Vec::with_capacity(1 + config_records.len() + count);
        records.push(TopicRecord { name: topic.name.clone(), topic_id }.into());
        records.extend(config_records);
        for (id, replicas) in (0..).zip(&replicas) {
            records.push(self.partition_record(topic_id, id, replicas.clone())?.into());
        }
        ledger.admit(self, &topic.name, &records)?;
        replicas.iter().for_each(|replicas| Loads::count(loads, replicas));
        *partitions += count;
        let result = CreatableTopicResult {
            name: topic.name.clone(),
            topic_id,
            error_code: ErrorCode::NONE,
            error_message: None,
            topic_config_error_code: ErrorCode::NONE,
            num_partitions: i32::try_from(count).unwrap_or(i32::MAX),
            replication_factor: i16::try_from(replication_factor).unwrap_or(i16::MAX),
            configs: Some(self.effective_configs(&overrides)),
        };
        Ok((records, result))
    }

    /// A new topic could take the name of one in the backup. The error code is retriable.
    pub(crate) fn check_not_restoring(&self) -> Result<(), ApiError> {
        if awaits_metadata(&self.state, &self.config.file) {
            let message = "the cluster is being restored from a backup: retry later";
            return Err(ApiError::new(ErrorCode::REQUEST_TIMED_OUT, message));
        }
        Ok(())
    }

    pub(crate) fn check_name(&self, name: &str) -> Result<(), ApiError> {
        if name == METADATA_TOPIC {
            return Err(invalid_request("__cluster_metadata is the metadata log, not a topic"));
        }
        name::validate(name)?;
        if let Some(existing) = self.state.topics.by_name(name) {
            let message = format!("topic {name} already exists, with id {}", existing.id);
            return Err(ApiError::new(ErrorCode::TOPIC_ALREADY_EXISTS, message));
        }
        if let Some(other) = self.topic_index.collision(name) {
            return Err(collision(name, other));
        }
        Ok(())
    }

    fn replicas_of(
        &mut self,
        topic: &CreatableTopic,
        loads: &BTreeMap<i32, Load>,
        remaining: usize,
    ) -> Result<Vec<Vec<i32>>, ApiError> {
        if !topic.assignments.is_empty() {
            return self.manual_replicas(topic, remaining);
        }
        let count = match topic.num_partitions {
            -1 => self.config.num_partitions,
            count => count,
        };
        let Some(count) = usize::try_from(count).ok().filter(|count| *count > 0) else {
            let message = format!(
                "invalid partition count {count}: must be at least 1, or -1 for the default"
            );
            return Err(ApiError::new(ErrorCode::INVALID_PARTITIONS, message));
        };
        let replication_factor = match topic.replication_factor {
            -1 => self.state.bounded_replicas(&topic.name, self.config.default_replication_factor),
            factor => factor,
        };
        if replication_factor <= 0 {
            let message = format!(
                "invalid replication factor {replication_factor}: must be at least 1, or -1 for \
                 the default"
            );
            return Err(ApiError::new(ErrorCode::INVALID_REPLICATION_FACTOR, message));
        }
        if count > remaining {
            return Err(too_many());
        }
        let eligible = eligible_brokers(&self.state, &topic.name, replication_factor)?;
        self.place(loads, None, count, replication_factor, eligible.as_ref())
    }

    fn manual_replicas(
        &self,
        topic: &CreatableTopic,
        remaining: usize,
    ) -> Result<Vec<Vec<i32>>, ApiError> {
        if topic.replication_factor != -1 {
            let message = "the replication factor must be -1 with a manual assignment";
            return Err(ApiError::new(ErrorCode::INVALID_REQUEST, message));
        }
        if topic.num_partitions != -1 {
            let message = "the number of partitions must be -1 with a manual assignment";
            return Err(ApiError::new(ErrorCode::INVALID_REQUEST, message));
        }
        if topic.assignments.len() > remaining {
            return Err(too_many());
        }
        let mut by_id = BTreeMap::new();
        for assignment in &topic.assignments {
            let id = assignment.partition_index;
            if by_id.insert(id, &assignment.broker_ids).is_some() {
                let message = format!("partition {id} is assigned twice");
                return Err(ApiError::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message));
            }
        }
        let mut replicas: Vec<Vec<i32>> = Vec::with_capacity(by_id.len());
        for (n, (id, brokers)) in by_id.into_iter().enumerate() {
            if i32::try_from(n) != Ok(id) {
                let message = "assigned partitions must be numbered consecutively from 0";
                return Err(ApiError::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message));
            }
            self.check_assignment(n, brokers, replicas.first().map(Vec::len))?;
            replicas.push(brokers.clone());
        }
        Ok(replicas)
    }

    /// Generates an unused random id that is also valid in Kafka.
    pub(crate) fn new_topic_id(&mut self) -> Uuid {
        loop {
            let mut bytes = [0; 16];
            self.random.fill_bytes(&mut bytes);
            if let Some(id) = Uuid::from_random(bytes)
                && self.state.topics.by_id(id).is_none()
            {
                return id;
            }
        }
    }

    fn effective_configs(&self, overrides: &ResourceConfigs) -> Vec<CreatableTopicConfigs> {
        config::describe_topic(overrides, self.layers())
            .into_iter()
            .map(|described| CreatableTopicConfigs {
                name: described.name,
                value: described.value,
                read_only: described.read_only,
                config_source: described.source.wire_value(),
                is_sensitive: described.definition.is_none_or(ConfigDef::is_sensitive),
            })
            .collect()
    }
}

fn collision(name: &str, other: &str) -> ApiError {
    let message = format!(
        "topic name {name} collides with topic {other}: '.' and '_' are equivalent in metric \
             names"
    );
    ApiError::new(ErrorCode::INVALID_TOPIC_EXCEPTION, message)
}

fn error_result(topic: &CreatableTopic, error: ApiError) -> CreatableTopicResult {
    CreatableTopicResult {
        name: topic.name.clone(),
        error_code: error.code,
        error_message: Some(error.message),
        ..CreatableTopicResult::default()
    }
}

fn invalid_request(message: &str) -> ApiError {
    ApiError::new(ErrorCode::INVALID_REQUEST, message)
}

fn too_many() -> ApiError {
    let message =
        format!("a request can create at most {PARTITIONS_PER_REQUEST_MAX} partitions: split it");
    ApiError::new(ErrorCode::POLICY_VIOLATION, message)
}
