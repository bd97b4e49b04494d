//! ShareGroupDescribe and ListGroups for share groups.

use barnabas_wire::api::list_groups::ListedGroup;
use barnabas_wire::api::share_group_describe::{
    Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
};

use super::{Group, Member};
use crate::cluster::Cluster;

/// The group type name, also used as the protocol type.
pub(crate) const GROUP_TYPE: &str = "share";
/// The only assignor of share groups.
const ASSIGNOR: &str = "simple";

impl Group {
    pub(crate) fn describe(&self, cluster: &dyn Cluster) -> DescribedGroup {
        DescribedGroup {
            group_id: self.id.clone(),
            group_state: self.state_name().to_owned(),
            group_epoch: self.epoch,
            assignment_epoch: self.target_epoch,
            assignor_name: ASSIGNOR.to_owned(),
            members: self.members.values().map(|it| describe_member(it, cluster)).collect(),
            ..DescribedGroup::default()
        }
    }

    pub(crate) fn list(&self) -> ListedGroup {
        ListedGroup {
            group_id: self.id.clone(),
            protocol_type: GROUP_TYPE.to_owned(),
            group_state: self.state_name().to_owned(),
            group_type: GROUP_TYPE.to_owned(),
        }
    }

    pub(crate) fn members_len(&self) -> usize {
        self.members.len()
    }

    /// Kafka's name for the state. Share groups have no rebalancing states.
    pub(crate) fn state_name(&self) -> &'static str {
        if self.members.is_empty() { "Empty" } else { "Stable" }
    }
}

/// Describes a member, omitting deleted topics.
fn describe_member(member: &Member, cluster: &dyn Cluster) -> DescribedMember {
    let subscription = &member.subscription;
    let topics = member.current.assigned.iter().filter_map(|(topic_id, partitions)| {
        let topic_name = cluster.topic(*topic_id)?.name.to_string();
        let partitions = partitions.iter().copied().collect();
        Some(TopicPartitions { topic_id: *topic_id, topic_name, partitions })
    });
    DescribedMember {
        member_id: member.id.clone(),
        rack_id: subscription.rack_id.clone(),
        member_epoch: member.current.epoch,
        client_id: subscription.client_id.clone(),
        client_host: subscription.client_host.clone(),
        subscribed_topic_names: subscription.subscribed_topic_names.clone(),
        assignment: Assignment { topic_partitions: topics.collect() },
    }
}
