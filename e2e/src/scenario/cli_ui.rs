//! Checks the data of `barnabas ui` through Kubernetes. The stage `dev-page` covers its rendering.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::{self, ChildGuard};
use serde_json::{Value, json};

use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools};

const CLUSTER: &str = "viewed";
const POOLS: &str = "  - {name: main, roles: [controller, broker], storage: {size: 1Gi}}\n";

/// Expects the KafkaCluster's status, and fresh data after the broker's pod was replaced.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster_with_pools(CLUSTER, POOLS))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let (_ui, link) = start(fixture.barnabas()?)?;

    let shown = await_topic(fixture, &link, "before")?;
    let node = &shown["status"]["nodes"][0];
    ensure!(shown["name"] == CLUSTER && node["state"] == "Running", "unexpected data: {shown}");
    let id = node["id"].to_string();
    process::output(fixture.barnabas()?.args(["restart", &id, "--wait", "300"]))?;
    await_topic(fixture, &link, "after").map(|_| ())
}

/// Creates a topic, and waits for a response that has it and no gaps.
fn await_topic(fixture: &Fixture<'_>, link: &str, topic: &str) -> Result<Value> {
    process::output(fixture.barnabas()?.args(["topic", "create", topic]))?;
    let mut shown = Value::Null;
    until("the UI shows the topic", READY_TIMEOUT, || {
        let body = fetch_cluster(link)?;
        shown = serde_json::from_str(&body).unwrap_or_default();
        let mut topics = shown["topics"].as_array().into_iter().flatten();
        let is_complete = topics.any(|it| it["name"] == topic) && shown["gaps"] == json!({});
        Ok((!is_complete).then_some(body))
    })?;
    Ok(shown)
}

/// Starts the UI with `command`, the CLI, and returns its link.
pub(crate) fn start(mut command: Command) -> Result<(ChildGuard, String)> {
    command.args(["ui", "--port", "0"]).stdin(Stdio::null()).stdout(Stdio::piped());
    let mut ui = ChildGuard(command.spawn().context("barnabas ui")?);
    let mut link = String::new();
    BufReader::new(ui.0.stdout.take().context("no standard output")?).read_line(&mut link)?;
    Ok((ui, link))
}

pub(crate) fn fetch_cluster(link: &str) -> Result<String> {
    let link = link.trim().trim_start_matches("http://");
    let (address, token) = link.split_once("/#token=").context("barnabas ui printed no link")?;
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(READY_TIMEOUT))?;
    let headers = format!("Host: {address}\r\nAuthorization: Bearer {token}\r\n");
    write!(stream, "GET /api/cluster HTTP/1.0\r\n{headers}\r\n")?;
    let response = std::io::read_to_string(stream)?;
    Ok(response.split_once("\r\n\r\n").context("no response body")?.1.to_owned())
}
