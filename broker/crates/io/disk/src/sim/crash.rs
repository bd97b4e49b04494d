//! Computes the disk state after a crash.

use super::random::Random;
use super::tree::{Node, Tree, apply};

/// The kind of a simulated crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CrashKind {
    /// The process was killed. The page cache survives.
    Kill,
    /// The machine lost power. Unsynced changes may be fully or partly lost.
    Power,
}

pub(super) fn survivors(tree: &Tree, kind: CrashKind, random: &mut Random) -> Tree {
    let names = match kind {
        CrashKind::Kill => tree.live.clone(),
        CrashKind::Power => {
            let mut names = tree.durable.clone();
            let durable_count = random.up_to(tree.pending.len() as u64);
            let durable_count = usize::try_from(durable_count).unwrap_or(usize::MAX);
            for change in tree.pending.iter().take(durable_count) {
                apply(&mut names, change);
            }
            names
        }
    };
    let mut next = Tree { next_inode: tree.next_inode, ..Tree::default() };
    for node in names.values() {
        let Node::File(id) = node else { continue };
        let inode = match kind {
            CrashKind::Kill => tree.inode(*id).after_kill(),
            CrashKind::Power => tree.inode(*id).after_power_loss(random),
        };
        next.inodes.insert(*id, inode);
    }
    next.live.clone_from(&names);
    next.durable = names;
    next
}
