//! The `quorum-state` file, a controller's persisted election state.

use std::path::Path;

use barnabas_metadata_log::state;
use barnabas_quorum::{ElectionState, Epoch, NodeId, ReplicaKey};
use barnabas_storage::{Disk, SimDisk};
use barnabas_wire::{Source, Uuid};

use crate::files::write;
use crate::memory::bounded;

const DIR: &str = "/data";
const MEMORY_PER_BYTE: usize = 16;
const MEMORY_SLACK: usize = 64 << 10;

/// Parses the file. Accepted state must round-trip.
pub fn run(data: &[u8]) {
    let (disk, dir) = (SimDisk::new(1), Path::new(DIR));
    if disk.create_dir(dir).is_err() || write(&disk, &dir.join("quorum-state"), data).is_err() {
        return;
    }
    let limit = MEMORY_SLACK + data.len() * MEMORY_PER_BYTE;
    let Ok(election) = bounded(limit, || state::load(&disk, dir)) else { return };
    assert!(state::store(&disk, dir, &election, 1, std::iter::empty()).is_ok());
    assert_eq!(state::load(&disk, dir).ok(), Some(election));
}

/// Generates a valid file for a static or dynamic quorum.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let kraft_version = source.below(2) as i16;
    let directory = (kraft_version == 1).then_some(Uuid([7; 16]));
    let node = |source: &mut Source| NodeId(source.below(5) as i32);
    let election = ElectionState {
        epoch: Epoch(source.below(1 << 20) as i32),
        leader: source.chance(2).then(|| node(source)),
        voted: source.chance(2).then(|| ReplicaKey { id: node(source), directory }),
    };
    let (disk, dir) = (SimDisk::new(1), Path::new(DIR));
    let voters = (0..3).map(NodeId);
    let written = disk.create_dir(dir).is_ok()
        && state::store(&disk, dir, &election, kraft_version, voters).is_ok();
    let content = barnabas_storage::disk::read_file(&disk, &dir.join("quorum-state"), 1 << 20);
    content.ok().flatten().filter(|_| written).unwrap_or_default()
}
