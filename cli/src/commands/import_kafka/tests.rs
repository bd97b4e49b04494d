use std::collections::BTreeSet;

use barnabas_crds::KafkaUser;
use barnabas_wire::api::describe_user_scram_credentials::CredentialInfo;

use super::inventory::Topic;
use super::plan::State;
use super::*;
use crate::admin::acls::pattern::{self, Pattern};
use crate::admin::acls::{self, Acl};
use crate::input::documents;
use crate::kubernetes::manifest::ManifestCluster;

/// The tests of the CRDs validate this file.
const EXAMPLE: &str = include_str!("../../../../examples/cluster-link/imported.yaml");

/// Parses `PERMISSION PRINCIPAL OPERATION RESOURCE [HOST]`. A trailing `!` marks a literal name.
fn acl(line: &str) -> Acl {
    let words: Vec<&str> = line.split(' ').collect();
    let on = Pattern::parse(words[3].trim_end_matches('!')).unwrap();
    Acl {
        principal: acls::principal(words[1]),
        on: on.literal_if(words[3].ends_with('!')),
        operation: pattern::operation(words[2]).unwrap(),
        host: (*words.get(4).unwrap_or(&"*")).to_owned(),
        is_deny: words[0] == "deny",
    }
}

fn cluster(acls: &[&str]) -> Inventory {
    let acls = acls.iter().copied().map(acl).collect();
    Inventory { has_authorizer: true, acls, ..Inventory::default() }
}

fn with_user(mut cluster: Inventory, name: &str, mechanism: i8) -> Inventory {
    cluster.users.insert(name.to_owned(), vec![CredentialInfo { mechanism, iterations: 4096 }]);
    cluster
}

fn with_configs(mut cluster: Inventory, configs: &[(&str, &str)]) -> Inventory {
    let configs = configs.iter().map(|(key, value)| ((*key).to_owned(), Some((*value).to_owned())));
    cluster.broker_configs.extend(configs);
    cluster
}

fn shop() -> Inventory {
    let source = cluster(&[
        "allow orders-app read topic:shop.*",
        "allow orders-app write topic:shop.*",
        "deny orders-app all topic:shop.cards",
        "allow orders-app read group:orders-app",
        "allow orders-app write transactional-id:orders-*",
        "allow CN=billing read topic:shop.orders 10.0.0.7",
        "allow CN=billing read group:*",
        "allow CN=audit,O=Example describe cluster",
        "allow CN=audit,O=Example describe-tokens user:User:orders-app",
        "deny CN=audit,O=Example write group:audit",
        "allow Reports read group:reports*!",
        "deny Reports read topic:shop/*",
        "allow * read topic:news",
        "deny * delete topic:*",
    ]);
    let mut source = with_user(with_user(source, "orders-app", 2), "Reports", 1);
    let configs = |all: &[(&str, &str)]| {
        all.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    };
    let orders = configs(&[
        ("retention.ms", "86400000"),
        ("min.insync.replicas", "2"),
        ("message.format.version", "2.8"),
        ("remote.storage.enable", "true"),
        ("barnabas.durable.acks", "false"),
        ("leader.replication.throttled.replicas", "0:1"),
    ]);
    let news = configs(&[("min.insync.replicas", "2"), ("segment.bytes", "1024")]);
    let topics = [("shop.orders", 3, orders), ("Old_News", 1, news), ("_schemas", 3, configs(&[]))];
    for (name, replicas, configs) in topics {
        source.topics.insert(name.to_owned(), Topic { partitions: 6, replicas, configs });
    }
    let group = configs(&[("consumer.session.timeout.ms", "50000")]);
    source.groups.insert("orders-app".to_owned(), group);
    for (kind, name) in [("user", "orders-app"), ("client-id", "batch")] {
        let entity = [(kind.to_owned(), Some(name.to_owned()))].into();
        source.quotas.insert(entity, [("producer_byte_rate".to_owned(), 1e6)].into());
    }
    source
}

/// The result of `work`, the notes and the blockers.
fn outcome<T>(
    source: Inventory,
    excluded: &[&str],
    work: impl FnOnce(&Selection, &mut Findings) -> T,
) -> (T, String, String) {
    let mut findings = Findings::default();
    let excluded = excluded.iter().map(|it| acls::principal(it)).collect();
    let result = work(&Selection::new(source, excluded, None, &mut findings), &mut findings);
    let report = findings.report();
    let blockers: Vec<String> = report.failures.iter().map(Error::to_string).collect();
    (result, report.warnings.join("\n"), blockers.join("\n"))
}

fn printed(source: Inventory, excluded: &[&str]) -> (Vec<Value>, String, String) {
    let cluster = ManifestCluster { cluster: "events", namespace: None };
    outcome(source, excluded, |selection, it| resources::convert(selection, cluster, it))
}

fn planned(
    source: Inventory,
    target: &Inventory,
    excluded: &[&str],
    passwords: &str,
) -> (Vec<(String, State)>, String, String) {
    let passwords = Passwords::parse(passwords).unwrap();
    outcome(source, excluded, |selection, findings| {
        let items = plan::plan(selection, target, &passwords, findings);
        items.iter().map(|(item, state)| (item.to_string(), *state)).collect()
    })
}

/// Expands the ACLs of a KafkaUser as its CRD defines them.
fn entries(user: &KafkaUser, principal: &str) -> BTreeSet<Acl> {
    let mut found = BTreeSet::new();
    for item in &user.spec.acls {
        let lists = [
            ("topic", &item.topics),
            ("group", &item.groups),
            ("transactional-id", &item.transactional_ids),
        ];
        let mut resources = Vec::new();
        for (kind, names) in lists {
            resources.extend(names.iter().map(|name| format!("{kind}:{name}")));
        }
        resources.extend(item.resource.iter().map(|it| {
            let end = if json!(it.pattern) == "Prefixed" { "*" } else { "!" };
            it.name
                .as_ref()
                .map_or("cluster".to_owned(), |name| format!("{:?}:{name}{end}", it.type_))
        }));
        let permission = format!("{:?}", item.effective_permission()).to_lowercase();
        let host = item.host.as_deref().unwrap_or("*");
        for on in resources {
            let line = |operation| format!("{permission} {principal} {operation:?} {on} {host}");
            found.extend(item.operations.iter().map(|it| acl(&line(it))));
        }
    }
    found
}

#[test]
fn prints_example_and_notes_what_it_omits() {
    let (resources, notes, blockers) = printed(shop(), &[]);
    let text = render(&resources, Format::Table);
    assert_eq!(documents::read(EXAMPLE).unwrap(), resources, "\n{text}");
    assert_eq!((documents::read(&text).unwrap(), blockers), (resources, String::new()));
    for omitted in [
        "message.format.version",
        "remote.storage.enable",
        "throttled.replicas",
        "opt out of durable acknowledgements",
        "Old_News: config.min.insync.replicas",
        "segment.bytes",
        "_schemas",
        "client-id:batch producer_byte_rate=1000000",
    ] {
        assert!(notes.contains(omitted), "{omitted} in {notes}");
    }
}

#[test]
fn users_have_their_own_acls_and_those_of_everyone() {
    let mut source = shop();
    source.acls.extend((0..100).map(|it| acl(&format!("allow Reports read topic:t{it}"))));
    let resources = printed(source.clone(), &[]).0;
    let users: Vec<&Value> = resources.iter().filter(|it| it["kind"] == "KafkaUser").collect();
    let names = ["CN=audit,O=Example", "CN=billing", "Reports", "orders-app"];
    assert_eq!(users.len(), names.len());
    for (user, name) in users.into_iter().zip(names) {
        let user: KafkaUser = serde_json::from_value(user.clone()).unwrap();
        let principal = acls::principal(name);
        let own = source.acls.iter().filter(|it| [&*principal, "User:*"].contains(&&*it.principal));
        let expected = own.map(|it| Acl { principal: principal.clone(), ..it.clone() });
        assert_eq!(entries(&user, &principal), expected.collect(), "{name}");
    }
}

#[test]
fn omits_allow_but_never_deny() {
    let long = format!("a read group:{}", "g".repeat(256));
    for (rule, fits_standalone) in [
        ("Group:interns read topic:a", false),
        ("a read topic:a host.example.com", false),
        ("a cluster-action cluster", true),
        ("* two-phase-commit transactional-id:a", true),
        (&long, true),
    ] {
        let [allow, deny] = ["allow", "deny"].map(|it| cluster(&[&format!("{it} {rule}")]));
        let (resources, notes, blockers) = printed(allow, &[]);
        assert!(resources.iter().all(|it| it["spec"]["acls"].is_null()), "{rule}");
        assert!(notes.contains("Allow ACL") && blockers.is_empty(), "{rule}");
        assert!(printed(deny.clone(), &["Group:interns", "*"]).2.contains("Deny ACL"), "{rule}");
        assert_eq!(planned(deny, &cluster(&[]), &[], "").2.is_empty(), fits_standalone, "{rule}");
    }
}

#[test]
fn omits_allow_for_host_that_source_never_matches() {
    let target = Inventory { supports_ranges: true, ..cluster(&[]) };
    for (host, supports_ranges, is_kept) in [
        ("10.0.0.1", false, true),
        ("0:0:0:0:0:0:0:1", false, true),
        ("::1", false, false),
        ("::ffff:10.0.0.1", false, false),
        ("10.0.0.0/8", false, false),
        ("10.0.0.0/8", true, true),
    ] {
        let acls = ["allow", "deny"].map(|it| acl(&format!("{it} a read topic:a {host}"))).into();
        let source = Inventory { supports_ranges, acls, ..cluster(&[]) };
        assert_eq!(planned(source, &target, &[], "").0.len(), 1 + usize::from(is_kept), "{host}");
    }
}

#[test]
fn blocks_principals_that_cannot_be_kafka_users() {
    for name in ["ANONYMOUS", "CN=ANONYMOUS", "a@example.com"] {
        let source = cluster(&[&format!("allow {name} read topic:a")]);
        assert!(printed(source.clone(), &[]).2.contains(name), "{name}");
        let (resources, _, blockers) = printed(source, &[name]);
        assert!(resources.is_empty() && blockers.is_empty(), "{name}");
    }
    let acls = (0..1001).map(|it| acl(&format!("deny a read topic:t{it}"))).collect();
    assert!(printed(Inventory { acls, ..cluster(&[]) }, &[]).2.contains("ACL limit"));
}

#[test]
fn never_merges_certificate_and_password_users() {
    let source = with_user(cluster(&["allow CN=app read topic:a"]), "app", 2);
    // An excluded certificate would still authenticate as `app`.
    for excluded in [&[][..], &["CN=app"]] {
        assert!(printed(source.clone(), excluded).2.contains("User:app: the source also has"));
    }
    let (resources, _, blockers) = printed(source, &["app"]);
    assert_eq!((resources.len(), blockers.as_str()), (1, ""));
    assert_eq!(resources[0]["spec"]["authentication"], json!({"type": "tls-external"}));
}

#[test]
fn creates_denials_first_and_passwords_last() {
    let (items, notes, blockers) = planned(shop(), &cluster(&[]), &[], "orders-app=secret");
    let mut kinds: Vec<&str> = items.iter().filter_map(|(it, _)| it.split(' ').next()).collect();
    kinds.dedup();
    assert_eq!(kinds, ["deny", "topic", "group", "quota", "allow", "user"]);
    let skipped: Vec<_> = items.iter().filter(|(_, state)| *state != State::Missing).collect();
    assert_eq!(skipped, [&("user Reports".to_owned(), State::NoPassword)]);
    assert!(notes.contains("user Reports: not created") && blockers.is_empty(), "{notes}");
}

#[test]
fn keeps_what_target_has() {
    let mut target = outcome(shop(), &[], |selection, _| selection.source.clone()).0;
    let states = |target: &Inventory| planned(shop(), target, &[], "Reports=new").0;
    assert!(states(&target).iter().all(|(_, state)| *state == State::Equal));
    target.topics.get_mut("shop.orders").unwrap().configs.clear();
    target.quotas.values_mut().flat_map(|it| it.values_mut()).for_each(|it| *it = 1.0);
    let states = states(&with_user(target, "Reports", 2));
    assert_eq!(states.iter().filter(|(_, state)| *state == State::Different).count(), 4);
    assert!(states.iter().all(|(_, state)| *state != State::Missing));
}

#[test]
fn excluded_principal_keeps_only_denials() {
    let items = planned(shop(), &cluster(&[]), &["orders-app"], "orders-app=secret").0;
    let own: Vec<_> = items.iter().filter(|(it, _)| it.contains("ser:orders-app ")).collect();
    assert_eq!(own, [&("deny User:orders-app all topic:shop.cards".to_owned(), State::Missing)]);
    assert!(items.iter().all(|(it, _)| it != "user orders-app"));
    assert!(printed(shop(), &["orders-app"]).1.contains("is excluded, and has Deny ACLs"));
}

#[test]
fn blocks_target_that_allows_more() {
    let certificates = ("listener.name.a.ssl.client.auth", "required");
    let source = with_configs(shop(), &[certificates]);
    let target = |configs: &[(&str, &str)]| with_configs(cluster(&[]), configs);
    let rules = (selection::MAPPING, "RULE:^CN=(.*?),.*$/$1/");
    for (target, cause, remedy) in [
        (Inventory::default(), "no authorizer", None),
        (target(&[(selection::OPEN, "true")]), selection::OPEN, None),
        (target(&[certificates, rules]), selection::MAPPING, None),
        (target(&[("super.users", "User:a; User:Reports")]), "super user", Some("Reports")),
        (cluster(&["allow revoked read topic:a"]), "only the target", Some("revoked")),
    ] {
        let blockers = |excluded: &[&str]| planned(source.clone(), &target, excluded, "").2;
        assert!(blockers(&[]).contains(cause), "{cause}");
        assert_eq!(blockers(remedy.as_slice()).is_empty(), remedy.is_some(), "{cause}");
    }
    let harmless = target(&[certificates, (selection::OPEN, "false"), ("super.users", "User:a")]);
    assert_eq!(planned(source, &harmless, &[], "").2, "");
    assert_eq!(planned(Inventory::default(), &Inventory::default(), &[], "").2, "");
}

#[test]
fn password_errors_quote_nothing() {
    for text in ["hunter2", "a=", "a=hunter2\n\n# b\na=hunter2"] {
        let error = Passwords::parse(text).err().unwrap();
        assert!(error.starts_with("line ") && !error.contains("hunter"), "{error}");
    }
    let blockers = planned(shop(), &cluster(&[]), &[], "Reports=a\nhunter=2").2;
    assert!(blockers.contains("line 2") && !blockers.contains("hunter"), "{blockers}");
}
