//! Names what a failed step tried to do, to follow "cannot". A step's title reports it as done.

use crate::cluster::plan::step::{AdminRequest, KubeAction};

pub(super) fn in_kubernetes(action: &KubeAction) -> String {
    match action {
        KubeAction::Apply(object) => format!("apply {}", object.title()),
        KubeAction::Patch { api, name, what, .. } => {
            format!("update the {what} of {} {name}", api.kind)
        }
        KubeAction::ResizeClaim { name, size } => format!("request {} for PVC {name}", size.0),
        KubeAction::Rebuild(_) => "rebuild a node whose volume is lost".to_owned(),
        KubeAction::DropClaim { name, .. } | KubeAction::DeleteEmptyClaim { name, .. } => {
            format!("delete PVC {name}")
        }
        KubeAction::DropPool { name, .. } => format!("delete StatefulSet {name}"),
        KubeAction::DropPolicy { name, .. } => format!("delete NetworkPolicy {name}"),
        KubeAction::DeleteExternalObject { api, name, .. } => format!("delete {} {name}", api.kind),
        KubeAction::MarkClaim { name, .. } | KubeAction::MarkLeaving { name, .. } => {
            format!("update PVC {name}")
        }
        KubeAction::Replace { name, .. } => format!("replace StatefulSet {name}"),
        KubeAction::KeepRestarted { name, .. } => format!("update StatefulSet {name}"),
        KubeAction::Restart { pod, .. } => format!("restart {pod}"),
        KubeAction::SetRack { pod, .. } => format!("set the rack of {pod}"),
        KubeAction::SetAddresses { pod, .. } => format!("set the advertised addresses of {pod}"),
    }
}

pub(super) fn in_kafka(request: &AdminRequest) -> String {
    match request {
        AdminRequest::Elect(_) => "elect preferred leaders".to_owned(),
        AdminRequest::SetDefaults(_) => "set the default configs of all brokers".to_owned(),
        AdminRequest::Configure(_) => "apply spec.config".to_owned(),
        AdminRequest::RaiseMetadataVersion(version) => {
            format!("raise metadata.version to {version}")
        }
        AdminRequest::MakeQuorumDynamic => "raise kraft.version to 1".to_owned(),
        AdminRequest::DisableExtensions => "set barnabas.extensions.version to 0".to_owned(),
        AdminRequest::SetDefaultQuotas { .. } | AdminRequest::ExemptFromQuotas(_) => {
            "set the default user quotas".to_owned()
        }
        AdminRequest::Cordon { brokers, leaving: true } => format!("cordon brokers {brokers:?}"),
        AdminRequest::Cordon { brokers, .. } => format!("uncordon brokers {brokers:?}"),
        AdminRequest::Move(_) => "move replicas or leaders".to_owned(),
        AdminRequest::AddVoter { id, .. } => format!("add controller {id} to the quorum"),
        AdminRequest::RemoveVoter { id, .. } => format!("remove controller {id} from the quorum"),
        AdminRequest::Unregister(id) => format!("unregister broker {id}"),
        AdminRequest::UnregisterController(id) => format!("unregister controller {id}"),
    }
}
