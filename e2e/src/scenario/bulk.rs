//! Creates many resources at once, as a GitOps engine does.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::pin::pin;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kubernetes::condition;
use futures::future::try_join;
use futures::{StreamExt, TryStreamExt};
use kube::api::PostParams;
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

/// Creates resources of one kind from their specs by name. Returns the seconds until all are Ready.
pub(super) fn create(
    fixture: &Fixture<'_>,
    kind: &str,
    specs: &BTreeMap<String, Value>,
) -> Result<f64> {
    let version = GroupVersionKind::gvk("kafka.barnabas.dev", "v1alpha1", kind);
    let resource = ApiResource::from_gvk(&version);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let client = fixture.kubernetes.client().await?;
        let api = &Api::<DynamicObject>::namespaced_with(client, &fixture.namespace, &resource);
        let mut seen = pin!(watcher(api.clone(), watcher::Config::default()).applied_objects());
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
                let object = seen.try_next().await?.context("the watch ended")?;
                if condition(&object.data, "Ready").is_ok_and(|it| it["status"] == "True") {
                    awaited.remove(&object.name_any());
                }
            }
            Ok::<_, Failure>(started_at.elapsed().as_secs_f64())
        };
        let both = timeout(HANG_TIMEOUT, try_join(created, all_ready)).await;
        let ((), seconds) = both.context(format!("not all {kind}s get Ready"))??;
        Ok(seconds)
    })
}
