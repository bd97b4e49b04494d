//! Shares the brokers' static retention through the catalog, and applies the longest.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_backup_core::{Catalog, Retention};
use barnabas_metadata::Image;
use barnabas_metadata::restore::TopicRestore;

/// One broker's view of the cluster's retention.
#[derive(Debug)]
pub(crate) struct Policy {
    node_id: i32,
    /// The retention in this broker's static configs.
    own: Retention,
    /// The registered brokers that this process has seen active. A broker that was gone before must
    /// not delay expiry only because it never shared its retention.
    seen: BTreeSet<i32>,
    logged: Option<Retention>,
}

impl Policy {
    pub(crate) fn new(node_id: i32, file: &BTreeMap<String, String>) -> Self {
        Self { node_id, own: Retention::of_file(file), seen: BTreeSet::new(), logged: None }
    }

    pub(crate) fn observe(&mut self, image: &Image) {
        let brokers = image.cluster.brokers();
        let counted = brokers.filter(|it| it.is_active() || self.seen.contains(&it.id));
        self.seen = counted.map(|it| it.id).collect();
    }

    /// Adds this broker's retention to `catalog`. Returns whether that changed it.
    pub(crate) fn share(&self, catalog: &mut Catalog) -> bool {
        catalog.retentions.insert(self.node_id, self.own) != Some(self.own)
    }

    /// Applies retention to the backups that no topic is being restored from. See
    /// [`Catalog::expire`].
    pub(crate) fn expire(
        &mut self,
        catalog: &mut Catalog,
        image: &Image,
        now_ms: i64,
    ) -> Vec<String> {
        self.observe(image);
        let registered: BTreeSet<_> = image.cluster.brokers().map(|it| it.id).collect();
        catalog.retentions.retain(|id, _| registered.contains(id));
        self.share(catalog);
        let mut files = catalog.retentions.clone();
        let unknown: Vec<i32> =
            self.seen.iter().copied().filter(|id| !files.contains_key(id)).collect();
        files.extend(unknown.iter().map(|id| (*id, Retention::MAX)));
        let retention = Retention::of_cluster(&files, image);
        if self.logged.replace(retention) != Some(retention) {
            tracing::info!(
                ?retention,
                brokers_with_unknown_retention = ?unknown,
                "keeping the backups that any broker would keep"
            );
        }
        let mut restores = TopicRestore::all(image);
        restores.retain(|id, _| image.topics.by_id(*id).is_some_and(|topic| topic.is_restoring()));
        let pinned = restores.values().map(|restore| restore.generation).collect();
        catalog.expire(retention, &pinned, now_ms)
    }
}

/// Logs a stored result of [`Policy::expire`]. The default log filter includes this module.
pub(crate) fn log_expired(backups: &[String]) {
    for backup in backups {
        tracing::info!(%backup, "backup expired");
    }
}
