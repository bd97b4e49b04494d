//! Seeded sequences of edits, drift and faults. The worker rejects any config whose references it
//! cannot resolve.

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;

use super::worker::{Fault, Stored};
use super::world::{KIND, World};
use crate::fake::Fault as ApiFault;

const SEEDS: u64 = 24;
const STEPS: usize = 40;

/// What the user has asked for.
#[derive(Default)]
struct Model {
    /// The Secret and the state of each connector.
    connectors: BTreeMap<String, (String, &'static str)>,
    passwords: BTreeMap<String, String>,
}

#[tokio::test(start_paused = true)]
async fn converges_without_leaks_despite_faults() {
    for seed in 0..SEEDS {
        let (mut world, mut model) = (World::new(), Model::default());
        let mut random = StdRng::seed_from_u64(seed);
        let foreign =
            Stored { config: [].into(), state: "PAUSED".into(), failure: None, starts: 1 };
        world.worker.state().connectors.insert("foreign".to_owned(), foreign.clone());
        for secret in ["db0", "db1"] {
            rotate(&world, &mut model, secret, 0);
        }
        for step in 1..=STEPS {
            disturb(&mut world, &mut model, &mut random, step);
            world.run(random.random_range(0..8)).await;
            let configs = format!(
                "{:?}",
                Vec::from_iter(world.worker.state().connectors.values().map(|it| &it.config))
            );
            let written = json!([world.api.list(KIND), world.api.list("events"), configs]);
            assert!(!written.to_string().contains("hunter"), "seed {seed}: {written}");
        }
        (world.has_kubelet, world.worker.state().fault) = (true, Fault::None);
        world.api.set_fault(ApiFault::None);
        world.run(700).await;
        let mut live = world.worker.state().connectors.clone();
        assert_eq!(live.remove("foreign"), Some(foreign), "seed {seed}");
        assert!(live.keys().eq(model.connectors.keys()), "seed {seed}: {live:?}");
        for (name, (secret, state)) in &model.connectors {
            assert_eq!(world.resolved(name, "password"), model.passwords[secret], "seed {seed}");
            assert_eq!(live[name].state, state.to_uppercase(), "seed {seed}");
        }
    }
}

fn rotate(world: &World, model: &mut Model, secret: &str, step: usize) {
    let password = format!("hunter-{step}-{secret}");
    world.set_password(secret, &password);
    model.passwords.insert(secret.to_owned(), password);
}

fn disturb(world: &mut World, model: &mut Model, random: &mut StdRng, step: usize) {
    let (name, secret) =
        (format!("c{}", random.random_range(0..3)), format!("db{}", random.random_range(0..2)));
    match random.random_range(0..12) {
        0..=2 => {
            let state = ["running", "running", "paused", "stopped"][random.random_range(0..4)];
            let config = json!({"password": format!("${{secret:{secret}:password}}")});
            world.apply(&name, &json!({"config": config, "state": state}));
            model.connectors.insert(name, (secret, state));
        }
        3 => {
            world.api.remove(KIND, ("shop", &name));
            model.connectors.remove(&name);
        }
        4 | 5 => rotate(world, model, &secret, step),
        6 => world.restart_operator(),
        7 => world.has_kubelet = random.random(),
        8 => {
            let faults = [Fault::None, Fault::Rebalancing, Fault::LosesResponses, Fault::Down];
            world.worker.state().fault = faults[random.random_range(0..4)];
        }
        9 => {
            let faults = [ApiFault::None, ApiFault::After(3), ApiFault::Writes("secrets", 500)];
            world.api.set_fault(faults[random.random_range(0..3)]);
        }
        choice => {
            let mut state = world.worker.state();
            let Some(mut stored) = state.connectors.get(&name).cloned() else { return };
            if choice == 10 {
                let password = state.resolve(&stored.config["password"]);
                stored.failure =
                    (stored.state == "RUNNING").then(|| format!("a.Denied: {password}"));
            } else {
                stored.config.insert("drift".to_owned(), String::new());
                stored.state = "PAUSED".to_owned();
            }
            state.connectors.insert(name, stored);
        }
    }
}
