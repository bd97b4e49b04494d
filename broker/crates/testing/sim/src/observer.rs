//! White-box checks of node state and network traffic, for violations that clients would see late
//! or never.
//!
//! Each checker keeps its own state, receives observations and returns violations.

mod changes;
mod committed;
mod compacted;
mod contents;
mod decisions;
mod durability;
mod elections;
mod images;
mod leaders;
mod manifests;
mod placement;
mod progress;
mod snapshots;
mod stale_leaders;
mod strays;
mod syncs;
#[cfg(test)]
mod tests;
pub mod tiers;
mod voters;
mod wake_ups;

pub(crate) use contents::{find_segment_without_file, view, view_of_batches};
pub use manifests::{AllowedLoss, ManifestChecker};
pub use progress::{Exemptions, RecoveryGoal};

use std::collections::BTreeSet;
use std::sync::Arc;

use arc_swap::ArcSwap;
use barnabas_metadata::Image;
use barnabas_partitions::{PartitionKey, Replica};
use barnabas_server::Node;

use crate::cluster::Cluster;
use crate::history::{History, Partition, ProducerState, ViolationKind};
use crate::network::WireEvent;
use crate::{compaction, sharing};
use changes::IsrChecker;
use committed::{CommitChecker, ReplicaView};
use decisions::AclChecker;
use durability::DurabilityChecker;
use elections::ElectionChecker;
use images::ImageChecker;
use leaders::{LeaderChecker, LeaderOffsets};
use progress::NodeState;
use snapshots::SnapshotChecker;
use strays::StrayChecker;
use syncs::SyncChecker;
use voters::Voters;

/// A violation and its description.
pub type Finding = (ViolationKind, String);

/// The state of all checkers.
#[derive(Debug, Default)]
pub struct Observer {
    /// Sampled separately, because only some seeds have a bucket.
    pub manifests: ManifestChecker,
    elections: ElectionChecker,
    voters: Voters,
    leaders: LeaderChecker,
    syncs: SyncChecker,
    committed: CommitChecker,
    changes: IsrChecker,
    images: ImageChecker,
    durability: DurabilityChecker,
    snapshots: SnapshotChecker,
    strays: StrayChecker,
    decisions: AclChecker,
    newest: Arc<Image>,
    /// The images of the nodes that were running at the previous sample.
    published: Vec<Arc<ArcSwap<Image>>>,
    /// Ids of topics that were deleted.
    deleted: BTreeSet<[u8; 16]>,
}

impl Observer {
    /// Samples every node and runs the checks.
    pub fn observe(&mut self, cluster: &Cluster, history: &History) {
        let mut findings = Vec::new();
        for event in cluster.world().network.take_events() {
            findings.extend(self.on_event(event, history));
        }
        findings.extend(cluster.hosts.iter().filter_map(|host| self.strays.observe(host)));
        findings.extend(cluster.hosts.iter().filter_map(syncs::find_lost_tail));
        let nodes = running(cluster);
        let before = Arc::clone(&self.newest);
        for (id, node) in &nodes {
            self.image(*id, node, &mut findings);
        }
        let published = nodes.iter().map(|(_, node)| Arc::clone(&node.cluster.image));
        self.track_published(published.collect(), &mut findings);
        // A controller that was replaced still responds from its own, older image.
        let is_placeable =
            |node: &Node| placement::accepts_topics(&before, &node.cluster.image.load());
        let are_placeable = nodes.iter().all(|(_, node)| is_placeable(node));
        history.brokers_placeable(are_placeable && !nodes.is_empty());
        let durable = history.guarantees().durable;
        for (id, node) in &nodes {
            self.replicas(*id, node, &nodes, history, &mut findings);
            findings.extend(wake_ups::find_lost(*id, node));
        }
        if durable {
            for (id, node) in &nodes {
                self.members(*id, node, &mut findings);
            }
        }
        for (kind, text) in findings {
            history.violation(kind, text);
        }
    }

    /// Compares the replicas of each partition below their lowest high watermark.
    pub fn compare(&self, cluster: &Cluster, history: &History) {
        let corrupt = contents::find_corrupt_batch(cluster);
        for (kind, text) in contents::compare(cluster).into_iter().chain(corrupt) {
            history.violation(kind, text);
        }
    }

    /// Announces a config that clients will set more than once.
    pub fn expect_changes_of(&mut self, config: &'static str) {
        self.durability.changed_configs.push(config);
    }

    /// The newest image that any node has published.
    #[must_use]
    pub fn newest(&self) -> &Arc<Image> {
        &self.newest
    }

    /// The first unmet recovery condition, if any.
    #[must_use]
    pub fn unmet_condition(
        &self,
        cluster: &Cluster,
        goal: RecoveryGoal<'_>,
    ) -> Option<(ViolationKind, String)> {
        let state = |(id, node): (i32, &Arc<Node>)| {
            let replicas = node.replicas.partitions.all().into_iter();
            let led = replicas.filter(|it| it.leading_epoch().is_some() && !it.is_offline());
            let led = led.map(|it| (it.key, (it.last_stable_offset(), it.log.end_offset())));
            let metadata_end = node.cluster.image.load().provenance.end_offset();
            let known = node.replicas.partitions.damaged().pop().map(|it| it.log.dir());
            let host = cluster.hosts.iter().find(|host| host.id == id && host.has_damaged_files);
            let damaged = known.or_else(|| {
                let disk = &host?.disk;
                node.replicas
                    .partitions
                    .all()
                    .iter()
                    .find_map(|it| crate::rot::find_damage(disk, it))
            });
            (id, NodeState { metadata_end, led: led.collect(), damaged })
        };
        progress::unmet_condition(
            goal,
            &self.newest,
            &running(cluster).into_iter().map(state).collect(),
        )
    }

    /// Checks the keys on every in-sync replica of the compacted topic. The cluster must have
    /// recovered, and the producers must have stopped.
    pub fn check_keys(&self, cluster: &Cluster, history: &History) {
        let partition = compaction::partition();
        let topic = self.newest.topics.by_name(compaction::TOPIC);
        let Some(state) = topic.and_then(|topic| topic.partition(partition.number)) else { return };
        for (id, node) in running(cluster).into_iter().filter(|(id, _)| state.isr.contains(id)) {
            let replica =
                node.replicas.partitions.by_name(&self.newest, compaction::TOPIC, partition.number);
            if let Some(replica) = replica {
                history.check_keys(&partition, &id.to_string(), &view(&replica));
            }
        }
    }

    fn on_event(&mut self, event: WireEvent, history: &History) -> Option<Finding> {
        match event {
            WireEvent::Voted { voter, epoch, candidate } => {
                self.elections.voted(voter, epoch, candidate)
            }
            WireEvent::Leads { epoch, leader } => self.elections.leads(epoch, leader),
            WireEvent::Fetches => {
                self.voters.fetched();
                None
            }
            WireEvent::OffersSnapshot { snapshot, committed } => {
                self.snapshots.offered(snapshot, committed);
                None
            }
            WireEvent::FetchesSnapshot(snapshot) => self.snapshots.fetched(snapshot),
            WireEvent::VotersRequested(change) => {
                self.voters.requested(change);
                None
            }
            WireEvent::VotersChanged(change) => {
                self.voters.changed(change, history.voter_removals())
            }
            WireEvent::Altered { topic, requested, applied } => {
                let key = PartitionKey { topic, partition: requested.partition_index };
                self.changes.altered(key, requested, &applied)
            }
            WireEvent::Marked { partition, end, high_watermark } => {
                (high_watermark <= end).then(|| {
                    let text =
                        format!("{partition}: marker at or after {end}, HWM {high_watermark}");
                    (ViolationKind::MarkedEarly, text)
                })
            }
        }
    }

    fn image(&mut self, id: i32, node: &Node, findings: &mut Vec<Finding>) {
        let image = node.cluster.image.load_full();
        findings.extend(self.images.observe(id, &image));
        findings.extend(self.durability.observe(id, &image));
        findings.extend(self.decisions.observe(id, &image, node.security.authorizer.as_ref()));
        self.advance(image, findings);
    }

    /// Reads the last images of nodes that have stopped since the previous sample. A controller can
    /// commit an ISR change, respond to the leader and stop before any other node fetches it.
    fn track_published(&mut self, running: Vec<Arc<ArcSwap<Image>>>, findings: &mut Vec<Finding>) {
        for published in std::mem::replace(&mut self.published, running) {
            self.advance(published.load_full(), findings);
        }
    }

    /// Checks and adopts `image` if it is newer than all images so far.
    fn advance(&mut self, image: Arc<Image>, findings: &mut Vec<Finding>) {
        if image.provenance.end_offset() <= self.newest.provenance.end_offset() {
            return;
        }
        findings.extend(placement::check(&self.newest, &image));
        let gone = self.newest.topics.iter().filter(|it| image.topics.by_id(it.id).is_none());
        self.deleted.extend(gone.map(|topic| topic.id.0));
        for topic in image.topics.iter() {
            if self.deleted.contains(&topic.id.0) {
                let text = format!("{} has the id {} of another topic", topic.name, topic.id);
                findings.push((ViolationKind::TopicIdReused, text));
            }
            for (number, partition) in &topic.partitions {
                let key = PartitionKey { topic: topic.id, partition: *number };
                findings.extend(self.changes.observe(key, partition, &image.cluster));
            }
        }
        self.newest = image;
    }

    fn replicas(
        &mut self,
        id: i32,
        node: &Node,
        nodes: &[(i32, &Arc<Node>)],
        history: &History,
        findings: &mut Vec<Finding>,
    ) {
        for replica in node.replicas.partitions.all() {
            if let Some(epoch) = replica.leading_epoch() {
                let now = LeaderOffsets {
                    high_watermark: replica.high_watermark(),
                    log_start: replica.log.start_offset(),
                };
                findings.extend(self.leaders.leads(replica.key, epoch.0, id, now));
                // The responses of a leader's own controller do not cross the network.
                let (partition_epoch, isr) = replica.inspect(|it| (it.partition_epoch(), it.isr()));
                let isr: Vec<i32> = isr.iter().map(|member| member.0).collect();
                if replica.settings().is_durable && !replica.is_offline() {
                    let members = nodes.iter().filter(|(id, _)| isr.contains(id));
                    let members =
                        members.filter_map(|(_, it)| it.replicas.partitions.get(&replica.key));
                    // Earlier records are deleted, or durable in the bucket.
                    let local_start = replica.log.local_start_offset();
                    let synced = members.fold(replica.log.durable_end(), |lowest, member| {
                        lowest.min(member.log.durable_end().max(local_start))
                    });
                    findings.extend(self.syncs.leads(
                        replica.key,
                        epoch.0,
                        now.high_watermark,
                        synced,
                    ));
                }
                self.changes.committed(replica.key, partition_epoch.0, isr);
                let partition = Partition::new(replica.topic(), replica.key.partition);
                // A former leader may append markers that are never committed.
                if now.high_watermark == replica.log.end_offset() {
                    let producer = |producer_id| producer_state(&replica, producer_id);
                    history.check_spans(&partition, now.high_watermark, producer);
                }
                if replica.topic() == sharing::TOPIC {
                    history.leads_share_partition(&partition, id, epoch.0);
                }
            }
            if history.guarantees().durable && !replica.is_offline() {
                let epochs = replica.log.epochs();
                // After a kill, deleted records may reappear.
                let partition = Partition::new(replica.topic(), replica.key.partition);
                let start = replica.log.start_offset().max(history.start(&partition));
                let view = ReplicaView { start, epochs: &epochs, ..view_of(id, &replica) };
                findings.extend(self.committed.observe(replica.key, view));
            }
        }
    }

    /// Checks ISR and ELR members whose broker epoch matches the newest metadata.
    fn members(&mut self, id: i32, node: &Node, findings: &mut Vec<Finding>) {
        let registered = self.newest.cluster.broker(id).filter(|broker| !broker.fenced);
        if registered.is_none_or(|broker| broker.epoch != *node.cluster.broker_epoch.borrow()) {
            return;
        }
        for replica in node.replicas.partitions.all() {
            let topic = self.newest.topics.by_id(replica.key.topic);
            let partition = topic.and_then(|topic| topic.partition(replica.key.partition));
            let in_sync = partition.is_some_and(|partition| {
                // An eligible leader replica is elected as if it had all committed records.
                let is_online = partition.is_online(id, &self.newest.cluster);
                (partition.isr.contains(&id) || partition.elr.contains(&id) && is_online)
                    && !self.changes.has_left(replica.key, partition, id)
            });
            if in_sync && !replica.is_offline() {
                findings.extend(self.committed.in_sync(replica.key, view_of(id, &replica)));
            }
        }
    }
}

/// The nodes that have started and not ended, with their ids.
fn running(cluster: &Cluster) -> Vec<(i32, &Arc<Node>)> {
    let hosts = cluster.hosts.iter().filter(|host| host.is_running());
    hosts.filter_map(|host| Some((host.id, host.node()?))).collect()
}

fn producer_state(replica: &Replica, producer_id: i64) -> Option<ProducerState> {
    let entry = replica.log.producer(producer_id)?;
    Some(ProducerState { epoch: entry.producer_epoch, open_from: entry.txn_first_offset })
}

/// A view of the replica without its leader epochs.
fn view_of(broker: i32, replica: &Replica) -> ReplicaView<'static> {
    let (start, high_watermark) = (replica.log.start_offset(), replica.high_watermark());
    // A copy that skips ahead moves its high watermark without its followers, and past no record.
    let may_have_skipped = replica.settings().is_read_only() && high_watermark <= start;
    let high_watermark = if may_have_skipped { 0 } else { high_watermark };
    ReplicaView { broker, start, end: replica.log.end_offset(), high_watermark, epochs: &[] }
}
