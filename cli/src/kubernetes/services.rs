//! Reaches any Kafka cluster from outside Kubernetes, even if it has in-cluster addresses.

use std::fmt::{self, Debug, Formatter};
use std::io;

use barnabas_runtime::network::{Dialer, PeerStream, TcpDialer};
use futures::future::BoxFuture;
use kube::Client;
use kube::api::DynamicObject;
use serde_json::Value;

use super::namespace::SERVICE;
use super::pods::{PodDialer, is_ready};
use super::{Namespace, POD, items};
use crate::error::{Error, Result};

/// Port-forwards to `SERVICE.NAMESPACE.svc` and `POD.SERVICE.NAMESPACE.svc`. Dials other hosts
/// directly.
pub(super) struct ClusterDialer {
    client: Client,
}

impl ClusterDialer {
    pub(super) fn new(client: Client) -> Self {
        Self { client }
    }
}

impl Debug for ClusterDialer {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClusterDialer").finish_non_exhaustive()
    }
}

impl Dialer for ClusterDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            let client = self.client.clone();
            match host.split('.').collect::<Vec<_>>()[..] {
                [service, name, "svc"] | [service, name, "svc", "cluster", ..] => {
                    let namespace = Namespace { client, name: name.to_owned() };
                    let found = backend(&namespace, service, port).await;
                    let (pod, port) = found.map_err(|error| io::Error::other(error.to_string()))?;
                    namespace.connect(&pod, port).await
                }
                [_, _, _, "svc", ..] => PodDialer::new(client).dial(&host, port).await,
                _ => TcpDialer.dial(&host, port).await,
            }
        })
    }
}

/// Returns a ready pod of a Service, and the pod's port for the Service's `port`.
async fn backend(namespace: &Namespace, name: &str, port: u16) -> Result<(DynamicObject, u16)> {
    let service = namespace.get(SERVICE, name).await?;
    let spec = &service.data["spec"];
    let labels = spec["selector"].as_object().into_iter().flatten();
    let labels: Vec<String> =
        labels.filter_map(|(key, value)| Some(format!("{key}={}", value.as_str()?))).collect();
    let exposed = items(&spec["ports"]).find(|it| it["port"] == port);
    let Some(exposed) = exposed.filter(|_| !labels.is_empty()) else {
        return Err(Error::Failed(format!("Service {name} has no selector, or no port {port}")));
    };
    let pods = namespace.list(POD, Some(&labels.join(","))).await?;
    let with_port = |pod: DynamicObject| {
        let port = pod_port(&pod.data, &exposed["targetPort"])?;
        Some((pod, port))
    };
    let found = pods.into_iter().filter(is_ready).find_map(with_port);
    found.ok_or_else(|| Error::Failed(format!("Service {name} has no ready pod")))
}

/// `target` is a port number, or the name of a container's port.
fn pod_port(pod: &Value, target: &Value) -> Option<u16> {
    let mut ports = items(&pod["spec"]["containers"]).flat_map(|it| items(&it["ports"]));
    let named = || ports.find(|it| it["name"] == *target)?["containerPort"].as_u64();
    u16::try_from(target.as_u64().or_else(named)?).ok()
}

#[cfg(test)]
mod tests {
    use kube::ResourceExt;
    use serde_json::json;

    use super::*;
    use crate::kubernetes::mock::serve;

    #[tokio::test]
    async fn resolves_service_port_to_ready_pod() {
        let pod = |(name, ready): (&str, &str)| {
            json!({
                "metadata": {"name": name},
                "spec": {"containers": [{"ports": [{"name": "tcp", "containerPort": 19092}]}]},
                "status": {"conditions": [{"type": "Ready", "status": ready}]},
            })
        };
        let ports = json!([{"port": 1, "targetPort": "tcp"}, {"port": 2, "targetPort": 9093}]);
        let pods = [("a", "False"), ("b", "True")].map(pod);
        let routes = json!({
            "services/old": {"metadata": {}, "spec": {"selector": {"app": "old"}, "ports": ports}},
            "services/manual": {"metadata": {}, "spec": {"ports": ports}},
            "pods": pods,
        });
        let namespace = serve(routes).await;
        for (port, expected) in [(1, 19092), (2, 9093)] {
            let (pod, port) = backend(&namespace, "old", port).await.unwrap();
            assert_eq!((pod.name_any().as_str(), port), ("b", expected));
        }
        assert!(backend(&namespace, "old", 3).await.is_err());
        assert!(backend(&namespace, "manual", 1).await.is_err());
    }
}
