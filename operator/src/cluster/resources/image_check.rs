//! The pod that checks whether a broker image supports `barnabas.extensions.version`.

use barnabas_crds::cluster::EXTENSIONS_FEATURE;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::bucket_check::{command_pod, pod_metadata};
use crate::cluster::spec::Spec;
use crate::cluster::target::Target;
use crate::k8s::rendered::{Rendered, rendered};

pub(crate) fn pod_name(cluster: &Spec) -> String {
    format!("{}-image-check", cluster.name)
}

/// The ServiceAccount that the pod shares with the nodes.
pub(crate) fn account(cluster: &Target) -> Rendered {
    rendered(super::service_account::build(cluster))
}

/// Builds the pod, which has no volumes. Releases without the feature also lack its command.
pub(crate) fn build(cluster: &Target) -> Option<Rendered> {
    let pool = cluster.pools.iter().find(|pool| pool.replicas > 0)?;
    let template = pod_metadata(cluster, pool);
    let metadata = ObjectMeta {
        labels: Some(template.labels),
        annotations: Some(template.annotations),
        ..super::metadata(cluster, &pod_name(cluster), None)
    };
    let arguments = ["check-feature".to_owned(), format!("{EXTENSIONS_FEATURE}=1")];
    let spec = Some(command_pod(cluster, pool, &arguments, &[]));
    Some(rendered(Pod { metadata, spec, status: None }))
}
