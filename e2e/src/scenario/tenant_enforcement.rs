//! A tenant cannot pin a pool, adopt a user or exceed its limits, and loses `Create` when the
//! brokers stop enforcing them.

use barnabas_testkit::error::Result;
use barnabas_testkit::{ensure, kafka};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_acls::{AclCreation, CreateAclsRequest};
use serde_json::json;

use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with};
use crate::scenario::tenant::{CREATED, Tenant, ensure_rejected};
use crate::scenario::user::User;

const CLUSTER: &str = "shared";
const LISTENERS: &str = "  - {name: clients, port: 9092}
  - {name: users, port: 9093, tls: true, authentication: {type: scram-sha-512}}
  anonymousAccess: Full\n";
const MAIN_POOL: &str = "  - {name: main, storage: {size: 1Gi}}\n";
const SPARE_POOL: &str = "  - {name: spare, roles: [broker], firstNodeId: 100, \
     storage: {size: 1Gi, deleteClaim: true}}\n";
const PINNED: &str = "shop.pinned";
const STORED_BYTES: usize = 100_000;

pub(super) fn run(owner: &Fixture<'_>) -> Result<()> {
    owner.apply(&cluster_with(CLUSTER, LISTENERS, &[MAIN_POOL, SPARE_POOL].concat()))?;
    owner.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    owner.in_sibling("shop", |shop| {
        let tenant = Tenant { owner, shop, cluster: CLUSTER };
        let app = tenant.onboard()?;
        removes_pinned_pool(&tenant, &app)?;
        rejects_adoption(&tenant)?;
        let (access, pod) = (tenant.access()?, owner.pod_uid(CLUSTER)?);
        tenant.use_create(&app)?;
        limits_stored_bytes(&tenant, &app)?;

        owner.patch_spec(CLUSTER, &json!({"extensions": "Disabled"}))?;
        tenant.await_extensions("Disabled")?;
        owner.await_reconciled(CLUSTER, READY_TIMEOUT)?;
        ensure!(owner.pod_uid(CLUSTER)? == pod, "the broker has restarted");
        tenant.ensure_access(&access)?;
        tenant.ensure_create_revoked(&app)?;
        tenant.eventually("the limit on stored bytes ends", || app.send(CREATED, "more\n"))
    })
}

/// The owner removes a pool without editing the KafkaTopic that names it.
fn removes_pinned_pool(tenant: &Tenant<'_>, app: &User<'_>) -> Result<()> {
    let (brokers, object) = (tenant.brokers(), format!("kafkatopic/{PINNED}"));
    let spec = json!({"partitions": 1, "replicas": 1, "placement": {"pools": ["spare"]}});
    tenant.apply("KafkaTopic", PINNED, spec)?;
    tenant.shop.await_ready(&object)?;
    brokers.until(PINNED, "is in the pool spare", READY_TIMEOUT, |it| it.replicas == [100])?;
    app.send(PINNED, "kept\n")?;

    tenant.patch_grant(&json!({"pools": ["main"]}))?;
    tenant.shop.await_rejected(&object, "TopicPool")?;
    tenant.owner.apply(&cluster_with(CLUSTER, LISTENERS, MAIN_POOL))?;
    tenant.owner.await_reconciled(CLUSTER, 2 * READY_TIMEOUT)?;
    tenant.eventually("one pod is left", || tenant.owner.pod(CLUSTER).map(drop))?;
    ensure!(app.receive(PINNED)? == "kept\n", "the move lost a record");
    Ok(())
}

/// A user with no password, and ACLs within the grant, resembles one that the operator manages.
fn rejects_adoption(tenant: &Tenant<'_>) -> Result<()> {
    const TOPIC: i8 = 2;
    const PREFIXED: i8 = 4;
    const READ: i8 = 3;
    const ALLOW: i8 = 3;
    let creations = vec![AclCreation {
        resource_type: TOPIC,
        resource_name: "shop.".to_owned(),
        resource_pattern_type: PREFIXED,
        principal: format!("User:{}.legacy", tenant.shop.namespace),
        host: "*".to_owned(),
        operation: READ,
        permission_type: ALLOW,
    }];
    let (before, request) = (tenant.access()?, CreateAclsRequest { creations });
    tenant.brokers().query(|admin| admin.request(&request, 3))?;
    let has_acl = || Ok(tenant.access()? != before);
    tenant.owner.kubernetes.until("the broker has the ACL", READY_TIMEOUT, has_acl)?;
    let access = tenant.access()?;
    tenant.apply_user("legacy", &["Read"])?;
    tenant.shop.await_rejected("kafkauser/legacy", "UserExists")?;
    tenant.shop.kubectl(&["delete", "kafkauser/legacy", "--timeout=60s"])?;
    tenant.ensure_access(&access)
}

fn limits_stored_bytes(tenant: &Tenant<'_>, app: &User<'_>) -> Result<()> {
    let mut client = tenant.connect(app)?;
    let batch = |value: &[u8]| kafka::batch(kafka::now_ms(), [value]);
    let large = "x".repeat(2 * STORED_BYTES);
    client.produce(CREATED, 0, batch(large.as_bytes()))?;
    tenant.patch_grant(&json!({"limits": {"storedBytes": STORED_BYTES}}))?;
    tenant.eventually("produces are rejected", || {
        ensure_rejected(client.produce(CREATED, 1, batch(b"x")), ErrorCode::POLICY_VIOLATION)
    })?;
    ensure!(app.receive(CREATED)?.lines().any(|it| it == large), "the limit deleted a record");
    Ok(())
}
