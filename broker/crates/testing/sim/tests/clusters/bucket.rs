//! A short simulation with tiered storage, backups and a restore; `barnabas-sim` runs more.

use barnabas_sim::scenario::{BUCKET_SEEDS, Scale};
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
