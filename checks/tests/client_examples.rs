//! Checks that the manual shows the code of `examples/clients`, which the scenario
//! `client-examples` runs.

use std::fs;

use barnabas_checks::manual::{COMMANDS, blocks};
use barnabas_checks::repository;

const PAGE: &str = "docs/applications/connect.md";
/// The file that each block of the page quotes, in order.
const SOURCES: [&str; 5] = [
    "deployment.yaml",
    "spring/src/main/resources/application.properties",
    "spring/src/main/java/example/SecretReloader.java",
    "python/orders.py",
    "go/secret.go",
];

#[test]
fn page_quotes_tested_programs() {
    let read = |name: &str| fs::read_to_string(repository().join(name)).unwrap();
    let mut quotes = blocks(&read(PAGE));
    quotes.retain(|block| block.language != COMMANDS);
    assert_eq!(quotes.len(), SOURCES.len(), "each block of {PAGE} needs a source");
    for (quote, source) in quotes.iter().zip(SOURCES) {
        let source = format!("examples/clients/{source}");
        assert!(read(&source).contains(&quote.text), "{PAGE}:{} is not in {source}", quote.line);
    }
}
