//! Short simulations with transactions; `barnabas-sim` runs more.

use barnabas_sim::scenario::{Faults, Scale};
use barnabas_sim::{Scenario, simulate, transfers};

/// The scenarios of the first seeds that have transactions.
fn scenarios(scale: Scale, count: usize) -> Vec<Scenario> {
    let all = (0..).map(|seed| Scenario::new(seed, scale));
    all.filter(|scenario| transfers::topic(scenario).is_some()).take(count).collect()
}

#[test]
fn transactions_commit_without_faults() {
    for nodes in [1, 3] {
        for mut scenario in scenarios(Scale { nodes: Some(nodes), seconds: 5 }, 1) {
            scenario.faults = Faults::default();
            let outcome = simulate(&scenario, false);
            assert_eq!(outcome.violations, [], "{nodes} nodes");
            assert!(outcome.counts.committed_transactions > 0, "{:?}", outcome.counts);
        }
    }
}

#[test]
fn transactions_are_atomic_under_faults() {
    for scenario in scenarios(Scale::default(), 3) {
        assert_eq!(simulate(&scenario, false).violations, [], "seed {}", scenario.seed);
    }
}
