//! ConsumerGroupDescribe and ListGroups for consumer groups.

use barnabas_wire::api::consumer_group_describe::{
    Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
};
use barnabas_wire::api::list_groups::ListedGroup;

use super::target::preferred_assignor;
use super::{Group, Member};
use crate::assignment::Partitions;
use crate::cluster::Cluster;
use crate::config::Config;

/// The group type name.
pub(crate) const GROUP_TYPE: &str = "consumer";
/// The protocol type of the embedded protocol.
pub(super) const PROTOCOL_TYPE: &str = "consumer";
/// Member types (KIP-1099).
const CLASSIC_MEMBER: i8 = 0;
const CONSUMER_MEMBER: i8 = 1;

impl Group {
    pub(crate) fn describe(&self, cluster: &dyn Cluster, config: &Config) -> DescribedGroup {
        DescribedGroup {
            group_id: self.id.clone(),
            group_state: self.state_name().to_owned(),
            group_epoch: self.epoch,
            assignment_epoch: self.target_epoch,
            assignor_name: preferred_assignor(self.members.values(), config).name().to_owned(),
            members: self.members.values().map(|it| self.describe_member(it, cluster)).collect(),
            ..DescribedGroup::default()
        }
    }

    pub(crate) fn list(&self) -> ListedGroup {
        ListedGroup {
            group_id: self.id.clone(),
            protocol_type: PROTOCOL_TYPE.to_owned(),
            group_state: self.state_name().to_owned(),
            group_type: GROUP_TYPE.to_owned(),
        }
    }

    pub(crate) fn members_len(&self) -> usize {
        self.members.len()
    }

    /// Kafka's name of the state.
    pub(crate) fn state_name(&self) -> &'static str {
        if self.members.is_empty() {
            "Empty"
        } else if self.epoch > self.target_epoch {
            "Assigning"
        } else if self.members.values().all(|it| it.current.is_reconciled_to(self.target_epoch)) {
            "Stable"
        } else {
            "Reconciling"
        }
    }

    fn describe_member(&self, member: &Member, cluster: &dyn Cluster) -> DescribedMember {
        let subscription = &member.subscription;
        let mut current = Partitions::new();
        for (topic, partition) in member.current.partitions() {
            current.entry(topic).or_default().insert(partition);
        }
        let target = self.targets.get(&member.id).cloned().unwrap_or_default();
        DescribedMember {
            member_id: member.id.clone(),
            instance_id: subscription.instance_id.clone(),
            rack_id: subscription.rack_id.clone(),
            member_epoch: member.current.epoch,
            client_id: subscription.client_id.clone(),
            client_host: subscription.client_host.clone(),
            subscribed_topic_names: subscription.subscribed_topic_names.clone(),
            subscribed_topic_regex: subscription.subscribed_topic_regex.clone(),
            assignment: with_names(current, cluster),
            target_assignment: with_names(target, cluster),
            member_type: if member.is_classic() { CLASSIC_MEMBER } else { CONSUMER_MEMBER },
        }
    }
}

/// Adds topic names, omitting deleted topics.
fn with_names(partitions: Partitions, cluster: &dyn Cluster) -> Assignment {
    let topics = partitions.into_iter().filter_map(|(topic_id, partitions)| {
        let topic_name = cluster.topic(topic_id)?.name.to_string();
        let partitions = partitions.into_iter().collect();
        Some(TopicPartitions { topic_id, topic_name, partitions })
    });
    Assignment { topic_partitions: topics.collect() }
}
