//! Checks the guarantees in `docs/internals/cluster-changes.md#guarantees`.

use std::collections::BTreeSet;

use super::api::{
    CLAIMS, CLUSTERS, SETS, admit_pod, annotation, is_terminating, name, ordinal, ordinals, uid,
};
use super::eviction::is_ready;
use super::kafka::REPLICATED;
use super::world::World;
use crate::cluster::plan::client_hold::HOLD_TOKEN;
use crate::cluster::resources::pod::{CONFIG, HOLD_VARIABLE, SETTINGS_FINGERPRINT};
use crate::cluster::resources::{ADVERTISED, labels};
use crate::cluster::spec::Spec;
use crate::cluster::spec::scaling::quorum_size;
use crate::fake::http::{Reply, Request, failure};
use barnabas_metadata::machines::COLOCATED_BROKERS;

/// Whether a request changes the world.
pub(super) fn is_write(request: &Request) -> bool {
    !request.is_read() && request.kind != "events" && !request.is_dry_run()
}

/// Handles a request of the operator, and checks that it was safe.
pub(super) fn check_and_handle(world: &mut World, request: &Request) -> Reply {
    if request.kind == "events" && !request.is_read() {
        return Ok(request.body.clone());
    }
    if is_write(request) && world.rejected_kind == Some(&request.kind) {
        return Err(failure(403, "denied by a webhook"));
    }
    if request.method == "POST" {
        admit_pod(&request.body["spec"]).map_err(|why| failure(403, why))?;
    }
    let object = world.api.handle(request)?;
    if !is_write(request) {
        return Ok(object);
    }
    let hibernates = world.api.list(CLUSTERS).any(|it| it["spec"]["hibernate"] == true);
    if request.kind == "pods" && request.method == "DELETE" && !hibernates {
        let id = ordinal(name(&object));
        world.kafka.assert_can_stop(id);
        let set = world.api.get(SETS, name(&object).rsplit_once('-').unwrap().0);
        let is_rejected = set.is_some_and(|it| admit_pod(&it["spec"]["template"]["spec"]).is_err());
        let is_ready = object["status"]["containerStatuses"][0]["ready"] == true;
        assert!(!is_rejected || !is_ready, "rule 2: node {id} was stopped for a rejected pod");
        world.restarted.push(id);
        world.stop_terminating();
    }
    if request.kind == SETS && request.is_apply {
        for (id, (claim, _)) in &world.volumes {
            let is_left_out =
                *claim == format!("data-{}-{id}", name(&object)) && !ordinals(&object).contains(id);
            assert!(!is_left_out || !world.kafka.needs(*id), "rule 1: node {id} was forgotten");
        }
    }
    Ok(object)
}

/// What must hold after every step.
pub(super) fn assert_invariants(world: &World) {
    for (id, (claim, volume)) in &world.volumes {
        let exists =
            world.api.get(CLAIMS, claim).is_some_and(|it| uid(it) == volume && !is_terminating(it));
        assert!(exists || !world.kafka.needs(*id), "rule 1: {claim} was deleted");
    }
    for id in &world.kafka.running {
        let addresses = annotation(world.pod(*id).unwrap(), ADVERTISED);
        let service = world.api.get("services", &format!("events-{id}-external"));
        if let Some(((_, port), service)) =
            addresses.split_once("EXTERNAL://10.1.0.1:").zip(service)
        {
            let open = service["spec"]["ports"][0]["nodePort"].to_string();
            assert_eq!(open, port, "rule 2: broker {id} advertises a closed port");
            let has_endpoint = service["spec"]["publishNotReadyAddresses"] == true
                || !world.failing_sidecars.contains(id);
            assert!(has_endpoint, "rule 5: a sidecar cuts broker {id} off from its clients");
        }
    }
}

/// Checks a granted eviction. Only a node that is down by itself may be the sole voter.
pub(super) fn assert_can_evict(world: &World, id: i32) {
    let kafka = &world.kafka;
    if kafka.running.contains(&id) {
        kafka.assert_can_stop(id);
        let is_alone = kafka.brokers.is_subset(&kafka.running);
        let has_majority = kafka.leader.is_some() && kafka.voters != [id].into();
        assert!(has_majority || is_alone && kafka.leader.is_some(), "rule 5: {id} was needed");
    }
}

/// Whether brokers run, but the bootstrap Service has no endpoint.
pub(super) fn lacks_bootstrap(world: &World) -> bool {
    let mut brokers =
        world.api.list("pods").filter(|it| it["metadata"]["labels"][labels::BROKER] == "true");
    !world.failing_sidecars.is_empty() && !brokers.any(is_ready)
}

/// The token for which a running broker rejects clients.
pub(super) fn awaited_token(world: &World) -> Option<String> {
    let released = world.kafka.configs.get("").and_then(|it| it.get(HOLD_TOKEN));
    world.kafka.running.iter().find_map(|id| {
        let variables = world.pod(*id)?["spec"]["containers"][0]["env"].as_array()?;
        let variable = variables.iter().find(|it| it["name"] == HOLD_VARIABLE)?;
        variable["value"].as_str().map(str::to_owned).filter(|it| Some(it) != released)
    })
}

/// Checks that clients would notice no difference from `before`, apart from lost and added pods.
pub(super) fn assert_undisturbed(world: &World, before: &World) {
    assert_eq!(world.restarted, before.restarted, "rule 2: a node was restarted");
    // A cluster that lost all of its brokers starts with a new client hold.
    // New brokers are never held, and their count sets the default of `min.insync.replicas`.
    // Lost and added pods also change which brokers share a Kubernetes node.
    let [now, then] = [world, before].map(|it| {
        it.kafka
            .configs
            .values()
            .flatten()
            .filter(|it| !["min.insync.replicas", HOLD_TOKEN, COLOCATED_BROKERS].contains(&&**it.0))
            .collect::<Vec<_>>()
    });
    assert_eq!(now, then, "rule 2: a config or cordon changed");
    assert_eq!(world.kafka.voters, before.kafka.voters, "rule 2: the voters changed");
    let [now, then] = [world, before].map(|it| it.kafka.partitions.iter().map(|it| &it.replicas));
    assert!(now.eq(then), "rule 2: replicas moved");
    for pod in world.api.list("pods") {
        let Some(old) = before.api.get("pods", name(pod)) else { continue };
        let [now, then] = [pod, old].map(|it| {
            let container = &it["spec"]["containers"][0];
            let partitions =
                annotation(it, CONFIG).lines().find(|it| it.starts_with("num.partitions"));
            (&container["image"], &container["resources"], &it["spec"]["volumes"], partitions)
        });
        assert_eq!(now, then, "rule 2: {} started with a held edit", name(pod));
    }
}

pub(super) fn assert_converged(world: &World, spec: &Spec) {
    let kafka = &world.kafka;
    assert_eq!(awaited_token(world), None, "a broker still rejects clients");
    assert_eq!(kafka.running, spec.nodes().map(|(id, _)| id).collect());
    assert_eq!(kafka.brokers, spec.nodes().filter(|it| it.1.broker).map(|(id, _)| id).collect());
    assert_eq!(kafka.voters.len(), quorum_size(spec.controller_ids().len()));
    for it in &kafka.partitions {
        let factor = if &*it.topic == REPLICATED { 3 } else { 1 };
        assert!(
            it.leader.is_some() && it.replicas.len() == factor && it.isr.len() == factor,
            "{it:?}"
        );
    }
    for pool in &spec.pools {
        let pods = || pool.node_ids().map(|id| world.pod(id).unwrap());
        assert!(pods().all(|it| it["spec"]["containers"][0]["image"] == spec.image));
        assert!(
            pods().map(|it| annotation(it, SETTINGS_FINGERPRINT)).collect::<BTreeSet<_>>().len()
                <= 1
        );
    }
    assert!(world.api.get("configmaps", "events.moves").is_none(), "the journal has entries");
    assert!(kafka.brokers.iter().all(|id| !kafka.is_cordoned(*id)), "a broker is still cordoned");
}
