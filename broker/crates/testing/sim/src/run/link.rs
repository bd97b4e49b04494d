//! Links a second cluster to the first, and moves to it under faults.

mod checks;
mod clients;
mod comparison;
mod damage;
mod first_copy;
mod pair;
mod steps;

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::link::{DesiredState, LinkPhase, LinkStatus, LinkWarning, Reason};
use barnabas_metadata::{EXTENSIONS_FEATURE, EXTENSIONS_LEVEL};
use barnabas_storage::disk::CrashKind;
use futures::FutureExt;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::clients::Clients;
use super::restore::CopiedLogs;
use super::tenants::Creations;
use super::{FOREVER, POLL_INTERVAL, Run, STOP_TIMEOUT};
use crate::client::{
    LINK, LinkAdmin, TopicSpec, TxnProducer, Upgrader, await_committed, commit_offset,
    create_topics, probe_transactional_id, stay_subscribed, write_entry,
};
use crate::cluster::Cluster;
use crate::history::History;
use crate::host::World;
use crate::network::SimNetwork;
use crate::scenario::{LINK_TRANSACTION_MS, LinkEnding};
use crate::stalls;
use crate::store::SimStore;
use clients::{IDLE_GROUP, IDLE_OFFSET};
use pair::{ClusterPair, LinkSide, UNSELECTED_GROUP};
use steps::StepFaults;

const TARGET_CLUSTER_ID: &str = "dGFyZ2V0LW9mLWEtbGluaw";
/// A leader aborts a hanging transaction at its third check, and checks are 10 s apart.
const HANGING_TIME: Duration = Duration::from_secs(32);
/// Long enough for the promotion of an idle source.
const BLOCKED_TIME: Duration = Duration::from_secs(10);

impl Run<'_> {
    /// Runs the target of a link beside `source`, and restores it if the seed has a restore.
    #[expect(clippy::expect_used, reason = "generated scenarios are valid")]
    pub(super) async fn link(&self, source: &mut Cluster) {
        let World { network, trace, random, .. } = self.world;
        let scenario = self.scenario.link_target();
        let history = Arc::new(History::new(trace.clone(), scenario.guarantees));
        let world = World {
            network: SimNetwork::new(random.fork(), trace.clone()).with_route_to(network),
            store: SimStore::new(scenario.seed, trace.clone(), Arc::clone(&history)),
            ..self.world.clone()
        };
        let mut target = Cluster::with_id(&world, &scenario, TARGET_CLUSTER_ID)
            .expect("scenario settings should be valid");
        target.start();
        let run = Run { scenario: &scenario, world: &world, history: &history };
        let pair = ClusterPair::new(LinkSide::new(self, source), LinkSide::new(&run, &mut target));
        let copies = Box::pin(pair.play()).await;
        if let Some(first) = [self.history.violations(), history.violations()].concat().first() {
            let status = Box::pin(run.link_status(&target)).await;
            self.history.violation(first.kind, format!("the link's status: {status:?}"));
        }
        target.stop(STOP_TIMEOUT).await;
        if let Some(copies) = copies.filter(|_| scenario.features.restore) {
            source.stop(STOP_TIMEOUT).await;
            Box::pin(run.restore(copies)).await;
            self.history.restored();
        }
        for violation in history.violations() {
            self.history.violation(violation.kind, format!("target: {}", violation.text));
        }
    }

    /// The status that the target serves, or else the stored one.
    async fn link_status(&self, target: &Cluster) -> Option<LinkStatus> {
        let mut admin = LinkAdmin { router: self.router(target) };
        admin.status().await.or_else(|| {
            let image = target.newest_image()?;
            Some(LinkStatus::stored(&image, image.links.get(LINK)?, true))
        })
    }
}

impl ClusterPair<'_> {
    async fn play(mut self) -> Option<CopiedLogs> {
        self.end_faults().await;
        let target = self.target.run;
        target.prepare_tenants(self.target.cluster, &mut self.observer).await?;
        Box::pin(self.create_link()).await?;
        // The checks of a bucket would take the skipped records for lost ones.
        if !target.scenario.is_combined() && target.scenario.bucket().is_none() {
            Box::pin(self.overtake_first_copy()).await?;
        }
        Box::pin(self.hold_transaction()).await?;
        let fault = match self.ending {
            LinkEnding::SourceTruncated => Some(Reason::SourceTruncated),
            LinkEnding::SourceRecreated => Some(Reason::SourceRecreated),
            _ => None,
        };
        let damaged = match fault {
            Some(fault) => Some(Box::pin(self.damage_source(fault)).await?),
            None => None,
        };
        let creations = Box::pin(self.run_workload()).await?;
        Box::pin(self.check(damaged)).await?;
        target.finish_creations(creations, self.image());
        if target.scenario.is_combined() {
            Box::pin(self.probe_source()).await?;
        }
        if target.scenario.features.restore {
            Box::pin(self.back_up_target()).await?;
        }
        self.report(None)?;
        Some(self.copies)
    }

    /// Creates the link, and waits until it has copied a record and a group offset, and has named
    /// the group that it leaves behind.
    async fn create_link(&mut self) -> Option<()> {
        self.await_nodes().await?;
        let (run, partition) = (self.source.run, self.source.first_partition());
        let (mut source, mut target) = (self.source.router(), self.target.router());
        let (router, level) = (self.target.router(), EXTENSIONS_LEVEL);
        let upgrader = Upgrader { router, feature: EXTENSIONS_FEATURE, level, pause_ms: 0 };
        let link_configs = &self.target.run.scenario.topics[0].configs;
        let preparation = async {
            upgrader.run().await;
            write_entry(&mut source, run.history, &partition, 0).await;
            for group in [IDLE_GROUP, UNSELECTED_GROUP] {
                commit_offset(&mut source, group, &partition, IDLE_OFFSET).await;
            }
            if run.scenario.choice("unused target topic").chance(0.3) {
                let mut unused = TopicSpec { partitions: 1, ..run.scenario.topics[0].clone() };
                // The observer reports a value that the link overrides as lost.
                unused.configs.retain(|config| link_configs.contains(config));
                create_topics(&mut target, &[unused]).await;
            }
        };
        self.complete("preparing the clusters", preparation.boxed_local()).await?;
        self.request(DesiredState::Mirroring).await?;
        let sync = async move {
            while await_committed(&mut target, IDLE_GROUP, &partition).await != IDLE_OFFSET {
                sleep(POLL_INTERVAL).await;
            }
        };
        self.complete("the first offset sync", sync.boxed_local()).await?;
        let admin = LinkAdmin { router: self.target.router() };
        let named = admin.await_warning(LinkWarning::GROUP_NOT_SELECTED, UNSELECTED_GROUP);
        self.complete("the report of an unselected group", named.boxed_local()).await
    }

    /// Keeps a source transaction open. The target must neither abort it nor be promoted.
    async fn hold_transaction(&mut self) -> Option<()> {
        let producer = TxnProducer { dies: true, ..self.source.txn_producer(0, 900_000) };
        let (id, partition) = (producer.transactional_id.clone(), producer.partitions[0].clone());
        self.complete("opening a transaction", producer.run().boxed_local()).await?;
        self.until("a copied transaction", |it| it.target.committed_end(&partition) > 0).await?;
        self.check_blocked(Reason::OpenTransactions, HANGING_TIME).await?;
        let mut router = self.source.router();
        let abort = async move {
            let _ = probe_transactional_id(&mut router, &id, 1_000, Instant::now() + FOREVER).await;
        };
        self.complete("aborting a transaction", abort.boxed_local()).await
    }

    /// Runs the clients of both clusters, and the cut-over.
    async fn run_workload(&mut self) -> Option<Creations> {
        let run = self.source.run;
        let (stop_source, stopped) = watch::channel(false);
        let mut clients = run.clients(self.source.cluster, &stopped);
        self.source.start_growth(&mut clients.workers, &stopped);
        let (stop_target, stopped) = watch::channel(false);
        let mut local = self.target.local_clients(&stopped);
        let creations = self.target.run.start_creations(self.target.cluster, &mut local);
        if run.scenario.features.stalls {
            for side in [&self.source, &self.target] {
                stalls::schedule(side.run.scenario, side.cluster, &side.run.world.random);
            }
        }
        let third = Duration::from_secs(run.scenario.seconds) / 3;
        self.start_faults().await;
        self.watch(third).await?;
        self.request(DesiredState::Paused).await?;
        self.watch(run.world.random.millis(0..3_000)).await?;
        // Otherwise the cut-over starts with a lag.
        let is_resumed = run.scenario.choice("resumed link").chance(0.7);
        if is_resumed {
            self.request(DesiredState::Mirroring).await?;
        }
        self.watch(third).await?;
        let is_promotion = self.ending == LinkEnding::Promotion;
        self.approves_loss = false;
        if is_promotion {
            self.finish_source(&stop_source, &mut clients).await?;
            if is_resumed {
                Box::pin(self.check_blocked(Reason::ConfigApprovalRequired, BLOCKED_TIME)).await?;
            }
            self.approves_loss = true;
        }
        self.cut_over().await?;
        local.spawn(self.target.txn_producer(1, LINK_TRANSACTION_MS).run());
        self.start_faults().await;
        self.watch(third).await?;
        self.step_faults = None;
        self.end_faults().await;
        let _ = stop_target.send(true);
        if !is_promotion {
            self.finish_source(&stop_source, &mut clients).await?;
        }
        let finished = async move { while local.join_next().await.is_some() {} };
        self.complete("the target's producers", finished.boxed_local()).await?;
        Some(creations)
    }

    async fn cut_over(&mut self) -> Option<()> {
        // The link selects this member's group, which must not block a promotion.
        let mut bystander = JoinSet::new();
        bystander.spawn(stay_subscribed(self.source.router()));
        self.start_faults().await;
        self.step_faults = Some(StepFaults::after(self.image()));
        if self.ending == LinkEnding::SourceDown {
            self.source.heal().await;
            for host in &mut self.source.cluster.hosts {
                host.crash(CrashKind::Power);
            }
        }
        let is_promotion = self.ending == LinkEnding::Promotion;
        let state = if is_promotion { DesiredState::Promoted } else { DesiredState::FailedOver };
        self.request(state).await?;
        self.until("the cut-over", |it| matches!(it.phase(), Some(LinkPhase::Finished(_)))).await?;
        if self.ending == LinkEnding::SourceDown {
            self.source.cluster.start();
        }
        Some(())
    }

    /// Ends the faults, stops the source's clients, and checks their history.
    async fn finish_source(
        &mut self,
        stop: &watch::Sender<bool>,
        clients: &mut Clients,
    ) -> Option<()> {
        self.end_faults().await;
        let _ = stop.send(true);
        let (run, router) = (self.source.run, self.source.router());
        self.complete("the source's clients", run.finish(router, clients).boxed_local()).await
    }
}
