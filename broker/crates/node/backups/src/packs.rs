//! Writes packs: of a broker's small uploads, and of the segments that leave other packs.

use std::collections::BTreeMap;

use barnabas_backup_core::{Generation, PACK_BYTES, Pack, PartEntry};
use barnabas_runtime::machine;
use barnabas_tiering::RemoteSegment;
use bytes::Bytes;

use crate::error::Result;
use crate::service::Backups;

/// The content of a partition's segments that are not stored yet, by base offset.
pub(crate) type Tails = BTreeMap<i64, Bytes>;

/// The partitions that wait for the same pack.
#[derive(Default)]
pub(crate) struct OpenPack {
    entries: Vec<(PartEntry, Tails)>,
    bytes: u64,
}

impl OpenPack {
    pub(crate) fn add(&mut self, entry: PartEntry, tails: Tails) {
        self.bytes += tails.values().map(|it| it.len() as u64).sum::<u64>();
        self.entries.push((entry, tails));
    }

    /// Whether to upload now. `is_last` means that no partition will be added.
    pub(crate) fn is_due(&self, is_last: bool) -> bool {
        self.bytes >= PACK_BYTES || (is_last && !self.entries.is_empty())
    }

    /// Returns the entries, which may then be reported.
    pub(crate) async fn upload(
        mut self,
        backups: &Backups,
        generation: u64,
    ) -> Result<Vec<PartEntry>> {
        let mut members = Vec::new();
        for (entry, tails) in &mut self.entries {
            for segment in &mut entry.log.segments {
                if let Some(content) = tails.remove(&segment.base_offset) {
                    members.push((segment, content));
                }
            }
        }
        store(backups, Pack::join(generation, machine::random(), members)).await?;
        Ok(self.entries.into_iter().map(|(entry, _)| entry).collect())
    }
}

/// Moves the segments of [`Generation::evict_packs`], and returns the damaged ones. Those stay in
/// their pack, because the read-back knows damage by key, and a user may put the object back.
pub(crate) async fn rewrite(
    backups: &Backups,
    generation: u64,
    content: &mut Generation,
) -> Result<Vec<RemoteSegment>> {
    let (mut members, mut bytes, mut damaged) = (Vec::new(), 0, Vec::new());
    for (key, segments) in content.evict_packs() {
        let old = backups.bucket.reader().find(&key).await?.map_or_default(|it| it.bytes);
        for segment in segments {
            let Some(copy) = Pack::extract(&old, segment) else {
                damaged.push(segment.clone());
                continue;
            };
            bytes += copy.len() as u64;
            members.push((segment, copy));
            if bytes >= PACK_BYTES {
                let full = std::mem::take(&mut members);
                store(backups, Pack::join(generation, machine::random(), full)).await?;
                bytes = 0;
            }
        }
    }
    store(backups, Pack::join(generation, machine::random(), members)).await?;
    Ok(damaged)
}

async fn store(backups: &Backups, pack: Option<Pack>) -> Result<()> {
    let Some(Pack { key, content }) = pack else { return Ok(()) };
    Ok(backups.bucket.upload_pack(&key, &content).await?)
}
