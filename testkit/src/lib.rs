//! Fixtures shared by the end-to-end tests, the benchmarks and `xtask`: build artifacts, test
//! clusters, clients and a load generator.

pub mod artifacts;
pub mod broker;
pub mod cache;
pub mod cgroup;
pub mod checkov;
pub mod clients;
pub mod cluster;
pub mod connect;
pub mod deployment;
pub mod earlier_release;
pub mod error;
pub mod gateway_api;
pub mod go_tool;
pub mod group_members;
pub mod image;
pub mod kafka;
pub mod kind;
pub mod kubernetes;
pub mod load;
pub mod npm;
pub mod pip;
pub mod pki;
pub mod podman;
pub mod ports;
pub mod postgres;
pub mod process;
pub mod progress;
pub mod prometheus;
pub mod proxy;
pub mod registry;
pub mod release;
pub mod results;
pub mod seaweedfs;
pub mod security_config;
pub mod store_proxy;
pub mod system;
pub mod test_cluster;
pub mod usage;
pub mod user_secret;
pub mod zig;

/// The repository root, from `CARGO_MANIFEST_DIR` at run time, or else at build time. The two may
/// differ because checkouts share a target directory.
pub fn repository() -> &'static std::path::Path {
    static ROOT: std::sync::OnceLock<std::path::PathBuf> = std::sync::OnceLock::new();
    ROOT.get_or_init(|| {
        let running = std::env::var_os("CARGO_MANIFEST_DIR");
        let dir = running.unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
        let dir = std::path::PathBuf::from(dir);
        dir.parent().map(std::path::Path::to_path_buf).unwrap_or(dir)
    })
}
