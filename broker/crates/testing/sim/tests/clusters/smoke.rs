//! A few short simulations; `barnabas-sim` runs more.

use barnabas_sim::scenario::{Faults, KAFKA_4_4_SEEDS, Scale};
use barnabas_sim::{Scenario, simulate};

#[test]
fn acks_and_reads_all_records_without_faults() {
    for nodes in [1, 3] {
        let mut scenario = Scenario::new(0, Scale { nodes: Some(nodes), seconds: 5 });
        scenario.faults = Faults::default();
        let outcome = simulate(&scenario, false);
        assert_eq!(outcome.violations, []);
        assert_eq!(outcome.counts.sent, outcome.counts.acked);
        assert!(outcome.counts.read >= outcome.counts.sent && outcome.counts.committed > 0);
    }
}

#[test]
fn brokers_enforce_credentials_and_acls() {
    for (seed, nodes) in [(0, 1), (0, 3), (KAFKA_4_4_SEEDS.start, 3)] {
        let mut scenario = Scenario::new(seed, Scale { nodes: Some(nodes), seconds: 10 });
        scenario.faults = Faults { access: true, ..Faults::default() };
        let outcome = simulate(&scenario, false);
        assert_eq!(outcome.violations, []);
        assert_eq!(outcome.counts.sent, outcome.counts.acked);
        assert!(outcome.counts.accesses > 10, "{:?}", outcome.counts);
    }
}

#[test]
fn consumer_group_balances_partitions() {
    for nodes in [1, 3] {
        let mut scenario = Scenario::new(0, Scale { nodes: Some(nodes), seconds: 10 });
        (scenario.faults, scenario.subscribers) = (Faults::default(), 3);
        assert_eq!(simulate(&scenario, false).violations, []);
    }
}

/// A sample of what `make qualify` does with hundreds of seeds.
#[test]
fn guarantees_hold_under_faults() {
    for seed in 0..3 {
        let outcome = simulate(&Scenario::new(seed, Scale::default()), false);
        assert_eq!(outcome.violations, [], "seed {seed}");
    }
}
