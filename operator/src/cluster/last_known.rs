//! The facts that outlast a reconciliation, so that a restart of a broker changes no warning.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_client::cluster::problems::Volume;
use barnabas_metadata::tenant::Limit;
use barnabas_metadata::usage::TenantUsage;
use jiff::Timestamp;

use super::state::bucket::NodeReport;
use crate::usage::Usage;

/// The pause between queries of the tenants' usage.
const TENANTS_SECONDS: i64 = 8;
/// A backup that fails for less time is retried without a warning.
const BACKUP_GRACE_SECONDS: i64 = 20;

#[derive(Debug, Default)]
pub(crate) struct LastKnown {
    /// By broker.
    pub volumes: BTreeMap<i32, Volume>,
    sampled_at: Option<Timestamp>,
    /// Sorted by name, with the time of the query.
    tenants: Option<(Vec<TenantUsage>, Timestamp)>,
    /// The first errors of the current failure, since later ones may differ in details.
    backup_failure: Option<(BTreeMap<i32, String>, Timestamp)>,
}

impl LastKnown {
    /// Takes the volumes from a sample, and forgets those of removed brokers.
    pub(crate) fn record_volumes(&mut self, usage: &Usage, brokers: &BTreeSet<i32>) {
        if self.sampled_at != usage.at {
            self.sampled_at = usage.at;
            let mut sizes: BTreeMap<i32, BTreeMap<&str, u64>> = BTreeMap::new();
            for (name, topic) in &usage.topics {
                for replica in &topic.replicas {
                    let topics = sizes.entry(replica.broker).or_default();
                    *topics.entry(name.as_str()).or_default() += replica.bytes;
                }
            }
            for (&broker, it) in &usage.brokers {
                let Some(volume) = it.volume.filter(|it| it.total > 0) else { continue };
                let (total, usable, log_bytes) = (volume.total, volume.usable, it.log_bytes);
                let largest = Volume::largest(sizes.remove(&broker).unwrap_or_default());
                self.volumes.insert(broker, Volume { broker, total, usable, log_bytes, largest });
            }
        }
        self.volumes.retain(|id, _| brokers.contains(id));
    }

    pub(crate) fn tenants(&self) -> Option<&[TenantUsage]> {
        self.tenants.as_ref().map(|(tenants, _)| tenants.as_slice())
    }

    pub(crate) fn are_tenants_due(&self, now: Timestamp) -> bool {
        self.tenants.as_ref().is_none_or(|(_, at)| seconds_between(*at, now) >= TENANTS_SECONDS)
    }

    /// Stores one broker's report, which is sorted by name.
    pub(crate) fn record_tenants(&mut self, mut tenants: Vec<TenantUsage>, now: Timestamp) {
        let before = self.tenants().unwrap_or_default();
        for tenant in &mut tenants {
            // Each broker knows only its own rejections, and the next report may be another's.
            tenant.rejected.clear();
            // A broker that has just started has no totals yet.
            if let Ok(at) = before.binary_search_by(|it| it.name.cmp(&tenant.name))
                && let Some(stored) = before[at].used.get(&Limit::StoredBytes)
            {
                tenant.used.entry(Limit::StoredBytes).or_insert(*stored);
            }
        }
        self.tenants = Some((tenants, now));
    }

    pub(crate) fn record_backups(&mut self, nodes: &[NodeReport], now: Timestamp) {
        let error = |node: &NodeReport| {
            Some((node.id, node.backup.as_ref().filter(|it| it.enabled)?.error.clone()?))
        };
        let errors: BTreeMap<i32, String> = nodes.iter().filter_map(error).collect();
        if !errors.is_empty() {
            self.backup_failure.get_or_insert((errors, now));
        } else if nodes.iter().any(|node| node.backup.is_some()) {
            self.backup_failure = None;
        }
    }

    /// Returns `None` while it is too early to tell whether a failure lasts.
    pub(crate) fn backup_errors(&self, now: Timestamp) -> Option<BTreeMap<i32, String>> {
        let Some((errors, since)) = &self.backup_failure else { return Some(BTreeMap::new()) };
        (seconds_between(*since, now) >= BACKUP_GRACE_SECONDS).then(|| errors.clone())
    }
}

fn seconds_between(start: Timestamp, end: Timestamp) -> i64 {
    (end.as_second() - start.as_second()).abs()
}
