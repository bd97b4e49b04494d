//! Checks that the node configuration examples in `docs/` are valid.

use std::path::{Path, PathBuf};

use barnabas_server::config::Settings;

/// Prefixes that identify client configurations.
const CLIENTS: [&str; 2] = ["security.protocol=", "sasl.mechanism="];

#[test]
fn accepts_documented_configs() {
    let entries = std::fs::read_dir("../../../../docs").unwrap().map(|entry| entry.unwrap().path());
    let pages: Vec<PathBuf> =
        entries.filter(|path| path.extension().is_some_and(|it| it == "md")).collect();
    let mut checked = 0;
    for page in pages {
        for block in blocks(&std::fs::read_to_string(&page).unwrap()) {
            if CLIENTS.iter().any(|name| block.starts_with(name)) {
                continue;
            }
            let first = block.lines().next().unwrap_or_default();
            let settings = Settings::parse(&block, Path::new(first));
            let settings = settings.unwrap_or_else(|error| panic!("{}: {error}", page.display()));
            assert!(!settings.values().is_empty(), "{}: {first}", page.display());
            checked += 1;
        }
    }
    assert!(checked >= 10, "{checked} configurations");
}

/// Extracts the `properties` code blocks of a page.
fn blocks(page: &str) -> Vec<String> {
    let sections = page.split("```properties\n").skip(1);
    sections.filter_map(|rest| rest.split_once("```")).map(|(block, _)| block.to_owned()).collect()
}
