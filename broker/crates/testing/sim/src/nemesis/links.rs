//! Network faults.

use std::time::Duration;

use tokio::time::Instant;

use crate::client;
use crate::cluster::Cluster;
use crate::network::{Apis, Effect, Rule};
use crate::random::Random;
use crate::scenario::Traffic;

/// Cuts most links of a host, in one direction or both.
pub(super) fn partition(cluster: &Cluster, target: usize, random: &Random) {
    let network = &cluster.world().network;
    let both = random.chance(0.6);
    for (index, other) in cluster.hosts.iter().enumerate() {
        let (a, b) = (cluster.hosts[target].address, other.address);
        if index != target && random.chance(0.8) {
            network.cut(a, b);
            if both {
                network.cut(b, a);
            }
        }
    }
    cluster.hosts[target].event(&format!("is cut off, both: {both}"));
}

/// Cuts, slows or resets most links between two clusters, in the network of the first.
pub(super) fn separate(cluster: &Cluster, other: &Cluster, random: &Random) {
    let network = &cluster.world().network;
    cluster.world().trace.event(|| "the network between the clusters fails".to_owned());
    for a in cluster.hosts.iter().map(|host| host.address) {
        for b in other.hosts.iter().map(|host| host.address) {
            match random.index(5) {
                0 => network.cut(a, b),
                1 => network.cut(b, a),
                2 => network.delay(a, b, 50..800),
                3 => network.reset_between(a, b),
                _ => {}
            }
        }
    }
}

/// Raises the latency of half of the links.
pub(super) fn delay(cluster: &Cluster, random: &Random) {
    let max = random.within(10..800);
    let min = random.pick(&[0, 0, max - 5]);
    for a in &cluster.hosts {
        for b in &cluster.hosts {
            if random.chance(0.5) {
                cluster.world().network.delay(a.address, b.address, min..max);
            }
        }
    }
}

/// Breaks half of the connections of a host.
pub(super) fn reset(cluster: &Cluster, target: usize, random: &Random) {
    let hosts = cluster.hosts.iter().map(|host| host.address);
    for other in client::addresses().into_iter().chain(hosts) {
        if random.chance(0.5) {
            cluster.world().network.reset_between(cluster.hosts[target].address, other);
        }
    }
}

/// Randomly delays messages and resets connections, for one host or all hosts.
pub(super) fn flaky(cluster: &Cluster, target: usize, duration: Duration, random: &Random) {
    let late = random.pick(&[0.02, 0.1, 0.3]);
    let delay_ms = 50..random.pick(&[1_000, 2_000, 8_000]);
    let effect = Effect::Flaky { late, delay_ms, reset: random.pick(&[0.0, late]) };
    let target = random.chance(0.5).then_some(target);
    shape(cluster, target, Apis::half(random), effect, duration);
}

/// Randomly delays WriteTxnMarkers requests and responses between all brokers.
pub(super) fn delay_markers(cluster: &Cluster, duration: Duration, random: &Random) {
    let effect = Effect::Flaky { late: random.pick(&[0.1, 0.3]), delay_ms: 500..6_000, reset: 0.0 };
    shape(cluster, None, Apis::MARKERS, effect, duration);
}

/// Makes one kind of traffic of all nodes flaky.
pub(super) fn flaky_traffic(
    cluster: &Cluster,
    traffic: Traffic,
    duration: Duration,
    random: &Random,
) {
    // Most delays are shorter than the timeouts of these requests, so late responses are read.
    let (apis, late, delay_ms, reset) = match traffic {
        Traffic::Metadata => (Apis::METADATA_FETCHES, 0.3, 100..1_500, random.pick(&[0.2, 0.4])),
        Traffic::Brokers => (Apis::BROKERS, random.pick(&[0.01, 0.05]), 100..6_000, 0.01),
    };
    shape(cluster, None, apis, Effect::Flaky { late, delay_ms, reset }, duration);
}

/// Limits the bandwidth of all responses to a host.
pub(super) fn narrow(cluster: &Cluster, target: usize, duration: Duration, random: &Random) {
    let effect = Effect::Narrow(random.pick(&[1_000, 5_000, 50_000]));
    shape(cluster, Some(target), Apis::ALL, effect, duration);
}

/// Limits the bandwidth of the responses that a host gets from brokers.
pub(super) fn slow_replication(cluster: &Cluster, target: usize, duration: Duration) {
    shape(cluster, Some(target), Apis::BROKERS, Effect::Narrow(2_000), duration);
}

/// Withholds the metadata log from a host, while its heartbeats and all other requests pass.
pub(super) fn withhold_metadata(cluster: &Cluster, target: usize, duration: Duration) {
    shape(cluster, Some(target), Apis::METADATA_FETCHES, Effect::Stalled, duration);
}

/// Applies an effect to the requests of one host, or of all.
pub(super) fn shape(
    cluster: &Cluster,
    target: Option<usize>,
    apis: Apis,
    effect: Effect,
    duration: Duration,
) {
    let sender = target.map(|target| cluster.hosts[target].address);
    let world = cluster.world();
    world.trace.event(|| format!("requests of {sender:?}: {effect:?} for {duration:?}, {apis:x?}"));
    world.network.shape(Rule { sender, apis, effect, until: Instant::now() + duration });
}
