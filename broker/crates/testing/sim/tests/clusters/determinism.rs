//! The same seed is the same simulation. Only with `--cfg tokio_unstable` can the seed decide the
//! order in which tokio wakes waiters.

use barnabas_sim::scenario::Scale;
use barnabas_sim::{Outcome, Scenario, simulate};

fn run(seed: u64, nodes: i32) -> Outcome {
    let scale = Scale { nodes: Some(nodes), seconds: 5 };
    simulate(&Scenario::new(seed, scale), false)
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs --cfg tokio_unstable, as in `make test`")]
fn the_same_seed_is_the_same_simulation() {
    for nodes in [1, 3] {
        let (once, again) = (run(0, nodes), run(0, nodes));
        assert!(once.events > 1000);
        assert_eq!((once.trace, once.events), (again.trace, again.events));
        assert_ne!(once.trace, run(1, nodes).trace);
    }
}
