//! Zig as the C cross-compiler. Unlike Debian's cross-compilers, it bundles musl. For macOS it
//! provides libc headers and a stub.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crate::error::{Context, Result};
use crate::{cache, pip, progress};

/// Hash-pinned pip requirements for x86-64.
const REQUIREMENTS: &str = "cargo-zigbuild==0.24.0 \
    --hash=sha256:484412e39e4c6039474535ce97ee75a22bab22d58233056f8ec8a8f9034bb957\n\
    ziglang==0.15.2 \
    --hash=sha256:806316453d1ede7174ed3fefb8e5348154629089c3bb5fe812dfd0e172fac130\n";

/// `cargo build` with zig as the C compiler and linker.
///
/// # Errors
///
/// Fails if zig is not in the cache and cannot be fetched.
pub fn cargo_build() -> Result<Command> {
    let dir = fetch()?;
    let mut build = Command::new(dir.join("bin/cargo-zigbuild"));
    build.arg("zigbuild").env("CARGO_ZIGBUILD_ZIG_PATH", dir.join("ziglang/zig"));
    Ok(build)
}

/// The directory with the stub of the C library of macOS.
///
/// # Errors
///
/// See [`cargo_build`].
pub fn macos_libraries() -> Result<PathBuf> {
    Ok(fetch()?.join("ziglang/lib/libc/darwin"))
}

fn fetch() -> Result<PathBuf> {
    cache::get_or_create("zig", &[REQUIREMENTS.as_bytes()], |dir| {
        progress::step("fetch zig, the C compiler for other architectures (once)", || {
            let requirements = dir.join("requirements.txt");
            fs::write(&requirements, REQUIREMENTS).context(requirements.display())?;
            pip::install(&requirements, dir)
        })
    })
}
