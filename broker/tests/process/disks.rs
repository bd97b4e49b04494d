//! A broker on several log directories.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use barnabas_wire::api::describe_log_dirs::DescribeLogDirsRequest;
use tempfile::TempDir;

use crate::support::client::Client;
use crate::support::process::Process;
use crate::support::requests;

const TOPIC: &str = "spread";

/// A broker with the metadata log in `a`, and replicas in `a` and `b`.
fn start(dir: &Path) -> Process {
    let (a, b) = (dir.join("a"), dir.join("b"));
    let dirs = format!("log.dirs={},{}", a.display(), b.display());
    Process::dev_with(&a, &[&dirs])
}

fn create(client: &mut Client, num_partitions: i32) {
    client.create_all([requests::topic(TOPIC, num_partitions, 1, &[])]);
}

/// Returns the topic's partitions per directory, excluding future replicas. `None` marks a failed
/// directory.
fn partitions(client: &mut Client) -> Vec<Option<Vec<i32>>> {
    let response = client.call_latest(&DescribeLogDirsRequest { topics: None });
    let mut dirs = response.results;
    dirs.sort_by(|a, b| a.log_dir.cmp(&b.log_dir));
    let by_dir = dirs.into_iter().map(|dir| {
        let topics = dir.topics.into_iter().filter(|topic| topic.name == TOPIC);
        let partitions = topics.flat_map(|topic| topic.partitions);
        let current = partitions.filter(|partition| !partition.is_future_key);
        let current = current.map(|partition| partition.partition_index).collect();
        (dir.error_code == ErrorCode::NONE).then_some(current)
    });
    by_dir.collect()
}

#[test]
fn replica_moves_survive_restart() {
    let dir = TempDir::new().expect("temp dir should be created");
    let mut dev = start(dir.path());
    let mut client = dev.client();
    create(&mut client, 4);
    let spread = partitions(&mut client);
    let counts: Vec<_> = spread.iter().flatten().map(Vec::len).collect();
    assert_eq!(counts, [2, 2]);
    let path = dir.path().join("b").display().to_string();
    let topics =
        vec![AlterReplicaLogDirTopic { name: TOPIC.to_owned(), partitions: vec![0, 1, 2, 3, 9] }];
    let request = AlterReplicaLogDirsRequest {
        dirs: vec![AlterReplicaLogDir { path, topics }],
        ..Default::default()
    };
    let response = client.call_latest(&request).results.remove(0);
    let codes: Vec<_> = response.partitions.iter().map(|response| response.error_code).collect();
    assert_eq!(codes[..4], [ErrorCode::NONE; 4]);
    assert_eq!(codes[4], ErrorCode::REPLICA_NOT_AVAILABLE);
    let moved = [Some(vec![]), Some(vec![0, 1, 2, 3])];
    let deadline = std::time::Instant::now() + std::time::Duration::from_secs(20);
    while partitions(&mut client) != moved {
        assert!(std::time::Instant::now() < deadline, "{:?}", partitions(&mut client));
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    drop(client);
    assert_eq!(dev.terminate(), Some(0));
    let mut dev = start(dir.path());
    assert_eq!(partitions(&mut dev.client()), moved);
    assert_eq!(dev.terminate(), Some(0));
}

#[test]
fn starts_with_unreadable_log_dir() {
    let dir = TempDir::new().expect("temp dir should be created");
    let mut dev = start(dir.path());
    create(&mut dev.client(), 4);
    let spread = partitions(&mut dev.client());
    assert_eq!(dev.terminate(), Some(0));
    // Replace the directory with a file to simulate a wrong mount.
    let (b, aside) = (dir.path().join("b"), dir.path().join("aside"));
    fs::rename(&b, &aside).expect("rename should succeed");
    fs::write(&b, "").expect("file should be written");
    let mut dev = start(dir.path());
    let found = partitions(&mut dev.client());
    assert_eq!(found, [spread[0].clone(), None], "no replica is recreated elsewhere");
    let metrics = dev.get("/metrics");
    assert!(metrics.contains("kafka_log_logmanager_offlinelogdirectorycount 1"), "{metrics}");
    assert_eq!(dev.terminate(), Some(0));
    fs::remove_file(&b).expect("file should be removable");
    fs::rename(&aside, &b).expect("rename should succeed");
    let mut dev = start(dir.path());
    assert_eq!(partitions(&mut dev.client()), spread);
    assert_eq!(dev.terminate(), Some(0));
}

#[test]
fn starts_with_unreadable_first_directory() {
    let dir = TempDir::new().expect("temp dir should be created");
    let (a, b) = (dir.path().join("a"), dir.path().join("b"));
    let dirs = format!("log.dirs={},{}", b.display(), a.display());
    let metadata = format!("metadata.log.dir={}", a.display());
    let start = || Process::dev_with(&a, &[&dirs, &metadata]);
    assert_eq!(start().terminate(), Some(0));
    fs::rename(&b, dir.path().join("aside")).expect("rename should succeed");
    fs::write(&b, "").expect("file should be written");
    let mut dev = start();
    assert_eq!(partitions(&mut dev.client()), [Some(vec![]), None]);
    assert_eq!(dev.terminate(), Some(0));
}

#[test]
fn unreadable_metadata_dir_prevents_startup() {
    let dir = TempDir::new().expect("temp dir should be created");
    let mut dev = start(dir.path());
    assert_eq!(dev.terminate(), Some(0));
    fs::rename(dir.path().join("a"), dir.path().join("aside")).expect("rename should succeed");
    fs::write(dir.path().join("a"), "").expect("file should be written");
    let (a, b) = (dir.path().join("a"), dir.path().join("b"));
    let dirs = format!("log.dirs={},{}", a.display(), b.display());
    let data_dir = a.display().to_string();
    let message =
        crate::expect_failure(&["dev", "--port", "0", "--dir", &data_dir, "--override", &dirs]);
    assert!(message.contains("meta.properties"), "{message}");
}

#[test]
fn reordered_log_dirs_do_not_create_second_metadata_log() {
    let dir = TempDir::new().expect("temp dir should be created");
    let mut dev = start(dir.path());
    assert_eq!(dev.terminate(), Some(0));
    let (a, new) = (dir.path().join("a"), dir.path().join("new"));
    let dirs = format!("log.dirs={},{}", new.display(), a.display());
    let data_dir = a.display().to_string();
    let message =
        crate::expect_failure(&["dev", "--port", "0", "--dir", &data_dir, "--override", &dirs]);
    assert!(message.contains("set metadata.log.dir"), "{message}");
    assert!(!new.join("meta.properties").exists(), "nothing is formatted");
}

#[test]
fn other_users_cannot_read_data() {
    let dir = TempDir::new().unwrap();
    let [a, b, store] = ["a", "b", "store"].map(|name| dir.path().join(name));
    for existing in [&b, &store] {
        fs::create_dir(existing).unwrap();
        fs::set_permissions(existing, fs::Permissions::from_mode(0o775)).unwrap();
    }
    let dirs = format!("log.dirs={},{}", a.display(), b.display());
    let bucket = format!("barnabas.bucket.url=file://{}", store.display());
    let broker = Process::dev_with(&a, &[&dirs, &bucket]);
    create(&mut broker.client(), 2);
    let mode = |path: &Path| path.metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!([mode(&b), mode(&store)], [0o770; 2]);
    for created in [a.join("meta.properties"), a.join("__cluster_metadata-0"), a] {
        assert_eq!(mode(&created) & 0o007, 0, "{}", created.display());
    }
}
