//! Clients that create tenants and run into their limits. They retry without a limit.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::reserved::TENANT_RESOURCE;
use barnabas_metadata::tenant::{DEFINITION_KEY, Tenant};
use barnabas_wire::ErrorCode;
use tokio::time::sleep;

use super::admin::{alter_resource, create_topic};
use super::deleter::delete_records;
use super::ledger::{entry, try_entry};
use super::{Router, TopicSpec};
use crate::history::{History, Partition};

const BACKOFF: Duration = Duration::from_millis(200);

/// Creates or replaces a tenant.
pub async fn put_tenant(router: &mut Router, tenant: &Tenant) {
    let (resource, definition) = ((TENANT_RESOURCE, &*tenant.name), tenant.definition());
    let configs = [(DEFINITION_KEY, Some(definition.as_str()))];
    loop {
        let broker = router.random().pick(router.bootstrap());
        if alter_resource(router, broker, resource, &configs).await == Ok(ErrorCode::NONE) {
            return;
        }
        sleep(BACKOFF).await;
    }
}

/// Creates a topic with one partition. Returns its name, or `None` if it violates a policy.
pub async fn create_if_allowed(mut router: Router, name: String) -> Option<String> {
    let topic = TopicSpec { name, partitions: 1, replication: 3, configs: Vec::new() };
    loop {
        sleep(router.random().millis(0..300)).await;
        match create_topic(&mut router, &topic, false).await.map(|it| it.error_code) {
            Ok(ErrorCode::NONE | ErrorCode::TOPIC_ALREADY_EXISTS) => return Some(topic.name),
            Ok(ErrorCode::POLICY_VIOLATION) => return None,
            _ => {}
        }
    }
}

/// The only producer of a tenant's partitions. It is idempotent.
#[derive(Debug)]
pub struct TenantProducer {
    /// The client's connections.
    pub router: Router,
    /// The history that records the results.
    pub history: Arc<History>,
    /// Each partition, and its number of acknowledged entries.
    pub ends: Vec<(Partition, u32)>,
}

impl TenantProducer {
    /// Writes until `bytes` are acknowledged in all, and every partition rejects the next entry.
    pub async fn fill(&mut self, bytes: u64) {
        let entry_bytes = entry(0).build().to_bytes().len() as u64;
        loop {
            let (mut is_full, mut stored) = (true, 0);
            for (partition, end) in &mut self.ends {
                let result = try_entry(&mut self.router, &self.history, partition, *end).await;
                *end += u32::from(result == Ok(ErrorCode::NONE));
                is_full &= result == Ok(ErrorCode::POLICY_VIOLATION);
                stored += u64::from(*end) * entry_bytes;
            }
            sleep(BACKOFF).await;
            if is_full && stored >= bytes {
                return;
            }
        }
    }

    /// Deletes all but the last entry of each partition, and then writes another to each.
    pub async fn delete_and_resume(&mut self) {
        for (partition, end) in &self.ends {
            let before = i64::from(*end) - 1;
            while !delete_records(&mut self.router, &self.history, partition, before).await {
                sleep(BACKOFF).await;
            }
        }
        for (at, (partition, end)) in self.ends.clone().into_iter().enumerate() {
            while !matches!(
                try_entry(&mut self.router, &self.history, &partition, end).await,
                Ok(ErrorCode::NONE)
            ) {
                sleep(BACKOFF).await;
            }
            self.ends[at].1 += 1;
        }
    }
}
