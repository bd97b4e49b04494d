//! A node of a cluster whose metadata log is not there.

use std::sync::Arc;

use barnabas_partitions::{Intervals, expire_waiters, maintain};
use barnabas_server::Node;
use tokio::task::JoinSet;

use super::Quorum;

/// A node, with the tasks that end with it.
pub(crate) struct Member {
    pub node: Arc<Node>,
    chores: JoinSet<()>,
}

impl Member {
    /// Lets a node follow the metadata. On return it has applied what there is.
    pub(crate) async fn join(node: Node, quorum: &Arc<Quorum>) -> Self {
        let member = Self::new(node);
        quorum.admit(&member.node).await;
        member
    }

    /// The same, but the last change comes later than all others.
    pub(crate) async fn join_behind(node: Node, quorum: &Arc<Quorum>) -> Self {
        let member = Self::new(node);
        quorum.admit_behind(&member.node).await;
        member
    }

    fn new(node: Node) -> Self {
        let node = Arc::new(node);
        Self { chores: chores(&node), node }
    }

    /// Whether one of its tasks has panicked: none ends by itself.
    pub(crate) fn has_panicked(&mut self) -> bool {
        self.chores.try_join_next().is_some()
    }
}

/// What a broker does by itself, replication apart.
pub(super) fn chores(node: &Arc<Node>) -> JoinSet<()> {
    let mut chores = JoinSet::new();
    for dir in node.replicas.partitions.dirs() {
        chores.spawn(maintain(
            Arc::clone(&node.replicas.partitions),
            Arc::clone(dir),
            Intervals::default(),
        ));
    }
    let waiters = Arc::clone(&node.replicas.partitions.waiters);
    chores.spawn(expire_waiters(waiters, Arc::clone(&node.clock)));
    chores.spawn(Arc::clone(&node.coordinators.groups).run_timers());
    let (transactions, image) =
        (Arc::clone(&node.coordinators.transactions), Arc::clone(&node.cluster.image));
    chores.spawn(transactions.run(move || image.load_full()));
    chores.spawn(Arc::clone(&node.coordinators.share_states).run());
    chores.spawn(Arc::clone(&node.coordinators.share_partitions).run());
    chores
}
