//! Broker processes and their clients, for all test binaries of this package.

#![allow(dead_code, reason = "each test binary uses a part")]

pub(crate) mod client;
pub(crate) mod dataset;
pub(crate) mod http;
pub(crate) mod ports;
pub(crate) mod process;
#[path = "../../crates/node/server/tests/server/support/requests.rs"]
pub(crate) mod requests;
pub(crate) mod tls;
#[path = "../../crates/node/server/tests/server/support/wire.rs"]
mod wire;

use std::time::{Duration, Instant, UNIX_EPOCH};

/// Generous enough for a busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) fn now_ms() -> i64 {
    UNIX_EPOCH.elapsed().expect("clock should be set").as_millis() as i64
}

/// Polls until the condition holds.
#[track_caller]
pub(crate) fn eventually(timeout: Duration, mut condition: impl FnMut() -> bool) {
    poll(timeout, || condition().then_some(()));
}

/// Calls `observe` until it returns a value.
#[track_caller]
pub(crate) fn poll<T>(timeout: Duration, mut observe: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(value) = observe() {
            return value;
        }
        assert!(start.elapsed() < timeout, "condition not met within {timeout:?}");
        std::thread::sleep(Duration::from_millis(20));
    }
}
