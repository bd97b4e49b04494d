//! AlterClientQuotas (Kafka: `ClientQuotaControlManager`).

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::net::IpAddr;

use barnabas_metadata::image::QuotaEntity;
use barnabas_metadata::quota;
use barnabas_metadata::record::{ClientQuotaRecord, EntityData as RecordEntity, MetadataRecord};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_client_quotas::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, EntityData, OpData, ResponseEntryData,
};

use crate::duplicates::duplicates;
use crate::record_budget::RecordBudget;
use crate::{ApiError, Controller, ControllerResult};

/// The largest fractional part tolerated in an integer quota.
const FRACTION_MAX: f64 = 1e-6;

impl Controller {
    pub(crate) fn alter_client_quotas(
        &mut self,
        request: &AlterClientQuotasRequest,
    ) -> ControllerResult<AlterClientQuotasResponse> {
        let mut budget = RecordBudget::default();
        let parsed: Vec<_> = request.entries.iter().map(|entry| entity(&entry.entity)).collect();
        let duplicated = duplicates(parsed.iter().flatten());
        let mut entries = Vec::with_capacity(parsed.len());
        for (entry, parsed) in request.entries.iter().zip(&parsed) {
            let result = match parsed {
                Ok(entity) if duplicated.contains(entity) => {
                    Err(invalid("duplicate entity in the request"))
                }
                Ok(entity) => self.alter_quotas_of(entity, &entry.ops),
                Err(error) => Err(error.clone()),
            };
            let (error_code, error_message) = budget.take(result);
            let entity = entry.entity.clone();
            entries.push(ResponseEntryData { error_code, error_message, entity });
        }
        let response = AlterClientQuotasResponse { throttle_time_ms: 0, entries };
        budget.finish(request.validate_only, response)
    }

    fn alter_quotas_of(
        &self,
        entity: &QuotaEntity,
        ops: &[OpData],
    ) -> Result<Vec<MetadataRecord>, ApiError> {
        let current = self.state.quotas.get(entity);
        let mut seen_keys = BTreeSet::new();
        let mut records = Vec::new();
        for op in ops {
            if !seen_keys.insert(&op.key) {
                return Err(invalid(format!("duplicate quota key {} for one entity", op.key)));
            }
            if !op.remove {
                check(entity, op)?;
            }
            let value = (!op.remove).then_some(op.value);
            if current.and_then(|quotas| quotas.get(&op.key).copied()) != value {
                records.push(record(entity, op));
            }
        }
        Ok(records)
    }
}

/// Parses and validates a quota entity.
fn entity(parts: &[EntityData]) -> Result<QuotaEntity, ApiError> {
    let mut entity = QuotaEntity::new();
    for EntityData { entity_type, entity_name } in parts {
        if ![quota::USER, quota::CLIENT_ID, quota::IP].contains(&entity_type.as_str()) {
            let allowed = "the entity type must be user, client-id or ip";
            return Err(invalid(format!("{allowed}, not {entity_type:?}")));
        }
        if entity_name.as_ref().is_some_and(String::is_empty) {
            let message = format!("the name of a {entity_type} is empty: null means the default");
            return Err(invalid(message));
        }
        if entity.insert(entity_type.clone(), entity_name.clone()).is_some() {
            return Err(invalid(format!("the entity has two parts of type {entity_type}")));
        }
    }
    match entity.get(quota::IP) {
        None if entity.is_empty() => {
            Err(invalid("the entity is empty: specify a user, client-id or ip"))
        }
        Some(_) if entity.len() > 1 => {
            Err(invalid("an ip entity cannot be combined with a user or client-id"))
        }
        Some(Some(ip)) if ip.parse::<IpAddr>().is_err() => {
            Err(invalid(format!("{ip:?} is not a valid IP address")))
        }
        _ => Ok(entity),
    }
}

/// Checks that the key applies to the entity and that the value is in range.
fn check(entity: &QuotaEntity, op: &OpData) -> Result<(), ApiError> {
    let OpData { key, value, .. } = op;
    let ip_keys = &[quota::CONNECTION_CREATION_RATE];
    let client_keys = &[
        quota::PRODUCER_BYTE_RATE,
        quota::CONSUMER_BYTE_RATE,
        quota::REQUEST_PERCENTAGE,
        quota::CONTROLLER_MUTATION_RATE,
    ];
    let allowed: &[&str] = if entity.contains_key(quota::IP) { ip_keys } else { client_keys };
    if !allowed.contains(&key.as_str()) {
        let allowed = allowed.join(", ");
        return Err(invalid(format!("this entity cannot have the quota {key:?}, only: {allowed}")));
    }
    let max = match key.as_str() {
        quota::PRODUCER_BYTE_RATE | quota::CONSUMER_BYTE_RATE => i64::MAX as f64,
        quota::CONNECTION_CREATION_RATE => f64::from(i32::MAX),
        _ => f64::INFINITY,
    };
    if !(*value > 0.0 && *value <= max) {
        let max = if max.is_finite() { format!(" and at most {max}") } else { String::new() };
        return Err(invalid(format!("{key} must be greater than 0{max}, not {value}")));
    }
    if max.is_finite() && value.fract() > FRACTION_MAX {
        return Err(invalid(format!("{key} must be an integer, not {value}")));
    }
    Ok(())
}

fn record(entity: &QuotaEntity, op: &OpData) -> MetadataRecord {
    let parts = entity.iter().map(|(entity_type, entity_name)| RecordEntity {
        entity_type: entity_type.clone(),
        entity_name: entity_name.clone(),
    });
    let value = if op.remove { 0.0 } else { op.value };
    let (entity, key, remove) = (parts.collect(), op.key.clone(), op.remove);
    MetadataRecord::ClientQuota(ClientQuotaRecord { entity, key, value, remove })
}

fn invalid(message: impl Into<String>) -> ApiError {
    ApiError::new(ErrorCode::INVALID_REQUEST, message)
}
