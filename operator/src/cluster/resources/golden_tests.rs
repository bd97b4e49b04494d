//! Pins pod fingerprints. If a value changes, an operator upgrade restarts every broker: fix the
//! code, not the expected value.

use super::pod::{SETTINGS_FINGERPRINT, template};
use crate::cluster::fixtures::{cluster, dedicated_controller_cluster, three_node_cluster};
use crate::cluster::target::Target;

/// Sets every field that is hashed.
const SECURED: &str = "
config: {num.partitions: 3}
imagePullSecrets: [{name: registry}]
rack: {topologyKey: example.com/rack}
listeners:
- {name: plain, port: 9092, tls: false, type: internal}
- {name: scram, port: 9093, tls: true, authentication: {type: scram-sha-512}, type: nodePort}
- {name: lb, port: 9094, tls: true, authentication: {type: scram-sha-256}, type: loadBalancer}
- {name: pods, port: 9095, tls: true, authentication: {type: service-account}}
- name: mtls
  port: 9096
  tls: true
  certificate: server
  authentication: {type: tls, authority: clients}
  type: sni
  host: 'b{id}.example.com'
  ingressClass: nginx
nodePools:
- name: brokers
  roles: [controller, broker]
  replicas: 3
  storage: {size: 1Gi}
  rack: a
  resources: {requests: {cpu: 500m}, limits: {memory: 1Gi}}
  template:
    metadata: {labels: {team: a}, annotations: {note: b}}
    nodeSelector: {disk: ssd}
    tolerations: [{key: kafka, operator: Exists}]
    affinity: {nodeAffinity: {}}
    topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]
    priorityClassName: high
    terminationGracePeriodSeconds: 60
";

/// As release 0.5.0 ran a cluster by default.
fn without_links(mut target: Target) -> Target {
    target.runs_links = false;
    target.anonymous_access = None;
    target.pools[0].keeps_client_listeners = true;
    target
}

fn fingerprint(target: &Target) -> String {
    template(target, &target.pools[0]).metadata.unwrap().annotations.unwrap()[SETTINGS_FINGERPRINT]
        .clone()
}

#[test]
fn fingerprints_of_plain_clusters_are_stable() {
    let actual = [cluster(|_| {}), three_node_cluster(), dedicated_controller_cluster()]
        .map(|target| fingerprint(&without_links(target)));
    assert_eq!(actual, ["76c613a9ef74ed1e", "9a4225644fe33a4e", "9a4225644fe33a4e"]);
}

#[test]
fn fingerprints_of_secured_clusters_are_stable() {
    let secured = cluster(|raw| raw.spec = serde_yaml::from_str(SECURED).unwrap());
    assert_eq!(fingerprint(&without_links(secured)), "9f0e1db75440066f");
}
