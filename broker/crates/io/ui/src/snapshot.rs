//! The state of a cluster at one moment. `None` means unknown, and is never displayed as zero.

use std::collections::BTreeMap;

use barnabas_client::cluster::problems::{Diagnosis, Kind, Subject};
use barnabas_client::cluster::{GroupLag, Size};
use serde::Serialize;
use serde_json::Value;

/// Maximum number of groups per coordinator whose offsets are read.
pub const MEASURED_GROUPS_MAX: usize = 2_000;
/// The estimated overhead of a heap allocation.
const ALLOCATION_BYTES: usize = 16;
/// The estimated size of a map entry or a name, without its text.
const ENTRY_BYTES: usize = 128;

/// Committed offsets by topic and partition index.
pub type Offsets = BTreeMap<(String, i32), i64>;

/// Everything that the UI polls.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    /// The cluster's display name.
    pub name: String,
    /// The leader of the KRaft quorum.
    pub controller: Option<i32>,
    /// Brokers by ID. A broker that is fenced, or appears only in replica lists, is offline.
    pub brokers: BTreeMap<i32, Broker>,
    /// Topics by name.
    pub topics: BTreeMap<String, Topic>,
    /// Groups by ID.
    pub groups: BTreeMap<String, Group>,
    /// The KafkaCluster's `status`, if connected through Kubernetes.
    pub status: Option<Value>,
    /// Failed probes of brokers and the controller. If any, the metadata may be out of date.
    pub failed_probes: Vec<String>,
    /// The problems that the user may see, and the checks that failed.
    pub diagnosis: Diagnosis,
    /// The checks that the user's ACLs do not allow.
    pub hidden: Vec<Subject>,
    /// The sections that are missing or incomplete, each with its cause.
    pub gaps: BTreeMap<Section, String>,
    /// What the user may see of the cluster itself.
    pub scope: Scope,
}

/// A user's view of the cluster itself.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Scope {
    /// Describe on the cluster: ACLs, replica moves and volumes.
    pub describes_cluster: bool,
    /// DescribeConfigs on the cluster: broker configs, links, backups and all tenants.
    pub describes_configs: bool,
    /// Whether the user may do anything to the cluster, and so presumably sees every topic.
    pub is_unrestricted: bool,
    /// Whether the user sees a tenant, although it lacks one of these permissions.
    pub has_tenant: bool,
}

/// A part of a snapshot that can fail independently.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(test, derive(ts_rs::TS))]
pub enum Section {
    /// Log start and end offsets.
    Offsets,
    /// The sizes of topics.
    Sizes,
    /// The sizes of replicas and volumes.
    Volumes,
    /// Groups and their offsets.
    Groups,
    /// Reassignments in progress.
    Moves,
    /// The KafkaCluster's status.
    Status,
    /// The probe of the active controller.
    Quorum,
}

/// A broker.
#[derive(Clone, Debug, Default, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "BrokerState"))]
pub struct Broker {
    /// Whether the broker is in the metadata and responds.
    pub is_online: bool,
    /// The advertised `host:port`; `None` if the broker is offline or the host hides it.
    pub address: Option<String>,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// The used fraction of the fullest volume, from 0 to 1.
    pub volume_used: Option<f64>,
}

/// A topic.
#[derive(Clone, Debug, Default)]
pub struct Topic {
    /// Whether the topic belongs to Kafka or the operator.
    pub is_internal: bool,
    /// Partitions, sorted by index. A map would allocate room for eleven in every topic.
    pub partitions: Vec<(i32, Partition)>,
}

/// A partition. The lists are boxed, because the console keeps a snapshot for each user.
#[derive(Clone, Debug, Default, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Placement"))]
pub struct Partition {
    /// `None` if the partition is offline.
    pub leader: Option<i32>,
    /// All replicas, including those being added or removed.
    pub replicas: Box<[i32]>,
    /// The in-sync replicas.
    pub isr: Box<[i32]>,
    /// Replicas that a reassignment is adding.
    pub adding: Box<[i32]>,
    /// Replicas that a reassignment is removing.
    pub removing: Box<[i32]>,
    /// The log start offset.
    pub start: Option<i64>,
    /// The high watermark.
    pub end: Option<i64>,
    /// The replicas that are damaged or were repaired.
    pub damage: Box<[ReplicaDamage]>,
    /// Pairs of broker ID and replica size in bytes.
    #[serde(skip)]
    pub sizes: Box<[(i32, i64)]>,
    /// The size that the leader reports.
    #[serde(skip)]
    pub size: Size,
    /// A count of appended bytes, comparable only within `appended_epoch`.
    #[serde(skip)]
    pub appended: Option<u64>,
    /// The leader epoch of `appended`.
    #[serde(skip)]
    pub appended_epoch: i32,
    /// A bit for each [`Kind`] of problem.
    #[serde(skip)]
    pub problems: u32,
}

/// The damage and the repairs of one replica.
#[derive(Clone, Copy, Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ReplicaDamage {
    /// The ID of the replica's broker.
    pub broker: i32,
    /// Whether some records cannot be read from this replica.
    pub is_damaged: bool,
    /// Whether no replica has an intact copy of some of them.
    pub is_lost: bool,
    /// The segments repaired since the broker started.
    pub repairs: u32,
}

/// A group of any type.
#[derive(Clone, Debug, Default)]
pub struct Group {
    /// The state, such as `Stable` or `Empty`.
    pub state: String,
    /// The number of members, if known without a further request.
    pub members: Option<usize>,
    /// The committed offsets.
    pub offsets: Option<Offsets>,
    /// The topics that the members read, with or without committed offsets.
    pub subscribed: Vec<String>,
}

impl Snapshot {
    /// Looks up a partition for modification.
    pub fn partition_mut(&mut self, topic: &str, index: i32) -> Option<&mut Partition> {
        let partitions = &mut self.topics.get_mut(topic)?.partitions;
        let at = partitions.binary_search_by_key(&index, |it| it.0).ok()?;
        Some(&mut partitions[at].1)
    }

    pub(crate) fn partitions(&self) -> impl Iterator<Item = (&str, i32, &Partition)> {
        self.topics.iter().flat_map(|(name, topic)| {
            topic.partitions.iter().map(move |(index, it)| (name.as_str(), *index, it))
        })
    }

    /// Estimates the memory of the topics and groups.
    pub(crate) fn retained_bytes(&self) -> usize {
        let offsets = self.groups.values().flat_map(|it| it.offsets.iter().flatten());
        let subscribed = self.groups.values().flat_map(|it| &it.subscribed);
        let names = self.topics.keys().chain(self.groups.keys()).chain(subscribed);
        let names = names.chain(offsets.map(|((topic, _), _)| topic));
        names.map(|it| ENTRY_BYTES + it.len()).sum::<usize>()
            // Each group has a map with at least one node.
            + self.groups.len() * 4 * ENTRY_BYTES
            + self.partitions().map(|(_, _, it)| it.retained_bytes()).sum::<usize>()
    }

    pub(crate) fn lag<'a>(&self, group: &'a Group) -> GroupLag<'a> {
        GroupLag::new(group.offsets.iter().flatten(), &group.subscribed, |topic| {
            let partitions = self.topics.get(topic).into_iter().flat_map(|it| &it.partitions);
            partitions.map(|(index, it)| (*index, it.end)).collect()
        })
    }
}

impl Partition {
    fn retained_bytes(&self) -> usize {
        let ids = self.replicas.len() + self.isr.len() + self.adding.len() + self.removing.len();
        let lists = ids * size_of::<i32>() + size_of_val(&*self.sizes) + size_of_val(&*self.damage);
        size_of::<(i32, Self)>() + lists + 3 * ALLOCATION_BYTES
    }

    pub(crate) fn add_problem(&mut self, kind: Kind) {
        self.problems |= 1 << kind as u32;
    }

    pub(crate) fn has_problem(&self, kind: Kind) -> bool {
        self.problems & (1 << kind as u32) != 0
    }

    pub(crate) fn size_on(&self, broker: i32) -> Option<i64> {
        self.sizes.iter().find(|(id, _)| *id == broker).map(|(_, bytes)| *bytes)
    }

    /// The size of the leader's replica.
    pub(crate) fn bytes(&self) -> Option<i64> {
        self.size_on(self.leader?)
    }

    /// The number of readable offsets. Exceeds the record count after compaction.
    pub(crate) fn records(&self) -> Option<i64> {
        Some(self.end?.saturating_sub(self.start?).max(0))
    }

    pub(crate) fn is_lagging(&self, broker: i32) -> bool {
        barnabas_client::cluster::is_lagging(broker, &self.isr, &self.adding)
    }

    /// Excludes replicas that are being added, as Kafka's `UnderReplicatedPartitions` does.
    pub(crate) fn replication_factor(&self) -> usize {
        self.replicas.len().saturating_sub(self.adding.len())
    }
}
