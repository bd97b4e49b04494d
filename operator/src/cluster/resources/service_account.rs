//! The identity of broker pods, which has no rights. Its token is mounted only for brokers that
//! check tokens of others: Kubernetes shows its keys to whoever has one.

use barnabas_crds::cluster::ListenerAuthenticationType;
use k8s_openapi::api::core::v1::{
    ConfigMapProjection, KeyToPath, ProjectedVolumeSource, ServiceAccount,
    ServiceAccountTokenProjection, Volume, VolumeProjection,
};

use crate::cluster::spec::{Cluster, Pool};

/// Where the token is mounted, and whom the API server is known by.
pub(super) const MOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
/// Name of the volume.
pub(super) const VOLUME: &str = "account";
/// The file with the token.
pub(super) const TOKEN: &str = "token";
/// The file with the authority of the API server.
pub(super) const AUTHORITY: &str = "ca.crt";
/// The ConfigMap with it, which Kubernetes puts into each namespace.
const AUTHORITY_MAP: &str = "kube-root-ca.crt";
/// How long a token is valid, s: the kubelet replaces it in time.
const TOKEN_SECONDS: i64 = 3600;

/// The ServiceAccount of a cluster's pods.
pub(super) fn build(cluster: &Cluster) -> ServiceAccount {
    ServiceAccount {
        metadata: super::metadata(cluster, &name(cluster), None),
        automount_service_account_token: Some(false),
        ..ServiceAccount::default()
    }
}

pub(super) fn name(cluster: &Cluster) -> String {
    format!("{}-broker", cluster.name)
}

/// Where a file of the volume is.
pub(super) fn file(name: &str) -> String {
    format!("{MOUNT}/{name}")
}

/// Whether the nodes of a pool need the token.
pub(super) fn is_mounted(cluster: &Cluster, pool: &Pool) -> bool {
    let tokens = Some(ListenerAuthenticationType::ServiceAccount);
    pool.broker && cluster.listeners.iter().any(|it| it.authentication_type() == tokens)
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
    let authority = VolumeProjection {
        config_map: Some(ConfigMapProjection {
            name: AUTHORITY_MAP.to_owned(),
            items: Some(vec![KeyToPath {
                key: AUTHORITY.to_owned(),
                path: AUTHORITY.to_owned(),
                ..KeyToPath::default()
            }]),
            ..ConfigMapProjection::default()
        }),
        ..VolumeProjection::default()
    };
    Volume {
        name: VOLUME.to_owned(),
        projected: Some(ProjectedVolumeSource {
            sources: Some(vec![token, authority]),
            ..ProjectedVolumeSource::default()
        }),
        ..Volume::default()
    }
}
