//! Smoke test that runs every target on mutated seeds.

use std::panic::{AssertUnwindSafe, catch_unwind};

use barnabas_fuzz::{TARGETS, input};

/// Inputs for each target.
const INPUTS: u64 = 4_000;
/// Failures that are reported for each target.
const FAILURES_MAX: usize = 5;

/// A single test, because the memory limit counts allocations process-wide.
#[test]
fn targets_survive_mutated_inputs() {
    let mut failures = Vec::new();
    for target in TARGETS {
        let failed = (0..INPUTS).filter_map(|seed| {
            let input = input(target, seed);
            catch_unwind(AssertUnwindSafe(|| (target.run)(&input))).err()?;
            Some(format!("target {}, seed {seed}, input {}", target.name, hex(&input)))
        });
        failures.extend(failed.take(FAILURES_MAX));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn target_names_match_libfuzzer_binaries() {
    let manifest = std::fs::read_to_string("../../../fuzz/Cargo.toml").unwrap();
    for target in TARGETS {
        let name = target.name;
        assert!(manifest.contains(&format!("name = \"{name}\"\n")), "{name} has no binary");
    }
    assert_eq!(manifest.matches("[[bin]]").count(), TARGETS.len());
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
