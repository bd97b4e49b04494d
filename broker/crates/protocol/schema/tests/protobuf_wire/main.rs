//! Checks the text forms of generated Protobuf schemas against Square Wire and against each other.

#![expect(clippy::unwrap_used, reason = "test code")]

mod generator;
#[path = "../oracle/mod.rs"]
mod oracle;

use barnabas_schema::{Format, Policy, Schema};

fn parse(text: &str) -> Schema {
    Schema::parse(Format::Protobuf, text, &[]).inspect_err(|_| println!("{text}")).unwrap()
}

#[test]
#[ignore = "needs Java and the jars of Square Wire"]
fn prints_same_text_as_wire() {
    let files: Vec<_> = (0..2000).map(generator::file).collect();
    let output = oracle::run("WireOracle", &files.join("\0"));
    let expected: Vec<_> = output.split_terminator('\0').collect();
    assert_eq!(expected.len(), files.len());
    for (seed, (file, expected)) in files.iter().zip(expected).enumerate() {
        assert_eq!(parse(file).canonical(), expected, "seed {seed}:\n{file}");
    }
}

#[test]
fn printed_forms_are_stable_and_compatible() {
    for seed in 0..50 {
        let schema = parse(&generator::file(seed));
        assert_eq!(parse(schema.canonical()).canonical(), schema.canonical(), "seed {seed}");
        let normalized = parse(&schema.normalized());
        assert_eq!(normalized.normalized(), schema.normalized(), "seed {seed}");
        let binary = parse(&schema.formatted("serialized"));
        let again = parse(&binary.formatted("serialized"));
        assert_eq!(again.canonical(), binary.canonical(), "seed {seed}");
        for other in [normalized, binary] {
            assert_eq!(other.incompatibilities(&schema, Policy::Strict), Ok(vec![]), "seed {seed}");
        }
    }
}
