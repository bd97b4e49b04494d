//! A tenant gets only the users that its namespace owns.

use serde_json::{Value, json};

use super::revocation::{TENANT, reads, stalled, topics, with_password_from};
use super::world::{USERS, World};
use crate::fake::Account;
use crate::user::validate::entries;

/// Creates a user that may read `shop.a`, as Kafka's tools do.
fn create_by_hand(world: &World, user: &str, iterations: Option<i32>) -> Account {
    let acl = serde_json::from_value(reads(&["shop.a"])["acls"][0].take()).unwrap();
    let passwords = iterations.map(|it| (2, it)).into_iter().collect();
    let manual =
        Account { acls: entries(&acl).into_iter().collect(), passwords, ..Account::default() };
    world.kafka.state().users.insert(user.to_owned(), manual.clone());
    manual
}

fn owner(world: &World, user: &str) -> Option<String> {
    world.kafka.state().owners.get(user).map(|(owner, _)| owner.clone())
}

#[tokio::test]
async fn rejects_user_that_only_looks_managed() {
    for (iterations, has_stale_owner) in [(None, false), (Some(5000), false), (None, true)] {
        let mut world = World::new().await;
        if has_stale_owner {
            let stale = ("shop".to_owned(), Account::default());
            world.kafka.state().owners.insert("shop.app".to_owned(), stale);
        }
        let manual = create_by_hand(&world, "shop.app", iterations);
        let spec = with_password_from(&world, "shop");
        world.apply(TENANT, &spec);
        world.set_finalizer(TENANT, true);
        world.settle().await;
        assert_eq!(stalled(&world, TENANT).as_deref(), Some("UserExists"));
        world.delete(TENANT);
        world.settle().await;
        assert!(world.users().is_empty());
        assert_eq!(world.kafka.account("shop.app"), manual);
    }
}

#[tokio::test]
async fn access_to_one_service_account_proves_nothing_about_another() {
    let list = |names: &[&str]| json!({"authentication": {"serviceAccounts": names}});
    let single = |name: &str| json!({"userName": name});
    for edits in [
        [list(&["own"]), list(&["own", "manual"])],
        [list(&["manual", "own"]), list(&["manual"])],
        [list(&["own", "manual"]), single("manual")],
        // The operator can miss the list that the CRD requires in between.
        [single("own"), single("manual")],
    ] {
        let mut world = World::new().await;
        let manual = create_by_hand(&world, "system:serviceaccount:shop:manual", None);
        for mut spec in edits.clone() {
            spec["authentication"]["type"] = json!("service-account");
            spec["acls"] = reads(&["shop.a"])["acls"].take();
            world.apply(TENANT, &spec);
            world.set_finalizer(TENANT, true);
            world.settle().await;
        }
        world.delete(TENANT);
        world.settle().await;
        assert_eq!(world.kafka.account("system:serviceaccount:shop:manual"), manual, "{edits:?}");
        assert!(topics(&world, "system:serviceaccount:shop:own").is_empty(), "{edits:?}");
    }
}

#[tokio::test]
async fn edit_before_first_status_gains_no_service_account() {
    let mut world = World::new().await;
    let manual = create_by_hand(&world, "system:serviceaccount:shop:manual", None);
    let mut spec = reads(&["shop.b"]);
    spec["authentication"] = json!({"type": "service-account"});
    for name in ["own", "manual"] {
        spec["userName"] = json!(name);
        world.apply(TENANT, &spec);
        let mut resource = world.api.get(USERS, TENANT).unwrap();
        resource["status"] = Value::Null;
        world.api.put(USERS, TENANT, resource);
        world.restart();
        world.settle().await;
    }
    assert_eq!(world.kafka.account("system:serviceaccount:shop:manual"), manual);
    assert!(topics(&world, "system:serviceaccount:shop:own").is_empty());
}

#[tokio::test]
async fn waiting_resource_does_not_replace_another_owner() {
    let mut world = World::new().await;
    let manual = create_by_hand(&world, "shop.app", Some(4096));
    world.kafka.state().owners.insert("shop.app".to_owned(), ("platform".to_owned(), manual));
    world.apply(TENANT, &reads(&["shop.a"]));
    world.settle().await;
    let disabled = create_by_hand(&world, "shop.app", None);
    world.settle().await;
    assert_eq!(world.kafka.account("shop.app"), disabled);
    assert_eq!(owner(&world, "shop.app").as_deref(), Some("platform"));
}

#[tokio::test]
async fn deleting_password_transfers_user() {
    for lacks_owners in [false, true] {
        let mut world = World::new().await;
        world.kafka.state().lacks_owners = lacks_owners;
        create_by_hand(&world, "shop.app", Some(4096));
        let spec = with_password_from(&world, "shop");
        world.apply(TENANT, &spec);
        world.settle().await;
        create_by_hand(&world, "shop.app", None);
        world.restart();
        world.settle().await;
        assert_eq!(stalled(&world, TENANT).is_some(), lacks_owners);
        assert_eq!(world.kafka.account("shop.app").passwords.is_empty(), lacks_owners);
    }
}

#[tokio::test]
async fn backfills_owner_and_deletes_it_with_user() {
    let mut world = World::new().await;
    world.kafka.state().lacks_owners = true;
    world.apply(TENANT, &reads(&["shop.a"]));
    world.settle().await;
    let before = world.kafka.account("shop.app");
    // A stalled resource gets its owner too.
    world.apply(TENANT, &reads(&["shop.a", "salaries"]));
    world.kafka.state().lacks_owners = false;
    world.restart();
    world.settle().await;
    assert_eq!(owner(&world, "shop.app").as_deref(), Some("shop"));
    assert_eq!(world.kafka.account("shop.app"), before);
    world.delete(TENANT);
    world.settle().await;
    assert_eq!(owner(&world, "shop.app"), None);
}

async fn with_oauth() -> World {
    let listener = json!({"name": "sso", "port": 9095, "tls": true, "authentication": {
        "type": "oauth",
        "oauth": {
            "provider": "idp", "issuer": "https://id.example", "jwksUrl": "https://id.example/k",
            "audience": "kafka", "principalClaim": "sub", "groupsClaim": "groups",
        },
    }});
    let mut world = World::new().await;
    world.cluster.as_mut().unwrap().spec.listeners.push(serde_json::from_value(listener).unwrap());
    world
}

#[tokio::test]
async fn unmapped_subject_keeps_denials_and_can_be_mapped_again() {
    let mut world = with_oauth().await;
    let acls = [("shop.a", "Allow"), ("shop.b", "Deny")].map(|(topic, permission)| {
        json!({"topics": [topic], "operations": ["Read"], "permission": permission})
    });
    let login = json!({"type": "oauth", "provider": "idp"});
    world.apply(TENANT, &json!({"userName": "a", "authentication": login, "acls": acls}));
    for (subject, expected) in [("a", "shop.a shop.b"), ("b", "shop.b"), ("a", "shop.a shop.b")] {
        let oauth = json!([{"namespace": "shop", "provider": "idp", "subjects": [subject]}]);
        world.tenants.insert("shop", json!({"oauth": oauth}));
        world.settle().await;
        assert_eq!(topics(&world, "oauth:idp:a").join(" "), expected);
    }
}

#[tokio::test]
async fn oauth_access_follows_mapping() {
    for (type_, field, name) in
        [("oauth", "subjects", "oauth:idp:a"), ("oauth-group", "groups", "Group:oauth:idp:a")]
    {
        let mut world = with_oauth().await;
        for (namespace, topic) in [("shop", "shop.a"), ("web", "web.a")] {
            let mut spec = reads(&[topic]);
            spec["userName"] = json!("a");
            spec["authentication"] = json!({"type": type_, "provider": "idp"});
            world.apply((namespace, "app"), &spec);
        }
        for (mapped, other) in [("web", "shop"), ("shop", "web"), ("web", "shop")] {
            let oauth = json!([{"namespace": mapped, "provider": "idp", field: ["a"]}]);
            world.tenants.extend([(mapped, json!({"oauth": oauth})), (other, json!({}))]);
            world.settle().await;
            assert_eq!(topics(&world, name), [format!("{mapped}.a")]);
            assert_eq!(stalled(&world, (other, "app")).as_deref(), Some("OauthNotMapped"));
        }
        world.tenants.remove("web");
        world.settle().await;
        assert!(topics(&world, name).is_empty());
        let released = world.api.get(USERS, ("web", "app")).unwrap();
        assert_eq!(released["status"]["secretName"], Value::Null);
        // The former holders no longer affect the principal.
        let manual = create_by_hand(&world, name, None);
        world.delete(TENANT);
        world.restart();
        world.settle().await;
        assert_eq!(world.kafka.account(name), manual);
    }
}

#[tokio::test]
async fn cluster_namespace_cannot_take_tenant_user_in_any_order() {
    let own = ("kafka", "shop.app");
    for (order, settles) in [([TENANT, own], true), ([TENANT, own], false), ([own, TENANT], false)]
    {
        let mut world = World::new().await;
        for id in order {
            let mut spec = with_password_from(&world, id.0);
            spec["acls"] = reads(&[if id == own { "salaries" } else { "shop.a" }])["acls"].take();
            world.apply(id, &spec);
            if settles {
                world.settle().await;
            }
        }
        world.reconcile(Some(TENANT)).await.unwrap();
        world.settle().await;
        assert_eq!(stalled(&world, own).as_deref(), Some("NameReserved"));
        world.delete(own);
        world.settle().await;
        assert_eq!(stalled(&world, TENANT), None);
        assert_eq!(topics(&world, "shop.app"), ["shop.a"]);
        assert!(world.kafka.state().revocations.is_empty());
    }
}

#[tokio::test]
async fn stored_owner_decides_although_cluster_namespace_arrives_first() {
    let own = ("kafka", "shop.app");
    for (holder, expected) in [(TENANT, Some("NameReserved")), (own, None)] {
        for has_finalizer in [false, true] {
            let (mut source, mut world) = (World::new().await, World::new().await);
            source.apply(holder, &with_password_from(&source, holder.0));
            source.settle().await;
            let before = source.kafka.account("shop.app");
            world.kafka.state().users.clone_from(&source.kafka.state().users);
            world.kafka.state().owners.clone_from(&source.kafka.state().owners);
            world.apply(own, &with_password_from(&world, own.0));
            world.set_finalizer(own, has_finalizer);
            world.settle().await;
            assert_eq!(stalled(&world, own).as_deref(), expected);
            assert!(holder == own || world.kafka.account("shop.app") == before);
            world.apply(TENANT, &with_password_from(&world, "shop"));
            world.settle().await;
            assert_eq!(stalled(&world, holder), None);
        }
    }
}

#[tokio::test]
async fn tenant_cannot_displace_user_of_cluster_namespace() {
    let (mut world, own) = (World::new().await, ("kafka", "shop.app"));
    for (id, topic) in [(own, "salaries"), (TENANT, "shop.a")] {
        world.apply(id, &reads(&[topic]));
        world.settle().await;
    }
    assert_eq!(stalled(&world, TENANT).as_deref(), Some("UserTaken"));
    assert_eq!(topics(&world, "shop.app"), ["salaries"]);
}
