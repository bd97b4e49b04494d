//! A company has an authority of its own: it signs what brokers show, and what clients show. At
//! last the operator gets its key, and what the operator makes leads to it, too.

use std::fs;
use std::time::Duration;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::pki::{Authority, Subject};

use crate::scenario::certificate;
use crate::scenario::context::{READY_MAX, Stage, cluster_with, topic_of};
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
const NOTICED_MAX: Duration = Duration::from_secs(180);
/// How long the certificate of the brokers lasts.
const LASTS: Duration = Duration::from_secs(90 * 86_400);

/// The cluster is there before the certificates are.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    stage.apply(&cluster_with(CLUSTER, LISTENERS, POOLS))?;
    let missing = stage.until_condition(CLUSTER, "Stalled", "CertificateUnusable", READY_MAX)?;
    ensure!(missing.contains("Secret web"), "{missing}");
    let before = stage.pod_uid(CLUSTER)?;

    let folder = tempfile::tempdir()?;
    let company = Authority::create(folder.path())?;
    company.issue(&Subject {
        file: "partner",
        common_name: "partner",
        organization: None,
        names: &[],
        addresses: &[],
    })?;
    let of =
        |key: &str, file: &str| format!("--from-file={key}={}", folder.path().join(file).display());
    let authority = of("ca.crt", "ca.crt");
    stage.kubectl(&["create", "secret", "generic", "company", &authority])?;
    certificate::bring(stage, CLUSTER, &company, LASTS)?;
    stage.settled(CLUSTER, NOTICED_MAX)?;
    let resource = stage.get(&format!("kafkacluster/{CLUSTER}"))?;
    let expires = &resource["status"]["listeners"][0]["certificateExpires"];
    ensure!(expires.is_string(), "the status does not say when the certificate of {CLUSTER} ends");
    stage.apply(&topic_of(CLUSTER, TOPIC, "  partitions: 1\n"))?;
    stage.ready(&format!("kafkatopic/{TOPIC}"))?;

    let app = User::create(stage, (CLUSTER, "app"), "scram-sha-512", TOPIC)?;
    let known = app.files.text("ca.crt")?.matches("BEGIN CERTIFICATE").count();
    ensure!(known == 2, "the Secret of the user has {known} authorities");
    // A client that knows no other authority than that of the company.
    fs::copy(folder.path().join("ca.crt"), app.files.path("ca.crt"))?;
    let shown = || {
        stage.refresh_files(CLUSTER)?;
        app.is_let_in()
    };
    stage.kubernetes.until("the broker shows the certificate", NOTICED_MAX, shown)?;
    app.send(TOPIC, "a record\n")?;

    let partner = User::create(stage, (CLUSTER, "partner"), "tls-external", TOPIC)?;
    for ending in ["crt", "key"] {
        let file = folder.path().join(format!("partner.{ending}"));
        fs::copy(file, partner.files.path(&format!("user.{ending}")))?;
    }
    let trusted = || {
        stage.refresh_files(CLUSTER)?;
        partner.is_let_in()
    };
    stage.kubernetes.until("the partner is let in", NOTICED_MAX, trusted)?;
    let read = partner.receive(TOPIC)?;
    ensure!(read == "a record\n", "the partner reads {read:?}");

    // This listener shows what the operator made.
    fs::copy(folder.path().join("ca.crt"), partner.files.path("ca.crt"))?;
    ensure!(!partner.is_let_in()?, "the partner trusts somebody whom it does not know");
    let root = [of("tls.crt", "ca.crt"), of("tls.key", "ca.key")];
    stage.kubectl(&["create", "secret", "generic", "root", &root[0], &root[1]])?;
    let patch = r#"{"spec": {"authority": "root"}}"#;
    stage.kubectl(&["patch", "kafkacluster", CLUSTER, "--type=merge", "-p", patch])?;
    stage.kubernetes.until("the broker is known by the company", NOTICED_MAX, trusted)?;
    ensure!(stage.pod_uid(CLUSTER)? == before, "a certificate restarted the broker");
    rename_ca_fields(stage)
}

/// Replacing the deprecated `authority` fields must not restart the broker or reissue certificates.
fn rename_ca_fields(stage: &Stage<'_>) -> Result<()> {
    let snapshot = || -> Result<_> {
        stage.settled(CLUSTER, NOTICED_MAX)?;
        Ok((stage.pod_uid(CLUSTER)?, stage.get(&format!("secret/{CLUSTER}-tls"))?["data"].take()))
    };
    let before = snapshot()?;
    let patch = r#"[
        {"op": "move", "from": "/spec/authority", "path": "/spec/caSecretName"},
        {"op": "move", "from": "/spec/listeners/1/authentication/authority",
         "path": "/spec/listeners/1/authentication/clientCaSecretName"}
    ]"#;
    stage.kubectl(&["patch", "kafkacluster", CLUSTER, "--type=json", "-p", patch])?;
    ensure!(snapshot()? == before, "renaming the CA fields replaced the pod or its certificates");
    Ok(())
}
