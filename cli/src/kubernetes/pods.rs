//! Connections to pods through the API server.

use std::fmt::{self, Debug, Formatter};
use std::io;

use barnabas_runtime::network::{Dialer, PeerStream};
use futures::future::BoxFuture;
use k8s_openapi::api::core::v1::Pod;
use kube::api::DynamicObject;
use kube::{Api, Client};

use super::resource::condition;
use super::tunnel::Tunnel;

/// Port-forwards to brokers, addressed by their in-cluster DNS names.
pub(super) struct PodDialer {
    client: Client,
}

impl PodDialer {
    pub(super) fn new(client: Client) -> Self {
        Self { client }
    }
}

impl Debug for PodDialer {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("PodDialer").finish_non_exhaustive()
    }
}

impl Dialer for PodDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            let (pod, namespace) = pod(&host).ok_or_else(|| {
                let text = format!("{host} is not a pod address: add a listener of type internal");
                io::Error::new(io::ErrorKind::InvalidInput, text)
            })?;
            connect(&Api::namespaced(self.client.clone(), namespace), pod, port).await
        })
    }
}

/// Port-forwards to one pod behind a Service. TLS and HTTP still use the name of the Service.
#[derive(Debug)]
pub(super) struct ServiceDialer {
    pub pods: Api<Pod>,
    pub pod: String,
}

impl Dialer for ServiceDialer {
    fn dial(&self, _: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        Box::pin(connect(&self.pods, &self.pod, port))
    }
}

/// Whether a pod is ready and not being deleted.
pub(crate) fn is_ready(pod: &DynamicObject) -> bool {
    pod.metadata.deletion_timestamp.is_none()
        && condition(&pod.data, "Ready").is_some_and(|it| it["status"] == "True")
}

/// Connects to a port of a pod.
pub(super) async fn connect(
    pods: &Api<Pod>,
    pod: &str,
    port: u16,
) -> io::Result<Box<dyn PeerStream>> {
    let forwarded = pods.portforward(pod, &[port]).await;
    let mut forwarded = forwarded.map_err(|error| match error {
        kube::Error::Api(status) => io::Error::other(status.message),
        error => io::Error::other(error),
    })?;
    let stream = forwarded.take_stream(port).ok_or(io::ErrorKind::NotConnected)?;
    let failure = forwarded.take_error(port).ok_or(io::ErrorKind::NotConnected)?;
    Ok(Box::new(Tunnel::new(stream, Box::pin(failure))))
}

/// Parses the pod and namespace from `POD.SERVICE.NAMESPACE.svc[.DOMAIN]`.
fn pod(host: &str) -> Option<(&str, &str)> {
    let mut labels = host.split('.');
    let (pod, _service, namespace) = (labels.next()?, labels.next()?, labels.next()?);
    (labels.next() == Some("svc") && !pod.is_empty()).then_some((pod, namespace))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_pod_dns_names() {
        let found = Some(("events-brokers-0", "kafka"));
        assert_eq!(pod("events-brokers-0.events-brokers.kafka.svc"), found);
        assert_eq!(pod("events-brokers-0.events-brokers.kafka.svc.cluster.local"), found);
        for other in ["", "localhost", "events-bootstrap.kafka.svc", "a.b.c.d", "10.0.0.1"] {
            assert_eq!(pod(other), None, "{other}");
        }
    }
}
