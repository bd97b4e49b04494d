//! The Schema Registry of a single broker.

use rustix::process::Signal;
use tempfile::TempDir;

use crate::support::http;
use crate::support::ports::reserved_address;
use crate::support::process::Process;

#[test]
fn reloads_schemas_after_a_crash_and_reports_metrics() {
    let (dir, address) = (TempDir::new().unwrap(), reserved_address());
    let listener = format!("schema.registry.listener=PLAINTEXT://{address}");
    let settings = [listener.as_str(), "schema.registry.max.bytes=2000000"];
    let mut dev = Process::dev_with(dir.path(), &settings);
    for body in [r#"{"schema":"\"int\""}"#, r#"{"schema":"\"long\""}"#] {
        let response = http::send(address, "POST /subjects/a/versions", "", body).unwrap();
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    }
    assert_eq!(dev.stop_with_signal(Signal::KILL), None);

    let dev = Process::dev_with(dir.path(), &settings);
    let response = http::get(address, "/schemas/ids/2/schema");
    assert!(response.ends_with("\"long\""), "{response}");
    let metrics = dev.get("/metrics");
    for sample in ["subjects 1", "versions 2", "max_bytes 2000000", "leader 1", "read_only 0"] {
        assert!(metrics.contains(&format!("\nbarnabas_schema_registry_{sample}\n")), "{sample}");
    }
}
