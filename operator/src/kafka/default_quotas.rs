//! The client quotas of the default user, which apply to users without their own.

use std::collections::BTreeMap;

use barnabas_client::cluster::{self, QuotaEntity};
use barnabas_wire::api::describe_client_quotas::ComponentData;

use super::users::{QuotaChange, USER, quota_entry};
use super::{Admin, ApiError, Error};

/// `MATCH_TYPE_DEFAULT` of DescribeClientQuotas.
const DEFAULT: i8 = 1;
/// Effectively unlimited. Kafka has no dedicated value for that.
const UNLIMITED: f64 = 1e12;

/// Quotas by Kafka's names, rounded up to integers.
pub(crate) type DefaultQuotas = BTreeMap<String, i64>;
/// Quotas to set (`Some`) or to remove (`None`).
pub(crate) type DefaultQuotaChange = BTreeMap<String, Option<i64>>;
/// The keys of the default quotas that each user does not override.
pub(crate) type InheritedQuotas = BTreeMap<String, Vec<String>>;

impl Admin {
    /// Returns the quotas of the default user, or `None` if the brokers do not report quotas.
    pub(crate) async fn default_quotas(&self) -> Result<Option<DefaultQuotas>, Error> {
        let component =
            ComponentData { entity_type: USER.to_owned(), match_type: DEFAULT, r#match: None };
        let found = match self.client.quotas(Some(component)).await {
            Err(cluster::ClientError::Unsupported { .. } | cluster::ClientError::Rejected(_)) => {
                return Ok(None);
            }
            other => other?,
        };
        let values = found.into_values().flatten();
        Ok(Some(values.map(|(key, value)| (key, value.ceil() as i64)).collect()))
    }

    /// Alters the quotas of the default user. For each default, the `exempt` users get an unlimited
    /// override. Returns the first rejection.
    pub(crate) async fn set_default_quotas(
        &self,
        change: &DefaultQuotaChange,
        exempt: &[String],
    ) -> Result<Result<(), ApiError>, Error> {
        let with_rate = |rate: fn(i64) -> f64| -> QuotaChange {
            change.iter().map(|(key, value)| (key.clone(), value.map(rate))).collect()
        };
        let (unlimited, limited) = (with_rate(|_| UNLIMITED), with_rate(|value| value as f64));
        let mut entries: Vec<_> =
            exempt.iter().map(|user| quota_entry(Some(user.clone()), &unlimited)).collect();
        entries.push(quota_entry(None, &limited));
        self.alter_entries(entries).await
    }

    /// Gives users an unlimited override for each default that they inherit. Returns the first
    /// rejection.
    pub(crate) async fn exempt_from_quotas(
        &self,
        inherited: &InheritedQuotas,
    ) -> Result<Result<(), ApiError>, Error> {
        let exempt = |(user, keys): (&String, &Vec<String>)| {
            let change: QuotaChange =
                keys.iter().map(|key| (key.clone(), Some(UNLIMITED))).collect();
            quota_entry(Some(user.clone()), &change)
        };
        self.alter_entries(inherited.iter().map(exempt).collect()).await
    }

    async fn alter_entries(
        &self,
        entries: Vec<(QuotaEntity, cluster::QuotaChange)>,
    ) -> Result<Result<(), ApiError>, Error> {
        let mut results = self.client.alter_quotas(entries, false).await?.into_iter();
        Ok(results.try_for_each(|(_, result)| result.map_err(ApiError::from)))
    }
}
