//! The signals that end a command.

use std::io::{self, IsTerminal};
use std::time::Duration;

use futures::future::select_all;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::Instant;

/// Wrappers such as `timeout` deliver one signal twice within this time.
const DUPLICATE_WINDOW: Duration = Duration::from_millis(500);

/// Catches signals from its creation on, also while nothing waits for them.
pub(crate) struct Interrupts(Vec<Signal>);

impl Interrupts {
    pub(crate) fn all() -> io::Result<Self> {
        // Without a terminal, catching SIGHUP would defeat `nohup`.
        let hangup = io::stderr().is_terminal().then(SignalKind::hangup);
        let kinds = [SignalKind::interrupt(), SignalKind::terminate()].into_iter().chain(hangup);
        kinds.map(signal).collect::<io::Result<_>>().map(Self)
    }

    pub(crate) fn ctrl_c() -> io::Result<Self> {
        Ok(Self(vec![signal(SignalKind::interrupt())?]))
    }

    pub(crate) async fn next(&mut self) {
        select_all(self.0.iter_mut().map(|signal| Box::pin(signal.recv()))).await;
    }

    /// Waits for a signal that is not a duplicate of one that has just arrived.
    pub(crate) async fn another(&mut self) {
        skip_duplicates(async || self.next().await).await;
    }
}

async fn skip_duplicates(mut next: impl AsyncFnMut()) {
    let first = Instant::now();
    while first.elapsed() < DUPLICATE_WINDOW {
        next().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn ignores_duplicate_signal() {
        let mut delays = [0, 2, 9].map(Duration::from_secs).into_iter();
        skip_duplicates(async || tokio::time::sleep(delays.next().unwrap()).await).await;
        assert_eq!(delays.len(), 1);
    }
}
