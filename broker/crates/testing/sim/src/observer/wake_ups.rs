//! A fetch session learns of every change to a partition that it skips, and no fetch sleeps while
//! it could return records. Clients would only see a longer wait.

use barnabas_partitions::PartitionKey;
use barnabas_replication::{Partition, SharedSession};
use barnabas_runtime::Unpoisoned;
use barnabas_server::{Node, TopicRef};

use super::Finding;
use crate::history::ViolationKind;

pub(super) fn find_lost(id: i32, node: &Node) -> Option<Finding> {
    find_in_sessions(id, node).or_else(|| {
        let mut replicas = node.replicas.partitions.all().into_iter();
        let key = replicas.find(|it| it.has_stranded_reader())?.key;
        let text = format!("{key} on {id} has no open transaction, but a fetch waits behind one");
        Some((ViolationKind::LostWakeUp, text))
    })
}

fn find_in_sessions(id: i32, node: &Node) -> Option<Finding> {
    let sessions = node.replicas.sessions.lock().unpoisoned();
    sessions.sessions().find_map(|session| {
        session.with(|session| {
            let watch = session.watch();
            session.idle().find_map(|idle| {
                let TopicRef::Id(topic) = idle.key.topic else { return None };
                let key = PartitionKey { topic, partition: idle.key.partition };
                let ends = node.replicas.partitions.get(&key)?.inspect(Partition::ends);
                let end = if session.is_follower() { ends.end_offset } else { ends.high_watermark };
                let has_changed =
                    (end, ends.high_watermark) != (idle.fetch_offset, idle.high_watermark);
                let is_lost = (has_changed && !watch.has_changed(idle.position))
                    || (end > idle.fetch_offset && watch.awaits_any_record());
                let text = || format!("{key} on {id} has {ends:?}, but a session skips {idle:?}");
                is_lost.then(|| (ViolationKind::LostWakeUp, text()))
            })
        })
    })
}
