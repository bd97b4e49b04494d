//! Fuzz targets for all code that parses external input: peers, files, buckets and configuration.
//!
//! A target accepts arbitrary bytes. It panics if the parser panics, allocates disproportionately,
//! or accepts input that does not round-trip. `tests/smoke.rs` runs each target on mutated seeds;
//! `broker/fuzz` runs them under libFuzzer (see `docs/internals/fuzzing.md`).

pub mod acls;
pub mod api;
pub mod backup;
pub mod backup_metadata;
pub mod certificate;
pub mod claim;
pub mod consumer;
pub mod control;
pub mod directory;
mod files;
pub mod groups;
mod json;
pub mod log;
pub mod manifest;
pub mod memory;
pub mod metadata;
pub mod mutate;
pub mod object_key;
mod pairs;
pub mod properties;
pub mod quorum_state;
pub mod records;
pub mod request;
pub mod response;
pub mod sasl;
pub mod schemas;
pub mod shares;
pub mod slice_index;
pub mod token;
pub mod transactions;

pub use barnabas_wire::Source;

/// A fuzz target.
#[derive(Clone, Copy, Debug)]
pub struct FuzzTarget {
    /// Name of the target, and of its file in `broker/fuzz/fuzz_targets`.
    pub name: &'static str,
    /// Runs the target on one input.
    pub run: fn(&[u8]),
    /// Generates a valid input for the seed corpus.
    pub seed: fn(&mut Source) -> Vec<u8>,
}

/// All targets.
pub const TARGETS: &[FuzzTarget] = &[
    FuzzTarget { name: "request", run: request::run, seed: request::seed },
    FuzzTarget { name: "response", run: response::run, seed: response::seed },
    FuzzTarget { name: "consumer", run: consumer::run, seed: consumer::seed },
    FuzzTarget { name: "records", run: records::run, seed: records::seed },
    FuzzTarget { name: "metadata", run: metadata::run, seed: metadata::seed },
    FuzzTarget { name: "log", run: log::run, seed: log::seed },
    FuzzTarget { name: "directory", run: directory::run, seed: directory::seed },
    FuzzTarget { name: "groups", run: groups::run, seed: groups::seed },
    FuzzTarget { name: "transactions", run: transactions::run, seed: transactions::seed },
    FuzzTarget { name: "shares", run: shares::run, seed: shares::seed },
    FuzzTarget { name: "control", run: control::run, seed: control::seed },
    FuzzTarget { name: "quorum_state", run: quorum_state::run, seed: quorum_state::seed },
    FuzzTarget { name: "properties", run: properties::run, seed: properties::seed },
    FuzzTarget { name: "sasl", run: sasl::run, seed: sasl::seed },
    FuzzTarget { name: "token", run: token::run, seed: token::seed },
    FuzzTarget { name: "certificate", run: certificate::run, seed: certificate::seed },
    FuzzTarget { name: "acls", run: acls::run, seed: acls::seed },
    FuzzTarget {
        name: "avro",
        run: |data| schemas::AVRO.run(data),
        seed: |source| schemas::AVRO.seed(source),
    },
    FuzzTarget {
        name: "protobuf",
        run: |data| schemas::PROTOBUF.run(data),
        seed: |source| schemas::PROTOBUF.seed(source),
    },
    FuzzTarget {
        name: "json_schema",
        run: |data| schemas::JSON.run(data),
        seed: |source| schemas::JSON.seed(source),
    },
    FuzzTarget { name: "manifest", run: manifest::run, seed: manifest::seed },
    FuzzTarget { name: "slice_index", run: slice_index::run, seed: slice_index::seed },
    FuzzTarget { name: "object_key", run: object_key::run, seed: object_key::seed },
    FuzzTarget { name: "claim", run: claim::run, seed: claim::seed },
    FuzzTarget { name: "backup", run: backup::run, seed: backup::seed },
    FuzzTarget { name: "backup_metadata", run: backup_metadata::run, seed: backup_metadata::seed },
];

/// Generates input number `seed`: a valid input, usually mutated.
pub fn input(target: &FuzzTarget, seed: u64) -> Vec<u8> {
    let mut source = Source::new(seed);
    let mut input = (target.seed)(&mut source);
    // Keep some inputs valid to exercise the round-trip checks.
    if !source.chance(8) {
        mutate::mutate(&mut input, &mut source);
    }
    input
}
