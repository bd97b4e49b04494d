//! The names of a cluster's objects, files and principals, which clients and stored data depend on.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::ZONE;
use super::listener::{Listener, ListenerType};

/// The label with the name of a Strimzi cluster.
pub const STRIMZI_CLUSTER: &str = "strimzi.io/cluster";
/// The organization in the certificates of Strimzi's own components.
const STRIMZI: &str = "io.strimzi";

/// The naming scheme of a cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Layout {
    /// The default.
    #[default]
    Barnabas,
    /// The names of Strimzi 1.2.
    Strimzi,
}

impl Layout {
    /// Whether this is Strimzi's layout. Prefer a method that names the property.
    pub fn is_strimzi(self) -> bool {
        self == Self::Strimzi
    }

    fn pick<T>(self, barnabas: T, strimzi: T) -> T {
        if self.is_strimzi() { strimzi } else { barnabas }
    }

    /// Whether the voters may come from the config instead of the metadata log, as in Strimzi.
    pub fn may_have_static_quorum(self) -> bool {
        self.is_strimzi()
    }

    /// Whether the PVCs may have been created by Strimzi, with its labels and owners.
    pub fn inherits_volumes(self) -> bool {
        self.is_strimzi()
    }

    /// Whether user Secrets keep the credentials and keys that they had under Strimzi.
    pub fn inherits_user_secrets(self) -> bool {
        self.is_strimzi()
    }

    /// Whether the CA Secret outlives the KafkaCluster even if no PVC does.
    pub fn always_retains_cas(self) -> bool {
        self.is_strimzi()
    }

    /// Whether a StatefulSet may start above its pool's first ID, to leave nodes to Strimzi.
    pub fn may_start_above_first_id(self) -> bool {
        self.is_strimzi()
    }

    /// Whether nodes need certificates whatever the listeners are, because Strimzi's use mTLS.
    pub fn requires_node_tls(self) -> bool {
        self.is_strimzi()
    }

    /// Whether certificates name a load balancer even if its listener has another host name.
    pub fn certifies_load_balancers(self) -> bool {
        self.is_strimzi()
    }

    /// Whether a certificate with the subject `CN=app` has that principal, instead of `app`.
    pub fn keeps_subject_principals(self) -> bool {
        self.is_strimzi()
    }

    /// The Service that gives each pod its DNS name.
    pub fn headless_service(self, cluster: &str) -> String {
        format!("{cluster}-{}", self.pick("brokers", "kafka-brokers"))
    }

    /// The Service that leads to any ready broker.
    pub fn bootstrap_service(self, cluster: &str) -> String {
        format!("{cluster}-{}", self.pick("bootstrap", "kafka-bootstrap"))
    }

    /// The Service of an external listener for a broker, given by ID and StatefulSet, or for the
    /// bootstrap address.
    pub fn external_service(
        self,
        cluster: &str,
        listener: &Listener,
        broker: Option<(i32, &str)>,
    ) -> String {
        let name = &listener.name;
        match (self, broker) {
            (Self::Barnabas, Some((id, _))) => format!("{cluster}-{id}-{name}"),
            // With `bootstrap`, long names would exceed the 63 characters of a Service name.
            (Self::Barnabas, None) => format!("{cluster}-boot-{name}"),
            (Self::Strimzi, Some((id, set))) if (&**name, listener.port) == ("external", 9094) => {
                format!("{set}-{id}")
            }
            (Self::Strimzi, Some((id, set))) => format!("{set}-{name}-{id}"),
            (Self::Strimzi, None) => format!("{cluster}-kafka-{name}-bootstrap"),
        }
    }

    /// Whether an external listener has a bootstrap Service.
    pub fn has_bootstrap(self, listener: &Listener) -> bool {
        listener.bootstrap.is_some()
            || self.is_strimzi() && listener.effective_type() == ListenerType::NodePort
    }

    /// The Kafka names of the controller listener and of the inter-broker listener.
    pub fn internal_listeners(self) -> [&'static str; 2] {
        self.pick(["CONTROLLER", "REPLICATION"], ["CONTROLPLANE-9090", "REPLICATION-9091"])
    }

    /// The Kafka name of a client listener.
    pub fn listener_name(self, listener: &Listener) -> String {
        let name = listener.name.to_uppercase().replace('-', "_");
        if self.is_strimzi() { format!("{name}-{}", listener.port) } else { name }
    }

    /// The port names of [`Self::internal_listeners`]. Strimzi's Services select ports by name.
    pub fn internal_ports(self) -> [&'static str; 2] {
        self.pick(["controller", "replication"], ["tcp-ctrlplane", "tcp-replication"])
    }

    /// The port name of a client listener.
    pub fn port_name(self, listener: &Listener) -> String {
        match (self, listener.effective_type(), listener.name.as_str(), listener.port) {
            (Self::Strimzi, ListenerType::Internal, "plain", 9092) => "tcp-clients".to_owned(),
            (Self::Strimzi, ListenerType::Internal, "tls", 9093) => "tcp-clientstls".to_owned(),
            // Strimzi has no longer names, which would not fit.
            (Self::Strimzi, _, name, _) if name.len() <= 11 => format!("tcp-{name}"),
            (_, _, name, _) => name.to_owned(),
        }
    }

    /// The log directory on a volume, if it depends on the node.
    pub fn log_dir(self, node_id: &str) -> Option<String> {
        self.pick(None, Some(format!("kafka-log{node_id}")))
    }

    /// The label of Kubernetes nodes with their rack, without `spec.rack`. Strimzi sets no rack
    /// then, so no node has the second one.
    pub fn rack_label(self) -> &'static str {
        self.pick(ZONE, "kafka.barnabas.dev/no-rack")
    }

    /// The types of Kubernetes node addresses that node ports advertise, by preference.
    pub fn node_address_types(self) -> &'static [&'static str] {
        self.pick(
            &["ExternalIP", "InternalIP"][..],
            &["ExternalDNS", "ExternalIP", "InternalDNS", "InternalIP", "Hostname"],
        )
    }

    /// The user and the group that own the files.
    pub fn file_owner(self) -> (i64, i64) {
        self.pick((65532, 65532), (1001, 0))
    }

    /// The labels by which Strimzi's Services, NetworkPolicy and PodDisruptionBudget select the
    /// nodes. Without `strimzi.io/pool-name`: Strimzi deletes unknown pods that have it.
    pub fn node_labels(self, cluster: &str) -> BTreeMap<String, String> {
        let name = format!("{cluster}-kafka");
        let labels =
            [(STRIMZI_CLUSTER, cluster), ("strimzi.io/kind", "Kafka"), ("strimzi.io/name", &name)];
        let labels = labels.into_iter().filter(|_| self.is_strimzi());
        labels.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
    }

    /// The label that marks brokers among the pods of [`Self::node_labels`].
    pub fn broker_label(self) -> Option<&'static str> {
        self.pick(None, Some("strimzi.io/broker-role"))
    }

    /// The common names of the nodes and of the operator.
    pub fn subjects(self, cluster: &str) -> [String; 2] {
        self.pick(
            [format!("{cluster}-node"), format!("{cluster}-operator")],
            [format!("{cluster}-kafka"), "cluster-operator".to_owned()],
        )
    }

    /// The organization in the certificates of the nodes and of the operator.
    pub fn node_organization(self) -> Option<&'static str> {
        self.pick(None, Some(STRIMZI))
    }

    /// The principal of a certificate from the nodes' CA, without `User:`.
    pub fn node_principal(self, common_name: &str) -> String {
        let organization = self.node_organization().map(|it| format!(",O={it}"));
        format!("CN={common_name}{}", organization.unwrap_or_default())
    }

    /// The principals that ACLs never apply to, without `User:`.
    pub fn super_users(self, cluster: &str) -> Vec<String> {
        let others =
            ["entity-topic-operator", "entity-user-operator", "kafka-exporter", "cruise-control"];
        let others = others.into_iter().filter(|_| self.is_strimzi());
        let all =
            self.subjects(cluster).into_iter().chain(others.map(|it| format!("{cluster}-{it}")));
        all.map(|it| self.node_principal(&it)).collect()
    }

    /// The organization of client certificates whose principal is their bare common name. Strimzi's
    /// have none, and keep the principal `CN=app` that their ACLs name.
    pub fn client_organization(self) -> Option<&'static str> {
        self.pick(None, Some("barnabas"))
    }

    /// `ssl.principal.mapping.rules`, which map an operator-issued certificate for `app` to
    /// `User:app`, as with SCRAM. Other certificates keep the full subject.
    pub fn principal_rules(self) -> String {
        let organization = self.client_organization().map(|it| format!(",O={it}"));
        format!("RULE:^CN=([a-zA-Z0-9._-]+){}$/$1/,DEFAULT", organization.unwrap_or_default())
    }

    /// The prefixes of the Secrets in which Strimzi keeps the CAs of the nodes and of the clients.
    /// The one with this name has the key, and the one that ends in `-cert` the certificate.
    pub fn ca_secrets(self, cluster: &str) -> Option<[String; 2]> {
        self.pick(None, Some(["cluster", "clients"].map(|it| format!("{cluster}-{it}-ca"))))
    }
}
