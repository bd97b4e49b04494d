//! The CLI, the web UI, the REST proxy and a link on the shared data set.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use barnabas_client::cluster::{Client, ClientConfig, FetchedBatches};
use barnabas_metadata::link::{LinkDefinition, Selection};
use barnabas_runtime::network::TcpDialer;
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::dataset::{Data, load, topics};
use crate::support::process::{BINARY, Process, broker};
use crate::support::{TIMEOUT, eventually, http};

fn start() -> (Process, TempDir) {
    let dir = TempDir::new().unwrap();
    let flags = ["--page-port=0", "--registry", "--registry-port=0", "--rest-port=0"];
    let dev = Process::dev_as(&mut broker(&[]), dir.path(), &flags, &[]);
    load(&mut dev.client(), dev.address("Schema Registry").unwrap());
    (dev, dir)
}

fn get(dev: &Process, server: &str, path: &str, header: &str) -> Value {
    send(dev, server, &format!("GET {path}"), header, "")
}

fn send(dev: &Process, server: &str, target: &str, header: &str, body: &str) -> Value {
    let (address, headers) = (dev.address(server).unwrap(), format!("{header}\r\n"));
    let response = http::send(address, target, &headers, body).unwrap();
    assert!(response.starts_with("HTTP/1.1 200"), "{target}: {response}");
    response.split_once("\r\n\r\n").unwrap().1.parse().unwrap()
}

#[test]
#[ignore = "needs the CLI, which Cargo builds only for the whole workspace"]
fn cli_prints_committed_records() {
    let (dev, _dir) = start();
    let registry = format!("--registry=http://{}", dev.address("Schema Registry").unwrap());
    for topic in topics() {
        let mut cli = Command::new(Path::new(BINARY).with_file_name("barnabas"));
        cli.env_clear().args(["consume", &topic.name, "--exit", "--output=json", &registry]);
        cli.arg(format!("--bootstrap={}", dev.kafka()));
        let first = &topic.records[0];
        cli.args(first.key.schema_id.map(|_| "--decode-key"));
        cli.args(first.value.as_ref().unwrap().schema_id.map(|_| "--decode"));
        let output = cli.output().expect("the CLI should be built: run `cargo build` first");
        assert!(output.status.success(), "{output:?}");
        let printed = String::from_utf8(output.stdout).unwrap();
        assert_eq!(printed.lines().count(), topic.committed().count(), "{printed}");
        for (line, record) in printed.lines().zip(topic.committed()) {
            let line: Value = line.parse().unwrap();
            assert_eq!(line["offset"], record.offset);
            assert_prints(&line, "key", Some(&record.key));
            assert_prints(&line, "value", record.value.as_ref());
            assert_eq!(line["headers"].as_array().unwrap().len(), record.headers.len());
            for (at, (name, value)) in record.headers.iter().enumerate() {
                assert_eq!(line["headers"][at]["name"], *name);
                assert_prints(&line["headers"][at], "value", Some(value));
            }
        }
    }
}

/// The CLI decodes data with a schema. Other data keeps its bytes, in Base64 unless it is UTF-8.
fn assert_prints(object: &Value, name: &str, data: Option<&Data>) {
    let (name, expected) = match data.map(|it| (it, String::from_utf8(it.bytes()))) {
        None => (name.into(), Value::Null),
        Some((it, _)) if it.schema_id.is_some() => (name.into(), json!(it.decoded)),
        Some((_, Ok(text))) => (name.into(), text.into()),
        Some((it, Err(_))) => (format!("{name}Base64"), BASE64_STANDARD.encode(it.bytes()).into()),
    };
    assert_eq!(object.get(&name), Some(&expected), "{name} in {object}");
}

#[test]
fn ui_shows_records_and_marks_aborted_ones() {
    let (dev, _dir) = start();
    for topic in topics() {
        let get = |path: &str| {
            get(&dev, "Topics", &format!("/api/topics/{}/{path}", topic.name), "x-barnabas-ui: 1")
        };
        let committed = topic.records.iter().filter(|it| it.commits != Some(false)).count();
        assert_eq!(get("records")["records"].as_array().unwrap().len(), committed);
        let scan = format!("POST /api/topics/{}/scan", topic.name);
        let all = r#"{"start": "latest", "backward": true, "uncommitted": true}"#;
        let newest = send(&dev, "Topics", &scan, "x-barnabas-ui: 1", all)["records"].take();
        assert_eq!(newest.as_array().unwrap().len(), topic.records.len(), "{newest}");
        for (at, record) in topic.records.iter().rev().enumerate() {
            let whole = get(&format!("record?partition=0&offset={}", record.offset));
            for view in [&newest[at], &whole] {
                assert_eq!(view["offset"], record.offset);
                assert_eq!(view["transaction"] == "aborted", record.commits == Some(false));
                assert_shows(&view["key"], Some(&record.key));
                assert_shows(&view["value"], record.value.as_ref());
            }
            assert_eq!(whole["headers"].as_array().unwrap().len(), record.headers.len());
            for (at, (name, value)) in record.headers.iter().enumerate() {
                assert_eq!(whole["headers"][at][0]["text"], *name);
                assert_shows(&whole["headers"][at][1], Some(value));
            }
        }
    }
}

/// The UI decodes data with a schema, and shows other data as text or in hexadecimal.
fn assert_shows(view: &Value, data: Option<&Data>) {
    let Some(data) = data else { return assert!(view.is_null(), "{view}") };
    let shown = view["text"].as_str().unwrap();
    if let Some(id) = data.schema_id {
        assert_eq!((shown.parse().ok(), &view["schema_id"]), (data.decoded.clone(), &json!(id)));
    } else {
        assert_eq!(Some(shown), data.text.as_deref().or(data.hex.as_deref()));
    }
}

#[test]
fn rest_proxy_returns_committed_records() {
    let (dev, _dir) = start();
    let binary = |data: &Data| json!(BASE64_STANDARD.encode(data.bytes()));
    let decoded = |data: &Data| data.decoded.clone().unwrap_or_else(|| json!(data.text));
    for topic in topics() {
        for format in ["binary", &topic.format] {
            let accept = format!("Accept: application/vnd.kafka.{format}.v2+json");
            let embed = if format == "binary" { binary } else { decoded };
            let mut next = 0;
            for record in topic.committed() {
                let query = "isolation.level=read_committed&details=true&count=1&timeout=20000";
                let path = format!("/topics/{}/partitions/0/records", topic.name);
                let read = get(&dev, "REST", &format!("{path}?{query}&offset={next}"), &accept);
                let header = |(key, value): &(_, _)| json!({"key": key, "value": binary(value)});
                let expected = json!([{
                    "topic": topic.name, "partition": 0, "offset": record.offset,
                    "key": embed(&record.key), "value": record.value.as_ref().map(embed),
                    "headers": Value::from_iter(record.headers.iter().map(header)),
                    "timestamp": read[0]["timestamp"],
                }]);
                assert_eq!(read, expected);
                next = record.offset + 1;
            }
        }
    }
}

#[tokio::test]
async fn link_copies_batches_and_keeps_aborted_records_hidden() {
    let ((source, _dir), target_dir) = (start(), TempDir::new().unwrap());
    let target = Process::dev(target_dir.path());
    let link = LinkDefinition {
        bootstrap: vec![source.kafka().to_string()],
        topics: Selection { include: vec!["shop.*".into()], exclude: Vec::new() },
        ..LinkDefinition::default()
    };
    let config = ClientConfig::new("test", vec![("127.0.0.1".into(), target.kafka().port())]);
    Client::new(Arc::new(TcpDialer), config).put_link("shop", &link, None).await.unwrap();
    let (mut source, mut target) = (source.client(), target.client());
    for topic in topics() {
        let original = source.fetch(&topic.name, 0, 1);
        eventually(TIMEOUT, || {
            target.fetch(&topic.name, 0, 1).last_stable_offset == original.high_watermark
        });
        let copy = target.fetch(&topic.name, 0, 1);
        assert_eq!(copy.records, original.records, "{}", topic.name);
        let mut visible = Vec::new();
        for batch in FetchedBatches::new(copy, 1 << 20).map(Result::unwrap) {
            let records = batch.records().map(Result::unwrap);
            visible.extend(records.map(|it| (it.offset, it.value.map(Vec::from))));
        }
        let expected = topic.committed().map(|it| (it.offset, it.value.as_ref().map(Data::bytes)));
        assert_eq!(visible, Vec::from_iter(expected), "{}", topic.name);
    }
}
