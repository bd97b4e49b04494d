//! Looking at groups and deleting them.

use std::collections::BTreeSet;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_describe::DescribedGroup as DescribedConsumerGroup;
use barnabas_wire::api::describe_groups::DescribedGroup;
use barnabas_wire::api::list_groups::{ListGroupsRequest, ListedGroup};
use barnabas_wire::api::share_group_describe::DescribedGroup as DescribedShareGroup;

use super::Coordinator;
use crate::error::GroupError;
use crate::group::Group;
use crate::step::Step;

/// The first version of DescribeGroups that calls an unknown group an error (KIP-1043).
const UNKNOWN_GROUP_IS_ERROR_SINCE: i16 = 6;

impl Coordinator {
    /// DescribeGroups for one group, in `version` of the API; authorized operations are the
    /// shell's to fill in.
    #[must_use]
    pub fn describe_group(&self, name: &str, version: i16) -> DescribedGroup {
        // Clients ask about the other groups with the APIs of their protocols.
        if let Some(group) = self.group(name).and_then(Group::as_classic) {
            return group.describe();
        }
        let mut dead = DescribedGroup {
            group_id: name.to_owned(),
            group_state: "Dead".to_owned(),
            ..DescribedGroup::default()
        };
        if version >= UNKNOWN_GROUP_IS_ERROR_SINCE {
            dead.error_code = ErrorCode::GROUP_ID_NOT_FOUND;
            dead.error_message = Some(format!("Group {name} not found."));
        }
        dead
    }

    /// ConsumerGroupDescribe for one group.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND, also for a group of another kind.
    pub fn describe_consumer_group(
        &self,
        name: &str,
    ) -> Result<DescribedConsumerGroup, GroupError> {
        let group = self.group(name).and_then(Group::as_consumer);
        let group = group.ok_or(GroupError::GroupIdNotFound)?;
        Ok(group.describe(&*self.cluster, &self.config))
    }

    /// ShareGroupDescribe for one group.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND, also for a group of another kind.
    pub fn describe_share_group(&self, name: &str) -> Result<DescribedShareGroup, GroupError> {
        let group = self.group(name).and_then(Group::as_share);
        Ok(group.ok_or(GroupError::GroupIdNotFound)?.describe(&*self.cluster))
    }

    /// ListGroups: those in one of the asked states and of one of the asked types; no filter
    /// means all. Case does not matter.
    #[must_use]
    pub fn list_groups(&self, request: &ListGroupsRequest) -> Vec<ListedGroup> {
        // A request may name millions, and each group is compared with them.
        let (states, types) = (filter(&request.states_filter), filter(&request.types_filter));
        self.groups
            .values()
            .map(Group::list)
            .filter(|listed| {
                passes(&states, &listed.group_state) && passes(&types, &listed.group_type)
            })
            .collect()
    }

    /// DeleteGroups for one group: only without members; its offsets go with it. The state of a
    /// share group is deleted before, see [`Self::begin_share_deletion`].
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP.
    pub fn delete_group(&mut self, name: &str, step: &mut Step) -> Result<(), GroupError> {
        let group = self.group(name).ok_or(GroupError::GroupIdNotFound)?;
        group.check_delete()?;
        let tombstones = group.tombstones(name).map_err(|_| GroupError::InvalidRequest)?;
        let forgotten = self.offsets.remove_where(name, |_, _, _| true);
        step.records.extend(forgotten.map_err(|_| GroupError::InvalidRequest)?);
        step.records.extend(tombstones);
        let (group, timers) = self.group_and_timers(name)?;
        group.cancel_timers(timers);
        self.forget_group(name);
        Ok(())
    }
}

fn filter(names: &[String]) -> BTreeSet<String> {
    names.iter().map(|name| name.to_ascii_lowercase()).collect()
}

fn passes(filter: &BTreeSet<String>, value: &str) -> bool {
    filter.is_empty() || filter.contains(&value.to_ascii_lowercase())
}
