//! Reads the NetworkPolicies and Services that determine a cluster's egress rules.

use barnabas_crds::KafkaClusterLink;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::Client;
use kube::api::{Api, ListParams};

use crate::cluster::resources::egress::{EgressInputs, services};
use crate::cluster::spec::Spec;

/// Maximum number of NetworkPolicies read per namespace.
const POLICIES_MAX: u32 = 1000;

/// Reads the inputs. Services are read only in a namespace with egress policies.
///
/// # Errors
///
/// Fails if an API request fails.
pub(super) async fn read(
    client: &Client,
    spec: &Spec,
    admitted: &Spec,
    links: &[KafkaClusterLink],
) -> kube::Result<EgressInputs> {
    let mut inputs = EgressInputs::default();
    if spec.network_policy {
        let api: Api<NetworkPolicy> = Api::namespaced(client.clone(), &spec.namespace);
        for policy in api.list(&ListParams::default().limit(POLICIES_MAX)).await? {
            inputs.add_policy(spec, policy);
        }
    }
    if inputs.isolating.is_empty() {
        return Ok(inputs);
    }
    for link in links {
        inputs.add_source(&link.spec.source);
    }
    let keys = &services(spec, &inputs) | &services(admitted, &inputs);
    for key in keys {
        match Api::<Service>::namespaced(client.clone(), &key.0).get(&key.1).await {
            // A namespace-scoped operator may not read the Services of other namespaces.
            Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404) => {}
            service => inputs.services.extend(service?.spec.map(|it| (key, it))),
        }
    }
    Ok(inputs)
}
