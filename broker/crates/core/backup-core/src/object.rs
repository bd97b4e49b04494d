//! The keys and checksums of the objects that describe backups.

use barnabas_tiering::FormatError;
use barnabas_tiering::layout::{backups_prefix, generation_prefix};
use crc_fast::CrcAlgorithm;
use serde::{Deserialize, Serialize};

use crate::error::corrupt;

/// The version of catalogs and topic lists with packs, layers and partial generations.
pub const V2: u32 = 2;

/// A reference to an immutable object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectRef {
    /// The key, relative to the bucket's prefix.
    pub key: String,
    /// The size.
    pub bytes: u64,
    /// The CRC-32C of the content.
    pub crc: u64,
}

impl ObjectRef {
    /// Describes `content`, stored under `key`.
    pub fn new(key: String, content: &[u8]) -> Self {
        let crc = crc_fast::checksum(CrcAlgorithm::Crc32Iscsi, content);
        Self { key, bytes: content.len() as u64, crc }
    }

    /// Checks that `content` is what was written.
    pub fn check(&self, content: &[u8]) -> Result<(), FormatError> {
        let is_intact = Self::new(self.key.clone(), content) == *self;
        if is_intact { Ok(()) } else { Err(corrupt("checksum mismatch")) }
    }
}

/// The key of a cluster's [`Catalog`](crate::Catalog).
pub fn catalog_key(cluster_id: &str) -> String {
    format!("{}catalog.json", backups_prefix(cluster_id))
}

/// The generation whose directory contains `key`.
pub fn generation_of(cluster_id: &str, key: &str) -> Option<u64> {
    let (number, _) = key.strip_prefix(&backups_prefix(cluster_id))?.split_once('/')?;
    number.parse().ok().filter(|number| key.starts_with(&generation_prefix(cluster_id, *number)))
}
