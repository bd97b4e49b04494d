//! Finds the settings that the importer converts to something else without a note, or that are
//! dropped with harmless ones. No I/O.

use serde_json::Value;

use super::found::{Members, Objects};
use super::objects::name_of;
use crate::kubernetes::items;
use crate::strimzi::object::dotted_path;
use crate::strimzi::watched::{Watch, watches};

/// The labels that Barnabas's pods have under another name, or with another value.
const TRANSLATED: [&str; 3] =
    ["app.kubernetes.io/", "strimzi.io/pool-name", "strimzi.io/controller-role"];

pub(super) fn settings(found: &Objects, members: &Members) -> Vec<String> {
    let spec = &found.kafka["spec"];
    let mut all = Vec::new();
    for listener in items(&spec["kafka"]["listeners"]) {
        all.extend(of_listener(listener).map(|why| format!("listener {} {why}", listener["name"])));
    }
    for Watch { kind, path, .. } in watches(&found.kafka) {
        all.push(format!("{}: {kind}s must be in this namespace", dotted_path(path)));
    }
    for (path, why) in [
        ("/entityOperator/userOperator/secretPrefix", "Secrets must have their users' names"),
        ("/kafka/tieredStorage", "Barnabas cannot read the records in remote storage"),
    ] {
        all.extend(spec.pointer(path).map(|_| format!("spec{}: {why}", path.replace('/', "."))));
    }
    for (operator, managed) in
        [("topicOperator", &members.topics), ("userOperator", &members.users)]
    {
        if !managed.is_empty() && spec["entityOperator"][operator].is_null() {
            all.push(format!(
                "has no entityOperator.{operator}, and --confirm cannot stop a standalone one: \
                 replace it"
            ));
        }
        let container = &spec["entityOperator"]["template"][format!("{operator}Container")];
        for name in items(&container["env"]).filter_map(|it| it["name"].as_str()) {
            let why = format!("{name} changes what the {operator} applies: remove it");
            all.extend(name.starts_with("STRIMZI_").then_some(why));
        }
    }
    let is_broker = |pool: &&Value| items(&pool["spec"]["roles"]).any(|it| it == "broker");
    let specs = || found.pools.iter().chain([&found.kafka]).map(|it| it["spec"].to_string());
    if found.pools.iter().filter(is_broker).count() > 1
        && specs().any(|it| it.contains("{nodePodName}"))
    {
        all.push("{nodePodName} cannot name the brokers of several pools".to_owned());
    }
    let templates = found.pools.iter().map(|it| (name_of(it), &it["spec"]["template"]));
    for (name, template) in templates.chain([(found.name.as_str(), &spec["kafka"]["template"])]) {
        if items(&template["pod"]["topologySpreadConstraints"]).any(counts_one_kind) {
            all.push(format!(
                "a DoNotSchedule constraint of {name} would count only one kind of pod, which can \
                 keep a node from starting: select strimzi.io/name, or use ScheduleAnyway"
            ));
        }
    }
    all
}

fn of_listener(listener: &Value) -> Option<&'static str> {
    let config = &listener["configuration"];
    // Barnabas applies the peers to the Services too.
    let has_peers = items(&listener["networkPolicyPeers"]).next().is_some();
    match listener["type"].as_str().unwrap_or_default() {
        "loadbalancer" if config.to_string().contains("\"advertisedPort") => {
            Some("advertises other ports than its load balancers have")
        }
        "loadbalancer" if has_peers && config["loadBalancerSourceRanges"].is_null() => {
            Some("has networkPolicyPeers: also set them as loadBalancerSourceRanges")
        }
        "nodeport" if listener["port"].as_i64() >= Some(30_000) => Some("has a port above 29999"),
        "nodeport" | "loadbalancer" if has_peers && config["externalTrafficPolicy"] != "Local" => {
            Some("has networkPolicyPeers: also set externalTrafficPolicy: Local")
        }
        "internal" | "nodeport" | "loadbalancer" => None,
        _ => Some("is not of type internal, nodeport or loadbalancer"),
    }
}

fn counts_one_kind(constraint: &Value) -> bool {
    let selector = constraint["labelSelector"].to_string();
    constraint["whenUnsatisfiable"] == "DoNotSchedule"
        && TRANSLATED.iter().any(|label| selector.contains(label))
}
