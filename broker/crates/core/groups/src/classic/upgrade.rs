//! Upgrades a classic group to a consumer group, keeping its members and assignments
//! (`ConsumerGroup.fromClassicGroup`).

use super::member::Member;
use super::{ClassicState, Group};
use crate::assignment::{CurrentAssignment, MemberState, OwnedPartitions, with_assignment_epoch};
use crate::cluster::Cluster;
use crate::config::Config;
use crate::embedded::{read_assignment, read_subscription};
use crate::error::GroupError;
use crate::record::{
    ClassicMember, ClassicProtocol, ConsumerRecord, GroupEpoch, MemberSubscription, TargetEpoch,
};

impl Group {
    /// Converts the group to consumer group records. An empty group yields none.
    ///
    /// # Errors
    ///
    /// Fails with [`GroupError::GroupIdNotFound`] if the upgrade is disabled or not possible.
    pub(crate) fn to_consumer(
        &self,
        cluster: &dyn Cluster,
        config: &Config,
    ) -> Result<Vec<ConsumerRecord>, GroupError> {
        if self.state == ClassicState::Empty {
            return Ok(Vec::new());
        }
        let is_permitted = config.consumer.migration.upgrades
            && self.is_consumer()
            && self.members.len() <= config.consumer.max_size;
        if !is_permitted {
            return Err(GroupError::GroupIdNotFound);
        }
        let epoch = self.generation;
        let mut records = vec![
            ConsumerRecord::Group(Some(GroupEpoch { epoch, metadata_hash: 0 })),
            ConsumerRecord::TargetEpoch(Some(TargetEpoch {
                assignment_epoch: epoch,
                assignment_timestamp: 0,
            })),
        ];
        for member in self.members.values() {
            let subscription = self.subscription(member).ok_or(GroupError::GroupIdNotFound)?;
            let target = read_assignment(&member.assignment, cluster);
            let target = target.ok_or(GroupError::GroupIdNotFound)?;
            let current = CurrentAssignment {
                epoch,
                previous_epoch: epoch,
                state: MemberState::Stable,
                assigned: with_assignment_epoch(&target, epoch),
                revoking: OwnedPartitions::new(),
            };
            records.extend([
                ConsumerRecord::Member(member.id.clone(), Some(subscription)),
                ConsumerRecord::Target(member.id.clone(), Some(target)),
                ConsumerRecord::Current(member.id.clone(), Some(current)),
            ]);
        }
        Ok(records)
    }

    fn subscription(&self, member: &Member) -> Option<MemberSubscription> {
        // No protocol is selected until the first rebalance completes.
        let common = self.protocol.as_deref().and_then(|protocol| member.metadata(protocol));
        let embedded = read_subscription(common.or_else(|| Some(&member.protocols.first()?.1))?)?;
        let protocols = member.protocols.iter().map(|(name, metadata)| ClassicProtocol {
            name: name.clone(),
            metadata: metadata.clone(),
        });
        Some(MemberSubscription {
            instance_id: member.instance_id.clone(),
            rack_id: embedded.rack_id,
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            subscribed_topic_names: embedded.topics,
            subscribed_topic_regex: Some(String::new()),
            rebalance_timeout_ms: member.rebalance_timeout_ms,
            server_assignor: None,
            classic_member_metadata: Some(ClassicMember {
                session_timeout_ms: member.session_timeout_ms,
                supported_protocols: protocols.collect(),
            }),
        })
    }
}
