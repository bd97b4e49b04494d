//! What the workers of `examples/postgres-cdc` must not allow or disclose.

use barnabas_testkit::deployment::OPERATOR_NAMESPACE;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::image::BUSYBOX;
use barnabas_testkit::{ensure, process};
use serde_json::json;

use super::manifests::{file_sink, file_source, resource};
use super::workers::Workers;
use crate::scenario::OPERATOR_LABEL;
use crate::scenario::context::{Fixture, topic_manifest};
use crate::scenario::store::apply_secret;
use crate::scenario::user::User;

/// A text file that every worker has.
const TEXT_FILE: &str = "/opt/kafka/bin/connect-distributed.sh";
/// curl's exit codes for a TLS connection that the server ends: in the handshake, or, with TLS 1.3,
/// before the response.
const CURL_REJECTED: [i32; 4] = [35, 52, 55, 56];

/// No resource, Event, internal topic or log contains one of `secrets`.
pub(super) fn hides_secrets(
    workers: &Workers<'_>,
    auditor: &User<'_>,
    secrets: &[&str],
) -> Result<()> {
    let shop = workers.fixture;
    let kinds = "kafkaconnects,kafkaconnectors,events,pods,statefulsets,configmaps";
    let operator = ["logs", "-n", OPERATOR_NAMESPACE, "-l", OPERATOR_LABEL, "--tail=-1"];
    let connect = shop.get("kafkaconnect/cdc")?;
    let topic = |key: &str| {
        auditor.receive(connect["status"]["storage"][key].as_str().context(format!("no {key}"))?)
    };
    // The marker shows that the right text was read.
    for (place, text, marker) in [
        ("a resource or Event", shop.kubectl(&["get", kinds, "-o", "json"])?, "database.password"),
        ("the config topic", topic("configTopic")?, "database.password"),
        ("the status topic", topic("statusTopic")?, "RUNNING"),
        ("a worker's log", workers.logs()?, "database.password"),
        ("the operator's log", shop.kubernetes.kubectl(&operator)?, "INFO"),
    ] {
        ensure!(text.contains(marker), "{marker} is not in {place}");
        ensure!(!secrets.iter().any(|it| text.contains(it)), "a password is in {place}");
    }
    Ok(())
}

/// A source connector fails on the topic of a second tenant, and the topic stays empty.
pub(super) fn denies_foreign_topic(
    platform: &Fixture<'_>,
    cluster: &str,
    workers: &Workers<'_>,
    auditor: &User<'_>,
) -> Result<()> {
    platform.in_sibling("billing", |billing| {
        let topic = format!("{}.invoices", billing.namespace);
        let labels = json!({"kubernetes.io/metadata.name": billing.namespace});
        let spec = json!({
            "clusterRef": {"name": cluster}, "topicPrefixes": ["{namespace}."],
            "namespaceSelector": {"matchLabels": labels},
        });
        platform.apply(&resource("KafkaTenant", "billing", &spec).to_string())?;
        let cluster = format!("{cluster}, namespace: {}", platform.namespace);
        billing.apply(&topic_manifest(&cluster, "invoices", &format!("  topicName: {topic}\n")))?;
        billing.await_ready("kafkatopic/invoices")?;

        let object = "kafkaconnector/misdirected";
        workers.apply(&file_source("misdirected", &topic, TEXT_FILE))?;
        let failed = workers.await_reason(object, "Stalled", "TaskFailed")?;
        let error = failed["status"]["tasks"][0]["error"].to_string();
        ensure!(error.to_lowercase().contains("authoriz"), "the task failed with {error}");
        let mut kcat = auditor.kcat()?;
        kcat.args(["-Cqe", "-X", "isolation.level=read_uncommitted", "-t", &topic]);
        let written = process::output(&mut kcat)?;
        ensure!(written.is_empty(), "{topic} has records: {written}");
        workers.fixture.kubectl(&["delete", object]).map(drop)
    })
}

/// The same request succeeds with the client certificate, and is rejected without it.
pub(super) fn requires_certificate(workers: &Workers<'_>) -> Result<()> {
    workers.request("GET", "/connectors", None)?;
    let dir = tempfile::tempdir()?;
    let output = workers.curl(&workers.tls_files(dir.path())?, "/connectors")?.output()?;
    let is_rejected = output.status.code().is_some_and(|code| CURL_REJECTED.contains(&code));
    ensure!(is_rejected && output.stdout.is_empty(), "without a certificate: {output:?}");
    Ok(())
}

/// An image or a Secret outside the grant starts no worker and no connector.
pub(super) fn enforces_grant(workers: &Workers<'_>) -> Result<()> {
    let shop = workers.fixture;
    apply_secret(shop, "payroll", &json!({"file": "/dev/null"}))?;
    for (reason, mut spec) in [
        ("ImageNotGranted", json!({"plugins": [{"name": "other", "image": BUSYBOX}]})),
        ("ImageNotGranted", json!({"image": BUSYBOX})),
        ("SecretNotGranted", json!({"secrets": ["payroll"]})),
    ] {
        spec["clusterRef"] = shop.get("kafkaconnect/cdc")?["spec"]["clusterRef"].take();
        workers.apply(&resource("KafkaConnect", "other", &spec))?;
        workers.await_reason("kafkaconnect/other", "Stalled", reason)?;
        let workload = shop.kubernetes.get(&shop.namespace, "statefulset/other-connect")?;
        ensure!(workload.is_none(), "{spec} got a StatefulSet");
        shop.kubectl(&["delete", "kafkaconnect/other"])?;
    }

    workers.apply(&file_sink("payroll", "shop.payroll", "${secret:payroll:file}"))?;
    workers.await_reason("kafkaconnector/payroll", "Stalled", "SecretNotAllowed")?;
    let connectors = workers.request("GET", "/connectors?expand=status", None)?;
    ensure!(connectors["payroll"].is_null(), "the connector exists: {connectors}");
    let values = shop.get(&format!("secret/{}", workers.names.values_secret()))?;
    let copied = shop.get("secret/payroll")?["data"]["file"].to_string();
    ensure!(!values["data"].to_string().contains(&copied), "the workers got the Secret's value");
    Ok(())
}

/// Workers stop when their image loses its grant, and when their KafkaConnect is deleted without
/// them. This deletes the KafkaConnect.
pub(super) fn stops_ungranted_workers(platform: &Fixture<'_>, workers: &Workers<'_>) -> Result<()> {
    let set_images = |images: &serde_json::Value| {
        let patch = json!({"spec": {"connect": {"images": images}}}).to_string();
        platform.kubectl(&["patch", "kafkatenant/shop", "--type=merge", "-p", &patch])
    };
    let await_pods = |count: usize| {
        workers.until(&format!("{count} workers exist"), || {
            let pods = workers.pods()?;
            ensure!(pods.len() == count, "{pods:?}");
            Ok(())
        })
    };
    let granted = platform.get("kafkatenant/shop")?["spec"]["connect"]["images"].take();
    set_images(&json!([]))?;
    workers.await_reason("kafkaconnect/cdc", "Stalled", "ImageNotGranted")?;
    await_pods(0)?;
    set_images(&granted)?;
    await_pods(2)?;
    workers.fixture.kubectl(&["delete", "kafkaconnect/cdc", "--cascade=orphan"])?;
    await_pods(0).map(drop)
}
