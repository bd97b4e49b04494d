//! The workload and the final checks of seeds with a [`Disruption`].

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::{RECOVERY_TIMEOUT, Run};
use crate::client::{LineageReader, Producer, TieringSwitch};
use crate::cluster::Cluster;
use crate::history::{Partition, ViolationKind};
use crate::nemesis::Nemesis;
use crate::observer::{AllowedLoss, Exemptions, Finding, Observer, tiers};
use crate::scenario::Disruption;

/// Mean pause of a producer, in milliseconds.
const PAUSE_MS: u64 = 200;
/// Long enough for producers to fill segments, and for an upload to end.
const PHASE: Duration = Duration::from_secs(4);

/// A simulation with a disruption.
pub(super) struct DisruptedRun<'a> {
    run: &'a Run<'a>,
    disruption: Disruption,
    cluster: &'a mut Cluster,
    observer: &'a mut Observer,
    nemesis: Nemesis,
    workers: JoinSet<()>,
    stop: watch::Sender<bool>,
    /// The number of producers so far.
    producers: u32,
    /// The first producer that starts after the faults.
    first_late_producer: u32,
}

impl<'a> DisruptedRun<'a> {
    pub(super) fn new(
        run: &'a Run<'a>,
        disruption: Disruption,
        cluster: &'a mut Cluster,
        observer: &'a mut Observer,
    ) -> Self {
        observer.manifests.allowed_loss = Some(match disruption {
            Disruption::UncleanElections => {
                AllowedLoss::Unreplicated(run.scenario.topics[0].replication.unsigned_abs().into())
            }
            Disruption::DeleteOnDisable => AllowedLoss::Uploaded,
            // The topic allows unclean elections, which the other faults can cause too.
            Disruption::LostVolumes => AllowedLoss::Diverged,
            Disruption::CopyDisabled => AllowedLoss::Nothing,
        });
        for (name, _) in disruption.configs() {
            observer.expect_changes_of(name);
        }
        let nemesis = Nemesis::new(run.world.random.fork(), run.scenario, Arc::clone(run.history));
        let (workers, stop) = (JoinSet::new(), watch::Sender::new(false));
        Self {
            run,
            disruption,
            cluster,
            observer,
            nemesis,
            workers,
            stop,
            producers: 0,
            first_late_producer: 0,
        }
    }

    /// Runs the workload under faults, then the final checks.
    pub(super) async fn run(mut self) {
        let mut readers = JoinSet::new();
        for partition in self.run.partitions() {
            readers.spawn(self.reader(partition).run());
        }
        self.disrupt().await;
        readers.shutdown().await;
        self.check().await;
        self.workers.shutdown().await;
    }

    async fn disrupt(&mut self) {
        self.start_producers();
        if !self.disruption.configs().is_empty() {
            self.workers.spawn(self.switch().run(self.stop.subscribe()));
        }
        self.watch(PHASE).await;
        self.run.world.store.set_faulty(true);
        let random = self.run.scenario.choice("disruptions");
        let end = Instant::now() + Duration::from_secs(self.run.scenario.seconds);
        while Instant::now() < end {
            match self.disruption {
                Disruption::UncleanElections => self.nemesis.leave_one_broker(self.cluster),
                Disruption::LostVolumes => self.nemesis.lose_all_volumes(self.cluster),
                Disruption::CopyDisabled | Disruption::DeleteOnDisable => {}
            }
            self.watch(random.millis(2_000..12_000)).await;
        }
        self.run.world.store.set_faulty(false);
        self.nemesis.heal(self.cluster).await;
    }

    /// The final checks. Returns `None` at the first violation, after which the others would only
    /// run into their timeouts.
    async fn check(&mut self) -> Option<()> {
        self.stop_workers().await?;
        self.await_recovery().await?;
        self.first_late_producer = self.producers + 1;
        if !self.disruption.configs().is_empty() {
            self.set_tiering(true).await?;
            self.check_quiet().await?;
            self.check_disabled().await?;
            self.set_tiering(true).await?;
            self.observer.manifests.allowed_loss = Some(AllowedLoss::Nothing);
        }
        self.produce().await?;
        self.check_quiet().await
    }

    /// Disables tiering without faults, and checks that nothing more is uploaded.
    async fn check_disabled(&mut self) -> Option<()> {
        self.set_tiering(false).await?;
        if self.disruption == Disruption::DeleteOnDisable {
            let run = self.run;
            self.await_none(|cluster| run.bucket(|it| tiers::find_remote(cluster, it))).await?;
        }
        self.watch(PHASE).await;
        let uploaded = self.run.history.counts().remote_segments;
        self.produce().await?;
        self.check_quiet().await?;
        if self.run.history.counts().remote_segments > uploaded {
            let text = "a segment was uploaded although tiering is disabled".to_owned();
            self.run.history.violation(ViolationKind::UnwantedUpload, text);
        }
        self.has_passed()
    }

    /// Waits for replication, uploads and the sweeper, and then reads everything.
    async fn check_quiet(&mut self) -> Option<()> {
        let run = self.run;
        self.await_recovery().await?;
        run.await_quiet_bucket(self.cluster, &mut self.nemesis, self.observer)
            .await
            .then_some(())?;
        self.await_none(|cluster| run.bucket(|it| tiers::find_mismatch(cluster, it))).await?;
        self.observer.compare(self.cluster, run.history);
        for partition in run.partitions() {
            self.check_log(partition).await?;
        }
        self.has_passed()
    }

    async fn check_log(&mut self, partition: Partition) -> Option<()> {
        let (mut reader, history) = (self.reader(partition.clone()), self.run.history);
        let (offsets, reads) =
            self.complete(&format!("reading {partition}"), reader.read_log()).await?;
        history.check_lineages(&partition);
        if history.guarantees().durable {
            history.check_final_read(&partition, &reads);
        } else {
            history.check_late_producers(&partition, self.first_late_producer, &reads);
        }
        let found: BTreeSet<i64> = reads.iter().map(|read| read.offset).collect();
        let missing = self.run.bucket(|bucket| {
            let manifest =
                bucket.manifests().values().find(|it| it.id().partition == partition.number);
            // A segment without batches spans the records that unclean elections have lost.
            let is_unclean = self.disruption == Disruption::UncleanElections
                || manifest.is_some_and(|it| self.observer.manifests.has_diverged(it.id()));
            let is_lost = |offset: i64| {
                let segment = manifest.and_then(|it| it.segment_at(offset));
                is_unclean && segment.is_some_and(|it| it.log_bytes == 0)
            };
            offsets.clone().find(|offset| !found.contains(offset) && !is_lost(*offset))
        });
        if let Some(offset) = missing {
            let text = format!("{partition} has {offsets:?}, but no record at {offset}");
            history.violation(ViolationKind::SkippedRead, text);
        }
        self.has_passed()
    }

    /// Changes the topic's configs, and waits until all replicas have them.
    async fn set_tiering(&mut self, is_enabled: bool) -> Option<()> {
        let mut switch = self.switch();
        self.complete("changing the topic's configs", switch.set(is_enabled)).await?;
        self.await_none(|cluster| {
            let (id, partition, _) = tiers::replicas(cluster)
                .find(|it| it.2.settings().log.local_retention.is_some() != is_enabled)?;
            Some((ViolationKind::Stalled, format!("{partition} of {id} has outdated configs")))
        })
        .await
    }

    /// Produces for a few seconds. Every partition has to grow.
    async fn produce(&mut self) -> Option<()> {
        let ends = |cluster: &Cluster, partition: &Partition| {
            let copies = tiers::replicas(cluster).filter(|it| it.1 == *partition);
            copies.map(|it| it.2.high_watermark()).max()
        };
        let before = self.run.partitions().into_iter().map(|it| (ends(self.cluster, &it), it));
        let before: Vec<_> = before.collect();
        self.start_producers();
        self.watch(PHASE).await;
        self.await_none(|cluster| {
            let (end, partition) = before.iter().find(|(end, it)| ends(cluster, it) <= *end)?;
            Some((ViolationKind::Unavailable, format!("{partition} stays at {end:?}")))
        })
        .await?;
        self.stop_workers().await
    }

    fn start_producers(&mut self) {
        self.stop.send_replace(false);
        for partition in self.run.partitions() {
            for guarantee in &self.run.scenario.producers {
                self.producers += 1;
                let producer = Producer {
                    router: self.run.router(self.cluster),
                    history: Arc::clone(self.run.history),
                    number: self.producers,
                    partition: partition.clone(),
                    guarantee: *guarantee,
                    pause_ms: PAUSE_MS,
                    burst_bytes: 0,
                    corrupts: false,
                    stop: self.stop.subscribe(),
                };
                self.workers.spawn(producer.run());
            }
        }
    }

    async fn stop_workers(&mut self) -> Option<()> {
        self.stop.send_replace(true);
        let mut workers = std::mem::take(&mut self.workers);
        self.complete("producing", async { while workers.join_next().await.is_some() {} }).await
    }

    fn reader(&self, partition: Partition) -> LineageReader {
        let (router, history) = (self.run.router(self.cluster), Arc::clone(self.run.history));
        LineageReader { router, history, partition }
    }

    fn switch(&self) -> TieringSwitch {
        let (router, topic) = (self.run.router(self.cluster), self.run.scenario.topics[0].clone());
        TieringSwitch { router, topic, disabling: self.disruption.configs() }
    }

    async fn watch(&mut self, duration: Duration) {
        let until = Instant::now() + duration;
        self.run.watch(self.cluster, &mut self.nemesis, self.observer, until).await;
    }

    /// Watches the cluster until a client's `work` is done. A timeout is a violation.
    async fn complete<T>(&mut self, what: &str, work: impl Future<Output = T>) -> Option<T> {
        let mut result = None;
        let work = Box::pin(async { result = timeout(RECOVERY_TIMEOUT, work).await.ok() });
        self.run.watch_during(self.cluster, &mut self.nemesis, self.observer, work).await;
        if result.is_none() {
            self.run.history.unavailable(what);
        }
        self.has_passed().and(result)
    }

    async fn await_recovery(&mut self) -> Option<()> {
        let exempt = Exemptions::default();
        self.run.await_recovery(self.cluster, &mut self.nemesis, self.observer, &exempt).await;
        self.has_passed()
    }

    async fn await_none(&mut self, problem: impl Fn(&Cluster) -> Option<Finding>) -> Option<()> {
        self.run.await_none(self.cluster, &mut self.nemesis, self.observer, problem).await;
        self.has_passed()
    }

    fn has_passed(&self) -> Option<()> {
        self.run.history.violations().is_empty().then_some(())
    }
}
