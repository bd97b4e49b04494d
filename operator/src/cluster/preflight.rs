//! Checks new bucket settings before any node gets them.
//!
//! The operator never connects to a bucket: a pod does, with the brokers' identity.

mod ca_keys;
mod decision;

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::RestorePhase;
use k8s_openapi::api::core::v1::Secret;
use kube::Client;
use kube::api::{Api, DynamicObject, PropagationPolicy};
use kube::core::ApiResource;

use self::decision::{CheckStep, failed};
use super::history::History;
use super::ownership::check_owner;
use super::plan::admission::bucket;
use super::resources::bucket::user_secrets;
use super::resources::bucket_check;
use super::retry::is_final;
use super::spec::Spec;
use super::state::observed::Observed;
use super::target::Target;
use crate::condition::Health;
use crate::k8s::apply::{apply_object, delete};

/// Advances the check of new bucket settings. Returns why they must not be applied yet.
///
/// # Errors
///
/// Fails if an API request fails with a retriable error.
pub(super) async fn check_bucket(
    client: &Client,
    cluster: &KafkaCluster,
    spec: &Spec,
    history: &History,
    observed: &Observed,
) -> kube::Result<Option<Health>> {
    let phase = bucket::phase(cluster);
    Ok(match (&spec.bucket, history.checked_bucket(spec)) {
        (Some(new), Some(old)) if new.storage.url != old.storage.url => {
            let url = &old.storage.url;
            Some(failed(&format!("the brokers already use {url}: restore tieredStorage.url")))
        }
        (Some(new), old) if old.is_none_or(|old| !old.has_same_spec(new)) => {
            let mut subject = Box::new(spec.clone());
            if let Some(bucket) = subject.bucket.as_mut() {
                // The source may be gone once it is not needed.
                bucket.source.take_if(|_| phase >= RestorePhase::Independent);
            }
            subject.account_annotations = spec.annotations_with(old);
            match check(client, &subject, observed).await {
                Err(kube::Error::Api(status)) if is_final(status.code) => {
                    Some(failed(&format!("Kubernetes rejected the check: {}", status.message)))
                }
                result => result?,
            }
        }
        _ => {
            for (api, name) in bucket_check::names(spec) {
                remove(client, spec, observed, &api, &name).await?;
            }
            None
        }
    })
}

/// Advances the check of `spec.bucket`. Returns `None` once it has passed.
async fn check(client: &Client, spec: &Spec, observed: &Observed) -> kube::Result<Option<Health>> {
    let versions = match secret_versions(client, spec).await? {
        Ok(versions) => versions,
        Err(cause) => return Ok(Some(failed(&cause))),
    };
    let objects = bucket_check::build(&Target::initial(spec), &observed.egress, &versions);
    match decision::next(spec, objects, observed) {
        CheckStep::Apply(objects) => {
            for object in &objects {
                apply_object(client, &spec.namespace, object).await?;
            }
        }
        CheckStep::Delete(pod) => remove(client, spec, observed, &pod.api, &pod.name).await?,
        CheckStep::Conflict(health) => return Ok(Some(health)),
        CheckStep::Running => {}
        CheckStep::Failed(cause) => return Ok(Some(failed(&cause))),
        CheckStep::Accept if observed.has_any_nodes(spec) => return Ok(None),
        CheckStep::Accept => {
            return Ok(ca_keys::restore(client, spec).await?.err().map(|cause| failed(&cause)));
        }
    }
    Ok(Some(decision::running(spec)))
}

/// Returns the resource versions of the Secrets that the spec names, or what is missing.
async fn secret_versions(client: &Client, spec: &Spec) -> kube::Result<Result<String, String>> {
    let api: Api<Secret> = Api::namespaced(client.clone(), &spec.namespace);
    let mut versions = Vec::new();
    for mounted in spec.bucket.as_deref().map_or_default(user_secrets) {
        let name = &mounted.name;
        let Some(secret) = api.get_opt(name).await? else {
            return Ok(Err(format!("Secret {name} does not exist: create it")));
        };
        let data = secret.data.unwrap_or_default();
        if let Some(entry) = mounted.entry.filter(|entry| !data.contains_key(*entry)) {
            return Ok(Err(format!("Secret {name} has no entry `{entry}`: add it")));
        }
        versions.extend(secret.metadata.resource_version);
    }
    Ok(Ok(versions.join(",")))
}

/// Deletes an observed object, if the cluster owns it.
async fn remove(
    client: &Client,
    spec: &Spec,
    observed: &Observed,
    resource: &ApiResource,
    name: &str,
) -> kube::Result<()> {
    let live = observed.objects.get(&(resource.kind.clone(), name.to_owned()));
    let owned = live.and_then(|live| check_owner(spec, name, live).ok());
    let uid = owned.filter(|it| it.deletion_timestamp.is_none()).and_then(|it| it.uid);
    let Some(uid) = uid else { return Ok(()) };
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), &spec.namespace, resource);
    delete(&api, name, &uid, None, PropagationPolicy::Background).await
}

#[cfg(test)]
mod tests;
