//! Test bed, scenarios, client matrix and benchmark.

pub mod bed;
pub mod bench;
pub mod broker;
mod budget;
pub mod cache;
pub mod checkout;
pub mod checkov;
pub mod checks;
pub mod clients;
pub mod cluster;
pub mod commands;
pub mod deny;
pub mod deployment;
pub mod earlier_release;
pub mod failure;
pub mod faults;
pub mod frameworks;
pub mod gateway_api;
pub mod growth;
pub mod hostile;
pub mod image;
pub mod kafka;
pub mod kubernetes;
pub mod load;
pub mod manual;
mod members;
pub mod page;
pub mod partitions;
pub mod pip;
pub mod pki;
pub mod ports;
pub mod program;
pub mod progress;
pub mod prometheus;
pub mod promtool;
pub mod release;
pub mod rights;
pub mod scenario;
pub mod secured;
pub mod suites;
pub mod system;
pub mod takeover;
mod tally;
pub mod tools;
pub mod usage;
pub mod user_files;
mod waits;
pub mod zig;

/// The root of the repository: that of the cargo which runs this program, or else the one that it
/// was built from. Checkouts share cargo's output, so the two may differ.
pub fn repository() -> &'static std::path::Path {
    static ROOT: std::sync::OnceLock<std::path::PathBuf> = std::sync::OnceLock::new();
    ROOT.get_or_init(|| {
        let running = std::env::var_os("CARGO_MANIFEST_DIR");
        let folder = running.unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
        let folder = std::path::PathBuf::from(folder);
        folder.parent().map(std::path::Path::to_path_buf).unwrap_or(folder)
    })
}
