//! The workload and the checks of seeds with tenants.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_metadata::{EXTENSIONS_FEATURE, EXTENSIONS_LEVEL, Image};
use barnabas_storage::disk::CrashKind;
use barnabas_wire::ErrorCode;
use futures::FutureExt;
use futures::future::{LocalBoxFuture, join_all};
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::{FOREVER, POLL_INTERVAL, RECOVERY_TIMEOUT, Run};
use crate::client::{
    Router, TenantProducer, Upgrader, create_if_allowed, create_topics, put_tenant, read_all,
    write_entry, write_value,
};
use crate::cluster::Cluster;
use crate::history::ViolationKind;
use crate::nemesis::Nemesis;
use crate::observer::{Exemptions, Observer};
use crate::scenario::Scenario;
use crate::transfers;

const CREATIONS: usize = 50;
const PARTITIONS_MAX: usize = 20;
const STORED_BYTES_MAX: u64 = 4_000;
/// Long enough for a restarted broker to learn the usage.
const USAGE_DELAY: Duration = Duration::from_secs(5);
/// Longer than brokers ignore incomplete totals.
const OUTAGE: Duration = Duration::from_secs(15);

/// Receives the topics whose creation was acknowledged during the workload.
pub(super) type Creations = oneshot::Receiver<BTreeSet<String>>;

impl Run<'_> {
    /// Creates the tenants of a combined seed, if it has any, and checks `storedBytes`.
    pub(super) async fn prepare_tenants(
        &self,
        cluster: &mut Cluster,
        observer: &mut Observer,
    ) -> Option<()> {
        if self.scenario.has_tenants() && self.scenario.is_combined() {
            Box::pin(TenantRun::new(self, cluster, observer).check()).await?;
        }
        Some(())
    }

    /// Has a tenant, if there are any, reach its partition limit during the faults.
    pub(super) fn start_creations(
        &self,
        cluster: &Cluster,
        workers: &mut JoinSet<()>,
    ) -> Creations {
        let (sender, creations) = oneshot::channel();
        if self.scenario.has_tenants() {
            let delay = self.world.random.millis(0..self.scenario.seconds * 1_000 + 1);
            let routers = self.creators(cluster);
            workers.spawn(async move {
                sleep(delay).await;
                let _ = sender.send(create_concurrently(routers, "early").await);
            });
        }
        creations
    }

    /// Checks the result of [`Self::start_creations`]. The caller reports unfinished workers.
    pub(super) fn finish_creations(&self, mut creations: Creations, image: &Image) {
        if let Ok(created) = creations.try_recv() {
            self.check_created("early", &created, image);
        }
    }

    /// Concurrent creations must use up the limit exactly, and every client must get the truth.
    fn check_created(&self, tenant: &str, created: &BTreeSet<String>, image: &Image) {
        let names = image.topics.iter().map(|topic| topic.name.to_string());
        let found: BTreeSet<String> = names.filter(|name| name.starts_with(tenant)).collect();
        if found.len() != PARTITIONS_MAX || found != *created {
            let text = format!("{found:?} exist and {created:?} were acknowledged");
            self.history.violation(ViolationKind::TenantLimit, text);
        }
    }

    fn creators(&self, cluster: &Cluster) -> Vec<Router> {
        (0..CREATIONS).map(|_| self.router(cluster)).collect()
    }

    fn tenant_nemesis(&self) -> Nemesis {
        let scenario = self.scenario.clone().with_tenant_faults();
        Nemesis::new(self.world.random.fork(), &scenario, Arc::clone(self.history))
    }
}

/// Steps return `None` after a violation.
pub(super) struct TenantRun<'a> {
    run: &'a Run<'a>,
    cluster: &'a mut Cluster,
    observer: &'a mut Observer,
    /// Healed between steps.
    nemesis: Nemesis,
}

impl<'a> TenantRun<'a> {
    pub(super) fn new(
        run: &'a Run<'a>,
        cluster: &'a mut Cluster,
        observer: &'a mut Observer,
    ) -> Self {
        Self { run, cluster, observer, nemesis: run.tenant_nemesis() }
    }

    /// Creates the tenants, checks their limits, and waits for a backup. Combined seeds leave the
    /// partition limit to their workload.
    pub(super) async fn check(mut self) -> Option<()> {
        let run = self.run;
        self.recover().await?;
        let upgrader = Upgrader {
            router: run.router(self.cluster),
            feature: EXTENSIONS_FEATURE,
            level: EXTENSIONS_LEVEL,
            pause_ms: 0,
        };
        let mut router = run.router(self.cluster);
        let creation = async {
            upgrader.run().await;
            for tenant in tenants(run.scenario) {
                put_tenant(&mut router, &tenant).await;
            }
        };
        self.under_faults("creating tenants", creation.boxed_local()).await?;
        if run.scenario.is_combined() {
            Box::pin(self.create_limited_topic()).await?;
            Box::pin(self.check_stored_bytes()).await?;
        } else {
            Box::pin(self.check_stored_bytes()).await?;
            self.check_creations("early").await?;
        }
        self.observer.compare(self.cluster, run.history);
        if run.scenario.bucket().is_none() {
            return Some(());
        }
        run.await_quiet_bucket(self.cluster, &mut self.nemesis, self.observer).await.then_some(())
    }

    /// Checks that a restored cluster has the tenants, and counts restored and new usage.
    pub(super) async fn check_restored(mut self) -> Option<()> {
        let image = self.observer.newest();
        let found: Vec<Tenant> = image.tenants.iter().map(|it| Tenant::clone(it)).collect();
        let is_enabled = image.has_extensions();
        let text = format!("extensions are enabled: {is_enabled}, the tenants are {found:?}");
        self.require(is_enabled && found == tenants(self.run.scenario), text)?;
        self.check_creations("early").await?;
        self.check_creations("late").await?;
        let mut router = self.run.router(self.cluster);
        let partitions = transfers::partitions(&self.run.scenario.limited_topic());
        let writes = async {
            while write_value(&mut router, &partitions[0], &[0; 100], Instant::now()).await
                != Err(ErrorCode::POLICY_VIOLATION)
            {
                sleep(POLL_INTERVAL).await;
            }
        };
        self.complete("reaching storedBytes", writes.boxed_local()).await
    }

    async fn check_creations(&mut self, tenant: &'static str) -> Option<()> {
        let clients = create_concurrently(self.run.creators(self.cluster), tenant);
        let created = self.under_faults("creating topics", clients.boxed_local()).await?;
        self.run.check_created(tenant, &created, self.observer.newest());
        self.run.history.violations().is_empty().then_some(())
    }

    async fn create_limited_topic(&mut self) -> Option<()> {
        let (run, mut router) = (self.run, self.run.router(self.cluster));
        let topics = [run.scenario.limited_topic()];
        self.complete("creating a topic", create_topics(&mut router, &topics).boxed_local())
            .await?;
        self.recover().await?;
        for partition in &transfers::partitions(&topics[0]) {
            let write = write_entry(&mut router, run.history, partition, 0).boxed_local();
            self.complete("a tenant's first write", write).await?;
        }
        Some(())
    }

    async fn check_stored_bytes(&mut self) -> Option<()> {
        let (router, history) = (self.run.router(self.cluster), Arc::clone(self.run.history));
        let partitions = transfers::partitions(&self.run.scenario.limited_topic());
        // `prepare_tiering` or `create_limited_topic` has written the first entries.
        let ends = partitions.into_iter().map(|it| (it, 1)).collect();
        let mut producer = TenantProducer { router, history, ends };
        let filling = producer.fill(STORED_BYTES_MAX).boxed_local();
        self.under_faults("reaching storedBytes", filling).await?;
        for is_controller in [true, false] {
            self.check_outage(&mut producer, is_controller).await?;
        }
        self.check_records(&mut producer).await?;
        let resuming = producer.delete_and_resume().boxed_local();
        self.under_faults("writing after a deletion", resuming).await?;
        self.check_records(&mut producer).await
    }

    /// A full tenant must not get any write through when the active controller or a leader fails.
    async fn check_outage(
        &mut self,
        producer: &mut TenantProducer,
        is_controller: bool,
    ) -> Option<()> {
        self.keep_filling(producer, USAGE_DELAY).await?;
        let before = producer.ends.clone();
        let topic = self.observer.newest().topics.by_name(&before[0].0.topic);
        let leader = topic.and_then(|it| it.partition(0)).map(|it| it.leader);
        let id = if is_controller { self.run.world.network.quorum_leader() } else { leader };
        let host = self.cluster.hosts.iter().position(|host| Some(host.id) == id);
        self.require(host.is_some(), format!("the leader is {id:?} without faults"))?;
        self.cluster.hosts[host?].crash(CrashKind::Kill);
        self.keep_filling(producer, OUTAGE).await?;
        let text = format!("without {id:?}, full logs grew from {before:?} to {:?}", producer.ends);
        self.require(producer.ends == before, text)?;
        self.cluster.start();
        self.recover().await
    }

    async fn keep_filling(&mut self, producer: &mut TenantProducer, time: Duration) -> Option<()> {
        let end = Instant::now() + time;
        let writes = async {
            while Instant::now() < end {
                producer.fill(STORED_BYTES_MAX).await;
            }
        };
        self.complete("enforcing storedBytes", writes.boxed_local()).await
    }

    /// The logs must have all acknowledged records that were not deleted, and no rejected one.
    async fn check_records(&mut self, producer: &mut TenantProducer) -> Option<()> {
        let history = self.run.history;
        for (partition, end) in &producer.ends {
            let reading = read_all(&mut producer.router, partition, history, FOREVER).boxed_local();
            let reads = self.complete("reading", reading).await?.unwrap_or_default();
            history.check_final_read(partition, &reads);
            let found = reads.last().map_or(0, |read| read.offset + 1);
            let text = format!("{partition} ends at {found}, after {end} acknowledgements");
            self.require(found == i64::from(*end), text)?;
        }
        Some(())
    }

    /// Kills the active controller soon after `work` starts, and injects the scenario's faults
    /// until it is done or their time is over.
    async fn under_faults<T>(&mut self, what: &str, work: LocalBoxFuture<'_, T>) -> Option<T> {
        let (run, start) = (self.run, Instant::now());
        let duration = Duration::from_secs(run.scenario.seconds);
        self.nemesis = run.tenant_nemesis();
        let faults = Box::pin(async {
            self.watch(start + run.world.random.millis(10..200)).await;
            self.nemesis.kill_controller(self.cluster);
            self.watch(start + duration).await;
            self.nemesis.heal(self.cluster).await;
            self.watch(start + duration + RECOVERY_TIMEOUT).await;
            run.history.unavailable(what);
        });
        let result = tokio::select! {
            biased;
            result = work => Some(result),
            () = faults => None,
        };
        self.recover().await.and(result)
    }

    /// Watches the cluster until `work` is done. A timeout is a violation.
    async fn complete<T>(&mut self, what: &str, work: LocalBoxFuture<'_, T>) -> Option<T> {
        let mut result = None;
        let work = async { result = timeout(RECOVERY_TIMEOUT, work).await.ok() };
        self.run.watch_during(self.cluster, &mut self.nemesis, self.observer, work).await;
        if result.is_none() {
            self.run.history.unavailable(what);
        }
        result
    }

    async fn watch(&mut self, until: Instant) {
        self.run.watch(self.cluster, &mut self.nemesis, self.observer, until).await;
    }

    async fn recover(&mut self) -> Option<()> {
        let exempt = Exemptions::default();
        self.nemesis.heal(self.cluster).await;
        // Recovery alone does not wait for dedicated controllers.
        let down = |cluster: &Cluster| {
            let host = cluster.hosts.iter().find(|it| it.node().is_none() || it.is_stopping())?;
            Some((ViolationKind::Stalled, format!("node {} is down", host.id)))
        };
        self.run.await_none(self.cluster, &mut self.nemesis, self.observer, down).await;
        self.observer.observe(self.cluster, self.run.history);
        self.run.await_recovery(self.cluster, &mut self.nemesis, self.observer, &exempt).await;
        self.run.history.violations().is_empty().then_some(())
    }

    fn require(&self, holds: bool, text: String) -> Option<()> {
        if !holds {
            self.run.history.violation(ViolationKind::TenantLimit, text);
        }
        holds.then_some(())
    }
}

/// Requests one topic of `tenant` per router. Returns the acknowledged ones.
async fn create_concurrently(routers: Vec<Router>, tenant: &'static str) -> BTreeSet<String> {
    let mut clients = Vec::new();
    for (number, router) in routers.into_iter().enumerate() {
        clients.push(create_if_allowed(router, format!("{tenant}{number}")));
    }
    join_all(clients).await.into_iter().flatten().collect()
}

/// The tenants in name order. Those that reach a limit have their name as the prefix.
fn tenants(scenario: &Scenario) -> Vec<Tenant> {
    let partitions = (Limit::Partitions, PARTITIONS_MAX as u64);
    let topic = scenario.limited_topic().name;
    let stored = (topic.trim_end_matches('0'), (Limit::StoredBytes, STORED_BYTES_MAX));
    let limited =
        [("early", partitions), ("late", partitions), stored].map(|(name, limit)| Tenant {
            name: name.into(),
            topic_prefixes: vec![name.to_owned()],
            limits: [limit].into(),
            ..Tenant::default()
        });
    limited.into_iter().chain(scenario.is_combined().then(workload_tenant)).collect()
}

/// Owns all topics, groups and transactional ids, and has limits that no workload reaches.
fn workload_tenant() -> Tenant {
    let counts = [Limit::Partitions, Limit::Groups, Limit::TransactionalIds].map(|it| (it, 1_000));
    Tenant {
        name: "workload".into(),
        topic_prefixes: vec![String::new()],
        group_prefixes: vec![String::new()],
        limits: counts.into_iter().chain([(Limit::StoredBytes, 1 << 30)]).collect(),
        ..Tenant::default()
    }
}
