//! Keeps an image from the nodes until a pod has shown that it supports the cluster's extensions
//! and its console. Both came with the same release, so one check covers them.
//!
//! A canary would be too late: an older broker cannot register, and an older controller enforces no
//! tenant. Tags do not identify a release.

use std::time::Duration;

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::{EXTENSIONS_FEATURE, Extensions};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Pod;
use kube::{Client, ResourceExt};
use serde_json::Value;
use tokio::time::timeout;

use super::decision::{self, CheckStep};
use super::remove;
use crate::cluster::plan::admission::last_admitted;
use crate::cluster::plan::http_apis::is_console_deployed;
use crate::cluster::plan::quorum::formed_before;
use crate::cluster::remembered::Remembered;
use crate::cluster::resources::image_check::{account, build, pod_name};
use crate::cluster::retry::is_final;
use crate::cluster::spec::Spec;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::cluster::{Context, key_of};
use crate::condition::Health;
use crate::k8s::apply::apply_object;
use crate::k8s::rendered::api;

/// KafkaCluster annotation with an image that needs no check.
pub(super) const SKIP: &str = "kafka.barnabas.dev/skip-image-check";
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a running check may delay the other changes of the spec.
const RUNNING_MAX: SignedDuration = SignedDuration::from_secs(300);

/// The feature for which an image is checked.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ImageFeature {
    Extensions,
    Console,
}

/// Replaces an unchecked image in `spec` with the previous one, leaves out a console that the image
/// may lack, and returns the reason.
///
/// # Errors
///
/// Fails if an API request fails with a retriable error.
pub(crate) async fn hold(
    (context, raw): (&Context, &KafkaCluster),
    spec: &mut Spec,
    observed: &Observed,
) -> kube::Result<Option<Health>> {
    let is_new = observed.admitted(spec).is_some_and(|it| it.image != spec.image);
    let feature = if is_new && may_have_extensions((context, raw), spec, observed).await {
        ImageFeature::Extensions
    } else if spec.image_given
        && spec.console().is_some()
        && (is_new || !had_console(spec, observed))
    {
        ImageFeature::Console
    } else {
        return discard((context, raw), spec, observed).await.map(|()| None);
    };
    // The pod is not watched.
    context.cache.invalidate(&key_of(raw));
    Box::pin(resolve(&context.client, raw, spec, observed, feature)).await
}

/// Deletes the pod of the check, if there is one.
///
/// # Errors
///
/// Fails if an API request fails.
pub(crate) async fn discard(
    (context, raw): (&Context, &KafkaCluster),
    spec: &Spec,
    observed: &Observed,
) -> kube::Result<()> {
    if pod(spec, observed).is_some() {
        context.cache.invalidate(&key_of(raw));
    }
    remove(&context.client, spec, observed, (&api::<Pod>(), &pod_name(spec))).await
}

/// Whether the last admitted settings include the console.
fn had_console(spec: &Spec, observed: &Observed) -> bool {
    observed
        .admitted(spec)
        .map_or_else(|| is_console_deployed(observed), |it| it.console().is_some())
}

/// The status lags behind a raise, so the brokers are asked too.
async fn may_have_extensions(
    (context, raw): (&Context, &KafkaCluster),
    spec: &Spec,
    observed: &Observed,
) -> bool {
    let (key, known) = (key_of(raw), raw.status.as_ref().and_then(|it| it.extensions));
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
    may_be_raised_unseen(raw, observed)
        || formed_before(observed) && observed.admitted(spec).is_some_and(|it| it.runs_links)
}

/// Whether a cluster that does not respond may have a level that its status does not show.
pub(super) fn may_be_raised_unseen(raw: &KafkaCluster, observed: &Observed) -> bool {
    // `Disabled` counts too: it may follow a raise that never reached the status.
    raw.spec.extensions.is_some()
        && (raw.status.as_ref().is_some_and(|it| it.quorum_formed) || formed_before(observed))
}

/// Advances the check of `spec.image`, and holds the image unless it has passed.
pub(super) async fn resolve(
    client: &Client,
    raw: &KafkaCluster,
    spec: &mut Spec,
    observed: &Observed,
    feature: ImageFeature,
) -> kube::Result<Option<Health>> {
    if raw.annotations().get(SKIP) == Some(&spec.image) {
        return Ok(None);
    }
    let objects: Vec<_> = {
        let cluster = Target::draft(spec, &Remembered::default());
        // A new cluster has no ServiceAccount yet.
        let absent = Some(account(&cluster)).filter(|it| observed.object(it).is_none());
        absent.into_iter().chain(build(&cluster)).collect()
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
            remove(client, spec, observed, (&pod.api, &pod.name)).await?;
            cause = overdue(spec, observed, "deletionTimestamp");
        }
        CheckStep::Conflict(health) => cause = Some(health.message),
        CheckStep::Failed(text) => cause = Some(text),
        CheckStep::Running => cause = overdue(spec, observed, "creationTimestamp"),
    }
    Ok(Some(withhold(cause, spec, observed, feature)))
}

/// A running check holds all node settings, which may need the new image. A check that failed with
/// `cause` holds only the image and a new console, so that it delays no revocation.
fn withhold(
    cause: Option<String>,
    spec: &mut Spec,
    observed: &Observed,
    feature: ImageFeature,
) -> Health {
    if !had_console(spec, observed) {
        spec.remove_console();
    }
    let (image, old) = (spec.image.clone(), last_admitted(spec, observed));
    let Some(cause) = cause else {
        *spec = old;
        let message = format!("pod {} is checking image {image}", pod_name(spec));
        return Health::reconciling("CheckingImage", message);
    };
    (spec.image, spec.image_given) = (old.image, old.image_given);
    spec.image_pull_policy = old.image_pull_policy;
    spec.image_pull_secrets = old.image_pull_secrets;
    for (pool, old) in spec.pools.iter_mut().zip(old.pools) {
        pool.own_architecture = old.own_architecture;
    }
    let skip = format!("If the check cannot run, set the annotation {SKIP} to the image ({cause})");
    if feature == ImageFeature::Console {
        let held = if spec.image == image { "spec.console" } else { "spec.image" };
        let message = format!(
            "{held} is not applied, because image {image} may lack the console: use Barnabas 0.4 \
             or later, or remove spec.console. {skip}"
        );
        return Health::stalled("ImageCheckFailed", message);
    }
    // If the brokers do not respond, this is the only sign that the level may be raised.
    spec.runs_links |= old.runs_links;
    if spec.extensions == Some(Extensions::Disabled) {
        let message = format!("image {image} is held until {EXTENSIONS_FEATURE} is 0. {skip}");
        return Health::reconciling("DisablingExtensions", message);
    }
    let message = format!(
        "image {image} is held, because it may lack {EXTENSIONS_FEATURE}: use Barnabas 0.4 or \
         later, or set spec.extensions to Disabled. {skip}"
    );
    Health::stalled("ImageCheckFailed", message)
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
