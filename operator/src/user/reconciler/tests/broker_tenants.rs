//! A limited tenant holds `Create` only while the brokers have its rules.

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::Extensions;
use barnabas_metadata::tenant::{Limit, Tenant};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;

use super::revocation::TENANT;
use super::world::World;

const NAME: &str = "namespace/shop";

/// The tenant's topic limit, and the prefixes under which its user may create topics.
type Access = (Option<u64>, Vec<String>);

/// A limited tenant whose user asks for `Create`, beside a tenant that was made by hand.
async fn requesting() -> World {
    let mut world = World::new().await;
    world.kafka.state().tenants = Some([("shop".to_owned(), String::new())].into());
    world.tenants.insert("shop", json!({"allowTopicAdmin": true, "limits": {"topics": 5}}));
    world.apply(TENANT, &json!({"acls": [{"topics": ["shop.*"], "operations": ["Create"]}]}));
    world
}

/// Whether the user has the ACL, and whether the brokers limit its topics.
fn state(world: &World) -> (bool, bool) {
    let tenants = world.kafka.state().tenants.clone().unwrap();
    assert!(tenants.contains_key("shop"));
    let tenant = tenants.get(NAME).map(|it| Tenant::parse(NAME, it).unwrap());
    let is_limited = tenant.is_some_and(|it| it.topic_prefixes.iter().any(|it| it == "shop."));
    (!world.kafka.account("shop.app").acls.is_empty(), is_limited)
}

/// Restarts the worker after ever more requests. The ACL must never exist without the limit.
async fn settle_with_failures(world: &mut World) {
    for requests in 0..20 {
        world.restart();
        world.kafka.state().fails_after = Some(requests);
        let _ = world.reconcile(None).await;
        assert_ne!(state(world), (true, false), "after {requests} requests");
    }
    world.kafka.state().fails_after = None;
    world.restart();
    world.settle().await;
}

#[tokio::test]
async fn first_tenant_raises_level_unless_kafka_must_be_able_to_run() {
    let cases: [(fn(&mut KafkaCluster), _, _); 4] = [
        (|_| {}, false, true),
        (|_| {}, true, false),
        (|it| it.spec.extensions = Some(Extensions::Disabled), false, false),
        (|it| it.spec.adoption = Some(Default::default()), false, false),
    ];
    for (edit, has_kafka_node, is_enforced) in cases {
        let mut world = requesting().await;
        edit(world.cluster.as_mut().unwrap());
        world.kafka.state().tenants = None;
        world.kafka.state().has_kafka_node = has_kafka_node;
        world.settle().await;
        let tenants = world.kafka.state().tenants.clone();
        assert_eq!(tenants.map(|it| it.contains_key(NAME)), is_enforced.then_some(true));
        assert_ne!(world.kafka.account("shop.app").acls.is_empty(), is_enforced);
    }
}

#[tokio::test]
async fn tenant_precedes_and_outlives_its_acls() {
    let withdrawals: [fn(&mut World); 3] = [
        |world| world.cluster.as_mut().unwrap().spec.extensions = Some(Extensions::Disabled),
        |world| world.tenants.clear(),
        |world| world.tenants.get_mut("shop").unwrap()["topicPrefixes"] = json!(["other."]),
    ];
    for withdraw in withdrawals {
        let mut world = requesting().await;
        settle_with_failures(&mut world).await;
        assert_eq!(state(&world), (true, true));
        withdraw(&mut world);
        settle_with_failures(&mut world).await;
        assert_eq!(state(&world), (false, false));
    }
}

#[tokio::test]
async fn keeps_acls_while_tenants_cannot_be_read() {
    let mut world = requesting().await;
    world.settle().await;
    world.restart();
    world.kafka.state().hides_tenants = true;
    assert!(!world.accepts_clients());
    world.settle().await;
    assert_eq!(state(&world), (true, true));
    assert!(!world.accepts_clients());
}

#[tokio::test]
async fn limits_cover_acls_during_random_edits_and_outages() {
    let mut granted = 0;
    for seed in 0..8 {
        let mut rng = StdRng::seed_from_u64(seed);
        let mut world = requesting().await;
        for round in 0..6 {
            println!("seed {seed}, round {round}");
            let mut expected = (None, Vec::new());
            for _ in 0..3 {
                expected = edit_randomly(&mut world, &mut rng);
                if rng.random_bool(0.3) {
                    world.restart();
                }
                world.kafka.state().fails_after = Some(rng.random_range(0..24));
                let _ = world.reconcile(rng.random_bool(0.3).then_some(TENANT)).await;
                checked_access(&world);
            }
            world.kafka.state().fails_after = None;
            world.restart();
            world.settle().await;
            assert_eq!(checked_access(&world), expected);
            granted += expected.1.len();
        }
    }
    assert!(granted > 4, "only {granted} ACLs were granted");
}

/// Replaces the resources, and returns the access that they call for.
fn edit_randomly(world: &mut World, rng: &mut StdRng) -> Access {
    let [is_enabled, exists, is_admin, is_inside] = [0.8; 4].map(|it| rng.random_bool(it));
    let (own, other) = if rng.random_bool(0.5) { ("a", "b") } else { ("b", "a") };
    let limit = rng.random_range(1..4_u64);
    let extensions = if is_enabled { Extensions::Enabled } else { Extensions::Disabled };
    world.cluster.as_mut().unwrap().spec.extensions = Some(extensions);
    let spec = json!({
        "allowTopicAdmin": is_admin, "limits": {"topics": limit},
        "topicPrefixes": [format!("{{namespace}}.{own}.")],
    });
    world.tenants.remove("shop");
    world.tenants.extend(exists.then_some(("shop", spec)));
    let prefix = format!("shop.{}.", if is_inside { own } else { other });
    let acl = json!({"topics": [format!("{prefix}*")], "operations": ["Create"]});
    world.apply(TENANT, &json!({"acls": [acl]}));
    println!("{extensions:?} {:?} {prefix}", world.tenants.get("shop"));
    let is_enforced = is_enabled && exists;
    let granted = (is_enforced && is_admin && is_inside).then_some(prefix);
    (is_enforced.then_some(limit), Vec::from_iter(granted))
}

/// Reads the access from Kafka, and asserts that the tenant covers each ACL.
fn checked_access(world: &World) -> Access {
    let tenants = world.kafka.state().tenants.clone().unwrap();
    assert!(tenants.contains_key("shop"), "an unmanaged tenant was deleted");
    let tenant = tenants.get(NAME).map(|it| Tenant::parse(NAME, it).unwrap());
    let acls = world.kafka.account("shop.app").acls;
    let prefixes: Vec<String> = acls.into_iter().map(|it| it.resource_name).collect();
    for prefix in &prefixes {
        let is_limited = tenant.as_ref().is_some_and(|it| it.topic_prefixes.contains(prefix));
        assert!(is_limited, "topics under {prefix} can be created without a limit");
    }
    (tenant.map(|it| it.limits[&Limit::Topics]), prefixes)
}
