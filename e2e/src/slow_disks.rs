//! Brokers with one CPU and a disk that is throttled or frozen. Needs root.

mod reads;
mod writes;

use std::path::Path;

use barnabas_testkit::error::Result;

const VOLUME_BYTES: u64 = 256 << 20;

/// Runs all checks and prints their measurements.
///
/// # Errors
///
/// Fails if a cgroup or loop device cannot be created, or the disk delays requests that do not
/// need it.
pub fn run(binary: &Path) -> Result<()> {
    writes::run(binary)?;
    reads::run(binary)
}
