//! What a pass does, in one order: steps in Kubernetes and steps in Kafka.

use std::collections::BTreeMap;

use barnabas_wire::Uuid;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::core::ApiResource;

use crate::k8s::rendered::Rendered;
use crate::kafka::{Assignment, ConfigChange, DefaultQuotaChange, InheritedQuotas};

/// Annotation that `kubectl rollout restart` sets on the pods of a StatefulSet.
pub(crate) const RESTARTED: &str = "kubectl.kubernetes.io/restartedAt";

/// One step towards the spec, in Kubernetes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Action {
    /// Creates or changes an object.
    Apply(Rendered),
    /// Asks for another size of a disk.
    ResizeClaim {
        /// Name of the claim.
        name: String,
        /// Its new size.
        size: Quantity,
    },
    /// Deletes a claim that never got a disk.
    DropClaim {
        /// Name of the claim.
        name: String,
        /// Which one, so that a newer one is left alone.
        uid: String,
        /// Its version, so that it is left alone when it gets a disk meanwhile.
        version: String,
        /// Name and uid of the pod that waits for it: that is made again, with the claim.
        pod: Option<(String, String)>,
    },
    /// Deletes the StatefulSet and the ConfigMap of a pool whose nodes never had a disk.
    DropPool {
        name: String,
        /// Which StatefulSet, so that a newer one is left alone.
        uid: String,
    },
    /// Deletes the NetworkPolicy of a cluster that is to have none of the operator's.
    DropPolicy {
        name: String,
        /// Which one, so that a newer one is left alone.
        uid: String,
    },
    /// Deletes what led clients to a broker or listener that there is no more.
    DropWay {
        api: ApiResource,
        name: String,
        /// Which one, so that a newer one is left alone.
        uid: String,
    },
    /// Writes on a disk whether its node is a voter.
    MarkClaim {
        /// Name of the claim.
        name: String,
        /// Namespace and name of the KafkaCluster that it votes in, if it does.
        votes_in: Option<String>,
    },
    /// Writes on a disk whether its broker gets no new replicas.
    MarkLeaving {
        /// Name of the claim.
        name: String,
        /// The value of the annotation. None if the broker gets new replicas again.
        mark: Option<&'static str>,
    },
    /// Deletes a StatefulSet but not its pods: its claim templates cannot be changed.
    Replace {
        /// Name of the StatefulSet.
        name: String,
        /// Which one, so that a newer one is left alone.
        uid: String,
        /// What takes its place: it stays if Kubernetes would refuse that.
        successor: Rendered,
    },
    /// Writes on the pods of a StatefulSet that is made again when somebody last had them
    /// restarted. They say so already, and would be taken for outdated.
    KeepRestarted {
        /// Name of the StatefulSet.
        name: String,
        /// When, as `kubectl rollout restart` wrote it.
        at: String,
    },
    /// Deletes a pod that runs an old spec; its StatefulSet makes a new one.
    Restart {
        /// Name of the pod.
        pod: String,
        /// Which one, so that a newer one is left alone.
        uid: String,
        /// Why, for people.
        why: &'static str,
        /// Partitions that nobody can produce to with `acks=all` until it is back.
        exposed: usize,
    },
    /// Writes the rack of the Kubernetes node that a pod runs on on the pod.
    SetRack {
        /// Name of the pod.
        pod: String,
        /// Which one, so that a newer one is left alone.
        uid: String,
        /// The rack; empty if the node has none.
        rack: String,
    },
    /// Writes on a pod which addresses its broker advertises.
    SetAddresses {
        /// Name of the pod.
        pod: String,
        /// Which one, so that a newer one is left alone.
        uid: String,
        /// The addresses, as in `advertised.listeners`.
        addresses: String,
    },
}

impl Action {
    /// What is done, for people.
    #[must_use]
    pub(crate) fn title(&self) -> String {
        match self {
            Self::Apply(rendered) => format!("applied {}", rendered.title()),
            Self::ResizeClaim { name, size } => format!("asked for {} of disk {name}", size.0),
            Self::DropClaim { name, .. } => {
                format!("deleted claim {name}, which never got a disk and is not as the spec says")
            }
            Self::DropPool { name, .. } => {
                format!("deleted StatefulSet {name}, whose nodes never had a disk")
            }
            Self::DropPolicy { name, .. } => format!("deleted NetworkPolicy {name}"),
            Self::DropWay { api, name, .. } => format!("deleted {} {name}", api.kind),
            Self::MarkClaim { name, votes_in: Some(_) } => {
                format!("marked disk {name} as that of a voter")
            }
            Self::MarkClaim { name, .. } => {
                format!("marked disk {name} as that of a controller that votes no more")
            }
            Self::MarkLeaving { name, mark: Some(_) } => {
                format!("marked disk {name} as that of a broker that gets no new replicas")
            }
            Self::MarkLeaving { name, .. } => {
                format!("marked disk {name} as that of a broker that gets new replicas again")
            }
            Self::Replace { name, .. } => format!("replacing StatefulSet {name}"),
            Self::KeepRestarted { name, at } => {
                format!("StatefulSet {name} keeps that it was restarted at {at}")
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
            Self::SetAddresses { pod, .. } => format!("set the addresses of {pod} for clients"),
        }
    }
}

/// One step towards the spec.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Step {
    /// One that the API server is asked for.
    Kubernetes(Action),
    /// One that the brokers are asked for.
    Kafka(Request),
}

/// What the brokers are asked for.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Request {
    /// Gives partitions back to the brokers that are to lead them.
    Elect(Vec<(String, i32)>),
    /// Sets configs for all brokers, without a restart.
    SetDefaults(ConfigChange),
    /// Changes the quotas of users without their own.
    SetDefaultQuotas {
        change: DefaultQuotaChange,
        /// The users of the nodes and of the operator, which must not be throttled.
        exempt: Vec<String>,
    },
    /// Keeps default quotas from throttling the nodes and the operator.
    ExemptFromQuotas(InheritedQuotas),
    /// Keeps new replicas away from brokers that are to go, or lets those that stay have some.
    Cordon {
        brokers: Vec<i32>,
        /// Whether they are to go.
        leaving: bool,
    },
    /// Gives partitions of internal topics more replicas.
    Replicate(BTreeMap<String, Assignment>),
    /// Moves replicas from drained brokers to others.
    Drain(BTreeMap<String, Assignment>),
    /// Takes a controller out of the quorum.
    RemoveVoter {
        id: i32,
        /// The directory id of the voter's disk.
        directory: Uuid,
    },
    /// Lets the controllers forget a broker that is gone for good.
    Unregister(i32),
}

impl Request {
    /// What is done, for people.
    #[must_use]
    pub(crate) fn title(&self) -> String {
        match self {
            Self::Elect(partitions) => {
                format!("gave {} partitions back to their preferred leaders", partitions.len())
            }
            Self::SetDefaults(change) => {
                let one = |(name, value): (&String, &Option<String>)| match value {
                    Some(value) => format!("set {name}={value} for all brokers"),
                    None => format!("left {name} to its default for all brokers"),
                };
                change.iter().map(one).collect::<Vec<_>>().join(", ")
            }
            Self::SetDefaultQuotas { change, .. } => {
                let one = |(name, value): (&String, &Option<i64>)| match value {
                    Some(value) => format!("set the default user quota {name}={value}"),
                    None => format!("removed the default user quota {name}"),
                };
                change.iter().map(one).collect::<Vec<_>>().join(", ")
            }
            Self::ExemptFromQuotas(users) => {
                let users: Vec<&str> = users.keys().map(String::as_str).collect();
                format!("exempted {} from the default user quotas", users.join(", "))
            }
            Self::Cordon { brokers, leaving } => {
                let ids: Vec<String> = brokers.iter().map(i32::to_string).collect();
                let get = if *leaving { "get no new replicas" } else { "get new replicas again" };
                format!("brokers {} {get}", ids.join(", "))
            }
            Self::Replicate(topics) => {
                let names: Vec<&str> = topics.keys().map(String::as_str).collect();
                format!("gave {} more replicas", names.join(", "))
            }
            Self::Drain(topics) => {
                let count: usize = topics.values().map(BTreeMap::len).sum();
                format!("moving {count} partitions away from drained brokers")
            }
            Self::RemoveVoter { id, .. } => format!("took controller {id} out of the quorum"),
            Self::Unregister(id) => format!("let the controllers forget broker {id}"),
        }
    }
}
