//! Runs two linked clusters side by side, with their faults and the checks that always apply.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::link::{
    DesiredState, LinkDefinition, LinkPhase, POSITION_LOST, Reason, Selection, coordinator_of,
};
use futures::FutureExt;
use futures::future::{LocalBoxFuture, join};
use tokio::time::Instant;

use super::steps::StepFaults;
use crate::client::{BYSTANDER_TOPIC, LEDGER_TOPIC, LINK, LinkAdmin, RECREATED_TOPIC, Router};
use crate::cluster::Cluster;
use crate::history::{Partition, ViolationKind};
use crate::nemesis::Nemesis;
use crate::observer::{Finding, Observer, tiers};
use crate::run::restore::CopiedLogs;
use crate::run::{POLL_INTERVAL, Run};
use crate::scenario::LinkEnding;

/// A group that commits before the faults, but that the link does not select.
pub(super) const UNSELECTED_GROUP: &str = "idle-unselected";
/// A topic whose first copy the source's deletions overtake.
pub(super) const OVERTAKEN_TOPIC: &str = "overtaken";
/// The limit of each wait, from the end of the random faults. Steps can trigger further ones.
const STEP_TIMEOUT: Duration = Duration::from_secs(180);
/// Interval for polling the steps of the cut-over.
const STEP_INTERVAL: Duration = Duration::from_millis(10);
const QUIET_PERIOD_MS: i64 = 2_000;

/// One of the two clusters.
pub(super) struct LinkSide<'a> {
    pub(super) run: &'a Run<'a>,
    pub(super) cluster: &'a mut Cluster,
    pub(super) nemesis: Nemesis,
}

/// Methods return `None` after a violation.
pub(super) struct ClusterPair<'a> {
    pub(super) source: LinkSide<'a>,
    pub(super) target: LinkSide<'a>,
    /// Observes only the target: the source may lose records by design.
    pub(super) observer: Observer,
    pub(super) ending: LinkEnding,
    pub(super) step_faults: Option<StepFaults>,
    /// The fault that [`RECREATED_TOPIC`] may have.
    pub(super) expected_fault: Option<Reason>,
    /// The uncompacted copies that have passed their comparison with the source.
    pub(super) copies: CopiedLogs,
    /// Applies from the next [`ClusterPair::request`].
    pub(super) throttle_bytes_per_second: Option<u64>,
    /// Whether the next request accepts that [`UNSELECTED_GROUP`] is left behind.
    pub(super) approves_loss: bool,
    definition: Option<LinkDefinition>,
    faults_end: Option<Instant>,
}

impl<'a> LinkSide<'a> {
    pub(super) fn new(run: &'a Run<'a>, cluster: &'a mut Cluster) -> Self {
        Self { run, cluster, nemesis: run.nemesis() }
    }

    pub(super) fn router(&self) -> Router {
        self.run.router(self.cluster)
    }

    /// The highest high watermark of any running replica.
    pub(super) fn committed_end(&self, partition: &Partition) -> i64 {
        let replicas = tiers::replicas(self.cluster).filter(|it| it.1 == *partition);
        replicas.map(|it| it.2.high_watermark()).max().unwrap_or(0)
    }

    pub(super) async fn heal(&mut self) {
        self.run.world.store.set_faulty(false);
        self.nemesis.heal(self.cluster).await;
    }
}

impl<'a> ClusterPair<'a> {
    pub(super) fn new(source: LinkSide<'a>, target: LinkSide<'a>) -> Self {
        let ending = LinkEnding::of(source.run.scenario.seed);
        Self {
            source,
            target,
            observer: Observer::default(),
            ending,
            step_faults: None,
            expected_fault: None,
            copies: CopiedLogs::new(),
            throttle_bytes_per_second: None,
            approves_loss: true,
            definition: None,
            faults_end: None,
        }
    }

    /// The target's newest metadata.
    pub(super) fn image(&self) -> &Arc<Image> {
        self.observer.newest()
    }

    pub(super) fn phase(&self) -> Option<LinkPhase> {
        self.image().links.get(LINK).map(|link| link.phase)
    }

    /// Creates the link, or changes its state.
    pub(super) async fn request(&mut self, state: DesiredState) -> Option<()> {
        let (run, expected) = (self.target.run, self.definition.take());
        run.world.trace.event(|| format!("the link is set to {state:?}"));
        let all_but = |name: &str| Selection {
            include: vec!["*".to_owned()],
            exclude: vec![name.to_owned()],
        };
        let mut topics = all_but(BYSTANDER_TOPIC);
        if self.source.run.scenario.features.tiering {
            // The ledger's retention would overtake a paused link.
            topics.exclude.push(format!("{LEDGER_TOPIC}*"));
        }
        let definition = LinkDefinition {
            bootstrap: self.source.cluster.bootstrap().iter().map(ToString::to_string).collect(),
            topics,
            groups: all_but(UNSELECTED_GROUP),
            throttle_bytes_per_second: self.throttle_bytes_per_second,
            topic_config: run.scenario.topics[0].configs.iter().cloned().collect(),
            replication_factor: Some(3),
            // No definition repeats, so a delayed request cannot undo a later one.
            quiet_period_ms: expected.as_ref().map_or(QUIET_PERIOD_MS, |it| it.quiet_period_ms + 1),
            approvals: Vec::from_iter(
                self.approves_loss.then(|| format!("{UNSELECTED_GROUP}:{POSITION_LOST}")),
            ),
            state,
            ..LinkDefinition::default()
        };
        self.definition = Some(definition.clone());
        let put = LinkAdmin { router: self.target.router() }.put(definition, expected, run.history);
        self.complete("a change of the link", put.boxed_local()).await
    }

    /// Requests a promotion that `blocker` has to prevent for `time`, and cancels it.
    pub(super) async fn check_blocked(&mut self, blocker: Reason, time: Duration) -> Option<()> {
        self.request(DesiredState::Promoted).await?;
        self.watch(time).await?;
        let text = format!("the link was promoted despite {blocker:?}");
        let has_stopped = self.phase() != Some(LinkPhase::Mirroring);
        self.report(has_stopped.then_some((ViolationKind::WrongLinkState, text)))?;
        // Another blocker would hide that this one is missing.
        let named = LinkAdmin { router: self.target.router() }.await_blocker(blocker);
        self.complete(&format!("the blocker {blocker:?}"), named.boxed_local()).await?;
        self.request(DesiredState::Mirroring).await
    }

    /// Starts or extends the random faults. They end after the scenario's time.
    pub(super) async fn start_faults(&mut self) {
        if self.faults_end.is_none() {
            for side in [&mut self.source, &mut self.target] {
                // The next nemesis would not know the pending restarts.
                side.heal().await;
                side.nemesis = side.run.nemesis();
                side.run.world.store.set_faulty(true);
            }
        }
        let duration = Duration::from_secs(self.source.run.scenario.seconds);
        self.faults_end = Some(Instant::now() + duration);
    }

    pub(super) async fn end_faults(&mut self) {
        self.source.heal().await;
        self.target.heal().await;
        self.faults_end = None;
    }

    pub(super) async fn await_nodes(&mut self) -> Option<()> {
        let are_up = |it: &Self| {
            let mut hosts = it.source.cluster.hosts.iter().chain(&it.target.cluster.hosts);
            hosts.all(|host| host.node().is_some() && !host.is_stopping())
        };
        self.until("all nodes", are_up).await
    }

    pub(super) async fn watch(&mut self, time: Duration) -> Option<()> {
        let end = Instant::now() + time;
        self.until("the clock", |_| Instant::now() >= end).await
    }

    /// Watches the clusters until `work` is done.
    pub(super) async fn complete<T>(
        &mut self,
        what: &str,
        work: LocalBoxFuture<'_, T>,
    ) -> Option<T> {
        tokio::select! {
            biased;
            result = work => Some(result),
            _ = self.until(what, |_| false) => None,
        }
    }

    /// Watches the clusters until a condition holds. A timeout is a violation.
    pub(super) async fn until(&mut self, what: &str, holds: impl Fn(&Self) -> bool) -> Option<()> {
        let deadline = self.faults_end.unwrap_or_else(Instant::now) + STEP_TIMEOUT;
        while !holds(self) {
            if Instant::now() >= deadline {
                let text = format!("timed out waiting for {what}");
                return self.report(Some((ViolationKind::Stalled, text)));
            }
            Box::pin(self.inject_faults()).await;
            self.observe()?;
        }
        Some(())
    }

    /// Records the finding, if any. Also returns `None` after an earlier violation.
    pub(super) fn report(&self, finding: Option<Finding>) -> Option<()> {
        if let Some((kind, text)) = finding {
            self.target.run.history.violation(kind, text);
        }
        let runs = [self.source.run, self.target.run];
        runs.iter().all(|run| run.history.violations().is_empty()).then_some(())
    }

    /// Injects faults until the next observation.
    async fn inject_faults(&mut self) {
        match self.faults_end {
            Some(end) if Instant::now() >= end => self.end_faults().await,
            Some(_) if self.source.run.world.random.chance(0.02) => {
                self.source.nemesis.separate(self.source.cluster, self.target.cluster);
            }
            _ => {}
        }
        let end = Instant::now() + POLL_INTERVAL;
        while Instant::now() < end {
            let next = Instant::now() + STEP_INTERVAL;
            let source = self.source.nemesis.run(self.source.cluster, next);
            join(source, self.target.nemesis.run(self.target.cluster, next)).await;
            self.inject_step_fault();
        }
    }

    fn inject_step_fault(&mut self) -> Option<()> {
        let (source, target) = (&mut self.source, &mut self.target);
        let (faults, world) = (self.step_faults.as_mut()?, target.run.world);
        let image = target.cluster.newest_image()?;
        let step = faults.poll(&image, &world.random)?;
        world.trace.event(|| format!("a fault follows the step {step:?}"));
        match world.random.index(6) {
            0 => source.nemesis.interrupt(source.cluster, None),
            1 => source.nemesis.separate(source.cluster, target.cluster),
            2 => target.nemesis.interrupt(target.cluster, None),
            3 => target.nemesis.interrupt(target.cluster, world.network.quorum_leader()),
            _ => target.nemesis.interrupt(target.cluster, coordinator_of(&image, LINK)),
        }
        Some(())
    }

    fn observe(&mut self) -> Option<()> {
        // Updates the quorum leader, which faults can target.
        drop(self.source.run.world.network.take_events());
        if self.source.run.scenario.bucket().is_some() {
            self.source.run.observe_bucket(self.source.cluster, &mut Observer::default());
        }
        let run = self.target.run;
        self.observer.observe(self.target.cluster, run.history);
        if run.scenario.bucket().is_some() {
            run.observe_bucket(self.target.cluster, &mut self.observer);
        }
        self.report(self.find_early_write().or_else(|| self.find_wrong_fault()))
    }

    fn find_early_write(&self) -> Option<Finding> {
        let (image, is_mirroring) = (self.image(), self.phase()? == LinkPhase::Mirroring);
        let cluster: &Cluster = self.target.cluster;
        tiers::replicas(cluster).find_map(|(id, partition, replica)| {
            let linked = image.read_only_topic(&partition.topic)?;
            let (epochs, end) = (replica.log.epochs(), replica.log.end_offset());
            let is_stored = is_mirroring
                && epochs.iter().any(|it| it.epoch >= linked.epoch_floor && it.start_offset < end);
            // A broker applies the release to its replicas before it publishes the image.
            let is_acked = self.target.run.history.has_acked(&partition)
                && tiers::replicas(cluster)
                    .all(|it| it.1 != partition || it.2.settings().is_read_only());
            (is_stored || is_acked).then(|| {
                let text = format!("{partition} of {id} is {:?}, with {epochs:?}", linked.access);
                (ViolationKind::WrittenEarly, text)
            })
        })
    }

    fn find_wrong_fault(&self) -> Option<Finding> {
        let image = self.image();
        image.topics.iter().find_map(|topic| {
            let linked = image.links.topic(topic.id)?;
            let (gaps, may_skip) = (linked.gaps, *topic.name == *OVERTAKEN_TOPIC);
            if gaps.may_miss_removals || (gaps.has_skipped && !may_skip) {
                return Some((ViolationKind::WrongLinkState, format!("{}: {gaps:?}", topic.name)));
            }
            let fault = linked.fault.as_ref()?;
            let expected = self.expected_fault.filter(|_| *topic.name == *RECREATED_TOPIC);
            (Some(fault.reason) != expected)
                .then(|| (ViolationKind::WrongLinkState, format!("unexpected {fault:?}")))
        })
    }
}
