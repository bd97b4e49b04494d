//! Clusters with ACLs, a Schema Registry and a bucket in a directory.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use barnabas_records::{BatchOptions, Batches};
use barnabas_wire::{ErrorCode, Records};
use bytes::Bytes;
use serde_json::Value;
use tempfile::TempDir;

use crate::TIMEOUT;
use crate::acls::settings_with_users;
use crate::nodes::TestCluster;
use crate::schema_registry::http;
use crate::support::client::Client;
use crate::support::ports::reserved_address;
use crate::support::tls::write_certificates;
use crate::support::{eventually, now_ms, poll, requests};
use crate::validation::fixture::request;

pub(super) const NEW_CLUSTER: &str = "5L6g3nShT-eMCtK--X86sw";

/// Node 0 is the controller, and nodes 1 and 2 are brokers.
pub(super) struct Fixture {
    pub nodes: TestCluster,
    status_ports: [u16; 3],
    pub registry_ports: [u16; 3],
}

/// The directory of the certificates, the backup key and one bucket per cluster id.
pub(super) fn shared_dir() -> TempDir {
    let dir = TempDir::new().expect("temp dir should be created");
    write_certificates(dir.path(), "node");
    fs::write(dir.path().join("key"), [b'k'; 32]).expect("path should be writable");
    dir
}

impl Fixture {
    pub(super) fn start(dir: &Path, cluster_id: &'static str, extra: &str) -> Self {
        fs::create_dir(dir.join(cluster_id)).expect("path should be writable");
        let settings = format!(
            "{}barnabas.bucket.url=file://{dir}/{cluster_id}\nbarnabas.backup.key.file={dir}/key\n\
             barnabas.backup.enable=true\nbarnabas.backup.interval.ms=200\n\
             remote.log.storage.system.enable=true\nremote.log.manager.task.interval.ms=100\n\
             offsets.topic.num.partitions=1\noffsets.topic.replication.factor=2\n\
             transaction.partition.verification.enable=false\n{extra}",
            settings_with_users(dir),
            dir = dir.display()
        );
        let roles = ["controller", "broker", "broker"];
        let nodes = TestCluster::stopped(cluster_id, roles, &settings, false, Some("node"));
        let ports = || [(); 3].map(|()| reserved_address().port());
        let mut fixture = Self { nodes, status_ports: ports(), registry_ports: ports() };
        (0..3).for_each(|id| fixture.run(id));
        fixture
    }

    pub(super) fn run(&mut self, id: i32) {
        let (status, registry) = (self.status_ports[id as usize], self.registry_ports[id as usize]);
        let status = format!("barnabas.http.listener=127.0.0.1:{status}");
        let registry = format!("schema.registry.listener=PLAINTEXT://127.0.0.1:{registry}");
        let settings = [status.as_str(), registry.as_str()];
        self.nodes.run_overriding(id, &settings[..if id == 0 { 1 } else { 2 }]);
    }

    pub(super) fn status(&self, id: usize, path: &str) -> Value {
        http(self.status_ports[id], &format!("GET {path}"), "").unwrap_or_default()
    }

    pub(super) fn await_phase(&self, phase: &str) {
        eventually(TIMEOUT, || (0..3).all(|id| self.status(id, "/restore")["phase"] == phase));
    }

    pub(super) fn await_error(&self, text: &str) {
        let has_error = |id| self.status(id, "/restore")["error"].to_string().contains(text);
        eventually(TIMEOUT, || (0..3).any(has_error));
    }

    /// Waits for a backup that starts after this call.
    pub(super) fn await_backup(&self) {
        let now = now_ms();
        let started = |id| self.status(id, "/backup")["lastComplete"]["startedMs"].as_i64();
        eventually(TIMEOUT, || (1..3).any(|id| started(id) > Some(now)));
    }

    pub(super) fn create(&self, name: &str, configs: &[(&str, &str)]) {
        let configs = [configs, &[("internal.segment.bytes", "2500")]].concat();
        eventually(TIMEOUT, || self.nodes.client(1).brokers() == 2);
        self.nodes.client(1).create_all([requests::topic(name, 1, 2, &configs)]);
    }

    pub(super) fn leader(&self, topic: &str) -> Client {
        poll(TIMEOUT, || {
            let mut leader = self.nodes.client(self.nodes.client(1).leader(topic)?);
            (leader.offset(topic, -1) >= 0).then_some(leader)
        })
    }

    /// Returns the record's offset.
    pub(super) fn produce(&self, topic: &str, options: BatchOptions) -> i64 {
        let request = request(topic, options, &[Some(&[7; 1_000][..])]);
        let response = self.leader(topic).call(11, &request);
        let result = &response.responses[0].partition_responses[0];
        assert_eq!(result.error_code, ErrorCode::NONE, "{topic}");
        result.base_offset
    }

    /// The log start offset and all batches.
    pub(super) fn content(&self, topic: &str) -> (i64, Vec<Bytes>) {
        let mut leader = self.leader(topic);
        let (start, end) = (leader.offset(topic, -2), leader.offset(topic, -1));
        let (mut next, mut batches) = (start, Vec::new());
        eventually(TIMEOUT, || {
            if let Some(Records::Inline(bytes)) = leader.fetch(topic, next, 0).records {
                for batch in Batches::new(bytes).map_while(Result::ok) {
                    next = batch.header.next_offset();
                    batches.push(batch.bytes().clone());
                }
            }
            next == end
        });
        (start, batches)
    }
}

/// Commits an offset of partition 0.
pub(super) fn commit(cluster: &Fixture, group: &str, topic: &str, offset: i64) {
    let mut client = cluster.nodes.client(1);
    eventually(TIMEOUT, || {
        let response = client
            .coordinator(group)
            .map(|id| cluster.nodes.client(id).commit(group, topic, offset));
        response.is_some_and(|it| it.expect("response should arrive") == ErrorCode::NONE)
    });
}

/// Skips the files that a sweeper deletes meanwhile.
pub(super) fn files(path: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().flat_map(|entry| files(&entry.path())).collect(),
        Err(_) => fs::read(path).map(|content| (path.to_owned(), content)).into_iter().collect(),
    }
}
