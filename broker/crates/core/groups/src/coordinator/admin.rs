//! Describing, listing and deleting groups.

use std::collections::BTreeSet;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_describe::DescribedGroup as DescribedConsumerGroup;
use barnabas_wire::api::describe_groups::DescribedGroup;
use barnabas_wire::api::list_groups::{ListGroupsRequest, ListedGroup};
use barnabas_wire::api::share_group_describe::DescribedGroup as DescribedShareGroup;

use super::Coordinator;
use crate::error::GroupError;
use crate::group::Group;
use crate::output::GroupOutput;

/// The first DescribeGroups version that returns an error for an unknown group (KIP-1043).
const UNKNOWN_GROUP_IS_ERROR_SINCE: i16 = 6;

impl Coordinator {
    /// Handles DescribeGroups for one group. The caller fills in the authorized operations.
    #[must_use]
    pub fn describe_group(&self, name: &str, version: i16) -> DescribedGroup {
        // The other group types have their own describe APIs.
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

    /// Handles ConsumerGroupDescribe for one group.
    ///
    /// # Errors
    ///
    /// Fails with GROUP_ID_NOT_FOUND if the group is unknown or of another type.
    pub fn describe_consumer_group(
        &self,
        name: &str,
    ) -> Result<DescribedConsumerGroup, GroupError> {
        let group = self.group(name).and_then(Group::as_consumer);
        let group = group.ok_or(GroupError::GroupIdNotFound)?;
        Ok(group.describe(&*self.cluster, &self.config))
    }

    /// Handles ShareGroupDescribe for one group.
    ///
    /// # Errors
    ///
    /// Fails with GROUP_ID_NOT_FOUND if the group is unknown or of another type.
    pub fn describe_share_group(&self, name: &str) -> Result<DescribedShareGroup, GroupError> {
        let group = self.group(name).and_then(Group::as_share);
        Ok(group.ok_or(GroupError::GroupIdNotFound)?.describe(&*self.cluster))
    }

    /// Handles ListGroups. State and type filters are case-insensitive; an empty filter matches all
    /// groups.
    #[must_use]
    pub fn list_groups(&self, request: &ListGroupsRequest) -> Vec<ListedGroup> {
        // Use sets: a filter may have millions of entries and is checked for every group.
        let (states, types) = (filter(&request.states_filter), filter(&request.types_filter));
        self.groups
            .values()
            .map(Group::list)
            .filter(|listed| {
                passes(&states, &listed.group_state) && passes(&types, &listed.group_type)
            })
            .collect()
    }

    /// Deletes an empty group and its offsets. Share group state must be deleted first; see
    /// [`Self::begin_share_deletion`].
    ///
    /// # Errors
    ///
    /// Fails with GROUP_ID_NOT_FOUND or NON_EMPTY_GROUP.
    pub fn delete_group(&mut self, name: &str, output: &mut GroupOutput) -> Result<(), GroupError> {
        let group = self.group(name).ok_or(GroupError::GroupIdNotFound)?;
        group.check_delete()?;
        let tombstones = group.tombstones(name).map_err(|_| GroupError::InvalidRequest)?;
        let removed = self.offsets.remove_where(name, |_, _, _| true);
        output.records.extend(removed.map_err(|_| GroupError::InvalidRequest)?);
        output.records.extend(tombstones);
        let (group, timers) = self.group_and_timers(name)?;
        group.cancel_timers(timers);
        self.remove_group(name);
        Ok(())
    }
}

fn filter(names: &[String]) -> BTreeSet<String> {
    names.iter().map(|name| name.to_ascii_lowercase()).collect()
}

fn passes(filter: &BTreeSet<String>, value: &str) -> bool {
    filter.is_empty() || filter.contains(&value.to_ascii_lowercase())
}
