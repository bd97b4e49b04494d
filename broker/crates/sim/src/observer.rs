//! Looks into the nodes and reads along on their connections: what no client can see, or only
//! too late.
//!
//! Each check is a state of its own that receives facts and returns what contradicts them.

mod changes;
mod committed;
mod compacted;
mod contents;
mod decisions;
mod elections;
mod images;
mod leaders;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_partitions::{PartitionKey, Replica};
use barnabas_server::Node;

use crate::cluster::Cluster;
use crate::history::{History, Kind, Partition};
use crate::network::Heard;
use crate::sharing;
use changes::Changes;
use committed::{Committed, Copy};
use decisions::Decisions;
use elections::Elections;
use images::Images;
use leaders::{Leaders, Marks};

/// Something that is wrong.
type Finding = (Kind, String);

/// What was seen so far.
#[derive(Debug, Default)]
pub struct Observer {
    elections: Elections,
    leaders: Leaders,
    committed: Committed,
    changes: Changes,
    images: Images,
    decisions: Decisions,
    newest: Arc<Image>,
    /// Ids of topics that were deleted.
    deleted: BTreeSet<[u8; 16]>,
}

impl Observer {
    /// Looks at every node.
    pub fn look(&mut self, cluster: &Cluster, history: &History) {
        let mut findings = Vec::new();
        for heard in cluster.world().network.heard() {
            findings.extend(self.hear(heard));
        }
        let hosts = cluster.hosts.iter().filter(|host| host.is_running());
        let nodes: Vec<(i32, &Arc<Node>)> =
            hosts.filter_map(|host| Some((host.id, host.node()?))).collect();
        for (id, node) in &nodes {
            self.image(*id, node, &mut findings);
        }
        let durable = history.promise().durable;
        for (id, node) in &nodes {
            self.replicas(*id, node, history, &mut findings);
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

    /// Compares the replicas of each partition below the high watermark that all of them know.
    pub fn compare(&self, cluster: &Cluster, history: &History) {
        let damages = contents::damages(cluster, &self.newest);
        for (kind, text) in contents::compare(cluster).into_iter().chain(damages) {
            history.violation(kind, text);
        }
    }

    fn hear(&mut self, heard: Heard) -> Option<Finding> {
        match heard {
            Heard::Voted { voter, epoch, candidate } => {
                self.elections.voted(voter, epoch, candidate)
            }
            Heard::Leads { epoch, leader } => self.elections.leads(epoch, leader),
            Heard::Altered { topic, wanted, made } => {
                let key = PartitionKey { topic, partition: wanted.partition_index };
                self.changes.altered(key, wanted, &made)
            }
            Heard::Marked { partition, end, high_watermark } => {
                (high_watermark <= end).then(|| {
                    let text = format!("{partition}: from {end} on, {high_watermark} is committed");
                    (Kind::MarkedEarly, text)
                })
            }
        }
    }

    fn image(&mut self, id: i32, node: &Node, findings: &mut Vec<Finding>) {
        let image = node.image.load_full();
        findings.extend(self.images.look(id, &image));
        findings.extend(self.decisions.look(id, &image, node.authorizer.as_ref()));
        if image.provenance.end_offset() <= self.newest.provenance.end_offset() {
            return;
        }
        let gone = self.newest.topics.iter().filter(|it| image.topics.by_id(it.id).is_none());
        self.deleted.extend(gone.map(|topic| topic.id.0));
        for topic in image.topics.iter() {
            if self.deleted.contains(&topic.id.0) {
                let text = format!("{} has the id {} of another topic", topic.name, topic.id);
                findings.push((Kind::TopicIdReused, text));
            }
            for (number, partition) in &topic.partitions {
                let key = PartitionKey { topic: topic.id, partition: *number };
                findings.extend(self.changes.look(key, partition, &image.cluster));
            }
        }
        self.newest = image;
    }

    fn replicas(&mut self, id: i32, node: &Node, history: &History, findings: &mut Vec<Finding>) {
        for replica in node.partitions.all() {
            if let Some(epoch) = replica.leading_epoch() {
                let now = Marks {
                    high_watermark: replica.high_watermark(),
                    log_start: replica.log.start_offset(),
                };
                findings.extend(self.leaders.leads(replica.key, epoch.0, id, now));
                if replica.topic() == sharing::TOPIC {
                    let partition = Partition::new(sharing::TOPIC, replica.key.partition);
                    history.leads_share_partition(&partition, id, epoch.0);
                }
            }
            if history.promise().durable && !replica.is_offline() {
                let epochs = replica.log.epochs();
                // A log that was killed may start again with records that were deleted.
                let partition = Partition::new(replica.topic(), replica.key.partition);
                let start = replica.log.start_offset().max(history.start(&partition));
                let copy = Copy { start, epochs: &epochs, ..copy_of(id, &replica) };
                findings.extend(self.committed.shown(replica.key, copy));
            }
        }
    }

    /// Members of ISRs, if they are the processes that the newest metadata means.
    fn members(&mut self, id: i32, node: &Node, findings: &mut Vec<Finding>) {
        let registered = self.newest.cluster.broker(id).filter(|broker| !broker.fenced);
        if registered.is_none_or(|broker| broker.epoch != *node.broker_epoch.borrow()) {
            return;
        }
        for replica in node.partitions.all() {
            let topic = self.newest.topics.by_id(replica.key.topic);
            let partition = topic.and_then(|topic| topic.partition(replica.key.partition));
            let in_sync = partition.is_some_and(|partition| partition.isr.contains(&id));
            if in_sync && !replica.is_offline() {
                findings.extend(self.committed.in_sync(replica.key, copy_of(id, &replica)));
            }
        }
    }
}

/// Without its epochs.
fn copy_of(broker: i32, replica: &Replica) -> Copy<'static> {
    Copy {
        broker,
        start: replica.log.start_offset(),
        end: replica.log.end_offset(),
        high_watermark: replica.high_watermark(),
        epochs: &[],
    }
}
