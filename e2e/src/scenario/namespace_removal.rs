//! Namespace deletion must complete regardless of the state of its clusters, topics and users.

use barnabas_testkit::error::{Context, Result};

use crate::scenario::context::{Fixture, cluster, cluster_with, topic_manifest};
use crate::scenario::user::User;

const LISTENER: &str =
    "  - {name: users, port: 9093, tls: true, authentication: {type: scram-sha-512}}\n";
const POOL: &str = "  - {name: brokers, storage: {size: 1Gi}}\n";

/// Covers a healthy cluster, a cluster that is never Ready, and topics of a nonexistent cluster.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    for name in ["healthy", "unready", "orphaned"] {
        let gone = fixture.in_sibling(name, |inner| match name {
            "healthy" => healthy(inner),
            "unready" => unready(inner),
            _ => orphaned(inner),
        });
        gone.context(name)?;
    }
    Ok(())
}

fn healthy(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster_with("healthy", LISTENER, POOL))?;
    fixture.await_ready("kafkacluster/healthy")?;
    for (name, policy) in [("kept", "Retain"), ("gone", "Delete")] {
        let more = format!("  partitions: 1\n  deletionPolicy: {policy}\n");
        fixture.apply(&topic_manifest("healthy", name, &more))?;
        fixture.await_ready(&format!("kafkatopic/{name}"))?;
    }
    User::create(fixture, "healthy", "app", "scram-sha-512", "kept").map(|_| ())
}

fn unready(fixture: &Fixture<'_>) -> Result<()> {
    let broken = format!("{}  image: barnabas/no-such-image:0\n", cluster("unready"));
    fixture.apply(&broken)?;
    let more = "  partitions: 1\n  deletionPolicy: Delete\n";
    fixture.apply(&topic_manifest("unready", "waiting", more))
}

fn orphaned(fixture: &Fixture<'_>) -> Result<()> {
    let more = "  partitions: 1\n  deletionPolicy: Delete\n";
    fixture.apply(&topic_manifest("no-such-cluster", "orphan", more))
}
