//! Checks that Apache Kafka's classes produce the samples that the record tests of the group, share
//! and transaction coordinators read and write. Runs in `make qualify`.

use std::path::Path;
use std::process::Command;

#[test]
#[ignore = "needs Java and the jars of Apache Kafka"]
fn record_samples_match_kafka() {
    let libs = std::env::var("KAFKA_LIBS").expect("KAFKA_LIBS must name Kafka's jar directory");
    for coordinator in ["group", "share", "transaction"] {
        let mut java = Command::new("java");
        java.arg("-cp").arg(Path::new(&libs).join("*"));
        let output = java.args(["tests/oracle/RecordOracle.java", coordinator]).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let path = format!("../../core/{coordinator}s/src/record/kafka.txt");
        let is_current = std::fs::read(&path).unwrap() == output.stdout;
        assert!(is_current, "{path} is outdated: replace it with the output of {java:?}");
    }
}
