//! Creates many resources at once, as a GitOps engine does, and times edits among them.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::pin::pin;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::fail;
use barnabas_testkit::kubernetes::condition;
use futures::future::try_join;
use futures::{StreamExt, TryStreamExt};
use kube::api::{Patch, PatchParams, PostParams};
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Api, ResourceExt};
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::scenario::context::Fixture;

/// Concurrent create requests.
pub(super) const WRITES: usize = 32;
/// Timeout that indicates a hang.
pub(super) const HANG_TIMEOUT: Duration = Duration::from_secs(1_200);
/// Number of resources that [`create`] allows one [`HANG_TIMEOUT`] for.
const RESOURCES_PER_TIMEOUT: usize = 5_000;
/// Number of edits to one resource.
const EDITS: i64 = 100;

/// Creates resources of one kind from their specs by name. Returns the seconds until all are Ready.
pub(super) fn create(
    fixture: &Fixture<'_>,
    kind: &str,
    specs: &BTreeMap<String, Value>,
) -> Result<f64> {
    let resource = api_resource(kind);
    let timeouts = u32::try_from(specs.len().div_ceil(RESOURCES_PER_TIMEOUT)).ok();
    let limit = HANG_TIMEOUT * timeouts.context("too many resources")?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let client = fixture.kubernetes.client().await?;
        let api = &Api::<DynamicObject>::namespaced_with(client, &fixture.namespace, &resource);
        let events = watcher(api.clone(), watcher::Config::default()).default_backoff();
        let mut seen = pin!(events.applied_objects());
        let mut awaited: BTreeSet<&String> = specs.keys().collect();
        let started_at = Instant::now();
        let created = futures::stream::iter(specs)
            .map(|(name, spec)| DynamicObject::new(name, &resource).data(json!({"spec": spec})))
            .map(|object| async move {
                api.create(&PostParams::default(), &object).await.map_err(Failure::from)
            })
            .buffer_unordered(WRITES)
            .try_for_each(|_| ready(Ok(())));
        let all_ready = async {
            while !awaited.is_empty() {
                // A watch that falls behind reports an error, and then lists again.
                let Ok(object) = seen.next().await.context("the watch ended")? else { continue };
                if is_ready(&object) {
                    awaited.remove(&object.name_any());
                }
            }
            Ok::<_, Failure>(started_at.elapsed().as_secs_f64())
        };
        let both = timeout(limit, try_join(created, all_ready)).await;
        let ((), seconds) = both.context(format!("not all {kind}s get Ready"))??;
        Ok(seconds)
    })
}

/// Merges `spec(0)`, `spec(1)` and so on into the spec of one resource. Returns the median and p99
/// of the seconds until an edit is reconciled.
pub(super) fn edit(
    fixture: &Fixture<'_>,
    kind: &str,
    name: &str,
    spec: fn(i64) -> Value,
) -> Result<(f64, f64)> {
    let resource = api_resource(kind);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut times: Vec<f64> = Vec::new();
    runtime.block_on(async {
        let client = fixture.kubernetes.client().await?;
        let api = Api::<DynamicObject>::namespaced_with(client, &fixture.namespace, &resource);
        let only = watcher::Config::default().fields(&format!("metadata.name={name}"));
        let mut seen = pin!(watcher(api.clone(), only).applied_objects());
        for number in 0..EDITS {
            let patch = json!({"spec": spec(number)});
            let started_at = Instant::now();
            let patched = api.patch(name, &PatchParams::default(), &Patch::Merge(&patch)).await?;
            let in_force = async {
                while let Some(object) = seen.try_next().await? {
                    let observed = object.data["status"]["observedGeneration"].as_i64();
                    if observed == patched.metadata.generation && is_ready(&object) {
                        return Ok(started_at.elapsed().as_secs_f64());
                    }
                }
                fail!("the watch ended")
            };
            times.push(timeout(HANG_TIMEOUT, in_force).await.context("an edited resource")??);
        }
        Ok::<(), Failure>(())
    })?;
    times.sort_by(f64::total_cmp);
    let at = |percent: usize| times.get(times.len() * percent / 100).copied();
    at(50).zip(at(99)).context("nothing was edited")
}

fn api_resource(kind: &str) -> ApiResource {
    ApiResource::from_gvk(&GroupVersionKind::gvk("kafka.barnabas.dev", "v1alpha1", kind))
}

fn is_ready(object: &DynamicObject) -> bool {
    condition(&object.data, "Ready").is_ok_and(|it| it["status"] == "True")
}
