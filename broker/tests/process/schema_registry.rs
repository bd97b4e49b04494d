//! The Schema Registry of a single broker.

use std::io::{Read, Write};
use std::net::TcpStream;

use rustix::process::Signal;
use tempfile::TempDir;

use crate::dev::{DevBroker, get};
use crate::ports::reserved_address;

#[test]
fn reloads_schemas_after_a_crash_and_reports_metrics() {
    let (dir, address) = (TempDir::new().unwrap(), reserved_address());
    let listener = format!("schema.registry.listener=PLAINTEXT://{address}");
    let settings = [listener.as_str(), "schema.registry.max.bytes=2000000"];
    let mut dev = DevBroker::start_with(dir.path(), &settings);
    for body in [r#"{"schema":"\"int\""}"#, r#"{"schema":"\"long\""}"#] {
        let request = format!(
            "POST /subjects/a/versions HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\
             Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        let (mut stream, mut response) = (TcpStream::connect(address).unwrap(), String::new());
        stream.write_all(request.as_bytes()).unwrap();
        stream.read_to_string(&mut response).unwrap();
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    }
    assert_eq!(dev.stop_with_signal(Signal::KILL), None);

    let dev = DevBroker::start_with(dir.path(), &settings);
    let response = get(address, "/schemas/ids/2/schema");
    assert!(response.ends_with("\"long\""), "{response}");
    let metrics = dev.get("/metrics");
    for sample in ["subjects 1", "versions 2", "max_bytes 2000000", "leader 1", "read_only 0"] {
        assert!(metrics.contains(&format!("\nbarnabas_schema_registry_{sample}\n")), "{sample}");
    }
}
