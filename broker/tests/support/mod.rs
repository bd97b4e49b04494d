//! Broker processes and their clients, for all test binaries of this package.

#![allow(dead_code, reason = "each test binary uses a part")]

pub(crate) mod http;
pub(crate) mod ports;
pub(crate) mod process;

use std::time::Duration;

/// Generous enough for a busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);
