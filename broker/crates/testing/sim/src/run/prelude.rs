//! Scripted steps before the workload, for states that random faults almost never reach.

use std::path::PathBuf;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::config::DURABLE_ACKS;
use barnabas_metadata::image::PartitionImage;
use barnabas_storage::disk::{CrashKind, Disk};
use barnabas_wire::ErrorCode;
use tokio::time::{Instant, sleep, timeout};

use super::{FOREVER, POLL_INTERVAL, RECOVERY_TIMEOUT, Run, STOP_TIMEOUT};
use crate::client::{
    RECREATED_TOPIC, Router, TopicSpec, create_coordinator_topics, create_topics, delete_topic,
    reassign, write_value,
};
use crate::cluster::Cluster;
use crate::history::{Partition, ViolationKind};
use crate::host::Host;
use crate::nemesis::Nemesis;
use crate::network::{Apis, Effect, Rule, address_of};
use crate::observer::{Exemptions, Observer, tiers};
use crate::scenario::{Faults, Scenario};
use crate::{aging, sharing};

/// A power loss keeps an unsynced record and loses an unsynced topic id in two of nine partitions.
const UNSYNCED_PARTITIONS: i32 = 12;

/// Steps return `None` after they have reported a violation.
pub(super) struct Prelude<'a> {
    run: &'a Run<'a>,
    cluster: &'a mut Cluster,
    observer: &'a mut Observer,
    /// Injects no faults, but reports unexpected exits.
    nemesis: Nemesis,
    /// The broker that receives the requests and whose metadata is awaited. It stays up.
    witness: i32,
}

impl<'a> Prelude<'a> {
    pub(super) fn new(
        run: &'a Run<'a>,
        cluster: &'a mut Cluster,
        observer: &'a mut Observer,
    ) -> Self {
        let mut calm = Scenario { faults: Faults::default(), ..run.scenario.clone() };
        calm.mix.flaky_traffic = None;
        let nemesis = Nemesis::new(calm.choice("prelude"), &calm, Arc::clone(run.history));
        Self { run, cluster, observer, nemesis, witness: calm.brokers()[0] }
    }

    /// Runs the steps of the scenario's features. No client may have written yet.
    pub(super) async fn play(&mut self) -> Option<()> {
        let features = self.run.scenario.features;
        if features.aged {
            Box::pin(self.age()).await?;
        }
        if features.retargeting {
            Box::pin(self.retarget_without_leader()).await?;
        }
        if features.missed_recreation {
            Box::pin(self.miss_recreation()).await?;
        }
        self.run.history.violations().is_empty().then_some(())
    }

    /// Restarts the cluster with aged logs.
    async fn age(&mut self) -> Option<()> {
        let (scenario, history) = (self.run.scenario, self.run.history);
        self.recover().await?;
        if scenario.share_consumers > 0 {
            self.create(&sharing::topic(scenario)).await?;
        }
        let mut router = self.router();
        let created = create_coordinator_topics(&mut router, scenario.workload.transactions);
        self.request("creating internal topics", Box::pin(created)).await?;
        let logs = aging::logs(scenario, history);
        for partition in logs.keys() {
            self.await_replicas(partition).await?;
        }
        let dirs = self.partition_dirs();
        self.cluster.stop(STOP_TIMEOUT).await;
        for (id, partition, dir) in dirs {
            let Some(log) = logs.get(&partition) else { continue };
            if let Err(error) = self.host(id).edit_files(|disk| log.write(disk, dir, &partition)) {
                history.unavailable(&format!("aging {partition} of {id} ({error})"));
                return None;
            }
        }
        self.cluster.start();
        self.recover().await
    }

    /// Moves a partition back to its source while an adding replica is down that alone has all
    /// records.
    async fn retarget_without_leader(&mut self) -> Option<()> {
        let scenario = self.run.scenario;
        let random = scenario.choice("retargeting");
        let partition = Partition::new(RECREATED_TOPIC, 0);
        let (name, configs) = (RECREATED_TOPIC.to_owned(), scenario.topics[0].configs.clone());
        let mut topic = TopicSpec { name, partitions: 1, replication: 1, configs };
        topic.set("min.insync.replicas", &1);
        self.recover().await?;
        self.create(&topic).await?;
        self.write(&topic, b"replicated").await?;
        let source = state(&self.image(), &partition).map_or(self.witness, |it| it.replicas[0]);
        let mut others = scenario.brokers();
        others.retain(|id| *id != source);
        let complete = others.swap_remove(random.index(others.len()));
        self.witness = random.pick(&others);
        self.block_replication(self.witness);
        self.reassign(&partition, vec![complete, self.witness]).await?;
        self.await_state("a larger ISR", &partition, |it| it.isr.contains(&complete)).await?;
        self.host(source).crash(CrashKind::Kill);
        self.await_state("a new leader", &partition, |it| it.leader == complete).await?;
        self.write(&topic, b"unreplicated").await?;
        self.block_replication(source);
        self.host(source).start();
        self.await_image("an unfenced source", |image| is_unfenced(image, source)).await?;
        if random.chance(0.5) {
            self.host(complete).pause();
        } else {
            self.host(complete).crash(CrashKind::Kill);
        }
        self.await_state("the loss of the leader", &partition, |it| !it.has_leader()).await?;
        self.unblock_replication([source, self.witness]);
        if scenario.features.backups {
            let history = self.run.history;
            self.until("a partial backup", |_| history.counts().partial_backups > 0).await?;
        }
        self.reassign(&partition, vec![source]).await?;
        self.host(complete).resume();
        self.cluster.start();
        // The observer checks that the source has both records when it joins the ISR.
        self.recover().await?;
        self.delete().await?;
        self.recover().await
    }

    /// Cuts a broker's power after a topic's first records, and recreates the topic while the
    /// broker is down.
    async fn miss_recreation(&mut self) -> Option<()> {
        let mut brokers = self.run.scenario.brokers();
        let topic = TopicSpec {
            name: RECREATED_TOPIC.to_owned(),
            partitions: UNSYNCED_PARTITIONS,
            replication: brokers.len() as i16,
            configs: [("flush.messages", i64::MAX.to_string()), (DURABLE_ACKS, false.to_string())]
                .map(|(name, value)| (name.to_owned(), value))
                .into(),
        };
        brokers.retain(|id| *id != self.witness);
        let victim = self.run.scenario.choice("missed recreation").pick(&brokers);
        self.recover().await?;
        self.create(&topic).await?;
        self.write(&topic, b"old").await?;
        // A file system commits its journal long before it writes the content of the files.
        for (_, _, dir) in self.partition_dirs().into_iter().filter(|it| it.0 == victim) {
            let _ = self.host(victim).disk.sync_dir(&dir);
        }
        self.host(victim).crash(CrashKind::Power);
        self.await_image("a fenced broker", |image| !is_unfenced(image, victim)).await?;
        self.delete().await?;
        self.create(&topic).await?;
        self.write(&topic, b"new").await?;
        self.host(victim).start();
        self.recover().await?;
        // Replicas are compared below their high watermarks, which arrive with the next fetch.
        sleep(10 * POLL_INTERVAL).await;
        self.observer.compare(self.cluster, self.run.history);
        self.delete().await?;
        self.recover().await
    }

    async fn create(&mut self, topic: &TopicSpec) -> Option<()> {
        let mut router = self.router();
        let created = create_topics(&mut router, std::slice::from_ref(topic));
        self.request("creating a topic", Box::pin(created)).await?;
        self.await_image("a new topic", |it| it.topics.by_name(&topic.name).is_some()).await
    }

    async fn delete(&mut self) -> Option<()> {
        if let Some(id) = self.image().topics.by_name(RECREATED_TOPIC).map(|topic| topic.id) {
            self.run.history.deleting_topic(id);
            let mut router = self.router();
            self.request("deleting a topic", Box::pin(delete_topic(&mut router, id))).await?;
        }
        self.await_image("a deletion", |it| it.topics.by_name(RECREATED_TOPIC).is_none()).await
    }

    /// Writes `value` to every partition.
    async fn write(&self, topic: &TopicSpec, value: &[u8]) -> Option<()> {
        let (mut router, deadline) = (self.router(), Instant::now() + RECOVERY_TIMEOUT);
        for partition in (0..topic.partitions).map(|number| Partition::new(&topic.name, number)) {
            if let Err(code) = write_value(&mut router, &partition, value, deadline).await {
                self.run.history.unavailable(&format!("a write to {partition} ({code:?})"));
                return None;
            }
        }
        Some(())
    }

    async fn reassign(&self, partition: &Partition, target: Vec<i32>) -> Option<()> {
        let mut router = self.router();
        let retries = async {
            while reassign(&mut router, partition, Some(target.clone())).await
                != Ok(ErrorCode::NONE)
            {
                sleep(POLL_INTERVAL).await;
            }
        };
        self.request("a reassignment", Box::pin(retries)).await
    }

    async fn request<T>(&self, what: &str, retries: impl Future<Output = T>) -> Option<T> {
        let result = timeout(RECOVERY_TIMEOUT, retries).await;
        result.inspect_err(|_| self.run.history.unavailable(what)).ok()
    }

    /// Waits until all nodes have started and all replicas are in sync.
    async fn recover(&mut self) -> Option<()> {
        self.until("all nodes", |it| it.hosts.iter().all(|host| host.node().is_some())).await?;
        self.observer.observe(self.cluster, self.run.history);
        let (run, exempt) = (self.run, Exemptions::default());
        let recovery = run.await_recovery(self.cluster, &mut self.nemesis, self.observer, &exempt);
        Box::pin(recovery).await.then_some(())
    }

    /// Waits until all replicas of a partition have opened their logs.
    async fn await_replicas(&mut self, partition: &Partition) -> Option<()> {
        let witness = self.witness;
        let are_open = |cluster: &Cluster| {
            let open = tiers::replicas(cluster).filter(|it| it.1 == *partition).count();
            let image = image_of(cluster, witness);
            state(&image, partition).is_some_and(|it| it.replicas.len() == open)
        };
        self.until(&format!("the replicas of {partition}"), are_open).await
    }

    async fn await_state(
        &mut self,
        what: &str,
        partition: &Partition,
        holds: impl Fn(&PartitionImage) -> bool,
    ) -> Option<()> {
        self.await_image(what, |image| state(image, partition).is_some_and(&holds)).await
    }

    async fn await_image(&mut self, what: &str, holds: impl Fn(&Image) -> bool) -> Option<()> {
        let witness = self.witness;
        self.until(what, |cluster| holds(image_of(cluster, witness).as_ref())).await
    }

    async fn until(&mut self, what: &str, holds: impl Fn(&Cluster) -> bool) -> Option<()> {
        let problem = |cluster: &Cluster| {
            let text = format!("timed out waiting for {what}, before the workload");
            (!holds(cluster)).then_some((ViolationKind::Stalled, text))
        };
        let waiting = self.run.await_none(self.cluster, &mut self.nemesis, self.observer, problem);
        Box::pin(waiting).await.then_some(())
    }

    /// Withholds the responses to a broker's fetches from other brokers.
    fn block_replication(&self, id: i32) {
        self.cluster.world().network.shape(Rule {
            sender: Some(address_of(id)),
            apis: Apis::REPLICA_FETCHES,
            effect: Effect::Stalled,
            until: Instant::now() + FOREVER,
        });
    }

    fn unblock_replication(&self, blocked: [i32; 2]) {
        let network = &self.cluster.world().network;
        network.unshape();
        // Responses that are already withheld would never arrive.
        for id in blocked {
            for leader in self.run.scenario.brokers() {
                network.reset_between(address_of(id), address_of(leader));
            }
        }
    }

    fn partition_dirs(&self) -> Vec<(i32, Partition, PathBuf)> {
        let replicas = tiers::replicas(self.cluster);
        replicas.map(|(id, partition, replica)| (id, partition, replica.log.dir())).collect()
    }

    fn router(&self) -> Router {
        let witness = self.cluster.hosts.iter().filter(|host| host.id == self.witness);
        self.run.router_via(witness.filter_map(Host::client_address).collect())
    }

    fn image(&self) -> Arc<Image> {
        image_of(self.cluster, self.witness)
    }

    fn host(&mut self, id: i32) -> &mut Host {
        &mut self.cluster.hosts[id as usize - 1]
    }
}

/// The metadata of a node; empty if it is down.
fn image_of(cluster: &Cluster, id: i32) -> Arc<Image> {
    let node = cluster.hosts.iter().find(|host| host.id == id).and_then(Host::node);
    node.map_or_default(|node| node.cluster.image.load_full())
}

fn state<'a>(image: &'a Image, partition: &Partition) -> Option<&'a PartitionImage> {
    image.topics.by_name(&partition.topic)?.partition(partition.number).map(Arc::as_ref)
}

fn is_unfenced(image: &Image, id: i32) -> bool {
    image.cluster.broker(id).is_some_and(|broker| !broker.fenced)
}
