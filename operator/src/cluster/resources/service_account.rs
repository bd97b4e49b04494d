//! The brokers' ServiceAccount, which has no RBAC permissions. Its token is mounted only to fetch
//! the JWKS for validating client tokens.

use barnabas_crds::cluster::ListenerAuthenticationType;
use k8s_openapi::api::core::v1::{
    ConfigMapProjection, KeyToPath, ProjectedVolumeSource, ServiceAccount,
    ServiceAccountTokenProjection, Volume, VolumeProjection,
};

use crate::cluster::spec::{Pool, Spec};
use crate::cluster::target::Target;

/// Mount path of the token and the API server's CA.
pub(super) const MOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
/// Name of the volume.
pub(super) const VOLUME: &str = "account";
/// The file with the token.
pub(super) const TOKEN: &str = "token";
/// The file with the API server's CA.
pub(super) const CA_FILE: &str = "ca.crt";
/// The ConfigMap with that CA, which Kubernetes creates in each namespace.
const CA_CONFIG_MAP: &str = "kube-root-ca.crt";
/// Token lifetime in seconds. The kubelet rotates the token.
const TOKEN_SECONDS: i64 = 3600;

/// The ServiceAccount of a cluster's pods.
pub(super) fn build(target: &Target) -> ServiceAccount {
    let mut metadata = super::metadata(target, &name(target), None);
    metadata.annotations = Some(target.account_annotations.clone()).filter(|it| !it.is_empty());
    ServiceAccount {
        metadata,
        automount_service_account_token: Some(false),
        ..ServiceAccount::default()
    }
}

pub(super) fn name(spec: &Spec) -> String {
    format!("{}-broker", spec.name)
}

/// Returns the path of a file in the volume.
pub(super) fn file(name: &str) -> String {
    format!("{MOUNT}/{name}")
}

/// Whether the nodes of a pool need the token.
pub(super) fn is_mounted(target: &Target, pool: &Pool) -> bool {
    let tokens = Some(ListenerAuthenticationType::ServiceAccount);
    pool.broker && target.listeners.iter().any(|it| it.authentication_type() == tokens)
}

/// The volume with the token.
pub(super) fn volume() -> Volume {
    let token = VolumeProjection {
        service_account_token: Some(ServiceAccountTokenProjection {
            expiration_seconds: Some(TOKEN_SECONDS),
            path: TOKEN.to_owned(),
            ..ServiceAccountTokenProjection::default()
        }),
        ..VolumeProjection::default()
    };
    let ca = VolumeProjection {
        config_map: Some(ConfigMapProjection {
            name: CA_CONFIG_MAP.to_owned(),
            items: Some(vec![KeyToPath {
                key: CA_FILE.to_owned(),
                path: CA_FILE.to_owned(),
                ..KeyToPath::default()
            }]),
            ..ConfigMapProjection::default()
        }),
        ..VolumeProjection::default()
    };
    Volume {
        name: VOLUME.to_owned(),
        projected: Some(ProjectedVolumeSource {
            sources: Some(vec![token, ca]),
            ..ProjectedVolumeSource::default()
        }),
        ..Volume::default()
    }
}
