//! A short simulation with the Schema Registry; `barnabas-sim` runs more.

use barnabas_sim::scenario::{FIRST_REGISTRY_SEED, Scale};
use barnabas_sim::{Scenario, simulate};

#[test]
fn registry_guarantees_hold_under_faults() {
    let scenario = Scenario::new(FIRST_REGISTRY_SEED, Scale { nodes: Some(3), seconds: 10 });
    let result = simulate(&scenario, false);
    assert_eq!(result.violations, []);
    assert!(result.counts.schemas > 10, "{:?}", result.counts);
}
