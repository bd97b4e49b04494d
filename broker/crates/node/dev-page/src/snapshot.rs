//! Builds the UI's snapshot from the metadata image and the local replicas.

use std::sync::Arc;

use barnabas_metadata::image::{BrokerImage, TopicImage, is_internal};
use barnabas_metrics::GroupLag;
use barnabas_partitions::PartitionKey;
use barnabas_runtime::machine;
use barnabas_ui::snapshot::{
    Broker, Group, MEASURED_GROUPS_MAX, Partition, Section, Snapshot, Topic,
};

use crate::source::PageSource;

pub(super) async fn take(node: &Arc<dyn PageSource>) -> Snapshot {
    let lags = Arc::clone(node).group_lags(MEASURED_GROUPS_MAX + 1).await;
    let image = node.image();
    let topics = image.topics.iter().map(|it| (it.name.to_string(), topic(node.as_ref(), it)));
    let groups = lags.iter().take(MEASURED_GROUPS_MAX).map(|it| (it.group.clone(), group(it)));
    let mut snapshot = Snapshot {
        name: "Development broker".to_owned(),
        brokers: image.cluster.brokers().map(|it| (it.id, broker(it))).collect(),
        topics: machine::wait_for_disk(|| topics.collect()),
        groups: groups.collect(),
        ..Snapshot::default()
    };
    if lags.len() > MEASURED_GROUPS_MAX {
        let cause = format!("Only {MEASURED_GROUPS_MAX} groups are listed.");
        snapshot.gaps.insert(Section::Groups, cause);
    }
    snapshot
}

fn broker(image: &BrokerImage) -> Broker {
    let endpoint = image.endpoints.first().filter(|_| !image.fenced);
    let address = endpoint.map(|it| format!("{}:{}", it.host, it.port));
    Broker { address, rack: image.rack.clone(), volume_used: None }
}

fn topic(node: &dyn PageSource, topic: &TopicImage) -> Topic {
    let partitions = topic.partitions.iter().map(|(&index, image)| {
        let mut partition = Partition {
            leader: (image.leader >= 0).then_some(image.leader),
            replicas: image.replicas.clone(),
            isr: image.isr.clone(),
            ..Partition::default()
        };
        if let Some(replica) = node.replica(&PartitionKey { topic: topic.id, partition: index }) {
            let stats = replica.log.stats();
            partition.start = Some(stats.start_offset);
            partition.end = Some(replica.high_watermark());
            partition.sizes.push((image.leader, i64::try_from(stats.size).unwrap_or(i64::MAX)));
        }
        (index, partition)
    });
    Topic { is_internal: is_internal(&topic.name), partitions: partitions.collect() }
}

fn group(lag: &GroupLag) -> Group {
    let offsets = lag.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|it| ((topic.topic.clone(), it.partition), it.offset))
    });
    Group {
        state: if lag.members == 0 { "Empty" } else { "Active" }.to_owned(),
        members: Some(lag.members),
        offsets: (!lag.is_omitted).then(|| offsets.collect()),
        subscribed: lag.uncommitted.keys().cloned().collect(),
    }
}
