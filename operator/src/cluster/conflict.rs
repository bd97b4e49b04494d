//! What is in the way of a spec.

use super::resources::custom_certificates::Unusable;

/// What is in the way of a plan.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Conflict {
    /// An object of the same name belongs to somebody else.
    #[error("{object} {owner}: rename this cluster or its pool, or delete the other")]
    Foreign {
        /// Kind and name of the object.
        object: String,
        /// Whose it is, in words.
        owner: String,
    },
    /// The disks hold the quorum of another cluster.
    #[error(
        "disk {disk} is that of a controller of KafkaCluster {from}, and the controllers would \
         look for each other there: restore the disks for a cluster of that namespace and name, or \
         delete the KafkaCluster and its PersistentVolumeClaims and create it again, empty"
    )]
    Moved {
        /// Name of a claim.
        disk: String,
        /// Namespace and name of the cluster.
        from: String,
    },
    /// Nodes with disks are not in the spec any more.
    #[error(
        "the spec has no pool with the nodes of StatefulSet {set} any more, and disk {disk} may \
         hold their data: restore the pool with its firstNodeId"
    )]
    Abandoned {
        /// Name of the StatefulSet.
        set: String,
        /// Name of a claim.
        disk: String,
    },
    /// The authorities of the cluster cannot be read.
    #[error(
        "Secret {secret} is damaged ({why}): restore it. Or delete it, and the operator makes new \
         authorities; what the old ones signed stays valid for three weeks"
    )]
    Damaged {
        /// Name of the Secret.
        secret: String,
        /// What is wrong, without its content.
        why: String,
    },
    /// Kubernetes refuses a Secret with certificates.
    #[error(
        "Kubernetes refuses a Secret that the certificates of the nodes need ({why}): give the \
         operator the rights that come with its release, or change the quota or the rule that the \
         message names"
    )]
    Refused {
        /// The reason that Kubernetes gives.
        why: String,
    },
    /// What a listener is to have from somebody else cannot be used.
    #[error(
        "Secret {secret}, with the {what} of listener {listener}, {why}. Until then, the listener \
         goes on with what it has"
    )]
    Certificate {
        /// What it is to have.
        what: &'static str,
        /// Name of the listener.
        listener: String,
        /// Name of the Secret.
        secret: String,
        /// Why not.
        why: Unusable,
    },
    /// The authority that is to vouch for those of the operator cannot be used.
    #[error(
        "Secret {secret}, with the authority of the cluster, {why}. Until then, certificates lead \
         to the authority that they led to before"
    )]
    Authority {
        /// Name of the Secret.
        secret: String,
        /// Why not.
        why: Unusable,
    },
    /// Nodes with this image would not start with listeners that have TLS.
    #[error(
        "image {image} is of a release without TLS, and brokers would not start with such a \
         listener: name a newer image. If there is a newer one under this name by now, restart the \
         brokers with kubectl rollout restart"
    )]
    OldImage {
        /// The name of the image that has no TLS.
        image: String,
    },
    /// A pool had other node ids.
    #[error(
        "disk {disk} is left of a node that pool {pool} cannot have any more, since its ids begin \
         elsewhere: create the KafkaCluster again with firstNodeId: {first} in this pool, or \
         delete the pool's PersistentVolumeClaims to begin without their data"
    )]
    Renumbered {
        /// Name of a claim.
        disk: String,
        /// The pool's name.
        pool: String,
        /// The lowest id that it has a disk for.
        first: i32,
    },
}

impl Conflict {
    /// The reason for programs.
    #[must_use]
    pub(crate) fn reason(&self) -> &'static str {
        match self {
            Self::Foreign { .. } => "NameTaken",
            Self::Damaged { .. } => "CertificatesDamaged",
            Self::Refused { .. } => "Refused",
            Self::Certificate { .. } | Self::Authority { .. } => "CertificateUnusable",
            Self::OldImage { .. } => "ImageTooOld",
            Self::Moved { .. } => "DisksOfAnotherCluster",
            Self::Renumbered { .. } => "DisksOfOtherNodes",
            Self::Abandoned { .. } => "PoolHasDisks",
        }
    }
}
