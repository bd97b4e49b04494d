//! A user-provided CA issues broker and client certificates. Finally the operator receives its key,
//! so that generated certificates chain to it too.

use std::fs;
use std::time::Duration;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::pki::{Ca, Subject};

use crate::scenario::certificate;
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with, topic_manifest};
use crate::scenario::user::User;

const CLUSTER: &str = "signed";
const TOPIC: &str = "orders";
const LISTENERS: &str = "  - name: secure
    port: 9093
    tls: true
    authentication: {type: scram-sha-512}
    certificate: web
  - {name: partners, port: 9094, tls: true, authentication: {type: tls, authority: company}}
";
const POOLS: &str = "  - {name: brokers, storage: {size: 1Gi}}\n";
/// How long the operator, the kubelet and the broker may take to notice a Secret.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(180);
/// Validity of the broker certificate.
const VALIDITY: Duration = Duration::from_secs(90 * 86_400);

/// Creates the cluster before its certificate Secrets.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster_with(CLUSTER, LISTENERS, POOLS))?;
    let missing =
        fixture.until_condition(CLUSTER, "Reconciling", "CertificateUnusable", READY_TIMEOUT)?;
    ensure!(missing.contains("Secret web"), "{missing}");
    let before = fixture.pod_uid(CLUSTER)?;

    let dir = tempfile::tempdir()?;
    let ca = Ca::create(dir.path())?;
    ca.issue(&Subject {
        file: "partner",
        common_name: "partner",
        organization: None,
        names: &[],
        addresses: &[],
    })?;
    let from_file =
        |key: &str, file: &str| format!("--from-file={key}={}", dir.path().join(file).display());
    let ca_file = from_file("ca.crt", "ca.crt");
    fixture.kubectl(&["create", "secret", "generic", "company", &ca_file])?;
    certificate::create_secret(fixture, CLUSTER, &ca, VALIDITY)?;
    fixture.await_reconciled(CLUSTER, DETECTION_TIMEOUT)?;
    let resource = fixture.get(&format!("kafkacluster/{CLUSTER}"))?;
    let expires = &resource["status"]["listeners"][0]["certificateExpires"];
    ensure!(expires.is_string(), "the status of {CLUSTER} has no certificate expiry");
    fixture.apply(&topic_manifest(CLUSTER, TOPIC, "  partitions: 1\n"))?;
    fixture.await_ready(&format!("kafkatopic/{TOPIC}"))?;

    let app = User::create(fixture, CLUSTER, "app", "scram-sha-512", TOPIC)?;
    let ca_count = app.files.text("ca.crt")?.matches("BEGIN CERTIFICATE").count();
    ensure!(ca_count == 2, "the user's Secret has {ca_count} CAs");
    // Trust only the custom CA.
    fs::copy(dir.path().join("ca.crt"), app.files.path("ca.crt"))?;
    let shown = || {
        fixture.refresh_files(CLUSTER)?;
        app.can_authenticate()
    };
    fixture.kubernetes.until("the broker presents the certificate", DETECTION_TIMEOUT, shown)?;
    app.send(TOPIC, "a record\n")?;

    let partner = User::create(fixture, CLUSTER, "partner", "tls-external", TOPIC)?;
    for extension in ["crt", "key"] {
        let file = dir.path().join(format!("partner.{extension}"));
        fs::copy(file, partner.files.path(&format!("user.{extension}")))?;
    }
    let trusted = || {
        fixture.refresh_files(CLUSTER)?;
        partner.can_authenticate()
    };
    fixture.kubernetes.until("the partner authenticates", DETECTION_TIMEOUT, trusted)?;
    let read = partner.receive(TOPIC)?;
    ensure!(read == "a record\n", "the partner reads {read:?}");

    // This listener presents an operator-issued certificate.
    fs::copy(dir.path().join("ca.crt"), partner.files.path("ca.crt"))?;
    ensure!(!partner.can_authenticate()?, "the partner accepted an untrusted certificate");
    let root = [from_file("tls.crt", "ca.crt"), from_file("tls.key", "ca.key")];
    fixture.kubectl(&["create", "secret", "generic", "root", &root[0], &root[1]])?;
    let patch = r#"{"spec": {"authority": "root"}}"#;
    fixture.kubectl(&["patch", "kafkacluster", CLUSTER, "--type=merge", "-p", patch])?;
    fixture.kubernetes.until(
        "the broker certificate chains to the custom CA",
        DETECTION_TIMEOUT,
        trusted,
    )?;
    ensure!(fixture.pod_uid(CLUSTER)? == before, "a certificate restarted the broker");
    rename_ca_fields(fixture)
}

/// Replacing the deprecated `authority` fields must not restart the broker or reissue certificates.
fn rename_ca_fields(fixture: &Fixture<'_>) -> Result<()> {
    let snapshot = || -> Result<_> {
        fixture.await_reconciled(CLUSTER, DETECTION_TIMEOUT)?;
        Ok((
            fixture.pod_uid(CLUSTER)?,
            fixture.get(&format!("secret/{CLUSTER}-tls"))?["data"].take(),
        ))
    };
    let before = snapshot()?;
    let patch = r#"[
        {"op": "move", "from": "/spec/authority", "path": "/spec/caSecretName"},
        {"op": "move", "from": "/spec/listeners/1/authentication/authority",
         "path": "/spec/listeners/1/authentication/clientCaSecretName"}
    ]"#;
    fixture.kubectl(&["patch", "kafkacluster", CLUSTER, "--type=json", "-p", patch])?;
    ensure!(snapshot()? == before, "renaming the CA fields replaced the pod or its certificates");
    Ok(())
}
