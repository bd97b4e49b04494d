//! A tenant, usually with the prefix `shop.`, on a cluster with a plaintext and a SCRAM listener.

use std::collections::BTreeSet;

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::{DescribeAclsRequest, DescribeClientQuotasRequest};
use serde_json::{Value, json};

use crate::scenario::brokers::Brokers;
use crate::scenario::context::{Fixture, READY_TIMEOUT, manifest};
use crate::scenario::user::User;

/// The topic that the tenant's user creates.
pub(super) const CREATED: &str = "shop.created";
/// Matches every value in an ACL filter.
const ANY: i8 = 1;

pub(super) struct Tenant<'a> {
    /// The cluster's namespace.
    pub owner: &'a Fixture<'a>,
    /// The tenant's namespace.
    pub shop: &'a Fixture<'a>,
    pub cluster: &'static str,
}

impl<'a> Tenant<'a> {
    /// Grants four partitions and creates the user `app`.
    pub(super) fn onboard(&self) -> Result<User<'a>> {
        self.grant("shop", json!({"limits": {"partitions": 4}}))?;
        self.apply_user("app", &["Read", "Write"])?;
        User::load(self.shop, "app")
    }

    /// Applies a KafkaTenant that has the rules of `spec`. The default prefix is `NAME.`.
    pub(super) fn grant(&self, name: &str, mut spec: Value) -> Result<()> {
        let labels = json!({"kubernetes.io/metadata.name": self.shop.namespace});
        spec["clusterRef"] = json!({"name": self.cluster});
        spec["namespaceSelector"] = json!({"matchLabels": labels});
        if spec["topicPrefixes"].is_null() {
            spec["topicPrefixes"] = json!([format!("{name}.")]);
        }
        self.owner.apply(&manifest("KafkaTenant", name, &spec))
    }

    /// Applies a resource in the tenant's namespace.
    pub(super) fn apply(&self, kind: &str, name: &str, mut spec: Value) -> Result<()> {
        spec["clusterRef"] = json!({"name": self.cluster, "namespace": self.owner.namespace});
        self.shop.apply(&manifest(kind, name, &spec))
    }

    pub(super) fn apply_user(&self, name: &str, operations: &[&str]) -> Result<()> {
        self.apply_user_with(name, &json!([{"topics": ["shop.*"], "operations": operations}]))
    }

    pub(super) fn apply_user_with(&self, name: &str, acls: &Value) -> Result<()> {
        let spec = json!({
            "authentication": {"type": "scram-sha-512"},
            "acls": acls,
            "quotas": {"producerByteRate": 10_000_000},
        });
        self.apply("KafkaUser", name, spec)
    }

    /// Changes the KafkaTenant by a JSON merge patch.
    pub(super) fn patch_grant(&self, spec: &Value) -> Result<()> {
        let patch = json!({"spec": spec}).to_string();
        self.owner.kubectl(&["patch", "kafkatenant/shop", "--type=merge", "-p", &patch]).map(drop)
    }

    /// Opts in, and creates [`CREATED`] as `app`. At least two partitions must be unused.
    pub(super) fn use_create(&self, app: &User<'_>) -> Result<()> {
        self.apply_user("app", &["Read", "Write", "Create"])?;
        self.shop.await_rejected("kafkauser/app", "AclOperation")?;
        self.patch_grant(&json!({"allowTopicAdmin": true}))?;
        self.shop.await_ready("kafkauser/app")?;
        let mut client = self.connect(app)?;
        self.eventually("the user creates a topic", || {
            client.create_replicated(CREATED, 2, -1, &[])
        })?;
        ensure_rejected(client.create_topic("shop.wide", 3, &[]), ErrorCode::POLICY_VIOLATION)
    }

    /// Checks that `app` has lost `Create`, and is told why.
    pub(super) fn ensure_create_revoked(&self, app: &User<'_>) -> Result<()> {
        let created = self.connect(app)?.create_topic("shop.late", 1, &[]);
        ensure_rejected(created, ErrorCode::TOPIC_AUTHORIZATION_FAILED)?;
        self.shop.await_rejected("kafkauser/app", "AclOperation")
    }

    pub(super) fn await_extensions(&self, state: &str) -> Result<()> {
        self.eventually(&format!("extensions are {state}"), || {
            let status =
                self.owner.get(&format!("kafkacluster/{}", self.cluster))?["status"].take();
            ensure!(status["extensions"] == state, "{status}");
            Ok(())
        })
    }

    /// Retries `check` until it succeeds.
    pub(super) fn eventually(
        &self,
        what: &str,
        mut check: impl FnMut() -> Result<()>,
    ) -> Result<()> {
        self.owner.kubernetes.until(what, READY_TIMEOUT, || check().map(|()| true)).map(drop)
    }

    pub(super) fn brokers(&self) -> Brokers<'a> {
        Brokers::new(self.owner, self.cluster)
    }

    /// Connects to broker 0.
    pub(super) fn connect(&self, user: &User<'_>) -> Result<Connection> {
        let servers = user.files.text("bootstrap.servers")?;
        let (host, port) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
        let address = format!("{}:{port}", self.brokers().by_id(0)?.address);
        Connection::open_with_server_name(&address, host, &user.files.access()?)
    }

    /// Returns all ACLs and quotas of the cluster. Fails unless it has both.
    pub(super) fn access(&self) -> Result<BTreeSet<String>> {
        let all_acls = DescribeAclsRequest {
            resource_type_filter: ANY,
            resource_name_filter: None,
            pattern_type_filter: ANY,
            principal_filter: None,
            host_filter: None,
            operation: ANY,
            permission_type: ANY,
        };
        let all_quotas = DescribeClientQuotasRequest { components: Vec::new(), strict: false };
        self.brokers().query(|admin| {
            let resources = admin.request(&all_acls, 3)?.resources;
            let quotas = admin.request(&all_quotas, 1)?.entries.unwrap_or_default();
            ensure!(!resources.is_empty() && !quotas.is_empty(), "no ACLs or no quotas");
            let mut lines: BTreeSet<_> = quotas.iter().map(|it| format!("{it:?}")).collect();
            for it in resources {
                let pattern = (it.resource_type, it.pattern_type, it.resource_name);
                lines.extend(it.acls.iter().map(|acl| format!("{pattern:?} {acl:?}")));
            }
            Ok(lines)
        })
    }

    /// Compares the ACLs and quotas with an earlier result of [`Self::access`].
    pub(super) fn ensure_access(&self, expected: &BTreeSet<String>) -> Result<()> {
        let found = self.access()?;
        let (lost, added) = (expected - &found, &found - expected);
        ensure!(found == *expected, "ACLs or quotas changed: lost {lost:?}, added {added:?}");
        Ok(())
    }
}

pub(super) fn ensure_rejected<T>(outcome: Result<T>, code: ErrorCode) -> Result<()> {
    let error = outcome.err().context(format!("expected {code}, but the request succeeded"))?;
    ensure!(error.to_string().contains(&code.to_string()), "expected {code}: {error}");
    Ok(())
}
