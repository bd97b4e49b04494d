//! The budgets and the architecture of the repository (ARCHITECTURE.md, "Budgets"), checked on the
//! files that git tracks: sizes, dependency direction, the strict lints of the pure crates.

#![expect(clippy::unwrap_used, reason = "test code")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use barnabas_checks::{files, repository};
use serde_json::Value;
use syn::spanned::Spanned;
use syn::visit::Visit;

use support::workspace_packages;

mod support;

const FILE_LINES_MAX: usize = 800;
const FILE_LINES_MEDIAN_MAX: usize = 180;
const FUNCTION_LINES_MAX: usize = 70;
const COLUMNS_MAX: usize = 100;

/// Crates, each with the crates or layers that it must not depend on, even indirectly.
const FORBIDDEN: &[(&str, &[&str])] = &[
    ("broker", &["testing", "crds", "checks"]),
    ("checks", LAYERS),
    ("cli", &["node", "storage", "operator", "checks"]),
    ("client", &["storage"]),
    ("crds", &["io", "checks"]),
    ("operator", &["node", "storage", "cli", "checks"]),
    // A change to the front end must not rebuild the request handlers.
    ("server", &["ui", "console"]),
    // `make up` starts Kubernetes as soon as this crate is compiled.
    ("testkit", &["node", "storage", "crds"]),
    ("xtask", &["node", "operator", "cli"]),
];

/// The directories of `broker/crates`, lowest layer first.
const LAYERS: &[&str] = &["common", "protocol", "core", "io", "node", "testing"];
/// Layers without I/O, clocks or threads.
const PURE: &[&str] = &["common", "protocol", "core"];
/// Layers whose tasks, threads and randomness the simulator must control.
const IO_LAYERS: &[&str] = &["io", "node"];
/// Crates in [`IO_LAYERS`] that use the workspace's default lints.
const DEFAULT_LINTS: &[&str] = &["disk", "http", "storage"];

#[test]
fn source_files_are_short() {
    let mut sizes = Vec::new();
    let mut violations = Vec::new();
    for file in rust_files() {
        let lines = read(&file).lines().count();
        sizes.push(lines);
        if lines > FILE_LINES_MAX {
            violations.push(format!("{}: {lines} lines", file.display()));
        }
    }
    sizes.sort_unstable();
    let median = sizes[sizes.len() / 2];
    assert!(violations.is_empty(), "files over {FILE_LINES_MAX} lines:\n{}", violations.join("\n"));
    assert!(median <= FILE_LINES_MEDIAN_MAX, "median file has {median} lines");
}

#[test]
fn lines_fit_column_limit() {
    let mut violations = Vec::new();
    for file in rust_files() {
        for (number, line) in read(&file).lines().enumerate() {
            let columns = line.chars().count();
            if columns > COLUMNS_MAX && !unbreakable(line) {
                violations.push(format!("{}:{}: {columns} columns", file.display(), number + 1));
            }
        }
    }
    assert!(violations.is_empty(), "lines over {COLUMNS_MAX} columns:\n{}", violations.join("\n"));
}

/// A single long word, such as a URL or hex string, cannot be wrapped.
fn unbreakable(line: &str) -> bool {
    line.split_whitespace().any(|word| word.chars().count() > COLUMNS_MAX / 2)
}

#[test]
fn functions_are_short() {
    let mut violations = Vec::new();
    for file in rust_files() {
        let syntax = syn::parse_file(&read(&file))
            .unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        let mut visitor = LongFunctions { file: &file, violations: &mut violations };
        visitor.visit_file(&syntax);
    }
    assert!(
        violations.is_empty(),
        "functions over {FUNCTION_LINES_MAX} lines:\n{}",
        violations.join("\n")
    );
}

struct LongFunctions<'a> {
    file: &'a Path,
    violations: &'a mut Vec<String>,
}

impl LongFunctions<'_> {
    fn check(&mut self, name: &syn::Ident, block: &syn::Block) {
        let span = block.span();
        let lines = span.end().line - span.start().line + 1;
        if lines > FUNCTION_LINES_MAX {
            self.violations.push(format!("{}: {name} has {lines} lines", self.file.display()));
        }
    }
}

impl<'ast> Visit<'ast> for LongFunctions<'_> {
    fn visit_item_fn(&mut self, function: &'ast syn::ItemFn) {
        self.check(&function.sig.ident, &function.block);
        syn::visit::visit_item_fn(self, function);
    }

    fn visit_impl_item_fn(&mut self, function: &'ast syn::ImplItemFn) {
        self.check(&function.sig.ident, &function.block);
        syn::visit::visit_impl_item_fn(self, function);
    }
}

#[test]
fn pure_crates_have_no_runtime() {
    for package in packages_in(PURE) {
        let name = short_name(&package);
        for dependency in package["dependencies"].as_array().unwrap() {
            let dependency_name = dependency["name"].as_str().unwrap();
            let is_io_crate =
                ["tokio", "mio", "warp", "rustix", "socket2", "tracing"].contains(&dependency_name);
            assert!(!is_io_crate, "the pure crate {name} must not depend on {dependency_name}");
        }
    }
}

#[test]
fn pure_crates_have_the_strict_lints() {
    let reference = read(Path::new("broker/crates/core/clippy.toml"));
    for method in ["Instant::now", "SystemTime::now", "thread::spawn", "fs::File"] {
        assert!(reference.contains(method), "the strict lints do not ban {method}");
    }
    for package in packages_in(PURE) {
        assert_eq!(clippy_config(&package), reference, "{}", package["name"]);
    }
}

#[test]
fn io_and_node_layers_have_determinism_lints() {
    let reference = read(Path::new("broker/crates/node/clippy.toml"));
    for method in ["tokio::spawn", "spawn_blocking", "thread::spawn", "rand::random"] {
        assert!(reference.contains(method), "the I/O layer lints do not ban {method}");
    }
    for package in packages_in(IO_LAYERS) {
        if !DEFAULT_LINTS.contains(&short_name(&package)) {
            assert_eq!(clippy_config(&package), reference, "{}", package["name"]);
        }
    }
}

#[test]
fn layers_depend_only_downward() {
    let packages = workspace_packages();
    let layers: BTreeMap<_, _> = packages.iter().map(|it| (short_name(it), layer(it))).collect();
    for package in &packages {
        let Some(package_layer) = layer(package) else { continue };
        for dependency in workspace_dependencies(package) {
            // Only the simulator uses a crate outside the layers: it runs the whole broker.
            let edge = (short_name(package), dependency);
            let is_allowed =
                layers[dependency].map_or(edge == ("sim", "broker"), |it| it <= package_layer);
            assert!(is_allowed, "{} must not depend on {dependency}", edge.0);
        }
    }
}

#[test]
fn crates_avoid_forbidden_dependencies() {
    let packages = workspace_packages();
    let by_name: BTreeMap<_, _> = packages.iter().map(|it| (short_name(it), it)).collect();
    for (start, forbidden) in FORBIDDEN {
        assert!(forbidden.iter().all(|it| LAYERS.contains(it) || by_name.contains_key(it)));
        let (mut pending, mut seen) = (vec![*start], BTreeSet::new());
        while let Some(name) = pending.pop() {
            for dependency in workspace_dependencies(by_name[name]).filter(|it| seen.insert(*it)) {
                let layer = layer(by_name[dependency]).map_or("", |index| LAYERS[index]);
                assert!(
                    !forbidden.contains(&dependency) && !forbidden.contains(&layer),
                    "{start} must not depend on {dependency}, but {name} does"
                );
                pending.push(dependency);
            }
        }
    }
}

fn short_name(package: &Value) -> &str {
    package["name"].as_str().unwrap().trim_start_matches("barnabas-")
}

/// Short names of the direct dependencies within the workspace, without dev-dependencies.
fn workspace_dependencies(package: &Value) -> impl Iterator<Item = &str> {
    let dependencies = package["dependencies"].as_array().unwrap().iter();
    dependencies.filter(|it| it["kind"] != "dev" && it["path"].is_string()).map(short_name)
}

/// The package's index in [`LAYERS`], or `None` outside `broker/crates`.
fn layer(package: &Value) -> Option<usize> {
    let (_, path) = package["manifest_path"].as_str().unwrap().rsplit_once("/broker/crates/")?;
    let index = LAYERS.iter().position(|layer| Path::new(path).starts_with(layer));
    Some(index.unwrap_or_else(|| panic!("{path} is in an unknown layer")))
}

fn packages_in(layers: &[&str]) -> Vec<Value> {
    let mut packages = workspace_packages();
    packages.retain(|package| layer(package).is_some_and(|index| layers.contains(&LAYERS[index])));
    assert!(!packages.is_empty(), "no crates in {layers:?}");
    packages
}

/// The nearest `clippy.toml` in the package's directory or above it, which is the one clippy uses.
fn clippy_config(package: &Value) -> String {
    let manifest = Path::new(package["manifest_path"].as_str().unwrap());
    manifest.ancestors().find_map(|dir| fs::read_to_string(dir.join("clippy.toml")).ok()).unwrap()
}

#[test]
fn every_crate_inherits_workspace_lints() {
    for package in workspace_packages() {
        let manifest = fs::read_to_string(package["manifest_path"].as_str().unwrap()).unwrap();
        assert!(
            manifest.contains("[lints]\nworkspace = true"),
            "{} does not inherit the workspace lints",
            package["name"]
        );
    }
}

#[test]
fn sources_have_no_unfinished_markers() {
    let marks = ["TO".to_owned() + "DO", "FIX".to_owned() + "ME", "for ".to_owned() + "now"];
    let mut found = Vec::new();
    for file in rust_files() {
        for (number, line) in read(&file).lines().enumerate() {
            if marks.iter().any(|mark| line.contains(mark.as_str())) {
                found.push(format!("{}:{}: {}", file.display(), number + 1, line.trim()));
            }
        }
    }
    assert!(found.is_empty(), "unfinished work:\n{}", found.join("\n"));
}

/// `make test` does not run doctests.
#[test]
fn examples_in_comments_are_text() {
    let mut found = Vec::new();
    for file in rust_files() {
        let mut is_open = false;
        for (number, line) in read(&file).lines().enumerate() {
            let line = line.trim_start();
            let comment = line.strip_prefix("///").or_else(|| line.strip_prefix("//!"));
            let fence = comment.and_then(|comment| comment.trim_start().strip_prefix("```"));
            let Some(language) = fence else { continue };
            is_open = !is_open;
            if is_open && language.trim() != "text" {
                found.push(format!("{}:{}", file.display(), number + 1));
            }
        }
    }
    assert!(
        found.is_empty(),
        "mark these examples as ```text, or write a test:\n{}",
        found.join("\n")
    );
}

fn rust_files() -> Vec<PathBuf> {
    files("*.rs").unwrap().into_iter().map(PathBuf::from).collect()
}

fn read(file: &Path) -> String {
    fs::read_to_string(repository().join(file))
        .unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}
