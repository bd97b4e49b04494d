//! Fuzz targets for all code that parses external input: peers, files and configuration.
//!
//! A target accepts arbitrary bytes. It panics if the parser panics, allocates disproportionately,
//! or accepts input that does not round-trip. `tests/smoke.rs` runs each target on mutated seeds;
//! `broker/fuzz` runs them under libFuzzer (see `docs/internals/fuzzing.md`).

pub mod acls;
pub mod api;
pub mod certificate;
pub mod consumer;
pub mod control;
pub mod directory;
mod files;
pub mod groups;
pub mod log;
pub mod memory;
pub mod metadata;
pub mod mutate;
mod pairs;
pub mod properties;
pub mod quorum_state;
pub mod records;
pub mod request;
pub mod response;
pub mod sasl;
pub mod shares;
pub mod token;
pub mod transactions;

pub use barnabas_wire::Source;

/// A fuzz target.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    /// Name of the target, and of its file in `broker/fuzz/fuzz_targets`.
    pub name: &'static str,
    /// Runs the target on one input.
    pub run: fn(&[u8]),
    /// Generates a valid input for the seed corpus.
    pub seed: fn(&mut Source) -> Vec<u8>,
}

/// All targets.
pub const TARGETS: &[Target] = &[
    Target { name: "request", run: request::run, seed: request::seed },
    Target { name: "response", run: response::run, seed: response::seed },
    Target { name: "consumer", run: consumer::run, seed: consumer::seed },
    Target { name: "records", run: records::run, seed: records::seed },
    Target { name: "metadata", run: metadata::run, seed: metadata::seed },
    Target { name: "log", run: log::run, seed: log::seed },
    Target { name: "directory", run: directory::run, seed: directory::seed },
    Target { name: "groups", run: groups::run, seed: groups::seed },
    Target { name: "transactions", run: transactions::run, seed: transactions::seed },
    Target { name: "shares", run: shares::run, seed: shares::seed },
    Target { name: "control", run: control::run, seed: control::seed },
    Target { name: "quorum_state", run: quorum_state::run, seed: quorum_state::seed },
    Target { name: "properties", run: properties::run, seed: properties::seed },
    Target { name: "sasl", run: sasl::run, seed: sasl::seed },
    Target { name: "token", run: token::run, seed: token::seed },
    Target { name: "certificate", run: certificate::run, seed: certificate::seed },
    Target { name: "acls", run: acls::run, seed: acls::seed },
];

/// Generates input number `seed`: a valid input, usually mutated.
pub fn input(target: &Target, seed: u64) -> Vec<u8> {
    let mut source = Source::new(seed);
    let mut input = (target.seed)(&mut source);
    // Keep some inputs valid to exercise the round-trip checks.
    if !source.chance(8) {
        mutate::mutate(&mut input, &mut source);
    }
    input
}
