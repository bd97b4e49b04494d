//! Damage at rest to the logs of replicated partitions.

use std::path::{Path, PathBuf};

use barnabas_metadata_log::METADATA_DIR;
use barnabas_partitions::Replica;
use barnabas_records::{Batches, HEADER_LEN, RecordBatch};
use barnabas_storage::disk::{Disk, OpenMode, read_file};
use barnabas_storage::{ReadRequest, ScannedDir, SimDisk};

use crate::compaction;
use crate::host::Host;
use crate::random::Random;

/// Larger segments are skipped.
const SEGMENT_MAX: u64 = 16 << 20;
/// Half of the damage hits this many newest batches of a segment, which may not have been fetched.
const NEWEST: usize = 4;
/// The bytes of a header that only its neighbours can contradict: the base offset, and the low
/// bytes of the leader epoch. A compaction gap or the next epoch can hide a flip there.
const BASE_OFFSET_BYTES: usize = 8;
const LOW_EPOCH_BYTES: [usize; 2] = [14, 15];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rot {
    Records,
    Header,
    Sector,
    Truncation,
    Removal,
    /// An index has a flipped bit, or is missing.
    Index,
}

struct Segment {
    /// The name of the partition directory.
    partition: String,
    path: PathBuf,
    /// Whether it is closed and synced, so that recovery skips it.
    is_listed: bool,
}

/// Damages a segment of the host that may lose any data. Returns a description; `None` if the
/// chosen segment does not qualify.
pub fn damage(host: &Host, random: &Random) -> Option<String> {
    // Compaction leaves few segments.
    let is_changelog = |segment: &Segment| segment.partition.starts_with(compaction::TOPIC);
    let changelog = random.chance(0.3).then(|| choose(host, random, is_changelog)).flatten();
    let (segment, position, batch) = changelog.or_else(|| choose(host, random, |_| true))?;
    let rots = [Rot::Header, Rot::Sector, Rot::Truncation, Rot::Removal, Rot::Index];
    let rot =
        if segment.is_listed && random.chance(0.6) { random.pick(&rots) } else { Rot::Records };
    apply(&host.disk, rot, &segment, position, &batch, random)
}

/// Damages a batch of `hosts[index]` that two other hosts have intact, since one may lose it.
pub fn damage_copied(hosts: &[Host], index: usize, random: &Random) -> Option<String> {
    let is_plain = |segment: &Segment| segment.is_listed && is_uncompacted(segment);
    let (segment, position, batch) = choose(&hosts[index], random, is_plain)?;
    let has_copy = |host: &&Host| {
        let copies = segments(host).into_iter().filter(|it| it.partition == segment.partition);
        copies.flat_map(|copy| batches(&host.disk, &copy.path)).any(|(_, it)| it == batch)
    };
    (hosts.iter().filter(has_copy).count() > 2).then_some(())?;
    apply(&hosts[index].disk, Rot::Records, &segment, position, &batch, random)
}

/// The first file of a replica that is still damaged, whether or not the broker knows.
pub fn find_damage(disk: &SimDisk, replica: &Replica) -> Option<PathBuf> {
    let (log, offset) = (&replica.log, replica.log.local_start_offset());
    let upper = log.end_offset();
    let first = ReadRequest { offset, max_bytes: 1, upper, min_one: true, aborted: false };
    log.segments().into_iter().filter(|it| it.end_offset > offset).find_map(|segment| {
        let path = log.dir().join(format!("{:020}.log", segment.base_offset));
        let size = disk.metadata(&path).ok()?.map_or(0, |found| found.size);
        // Damage below the log start needs no repair.
        let start = (segment.base_offset < offset).then(|| log.read(&first).ok()?.range).flatten();
        let start = start.map_or(0, |range| range.position());
        (size < segment.size || disk.is_damaged(&path, start)).then_some(path)
    })
}

fn choose(
    host: &Host,
    random: &Random,
    qualifies: impl Fn(&Segment) -> bool,
) -> Option<(Segment, usize, RecordBatch)> {
    let mut segments: Vec<_> = segments(host).into_iter().filter(qualifies).collect();
    let segment =
        (!segments.is_empty()).then(|| segments.swap_remove(random.index(segments.len())))?;
    // Damage happens at rest.
    host.disk.open(&segment.path, OpenMode::Write).ok()?.sync().ok()?;
    let mut batches = batches(&host.disk, &segment.path);
    // A second flip could undo the first.
    if batches.is_empty() || host.disk.is_damaged(&segment.path, 0) {
        return None;
    }
    let from = if random.chance(0.5) { batches.len().saturating_sub(NEWEST) } else { 0 };
    let (position, batch) = batches.swap_remove(from + random.index(batches.len() - from));
    Some((segment, position, batch))
}

fn apply(
    disk: &SimDisk,
    rot: Rot,
    segment: &Segment,
    position: usize,
    batch: &RecordBatch,
    random: &Random,
) -> Option<String> {
    let (path, size) = (&segment.path, batch.header.size());
    let flip = |path: &Path, at: usize| disk.flip_bit(path, at as u64, random.pick(&[0, 2, 5, 7]));
    match rot {
        Rot::Records if size == HEADER_LEN => return None,
        Rot::Records => flip(path, position + HEADER_LEN + random.index(size - HEADER_LEN)),
        Rot::Header => {
            let from = if is_uncompacted(segment) { 0 } else { BASE_OFFSET_BYTES };
            let bytes: Vec<_> =
                (from..HEADER_LEN).filter(|at| !LOW_EPOCH_BYTES.contains(at)).collect();
            flip(path, position + random.pick(&bytes));
        }
        Rot::Sector => disk.fail_sector(path, position as u64),
        Rot::Truncation => {
            let size = position + random.pick(&[0, size / 2]);
            let file = disk.open(path, OpenMode::Write).ok()?;
            file.truncate(size as u64).and_then(|()| file.sync()).ok()?;
        }
        Rot::Removal => disk.remove_file(path).ok()?,
        Rot::Index => {
            let index = path.with_extension(random.pick(&["index", "timeindex", "txnindex"]));
            let size = disk.metadata(&index).ok()?.filter(|found| found.size > 0)?.size;
            if random.chance(0.3) {
                disk.remove_file(&index).ok()?;
            } else {
                flip(&index, random.index(usize::try_from(size).ok()?));
            }
        }
    }
    Some(format!("{rot:?} of {} at {}", path.display(), batch.header.base_offset))
}

/// The intact batches of a file, with their positions.
fn batches(disk: &SimDisk, path: &Path) -> Vec<(usize, RecordBatch)> {
    let bytes = read_file(disk, path, SEGMENT_MAX).ok().flatten().unwrap_or_default();
    let placed = Batches::new(bytes.into()).map_while(Result::ok).scan(0, |position, batch| {
        Some((std::mem::replace(position, *position + batch.header.size()), batch))
    });
    placed.filter(|(_, batch)| batch.verify().is_ok()).collect()
}

fn is_uncompacted(segment: &Segment) -> bool {
    ["topic", "transfers"].iter().any(|prefix| segment.partition.starts_with(prefix))
}

/// The segments of the clients' main topics and the internal ones.
fn segments(host: &Host) -> Vec<Segment> {
    let (disk, mut found) = (&host.disk, Vec::new());
    let topics = ["topic", "transfers", "__", compaction::TOPIC];
    for data in host.layout().log_dirs.iter().map(Path::new) {
        for partition in disk.list(data).unwrap_or_default().into_iter().map(|it| it.name) {
            let is_current =
                partition.rsplit('-').next().is_some_and(|it| it.parse::<i32>().is_ok());
            let is_chosen = topics.iter().any(|topic| partition.starts_with(topic));
            if !is_current || !is_chosen || partition == METADATA_DIR {
                continue;
            }
            let dir = data.join(&partition);
            let synced = ScannedDir::list(disk, &dir, None).map_or(0, |it| it.synced_offset());
            for file in disk.list(&dir).unwrap_or_default().iter().filter(|it| it.metadata.size > 0)
            {
                let base = file.name.strip_suffix(".log").and_then(|it| it.parse::<i64>().ok());
                let (partition, path) = (partition.clone(), dir.join(&file.name));
                found.extend(base.map(|base| Segment {
                    partition,
                    path,
                    is_listed: base < synced,
                }));
            }
        }
    }
    found
}
