//! Measures operator latency, throughput and memory. Only results far off their goals fail, because
//! machines differ.

use std::pin::pin;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{deployment, ensure, fail};
use futures::TryStreamExt;
use kube::ResourceExt;
use kube::runtime::{WatchStreamExt, watcher};
use serde_json::Value;

use crate::scenario::OPERATOR_LABEL;
use crate::scenario::context::{Fixture, topic_manifest};

/// Factor by which a goal may be missed.
const SLACK: f64 = 3.0;
const TOPICS: usize = 1_000;

/// Creates topics one by one, then 1,000 at once, then measures the idle operator.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.cluster("figures")?;
    let median_ms = measure_sequential(fixture)?;
    let bulk_s = measure_bulk(fixture)?;
    let (writes, resident) = measure_idle(fixture)?;
    let mut missed = Vec::new();
    for (what, value, goal, unit) in [
        ("topic apply to Ready, median", median_ms, 100.0, "ms"),
        ("1,000 topics at once, all Ready", bulk_s, 20.0, "s"),
        ("writes at rest, but for the Lease", writes, 0.0, ""),
        ("resident memory with 1,000 topics", resident, 25.0, "MiB"),
    ] {
        fixture.log(&format!("{what:<36} {value:>8.1} {unit:<4} goal {goal}"));
        if value > goal * SLACK {
            missed.push(what);
        }
    }
    ensure!(missed.is_empty(), "far off the goal: {}", missed.join(", "));
    Ok(())
}

/// Measures with a watch opened before the apply, because API server timestamps have one-second
/// resolution. The first topic opens the watch and is excluded.
fn measure_sequential(fixture: &Fixture<'_>) -> Result<f64> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut times: Vec<f64> = Vec::new();
    runtime.block_on(async {
        let topics = topics(fixture).await?;
        let mut seen = pin!(watcher(topics.clone(), watcher::Config::default()).applied_objects());
        for number in 0..=20 {
            let name = format!("single{number}");
            let object =
                serde_yaml::from_str(&topic_manifest("figures", &name, "  partitions: 1\n"))?;
            let started_at = Instant::now();
            topics.create(&kube::api::PostParams::default(), &object).await?;
            let ready = async {
                while let Some(object) = seen.try_next().await? {
                    if object.name_any() == name && is_ready(&object.data) {
                        return Ok(started_at.elapsed());
                    }
                }
                fail!("the watch ended")
            };
            let waited = tokio::time::timeout(Duration::from_secs(30), ready);
            let took = waited.await.context("a topic does not get Ready")??;
            times.extend((number > 0).then_some(took.as_secs_f64() * 1e3));
        }
        Ok::<(), barnabas_testkit::error::Failure>(())
    })?;
    times.sort_by(f64::total_cmp);
    times.get(times.len() / 2).copied().context("nothing was measured")
}

fn measure_bulk(fixture: &Fixture<'_>) -> Result<f64> {
    let manifests: Vec<String> = (0..TOPICS)
        .map(|number| topic_manifest("figures", &format!("many{number}"), "  partitions: 3\n"))
        .collect();
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(file.path(), manifests.join("---\n"))?;
    let path = file.path().display().to_string();
    let started_at = Instant::now();
    fixture.kubectl(&["create", "-f", &path])?;
    fixture.kubernetes.until("1,000 topics are Ready", Duration::from_secs(600), || {
        let listed = fixture.kubectl(&["get", "kafkatopics", "-o", "json"])?;
        let listed: Value = serde_json::from_str(&listed)?;
        let items = listed["items"].as_array().context("no list")?;
        Ok(items.iter().filter(|item| is_ready(item)).count() >= TOPICS)
    })?;
    Ok(started_at.elapsed().as_secs_f64())
}

/// Counts idle writes by comparing the resource versions of everything the operator owns.
fn measure_idle(fixture: &Fixture<'_>) -> Result<(f64, f64)> {
    let versions = || {
        let kinds = "kafkaclusters,kafkatopics,statefulsets,services,configmaps,\
                     poddisruptionbudgets,networkpolicies,serviceaccounts,persistentvolumeclaims,\
                     events";
        fixture.kubectl(&["get", kinds, "-o", "jsonpath={.items[*].metadata.resourceVersion}"])
    };
    std::thread::sleep(Duration::from_secs(5));
    let before = versions()?;
    std::thread::sleep(Duration::from_secs(20));
    let after = versions()?;
    let written = before.split(' ').zip(after.split(' ')).filter(|(a, b)| a != b).count();
    let pid = fixture.local_cluster.processes("barnabas-operator").into_iter().next();
    let resident = barnabas_testkit::usage::resident_mib(pid.context("no operator runs")?)?;
    #[expect(clippy::cast_precision_loss, reason = "hundreds")]
    let written = written as f64;
    let restarts = fixture.kubernetes.kubectl(&[
        "get",
        "pods",
        "-n",
        deployment::OPERATOR_NAMESPACE,
        "-l",
        OPERATOR_LABEL,
        "-o",
        "jsonpath={.items[*].status.containerStatuses[0].lastState.terminated.reason}",
    ])?;
    ensure!(!restarts.contains("OOMKilled"), "the operator ran out of memory");
    Ok((written, resident))
}

async fn topics(fixture: &Fixture<'_>) -> Result<kube::Api<kube::core::DynamicObject>> {
    let client = fixture.kubernetes.client().await?;
    let resource = kube::core::ApiResource::from_gvk(&kube::core::GroupVersionKind::gvk(
        "kafka.barnabas.dev",
        "v1alpha1",
        "KafkaTopic",
    ));
    Ok(kube::Api::namespaced_with(client, &fixture.namespace, &resource))
}

fn is_ready(object: &Value) -> bool {
    barnabas_testkit::kubernetes::condition(object, "Ready")
        .is_ok_and(|ready| ready["status"] == "True")
}
