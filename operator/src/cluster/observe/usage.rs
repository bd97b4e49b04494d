//! Tells the usage sampler where the brokers are and reads its last snapshot.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::KafkaCluster;

use crate::cluster::resources::HTTP_PORT;
use crate::cluster::spec::Spec;
use crate::cluster::state::ClusterState;
use crate::cluster::{Context, key_of};
use crate::k8s::pods::is_serving;
use crate::usage::{BrokerEndpoints, Targets, Usage};

/// With the pause between reconciliations, this bounds the time until a full volume is reported.
const IDLE_INTERVAL: Duration = Duration::from_secs(30);
/// A volume with `autoExpand` must not fill between two samples.
const AUTO_EXPAND_INTERVAL: Duration = Duration::from_secs(15);

/// Returns the last snapshot without waiting for any broker.
pub(crate) fn snapshot(
    context: &Context,
    cluster: &KafkaCluster,
    spec: &Spec,
    state: &ClusterState,
) -> Arc<Usage> {
    let (key, cache) = (key_of(cluster), context.admins.connections().usage());
    let brokers = state.observed.broker_addresses(spec).into_iter().filter_map(|(id, kafka)| {
        let http = SocketAddr::new(kafka.ip(), HTTP_PORT.try_into().ok()?);
        Some((id, BrokerEndpoints { kafka, http }))
    });
    let expands = spec.pools.iter().any(|pool| pool.auto_expand.is_some());
    let targets = Targets {
        brokers: brokers.collect(),
        ready_pods: state.observed.pods.values().filter(|pod| is_serving(pod)).count(),
        generation: cluster.metadata.generation,
        idle_interval: if expands { AUTO_EXPAND_INTERVAL } else { IDLE_INTERVAL },
    };
    let usage = context.io.usage(cache, &key, &context.admins.get(&key), targets);
    if state.live.iter().flat_map(|live| &live.partitions).any(|it| !it.adding.is_empty()) {
        cache.boost(&key);
    }
    usage
}
