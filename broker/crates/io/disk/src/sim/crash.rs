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
    let mut next = Tree { next_inode: tree.next_inode, ..Tree::default() };
    if kind == CrashKind::Kill {
        // Unsynced changes stay unsynced, so a later power loss can still lose them.
        next.live.clone_from(&tree.live);
        next.durable.clone_from(&tree.durable);
        next.pending.clone_from(&tree.pending);
        next.inodes = tree.reachable().map(|id| (id, tree.inode(id).clone())).collect();
        return next;
    }
    let mut names = tree.durable.clone();
    let durable_count = random.up_to(tree.pending.len() as u64);
    for change in tree.pending.iter().take(usize::try_from(durable_count).unwrap_or(usize::MAX)) {
        apply(&mut names, change);
    }
    for node in names.values() {
        let Node::File(id) = node else { continue };
        next.inodes.insert(*id, tree.inode(*id).after_power_loss(random));
    }
    next.live.clone_from(&names);
    next.durable = names;
    next
}
