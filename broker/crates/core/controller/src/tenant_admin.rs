//! Changes tenants and user owners, as resources of IncrementalAlterConfigs.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use barnabas_metadata::config::AlterOp;
use barnabas_metadata::tenant::{DEFINITION_KEY, EXPECTED_KEY, TENANTS_MAX, Tenant};
use barnabas_metadata::{EXTENSIONS_FEATURE, MetadataRecord};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::incremental_alter_configs::AlterConfigsResource;

use crate::{ApiError, Controller};

const USER_OWNERS_MAX: usize = 100_000;
const USER_BYTES_MAX: usize = 1_024;
const OWNER_BYTES_MAX: usize = 255;

impl Controller {
    /// `created` counts the new tenants of the request.
    pub(crate) fn alter_tenant(
        &self,
        resource: &AlterConfigsResource,
        created: &mut usize,
    ) -> Result<Vec<MetadataRecord>, ApiError> {
        self.check_not_restoring()?;
        let name = resource.resource_name.as_str();
        let mut values = values_of(resource)?;
        let expected = values.remove(EXPECTED_KEY);
        let Some(definition) = values.remove(DEFINITION_KEY).filter(|_| values.is_empty()) else {
            return Err(invalid(format!("specify {DEFINITION_KEY} and optionally {EXPECTED_KEY}")));
        };
        let new = definition.map(|it| parse(name, it)).transpose()?;
        let current: Option<&Tenant> = self.state.tenants.get(name).map(AsRef::as_ref);
        // Precedes the condition, so that a resent request succeeds.
        if current == new.as_ref() {
            return Ok(Vec::new());
        }
        check_expected(name, current, expected)?;
        let Some(new) = new else { return Ok(vec![Tenant::removal(name)]) };
        if !self.state.has_extensions() {
            let message = format!("tenants are disabled: raise {EXTENSIONS_FEATURE} to 2");
            return Err(ApiError::new(ErrorCode::UNSUPPORTED_VERSION, message));
        }
        if current.is_none() {
            if self.state.tenants.len() + *created >= TENANTS_MAX {
                let message = format!("the cluster has {TENANTS_MAX} tenants: delete unused ones");
                return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message));
            }
            *created += 1;
        }
        Ok(vec![new.record()])
    }

    pub(crate) fn alter_user_owners(
        &self,
        resource: &AlterConfigsResource,
    ) -> Result<Vec<MetadataRecord>, ApiError> {
        self.check_not_restoring()?;
        if !resource.resource_name.is_empty() {
            return Err(invalid("the resource of user owners has an empty name".to_owned()));
        }
        let owners = values_of(resource)?;
        let mut count = self.state.user_owners.count();
        for (user, owner) in &owners {
            if !(1..=USER_BYTES_MAX).contains(&user.len())
                || owner.is_some_and(|it| !(1..=OWNER_BYTES_MAX).contains(&it.len()))
            {
                return Err(invalid(format!(
                    "a user has 1 to {USER_BYTES_MAX} bytes, and an owner 1 to {OWNER_BYTES_MAX}"
                )));
            }
            count += usize::from(owner.is_some());
            count -= usize::from(self.state.user_owners.contains(user));
        }
        if count > USER_OWNERS_MAX {
            let message = format!("at most {USER_OWNERS_MAX} users can have an owner: clear some");
            return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message));
        }
        Ok(self.state.owner_records(&owners))
    }
}

/// The value to set for each config, or `None` to delete it.
fn values_of(resource: &AlterConfigsResource) -> Result<BTreeMap<&str, Option<&str>>, ApiError> {
    let mut values = BTreeMap::new();
    for config in &resource.configs {
        let name = config.name.as_str();
        let value = match (AlterOp::from_value(config.config_operation), config.value.as_deref()) {
            (Some(AlterOp::Set), Some(value)) => Some(value),
            (Some(AlterOp::Delete), _) => None,
            _ => return Err(invalid(format!("{name} can only be set to a value or deleted"))),
        };
        if values.insert(name, value).is_some() {
            return Err(invalid(format!("duplicate config {name} for one resource")));
        }
    }
    Ok(values)
}

fn check_expected(
    name: &str,
    current: Option<&Tenant>,
    expected: Option<Option<&str>>,
) -> Result<(), ApiError> {
    let (code, reason) = match (expected, current) {
        (Some(None), Some(_)) => (ErrorCode::DUPLICATE_RESOURCE, "already exists"),
        (Some(Some(_)), None) => (ErrorCode::RESOURCE_NOT_FOUND, "does not exist"),
        (Some(Some(expected)), Some(current)) if current.definition() != expected => {
            (ErrorCode::INVALID_UPDATE_VERSION, "was changed concurrently: try again")
        }
        _ => return Ok(()),
    };
    Err(ApiError::new(code, format!("tenant {name} {reason}")))
}

fn parse(name: &str, definition: &str) -> Result<Tenant, ApiError> {
    let tenant = Tenant::parse(name, definition).and_then(|it| it.validate().map(|()| it));
    tenant.map_err(|error| invalid(error.to_string()))
}

/// Not `INVALID_REQUEST`, by which clients recognize nodes that lack these resource types.
fn invalid(message: String) -> ApiError {
    ApiError::new(ErrorCode::INVALID_CONFIG, message)
}
