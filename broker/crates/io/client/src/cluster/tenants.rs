//! Tenants, user owners and the feature level that gates tenants.

use std::collections::BTreeMap;

use barnabas_metadata::reserved::{TENANT_RESOURCE, USER_OWNERS_RESOURCE};
use barnabas_metadata::tenant::{DEFINITION_KEY, EXPECTED_KEY, Tenant, UserOwner};
use barnabas_metadata::{EXTENSIONS_FEATURE, EXTENSIONS_LEVEL};
use barnabas_wire::ErrorCode;

use super::admin::{alter_request, describe_request};
use super::error::{ClientError, Rejection, Result};
use super::{Client, config_operation, feature_update};

impl Client {
    /// The tenants that this principal may see, in name order.
    pub async fn tenants(&self) -> Result<Vec<Tenant>> {
        let entries = self.describe_entries(TENANT_RESOURCE, "", &[]).await?;
        entries.iter().map(parse).collect()
    }

    /// One tenant. Fails with `RESOURCE_NOT_FOUND` if it does not exist.
    pub async fn tenant(&self, name: &str) -> Result<Tenant> {
        let entries = self.describe_entries(TENANT_RESOURCE, name, &[]).await?;
        let entry = entries.iter().find(|(found, _)| found == name);
        parse(entry.ok_or_else(|| rejection(name, ErrorCode::RESOURCE_NOT_FOUND, ""))?)
    }

    /// Creates a tenant, after raising the extensions level if necessary. Fails with
    /// `DUPLICATE_RESOURCE` if the tenant exists.
    pub async fn create_tenant(&self, tenant: &Tenant) -> Result<()> {
        let (name, definition) = (&*tenant.name, valid_definition(tenant)?);
        // The controller accepts an identical tenant, because the request may have been resent.
        match self.tenant(name).await {
            Ok(_) => return Err(rejection(name, ErrorCode::DUPLICATE_RESOURCE, "already exists")),
            Err(error) if error.is_not_found() => {}
            Err(error) => return Err(error),
        }
        if self.extensions_level().await? == Some(0) {
            self.set_extensions_level(EXTENSIONS_LEVEL).await?;
        }
        let values = [(EXPECTED_KEY, None), (DEFINITION_KEY, Some(&*definition))];
        self.alter_entries(TENANT_RESOURCE, name, &values).await
    }

    /// Replaces a tenant. Fails with `INVALID_UPDATE_VERSION` if it no longer equals `old`.
    pub async fn replace_tenant(&self, old: &Tenant, new: &Tenant) -> Result<()> {
        let (expected, definition) = (old.definition(), valid_definition(new)?);
        let values = [(EXPECTED_KEY, Some(&*expected)), (DEFINITION_KEY, Some(&*definition))];
        self.alter_entries(TENANT_RESOURCE, &new.name, &values).await
    }

    /// Deletes a tenant if it exists. Its topics, users and ACLs remain.
    pub async fn delete_tenant(&self, name: &str) -> Result<()> {
        self.alter_entries(TENANT_RESOURCE, name, &[(DEFINITION_KEY, None)]).await
    }

    /// The level of [`EXTENSIONS_FEATURE`], or `None` if the broker lacks the feature.
    pub async fn extensions_level(&self) -> Result<Option<i16>> {
        let response = self.api_versions().await.map_err(|it| it.about(EXTENSIONS_FEATURE))?;
        let is_known = response.supported_features.iter().any(|it| it.name == EXTENSIONS_FEATURE);
        let finalized = response.finalized_features.iter().find(|it| it.name == EXTENSIONS_FEATURE);
        Ok(finalized.map(|it| it.max_version_level).or(is_known.then_some(0)))
    }

    /// Raises [`EXTENSIONS_FEATURE`], or lowers it to 0.
    pub async fn set_extensions_level(&self, level: i16) -> Result<()> {
        let update = self.update_features(vec![feature_update(EXTENSIONS_FEATURE, level)], false);
        let outcomes = update.await.map_err(|it| it.about(EXTENSIONS_FEATURE))?;
        Ok(outcomes.into_iter().try_for_each(|(_, result)| result)?)
    }

    /// The owners of those `users` that have one, or of all users if `users` is empty.
    pub async fn user_owners(&self, users: &[String]) -> Result<BTreeMap<String, UserOwner>> {
        let entries = self.describe_entries(USER_OWNERS_RESOURCE, "", users).await?;
        let owners = entries.into_iter().map(|(user, value)| match UserOwner::parse(&value) {
            Some(owner) => Ok((user, owner)),
            None => Err(ClientError::InvalidResponse(format!("invalid owner of user {user}"))),
        });
        owners.collect()
    }

    /// Atomically sets or clears the owners of users.
    pub async fn set_user_owners(&self, owners: &[(&str, Option<&str>)]) -> Result<()> {
        self.alter_entries(USER_OWNERS_RESOURCE, "", owners).await
    }

    /// The raw entries of a tenant, usage or user owner resource. Empty `keys` select all.
    pub async fn describe_entries(
        &self,
        resource_type: i8,
        name: &str,
        keys: &[String],
    ) -> Result<Vec<(String, String)>> {
        let request =
            describe_request(resource_type, &[name.to_owned()], (!keys.is_empty()).then_some(keys));
        let result = self.admin(request).await?.results.pop().ok_or_else(no_result)?;
        check(resource_type, name, result.error_code, result.error_message)?;
        Ok(result.configs.into_iter().map(|it| (it.name, it.value.unwrap_or_default())).collect())
    }

    async fn alter_entries(
        &self,
        resource_type: i8,
        name: &str,
        values: &[(&str, Option<&str>)],
    ) -> Result<()> {
        let configs = values.iter().map(|(key, value)| config_operation(key, *value)).collect();
        let request = alter_request(resource_type, vec![(name.to_owned(), configs)]);
        let result = self.admin(request).await?.responses.pop().ok_or_else(no_result)?;
        check(resource_type, name, result.error_code, result.error_message)
    }
}

fn check(resource_type: i8, name: &str, code: ErrorCode, message: Option<String>) -> Result<()> {
    let resource = match (resource_type, name) {
        (USER_OWNERS_RESOURCE, _) => "user owners".to_owned(),
        (_, "") => "tenants".to_owned(),
        _ => format!("tenant {name}"),
    };
    check_extension(&resource, code, message)
}

/// Checks the result for a config resource type that Apache Kafka lacks.
pub(super) fn check_extension(
    resource: &str,
    code: ErrorCode,
    message: Option<String>,
) -> Result<()> {
    let unsupported = "every broker and controller must run Barnabas 0.5.0 or later";
    let message = (code == ErrorCode::INVALID_REQUEST).then(|| unsupported.to_owned()).or(message);
    Ok(Rejection::check(resource, code, message)?)
}

/// Only the sender can tell a line break within a value from the start of another entry.
fn valid_definition(tenant: &Tenant) -> Result<String> {
    match tenant.validate() {
        Ok(()) => Ok(tenant.definition()),
        Err(error) => Err(rejection(&tenant.name, ErrorCode::INVALID_CONFIG, &error.to_string())),
    }
}

fn parse((name, definition): &(String, String)) -> Result<Tenant> {
    Tenant::parse(name, definition)
        .map_err(|error| ClientError::InvalidResponse(format!("tenant {name}: {error}")))
}

fn rejection(tenant: &str, code: ErrorCode, message: &str) -> ClientError {
    Rejection { resource: format!("tenant {tenant}"), code, message: message.to_owned() }.into()
}

pub(super) fn no_result() -> ClientError {
    ClientError::InvalidResponse("the response lacks the requested resource".to_owned())
}
