//! The initial voters and bootstrap servers of the controller quorum.
//!
//! The quorum is bootstrapped once, with precomputed directory IDs: each controller writes the same
//! voter list to its empty volume. The list is then cleared, so a controller that lost its volume
//! joins as a new voter. Otherwise it would vote under its old identity without its metadata.

use barnabas_crds::cluster::Layout;
use barnabas_wire::Uuid;
use barnabas_wire::api::add_raft_voter::Listener;

use super::{CONTROLLER_PORT, headless_service};
use crate::cluster::spec::Pool;
use crate::cluster::target::Target;

/// Controllers of each pool that are bootstrap servers even if they do not vote.
const BOOTSTRAP_PER_POOL: i32 = 5;

/// Returns `controller.quorum.bootstrap.servers`.
pub(super) fn bootstrap_servers(target: &Target) -> String {
    let is_listed = |id: i32, pool: &Pool| {
        id < pool.first_node_id + BOOTSTRAP_PER_POOL || target.known_voters.contains(&id)
    };
    let servers = controllers(target, is_listed).into_iter().map(|(_, address)| address);
    servers.collect::<Vec<_>>().join(",")
}

/// Returns the value of `--initial-controllers`, which is empty once the quorum has formed.
pub(super) fn initial_controllers(target: &Target) -> String {
    // A new quorum would make recovered brokers delete the partitions that it does not know.
    if target.quorum_formed || target.requested_id.is_some() {
        return String::new();
    }
    let voter =
        |(id, address): (i32, String)| format!("{id}@{address}:{}", directory_id(&target.id, id));
    let voters = controllers(target, |id, _| target.voters.contains(&id));
    voters.into_iter().map(voter).collect::<Vec<_>>().join(",")
}

/// Returns `controller.quorum.voters` as Strimzi sets it.
pub(crate) fn static_voters(target: &Target) -> String {
    let voters = controllers(target, |_, _| true).into_iter();
    voters.map(|(id, address)| format!("{id}@{address}")).collect::<Vec<_>>().join(",")
}

/// Returns the endpoint of a voter with this DNS name.
pub(crate) fn voter_listener(layout: Layout, host: &str) -> Listener {
    let port = u16::try_from(CONTROLLER_PORT).unwrap_or_default();
    Listener { name: layout.internal_listeners()[0].to_owned(), host: host.to_owned(), port }
}

fn controllers(target: &Target, filter: impl Fn(i32, &Pool) -> bool) -> Vec<(i32, String)> {
    let controllers = target.nodes().filter(|(id, pool)| pool.controller && filter(*id, pool));
    controllers
        .map(|(id, pool)| {
            (id, format!("{}:{CONTROLLER_PORT}", headless_service::host(target, &pool.pod(id))))
        })
        .collect()
}

/// Derives a controller's initial directory ID from the cluster and node IDs.
fn directory_id(cluster_id: &str, node_id: i32) -> Uuid {
    let half = |part: &str| hash(&format!("{cluster_id}/{node_id}/{part}")).to_be_bytes();
    let mut bytes = [0; 16];
    bytes[..8].copy_from_slice(&half("high"));
    bytes[8..].copy_from_slice(&half("low"));
    // Format as a version 4 UUID, which avoids Kafka's reserved IDs.
    bytes[6] = (bytes[6] & 0x0f) | 0x40;
    bytes[8] = (bytes[8] & 0x3f) | 0x80;
    Uuid(bytes)
}

/// FNV-1a with the `MurmurHash3` finalizer, which spreads the last characters over all bits.
fn hash(text: &str) -> u64 {
    let mut hash = crate::fingerprint::fnv(text);
    hash = (hash ^ (hash >> 33)).wrapping_mul(0xff51_afd7_ed55_8ccd);
    hash = (hash ^ (hash >> 33)).wrapping_mul(0xc4ce_b9fe_1a85_ec53);
    hash ^ (hash >> 33)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::super::fixtures::{ID, dedicated_controller_cluster, three_node_cluster};
    use super::*;

    #[test]
    fn directory_ids_are_stable_and_differ() {
        // This value is persisted and must never change.
        assert_eq!(directory_id(ID, 0).to_string(), "shIwXHXvQeyz5DWbqF2G8w");
        let ids: BTreeSet<String> =
            (0..100).map(|node| directory_id(ID, node).to_string()).collect();
        assert_eq!(ids.len(), 100);
        assert_ne!(directory_id("another", 0), directory_id(ID, 0));
    }

    #[test]
    fn initial_voters_are_exactly_the_controllers() {
        let voters = initial_controllers(&dedicated_controller_cluster());
        let ids: Vec<&str> = voters.split(',').filter_map(|v| Some(v.split_once('@')?.0)).collect();
        assert_eq!(ids, ["0", "1", "2"]);
        let first = "0@events-control-0.events-brokers.kafka.svc:9090:";
        assert!(voters.starts_with(first), "{voters}");
        let servers = bootstrap_servers(&three_node_cluster());
        assert!(
            servers.starts_with("events-brokers-0.events-brokers.kafka.svc:9090,"),
            "{servers}"
        );
    }

    #[test]
    fn forms_quorum_once() {
        let mut target = three_node_cluster();
        target.quorum_formed = true;
        assert_eq!(initial_controllers(&target), "");
    }
}
