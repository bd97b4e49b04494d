//! Where clients connect.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A port where clients connect. Without `tls` and `authentication` everybody who reaches it may do
/// everything, and all can be read on the way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("self.name.matches('^[a-z](-?[a-z0-9])*$')").message(
        "names of listeners have lower-case letters, digits and single '-', and start with a letter"
    ),
    validation = Rule::new(
        "!has(self.host) || self.host.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')"
    )
    .message("host is a name or an IPv4 address in lower case: remove scheme and port"),
    validation = Rule::new(
        "!has(self.networkPolicy) || self.networkPolicy.all(p, \
         p.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?|[0-9a-f.:]+/[0-9]+)$'))"
    )
    .message(
        "networkPolicy has names of namespaces and IP ranges: write an address as 10.0.0.1/32"
    ),
    validation = Rule::new("!(self.name in ['controller', 'http', 'replication'])")
        .message(
            "controller, http and replication name the broker's own ports: choose another name"
        ),
    validation = Rule::new("!(self.port in [8080, 9090, 9091])")
        .message(
            "ports 8080, 9090 and 9091 are the broker's own (HTTP, controller, replication): \
             choose another, such as 9092"
        ),
    validation = Rule::new("!has(self.authentication) || (has(self.tls) && self.tls)")
        .message(
            "authentication needs tls: true: without it, others on the way could go on in the name \
             of a client"
        ),
    validation = Rule::new(
        "!has(self.type) || self.type == 'internal' || has(self.authentication)"
    )
    .message(
        "from outside of Kubernetes anybody could do everything: add tls: true and authentication"
    ),
    validation = Rule::new(
        "has(self.host) ? has(self.type) && self.type in ['nodePort', 'sni'] : \
         !has(self.type) || self.type != 'sni'"
    )
    .message("type sni needs a host, nodePort may have one, and no other type: correct host"),
    validation = Rule::new(
        "!has(self.gateway) && !has(self.ingressClass) || has(self.type) && self.type == 'sni'"
    )
    .message("gateway and ingressClass are for type sni: remove them, or correct the type"),
    validation = Rule::new("!has(self.certificate) || (has(self.tls) && self.tls)")
        .message("certificate needs tls: true"),
    validation = Rule::new(
        "!has(self.authentication) || !has(self.authentication.authority) || \
         self.authentication.type == 'tls'"
    )
    .message("authority is for type: tls")
)]
pub struct Listener {
    /// Name of the listener, unique in the cluster; upper-cased it is Kafka's listener name.
    #[schemars(length(min = 1, max = 15))]
    pub name: String,

    /// TCP port, unique in the cluster, above 1023.
    #[schemars(range(min = 1024, max = 65535))]
    pub port: i32,

    /// Whether connections are encrypted, by default not. The certificate of the brokers is signed
    /// by an authority of the cluster, which each KafkaUser's Secret has as `ca.crt`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<bool>,

    /// Secret with the certificate that brokers serve: `tls.crt` with its intermediates, `tls.key`
    /// and, unless the CA is public, `ca.crt`. By default the operator issues one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub certificate: Option<String>,

    /// How clients say who they are, by default not at all. Needs `tls: true`. Each client is a
    /// KafkaUser then, and can do what its ACLs allow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authentication: Option<ListenerAuthentication>,

    /// From where clients connect.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub type_: Option<ListenerType>,

    /// With `nodePort` the address of the Kubernetes nodes, by default their own. With `sni` a
    /// domain: broker 0 is `broker-0.<host>:443`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 200))]
    pub host: Option<String>,

    /// With `sni` the Gateway that is the router, as `namespace/name`. By default you make routes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 317), regex(pattern = r"^[-a-z0-9]+/[-a-z0-9.]+$"))]
    pub gateway: Option<String>,

    /// With `sni` the IngressClass of the router.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub ingress_class: Option<String>,

    /// Namespaces and IP ranges that may connect, such as `shop` and `10.0.0.0/8`, by default all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 64), inner(length(max = 63)))]
    pub network_policy: Vec<String>,
}

/// From where clients connect. `internal` (default): from inside of Kubernetes. `nodePort`,
/// `loadBalancer`: from outside, each broker has its own. `sni`: through a router that goes by the
/// names in TLS handshakes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ListenerType {
    /// From inside of Kubernetes.
    Internal,
    /// At a port of the Kubernetes nodes, one for each broker.
    NodePort,
    /// At a load balancer for each broker.
    LoadBalancer,
    /// At one address for all brokers, by the names in TLS handshakes.
    Sni,
}

/// How clients of a listener say who they are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListenerAuthentication {
    /// `scram-sha-512` or `scram-sha-256`: by a password. `tls`: by a certificate.
    /// `service-account`: by a token of Kubernetes.
    #[serde(rename = "type")]
    pub type_: ListenerAuthenticationType,

    /// With `tls`, Secret whose `ca.crt` vouches for clients, too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub authority: Option<String>,
}

/// By what clients of a listener are known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ListenerAuthenticationType {
    /// A password, which the client proves to know (SCRAM-SHA-512).
    #[serde(rename = "scram-sha-512")]
    ScramSha512,
    /// The same with SCRAM-SHA-256.
    #[serde(rename = "scram-sha-256")]
    ScramSha256,
    /// A certificate.
    #[serde(rename = "tls")]
    Tls,
    /// The token of a ServiceAccount (OAUTHBEARER).
    #[serde(rename = "service-account")]
    ServiceAccount,
}

impl Listener {
    /// Whether connections are encrypted.
    #[must_use]
    pub fn has_tls(&self) -> bool {
        self.tls == Some(true)
    }

    /// From where clients connect.
    #[must_use]
    pub fn reach(&self) -> ListenerType {
        self.type_.unwrap_or(ListenerType::Internal)
    }

    /// How clients say who they are, if they do.
    #[must_use]
    pub fn authentication_type(&self) -> Option<ListenerAuthenticationType> {
        self.authentication.as_ref().map(|authentication| authentication.type_)
    }
}

impl ListenerAuthenticationType {
    /// The word in a spec.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::ScramSha512 => "scram-sha-512",
            Self::ScramSha256 => "scram-sha-256",
            Self::Tls => "tls",
            Self::ServiceAccount => "service-account",
        }
    }
}
