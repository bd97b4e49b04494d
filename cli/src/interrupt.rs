//! The signals that end a command.

use std::io::{self, IsTerminal};

use futures::future::select_all;
use tokio::signal::unix::{Signal, SignalKind, signal};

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
}
