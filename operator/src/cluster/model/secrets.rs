//! Edits of the console and of listeners whose Secrets come and go, together with a revocation.

use k8s_openapi::ByteString;
use serde_json::{Value, json};

use super::api::{SETS, annotation};
use super::network::Interruption;
use super::operator::Model;
use super::world::World;
use crate::cluster::resources::console::entry_in;
use crate::cluster::resources::pod::CONFIG;
use crate::pki::CaSet;

const SCRAM: &str = "{name: scram, port: 9093, tls: true, authentication: {type: scram-sha-512}}";
const SSO: &str = "{name: sso, port: 9094, tls: true, authentication: {type: oauth, oauth: {\
    provider: corp, issuer: 'https://id.test', jwksUrl: 'https://id.test/keys', audience: kafka, \
    principalClaim: sub, caSecretName: issuer}}}";
const OPEN: &str = "{name: open, port: 9092}";
const OIDC: &str = "{listener: scram, url: 'https://kafka.test/', \
    oidc: {listener: sso, clientId: web, clientSecret: {name: web, key: secret}}}";

/// Makes edits that other settings hold, and checks that none of them delays a revocation.
fn run(seed: u64) {
    println!("seed {seed} with Secrets");
    let mut world = World::new(seed);
    let (replicas, image) =
        ([1, 3][world.random(2)], ["broker:0.5.0", "broker:1.0.0"][world.random(2)]);
    let pools = format!("nodePools: [{{name: a, replicas: {replicas}}}]");
    let fields = format!("{pools}, image: '{image}', listeners: [{SCRAM}, {OPEN}]");
    let mut model = Model::start(world, &fields);
    for open in [OPEN, OPEN, ""] {
        let fields = random_edit(&mut model.world(), open);
        model.edit(&fields);
        let steps = model.world().random(15);
        for _ in 0..steps {
            let (choice, at) = {
                let mut world = model.world();
                (world.random(12), world.random(3))
            };
            match choice {
                0 | 1 => provide(&mut model.world(), ["web", "issuer"][choice]),
                2 | 3 => model.world().api.remove("secrets", ["web", "issuer"][choice - 2]),
                _ => {}
            }
            model.step((choice == 4).then_some((at, Interruption::Kill)));
            assert_pods_can_start(&model.world());
        }
    }
    model.until("no hold delays a revocation", |it| {
        let world = it.world();
        assert_pods_can_start(&world);
        world.api.list("pods").all(|pod| !annotation(pod, CONFIG).contains("OPEN://"))
    });
    for name in ["web", "issuer"] {
        provide(&mut model.world(), name);
    }
    model.edit(&format!(
        "listeners: [{SCRAM}, {SSO}], console: {OIDC}, image: 'broker:1.0.1', maintenance: {{}}"
    ));
    model.settle();
    let has_oidc = |pod| annotation(pod, CONFIG).contains("console.oidc.client.secret.file");
    assert!(model.world().api.list("pods").all(has_oidc));
}

fn random_edit(world: &mut World, open: &str) -> String {
    let (sso, console) = match world.random(4) {
        0 => ("", "null"),
        1 => ("", "{listener: scram}"),
        2 => (SSO, "{listener: scram}"),
        _ => (SSO, OIDC),
    };
    let listeners: Vec<&str> = [SCRAM, sso, open].into_iter().filter(|it| !it.is_empty()).collect();
    let image = ["broker:0.5.0", "broker:1.0.0", "broker:1.0.1", "broker:typo"][world.random(4)];
    let maintenance = ["{}", "{paused: true}"][world.random(2)];
    format!(
        "listeners: [{}], console: {console}, image: '{image}', maintenance: {maintenance}",
        listeners.join(", ")
    )
}

fn provide(world: &mut World, name: &str) {
    let mut cas = CaSet::parse("", "").unwrap();
    cas.renew("issuer", world.api.now.as_second()).unwrap();
    let [ca, secret] = [cas.certificates(), "s3cret".to_owned()].map(|it| ByteString(it.into()));
    if world.api.get("secrets", name).is_none() {
        let data = json!({"ca.crt": ca, "secret": secret});
        world.api.put("secrets", json!({"metadata": {"name": name}, "data": data}));
    }
}

/// A broker fails to start without the console's files.
fn assert_pods_can_start(world: &World) {
    let entries = world.api.get("secrets", "events-tls").map_or(&Value::Null, |it| &it["data"]);
    let templates = world.api.list(SETS).map(|it| &it["spec"]["template"]);
    for pod in world.api.list("pods").chain(templates) {
        let config = annotation(pod, CONFIG);
        for entry in config.lines().filter_map(|it| entry_in(it.split_once('=')?.1)) {
            assert!(entries[entry].is_string(), "a node needs the missing entry {entry}");
        }
    }
}

#[test]
fn holds_delay_no_revocation() {
    (0..3).for_each(run);
}

#[test]
#[ignore = "slow"]
fn holds_delay_no_revocation_for_more_seeds() {
    super::tests::seeds().for_each(run);
}
