//! Client listeners of a `KafkaCluster`.

mod authentication;
mod external;
mod oauth;
mod rules;

pub use authentication::{ListenerAuthentication, ListenerAuthenticationType};
pub use external::{ListenerBootstrap, NODE_ID_PLACEHOLDER};
pub use oauth::ListenerOauth;
pub(super) use oauth::https_url;
pub(crate) use rules::declare_listener_rules;

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The access of unauthenticated clients in a cluster that also has authenticated listeners.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum AnonymousAccess {
    /// Only the topics, groups and transactional IDs of no tenant, and no administration.
    Limited,
    /// Everything, regardless of ACLs. For the time in which clients migrate.
    Full,
}

impl AnonymousAccess {
    /// The value in the spec.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Limited => "Limited",
            Self::Full => "Full",
        }
    }
}

/// A port that clients connect to. Without `tls` traffic is unencrypted. Without `authentication`
/// any client can connect, with full access unless `anonymousAccess` limits it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("self.name.matches('^[a-z](-?[a-z0-9])*$')").message(
        "listener names must consist of lower-case letters, digits and single '-', and start \
         with a letter"
    ),
    validation = Rule::new(
        "!has(self.host) || self.host.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')"
    )
    .message("host must be a lower-case DNS name or an IPv4 address: remove scheme and port"),
    validation = Rule::new(
        "!has(self.networkPolicy) || self.networkPolicy.all(p, \
         p.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?|[0-9a-f.:]+/[0-9]+)$'))"
    )
    .message(
        "networkPolicy entries must be namespace names or CIDR ranges: write an address as \
         10.0.0.1/32"
    ),
    validation = Rule::new("!(self.name in ['controller', 'http', 'replication'])")
        .message(
            "the names controller, http and replication are reserved for internal ports: choose \
             another name"
        ),
    validation = Rule::new("!(self.port in [8080, 9090, 9091])")
        .message(
            "ports 8080, 9090 and 9091 are reserved (HTTP, controller, replication): choose \
             another, such as 9092"
        ),
    validation = Rule::new(
        "!has(self.authentication) || (has(self.tls) && self.tls) || \
         (has(self.allowPlaintext) && self.allowPlaintext)"
    )
    .message(
        "authentication needs tls: true, because unencrypted connections can be hijacked. For \
         SCRAM clients that cannot use TLS, see allowPlaintext"
    ),
    validation = Rule::new(
        "!has(self.allowPlaintext) || !self.allowPlaintext || !(has(self.tls) && self.tls) && \
         has(self.authentication) && self.authentication.type.startsWith('scram-') && \
         (!has(self.type) || self.type != 'sni')"
    )
    .message(
        "allowPlaintext is only for a listener with SCRAM authentication, without tls, and not of \
         type sni: remove it"
    ),
    validation = Rule::new(
        "!has(self.type) || self.type == 'internal' || has(self.authentication)"
    )
    .message(
        "an external listener without authentication would give any client full access: add tls: \
         true and authentication"
    ),
    validation = Rule::new(
        "has(self.host) ? has(self.type) && self.type in ['nodePort', 'sni'] : \
         !has(self.type) || self.type != 'sni' || has(self.advertisedHost)"
    )
    .message(
        "host is required for type sni, optional for nodePort and not allowed otherwise; any \
         external listener can set advertisedHost instead"
    ),
    validation = Rule::new(
        "!has(self.gateway) && !has(self.ingressClass) || has(self.type) && self.type == 'sni'"
    )
    .message("gateway and ingressClass require type sni: remove them, or change the type"),
    validation = Rule::new("!has(self.certificate) || (has(self.tls) && self.tls)")
        .message("certificate needs tls: true"),
    validation = Rule::new(
        "!has(self.authentication) || self.authentication.type == 'tls' || \
         !(has(self.authentication.clientCaSecretName) || has(self.authentication.authority))"
    )
    .message("clientCaSecretName (or authority) requires authentication type tls"),
    validation = Rule::new(
        "!has(self.authentication) || !has(self.authentication.clientCaSecretName) || \
         !has(self.authentication.authority) || \
         self.authentication.clientCaSecretName == self.authentication.authority"
    )
    .message("clientCaSecretName and its deprecated alias authority differ: remove authority")
)]
pub struct Listener {
    /// Name of the listener, unique in the cluster. Kafka's listener name is its upper-case form.
    #[schemars(length(min = 1, max = 15))]
    pub name: String,

    /// The TCP port. Must be unique in the cluster and above 1023.
    #[schemars(range(min = 1024, max = 65535))]
    pub port: i32,

    /// Enables TLS. Defaults to false. Unless `certificate` is set, the brokers' certificate is
    /// signed by the cluster CA, which is `ca.crt` in each KafkaUser's Secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<bool>,

    /// Allows SCRAM authentication without TLS, also on a `nodePort` or `loadBalancer` listener.
    /// Anyone on the network path can then read and change records, take over a connection, and
    /// guess weak passwords offline. Rules out a rollback to Barnabas 0.4, which would ignore it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub allow_plaintext: Option<bool>,

    /// Secret with the certificate that brokers serve: `tls.crt` with its intermediates, `tls.key`
    /// and, unless the CA is public, `ca.crt`. By default the operator issues one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub certificate: Option<String>,

    /// Requires clients to authenticate as KafkaUsers, whose ACLs then apply. Needs `tls: true` or
    /// `allowPlaintext`. By default, clients are not authenticated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authentication: Option<ListenerAuthentication>,

    /// How the listener is exposed.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub type_: Option<ListenerType>,

    /// For type `nodePort`, the address to advertise instead of the Kubernetes nodes' own. For type
    /// `sni`, the base domain: broker 0 is `broker-0.<host>:443`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 200))]
    pub host: Option<String>,

    /// The host that each broker of an external listener advertises, instead of `host`. `{nodeId}`
    /// stands for the broker ID, as in `kafka-{nodeId}.example.com`. Certificates from the operator
    /// include these names. You provide the DNS records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 200), regex(pattern = external::HOST_TEMPLATE))]
    pub advertised_host: Option<String>,

    /// The port that each broker of an external listener advertises: an integer or, except for type
    /// `sni`, a sum such as `9100+{nodeId}`. Load balancers listen on this port. Defaults to 443
    /// for `sni`, `port` for `loadBalancer`, and the node port for `nodePort`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "external::port")]
    pub advertised_port: Option<IntOrString>,

    /// Annotations for the Services, Ingresses and TLSRoutes of an external listener. `{nodeId}` in
    /// a value stands for the broker ID. Changes restart no broker.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "external::annotations")]
    pub annotations: BTreeMap<String, String>,

    /// Labels for the Services, Ingresses and TLSRoutes of an external listener. `{nodeId}` in a
    /// value stands for the broker ID. Changes restart no broker.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "external::labels")]
    pub labels: BTreeMap<String, String>,

    /// For type `loadBalancer`, the `loadBalancerClass` of the Services. Cannot be added, changed
    /// or removed later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 317), regex(pattern = external::QUALIFIED_NAME))]
    pub load_balancer_class: Option<String>,

    /// For types `loadBalancer` and `sni`, adds one address that leads to any ready broker. By
    /// default, external clients bootstrap from the addresses of up to three brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bootstrap: Option<ListenerBootstrap>,

    /// For type `sni`, the Gateway to attach routes to, as `namespace/name`. Without `gateway` or
    /// `ingressClass`, you create the routes yourself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 317), regex(pattern = r"^[-a-z0-9]+/[-a-z0-9.]+$"))]
    pub gateway: Option<String>,

    /// For type `sni`, the IngressClass of a controller that supports TLS passthrough.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub ingress_class: Option<String>,

    /// The namespaces and CIDR ranges that may connect, such as `shop` and `10.0.0.0/8`. By
    /// default, all sources may connect.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 64), inner(length(max = 63)))]
    pub network_policy: Vec<String>,
}

/// How the listener is exposed. `internal` (default) is reachable only inside Kubernetes.
/// `nodePort` and `loadBalancer` expose each broker through its own Service. `sni` uses an Ingress
/// or Gateway with TLS passthrough, routed by SNI.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ListenerType {
    /// Reachable only inside Kubernetes.
    Internal,
    /// One node port per broker.
    NodePort,
    /// One load balancer per broker.
    LoadBalancer,
    /// One address for all brokers, routed by SNI.
    Sni,
}

impl Listener {
    /// Whether some of the listeners authenticate clients, and others do not.
    #[must_use]
    pub fn are_mixed(all: &[Self]) -> bool {
        all.iter().any(|it| it.authentication.is_some())
            && all.iter().any(|it| it.authentication.is_none())
    }

    /// Whether connections are encrypted.
    #[must_use]
    pub fn has_tls(&self) -> bool {
        self.tls == Some(true)
    }

    /// Whether clients authenticate on unencrypted connections.
    #[must_use]
    pub fn is_sasl_plaintext(&self) -> bool {
        self.authentication.is_some() && !self.has_tls()
    }

    /// The listener's type, or the default.
    #[must_use]
    pub fn effective_type(&self) -> ListenerType {
        self.type_.unwrap_or(ListenerType::Internal)
    }

    /// The identity provider of a listener with authentication type `oauth`.
    #[must_use]
    pub fn oauth(&self) -> Option<&ListenerOauth> {
        self.authentication.as_ref()?.oauth.as_ref()
    }

    /// The authentication mechanism, if any.
    #[must_use]
    pub fn authentication_type(&self) -> Option<ListenerAuthenticationType> {
        self.authentication.as_ref().map(|authentication| authentication.type_)
    }
}
