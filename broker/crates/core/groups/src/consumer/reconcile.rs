//! Reconciles a member with its target assignment (`CurrentAssignmentBuilder`). The member first
//! revokes partitions, then moves to the new epoch and receives the free partitions. It receives
//! the rest as other members release them.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_bugs::{Bug, is_seeded};
use barnabas_wire::Uuid;

use super::target::MemberTarget;
use super::{Group, Member};
use crate::assignment::{CurrentAssignment, MemberState, OwnedPartitions, Partitions};
use crate::cluster::{Cluster, Topic};
use crate::error::GroupError;

impl Group {
    /// Computes the member's next assignment. `owned` is the set of partitions that it reports.
    pub(super) fn reconcile(
        &self,
        member: &Member,
        target: &MemberTarget,
        owned: Option<&Partitions>,
        subscription_changed: bool,
        cluster: &dyn Cluster,
    ) -> Result<CurrentAssignment, GroupError> {
        let current = &member.current;
        let stays_in_epoch = match current.state {
            MemberState::Stable => current.epoch == target.epoch,
            MemberState::UnrevokedPartitions => owns_any(owned, &current.revoking),
            MemberState::UnreleasedPartitions => false,
            // The member's last assignment is unknown, so it must rejoin without partitions.
            MemberState::Unknown(_) if owned.is_some_and(Partitions::is_empty) => false,
            MemberState::Unknown(_) => return Err(GroupError::FencedMemberEpoch),
        };
        if stays_in_epoch && !subscription_changed {
            return Ok(current.clone());
        }
        let subscribed = self.subscribed_topics(member, cluster);
        let subscribed: BTreeSet<Uuid> = subscribed.into_iter().map(|topic| topic.id).collect();
        Ok(if stays_in_epoch {
            revoke_unsubscribed(current, &subscribed, owned)
        } else {
            self.next_assignment(current, target, &subscribed, owned)
        })
    }

    /// The existing topics that a member subscribes to, by name or pattern.
    pub(super) fn subscribed_topics(&self, member: &Member, cluster: &dyn Cluster) -> Vec<Topic> {
        let matched = member.pattern().and_then(|pattern| self.matched.get(pattern));
        let names = member.subscription.subscribed_topic_names.iter();
        let names = names.chain(matched.into_iter().flat_map(|matched| &matched.topics));
        names.filter_map(|name| cluster.topic_by_name(name)).collect()
    }

    fn next_assignment(
        &self,
        current: &CurrentAssignment,
        target: &MemberTarget,
        subscribed: &BTreeSet<Uuid>,
        owned: Option<&Partitions>,
    ) -> CurrentAssignment {
        let is_target = |topic: &Uuid, partition: &i32| {
            let partitions = target.partitions.get(topic).filter(|_| subscribed.contains(topic));
            partitions.is_some_and(|partitions| partitions.contains(partition))
        };
        let (mut assigned, revoking) = split(&current.assigned, is_target);
        if owns_any(owned, &revoking) && !is_seeded(Bug::TakeWithoutWaiting) {
            return CurrentAssignment {
                epoch: current.epoch,
                previous_epoch: current.epoch,
                state: MemberState::UnrevokedPartitions,
                assigned,
                revoking,
            };
        }
        let mut state = MemberState::Stable;
        for (topic, partitions) in
            target.partitions.iter().filter(|(id, _)| subscribed.contains(*id))
        {
            let has = |owned: &OwnedPartitions, partition: &i32| {
                owned.get(topic).is_some_and(|partitions| partitions.contains_key(partition))
            };
            for partition in partitions.iter().filter(|it| !has(&current.assigned, it)) {
                let is_taken = self.owners.contains_key(&(*topic, *partition));
                let is_taken = is_taken && !is_seeded(Bug::AssignTaken);
                if is_taken && !has(&current.revoking, partition) {
                    state = MemberState::UnreleasedPartitions;
                } else {
                    assigned.entry(*topic).or_default().insert(*partition, target.epoch);
                }
            }
        }
        let (epoch, previous_epoch) = (target.epoch, current.epoch);
        CurrentAssignment { epoch, previous_epoch, state, assigned, revoking: BTreeMap::new() }
    }
}

/// Revokes unsubscribed topics without waiting for a new target assignment.
fn revoke_unsubscribed(
    current: &CurrentAssignment,
    subscribed: &BTreeSet<Uuid>,
    owned: Option<&Partitions>,
) -> CurrentAssignment {
    let (assigned, unsubscribed) = split(&current.assigned, |topic, _| subscribed.contains(topic));
    if unsubscribed.is_empty() {
        return current.clone();
    }
    let mut revoking = current.revoking.clone();
    for (topic, partitions) in unsubscribed {
        revoking.entry(topic).or_default().extend(partitions);
    }
    if !owns_any(owned, &revoking) {
        return CurrentAssignment { assigned, previous_epoch: current.epoch, ..current.clone() };
    }
    CurrentAssignment {
        epoch: current.epoch,
        previous_epoch: current.epoch,
        state: MemberState::UnrevokedPartitions,
        assigned,
        revoking,
    }
}

/// Splits `owned` into the partitions that satisfy `predicate` and the rest.
fn split(
    owned: &OwnedPartitions,
    predicate: impl Fn(&Uuid, &i32) -> bool,
) -> (OwnedPartitions, OwnedPartitions) {
    let (mut matching, mut others) = (OwnedPartitions::new(), OwnedPartitions::new());
    for (topic, partitions) in owned {
        for (partition, epoch) in partitions {
            let side = if predicate(topic, partition) { &mut matching } else { &mut others };
            side.entry(*topic).or_default().insert(*partition, *epoch);
        }
    }
    (matching, others)
}

/// Whether the member still owns any of `partitions`. Assumed if it reported nothing.
fn owns_any(owned: Option<&Partitions>, partitions: &OwnedPartitions) -> bool {
    let has = |topic: &Uuid, partition: &i32| {
        owned.is_none_or(|owned| owned.get(topic).is_some_and(|owned| owned.contains(partition)))
    };
    partitions.iter().any(|(topic, numbers)| numbers.keys().any(|number| has(topic, number)))
}
