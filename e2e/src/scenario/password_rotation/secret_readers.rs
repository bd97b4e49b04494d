//! A Deployment with `envFrom` and the kubectl plugin follow the Secret to the other SCRAM
//! mechanism and back, on a cluster whose only listener is `scram-sha-512`.

use barnabas_testkit::error::Result;
use barnabas_testkit::image::{Entry, Image};
use barnabas_testkit::{artifacts, ensure};
use serde_json::json;

use crate::docs::Shell;
use crate::scenario::context::{Fixture, READY_TIMEOUT, manifest, scram_cluster, topic_manifest};
use crate::scenario::user::User;

const CLUSTER: &str = "events";
const TOPIC: &str = "greetings";
const USER: &str = "reader";
const IMAGE: &str = "localhost/secret-reader:1";
/// Gets the mechanism and the client properties as arguments, because a shell cannot expand
/// variables with a dot in their names.
const SCRIPT: &str =
    r#"echo "$0"; printf %s "$1" | /barnabas --properties /dev/stdin consume "$2""#;

pub(super) fn rotate_twice(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&scram_cluster(CLUSTER))?;
    fixture.apply(&topic_manifest(CLUSTER, TOPIC, "  partitions: 1\n"))?;
    let spec = json!({
        "clusterRef": {"name": CLUSTER},
        "authentication": {"type": "scram-sha-512"},
        "acls": [{"topics": [TOPIC], "operations": ["Read", "Write"]}],
        "secretTemplate": {"pkcs12": false},
    });
    fixture.apply(&manifest("KafkaUser", USER, &spec))?;
    let mut user = User::load(fixture, USER)?;
    fixture.await_ready(&format!("kafkatopic/{TOPIC}"))?;
    deploy(fixture)?;
    let dir = tempfile::tempdir()?;
    let shell = Shell::new(dir.path(), Vec::new());
    shell.install_for(fixture.local_cluster, "kubectl")?;
    shell.link("kubectl-barnabas", &artifacts::cli()?)?;
    let plugin = format!("kubectl barnabas -n {} -c {CLUSTER} --user {USER}", fixture.namespace);

    let mechanisms = ["SCRAM-SHA-512", "SCRAM-SHA-256", "SCRAM-SHA-512"];
    for (request, mechanism) in mechanisms.into_iter().enumerate() {
        if request > 0 {
            let patch = json!({"spec": {"authentication": {"rotation": {"request": request}}}});
            fixture.kubectl(&[
                "patch",
                "kafkauser",
                USER,
                "--type=merge",
                "-p",
                &patch.to_string(),
            ])?;
            fixture.kubernetes.until(
                &format!("the Secret has {mechanism}"),
                READY_TIMEOUT,
                || {
                    user.renew()?;
                    Ok(user.files.text("sasl.mechanism")? == mechanism)
                },
            )?;
            fixture.kubectl(&["rollout", "restart", "deployment/reader"])?;
        }
        let record = format!("after {request} rotations");
        shell.run(&format!("echo {record} | {plugin} produce {TOPIC}"))?;
        fixture.kubernetes.until("a new pod consumes the record", READY_TIMEOUT, || {
            let log = fixture.kubectl(&["logs", "deployment/reader"])?;
            ensure!(log.starts_with(mechanism) && log.contains(&record), "it printed {log:?}");
            Ok(true)
        })?;
        fixture.log(&format!("the plugin and the pod use {mechanism} {record}"));
    }
    Ok(())
}

fn deploy(fixture: &Fixture<'_>) -> Result<()> {
    let mut image = Image::busybox();
    IMAGE.clone_into(&mut image.name);
    image.entries.push(Entry { path: "barnabas".to_owned(), from: artifacts::cli()? });
    fixture.local_cluster.load(&image)?;
    let container = json!({
        "name": "reader",
        "image": IMAGE,
        "args": ["sh", "-c", SCRIPT, "$(sasl.mechanism)", "$(client.properties)", TOPIC],
        "envFrom": [{"secretRef": {"name": USER}}],
        "securityContext": {
            "runAsNonRoot": true,
            "runAsUser": 1000,
            "allowPrivilegeEscalation": false,
            "capabilities": {"drop": ["ALL"]},
            "seccompProfile": {"type": "RuntimeDefault"},
        },
    });
    let labels = json!({"app": "reader"});
    let pod = json!({"containers": [container], "terminationGracePeriodSeconds": 1});
    let deployment = json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "reader"},
        "spec": {
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        },
    });
    fixture.apply(&deployment.to_string())
}
