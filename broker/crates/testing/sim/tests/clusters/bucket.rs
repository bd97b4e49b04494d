//! Short simulations with tiered storage, backups and a restore; `barnabas-sim` runs more.

use barnabas_sim::scenario::{BUCKET_SEEDS, DISRUPTION_SEEDS, Scale};
use barnabas_sim::{Scenario, simulate};

#[test]
fn tiers_backs_up_and_restores_under_faults() {
    let scale = Scale { nodes: Some(3), seconds: 5 };
    let mut scenarios = BUCKET_SEEDS.map(|seed| Scenario::new(seed, scale));
    let scenario = scenarios.find(|it| it.has_backups() && it.workload.transactions).unwrap();
    let outcome = simulate(&scenario, false);
    assert_eq!(outcome.violations, [], "seed {}", scenario.seed);
    let counts = outcome.counts;
    assert!(counts.remote_segments > 10 && counts.backups > 0 && counts.restores > 0, "{counts:?}");
}

#[test]
fn survives_each_disruption_of_tiering() {
    for seed in DISRUPTION_SEEDS.take(4) {
        let outcome = simulate(&Scenario::new(seed, Scale { nodes: None, seconds: 3 }), false);
        assert_eq!(outcome.violations, [], "seed {seed}");
        assert!(outcome.counts.remote_segments > 0, "seed {seed}: {:?}", outcome.counts);
    }
}
