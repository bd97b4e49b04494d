//! Object keys, relative to the bucket's prefix.
//!
//! ```text
//! cluster.json
//! CLUSTER/partitions/TOPICID/PARTITION/manifest.json
//! CLUSTER/data/TOPICID/PARTITION/BASEOFFSET-COMMITTER-NONCE.{log,index,page}
//! CLUSTER/deleted/TOPICID
//! CLUSTER/backups/…
//! ```

use std::fmt::{self, Display, Formatter};
use std::str::FromStr;

use barnabas_wire::Uuid;
use serde::{Deserialize, Serialize};

use crate::format::{FormatError, text};

/// The key of the [`Claim`](crate::Claim).
pub const CLAIM_KEY: &str = "cluster.json";

/// The directory of a cluster's manifests.
pub fn manifests_prefix(cluster_id: &str) -> String {
    format!("{cluster_id}/partitions/")
}

/// The directory of a cluster's backup catalog and generations.
pub fn backups_prefix(cluster_id: &str) -> String {
    format!("{cluster_id}/backups/")
}

/// The directory of the objects that a backup generation writes, except unpacked segments.
pub fn generation_prefix(cluster_id: &str, generation: u64) -> String {
    format!("{}{generation:010}/", backups_prefix(cluster_id))
}

/// The directory of the segments and pages of a partition, or of a topic id.
pub fn data_prefix(cluster_id: &str, owner: impl Display) -> String {
    format!("{cluster_id}/data/{owner}/")
}

/// The directory of a cluster's deletion markers.
pub fn deletions_prefix(cluster_id: &str) -> String {
    format!("{cluster_id}/deleted/")
}

/// The key of the empty object that records the deletion of a topic.
pub fn deletion_key(cluster_id: &str, topic_id: Uuid) -> String {
    format!("{}{topic_id}", deletions_prefix(cluster_id))
}

/// The inverse of [`deletion_key`].
pub fn deleted_topic(cluster_id: &str, key: &str) -> Option<Uuid> {
    let id = key.strip_prefix(&deletions_prefix(cluster_id))?.parse().ok()?;
    (deletion_key(cluster_id, id) == key).then_some(id)
}

/// A partition. Unlike its name, a topic's id is never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PartitionId {
    /// The topic.
    #[serde(with = "text")]
    pub topic_id: Uuid,
    /// The index within the topic.
    pub partition: i32,
}

impl PartitionId {
    /// The key of the partition's manifest.
    pub fn manifest_key(self, cluster_id: &str) -> String {
        format!("{}{self}/manifest.json", manifests_prefix(cluster_id))
    }

    /// The inverse of [`manifest_key`](Self::manifest_key).
    pub fn from_manifest_key(cluster_id: &str, key: &str) -> Option<Self> {
        let rest = key.strip_prefix(&manifests_prefix(cluster_id))?;
        let id = Self::parse(rest.strip_suffix("/manifest.json")?)?;
        (id.manifest_key(cluster_id) == key).then_some(id)
    }

    fn parse(path: &str) -> Option<Self> {
        let (topic_id, partition) = path.split_once('/')?;
        Some(Self { topic_id: topic_id.parse().ok()?, partition: partition.parse().ok()? })
    }
}

impl Display for PartitionId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.topic_id, self.partition)
    }
}

/// The only write that may add the first reference to an object. An object that is unreferenced
/// after that write is an orphan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Committer {
    /// This revision of the manifest of the object's partition.
    Revision(u64),
    /// This backup generation.
    Generation(u64),
}

/// The content of an immutable object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ObjectKind {
    /// The record batches of a segment.
    Log,
    /// The indexes and producer state of a segment.
    Index,
    /// Older entries of a manifest.
    Page,
}

impl ObjectKind {
    fn extension(self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::Index => "index",
            Self::Page => "page",
        }
    }
}

/// Identifies a segment or a manifest page. The text form is its key without the extension.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ObjectId {
    /// The cluster that wrote the object. Another cluster's objects are in the restore source.
    pub cluster_id: String,
    /// The partition that wrote the object. A restored topic references another topic's objects.
    pub partition: PartitionId,
    /// The first offset.
    pub base_offset: i64,
    /// The write that may commit the object.
    pub committer: Committer,
    /// A random number, so that no upload overwrites another.
    pub nonce: u64,
}

impl ObjectId {
    /// The key of one of the objects with this id.
    pub fn key(&self, kind: ObjectKind) -> String {
        format!("{self}.{}", kind.extension())
    }

    /// The inverse of [`key`](Self::key). Returns `None` for a key that Barnabas did not write.
    pub fn from_key(key: &str) -> Option<(Self, ObjectKind)> {
        let (stem, extension) = key.rsplit_once('.')?;
        let kinds = [ObjectKind::Log, ObjectKind::Index, ObjectKind::Page];
        let kind = kinds.into_iter().find(|kind| kind.extension() == extension)?;
        Some((Self::parse(stem)?, kind))
    }

    fn parse(stem: &str) -> Option<Self> {
        let (cluster_id, rest) = stem.split_once('/')?;
        let (partition, name) = rest.strip_prefix("data/")?.rsplit_once('/')?;
        let (base_offset, rest) = name.split_once('-')?;
        let (committer, nonce) = rest.split_once('-')?;
        let committer = match committer.split_at_checked(1)? {
            ("r", number) => Committer::Revision(number.parse().ok()?),
            ("g", number) => Committer::Generation(number.parse().ok()?),
            _ => return None,
        };
        let id = Self {
            cluster_id: cluster_id.to_owned(),
            partition: PartitionId::parse(partition)?,
            base_offset: base_offset.parse().ok()?,
            committer,
            nonce: u64::from_str_radix(nonce, 16).ok()?,
        };
        (is_valid_cluster_id(cluster_id) && id.to_string() == stem).then_some(id)
    }
}

impl Display for ObjectId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { cluster_id, partition, base_offset, committer, nonce } = self;
        let (letter, number) = match committer {
            Committer::Revision(number) => ('r', number),
            Committer::Generation(number) => ('g', number),
        };
        write!(f, "{cluster_id}/data/{partition}/{base_offset:020}-{letter}{number}-{nonce:016x}")
    }
}

impl FromStr for ObjectId {
    type Err = FormatError;

    fn from_str(stem: &str) -> Result<Self, FormatError> {
        Self::parse(stem).ok_or_else(|| FormatError::Corrupt(format!("invalid object id {stem}")))
    }
}

/// Whether a cluster id can be a component of a key. Kafka accepts any string as a cluster id.
pub fn is_valid_cluster_id(cluster_id: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_=".contains(&byte);
    !cluster_id.is_empty() && cluster_id.bytes().all(is_allowed)
}
