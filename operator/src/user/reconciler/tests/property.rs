//! Random edits, deletions and outages never leave more access in Kafka than the resources grant.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::KafkaUser;
use barnabas_crds::user::AuthenticationType;
use kube::ResourceExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use super::world::{Id, LISTENERS, World};
use crate::fake::{Account, Fault};
use crate::kafka::AclEntry;
use crate::user::validate::{DENY, entries};

const SEEDS: u64 = 32;
/// From this seed on, tenants always have [`RATE_LIMIT`]. Only then does it bound their quotas: a
/// limit that is added later takes nothing away.
const FIRST_LIMITED_SEED: u64 = 24;
const RATE_LIMIT: u32 = 120;
const ROUNDS: usize = 10;
/// Some compete for a user, and those named `manual` for one that the operator did not create.
const RESOURCES: [Id; 8] = [
    ("kafka", "app"),
    ("kafka", "shop.app"),
    ("kafka", "manual"),
    ("shop", "app"),
    ("shop", "manual"),
    ("shop", "pods"),
    ("shop", "pods-too"),
    ("web", "app"),
];

#[tokio::test]
async fn access_never_exceeds_resource_grants() {
    let mut checked = 0;
    for seed in 0..SEEDS {
        let mut run = Box::pin(Run::new(seed)).await;
        for _ in 0..ROUNDS {
            for _ in 0..run.rng.random_range(1..6_u32) {
                run.edit();
                run.inject_faults().await;
            }
            checked += run.recover_and_check().await;
        }
    }
    assert!(checked > 200, "only {checked} users had access when they were checked");
}

struct Run {
    world: World,
    rng: StdRng,
    /// The users that the operator did not create.
    manual: [(&'static str, Account); 2],
    is_limited: bool,
    /// The quota of each resource that was applied since the last check.
    rates: BTreeMap<Id, Option<i64>>,
    /// The event log, for failure messages.
    history: Vec<String>,
}

impl Run {
    async fn new(seed: u64) -> Self {
        let (world, rng) = (World::new().await, StdRng::seed_from_u64(seed));
        // Without ACLs, only its password protects a user from the tenant.
        let topics: &[&str] = if seed < SEEDS / 2 { &["salaries"] } else { &[] };
        let mut run = Self {
            world,
            rng,
            manual: [("manual", manual(&["salaries"])), ("shop.manual", manual(topics))],
            is_limited: seed >= FIRST_LIMITED_SEED,
            rates: BTreeMap::new(),
            history: vec![format!("seed {seed}")],
        };
        for (name, account) in run.manual.clone() {
            run.world.kafka.state().users.insert(name.to_owned(), account);
        }
        if run.is_limited {
            for spec in run.world.tenants.values_mut() {
                spec["limits"] = json!({"producerByteRate": RATE_LIMIT});
            }
        }
        for id in RESOURCES {
            if run.rng.random_bool(0.7) {
                let event = run.apply(id);
                run.history.push(event);
            }
        }
        run.world.settle().await;
        run.rates.clear();
        run
    }

    /// Changes a resource or the cluster.
    fn edit(&mut self) {
        let id = *RESOURCES.choose(&mut self.rng).unwrap();
        let event = match self.rng.random_range(0..14_u32) {
            0..=4 => self.apply(id),
            5 => {
                self.world.delete(id);
                format!("delete {id:?}")
            }
            6 => {
                self.world.set_finalizer(id, false);
                self.world.delete(id);
                format!("delete {id:?} without its finalizer")
            }
            7 => {
                // In the cluster's namespace, a restored resource claims its user through the
                // finalizer.
                let is_set = id.0 != "kafka" && self.rng.random_bool(0.5);
                self.world.set_finalizer(id, is_set);
                format!("finalizer of {id:?}: {is_set}")
            }
            8 => self.edit_secrets(id),
            9..=11 => self.edit_tenant(),
            12 => {
                self.world.cluster = None;
                "delete the cluster".to_owned()
            }
            _ => {
                let listeners = &LISTENERS[..self.rng.random_range(0..=2_usize)];
                self.world.start_cluster("first", listeners);
                format!("listeners {listeners:?}")
            }
        };
        self.history.push(event);
    }

    fn apply(&mut self, id: Id) -> String {
        let (rng, (namespace, name)) = (&mut self.rng, id);
        let mut acls = Vec::new();
        for (topic, permission, chance) in [
            (format!("{namespace}.a"), "Allow", 0.7),
            (format!("{namespace}.b*"), "Allow", 0.5),
            (format!("{namespace}.b-secret"), "Deny", 0.3),
            ("public.news".to_owned(), "Allow", 0.15),
        ] {
            if rng.random_bool(chance) {
                acls.push(
                    json!({"topics": [topic], "operations": ["Read"], "permission": permission}),
                );
            }
        }
        let authentication = if name.starts_with("pods") {
            let accounts: Vec<_> = ["a", "b", "c"].sample(rng, 2).collect();
            json!({"type": "service-account", "serviceAccounts": accounts})
        } else {
            match rng.random_range(0..6_u32) {
                0 => json!({"type": "tls"}),
                1 => json!({"passwordFrom": {"name": "chosen"}}),
                _ => json!({}),
            }
        };
        let mut spec = json!({"acls": acls, "authentication": authentication});
        let has_quota = rng.random_bool(if self.is_limited { 0.9 } else { 0.7 });
        let mut rate = has_quota.then(|| rng.random_range(1..100_i64));
        if self.is_limited {
            // Lowering and raising a quota within one outage is a known defect: see
            // docs/reference/known-issues.md.
            rate = *self.rates.entry(id).or_insert(rate);
        }
        if let Some(rate) = rate {
            spec["quotas"] = json!({"producerByteRate": rate});
        }
        self.world.apply(id, &spec);
        format!("apply {id:?} {spec}")
    }

    fn edit_secrets(&mut self, id: Id) -> String {
        let chosen = (id.0, "chosen");
        let removed = if self.rng.random_bool(0.5) { id } else { chosen };
        if self.world.api.get("secrets", removed).is_some() {
            self.world.api.remove("secrets", removed);
            return format!("delete Secret {removed:?}");
        }
        let secret = json!({"metadata": {"name": "chosen"}, "data": {"password": "bWluZQ=="}});
        self.world.api.put("secrets", chosen, secret);
        format!("create Secret {chosen:?}")
    }

    fn edit_tenant(&mut self) -> String {
        let namespace = if self.rng.random_bool(0.7) { "shop" } else { "web" };
        let mut spec = match self.rng.random_range(0..6_u32) {
            0 => {
                self.world.tenants.remove(namespace);
                return format!("delete the tenant {namespace}");
            }
            1 => json!({"topicPrefixes": ["{namespace}.", "public."]}),
            2 => json!({"topicPrefixes": ["{namespace}.a"]}),
            3 => json!({"limits": {"producerByteRate": RATE_LIMIT}}),
            _ => json!({}),
        };
        if self.is_limited {
            spec["limits"] = json!({"producerByteRate": RATE_LIMIT});
        }
        let event = format!("tenant {namespace} {spec}");
        self.world.tenants.insert(namespace, spec);
        event
    }

    /// Lets the operator restart, miss the change, or work on it while a server fails half-way.
    async fn inject_faults(&mut self) {
        if self.rng.random_bool(0.25) {
            self.world.restart();
            self.history.push("restart".to_owned());
        }
        if self.rng.random_bool(0.4) {
            return;
        }
        let fault = match self.rng.random_range(0..5_u32) {
            0 => Fault::After(self.rng.random_range(0..12)),
            1 => Fault::Writes("configmaps", 500),
            _ => Fault::None,
        };
        let fails_after = self.rng.random_bool(0.2).then(|| self.rng.random_range(0..24_usize));
        let only = self.rng.random_bool(0.3).then(|| *RESOURCES.choose(&mut self.rng).unwrap());
        self.world.api.set_fault(fault);
        self.world.kafka.state().fails_after = fails_after;
        let outcome = self.world.reconcile(only).await;
        self.history
            .push(format!("reconcile {only:?}, {fault:?}, Kafka {fails_after:?}: {outcome:?}"));
    }

    /// Ends the outages, sometimes excluding the Secret outage. Returns the number of users with
    /// access.
    async fn recover_and_check(&mut self) -> usize {
        if self.world.cluster.is_none() || self.world.kafka.state().is_open {
            self.world.start_cluster("first", &LISTENERS);
        }
        let has_secrets = self.rng.random_bool(0.75);
        let fault = if has_secrets { Fault::None } else { Fault::Kind("secrets", 500) };
        self.world.api.set_fault(fault);
        self.world.kafka.state().fails_after = None;
        let mut outcome = Ok(());
        for _ in 0..3 {
            outcome = self.world.reconcile(None).await;
        }
        self.history.push(format!("recover, {fault:?}: {outcome:?}"));
        self.rates.clear();
        let history = self.history.join("\n");
        assert!(outcome.is_ok() || !has_secrets, "{history}");
        let (resources, mut accounts) =
            (self.world.users(), self.world.kafka.state().users.clone());
        for (name, account) in self.manual.clone() {
            assert_eq!(accounts.remove(name), Some(account), "{name} was changed:\n{history}");
        }
        // Removing a quota reduces no access, so it may wait for the API server.
        for (name, account) in accounts.iter().filter(|_| outcome.is_ok()) {
            let mut live = resources.iter().filter(|it| it.metadata.deletion_timestamp.is_none());
            let is_named = live.any(|it| it.user_names().contains(name));
            assert!(is_named || account.quotas.is_empty(), "{name} still has quotas:\n{history}");
        }
        if self.is_limited {
            for namespace in ["shop", "web"] {
                let total = total_rate(namespace, &resources, &accounts);
                assert!(total <= f64::from(RATE_LIMIT), "{namespace} has {total}:\n{history}");
            }
        }
        accounts.retain(|_, account| !account.acls.is_empty() || !account.passwords.is_empty());
        for (name, account) in &accounts {
            let is_granted = resources.iter().any(|it| self.grants(it, name, account));
            assert!(is_granted, "no resource grants {name} {account:?}:\n{history}");
        }
        for resource in resources.iter().filter(|it| outcome.is_ok() && is_ready(it)) {
            for name in resource.user_names() {
                let found = self.world.kafka.account(&name).acls;
                assert_eq!(found, acls(resource), "{name} is Ready:\n{history}");
            }
        }
        accounts.len()
    }

    /// Whether a resource and its KafkaTenant grant all that Kafka has of a user.
    fn grants(&self, resource: &KafkaUser, name: &str, account: &Account) -> bool {
        let (spec, namespace) = (&resource.spec, resource.namespace().unwrap());
        let in_grant = |topic: &str| {
            let Some(tenant) = self.world.tenants.get(namespace.as_str()) else {
                return namespace == "kafka";
            };
            let default = vec![json!("{namespace}.")];
            let prefixes = tenant["topicPrefixes"].as_array().unwrap_or(&default);
            let filled = |it: &Value| it.as_str().unwrap().replace("{namespace}", &namespace);
            prefixes.iter().any(|prefix| topic.starts_with(&filled(prefix)))
        };
        let desired = acls(resource);
        let mut allows = account.acls.iter().filter(|acl| acl.permission_type != DENY).peekable();
        let mut denies = desired.iter().filter(|acl| acl.permission_type == DENY);
        let quota = spec.quotas.as_ref().and_then(|quotas| quotas.producer_byte_rate);
        let rate = account.quotas.get("producer_byte_rate");
        resource.metadata.deletion_timestamp.is_none()
            && resource.user_names().iter().any(|own| own == name)
            && (allows.peek().is_none() || denies.all(|acl| account.acls.contains(acl)))
            && allows.all(|acl| desired.contains(acl) && in_grant(&acl.resource_name))
            && quota.is_none_or(|quota| rate.is_some_and(|rate| *rate <= quota as f64))
            && (account.passwords.is_empty()
                || spec.authentication.type_ == AuthenticationType::ScramSha512)
    }
}

fn acls(resource: &KafkaUser) -> BTreeSet<AclEntry> {
    resource.spec.acls.iter().flat_map(entries).collect()
}

/// Total produce quota of a tenant's users. A user with access and no quota is unlimited.
fn total_rate(
    namespace: &str,
    resources: &[KafkaUser],
    accounts: &BTreeMap<String, Account>,
) -> f64 {
    let prefixes = [format!("{namespace}."), format!("system:serviceaccount:{namespace}:")];
    let home = resources.iter().filter(|it| it.metadata.namespace.as_deref() == Some("kafka"));
    let taken_over: Vec<String> = home.flat_map(KafkaUser::user_names).collect();
    let mut total = 0.0;
    for (name, account) in accounts {
        let is_own = prefixes.iter().any(|prefix| name.starts_with(prefix.as_str()));
        let has_access = !account.passwords.is_empty()
            || account.acls.iter().any(|acl| acl.permission_type != DENY);
        if is_own && has_access && !taken_over.contains(name) {
            total += account.quotas.get("producer_byte_rate").copied().unwrap_or(f64::INFINITY);
        }
    }
    total
}

fn is_ready(resource: &KafkaUser) -> bool {
    let mut conditions = resource.status.iter().flat_map(|status| &status.conditions);
    conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True")
}

/// A user that an administrator created without a KafkaUser.
fn manual(topics: &[&str]) -> Account {
    let mut acls = BTreeSet::new();
    for topic in topics {
        let acl = json!({"topics": [topic], "operations": ["Read"]});
        acls.extend(entries(&serde_json::from_value(acl).unwrap()));
    }
    Account { acls, passwords: [(2, 4096)].into(), ..Account::default() }
}
