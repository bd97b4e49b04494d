//! Executes and reports the steps of a plan.

pub(crate) mod actions;
mod attempt;
pub(crate) mod certificates;
mod configs;
pub(crate) mod dependencies;
mod healing;
mod moves;

use std::fmt::Display;

use barnabas_crds::KafkaCluster;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::runtime::events::EventType;
use kube::{Api, ResourceExt};

use self::dependencies::{has_no_dependents, waits_for};
use super::plan::config_update::ConfigUpdate;
use super::plan::step::{AdminRequest, KubeAction, PlanStep};
use super::remembered::is_rolling;
use super::resources::voter_listener;
use super::state::observed::Observed;
use super::{Context, Error, key_of, retry};
use crate::cluster::spec::Spec;
use crate::condition::Health;
use crate::event::is_namespace_terminating;
use crate::kafka::{self, Admin};
use crate::reason::Reason;

/// The failed steps of one reconciliation.
#[derive(Debug, Default)]
pub(super) struct StepFailures {
    /// The first failure of a step that other steps may depend on.
    pub blocking: Option<Health>,
    /// The first failure of a step without dependents.
    pub non_blocking: Option<Health>,
    /// Whether the next attempt waits, as after the API server rejected a step with dependents.
    pub backs_off: bool,
    /// The rejected steps without dependents.
    pub independent: Vec<PlanStep>,
    /// Whether an object changed after it was observed, so that the reconciliation must start over.
    pub is_stale: bool,
    /// Whether a pod was deleted despite the failures.
    pub has_restarted: bool,
}

impl StepFailures {
    /// Merges in the `earlier` failures of the same reconciliation.
    #[must_use]
    pub(super) fn or(self, earlier: Self) -> Self {
        Self {
            blocking: self.blocking.or(earlier.blocking),
            non_blocking: self.non_blocking.or(earlier.non_blocking),
            backs_off: self.backs_off || earlier.backs_off,
            is_stale: self.is_stale || earlier.is_stale,
            has_restarted: self.has_restarted || earlier.has_restarted,
            independent: [earlier.independent, self.independent].concat(),
        }
    }
}

/// The reason a step failed.
enum StepError {
    /// The namespace is terminating, so no objects can be created.
    NamespaceTerminating,
    /// The object was created concurrently, so the plan is stale.
    Outdated(Health),
    /// The object was modified concurrently, usually in its status.
    Modified,
    /// The request was rejected.
    Rejected(Health),
}

/// Executes the steps in order, skipping those that depend on a rejected step.
///
/// # Errors
///
/// Fails if the API server does not respond.
pub(super) async fn execute(
    context: &Context,
    cluster: &KafkaCluster,
    steps: &[PlanStep],
    spec: &Spec,
    observed: &Observed,
) -> Result<StepFailures, Error> {
    let admin = context.admins.get(&key_of(cluster));
    let mut failures = StepFailures::default();
    let mut rejected: Vec<&PlanStep> = Vec::new();
    for step in steps {
        if rejected.iter().any(|rejected| waits_for(step, rejected, spec, observed)) {
            continue;
        }
        let result = match step {
            PlanStep::Kafka(request) => apply_to_kafka(context, cluster, &admin, request).await,
            PlanStep::Kubernetes(action) => {
                apply_to_kubernetes(context, cluster, action, observed).await?
            }
        };
        match result {
            Ok(()) => failures.has_restarted |= step.restarted_pod().is_some(),
            Err(StepError::NamespaceTerminating) => break,
            Err(StepError::Modified) => {
                failures.is_stale = true;
                break;
            }
            Err(StepError::Outdated(health)) => {
                failures.blocking.get_or_insert(still_rolling(cluster, health));
                failures.backs_off = true;
                break;
            }
            Err(StepError::Rejected(health)) if has_no_dependents(step, spec, observed) => {
                failures.independent.push(step.clone());
                failures.non_blocking.get_or_insert(health);
            }
            Err(StepError::Rejected(health)) => {
                failures.blocking.get_or_insert(still_rolling(cluster, health));
                failures.backs_off |= matches!(step, PlanStep::Kubernetes(_));
                rejected.push(step);
            }
        }
    }
    Ok(failures)
}

/// Keeps the reason `RollingUpdate` when a step fails at the end of a rolling update. The status is
/// the only record that the update is unfinished.
pub(super) fn still_rolling(cluster: &KafkaCluster, mut blocking: Health) -> Health {
    if is_rolling(cluster) && blocking.reconciling.is_some() {
        blocking.reconciling = Some(Reason::RollingUpdate);
    }
    blocking
}

async fn apply_to_kubernetes(
    context: &Context,
    cluster: &KafkaCluster,
    action: &KubeAction,
    observed: &Observed,
) -> Result<Result<(), StepError>, Error> {
    let namespace = cluster.namespace().unwrap_or_default();
    match actions::apply(&context.client, &namespace, action, observed).await {
        Ok(()) => {
            let (reason, related) = event(&namespace, action);
            report_step(context, cluster, &action.title(), reason, related).await;
            Ok(Ok(()))
        }
        Err(error) if is_namespace_terminating(&error) => Ok(Err(StepError::NamespaceTerminating)),
        Err(kube::Error::Api(response))
            if response.reason == "Conflict"
                && matches!(action, KubeAction::Apply(object) if !object.is_new()) =>
        {
            Ok(Err(StepError::Modified))
        }
        Err(kube::Error::Api(response)) => {
            let message =
                format!("cannot {}: {}", attempt::in_kubernetes(action), response.message);
            let failing_for = context.failures.record(&key_of(cluster), &response);
            let mut health = retry::health(&response, &message, failing_for);
            if let (KubeAction::ResizeClaim { .. }, Some(reason)) = (action, &mut health.stalled) {
                *reason = Reason::StorageCannotGrow;
            }
            let is_new = matches!(action, KubeAction::Apply(object) if object.is_new());
            let is_outdated = is_new && response.code == 409;
            Ok(Err(if is_outdated {
                StepError::Outdated(health)
            } else {
                StepError::Rejected(health)
            }))
        }
        Err(error) => Err(error.into()),
    }
}

async fn apply_to_kafka(
    context: &Context,
    cluster: &KafkaCluster,
    admin: &Admin,
    request: &AdminRequest,
) -> Result<(), StepError> {
    let (reason, result) = match request {
        AdminRequest::Elect(partitions) => match admin.elect_preferred(partitions).await {
            // Brokers without this API elect the preferred leaders by themselves, later.
            Err(kafka::Error::Unsupported(_)) => (None, Ok(Ok(()))),
            other => (None, other.map(Ok)),
        },
        AdminRequest::Unregister(id) => (Some("UnregisteringBroker"), admin.unregister(*id).await),
        AdminRequest::UnregisterController(id) => match admin.unregister_controller(*id).await {
            Ok(Ok(false)) => return Ok(()),
            other => (Some("UnregisteringController"), other.map(|result| result.map(drop))),
        },
        AdminRequest::SetDefaults(change) => {
            (Some("SettingDefaults"), admin.set_defaults(change).await)
        }
        AdminRequest::Configure(update) => return configure(context, cluster, admin, update).await,
        AdminRequest::RaiseMetadataVersion(version) => {
            (Some("UpgradingMetadataVersion"), admin.raise_metadata_version(*version).await)
        }
        AdminRequest::MakeQuorumDynamic => {
            (Some("UpgradingQuorum"), admin.make_quorum_dynamic().await)
        }
        AdminRequest::DisableExtensions => {
            (Some("SettingExtensions"), admin.set_extensions_level(0).await)
        }
        AdminRequest::SetDefaultQuotas { change, exempt } => {
            (Some("SettingDefaultQuotas"), admin.set_default_quotas(change, exempt).await)
        }
        AdminRequest::ExemptFromQuotas(users) => {
            (Some("SettingDefaultQuotas"), admin.exempt_from_quotas(users).await)
        }
        AdminRequest::Cordon { brokers, leaving } => {
            let reason = if *leaving { "RemovingBrokers" } else { "KeepingBrokers" };
            (Some(reason), admin.cordon(brokers, *leaving).await)
        }
        AdminRequest::Move(step) => match moves::apply(context, cluster, admin, step).await {
            Ok(()) => (step.describe().0, Ok(Ok(()))),
            Err(error) => return Err(retryable(&attempt::in_kafka(request), &error)),
        },
        AdminRequest::AddVoter { id, directory, host } => (
            Some("AddingVoter"),
            admin
                .add_voter(*id, *directory, voter_listener(cluster.spec.effective_layout(), host))
                .await,
        ),
        AdminRequest::RemoveVoter { id, directory } => {
            (Some("RemovingVoter"), admin.remove_voter(*id, *directory).await)
        }
    };
    match result {
        Ok(Ok(())) => report_step(context, cluster, &request.title(), reason, None).await,
        // The steps after this one rely on the cordon.
        Ok(Err(rejection)) if matches!(request, AdminRequest::Cordon { .. }) => {
            return Err(retryable(&attempt::in_kafka(request), &rejection));
        }
        // The next reconciliation repeats the request if it is still needed.
        Ok(Err(rejection)) => {
            let title = format!("cannot {}", attempt::in_kafka(request));
            tracing::warn!(cluster = cluster.name_any(), %rejection, title, "rejected by Kafka");
        }
        Err(error) => {
            context.metrics.failures.with_label_values(&["KafkaCluster"]).inc();
            return Err(retryable(&attempt::in_kafka(request), &error));
        }
    }
    Ok(())
}

async fn configure(
    context: &Context,
    cluster: &KafkaCluster,
    admin: &Admin,
    update: &ConfigUpdate,
) -> Result<(), StepError> {
    let claims = Api::namespaced(context.client.clone(), &cluster.namespace().unwrap_or_default());
    let result = configs::apply(&claims, admin, update.clone()).await;
    let applied = result.map_err(|error| retryable("apply spec.config", &error))?;
    let reason = (!applied.changes.is_empty()).then_some("Reconfiguring");
    report_step(context, cluster, &applied.title(), reason, None).await;
    Ok(())
}

fn retryable(attempt: &str, why: &dyn Display) -> StepError {
    let message = format!("cannot {attempt}: {why}; retrying");
    StepError::Rejected(Health::reconciling(Reason::TryingAgain, message))
}

/// Logs a completed step, and publishes an Event if `reason` is set.
async fn report_step(
    context: &Context,
    cluster: &KafkaCluster,
    title: &str,
    reason: Option<&'static str>,
    related: Option<ObjectReference>,
) {
    let namespace = cluster.namespace().unwrap_or_default();
    tracing::info!(cluster = cluster.name_any(), namespace, "{title}");
    if let Some(reason) = reason {
        context.events.publish_about(cluster, related, EventType::Normal, reason, title).await;
    }
}

/// Returns the reason and the related object of an action's Event.
fn event(namespace: &str, action: &KubeAction) -> (Option<&'static str>, Option<ObjectReference>) {
    let related = |kind: &str, name: &str, uid: Option<&String>| {
        Some(ObjectReference {
            api_version: Some("v1".to_owned()),
            kind: Some(kind.to_owned()),
            name: Some(name.to_owned()),
            namespace: Some(namespace.to_owned()),
            uid: uid.cloned(),
            ..ObjectReference::default()
        })
    };
    match action {
        KubeAction::Patch { .. }
        | KubeAction::Apply(_)
        | KubeAction::MarkClaim { .. }
        | KubeAction::MarkLeaving { .. }
        | KubeAction::KeepRestarted { .. }
        | KubeAction::SetRack { .. }
        | KubeAction::SetAddresses { .. } => (None, None),
        KubeAction::DropPolicy { .. } => (Some("DeletingNetworkPolicy"), None),
        KubeAction::DeleteExternalObject { .. } => (Some("RemovingAddress"), None),
        KubeAction::ResizeClaim { name, .. } => {
            (Some("GrowingStorage"), related("PersistentVolumeClaim", name, None))
        }
        KubeAction::Rebuild(step) => (step.event_reason(), None),
        KubeAction::DropClaim { name, uid, .. } | KubeAction::DeleteEmptyClaim { name, uid } => {
            (Some("DeletingClaim"), related("PersistentVolumeClaim", name, Some(uid)))
        }
        KubeAction::DropPool { .. } => (Some("RemovingPool"), None),
        KubeAction::Replace { .. } => (Some("ReplacingStatefulSet"), None),
        KubeAction::Restart { pod, uid, .. } => {
            (Some("RestartingBroker"), related("Pod", pod, Some(uid)))
        }
    }
}
