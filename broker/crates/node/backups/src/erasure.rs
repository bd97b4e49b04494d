//! Erases the deleted records in packs that stay because of a damaged segment.
//!
//! Moving that segment would make its damage permanent: a user can only put back the original key.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use barnabas_backup_core::{Catalog, Pack, ReadBack};
use barnabas_backup_store::BackupReader;
use barnabas_objects::{Bucket, Condition};
use barnabas_tiering::RemoteSegment;

use crate::error::Result;

/// What one scan of the sweeper found.
pub(crate) struct Scanned<'a> {
    pub catalog: &'a Catalog,
    /// The keys of the packs that a topic list should have left.
    pub packs: BTreeSet<String>,
    /// Monotonic time.
    pub now_ms: i64,
    pub grace_ms: i64,
}

/// The erasures that wait for the grace period, as orphans do. Losing them only delays them.
#[derive(Default)]
pub(crate) struct Erasures(BTreeMap<String, Mark>);

#[derive(Clone, Copy)]
struct Mark {
    /// Of the erased content. Two equal results show that no read was corrupt.
    hash: u64,
    since_ms: i64,
    /// The last generation that may have seen the unreferenced segments.
    generation: u64,
}

impl Erasures {
    /// Overwrites the bytes that no topic list has referenced for the grace period.
    pub(crate) async fn apply(
        &mut self,
        store: &Bucket,
        reader: &BackupReader,
        scanned: Scanned<'_>,
    ) -> Result<()> {
        let Scanned { catalog, packs, now_ms, grace_ms } = scanned;
        let earlier = std::mem::take(&mut self.0);
        for (key, segments) in references(reader, catalog, packs).await? {
            let Some(pack) = store.find(&key).await? else { continue };
            let Some(erased) = Pack::erase(&pack.bytes, &segments) else { continue };
            let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(&erased);
            let new = Mark { hash, since_ms: now_ms, generation: catalog.last_started };
            let is_valid = |it: &Mark| it.hash == new.hash && it.generation <= new.generation;
            let mark = earlier.get(&key).copied().filter(is_valid);
            let is_due = |it: Mark| {
                now_ms - it.since_ms >= grace_ms && it.generation <= catalog.last_ended()
            };
            if mark.is_some_and(is_due) {
                // The condition protects a pack that a user has just put back.
                store.put(&key, erased, Condition::Matches(pack.version)).await?;
                tracing::info!(key, "erased the deleted records of a damaged backup object");
            } else {
                self.0.insert(key, mark.unwrap_or(new));
            }
        }
        Ok(())
    }
}

/// The segments that any topic list references in each of the first `packs`.
async fn references(
    reader: &BackupReader,
    catalog: &Catalog,
    packs: BTreeSet<String>,
) -> Result<BTreeMap<String, Vec<RemoteSegment>>> {
    let keys = packs.into_iter().take(ReadBack::KEYS_MAX);
    let mut found: BTreeMap<_, Vec<RemoteSegment>> = keys.map(|key| (key, Vec::new())).collect();
    if found.is_empty() {
        return Ok(found);
    }
    for list in catalog.topic_lists() {
        let (content, _) = reader.topics_and_keys(list).await?;
        for segment in content.segments() {
            if let Some(known) =
                found.get_mut(&segment.log_key()).filter(|it| !it.contains(segment))
            {
                known.push(segment.clone());
            }
        }
    }
    Ok(found)
}
