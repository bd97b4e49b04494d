//! Runs a pod that shows whether an image supports the cluster's extensions and its console. Both
//! came with the same release, so one check covers them.
//!
//! A canary would be too late: an older broker cannot register, and an older controller enforces no
//! tenant. Tags do not identify a release.

use std::time::Duration;

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::Extensions;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Pod;
use kube::{Client, ResourceExt};
use serde_json::Value;
use tokio::time::timeout;

use super::decision::{self, CheckStep};
use super::remove;
use crate::cluster::history::History;
use crate::cluster::plan::admission::image::{ImageFeature, SKIP, UnverifiedImage, had_console};
use crate::cluster::plan::quorum::formed_before;
use crate::cluster::resources::image_check::{account, build, pod_name};
use crate::cluster::retry::is_final;
use crate::cluster::spec::Spec;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::cluster::{Context, key_of};
use crate::k8s::apply::apply_object;
use crate::k8s::rendered::api;

const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a running check may delay the other changes of the spec.
const RUNNING_MAX: SignedDuration = SignedDuration::from_secs(300);

/// Advances the check of an image that needs one. Returns the state of a check that has not passed.
///
/// # Errors
///
/// Fails if an API request fails with a retriable error.
pub(crate) async fn check(
    context: &Context,
    cluster: &KafkaCluster,
    spec: &Spec,
    history: &History,
    observed: &Observed,
) -> kube::Result<Option<UnverifiedImage>> {
    let previous = history.admitted(spec).map(|it| it.settings);
    let is_new = previous.as_ref().is_some_and(|it| it.image != spec.image);
    let ran_links = previous.is_some_and(|it| it.runs_links);
    let feature = if is_new && may_have_extensions(context, cluster, ran_links, observed).await {
        ImageFeature::Extensions
    } else if spec.image_given
        && spec.console().is_some()
        && (is_new || !had_console(spec, history, observed))
    {
        ImageFeature::Console
    } else {
        return discard(context, cluster, spec, observed).await.map(|()| None);
    };
    // The pod is not watched.
    context.cache.invalidate(&key_of(cluster));
    Box::pin(resolve(&context.client, cluster, spec, observed, feature)).await
}

/// Deletes the pod of the check, if there is one.
///
/// # Errors
///
/// Fails if an API request fails.
pub(crate) async fn discard(
    context: &Context,
    cluster: &KafkaCluster,
    spec: &Spec,
    observed: &Observed,
) -> kube::Result<()> {
    if pod(spec, observed).is_some() {
        context.cache.invalidate(&key_of(cluster));
    }
    remove(&context.client, spec, observed, &api::<Pod>(), &pod_name(spec)).await
}

/// The status lags behind a raise, so the brokers are asked too.
async fn may_have_extensions(
    context: &Context,
    cluster: &KafkaCluster,
    ran_links: bool,
    observed: &Observed,
) -> bool {
    let (key, known) = (key_of(cluster), cluster.status.as_ref().and_then(|it| it.extensions));
    if known == Some(Extensions::Enabled) {
        return true;
    }
    let admin = context.admins.get(&key);
    if observed.is_queryable()
        && context.admins.connections().trust(&key).is_some()
        && let Ok(Ok(is_raised)) = timeout(QUERY_TIMEOUT, admin.has_extensions()).await
    {
        return is_raised;
    }
    // The edit that changes the image may also withdraw a request that was just carried out.
    may_be_raised_unseen(cluster, observed) || formed_before(observed) && ran_links
}

/// Whether a cluster that does not respond may have a level that its status does not show.
pub(super) fn may_be_raised_unseen(cluster: &KafkaCluster, observed: &Observed) -> bool {
    // `Disabled` counts too: it may follow a raise that never reached the status.
    cluster.spec.extensions.is_some()
        && (cluster.status.as_ref().is_some_and(|it| it.quorum_formed) || formed_before(observed))
}

/// Advances the check of `spec.image`.
pub(super) async fn resolve(
    client: &Client,
    cluster: &KafkaCluster,
    spec: &Spec,
    observed: &Observed,
    feature: ImageFeature,
) -> kube::Result<Option<UnverifiedImage>> {
    if cluster.annotations().get(SKIP) == Some(&spec.image) {
        return Ok(None);
    }
    let objects: Vec<_> = {
        let target = Target::initial(spec);
        // A new cluster has no ServiceAccount yet.
        let absent = Some(account(&target)).filter(|it| observed.object(it).is_none());
        absent.into_iter().chain(build(&target)).collect()
    };
    let mut cause = None;
    match decision::next(spec, objects, observed) {
        CheckStep::Accept => return Ok(None),
        CheckStep::Apply(objects) => {
            for object in &objects {
                match apply_object(client, &spec.namespace, object).await {
                    Err(kube::Error::Api(status)) if is_final(status.code) => {
                        cause = Some(format!("Kubernetes rejected the check: {}", status.message));
                    }
                    Err(error) => return Err(error),
                    Ok(_) => {}
                }
            }
        }
        CheckStep::Delete(pod) => {
            remove(client, spec, observed, &pod.api, &pod.name).await?;
            cause = overdue(spec, observed, "deletionTimestamp");
        }
        CheckStep::Conflict(health) => cause = Some(health.message),
        CheckStep::Failed(text) => cause = Some(text),
        CheckStep::Running => cause = overdue(spec, observed, "creationTimestamp"),
    }
    Ok(Some(UnverifiedImage { feature, failure: cause }))
}

/// Describes a pod whose metadata has a `timestamp` older than [`RUNNING_MAX`].
fn overdue(spec: &Spec, observed: &Observed, timestamp: &str) -> Option<String> {
    let since = pod(spec, observed)?["metadata"][timestamp].as_str();
    let age = observed.at.duration_since(since?.parse::<Timestamp>().ok()?);
    (age > RUNNING_MAX).then(|| format!("pod {} does not finish", pod_name(spec)))
}

fn pod<'a>(spec: &Spec, observed: &'a Observed) -> Option<&'a Value> {
    observed.objects.get(&("Pod".to_owned(), pod_name(spec)))
}
