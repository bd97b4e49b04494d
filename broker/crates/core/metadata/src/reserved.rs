//! Every id, prefix and resource type that Barnabas reserves, and the facts that it infers from
//! Kafka's metadata. All are part of a stored format or of the protocol.
//!
//! See `docs/internals/private-state.md`.

use crate::feature::{KRAFT_VERSION, METADATA_VERSION};
use crate::record::{ConfigRecord, MetadataRecord};

/// The feature whose level selects the formats that release 0.5.0 writes.
pub const FORMAT_FEATURE: &str = "barnabas.format.version";
/// The feature that keeps Apache Kafka out of a cluster with tenants or links.
pub const EXTENSIONS_FEATURE: &str = "barnabas.extensions.version";
/// The feature whose highest level in a registration is the [hashing](crate::group_hashing) that
/// the broker has found in its logs, or 0.
pub const PLACEMENT_FEATURE: &str = "barnabas.group.placement";
/// The feature whose highest level in a registration is the node's release. Never finalized.
pub(crate) const RELEASE_FEATURE: &str = "barnabas.release";
/// The feature whose highest level is 1 if a broker's static `barnabas.log.durable.acks` is true.
pub const DURABLE_DEFAULT_FEATURE: &str = "barnabas.durable.default";
/// The feature whose highest level in a registration is the [value](crate::min_isr) of
/// `min.insync.replicas` in the node's file. Its stored level is the value that was last handled.
pub const FILE_MIN_ISR_FEATURE: &str = "barnabas.file.min.isr";
/// The feature that the controller lists in a registration while the broker is eligible to lead
/// despite a crash, and has not been unfenced since.
pub const CRASH_RECOVERY_FEATURE: &str = "barnabas.crash.recovery";

/// The config resource type of a tenant.
pub const TENANT_RESOURCE: i8 = 64;
/// The type of the unnamed config resource whose keys are users and whose values are their owners.
pub const USER_OWNERS_RESOURCE: i8 = 65;
/// The read-only config resource type of a tenant's usage.
pub const TENANT_USAGE_RESOURCE: i8 = 66;
/// The config resource type of cluster links. Must be the only resource of its request.
pub const LINK_RESOURCE: i8 = 67;
/// The type of the unnamed, write-only config resource by which a broker reports a sign-out.
pub const SIGN_OUTS_RESOURCE: i8 = 68;
/// The config resource type that reads a broker's backup status, or reports damage. Must be the
/// only resource of its request.
pub const BACKUP_RESOURCE: i8 = 69;
/// The write-only config resource type by which a coordinator deletes an idle transactional id.
pub const TRANSACTIONAL_ID_RESOURCE: i8 = 70;
/// The config resource type whose keys are users and whose values are their revocations. Unnamed
/// when altered. When described, it is named by the broker's id and is the only resource.
pub const REVOCATIONS_RESOURCE: i8 = 71;
/// The read-only config resource type of a broker's connections. Named by the broker's id. Must be
/// the only resource of its request.
pub const CONNECTIONS_RESOURCE: i8 = 72;
/// The config resource type whose keys are users and whose values are their blocks. Named like
/// [`REVOCATIONS_RESOURCE`].
pub const BLOCKS_RESOURCE: i8 = 73;
/// The type of the unnamed, read-only config resource with the sizes of the partitions that a
/// broker leads. Must be the only resource of its request.
pub const SIZES_RESOURCE: i8 = 74;
/// The read-only config resource type with the age of a group's last commit by a consumer that is
/// not a member. Named by the group. Must be the only resource of its request.
pub const STANDALONE_COMMIT_RESOURCE: i8 = 75;

/// Precedes a tenant's option in its definition, because release 0.5.0 cannot replay an unknown
/// key. It has the form of a group of an OAuth provider that does not exist.
pub(crate) const TENANT_OPTION_PREFIX: &str = "principal=Group:oauth:(option):";

/// Stands for the link of a copy that was restored as a single topic. No link can have this name.
pub const RESTORED_LINK: &str = "(restored)";

/// `ConfigResource.Type.BROKER`, the type of all resources below.
const BROKER_RESOURCE: i8 = 4;
/// Holds the levels of [`FORMAT_FEATURE`], [`EXTENSIONS_FEATURE`], [`PLACEMENT_FEATURE`] and
/// [`FILE_MIN_ISR_FEATURE`].
pub(crate) const LEVELS_RESOURCE: &str = "-4";
/// Holds the phase and the source of a cluster restore.
pub(crate) const RESTORE_RESOURCE: &str = "restore";
/// Holds the source of each topic restore, and the offsets of restored partitions.
pub(crate) const TOPIC_RESTORES_RESOURCE: &str = "restore.topics";
/// Exists if the groups are placed in `__consumer_offsets` as by release 0.1.0.
pub const PLACEMENT_RESOURCE: &str = "restore.placement";
/// Holds the warning of a cluster restore.
pub(crate) const RESTORE_WARNING_RESOURCE: &str = "restore.warning";
/// Holds the metadata offsets of recent changes to the durability of topics.
pub(crate) const DURABILITY_RESOURCE: &str = "-9";
/// The names under which the restore resources are created. Kafka's controller exits on a broker
/// resource whose name is not an integer.
const NUMERIC_NAMES: [(&str, &str); 4] = [
    (RESTORE_RESOURCE, "-5"),
    (TOPIC_RESTORES_RESOURCE, "-6"),
    (PLACEMENT_RESOURCE, "-7"),
    (RESTORE_WARNING_RESOURCE, "-8"),
];
/// The negated id of the first resource that holds a [`StoredEntry`].
const FIRST_SHARD: u64 = 1_000;
/// Entries are spread over this many resources.
const SHARDS: u64 = 4_096;

/// A kind of entry in the reserved broker resources.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoredEntry {
    /// A tenant's definition, by tenant name.
    Tenant,
    /// A user's owner, by user name.
    UserOwner,
    /// A user's console sign-outs, by an opaque id of the user.
    SignOuts,
    /// A user's revocation, by user name.
    Revocation,
    /// A user's block, by user name.
    Block,
    /// State of cluster links.
    Link(LinkEntry),
}

/// A kind of [`StoredEntry::Link`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkEntry {
    /// A link, by name.
    Link,
    /// A linked topic, by id.
    Topic,
    /// Some cut-over points, by topic id and sequence number.
    Cutovers,
    /// The lowest producer id to assign. Has no name.
    ProducerIdFloor,
}

impl StoredEntry {
    /// The kind and name of the entry that `record` changes, if any.
    #[must_use]
    pub fn of(record: &ConfigRecord) -> Option<(Self, &str)> {
        if record.resource_type != BROKER_RESOURCE || !record.resource_name.starts_with('-') {
            return None;
        }
        let links =
            [LinkEntry::Link, LinkEntry::Topic, LinkEntry::Cutovers, LinkEntry::ProducerIdFloor];
        [Self::Tenant, Self::UserOwner, Self::SignOuts, Self::Revocation, Self::Block]
            .into_iter()
            .chain(links.map(Self::Link))
            .find_map(|kind| Some((kind, record.name.strip_prefix(kind.prefix())?)))
    }

    pub(crate) fn record(self, name: &str, value: Option<String>) -> MetadataRecord {
        let resource = format!("-{}", FIRST_SHARD + digest(name.as_bytes()) % SHARDS);
        record(&resource, &format!("{}{name}", self.prefix()), value)
    }

    fn prefix(self) -> &'static str {
        match self {
            Self::Tenant => "barnabas.tenant.",
            Self::UserOwner => "barnabas.owner.",
            Self::SignOuts => "barnabas.signouts.",
            Self::Revocation => "barnabas.revocation.",
            Self::Block => "barnabas.block.",
            Self::Link(LinkEntry::Link) => "barnabas.link.state.",
            Self::Link(LinkEntry::Topic) => "barnabas.link.topic.",
            Self::Link(LinkEntry::Cutovers) => "barnabas.link.cutovers.",
            Self::Link(LinkEntry::ProducerIdFloor) => "barnabas.link.producer.id.floor",
        }
    }
}

/// The software that registered a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeSoftware {
    /// Barnabas 0.4.0 or later.
    Barnabas,
    /// Barnabas 0.1.0 to 0.3.0.
    EarlyBarnabas,
    /// Apache Kafka.
    Kafka,
    /// The registration lists no `metadata.version`.
    Unknown,
}

impl NodeSoftware {
    /// Recognizes the software by the feature names of its registration, in order. Kafka's list is
    /// in hash order, and so starts differently from that of Barnabas.
    #[must_use]
    pub fn of<'a>(mut features: impl Iterator<Item = &'a String> + Clone) -> Self {
        if features.clone().any(|name| name == FORMAT_FEATURE) {
            Self::Barnabas
        } else if features.clone().take(2).eq([METADATA_VERSION, KRAFT_VERSION]) {
            Self::EarlyBarnabas
        } else if features.any(|name| name == METADATA_VERSION) {
            Self::Kafka
        } else {
            Self::Unknown
        }
    }
}

/// Whether a restore created the partition with these epochs. Only a restore starts the leader
/// epoch above the partition epoch. Nothing else may raise the former by more than the latter.
#[must_use]
pub fn is_restored(leader_epoch: i32, partition_epoch: i32) -> bool {
    leader_epoch > partition_epoch
}

/// Whether a broker resource with this name holds the state of a restore.
#[must_use]
pub fn is_restore_resource(name: &str) -> bool {
    NUMERIC_NAMES.iter().any(|(text, numeric)| name == *text || name == *numeric)
}

/// Whether a broker resource is [`PLACEMENT_RESOURCE`], under either of its names.
#[must_use]
pub fn is_placement_resource(name: &str) -> bool {
    name == PLACEMENT_RESOURCE || numeric_name(PLACEMENT_RESOURCE) == Some(name)
}

pub(crate) fn numeric_name(resource: &str) -> Option<&'static str> {
    NUMERIC_NAMES.into_iter().find_map(|(text, numeric)| (text == resource).then_some(numeric))
}

/// The record that sets or deletes a config of a reserved broker resource.
pub(crate) fn record(resource: &str, name: &str, value: Option<String>) -> MetadataRecord {
    MetadataRecord::Config(ConfigRecord {
        resource_type: BROKER_RESOURCE,
        resource_name: resource.to_owned(),
        name: name.to_owned(),
        value,
    })
}

/// 64-bit FNV-1a.
pub(crate) fn digest(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
    })
}
