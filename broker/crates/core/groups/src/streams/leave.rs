//! Members that leave, or are removed because nothing was heard of them.

use std::collections::BTreeSet;

use super::{Group, Plan};
use crate::record::{StreamsEpoch, StreamsRecord};

impl Group {
    /// Removes a member, if it is there; the next heartbeats share what it had.
    pub(crate) fn remove_member(&self, id: &str) -> Plan {
        let mut plan = Plan::default();
        let Some(member) = self.members.get(id) else { return plan };
        plan.records.extend(tombstones(id));
        plan.records.push(StreamsRecord::Group(Some(StreamsEpoch {
            epoch: self.epoch.saturating_add(1),
            metadata_hash: self.metadata_hash,
            validated_topology_epoch: self.validated_topology_epoch,
            last_assignment_configs: Some(self.assignment_configs.clone()),
        })));
        plan.moves_endpoints = member.description.user_endpoint.is_some();
        plan
    }

    /// Takes the group out of the log.
    pub(crate) fn tombstones(&self) -> Vec<StreamsRecord> {
        let members: BTreeSet<&String> = self.members.keys().chain(self.targets.keys()).collect();
        let mut records: Vec<StreamsRecord> =
            members.into_iter().flat_map(|member| tombstones(member)).collect();
        records.extend([
            StreamsRecord::TargetEpoch(None),
            StreamsRecord::Topology(None),
            StreamsRecord::Group(None),
        ]);
        records
    }
}

impl Plan {
    /// The member that leaves asks all others to stop.
    pub(crate) fn request_shutdown(&mut self, member: &str) {
        self.shutdown_requested_by = Some(member.to_owned());
    }
}

fn tombstones(member: &str) -> [StreamsRecord; 3] {
    [
        StreamsRecord::Current(member.to_owned(), None),
        StreamsRecord::Target(member.to_owned(), None),
        StreamsRecord::Member(member.to_owned(), None),
    ]
}
