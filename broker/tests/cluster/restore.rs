//! Restores of a lost cluster and of a deleted topic.

mod clients;
mod fixture;
mod formats;

use std::fs;
use std::path::Path;

use barnabas_records::BatchOptions;
use barnabas_wire::api::alter_user_scram_credentials::ScramCredentialUpsertion;
use barnabas_wire::api::create_topics::CreatableTopic;
use barnabas_wire::api::{
    AlterUserScramCredentialsRequest, CreateAclsRequest, DescribeUserScramCredentialsRequest,
    ElectLeadersRequest, MetadataRequest,
};
use barnabas_wire::{ErrorCode, SecretBytes};

use self::fixture::{Fixture, NEW_CLUSTER, commit, files, shared_dir};
use crate::TIMEOUT;
use crate::acls::grant;
use crate::groups::committed;
use crate::nodes::TestCluster;
use crate::schema_registry::http;
use crate::support::client::Client;
use crate::support::ports::reserved_address;
use crate::support::process::{CLUSTER, broker};
use crate::support::{eventually, poll, requests};
use crate::validation::fixture::request;

const EARLIEST_LOCAL: i64 = -4;
const COMPACTED: &[(&str, &str)] =
    &[("cleanup.policy", "compact"), ("min.compaction.lag.ms", "3600000")];
const TIERED: &[(&str, &str)] =
    &[("remote.storage.enable", "true"), ("local.retention.bytes", "1")];
/// Each of these topics gets 5 records.
const TOPICS: [(&str, &[(&str, &str)]); 4] = [
    ("t", &[("remote.log.delete.on.disable", "true")]),
    ("emptied", &[]),
    ("compacted", COMPACTED),
    ("tiered", TIERED),
];

fn has_records(object: &Path) -> bool {
    object.extension().is_some_and(|it| it == "log" || it == "pack")
}

#[test]
fn restores_lost_cluster_through_crashes_until_independent() {
    let dir = shared_dir();
    let old = Fixture::start(dir.path(), CLUSTER, "");
    write_records(&old);
    write_state(&old);
    write_unpacked(&old);
    old.create("dropped", &[]);
    old.await_backup();
    old.nodes.client(1).delete(&["dropped"]);
    let expected = TOPICS.map(|(topic, _)| old.content(topic));
    old.await_backup();
    drop(old);
    let (source, key) = (dir.path().join(CLUSTER), dir.path().join("restore-key"));
    let objects = files(&source);
    let segments = objects.iter().filter(|(path, _)| has_records(path));
    for (path, content) in segments.clone() {
        fs::write(path, vec![0; content.len()]).unwrap();
    }
    fs::write(&key, [b'x'; 32]).unwrap();

    // These topic defaults would delete the restored records.
    let settings = format!(
        "barnabas.restore.url=file://{}\nbarnabas.restore.key.file={}\n\
         barnabas.restore.hold.listeners=true\nlog.retention.ms=1\nlog.retention.bytes=1\n",
        source.display(),
        key.display()
    );
    let mut new = Fixture::start(dir.path(), NEW_CLUSTER, &settings);
    new.await_error("use the original key");
    assert!(!serves(&new, "node"));
    fs::copy(dir.path().join("key"), &key).unwrap();
    new.await_phase("Held");
    eventually(TIMEOUT, || new.nodes.stderr(0).contains("dropped (last in generation"));
    new.await_error("is corrupt");
    assert_eq!(new.nodes.client(1).leader("compacted"), None);
    assert_eq!(new.leader("large").offset("large", -1), 1, "no segment is downloaded first");

    (0..3).for_each(|id| new.nodes.kill(id));
    segments.for_each(|(path, content)| fs::write(path, content).unwrap());
    (0..3).for_each(|id| new.run(id));
    new.await_phase("Held");
    assert!(!serves(&new, "app"));
    let rejected = http(new.registry_ports[1], "GET /subjects", "").unwrap();
    assert!(rejected.to_string().contains("being restored"), "{rejected}");
    release(&new);
    new.await_phase("Independent");
    assert!(files(&source) == objects, "the source is unchanged");
    fs::remove_dir_all(&source).unwrap();

    assert_eq!(TOPICS.map(|(topic, _)| new.content(topic)), expected);
    let warning = new.status(1, "/restore")["warning"].to_string();
    assert!(warning.contains("dropped (last in generation"), "{warning}");
    check_state(&new);
    new.await_backup();
    assert_eq!(new.nodes.terminate(2), Some(0));
    for ((topic, _), expected) in TOPICS.iter().zip(expected) {
        eventually(TIMEOUT, || new.nodes.client(1).leader(topic) == Some(1));
        assert_eq!(new.content(topic), expected, "{topic}");
        assert_eq!(new.produce(topic, BatchOptions::default()), 5);
    }
}

#[test]
fn retention_warning_of_held_restore_follows_configs_and_survives_restart() {
    let dir = shared_dir();
    let old = Fixture::start(dir.path(), CLUSTER, "");
    old.create("t", &[]);
    old.produce("t", BatchOptions::default());
    old.await_backup();
    drop(old);
    let url = format!("barnabas.restore.url=file://{}", dir.path().join(CLUSTER).display());
    let settings = format!("{url}\nbarnabas.restore.hold.listeners=true\n");
    let mut new = Fixture::start(dir.path(), NEW_CLUSTER, &settings);
    new.await_phase("Held");
    let warns = |it: &Fixture| it.status(0, "/restore")["retentionWarning"].is_string();
    for (retention, expires) in [("1", true), ("-1", false), ("1", true)] {
        let altered = new.nodes.client(1).set_topic_config("t", "retention.ms", retention);
        assert_eq!(altered, ErrorCode::NONE);
        eventually(TIMEOUT, || warns(&new) == expires);
    }
    new.nodes.kill(0);
    new.run(0);
    eventually(TIMEOUT, || warns(&new));
}

#[test]
fn loads_partitions_again_after_loss_of_only_loaded_replica() {
    let dir = shared_dir();
    let old = Fixture::start(dir.path(), CLUSTER, "");
    write_records(&old);
    let expected = TOPICS.map(|(topic, _)| old.content(topic));
    old.await_backup();
    drop(old);
    let source = dir.path().join(CLUSTER);
    let mut hidden = files(&source);
    hidden.retain(|path, _| has_records(path));
    hidden.keys().for_each(|path| fs::remove_file(path).unwrap());

    // Broker 2 stops before it can get a record.
    let settings = format!("barnabas.restore.url=file://{}\n", source.display());
    let mut new = Fixture::start(dir.path(), NEW_CLUSTER, &settings);
    new.await_phase("Serving");
    eventually(TIMEOUT, || new.nodes.stderr(0).contains("credentials are not restored"));
    assert_eq!(new.nodes.terminate(2), Some(0));
    hidden.iter().for_each(|(path, content)| fs::write(path, content).unwrap());
    assert_eq!(TOPICS.map(|(topic, _)| new.content(topic)), expected);
    assert_eq!(new.nodes.terminate(1), Some(0));
    new.nodes.wipe(1);
    (1..3).for_each(|id| new.run(id));
    new.await_error("run an unclean election");

    eventually(TIMEOUT, || new.nodes.client(1).brokers() == 2);
    let unclean =
        ElectLeadersRequest { election_type: 1, topic_partitions: None, timeout_ms: 30_000 };
    assert_eq!(new.nodes.client(1).call(2, &unclean).error_code, ErrorCode::NONE);
    new.await_phase("Independent");
    fs::remove_dir_all(&source).unwrap();
    assert_eq!(TOPICS.map(|(topic, _)| new.content(topic)), expected);
}

#[test]
fn restores_topics_that_were_deleted_before_last_backup() {
    let dir = shared_dir();
    let old = Fixture::start(dir.path(), CLUSTER, "barnabas.backup.generations=1\n");
    write_records(&old);
    let expected = TOPICS.map(|(topic, _)| old.content(topic));
    old.await_backup();
    old.nodes.client(1).delete(&TOPICS.map(|(topic, _)| topic));
    old.await_backup();
    drop(old);
    let source = dir.path().join(CLUSTER);
    let url = format!("barnabas.restore.url=file://{}", source.display());
    let settings = format!("{url}\nbarnabas.restore.deleted.topics=*\n");
    let new = Fixture::start(dir.path(), NEW_CLUSTER, &settings);
    new.await_phase("Independent");
    fs::remove_dir_all(&source).unwrap();
    assert_eq!(TOPICS.map(|(topic, _)| new.content(topic)), expected);
    assert!(new.status(1, "/restore")["warning"].is_null());
}

#[test]
fn copies_past_lost_segments_and_skips_only_accepted_loss() {
    let dir = shared_dir();
    let old = Fixture::start(dir.path(), CLUSTER, "");
    old.create("t", TIERED);
    (0..7).for_each(|at| assert_eq!(old.produce("t", BatchOptions::default()), at));
    let (_, mut expected) = old.content("t");
    eventually(TIMEOUT, || old.leader("t").offset("t", EARLIEST_LOCAL) == 6);
    old.await_backup();
    drop(old);
    let source = dir.path().join(CLUSTER);
    let (objects, hidden) = (files(&source), dir.path().join("x"));
    let segment = |base: i64| {
        let name = format!("/{base:020}-r");
        let mut paths = objects.keys().filter(|it| it.extension() == Some("log".as_ref()));
        paths.find(|it| it.to_string_lossy().contains(&name)).unwrap()
    };
    fs::remove_file(segment(2)).unwrap();
    fs::rename(segment(4), &hidden).unwrap();
    let settings = format!(
        "barnabas.restore.url=file://{}\nbarnabas.restore.lost.objects={}\n",
        source.display(),
        segment(2).strip_prefix(&source).unwrap().display()
    );
    let new = Fixture::start(dir.path(), NEW_CLUSTER, &settings);
    eventually(TIMEOUT, || (1..3).any(|id| new.nodes.stderr(id).contains("skipping lost records")));
    new.await_error("does not exist");
    fs::rename(&hidden, segment(4)).unwrap();
    new.await_phase("Independent");
    fs::remove_dir_all(&source).unwrap();
    expected.drain(2..4);
    assert_eq!(new.content("t"), (0, expected));
}

#[test]
fn reports_missing_restore_key_and_claimed_prefix() {
    let dir = shared_dir();
    Fixture::start(dir.path(), CLUSTER, "").await_backup();
    let source = dir.path().join(CLUSTER);
    let empty = tempfile::tempdir().unwrap();
    let output = broker(&["check-bucket"])
        .arg(format!("--override=barnabas.bucket.url=file://{}", empty.path().display()))
        .arg(format!("--override=barnabas.restore.url=file://{}", source.display()))
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(printed.contains("credentials will not be restored"), "{output:?}");

    let output = broker(&["check-bucket", "--cluster-id", NEW_CLUSTER])
        .arg(format!("--override=barnabas.bucket.url=file://{}", source.display()))
        .output()
        .unwrap();
    let expected = format!("{CLUSTER}, whose latest backup is generation ");
    assert!(String::from_utf8_lossy(&output.stderr).contains(&expected), "{output:?}");

    let settings = format!("barnabas.bucket.url=file://{}\n", source.display());
    let twin = Fixture::start(dir.path(), NEW_CLUSTER, &settings);
    eventually(TIMEOUT, || twin.status(1, "/backup")["error"].to_string().contains(CLUSTER));
}

#[test]
fn restores_deleted_topics_for_cluster_admins() {
    let dir = shared_dir();
    let cluster = Fixture::start(dir.path(), CLUSTER, "barnabas.backup.generations=1\n");
    write_records(&cluster);
    let expected = TOPICS.map(|(topic, _)| cluster.content(topic));
    cluster.await_backup();
    let restore = |user, source: &str, name: &str| {
        let (restore_from, name) = (source.to_owned(), name.to_owned());
        let topic = CreatableTopic { name, restore_from, ..CreatableTopic::default() };
        cluster.nodes.client_of(user, 1).create_topic(topic).error_code
    };
    assert_eq!(restore("node", "t", "t"), ErrorCode::TOPIC_ALREADY_EXISTS);
    cluster.nodes.client(1).delete(&TOPICS.map(|(topic, _)| topic));
    cluster.nodes.client(1).call(3, &CreateAclsRequest { creations: vec![grant("t")] });
    cluster.await_backup();

    assert_eq!(restore("app", "t", "t"), ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    assert_eq!(restore("node", "unknown", "t"), ErrorCode::RESOURCE_NOT_FOUND);
    assert_eq!(restore("node", "t@latest", "t"), ErrorCode::INVALID_REQUEST);

    // A restore that cannot finish does not stop backups.
    let mut packs = files(&dir.path().join(CLUSTER));
    packs.retain(|path, _| path.extension().is_some_and(|it| it == "pack"));
    for path in packs.keys() {
        fs::remove_file(path).unwrap();
    }
    assert_eq!(restore("node", "compacted", "delayed"), ErrorCode::NONE);
    cluster.await_backup();
    assert_eq!(cluster.nodes.client(1).leader("delayed"), None);
    for (path, content) in packs {
        fs::write(path, content).unwrap();
    }

    let names = ["t", "emptied", "renamed", "tiered"];
    for ((topic, _), name) in TOPICS.iter().zip(names) {
        assert_eq!(restore("node", topic, name), ErrorCode::NONE, "{topic}");
    }
    assert_eq!(names.map(|name| cluster.content(name)), expected);
    assert_eq!(names.map(|name| cluster.produce(name, BatchOptions::default())), [5; 4]);
    cluster.await_backup();

    assert_eq!(restore("node", "t", "ambiguous"), ErrorCode::RESOURCE_NOT_FOUND);
    let configs = [("cleanup.policy", "delete"), ("retention.bytes", "0")];
    let expiring = requests::topic("expiring", 0, -1, &configs);
    let expiring = CreatableTopic { restore_from: "renamed".to_owned(), ..expiring };
    let notes = cluster.nodes.client(1).create_topic(expiring).error_message.unwrap();
    assert!(notes.contains("renamed with id") && notes.contains("retention deletes"), "{notes}");
}

#[test]
fn keeps_client_listener_closed_if_source_has_same_cluster_id() {
    let (source, own) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let url = |name, dir: &Path| format!("barnabas.{name}.url=file://{}", dir.display());
    let protocols =
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,APPS:PLAINTEXT,CONTROLLER:PLAINTEXT\n";
    let roles = ["broker,controller", "broker", "broker"];
    let mut nodes = TestCluster::stopped(CLUSTER, roles, protocols, false, None);
    nodes.run_overriding(0, &[&url("bucket", source.path())]);
    eventually(TIMEOUT, || source.path().join("cluster.json").exists());
    nodes.kill(0);
    nodes.wipe(0);

    let apps = reserved_address().port();
    let listeners = format!(
        "listeners=PLAINTEXT://127.0.0.1:{},APPS://127.0.0.1:{apps},CONTROLLER://127.0.0.1:{}",
        nodes.port(0),
        nodes.controller_port(0)
    );
    nodes.run_overriding(
        0,
        &[&url("bucket", own.path()), &url("restore", source.path()), &listeners],
    );
    eventually(TIMEOUT, || nodes.stderr(0).contains("format the new cluster with another id"));
    assert_eq!(nodes.client(0).create_with("t", 1), ErrorCode::REQUEST_TIMED_OUT);
    let mut app = Client::connect(("127.0.0.1", apps)).unwrap();
    assert!(app.try_call(9, &MetadataRequest::default()).is_err());
}

fn write_records(cluster: &Fixture) {
    for (topic, configs) in TOPICS {
        cluster.create(topic, configs);
        (0..5).for_each(|at| assert_eq!(cluster.produce(topic, BatchOptions::default()), at));
    }
    cluster.leader("t").delete_records("t", 1);
    cluster.leader("emptied").delete_records("emptied", 5);
}

/// Writes a record that is too large for a pack to the topic `large`.
fn write_unpacked(cluster: &Fixture) {
    let topic = requests::topic("large", 1, 2, &[("max.message.bytes", "2000000")]);
    cluster.nodes.client(1).create_all([topic]);
    let produce = request("large", BatchOptions::default(), &[Some(&vec![7; 1_100_000])]);
    let response = cluster.leader("large").call(11, &produce);
    assert_eq!(response.responses[0].partition_responses[0].error_code, ErrorCode::NONE);
}

/// Writes an open transaction, an ACL, a credential, a committed offset and a schema.
fn write_state(cluster: &Fixture) {
    cluster.create("open", &[]);
    cluster.produce("open", requests::transactional(9, 0));
    let mut client = cluster.nodes.client(1);
    client.call(3, &CreateAclsRequest { creations: vec![grant("tiered")] });
    let upsertions = vec![ScramCredentialUpsertion {
        name: "scram".to_owned(),
        mechanism: 1,
        iterations: 4096,
        salt: SecretBytes(vec![1; 16].into()),
        salted_password: SecretBytes(vec![2; 32].into()),
    }];
    client.call(0, &AlterUserScramCredentialsRequest { deletions: Vec::new(), upsertions });
    commit(cluster, "g", "t", 3);
    eventually(TIMEOUT, || {
        let schema = r#"{"schema":"\"int\""}"#;
        let response = http(cluster.registry_ports[1], "POST /subjects/s/versions", schema);
        response.is_some_and(|it| it["id"] == 1)
    });
}

fn check_state(cluster: &Fixture) {
    eventually(TIMEOUT, || {
        let read = cluster.leader("open").fetch("open", 0, 1);
        let aborted = read.aborted_transactions.unwrap_or_default();
        read.last_stable_offset == 2 && aborted.iter().any(|it| it.producer_id == 9)
    });
    assert_eq!(cluster.nodes.client_of("app", 1).topics(), ["tiered"]);
    let users = DescribeUserScramCredentialsRequest { users: None };
    assert_eq!(cluster.nodes.client(1).call(0, &users).results[0].user, "scram");
    let offset = poll(TIMEOUT, || committed(&mut cluster.leader("__consumer_offsets")).ok()?);
    assert_eq!(offset, 3);
    eventually(TIMEOUT, || {
        let response = http(cluster.registry_ports[2], "GET /subjects/s/versions/1", "");
        response.is_some_and(|it| it["id"] == 1)
    });
}

fn serves(cluster: &Fixture, user: &str) -> bool {
    cluster.nodes.client_of(user, 1).try_call(9, &MetadataRequest::default()).is_ok()
}

fn release(cluster: &Fixture) {
    const BROKER: i8 = 4;
    let name = "barnabas.restore.hold.listeners";
    assert_eq!(cluster.nodes.client(1).set_config(BROKER, "", name, "false"), ErrorCode::NONE);
}
