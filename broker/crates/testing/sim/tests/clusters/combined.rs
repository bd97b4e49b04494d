//! Short simulations with several features; `barnabas-sim` runs more.

use barnabas_sim::scenario::{COMBINED_SEEDS, Features, Scale};
use barnabas_sim::{Scenario, simulate};

#[test]
fn combined_guarantees_hold_under_faults() {
    let scale = Scale { nodes: Some(3), seconds: 3 };
    let has_all = |it: Features| it.aged && it.restore && it.retargeting && it.missed_recreation;
    let mut scenarios = COMBINED_SEEDS.map(|seed| Scenario::new(seed, scale));
    let scenario = scenarios.find(|it| has_all(it.features)).unwrap();
    let outcome = simulate(&scenario, false);
    assert_eq!(outcome.violations, [], "seed {}", scenario.seed);
    assert!(outcome.counts.restores > 0, "{:?}", outcome.counts);
}

#[test]
fn restores_tiered_link_target_with_tenants() {
    let scenario = Scenario::new(800_114, Scale { nodes: None, seconds: 3 });
    let Features { tenants, link, tiering, restore, .. } = scenario.features;
    assert!(tenants && link && tiering && restore);
    let outcome = simulate(&scenario, false);
    assert_eq!(outcome.violations, []);
    let counts = outcome.counts;
    assert!(counts.restores > 0 && counts.committed_transactions > 0, "{counts:?}");
}
