//! A background load.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use barnabas_testkit::error::{Context, Failure, Result};

/// Calls `write` with a pause of `interval` for as long as `work` runs. Fails if either fails.
pub(super) fn under_load<T>(
    interval: Duration,
    mut write: impl FnMut() -> Result<()> + Send,
    work: impl FnOnce() -> Result<T>,
) -> Result<T> {
    std::thread::scope(|scope| {
        let (running, stopped) = mpsc::channel::<()>();
        let writer = scope.spawn(move || -> Result<()> {
            while stopped.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                write()?;
            }
            Ok(())
        });
        let outcome = work();
        drop(running);
        writer.join().map_err(|_| Failure::new("the load panicked"))?.context("the load failed")?;
        outcome
    })
}
