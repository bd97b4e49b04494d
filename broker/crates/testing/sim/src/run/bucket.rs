//! The clients and checks of seeds that have a bucket.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_backup_core::{BackupStatus, status};
use barnabas_server::http::HttpServer;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::restore::RESTORE_URL;
use super::{RECOVERY_TIMEOUT, Run};
use crate::client::{Consumer, Ledger, Router, create_topics, read_all, write_entry};
use crate::cluster::Cluster;
use crate::compaction;
use crate::history::{Partition, ViolationKind};
use crate::host::Host;
use crate::nemesis::Nemesis;
use crate::observer::{Finding, Observer, find_segment_without_file, tiers, view_of_batches};
use crate::store::AuditedBucket;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);

impl Run<'_> {
    /// Creates the ledger, and writes the first record of each partition with a producer that then
    /// stays idle. A replica that starts from the bucket never fetches that record.
    pub(super) async fn prepare_tiering(&self, router: &mut Router) {
        if self.scenario.features.tiering {
            create_topics(router, &[Ledger::topic(&self.scenario.topics[0])]).await;
        }
        for partition in self.partitions() {
            write_entry(router, self.history, &partition, 0).await;
        }
    }

    pub(super) fn tiering_clients(
        &self,
        cluster: &Cluster,
        workers: &mut JoinSet<()>,
        stop: &watch::Receiver<bool>,
    ) {
        if !self.scenario.features.tiering {
            return;
        }
        workers.spawn(self.ledger(cluster).write(stop.clone()));
        workers.spawn(self.ledger(cluster).look_up(stop.clone()));
        if self.scenario.has_backups() && self.scenario.choice("topic restore").chance(0.5) {
            workers.spawn(self.ledger(cluster).restore());
        }
        for partition in self.partitions().into_iter().chain([Ledger::partition()]) {
            let (router, history) = (self.router(cluster), Arc::clone(self.history));
            workers.spawn(Consumer { router, history, partition, stop: stop.clone() }.replay());
        }
    }

    /// Checks that every record is on disk or in the bucket.
    pub(super) fn observe_bucket(&self, cluster: &Cluster, observer: &mut Observer) {
        self.world.store.deliver_late();
        if self.scenario.features.unknown_topic {
            self.bucket(AuditedBucket::add_unknown_topic);
        }
        let image = Arc::clone(observer.newest());
        let finding =
            self.bucket(|it| observer.manifests.observe(cluster, &image, it, self.history));
        // Only a restored cluster is free of disk errors, which can leave a deletion half done.
        let is_restored = self.scenario.setting(RESTORE_URL).is_some();
        let lost_file = if is_restored { find_segment_without_file(cluster) } else { None };
        if let Some((kind, text)) = finding.or(lost_file) {
            self.history.violation(kind, text);
        }
    }

    /// The final checks of tiering and backups. The cluster must have recovered.
    pub(super) async fn check_bucket(
        &self,
        cluster: &mut Cluster,
        nemesis: &mut Nemesis,
        observer: &mut Observer,
    ) {
        if !self.await_quiet_bucket(cluster, nemesis, observer).await {
            return;
        }
        self.check_idle_producers(cluster);
        let features = self.scenario.features;
        let compacted = self.bucket(|bucket| {
            let (_, log) =
                bucket.latest_backup()?.logs().find(|it| it.0 == compaction::partition())?;
            Some(view_of_batches(&bucket.batches(log)))
        });
        if let Some(view) = compacted {
            self.history.check_keys(&compaction::partition(), "the backup", &view);
        }
        if features.tiering {
            let reads = Box::pin(self.read_tiers(self.ledger(cluster)));
            self.watch_during(cluster, nemesis, observer, reads).await;
        }
    }

    /// Waits for all uploads and a new backup, and then for the sweeper. Returns `false` on
    /// timeout.
    pub(super) async fn await_quiet_bucket(
        &self,
        cluster: &mut Cluster,
        nemesis: &mut Nemesis,
        observer: &mut Observer,
    ) -> bool {
        let started = self.bucket(|bucket| bucket.last_started());
        let backlog = |cluster: &Cluster| {
            let latest = self.bucket(|it| it.latest_backup().map(|it| it.summary.generation));
            if self.scenario.has_backups() && latest <= Some(started) {
                return Some((ViolationKind::Stalled, format!("no backup follows {latest:?}")));
            }
            if !self.world.store.deliver_late() {
                return Some((ViolationKind::Stalled, "store requests are late".to_owned()));
            }
            self.bucket(|bucket| tiers::find_backlog(cluster, bucket))
        };
        if !self.await_none(cluster, nemesis, observer, backlog).await {
            return false;
        }
        // Each backup makes the description of an older one an orphan. Only those that exist now
        // have to go, and all unreferenced segments.
        let old: BTreeSet<String> = self.bucket(|bucket| bucket.orphans());
        let image = Arc::clone(observer.newest());
        let orphan = |cluster: &Cluster| {
            self.purge_unknown_topics(cluster);
            let mut orphans = self.bucket(|bucket| bucket.orphans()).into_iter();
            let orphan = orphans.find(|key| old.contains(key) || !key.contains("/backups/"));
            let finding = orphan.map(|key| (ViolationKind::Orphan, format!("{key} is not swept")));
            finding.or_else(|| self.bucket(|bucket| tiers::find_obsolete_manifest(&image, bucket)))
        };
        self.await_none(cluster, nemesis, observer, orphan).await
    }

    /// A deletion gets no marker if all brokers stop before they can write one. Brokers must then
    /// report the topic, so that a user can purge it.
    fn purge_unknown_topics(&self, cluster: &Cluster) {
        for node in cluster.hosts.iter().filter_map(Host::node) {
            let text = node.status(status::PATH).unwrap_or_default();
            let status: BackupStatus = serde_json::from_str(&text).unwrap_or_default();
            for topic in status.unknown_topics.iter().filter_map(|id| id.parse().ok()) {
                self.bucket(|bucket| bucket.purge(&node.cluster.identity.cluster_id, topic));
            }
        }
    }

    /// Waits until `problem` finds nothing. On timeout, reports its finding and returns `false`.
    pub(super) async fn await_none(
        &self,
        cluster: &mut Cluster,
        nemesis: &mut Nemesis,
        observer: &mut Observer,
        problem: impl Fn(&Cluster) -> Option<Finding>,
    ) -> bool {
        let deadline = Instant::now() + RECOVERY_TIMEOUT;
        while let Some((kind, text)) = problem(cluster) {
            if Instant::now() >= deadline {
                self.history.violation(kind, text);
                return false;
            }
            self.watch(cluster, nemesis, observer, Instant::now() + CHECK_INTERVAL).await;
        }
        true
    }

    /// Accesses the cluster's own bucket.
    pub(super) fn bucket<T>(&self, access: impl FnOnce(&mut AuditedBucket) -> T) -> T {
        self.world.store.with_bucket(self.scenario.bucket().unwrap_or_default(), access)
    }

    /// Reads everything again, now that local retention and the sweeper have run.
    async fn read_tiers(&self, mut ledger: Ledger) {
        if timeout(RECOVERY_TIMEOUT, ledger.await_retention()).await.is_err() {
            let text = "the ledger exceeds retention.bytes".to_owned();
            self.history.violation(ViolationKind::NotDeleted, text);
        }
        for partition in self.partitions().into_iter().chain([Ledger::partition()]) {
            match read_all(&mut ledger.router, &partition, self.history, RECOVERY_TIMEOUT).await {
                Ok(reads) => self.history.check_final_read(&partition, &reads),
                Err(code) => self.history.unavailable(&format!("reading {partition} ({code:?})")),
            }
        }
    }

    fn check_idle_producers(&self, cluster: &Cluster) {
        // A log drops the producers of deleted records.
        let is_whole = |partition: &&Partition| {
            self.history.start(partition) == self.history.origin(partition)
        };
        for partition in self.partitions().iter().filter(is_whole) {
            for id in tiers::lacking_first_producer(cluster, partition) {
                let text = format!("{partition} of {id} lacks the producer of its first record");
                self.history.violation(ViolationKind::SequenceLost, text);
            }
        }
    }

    fn ledger(&self, cluster: &Cluster) -> Ledger {
        Ledger { router: self.router(cluster), history: Arc::clone(self.history) }
    }
}
