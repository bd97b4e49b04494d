//! Consumer instances.

use std::io::Read;
use std::net::Shutdown;
use std::thread::{scope, sleep};
use std::time::Duration;

use serde_json::json;

use super::fixture::{Fixture, Http};
use crate::TIMEOUT;
use crate::support::eventually;

#[test]
fn instances_work_through_random_brokers() {
    let fixture =
        Fixture::start("http.api.max.request.bytes=240000\nhttp.api.max.buffered.bytes=1048576\n");
    for (topic, partitions) in [("shared", 6), ("manual", 1), ("quiet", 1), ("large", 1)] {
        fixture.create_topic(topic, partitions);
    }
    polls_without_memory_lose_nothing(&fixture.http);
    members_receive_each_record_once(&fixture.http);
    commits_and_seeks(&fixture.http);
    assigns_partitions_and_matches_patterns(&fixture.http);
    abandoned_and_concurrent_polls_lose_nothing(&fixture.http);
}

fn assigned(http: &Http, instance: &str) -> usize {
    http.get(&format!("{instance}/assignments")).ok()["partitions"].as_array().unwrap().len()
}

/// Covers the broker that holds the instance, and those that relay its records.
fn polls_without_memory_lose_nothing(http: &Http) {
    let instance = http.subscribe("large", "large", json!({}));
    for broker in 0..3 {
        let http = http.via(broker);
        let record = json!({"key": "x".repeat(100_000), "value": broker});
        http.post("/topics/large", &json!({"records": [record]})).ok();
        let uploads = [76_666; 2].map(|bytes| http.stall_upload(bytes));
        for source in ["/topics/large/partitions/0", &instance] {
            eventually(TIMEOUT, || {
                let response = http.get(&format!("{source}/records?timeout=1"));
                assert!(response.status == 503 || response.numbers().is_empty());
                response.body.contains("http.api.max.buffered.bytes")
            });
        }
        http.post("/topics/large", &json!({"records": vec![json!({}); 1000]})).assert_error(503);
        for mut upload in uploads {
            upload.shutdown(Shutdown::Write).unwrap();
            // Returns once the broker has dropped the request.
            let _ = upload.read_to_end(&mut Vec::new());
        }
        assert_eq!(http.take(&instance, 1), [i64::from(broker)]);
    }
}

fn members_receive_each_record_once(http: &Http) {
    http.produce("shared", 0..600);
    let first = http.subscribe("shared", "shared", json!({"name": "a/b c"}));
    http.post("/consumers/shared", &json!({"name": "a/b c"})).assert_error(40902);
    let mut seen = http.take(&first, 50);
    let second = http.subscribe("shared", "shared", json!({}));
    eventually(TIMEOUT, || {
        seen.extend([http.poll(&first, 3), http.poll(&second, 3)].concat());
        [assigned(http, &first), assigned(http, &second)] == [3, 3]
    });
    http.call("DELETE", &first, "").ok();
    http.get(&format!("{first}/records")).assert_error(40403);
    http.produce("shared", 600..700);
    seen.extend(http.take(&second, 700 - seen.len()));
    seen.sort_unstable();
    assert_eq!(seen, Vec::from_iter(0..700));
}

fn commits_and_seeks(http: &Http) {
    http.produce("manual", 0..10);
    let instance = http.subscribe("manual", "manual", json!({"auto.commit.enable": "false"}));
    let post = |path, body| http.post(&format!("{instance}/{path}"), &body);
    let committed =
        || http.get(&format!("{instance}/offsets")).ok()["offsets"][0]["offset"].as_i64();
    let at = |partition, offset| {
        let offset = json!({"topic": "manual", "partition": partition, "offset": offset});
        json!({"offsets": [offset]})
    };
    assert_eq!([http.take(&instance, 2), http.take(&instance, 2)], [[0, 1], [2, 3]]);
    assert_eq!(committed(), None);
    // All ten records were fetched, but only four were delivered.
    http.call("POST", &format!("{instance}/offsets"), "").ok();
    assert_eq!(committed(), Some(4));
    post("offsets", at(0, 1)).ok();
    assert_eq!(committed(), Some(2));
    post("positions", at(1, 0)).assert_error(40903);
    let by_time = json!({"timestamps": [{"topic": "manual", "partition": 0, "timestamp": 0}]});
    for (path, body, next) in [
        ("positions", at(0, 8), 8),
        ("positions", at(0, 999), 0),
        ("positions", by_time, 0),
        ("positions/beginning", json!({"partitions": []}), 0),
    ] {
        post(path, body).ok();
        assert_eq!(http.take(&instance, 1), [next]);
    }
    post("positions/end", json!({"partitions": []})).ok();
    assert!(http.poll(&instance, 1).is_empty());
    http.format("avro").get(&format!("{instance}/records")).assert_error(40601);
    http.call("DELETE", &instance, "").ok();
}

fn assigns_partitions_and_matches_patterns(http: &Http) {
    http.post("/consumers/manual", &json!({"format": "xml"})).assert_error(42204);
    http.post("/consumers/manual", &json!({"name": "i", "format": "json"})).ok();
    let instance = "/consumers/manual/instances/i";
    let subscription = &format!("{instance}/subscription");
    http.get(&format!("{instance}/records")).assert_error(40903);
    let partitions = json!({"partitions": [{"topic": "manual", "partition": 0}]});
    http.post(&format!("{instance}/assignments"), &partitions).ok();
    assert_eq!(http.take(instance, 1), [2]);
    http.post(subscription, &json!({"topics": ["manual"]})).assert_error(40903);
    http.call("DELETE", subscription, "").ok();
    http.post(subscription, &json!({"topic_pattern": "("})).assert_error(40002);
    http.post(subscription, &json!({"topic_pattern": "man.*"})).ok();
    assert_eq!(http.take(instance, 1), [3]);
    assert_eq!(http.get(subscription).ok(), json!({"topics": ["manual"]}));
}

fn abandoned_and_concurrent_polls_lose_nothing(http: &Http) {
    let instance = http.subscribe("quiet", "quiet", json!({}));
    for broker in 0..3 {
        let mut poll =
            http.via(broker).send("GET", &format!("{instance}/records?timeout=20000"), "");
        sleep(Duration::from_millis(100));
        poll.shutdown(Shutdown::Write).unwrap();
        // Returns once the broker has noticed the disconnect.
        let _ = poll.read_to_end(&mut Vec::new());
        let number = i64::from(broker);
        http.produce("quiet", number..number + 1);
        assert_eq!(http.take(&instance, 1), [number]);
    }
    http.produce("quiet", 3..33);
    let mut seen = scope(|scope| {
        let take = || (0..10).flat_map(|_| http.take(&instance, 1)).collect::<Vec<_>>();
        [(); 3].map(|()| scope.spawn(take)).map(|thread| thread.join().unwrap()).concat()
    });
    seen.sort_unstable();
    assert_eq!(seen, Vec::from_iter(3..33));
}

#[test]
fn expired_instance_leaves_its_last_records_uncommitted() {
    let fixture = Fixture::start("rest.proxy.consumer.instance.timeout.ms=5000\n");
    fixture.create_topic("t", 1);
    let http = &fixture.http;
    http.produce("t", 0..10);
    let idle = http.subscribe("g", "t", json!({}));
    assert_eq!([http.take(&idle, 1), http.take(&idle, 1)], [[0], [1]]);
    eventually(TIMEOUT, || (0..3).any(|id| fixture.nodes.stderr(id).contains("instance expired")));
    http.get(&format!("{idle}/records")).assert_error(40403);
    assert_eq!(http.take(&http.subscribe("g", "t", json!({})), 1), [1]);
}
