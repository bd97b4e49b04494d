//! The workload and the checks of seeds with tenants.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::EXTENSIONS_FEATURE;
use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_partitions::Intervals;
use barnabas_storage::disk::CrashKind;
use barnabas_wire::ErrorCode;
use futures::FutureExt;
use futures::future::{LocalBoxFuture, join_all};
use tokio::time::{Instant, sleep, timeout};

use super::{FOREVER, POLL_INTERVAL, RECOVERY_TIMEOUT, Run};
use crate::client::{
    TenantProducer, Upgrader, create_if_allowed, put_tenant, read_all, write_value,
};
use crate::cluster::Cluster;
use crate::history::ViolationKind;
use crate::nemesis::Nemesis;
use crate::observer::{Exemptions, Observer};

const CREATIONS: usize = 50;
const PARTITIONS_MAX: usize = 20;
const STORED_BYTES_MAX: u64 = 4_000;
/// Long enough for a restarted broker to learn the usage.
const USAGE_DELAY: Duration = Duration::from_secs(5);
/// Longer than brokers ignore incomplete totals.
const OUTAGE: Duration = Duration::from_secs(15);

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
        Self { run, cluster, observer, nemesis: run.nemesis() }
    }

    /// Creates the tenants, checks their limits, and waits for a backup.
    pub(super) async fn check(mut self) -> Option<()> {
        let run = self.run;
        self.recover().await?;
        let upgrader =
            Upgrader { router: run.router(self.cluster), feature: EXTENSIONS_FEATURE, pause_ms: 0 };
        let mut router = run.router(self.cluster);
        let creation = async {
            upgrader.run().await;
            for tenant in tenants() {
                put_tenant(&mut router, &tenant).await;
            }
        };
        self.under_faults("creating tenants", creation.boxed_local()).await?;
        Box::pin(self.check_stored_bytes()).await?;
        self.check_creations("early").await?;
        self.observer.compare(self.cluster, run.history);
        run.await_quiet_bucket(self.cluster, &mut self.nemesis, self.observer).await.then_some(())
    }

    /// Checks that a restored cluster has the tenants, and counts restored and new usage.
    pub(super) async fn check_restored(mut self) -> Option<()> {
        let image = self.observer.newest();
        let found: Vec<Tenant> = image.tenants.iter().map(|it| Tenant::clone(it)).collect();
        let is_enabled = image.has_extensions();
        let text = format!("extensions are enabled: {is_enabled}, the tenants are {found:?}");
        self.require(is_enabled && found == tenants(), text)?;
        self.check_creations("early").await?;
        self.check_creations("late").await?;
        let (mut router, partitions) = (self.run.router(self.cluster), self.run.partitions());
        let writes = async {
            while write_value(&mut router, &partitions[0], &[0; 100], Instant::now()).await
                != Err(ErrorCode::POLICY_VIOLATION)
            {
                sleep(POLL_INTERVAL).await;
            }
        };
        self.complete("reaching storedBytes", writes.boxed_local()).await
    }

    /// Concurrent creations must use up the limit exactly, and every client must get the truth.
    async fn check_creations(&mut self, tenant: &str) -> Option<()> {
        let names = (0..CREATIONS).map(|number| format!("{tenant}{number}"));
        let clients =
            join_all(names.map(|it| create_if_allowed(self.run.router(self.cluster), it)));
        let results = self.under_faults("creating topics", clients.boxed_local()).await?;
        let created: BTreeSet<String> = results.into_iter().flatten().collect();
        let names = self.observer.newest().topics.iter().map(|topic| topic.name.to_string());
        let found: BTreeSet<String> = names.filter(|name| name.starts_with(tenant)).collect();
        let text = format!("{found:?} exist and {created:?} were acknowledged");
        self.require(found.len() == PARTITIONS_MAX && found == created, text)
    }

    async fn check_stored_bytes(&mut self) -> Option<()> {
        let (router, history) = (self.run.router(self.cluster), Arc::clone(self.run.history));
        // `prepare_tiering` has written the first entries.
        let ends = self.run.partitions().into_iter().map(|it| (it, 1)).collect();
        let mut producer = TenantProducer { router, history, ends };
        let filling = producer.fill(STORED_BYTES_MAX).boxed_local();
        self.under_faults("reaching storedBytes", filling).await?;
        for is_controller in [true, false] {
            self.check_outage(&mut producer, is_controller).await?;
        }
        self.check_records(&mut producer).await?;
        let resuming = producer.delete_and_resume().boxed_local();
        self.under_faults("writing after a deletion", resuming).await?;
        self.check_records(&mut producer).await?;
        // As in Kafka, a crash of all replicas undoes a deletion that is in no checkpoint yet.
        let interval = self.run.scenario.setting("log.flush.start.offset.checkpoint.interval.ms");
        let interval = interval.and_then(|ms| ms.parse().ok()).map(Duration::from_millis);
        self.watch(Instant::now() + interval.unwrap_or(Intervals::default().log_start)).await;
        Some(())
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
        self.nemesis = run.nemesis();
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

/// The tenants in name order. Each name is also the prefix; `topic` matches the scenario's topic.
fn tenants() -> [Tenant; 3] {
    let partitions = (Limit::Partitions, PARTITIONS_MAX as u64);
    let bytes = (Limit::StoredBytes, STORED_BYTES_MAX);
    [("early", partitions), ("late", partitions), ("topic", bytes)].map(|(name, limit)| Tenant {
        name: name.into(),
        topic_prefixes: vec![name.to_owned()],
        limits: [limit].into(),
        ..Tenant::default()
    })
}
