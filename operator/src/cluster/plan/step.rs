//! The steps of a plan: Kubernetes actions and Kafka requests.
//!
//! Every `uid` is a precondition that protects a recreated object of the same name.

pub(crate) mod moves;

use barnabas_crds::cluster::MetadataVersion;
use barnabas_wire::Uuid;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::core::ApiResource;
use kube::{Resource, ResourceExt};
use serde_json::Value;

use super::config_update::ConfigUpdate;
use super::rebuild_step::RebuildStep;
use crate::k8s::rendered::Rendered;
use crate::kafka::{ConfigChange, DefaultQuotaChange, InheritedQuotas};

/// Annotation that `kubectl rollout restart` sets on the pods of a StatefulSet.
pub(crate) const RESTARTED: &str = "kubectl.kubernetes.io/restartedAt";

/// A change to a Kubernetes object.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum KubeAction {
    /// Creates or changes an object.
    Apply(Rendered),
    /// Sends a merge patch. `what` names the changed part.
    Patch { api: ApiResource, name: String, what: &'static str, patch: Value },
    /// Changes the requested size of a PVC.
    ResizeClaim {
        /// Name of the claim.
        name: String,
        /// The new size.
        size: Quantity,
    },
    /// Rebuilds a node whose volume is lost.
    Rebuild(RebuildStep),
    /// Deletes a PVC that was never bound.
    DropClaim {
        /// Name of the claim.
        name: String,
        uid: String,
        /// Resource version precondition, in case the PVC is bound meanwhile.
        version: String,
        /// Name and UID of the pending pod, which is recreated with the PVC.
        pod: Option<(String, String)>,
    },
    /// Deletes the PVC of a node that was emptied and removed.
    DeleteEmptyClaim { name: String, uid: String },
    /// Deletes the StatefulSet and ConfigMap of a pool that holds no data.
    DropPool {
        name: String,
        /// UID of the StatefulSet.
        uid: String,
    },
    /// Deletes the operator's NetworkPolicy after the spec disables it.
    DropPolicy { name: String, uid: String },
    /// Deletes a Service or route of a removed broker or listener.
    DeleteExternalObject { api: ApiResource, name: String, uid: String },
    /// Records on a PVC whether its node is a voter.
    MarkClaim {
        /// Name of the claim.
        name: String,
        /// Namespace and name of the KafkaCluster, if the node is a voter.
        votes_in: Option<String>,
    },
    /// Records on a PVC whether its broker is cordoned.
    MarkLeaving {
        /// Name of the claim.
        name: String,
        /// The annotation value, or `None` once uncordoned.
        mark: Option<&'static str>,
    },
    /// Deletes a StatefulSet but not its pods: its claim templates cannot be changed.
    Replace {
        /// Name of the StatefulSet.
        name: String,
        uid: String,
        /// The replacement. Nothing is deleted if its dry run is rejected.
        successor: Rendered,
    },
    /// Copies the pods' `restartedAt` annotation to a recreated StatefulSet, so that they do not
    /// appear outdated.
    KeepRestarted {
        /// Name of the StatefulSet.
        name: String,
        /// The timestamp set by `kubectl rollout restart`.
        at: String,
    },
    /// Deletes an outdated pod, which its StatefulSet recreates.
    Restart {
        /// Name of the pod.
        pod: String,
        uid: String,
        /// The human-readable reason.
        why: &'static str,
        /// Number of partitions that reject `acks=all` writes during the restart.
        exposed: usize,
    },
    /// Annotates a pod with the rack of its Kubernetes node.
    SetRack {
        /// Name of the pod.
        pod: String,
        uid: String,
        /// The rack; empty if the node has none.
        rack: String,
    },
    /// Annotates a pod with its broker's advertised addresses.
    SetAddresses {
        /// Name of the pod.
        pod: String,
        uid: String,
        /// The addresses, as in `advertised.listeners`.
        addresses: String,
    },
}

impl PlanStep {
    /// The pod that the step restarts, if any.
    pub(crate) fn restarted_pod(&self) -> Option<&String> {
        let Self::Kubernetes(KubeAction::Restart { pod, .. }) = self else { return None };
        Some(pod)
    }
}

impl KubeAction {
    /// A merge patch that has no effect if `object` has changed since it was read.
    pub(crate) fn patch<K: Resource<DynamicType = ()>>(
        object: &K,
        what: &'static str,
        mut patch: Value,
    ) -> Self {
        patch["metadata"]["resourceVersion"] = object.resource_version().into();
        Self::Patch { api: ApiResource::erase::<K>(&()), name: object.name_any(), what, patch }
    }

    /// Describes the action for logs and Events.
    #[must_use]
    pub(crate) fn title(&self) -> String {
        match self {
            Self::Apply(rendered) => format!("applied {}", rendered.title()),
            Self::Patch { api, name, what, .. } => {
                format!("updated the {what} of {} {name}", api.kind)
            }
            Self::ResizeClaim { name, size } => format!("requested {} for PVC {name}", size.0),
            Self::Rebuild(step) => step.title(),
            Self::DropClaim { name, .. } => {
                format!("deleted PVC {name}, which was never bound and does not match the spec")
            }
            Self::DeleteEmptyClaim { name, .. } => format!("deleted PVC {name} of a removed node"),
            Self::DropPool { name, .. } => {
                format!("deleted StatefulSet {name}, whose nodes hold no data")
            }
            Self::DropPolicy { name, .. } => format!("deleted NetworkPolicy {name}"),
            Self::DeleteExternalObject { api, name, .. } => format!("deleted {} {name}", api.kind),
            Self::MarkClaim { name, votes_in: Some(_) } => {
                format!("marked PVC {name} as belonging to a voter")
            }
            Self::MarkClaim { name, .. } => {
                format!("removed the voter mark from PVC {name}")
            }
            Self::MarkLeaving { name, mark: Some(_) } => {
                format!("marked PVC {name} as belonging to a cordoned broker")
            }
            Self::MarkLeaving { name, .. } => {
                format!("removed the cordon mark from PVC {name}")
            }
            Self::Replace { name, .. } => format!("replacing StatefulSet {name}"),
            Self::KeepRestarted { name, at } => {
                format!("restored restartedAt={at} on StatefulSet {name}")
            }
            Self::Restart { pod, why, exposed: 0, .. } => format!("restarting {pod}: {why}"),
            Self::Restart { pod, why, exposed, .. } => format!(
                "restarting {pod}: {why}; {exposed} partitions have no replica to spare and \
                 cannot be produced to until it is back"
            ),
            Self::SetRack { pod, rack, .. } if rack.is_empty() => {
                format!("the node of {pod} has no rack")
            }
            Self::SetRack { pod, rack, .. } => format!("set the rack of {pod} to {rack}"),
            Self::SetAddresses { pod, .. } => format!("set the advertised addresses of {pod}"),
        }
    }
}

/// One step towards the spec.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum PlanStep {
    /// A Kubernetes API call.
    Kubernetes(KubeAction),
    /// A Kafka admin request.
    Kafka(AdminRequest),
}

/// A Kafka admin request.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum AdminRequest {
    /// Runs a preferred leader election.
    Elect(Vec<(String, i32)>),
    /// Sets configs for all brokers, without a restart.
    SetDefaults(ConfigChange),
    /// Applies dynamic configs from the spec.
    Configure(Box<ConfigUpdate>),
    RaiseMetadataVersion(MetadataVersion),
    /// Raises `kraft.version` to 1.
    MakeQuorumDynamic,
    DisableExtensions,
    /// Changes the default user quotas.
    SetDefaultQuotas {
        change: DefaultQuotaChange,
        /// The users of the nodes and of the operator, which must not be throttled.
        exempt: Vec<String>,
    },
    /// Keeps default quotas from throttling the nodes and the operator.
    ExemptFromQuotas(InheritedQuotas),
    /// Cordons or uncordons brokers.
    Cordon {
        brokers: Vec<i32>,
        /// `true` to cordon, `false` to uncordon.
        leaving: bool,
    },
    /// Starts, throttles or finishes replica moves.
    Move(moves::MoveStep),
    /// Adds a controller to the quorum, with its directory ID and DNS name.
    AddVoter {
        id: i32,
        directory: Uuid,
        host: String,
    },
    /// Removes a controller from the quorum.
    RemoveVoter {
        id: i32,
        /// The voter's directory ID.
        directory: Uuid,
    },
    /// Unregisters a removed broker.
    Unregister(i32),
    /// Unregisters a removed controller.
    UnregisterController(i32),
}

impl AdminRequest {
    /// Describes the request for logs and Events.
    #[must_use]
    pub(crate) fn title(&self) -> String {
        match self {
            Self::Elect(partitions) => {
                format!("elected the preferred leaders of {} partitions", partitions.len())
            }
            Self::SetDefaults(change) => {
                let describe_change = |(name, value): (&String, &Option<String>)| match value {
                    Some(value) => format!("set {name}={value} for all brokers"),
                    None => format!("reset {name} to its default for all brokers"),
                };
                change.iter().map(describe_change).collect::<Vec<_>>().join(", ")
            }
            Self::Configure(update) => update.title(),
            Self::RaiseMetadataVersion(version) => format!("raised metadata.version to {version}"),
            Self::MakeQuorumDynamic => "raised kraft.version to 1".to_owned(),
            Self::DisableExtensions => "set barnabas.extensions.version to 0".to_owned(),
            Self::SetDefaultQuotas { change, .. } => {
                let describe_change = |(name, value): (&String, &Option<i64>)| match value {
                    Some(value) => format!("set the default user quota {name}={value}"),
                    None => format!("removed the default user quota {name}"),
                };
                change.iter().map(describe_change).collect::<Vec<_>>().join(", ")
            }
            Self::ExemptFromQuotas(users) => {
                let users: Vec<&str> = users.keys().map(String::as_str).collect();
                format!("exempted {} from the default user quotas", users.join(", "))
            }
            Self::Cordon { brokers, leaving } => {
                let ids: Vec<String> = brokers.iter().map(i32::to_string).collect();
                let verb = if *leaving { "cordoned" } else { "uncordoned" };
                format!("{verb} brokers {}", ids.join(", "))
            }
            Self::Move(step) => step.describe().1,
            Self::AddVoter { id, .. } => format!("added controller {id} to the quorum"),
            Self::RemoveVoter { id, .. } => format!("removed controller {id} from the quorum"),
            Self::Unregister(id) => format!("unregistered broker {id}"),
            Self::UnregisterController(id) => format!("unregistered controller {id}"),
        }
    }
}
