//! The pod that checks whether a broker image supports `barnabas.extensions.version`.

use barnabas_crds::cluster::EXTENSIONS_FEATURE;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::bucket_check::{command_pod, pod_metadata};
use crate::cluster::spec::Spec;
use crate::cluster::target::Target;
use crate::k8s::rendered::{Rendered, rendered};

pub(crate) fn pod_name(spec: &Spec) -> String {
    format!("{}-image-check", spec.name)
}

/// The ServiceAccount that the pod shares with the nodes.
pub(crate) fn account(target: &Target) -> Rendered {
    rendered(super::service_account::build(target))
}

/// Builds the pod, which has no volumes. Releases without the feature also lack its command.
pub(crate) fn build(target: &Target, level: i16) -> Option<Rendered> {
    let pool = target.pools.iter().find(|pool| pool.replicas > 0)?;
    let template = pod_metadata(target, pool);
    let metadata = ObjectMeta {
        labels: Some(template.labels),
        annotations: Some(template.annotations),
        ..super::metadata(target, &pod_name(target), None)
    };
    let arguments = ["check-feature".to_owned(), format!("{EXTENSIONS_FEATURE}={level}")];
    let spec = Some(command_pod(target, pool, &arguments, &[]));
    Some(rendered(Pod { metadata, spec, status: None }))
}
