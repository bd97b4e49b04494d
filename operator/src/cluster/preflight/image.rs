//! Runs a pod that shows whether an image supports the cluster's extensions and its console. Both
//! came with the same release, so one check covers them.
//!
//! A canary would be too late: an older broker cannot register, and an older controller enforces no
//! tenant. Tags do not identify a release.

use std::time::Duration;

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::Extensions;
use barnabas_metadata::EXTENSIONS_LATEST;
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
    let level =
        if is_new { extensions_level(context, cluster, ran_links, observed).await } else { 0 };
    let feature = if level > 0 {
        ImageFeature::Extensions { level }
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

/// The level that a new image must support. The status lags behind a raise, so the brokers are
/// asked too.
async fn extensions_level(
    context: &Context,
    cluster: &KafkaCluster,
    ran_links: bool,
    observed: &Observed,
) -> i16 {
    let (key, known) = (key_of(cluster), level_in_status(cluster));
    let admin = context.admins.get(&key);
    if observed.is_queryable()
        && context.admins.connections().trust(&key).is_some()
        && let Ok(Ok(level)) = timeout(QUERY_TIMEOUT, admin.extensions_level()).await
    {
        return level.max(known);
    }
    // The edit that changes the image may also withdraw a request that was just carried out.
    let may_be_raised =
        may_be_raised_unseen(cluster, observed) || formed_before(observed) && ran_links;
    if known == 0 && may_be_raised { EXTENSIONS_LATEST } else { known }
}

/// The operator of 0.4.0 wrote no number.
fn level_in_status(cluster: &KafkaCluster) -> i16 {
    let Some(status) = &cluster.status else { return 0 };
    let level = status.extensions_level.and_then(|it| i16::try_from(it).ok());
    level.unwrap_or(0).max((status.extensions == Some(Extensions::Enabled)).into())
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
        let level = match feature {
            ImageFeature::Extensions { level } => level,
            // Both came with 0.4.0.
            ImageFeature::Console => 1,
        };
        absent.into_iter().chain(build(&target, level)).collect()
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

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::cluster::fixtures::resource;

    #[test]
    fn status_keeps_level_for_brokers_that_are_down() {
        for (status, level) in [
            (json!({"extensions": "Disabled", "extensionsLevel": 0}), 0),
            (json!({"extensions": "Enabled"}), 1),
            (json!({"extensions": "Enabled", "extensionsLevel": 2}), 2),
        ] {
            let mut cluster = resource();
            cluster.status = from_value(status).unwrap();
            assert_eq!(level_in_status(&cluster), level);
        }
    }
}
