//! Enforces tenants' topic rules. Usage is derived from the controller's state, including
//! uncommitted records, so no counter has to survive a failover or a restore.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_metadata::image::{ConfigResourceType, Image, ResourceConfigs};
use barnabas_metadata::record::MetadataRecord;
use barnabas_metadata::tenant::Tenant;
use barnabas_metadata::tenant::policy::{TopicShape, TopicUsage, choose_brokers, exceeds};
use barnabas_wire::ErrorCode;

use crate::{ApiError, Controller};

/// Usage by tenant during one request. Decreases count from the next request on, because their
/// records may still be rejected.
#[derive(Debug, Default)]
pub(crate) struct UsageLedger(BTreeMap<Arc<str>, TopicUsage>);

impl UsageLedger {
    /// Checks the records that create or change a topic, and charges them to all of its tenants.
    pub(crate) fn admit(
        &mut self,
        controller: &Controller,
        topic: &str,
        records: &[MetadataRecord],
    ) -> Result<(), ApiError> {
        let image = &controller.state;
        let mut tenants: Vec<&Arc<Tenant>> = image.tenants.of_topic(topic).collect();
        for tenant in &tenants {
            check_replicas(tenant, records)?;
        }
        tenants.retain(|tenant| !tenant.policy.delegated);
        if tenants.is_empty() {
            return Ok(());
        }
        let stored = image.topic_shape(topic);
        let (old, new) = (replay(stored, &[]), replay(stored, records));
        let before = stored.map(|it| TopicShape { configs: &old.1, ..it });
        let after = TopicShape { partitions: new.0, configs: &new.1 };
        let growth = after.usage().growth(before.map_or_default(TopicShape::usage));
        let is_default =
            |name: &str, value: &str| controller.layers().is_topic_default(name, value);
        let mut totals = Vec::new();
        for tenant in tenants {
            let subject = format!("tenant {}", tenant.name);
            let found = tenant.check_topic(&subject, before, after, &is_default);
            if let Some(first) = found.into_iter().next() {
                return Err(violation(first.message));
            }
            if growth == TopicUsage::default() {
                continue;
            }
            let entry = self.0.entry(Arc::clone(&tenant.name));
            let used = *entry.or_insert_with(|| TopicUsage::of_tenant(image, tenant));
            check_limits(tenant, used, tenant.policy.added_usage(before, after))?;
            totals.push((Arc::clone(&tenant.name), used.plus(growth)));
        }
        self.0.extend(totals);
        Ok(())
    }

    /// Like [`Self::admit`], for the config changes of one resource of any type.
    pub(crate) fn admit_configs(
        &mut self,
        controller: &Controller,
        records: Vec<MetadataRecord>,
    ) -> Result<Vec<MetadataRecord>, ApiError> {
        if let Some(MetadataRecord::Config(first)) = records.first()
            && first.resource_type == ConfigResourceType::Topic.value()
        {
            self.admit(controller, &first.resource_name, &records)?;
        }
        Ok(records)
    }
}

/// The brokers for a topic's new partitions: its tenants' default brokers if enough of them are
/// registered, or else the allowed ones. `None` is unrestricted.
pub(crate) fn eligible_brokers(
    image: &Image,
    topic: &str,
    factor: i16,
) -> Result<Option<BTreeSet<i32>>, ApiError> {
    let tenants: Vec<&Arc<Tenant>> = image.tenants.of_topic(topic).collect();
    if tenants.is_empty() {
        return Ok(None);
    }
    let needed = usize::from(factor.unsigned_abs());
    let mut allowed: BTreeSet<i32> = image.cluster.brokers().map(|broker| broker.id).collect();
    for tenant in tenants.iter().filter(|tenant| tenant.policy.brokers.is_some()) {
        allowed.retain(|id| tenant.policy.allows_broker(*id));
        if allowed.len() < needed {
            return Err(violation(format!(
                "a replication factor of {factor} needs {factor} brokers, but tenant {} may use \
                 only {} of the registered ones: lower it, or ask a cluster administrator for more",
                tenant.name,
                allowed.len()
            )));
        }
    }
    let policies: Vec<_> = tenants.iter().map(|tenant| &tenant.policy).collect();
    Ok(Some(choose_brokers(&policies, &allowed, needed)))
}

/// A topic's partition count and configs after `records`. Omits the replication throttles of an
/// existing topic: administrators must be able to set them, so the request handler checks them.
fn replay(topic: Option<TopicShape<'_>>, records: &[MetadataRecord]) -> (i64, ResourceConfigs) {
    let (mut partitions, mut configs) =
        topic.map_or_default(|it| (it.partitions, it.configs.clone()));
    for record in records {
        match record {
            MetadataRecord::Partition(_) => partitions += 1,
            MetadataRecord::Config(it) if it.resource_type == ConfigResourceType::Topic.value() => {
                match &it.value {
                    Some(value) => configs.insert(it.name.clone(), value.clone()),
                    None => configs.remove(&it.name),
                };
            }
            _ => {}
        }
    }
    configs.retain(|name, _| topic.is_none() || !name.ends_with(".replication.throttled.replicas"));
    (partitions, configs)
}

fn check_replicas(tenant: &Tenant, records: &[MetadataRecord]) -> Result<(), ApiError> {
    let (subject, policy) = (format!("tenant {}", tenant.name), &tenant.policy);
    for record in records {
        let MetadataRecord::Partition(partition) = record else { continue };
        let factor = i16::try_from(partition.replicas.len()).unwrap_or(i16::MAX);
        if let Some(found) = policy.check_replicas(&subject, factor) {
            return Err(violation(found.message));
        }
        if let Some(id) = partition.replicas.iter().find(|id| !policy.allows_broker(**id)) {
            return Err(violation(format!(
                "{subject} may not use broker {id}: all replicas must be on brokers {:?}",
                policy.brokers.as_deref().unwrap_or_default()
            )));
        }
    }
    Ok(())
}

fn check_limits(tenant: &Tenant, used: TopicUsage, added: TopicUsage) -> Result<(), ApiError> {
    for ((kind, used), (_, added)) in used.by_limit().into_iter().zip(added.by_limit()) {
        if let Some(limit) = tenant.limit(kind).and_then(|limit| i64::try_from(limit).ok())
            && exceeds(limit, added, used.saturating_add(added))
        {
            return Err(violation(format!(
                "tenant {} is limited to {limit} {}, uses {used}, and requests {added} more: \
                 request less, delete topics, or ask a cluster administrator to raise the limit",
                tenant.name,
                kind.key()
            )));
        }
    }
    Ok(())
}

fn violation(message: String) -> ApiError {
    ApiError::new(ErrorCode::POLICY_VIOLATION, message)
}
