//! Rules about changes of node pools: what has no disk yet can be corrected.
//!
//! They are about the whole resource, since the status says which nodes have disks. As long as it
//! does not, all are protected.

/// Whether nodes of the pool `o` may have disks, or have to vote.
macro_rules! holds_data {
    () => {
        "(!has(oldSelf.status) || !has(oldSelf.status.nodePools) || \
          oldSelf.status.nodePools.exists(s, s.name == o.name && \
                                             (!has(s.disks) || s.disks > 0)) || \
          ('controller' in o.roles && \
           (!has(oldSelf.status.quorumFormed) || !oldSelf.status.quorumFormed)))"
    };
}

/// Compares each pool `o` with what it is now, `n`: `$stays` or nothing holds data.
macro_rules! stays {
    ($stays:literal) => {
        concat!(
            "oldSelf.spec.nodePools.all(o, self.spec.nodePools.all(n, n.name != o.name || ",
            $stays,
            ") || !",
            holds_data!(),
            ")"
        )
    };
}

/// A pool is not removed.
pub(super) const POOL_STAYS: &str = concat!(
    "oldSelf.spec.nodePools.all(o, self.spec.nodePools.exists(n, n.name == o.name) || !",
    holds_data!(),
    ")"
);

/// A pool keeps its roles.
pub(super) const ROLES_STAY: &str =
    stays!("(o.roles.all(r, r in n.roles) && n.roles.all(r, r in o.roles))");

/// A pool keeps its node ids.
pub(super) const IDS_STAY: &str = stays!("o.firstNodeId == n.firstNodeId");

/// A pool keeps its storage class, unless a node of it still waits for a disk.
pub(super) const CLASS_STAYS: &str = "oldSelf.spec.nodePools.all(o, self.spec.nodePools.all(n, \
    n.name != o.name || (has(o.storage.class) == has(n.storage.class) && \
    (!has(o.storage.class) || o.storage.class == n.storage.class))) || \
    (has(oldSelf.status) && has(oldSelf.status.nodePools) && \
    oldSelf.status.nodePools.exists(s, s.name == o.name && has(s.disks) && \
    s.disks < size(s.nodeIds))))";
