//! Checks that Apache Kafka's tools can read the log and snapshots.

use std::process::Command;

use super::*;

fn dump(file: &Path) -> String {
    let libs = std::env::var("KAFKA_LIBS").expect("KAFKA_LIBS should name Kafka's jar directory");
    let output = Command::new("java")
        .args(["-cp", &format!("{libs}/*"), "org.apache.kafka.tools.DumpLogSegments"])
        .args(["--cluster-metadata-decoder", "--files"])
        .arg(file)
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{text}{}", String::from_utf8_lossy(&output.stderr));
    text
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Java and the jars of Apache Kafka"]
async fn kafka_reads_log_and_snapshots() {
    let dir = tempfile::tempdir().unwrap();
    let (disk, path) = real(&dir);
    write_bootstrap(disk.as_ref(), &path, bootstrap_records(MetadataVersion::LATEST_PRODUCTION))
        .unwrap();
    let small = MetadataOptions { snapshot_bytes: 2_000, ..options(disk, &path) };
    let running = RunningNode::start(small, 1).await;
    for n in 0..50 {
        running.create([format!("topic-{n:03}")].into_iter()).await;
    }
    running.stop().await;
    let metadata = path.join(METADATA_DIR);
    let log = dump(&metadata.join("00000000000000000000.log"));
    for expected in [
        "LeaderChange",
        "\"type\":\"BEGIN_TRANSACTION_RECORD\"",
        "\"type\":\"FEATURE_LEVEL_RECORD\"",
        "\"type\":\"REGISTER_BROKER_RECORD\"",
        "\"type\":\"BROKER_REGISTRATION_CHANGE_RECORD\"",
        "\"type\":\"TOPIC_RECORD\"",
        "\"type\":\"PARTITION_RECORD\"",
        "topic-049",
    ] {
        assert!(log.contains(expected), "{expected} is not in\n{log}");
    }
    assert!(!log.to_lowercase().contains("error"), "{log}");
    let bootstrap = dump(&path.join("bootstrap.checkpoint"));
    assert!(bootstrap.contains("metadata.version"), "{bootstrap}");
    let snapshots = std::fs::read_dir(&metadata).unwrap().filter_map(|entry| {
        let path = entry.unwrap().path();
        (path.extension()? == "checkpoint").then_some(path)
    });
    let snapshots: Vec<_> = snapshots.collect();
    assert!(!snapshots.is_empty(), "no snapshot was written");
    for snapshot in snapshots {
        let text = dump(&snapshot);
        assert!(text.contains("SnapshotHeader") && text.contains("SnapshotFooter"), "{text}");
        assert!(text.contains("\"type\":\"TOPIC_RECORD\""), "{text}");
    }
}
