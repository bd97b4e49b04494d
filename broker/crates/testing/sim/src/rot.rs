//! Bit rot: flips bits at rest in the records of replicated partitions.

use std::path::{Path, PathBuf};

use barnabas_records::{Batches, HEADER_LEN};
use barnabas_storage::SimDisk;
use barnabas_storage::disk::{Disk, OpenMode, read_file};

use crate::history::{FlippedBatch, Partition};
use crate::random::Random;

/// Larger segments are skipped.
const SEGMENT_MAX: u64 = 16 << 20;

/// Segments with fewer intact batches are skipped, since none may be acknowledged yet.
const BATCHES_MIN: usize = 10;
/// Half of the flips target this many newest batches.
const NEWEST: usize = 4;

/// Flips a bit in a synced batch of a topic whose name starts with `topic`. Returns `None` if there
/// is no such batch or the disk is unreadable.
pub fn flip(disk: &SimDisk, log_dirs: &[&str], random: &Random) -> Option<FlippedBatch> {
    let segments: Vec<_> = log_dirs.iter().flat_map(|dir| segments(disk, Path::new(dir))).collect();
    if segments.is_empty() {
        return None;
    }
    let (partition, path) = &segments[random.index(segments.len())];
    // Damage happens at rest.
    disk.open(path, OpenMode::Write).ok()?.sync().ok()?;
    let bytes = read_file(disk, path, SEGMENT_MAX).ok()??;
    let mut position = 0;
    let mut batches = Vec::new();
    for batch in Batches::new(bytes.into()).map_while(Result::ok) {
        let size = batch.header.size();
        // A second flip could repair a corrupt batch.
        if batch.verify().is_ok() && size > HEADER_LEN {
            batches.push((position, size, batch.header.base_offset));
        }
        position += size;
    }
    if batches.len() < BATCHES_MIN {
        return None;
    }
    // Favor new batches, which may not have been fetched yet.
    let from = if random.chance(0.5) { batches.len() - NEWEST } else { 0 };
    let (start, size, base_offset) = random.pick(&batches[from..]);
    let at = start + HEADER_LEN + random.index(size - HEADER_LEN);
    let bit = u8::try_from(random.within(0..8)).unwrap_or(0);
    disk.flip_bit(path, at as u64, bit);
    Some((partition.clone(), base_offset))
}

/// The segments of the clients' topics.
fn segments(disk: &SimDisk, data: &Path) -> Vec<(Partition, PathBuf)> {
    let mut found = Vec::new();
    for dir in disk.list(data).unwrap_or_default() {
        let Some(partition) = partition_of(&dir.name) else { continue };
        let path = data.join(&dir.name);
        for file in disk.list(&path).unwrap_or_default() {
            let path = path.join(&file.name);
            if file.name.ends_with(".log") && file.metadata.size > 0 {
                found.push((partition.clone(), path));
            }
        }
    }
    found
}

fn partition_of(name: &str) -> Option<Partition> {
    let (topic, number) = name.rsplit_once('-')?;
    let number = number.parse().ok()?;
    topic.starts_with("topic").then(|| Partition::new(topic, number))
}
