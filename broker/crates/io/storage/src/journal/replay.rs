//! Writes the records of earlier processes' journals back into their segments.

use std::collections::{BTreeMap, BTreeSet};
use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::block::{Block, Bounds, Extent};
use super::files::{BOUNDS_SEQUENCE, INCOMPLETE, JournalFiles, generation_of};
use crate::directory::TopicPartition;
use crate::disk::{DIRECT_ALIGNMENT, Disk, DiskError, DiskFile, OpenMode, read_full};
use crate::file_names::{Stage, Suffix, file_name, parse_file_name};
use crate::marker::{FoundMarker, Marker};

/// The journals that were found in a log directory, and what they say about its logs.
#[derive(Debug)]
pub struct Replayed {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    generations: BTreeSet<u64>,
    files: Vec<Arc<dyn DiskFile>>,
    logs: BTreeMap<TopicPartition, Vec<JournaledLog>>,
    is_complete: bool,
}

/// The entries with one marker.
#[derive(Debug)]
struct JournaledLog {
    bounds: Bounds,
    /// Records that are not replayed yet, in the order of their appends.
    pending: Vec<Records>,
}

#[derive(Clone, Copy, Debug)]
struct Records {
    extent: Extent,
    /// The index in [`Replayed::files`].
    file: usize,
    position: u64,
}

/// The place of a valid block.
#[derive(Clone, Copy, Debug)]
struct Location {
    file: usize,
    position: u64,
    size: u64,
}

impl Replayed {
    /// Reads the journals among the directory's `names`. Nothing is replayed yet.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn read<'a>(
        disk: Arc<dyn Disk>,
        dir: &Path,
        names: impl Iterator<Item = &'a str>,
    ) -> Result<Self, DiskError> {
        let mut journals: BTreeMap<u64, Vec<&str>> = BTreeMap::new();
        for name in names {
            if let Some(generation) = generation_of(name) {
                journals.entry(generation).or_default().push(name);
            }
        }
        let mut replayed = Self {
            disk,
            dir: dir.to_path_buf(),
            generations: journals.keys().copied().collect(),
            files: Vec::new(),
            logs: BTreeMap::new(),
            is_complete: true,
        };
        for (generation, names) in journals {
            replayed.read_generation(generation, &names)?;
        }
        for log in replayed.logs.values_mut().flatten() {
            // The order of the generations is unknown.
            log.pending.sort_by_key(|it| (it.extent.segment, it.extent.position));
        }
        Ok(replayed)
    }

    /// The partitions that have entries.
    pub fn partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.logs.keys()
    }

    /// Whether there are no journal files.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.generations.is_empty()
    }

    /// False if acknowledged records may be missing without any log showing it: a block is damaged,
    /// or other software has opened a log before its entries were replayed.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// Declares that the durable ends of these logs are unknown. Each then counts among
    /// [`Replayed::partitions`], so that its end is stored before the verdict is removed.
    pub fn set_incomplete(&mut self, logs: impl Iterator<Item = TopicPartition>) {
        for partition in logs {
            self.logs.entry(partition).or_default();
            self.is_complete = false;
        }
        if !self.is_complete && self.is_empty() {
            // Names the file of the verdict.
            self.generations.insert(0);
        }
    }

    /// Makes an incomplete replay known to later processes. Call it before any log is opened, which
    /// replaces a missing marker and so removes the evidence.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn store_verdict(&self) -> Result<(), DiskError> {
        let Some(generation) = self.generations.last().filter(|_| !self.is_complete) else {
            return Ok(());
        };
        let files = JournalFiles::new(Arc::clone(&self.disk), &self.dir, *generation);
        self.disk.open(&files.path(INCOMPLETE), OpenMode::Create)?;
        self.disk.sync_dir(&self.dir)
    }

    /// Replays a partition's entries unless that is done, and returns its bounds. `synced` is its
    /// checkpointed recovery point. Unless `must_sync`, the caller syncs the volume.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. The call can be repeated.
    pub fn replay(
        &mut self,
        partition: &TopicPartition,
        synced: i64,
        must_sync: bool,
    ) -> Result<Option<Bounds>, DiskError> {
        let Some(logs) = self.logs.get_mut(partition) else { return Ok(None) };
        match &logs[..] {
            [] => return Ok(None),
            [log] if log.pending.is_empty() => return Ok(Some(log.bounds)),
            _ => {}
        }
        let dir = self.dir.join(partition.directory());
        let entries = match self.disk.scan(&dir, |name| Marker::parse(name).is_some()) {
            Err(error) if error.is_not_found() => return Ok(None),
            entries => entries?,
        };
        let found = FoundMarker::load(self.disk.as_ref(), &dir, &entries)?;
        self.is_complete &= found.is_some();
        logs.retain(|log| found.as_ref().is_some_and(|it| it.marker == log.bounds.marker));
        let Some(log) = logs.first_mut() else { return Ok(None) };
        let synced = synced.max(found.and_then(|it| it.list).map_or(0, |list| list.synced));
        let files = entries.iter().filter_map(|entry| parse_file_name(&entry.name));
        let segments = files.filter(|it| (it.stage, it.suffix) == (Stage::InUse, Suffix::Log));
        let bases: BTreeSet<i64> = segments.map(|it| it.offset).collect();
        // Compaction may have rewritten the segments before this one.
        let first = bases.range(..=synced).next_back().copied().unwrap_or(0);
        for records in log.pending.chunk_by(|a, b| a.extent.segment == b.extent.segment) {
            let base = records[0].extent.segment;
            if base >= first && bases.contains(&base) {
                let path = dir.join(file_name(base, Suffix::Log));
                let segment = self.disk.open(&path, OpenMode::Write)?;
                restore(segment.as_ref(), records, &self.files)?;
                if must_sync {
                    segment.sync()?;
                }
            }
        }
        log.pending = Vec::new();
        Ok(Some(log.bounds))
    }

    /// The highest end among the logs of this name, or 0. Needs no partition directory.
    #[must_use]
    pub fn highest_end(&self, partition: &TopicPartition) -> i64 {
        self.logs.get(partition).into_iter().flatten().map(|log| log.bounds.end).fold(0, i64::max)
    }

    /// Durably removes the journals. Every log in them must have stored its list, or be gone.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. The call can be repeated.
    pub fn remove(&mut self) -> Result<(), DiskError> {
        (self.logs, self.files) = (BTreeMap::new(), Vec::new());
        while let Some(generation) = self.generations.first() {
            JournalFiles::new(Arc::clone(&self.disk), &self.dir, *generation).remove()?;
            self.generations.pop_first();
        }
        self.disk.sync_dir(&self.dir)
    }

    fn read_generation(&mut self, generation: u64, names: &[&str]) -> Result<(), DiskError> {
        let (mut blocks, mut needed_from) = (BTreeMap::new(), BOUNDS_SEQUENCE + 1);
        self.is_complete &= !names.iter().any(|name| name.ends_with(INCOMPLETE));
        // A staged bounds file does not count before it is renamed.
        for name in names.iter().filter(|name| !name.ends_with(".tmp")) {
            let file = self.disk.open(&self.dir.join(name), OpenMode::Read)?;
            let (mut position, size) = (0, file.size()?);
            while position < size {
                let Some(block) = Block::read(file.as_ref(), position, size, generation)? else {
                    position += DIRECT_ALIGNMENT as u64;
                    continue;
                };
                needed_from = needed_from.max(block.header.needed_from);
                blocks.insert(
                    block.header.sequence,
                    Location { file: self.files.len(), position, size },
                );
                position += block.size();
            }
            self.files.push(file);
        }
        let needed = blocks.split_off(&needed_from);
        // Only the last block can be torn.
        let has_bounds =
            needed_from == BOUNDS_SEQUENCE + 1 || blocks.contains_key(&BOUNDS_SEQUENCE);
        if !has_bounds || !needed.keys().copied().eq((needed_from..).take(needed.len())) {
            let dir = self.dir.display();
            tracing::error!(%dir, "the journal is damaged: records may be lost");
            self.is_complete = false;
        }
        for at in blocks.get(&BOUNDS_SEQUENCE).into_iter().chain(needed.values()) {
            let block =
                Block::read(self.files[at.file].as_ref(), at.position, at.size, generation)?;
            self.is_complete &= block.is_some();
            block.iter().for_each(|block| self.add_entries(block, *at));
        }
        Ok(())
    }

    fn add_entries(&mut self, block: &Block, at: Location) {
        for entry in block.entries() {
            let (logs, bounds) = (self.logs.entry(entry.partition).or_default(), entry.bounds);
            let index = logs.iter().position(|log| log.bounds.marker == bounds.marker);
            let log = match index {
                Some(index) => &mut logs[index],
                None => logs.push_mut(JournaledLog { bounds, pending: Vec::new() }),
            };
            log.bounds.start = log.bounds.start.max(bounds.start);
            log.bounds.end = log.bounds.end.max(bounds.end);
            if entry.extent.len > 0 {
                let position = at.position + entry.records_at;
                log.pending.push(Records { extent: entry.extent, file: at.file, position });
            }
        }
    }
}

/// Stops at a hole, which recovery then reports as a loss.
fn restore(
    segment: &dyn DiskFile,
    records: &[Records],
    journals: &[Arc<dyn DiskFile>],
) -> Result<(), DiskError> {
    let (mut size, mut buffer) = (segment.size()?, Vec::new());
    for Records { extent, file, position } in records {
        if u64::from(extent.position) > size {
            break;
        }
        buffer.resize(extent.len as usize, 0);
        read_full(journals[*file].as_ref(), &mut buffer, *position)?;
        segment.write_at(&[IoSlice::new(&buffer)], extent.position.into())?;
        size = size.max(u64::from(extent.position) + u64::from(extent.len));
    }
    Ok(())
}
