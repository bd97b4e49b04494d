//! The resources of the scenario, and the checks that follow each step.

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::seaweedfs::SECRET_KEY;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use serde_json::{Value, json};

use super::ledger::{LEDGER, PARTITIONS};
use crate::frameworks::{self, TIMEOUT};
use crate::scenario::connect::apache::Apache;
use crate::scenario::console::{Browser, CLUSTER};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with};
use crate::scenario::disaster_recovery::{apply_key, backup_spec};
use crate::scenario::link;
use crate::scenario::store::{Store, apply_credentials, apply_secret};
use crate::scenario::tenant::{CREATED, Tenant, ensure_rejected};
use crate::scenario::user::User;

/// The linked topic. It takes its tenant above `storedBytes`, which must not stop the link.
pub(super) const COPY: &str = "audit.copy";
const NOTES: &str = "audit.notes";
const LISTENERS: &str = "  - {name: clients, port: 9092}
  - {name: users, port: 9093, tls: true, authentication: {type: scram-sha-512}}
";
const FEATURES: &str = "  anonymousAccess: Full
  console: {listener: users}
  config:
    offsets.topic.num.partitions: 3
    transaction.state.log.num.partitions: 3
    remote.log.manager.task.interval.ms: 2000
    log.retention.check.interval.ms: 2000
";
/// Records of 1 kB in each write to the source.
const BATCH_RECORDS: usize = 500;
/// The config resource types of tenant definitions and tenant usage.
const DEFINITIONS: i8 = 64;
const USAGE: i8 = 66;

/// A cluster, its tenants and the source of its link.
pub(super) struct Platform<'a> {
    pub owner: &'a Fixture<'a>,
    pub source: &'a Apache,
    /// Runs the load, and may create topics.
    pub shop: Tenant<'a>,
    /// Owns [`COPY`].
    pub audit: Tenant<'a>,
}

pub(super) struct Clients<'a> {
    /// The user of `shop`, signed in to the console.
    pub browser: Browser<'a>,
    pub auditor: User<'a>,
}

impl<'a> Platform<'a> {
    /// Applies all resources without waiting. `more` has further lines of the cluster's spec.
    pub(super) fn apply(&self, store: &Store, prefix: &str, nodes: u32, more: &str) -> Result<()> {
        apply_credentials(self.owner, SECRET_KEY)?;
        apply_key(self.owner, "right")?;
        apply_secret(self.owner, link::SECRET, &self.source.credentials()?)?;
        let cluster = cluster_with(CLUSTER, LISTENERS, &format!("  - {}\n", pool(nodes)));
        let bucket = store.spec(prefix, &backup_spec());
        self.owner.apply(&format!("{cluster}{FEATURES}  tieredStorage: {bucket}\n{more}"))?;

        let limits = json!({
            "partitions": 5, "transactionalIds": 2, "sharedProducerByteRate": 10_000_000,
        });
        let grant = json!({"allowTopicAdmin": true, "pools": ["brokers"], "limits": limits});
        self.shop.grant("shop", grant)?;
        let acls = json!([
            {"topics": ["shop.*"], "operations": ["Read", "Write", "Create"]},
            {"transactionalIds": ["shop.*"], "operations": ["Write"]},
        ]);
        self.shop.apply_user_with("app", &acls)?;
        let ledger = json!({"partitions": PARTITIONS, "replicas": 3, "config": tiered()});
        self.shop.apply("KafkaTopic", LEDGER, ledger)?;

        self.audit.grant("audit", json!({"limits": {"topics": 3, "storedBytes": 1_000_000}}))?;
        let acls = json!([{"topics": ["audit.*"], "operations": ["Read", "Write"]}]);
        self.audit.apply_user_with("app", &acls)?;
        self.audit.apply("KafkaTopic", NOTES, json!({"partitions": 1, "replicas": 3}))?;
        self.apply_link("Mirroring")
    }

    pub(super) fn apply_link(&self, state: &str) -> Result<()> {
        let spec = json!({
            "topics": [COPY], "topicConfig": tiered(), "replicationFactor": 3, "state": state,
        });
        link::apply(self.owner, CLUSTER, self.source, spec)
    }

    /// Waits for the cluster and the tenants' resources, and signs in.
    pub(super) fn connect(&self) -> Result<Clients<'a>> {
        self.owner.await_reconciled(CLUSTER, TIMEOUT)?;
        self.shop.shop.await_topic_reconciled(LEDGER, READY_TIMEOUT)?;
        self.audit.shop.await_topic_reconciled(NOTES, READY_TIMEOUT)?;
        let browser = Browser { fixture: self.owner, user: User::load(self.shop.shop, "app")? };
        browser.await_status("401")?;
        browser.sign_in()?;
        Ok(Clients { browser, auditor: User::load(self.audit.shop, "app")? })
    }

    pub(super) fn await_healthy(&self) -> Result<()> {
        for topic in [LEDGER, CREATED, COPY, NOTES] {
            self.shop.brokers().until(topic, "is in sync", READY_TIMEOUT, |it| {
                it.leader >= 0 && it.in_sync.len() == 3
            })?;
        }
        self.owner.await_reconciled(CLUSTER, TIMEOUT).map(drop)
    }

    pub(super) fn await_tiered(&self) -> Result<()> {
        self.shop.eventually("both tenants have records in the bucket", || {
            for usage in self.describe(USAGE)? {
                let bytes = usage.split_whitespace().find_map(|it| it.strip_prefix("remoteBytes="));
                ensure!(bytes.is_some_and(|it| it != "0"), "{usage}");
            }
            Ok(())
        })
    }

    pub(super) fn write_to_source(&self) -> Result<()> {
        let records: Vec<String> = (self.source_end()?..).take(BATCH_RECORDS).map(record).collect();
        frameworks::write(&self.source.cluster, COPY, 0, &records)
    }

    /// Checks, as the tenants, the console session, the copy, the ACLs and the limits.
    pub(super) fn check(&self, clients: &Clients<'_>) -> Result<()> {
        let (app, auditor) = (&clients.browser.user, &clients.auditor);
        clients.browser.await_status("200")?;
        let expected: Vec<String> = (0..self.source_end()?).map(record).collect();
        self.audit.eventually("the copy equals its source", || {
            let found = auditor.receive(COPY)?;
            let (count, total) = (found.lines().count(), expected.len());
            ensure!(found.lines().eq(&expected), "read {count} records, of {total} in the source");
            Ok(())
        })?;
        for (user, own) in [(app, [CREATED, LEDGER]), (auditor, [COPY, NOTES])] {
            let mut visible = user.topics()?;
            visible.sort_unstable();
            ensure!(visible == own, "the owner of {own:?} sees {visible:?}");
        }
        let created = self.shop.connect(app)?.create_topic("shop.wide", 2, &[]);
        ensure_rejected(created, ErrorCode::POLICY_VIOLATION)?;
        let created = self.audit.connect(auditor)?.create_topic("audit.more", 1, &[]);
        ensure_rejected(created, ErrorCode::TOPIC_AUTHORIZATION_FAILED)?;
        self.audit.eventually("storedBytes is enforced", || {
            let error = auditor.send(NOTES, "note\n").err().context("a record was accepted")?;
            ensure!(error.to_string().contains("Policy violation"), "{error}");
            Ok(())
        })
    }

    /// The principals, prefixes, limits and brokers of each tenant, as the brokers store them.
    pub(super) fn definitions(&self) -> Result<Vec<String>> {
        self.describe(DEFINITIONS)
    }

    /// Returns one line per tenant, sorted.
    fn describe(&self, resource_type: i8) -> Result<Vec<String>> {
        let resources = vec![DescribeConfigsResource {
            resource_type,
            resource_name: String::new(),
            configuration_keys: None,
        }];
        let request = DescribeConfigsRequest { resources, ..Default::default() };
        let results = self.shop.brokers().query(|admin| admin.request(&request, 4))?.results;
        let entries = results.iter().flat_map(|it| &it.configs);
        let mut lines: Vec<String> = entries
            .map(|it| format!("{} {}", it.name, it.value.as_deref().unwrap_or_default()))
            .collect();
        ensure!(lines.len() == 2, "expected two tenants: {results:?}");
        lines.sort_unstable();
        Ok(lines)
    }

    fn source_end(&self) -> Result<i64> {
        self.source.cluster.connect(0)?.await_end_offset(COPY, 0)
    }
}

pub(super) fn pool(nodes: u32) -> Value {
    json!({"name": "brokers", "replicas": nodes, "storage": {"size": "1Gi"}})
}

fn tiered() -> Value {
    json!({
        "remote.storage.enable": "true", "local.retention.bytes": 1,
        "local.retention.ms": 20_000, "segment.bytes": 1 << 20, "segment.ms": 20_000,
    })
}

fn record(offset: i64) -> String {
    format!("{offset:01000}")
}
