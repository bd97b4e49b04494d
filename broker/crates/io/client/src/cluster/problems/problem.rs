//! The description of a problem.

use std::collections::BTreeSet;
use std::fmt::{self, Display, Formatter};

use serde::Serialize;

/// Maximum number of partitions, topics or tenants that a problem names.
pub(super) const NAMES_MAX: usize = 5;
/// Maximum number of brokers that a problem names.
const BROKERS_MAX: usize = 20;

/// The kinds of problems, most urgent first. The names are also reasons of a KafkaCluster's
/// `Warning` condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum Kind {
    /// A broker rejects records for lack of space.
    VolumeFull,
    /// Partitions have no leader.
    PartitionsOffline,
    /// Partitions have a leader, but reject writes with `acks=all`.
    PartitionsUnderMinIsr,
    /// No replica has an intact copy of some records.
    RecordsLost,
    /// Replicas await their repair.
    ReplicasDamaged,
    /// Replicas are out of sync. Includes the offline partitions and those below their minimum.
    PartitionsUnderReplicated,
    /// A broker's last attempt to back up has failed.
    BackupFailing,
    /// The brokers reject requests of a tenant.
    TenantAtLimit,
    /// A broker has little space left.
    VolumeNearlyFull,
    /// The tenants may store more than the volumes hold.
    StorageOvercommitted,
}

/// The effect of a problem on clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Severity {
    /// The cluster rejects reads or writes.
    Outage,
    /// Clients are served with less redundancy, as during every restart.
    Degraded,
    /// Needs attention, but affects at most single tenants.
    Warning,
}

/// All occurrences of one kind of problem. Displays as the summary and the next step, which contain
/// no measurements, so that the text changes only with the situation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Problem {
    /// What is wrong.
    pub kind: Kind,
    /// Follows from the kind.
    pub severity: Severity,
    /// The first 20 brokers to look at.
    pub brokers: Vec<i32>,
    /// The first five affected topics. For volumes, the largest ones.
    pub topics: Vec<String>,
    /// The first five affected tenants.
    pub tenants: Vec<String>,
    /// The number of affected partitions, or 0 if the kind is not about partitions.
    pub partitions: usize,
    /// The cause and its effect, in lower case and without a period.
    pub summary: String,
    /// The remedy, in the same form.
    pub next_step: String,
}

impl Kind {
    fn severity(self) -> Severity {
        match self {
            Self::VolumeFull
            | Self::PartitionsOffline
            | Self::PartitionsUnderMinIsr
            | Self::RecordsLost => Severity::Outage,
            Self::PartitionsUnderReplicated => Severity::Degraded,
            Self::ReplicasDamaged
            | Self::BackupFailing
            | Self::TenantAtLimit
            | Self::VolumeNearlyFull
            | Self::StorageOvercommitted => Severity::Warning,
        }
    }
}

impl Problem {
    pub(super) fn new(
        kind: Kind,
        brokers: &BTreeSet<i32>,
        summary: String,
        next_step: &str,
    ) -> Self {
        Self {
            kind,
            severity: kind.severity(),
            brokers: brokers.iter().copied().take(BROKERS_MAX).collect(),
            topics: Vec::new(),
            tenants: Vec::new(),
            partitions: 0,
            summary,
            next_step: next_step.to_owned(),
        }
    }
}

impl Display for Problem {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}: {}", self.summary, self.next_step)
    }
}

/// Joins the first names of `count` things.
pub(super) fn list(first: impl Iterator<Item = String>, count: usize) -> String {
    let mut names: Vec<String> = first.collect();
    let more = count.saturating_sub(names.len());
    names.extend((more > 0).then(|| format!("and {more} more")));
    names.join(", ")
}

/// Formats IDs as "broker 1" or "brokers 1, 2".
pub(super) fn broker_names(ids: &BTreeSet<i32>) -> String {
    let noun = if ids.len() == 1 { "broker" } else { "brokers" };
    format!("{noun} {}", list(ids.iter().take(BROKERS_MAX).map(i32::to_string), ids.len()))
}
