//! Takes the steps of a pass, and reports them.

pub(crate) mod actions;
pub(crate) mod certificates;
pub(crate) mod dependencies;

use std::fmt::Display;

use barnabas_crds::KafkaCluster;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::ResourceExt;
use kube::runtime::events::EventType;

use self::dependencies::{is_aside, waits_for};
use super::plan::step::{Action, Request, Step};
use super::spec::Cluster;
use super::state::observed::Observed;
use super::status::ROLLING;
use super::status::store::rolls;
use super::{Context, Error, key_of, retry};
use crate::condition::Health;
use crate::event::namespace_ends;
use crate::kafka::{self, Admin};

/// The steps of a pass that were refused.
#[derive(Debug, Default)]
pub(super) struct Refusals {
    /// Why the first step was refused that others may rely on.
    pub halted: Option<Health>,
    /// Why the first step was refused that no other relies on.
    pub aside: Option<Health>,
    /// Whether the API server refused a step that others may rely on.
    pub by_kubernetes: bool,
}

impl Refusals {
    /// These refusals together with the `earlier` ones of the same pass.
    #[must_use]
    pub(super) fn or(self, earlier: Self) -> Self {
        Self {
            halted: self.halted.or(earlier.halted),
            aside: self.aside.or(earlier.aside),
            by_kubernetes: self.by_kubernetes || earlier.by_kubernetes,
        }
    }
}

/// Why a step was not taken.
enum Undone {
    /// The namespace ends: nothing can be made in it any more.
    Ending,
    /// Somebody else created the object first, so the plan is outdated.
    Outdated(Health),
    /// It was refused.
    Refused(Health),
}

/// Takes the steps in order, but none that has to wait for one that was refused.
///
/// # Errors
/// The API server did not answer.
pub(super) async fn carry_out(
    context: &Context,
    cluster: &KafkaCluster,
    steps: &[Step],
    (valid, observed): (&Cluster, &Observed),
) -> Result<Refusals, Error> {
    let admin = context.admins.of(&key_of(cluster));
    let mut refusals = Refusals::default();
    let mut refused: Vec<&Step> = Vec::new();
    for step in steps {
        if refused.iter().any(|refused| waits_for(step, refused, valid, observed)) {
            continue;
        }
        let taken = match step {
            Step::Kafka(request) => in_kafka(context, cluster, &admin, request).await,
            Step::Kubernetes(action) => in_kubernetes(context, cluster, action, observed).await?,
        };
        match taken {
            Ok(()) => {}
            Err(Undone::Ending) => break,
            Err(Undone::Outdated(health)) => {
                refusals.halted.get_or_insert(still_rolling(cluster, health));
                refusals.by_kubernetes = true;
                break;
            }
            Err(Undone::Refused(health)) if is_aside(step) => {
                refusals.aside.get_or_insert(health);
            }
            Err(Undone::Refused(health)) => {
                refusals.halted.get_or_insert(still_rolling(cluster, health));
                refusals.by_kubernetes |= matches!(step, Step::Kubernetes(_));
                refused.push(step);
            }
        }
    }
    Ok(refusals)
}

/// Keeps the reason `RollingUpdate` when a step fails at the end of a rolling update: the next pass
/// learns only from the status that the update is not finished.
pub(super) fn still_rolling(cluster: &KafkaCluster, mut halted: Health) -> Health {
    if rolls(cluster) && halted.reconciling.is_some() {
        halted.reconciling = Some(ROLLING);
    }
    halted
}

async fn in_kubernetes(
    context: &Context,
    cluster: &KafkaCluster,
    action: &Action,
    observed: &Observed,
) -> Result<Result<(), Undone>, Error> {
    let namespace = cluster.namespace().unwrap_or_default();
    let title = action.title();
    match actions::apply(&context.client, &namespace, action, observed).await {
        Ok(()) => {
            let (reason, about) = event(&namespace, action);
            report_step(context, cluster, &title, reason, about).await;
            Ok(Ok(()))
        }
        Err(error) if namespace_ends(&error) => Ok(Err(Undone::Ending)),
        Err(kube::Error::Api(answer)) => {
            let message = format!("{title}: refused: {}", answer.message);
            let lasting = context.failures.note(&key_of(cluster), &answer);
            let mut health = retry::health(&answer, &message, lasting);
            if let (Action::ResizeClaim { .. }, Some(reason)) = (action, &mut health.stalled) {
                "StorageCannotGrow".clone_into(reason);
            }
            let is_new = matches!(action, Action::Apply(object) if object.is_new());
            let is_outdated = is_new && answer.code == 409;
            Ok(Err(if is_outdated { Undone::Outdated(health) } else { Undone::Refused(health) }))
        }
        Err(error) => Err(error.into()),
    }
}

async fn in_kafka(
    context: &Context,
    cluster: &KafkaCluster,
    admin: &Admin,
    request: &Request,
) -> Result<(), Undone> {
    let (reason, result) = match request {
        Request::Elect(partitions) => match admin.elect_preferred(partitions).await {
            // Brokers without this API elect the preferred leaders by themselves, later.
            Err(kafka::Error::Unsupported(_)) => (None, Ok(Ok(()))),
            other => (None, other.map(Ok)),
        },
        Request::Unregister(id) => (Some("UnregisteringBroker"), admin.unregister(*id).await),
        Request::SetDefaults(change) => (Some("SettingDefaults"), admin.set_defaults(change).await),
        Request::SetDefaultQuotas { change, exempt } => {
            (Some("SettingDefaultQuotas"), admin.set_default_quotas(change, exempt).await)
        }
        Request::ExemptFromQuotas(users) => {
            (Some("SettingDefaultQuotas"), admin.exempt_from_quotas(users).await)
        }
        Request::Cordon { brokers, leaving } => {
            let reason = if *leaving { "RemovingBrokers" } else { "KeepingBrokers" };
            (Some(reason), admin.cordon(brokers, *leaving).await)
        }
        Request::Replicate(topics) | Request::Drain(topics) => {
            let refused = |answers: kafka::Answers<()>| answers.into_values().collect();
            let drains = matches!(request, Request::Drain(_));
            let reason = if drains { "DrainingBrokers" } else { "AddingReplicas" };
            (Some(reason), admin.reassign(topics).await.map(refused))
        }
        Request::RemoveVoter { id, directory } => {
            (Some("RemovingVoter"), admin.remove_voter(*id, *directory).await)
        }
    };
    let title = request.title();
    match result {
        Ok(Ok(())) => report_step(context, cluster, &title, reason, None).await,
        // The steps after this one rely on the cordon.
        Ok(Err(refusal)) if matches!(request, Request::Cordon { .. }) => {
            return Err(trying_again(&title, &refusal));
        }
        // The next pass plans the request again if it is still needed.
        Ok(Err(refusal)) => {
            tracing::warn!(cluster = cluster.name_any(), %refusal, title, "refused by kafka");
        }
        Err(error) => {
            context.metrics.failures.with_label_values(&["KafkaCluster"]).inc();
            return Err(trying_again(&title, &error));
        }
    }
    Ok(())
}

fn trying_again(title: &str, why: &dyn Display) -> Undone {
    let message = format!("{title}: {why}; trying again");
    Undone::Refused(Health::reconciling("TryingAgain", message))
}

/// Logs a step that was taken; one with a `reason` is an Event, too.
async fn report_step(
    context: &Context,
    cluster: &KafkaCluster,
    title: &str,
    reason: Option<&'static str>,
    about: Option<ObjectReference>,
) {
    let namespace = cluster.namespace().unwrap_or_default();
    tracing::info!(cluster = cluster.name_any(), namespace, "{title}");
    if let Some(reason) = reason {
        let kind = (EventType::Normal, reason);
        context.events.publish_about(cluster, about, kind, title).await;
    }
}

/// The reason of a step's Event, and the part of the cluster that it is about.
fn event(namespace: &str, action: &Action) -> (Option<&'static str>, Option<ObjectReference>) {
    let about = |kind: &str, name: &str, uid: Option<&String>| {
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
        Action::Apply(_)
        | Action::MarkClaim { .. }
        | Action::MarkLeaving { .. }
        | Action::KeepRestarted { .. }
        | Action::SetRack { .. }
        | Action::SetAddresses { .. } => (None, None),
        Action::DropPolicy { .. } => (Some("DeletingNetworkPolicy"), None),
        Action::DropWay { .. } => (Some("RemovingAddress"), None),
        Action::ResizeClaim { name, .. } => {
            (Some("GrowingStorage"), about("PersistentVolumeClaim", name, None))
        }
        Action::DropClaim { name, uid, .. } => {
            (Some("DeletingClaim"), about("PersistentVolumeClaim", name, Some(uid)))
        }
        Action::DropPool { .. } => (Some("RemovingPool"), None),
        Action::Replace { .. } => (Some("ReplacingStatefulSet"), None),
        Action::Restart { pod, uid, .. } => {
            (Some("RestartingBroker"), about("Pod", pod, Some(uid)))
        }
    }
}
