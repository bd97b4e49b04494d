//! Client quotas.

use std::collections::BTreeMap;

use barnabas_wire::api::alter_client_quotas::{EntityData, EntryData, OpData};
use barnabas_wire::api::describe_client_quotas::ComponentData;
use barnabas_wire::api::{AlterClientQuotasRequest, DescribeClientQuotasRequest};

use crate::cluster::Client;
use crate::cluster::error::{Rejection, Result};

/// The name for each entity type, such as `user`. `None` is the default entity of the type.
pub type QuotaEntity = BTreeMap<String, Option<String>>;
/// Quotas by Kafka's names.
pub type Quotas = BTreeMap<String, f64>;
/// Quotas to set (`Some`) or to remove (`None`).
pub type QuotaChange = Vec<(String, Option<f64>)>;

impl Client {
    /// Returns the quotas of the entities that consist of one matching component, or of all.
    pub async fn quotas(
        &self,
        only: Option<ComponentData>,
    ) -> Result<BTreeMap<QuotaEntity, Quotas>> {
        let strict = only.is_some();
        let request = DescribeClientQuotasRequest { components: Vec::from_iter(only), strict };
        let response = self.boxed_admin(request).await?;
        Rejection::check("quotas", response.error_code, response.error_message)?;
        let entries = response.entries.into_iter().flatten().map(|entry| {
            let entity = entry.entity.into_iter().map(|it| (it.entity_type, it.entity_name));
            (entity.collect(), entry.values.into_iter().map(|it| (it.key, it.value)).collect())
        });
        Ok(entries.collect())
    }

    /// Sets and removes quotas, atomically for each entity.
    pub async fn alter_quotas(
        &self,
        changes: Vec<(QuotaEntity, QuotaChange)>,
        validate_only: bool,
    ) -> Result<Vec<(QuotaEntity, Result<(), Rejection>)>> {
        let component = |(entity_type, entity_name)| EntityData { entity_type, entity_name };
        let op = |(key, value): (String, Option<f64>)| OpData {
            key,
            value: value.unwrap_or_default(),
            remove: value.is_none(),
        };
        let entries = changes.into_iter().map(|(entity, change)| EntryData {
            entity: entity.into_iter().map(component).collect(),
            ops: change.into_iter().map(op).collect(),
        });
        let request = AlterClientQuotasRequest { entries: entries.collect(), validate_only };
        let results = self.boxed_admin(request).await?.entries.into_iter().map(|entry| {
            let entity = entry.entity.into_iter().map(|it| (it.entity_type, it.entity_name));
            (entity.collect(), Rejection::check("quotas", entry.error_code, entry.error_message))
        });
        Ok(results.collect())
    }
}
