//! Determinism tests. Seeding tokio's wake order requires `--cfg tokio_unstable`.

use barnabas_sim::scenario::{LINK_SEEDS, Scale};
use barnabas_sim::{Scenario, SimulationResult, simulate};

fn run(seed: u64, nodes: i32) -> SimulationResult {
    let scale = Scale { nodes: Some(nodes), seconds: 5 };
    simulate(&Scenario::new(seed, scale), false)
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs --cfg tokio_unstable, as in `make test`")]
fn the_same_seed_is_the_same_simulation() {
    for nodes in [1, 3] {
        let (first, second) = (run(0, nodes), run(0, nodes));
        assert!(first.events > 1000);
        assert_eq!((first.trace, first.events), (second.trace, second.events));
        assert_ne!(first.trace, run(1, nodes).trace);
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs --cfg tokio_unstable, as in `make test`")]
fn linked_clusters_repeat_their_trace() {
    // A promotion with tiered and compacted topics.
    let [first, second] = [LINK_SEEDS.start + 2; 2].map(|seed| run(seed, 3));
    assert_eq!(first.violations, []);
    assert_eq!((first.trace, first.events), (second.trace, second.events));
}
