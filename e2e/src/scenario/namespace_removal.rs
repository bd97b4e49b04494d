//! Namespace deletion must complete regardless of the state of its clusters, topics and users.

use barnabas_testkit::error::{Context, Result};

use crate::scenario::context::{Stage, cluster, cluster_with, topic_of};
use crate::scenario::user::User;

const LISTENER: &str =
    "  - {name: users, port: 9093, tls: true, authentication: {type: scram-sha-512}}\n";
const POOL: &str = "  - {name: brokers, storage: {size: 1Gi}}\n";

/// Covers a healthy cluster, a cluster that is never Ready, and topics of a nonexistent cluster.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    for name in ["healthy", "unready", "orphaned"] {
        let gone = stage.in_another(name, |inner| match name {
            "healthy" => healthy(inner),
            "unready" => unready(inner),
            _ => orphaned(inner),
        });
        gone.context(name)?;
    }
    Ok(())
}

fn healthy(stage: &Stage<'_>) -> Result<()> {
    stage.apply(&cluster_with("healthy", LISTENER, POOL))?;
    stage.ready("kafkacluster/healthy")?;
    for (name, policy) in [("kept", "Retain"), ("gone", "Delete")] {
        let more = format!("  partitions: 1\n  deletionPolicy: {policy}\n");
        stage.apply(&topic_of("healthy", name, &more))?;
        stage.ready(&format!("kafkatopic/{name}"))?;
    }
    User::create(stage, ("healthy", "app"), "scram-sha-512", "kept").map(|_| ())
}

fn unready(stage: &Stage<'_>) -> Result<()> {
    let broken = format!("{}  image: barnabas/no-such-image:0\n", cluster("unready"));
    stage.apply(&broken)?;
    let more = "  partitions: 1\n  deletionPolicy: Delete\n";
    stage.apply(&topic_of("unready", "waiting", more))
}

fn orphaned(stage: &Stage<'_>) -> Result<()> {
    let more = "  partitions: 1\n  deletionPolicy: Delete\n";
    stage.apply(&topic_of("no-such-cluster", "orphan", more))
}
