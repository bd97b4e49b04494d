//! Restores a backup into a new cluster, under faults.

mod expectation;

pub(super) use expectation::CopiedLogs;

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::restore::RestorePhase;
use barnabas_tiering::Manifest;
use tokio::time::{Instant, timeout};

use super::tenants::TenantRun;
use super::{RECOVERY_TIMEOUT, Run, STOP_TIMEOUT};
use crate::cluster::Cluster;
use crate::history::{History, ViolationKind};
use crate::host::{Host, World};
use crate::network::SimNetwork;
use crate::observer::{Exemptions, Observer};
use crate::scenario::{Faults, Scenario};
use crate::store::AuditedBucket;
use crate::workload::Workload;
use expectation::{Expectation, chosen_backup};

/// The copy of the first cluster's bucket.
const SOURCE_BUCKET: &str = "file:///source";
/// The config that only a restored cluster has.
pub(super) const RESTORE_URL: &str = "barnabas.restore.url";
const RESTORED_BUCKET: &str = "file:///restored";
const RESTORED_CLUSTER_ID: &str = "cmVzdG9yZWQtY2x1c3Rlcg";

impl Run<'_> {
    /// Copies the bucket for the restore, unless the previous copy has a backup with records.
    pub(super) fn freeze_source(&self) {
        let copy = self.bucket(|bucket| bucket.frozen_copy());
        self.world.store.with_bucket(SOURCE_BUCKET, |source| {
            if chosen_backup(source, self.scenario).is_none_or(|it| it.summary.log_bytes == 0) {
                *source = copy;
            }
        });
    }

    /// Restores the frozen copy. The first cluster must have stopped.
    #[expect(clippy::expect_used, reason = "generated scenarios are valid")]
    pub(super) async fn restore(&self, copies: CopiedLogs) {
        let World { store, trace, random, .. } = self.world;
        let read = store.with_bucket(SOURCE_BUCKET, |it| {
            Expectation::new(it, self.scenario, self.history, copies)
        });
        let Some(expected) = read else { return self.history.unavailable("a readable backup") };
        trace.event(|| "the restore begins".to_owned());
        let mut scenario = restored_scenario(self.scenario);
        scenario.settings.extend(expected.generation_setting());
        let network = SimNetwork::new(random.fork(), trace.clone());
        let world = World { network, ..self.world.clone() };
        // The new cluster's offsets and epochs diverge from those in the first history.
        let history = Arc::new(History::new(trace.clone(), scenario.guarantees));
        expected.copy_history(&history);
        let mut cluster = Cluster::with_id(&world, &scenario, RESTORED_CLUSTER_ID)
            .expect("scenario settings should be valid");
        let run = Run { scenario: &scenario, world: &world, history: &history };
        run.bucket(AuditedBucket::mark_restored);
        cluster.start();
        Box::pin(run.check_restore(&mut cluster, Arc::new(expected))).await;
        cluster.stop(STOP_TIMEOUT).await;
        for violation in history.violations() {
            self.history.violation(violation.kind, format!("restored cluster: {}", violation.text));
        }
        self.history.restored();
    }

    async fn check_restore(&self, cluster: &mut Cluster, expected: Arc<Expectation>) {
        let (store, exempt) = (&self.world.store, &Exemptions::default());
        let observer = &mut Observer::default();
        let nemesis = &mut self.nemesis();
        // The client starts first: whatever the cluster serves at any time has to be right.
        let reader = tokio::spawn(Arc::clone(&expected).read(self.router(cluster)));
        store.set_faulty(true);
        let faults = Duration::from_secs(self.scenario.seconds);
        self.watch(cluster, nemesis, observer, Instant::now() + faults).await;
        store.set_faulty(false);
        nemesis.heal(cluster).await;
        let pending = |cluster: &Cluster| {
            let nodes = cluster.hosts.iter().filter_map(Host::node);
            let phase = nodes.filter_map(|it| RestorePhase::stored(&it.cluster.image.load())).max();
            let is_read = reader.is_finished();
            let text = format!("the restore is in phase {phase:?}, all was read: {is_read}");
            let is_done = is_read && phase == Some(RestorePhase::Independent);
            (!is_done).then_some((ViolationKind::Stalled, text))
        };
        if !self.await_none(cluster, nemesis, observer, pending).await {
            return reader.abort();
        }
        self.destroy_source();
        if !self.await_recovery(cluster, nemesis, observer, exempt).await {
            return;
        }
        let image = Arc::clone(observer.newest());
        expected.check_metadata(&image);
        expected.check_replicas(cluster);
        let (reader, prober) = (self.router(cluster), self.router(cluster));
        let clients = Box::pin(async {
            if timeout(RECOVERY_TIMEOUT, expected.read(reader)).await.is_err() {
                self.history.unavailable("reading without the source");
            }
            self.probe(prober, &image).await;
        });
        self.watch_during(cluster, nemesis, observer, clients).await;
        self.await_quiet_bucket(cluster, nemesis, observer).await;
        observer.compare(cluster, self.history);
        if self.scenario.has_tenants() {
            Box::pin(TenantRun::new(self, cluster, observer).check_restored()).await;
        }
    }

    fn destroy_source(&self) {
        self.world.store.with_bucket(SOURCE_BUCKET, AuditedBucket::destroy);
        let foreign = self.bucket(|bucket| {
            let mut segments = bucket.manifests().values().flat_map(Manifest::segments);
            segments.find(|it| it.is_foreign(RESTORED_CLUSTER_ID)).map(|it| it.id.clone())
        });
        if let Some(id) = foreign {
            let text = format!("the cluster is independent, but references {id}");
            self.history.violation(ViolationKind::DanglingReference, text);
        }
    }
}

/// The same nodes with empty disks and without a workload. Faults are frequent, because a restore
/// takes only seconds, and they destroy no data.
fn restored_scenario(source: &Scenario) -> Scenario {
    let Faults { kill, restart, power, blackout, partition, pause, slow_disk, access, .. } =
        source.faults;
    let mut scenario = Scenario {
        faults: Faults {
            kill,
            restart,
            power,
            blackout,
            partition,
            pause,
            slow_disk,
            access,
            ..Faults::default()
        },
        workload: Workload::default(),
        seconds: source.seconds.min(10),
        ..source.clone()
    };
    (scenario.mix.pause_max_ms, scenario.mix.duration_percent) = (1_500, 20);
    scenario.mix.flaky_traffic = None;
    scenario.features.unknown_topic = false;
    let urls = [("barnabas.bucket.url", RESTORED_BUCKET), (RESTORE_URL, SOURCE_BUCKET)];
    scenario.settings.extend(urls.map(|(name, url)| (name.to_owned(), url.to_owned())));
    scenario.settings.extend(source.restore_key_setting());
    scenario
}
