//! A short promotion and a short failover; `barnabas-sim` runs more.

use barnabas_sim::scenario::{LINK_SEEDS, Scale};
use barnabas_sim::{Scenario, simulate};

#[test]
fn links_cut_over_under_faults() {
    for seed in LINK_SEEDS.take(2) {
        let outcome = simulate(&Scenario::new(seed, Scale { nodes: None, seconds: 3 }), false);
        assert_eq!(outcome.violations, [], "seed {seed}");
        let counts = outcome.counts;
        assert!(counts.acked > 2 && counts.committed_transactions > 2, "seed {seed}: {counts:?}");
    }
}
