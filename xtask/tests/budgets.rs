//! The budgets and the architecture of the repository (ARCHITECTURE.md, "Budgets"), checked on the
//! files that git tracks: sizes, dependency direction, the strict lints of the pure crates.

#![expect(clippy::unwrap_used, clippy::expect_used, reason = "test code")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use syn::spanned::Spanned;
use syn::visit::Visit;

use support::{root, workspace_packages};

mod support;

const FILE_LINES_MAX: usize = 800;
const FILE_LINES_MEDIAN_MAX: usize = 180;
const FUNCTION_LINES_MAX: usize = 70;
const COLUMNS_MAX: usize = 100;

/// Each crate's direct workspace dependencies: the diagram in `ARCHITECTURE.md`, plus the test-only
/// crates (`bugs`, `fuzz`, `sim`).
const DEPENDS_ON: &[(&str, &[&str])] = &[
    ("barnabas-bugs", &[]),
    ("barnabas-http", &[]),
    ("barnabas-wire-derive", &[]),
    ("barnabas-wire", &["wire-derive"]),
    ("barnabas-records", &[]),
    ("barnabas-schema", &[]),
    ("barnabas-disk", &["bugs"]),
    ("barnabas-storage", &["wire", "records", "bugs", "disk"]),
    ("barnabas-metadata", &["wire"]),
    ("barnabas-quorum", &["wire", "bugs"]),
    ("barnabas-replication", &["bugs"]),
    ("barnabas-groups", &["bugs", "wire"]),
    ("barnabas-properties", &[]),
    ("barnabas-quotas", &[]),
    ("barnabas-backup", &["bugs", "metadata", "tiering", "wire"]),
    ("barnabas-backup-store", &["backup", "metadata", "objects", "tiering", "wire"]),
    (
        "barnabas-backups",
        &[
            "backup",
            "backup-store",
            "bugs",
            "metadata",
            "metrics",
            "objects",
            "partitions",
            "runtime",
            "storage",
            "tiered-storage",
            "tiering",
        ],
    ),
    ("barnabas-balancer", &[]),
    ("barnabas-security", &[]),
    ("barnabas-transactions", &["bugs", "wire"]),
    ("barnabas-shares", &["bugs", "wire"]),
    ("barnabas-telemetry", &["metadata", "quotas", "wire"]),
    ("barnabas-tiering", &["bugs", "wire"]),
    ("barnabas-registry", &["metadata", "records", "schema"]),
    ("barnabas-controller", &["wire", "metadata", "bugs", "security"]),
    ("barnabas-objects", &["bugs"]),
    ("barnabas-cloud-stores", &["objects", "runtime", "tls"]),
    ("barnabas-runtime", &["bugs", "disk", "objects"]),
    ("barnabas-metrics", &["bugs", "metadata", "wire"]),
    ("barnabas-client", &["bugs", "records", "runtime", "security", "wire"]),
    ("barnabas-connect-client", &["runtime"]),
    ("barnabas-registry-client", &["runtime"]),
    ("barnabas-tls", &["runtime", "security"]),
    ("barnabas-net", &["bugs", "quotas", "runtime", "security", "tls", "wire"]),
    (
        "barnabas-partitions",
        &[
            "bugs",
            "metadata",
            "metrics",
            "quotas",
            "records",
            "replication",
            "runtime",
            "storage",
            "wire",
        ],
    ),
    (
        "barnabas-coordinators",
        &[
            "bugs",
            "client",
            "groups",
            "metadata",
            "partitions",
            "records",
            "replication",
            "runtime",
            "shares",
            "storage",
            "transactions",
            "wire",
        ],
    ),
    (
        "barnabas-metadata-log",
        &[
            "bugs",
            "client",
            "controller",
            "metadata",
            "metrics",
            "quorum",
            "records",
            "runtime",
            "storage",
            "wire",
        ],
    ),
    (
        "barnabas-registry-api",
        &["bugs", "client", "http-api", "records", "registry", "runtime", "schema", "wire"],
    ),
    ("barnabas-http-api", &["client", "http", "net", "runtime", "security", "wire"]),
    (
        "barnabas-rest-proxy",
        &["client", "http-api", "metrics", "records", "registry-api", "runtime", "schema", "wire"],
    ),
    (
        "barnabas-tiered-storage",
        &[
            "bugs",
            "metadata",
            "metrics",
            "objects",
            "partitions",
            "quotas",
            "records",
            "runtime",
            "storage",
            "tiering",
        ],
    ),
    (
        "barnabas-remote-reads",
        &[
            "bugs",
            "metadata",
            "metrics",
            "partitions",
            "records",
            "replication",
            "runtime",
            "storage",
            "tiered-storage",
            "tiering",
        ],
    ),
    (
        "barnabas-restore",
        &[
            "backup",
            "backup-store",
            "bugs",
            "controller",
            "metadata",
            "partitions",
            "records",
            "replication",
            "runtime",
            "storage",
            "tiered-storage",
            "tiering",
            "wire",
        ],
    ),
    ("barnabas-oauth", &["client", "http", "runtime", "security", "tls"]),
    ("barnabas-ui", &["http", "records", "runtime", "schema", "security"]),
    (
        "barnabas-dev-page",
        &[
            "metadata",
            "metrics",
            "partitions",
            "records",
            "registry-api",
            "runtime",
            "schema",
            "ui",
        ],
    ),
    (
        "barnabas-server",
        &[
            "backups",
            "bugs",
            "client",
            "controller",
            "coordinators",
            "dev-page",
            "groups",
            "http",
            "http-api",
            "metadata",
            "metadata-log",
            "metrics",
            "net",
            "oauth",
            "objects",
            "partitions",
            "properties",
            "quorum",
            "quotas",
            "records",
            "registry",
            "registry-api",
            "remote-reads",
            "replication",
            "restore",
            "runtime",
            "schema",
            "security",
            "shares",
            "storage",
            "telemetry",
            "tiered-storage",
            "tiering",
            "tls",
            "transactions",
            "wire",
        ],
    ),
    (
        "barnabas-broker",
        &[
            "backup",
            "backup-store",
            "wire",
            "storage",
            "http-api",
            "metadata",
            "metadata-log",
            "quorum",
            "controller",
            "server",
            "rest-proxy",
            "dev-page",
            "oauth",
            "objects",
            "cloud-stores",
            "tiering",
            "runtime",
            "client",
            "net",
            "partitions",
            "security",
        ],
    ),
    (
        "barnabas-fuzz",
        &[
            "backup",
            "tiering",
            "wire",
            "records",
            "storage",
            "metadata",
            "metadata-log",
            "quorum",
            "groups",
            "schema",
            "server",
            "security",
            "tls",
            "shares",
            "transactions",
        ],
    ),
    (
        "barnabas-sim",
        &[
            "backup",
            "objects",
            "tiering",
            "wire",
            "records",
            "storage",
            "metadata",
            "metadata-log",
            "quorum",
            "server",
            "broker",
            "bugs",
            "runtime",
            "partitions",
            "security",
        ],
    ),
    (
        "barnabas-cli",
        &[
            "backup",
            "backup-store",
            "balancer",
            "client",
            "cloud-stores",
            "connect-client",
            "crds",
            "objects",
            "properties",
            "records",
            "registry-client",
            "runtime",
            "schema",
            "security",
            "tls",
            "ui",
            "wire",
        ],
    ),
    ("barnabas-crds", &["metadata"]),
    (
        "barnabas-operator",
        &[
            "backup",
            "tiering",
            "balancer",
            "wire",
            "client",
            "records",
            "runtime",
            "connect-client",
            "crds",
            "http",
            "properties",
            "registry-client",
            "security",
        ],
    ),
    ("barnabas-testkit", &["client", "records", "runtime", "security", "tls", "wire"]),
    ("barnabas-bench", &["records", "security", "testkit", "wire"]),
    (
        "barnabas-e2e",
        &[
            "client",
            "cloud-stores",
            "objects",
            "crds",
            "records",
            "runtime",
            "security",
            "testkit",
            "tls",
            "wire",
        ],
    ),
    ("barnabas-xtask", &["bench", "e2e", "testkit"]),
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

/// Checkouts share a build directory, so a compiled-in path may belong to another checkout.
#[test]
fn checkout_is_located_at_run_time() {
    let mut files = rust_files();
    // testkit uses it only as a fallback.
    files.retain(|file| !file.ends_with("testkit/src/lib.rs"));
    files.retain(|file| read(file).contains("env!(\"CARGO_MANIFEST_DIR\")"));
    assert!(files.is_empty(), "read CARGO_MANIFEST_DIR with std::env::var in {files:?}");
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
fn crate_dependencies_match_architecture() {
    let expected: BTreeMap<String, BTreeSet<&str>> = DEPENDS_ON
        .iter()
        .map(|(name, below)| ((*name).to_owned(), below.iter().copied().collect()))
        .collect();
    let packages = workspace_packages();
    let present: BTreeMap<String, BTreeSet<&str>> = packages
        .iter()
        .map(|package| {
            let dependencies = package["dependencies"].as_array().unwrap();
            let shipped = dependencies.iter().filter(|dependency| dependency["kind"].is_null());
            let names = shipped.map(|dependency| dependency["name"].as_str().unwrap());
            let below = names.filter_map(|name| name.strip_prefix("barnabas-")).collect();
            (package["name"].as_str().unwrap().to_owned(), below)
        })
        .collect();
    assert_eq!(present, expected, "crate dependencies changed: also update ARCHITECTURE.md");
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
fn cli_and_client_do_not_depend_on_storage() {
    let packages = workspace_packages();
    let mut pending = vec!["cli", "client"];
    while let Some(name) = pending.pop() {
        let package = packages.iter().find(|package| short_name(package) == name).unwrap();
        pending.extend(workspace_dependencies(package));
        assert!(!pending.contains(&"storage"), "{name} depends on storage");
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

/// Cargo tracks external includes by their compile-time path, which may be in another checkout
/// because the target directory is shared.
#[test]
fn includes_stay_within_crate() {
    let mut found = Vec::new();
    for file in rust_files() {
        let path = root().join(&file);
        let package = path.ancestors().find(|dir| dir.join("Cargo.toml").exists()).unwrap();
        let package = package.canonicalize().unwrap();
        for text in read(&file).split("include_").skip(1) {
            let Some(name) = text.split('"').nth(1) else { continue };
            let included = path.with_file_name(name).canonicalize();
            if included.is_ok_and(|included| !included.starts_with(&package)) {
                found.push(format!("{}: {name}", file.display()));
            }
        }
    }
    assert!(
        found.is_empty(),
        "files outside the crate must be read at run time:\n{}",
        found.join("\n")
    );
}

fn rust_files() -> Vec<PathBuf> {
    let output = Command::new("git")
        .args(["ls-files", "--cached", "--others", "--exclude-standard", "*.rs"])
        .current_dir(root())
        .output()
        .expect("git ls-files should run");
    assert!(output.status.success(), "git ls-files failed");
    let listed = String::from_utf8(output.stdout).unwrap();
    let files: Vec<PathBuf> =
        listed.lines().map(PathBuf::from).filter(|file| root().join(file).exists()).collect();
    assert!(!files.is_empty(), "git lists no Rust file");
    files
}

fn read(file: &Path) -> String {
    fs::read_to_string(root().join(file))
        .unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}
