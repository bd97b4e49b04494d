//! Topics and records on the developer page.

use barnabas_records::{BatchOptions, Codec};
use barnabas_wire::ErrorCode;
use serde_json::{Value, json};

use super::server::{self, batch};
use crate::support::{Broker, Page};

const RECORDS: &str = "/api/topics/topic/records";

/// Produces a batch of records with these values to partition 0.
async fn produce(server: &Broker, codec: Codec, values: &[&[u8]]) {
    let options = BatchOptions { codec, ..BatchOptions::default() };
    let batch = batch(options, server.now_ms(), values);
    let produced = server.connect().await.produce(0, batch).await;
    assert_eq!(produced.error_code, ErrorCode::NONE);
}

fn offsets(response: &Value) -> Vec<i64> {
    let records = response["records"].as_array().unwrap().iter();
    records.map(|record| record["offset"].as_i64().unwrap()).collect()
}

#[tokio::test]
async fn newest_records_are_listed() {
    let server = server::start(1, &[]).await;
    let page = Page::for_node(&server.node).await;
    assert_eq!(page.json(RECORDS).await, json!({"records": [], "is_partial": false}));
    produce(&server, Codec::None, &[b"<b>first</b>", &[0xff, 0]]).await;
    let newest = page.json(RECORDS).await;
    assert_eq!(offsets(&newest), [1, 0]);
    let values = [&newest["records"][0]["value"], &newest["records"][1]["value"]];
    assert_eq!(values[0], &json!({"text": "ff00", "is_hex": true, "left_out": 0}));
    assert_eq!(values[1], &json!({"text": "<b>first</b>", "is_hex": false, "left_out": 0}));
}

#[tokio::test]
async fn limits_record_count_and_size() {
    let server = server::start(1, &[]).await;
    let page = Page::for_node(&server.node).await;
    produce(&server, Codec::Zstd, &[b"a".as_slice(); 60]).await;
    let newest = page.json(RECORDS).await;
    assert_eq!(offsets(&newest), (10..60).rev().collect::<Vec<_>>());
    let large = vec![b'a'; 1_000_000];
    for _ in 0..3 {
        produce(&server, Codec::None, &[&large]).await;
    }
    let newest = page.json(RECORDS).await;
    let readable: Vec<i64> = (13..63).rev().collect();
    assert_eq!(offsets(&newest), readable);
    assert_eq!(newest["records"][0]["value"]["left_out"], 1_000_000 - 65_536);
    assert_eq!(newest["is_partial"], false);
    // Small on disk, but exceeds the page's decompression limit.
    produce(&server, Codec::Gzip, &[&vec![0; 20 << 20]]).await;
    let newest = page.json(RECORDS).await;
    assert_eq!((offsets(&newest), &newest["is_partial"]), (readable, &json!(true)));
}

#[tokio::test]
async fn serves_only_local_same_origin_requests() {
    let server = server::start(1, &[]).await;
    let page = Page::for_node(&server.node).await;
    assert!(page.address.ip().is_loopback());
    let host_header = format!("Host: {}", page.address);
    let host_header = host_header.as_str();
    let document = page.call("GET /", &[host_header, "Sec-Fetch-Site: cross-site"]).await;
    assert!(document.starts_with("HTTP/1.1 200"), "{document}");
    let (_, nonce) = document.split_once("script-src 'nonce-").unwrap();
    let nonce = nonce.split('\'').next().unwrap();
    assert!(document.contains(&format!("<script nonce=\"{nonce}\">")), "{document}");
    let second_response = page.call("GET /", &[host_header]).await;
    assert!(!second_response.contains(nonce), "the nonce was reused");
    for (request, headers, status) in [
        ("GET /", vec!["Host: example.com"], "403"),
        ("GET /", vec![], "403"),
        ("GET /api/cluster", vec![host_header, "Sec-Fetch-Site: cross-site"], "403"),
        ("GET /api/topics/absent/records", vec![host_header], "404"),
        ("GET /metrics", vec![host_header], "404"),
        ("POST /api/cluster", vec![host_header, "Content-Length: 0"], "405"),
    ] {
        let response = page.call(request, &headers).await;
        assert!(response.starts_with(&format!("HTTP/1.1 {status}")), "{request}: {response}");
    }
    let cluster = page.call("GET /api/cluster", &[host_header]).await.to_lowercase();
    assert!(cluster.contains("cross-origin-resource-policy: same-origin"), "{cluster}");
    assert!(!cluster.contains("access-control-allow-origin"), "{cluster}");
}
