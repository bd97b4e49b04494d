//! Where the clients of a user connect: pure.

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::{Listener, ListenerAuthenticationType, ListenerType};
use barnabas_crds::user::AuthenticationType;
use kube::ResourceExt;

use crate::fingerprint;
use crate::reach::Trust;

/// The reason of users for whom [`listener`] finds none.
pub(super) const NO_LISTENER: &str = "NoListener";

/// Where the clients of a user connect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Access {
    /// `bootstrap.servers`.
    pub bootstrap: String,
    /// The certificates of the authorities that vouch for the brokers, as PEM.
    pub authorities: String,
}

/// The first listener of a cluster that asks for what a user has.
///
/// # Errors
/// There is none: what to do about it, for people.
pub(super) fn listener(
    cluster: &KafkaCluster,
    type_: AuthenticationType,
) -> Result<&Listener, String> {
    let wanted = match type_ {
        AuthenticationType::ScramSha512 => ListenerAuthenticationType::ScramSha512,
        AuthenticationType::ScramSha256 => ListenerAuthenticationType::ScramSha256,
        AuthenticationType::Tls | AuthenticationType::TlsExternal => {
            ListenerAuthenticationType::Tls
        }
        AuthenticationType::ServiceAccount => ListenerAuthenticationType::ServiceAccount,
    };
    let mut listeners = cluster.spec.listeners.iter();
    listeners.find(|listener| listener.authentication_type() == Some(wanted)).ok_or_else(|| {
        let (cluster, name) = (cluster.name_any(), wanted.name());
        format!(
            "no listener of KafkaCluster {cluster} asks for what this user has: add one with tls: \
             true and authentication: {{type: {name}}}, or choose another authentication here"
        )
    })
}

/// Where clients connect to a listener.
#[must_use]
pub(super) fn access(cluster: &KafkaCluster, listener: &Listener, authorities: String) -> Access {
    Access { bootstrap: bootstrap(cluster, listener), authorities }
}

/// Addresses outside of Kubernetes are only known from the status.
fn bootstrap(cluster: &KafkaCluster, listener: &Listener) -> String {
    let known = cluster.status.iter().flat_map(|status| &status.listeners);
    let mut known = known.filter(|_| listener.reach() != ListenerType::Internal);
    if let Some(known) = known.find(|known| known.name == listener.name) {
        return known.bootstrap_servers.clone();
    }
    let (name, namespace) = (cluster.name_any(), cluster.namespace().unwrap_or_default());
    format!("{name}-bootstrap.{namespace}.svc:{}", listener.port)
}

/// Makes a number for each authentication that differs when the Secrets of its users have to: their
/// clients connect elsewhere, or there is another authority.
pub(super) fn marks(cluster: &KafkaCluster, trust: &Trust) -> impl Fn(AuthenticationType) -> u64 {
    use AuthenticationType::{ScramSha256, ScramSha512, ServiceAccount, Tls, TlsExternal};
    let clients = trust.clients.certificates() + &trust.clients.chains();
    let types = [ScramSha512, ScramSha256, Tls, TlsExternal, ServiceAccount];
    let marks = types.map(|type_| {
        let found = listener(cluster, type_);
        let found = found.map(|it| format!("{} {}", bootstrap(cluster, it), trust.at(&it.name)));
        (type_, fingerprint::fnv(&format!("{} {clients}", found.unwrap_or_default())))
    });
    move |type_| marks.iter().find(|(known, _)| *known == type_).map_or(0, |(_, mark)| *mark)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn secrets_are_another_when_their_listener_is() {
        let cluster = |listeners: &[(i32, &str)]| {
            let listener = |(port, type_): &(i32, &str)| {
                let authentication = json!({"type": type_});
                let name = format!("on-{port}");
                json!({"name": name, "port": port, "tls": true, "authentication": authentication})
            };
            let listeners: Vec<_> = listeners.iter().map(listener).collect();
            let mut cluster = crate::cluster::fixtures::resource();
            cluster.spec.listeners = serde_json::from_value(json!(listeners)).unwrap();
            cluster
        };
        let mark = |listeners: &[(i32, &str)]| {
            marks(&cluster(listeners), &Trust::default())(AuthenticationType::ScramSha512)
        };
        let (old, new) = ((9093, "scram-sha-512"), (9095, "scram-sha-512"));
        assert_eq!(mark(&[old]), mark(&[(9094, "tls"), old, new]));
        assert_ne!(mark(&[old]), mark(&[new]));
    }
}
