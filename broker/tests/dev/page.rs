//! The actions and admin views of the web UI, through its HTTP API.

use std::net::SocketAddr;

use barnabas_wire::ErrorCode;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{GROUP, TOPIC, join, start};
use crate::support::process::Process;
use crate::support::{http, requests};

struct Page {
    broker: Process,
    address: SocketAddr,
    _dir: TempDir,
}

impl Page {
    /// Starts a broker with all actions, and creates [`TOPIC`] with two partitions.
    fn start() -> Self {
        let dir = tempfile::tempdir().expect("temp dir should be created");
        let actions = "--page-actions=produce,resend,reset-offsets,create-topic";
        let (broker, _) = start(dir.path(), &["--page-port=0", actions], &[]);
        let address = broker.page().expect("page should start");
        let page = Self { broker, address, _dir: dir };
        let topic = json!({"name": TOPIC, "partitions": 2, "configs": {"retention.ms": "-1"}});
        page.act("create-topic", &topic);
        page
    }

    fn request(&self, line: &str, body: &str, status: u16) -> String {
        let response = http::send(self.address, line, "x-barnabas-ui: 1\r\n", body);
        let response = response.expect("response should arrive");
        assert!(response.starts_with(&format!("HTTP/1.1 {status}")), "{line} {body}: {response}");
        response.split_once("\r\n\r\n").expect("response should have a body").1.to_owned()
    }

    fn get(&self, path: &str) -> Value {
        self.request(&format!("GET /api/{path}"), "", 200).parse().expect("body should be JSON")
    }

    fn post(&self, action: &str, body: &Value, status: u16) -> String {
        self.request(&format!("POST /api/actions/{action}"), &body.to_string(), status)
    }

    fn act(&self, action: &str, body: &Value) -> Value {
        self.post(action, body, 200).parse().expect("body should be JSON")
    }

    /// Returns the record's topic, partition and offset.
    fn produce(&self, partition: i32, value: Option<&str>, headers: &[(&str, &str)]) -> Value {
        let value = value.map(|text| json!({"text": text}));
        let record =
            json!({"topic": TOPIC, "partition": partition, "value": value, "headers": headers});
        self.act("produce", &record)
    }
}

#[test]
fn shows_created_topic_and_admin_views() {
    let page = Page::start();
    page.post("create-topic", &json!({"name": TOPIC}), 400);
    page.post("produce", &json!({"topic": "absent", "value": null}), 404);
    let configs = page.get(&format!("topics/{TOPIC}/configs?all=true"));
    let configs = configs.as_array().expect("configs should be a list");
    for (name, origin) in [("retention.ms", "topic"), ("cleanup.policy", "default")] {
        assert!(configs.iter().any(|it| it["name"] == name && it["origin"] == origin), "{name}");
    }
    assert!(page.get("acls")["unsupported"].is_string());
    for view in ["tenants", "links"] {
        assert_eq!(page.get(view), json!({"rows": [], "left_out": 0, "unsupported": null}));
    }
    let backups = page.get("backups");
    let id = &backups["rows"][0]["broker"];
    assert_eq!(backups["rows"][0]["status"]["enabled"], false, "{backups}");
    assert!(page.get(&format!("brokers/{id}/configs"))[0]["name"].is_string());
}

#[test]
fn resends_dead_letters_to_their_origin() {
    let page = Page::start();
    let trace = ("trace", "1");
    page.produce(1, Some("order"), &[trace]);
    let read = |offset: i64| {
        let record = page.get(&format!("topics/{TOPIC}/record?partition=1&offset={offset}"));
        (record["value"]["text"].clone(), record["headers"].clone())
    };
    assert_eq!(read(0).0, "order");
    let connect = [trace, ("__connect.errors.topic", TOPIC), ("__connect.errors.partition", "1")];
    let share = [
        ("__dlq.errors.topic", TOPIC),
        ("__dlq.errors.partition", "1"),
        ("__dlq.errors.offset", "0"),
    ];
    for (offset, value, headers) in [(1, Some("order"), connect), (2, None, share)] {
        let letter = page.produce(0, value, &headers);
        let mut preview = page.act("resend/preview", &json!({"letter": letter}));
        assert_eq!(preview["headers"], read(0).1);
        let mut plan = preview["plan"].take();
        let written = page.act("resend", &plan);
        assert_eq!(written, json!({"topic": TOPIC, "partition": 1, "offset": offset}));
        assert_eq!(read(offset), read(0));
        plan["checksum"] = json!(0);
        assert!(page.post("resend", &plan, 400).contains("has changed"));
    }
}

#[test]
fn resets_only_idle_group_with_current_preview() {
    let page = Page::start();
    page.produce(0, Some("order"), &[]);
    let mut client = page.broker.client();
    let member_id = join(&mut client).member_id;
    let to_end = json!({"group": GROUP, "topic": TOPIC, "partition": 0, "to": "end"});
    assert!(page.post("reset-offsets/preview", &to_end, 400).contains("has a member"));
    let leave = requests::leave_group(GROUP, &member_id);
    assert_eq!(client.call_latest(&leave).error_code, ErrorCode::NONE);

    let forward = page.act("reset-offsets/preview", &to_end);
    page.act("reset-offsets", &forward["plan"]);
    assert!(page.post("reset-offsets", &forward["plan"], 400).contains("have moved"));
    let back = page.act("reset-offsets/preview", &json!({"group": GROUP, "shift": -5}));
    assert_eq!(client.committed(GROUP, TOPIC), [1]);
    page.act("reset-offsets", &back["plan"]);
    assert_eq!(client.committed(GROUP, TOPIC), [0]);

    assert_eq!(back["warnings"], json!([]), "a reset is not a consumer's commit");
    assert_eq!(client.commit(GROUP, TOPIC, 0).unwrap(), ErrorCode::NONE);
    assert!(page.post("reset-offsets/preview", &to_end, 200).contains("is not a member"));
}
