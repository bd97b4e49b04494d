//! A file's durable content and its unsynced changes.

use std::ops::Range;

use super::random::Random;
use crate::DIRECT_ALIGNMENT;

/// The atomic write unit of a device, in bytes.
const SECTOR: usize = 512;

#[derive(Clone, Debug, Default)]
pub(super) struct Inode {
    content: Vec<u8>,
    durable: Vec<u8>,
    unsynced: Vec<FileChange>,
    /// `content` has changes that are neither durable nor in `unsynced`.
    has_unwritten_pages: bool,
    /// The positions of flipped bits. Damage happens at rest, so they are never cached.
    flipped: Vec<u64>,
    /// Sectors that cannot be read until they are written again.
    unreadable: Vec<Range<u64>>,
}

#[derive(Clone, Debug)]
pub(super) enum FileChange {
    Write { position: u64, bytes: Vec<u8> },
    Resize(u64),
}

impl Inode {
    pub(super) fn size(&self) -> u64 {
        self.content.len() as u64
    }

    pub(super) fn read(&self, buffer: &mut [u8], position: u64) -> usize {
        let from = index(position).min(self.content.len());
        let len = buffer.len().min(self.content.len() - from);
        buffer[..len].copy_from_slice(&self.content[from..from + len]);
        len
    }

    pub(super) fn is_unreadable(&self, Range { start, end }: Range<u64>) -> bool {
        self.unreadable.iter().any(|sector| sector.start < end && start < sector.end)
    }

    pub(super) fn is_damaged(&self, positions: Range<u64>) -> bool {
        self.flipped.iter().any(|at| positions.contains(at)) || self.is_unreadable(positions)
    }

    pub(super) fn fail_sector(&mut self, position: u64) {
        // The kernel reads whole pages.
        let start = position - position % DIRECT_ALIGNMENT as u64;
        self.unreadable.push(start..self.size().min(start + DIRECT_ALIGNMENT as u64));
    }

    pub(super) fn growth(&self, change: &FileChange) -> u64 {
        let end = match change {
            FileChange::Write { position, bytes } => position + bytes.len() as u64,
            FileChange::Resize(_) => 0,
        };
        end.saturating_sub(self.size())
    }

    pub(super) fn apply(&mut self, change: FileChange) {
        let replaced = match &change {
            FileChange::Write { position, bytes } => *position..position + bytes.len() as u64,
            FileChange::Resize(size) => *size..u64::MAX,
        };
        self.flipped.retain(|at| !replaced.contains(at));
        self.unreadable.retain(|sector| !replaced.contains(&(sector.end - 1)));
        change.apply(&mut self.content);
        self.unsynced.push(change);
    }

    pub(super) fn sync(&mut self) {
        for change in self.unsynced.drain(..) {
            change.apply(&mut self.durable);
        }
    }

    pub(super) fn fail_writeback(&mut self) {
        self.unsynced.clear();
        self.has_unwritten_pages = true;
    }

    pub(super) fn drop_cache(&mut self) {
        if std::mem::take(&mut self.has_unwritten_pages) {
            self.content.clone_from(&self.durable);
            self.unsynced.iter().for_each(|change| change.apply(&mut self.content));
        }
    }

    pub(super) fn is_synced(&self) -> bool {
        self.unsynced.is_empty()
    }

    pub(super) fn flip(&mut self, position: u64, bit: u8) {
        let at = index(position);
        self.content[at] ^= 1 << bit;
        self.flipped.push(position);
        if let Some(byte) = self.durable.get_mut(at) {
            *byte ^= 1 << bit;
        }
    }

    /// The content after a power loss. Each unsynced change is independently kept, torn or lost.
    pub(super) fn after_power_loss(&self, random: &mut Random) -> Self {
        let mut content = self.durable.clone();
        for change in &self.unsynced {
            match random.up_to(2) {
                0 => {}
                1 => change.apply(&mut content),
                _ => change.tear(random).apply(&mut content),
            }
        }
        let (flipped, unreadable) = (self.flipped.clone(), self.unreadable.clone());
        Self { durable: content.clone(), content, flipped, unreadable, ..Self::default() }
    }
}

impl FileChange {
    fn apply(&self, content: &mut Vec<u8>) {
        match self {
            Self::Resize(size) => content.resize(index(*size), 0),
            Self::Write { position, bytes } => {
                let from = index(*position);
                let to = from + bytes.len();
                if content.len() < to {
                    content.resize(to, 0);
                }
                content[from..to].copy_from_slice(bytes);
            }
        }
    }

    /// Returns a torn write, which lacks its end or has one zeroed sector. A resize is atomic.
    pub(super) fn tear(&self, random: &mut Random) -> Self {
        match self {
            Self::Resize(size) => Self::Resize(*size),
            Self::Write { position, bytes } => {
                let mut torn = bytes.clone();
                if random.coin() || torn.len() <= SECTOR {
                    let keep = random.up_to(torn.len().saturating_sub(1) as u64);
                    torn.truncate(index(keep));
                } else {
                    let sectors = (torn.len() / SECTOR) as u64;
                    let hole = index(random.up_to(sectors - 1)) * SECTOR;
                    torn[hole..hole + SECTOR].fill(0);
                }
                Self::Write { position: *position, bytes: torn }
            }
        }
    }
}

fn index(position: u64) -> usize {
    usize::try_from(position).unwrap_or(usize::MAX)
}
