//! Conflicts that prevent a spec from being applied.

use barnabas_crds::KafkaCluster;
use jiff::Timestamp;

use super::resources::custom_certificates::CertificateError;
use crate::condition::Health;
use crate::reason::Reason;

/// A condition that blocks all or part of a plan.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Conflict {
    /// An object of the same name has another owner.
    #[error("{object} {owner}: rename this cluster or its pool, or delete the conflicting object")]
    Foreign {
        /// Kind and name of the object.
        object: String,
        /// Description of the owner.
        owner: String,
    },
    /// The PVCs hold the metadata quorum of another cluster.
    #[error(
        "PVC {disk} belongs to a controller of KafkaCluster {from} and stores that cluster's \
         controller addresses: restore the PVCs into a cluster with that namespace and name, or \
         delete the KafkaCluster and its PersistentVolumeClaims and recreate it empty"
    )]
    Moved {
        /// Name of the PVC.
        disk: String,
        /// Namespace and name of the cluster.
        from: String,
    },
    /// Nodes that have PVCs were removed from the spec.
    #[error(
        "the spec no longer has a pool for the nodes of StatefulSet {set}, and PVC {disk} may \
         hold their data: restore the pool with its firstNodeId and roles"
    )]
    Abandoned {
        /// Name of the StatefulSet.
        set: String,
        /// Name of the PVC.
        disk: String,
    },
    /// The cluster's CAs cannot be parsed.
    #[error(
        "Secret {secret} is corrupt ({why}): restore it, or delete it so that the operator \
         creates new CAs; certificates from the old CAs stay valid for three weeks"
    )]
    CorruptSecret {
        /// Name of the Secret.
        secret: String,
        /// The error, without any Secret content.
        why: String,
    },
    /// Kubernetes rejected a request for a certificate Secret.
    #[error(
        "Kubernetes rejected a Secret needed for the node certificates ({why}): grant the \
         operator the RBAC permissions of its release, or change the quota or policy named in \
         the error"
    )]
    SecretRejected {
        /// The API server's error message.
        why: String,
    },
    /// A listener's user-provided certificate or client CA is unusable.
    #[error(
        "Secret {secret} ({what} of listener {listener}) {why}. Until then, the listener keeps \
         its current certificates"
    )]
    Certificate {
        /// The purpose of the Secret: certificate, client CA or OAuth issuer CA.
        what: &'static str,
        /// Name of the listener.
        listener: String,
        /// Name of the Secret.
        secret: String,
        /// The validation error.
        why: CertificateError,
    },
    /// The CA of a listener's OAuth issuer is unusable, and the brokers have no copy of it.
    #[error(
        "Secret {secret} (OAuth issuer CA of listener {listener}) {why}. Until then, the brokers \
         fetch no keys from that issuer"
    )]
    IssuerCa {
        /// Name of the listener.
        listener: String,
        /// Name of the Secret.
        secret: String,
        /// The validation error.
        why: CertificateError,
    },
    /// The console's OIDC client secret is unusable, and the nodes have no earlier copy.
    #[error(
        "console.oidc.clientSecret needs Secret {secret} with the key {key}: set it to printable \
         ASCII without spaces. Until then, the console offers no OIDC sign-in"
    )]
    ClientSecret { secret: String, key: String },
    /// The console's OIDC client secret has become unusable.
    #[error(
        "console.oidc.clientSecret needs Secret {secret} with the key {key}: set it to printable \
         ASCII without spaces. Until then, the brokers use the previous value"
    )]
    StaleClientSecret { secret: String, key: String },
    /// The user-provided parent CA is unusable.
    #[error(
        "Secret {secret} (cluster CA) {why}. Until then, certificates chain to the previous CA"
    )]
    ParentCa {
        /// Name of the Secret.
        secret: String,
        /// The validation error.
        why: CertificateError,
    },
    /// `spec.clusterId` is not the ID of the existing data.
    #[error("the volumes belong to cluster {actual}: set spec.clusterId to that ID, or remove it")]
    ClusterId { actual: String },
    /// `spec.clusterId` is set, but a node would get a new volume.
    #[error(
        "spec.clusterId recovers existing volumes, but PVC {disk} does not exist: create it for \
         that node's volume, or remove clusterId to create an empty cluster"
    )]
    MissingVolume { disk: String },
    /// An existing object has other names than the spec implies.
    #[error(
        "{object} has another layout than the spec: restore spec.layout and storage.volumeId, or \
         use barnabas adopt strimzi for a cluster that Strimzi runs"
    )]
    Layout { object: String },
    /// Strimzi's CA cannot be imported.
    #[error(
        "cannot take over Strimzi's CA: Secrets {secret} and {secret}-cert must hold one CA with \
         its key, and spec.clusterId must be set. For a new cluster, choose another name"
    )]
    StrimziCa { secret: String },
    /// A pool's node IDs have changed.
    #[error(
        "PVC {disk} belongs to a node outside the ID range of pool {pool}: recreate the \
         KafkaCluster with firstNodeId: {first} in this pool, or delete the pool's \
         PersistentVolumeClaims to start without their data"
    )]
    Renumbered {
        /// Name of the PVC.
        disk: String,
        /// The pool's name.
        pool: String,
        /// The lowest node ID that has a PVC.
        first: i32,
    },
}

impl Conflict {
    /// A missing Secret stalls only after a grace period, because it may be applied later.
    pub(crate) fn health(&self, cluster: &KafkaCluster, now: Timestamp) -> Health {
        let stalled = Health::stalled(self.reason(), self.to_string());
        let is_missing = match self {
            Self::Certificate { why, .. }
            | Self::IssuerCa { why, .. }
            | Self::ParentCa { why, .. } => *why == CertificateError::Missing,
            Self::ClientSecret { .. } | Self::StaleClientSecret { .. } => true,
            _ => false,
        };
        if is_missing {
            stalled.with_grace(cluster.status.as_ref().map_or(&[], |it| &it.conditions), now)
        } else {
            stalled
        }
    }

    /// Returns the condition reason.
    #[must_use]
    pub(crate) fn reason(&self) -> Reason {
        match self {
            Self::Foreign { .. } => Reason::NameTaken,
            Self::Layout { .. } => Reason::LayoutMismatch,
            Self::CorruptSecret { .. } | Self::StrimziCa { .. } => Reason::CertificatesDamaged,
            Self::SecretRejected { .. } => Reason::Refused,
            Self::Certificate { .. } | Self::IssuerCa { .. } | Self::ParentCa { .. } => {
                Reason::CertificateUnusable
            }
            Self::ClientSecret { .. } | Self::StaleClientSecret { .. } => {
                Reason::ClientSecretMissing
            }
            Self::ClusterId { .. } => Reason::ClusterIdMismatch,
            Self::MissingVolume { .. } => Reason::VolumeMissing,
            Self::Moved { .. } => Reason::DisksOfAnotherCluster,
            Self::Renumbered { .. } => Reason::DisksOfOtherNodes,
            Self::Abandoned { .. } => Reason::PoolHasDisks,
        }
    }
}
